"""Writes and queries the table `part`: parts of a multi-part message, held until all have arrived."""

import hashlib
import json
import sqlite3
from collections.abc import Collection
from dataclasses import dataclass

from node.core.store.statements import declare
from node.core.store.store import fetch_all

PARTS_MAX = 1_000
_HELD = """SELECT mapping, key, number, total, raw, item, reference, digest
    FROM part JOIN raw ON raw.id = part.raw WHERE part.client = ?"""
RESENT = "resent\n"  # begins the key under which resent parts are held

PartGroup = tuple[str, str, str]
"""The key shared by all parts of a message: client, mapping and common name."""


@dataclass(frozen=True, slots=True)
class PartPosition:
    """The position of one part within a client's multi-part message.

    key: shared by all its parts. number: 0 for the head. total: the number of parts, without the head.
    """

    client: str
    mapping: str
    key: str
    number: int
    total: int

    @property
    def group(self) -> PartGroup:
        """The client, mapping and key that all parts of the message share."""
        return self.client, self.mapping, self.key


@dataclass(frozen=True, slots=True)
class HeldPart:
    """A stored part of an incomplete multi-part message: message `item` of arrival `raw`.

    reference: the part's own reference, or empty. digest: of the arrival.
    """

    number: int
    total: int
    raw: int
    item: int
    reference: str
    digest: str


def hold(connection: sqlite3.Connection, place: PartPosition, raw: int, item: int, reference: str) -> None:
    """Store a part of a multi-part message, replacing an earlier one with the same number."""
    connection.execute(
        "INSERT OR REPLACE INTO part VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
        (*place.group, place.number, place.total, raw, item, reference, awaits_head(connection, place.group)),
    )


def reject_head(connection: sqlite3.Connection, group: PartGroup) -> None:
    """Record that a message's block-level part was rejected, so its other parts wait for a valid one."""
    connection.execute("UPDATE part SET awaits_head = 1 WHERE client = ? AND mapping = ? AND key = ?", group)


def awaits_head(connection: sqlite3.Connection, group: PartGroup) -> bool:
    """Return whether a multi-part message's block-level part was rejected and must be sent again."""
    query = "SELECT MAX(awaits_head) FROM part WHERE client = ? AND mapping = ? AND key = ?"
    return bool(connection.execute(query, group).fetchone()[0])


def list_held(connection: sqlite3.Connection, group: PartGroup, number: int | None = None) -> list[HeldPart]:
    """Return the stored parts of a message, head first; only part `number` if that is given."""
    query = f"{_HELD} AND mapping = ? AND key = ? AND number BETWEEN ? AND ? ORDER BY number"
    span = (0, PARTS_MAX) if number is None else (number, number)
    return [HeldPart(*row[2:]) for row in fetch_all(connection, declare(query, "raw"), *group, *span)]


def find_first(connection: sqlite3.Connection, group: PartGroup) -> HeldPart | None:
    """Return the stored part of a message that has the lowest number."""
    query = f"{_HELD} AND mapping = ? AND key = ? ORDER BY number LIMIT 1"
    return next((HeldPart(*row[2:]) for row in fetch_all(connection, declare(query, "raw"), *group)), None)


def list_namesakes(connection: sqlite3.Connection, client: str, name: str) -> list[tuple[str, str, HeldPart]]:
    """List name, mapping and a part of each incomplete message with a reference or key, dated or not."""
    query = f"""{_HELD} AND (?2 IN (reference, key) OR instr(reference, ?3) = 1 OR instr(key, ?3) = 1)
        GROUP BY mapping, key"""
    rows = fetch_all(connection, declare(query, "raw"), client, name, f"{name}(2")
    parts = ((mapping, key, HeldPart(*values)) for mapping, key, *values in rows)
    return [
        (key if key.partition("(2")[0] == name else one.reference, mapping, one)
        for mapping, key, one in parts
    ]


def find_held(connection: sqlite3.Connection, raw: int, item: int) -> tuple[PartGroup, int] | None:
    """Return group and part number of message `item` of arrival `raw`; None if it is not held."""
    query = "SELECT client, mapping, key, number FROM part WHERE raw = ? AND item = ?"
    row = connection.execute(query, (raw, item)).fetchone()
    return None if row is None else ((row[0], row[1], row[2]), row[3])


def is_complete(connection: sqlite3.Connection, group: PartGroup) -> bool:
    """Return whether all parts of a message have arrived. The head alone does not give the total."""
    query = "SELECT COUNT(*), MAX(total) FROM part WHERE client = ? AND mapping = ? AND key = ?"
    count, total = connection.execute(query, group).fetchone()
    return bool(total) and count > total


def find_groups(connection: sqlite3.Connection, client: str, name: str) -> list[PartGroup]:
    """Return a client's incomplete messages whose common key, or a part's reference, is `name`."""
    query = "SELECT DISTINCT client, mapping, key FROM part WHERE client = ? AND ? IN (reference, key)"
    return [(row[0], row[1], row[2]) for row in fetch_all(connection, query, client, name)]


def list_incomplete(connection: sqlite3.Connection) -> list[tuple[PartGroup, int]]:
    """Return each incomplete message with its latest part's arrival time, in microseconds since 1970."""
    query = (
        "SELECT part.client, mapping, key, MAX(received) FROM part JOIN raw ON raw.id = part.raw"
        " GROUP BY part.client, mapping, key"
    )
    return [((row[0], row[1], row[2]), row[3]) for row in fetch_all(connection, declare(query, "raw"))]


def drop(connection: sqlite3.Connection, group: PartGroup, numbers: Collection[int]) -> None:
    """Delete the stored parts of a message that have these numbers."""
    connection.execute(
        "DELETE FROM part WHERE client = ? AND mapping = ? AND key = ?"
        " AND number IN (SELECT value FROM json_each(?))",
        (*group, json.dumps(list(numbers))),
    )


def drop_arrival(connection: sqlite3.Connection, raw: int, items: Collection[int]) -> None:
    """Delete the stored parts that are these messages of arrival `raw`."""
    query = "DELETE FROM part WHERE raw = ? AND item IN (SELECT value FROM json_each(?))"
    connection.execute(query, (raw, json.dumps(list(items))))


def delete_of_day(connection: sqlite3.Connection) -> None:
    """Delete the parts of the arrivals in the temporary table `day_raw`. Later ones then wait for a head."""
    query = "DELETE FROM part WHERE raw IN (SELECT raw FROM day_raw) RETURNING client, mapping, key, number"
    for client, mapping, key, number in fetch_all(connection, query):
        if number == 0:
            reject_head(connection, (client, mapping, key))


def dump_arrival(connection: sqlite3.Connection, raw: int) -> list[tuple[str | int, ...]]:
    """List the held parts of an arrival: the fields of each one's position, its item and its reference."""
    query = "SELECT client, mapping, key, number, total, item, reference FROM part WHERE raw = ?"
    return fetch_all(connection, query, raw)


def is_held(connection: sqlite3.Connection, raw: int) -> bool:
    """Return whether any message of arrival `raw` is held as part of an incomplete message."""
    return connection.execute("SELECT 1 FROM part WHERE raw = ? LIMIT 1", (raw,)).fetchone() is not None


def drop_ordered(connection: sqlite3.Connection, raw: int, source: str) -> None:
    """Drop a part that a restored store still holds, although its whole message is on the ledger."""
    held = fetch_all(
        connection,
        declare(
            "SELECT part.rowid, item, digest FROM part JOIN raw ON raw.id = raw WHERE raw = ?",
            "raw",
            arrival=1,
        ),
        raw,
    )
    for number, item, digest in held:
        if source in (digest, hashlib.sha256(f"{digest}/{item}".encode()).hexdigest()):
            connection.execute("DELETE FROM part WHERE rowid = ?", (number,))


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's parts to another client name."""
    connection.execute("UPDATE part SET client = ? WHERE client = ?", (new, old))
