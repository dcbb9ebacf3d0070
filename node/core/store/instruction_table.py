"""Writes the table `instruction`, and joins settlement instructions with their results and deliveries."""

import sqlite3
from collections.abc import Iterable

from canonical.settlement.identifiers import REFERENCE_CHARACTERS
from node.core.store.statements import declare
from node.core.store.store import fetch_all

DELIVERED = """(
    SELECT MIN(delivered IS NOT NULL) FROM delivery
    WHERE id > instruction.reference || '-' AND id < instruction.reference || '.' AND NOT instr(id, '~')
)"""
"""SQL for whether the link has delivered a row of `instruction`; NULL where this node has not queued it."""
_TOUCH = "UPDATE instruction SET rowid = (SELECT MAX(rowid) + 1 FROM instruction) WHERE reference = ?"


def insert_next(connection: sqlite3.Connection, row: tuple[object, ...]) -> None:
    """Store a fund's next instruction. row: the table's columns without `number` and `latest`."""
    query = """INSERT INTO main.instruction SELECT ?1, ?2, ?3, ?4, COUNT(*) + 1, ?5, ?6, ?7, ?8, ?5
        FROM instruction WHERE institution = ?2 AND trade = ?3 AND account = ?4"""
    connection.execute(declare(query, "instruction", text=(1, 3)), row)


def insert_unknown(connection: sqlite3.Connection, row: tuple[object, ...]) -> bool:
    """Store an instruction unless its reference is known, and return whether it was new. row: all columns."""
    query = "INSERT OR IGNORE INTO instruction VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
    return bool(connection.execute(declare(query, "instruction", text=(1, 3)), row).rowcount)


def set_standing(connection: sqlite3.Connection, reference: str, standing: str) -> None:
    """Set the standing of an instruction."""
    query = "UPDATE main.instruction SET standing = ? WHERE reference = ?"
    connection.execute(declare(query, "instruction", text=2, changes="reference = ?2"), (standing, reference))


def mark_cancelling(connection: sqlite3.Connection, reference: str | None, position: int) -> None:
    """Record that the result at a position cancels an instruction."""
    query = "UPDATE main.instruction SET standing = 'cancelling', latest = ? WHERE reference = ?"
    connection.execute(declare(query, "instruction", text=2, changes="reference = ?2"), (position, reference))


def set_content(connection: sqlite3.Connection, reference: str, content: str) -> None:
    """Replace the JSON of an instruction."""
    query = "UPDATE main.instruction SET instruction = ? WHERE reference = ?"
    connection.execute(declare(query, "instruction", text=2, changes="reference = ?2"), (content, reference))


def touch_instructions(connection: sqlite3.Connection, names: Iterable[str]) -> None:
    """Give instructions new rowids, which the index follows. names: references, or ids of deliveries."""
    for name in names:
        if name.startswith("Y"):  # only instructions' ids begin with Y
            connection.execute(declare(_TOUCH, "instruction", text=1), (name[:REFERENCE_CHARACTERS],))


def delete(connection: sqlite3.Connection, reference: str) -> None:
    """Delete an instruction."""
    query = "DELETE FROM instruction WHERE reference = ?"
    connection.execute(declare(query, "instruction", text=1), (reference,))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the instructions that follow from the submissions listed in the temporary table `gone`."""
    query = "DELETE FROM instruction WHERE position IN (SELECT position FROM gone)"
    connection.execute(declare(query, "instruction"))


def incomplete_trades(connection: sqlite3.Connection, lei: str) -> list[str]:
    """Return the trades for which an institution has an incomplete instruction."""
    query = "SELECT DISTINCT trade FROM instruction WHERE institution = ? AND standing = 'incomplete'"
    statement = declare(f"{query} ORDER BY trade", "instruction")
    return [trade for (trade,) in fetch_all(connection, statement, lei)]


def latest_position(connection: sqlite3.Connection, lei: str, trade: str) -> int:
    """Return the position of a trade's last result that led to a message to a custodian; -1 if none did."""
    query = "SELECT COALESCE(MAX(latest), -1) FROM instruction WHERE institution = ? AND trade = ?"
    return int(fetch_all(connection, declare(query, "instruction", text=2), lei, trade)[0][0])


def latest_result(connection: sqlite3.Connection, reference: str) -> str | None:
    """Return the JSON of the last result that led to a message about an instruction."""
    query = """SELECT outcome FROM instruction JOIN outcome ON outcome.trade = instruction.trade
        AND kind = 'result' AND outcome.position = latest WHERE reference = ?
        ORDER BY outcome.rowid DESC LIMIT 1"""
    statement = declare(query, "instruction outcome", text=1)
    return next((text for (text,) in fetch_all(connection, statement, reference)), None)


def delivery_states(connection: sqlite3.Connection, reference: str) -> list[int | None]:
    """Return DELIVERED of an instruction; an empty list if the instruction is unknown."""
    query = f"SELECT {DELIVERED} FROM instruction WHERE reference = ?"  # noqa: S608 - a constant
    statement = declare(query, "delivery instruction", text=1)
    return [state for (state,) in fetch_all(connection, statement, reference)]


def is_answered(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether a response of the custodian or SWIFT shows that an instruction or cancellation left."""
    query = """SELECT 1 FROM instruction WHERE (reference = ?1 OR taken_back = ?1) AND EXISTS (
        SELECT 1 FROM custodian_answer WHERE custodian_answer.institution = instruction.institution
        AND (about IN (?1, taken_back) OR about = instruction.reference AND standing = 'cancelled'))"""
    return bool(fetch_all(connection, declare(query, "instruction", text=1), reference))


def unanswered_cancellations(connection: sqlite3.Connection, before: int) -> list[tuple[str, str, int]]:
    """Return client, reference and time of each custodian's oldest open cancellation sent before a time."""
    query = """SELECT client, taken_back, MIN(delivered) FROM instruction
        CROSS JOIN delivery ON delivery.id > taken_back || '-' AND delivery.id < taken_back || '.'
        WHERE standing = 'cancelling' AND delivered < ? GROUP BY client"""
    return fetch_all(connection, declare(query, "instruction delivery"), before)
