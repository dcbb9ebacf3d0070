"""The real action handlers, pipeline and store of a provider that serves both firms. No node runs.

A dry run stands in for the ledger. A file's tests share one store, and each is rolled back.
"""

import asyncio
import math
from contextlib import closing, nullcontext
from datetime import date
from functools import cache, cached_property
from hashlib import sha256
from itertools import count

import pytest
from scenes.nodes.network_setup import (
    BROKER,
    INVESTOR,
    OPEN_FIGURES,
    RIVAL,
    client,
    founded,
    identity_of,
    keys_of,
)
from scenes.page.page_users import person
from scenes.settlement.complete_ssis import OWN_SIDES, PLACE
from scenes.settlement.custodians import custodian_settings
from scenes.tooling import virtual_time
from small_trade import find_sender

from adapters.clock import epoch_microseconds
from adapters.link import Arrival
from canonical.encoding import canonical_bytes
from canonical.rules import Rules
from canonical.settlement.standing_details import StandingDetail
from node.consortium.encryption.document import DocumentKind
from node.consortium.encryption.document_store import is_internal_document
from node.consortium.network.act import encode_act
from node.consortium.network.act_votes import InstalledContracts
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.page_settings import ApprovalSettings, PageSettings
from node.consortium.setup.settings import NodeSettings
from node.core.base.logs import muted_log
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import ActEntry, decode_entry
from node.core.rules.document import RulesDocument
from node.core.store import raw_table
from node.core.store.archive_table import count_entries
from node.core.store.store import STORE_FILE, open_store, save_setting
from node.operations.governance.signing_requests import build_signing_request, sign_request
from node.operations.governance.statements import build_document
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.contracts.versions import installed_contracts
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.preview.previewer import Previewer
from node.pipeline.publishing.outbox import queue_public, remove_rows
from node.pipeline.replica.assembly import build_handlers
from node.pipeline.trade_notes.user_action import iter_user_actions
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import find_trade_ids
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionResponse, HandlerContext
from node.workflow.trade_actions.available_actions import AvailableActions, find_available_actions

DAY = date(2026, 11, 20)
ON_TRADE_DAY = pytest.mark.starts_at("2026-11-20T15:30")
SERVED = {"sp1": (BROKER, INVESTOR), "sp2": (RIVAL,), "sp3": ()}
CLERK, APPROVER, SECOND_APPROVER = (person(name, INVESTOR, "act", "approve") for name in ("ann", "bob", "cy"))
BROKERS_CLERK = person("sato", BROKER, "act", "approve")
RIVALS_CLERK = person("mori", RIVAL, "act", "approve")
READER = person("reader", INVESTOR)
CUSTODIAN = custodian_settings("mt", {})
_OPENINGS = {}  # the store's rows after a test's first submissions, which many tests share


@pytest.fixture(scope="module")
def shared_store(tmp_path_factory):
    with closing(open_store(tmp_path_factory.mktemp("desk") / STORE_FILE)) as connection:
        yield connection


@pytest.fixture
def desk(shared_store, tmp_path):
    shared_store.execute("BEGIN")
    with muted_log():
        yield OfflineDesk(shared_store, tmp_path)
    shared_store.execute("ROLLBACK")


@cache
def _found_network():
    network = founded(SERVED, agreeing=OPEN_FIGURES)
    return network, {"custodian": build_client(CUSTODIAN, network, "YKJOJPJT")}


def build_ssi(firm: str = INVESTOR, **fields) -> StandingDetail:
    return StandingDetail(**{"since": date(2020, 1, 1), "place": PLACE, "own": OWN_SIDES[firm]} | fields)


class DeskContext(HandlerContext):
    """A context whose handlers read inside the test's transaction."""

    def view(self):
        """Return the desk's reader."""
        return nullcontext(self.store.view)


class OfflineDesk(DryRun):
    """Takes both firms' messages and their users' requests. It is also the handlers' `Store`.

    has_ledger: if False, all that is queued stays in the outbox. sent: the arrivals from the handlers.
    """

    has_waiting_jobs = False

    def __init__(self, connection, folder) -> None:
        self.network, clients = _found_network()
        super().__init__(connection, NetworkState(self.network), "sp1", clients, DAY, limit=math.inf)
        self.settings = NodeSettings.model_construct(
            sp="sp1", data_folder=folder, clients=(client("investor"), CUSTODIAN)
        )
        self.has_ledger = True
        self.sent: list[Arrival] = []
        self._ring = KeyRing(keys_of("sp1", SERVED["sp1"]))
        self._extend_archive()
        self._changes_at_start = connection.total_changes

    @property
    def view(self) -> StoreReader:
        """A new reader of the store."""
        return StoreReader(self.settings, self.network, self.connection, self._list_rules)

    @property
    def context(self) -> HandlerContext:
        """A new context for handlers."""
        previewer = Previewer(self, self._state, self.deliveries, lambda: DAY)
        return DeskContext(
            self.settings,
            self.network,
            self._take,
            self,
            asyncio.Event(),
            self._list_rules,
            self._ring,
            previewer,
        )

    def configure(self, **settings) -> None:
        """Change the node's settings."""
        self.settings = self.settings.model_copy(update=settings)

    def require_approval(self, *acts: str, above: int = 0) -> None:
        """Give the manager a two-person rule."""
        rule = ApprovalSettings(institution=INVESTOR, acts=acts, above={"JPY": above})
        self.configure(page=PageSettings(port=1, approvals=(rule,)))

    def instruct(self) -> None:
        """Have the manager instruct its custodian, with complete SSIs at both firms."""
        self.start_instructing(INVESTOR)
        for firm in SERVED["sp1"]:
            self.change_standing_data(firm, [build_ssi(firm)])

    def send(self, *groups) -> None:
        """Have either firm send submissions, past the approval gate."""
        is_first_step = self.has_ledger and self.connection.total_changes == self._changes_at_start
        if is_first_step and groups in _OPENINGS:
            self._restore(_OPENINGS[groups])
            return
        for group in groups:
            self.receive(staff_name(find_sender(group)), encode_staff_messages(group))
        if is_first_step:
            _OPENINGS[groups] = self._dump()

    def store_unread(self, sender: str, raw: bytes, origin: str = "unread") -> int | None:
        """Store an arrival, and return its number if it is new."""
        now, digest = epoch_microseconds(), sha256(raw).hexdigest()
        return raw_table.insert(self.connection, sender, origin, now, digest, raw, state="stored")

    def publish_act(self, act) -> None:
        """Put a governance act on the ledger."""
        queue_public(self.connection, ActEntry(encode_act(act)))
        self._settle()

    def announce_releases(self) -> None:
        """Have all members announce this release, which funds, mandates and corrected rules need."""
        act = encode_act(InstalledContracts(contracts=tuple(installed_contracts())))
        for member in SERVED:
            self._handlers.governance.take(self.connection, member, next(self._positions), DAY, act)
        self._extend_archive()

    def draft_rules(self, **changes) -> RulesDocument:
        """Return the next version of the two firms' rules, which applies from today."""
        first = self.network.first_rules[BROKER, INVESTOR].model_dump(mode="json", exclude_none=True)
        rules = Rules.model_validate(first | changes, strict=False)
        version = self._state.agreed.next_version(BROKER, INVESTOR)
        return RulesDocument(
            broker=BROKER, investor=INVESTOR, version=version, from_trade_date=DAY, rules=rules
        )

    def sign_rules(self, **changes) -> list[str]:
        """Return the manager's and the broker's signed file of the next version."""
        self.announce_releases()
        text = canonical_bytes(self.draft_rules(**changes))
        document = build_document(self.network, BROKER, INVESTOR, DocumentKind.RULES, text)
        requests = (build_signing_request(self.view, firm, document) for firm in (INVESTOR, BROKER))
        return [
            sign_request(identity_of(request.institution), request).model_dump_json() for request in requests
        ]

    def agree_rules(self, **changes) -> None:
        """Have both firms sign the next version."""
        files = zip((CLERK, BROKERS_CLERK), self.sign_rules(**changes), strict=True)
        responses = [self.ask(user, "submit rules", file=file) for user, file in files]
        assert responses[-1].status == "done", responses

    def find_trade(self, reference: str = "B1") -> str:
        """Return the id of the trade with a message."""
        return find_trade_ids(self.view, reference)[0]

    def find_actions(self, user=CLERK, reference: str = "B1") -> AvailableActions:
        """Return what a user can do on a trade."""
        return find_available_actions(self.view, user.rights, self.find_trade(reference))

    def choose(self, act: str, user=CLERK, reference: str = "B1") -> dict[str, str]:
        """Return the arguments of the request for an action."""
        trade = self.find_trade(reference)
        [offer] = find_available_actions(self.view, user.rights, trade, lambda offer: offer.act == act).offers
        return {"trade": trade, "offer": offer.name}

    def ask(self, user, handler: str, **arguments) -> ActionResponse:
        """Handle a request in virtual time. Whatever still waits afterwards ends, as when a node stops."""
        dispatcher = ActionDispatcher(self.settings, self.network)
        dispatcher._tools = self.context
        return virtual_time.run(dispatcher.handle_as(user, handler, arguments))

    def list_records(self, firm: str = INVESTOR) -> list:
        """List a firm's audit records."""
        return [stored.action for stored in iter_user_actions(self.connection, firm)]

    def reconnect(self) -> None:
        """Let the ledger take all that waits."""
        self.has_ledger = True
        self._settle()

    def read(self, job):
        """Run a job like `Store.read`."""
        return job(self.connection)

    async def write(self, job):
        """Run a job like `Store.write`, and apply what it has queued."""
        result = job(self.connection)
        self._settle()
        return result

    async def rehearse(self, job):
        """Run a job like `Store.rehearse`."""
        self.connection.execute("SAVEPOINT rehearsal")
        try:
            return job(self.connection)
        finally:
            self.connection.execute("ROLLBACK TO rehearsal")

    async def _take(self, arrival: Arrival) -> None:
        if (number := self.store_unread(arrival.client, arrival.raw, arrival.origin)) is not None:
            self.sent.append(arrival)
            [stored] = raw_table.load_batch(self.connection, [number])
            self._intake.process_batch(self.connection, [(stored, self._parse(stored))])
            self._settle()

    def _dump(self) -> dict[str, list]:
        cursor = self.connection.cursor()
        tables = cursor.execute("SELECT name FROM sqlite_schema WHERE type = 'table'").fetchall()
        return {name: cursor.execute(f"SELECT * FROM main.{name}").fetchall() for (name,) in tables}  # noqa: S608 - our tables

    def _restore(self, tables: dict[str, list]) -> None:
        cursor = self.connection.cursor()
        for name, rows in tables.items():
            for row in rows:
                cursor.execute(f"REPLACE INTO main.{name} VALUES ({', '.join('?' * len(row))})", row)  # noqa: S608 - the same
        self._positions = count(count_entries(self.connection))

    def _list_rules(self):
        return self._state.agreed.known(but=frozenset())

    def _settle(self) -> None:
        if not self.has_ledger:
            return
        query = "SELECT id, body FROM outbox WHERE kind IN ('act', 'public') ORDER BY id"
        for row, body in self.connection.execute(query).fetchall():
            remove_rows(self.connection, [row])
            self._apply_public(decode_entry(body), next(self._positions))
        super()._settle()
        self._extend_archive()

    @cached_property
    def _handlers(self):
        return build_handlers("sp1", self._state, self._ring, DeliveryRouter("sp1", {}))

    def _apply_public(self, entry, position: int) -> None:
        if isinstance(entry, ActEntry):
            self._handlers.governance.take(self.connection, "sp1", position, DAY, entry.act)
            return
        document = self._handlers.documents.take(self.connection, position, "sp1", entry)
        if document is not None and is_internal_document(document):
            self._handlers.own.apply(self.connection, "sp1", position, document)

    def _extend_archive(self) -> None:
        """Record the ledger's size and time where readers look for them."""
        query = "INSERT OR REPLACE INTO archive VALUES (1, x'', x'', 'sp1', 1, 0, ?, NULL, x'', ?)"
        size = next(self._positions) + 1
        self.connection.execute(query, (size, epoch_microseconds()))
        save_setting(self.connection, "head", f"1 {size} {'0' * 64}")
