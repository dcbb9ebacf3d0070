"""The node's API service: the HTTP server, its mailbox and the query threads."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

from typing_extensions import override

from adapters.formats.canonical_json.format import BYTES_MAX
from adapters.link import Receive, Reconfigurable, RefusedLogon
from adapters.links.http.access import ApiAccount, TokenAuthenticator
from adapters.links.http.link import NO_ROOM, HttpLink, HttpSettings, IntakeClosure
from adapters.links.http.server import ListenAddress
from adapters.links.http.settings import HttpLinkSettings
from node.consortium.network.network_file import Network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import ApiSettings, NodeSettings, SettingsError
from node.core.base.named_tasks import run_together
from node.core.store.internal_errors import report_request_error
from node.core.store.store import Store
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.permissions import AccessRights, get_access_rights
from node.pipeline.publishing.replication import Replication
from node.reporting.inspection.heartbeat import CatchUpProgress
from node.reporting.inspection.store_reader import KnownRules
from node.web.action_handlers.dispatcher import ActionDispatcher
from node.web.action_handlers.notes import NoteRequest
from node.web.action_handlers.protocol import ActionStatus
from node.web.api.actions import ActionEndpoints
from node.web.api.bulk_actions import BulkEndpoints
from node.web.api.document import Health
from node.web.api.endpoints import Endpoint, PublicEndpoint, RightsLookup, build_routes
from node.web.api.events import EventEndpoint
from node.web.api.funds import FundEndpoints
from node.web.api.mailbox import NodeMailbox
from node.web.api.notes import NoteSubmitter
from node.web.api.people import PeopleEndpoints
from node.web.api.query_runner import QueryRunner
from node.web.api.routes import QueryEndpoints
from node.web.api.ssis import SsiEndpoints

MAILBOX_QUESTIONS = 2  # concurrent queries per client
MAILBOX_SECONDS = 10.0
AGAIN_SECONDS = 5  # retry delay while the node catches up with the ledger at startup


def build_api(  # noqa: PLR0917 - the node passes in its components
    settings: NodeSettings,
    register: NetworkState,
    clients: Mapping[str, Client],
    parser: Callable[[], MessageParser],
    store: Store,
    accepts: Callable[[], bool],
    reading: Callable[[], CatchUpProgress | None],
    changed: asyncio.Event,
    speak: NoteSubmitter,
    desk: ActionDispatcher | None = None,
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

    def health() -> Health:
        now = reading()
        return Health(reading=now.told if now else None)

    def served(
        questions: QueryRunner, of_mailbox: QueryRunner, mailbox: NodeMailbox
    ) -> tuple[Endpoint | PublicEndpoint, ...]:
        write = partial(_write_note, speak, mailbox)
        read = QueryEndpoints(questions, register.agreed.document, api.answer_seconds, health, write)
        kinds = (ActionEndpoints, BulkEndpoints, FundEndpoints, SsiEndpoints, PeopleEndpoints)
        acting = [
            one for kind in kinds if desk for one in kind(questions, desk, api.answer_seconds).endpoints()
        ]
        return (EventEndpoint(of_mailbox, mailbox, readers).endpoint(), *acting, *read.endpoints())

    rules = partial(register.agreed.known, but=frozenset())
    return ApiService(
        settings, api, http, register.genesis, readers=readers, served=served, mailbox=mailbox, rules=rules
    )


def _closed_while(now: CatchUpProgress | None) -> IntakeClosure | None:
    if now is None or not now.clients_wait:
        return None
    return IntakeClosure(f"the node has just been started and {now.told}: send it again soon", AGAIN_SECONDS)


async def _write_note(
    speak: NoteSubmitter, mailbox: NodeMailbox, institution: str, note: NoteRequest
) -> ActionStatus:
    status = await speak(institution, note)
    await mailbox.replication.wait(institution)
    return status


def http_settings(settings: NodeSettings) -> HttpSettings | None:
    """Build the API server's settings; None if there is no [api]. Raises SettingsError."""
    api = settings.api
    tokens = {c.name: c.link.token_sha256 for c in settings.clients if isinstance(c.link, HttpLinkSettings)}
    if api is None:
        if tokens:
            raise SettingsError(
                f"client {min(tokens)} uses the API, but node.toml has no [api]: add it, with a port"
            )
        return None
    try:
        listening = ListenAddress(api.host, api.port, api.certificate_file, api.key_file)
        listening.tls()
        access = TokenAuthenticator(_accounts(tokens))
    except ValueError as error:
        raise SettingsError(f"[api]: {error}") from error
    return HttpSettings(listening, access, api.limits, BYTES_MAX)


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
        readers: RightsLookup,
        served: Callable[[QueryRunner, QueryRunner, NodeMailbox], tuple[Endpoint | PublicEndpoint, ...]],
        mailbox: Callable[[QueryRunner], NodeMailbox],
        rules: KnownRules = dict,
    ) -> None:
        self.replication = Replication()
        self._http = http
        self._on_error = partial(report_request_error, settings.data_folder)
        self._readers = readers
        self._served = served
        self._make_mailbox = mailbox
        self._questions = partial(QueryRunner, settings, network, api.questions, api.answer_seconds, rules)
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
            served = self._served(questions, of_mailbox, mailbox)
            self._link = HttpLink(self._http, mailbox, build_routes(served, self._readers), self._on_error)
            try:
                await run_together((("http mailbox", mailbox.run()), ("http link", self._link.run(receive))))
            finally:
                self._link = None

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
