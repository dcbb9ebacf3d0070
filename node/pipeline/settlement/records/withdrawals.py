"""Take an instruction back out of a custodian's queue, as long as no link has taken it.

Only the provider that has queued it knows that, so only that provider withdraws it. The instruction stays in
the queue, barred, until the record is back from the ledger. Then it counts as never sent at all the firm's
providers, and the plan replaces it if the trade still needs one. So a successor that never reads the record
finds an ordinary queued instruction, and no replacement.

For example, a link is down, and the firms amend 700 shares to 800. The custodian gets only the 800.
"""

import sqlite3
from collections.abc import Collection
from typing import Final

from adapters.clock import epoch_microseconds
from canonical.base import Term
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.instruction import Function
from canonical.settlement.next_step import Standing
from node.consortium.network.network_file import Network
from node.core.store import attempt_table, delivery_table, instruction_table
from node.core.store.instruction_table import IN_TRANSIT, VOUCHED, WITHDRAWING, WITHDRAWN, DispatchState
from node.core.store.store import drop_setting, read_setting, save_setting
from node.pipeline.settlement.records.attempts import clear_failed_attempt
from node.pipeline.settlement.records.dispatch_record import (
    DispatchRecord,
    list_messages,
    publish_record,
    start_record,
)
from node.pipeline.settlement.records.due_messages import DueMessage, add_due, remove_due
from node.pipeline.settlement.records.holds import (
    OVERDUE_IN_QUEUE,
    HoldReason,
    InstructionHold,
    build_withdrawal,
    clear_hold,
    record_hold,
)
from node.pipeline.settlement.records.records import (
    InstructionRecord,
    find_instruction,
    load_instructions,
    load_responses,
)
from node.pipeline.terms.market_dates import find_market_day
from node.pipeline.trade_notes.user_action import UserAction

_USED: Final = "withdrawals used"  # a setting
_TAKEN_OVER: Final = InstructionHold(HoldReason.DISMISSED)


class WithdrawalCause(Term):
    """The reason for a withdrawal, which decides what follows it."""

    OUTDATED = "outdated"  # it would not be released now
    OVERDUE = "overdue"  # it has waited past its settlement date, so the firm is asked about any replacement
    TAKEN_OVER = "taken_over"  # the firm instructs it by hand, so nothing replaces it


def withdraw_queued(
    connection: sqlite3.Connection,
    network: Network,
    sp: str,
    record: InstructionRecord,
    *,
    is_taken_over: bool = False,
) -> bool:
    """Withdraw an instruction from provider `sp`'s queue if it can; return whether it will never leave."""
    reference = record.instruction.reference
    if is_withdrawing(connection, reference):
        return True
    queued = find_untaken(connection, sp, record)
    if queued is None:
        return False

    if is_taken_over:
        cause = WithdrawalCause.TAKEN_OVER
    elif is_overdue(network, record, queued):
        cause = WithdrawalCause.OVERDUE
    else:
        cause = WithdrawalCause.OUTDATED
    row = start_record(connection, record.instruction).row._replace(content="")
    publish_record(connection, DispatchRecord(reference, WITHDRAWN, row, cause=cause.value))
    save_setting(connection, f"{WITHDRAWING}{reference}", cause.value)
    save_setting(connection, _USED, "")
    return True


def list_untaken(connection: sqlite3.Connection, sp: str, lei: str, trade: str) -> list[InstructionRecord]:
    """List a side's instructions that its users may take over from provider `sp`'s queue.

    They include one with which the sender is just trying the link, or the action would come and go.
    """
    latest = (records[-1] for records in load_instructions(connection, lei, trade).values())
    return [
        one
        for one in latest
        if one.standing is Standing.INSTRUCTED
        and find_untaken(connection, sp, one, or_on_trial=True) is not None
        and not is_withdrawing(connection, one.instruction.reference)
    ]


def take_over_queued(
    connection: sqlite3.Connection, network: Network, sp: str, action: UserAction, references: Collection[str]
) -> bool:
    """Withdraw the instructions that a user will send by hand; return False, and keep all, if one may be out.

    Call it in the transaction that records the action, so that no link takes one in between.
    """
    untaken = list_untaken(connection, sp, action.institution, action.trade)
    chosen = [one for one in untaken if one.instruction.reference in references]
    if len(chosen) < len(references) or any(find_untaken(connection, sp, one) is None for one in chosen):
        return False
    for one in chosen:
        withdraw_queued(connection, network, sp, one, is_taken_over=True)
    return True


def has_withdrawals(connection: sqlite3.Connection) -> bool:
    """Return whether this node has published or read a withdrawal."""
    return read_setting(connection, _USED) is not None


def is_withdrawing(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether an instruction's withdrawal is on its way to the ledger."""
    return read_setting(connection, f"{WITHDRAWING}{reference}") is not None


def find_untaken(
    connection: sqlite3.Connection, sp: str, record: InstructionRecord, *, or_on_trial: bool = False
) -> int | None:
    """Return when provider `sp` queued an instruction, in microseconds; None if it may have arrived."""
    if _is_answered(connection, record):  # the custodian has got it in some other way
        return None
    return instruction_table.find_untaken(
        connection, record.instruction.reference, sp, or_on_trial=or_on_trial
    )


def _is_answered(connection: sqlite3.Connection, record: InstructionRecord) -> bool:
    """Return whether the custodian itself has responded. A user's report proves no arrival."""
    if not record.answers:
        return False
    responses = load_responses(connection, record.institution, record.instruction.reference)
    return not all(one.is_manual for one in responses)


def is_overdue(network: Network, record: InstructionRecord, queued: int) -> bool:
    """Return whether an instruction has waited past its settlement date, so that it may have been faxed.

    One that was already late when it was queued has the rest of that day.
    """
    instruction = record.instruction
    today, since = (find_market_day(network, instruction, at) for at in (epoch_microseconds(), queued))
    return today > max(since, instruction.terms.settlement_date)


def apply_withdrawal(
    connection: sqlite3.Connection, author: str, record: DispatchRecord, known: DispatchState
) -> CustodianAnswer | None:
    """Apply a withdrawal from the ledger, and return the answer that cancels its instruction, if any.

    known: the instruction's dispatch before it.
    """
    reference, cause = record.reference, WithdrawalCause(record.cause)
    save_setting(connection, _USED, "")
    drop_setting(connection, f"{WITHDRAWING}{reference}")
    stored = find_instruction(connection, reference)
    # Another provider cannot know what the sender's link has taken.
    if stored is None or known.sender != author or Function.NEW not in known.functions:
        return None
    # The custodian has it after all, as the ledger has shown since. A replacement would settle on top of it.
    if VOUCHED in known.functions or _is_answered(connection, stored):
        revoke_withdrawal(connection, author, record)
        return None

    drop_setting(connection, f"{IN_TRANSIT}{reference}")
    instruction_table.set_dispatch(
        connection, reference, known._replace(recipients={}, functions=(WITHDRAWN,))
    )
    drop_messages(connection, stored)
    # The firm's own instruction takes its place. It must be cancelled by hand if the trade changes.
    if cause is WithdrawalCause.TAKEN_OVER:
        record_hold(connection, stored.institution, reference, _TAKEN_OVER)
        return None
    if cause is WithdrawalCause.OVERDUE:
        return build_withdrawal(reference, OVERDUE_IN_QUEUE)
    return build_withdrawal(reference)


def drop_messages(connection: sqlite3.Connection, withdrawn: InstructionRecord) -> None:
    """End a withdrawn instruction's deliveries, and any cancellation or release that was to follow it."""
    for message in list_messages(withdrawn):
        delivery_table.mark_withdrawn(connection, message.reference)
        remove_due(connection, message.reference)
        clear_failed_attempt(connection, (withdrawn.institution, withdrawn.trade, message.reference))
        if message.function is not Function.NEW:
            clear_hold(connection, message.reference)
    attempt_table.delete_finished(connection)
    instruction_table.touch_instructions(connection, (withdrawn.instruction.reference,))


def revoke_withdrawal(connection: sqlite3.Connection, sp: str, record: DispatchRecord) -> None:
    """Give up a withdrawal whose instruction may have arrived after all, as after a restore or a move.

    sp: the provider that must then cancel it, if its trade has changed.
    """
    reference = record.reference
    drop_setting(connection, f"{WITHDRAWING}{reference}")
    stored = find_instruction(connection, reference)
    if stored is None or instruction_table.is_withdrawn(connection, reference):
        return
    # The firm may have faxed it by now, so only a person may send it.
    if record.cause == WithdrawalCause.TAKEN_OVER:
        for row in delivery_table.list_dispatched(connection, reference):
            attempt_table.hold(connection, row.id)
    # The withdrawal stood in for its cancellation.
    if stored.standing is Standing.CANCELLING:
        add_due(connection, DueMessage(record.row.taken_back, reference, stored.institution, sp))
