"""Run intake, matching and the settlement planner without a ledger, in a transaction that is rolled back.

A dry run builds its own pipeline, so it changes no cache of the running node. It stands in for the ledger:
it applies the rows of the outbox in order, and assumes that the counterparty's node attests the same results.
"""

import hashlib
import math
import sqlite3
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from copy import copy
from datetime import date
from functools import partial
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from typing_extensions import override

from adapters.clock import epoch_microseconds
from canonical.base import Canonical
from canonical.encoding import canonical_bytes
from canonical.message import ChangeResponse, Message, Role
from canonical.release.finding import Finding
from canonical.result import Rejection, Result, TradeStatus
from canonical.settlement.annotations import list_parts
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.next_step import Standing
from canonical.settlement.standing_details import StandingDetail
from canonical.submission import Submission
from node.consortium.encryption.cipher import SECRET_BYTES, DaySecret
from node.consortium.encryption.day_secrets import DaySecrets
from node.consortium.encryption.document import DocumentKind, PrivateDocument, new_document
from node.consortium.network_state.ledger_time import read_ledger_time, to_local_time
from node.consortium.network_state.state import NetworkState
from node.core.base.logs import muted_log
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import NodeKeys
from node.core.store import delivery_table, outbox_table, raw_table
from node.core.store.archive_table import count_entries
from node.core.store.raw_table import StoredArrival
from node.core.store.replicated_rows import stop_recording
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, StoreError, fetch_all, open_store
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.clients.staff import ClientsWithStaff
from node.pipeline.contracts.copies import find_released_copies
from node.pipeline.contracts.finality import FinalityTracker
from node.pipeline.contracts.matcher import DecryptedEntry
from node.pipeline.contracts.records import MatchStateCache
from node.pipeline.contracts.submissions import SubmissionProcessor
from node.pipeline.contracts.versions import VersionSelector, installed_contracts
from node.pipeline.funds.records import FundChange
from node.pipeline.funds.table import StoredFundRows
from node.pipeline.history import waiting_messages
from node.pipeline.history.drafts import list_drafts
from node.pipeline.history.sides import list_pending_changes
from node.pipeline.inbound.failed_messages import (
    RejectedSource,
    list_retried,
    queue_rereading,
    read_one_by_one,
)
from node.pipeline.inbound.part_assembly import HEAD_SECONDS
from node.pipeline.inbound.processor import MessageProcessor
from node.pipeline.inbound.stored_sources import ReadItem
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.preview.effects import EffectLog
from node.pipeline.preview.models import ActionPreview
from node.pipeline.publishing.outbox import (
    has_more_than,
    keep_only_securities,
    keep_only_senders,
    queue_submission,
    remove_rows,
)
from node.pipeline.settlement.checks.party_check import check_parties
from node.pipeline.settlement.dispatch.dispatch_reader import DispatchReader
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from node.pipeline.settlement.records.decisions import confirm_cancellation, is_decision
from node.pipeline.settlement.records.dispatch_record import DispatchRecord, decode_records
from node.pipeline.settlement.records.final_results import last_final_result
from node.pipeline.settlement.records.notes import InstructingNotice
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.settlement.status.custodian_responses import CustodianResponseHandler
from node.pipeline.ssis.ssi import (
    SsiDecision,
    SsiProposal,
    apply_ssi_document,
    next_decision_number,
    split_details,
)
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.trade_notes.recorder import CaseworkRecorder
from node.pipeline.trade_notes.user_action import UserAction, queue_user_action
from node.pipeline.trade_view.dry_run import build_consent

BACKLOG_MAX: Final = 200  # rows of the firm in the outbox, which a dry run has to apply first
_CANCELLING: Final = """SELECT reference, trade, expand(instruction) ->> '$.account.code' FROM instruction
    WHERE institution = ? AND standing = 'cancelling'"""


class DryRunError(StoreError):
    """A dry run cannot go on. As a StoreError it passes the handlers that set failed work aside."""


class TooLargeError(DryRunError):
    """An action concerns more allocations than its dry run may process."""


class DryRun:
    """A pipeline without a ledger. Open it with `open_dry_run` or `scratch_run`. Raises DryRunError."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        state: NetworkState,
        sp: str,
        clients: Mapping[str, Client],
        today: date,
        *,
        limit: float,
    ) -> None:
        self.connection, self._today = connection, today
        self._read, self._touched = _AllocationCount(limit), _AllocationCount(limit)
        self._state = state = copy(state)  # a dry run applies no governance act
        state.fund_rows = StoredFundRows(connection)
        self._sp, deliveries = sp, DeliveryRouter(sp, clients, state.id.hex())
        secrets = DaySecrets(sp, state, KeyRing(NodeKeys(Ed25519PrivateKey.generate(), {})))  # holds none
        size, records = count_entries(connection), MatchStateCache()
        self._positions, self._records = count(size), records
        self._contract = VersionSelector(state.contracts, installed_contracts()).at(size)
        deliveries.set_record_source(records.get)
        self.deliveries = deliveries
        self._instructor = _BoundedInstructor(state, deliveries, self._touched)
        self._finality = FinalityTracker(
            sp=sp,
            network_state=state,
            secrets=secrets,
            has_keys=lambda _: False,
            deliveries=deliveries,
            records=records,
            instructing=self._instructor,
        )
        self._matching = SubmissionProcessor(state, self._finality, deliveries, records)
        self._dispatches = DispatchReader(deliveries, self._instructor)
        self._custodians = CustodianResponseHandler(state, secrets.own, self._instructor, deliveries)
        self._casework = CaseworkRecorder(state, secrets.own)
        self._clients = ClientsWithStaff(clients, lambda: state.now, sp)
        self._intake = MessageProcessor(
            lambda: self._parser, self._clients, deliveries, self._matching.deciding.own
        )
        self._parser = self._build_parser()
        self._log = EffectLog(connection, self._instructor.list_own_findings)
        self.submissions = list[Submission]()  # all that the matching has seen
        self.rejections = list[Rejection]()  # by the matching; those of intake are in the store
        self._requests = dict[str, Submission]()  # for a change of an agreed trade, by trade

    @property
    def parser(self) -> MessageParser:
        """The parser, with the master data of this run."""
        return self._parser

    @property
    def results(self) -> Mapping[str, Result]:
        """The last result of each trade that the run has touched, whichever firms it concerns."""
        return self._log.results

    def catch_up(self, lei: str, owner: str, isins: Collection[str] = ()) -> None:
        """Apply what a firm already has on its way to the ledger, and leave that out of the preview.

        owner: the firm whose instructions the run follows from now on: the same, or its sponsor.
        isins: the only securities that the run concerns, if they are known.
        """
        keep_only_senders(self.connection, lei, owner)
        if isins:
            keep_only_securities(self.connection, isins)
        if any(has_more_than(self.connection, one, BACKLOG_MAX) for one in (lei, owner)):
            raise DryRunError("too many of the firm's messages wait for the ledger")
        self._instructor.only_for = owner
        try:
            self._settle()
        except TooLargeError as error:  # this passes, unlike the size of the action
            raise DryRunError("too many of the firm's allocations wait for the ledger") from error
        self._touched.clear()
        self._log, self._requests = EffectLog(self.connection, self._instructor.list_own_findings), {}

    def receive(self, client: str, *contents: bytes) -> None:
        """Process files or messages that a client sends together."""
        arrivals, now = list[StoredArrival](), epoch_microseconds()
        queued = list_retried(self.connection)
        for raw in contents:
            digest, origin = hashlib.sha256(raw).hexdigest(), f"dry run {next(self._positions)}"
            number = raw_table.insert(self.connection, client, origin, now, digest, raw, state="stored")
            assert number is not None, "the origin is new"
            arrivals.append(StoredArrival(number, client, digest, raw))
        self._log.arrivals += (one.id for one in arrivals)
        self._intake.process_batch(self.connection, [(one, self._parse(one)) for one in arrivals])
        self._settle()
        self._read_queued(list_retried(self.connection) - queued)  # they were early

    def assemble_parts(self) -> None:
        """Go on as if funds' messages had waited in vain for their block's, which is optional."""
        self._intake.process_overdue_parts(self.connection, ahead=HEAD_SECONDS)
        self._settle()

    def read_again(self, rejected: Sequence[RejectedSource]) -> None:
        """Process messages that were rejected before."""
        for one in rejected:
            queue_rereading(self.connection, one)
        self._read_queued({one.raw for one in rejected})

    def _read_queued(self, arrivals: set[int]) -> None:
        for raw in sorted(arrivals):
            batch = raw_table.load_batch(self.connection, [raw])
            self._intake.process_batch(self.connection, [(one, self._parse(one)) for one in batch])
            self._settle()

    def record_actions(self, actions: Sequence[UserAction]) -> None:
        """Apply users' actions, which may decide about instructions."""
        for action in actions:
            queue_user_action(self.connection, action)
        self._settle()

    def change_standing_data(
        self, lei: str, ssis: Sequence[StandingDetail], funds: Sequence[FundChange] = ()
    ) -> None:
        """Apply a change of a firm's SSIs and funds as approved, and resume the messages that wait for it."""
        connection, kind = self.connection, DocumentKind.STANDING_DETAILS
        for details in split_details(ssis) or ([()] if funds else []):
            proposal = SsiProposal(person="a", full_name="a", at=0, details=details, funds=(*funds,) or None)
            proposed, number = self._write(lei, kind, proposal), next_decision_number(connection, lei)
            approval = SsiDecision(
                person="b", full_name="b", at=0, about=proposed.id.hex(), approves=True, number=number
            )
            apply_ssi_document(connection, next(self._positions), proposed)
            update = apply_ssi_document(connection, next(self._positions), self._write(lei, kind, approval))
            self._instructor.retry_incomplete(connection, lei, update)
        self._settle()
        if funds:
            self._parser = self._build_parser()
            self._instructor.release_held(connection, is_changed=True)
            self._resume_waiting(lei)

    def start_instructing(self, lei: str) -> None:
        """Have a firm instruct its custodians, as it does once it has one."""
        notice = InstructingNotice(since=next(self._positions))
        self._instructor.take(self.connection, self._write(lei, DocumentKind.INSTRUCTING, notice))

    def list_requests(self, lei: str, funds: Collection[str | None]) -> dict[str, Message]:
        """Return by trade a firm's pending requests that may instruct one of `funds`; None is any fund."""
        found = dict[str, Message]()
        trades = list_pending_changes(self.connection) if funds else ()
        for trade, change in ((name, one) for name in trades for one in list_drafts(self.connection, name)):
            first = change.messages[0]
            sender = first.broker if change.by is Role.BROKER else first.investor
            named = {part.account.code for one in change.messages for part in list_parts(one)}
            is_concerned = None in funds or not named or not named.isdisjoint(funds)
            if sender.lei == lei and is_concerned and not change.cancels:
                found[trade] = first
        return found

    def assume_answers(
        self, lei: str, funds: Collection[str | None], pending: Mapping[str, Message]
    ) -> list[str]:
        """Go on as if counterparties consented to a firm's requests, and its custodians cancelled.

        An earlier cancellation counts if the run has touched its trade, or its fund's code is in `funds`.
        None there stands for every fund. Return the references of the instructions that those cancel.
        pending: requests from before the run that count too.
        """
        connection, self._log.condition = self.connection, "consent"
        own = {trade: one.messages[0] for trade, one in self._requests.items() if one.sender == lei}
        own = {trade: one for trade, one in own.items() if not isinstance(one, ChangeResponse)}
        for trade, request in {**pending, **own}.items():
            result = self.results.get(trade) or last_final_result(connection, trade)
            if result and (trade not in self.results or result.status is TradeStatus.CHANGE_REQUESTED):
                self._log.assumed.add(result.terms.instrument.isin)
                role = Role.BROKER if lei == result.broker else Role.INVESTOR
                names = next((one.to_accept for one in list_drafts(connection, trade) if one.by is role), ())
                for name in names if len(names) > 1 else [request.reference]:
                    consent = build_consent(lei, request, name)
                    queue_submission(
                        connection, canonical_bytes(consent), consent.sender, result.broker, result.investor
                    )
        self._settle()
        owner = self._instructor.only_for or lei
        references = sorted(
            reference
            for reference, trade, fund in fetch_all(connection, declare(_CANCELLING, "instruction"), owner)
            if trade in self._touched or None in funds or fund in funds
        )
        earlier = [one for one in references if cancellation_reference(one) not in self._log.dispatches]
        self.assume_cancelled(references)
        return earlier

    def assume_cancelled(self, references: Sequence[str]) -> None:
        """Go on as if custodians confirmed the pending cancellations of these instructions."""
        self._log.condition = "cancellation"
        for reference in references:
            stored = find_instruction(self.connection, reference)
            if stored and stored.standing is Standing.CANCELLING:
                self._instructor.count_trade(self.connection, stored.trade)
                confirm_cancellation(self.connection, stored, "dry run")
        self._settle()

    def describe(self, lei: str) -> ActionPreview:
        """Return the effects so far that a firm may see."""
        return self.describe_each(lei, [()])[0]

    def describe_each(self, lei: str, actions: Sequence[Collection[str]]) -> list[ActionPreview]:
        """Divide these effects among actions, each given as its trade id and message sources."""
        owner = self._instructor.only_for or lei
        clients = {name: one for name, one in self._clients.items() if one.institution.lei in (lei, owner)}
        return self._log.describe(lei, owner, clients, actions, self._state.now)

    def has_disclosed(self, lei: str) -> bool:
        """Return whether a firm's messages have met figures that were withheld until it sent its own."""
        return lei in self._log.disclosed_to

    def list_written(self, lei: str) -> list[tuple[str, bytes]]:
        """List client name and bytes of the messages that a firm's custodians would get."""
        addressees = (one for record in self._list_sent(lei) for one in record.addressees)
        return [(one.client, raw) for one in addressees for raw in one.messages]

    def _list_sent(self, lei: str) -> list[DispatchRecord]:
        return [
            one for _, one in self._log.dispatches.values() if one.row.institution == lei and one.addressees
        ]

    def _build_parser(self) -> MessageParser:
        return MessageParser(MasterDataIndex(self._state), self._state.served_by(self._sp).__contains__)

    def _parse(self, arrival: StoredArrival) -> list[ReadItem]:
        items = list[ReadItem]()
        for item in read_one_by_one(self._parser, self._clients[arrival.client], arrival):
            messages = item.submission.messages if isinstance(item, ParsedSubmission) else ()
            funds = {part.account for one in messages for part in list_parts(one)}
            self._read.add(f"{arrival.id}/{len(items)}", len(funds))
            items.append(item)
        return items

    def _write(self, lei: str, kind: DocumentKind, content: Canonical) -> PrivateDocument:
        return new_document(self._state.id, lei, lei, kind, canonical_bytes(content))

    def _resume_waiting(self, lei: str) -> None:
        """Resume the waiting messages of a firm and of its counterparties here, until no more goes on."""
        connection, before = self.connection, set[str]()
        firms = {one for sides in self._state.now.first_rules if lei in sides for one in sides}
        while (waiting := waiting_messages.list_sources(connection)) != before:
            for raw, name, firm, _ in waiting_messages.list_arrivals(connection):
                if firm in firms and name in self._clients:
                    batch = raw_table.load_batch(connection, [raw])
                    self._intake.resume_batch(connection, [(one, self._parse(one)) for one in batch])
            before = waiting
        self._settle()

    def _settle(self) -> None:
        """Apply the outbox, and all that follows from it, as the ledger would."""
        connection = self.connection
        self._instructor.release_held(connection, is_changed=False)
        while rows := outbox_table.list_business_rows(connection):
            matched = list[DecryptedEntry]()
            remove_rows(connection, [row.id for row in rows])
            for _, kind, body, sender, broker, investor, _ in rows:
                secret = DaySecret(self._state.id, broker, investor, self._today, bytes(SECRET_BYTES))
                if kind == "submission":
                    matched.append(self._match(body, sender, secret))
                else:
                    self._apply_note(kind, body, secret)
            self._matching.finish(connection)
            for one in matched:
                self._finality.assume_attested(connection, one.position, one.secret)
            self._instructor.release_held(connection, is_changed=False)

    def _match(self, body: bytes, sender: str, secret: DaySecret) -> DecryptedEntry:
        connection, state = self.connection, self._state
        if self._contract is None or state.agreed.missing(secret.broker, secret.investor):
            raise DryRunError("this node cannot match the trade now")
        is_own = sender in state.served_by(self._sp)
        sp = self._sp if is_own else next((one.sp for one in state.now.by_lei[sender].delegations), "")
        at = to_local_time(read_ledger_time(connection), state.genesis.time_zone)
        entry = DecryptedEntry(sp, next(self._positions), at, body, secret, self._contract)
        [decided] = self._matching.deciding.decide(connection, [entry])
        if isinstance(decided, str):
            raise DryRunError(decided)
        before, role = partial(self._records.get, connection), state.now.by_lei[sender].role
        copies, _ = find_released_copies(
            connection, before, decided.decision, decided.submission, self._contract.name
        )
        if any(one.to is role for one in copies):
            self._log.disclosed_to.add(sender)
        self._matching.store_one(connection, entry, decided)
        self.submissions.append(decided.submission)
        self.rejections += (one for one in decided.decision.outcomes if isinstance(one, Rejection))
        self._log.note_submission(decided.submission, decided.decision.outcomes)
        for one in decided.decision.outcomes:
            if isinstance(one, Result):
                self._touched.add(one.trade, len(one.funds))
                if one.status is TradeStatus.CHANGE_REQUESTED:
                    self._requests[one.trade] = decided.submission
        return entry

    def _apply_note(self, kind: str, body: bytes, secret: DaySecret) -> None:
        entry = (self.connection, self._sp, next(self._positions), body, secret)
        if kind == "dispatch":
            [record] = decode_records([body])
            self._dispatches.apply(self.connection, secret.broker, self._sp, [record])
            self._log.note_dispatch(record)
        elif kind == "custodian":
            self._custodians.apply_note(*entry)
        elif kind == "word":
            self._instructor.apply_question(self.connection, self._casework.store_note(*entry))
        elif is_decision(action := self._casework.store_decrypted_action(*entry)):
            self._instructor.apply_decision(self.connection, action)


class _ScratchRun(DryRun):
    """A dry run whose links take each instruction at once, so that a change leads to its cancellation."""

    @override
    def _apply_note(self, kind: str, body: bytes, secret: DaySecret) -> None:
        super()._apply_note(kind, body, secret)
        delivery_table.mark_all_delivered(self.connection)


@contextmanager
def open_dry_run(
    connection: sqlite3.Connection,
    state: NetworkState,
    sp: str,
    clients: Mapping[str, Client],
    today: date,
    *,
    limit: float = math.inf,
) -> Iterator[DryRun]:
    """Open a dry run in a job of `Store.rehearse`. limit: of the allocations that it reads or touches."""
    assert connection.in_transaction, "the caller rolls it back"
    stop_recording(connection)  # for the standby, whose list of changed rows is in memory
    with muted_log():
        yield DryRun(connection, state, sp, clients, today, limit=limit)


@contextmanager
def scratch_run(state: NetworkState, sp: str, clients: Mapping[str, Client], today: date) -> Iterator[DryRun]:
    """Open a dry run on an empty, temporary store: for firms and clients that no node knows yet."""
    with TemporaryDirectory() as folder, closing(open_store(Path(folder) / STORE_FILE)) as connection:
        connection.execute("BEGIN")
        with muted_log():
            run = _ScratchRun(connection, state, sp, clients, today, limit=math.inf)
            for lei in sorted({one.institution.lei for one in clients.values() if one.settings.instructions}):
                run.start_instructing(lei)
            yield run


class _AllocationCount:
    """Counts the allocations of distinct messages or trades. Raises TooLargeError beyond a limit."""

    def __init__(self, limit: float) -> None:
        self._limit, self._sizes, self._total = limit, dict[str, int](), 0

    def __contains__(self, key: str) -> bool:
        return key in self._sizes

    def add(self, key: str, size: int) -> None:
        known = self._sizes.get(key, 0)
        self._sizes[key] = max(known, size, 1)
        self._total += self._sizes[key] - known
        if self._total > self._limit:
            raise TooLargeError("the action concerns too many allocations")

    def clear(self) -> None:
        self._sizes, self._total = {}, 0


class _BoundedInstructor(SettlementInstructor):
    """An instructor that counts each trade: one change of SSIs may complete thousands.

    only_for: the firm whose instructions matter; all if empty.
    """

    def __init__(self, state: NetworkState, deliveries: DeliveryRouter, touched: _AllocationCount) -> None:
        super().__init__(state, deliveries)
        self.only_for, self._touched = "", touched
        self.due_work.allowance = math.inf  # a preview shows all that follows, and `touched` limits it

    @override
    def _list_senders(self, lei: str) -> list[str]:
        return []  # a preview waits for no message

    @override
    def advance(self, connection: sqlite3.Connection, lei: str, trade: str, only: str | None = None) -> None:
        if self.only_for in ("", lei):
            self.count_trade(connection, trade)
            super().advance(connection, lei, trade, only)

    def list_own_findings(self, connection: sqlite3.Connection, record: InstructionRecord) -> list[Finding]:
        """List the faults of the owner's details, which hold an instruction even once it is complete."""
        result, instruction = last_final_result(connection, record.trade), record.instruction
        fund = self._facts.find_fund(connection, result, record.fund_key) if result else None
        findings = check_parties(connection, fund, instruction)
        return [one for one in findings if one.supplier.value == instruction.role.value]

    def count_trade(self, connection: sqlite3.Connection, trade: str) -> None:
        if trade not in self._touched and (result := last_final_result(connection, trade)):
            self._touched.add(trade, len(result.funds))
