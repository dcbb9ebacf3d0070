"""The routes that a guest's users may open, and their copies on which its sponsor's staff act for it.

The guest is part of a copy's address, not of the session, so a form can never be sent for the wrong firm.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from adapters.links.http.call import Handler, HttpRequest, HttpResponse, Route, http_error
from node.web.api.guests import ACTING_PATH
from node.web.page.shell import form_replies
from node.web.page.shell.renderer import HTML
from node.workflow.users.guest_users import build_sponsor_login, is_at_guest
from node.workflow.users.roster import Roster

_TRADE: Final = ("/trades/{name}", "/trades/{name}/act", "/trades/{name}/check")
_LISTS: Final = (
    "/confirmations",
    "/confirmations.csv",
    "/trades",
    "/trades.csv",
    "/funds.csv",
    "/funds.xlsx",
)
_SEND: Final = (
    "/send",
    "/send/{name}",
    "/send/{name}/answers",
    "/send/{name}/now",
    "/template.xlsx",
    "/rejected/{name}",
)
_LAYOUTS: Final = ("/layouts", "/layouts/{name}/reset")
_BULK: Final = ("/affirm", "/bulk", "/bulk/send", form_replies.PATH)
_TODAY: Final = ("/", "/ended", "/changes", *_BULK, "/dismiss", "/assign", "/sign-out")
GUEST_PATHS: Final = frozenset((*_TODAY, *_LISTS, *_TRADE, *_SEND, *_LAYOUTS, "/trades/{name}/say"))
_SPONSOR_PATHS: Final = frozenset(
    (*_BULK, *_TRADE, *_SEND, *_LAYOUTS, "/trades/{name}/answer", "/lists/{name}", "/lists/{name}/answer")
)
_COPIED: Final = r"(?=/(?:trades/|affirm|bulk|send|rejected/|replies/|lists/|layouts|template\.xlsx))"
_LINK: Final = re.compile(rf'(?:href|action|data-check)="{_COPIED}'.encode())  # users' text has no bare quote


def add_guest_access(routes: Iterable[Route], roster: Roster) -> Iterator[Route]:
    """Close every route to guests that is not listed here, and add the copies for sponsors."""
    for route in routes:
        is_allowed = route.is_open or route.path in GUEST_PATHS
        yield route if is_allowed else replace(route, handler=partial(_serve_member, roster, route.handler))
        if route.path in _SPONSOR_PATHS:
            yield replace(
                route, path=ACTING_PATH + route.path, handler=partial(_serve_sponsor, roster, route.handler)
            )


async def _serve_member(roster: Roster, handler: Handler, call: HttpRequest) -> HttpResponse:
    person = roster.find_user(call.client)
    if person is not None and is_at_guest(person):
        raise http_error(403, "a guest can only work on its trades: ask the firm that invited you")
    return await handler(call)


async def _serve_sponsor(roster: Roster, handler: Handler, call: HttpRequest) -> HttpResponse:
    """Serve a view for the guest, and keep its links and redirects below the guest's path."""
    login = build_sponsor_login(call.client, call.names["guest"])
    if roster.find_user(login) is None:
        raise http_error(403, "your firm has no such guest: choose one on Send")
    reply, prefix = await handler(replace(call, client=login)), ACTING_PATH.format(guest=call.names["guest"])
    if re.match(_COPIED, place := reply.headers.get("Location", "")):
        return replace(reply, headers={**reply.headers, "Location": prefix + place})
    if reply.content_type != HTML:
        return reply
    header, start, main = reply.body.rpartition(b"<main")  # the tabs lead back to the sponsor's own views
    return replace(reply, body=header + start + _LINK.sub(lambda link: link[0] + prefix.encode(), main))
