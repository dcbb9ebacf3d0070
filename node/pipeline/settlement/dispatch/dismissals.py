"""Record on the ledger that an operator has dismissed an instruction, so that no successor sends it.

The firm then instructs by hand. For example, it faxes a dismissed instruction, and a standby takes over that
night. Without the record, the standby would send it too.
"""

import sqlite3

from canonical.result import Result
from canonical.trade_ids import plain_id
from node.core.store import outcome_table
from node.core.store.instruction_table import InstructionRow
from node.core.store.set_aside import WorkItem, WorkKind, store_dismissed
from node.core.store.shared_ids import find_stored_id
from node.pipeline.settlement.records.attempts import SENDER, name_attempt
from node.pipeline.settlement.records.dispatch_record import (
    DISMISSED,
    DispatchRecord,
    build_message,
    hold_message,
    publish_record,
)
from node.pipeline.settlement.records.holds import HoldReason, InstructionHold, awaits_release
from node.pipeline.settlement.records.records import find_instruction


def record_dismissal(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Publish the dismissal of a held message, or of a fund or trade that failed before it had one."""
    if item.kind is not WorkKind.INSTRUCTION:
        return
    lei, trade, part = item.key.split("/", 2)
    if find_instruction(connection, part) is not None:
        dismiss_held(connection, part)
    elif item.detail == SENDER and (results := list(outcome_table.results_with_finality(connection, trade))):
        result = Result.model_validate_json(results[0][0])
        position = item.position or result.position
        row = InstructionRow("", lei, plain_id(trade), part, 0, position, "", "", "", position)
        publish_record(
            connection, DispatchRecord(item.id, DISMISSED, row, parties=(result.broker, result.investor))
        )


def dismiss_held(connection: sqlite3.Connection, reference: str, known_as: str = "") -> None:
    """End a held message for good, if it still awaits release: it is instructed by other means.

    known_as: the reference under which its custodian has it already.
    """
    if awaits_release(connection, reference) and (stored := find_instruction(connection, reference)):
        hold = InstructionHold(HoldReason.DISMISSED, (known_as,) if known_as else ())
        hold_message(connection, build_message(stored, reference), hold)


def apply_dismissal(connection: sqlite3.Connection, record: DispatchRecord) -> None:
    """Dismiss a fund or trade as its sender has. Raises ValueError if the record lacks the parties."""
    row, (broker, investor) = record.row, record.parties
    trade = find_stored_id(connection, row.trade, broker, investor)
    store_dismissed(
        connection, name_attempt(row.institution, trade, row.account)._replace(position=row.position)
    )
