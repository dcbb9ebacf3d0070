"""The route of a parsed client message to the outbox, or to its answer.

    stage     gives      what it does
    read      named      gives references their names on the ledger; stops a resend, and what must wait
    resolve   resolved   finds the counterparty, and joins parts into whole messages
    place     placed     relates the message to earlier ones, by the rewrites
    queue                puts it into the outbox

A stage may end the route instead, with a reply or the arrival's state. Only `_end` answers. A message that a
stage makes of others, such as a trade of its parts, takes the route itself.
"""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext
from dataclasses import replace
from functools import partial
from typing import NamedTuple, NewType, TypeAlias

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
from node.pipeline.history.message_state import MessageState, find_processed_sources, is_processed
from node.pipeline.history.own_references import echo_own_references
from node.pipeline.history.waiting_messages import SupersededMessage, WaitingMessage
from node.pipeline.inbound.arrival_progress import ArrivalState, save_state, select_unprocessed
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
from node.pipeline.inbound.part_assembly import PartAssembler
from node.pipeline.inbound.part_records import CancellationRequest, DroppedPart, PartOutcome
from node.pipeline.inbound.part_replies import reject_unknown_reference
from node.pipeline.inbound.register.register import ReferenceRegister
from node.pipeline.inbound.replayed_messages import hold_for_operator, is_verdict_lost
from node.pipeline.inbound.resends import ResendDetector, SentItem
from node.pipeline.inbound.steps.citations import record_dropped_link
from node.pipeline.inbound.steps.correction import cancel_answered
from node.pipeline.inbound.steps.counterparty import find_counterparty, read_change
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
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS
from node.pipeline.trade_notes.delayed_messages import note_delay

_Arrivals: TypeAlias = Sequence[tuple[StoredArrival, Sequence[ReadItem]]]
_ReviewStep: TypeAlias = Callable[[sqlite3.Connection, Client, Sequence[PartOutcome]], Iterator[PartOutcome]]
_Resolved: TypeAlias = ParsedSubmission | UnchangedSubmission
_Placed = NewType("_Placed", ParsedSubmission)
_End: TypeAlias = DirectReply | ArrivalState


class _RouteContext(NamedTuple):
    """The transaction, and where a message has come from. number: its position in the arrival `raw`."""

    connection: sqlite3.Connection
    client: Client
    raw: StoredArrival
    number: int = 0

    def at(self, number: int) -> "_RouteContext":
        """Return the context of another message in the same arrival."""
        return _RouteContext(self.connection, self.client, self.raw, number)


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
        self._parts = PartAssembler(parser, self._record_part)
        self.register = ReferenceRegister(parser, self._parts)
        self.doubts = DoubtDesk(parser)
        self._partial = PartialMessages(parser, self._parts, self.register, self.doubts)
        self._resends = ResendDetector(parser, self._parts, self.doubts)
        self.gate = WaitingGate(parser, clients, deliveries, self._parts, self.doubts)
        self._corrected = CorrectedTrades()
        self._statements = StatementProcessor(parser, deliveries)
        self._retried: dict[int, set[str] | None] = {}  # of the batch: see take_retries
        self._known: dict[int, set[str]] = {}  # of the batch: see find_processed_sources
        self._delayed: dict[int, int] = {}  # of the batch: see find_first_receipts
        self._resumed = set[int]()  # the arrivals of the last batch of waiting messages

    def _route(self, context: _RouteContext, named: ReadItem | ArrivalState) -> ArrivalState:
        """Take a message from one of the three `_read` methods to its end."""
        if isinstance(named, _End):
            return self._end(context, named)
        if not isinstance(named, UnresolvedMessage | ParsedSubmission | UnchangedSubmission):
            return self._end(context, self._record(context, named))
        resolved = self._resolve(context, named)
        if isinstance(resolved, _End):
            return self._end(context, resolved)
        context = context.at(0)  # the id of a later answer does not have the message's position
        placed = self._place(context, resolved)
        if isinstance(placed, _End):
            return self._end(context, placed)
        return self._queue(context, placed)

    def _read_new(self, context: _RouteContext, parsed: ReadItem) -> ReadItem | ArrivalState:
        """Name a new message, and stop it if it is a resend or has to wait for a code or a person."""
        connection, client, raw, number = context
        naming = self.register.name(connection, client, raw, parsed)
        named = naming.item
        if isinstance(named, SentItem) and raw.id not in self._retried:
            if naming.may_be_resend:
                repeated = self._resends.answer(connection, client, raw.id, number, named, naming.namesakes)
                if repeated is not None:
                    return self._route_outcomes(context, repeated)
            if raw.id not in self._known and is_verdict_lost(connection, client.settings.link, raw):
                hold_for_operator(connection, client, raw, named.source)
                self.doubts.open(connection, client).take_unread(named, None)
                return ArrivalState.ANSWERED
        if naming.rejection is not None or not self.gate.is_concerned(connection, client, named):
            return naming.rejection or named
        named = named.parse() if isinstance(named, UnchangedSubmission) else named
        if not isinstance(named, TradeItem):
            return named
        if (screened := self.gate.screen(connection, client, raw.id, named)) is None:
            return ArrivalState.HELD
        # The gate may have mapped a native message.
        return self._read_made(context, screened) if isinstance(named, UnresolvedMessage) else screened

    def _read_waiting(
        self, context: _RouteContext, waiting: WaitingMessage, parsed: ReadItem | None
    ) -> ReadItem | ArrivalState | None:
        """Name a waiting message; None if it goes on waiting. parsed: None if it can no longer be read."""
        connection, client, raw, _ = context
        if is_processed(connection, waiting.source, waiting.client):  # by a host that was lost
            return ArrivalState.ORDERED
        naming = None if parsed is None else self.register.name(connection, client, raw, parsed)
        named = None if naming is None else naming.rejection or naming.item
        if not isinstance(named, TradeItem | None):
            return named
        if (screened := self.gate.resume(connection, waiting, named)) is None:
            return None
        return self._read_made(context, screened) if isinstance(named, UnresolvedMessage) else screened

    def _read_made(self, context: _RouteContext, made: ReadItem) -> ReadItem:
        """Name the funds and links of what has been made of named native messages."""
        naming = self.register.name(context.connection, context.client, None, made)
        return naming.rejection or naming.item

    def _resolve(self, context: _RouteContext, named: UnresolvedMessage | _Resolved) -> _Resolved | _End:
        """Return a message as a whole submission with its counterparty."""
        connection, client, raw, _ = context
        if isinstance(named, UnresolvedMessage):
            return self._resolve_native(context, named)
        if isinstance(named, UnchangedSubmission):
            is_delayed = raw.id in self._delayed
            if not (is_delayed or self._corrected.may_concern(connection, client.name, named.plaintext)):
                return named
            named = named.parse()
        resolved = address_cancellation(connection, named)
        return reject_valid_message(client, named, resolved) if isinstance(resolved, Problem) else resolved

    def _resolve_native(self, context: _RouteContext, named: UnresolvedMessage) -> _End:
        """Map a message that needs the store or its other parts, and route what that makes of it."""
        connection, client, raw, number = context
        mapping, cited = client.mapping(named.name), self.register.get_counterparty(named)
        if mapping.looks_up or mapping.looks_up_own:
            firm, parser = client.institution, self._parser()
            partners = parser.partners(firm)
            found = find_counterparty(connection, firm, mapping, named.decoded, partners, cited=cited)
            if found is None:
                return self._resolve_unaddressed(context, named)
            made = list(parser.read(client, named.name, (found.decoded,), named.source, found.lei))
        elif client.is_part(named.name, named.decoded):
            return self._route_outcomes(context, self._parts.take(connection, client, raw.id, number, named))
        else:
            made = read_change(connection, self._parser(), client, named, cited)
        states = [self._route(context.at(n), self._read_made(context, one)) for n, one in enumerate(made)]
        return states[0] if states else ArrivalState.ANSWERED

    def _resolve_unaddressed(self, context: _RouteContext, named: UnresolvedMessage) -> _End:
        """Reject a message that cites nothing on the ledger, unless it cancels what is only at this node."""
        client = context.client
        # A receipt may cite one of our answers. Its rejection would be acknowledged too, without end.
        mapped = client.read(named.name, (named.decoded,), client.given(None, named.source))
        if not mapped.kinds and not mapped.problems:
            return ArrivalState.ANSWERED
        request = self._parts.unaddressed_cancellation(client, named)
        if request and self._cancel_unsubmitted(context, request):
            return ArrivalState.ANSWERED
        return reject_unknown_reference(client, named)

    def _place(self, context: _RouteContext, resolved: _Resolved) -> _Placed | _End:
        """Return a submission as it goes on the ledger, in the light of the firm's earlier messages."""
        if isinstance(resolved, UnchangedSubmission):  # the reader has run the rewrites
            return _Placed(resolved.parse())
        (connection, client, raw, _), parser = context, self._parser()
        retried = self._retried.get(raw.id, ())
        is_early = retried and self.doubts.open(connection, client).take_retry(resolved.source)
        if not is_early and is_superseded(connection, client, raw.id, resolved.submission, retried):
            return replace(reject_valid_message(client, resolved, SUPERSEDED), objections=())
        resolved = retarget_assembled(connection, client, resolved)
        if released := list(self._parts.release_named(connection, client, resolved)):
            self._route_outcomes(context, released)
        resolved = resolve_citation(connection, client, resolved)
        record = partial(self._record_ended, context, resolved.name)
        if KEYED_ROWS in resolved.echo and not resolved.is_resend:
            route = partial(self._route, context)
            return apply_keyed_rows(connection, client, parser, resolved, route, record)
        cancel, has_book = partial(self._cancel_unsubmitted, context), partial(has_ssis, connection)
        sent = RewriteContext(connection, client, resolved, parser, cancel, has_book, record)
        result = apply_rewrites(sent)
        self._open_executions(context).take_rewritten(raw, resolved, result)
        match result:
            case Submission():
                return self._complete(context, resolved, result)
            case Repeat() | LocalRecord():
                return ArrivalState.ANSWERED
            case Doubt():
                return reject_doubt(client, resolved, result)
            case Problem():
                return reject_valid_message(client, resolved, result)
            case DirectReply():
                return result

    def _complete(
        self, context: _RouteContext, resolved: ParsedSubmission, rewritten: Submission
    ) -> _Placed | DirectReply:
        """Give a rewritten submission its bytes and echo, unless it is too large or a possible repeat."""
        connection, client, raw, _ = context
        # The user who corrects a message has been asked whether it repeats another.
        if (head := read_answers(raw.raw)).corrections:
            resolved = replace(resolved, echo=resolved.echo | self._corrected.note(rewritten, head))
        elif problem := self._corrected.check(connection, client.name, rewritten):
            return reject_valid_message(client, resolved, problem)
        placed = resolved
        if rewritten is not resolved.submission:
            placed = resolved.saying(rewritten)
            if problem := placed.check_size():  # each fund has gained its SSI
                return reject_valid_message(client, resolved, problem)
            for old in list_corrected_rejections(connection, client, resolved, raw.raw):
                self._record_ended(context, resolved.name, old)
            record_dropped_link(connection, client, raw.id, resolved, rewritten)
            note_uncovered_markets(connection, self._parser().directory.securities, rewritten)
            if may_be_renamed(client, resolved.name):
                references = echo_own_references(resolved.submission, rewritten)
                placed = replace(placed, echo=placed.echo | references)
        self._own.add(placed.plaintext, placed.submission, placed.digests)
        return _Placed(placed)

    def _queue(self, context: _RouteContext, placed: _Placed) -> ArrivalState:
        """Put a submission in the outbox, behind the note of its delay if it has one."""
        connection, client, raw, _ = context
        if (received := self._delayed.get(raw.id)) is not None:
            note_delay(connection, self._parser().directory.network, placed.submission, received)
        with self.doubts.open(connection, client).enclose(placed, raw.id, self.register):
            queue_submission(connection, placed.plaintext, placed.submission.sender, *placed.parties)
        record_item(connection, raw, placed, MessageState.UNDER_WAY)
        self._open_executions(context).take_queued(raw, placed)
        return ArrivalState.ORDERED

    def _record(self, context: _RouteContext, named: ReadItem) -> _End:
        """Record a message that is not for the matching, such as a partial fill or a custodian's answer."""
        connection, client, raw, _ = context
        match named:
            case FailedMessage():
                return set_message_aside(connection, client, raw.id, named)
            case ParsedNetworkReport() | ParsedClientReject():
                record_report(connection, self._deliveries, client, raw, named)
            case NegativeStatus():
                self.doubts.open(connection, client).take_status(named)
            case OpenOrder():
                self._open_executions(context).take_open_order(raw, named)
            case ParsedCustodianResponse():
                if (problem := self._statements.take_single(connection, client, raw.id, named)) is not None:
                    return reject_custodian_response(client, named, problem)
                record_item(connection, raw, named, MessageState.RECORDED, named.answer.reference)
            case ParsedStatement() | ParsedStatementLine():
                return self._statements.take(connection, client, raw.id, named) or ArrivalState.ANSWERED
        return ArrivalState.ANSWERED

    def _end(self, context: _RouteContext, end: _End) -> ArrivalState:
        """End a route short of the outbox. Record and send a reply, and hold what its message may mean."""
        if isinstance(end, ArrivalState):
            return end
        connection, client, raw, number = context
        reply = mention_stopped_rows(mention_wait(end) if raw.id in self._resumed else end)
        outlined = with_outlines(self._parser().directory, client, reply)
        outlined = self._open_executions(context).take_reply(raw, outlined)
        record_reply(connection, client, raw, outlined, self.gate)
        # The same bytes sent again are another arrival, and are answered again.
        answer = reply.answer.model_copy(update={"id": f"{reply.answer.id}-{raw.id}-{number}"})
        queue_reply(connection, self._deliveries, client, reply.name, answer, reply.echo)
        repeated = self.register.get_repeated(reply.source)
        self.doubts.open(connection, client).take_reply(outlined, arrival=raw.id, repeated=repeated)
        self._partial.take_damaged(connection, client, raw, outlined)
        return ArrivalState.ANSWERED

    def _route_outcomes(self, context: _RouteContext, outcomes: list[PartOutcome]) -> ArrivalState:
        """Route what parts or a resend have made. context: of the message that has caused it."""
        connection, client, raw, _ = context
        if raw.id in self._delayed:  # the whole trade has waited for it
            self._delayed |= {one.raw: self._delayed[raw.id] for one in outcomes}
        states = set[ArrivalState]()
        for one in outcomes:
            own = _RouteContext(connection, client, replace(raw, id=one.raw), one.number)
            named = ArrivalState.ORDERED if self._is_submitted(one) else self._read_made(own, one.item)
            states.add(self._route(own, named))
        state = ArrivalState.ORDERED if ArrivalState.ORDERED in states else ArrivalState.ANSWERED
        raw_table.release_held(connection, state)
        return state if outcomes else ArrivalState.HELD

    def _is_submitted(self, one: PartOutcome) -> bool:
        """Return whether this trade was assembled from the same arrival before a takeover or a restore."""
        known = self._known.get(one.raw, ()) if one.raw not in self._retried else ()
        return isinstance(one.item, ParsedSubmission) and one.item.source in known

    def _cancel_unsubmitted(self, context: _RouteContext, request: CancellationRequest) -> bool:
        """Cancel held parts, or else a recorded or rejected message; return whether there was any."""
        connection, client, raw, number = context
        if outcomes := list(self._parts.cancel_parts(connection, client, raw.id, number, request)):
            self._route_outcomes(context, outcomes)
            self.gate.record_cancellation(connection, client, raw.id, request)
            return True
        record = partial(self._record_ended, context, request.mapping)
        if reply := cancel_answered(connection, client, request, self._parser(), record):
            self._end(context, reply)
        return reply is not None

    def _record_ended(self, context: _RouteContext, mapping: str, old: SupersededMessage) -> None:
        self.gate.record_ended(context.connection, context.client, old, context.raw.id, mapping, {})

    def _record_part(self, connection: sqlite3.Connection, client: Client, part: DroppedPart) -> None:
        self.gate.record_part(connection, client, part)

    def _open_executions(self, context: _RouteContext) -> ExecutionIntake:
        return ExecutionIntake(context.connection, self._parser(), context.client)

    # Batches: each public method below puts the messages of one transaction on the route.

    @contextmanager
    def open_batch(self) -> Iterator[None]:
        """Keep the caches for the messages of one transaction."""
        with closing(self._parts), closing(self._corrected), closing(self.register), closing(self.doubts):
            yield
            self.doubts.end_batch()

    def process_batch(
        self, connection: sqlite3.Connection, read: _Arrivals, *, isolate: bool = False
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
            taken = list[tuple[_RouteContext, dict[int, ReadItem]]]()
            for raw, items in read:
                context = _RouteContext(connection, self._clients[raw.client], raw)
                new = dict(select_unprocessed(context.client, raw.id, items, self._retried, self._known))
                # If some of its messages are known, it had this state before a part was lost.
                states = {ArrivalState.ORDERED} if len(new) < len(items) else set[ArrivalState]()
                for number, parsed in new.items():
                    self._take_new(context.at(number), parsed, states, isolate=isolate)
                save_state(connection, raw.id, states)
                self._review(context, new, self._resends.join_changed, isolate=isolate)
                taken.append((context, new))
            for context, new in taken:
                self._review(context, new, self._partial.review_parts, isolate=isolate)
            self._end_batch(connection)

    def process_slice(
        self,
        connection: sqlite3.Connection,
        read: _Arrivals,
        cursor: SliceCursor,
        size: int,
        *,
        isolate: bool = False,
    ) -> None:
        """Store the next messages of a long arrival, which stays unread until its last one."""
        [(raw, _)], new = read, dict[int, ReadItem]()
        context = _RouteContext(connection, self._clients[raw.client], raw)
        with self.open_batch():
            self._known, self._retried = cursor.known, {}
            self._delayed = find_first_receipts(connection, [raw], ())
            self._statements.begin_batch()
            self.gate.begin_batch(connection)
            for number in cursor.iter_slice(connection, size):
                new[number] = cursor.items[number]
                self._take_new(context.at(number), new[number], cursor.states, isolate=isolate)
            if cursor.is_at_end:
                save_state(connection, raw.id, cursor.states)
            for step in (self._resends.join_changed, self._partial.review_parts):
                self._review(context, new, step, isolate=isolate)
            self.gate.end_slice(connection, raw.id, is_last=cursor.is_at_end)
            self._end_batch(connection)

    def _take_new(
        self, context: _RouteContext, parsed: ReadItem, states: set[ArrivalState], *, isolate: bool
    ) -> None:
        """Route a new message, and add its state to those of its arrival, unless it is set aside."""
        with self._isolated(context, {context.number: parsed}) if isolate else nullcontext():
            states.add(self._route(context, self._read_new(context, parsed)))

    def _end_batch(self, connection: sqlite3.Connection) -> None:
        raw_table.release_held(connection, ArrivalState.ANSWERED)
        self.gate.end_batch(connection)
        self._known, self._retried = {}, {}

    def resume_batch(self, connection: sqlite3.Connection, read: _Arrivals, *, isolate: bool = False) -> None:
        """Process those waiting messages of some arrivals that can go on now, or are overdue."""
        with self.open_batch():
            self._known, self._retried = {}, {}
            self._resumed = {raw.id for raw, _ in read}
            self._delayed = find_first_receipts(connection, (raw for raw, _ in read), self._resumed)
            self.gate.begin_batch(connection)
            for raw, items in read:
                context = _RouteContext(connection, self._clients[raw.client], raw)
                self._resume_arrival(context, keep_stored_sources(connection, raw, items), isolate=isolate)
            raw_table.release_held(connection, ArrivalState.ANSWERED)

    def _resume_arrival(self, context: _RouteContext, items: Sequence[ReadItem], *, isolate: bool) -> None:
        connection, _, raw, _ = context
        found, ended = {one.source: (number, one) for number, one in enumerate(items)}, dict[int, ReadItem]()
        states = {ArrivalState(raw_table.read_column(connection, raw.id, "state"))}
        for waiting in waiting_messages.list_in_arrival(connection, raw.id):
            number, parsed = found.get(waiting.source, (0, None))
            own = {number: parsed} if parsed is not None else {}
            state: ArrivalState | None = ArrivalState.ANSWERED  # if it is set aside
            with self._isolated(context, own) if isolate else nullcontext():
                named = self._read_waiting(context, waiting, parsed)
                state = None if named is None else self._route(context.at(number), named)
            if state is not None:
                self.gate.end(connection, waiting)
                states.add(state)
                ended |= own
        if ended or not waiting_messages.list_in_arrival(connection, raw.id):
            save_state(connection, raw.id, states)
            for step in (self._resends.join_changed, self._partial.review_parts):
                self._review(context, ended, step, isolate=isolate)

    def answer_unread(self, connection: sqlite3.Connection, raw: StoredArrival, reply: DirectReply) -> None:
        """Answer an arrival that was not even decoded."""
        with self.open_batch():
            self._end(_RouteContext(connection, self._clients[raw.client], raw), reply)

    def process_overdue_parts(self, connection: sqlite3.Connection, ahead: float = 0) -> bool:
        """Assemble or send reminders for parts overdue in `ahead` seconds; return whether any were."""
        found, now = False, epoch_microseconds() + round(ahead * 1_000_000)
        with self.open_batch():
            overdue = self._parts.process_overdue(connection, self._clients, now, self._resends.repeat_held)
            for client, outcomes in overdue:
                try:
                    with savepoint(connection):
                        for one in list(outcomes):
                            raw = StoredArrival(one.raw, client.name, "", b"")
                            self._route_outcomes(_RouteContext(connection, client, raw), [one])
                            found = True
                except Exception as error:  # noqa: BLE001 - an alarm is raised
                    subject = f"joining the messages of one trade of client {client.name}"
                    raise_error_alarm(connection, subject, "They are kept, and wait for a retry", error)
        return found

    def reset_overdue(self) -> None:
        """Have all waiting parts checked again for being overdue."""
        self._parts.reset_overdue()

    def _review(
        self, context: _RouteContext, new: Mapping[int, ReadItem], step: _ReviewStep, *, isolate: bool
    ) -> None:
        """Apply a step to the parts in an arrival that wait for others."""
        connection, client, raw, _ = context
        parts = {number: one for number, one in new.items() if isinstance(one, UnresolvedMessage)}
        arrived = [PartOutcome(raw.id, number, one) for number, one in parts.items()]
        held = {n: one for n, one in parts.items() if isolate and find_held(connection, raw.id, n)}
        with self._isolated(context, held) if isolate else nullcontext():
            if arrived and (outcomes := list(step(connection, client, arrived))):
                self._route_outcomes(context, outcomes)

    def _isolated(
        self, context: _RouteContext, items: Mapping[int, ReadItem]
    ) -> AbstractContextManager[None]:
        def answer(number: int, failed: FailedMessage) -> None:
            self._route(context.at(number), failed)

        return isolate_items(context.connection, context.client, context.raw, items, answer)
