"""What has arrived and is still to be read, as the store has it."""

import json
import sqlite3
from contextlib import closing
from dataclasses import dataclass

from node.store.store import each

BATCH_MAX = 64
BATCH_BYTES_MAX = 250_000


@dataclass(frozen=True, slots=True)
class StoredArrival:
    """A stored arrival."""

    id: int
    client: str
    digest: str
    raw: bytes


def next_messages(connection: sqlite3.Connection, clients: list[str]) -> list[StoredArrival]:
    """The next messages, no more than fit well into memory together."""
    query = (
        "SELECT id, client, digest, bytes FROM raw WHERE state = 'stored'"
        " AND +client IN (SELECT value FROM json_each(?)) ORDER BY id LIMIT ?"
    )
    found, size = list[StoredArrival](), 0
    with closing(connection.execute(query, (json.dumps(clients), BATCH_MAX))) as rows:
        for row in rows:
            size += len(row[3])
            if found and size > BATCH_BYTES_MAX:
                break
            found.append(StoredArrival(*row))
    return found


def last_raw(connection: sqlite3.Connection) -> int:
    """The number of the last arrival."""
    return int(connection.execute("SELECT COALESCE(MAX(id), 0) FROM raw").fetchone()[0])


def is_unread(connection: sqlite3.Connection, client: str, last: int) -> bool:
    """Whether a client's arrivals up to a number are not all read yet."""
    query = "SELECT 1 FROM raw WHERE state = 'stored' AND +client = ? AND id <= ? LIMIT 1"
    return bool(each(connection, query, client, last))


def unserved(connection: sqlite3.Connection, clients: list[str]) -> list[tuple[str, int]]:
    """How many arrivals wait of each client that is not among these."""
    return each(
        connection,
        "SELECT client, COUNT(*) FROM raw WHERE state = 'stored'"
        " AND +client NOT IN (SELECT value FROM json_each(?)) GROUP BY +client",
        json.dumps(clients),
    )
