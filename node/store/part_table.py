"""Writes and queries the table `part`: parts of a split message, held until all have arrived."""

import hashlib
import json
import sqlite3
from collections.abc import Collection
from dataclasses import dataclass

from node.store.store import each

PARTS_MAX = 1_000

Group = tuple[str, str, str]
"""What all parts of a message have alike: the client, the mapping that reads them, and their common name."""


@dataclass(frozen=True, slots=True)
class PartPlace:
    """Where a part belongs.

    key: what all parts of a message share. number: 0 for the head. total: of the parts beside the head.
    """

    client: str
    mapping: str
    key: str
    number: int
    total: int

    @property
    def group(self) -> Group:
        """What it has in common with the others."""
        return self.client, self.mapping, self.key


@dataclass(frozen=True, slots=True)
class HeldPart:
    """A part in the store: message `item` of raw message `raw`, whose digest is this.

    reference: what it calls itself; empty where it does not.
    """

    number: int
    total: int
    raw: int
    item: int
    reference: str
    digest: str


def hold(connection: sqlite3.Connection, place: PartPlace, raw: int, item: int, reference: str) -> None:
    """Keep a part. One that is sent again takes its place."""
    connection.execute(
        "INSERT OR REPLACE INTO part VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
        (*place.group, place.number, place.total, raw, item, reference, awaits_head(connection, place.group)),
    )


def refuse_head(connection: sqlite3.Connection, group: Group) -> None:
    """The message about the block was wrong: the others wait for a right one, and are no trade without it."""
    connection.execute("UPDATE part SET awaits_head = 1 WHERE client = ? AND mapping = ? AND key = ?", group)


def awaits_head(connection: sqlite3.Connection, group: Group) -> bool:
    """Whether the message about the block has come and was refused."""
    query = "SELECT MAX(awaits_head) FROM part WHERE client = ? AND mapping = ? AND key = ?"
    return bool(connection.execute(query, group).fetchone()[0])


def held_of(connection: sqlite3.Connection, group: Group, number: int | None = None) -> list[HeldPart]:
    """The parts of a message that are held, the head first; with a number, that one alone."""
    query = (
        "SELECT number, total, raw, item, reference, digest FROM part JOIN raw ON raw.id = part.raw"
        " WHERE part.client = ? AND mapping = ? AND key = ? AND number BETWEEN ? AND ? ORDER BY number"
    )
    span = (0, PARTS_MAX) if number is None else (number, number)
    return [HeldPart(*row) for row in each(connection, query, *group, *span)]


def held_at(connection: sqlite3.Connection, raw: int, item: int) -> tuple[Group, int] | None:
    """Where message `item` of a raw message is held, and under which number; None where it is not."""
    query = "SELECT client, mapping, key, number FROM part WHERE raw = ? AND item = ?"
    row = connection.execute(query, (raw, item)).fetchone()
    return None if row is None else ((row[0], row[1], row[2]), row[3])


def is_whole(connection: sqlite3.Connection, group: Group) -> bool:
    """Whether all parts of a message have come; the head alone does not say how many there are."""
    query = "SELECT COUNT(*), MAX(total) FROM part WHERE client = ? AND mapping = ? AND key = ?"
    count, total = connection.execute(query, group).fetchone()
    return bool(total) and count > total


def groups_with(connection: sqlite3.Connection, client: str, name: str) -> list[Group]:
    """The messages of a client of which a part, or all of them together, go by a name."""
    query = "SELECT DISTINCT client, mapping, key FROM part WHERE client = ? AND ? IN (reference, key)"
    return [(row[0], row[1], row[2]) for row in each(connection, query, client, name)]


def waiting_since(connection: sqlite3.Connection) -> list[tuple[Group, int]]:
    """All messages of which parts are held, and when the last of these came, in microseconds since 1970."""
    query = (
        "SELECT part.client, mapping, key, MAX(received) FROM part JOIN raw ON raw.id = part.raw"
        " GROUP BY part.client, mapping, key"
    )
    return [((row[0], row[1], row[2]), row[3]) for row in each(connection, query)]


def drop(connection: sqlite3.Connection, group: Group, numbers: Collection[int]) -> None:
    """Hold these parts of a message no longer."""
    connection.execute(
        "DELETE FROM part WHERE client = ? AND mapping = ? AND key = ?"
        " AND number IN (SELECT value FROM json_each(?))",
        (*group, json.dumps(list(numbers))),
    )


def drop_arrival(connection: sqlite3.Connection, raw: int, items: Collection[int]) -> None:
    """Hold these messages of an arrival no longer."""
    query = "DELETE FROM part WHERE raw = ? AND item IN (SELECT value FROM json_each(?))"
    connection.execute(query, (raw, json.dumps(list(items))))


def is_held(connection: sqlite3.Connection, raw: int) -> bool:
    """Whether a part of this raw message is held."""
    return connection.execute("SELECT 1 FROM part WHERE raw = ? LIMIT 1", (raw,)).fetchone() is not None


def drop_ordered(connection: sqlite3.Connection, raw: int, source: str) -> None:
    """Drop a part that a restored store still holds, although its whole message is on the ledger."""
    held = each(
        connection, "SELECT part.rowid, item, digest FROM part JOIN raw ON raw.id = raw WHERE raw = ?", raw
    )
    for number, item, digest in held:
        if source in (digest, hashlib.sha256(f"{digest}/{item}".encode()).hexdigest()):
            connection.execute("DELETE FROM part WHERE rowid = ?", (number,))


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's parts to another client name."""
    connection.execute("UPDATE part SET client = ? WHERE client = ?", (new, old))
