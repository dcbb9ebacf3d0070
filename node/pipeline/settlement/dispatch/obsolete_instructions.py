"""Recognise instructions that must not reach a custodian again, for resends and for alarms.

A custodian may take a copy for a new instruction. For example, an operator resends the morning's messages. An
instruction that was cancelled at noon is left out.
"""

import sqlite3

from adapters.clock import epoch_microseconds
from canonical.contracts.facade import account_key
from canonical.settlement.next_step import Standing
from node.core.store import attempt_table, instruction_table
from node.core.store.attempt_table import QueuedDelivery
from node.core.store.delivery_table import queue_again
from node.pipeline.outbound.attempt import record_delivered
from node.pipeline.settlement.records.final_results import is_fund_agreed
from node.pipeline.settlement.records.in_transit import confirm_transit
from node.pipeline.settlement.records.records import find_instruction, load_instructions


def resend_current(
    connection: sqlite3.Connection, client: str, since: int, reference: str, *, as_new: bool
) -> tuple[int, list[str]]:
    """Requeue past deliveries as `queue_again` does; return their count, and the instructions left out.

    If the reference names a delivery in doubt that waits for a person, that one is released instead.
    """
    if held := _find_held(connection, client, reference):
        if is_obsolete(connection, reference):
            return 0, [reference]
        attempt_table.approve(connection, held)
        return len(held), []
    left_out = set[str]()

    def leave_out(instruction: str) -> bool:
        if is_obsolete(connection, instruction):
            left_out.add(instruction)
        return instruction in left_out

    count = queue_again(connection, client, since, reference, as_new=as_new, is_obsolete=leave_out)
    return count, sorted(left_out)


def confirm_arrival(connection: sqlite3.Connection, client: str, reference: str) -> bool:
    """Count a delivery that waits for a person as delivered; return False if there is none."""
    held = _find_held(connection, client, reference)
    record_delivered(connection, [(epoch_microseconds(), one) for one in held])
    return bool(held) or confirm_transit(connection, reference)


def _find_held(connection: sqlite3.Connection, client: str, reference: str) -> list[QueuedDelivery]:
    return [one for one in attempt_table.list_held(connection, client) if one.reference == reference]


def is_obsolete(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether an instruction is dead at the custodian, and its trade no longer calls for it."""
    # Nearly all are live. Loading each would make the resend of a large day one long job.
    if instruction_table.is_instructed(connection, reference):
        return False
    record = find_instruction(connection, reference)
    if record is None or not record.progress.is_dead:
        return False
    if record.standing is not Standing.REFUSED:
        return True
    key = account_key(record.instruction.account)
    last = load_instructions(connection, record.institution, record.trade)[key][-1]
    is_replaced = last.instruction.reference != record.instruction.reference
    return is_replaced or not is_fund_agreed(connection, record.trade, key)
