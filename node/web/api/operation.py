"""The declaration of an API operation, from which its route and its OpenAPI description are both built."""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Final, Literal, TypeVar, get_type_hints

from pydantic import BaseModel

from adapters.links.http.access import PERSON
from adapters.links.http.call import (
    HttpRequest,
    HttpResponse,
    http_error,
    json_response,
    parse_body,
    parse_query,
)
from canonical.base import Model
from node.core.base.identity import CLIENT_LOGIN
from node.pipeline.clients.permissions import AccessRights, PageRole, Permission
from node.reporting.inspection.heartbeat import CatchUpProgress
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.events import EventEndpoint
from node.web.api.parameters import CashExportQuery, FundExportQuery
from node.web.api.query_runner import QueryRunner
from node.web.api.rules import RulesLookup
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.notes import NoteRequest
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.roster import get_roster
from node.workflow.users.user import User

FIRM_PATH: Final = "/firms/{firm}"
"""Below this path, in the API and on the page, a desk user acts for a firm."""
NAME_CHARACTERS_MAX: Final = 128
Found = TypeVar("Found")
OperationHandler = Callable[..., Awaitable[BaseModel | HttpResponse]]
NoteSubmitter = Callable[[str, NoteRequest], Awaitable[ActionStatus]]
"""Submits a note for a firm."""
Exporter = Callable[[QueryRunner, AccessRights, CashExportQuery | FundExportQuery], Awaitable[HttpResponse]]
"""Streams one of the page's exports."""


@dataclass(frozen=True, slots=True)
class ApiOperation:
    """One method of one API path. It is a POST if it has a body.

    name: the operation id, and its examples file. responses: by status, the usual one first. handler: None if
    the HTTP link serves it. right: None if it needs no token. name_help: for the path parameter. errors:
    statuses beyond the common ones. has_key: it accepts an Idempotency-Key. csv: it can also return CSV.
    events: its server-sent events by name. bytes_max: of the body.
    """

    name: str
    path: str
    summary: str
    responses: Mapping[int, type[Model]]
    query: type[BaseModel] | None = None
    body: type[Model] | None = None
    handler: OperationHandler | None = None
    right: Permission | None = Permission.INSTITUTION
    name_help: str = "A reference of the trade, or its id."
    errors: tuple[int, ...] = (404,)
    has_key: bool = False
    csv: bool = False
    events: Mapping[str, type[Model]] = field(default_factory=dict)
    bytes_max: int = 256 * 1024

    @property
    def method(self) -> Literal["GET", "POST"]:
        """The HTTP method."""
        return "GET" if self.body is None else "POST"

    @property
    def is_export(self) -> bool:
        """Whether it returns only CSV."""
        return self.csv and not self.responses

    async def serve(self, backend: "ApiBackend", request: HttpRequest) -> HttpResponse:
        """Check the client's rights, parse the request and run the handler. Raises HttpError."""
        assert self.handler is not None
        call = ApiCall(backend, request)
        if self.right is not None:
            call.require(self.right, changes=self.body is not None)
        arguments: list[BaseModel] = [parse_query(request, self.query)] if self.query else []
        if self.body is not None:
            assert issubclass(self.body, BaseModel), "only the HTTP link reads canonical messages"
            arguments.append(parse_body(request, self.body))
        result = await self.handler(call, *arguments)
        return (
            result if isinstance(result, HttpResponse) else json_response(result, next(iter(self.responses)))
        )


def operation(path: str, status: int = 200, **options: Any) -> Callable[[OperationHandler], ApiOperation]:
    """Declare a handler as an ApiOperation, whose id and summary are the handler's name and docstring.

    The handler gets an ApiCall, then `query` and `body` if it has them, parsed as annotated; `_query` is only
    validated. It returns the annotated model, or an HttpResponse that the option `responses` describes.
    """

    def declare(handler: OperationHandler) -> ApiOperation:
        hints = get_type_hints(handler)
        query, body = hints.get("query", hints.get("_query")), hints.get("body")
        responses = options.pop("responses", {status: hints["return"]})
        summary = handler.__doc__ or ""
        return ApiOperation(handler.__name__, path, summary, responses, query, body, handler, **options)

    return declare


@dataclass(frozen=True, slots=True)
class ApiBackend:
    """The parts of the node that handlers use. rights: by client. progress: of the replay after a start."""

    queries: QueryRunner
    rights: Callable[[], Mapping[str, AccessRights]]
    desk: ActionDispatcher | None
    documents: RulesLookup
    progress: Callable[[], CatchUpProgress | None]
    submit_note: NoteSubmitter
    events: EventEndpoint
    export: Exporter


class ApiCall:
    """One request to the API. ask: runs a query on the store."""

    def __init__(self, backend: ApiBackend, request: HttpRequest) -> None:
        self.backend = backend
        self.request = request
        self.ask = backend.queries.ask

    @cached_property
    def rights(self) -> AccessRights:
        """The caller's rights when the request arrived; 401 if the client was removed."""
        if self.desk_user is not None:
            return self.desk_user.rights
        if "firm" in self.request.names:
            raise http_error(404, "only a desk user's token names a firm: leave out /firms/LEI")
        if (rights := self.backend.rights().get(self.request.client)) is None:
            raise http_error(401, "this client has been removed: contact your provider")
        return rights

    @cached_property
    def desk_user(self) -> User | None:
        """The desk user whose token it is, as the path's firm has granted; None for a client."""
        if not self.request.client.startswith(PERSON):
            return None
        roster, login = get_roster(self.backend.queries.settings.data_folder), self.request.client
        login, firm = login.removeprefix(PERSON), self.request.names.get("firm")
        person = roster.find_user(login) if firm is None else roster.list_desk_firms(login).get(firm)
        if person is None:
            raise http_error(403, "this firm has not granted you access, or has ended it: ask the firm")
        return person

    @property
    def person(self) -> User:
        """The caller as the user of an action. Every client that sends a firm's messages may act."""
        if (user := self.desk_user) is not None:
            return user.model_copy(update={"name": f"{CLIENT_LOGIN}{user.name}"})
        rights = replace(self.rights, allowed=frozenset({*self.rights.allowed, Permission.ACT}))
        name = f"{CLIENT_LOGIN}{rights.client}"
        return User(name=name, full_name=rights.client, rights=rights, roles=frozenset({PageRole.ACT}))

    def require(self, right: Permission, *, changes: bool) -> None:
        """Raise HttpError if the caller lacks a right. changes: the caller must also be allowed to act."""
        if right not in self.rights.allowed:
            if self.desk_user is not None:
                raise http_error(403, "a desk user reads and acts for one firm: put /firms/LEI before /v1")
            if right is Permission.DESK:
                raise http_error(404, "this is for a desk user's token: use /v1/queue and /v1/trades")
            raise http_error(404, "a third party can only read trades: ask the firm for other data")
        if changes and not self.person.may(Permission.ACT):
            raise http_error(403, "this firm has not granted you the role `act`: ask the firm")

    async def ask_named(self, query: Callable[[StoreReader], Found]) -> Found:
        """Run a query, and put the real firms in place of the pseudonyms of the client's guests."""
        return await self.ask(lambda view: view.reveal(query(view), self.rights.institution))

    @property
    def name(self) -> str:
        """The path's `name` parameter; 404 if it is too long or unprintable."""
        name = self.request.names["name"]
        if len(name) > NAME_CHARACTERS_MAX or not name.isprintable():
            text = (
                f"an id or reference has at most {NAME_CHARACTERS_MAX} printable characters: correct the path"
            )
            raise http_error(404, text)
        return name


def or_404(found: Found | None, subject: str = "") -> Found:
    """Return a trade, or another `subject`, that was looked up. Raises HttpError if there is none."""
    if found is None:
        advice = (
            "" if subject else ". While /v1/queue shows a backlog, it may be received but not yet processed"
        )
        raise http_error(404, f"you have no {subject or 'trade with this reference or id'}: check it{advice}")
    return found
