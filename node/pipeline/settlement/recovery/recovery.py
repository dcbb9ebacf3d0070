"""Decide which messages to custodians go out again at the end of a restore or takeover.

The sender marks each one that stays queued as a possible duplicate, or holds it for a person.

For example, a host fails after it has sent an MT541 and before it has recorded that. To drop the message
could make the trade fail, and to send it unmarked could settle it twice.
"""

import sqlite3
from functools import partial

from canonical.result import Result
from canonical.settlement.instruction import Function
from canonical.settlement.lifecycle import State
from node.core.store import attempt_table, delivery_table, instruction_table, outcome_table
from node.core.store.instruction_table import WITHDRAWN
from node.pipeline.history.after_restore import (
    QueueReviewState,
    find_last_activity,
    read_review,
    rewind_repeated,
    save_review,
)
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing import workload
from node.pipeline.publishing.outbox import take_dispatches
from node.pipeline.publishing.standby_updates import discard_replayed
from node.pipeline.settlement.checks.inherited_instructions import find_inherited, mark_inherited
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from node.pipeline.settlement.records.attempts import attempt_message
from node.pipeline.settlement.records.dispatch_record import (
    DELIVERED,
    DISMISSED,
    decode_records,
    list_messages,
    publish_record,
)
from node.pipeline.settlement.records.due_messages import DueMessage, add_due
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.settlement.records.withdrawals import drop_messages, revoke_withdrawal


class DispatchRecovery:
    """Brings the queues to custodians in line with the ledger after a replay. Writer thread only."""

    def __init__(self, deliveries: DeliveryRouter, instructor: SettlementInstructor) -> None:
        self._deliveries = deliveries
        self._instructor = instructor

    def finish(self, connection: sqlite3.Connection, sp: str) -> None:
        """Reopen unpublished decisions, and review the first portion of the queued messages."""
        _revoke_unpublished(connection, sp)
        upto, outage = delivery_table.last_number(connection), find_last_activity(connection, sp)
        save_review(connection, QueueReviewState(0, upto, outage))
        self.continue_review(connection)

    def continue_review(self, connection: sqlite3.Connection) -> None:
        """Drop the repetitions that are needless or unsafe among the next portion of queued messages."""
        state = read_review(connection)
        assert state is not None, "`finish` has begun it"
        self._instructor.gate.reset()
        portion, outage = workload.REVIEW_PORTION, state.outage
        rows = delivery_table.list_queued_between(connection, state.after, state.upto, portion)
        for reference, outcome in dict.fromkeys((reference, outcome) for _, reference, outcome in rows):
            stored = find_instruction(connection, reference)
            if stored is None:  # its instruction's day is destroyed
                delivery_table.skip_repetition(connection, reference)
            elif instruction_table.is_withdrawn(connection, stored.instruction.reference):
                drop_messages(connection, stored)  # a copy of the former host's queue has brought it back
            else:
                which = (stored.institution, stored.trade, reference)
                review = partial(self._review, connection, stored, reference, outcome, outage)
                attempt_message(connection, self._deliveries, which, review)
        save_review(connection, state._replace(after=rows[-1][0]) if len(rows) == portion else None)
        rewind_repeated(connection)

    def _review(
        self,
        connection: sqlite3.Connection,
        stored: InstructionRecord,
        reference: str,
        outcome: str,
        outage: int,
    ) -> None:
        """Drop, hold or reopen a queued message. One that is left alone goes out as a possible duplicate.

        reference: of the instruction, or of its cancellation or release. outcome: the id of the result that
        called for it. outage: the ledger position from which the former host was silent.
        """
        # The custodian has the message, or no longer needs it.
        if is_answered(stored, reference):
            delivery_table.skip_repetition(connection, reference)
        # A repeated cancellation or release cannot settle anything twice.
        if reference != stored.instruction.reference:
            return
        # Without its result, the instruction cannot be checked.
        found = outcome_table.find_text(connection, outcome)
        if not found:
            return
        # A recorded instruction was checked before it left, and goes to its recorded custodian.
        if instruction_table.read_dispatch(connection, reference).functions:
            return

        # A release without records was the sender, so the replay has derived this instruction, unchecked.
        position, result_text = found
        # The former host was already silent, and has probably never sent it. It gets a new one's checks.
        if position >= outage and not stored.answers:
            self._decide_again(connection, stored)
            return
        # It fails the release check. It may be live, and a hold would end without a cancellation, so it is
        # not repeated but listed for a person.
        result = Result.model_validate_json(result_text)
        if self._instructor.gate.disputes(connection, result, stored.instruction):
            delivery_table.skip_repetition(connection, reference)
            if find_inherited(connection, reference) is None:
                mark_inherited(connection, reference, position)
            self._instructor.advance(connection, stored.institution, stored.trade)
            return
        # The fund may have moved since, and a second custodian would settle it again: a person decides.
        if len(self._deliveries.list_custodians(stored.institution)) > 1:
            for row in delivery_table.list_dispatched(connection, reference):
                attempt_table.hold(connection, row.id)

    def _decide_again(self, connection: sqlite3.Connection, stored: InstructionRecord) -> None:
        names = (stored.instruction.reference, stored.institution, self._deliveries.sp)
        for message in list_messages(stored):
            if delivery_table.list_dispatched(connection, message.reference):
                discard_replayed(connection, message.reference)
                add_due(connection, DueMessage(message.reference, *names, may_be_known=True))


def is_answered(stored: InstructionRecord, reference: str) -> bool:
    """Return whether the custodian's responses show that it has a message, or no longer needs it."""
    if reference == stored.instruction.reference or not stored.answers:
        return bool(stored.answers)
    has_ended = stored.progress.is_dead or stored.progress.state is State.SETTLED
    return has_ended or any(one.about == reference for one in stored.answers)


def _revoke_unpublished(connection: sqlite3.Connection, sp: str) -> None:
    """Reopen the decisions that an old copy of the store had yet to publish: later ones may differ.

    Each record is taken out of the outbox, and is put back, made due again, or dropped.
    """
    for record in decode_records(take_dispatches(connection)):
        row = record.row
        known = instruction_table.read_dispatch(connection, row.reference)
        # A standby may have taken over since the copy was made, and have sent the instruction.
        if record.function == WITHDRAWN:
            revoke_withdrawal(connection, sp, record)
            continue
        # A delivery, dismissal or pairing is a fact that no later decision changes.
        if record.function in (DELIVERED, DISMISSED) or record.paired_with:
            publish_record(connection, record)
            continue
        # So is what an earlier release has sent or held, as long as the ledger says nothing of it.
        if record.is_past and not known.sender:
            publish_record(connection, record)
            continue
        # The former host has sent the message after the copy was made, and its record counts.
        if record.function in known.functions:
            continue
        # The record only states the instruction, so it has no decision to reopen.
        if not record.addressees and not record.hold:
            continue
        # Nothing leaves before its record is on the ledger, so the chosen custodians never got it.
        if record.function == Function.NEW:
            instruction_table.set_recipients(connection, row.reference, {})
        due = DueMessage(record.reference, row.reference, row.institution, sp, record.may_be_known)
        add_due(connection, due)
