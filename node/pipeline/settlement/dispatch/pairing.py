"""Give a held instruction the reference under which its custodian has it from a lost ledger.

One dispatch record dismisses the instruction, which is all that earlier releases read, and names the
custodian. Each node renames the instruction when it reads that record, so all do it at the same place in the
ledger. From there on it counts as delivered, and is answered, cancelled and replaced like any other.
"""

import sqlite3
from dataclasses import replace

from canonical.encoding import canonical_bytes
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.instruction import Function
from canonical.settlement.next_step import Standing
from node.core.store import instruction_table
from node.core.store.instruction_table import PAIRED, DispatchState
from node.pipeline.settlement.records.attempts import clear_failed_attempt
from node.pipeline.settlement.records.dispatch_record import (
    Addressee,
    DispatchRecord,
    list_messages,
    publish_record,
    start_record,
)
from node.pipeline.settlement.records.due_messages import DueMessage, add_due, remove_due
from node.pipeline.settlement.records.holds import (
    HoldReason,
    InstructionHold,
    clear_hold,
    format_hold,
    parse_hold,
    record_hold,
)
from node.pipeline.settlement.records.records import find_instruction


def publish_pairing(connection: sqlite3.Connection, held: str, known_as: str, custodian: Addressee) -> None:
    """Record a pairing once. The instruction cannot leave while the record is on its way."""
    if instruction_table.find_cancelled(connection, cancellation_reference(held)) is None:
        return  # it is renamed or archived: each start comes here, and must not need an archived day
    stored, hold = find_instruction(connection, held), InstructionHold(HoldReason.DISMISSED, (known_as,))
    if stored is not None and stored.hold != hold and not instruction_table.is_dispatched(connection, held):
        record = start_record(connection, stored.instruction)
        publish_record(connection, replace(record, hold=format_hold(hold), paired_with=custodian))
        record_hold(connection, stored.institution, held, hold)


def is_pairing_applied(connection: sqlite3.Connection, record: DispatchRecord) -> bool:
    """Return whether the custodian's reference is in use, as when a restored node repeats the record."""
    known_as = _read_reference(record)
    return known_as != record.reference and find_instruction(connection, known_as) is not None


def apply_pairing(connection: sqlite3.Connection, author: str, record: DispatchRecord) -> str | None:
    """Rename the instruction that a record has dismissed, and return its trade."""
    known_as, stored = _read_reference(record), find_instruction(connection, record.reference)
    if stored is None or record.paired_with is None:
        return None
    lei, recipients = stored.institution, {record.paired_with.client: record.paired_with.bic}
    for message in list_messages(stored):
        remove_due(connection, message.reference)
        clear_failed_attempt(connection, (lei, stored.trade, message.reference))
        clear_hold(connection, message.reference)
    content = canonical_bytes(replace(stored.instruction, reference=known_as)).decode()
    instruction_table.rename(connection, record.reference, known_as, content)
    state = DispatchState(lei, author, recipients, (Function.NEW.value, PAIRED))
    instruction_table.set_dispatch(connection, known_as, state)
    if (
        stored.is_cancel_requested
    ):  # the trade has changed since the comparison, and nobody has told the custodian
        instruction_table.set_standing(connection, known_as, Standing.CANCELLING.value)
        add_due(connection, DueMessage(cancellation_reference(known_as), known_as, lei, author))
    return stored.trade


def _read_reference(record: DispatchRecord) -> str:
    if (known_as := parse_hold(record.hold).known_as if record.hold else None) is None:
        raise ValueError("a pairing lacks the custodian's reference")
    return known_as
