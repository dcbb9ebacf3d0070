"""The page's routes: all views, inside their common layout.

To add a view (see node.web.page.shell.views), add its module to `PageSite.views`.
"""

import asyncio
import hashlib
import json
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from dataclasses import replace
from functools import cache
from http import HTTPStatus
from pathlib import Path
from typing import Any

from adapters.links.http.call import HttpRequest, HttpResponse, Route, http_error, see_other
from adapters.links.http.streams import EVENT_STREAM, HEARTBEAT, HEARTBEAT_SECONDS, encode_event
from adapters.messages import LANGUAGES
from node.pipeline.clients.permissions import Permission
from node.pipeline.tables.base import limits
from node.reporting.books import book_items
from node.web.api.operation import FIRM_PATH
from node.web.api.query_worker import UNREADABLE_DAY
from node.web.page.home import desk_view, operator_view, today_view, touches_view
from node.web.page.notices.notices_view import NoticePages
from node.web.page.queue import affirm_view, bulk_view, item_actions_view
from node.web.page.queue.queue_table import TodayQuery
from node.web.page.reports import audit_view, cash_view, compare_view, reports_view, trades_view
from node.web.page.rules import recurring_view, rule_changes_view, tariff_sheet, tariffs_view
from node.web.page.send import layouts_view, proposed_uploads_view, questions_view, rejected_view, upload_view
from node.web.page.settings import funds_view, ssi_view
from node.web.page.settings.guests_view import GuestPages
from node.web.page.settings.people_view import PeoplePages
from node.web.page.shell import form_replies
from node.web.page.shell.access import Form, safe_local_path
from node.web.page.shell.change_watcher import StoreChangeWatcher
from node.web.page.shell.desk_routes import add_desk_access
from node.web.page.shell.guest_routes import GUEST_PATHS, add_guest_access
from node.web.page.shell.node_client import OFFLINE, ActionClient
from node.web.page.shell.previews import RecentPreviews
from node.web.page.shell.renderer import HTML, load_templates, render_page
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.web.page.sign_in_view import SignInPages
from node.web.page.trade import (
    actions_view,
    approvals_view,
    confirmations_view,
    correct_view,
    notes_view,
    proposals_view,
    trade_view,
)

LANGUAGE_SECONDS = 365 * 24 * 3_600
_MEGABYTE = 1_000_000
_STATIC = Path(__file__).parent / "static"
_TYPES = {".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}


class PageSite:
    """Joins all views and form handlers into the routes of a node's page."""

    record = "page_request"

    def __init__(
        self,
        sources: PageData,
        changes: StoreChangeWatcher,
        signing_in: SignInPages,
        asking: ActionClient | None = None,
    ) -> None:
        load_templates()
        _files()
        asking = asking or OFFLINE
        self._asking, self._previews = asking, RecentPreviews(asking)
        self._signing_in = signing_in
        self._guard = guard = signing_in.guard
        self.check_request, self.authenticate = guard.check_request, guard.authenticate
        self.rate_limit_key, self.response_headers = guard.rate_limit_key, guard.response_headers
        self._sources, self._changes = sources, changes
        self._people = PeoplePages(guard, sources, asking, self.render_in_frame)
        self._guests = GuestPages(guard, sources, asking, self.render_in_frame)
        self._notices = NoticePages(guard, sources, self.render_in_frame)
        self.views: tuple[PageView, ...] = (
            *today_view.views(sources),
            *recurring_view.views(sources),
            *trades_view.views(sources),
            *trade_view.views(sources),
            *affirm_view.views(sources, asking),
            *bulk_view.views(sources),
            *cash_view.views(sources),
            *confirmations_view.views(sources),
            *funds_view.views(sources),
            *ssi_view.views(sources),
            *rule_changes_view.views(sources, asking),
            *tariffs_view.views(sources),
            *upload_view.views(sources),
            *rejected_view.views(sources),
            *compare_view.views(sources),
            *layouts_view.views(sources),
            *questions_view.views(sources),
            *proposals_view.views(sources),
            *proposed_uploads_view.views(sources),
            *reports_view.views(sources),
            *audit_view.views(sources),
            *self._guests.views(),
            *self._people.views(),
            *desk_view.views(sources, guard.sign_ins.roster),
            *self._notices.views(),
            *operator_view.views(sources),
            *touches_view.views(sources),
            PageView("/changes", None, self._follow),
        )

    def routes(self) -> tuple[Route, ...]:
        """Return all routes of the page."""
        routes = (
            *(Route("GET", one.path, self._served(one), seconds_max=one.seconds_max) for one in self.views),
            *self._signing_in.routes(self._asking),
            *self._people.routes(),
            *self._guests.routes(),
            *actions_view.routes(self._guard, self._asking),
            *approvals_view.routes(self._guard, self._asking),
            *upload_view.routes(self._guard, self._sources, self._asking),
            *compare_view.routes(self._guard, self._sources, self.render_in_frame),
            *questions_view.routes(self._guard, self._asking),
            *layouts_view.routes(self._guard, self._asking),
            *proposals_view.routes(self._guard, self._asking),
            *proposed_uploads_view.routes(self._guard, self._asking),
            *bulk_view.routes(self._guard, self._asking, self._sources, self.render_in_frame),
            *correct_view.routes(self._guard, self._asking, self._sources, self.render_in_frame),
            *funds_view.routes(self._guard, self._sources, self._asking, self.render_in_frame),
            *ssi_view.routes(self._guard, self._sources, self._asking, self.render_in_frame),
            *rule_changes_view.routes(self._guard, self._sources, self._asking, self.render_in_frame),
            *tariffs_view.routes(self._guard, self._sources, self.render_in_frame),
            *item_actions_view.routes(self._guard, self._asking, self._sources, self.render_in_frame),
            *notes_view.routes(self._guard, self._asking, self.render_in_frame),
            *desk_view.routes(self._guard, self._sources, self._asking, self.render_in_frame),
            *self._notices.routes(),
            Route("GET", form_replies.PATH, self._show_reply),
            Route("GET", "/accept", self._show_similar),
            self._guard.act("/accept", Permission.ACT, self._show_similar, bulk_view.FORM_BYTES_MAX),
            Route("GET", "/static/{name}", serve_static, is_open=True),
            Route("GET", "/language/{language}", choose_language, is_open=True),
        )
        routes = tuple(replace(one, file_bytes_max=_FILE_LIMITS.get(one.path, 0)) for one in routes)
        with_guests = add_guest_access(routes, self._guard.sign_ins.roster)
        return tuple(add_desk_access(with_guests, self._guard, self._sources))

    async def _show_reply(self, call: HttpRequest) -> HttpResponse:
        """Show the page with which a form was answered."""
        reply = self._guard.replies.find_page(self._guard.authorize(call, None), call.names["name"])
        if reply is None:
            raise http_error(HTTPStatus.NOT_FOUND, "this result is no longer kept: open its form again")
        return reply

    async def _show_similar(
        self, call: HttpRequest, _: object = None, form: Form | None = None
    ) -> HttpResponse:
        """Lead from the released address /accept to its trades in the queue. Only the review sends them."""
        self._guard.authorize(call, Permission.ACT)
        return see_other(
            TodayQuery().link(**{one: (form or call.query).get(one) for one in ("cause", "day")})
        )

    def render_error(self, reply: HttpResponse, headers: Mapping[str, str]) -> HttpResponse:
        """Render an error response as an HTML page. See BrowserPolicy."""
        if reply.status < HTTPStatus.BAD_REQUEST:
            return reply
        problem = json.loads(reply.body) if reply.body else {}
        return render_page(
            "refusal.html",
            self._guard.choose_language(headers, None),
            status=reply.status,
            headers=reply.headers,
            why=_WHY.get(reply.status, "other"),
            detail=problem.get("detail", ""),
            limit=_format_size(reply.bytes_max),
            unreadable_day=reply.headers.get(UNREADABLE_DAY, ""),
        )

    def _served(self, view: PageView) -> Callable[[HttpRequest], Awaitable[HttpResponse]]:
        async def answer(call: HttpRequest) -> HttpResponse:
            if view.path == "/" and (first := self._first_of(self._guard.authorize(call, None))) != "/":
                return see_other(first)
            reply = await self.shown(view, call, self._guard.authorize(call, view.right))
            return self._guard.while_signed_in(reply, call)

        return answer

    def _first_of(self, reader: Viewer) -> str:
        """Return a user's home path: the first tab that they may open."""
        return next((one.path for one in self._list_tabs(reader)), "/")

    def _list_tabs(self, reader: Viewer) -> list[PageView]:
        """Return a user's tabs. The last one, Settings, leads to the first section that they may open."""
        tabs = [one for one in self.views if one.tab and one.is_open_to(reader.person)]
        if reader.guest and not reader.is_sponsor:
            return [one for one in tabs if one.path in GUEST_PATHS]
        return [*tabs, *(replace(one, tab="settings") for one in self._list_sections(reader)[:1])]

    def _list_sections(self, reader: Viewer) -> list[PageView]:
        return [one for one in self.views if one.section and one.is_open_to(reader.person)]

    async def shown(self, view: PageView, call: HttpRequest, reader: Viewer) -> HttpResponse:
        """Run a view's handler for an authorised user, and render its result."""
        mark = f'"{self._changes.mark}"'  # page.js sends it back: a view that just loaded is not built again
        if call.headers.get("If-None-Match") == mark:
            return HttpResponse(HTTPStatus.NOT_MODIFIED, b"", HTML)
        found = await view.handler(call, reader)
        if isinstance(found, HttpResponse):
            return found
        found = await self._previews.add(reader, found, is_refresh="If-None-Match" in call.headers)
        reply = self.render_in_frame(found, call, reader, view.path)
        return replace(reply, headers={**reply.headers, "Server-Timing": f"mark;desc={mark}"})

    def render_in_frame(
        self, found: ViewResult, call: HttpRequest, reader: Viewer, here: str = ""
    ) -> HttpResponse:
        """Render a view's template in the common layout, with an ETag. here: the view's path."""
        tabs, sections = self._list_tabs(reader), self._list_sections(reader)
        path = call.path.removeprefix(FIRM_PATH.format(firm=call.names.get("firm")))
        search = next((one.path for one in tabs if one.tab == "trades"), "")
        frame: dict[str, Any] = {
            "reader": reader,
            "tabs": tabs,
            "sections": sections,
            "section": next((one.path for one in sections if path.startswith(one.path)), ""),
            "path": call.path,
            "here": here,
            "previews": {},
            "market": self._sources.time_zone,
            # third parties can filter only by day and state
            "can_search": search if reader.rights.copy_scope is None else "",
        }
        reply = render_page(
            found.template, reader.language, status=found.status, **frame | dict(found.values)
        )
        return _with_etag(reply, call.headers.get("If-None-Match", ""))

    async def _follow(self, call: HttpRequest, reader: Viewer) -> HttpResponse:
        """Stream an event whenever the store may have changed."""
        del call, reader
        return HttpResponse(200, b"", EVENT_STREAM, {"X-Accel-Buffering": "no"}, self._events())

    async def _events(self) -> AsyncGenerator[bytes, None]:
        mark = self._changes.mark
        while True:
            try:
                async with asyncio.timeout(HEARTBEAT_SECONDS):
                    mark = await self._changes.after(mark)
            except TimeoutError:
                yield HEARTBEAT
            else:
                yield encode_event("changed", str(mark).encode())
                await asyncio.sleep(self._sources.pause_seconds)


_WHY: Mapping[int, str] = {
    HTTPStatus.BAD_REQUEST: "wrong",
    HTTPStatus.UNAUTHORIZED: "ended",
    HTTPStatus.FORBIDDEN: "not_yours",
    HTTPStatus.NOT_FOUND: "nothing",
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: "too_large",
    HTTPStatus.SERVICE_UNAVAILABLE: "later",
    HTTPStatus.TOO_MANY_REQUESTS: "later",
}
"""The key of the error text for each HTTP status."""

_FILE_LIMITS: Mapping[str, int] = {
    upload_view.PATH: limits.BYTES_MAX,
    book_items.PATH: limits.LINK_BYTES_MAX,
    tariffs_view.PATH: tariff_sheet.FILE_BYTES_MAX,
}
"""The largest file for each form that has additional room for its other fields."""


def _format_size(size: int) -> str:
    """Round a limit down, so that a file of the stated size is accepted."""
    return f"{size // _MEGABYTE} MB" if size >= _MEGABYTE else f"{size // 1_000} kB"


def _with_etag(reply: HttpResponse, known: str) -> HttpResponse:
    """Add an ETag, and answer 304 if the browser already has this body."""
    tag = f'"{hashlib.sha256(reply.body).hexdigest()[:32]}"'
    headers = {**reply.headers, "ETag": tag}
    if reply.status == HTTPStatus.OK and known == tag:
        return HttpResponse(HTTPStatus.NOT_MODIFIED, b"", reply.content_type, headers)
    return replace(reply, headers=headers)


async def choose_language(call: HttpRequest) -> HttpResponse:
    """Store the chosen language in a cookie, and redirect back."""
    language, to = call.names["language"], call.query.get("to", "/")
    if language not in LANGUAGES:
        return HttpResponse(HTTPStatus.NOT_FOUND, b"", "text/plain")
    cookie = f"language={language}; Path=/; Max-Age={LANGUAGE_SECONDS}; SameSite=Lax"
    return see_other(safe_local_path(to), cookies=(cookie,))


@cache
def _files() -> Mapping[str, bytes]:
    return {file.name: file.read_bytes() for file in _STATIC.iterdir()}


async def serve_static(call: HttpRequest) -> HttpResponse:
    """Send a style sheet, script or picture of the page."""
    name = call.names["name"]
    found = _files().get(name)
    if found is None:
        return HttpResponse(404, b"", "text/plain")
    return HttpResponse(200, found, _TYPES[Path(name).suffix], {"Cache-Control": "no-cache"})
