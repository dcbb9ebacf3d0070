"""Instructions inherited from a release before 0.5.0, which may be unlike the agreed record, or unproven.

An upgrade never replaces a live one: it is listed until a person has the custodian cancel it, or keeps it.
This module alone writes the table `inherited_instruction`.
"""

import sqlite3
from typing import Final, NamedTuple

from canonical.result import Result
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing, list_changes
from node.consortium.network.network_file import Network
from node.core.store.instruction_table import touch_instructions
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.settlement.checks.release_gate import ReleaseGate
from node.pipeline.settlement.details.ssi_enrichment import may_be_settled_manually
from node.pipeline.settlement.records.holds import HoldReason
from node.pipeline.settlement.records.records import InstructionRecord

UNPROVEN: Final = "unproven"
"""Listed in place of fields: the instruction equals the record, but fails the release check."""
_LISTED: Final = "changes <> '' AND NOT kept"
IS_LISTED: Final = f"instruction.reference IN (SELECT reference FROM inherited_instruction WHERE {_LISTED})"  # noqa: S608 - a constant
"""SQL condition: a row of `instruction` differs from the record, and awaits a person's decision."""


class InheritedInstruction(NamedTuple):
    """The review of an inherited instruction.

    upto: the position of the last result on which the earlier release acted. changes: the fields in which the
    instruction differs from the record. is_kept: a person has decided to leave it as it is.
    """

    upto: int
    changes: tuple[str, ...]
    is_kept: bool


def withhold_replacement(
    connection: sqlite3.Connection,
    result: Result,
    due: SettlementInstruction | None,
    last: InstructionRecord,
    network: Network,
    *,
    gate: ReleaseGate,
) -> bool:
    """Return whether a fund's last instruction must stay, because only the upgrade would replace it.

    Also list the instruction for a person's decision while it is live and wrong.
    due: the instruction that this release would send; None if the fund is not agreed.
    """
    reference = last.instruction.reference
    known = find_inherited(connection, reference)
    if known is None:
        return False
    changes = _list_unrequested_changes(connection, result, due, last, known.upto)
    # A dismissed instruction is held here, but the firm has instructed it by hand.
    is_dismissed = last.hold is not None and last.hold.reason is HoldReason.DISMISSED
    is_unsent = last.progress.state is State.HELD and not is_dismissed
    is_settled = last.progress.state is State.SETTLED
    is_live = not (is_unsent or last.progress.is_dead or is_settled)

    # Only an instruction that can still settle needs a decision.
    if not is_live:
        listed: tuple[str, ...] = ()
    # It may equal an agreed record that is itself wrong.
    elif _is_unchanged(due, last) and gate.disputes(connection, result, last.instruction):
        listed = (UNPROVEN,)
    else:
        listed = changes
    if listed != known.changes:
        query = "UPDATE inherited_instruction SET changes = ? WHERE reference = ?"
        connection.execute(query, (" ".join(listed), reference))
        touch_instructions(connection, (reference,))

    # Any difference is a change that the parties have made, and is handled as usual.
    if not changes:
        return False
    # The plan never replaces a settled instruction, and must be free to report its difference.
    if is_settled:
        return False
    # An unsent one is corrected without a decision, until the firm may have settled by hand.
    if is_unsent:
        return may_be_settled_manually(connection, last.instructed, network)
    # The counterparty's instruction is probably wrong in the same way, so the firms must decide together.
    if is_live:
        return True
    # It is dead. If it was listed or its cancellation is answered, the firm awaits the correct one.
    # Otherwise it was dead before the upgrade, and the firm may have settled by hand.
    is_replacement_awaited = bool(known.changes) or last.is_cancellation_answered
    return not is_replacement_awaited


def _is_unchanged(due: SettlementInstruction | None, last: InstructionRecord) -> bool:
    return due is not None and not last.is_cancel_requested and not list_changes(due, last.instruction)


def _list_unrequested_changes(
    connection: sqlite3.Connection,
    result: Result,
    due: SettlementInstruction | None,
    last: InstructionRecord,
    upto: int,
) -> tuple[str, ...]:
    """List the fields that differ although the parties have not changed the trade since the upgrade."""
    if due is None or last.is_cancel_requested or last.standing is Standing.CANCELLED:
        return ()
    record, changes = load_agreed(connection, result), list_changes(due, last.instruction)
    is_restated = changes == ("parties",) and result.position > upto  # details change without a revision
    return () if is_restated or record is None or record.position > upto else changes


def find_inherited(connection: sqlite3.Connection, reference: str) -> InheritedInstruction | None:
    """Return an instruction's review; None unless an earlier release recorded the instruction."""
    rows = fetch_all(
        connection, "SELECT upto, changes, kept FROM inherited_instruction WHERE reference = ?", reference
    )
    return next(
        (InheritedInstruction(upto, tuple(text.split()), bool(kept)) for upto, text, kept in rows), None
    )


def list_open_changes(connection: sqlite3.Connection, reference: str) -> tuple[str, ...]:
    """List the fields in which an instruction differs from the record, unless a person has kept it."""
    known = find_inherited(connection, reference)
    return known.changes if known is not None and not known.is_kept else ()


def list_differing(connection: sqlite3.Connection) -> list[tuple[str, str, str]]:
    """List reference, institution and trade of the instructions that await a person's decision."""
    query = f"SELECT reference, institution, trade FROM instruction WHERE {IS_LISTED}"  # noqa: S608 - a constant
    return fetch_all(connection, declare(query, "instruction"))


def keep_instruction(connection: sqlite3.Connection, reference: str) -> bool:
    """Record a person's decision to leave a differing instruction as it is; False if none is listed."""
    if not list_open_changes(connection, reference):
        return False
    connection.execute("UPDATE inherited_instruction SET kept = 1 WHERE reference = ?", (reference,))
    touch_instructions(connection, (reference,))
    return True


def take_unreviewed(connection: sqlite3.Connection, limit: int) -> list[str]:
    """Mark some instructions as reviewed, the latest first, and return their references."""
    query = "SELECT reference FROM inherited_instruction WHERE NOT reviewed ORDER BY upto DESC LIMIT ?"
    rows = fetch_all(connection, query, limit)
    for row in rows:
        connection.execute("UPDATE inherited_instruction SET reviewed = 1 WHERE reference = ?", row)
    return [reference for (reference,) in rows]


def mark_inherited(connection: sqlite3.Connection, reference: str, upto: int) -> None:
    """Record an inherited instruction that a replay has found."""
    query = """INSERT INTO inherited_instruction (reference, upto, reviewed) VALUES (?, ?, 1)
        ON CONFLICT (reference) DO UPDATE SET upto = excluded.upto, reviewed = 1"""
    connection.execute(query, (reference, upto))
