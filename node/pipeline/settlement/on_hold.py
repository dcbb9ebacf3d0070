"""Instructions that a custodian has on hold, and the user actions that release them.

The action's audit record is the request. It is on the ledger for all of the firm's providers, and covers the
trade as its user saw it: an instruction from a later amendment is on hold again.
"""

import sqlite3

from canonical.settlement.instruction import Function, SettlementInstruction
from canonical.settlement.next_step import Standing
from node.consortium.setup.page_settings import Act
from node.core.store import instruction_table
from node.pipeline.settlement.records import InstructionRecord, load_instructions
from node.pipeline.trade_notes.user_action import (
    StoredUserAction,
    UserAction,
    UserActionKind,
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
    row = instruction_table.find_row(connection, record.instruction.reference)
    for one in iter_user_actions(connection, record.institution, trade=record.trade):
        if is_release(one.deed) and row is not None and row.position <= one.deed.position:
            return one
    return None


def is_release(action: UserAction) -> bool:
    """Return whether an action releases a trade: by itself, or as the approval of a proposal."""
    return action.act == Act.RELEASE and action.did in (UserActionKind.ACTED, UserActionKind.APPROVED)
