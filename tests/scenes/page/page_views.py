"""The page's views of a scene's node, as a person sees them, without a server or a browser.

with viewing(scene.sp2) as seen:
    text = await seen.text("/", person())
"""

import re
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing
from dataclasses import dataclass
from datetime import UTC, datetime
from urllib.parse import parse_qsl

from adapters.links.http.call import HttpRequest, HttpResponse, current_client
from node.consortium.setup.page_settings import PageSettings
from node.web.api.query_runner import QueryRunner
from node.web.page.shell.change_watcher import StoreChangeWatcher
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer
from node.web.page.sign_in_view import SignInPages
from node.web.page.site import PageSite
from node.workflow.users.sessions import PageSessions
from node.workflow.users.user import User
from scenes.nodes.scene import Node
from scenes.page.page_users import person

AT = datetime(2026, 11, 20, 6, 36, tzinfo=UTC)  # 15:36 in Tokyo


@dataclass
class PageViewer:
    """A renderer of a node's page views that needs no server."""

    site: PageSite
    changes: StoreChangeWatcher

    async def reply(
        self, path: str, who: User | None = None, language: str = "en", **headers: str
    ) -> HttpResponse:
        """Return the page's response to a user, by default the asset manager's reader."""
        who = who or person()
        current_client.set(who.name)
        place, _, query = path.partition("?")
        view, names = self._view(place)
        call = HttpRequest(who.name, names=names, query=dict(parse_qsl(query)), headers=headers, path=path)
        return await self.site.shown(view, call, Viewer(who, language))

    async def text(self, path: str, who: User | None = None, language: str = "en") -> str:
        """The HTML of a view."""
        return (await self.reply(path, who, language)).body.decode()

    def _view(self, place: str) -> tuple[PageView, dict[str, str]]:
        for view in self.site.views:
            pattern = re.sub(r"\\{(\w+)\\}", r"(?P<\1>[^/]+)", re.escape(view.path))
            if found := re.fullmatch(pattern, place):
                return view, found.groupdict()
        raise AssertionError(f"there is no view at {place}")


@asynccontextmanager
async def sources_of(
    node: Node, clock: Callable[[], datetime] = lambda: AT
) -> AsyncIterator[tuple[PageData, StoreChangeWatcher]]:
    """Open the data sources of a node's page."""
    changes = StoreChangeWatcher(node.settings)
    desk = getattr(node, "desk", None)  # some tests pass only settings and network
    questions = QueryRunner(node.settings, node.network, 4, 20.0, desk.get_rules if desk else dict)
    with closing(PageData(node.settings, questions, changes, clock)) as sources, questions:
        yield sources, changes


@asynccontextmanager
async def viewing(node: Node, clock: Callable[[], datetime] = lambda: AT) -> AsyncIterator[PageViewer]:
    """The page of a node."""
    async with sources_of(node, clock) as (sources, changes):
        signing_in = SignInPages(PageSettings(port=1), PageSessions(node.settings.data_folder))
        yield PageViewer(PageSite(sources, changes, signing_in), changes)
