"""Apply dispatch records from the ledger: queue this provider's messages, and adopt what others decided.

The first record that sends a message counts, so two hosts or providers never both send it.
"""

import datetime
import sqlite3
from collections.abc import Sequence

from adapters.clock import epoch_microseconds
from canonical.message import Role
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.instruction import Function, SettlementInstruction
from canonical.settlement.next_step import Standing, list_changes
from canonical.trade_ids import plain_id
from node.core.store import attempt_table, delivery_table, instruction_table
from node.core.store.instruction_table import VOUCHED, WITHDRAWN, DispatchState, InstructionRow
from node.core.store.shared_ids import find_stored_id
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.pending_delivery import ANSWER
from node.pipeline.publishing.standby_updates import discard_replayed
from node.pipeline.settlement.checks.facts import is_following
from node.pipeline.settlement.checks.inherited_instructions import mark_inherited
from node.pipeline.settlement.dispatch.dismissals import apply_dismissal
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from node.pipeline.settlement.dispatch.pairing import apply_pairing, is_pairing_applied
from node.pipeline.settlement.records.attempts import clear_failed_attempt
from node.pipeline.settlement.records.dispatch_record import (
    DELIVERED,
    DISMISSED,
    DispatchRecord,
    list_messages,
)
from node.pipeline.settlement.records.due_messages import DueMessage, add_due, is_due, remove_due
from node.pipeline.settlement.records.holds import (
    awaits_release,
    clear_hold,
    find_hold,
    is_withdrawn,
    parse_hold,
    record_hold,
)
from node.pipeline.settlement.records.in_transit import end_transit, start_transit, would_overtake
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction, load_instructions
from node.pipeline.settlement.records.withdrawals import apply_withdrawal, revoke_withdrawal


class DispatchReader:
    """Applies the dispatch records of the institutions that this node serves. Writer thread only."""

    def __init__(self, deliveries: DeliveryRouter, instructor: SettlementInstructor) -> None:
        self._deliveries = deliveries
        self._instructor = instructor

    def apply(
        self, connection: sqlite3.Connection, lei: str, author: str, records: Sequence[DispatchRecord]
    ) -> list[CustodianAnswer]:
        """Apply an entry's records. Raises ValueError if one is about another institution than `lei`.

        author: the provider that has published them. Returns the answers that cancel withdrawn instructions.
        """
        changed, withdrawals = dict[str, None](), list[CustodianAnswer]()
        for record in records:
            known = instruction_table.read_dispatch(connection, record.row.reference)
            # One firm's provider must not be able to send, hold or overwrite another firm's instruction.
            if record.row.institution != lei or known.institution not in ("", lei):
                raise ValueError("a dispatch record names an instruction of another firm")
            if record.function == WITHDRAWN:
                withdrawals += filter(None, [apply_withdrawal(connection, author, record, known)])
            elif trade := self._apply_record(connection, author, record, known):
                changed[trade] = None
        # Trades are planned last, or they would call for messages that later records of the entry decide.
        for trade in changed:
            self._instructor.advance(connection, lei, trade)
        return withdrawals

    def _apply_record(
        self, connection: sqlite3.Connection, author: str, record: DispatchRecord, known: DispatchState
    ) -> str | None:
        """Apply one record; return the trade if its next step may differ.

        known: the instruction's dispatch before this record.
        """
        # The record has crossed the instruction's withdrawal, after which its custodian gets nothing of it.
        if WITHDRAWN in known.functions:
            return None
        # The custodian has the instruction: its cancellation may leave, and a copy queued here must not.
        if record.function == DELIVERED:
            end_transit(connection, record.reference, is_needless=True)
            if known.sender not in ("", author) and VOUCHED not in known.functions:
                vouched = known._replace(functions=(*known.functions, VOUCHED))
                instruction_table.set_dispatch(connection, record.reference, vouched)
            return None
        # The fund is instructed by hand, so no node may send its instruction.
        if record.function == DISMISSED:
            apply_dismissal(connection, record)
            return None
        # The custodian has a held instruction from a lost ledger, under another reference.
        if record.paired_with is not None:
            # A dispatched instruction keeps its reference, and a restored node may repeat a pairing.
            if known.functions or is_pairing_applied(connection, record):
                return None
            self._apply_decision(connection, author, record, known)
            return apply_pairing(connection, author, record)
        # The first record that sends a message counts. A later one would send it twice.
        if record.function not in known.functions:
            return self._apply_decision(connection, author, record, known)
        # A provider that was added since must still wait for the delivery before it cancels.
        if record.is_past and record.is_in_transit:
            start_transit(connection, record.reference, author)
        return None

    def _apply_decision(
        self, connection: sqlite3.Connection, author: str, record: DispatchRecord, known: DispatchState
    ) -> str | None:
        """Apply the record of a message or hold; return the trade if its next step may differ."""
        row, is_sent = record.row, bool(record.addressees)
        # A new decision can be void. A past record says what has happened, and always counts.
        if not record.is_past:
            # The ledger has cancelled the instruction as never sent, so its replacement may be out already.
            if is_withdrawn(connection, row.institution, row.taken_back):
                return None
            # Its author had dispatched the instruction too, but another provider's record came first. This
            # message could arrive before that provider's instruction, so the author decides it again.
            if is_sent and would_overtake(connection, row.reference, author):
                add_due(connection, DueMessage(record.reference, row.reference, row.institution, author))
                return None

        # The store that has made the decision may have gone on since, and must not be set back.
        changed_trade = None
        if not self._is_applied(connection, author, record, known):
            changed_trade = self._adopt(connection, author, record)
        _mark_recorded(connection, author, record, known)
        if record.is_in_transit:
            start_transit(connection, row.reference, author)

        # Only the record's author delivers the message, so the custodian gets it once.
        if is_sent and author == self._deliveries.sp:
            self._queue(connection, record)
        # Another provider cancels. A repetition of the instruction from here would arrive after that.
        elif is_sent and record.function == Function.CANCEL:
            delivery_table.skip_repetition(connection, row.reference)
        return changed_trade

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
        # Two relationships' trades may share an id, and each store tells them apart in its own way.
        if stored is not None:
            row = row._replace(trade=stored.trade)
        elif author != self._deliveries.sp:
            row = row._replace(trade=_find_trade(connection, row))

        # The firm's present sender may have gone on since a past record, so it keeps its own version.
        is_outdated = record.is_past and not is_following(connection, self._deliveries, row.institution)
        changed_trade = None
        # The sender's version is the one that the custodian gets, so later steps must start from it.
        if stored is None or (not is_outdated and _differs(stored, record)):
            self._replace_derived(connection, stored, row)
            changed_trade = row.trade
        # Even an equal instruction has parts that only its sender decides, such as the quantity type.
        elif not is_outdated:
            instruction_table.set_content(connection, row.reference, row.content)

        # An earlier release has sent it, so only a person may have it replaced.
        if record.upto is not None:
            mark_inherited(connection, row.reference, record.upto)
        # A message that is sent, held or incomplete is not due any more. Any other still awaits a decision.
        is_decided = bool(record.addressees or record.hold) or row.standing == Standing.INCOMPLETE
        if is_decided:
            self._discard(connection, record.reference)
            self._adopt_hold(connection, author, record, row)
        return changed_trade

    def _replace_derived(
        self, connection: sqlite3.Connection, stored: InstructionRecord | None, row: InstructionRow
    ) -> None:
        """Store the sender's instruction, and drop what was derived from another version of it.

        stored: this node's version, if it has one. row: the sender's.
        """
        if stored is not None:
            # No later result has made the sender cancel it, so a cancellation that is due here is void.
            if row.latest == row.position:
                self._discard(connection, row.taken_back)
            self._drop_derived_replacements(connection, row)
        instruction_table.store_row(connection, row)
        # The custodian may have answered since the sender wrote the row, and its answers count too.
        if (current := find_instruction(connection, row.reference)) is not None:
            instruction_table.set_standing(connection, row.reference, current.standing.value)

    def _drop_derived_replacements(self, connection: sqlite3.Connection, row: InstructionRow) -> None:
        """Delete the fund's instructions after `row` that only this node's own plan has called for."""
        for later in load_instructions(connection, row.institution, row.trade)[row.account]:
            if later.number <= row.number:
                continue
            # One that was answered, recorded or addressed is real, and may need a cancellation.
            known = instruction_table.read_dispatch(connection, later.instruction.reference)
            if later.answers or known.sender or known.recipients:
                continue
            for message in list_messages(later):
                self._discard(connection, message.reference)
                clear_hold(connection, message.reference)
            instruction_table.delete(connection, later.instruction.reference)

    def _discard(self, connection: sqlite3.Connection, reference: str) -> None:
        """Forget that a message is due, or that a replay has taken it for an earlier release's."""
        if not remove_due(connection, reference) and self._deliveries.is_restoring():
            discard_replayed(connection, reference)

    def _adopt_hold(
        self, connection: sqlite3.Connection, author: str, record: DispatchRecord, row: InstructionRow
    ) -> None:
        """Give a message the hold that its record states, or end its hold if the record has none."""
        reference, lei = record.reference, row.institution
        hold = parse_hold(record.hold) if record.hold is not None else None
        # The message is no longer held, or is held for good. A retry of the hold here could still send it.
        ends_waiting = hold is None or hold.is_final
        if ends_waiting and find_hold(connection, reference) is not None:
            clear_failed_attempt(connection, (lei, row.trade, reference))
            clear_hold(connection, reference)
        if hold is None:
            return

        # This provider's hold, from a former host, is this node's to release.
        if author == self._deliveries.sp:
            record_hold(connection, lei, reference, hold, is_own=True)
            return
        # This node holds the message too. It keeps its own hold, or it would never release it.
        if awaits_release(connection, reference):
            return
        # Another provider's hold is only shown here. Unless it is final, the message stays due, so that this
        # node takes it over if the firm turns to this provider.
        record_hold(connection, lei, reference, hold, is_own=False)
        if not hold.is_final:
            add_due(connection, DueMessage(reference, row.reference, lei, author))

    def _queue(self, connection: sqlite3.Connection, record: DispatchRecord) -> None:
        """Queue a message for its custodians, byte for byte as it is recorded."""
        now = epoch_microseconds()
        about = (ANSWER, record.outcome, f"{record.function} instruction", record.source)
        delivered = now + 1 if record.is_delivered else now if self._is_history(record) else None
        queued = record.withheld_since or now  # so that a wait past its settlement date is noticed
        for client, _, messages in record.addressees:
            if self._deliveries.is_of_other_firm(client, record.row.institution):
                continue
            for number, raw in enumerate(messages):
                name = f"{record.reference}-{number}-{client}"
                delivery_table.insert(connection, (name, client, *about, raw, queued, delivered))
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
        if record.function == WITHDRAWN and known.institution == lei:
            revoke_withdrawal(connection, successor, record)
        is_open = known.institution == lei and record.function not in known.functions
        if is_open and (record.addressees or record.hold):
            add_due(connection, DueMessage(record.reference, record.row.reference, lei, successor))


def _mark_recorded(
    connection: sqlite3.Connection, author: str, record: DispatchRecord, known: DispatchState
) -> None:
    """Add a record to its instruction's dispatch state. known: that state before the record."""
    is_sent = bool(record.addressees)
    # Only a sent message makes later records void. A held one may still be released.
    if is_sent:
        known = known._replace(functions=(*known.functions, record.function))
    # A cancellation finds its bank by the sender and recipients of the instruction itself.
    if record.function == Function.NEW:
        # A past record may be written by another provider than the one that it names as the sender.
        sender = record.sender or author
        if is_sent:
            recipients = {one.client: one.bic for one in record.addressees}
            known = known._replace(sender=sender, recipients=recipients)
        elif record.hold:
            known = known._replace(sender=sender)
    instruction_table.set_dispatch(connection, record.row.reference, known)
    # A release changes no standing, so the index of trades would not notice it otherwise.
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
        or (is_cancelled and not stored.is_cancel_requested)
        or bool(list_changes(stored.instruction, SettlementInstruction.model_validate_json(row.content)))
    )
