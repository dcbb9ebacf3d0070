"""The node's API service: the HTTP server, its mailbox and the query threads."""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Final

from typing_extensions import override

from adapters.formats.canonical_json.format import BYTES_MAX
from adapters.link import Receive, Reconfigurable, RefusedLogon
from adapters.links.http.access import ApiAccount, TokenAuthenticator
from adapters.links.http.call import JSON, HttpRequest, HttpResponse, Route
from adapters.links.http.link import NO_ROOM, HttpLink, HttpSettings, IntakeClosure
from adapters.links.http.server import ListenAddress
from adapters.links.http.settings import HttpLinkSettings
from node.consortium.network.network_file import Network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import ApiSettings, ClientSettings, NodeSettings, SettingsError
from node.core.base.named_tasks import run_together
from node.core.store.internal_errors import report_request_error
from node.core.store.store import Store
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.permissions import AccessRights, Permission, get_access_rights
from node.pipeline.publishing.replication import Replication
from node.reporting.inspection.heartbeat import CatchUpProgress
from node.reporting.inspection.store_reader import KnownRules
from node.web.api.document import openapi_bytes
from node.web.api.events import EventEndpoint
from node.web.api.mailbox import NodeMailbox
from node.web.api.operation import FIRM_PATH, ApiBackend, Exporter, NoteSubmitter
from node.web.api.query_runner import QueryRunner
from node.web.api.reference_page import HEADERS, HTML, render_reference
from node.web.api.routes import OPERATIONS
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.notes import NoteRequest
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.roster import get_roster

MAILBOX_QUESTIONS = 2  # concurrent queries per client
MAILBOX_SECONDS = 10.0
OPEN_STREAM_SECONDS = 30.0
EXPORT_SECONDS = 600.0  # before its first row, an export waits for the trade index
AGAIN_SECONDS = 5  # retry delay while the node catches up with the ledger at startup


def build_api(  # noqa: PLR0917 - the node passes in its components
    settings: NodeSettings,
    network_state: NetworkState,
    clients: Mapping[str, Client],
    parser: Callable[[], MessageParser],
    store: Store,
    accepts: Callable[[], bool],
    reading: Callable[[], CatchUpProgress | None],
    changed: asyncio.Event,
    speak: NoteSubmitter,
    desk: ActionDispatcher | None = None,
    *,
    export: Exporter,
) -> "ApiService | None":
    """Build a node's API service; None if it is not configured. Raises SettingsError.

    parser: for the current master data. accepts: whether there is disk space. reading: the progress of the
    ledger replay after a start. changed: set when there may be new deliveries. speak: submits notes. desk:
    carries out clients' actions on trades.
    """
    http, api = http_settings(settings), settings.api
    if http is None or api is None:
        return None

    def mailbox(questions: QueryRunner) -> NodeMailbox:
        return NodeMailbox(clients, parser, store, questions, closed=closed, changed=changed)

    def readers() -> dict[str, AccessRights]:
        return {name: get_access_rights(client) for name, client in clients.items()}

    def closed() -> IntakeClosure | None:
        return _closed_while(reading()) if accepts() else NO_ROOM

    def routes(questions: QueryRunner, of_mailbox: QueryRunner, mailbox: NodeMailbox) -> list[Route]:
        write, events = partial(_write_note, speak, mailbox), EventEndpoint(of_mailbox, mailbox, readers)
        backend = ApiBackend(
            questions, readers, desk, network_state.agreed.document, reading, write, events, export
        )
        return list(build_routes(backend, api.answer_seconds))

    rules = partial(network_state.agreed.known, but=frozenset())
    return ApiService(
        settings,
        api,
        http,
        network_state.genesis,
        routes=routes,
        mailbox=mailbox,
        rules=rules,
        clients=clients,
    )


def build_routes(backend: ApiBackend, query_seconds: float) -> Iterator[Route]:
    """Yield the routes of the operations, and of the documents that describe them."""
    for one in OPERATIONS:
        if one.handler is not None:
            handler, size = partial(one.serve, backend), one.bytes_max if one.body else 0
            seconds = OPEN_STREAM_SECONDS if one.events else 2 * query_seconds + 1  # a query may be queued
            seconds += EXPORT_SECONDS if one.is_export else 0
            route = Route(one.method, one.path, handler, size, is_open=one.right is None, seconds_max=seconds)
            yield route
            if one.right not in (None, Permission.OWN, Permission.DESK):
                yield replace(route, path=FIRM_PATH + one.path)
    client = cache((shared_folder("client") / "yakujo_client.py").read_bytes)
    yield _document_route("/v1/openapi.json", openapi_bytes, JSON, {})
    yield _document_route("/v1/yakujo_client.py", client, "text/x-python; charset=utf-8", {})
    yield _document_route("/", render_reference, HTML, HEADERS)


def _document_route(path: str, read: Callable[[], bytes], kind: str, headers: Mapping[str, str]) -> Route:
    async def serve(_: HttpRequest) -> HttpResponse:
        return HttpResponse(200, read(), kind, headers)

    return Route("GET", path, serve, is_open=True)


def _closed_while(now: CatchUpProgress | None) -> IntakeClosure | None:
    if now is None or not now.clients_wait:
        return None
    return IntakeClosure(
        f"the node has just been started and {now.description}: send it again soon", AGAIN_SECONDS
    )


async def _write_note(
    speak: NoteSubmitter, mailbox: NodeMailbox, institution: str, note: NoteRequest
) -> ActionStatus:
    status = await speak(institution, note)
    await mailbox.replication.wait(institution)
    return status


def http_settings(settings: NodeSettings) -> HttpSettings | None:
    """Build the API server's settings; None if there is no [api]. Raises SettingsError."""
    api, tokens = settings.api, _list_tokens(settings.clients)
    if api is None:
        if tokens:
            raise SettingsError(
                f"client {min(tokens)} uses the API, but node.toml has no [api]: add it, with a port"
            )
        return None
    try:
        listening = ListenAddress(api.host, api.port, api.certificate_file, api.key_file)
        listening.tls()
        access = TokenAuthenticator(_accounts(tokens), get_roster(settings.data_folder).find_token_user)
    except ValueError as error:
        raise SettingsError(f"[api]: {error}") from error
    return HttpSettings(listening, access, api.limits, BYTES_MAX)


def _list_tokens(clients: Iterable[ClientSettings]) -> dict[str, tuple[str, ...]]:
    return {one.name: one.link.token_sha256 for one in clients if isinstance(one.link, HttpLinkSettings)}


def _accounts(tokens: Mapping[str, tuple[str, ...]]) -> list[ApiAccount]:
    return [ApiAccount(client, digests) for client, digests in tokens.items()]


class ApiService(Reconfigurable):
    """The HTTP server that serves all API clients of a node. kind: their kind of link."""

    kind: Final = HttpLinkSettings.model_fields["kind"].default

    def __init__(
        self,
        settings: NodeSettings,
        api: ApiSettings,
        http: HttpSettings,
        network: Network,
        *,
        routes: Callable[[QueryRunner, QueryRunner, NodeMailbox], list[Route]],
        mailbox: Callable[[QueryRunner], NodeMailbox],
        clients: Mapping[str, Client],
        rules: KnownRules = dict,
    ) -> None:
        self.replication = Replication()
        self._http = http
        self._on_error = partial(report_request_error, settings.data_folder)
        self._routes = routes
        self._make_mailbox = mailbox
        self._questions = partial(
            QueryRunner, settings, network, api.questions, api.answer_seconds, rules, clients=clients
        )
        self._of_mailbox = partial(QueryRunner, settings, network, MAILBOX_QUESTIONS, MAILBOX_SECONDS)
        self._link: HttpLink | None = None

    def refused_logons(self) -> list[RefusedLogon]:
        """List the latest requests that had no valid token, newest first."""
        return self._link.refused_logons() if self._link is not None else []

    async def run(self, receive: Receive) -> None:
        """Serve until cancelled."""
        with self._questions() as questions, self._of_mailbox() as of_mailbox:
            mailbox = self._make_mailbox(of_mailbox)
            mailbox.replication = self.replication
            await mailbox.poll()
            routes = self._routes(questions, of_mailbox, mailbox)
            self._link = HttpLink(self._http, mailbox, routes, self._on_error)
            try:
                await run_together((("http mailbox", mailbox.run()), ("http link", self._link.run(receive))))
            finally:
                self._link = None

    def set_configured(self, clients: Iterable[ClientSettings]) -> None:
        """Note the tokens in all clients' files, so that a moving firm's is not taken for an unknown one."""
        self._http.access.set_configured(_accounts(_list_tokens(clients)))

    @override
    async def prepare(self, clients: Mapping[str, HttpLinkSettings]) -> Sequence[str]:
        """See Reconfigurable."""
        try:
            self._http.listening.tls()
            TokenAuthenticator(_accounts({name: link.token_sha256 for name, link in clients.items()}))
        except ValueError as error:
            return (f"[api]: {error}",)
        return ()

    @override
    async def change(self, clients: Mapping[str, HttpLinkSettings]) -> None:
        """See Reconfigurable. A client whose token does not count any more is let go."""
        accounts = _accounts({name: link.token_sha256 for name, link in clients.items()})
        if self._link is not None:
            await self._link.change(accounts)
        else:  # not serving yet
            self._http.access.change(accounts)
