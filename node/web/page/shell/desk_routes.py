"""The copies of the page's routes on which a desk user acts for one firm.

The firm is part of a copy's address, not of the session, so a form can never be sent for the wrong firm.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from adapters.links.http.call import Handler, HttpRequest, HttpResponse, Route, http_error
from node.web.api.operation import FIRM_PATH
from node.web.page.shell.access import PageAccess
from node.web.page.shell.renderer import HTML
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import FIRM_NAME

DESK_PATH: Final = "/desk"
_OF_NO_FIRM: Final = r"/(?:desk|firms|static|language|sign-in|sign-out|second-factor)\b"
_OF_A_FIRM: Final = re.compile(rf"(?=/)(?!{_OF_NO_FIRM})")
# Users' text has no bare quote.
_LINK: Final = re.compile(rf'(?:href="/language/\w+\?to=|(?:href|action|data-check)="){_OF_A_FIRM.pattern}')


def add_desk_access(routes: Iterable[Route], guard: PageAccess, sources: PageData) -> Iterator[Route]:
    """Yield each route, and a desk user's copy of those that concern one firm."""
    for route in routes:
        yield route
        if not route.is_open and _OF_A_FIRM.match(route.path):
            handler = partial(_serve_desk, guard, sources, route.handler)
            yield replace(route, path=FIRM_PATH + route.path, handler=handler)


def link_to_firm(html: str, firm: str) -> str:
    """Point the links and forms in a firm's HTML to the firm's copies of the routes."""
    prefix = FIRM_PATH.format(firm=firm)
    return _LINK.sub(lambda link: link[0] + prefix, html)


async def _serve_desk(
    guard: PageAccess, sources: PageData, handler: Handler, call: HttpRequest
) -> HttpResponse:
    firm = call.names["firm"]
    person = guard.sign_ins.roster.list_desk_firms(call.client).get(firm)
    if person is None:
        raise http_error(403, "this firm has not granted you access, or has ended it: ask the firm")
    name = await sources.ask(lambda view, _: view.name_of(firm), guard.choose_language(call.headers, person))
    reply = await handler(replace(call, client=person.name, names={**call.names, FIRM_NAME: name}))
    if _OF_A_FIRM.match(place := reply.headers.get("Location", "")):
        return replace(reply, headers={**reply.headers, "Location": FIRM_PATH.format(firm=firm) + place})
    if reply.content_type != HTML:
        return reply
    return replace(reply, body=link_to_firm(reply.body.decode(), firm).encode())
