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

from page_people import person
from scene import Node

from adapters.links.http.call import Call, Reply, asking
from node.api.questions import Questions
from node.page.changes import Changes
from node.page.signing_in import SigningIn
from node.page.site import Site
from node.page.sources import Sources
from node.page.views import Reader, View
from node.people.person import Person
from node.people.sign_ins import SignIns
from node.setup.page_settings import PageSettings

AT = datetime(2026, 11, 20, 6, 36, tzinfo=UTC)  # 15:36 in Tokyo


@dataclass
class Seen:
    """A renderer of a node's page views that needs no server."""

    site: Site
    changes: Changes

    async def reply(
        self, path: str, who: Person | None = None, language: str = "en", **headers: str
    ) -> Reply:
        """What somebody is answered; the asset manager's reader where nobody is named."""
        who = who or person()
        asking.set(who.name)
        place, _, query = path.partition("?")
        view, names = self._view(place)
        call = Call(who.name, names=names, asked=dict(parse_qsl(query)), headers=headers, path=path)
        return await self.site.shown(view, call, Reader(who, language))

    async def text(self, path: str, who: Person | None = None, language: str = "en") -> str:
        """The HTML of a view."""
        return (await self.reply(path, who, language)).body.decode()

    def _view(self, place: str) -> tuple[View, dict[str, str]]:
        for view in self.site.views:
            pattern = re.sub(r"\\{(\w+)\\}", r"(?P<\1>[^/]+)", re.escape(view.path))
            if found := re.fullmatch(pattern, place):
                return view, found.groupdict()
        raise AssertionError(f"there is no view at {place}")


@asynccontextmanager
async def sources_of(
    node: Node, clock: Callable[[], datetime] = lambda: AT
) -> AsyncIterator[tuple[Sources, Changes]]:
    """What the page of a node reads."""
    changes = Changes(node.settings)
    questions = Questions(node.settings, node.network, 4, 20.0)
    with closing(Sources(node.settings, questions, changes, clock)) as sources, questions:
        yield sources, changes


@asynccontextmanager
async def viewing(node: Node, clock: Callable[[], datetime] = lambda: AT) -> AsyncIterator[Seen]:
    """The page of a node."""
    async with sources_of(node, clock) as (sources, changes):
        signing_in = SigningIn(PageSettings(port=1), SignIns(node.settings.data_folder))
        yield Seen(Site(sources, changes, signing_in), changes)
