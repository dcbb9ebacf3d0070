"""Apply dispatch records from the ledger: queue this provider's messages, and adopt what others decided.

The first record that sends a message counts, so two hosts or providers never both send it.
"""

import datetime
import sqlite3
from collections.abc import Sequence

from adapters.clock import epoch_microseconds
from canonical.message import Role
from canonical.settlement.instruction import Function, SettlementInstruction
from canonical.settlement.next_step import Standing, list_changes
from canonical.trade_ids import plain_id
from node.core.store import attempt_table, delivery_table, instruction_table
from node.core.store.instruction_table import DispatchState, InstructionRow
from node.core.store.shared_ids import find_stored_id
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.pending_delivery import ANSWER
from node.pipeline.publishing.standby_updates import discard_replayed
from node.pipeline.settlement.attempts import clear_failed_attempt
from node.pipeline.settlement.dismissals import apply_dismissal
from node.pipeline.settlement.dispatch_record import DELIVERED, DISMISSED, DispatchRecord, list_messages
from node.pipeline.settlement.due_messages import DueMessage, add_due, is_due, remove_due
from node.pipeline.settlement.facts import is_following
from node.pipeline.settlement.holds import (
    awaits_release,
    clear_hold,
    find_hold,
    is_withdrawn,
    parse_hold,
    record_hold,
)
from node.pipeline.settlement.in_transit import end_transit, start_transit, would_overtake
from node.pipeline.settlement.inherited_instructions import mark_inherited
from node.pipeline.settlement.instructor import SettlementInstructor
from node.pipeline.settlement.pairing import apply_pairing, is_pairing_applied
from node.pipeline.settlement.records import InstructionRecord, find_instruction, load_instructions


class DispatchReader:
    """Applies the dispatch records of the institutions that this node serves. Writer thread only."""

    def __init__(self, deliveries: DeliveryRouter, instructor: SettlementInstructor) -> None:
        self._deliveries = deliveries
        self._instructor = instructor

    def apply(
        self, connection: sqlite3.Connection, lei: str, author: str, records: Sequence[DispatchRecord]
    ) -> None:
        """Apply an entry's records. Raises ValueError if one is about another institution."""
        changed = dict[str | None, None]()
        for record in records:
            known = instruction_table.read_dispatch(connection, record.row.reference)
            if record.row.institution != lei or known.institution not in ("", lei):
                raise ValueError("a dispatch record names an instruction of another firm")
            if record.function == DELIVERED:
                end_transit(connection, record.reference, is_needless=True)
            elif record.function == DISMISSED:
                apply_dismissal(connection, record)
            elif record.paired_with is not None:
                if not known.functions and not is_pairing_applied(connection, record):
                    self._apply_decision(connection, author, record, known)
                    changed[apply_pairing(connection, author, record)] = None
            elif record.function not in known.functions:
                changed[self._apply_decision(connection, author, record, known)] = None
            elif record.is_past and record.is_in_transit:  # for a provider that was added since
                start_transit(connection, record.reference, author)
        for trade in filter(None, changed):
            self._instructor.advance(connection, lei, trade)

    def _apply_decision(
        self, connection: sqlite3.Connection, author: str, record: DispatchRecord, known: DispatchState
    ) -> str | None:
        """Apply the record of a message or hold; return the trade if its next step may differ."""
        row = record.row
        if not record.is_past and is_withdrawn(connection, row.institution, row.taken_back):
            return None
        if record.addressees and not record.is_past and would_overtake(connection, row.reference, author):
            # Its author had dispatched the instruction too, but another provider's record came first.
            add_due(connection, DueMessage(record.reference, row.reference, row.institution, author))
            return None
        is_applied = self._is_applied(connection, author, record, known)
        changed = None if is_applied else self._adopt(connection, author, record)
        _mark_recorded(connection, author, record, known)
        if record.is_in_transit:
            start_transit(connection, row.reference, author)
        if record.addressees and author == self._deliveries.sp:
            self._queue(connection, record)
        elif record.addressees and record.function == Function.CANCEL:
            # A repetition of the instruction would arrive after its cancellation.
            delivery_table.skip_repetition(connection, row.reference)
        return changed

    def forget(self, connection: sqlite3.Connection, lei: str, day: datetime.date) -> None:
        """Delete a destroyed day's instructions that this node knows only from another provider's records."""
        if self._deliveries.is_restoring():
            return  # their trades may be matched at the end of the replay
        for reference in instruction_table.list_without_trade(connection, lei, day.isoformat()):
            if instruction_table.read_dispatch(connection, reference).sender != self._deliveries.sp:
                clear_hold(connection, reference)
                instruction_table.delete(connection, reference)

    def _is_applied(
        self, connection: sqlite3.Connection, author: str, record: DispatchRecord, known: DispatchState
    ) -> bool:
        """Return whether this store has made the decision itself, and may have gone on from there."""
        if author != self._deliveries.sp or self._deliveries.is_restoring() or not known.institution:
            return False
        is_noted = record.is_past or not record.addressees or bool(known.recipients)
        return is_noted and not is_due(connection, record.reference)

    def _adopt(self, connection: sqlite3.Connection, author: str, record: DispatchRecord) -> str | None:
        """Replace what this node has derived by a record; return the trade if its next step may differ."""
        stored, row = find_instruction(connection, record.row.reference), record.row
        if stored is not None:
            row = row._replace(trade=stored.trade)
        elif author != self._deliveries.sp:
            row = row._replace(trade=_find_trade(connection, row))
        is_outdated = record.is_past and not is_following(connection, self._deliveries, row.institution)
        is_changed = stored is None or (not is_outdated and _differs(stored, record))
        if is_changed:
            self._replace_derived(connection, stored, row)
        elif not is_outdated:
            instruction_table.set_content(connection, row.reference, row.content)
        if record.upto is not None:
            mark_inherited(connection, row.reference, record.upto)
        if record.addressees or record.hold or row.standing == Standing.INCOMPLETE:
            self._discard(connection, record.reference)
            self._adopt_hold(connection, author, record, row)
        return row.trade if is_changed else None

    def _replace_derived(
        self, connection: sqlite3.Connection, stored: InstructionRecord | None, row: InstructionRow
    ) -> None:
        """Store the sender's instruction, and drop what was derived from another version of it."""
        if stored is not None:
            if row.latest == row.position:
                self._discard(connection, row.taken_back)
            for later in load_instructions(connection, row.institution, row.trade)[row.account]:
                known = instruction_table.read_dispatch(connection, later.instruction.reference)
                if later.number > row.number and not (later.answers or known.sender or known.recipients):
                    for message in list_messages(later):
                        self._discard(connection, message.reference)
                        clear_hold(connection, message.reference)
                    instruction_table.delete(connection, later.instruction.reference)
        instruction_table.store_row(connection, row)
        if (current := find_instruction(connection, row.reference)) is not None:  # later responses count too
            instruction_table.set_standing(connection, row.reference, current.standing.value)

    def _discard(self, connection: sqlite3.Connection, reference: str) -> None:
        """Forget that a message is due, or that a replay has taken it for an earlier release's."""
        if not remove_due(connection, reference) and self._deliveries.is_restoring():
            discard_replayed(connection, reference)

    def _adopt_hold(
        self, connection: sqlite3.Connection, author: str, record: DispatchRecord, row: InstructionRow
    ) -> None:
        """Start or end a hold. Another provider's is released here only once the firm turns to this one."""
        reference, lei = record.reference, row.institution
        hold = parse_hold(record.hold) if record.hold is not None else None
        if (hold is None or hold.is_final) and find_hold(connection, reference) is not None:
            clear_failed_attempt(connection, (lei, row.trade, reference))
            clear_hold(connection, reference)
        if hold is None:
            return
        is_own = author == self._deliveries.sp
        if is_own or not awaits_release(connection, reference):
            record_hold(connection, lei, reference, hold, is_own=is_own)
            if not (is_own or hold.is_final):
                add_due(connection, DueMessage(reference, row.reference, lei, author))

    def _queue(self, connection: sqlite3.Connection, record: DispatchRecord) -> None:
        """Queue a message for its custodians, byte for byte as it is recorded."""
        now = epoch_microseconds()
        about = (ANSWER, record.outcome, f"{record.function} instruction", record.source)
        delivered = now + 1 if record.is_delivered else now if self._is_history(record) else None
        for client, _, messages in record.addressees:
            if self._deliveries.is_of_other_firm(client, record.row.institution):
                continue
            for number, raw in enumerate(messages):
                name = f"{record.reference}-{number}-{client}"
                delivery_table.insert(connection, (name, client, *about, raw, now, delivered))
                if record.may_be_known:
                    attempt_table.mark_in_doubt(connection, name)

    def _is_history(self, record: DispatchRecord) -> bool:
        """Return whether a replayed message is past its settlement date, and so is treated like an answer.

        See node.pipeline.history.after_restore. Any other may still have waited for its link.
        """
        if not self._deliveries.is_restoring():
            return False
        terms = SettlementInstruction.model_validate_json(record.row.content).terms
        return not self._deliveries.is_current_day(terms.settlement_date)


def leave_to_successor(
    connection: sqlite3.Connection, lei: str, successor: str, records: Sequence[DispatchRecord]
) -> None:
    """Void the records that a moving firm's old node publishes after the switch.

    Its queue may have been copied already, so their messages would never leave. The new node decides them.
    """
    for record in records:
        known = instruction_table.read_dispatch(connection, record.row.reference)
        is_open = known.institution == lei and record.function not in known.functions
        if is_open and (record.addressees or record.hold):
            add_due(connection, DueMessage(record.reference, record.row.reference, lei, successor))


def _mark_recorded(
    connection: sqlite3.Connection, author: str, record: DispatchRecord, known: DispatchState
) -> None:
    if record.addressees:
        known = known._replace(functions=(*known.functions, record.function))
    if record.function == Function.NEW and (record.addressees or record.hold):
        recipients = {one.client: one.bic for one in record.addressees} or known.recipients
        known = known._replace(sender=record.sender or author, recipients=recipients)
    instruction_table.set_dispatch(connection, record.row.reference, known)
    if record.function == Function.RELEASE:
        instruction_table.touch_instructions(connection, (record.row.reference,))


def _find_trade(connection: sqlite3.Connection, row: InstructionRow) -> str:
    """Return this store's id for the trade of another provider's instruction."""
    instruction = SettlementInstruction.model_validate_json(row.content)
    parties = (row.institution, instruction.counterparty.lei or "")
    broker, investor = parties if instruction.role is Role.BROKER else parties[::-1]
    return find_stored_id(connection, plain_id(row.trade), broker, investor)


def _differs(stored: InstructionRecord, record: DispatchRecord) -> bool:
    """Return whether the sender has come to another instruction or step than this node."""
    row = record.row
    is_cancelled = row.latest > row.position or row.standing == Standing.CANCELLING
    return (
        record.upto is not None
        or (stored.standing is Standing.INCOMPLETE) != (row.standing == Standing.INCOMPLETE)
        or (is_cancelled and not stored.is_taken_back)
        or bool(list_changes(stored.instruction, SettlementInstruction.model_validate_json(row.content)))
    )
