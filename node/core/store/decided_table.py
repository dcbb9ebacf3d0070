"""Writes and queries the tables `decided` and `attested`: each entry's decision, and how final it is."""

import sqlite3
from collections.abc import Iterable

from node.core.store.statements import declare
from node.core.store.store import fetch_all

_OPENED = """SELECT json_extract(value, '$.opened') FROM outcome JOIN state ON key = 'half/' || trade
    WHERE outcome.position"""
"""Where the trades were opened that have a result at a position; a condition on the position follows."""

UNKNOWN = "unknown"  # depends on a destroyed day; a trade that the entry opened is unknown too


def insert(
    connection: sqlite3.Connection, position: int, key_id: bytes, digest: str, contract: str, *, due: bool
) -> None:
    """Store the digest of a decision, which is not final yet. due: this node has to attest it."""
    row = (position, key_id, digest, "open", due, contract)
    connection.execute(
        declare("INSERT INTO main.decided VALUES (?, ?, ?, ?, ?, ?)", "decided", only_at=1), row
    )


def insert_attestation(
    connection: sqlite3.Connection, position: int, row: tuple[str, str, str, str], at: int
) -> None:
    """Store an SP's first attestation of a position. row: as in `attestations`. at: where it stands."""
    query = "INSERT INTO main.attested VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING"
    statement = declare(query, "attested", position=1, only_at=1, changes="position = ?1 AND sp = ?2")
    connection.execute(statement, (position, *row, at))


def mark_attested(connection: sqlite3.Connection, positions: Iterable[int]) -> None:
    """Record that this node has attested the decisions at some positions."""
    query = "UPDATE main.decided SET due = 0 WHERE position = ?"
    connection.executemany(
        declare(query, "decided", position=1, only_at=1, changes="position = ?1"),
        [(one,) for one in positions],
    )


def set_finality(connection: sqlite3.Connection, position: int, finality: str) -> None:
    """Set the finality of the decision at a position."""
    query = "UPDATE main.decided SET finality = ? WHERE position = ?"
    connection.execute(
        declare(query, "decided", position=2, only_at=2, changes="position = ?2"), (finality, position)
    )


def mark_unknown(connection: sqlite3.Connection, position: int) -> None:
    """Mark a decision as unknown, and those that opened its trades."""
    query = "UPDATE decided SET finality = 'unknown', due = 0 WHERE position = ?1 OR position IN ({} = ?1)"
    connection.execute(declare(query.format(_OPENED), "decided outcome state", position=1), (position,))


def mark_openings_final(connection: sqlite3.Connection, position: int) -> None:
    """Mark as final the unknown decisions that opened the trades of a position."""
    query = "UPDATE decided SET finality = 'final' WHERE finality = 'unknown' AND position IN ({} = ?1)"
    connection.execute(declare(query.format(_OPENED), "decided outcome state", position=1), (position,))


def mark_open_trades_unknown(connection: sqlite3.Connection, broker: str, investor: str, before: int) -> None:
    """Mark as unknown the decisions before a position that opened a relationship's trades not yet agreed."""
    query = """UPDATE decided SET finality = 'unknown' WHERE position < ? AND position IN (
        SELECT json_extract(value, '$.opened') FROM state
        WHERE key >= 'half/' AND key < 'half0' AND class = 'Half' AND NOT json_extract(value, '$.agreed')
        AND json_extract(value, '$.broker') = ? AND json_extract(value, '$.investor') = ?)"""
    connection.execute(declare(query, "decided state"), (before, broker, investor))


def spread_unknown(connection: sqlite3.Connection) -> None:
    """Mark as unknown the decisions that opened a trade which has an unknown result."""
    query = """UPDATE decided SET finality = 'unknown' WHERE finality <> 'unknown' AND position IN (
        {} IN (SELECT position FROM decided WHERE finality = 'unknown'))"""
    connection.execute(declare(query.format(_OPENED), "decided outcome state"))


def find(connection: sqlite3.Connection, position: int) -> tuple[str, str, str, bool] | None:
    """Return digest, finality and contract of a decision, and whether this node has yet to attest it."""
    query = "SELECT digest, finality, contract, due FROM decided WHERE position = ?"
    return next(iter(fetch_all(connection, declare(query, "decided", position=1, only_at=1), position)), None)


def key_at(connection: sqlite3.Connection, position: int, finality: str) -> bytes | None:
    """Return the key id of the entry at a position, if its decision has this finality."""
    query = "SELECT key_id FROM decided WHERE position = ? AND finality = ?"
    statement = declare(query, "decided", position=1, only_at=1)
    return next((key_id for (key_id,) in fetch_all(connection, statement, position, finality)), None)


def has_digest(connection: sqlite3.Connection, position: int, digest: str) -> bool:
    """Return whether this node has the submission at a position, and decided it with this digest."""
    query = "SELECT 1 FROM decided JOIN said USING (position, key_id) WHERE position = ? AND digest = ?"
    return bool(fetch_all(connection, declare(query, "decided said", position=1), position, digest))


def has_final(connection: sqlite3.Connection, key_id: bytes) -> bool:
    """Return whether a live submission under a day secret has a final decision."""
    query = """SELECT 1 FROM main.said CROSS JOIN main.decided USING (position)
        WHERE said.key_id = ? AND finality = 'final' LIMIT 1"""
    return bool(fetch_all(connection, declare(query, "said decided"), key_id))


def attestations(connection: sqlite3.Connection, position: int) -> list[tuple[str, str, str, str]]:
    """Return SP, digest, contract and sides of each attestation of a position."""
    return fetch_all(
        connection,
        declare(
            "SELECT sp, digest, contract, sides FROM attested WHERE position = ?",
            "attested",
            position=1,
            only_at=1,
        ),
        position,
    )


def due_for_attestation(connection: sqlite3.Connection, limit: int) -> list[tuple[int, bytes, str, str]]:
    """Return position, key id, digest and contract of the first decisions that this node has to attest."""
    query = "SELECT position, key_id, digest, contract FROM decided WHERE due = 1 ORDER BY position LIMIT ?"
    return fetch_all(connection, declare(query, "decided"), limit)


def awaiting_counterparty(connection: sqlite3.Connection, sp: str) -> list[tuple[int, bytes]]:
    """Return position and key id of decisions that this node has attested and another node has not yet."""
    return fetch_all(
        connection,
        declare(
            "SELECT position, key_id FROM decided CROSS JOIN attested USING (position)"  # the few open first
            " WHERE finality IN ('open', 'provisional') AND finality = 'open'"  # to match the index
            " AND attested.sp = ? AND attested.digest = decided.digest",
            "decided attested",
        ),
        sp,
    )
