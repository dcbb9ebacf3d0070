"""Declare API endpoints with the right that each needs, and turn them into HTTP routes."""

from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Literal

from adapters.links.http.call import HttpRequest, HttpResponse, Route, http_error
from node.pipeline.clients.permissions import AccessRights, Permission

RightsLookup = Callable[[], Mapping[str, AccessRights]]
"""Returns each client's current rights, by name."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    """An API path that needs a right, and its handler.

    seconds_max: the handler's time limit. bytes_max: the size limit of a POST body; 0 for a GET.
    """

    path: str
    right: Permission
    handler: Callable[[HttpRequest, AccessRights], Awaitable[HttpResponse]]
    seconds_max: float = 30.0
    bytes_max: int = 0


@dataclass(frozen=True, slots=True)
class PublicEndpoint:
    """An API path that needs no token and gives everybody the same response."""

    path: str
    reply: Callable[[], HttpResponse]


def build_routes(served: Iterable[Endpoint | PublicEndpoint], readers: RightsLookup) -> tuple[Route, ...]:
    """Build HTTP routes from endpoints, adding the check of the client's rights."""
    return tuple(_open(one) if isinstance(one, PublicEndpoint) else _guarded(one, readers) for one in served)


def _open(served: PublicEndpoint) -> Route:
    async def answer(_: HttpRequest) -> HttpResponse:
        return served.reply()

    return Route("GET", served.path, answer, is_open=True)


def _guarded(served: Endpoint, readers: RightsLookup) -> Route:
    async def answer(call: HttpRequest) -> HttpResponse:
        rights = readers().get(call.client)
        if rights is None:
            raise http_error(401, "the service provider does not serve this client any more: ask it")
        if served.right not in rights.allowed:
            raise http_error(404, "a third party reads trades alone: ask the institution for anything else")
        return await served.handler(call, rights)

    method: Literal["GET", "POST"] = "POST" if served.bytes_max else "GET"
    return Route(method, served.path, answer, served.bytes_max, seconds_max=served.seconds_max)
