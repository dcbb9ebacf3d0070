"""The page's routes: all views, inside their common layout.

To add a view (see node.page.views), add its module to `Site.views`.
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

from adapters.links.http.call import Call, Reply, Route
from adapters.links.http.streams import EVENT_STREAM, HEARTBEAT, HEARTBEAT_SECONDS, event
from adapters.messages import LANGUAGES
from node.page import (
    accept_view,
    acts_view,
    approvals_view,
    cash_view,
    correct_view,
    details_view,
    habit_view,
    layouts_view,
    notes_view,
    operator_view,
    proposed_lists,
    sheets_view,
    today_view,
    trade_view,
    trades_view,
)
from node.page.asking import Asking
from node.page.changes import Changes
from node.page.guard import own_path
from node.page.showing import page, read_all
from node.page.signing_in import SigningIn
from node.page.sources import Sources
from node.page.views import Reader, Shown, View

LANGUAGE_SECONDS = 365 * 24 * 3_600
_STATIC = Path(__file__).parent / "static"
_TYPES = {".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}


class Site:
    """Joins all views and form handlers into the routes of a node's page."""

    record = "page_request"

    def __init__(
        self, sources: Sources, changes: Changes, signing_in: SigningIn, asking: Asking | None = None
    ) -> None:
        read_all()
        _files()
        self._asking = asking
        self._signing_in = signing_in
        self._guard = guard = signing_in.guard
        self.greet, self.name_of = guard.greet, guard.name_of
        self.place_of, self.dressed = guard.place_of, guard.dressed
        self._sources, self._changes = sources, changes
        self.views: tuple[View, ...] = (
            *today_view.views(sources),
            *accept_view.views(sources),
            *habit_view.views(sources),
            *trades_view.views(sources),
            *trade_view.views(sources),
            *cash_view.views(sources),
            *details_view.views(sources),
            *sheets_view.views(sources),
            *layouts_view.views(sources),
            *proposed_lists.views(sources),
            *operator_view.views(sources),
            View("/changes", None, self._follow),
        )

    def routes(self) -> tuple[Route, ...]:
        """Return all routes of the page."""
        return (
            *(Route("GET", one.path, self._served(one), seconds_max=one.seconds_max) for one in self.views),
            *self._signing_in.routes(),
            *acts_view.routes(self._guard, self._asking),
            *approvals_view.routes(self._guard, self._asking),
            *sheets_view.routes(self._guard, self._sources, self._asking),
            *layouts_view.routes(self._guard, self._sources),
            *proposed_lists.routes(self._guard, self._asking),
            *accept_view.routes(self._guard, self._asking),
            *correct_view.routes(self._guard, self._asking, self._sources, self.framed),
            *details_view.routes(self._guard, self._sources, self._asking, self.framed),
            *notes_view.routes(self._guard, self._asking, self.framed),
            Route("GET", "/static/{name}", _static, is_open=True),
            Route("GET", "/language/{language}", _choose, is_open=True),
        )

    def refusal(self, reply: Reply, headers: Mapping[str, str]) -> Reply:
        """Render an error response as an HTML page. See Manners."""
        if reply.status < HTTPStatus.BAD_REQUEST:
            return reply
        told = json.loads(reply.body) if reply.body else {}
        return page(
            "refusal.html",
            self._guard.language_of(headers, None),
            status=reply.status,
            headers=reply.headers,
            why=_WHY.get(reply.status, "other"),
            detail=told.get("detail", ""),
        )

    def _served(self, view: View) -> Callable[[Call], Awaitable[Reply]]:
        async def answer(call: Call) -> Reply:
            if view.path == "/" and (first := self._first_of(self._guard.reader(call, None))) != "/":
                return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": first})
            reply = await self.shown(view, call, self._guard.reader(call, view.right))
            return self._guard.while_signed_in(reply, call)

        return answer

    def _first_of(self, reader: Reader) -> str:
        """Return a user's home path: the first tab that they may open."""
        return next((one.path for one in self.views if one.tab and one.is_open_to(reader.person)), "/")

    async def shown(self, view: View, call: Call, reader: Reader) -> Reply:
        """Run a view's handler for an authorised user, and render its result."""
        found = await view.handler(call, reader)
        return found if isinstance(found, Reply) else self.framed(found, call, reader, view.path)

    def framed(self, found: Shown, call: Call, reader: Reader, here: str = "") -> Reply:
        """Render a view's template in the common layout, with an ETag. here: the view's path."""
        tabs = [one for one in self.views if one.tab and one.is_open_to(reader.person)]
        frame: dict[str, Any] = {
            "reader": reader,
            "tabs": tabs,
            "path": call.path,
            "here": here,
            "market": self._sources.time_zone,
            # third parties look for trades by day and state alone
            "can_search": reader.rights.hears is None and any(one.path == "/trades" for one in tabs),
        }
        reply = page(found.template, reader.language, status=found.status, **frame | dict(found.values))
        return _unless_known(reply, call.headers.get("If-None-Match", ""))

    async def _follow(self, call: Call, reader: Reader) -> Reply:
        """Stream an event whenever the store may have changed."""
        del call, reader
        return Reply(200, b"", EVENT_STREAM, {"X-Accel-Buffering": "no"}, self._events())

    async def _events(self) -> AsyncGenerator[bytes, None]:
        mark = self._changes.mark
        while True:
            try:
                async with asyncio.timeout(HEARTBEAT_SECONDS):
                    mark = await self._changes.after(mark)
            except TimeoutError:
                yield HEARTBEAT
            else:
                yield event("changed", str(mark).encode())
                await asyncio.sleep(self._sources.pause_seconds)


_WHY: Mapping[int, str] = {
    HTTPStatus.BAD_REQUEST: "wrong",
    HTTPStatus.UNAUTHORIZED: "ended",
    HTTPStatus.FORBIDDEN: "not_yours",
    HTTPStatus.NOT_FOUND: "nothing",
    HTTPStatus.SERVICE_UNAVAILABLE: "later",
    HTTPStatus.TOO_MANY_REQUESTS: "later",
}
"""The key of the error text for each HTTP status."""


def _unless_known(reply: Reply, known: str) -> Reply:
    """Add an ETag, and answer 304 if the browser already has this body."""
    tag = f'"{hashlib.sha256(reply.body).hexdigest()[:32]}"'
    headers = {**reply.headers, "ETag": tag}
    if reply.status == HTTPStatus.OK and known == tag:
        return Reply(HTTPStatus.NOT_MODIFIED, b"", reply.content_type, headers)
    return replace(reply, headers=headers)


async def _choose(call: Call) -> Reply:
    """Store the chosen language in a cookie, and redirect back."""
    language, to = call.names["language"], call.asked.get("to", "/")
    if language not in LANGUAGES:
        return Reply(HTTPStatus.NOT_FOUND, b"", "text/plain")
    cookie = f"language={language}; Path=/; Max-Age={LANGUAGE_SECONDS}; SameSite=Lax"
    return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": own_path(to)}, cookies=(cookie,))


@cache
def _files() -> Mapping[str, bytes]:
    return {file.name: file.read_bytes() for file in _STATIC.iterdir()}


async def _static(call: Call) -> Reply:
    name = call.names["name"]
    found = _files().get(name)
    if found is None:
        return Reply(404, b"", "text/plain")
    return Reply(200, found, _TYPES[Path(name).suffix], {"Cache-Control": "no-cache"})
