"""Keeps the reply to each press of a form's button, so that a double click or Back loses nothing.

page.js names the presses on a loaded page alike. If the same form comes again under that name, its handler
does not run again, and it gets the first reply. A reply that is a page gets an address, to which the browser
is redirected: Back and Reload then show it again, and post nothing.

A request without that name, as from a browser without scripts, is simply handled.
"""

import asyncio
import json
from collections.abc import Callable, Coroutine, Mapping
from dataclasses import dataclass
from hashlib import sha256
from typing import Final
from urllib.parse import urlencode

from adapters.clock import epoch_seconds
from adapters.links.http.call import HttpRequest, HttpResponse, see_other
from node.pipeline.clients.permissions import Permission
from node.web.page.shell.multipart import find_uploaded_file
from node.web.page.shell.renderer import HTML
from node.web.page.shell.views import Viewer

PATH: Final = "/replies/{name}"
PRESS: Final = "press"  # the field's name
KEPT_SECONDS: Final = 3_600
SESSION_REPLIES_MAX: Final = 30
BYTES_MAX: Final = 64_000_000  # of all sessions' pages


@dataclass(frozen=True, slots=True)
class _Press:
    """A posted form. session: the token and login of its user. right: the one that its route needs."""

    session: tuple[str, str]
    right: Permission | None
    at: float
    task: asyncio.Task[HttpResponse]

    @property
    def reply(self) -> HttpResponse | None:
        """The handler's reply, once it has one."""
        has_result = self.task.done() and not self.task.cancelled() and not self.task.exception()
        return self.task.result() if has_result else None


class FormReplies:
    """The replies to recent forms, in memory only: a page may show a one-time code."""

    def __init__(self) -> None:
        self._presses = dict[str, _Press]()

    async def answer_once(
        self,
        call: HttpRequest,
        reader: Viewer,
        right: Permission | None,
        form: Mapping[str, str],
        handle: Callable[[], Coroutine[object, object, HttpResponse]],
    ) -> HttpResponse:
        """Run a form's handler, unless the same press has already done so."""
        if PRESS not in form:
            return await handle()
        session, file = _name_session(reader), find_uploaded_file(call)
        address = f"{call.path}?{urlencode(call.query)}".removesuffix("?")
        content = json.dumps([session, address, form, file and sha256(file.content).hexdigest()])
        name = sha256(content.encode()).hexdigest()
        if is_first := name not in self._presses:
            self._make_room(session)
            self._presses[name] = _Press(session, right, epoch_seconds(), asyncio.create_task(handle()))
        reply = await asyncio.shield(self._presses[name].task)  # a second click aborts the first request
        if "Location" in reply.headers:
            return reply
        if reply.content_type == HTML:
            return see_other(f"{PATH.format(name=name)}?{urlencode({'of': address})}")
        self._presses.pop(name, None)  # a download changes nothing, and its stream can be read only once
        return reply if is_first else await handle()

    def find_page(self, reader: Viewer, name: str) -> HttpResponse | None:
        """Return a kept page, only to the session that has posted its form, and while it has the right."""
        press = self._presses.get(name)
        if press is None or press.session != _name_session(reader) or _has_expired(press):
            return None
        return press.reply if press.right is None or reader.person.may(press.right) else None

    def _make_room(self, session: tuple[str, str]) -> None:
        """Forget the expired replies, and the oldest beyond the limits."""
        size, own = 0, 0
        for name, press in reversed([*self._presses.items()]):
            size += len(press.reply.body) if press.reply else 0
            own += press.session == session
            is_surplus = size > BYTES_MAX or (press.session == session and own >= SESSION_REPLIES_MAX)
            if press.task.done() and (is_surplus or _has_expired(press)):
                del self._presses[name]


def _name_session(reader: Viewer) -> tuple[str, str]:
    return reader.token, reader.person.name


def _has_expired(press: _Press) -> bool:
    return epoch_seconds() - press.at > KEPT_SECONDS
