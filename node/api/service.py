"""The API as a part of the running node: one server, its mailbox, and the threads that ask the store."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

from typing_extensions import override

from adapters.formats.canonical_json.format import BYTES_MAX
from adapters.link import Changeable, Receive, RefusedLogon
from adapters.links.http.access import Access, Account
from adapters.links.http.link import NO_ROOM, Closed, HttpLink, HttpSettings
from adapters.links.http.server import Listening
from adapters.links.http.settings import HttpLinkSettings
from node.api.acts import Acting
from node.api.document import Health
from node.api.events import Following
from node.api.mailbox import NodeMailbox
from node.api.notes import Speak
from node.api.questions import Questions
from node.api.routes import Reading
from node.api.served import Open, Readers, Served, routes_of
from node.base.named_tasks import run_together
from node.clients.client import Client
from node.clients.parsing import Parser
from node.clients.reading_rights import Rights, rights_of
from node.desk.desk import Desk
from node.inspection.heartbeat import LedgerReading
from node.network.network_file import Network
from node.register.register import Register
from node.setup.settings import ApiSettings, NodeSettings, SettingsError
from node.store.internal_errors import report_request_error
from node.store.store import Store

MAILBOX_QUESTIONS = 2  # of one client at once
MAILBOX_SECONDS = 10.0
AGAIN_SECONDS = 5  # while the node reads the ledger after its start


def api_of(  # noqa: PLR0917 - what the node has made
    settings: NodeSettings,
    register: Register,
    clients: Mapping[str, Client],
    parser: Callable[[], Parser],
    store: Store,
    accepts: Callable[[], bool],
    reading: Callable[[], LedgerReading | None],
    changed: asyncio.Event,
    speak: Speak,
    desk: Desk | None = None,
) -> "Api | None":
    """Build a node's API service; None if it is not configured. Raises SettingsError.

    parser: for the current master data. accepts: whether there is disk space. reading: the progress of the
    ledger replay after a start. changed: set when there may be new deliveries. speak: submits notes. desk:
    carries out clients' actions on trades.
    """
    http, api = http_settings(settings), settings.api
    if http is None or api is None:
        return None

    def mailbox(questions: Questions) -> NodeMailbox:
        return NodeMailbox(clients, parser, store, questions, closed=closed, changed=changed)

    def readers() -> dict[str, Rights]:
        return {name: rights_of(client) for name, client in clients.items()}

    def closed() -> Closed | None:
        if not accepts():
            return NO_ROOM
        now = reading()
        if now is None or not now.clients_wait:
            return None
        return Closed(f"the node has just been started and {now.told}: send it again soon", AGAIN_SECONDS)

    def health() -> Health:
        now = reading()
        return Health(reading=now.told if now else None)

    def served(
        questions: Questions, of_mailbox: Questions, mailbox: NodeMailbox
    ) -> tuple[Served | Open, ...]:
        read = Reading(questions, register.agreed.document, api.answer_seconds, health, speak)
        acting = Acting(questions, desk, api.answer_seconds).served() if desk is not None else ()
        return (Following(of_mailbox, mailbox, readers).served(), *acting, *read.served())

    return Api(settings, api, http, register.genesis, readers=readers, served=served, mailbox=mailbox)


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
        listening = Listening(api.host, api.port, api.certificate_file, api.key_file)
        listening.tls()
        access = Access(_accounts(tokens))
    except ValueError as error:
        raise SettingsError(f"[api]: {error}") from error
    return HttpSettings(listening, access, api.limits, BYTES_MAX)


def _accounts(tokens: Mapping[str, tuple[str, ...]]) -> list[Account]:
    return [Account(client, digests) for client, digests in tokens.items()]


class Api(Changeable):
    """The HTTP server that serves all API clients of a node. kind: their kind of link."""

    kind: Final = HttpLinkSettings.model_fields["kind"].default

    def __init__(
        self,
        settings: NodeSettings,
        api: ApiSettings,
        http: HttpSettings,
        network: Network,
        *,
        readers: Readers,
        served: Callable[[Questions, Questions, NodeMailbox], tuple[Served | Open, ...]],
        mailbox: Callable[[Questions], NodeMailbox],
    ) -> None:
        self._http = http
        self._on_error = partial(report_request_error, settings.data_folder)
        self._readers = readers
        self._served = served
        self._make_mailbox = mailbox
        self._questions = partial(Questions, settings, network, api.questions, api.answer_seconds)
        self._of_mailbox = partial(Questions, settings, network, MAILBOX_QUESTIONS, MAILBOX_SECONDS)
        self._link: HttpLink | None = None

    def refused_logons(self) -> list[RefusedLogon]:
        """List the latest requests that had no valid token, newest first."""
        return self._link.refused_logons() if self._link is not None else []

    async def run(self, receive: Receive) -> None:
        """Serve until cancelled."""
        with self._questions() as questions, self._of_mailbox() as of_mailbox:
            mailbox = self._make_mailbox(of_mailbox)
            await mailbox.look()
            served = self._served(questions, of_mailbox, mailbox)
            self._link = HttpLink(self._http, mailbox, routes_of(served, self._readers), self._on_error)
            try:
                await run_together((("http mailbox", mailbox.run()), ("http link", self._link.run(receive))))
            finally:
                self._link = None

    @override
    async def prepare(self, clients: Mapping[str, HttpLinkSettings]) -> Sequence[str]:
        """See Changeable."""
        try:
            self._http.listening.tls()
            Access(_accounts({name: link.token_sha256 for name, link in clients.items()}))
        except ValueError as error:
            return (f"[api]: {error}",)
        return ()

    @override
    async def change(self, clients: Mapping[str, HttpLinkSettings]) -> None:
        """See Changeable. A client whose token does not count any more is let go."""
        accounts = _accounts({name: link.token_sha256 for name, link in clients.items()})
        if self._link is not None:
            await self._link.change(accounts)
        else:  # it is about to begin
            self._http.access.change(accounts)
