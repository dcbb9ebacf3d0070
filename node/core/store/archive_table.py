"""Writes the table `archive`, every block of the ledger, and has the queries that several modules share."""

import json
import sqlite3

from node.core.store.store import fetch_all


def insert(connection: sqlite3.Connection, row: tuple[object, ...]) -> None:
    """Archive a block. row: all columns of the table."""
    connection.execute("INSERT INTO archive VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", row)


def set_state(connection: sqlite3.Connection, sequence: int, state: bytes, time: int) -> None:
    """Store the digest of the public state, and the ledger time, after a block."""
    connection.execute("UPDATE archive SET state = ?, time = ? WHERE sequence = ?", (state, time, sequence))


def empty_sealed(connection: sqlite3.Connection, sequences: list[int]) -> int:
    """Drop the bytes of blocks that a sealed day's file holds, and return how many they are."""
    # Deleted and inserted again: an UPDATE would leave each short row alone on its page.
    query = """DELETE FROM archive WHERE sequence IN (SELECT value FROM json_each(?))
        RETURNING sequence, x'', digest, sp, seq, first, entries, fault, state, time"""
    rows = fetch_all(connection, query, json.dumps(sequences))
    for row in sorted(rows):
        insert(connection, row)
    return len(rows)


def count_entries(connection: sqlite3.Connection) -> int:
    """Return the number of ledger entries in the store."""
    query = "SELECT first + entries FROM archive ORDER BY sequence DESC LIMIT 1"
    row = connection.execute(query).fetchone()
    return int(row[0]) if row is not None else 0


def last_sequence(connection: sqlite3.Connection) -> int:
    """Return the sequence of the last archived block; 0 if there is none."""
    return int(connection.execute("SELECT COALESCE(MAX(sequence), 0) FROM archive").fetchone()[0])


def block_holding(connection: sqlite3.Connection, position: int) -> list[tuple[int, bytes]]:
    """Return the first position and the bytes of the last block that begins at or before a position."""
    query = "SELECT first, block FROM archive WHERE first <= ? AND entries > 0 ORDER BY first DESC LIMIT 1"
    return fetch_all(connection, query, position)


def counted_block(connection: sqlite3.Connection, sp: str, seq: int) -> tuple[int, bytes] | None:
    """Return sequence and digest of an SP's valid block number `seq`; None if there is none."""
    query = "SELECT sequence, digest FROM archive WHERE sp = ? AND seq = ? AND fault IS NULL"
    return next(iter(fetch_all(connection, query, sp, seq)), None)


def read_last_sequence(connection: sqlite3.Connection) -> int:
    """Return the sequence of the last archived block, which may be the one being applied."""
    return int(connection.execute("SELECT IFNULL(MAX(sequence), 0) FROM archive").fetchone()[0])


def read_applied_time(connection: sqlite3.Connection) -> int:
    """Return the ledger time before the block that is being applied, in microseconds since 1970."""
    row = connection.execute("SELECT time FROM archive ORDER BY sequence DESC LIMIT 1 OFFSET 1").fetchone()
    return int(row[0]) if row else 0


def count_entries_until(connection: sqlite3.Connection, position: int, time: int) -> int:
    """Count the entries before a position whose ledger time is no later than `time`."""
    query = """SELECT MIN(first + entries, ?1) FROM archive WHERE first < ?1 AND +time <= ?2 AND entries > 0
        ORDER BY first DESC LIMIT 1"""
    return next((count for (count,) in fetch_all(connection, query, position, time)), 0)


def read_time_at(connection: sqlite3.Connection, position: int) -> int:
    """Return the ledger time of the entry at a position; 0 if there is none."""
    query = "SELECT time FROM archive WHERE first <= ? AND entries > 0 ORDER BY first DESC LIMIT 1"
    return next((time for (time,) in fetch_all(connection, query, position)), 0)
