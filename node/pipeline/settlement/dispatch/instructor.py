"""Instruct custodians: one instruction per fund of a final trade, for each party that uses this service.

All nodes that act for an institution record the same instructions, within the ledger range in which it
instructs (node/pipeline/settlement/records/instructing_range.py). The provider through which it last
submitted sends them. Trades agreed outside that range were instructed by other means, and are never touched.
"""

import datetime
import operator
import sqlite3
from collections.abc import Iterable
from dataclasses import replace
from functools import cache, partial

from canonical.encoding import canonical_bytes
from canonical.message import Role
from canonical.release.finding import UNAPPROVED
from canonical.result import Result
from canonical.settlement.identifiers import cancellation_reference, instruction_reference
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing, build_cancellation
from canonical.settlement.plan import Action, Step, plan
from node.consortium.encryption.document import PrivateDocument
from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import EntryKind, RecordingEntry
from node.core.store import instruction_table, outcome_table
from node.core.store.archive_table import count_entries
from node.core.store.due_marks import DueWork, Task, mark_due, unmark
from node.core.store.internal_errors import raise_error_alarm
from node.core.store.set_aside import WorkItem, WorkKind, find_state, list_failed
from node.core.store.shared_ids import find_stored_id
from node.core.store.store import read_setting
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing import workload
from node.pipeline.publishing.outbox import is_queued, queue_public
from node.pipeline.settlement.checks.advance_answers import answer_from_record
from node.pipeline.settlement.checks.checks import BasisReader, InstructionChecks
from node.pipeline.settlement.checks.facts import FactLoader, TradeFacts, is_following
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.details.ssi_changes import list_unsettled_trades, review_sent, review_ssi_change
from node.pipeline.settlement.dispatch.dispatch import InstructionDispatcher
from node.pipeline.settlement.dispatch.queued_instructions import QueueReview
from node.pipeline.settlement.dispatch.silent_custodians import confirm_delivered, list_delivered
from node.pipeline.settlement.dispatch.ssi_disclosure import SsiDisclosure
from node.pipeline.settlement.records.attempts import attempt_instruction, attempt_message, name_attempt
from node.pipeline.settlement.records.decisions import publish_decision, publish_recent_decisions
from node.pipeline.settlement.records.dispatch_record import hold_message, publish_record, start_record
from node.pipeline.settlement.records.due_messages import (
    find_recording_start,
    is_due,
    list_due,
    list_due_firms,
)
from node.pipeline.settlement.records.due_work import DueWorkQueue
from node.pipeline.settlement.records.final_results import (
    find_merged_result,
    find_other_id,
    is_agreed,
    last_final_result,
)
from node.pipeline.settlement.records.holds import (
    HoldReason,
    awaits_release,
    clear_hold,
    find_hold,
    list_bases,
    list_held_in_trade,
    list_releases,
    raise_hold_alarms,
)
from node.pipeline.settlement.records.in_transit import report_deliveries, review_waiting
from node.pipeline.settlement.records.instructing_range import (
    InstructingRange,
    apply_range_notice,
    build_start_entry,
    load_instructing_range,
)
from node.pipeline.settlement.records.notes import HandoverInstruction
from node.pipeline.settlement.records.quarantine import QUARANTINE
from node.pipeline.settlement.records.records import find_instruction, load_instructions
from node.pipeline.ssis.ssi import SsiUpdate
from node.pipeline.trade_notes.clearance import Clearance, find_trade
from node.pipeline.trade_notes.earlier_holds import convert_earlier_holds
from node.pipeline.trade_notes.user_action import UserAction

_DUE_LISTED_MAX = 500  # more than a portion, so that messages which fail or wait do not block the others


class SettlementInstructor:
    """Creates, cancels and replaces settlement instructions as trades change. Writer thread only."""

    def __init__(self, network_state: NetworkState, deliveries: DeliveryRouter) -> None:
        self._network_state = network_state
        self._deliveries = deliveries
        self._facts = FactLoader(network_state, deliveries)
        self.gate = self._facts.gate
        self._checks = InstructionChecks(network_state, deliveries, self._facts)
        self.conflicts = self._checks.conflicts
        self._dispatcher = InstructionDispatcher(network_state, deliveries, self._facts, self._checks)
        self.queued = QueueReview(network_state, deliveries, self._facts, self._checks, self._dispatcher)
        self._disclosure = SsiDisclosure(network_state, deliveries, self._facts)
        self._announced = set[str]()
        self._retried_with: tuple[object, ...] = ()  # what held messages were last retried with
        self._awaiting_finality = dict[DueWork, None]()  # a start finds them again, among all that is held
        self.due_work = DueWorkQueue(self._perform, self._list_senders)

    def _list_senders(self, lei: str) -> list[str]:
        """List the clients whose messages a firm's due work must not overtake."""
        # A standby or a restore reads no messages, and sends nothing.
        if self._deliveries.is_restoring():
            return []
        return self._deliveries.list_senders(lei)

    def announce_start(self, connection: sqlite3.Connection, sp: str) -> None:
        """Announce that this provider records dispatches, and which firms instruct from now on.

        No trade that is agreed before this call is ever instructed, so the transaction that adds a custodian
        must make it. Call it only once the node has caught up: the start is the ledger's size in the store.
        """
        served, size = self._network_state.served_by(sp), count_entries(connection)
        with_custodian = self._deliveries.list_instructing_firms()
        # This is announced once. Other nodes conclude from it that a message without a record has never left.
        if find_recording_start(connection, sp) is None and not is_queued(connection, RecordingEntry()):
            # A firm that instructs through another provider counts too: it may turn to this one.
            if any(lei in with_custodian or load_instructing_range(connection, lei) for lei in served):
                queue_public(connection, RecordingEntry())

        for lei in with_custodian:
            # A client's file alone does not let this provider act for a firm.
            if lei not in served:
                continue
            # The start is on its way to the ledger.
            if lei in self._announced:
                continue
            # A firm that has a range has started before. If it has stopped since, only a command resumes it.
            if load_instructing_range(connection, lei) is None:
                self._announced.add(lei)
                queue_public(connection, build_start_entry(self._network_state, lei, size))

    def take(self, connection: sqlite3.Connection, document: PrivateDocument) -> None:
        """Apply an institution's notice that it starts or stops instructing. Raises BadCiphertextError."""
        since = apply_range_notice(connection, document)
        if since is not None:
            self._plan_later(connection, document.broker, outcome_table.trades_final_since(connection, since))

    def instruct_result(self, connection: sqlite3.Connection, lei: str, result: Result) -> None:
        """Issue the instructions that a final result requires for one party to the trade."""
        self.advance(connection, lei, result.trade)

    def note_manual_funds(self, connection: sqlite3.Connection, lei: str, result: Result) -> None:
        """Record the funds that a firm instructed by other means while another node served it.

        No granted instruction stands for them, so their duplicates would otherwise not be held here.
        """
        sp = self._deliveries.sp
        may_serve = lei in self._network_state.served_by(sp) or self._network_state.moves.has_left(lei, sp)
        if may_serve and is_agreed(result) and (span := load_instructing_range(connection, lei)):
            try:
                self._facts.load_trade(connection, lei, result, span, None)  # which records them
            except Exception as error:  # noqa: BLE001 - not set aside, because a retry would instruct
                subject = f"reading the earlier trade {result.trade}"
                raise_error_alarm(connection, subject, "A duplicate of it may not be held", error)

    def apply_decision(self, connection: sqlite3.Connection, action: UserAction) -> None:
        """Act on a user's decision about a trade's instructions, now that the ledger has it."""
        if not self._deliveries.is_restoring():
            publish_decision(connection, action)
        self.advance(connection, action.institution, action.trade)

    def apply_question(self, connection: sqlite3.Connection, note: Clearance | None) -> None:
        """Answer a question from the ledger, if a firm of this node has answered it in advance."""
        if note is not None and note.ssis is not None:
            self._apply_ssi_note(connection, note)
            return
        if note is None or self._deliveries.is_restoring():
            return
        if note.addressee in self._network_state.served_by(self._deliveries.sp):
            answer_from_record(connection, note)
        # The counterparty's instruction may wait for the banks that go with the approved details.
        if note.is_answer and note.question == UNAPPROVED:
            self._disclosure.answer(connection, note.addressee, find_trade(connection, note, note.trade))

    def _apply_ssi_note(self, connection: sqlite3.Connection, note: Clearance) -> None:
        """Answer a request for SSIs, or complete the instructions that wait for this answer."""
        trade = find_trade(connection, note, note.trade)
        # An answer is checked too, since its SSI may have changed while it was on its way.
        self.due_work.add(connection, [DueWork(note.addressee, Task.DISCLOSE, trade)])
        asker = note.investor if note.role is Role.BROKER else note.broker
        if note.is_answer and instruction_table.count_funds(connection, asker, trade):
            self._checks.late_releases.reset()
            self._plan_later(connection, asker, [trade])
            # The disclosed place may select its SSI.
            self.due_work.add(connection, [DueWork(asker, Task.DISCLOSE, trade)])

    def advance(self, connection: sqlite3.Connection, lei: str, trade: str, only: str | None = None) -> None:
        """Issue the instructions or cancellations now due for one party's side of a trade.

        only: the key of the one fund whose facts have changed. `release_held` retries those that wait for it.
        """
        span = load_instructing_range(connection, lei)
        if span is not None:
            if only is not None and find_state(connection, name_attempt(lei, trade, "")) is not None:
                only = None  # the whole trade is set aside, and this attempt retries it
            instruct = partial(self._advance_trade, connection, lei, trade, span, only)
            attempt_instruction(connection, self._deliveries, (lei, trade, ""), instruct)

    def replace_withdrawn(self, connection: sqlite3.Connection, lei: str, references: Iterable[str]) -> None:
        """Plan the trades of instructions that are withdrawn from a queue, and have their answer stored."""
        self._checks.late_releases.reset()
        trades = dict[str, None]()
        for record in filter(None, (find_instruction(connection, one) for one in references)):
            instruction_table.set_standing(connection, record.instruction.reference, record.standing.value)
            trades[record.trade] = None
        for trade in trades:
            self.advance(connection, lei, trade)
            # A new SSI is not disclosed while a live instruction contradicts it.
            self.due_work.add(connection, [DueWork(lei, Task.DISCLOSE, trade)])

    def retry(self, connection: sqlite3.Connection, item: WorkItem) -> None:
        """Instruct what is due now for the trade of an item that was set aside."""
        lei, trade, fund = item.key.split("/", 2)
        if awaits_release(connection, fund):  # the item of one message, by its reference
            self._release(connection, fund)
        elif attempt_instruction(connection, self._deliveries, (lei, trade, fund), lambda: None):
            self.advance(connection, lei, trade)

    def _advance_trade(
        self, connection: sqlite3.Connection, lei: str, trade: str, span: InstructingRange, only: str | None
    ) -> None:
        """Plan and execute one party's side of a trade. only: see `advance`."""
        result = last_final_result(connection, trade)
        # No money moves on a result that both sides' nodes have yet to attest.
        if result is None:
            return
        # A new instructing range advances the trades of all firms.
        if lei not in (result.broker, result.investor):
            return

        # A trade has two ids, one for each side, and an amendment can make it continue under the other.
        other_id = find_other_id(connection, self._deliveries, trade)
        facts: TradeFacts | None
        if merged := find_merged_result(connection, result, other_id):
            # It has left this id. Facts without funds cancel these instructions, or both ids would settle.
            facts = TradeFacts(merged, load_instructions(connection, lei, trade))
        else:
            # It may have come from the other id, whose instructions must be cancelled before any new one.
            if other_id and load_instructions(connection, lei, other_id):
                former = last_final_result(connection, other_id)
                if former is not None and find_merged_result(connection, former, trade):
                    self.advance(connection, lei, other_id)
            facts = self._facts.load_trade(connection, lei, result, span, only)
        if facts is None:
            return
        held = set[str]()
        is_first = only is None and not facts.instructions
        advance_funds = partial(self._advance_funds, connection, lei, trade, facts, held, is_first=is_first)
        self._deliveries.attempt_batch(connection, advance_funds)
        if held:
            self._disclosure.ask(connection, lei, facts.result, only)

    def _advance_funds(
        self,
        connection: sqlite3.Connection,
        lei: str,
        trade: str,
        facts: TradeFacts,
        held: set[str],
        *,
        is_first: bool,
    ) -> None:
        """Plan and execute each fund. held: gets the keys of the funds whose messages are held."""
        side = SideFacts(connection, facts.result, lei, is_first)
        for key in facts.list_keys():
            instruct = partial(self._advance_fund, side, facts, key, held)
            attempt_instruction(connection, self._deliveries, (lei, trade, key), instruct)

    def _advance_fund(self, side: SideFacts, trade: TradeFacts, key: str, held: set[str]) -> None:
        for step in plan(self._facts.load_fund(side.connection, trade, key)):
            if self._execute(side, key, step):
                held.add(key)

    def _execute(self, side: SideFacts, key: str, step: Step) -> bool:
        """Record a step of a fund's plan, and dispatch it. Return whether it leaves an instruction held."""
        connection, (action, message) = side.connection, step
        match action:
            case Action.SEND:
                message = _write_down(side, key, message, Standing.INSTRUCTED)
                return self._dispatcher.issue(side, message)
            case Action.HOLD:
                message = _write_down(side, key, message, Standing.INCOMPLETE)
                # The sender records it, or a node with other SSIs would take the instruction for sent.
                if not is_following(connection, self._deliveries, side.lei):
                    publish_record(connection, start_record(connection, message))
            case Action.CANCEL:
                # This standing keeps the replacement back until the custodian confirms the cancellation.
                instruction_table.mark_cancelling(connection, message.cancels, side.result.position)
                self._dispatcher.issue(side, message)
            case Action.RELEASE:
                self._dispatcher.issue(side, message)
            case Action.RETRY | Action.UPDATE:
                # The custodian has never seen a held instruction, so it changes under the same reference.
                content = canonical_bytes(message).decode()
                instruction_table.set_content(connection, message.reference, content)
                # After UPDATE it lacks required details, so it stays held without an attempt.
                if action is Action.RETRY and self._dispatcher.send(side, message):
                    clear_hold(connection, message.reference)
                    return False
            case Action.EXPIRE:
                # After its settlement date the firm may have settled by hand, so the hold becomes final.
                hold = find_hold(connection, message.reference)
                assert hold is not None, "only a held instruction expires"
                hold_message(connection, message, hold.expire())
            case Action.KEEP | Action.SETTLE:
                # It has settled, so a replacement would settle on top. The standing only says whether its
                # terms differ from the trade's, so that a person must act.
                standing = Standing.KEPT if action is Action.KEEP else Standing.SETTLED
                instruction_table.set_standing(connection, message.reference, standing.value)
        return action in (Action.HOLD, Action.RETRY, Action.UPDATE)

    def retry_incomplete(self, connection: sqlite3.Connection, lei: str, update: SsiUpdate) -> None:
        """Send the instructions that a change of SSIs completes, and disclose it to those who wait."""
        self._checks.late_releases.reset()
        self.queued.note_change(connection)
        unsent = review_ssi_change(connection, lei, update, self.due_work)
        if update.before != update.after:
            self.due_work.add(connection, self._disclosure.list_open(connection, lei))
        if update.before != update.after and (sponsor := self._network_state.public.sponsors.get(lei)):
            lei, unsent = sponsor, list_unsettled_trades(connection, sponsor, lei)
        self._plan_later(connection, lei, (*instruction_table.incomplete_trades(connection, lei), *unsent))
        if not self._deliveries.is_restoring():
            self.due_work.add(connection, list_releases(connection, lei, HoldReason.UNPROVEN))

    def _plan_later(self, connection: sqlite3.Connection, lei: str, trades: Iterable[str]) -> None:
        """Plan a firm's trades in portions, except those that other nodes take for instructed from now on."""
        for trade in dict.fromkeys(trades):
            work = DueWork(lei, Task.PLAN, trade)
            if self._dispatcher.can_wait(connection, lei, trade):
                self.due_work.add(connection, [work])
            else:
                self.due_work.run_now(connection, work)

    def retry_held(self, connection: sqlite3.Connection, sp: str, today: datetime.date) -> None:
        """Retry the held messages whose basis has changed, or all after a change of set-up or day."""
        if self._deliveries.is_restoring():
            return
        self.due_work.begin_portion()
        network_state = self._network_state  # its securities are renewed by each import, and with the network
        quarantine = read_setting(connection, QUARANTINE)
        setup = (today, network_state.agreed.count_known(), network_state.fund_rows.revision, quarantine)
        setup_objects = (self._deliveries.served, network_state.securities)
        is_changed = not self._retried_with or setup != self._retried_with[0]
        is_changed = is_changed or any(map(operator.is_not, setup_objects, self._retried_with[1:]))
        if not self._retried_with:
            convert_earlier_holds(connection, today)
        for lei in network_state.served_by(sp) if not self._retried_with else ():
            publish_recent_decisions(connection, lei, today)  # a former host may have failed before it could
        if is_changed:
            self.queued.note_change(connection)
        self.release_held(connection, is_changed=is_changed)
        self.due_work.add(
            connection, (DueWork(lei, Task.TAKE_OVER) for lei in list_due_firms(connection, sp))
        )
        self.due_work.add(connection, self._disclosure.review(connection, today))
        report_deliveries(connection, sp)
        self.due_work.add(connection, list_delivered(connection, self._deliveries, today))
        self.due_work.add(connection, review_waiting(connection, self._deliveries))
        raise_hold_alarms(connection, sp, self._network_state.now, self._deliveries.list_instructing_firms())
        self._retried_with = (setup, *setup_objects)
        self.due_work.begin_portion()

    def release_held(self, connection: sqlite3.Connection, *, is_changed: bool) -> None:
        """Check again the held messages whose basis has changed, or all if the set-up `is_changed`."""
        self._reset_facts()
        self.queued.copies.release(connection)
        due = [one for one in self._awaiting_finality if outcome_table.is_final(connection, one.subject)]
        if is_changed:
            due += list_releases(connection)
        else:
            read_basis = cache(BasisReader(connection).read)
            for lei, trade, hold, basis in list_bases(connection):
                if read_basis(trade, hold) != basis:
                    due.append(DueWork(lei, Task.RELEASE, trade))
        self.due_work.add(connection, due)

    def take_portion(self, connection: sqlite3.Connection) -> bool:
        """Do the next portion of the due work; return whether there was any."""
        self._reset_facts()
        return self.due_work.take_portion(connection)

    def _reset_facts(self) -> None:
        self._facts.reset()
        self.conflicts.reset()
        self._checks.late_releases.reset()

    def _perform(self, connection: sqlite3.Connection, work: DueWork) -> int:
        """Do one unit of due work, and return its size in allocations."""
        lei, task, subject, detail = work
        # A standby decides nothing. When it takes over, its start finds this work again.
        if self._deliveries.is_restoring() and task not in (Task.PLAN, Task.REVIEW):
            return 0
        match task:
            case Task.PLAN:
                self.advance(connection, lei, subject)
            case Task.RELEASE:
                self._awaiting_finality.pop(work, None)
                self._release_all(connection, list_held_in_trade(connection, lei, subject))
            case Task.ASK:
                self._disclosure.ask(connection, lei, last_final_result(connection, subject))
            case Task.DISCLOSE:
                return self._disclosure.answer(connection, lei, subject)
            case Task.RELEASE_MESSAGE:
                self._release(connection, subject)
                return 1
            case Task.CONFIRM:
                confirm_delivered(connection, self._deliveries, subject)
                return 1
            case Task.TAKE_OVER:
                return self._take_over(connection, lei)
            case Task.REVIEW:
                return review_sent(connection, self._network_state.now, self._deliveries.sp, detail)
        return instruction_table.count_funds(connection, lei, subject)

    def _take_over(self, connection: sqlite3.Connection, lei: str) -> int:
        """Decide the next messages that a former host or provider has not dispatched; return how many."""
        waiting = list_due(connection, self._deliveries.sp, lei, _DUE_LISTED_MAX)
        failed = (one.item for one in (list_failed(connection) if waiting else ()))
        # An entry that only waits for an archived day has its kind as its detail.
        if any(one.kind is WorkKind.ENTRY and one.detail in ("", EntryKind.DISPATCH.name) for one in failed):
            return 0  # the entry that is set aside may have their records
        decided = list[str]()
        for due in waiting:
            if len(decided) == workload.DUE_PORTION:
                mark_due(connection, [DueWork(lei, Task.TAKE_OVER)])
                break
            # A correction or cancellation may withdraw the unsent instruction once it is final.
            row = instruction_table.find_row(connection, due.instruction)
            if (
                row
                and is_due(connection, row.reference)
                and not outcome_table.is_final(connection, row.trade)
            ):
                continue
            self._plan_if_due(connection, due.instruction)
            decide = partial(self._dispatcher.take_over, connection, due)
            if attempt_message(connection, self._deliveries, (lei, "", due.reference), decide):
                decided.append(due.reference)
        self._release_all(connection, decided)
        return len(decided)

    def _plan_if_due(self, connection: sqlite3.Connection, reference: str) -> None:
        """Plan an instruction's trade ahead of its turn, or the instruction would leave with a former SSI."""
        row = instruction_table.find_row(connection, reference)
        if row is not None and unmark(connection, DueWork(row.institution, Task.PLAN, row.trade)):
            self.advance(connection, row.institution, row.trade)

    def _release_all(self, connection: sqlite3.Connection, references: Iterable[str]) -> None:
        planned = set[tuple[str, str]]()
        for reference in references:
            self._release(connection, reference, planned)

    def _release(
        self, connection: sqlite3.Connection, reference: str, planned: set[tuple[str, str]] | None = None
    ) -> None:
        """Send a held message, unless it is not wanted any more. planned: the sides just planned again."""
        self._plan_if_due(connection, reference)
        if not awaits_release(connection, reference):
            return  # already released with another message of its trade
        record = find_instruction(connection, reference)
        if record is None:
            clear_hold(connection, reference)
        elif record.hold is not None and record.hold.depends_on_trade and record.progress.state is State.HELD:
            side, planned = (record.institution, record.trade), set() if planned is None else planned
            if side not in planned:
                planned.add(side)
                self.advance(connection, *side)
        # A correction or cancellation is on the ledger, and will withdraw the instruction once it is final.
        elif record.hold is not None and not outcome_table.is_final(connection, record.trade):
            self._awaiting_finality[DueWork(record.institution, Task.RELEASE, record.trade)] = None
        else:
            self._dispatcher.release(connection, record, reference)


def _write_down(
    side: SideFacts, key: str, new: SettlementInstruction, standing: Standing
) -> SettlementInstruction:
    """Record a fund's next instruction, and return it with its final reference. key: an `account_key`."""
    connection, result = side.connection, side.result
    if side.salt:
        new = replace(new, reference=instruction_reference(new.reference, side.salt, 1))
    # The other trade may have the same fund code too.
    holder = find_instruction(connection, new.reference) if side.has_shared_id else None
    if holder is not None and holder.trade != result.trade:
        new = replace(new, reference=instruction_reference(new.reference, result.investor, 1))
    content = (canonical_bytes(new).decode(), standing.value, cancellation_reference(new.reference))
    names = (new.reference, new.owner.lei, result.trade, key, result.position)
    instruction_table.insert_next(connection, (*names, *content))
    return new


def store_instruction(connection: sqlite3.Connection, lei: str, handover: HandoverInstruction) -> bool:
    """Store an instruction that another provider recorded; return whether it was new."""
    one = handover.instruction
    columns = (
        handover.position,
        canonical_bytes(one).decode(),
        handover.standing.value,
        build_cancellation(one).reference,
    )
    own, other = one.owner.lei or "", one.counterparty.lei or ""
    trade = find_stored_id(
        connection, handover.trade, *((own, other) if one.role is Role.BROKER else (other, own))
    )
    row = (one.reference, lei, trade, handover.account, handover.number, *columns, handover.latest)
    return instruction_table.insert_unknown(connection, row)
