"""Copy the rows that the ledger does not reproduce from an active host's store to its standby's.

Those are arrivals, messages that were answered or held without the ledger, and the state of deliveries.
Triggers note the keys of changed rows, so the tables' owners need not know of the standby. Row numbers differ
between the two stores: a copy names its arrival by client and origin.
"""

import json
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import takewhile
from typing import Any, Final, NamedTuple

from node.core.store.compression import compress, expand_row
from node.core.store.delivery_table import HELD_BACK
from node.core.store.lifetimes import list_tables
from node.core.store.statements import declare
from node.core.store.store import fetch_all


class RowChange(NamedTuple):
    """A row as it is now, by column. client: whose it is. values: None if the row is deleted."""

    kind: str
    client: str
    key: dict[str, Any]
    values: dict[str, Any] | None


class _Rule(NamedTuple):
    """One kind of change. columns: those copied, or all. copied_if: SQL that a row must meet."""

    table: str
    key: tuple[str, ...]
    events: tuple[str, ...]
    columns: str = "*"
    copied_if: str = "1"


_WRITES: Final = ("INSERT", "UPDATE")
_LOCAL: Final = "kind <> 'copy' AND outcome = ''"  # an answer that the node gave without the ledger
_UNMADE: Final = f"({_LOCAL} OR status GLOB '* instruction' OR instr(id, '~'))"
"""SQL condition: the standby may not make this delivery itself. An instruction may have been held."""
_RULES: Final = {  # in the order in which they are applied
    "arrival": _Rule(
        "raw",
        ("client", "origin"),
        ("INSERT", "UPDATE OF state WHEN NEW.state = 'stored'"),
        "received, digest, bytes, state, sealed_key",
        "sealed_key IS NULL",
    ),
    "submission": _Rule(
        "submission",
        ("client", "source"),
        tuple(f"{event} WHEN NEW.fate NOT IN ('under way', 'ordered')" for event in _WRITES),
        copied_if="fate NOT IN ('under way', 'ordered')",  # the block that carries it names its sender
    ),
    "part": _Rule("part", ("client", "mapping", "key", "number"), (*_WRITES, "DELETE")),
    "waiting": _Rule("waiting_message", ("client", "source"), (*_WRITES, "DELETE")),
    "refused": _Rule("refused", ("client", "id"), _WRITES),
    "swift": _Rule("swift_message", ("client", "reference"), (*_WRITES, "DELETE")),
    "attempt": _Rule("delivery_attempt", ("client", "id"), ("INSERT WHEN NEW.state <> 'sending'",)),
    "lapse": _Rule("lapsed_approval", ("institution", "proposal"), ("INSERT",)),
    "state": _Rule("raw", ("client", "origin"), ("UPDATE OF state",), "state"),
    "sent": _Rule("delivery", ("client", "id"), ("UPDATE OF delivered",), "delivered", f"NOT {HELD_BACK}"),
    "delivery": _Rule(
        "delivery", ("client", "id"), ("INSERT",), copied_if=f"{_UNMADE} AND sealed_key IS NULL"
    ),
}
assert {rule.table for rule in _RULES.values()} == set(list_tables(lambda table: table.is_replicated)), (
    "the rules say how each replicated table is copied"
)
_UNCOPIED: Final = "SELECT value ->> 0, value ->> 1 FROM outbox, json_each(arrivals)"
"""Client and origin of the arrivals that the other host lacks, or still has as unfinished."""
_OPEN: Final = {
    "arrival": "SELECT client, origin FROM raw WHERE state = 'stored'"  # noqa: S608 - a constant
    " UNION ALL SELECT client, origin FROM raw WHERE id IN (SELECT raw FROM waiting_message)"
    f" UNION ALL SELECT client, origin FROM raw WHERE state = 'held' UNION ALL {_UNCOPIED}",
    "submission": "SELECT client, source FROM submission WHERE raw IN (SELECT raw FROM part)"
    " UNION ALL SELECT client, source FROM waiting_message",
    "waiting": "SELECT client, source FROM waiting_message",
    "part": "SELECT client, mapping, key, number FROM part",
    "attempt": "SELECT client, id FROM delivery_attempt",
    "delivery": "SELECT client, id FROM delivery WHERE delivered IS NULL ORDER BY client, number",
}
_OF_CLIENTS: Final = "+client IN (SELECT value FROM json_each(?1))"
_NOTE: Final = "note_change"
_SUSPEND: Final = "suspend_notes"


class ChangeRecorder:
    """Notes which replicated rows change on a connection. Writer thread only."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._keys: dict[str, dict[tuple[Any, ...], None]] = {kind: {} for kind in _RULES}
        self._is_suspended = False
        connection.create_function(_NOTE, -1, self._note)
        connection.create_function(_SUSPEND, 1, self._suspend)
        for name, statement in _triggers():
            connection.execute(f"CREATE TEMP TRIGGER IF NOT EXISTS {name} {statement}")

    def note_open_rows(self, connection: sqlite3.Connection) -> None:
        """Note all unfinished work as changed: see `discard_open_rows`."""
        for kind, query in _OPEN.items():
            statement = declare(query, "raw submission delivery")
            self._keys[kind].update(dict.fromkeys(fetch_all(connection, statement)))

    def take(self, connection: sqlite3.Connection) -> list[RowChange]:
        """Return the changes since the last call. A change that was rolled back gives the row as it was."""
        noted, self._keys = self._keys, {kind: {} for kind in _RULES}
        changes = [_read(connection, kind, key) for kind, keys in noted.items() for key in keys]
        return [change for change in changes if change is not None]

    def _note(self, kind: str, *key: object) -> None:
        if not self._is_suspended:
            self._keys[kind][key] = None

    def _suspend(self, is_suspended: int) -> None:
        self._is_suspended = bool(is_suspended)


@contextmanager
def without_recording(connection: sqlite3.Connection) -> Iterator[None]:
    """Keep the block's changes from the other host, which makes them itself."""
    if not fetch_all(connection, "SELECT 1 FROM sqlite_temp_master WHERE name = 'note_arrival_0'"):
        yield
        return
    connection.execute(f"SELECT {_SUSPEND}(1)")
    try:
        yield
    finally:
        connection.execute(f"SELECT {_SUSPEND}(0)")


def stop_recording(connection: sqlite3.Connection) -> None:
    """Remove the triggers of a `ChangeRecorder`."""
    for name, _ in _triggers():
        connection.execute(f"DROP TRIGGER IF EXISTS temp.{name}")


def _triggers() -> Iterator[tuple[str, str]]:
    for kind, rule in _RULES.items():
        for number, event in enumerate(rule.events):
            action, _, condition = event.partition(" WHEN ")
            key = ", ".join(f"{'OLD' if action == 'DELETE' else 'NEW'}.{column}" for column in rule.key)
            body = f"BEGIN SELECT {_NOTE}('{kind}', {key}); END"
            yield f"note_{kind}_{number}", f"AFTER {action} ON main.{rule.table} WHEN {condition or 1} {body}"


def _read(connection: sqlite3.Connection, kind: str, found: tuple[Any, ...]) -> RowChange | None:
    rule = _RULES[kind]
    key = dict(zip(rule.key, found, strict=True))
    query = f"SELECT {rule.columns} FROM main.{rule.table} WHERE {_equal(key)} AND {rule.copied_if}"  # noqa: S608 - constants
    cursor = connection.execute(declare(query, rule.table), found)
    rows = cursor.fetchall()
    if not rows:
        return RowChange(kind, found[0], key, None) if "DELETE" in rule.events else None
    values = {column[0]: value for column, value in zip(cursor.description, rows[0], strict=True)}
    if "raw" in values:
        statement = declare("SELECT origin FROM raw WHERE id = ?", "raw", arrival=1)
        [(values["raw"],)] = fetch_all(connection, statement, values["raw"])
    if kind == "delivery":
        values["after"] = _waiting_before(connection, found[0], values.pop("number"))
    return RowChange(kind, found[0], key, expand_row(rule.table, values))


def _waiting_before(connection: sqlite3.Connection, client: str, number: int) -> str | None:
    query = """SELECT id FROM delivery WHERE client = ? AND delivered IS NULL AND number < ?
        ORDER BY number DESC LIMIT 1"""
    return next((name for (name,) in fetch_all(connection, declare(query, "delivery"), client, number)), None)


def _equal(columns: dict[str, Any], joint: str = " AND ") -> str:
    return joint.join(f"{column} = ?" for column in columns)


def find_first_time(connection: sqlite3.Connection, change: RowChange) -> int | None:
    """Return the time of the day to which a change's contents belong; None if it has no message's contents.

    A message, and every answer that the node has given without the ledger, belongs to the day of its arrival.
    """
    match change.kind, change.values:
        case "arrival", {"received": received}:
            return int(received)
        case "submission" | "part" | "waiting", {"raw": origin}:
            query = "SELECT received FROM main.raw WHERE client = ? AND origin = ?"
            rows = fetch_all(connection, declare(query, "raw"), change.client, origin)
            return int(rows[0][0]) if rows else None
        case "delivery", {"kind": kind, "outcome": outcome, "queued": queued} if kind == "copy" or outcome:
            return int(queued)
        case "delivery" | "refused", {"source": source}:
            query = """SELECT received FROM main.submission JOIN main.raw ON raw.id = submission.raw
                WHERE source = ? AND submission.client = ? AND fate IN ('answered', 'recorded')"""
            rows = fetch_all(connection, declare(query, "submission raw"), source, change.client)
            values = change.values or {}
            return int(rows[0][0] if rows else values.get("queued") or values["at"])
    return None


def apply_change(connection: sqlite3.Connection, change: RowChange) -> None:
    """Make a change of the active host in the standby's store."""
    table, key = _RULES[change.kind].table, change.key
    if change.values is None:
        connection.execute(declare(f"DELETE FROM {table} WHERE {_equal(key)}", table), tuple(key.values()))  # noqa: S608 - column names
        return
    values = dict(change.values)
    after = values.pop("after", None)
    if change.kind == "delivery":
        values["bytes"] = compress(values["bytes"])
    if "raw" in values:
        query = "SELECT id FROM raw WHERE client = ? AND origin = ?"
        statement = declare(query, "raw", text=2)
        if not (arrivals := fetch_all(connection, statement, change.client, values["raw"])):
            return  # its day is destroyed
        values["raw"] = arrivals[0][0]
    query = f"UPDATE {table} SET {_equal(values, ', ')} WHERE {_equal(key)}"  # noqa: S608 - column names
    statement = declare(query, table, text=len(values) + 2)
    is_known = connection.execute(statement, (*values.values(), *key.values())).rowcount
    if is_known or change.kind in ("state", "sent"):
        return
    row = {**key, **values}
    query = f"INSERT INTO {table} ({', '.join(row)}) VALUES ({', '.join('?' * len(row))})"  # noqa: S608 - column names
    connection.execute(declare(query, table, text=_number_keys(row)), tuple(row.values()))
    if change.kind == "delivery" and values["delivered"] is None:
        _move_up(connection, change.client, after)


def is_about_replayed_delivery(connection: sqlite3.Connection, change: RowChange) -> bool:
    """Return whether a change concerns the sending of a message that a replay makes from the ledger."""
    if change.kind == "delivery":
        return change.values is not None and (
            change.values["kind"] == "copy" or change.values["outcome"] != ""
        )
    if change.kind not in ("sent", "attempt"):
        return False
    statement = declare(f"SELECT 1 FROM delivery WHERE id = ? AND {_LOCAL}", "delivery", text=1)  # noqa: S608 - a constant
    return not fetch_all(connection, statement, change.key["id"])


def _number_keys(row: dict[str, Any]) -> tuple[int, ...]:
    """Return the numbers of the columns that may tie a new row to an archived trade."""
    return tuple(number for number, name in enumerate(row, 1) if name in ("origin", "id", "source"))


def _move_up(connection: sqlite3.Connection, client: str, after: str | None) -> None:
    """Move a client's last waiting delivery up to its place in the active host's queue.

    An API client acknowledges all answers up to one id, so both hosts need the same order.
    """
    query = """SELECT number FROM delivery WHERE client = ? AND delivered IS NULL
        AND number > IFNULL((SELECT number FROM delivery WHERE id = ?), 0) ORDER BY number"""
    statement = declare(query, "delivery", text=2)
    numbers = [number for (number,) in fetch_all(connection, statement, client, after)]
    if len(numbers) > 1:
        moves = [(0, numbers[-1]), *zip(numbers[:0:-1], numbers[-2::-1], strict=True), (numbers[0], 0)]
        statement = declare("UPDATE delivery SET number = ? WHERE number = ?", "delivery", delivery=(1, 2))
        connection.executemany(statement, moves)


def discard_open_rows(connection: sqlite3.Connection, institution: str, clients: list[str]) -> None:
    """Close an institution's unfinished work, before the active host's is copied in its place.

    A host that was active before may hold messages that it never acknowledged, and must not publish later.
    """
    _undo_uncopied(connection, institution)
    query = """DELETE FROM outbox WHERE sender = ?
        AND kind IN ('submission', 'custodian', 'word', 'deed', 'doubt', 'record')"""
    connection.execute(query, (institution,))
    for statement in (
        "DELETE FROM part WHERE {}",
        "DELETE FROM waiting_message WHERE {}",
        "DELETE FROM submission WHERE fate = 'under way' AND {} AND source NOT IN (SELECT source FROM said)",
        # Without its origin, the arrival is taken anew if the client repeats it.
        "UPDATE raw SET state = 'answered', origin = 'discarded:' || id || ':' || origin"
        " WHERE state = 'stored' AND {} AND NOT EXISTS (SELECT 1 FROM submission WHERE raw = raw.id)",
        "UPDATE raw SET state = 'answered' WHERE state = 'stored' AND {}",
        "UPDATE raw SET state = 'answered' WHERE state = 'held' AND {}",
        f"UPDATE delivery SET delivered = queued + 1 WHERE delivered IS NULL AND {{}} AND {_LOCAL}",  # noqa: S608 - a constant
    ):
        connection.execute(
            declare(statement.format(_OF_CLIENTS), "submission said raw delivery"), (json.dumps(clients),)
        )


def _undo_uncopied(connection: sqlite3.Connection, institution: str) -> None:
    """Count the arrivals as unread whose processing has reached neither the ledger nor the other host."""
    query = f"""UPDATE raw SET state = 'stored' WHERE (client, origin) IN ({_UNCOPIED} WHERE sender = ?)
        AND sealed_key IS NULL AND NOT EXISTS (
            SELECT 1 FROM submission AS own CROSS JOIN submission AS whole
            ON whole.source = IFNULL(own.echo ->> '$."@whole"', own.source)
            WHERE own.raw = raw.id AND whole.fate = 'ordered')
        RETURNING id"""  # noqa: S608 - a constant
    undone = fetch_all(connection, declare(query, "raw submission"), institution)
    connection.executemany(declare("DELETE FROM submission WHERE raw = ?", "submission"), undone)


def queue_replayed(connection: sqlite3.Connection, after: int, clients: list[str] | None) -> None:
    """Queue the deliveries after a number that a replay has marked as done. clients: None for all."""
    query = f"""UPDATE delivery SET delivered = NULL WHERE ({_OF_CLIENTS} OR ?1 = 'null') AND number > ?2
        AND delivered = queued AND NOT ({_LOCAL})"""  # noqa: S608 - constants
    connection.execute(declare(query, "delivery"), (json.dumps(clients), after))


def list_last_arrivals(connection: sqlite3.Connection, sp: str, before: int, seconds: int) -> list[Any]:
    """Return client and digest of what a member accepted in the `seconds` before a block, and after it.

    before: the number that follows that block's.
    """
    query = "SELECT time FROM archive WHERE sp = ? AND seq < ? AND fault IS NULL ORDER BY seq DESC LIMIT 1"
    since = next((time for (time,) in fetch_all(connection, query, sp, before)), 0) - seconds * 1_000_000
    query = "SELECT received, state, client, digest FROM raw ORDER BY id DESC"
    with closing(connection.execute(declare(query, "raw"))) as rows:
        return [row[2:] for row in takewhile(lambda row: row[0] >= since, rows) if row[1] != "answered"]
