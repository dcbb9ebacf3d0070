"""Instructions that a custodian has on hold, and the user actions that release them.

The action's audit record is the request. It is on the ledger for all of the firm's providers, and names the
instructions that its user saw: one that replaces them is on hold again.

For example, a seller instructs on hold until lent shares are back, and then releases 1,000. If the trade is
amended to 2,000, nobody has checked that quantity, so it needs its own release.
"""

import sqlite3

from canonical.settlement.instruction import Function, SettlementInstruction
from canonical.settlement.next_step import Standing, build_release
from node.consortium.setup.page_settings import Act
from node.core.store import instruction_table
from node.pipeline.settlement.records.decisions import is_decision
from node.pipeline.settlement.records.holds import find_hold
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.trade_notes.user_action import (
    StoredUserAction,
    iter_user_actions,
)


def list_releasable(
    connection: sqlite3.Connection, lei: str, trade: str
) -> tuple[SettlementInstruction, ...]:
    """List a side's instructions that are on hold, and whose release nobody has requested."""
    latest = (records[-1] for records in load_instructions(connection, lei, trade).values())
    return tuple(
        one.instruction
        for one in latest
        if is_on_hold(connection, one) and find_release_request(connection, one) is None
    )


def is_release_due(connection: sqlite3.Connection, record: InstructionRecord) -> bool:
    """Return whether the ledger has the request to release an instruction, and nothing is decided yet."""
    request = find_release_request(connection, record) if is_on_hold(connection, record) else None
    if request is None or request.position is None:
        return False
    return find_hold(connection, build_release(record.instruction).reference) is None


def is_on_hold(connection: sqlite3.Connection, record: InstructionRecord) -> bool:
    """Return whether an instruction is live and on hold, and no release has been dispatched."""
    if (
        not record.instruction.is_on_hold
        or record.standing is not Standing.INSTRUCTED
        or record.hold is not None
    ):
        return False
    return (
        Function.RELEASE
        not in instruction_table.read_dispatch(connection, record.instruction.reference).functions
    )


def find_release_request(
    connection: sqlite3.Connection, record: InstructionRecord
) -> StoredUserAction | None:
    """Return the first action that releases an instruction. It may not be on the ledger yet."""
    known = list(iter_user_actions(connection, record.institution, trade=record.trade))
    listed = {one.action.offer: one.action.instructions for one in known if one.action.instructions}
    for one in known:
        is_release = is_decision(one.action) and one.action.act == Act.RELEASE
        if is_release and record.instruction.reference in listed.get(one.action.offer, ()):
            return one
    return None
