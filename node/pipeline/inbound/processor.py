"""Store parsed client messages: submissions in the outbox, replies in the queue, parts on hold."""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext
from dataclasses import replace
from functools import partial

from adapters.clock import epoch_microseconds
from canonical.problems import Problem
from canonical.submission import Submission
from node.core.store import raw_table
from node.core.store.internal_errors import raise_error_alarm
from node.core.store.part_table import find_held
from node.core.store.raw_table import StoredArrival
from node.core.store.set_aside import savepoint
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import (
    Item,
    MessageParser,
    ParsedCustodianResponse,
    ParsedSubmission,
    UnresolvedMessage,
    reject_custodian_response,
    reject_valid_message,
)
from node.pipeline.clients.network_reports import ParsedClientReject, ParsedNetworkReport
from node.pipeline.clients.open_orders import OpenOrder
from node.pipeline.clients.rejected_outlines import with_outlines
from node.pipeline.clients.stated_objections import NegativeStatus
from node.pipeline.clients.statement_lines import ParsedStatement, ParsedStatementLine
from node.pipeline.history import waiting_messages
from node.pipeline.history.message_state import (
    MessageState,
    find_processed_sources,
    is_processed,
)
from node.pipeline.history.own_references import echo_own_references
from node.pipeline.history.waiting_messages import WaitingMessage
from node.pipeline.inbound.arrival_progress import save_state, select_unprocessed
from node.pipeline.inbound.corrected_trades import CorrectedTrades
from node.pipeline.inbound.doubts.keeper import DoubtDesk
from node.pipeline.inbound.doubts.partial_messages import PartialMessages
from node.pipeline.inbound.doubts.rejections import reject_doubt
from node.pipeline.inbound.failed_messages import (
    SUPERSEDED,
    FailedMessage,
    find_first_receipts,
    is_superseded,
    isolate_items,
    set_message_aside,
    take_retries,
)
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.item_records import record_item, record_reply, record_report
from node.pipeline.inbound.keyed_changes import apply_keyed_rows, resolve_citation
from node.pipeline.inbound.long_arrivals import SliceCursor
from node.pipeline.inbound.multipart import ANSWERED, HELD
from node.pipeline.inbound.part_assembly import PartAssembler
from node.pipeline.inbound.part_records import CancellationRequest, DroppedPart, PartOutcome
from node.pipeline.inbound.part_replies import reject_unknown_reference
from node.pipeline.inbound.register.register import ReferenceRegister
from node.pipeline.inbound.replayed_messages import hold_for_operator, is_verdict_lost
from node.pipeline.inbound.resends import ResendDetector, SentItem
from node.pipeline.inbound.steps.citations import record_dropped_link
from node.pipeline.inbound.steps.correction import cancel_answered
from node.pipeline.inbound.steps.counterparty import (
    find_counterparty,
    read_change,
)
from node.pipeline.inbound.steps.execution_reports import ExecutionIntake
from node.pipeline.inbound.steps.link_changes import address_cancellation
from node.pipeline.inbound.steps.rewrite_types import Doubt, LocalRecord, Repeat, RewriteContext
from node.pipeline.inbound.steps.rewrites import apply_rewrites
from node.pipeline.inbound.steps.traits import may_be_renamed
from node.pipeline.inbound.stopped_rows import mention_stopped_rows
from node.pipeline.inbound.stored_sources import ReadItem, keep_stored_sources
from node.pipeline.inbound.unknown_codes.gate import WaitingGate
from node.pipeline.inbound.unknown_codes.inspection import TradeItem
from node.pipeline.inbound.unknown_codes.replies import mention_wait
from node.pipeline.inbound.unknown_codes.supersession import list_corrected_rejections, retarget_assembled
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.retryable import queue_reply
from node.pipeline.publishing.outbox import OwnSubmissionCache, queue_submission
from node.pipeline.ssis.ssi import has_ssis
from node.pipeline.ssis.ssi_market import note_uncovered_markets
from node.pipeline.statements.statement_processor import StatementProcessor
from node.pipeline.tables.answered_file import read_answers
from node.pipeline.tables.keyed_rows import KEYED_ROWS
from node.pipeline.trade_notes.delayed_messages import note_delay

_ReviewStep = Callable[[sqlite3.Connection, Client, Sequence[PartOutcome]], Iterator[PartOutcome]]


class MessageProcessor:
    """Stores parsed client messages as submissions, replies or held parts. Writer thread only."""

    def __init__(
        self,
        parser: Callable[[], MessageParser],
        clients: Mapping[str, Client],
        deliveries: DeliveryRouter,
        own: OwnSubmissionCache,
    ) -> None:
        self._parser = parser
        self._clients = clients
        self._deliveries = deliveries
        self._own = own
        self._gathering = PartAssembler(parser, self._record_part)
        self.register = ReferenceRegister(parser, self._gathering)
        self.doubts = DoubtDesk(parser)
        self._partial = PartialMessages(parser, self._gathering, self.register, self.doubts)
        self._resends = ResendDetector(parser, self._gathering, self.doubts)
        self.gate = WaitingGate(parser, clients, deliveries, self._gathering, self.doubts)
        self._corrected = CorrectedTrades()
        self._statements = StatementProcessor(parser, deliveries)
        self._retried: dict[int, set[str] | None] = {}  # of the batch: see take_retries
        self._known: dict[int, set[str]] = {}  # of the batch: see find_processed_sources
        self._delayed: dict[int, int] = {}  # of the batch: see find_first_receipts
        self._resumed = set[int]()  # the arrivals of the last batch of waiting messages

    @contextmanager
    def open_batch(self) -> Iterator[None]:
        """Keep the caches for the messages of one transaction."""
        with closing(self._gathering), closing(self._corrected), closing(self.register), closing(self.doubts):
            yield
            self.doubts.end_batch()

    def process_batch(
        self,
        connection: sqlite3.Connection,
        read: Sequence[tuple[StoredArrival, Sequence[ReadItem]]],
        *,
        isolate: bool = False,
    ) -> None:
        """Store a batch of parsed messages. isolate: set aside each one that raises; this is slower."""
        with self.open_batch():
            read = [(raw, keep_stored_sources(connection, raw, items)) for raw, items in read]
            ids = [raw.id for raw, _ in read]
            self._known = find_processed_sources(connection, ids)
            self._retried = take_retries(connection, ids)
            self._delayed = find_first_receipts(connection, (raw for raw, _ in read), self._retried)
            self._statements.begin_batch()
            self.gate.begin_batch(connection)
            unknown = {
                raw.id: select_unprocessed(
                    self._clients[raw.client], raw.id, items, self._retried, self._known
                )
                for raw, items in read
            }
            for raw, items in read:
                new, states = unknown[raw.id], set[str]()
                for number, item in new:
                    with self._isolated(connection, raw, {number: item}) if isolate else nullcontext():
                        states.add(self._screen(connection, raw, number, item))
                if len(new) < len(items):
                    states.add("ordered")  # its state before a part was lost
                save_state(connection, raw.id, states)
                self._review(connection, raw, new, self._resends.join_changed, isolate=isolate)
            for raw, _ in read:
                self._review(connection, raw, unknown[raw.id], self._partial.review_parts, isolate=isolate)
            self._end_batch(connection)

    def process_slice(
        self,
        connection: sqlite3.Connection,
        read: Sequence[tuple[StoredArrival, Sequence[ReadItem]]],
        cursor: SliceCursor,
        size: int,
        *,
        isolate: bool = False,
    ) -> None:
        """Store the next messages of a long arrival, which stays unread until its last one."""
        [(raw, _)], new = read, list[tuple[int, ReadItem]]()
        with self.open_batch():
            self._known, self._retried = cursor.known, {}
            self._delayed = find_first_receipts(connection, [raw], ())
            self._statements.begin_batch()
            self.gate.begin_batch(connection)
            for number in cursor.iter_slice(connection, size):
                new.append((number, item := cursor.items[number]))
                with self._isolated(connection, raw, {number: item}) if isolate else nullcontext():
                    cursor.states.add(self._screen(connection, raw, number, item))
            if cursor.is_at_end:
                save_state(connection, raw.id, cursor.states)
            for step in (self._resends.join_changed, self._partial.review_parts):
                self._review(connection, raw, new, step, isolate=isolate)
            self.gate.end_slice(connection, raw.id, is_last=cursor.is_at_end)
            self._end_batch(connection)

    def _end_batch(self, connection: sqlite3.Connection) -> None:
        raw_table.release_held(connection, ANSWERED)
        self.gate.end_batch(connection)
        self._known, self._retried = {}, {}

    def _screen(self, connection: sqlite3.Connection, raw: StoredArrival, number: int, item: ReadItem) -> str:
        """Process a new message, unless it is a resend or has to wait for a code or a person."""
        client = self._clients[raw.client]
        named = self.register.name(connection, client, raw, item)
        item = named.item
        if isinstance(item, SentItem) and raw.id not in self._retried:
            answer = partial(self._resends.answer, connection, client, raw.id, number, item, named.namesakes)
            if named.may_be_resend and (outcomes := answer()) is not None:
                return self._keep_taken(connection, raw, outcomes)
            if raw.id not in self._known and is_verdict_lost(connection, client.settings.link, raw):
                hold_for_operator(connection, client, raw, item.source)
                self.doubts.open(connection, client).take_unread(item, None)
                return ANSWERED
        if named.rejection is not None:
            return self.process_item(connection, raw, number, named.rejection)
        if self.gate.is_concerned(connection, client, item):
            item = item.parse() if isinstance(item, UnchangedSubmission) else item
            if isinstance(item, TradeItem):
                if (screened := self.gate.screen(connection, client, raw.id, item)) is None:
                    return HELD
                if isinstance(item, UnresolvedMessage):  # the gate may have read it
                    return self._process_made(connection, raw, number, screened)
                item = screened
        return self.process_item(connection, raw, number, item)

    def _record_part(self, connection: sqlite3.Connection, client: Client, part: DroppedPart) -> None:
        self.gate.record_part(connection, client, part)

    def resume_batch(
        self,
        connection: sqlite3.Connection,
        read: Sequence[tuple[StoredArrival, Sequence[ReadItem]]],
        *,
        isolate: bool = False,
    ) -> None:
        """Process those waiting messages of some arrivals that can go on now, or are overdue."""
        with self.open_batch():
            self._known, self._retried = {}, {}
            self._resumed = {raw.id for raw, _ in read}
            self._delayed = find_first_receipts(connection, (raw for raw, _ in read), self._resumed)
            self.gate.begin_batch(connection)
            for raw, items in read:
                named = keep_stored_sources(connection, raw, items)
                found = {item.source: (number, item) for number, item in enumerate(named)}
                states, ended = {raw_table.read_column(connection, raw.id, "state")}, dict[int, ReadItem]()
                for one in waiting_messages.list_in_arrival(connection, raw.id):
                    number, item = found.get(one.source, (0, None))
                    own = {number: item} if item is not None else {}
                    state: str | None = ANSWERED  # if it is set aside
                    with self._isolated(connection, raw, own) if isolate else nullcontext():
                        state = self._resume(connection, raw, number, one, item)
                    if state is not None:
                        self.gate.end(connection, one)
                        states.add(state)
                        ended |= own
                if ended or not waiting_messages.list_in_arrival(connection, raw.id):
                    save_state(connection, raw.id, states)
                    for step in (self._resends.join_changed, self._partial.review_parts):
                        self._review(connection, raw, list(ended.items()), step, isolate=isolate)
            raw_table.release_held(connection, ANSWERED)

    def _resume(
        self,
        connection: sqlite3.Connection,
        raw: StoredArrival,
        number: int,
        one: WaitingMessage,
        item: ReadItem | None,
    ) -> str | None:
        """Process a waiting message and return its arrival's state; None if it goes on waiting."""
        if is_processed(connection, one.source, one.client):  # by a host that was lost
            return "ordered"
        if item is not None:
            named = self.register.name(connection, self._clients[raw.client], raw, item)
            item = named.rejection or named.item
        process = self._process_made if isinstance(item, UnresolvedMessage) else self.process_item
        if item is None or isinstance(item, TradeItem):
            item = self.gate.resume(connection, one, item)
        return process(connection, raw, number, item) if item is not None else None

    def process_overdue_parts(self, connection: sqlite3.Connection, ahead: float = 0) -> bool:
        """Assemble or send reminders for parts overdue in `ahead` seconds; return whether any were."""
        found, now = False, epoch_microseconds() + round(ahead * 1_000_000)
        with self.open_batch():
            for client, outcomes in self._gathering.process_overdue(
                connection, self._clients, now, self._resends.repeat_held
            ):
                try:
                    with savepoint(connection):
                        for taken in list(outcomes):
                            self._keep_taken(
                                connection, StoredArrival(taken.raw, client.name, "", b""), [taken]
                            )
                            found = True
                except Exception as error:  # noqa: BLE001 - an alarm is raised
                    subject = f"joining the messages of one trade of client {client.name}"
                    raise_error_alarm(connection, subject, "They are kept, and wait for a retry", error)
        return found

    def reset_overdue(self) -> None:
        """Have all waiting parts checked again for being overdue."""
        self._gathering.reset_overdue()

    def _review(
        self,
        connection: sqlite3.Connection,
        raw: StoredArrival,
        new: Sequence[tuple[int, ReadItem]],
        step: _ReviewStep,
        *,
        isolate: bool,
    ) -> None:
        """Apply a step to the parts in an arrival that wait for others."""
        parts = {number: item for number, item in new if isinstance(item, UnresolvedMessage)}
        arrived = [PartOutcome(raw.id, number, item) for number, item in parts.items()]
        held = {n: item for n, item in parts.items() if isolate and find_held(connection, raw.id, n)}
        with self._isolated(connection, raw, held) if isolate else nullcontext():
            if arrived and (outcomes := list(step(connection, self._clients[raw.client], arrived))):
                self._keep_taken(connection, raw, outcomes)

    def _isolated(
        self, connection: sqlite3.Connection, raw: StoredArrival, items: Mapping[int, ReadItem]
    ) -> AbstractContextManager[None]:
        answer = partial(self.process_item, connection, raw)
        return isolate_items(connection, self._clients[raw.client], raw, items, answer)

    def process_item(  # noqa: C901, PLR0912 - one case for each kind of item
        self, connection: sqlite3.Connection, raw: StoredArrival, number: int, item: ReadItem
    ) -> str:
        """Store one parsed message, and return the resulting state of its raw message."""
        client = self._clients[raw.client]
        match item:
            case FailedMessage():
                reply = set_message_aside(connection, client, raw.id, item)
                return self.process_item(connection, raw, number, reply)
            case UnchangedSubmission() if raw.id in self._delayed or self._corrected.may_concern(
                connection, client.name, item.plaintext
            ):
                return self.process_item(connection, raw, number, item.parse())
            case UnchangedSubmission():
                return self._queue_unchanged(connection, raw, item)
            case ParsedSubmission():
                if isinstance(ready := address_cancellation(connection, item), Problem):
                    reply = reject_valid_message(client, item, ready)
                    return self.process_item(connection, raw, number, reply)
                return self._submit(connection, raw, client, ready)
            case DirectReply():
                self._answer_directly(connection, raw, number, item)
            case UnresolvedMessage():
                return self._resolve(connection, client, raw, number, item)
            case ParsedNetworkReport() | ParsedClientReject():
                record_report(connection, self._deliveries, client, raw, item)
            case NegativeStatus():
                self.doubts.open(connection, client).take_status(item)
            case OpenOrder():
                self._open_executions(connection, raw).take_open_order(raw, item)
            case ParsedCustodianResponse():
                if (problem := self._statements.take_single(connection, client, raw.id, item)) is not None:
                    reply = reject_custodian_response(client, item, problem)
                    return self.process_item(connection, raw, number, reply)
                record_item(connection, raw, item, MessageState.RECORDED, item.answer.reference)
            case ParsedStatement() | ParsedStatementLine():
                if (refusal := self._statements.take(connection, client, raw.id, item)) is not None:
                    return self.process_item(connection, raw, number, refusal)
        return ANSWERED

    def _answer_directly(
        self, connection: sqlite3.Connection, raw: StoredArrival, number: int, item: DirectReply
    ) -> None:
        """Record and answer a message that does not go to the ledger, and hold what it may mean."""
        client = self._clients[raw.client]
        item = mention_stopped_rows(mention_wait(item) if raw.id in self._resumed else item)
        outlined = with_outlines(self._parser().directory, client, item)
        outlined = self._open_executions(connection, raw).take_reply(raw, outlined)
        record_reply(connection, client, raw, outlined, self.gate)
        # The same bytes sent again are another arrival, and are answered again.
        answer = item.answer.model_copy(update={"id": f"{item.answer.id}-{raw.id}-{number}"})
        queue_reply(connection, self._deliveries, client, item.name, answer, item.echo)
        self.doubts.open(connection, client).take_reply(
            outlined, arrival=raw.id, repeated=self.register.get_repeated(item.source)
        )
        self._partial.take_damaged(connection, client, raw, outlined)

    def _submit(
        self, connection: sqlite3.Connection, raw: StoredArrival, client: Client, ready: ParsedSubmission
    ) -> str:
        """Queue a submission in the outbox unless it is redundant; return the arrival's state."""
        retried = self._retried.get(raw.id, ())
        is_early = retried and self.doubts.open(connection, client).take_retry(ready.source)
        if not is_early and is_superseded(connection, client, raw.id, ready.submission, retried):
            reply = replace(reject_valid_message(client, ready, SUPERSEDED), objections=())
            return self.process_item(connection, raw, 0, reply)
        ready = retarget_assembled(connection, client, ready)
        if released := list(self._gathering.release_named(connection, client, ready)):
            self._keep_taken(connection, raw, released)
        take_back = partial(self._take_back, connection, client, raw, 0)
        record = partial(self.gate.record_ended, connection, client, raw=raw.id, mapping=ready.name, echo={})
        ready = resolve_citation(connection, client, ready)
        if KEYED_ROWS in ready.echo and not ready.is_resend:
            process = partial(self.process_item, connection, raw, 0)
            return apply_keyed_rows(connection, client, self._parser(), ready, process, record)
        meant = apply_rewrites(
            RewriteContext(
                connection, client, ready, self._parser(), take_back, partial(has_ssis, connection), record
            )
        )
        self._open_executions(connection, raw).take_rewritten(raw, ready, meant)
        match meant:
            case Repeat() | LocalRecord():
                return ANSWERED
            case Doubt():
                return self.process_item(connection, raw, 0, reject_doubt(client, ready, meant))
            case DirectReply():
                return self.process_item(connection, raw, 0, meant)
            case Problem():
                return self.process_item(connection, raw, 0, reject_valid_message(client, ready, meant))
        return self._queue_rewritten(connection, raw, client, ready, meant)

    def _queue_rewritten(
        self,
        connection: sqlite3.Connection,
        raw: StoredArrival,
        client: Client,
        ready: ParsedSubmission,
        meant: Submission,
    ) -> str:
        """Queue a submission as its rewrites have left it, unless it is too large or a possible repeat."""
        # The user who corrects a message has been asked whether it repeats another.
        if (head := read_answers(raw.raw)).corrections:
            ready = replace(ready, echo=ready.echo | self._corrected.note(meant, head))
        elif problem := self._corrected.check(connection, client.name, meant):
            return self.process_item(connection, raw, 0, reject_valid_message(client, ready, problem))
        if meant is ready.submission:
            return self._queue(connection, raw, ready)
        rewritten = ready.saying(meant)
        if problem := rewritten.check_size():  # each fund has gained its SSI
            return self.process_item(connection, raw, 0, reject_valid_message(client, ready, problem))
        for old in list_corrected_rejections(connection, client, ready, raw.raw):
            self.gate.record_ended(connection, client, old, raw.id, ready.name, {})
        record_dropped_link(connection, client, raw.id, ready, meant)
        note_uncovered_markets(connection, self._parser().directory.securities, meant)
        own = echo_own_references(ready.submission, meant) if may_be_renamed(client, ready.name) else {}
        return self._queue(connection, raw, replace(rewritten, echo=ready.echo | own))

    def _queue(self, connection: sqlite3.Connection, raw: StoredArrival, ready: ParsedSubmission) -> str:
        """Put a submission in the outbox, behind the note of its delay if it has one."""
        if (received := self._delayed.get(raw.id)) is not None:
            note_delay(connection, self._parser().directory.network, ready.submission, received)
        with self.doubts.open(connection, self._clients[raw.client]).enclose(ready, raw.id, self.register):
            queue_submission(connection, ready.plaintext, ready.submission.sender, *ready.parties)
        self._own.add(ready.plaintext, ready.submission, ready.digests)
        record_item(connection, raw, ready, MessageState.UNDER_WAY)
        self._open_executions(connection, raw).take_queued(raw, ready)
        return "ordered"

    def _queue_unchanged(
        self, connection: sqlite3.Connection, raw: StoredArrival, item: UnchangedSubmission
    ) -> str:
        parsed = item.parse()
        with self.doubts.open(connection, self._clients[raw.client]).enclose(parsed, raw.id, self.register):
            queue_submission(connection, item.plaintext, item.sender, *item.parties)
        record_item(connection, raw, item, MessageState.UNDER_WAY)
        if item.sender == item.parties[0]:
            self._open_executions(connection, raw).take_queued(raw, parsed)
        return "ordered"

    def _open_executions(self, connection: sqlite3.Connection, raw: StoredArrival) -> ExecutionIntake:
        return ExecutionIntake(connection, self._parser(), self._clients[raw.client])

    def _resolve(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: StoredArrival,
        number: int,
        item: UnresolvedMessage,
    ) -> str:
        """Process a message that needs a store lookup, or that is one part of several."""
        mapping, cited = client.mapping(item.name), self.register.get_counterparty(item)
        if mapping.looks_up or mapping.looks_up_own:
            partners = self._parser().partners(client.institution)
            found = find_counterparty(
                connection, client.institution, mapping, item.decoded, partners, cited=cited
            )
            if found is None:
                # A receipt may cite one of our answers. Its rejection would be acknowledged too, without end.
                own = client.read(item.name, (item.decoded,), client.given(None, item.source))
                if not own.kinds and not own.problems:
                    return ANSWERED
                asked = self._gathering.unaddressed_cancellation(client, item)
                if asked and self._take_back(connection, client, raw, number, asked):
                    return ANSWERED
                return self.process_item(connection, raw, number, reject_unknown_reference(client, item))
            read = self._parser().read(client, item.name, (found.decoded,), item.source, found.lei)
            return self._keep_all(connection, raw, list(read))
        if client.is_part(item.name, item.decoded):
            taken = self._gathering.take(connection, client, raw.id, number, item)
            return self._keep_taken(connection, raw, taken)
        return self._keep_all(connection, raw, read_change(connection, self._parser(), client, item, cited))

    def _keep_all(self, connection: sqlite3.Connection, raw: StoredArrival, items: list[Item]) -> str:
        states = [self._process_made(connection, raw, number, item) for number, item in enumerate(items)]
        return states[0] if states else "answered"

    def _process_made(
        self, connection: sqlite3.Connection, raw: StoredArrival, number: int, item: ReadItem
    ) -> str:
        """Process what has been made of native messages, once its funds and links have their names too."""
        named = self.register.name(connection, self._clients[raw.client], None, item)
        return self.process_item(connection, raw, number, named.rejection or named.item)

    def _take_back(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: StoredArrival,
        number: int,
        asked: CancellationRequest,
    ) -> bool:
        """Cancel held parts, or else a recorded or rejected message; return whether there was any."""
        if taken := list(self._gathering.cancel_parts(connection, client, raw.id, number, asked)):
            self._keep_taken(connection, raw, taken)
            self.gate.record_cancellation(connection, client, raw.id, asked)
            return True
        record = partial(
            self.gate.record_ended, connection, client, raw=raw.id, mapping=asked.mapping, echo={}
        )
        if reply := cancel_answered(connection, client, asked, self._parser(), record):
            self.process_item(connection, raw, number, reply)
        return reply is not None

    def _keep_taken(
        self, connection: sqlite3.Connection, raw: StoredArrival, taken: list[PartOutcome]
    ) -> str:
        """Store the outcomes of one client's parts. raw: the arrival that brought the last part."""
        if raw.id in self._delayed:  # the whole trade has waited for it
            self._delayed |= {one.raw: self._delayed[raw.id] for one in taken}
        states = [
            "ordered"
            if self._is_submitted(one)
            else self._process_made(connection, replace(raw, id=one.raw), one.number, one.item)
            for one in taken
        ]
        state = "ordered" if "ordered" in states else ANSWERED
        raw_table.release_held(connection, state)
        return state if taken else HELD

    def _is_submitted(self, one: PartOutcome) -> bool:
        """Return whether this trade was assembled from the same arrival before a takeover or a restore."""
        known = self._known.get(one.raw, ()) if one.raw not in self._retried else ()
        return isinstance(one.item, ParsedSubmission) and one.item.source in known
