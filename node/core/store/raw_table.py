"""Writes and queries the table `raw`: the bytes that clients sent, each an arrival with a number."""

import hashlib
import json
import re
import sqlite3
from collections.abc import Collection, Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass
from typing import Any, Literal

from node.core.store import bundle_counts, bundle_files
from node.core.store.archived_days import ArchivedDayReader
from node.core.store.bundle_names import NUMBER_MAX, Series
from node.core.store.destroyed_rows import destroy_rows
from node.core.store.history import has_archived_submission, iter_range
from node.core.store.statements import declare
from node.core.store.store import OneStatement, fetch_all, save_setting

BATCH_MAX = 64
BATCH_BYTES_MAX = 250_000
LOOKED_THROUGH_MAX = 1_000  # recent arrivals searched for the name of a resent file
# An arrival whose bytes are lost is stored empty, so that its messages stay grouped.
NOTHING = hashlib.sha256(b"").hexdigest()
NOTHING_HELD = "id NOT IN (SELECT raw FROM part) AND id NOT IN (SELECT raw FROM waiting_message)"
ANY_ARRIVAL = 2**63 - 1
_IN_SPAN = "client IN (SELECT value FROM json_each(?)) AND received >= ? AND received < ?"


@dataclass(frozen=True, slots=True)
class StoredArrival:
    """A file or message as a client sent it, with its number in the store and its digest."""

    id: int
    client: str
    digest: str
    raw: bytes


def receive_job(client: str, origin: str, received: int, digest: str, content: bytes) -> OneStatement:
    """Return the job that stores an arrival to be read. The same origin is not stored twice."""
    # Fill in lost bytes; their messages that are already on the ledger are not submitted again.
    query = """INSERT INTO raw (client, origin, received, digest, bytes, state)
        VALUES (?, ?, ?, ?, ?, 'stored') ON CONFLICT (client, origin) DO UPDATE
        SET digest = excluded.digest, bytes = excluded.bytes, state = 'stored'
        WHERE raw.state = 'ordered' AND raw.digest = ? AND excluded.digest <> ?"""
    statement = declare(query, "raw", text=2)
    return OneStatement(statement, (client, origin, received, digest, content, NOTHING, NOTHING))


def insert(
    connection: sqlite3.Connection,
    client: str,
    origin: str,
    received: int,
    digest: str,
    content: bytes,
    *,
    state: str,
) -> int | None:
    """Store an arrival and return its number; None if its origin is stored already."""
    query = """INSERT INTO raw (client, origin, received, digest, bytes, state) VALUES (?, ?, ?, ?, ?, ?)
        ON CONFLICT (client, origin) DO NOTHING"""
    statement = declare(query, "raw", text=2)
    cursor = connection.execute(statement, (client, origin, received, digest, content, state))
    return cursor.lastrowid if cursor.rowcount else None


def set_state(connection: sqlite3.Connection, raw: int, state: str) -> None:
    """Set the state of an arrival."""
    connection.execute(declare("UPDATE raw SET state = ? WHERE id = ?", "raw", arrival=2), (state, raw))


def release_held(connection: sqlite3.Connection, state: str, raw: int | None = None) -> None:
    """Set the state of held arrivals, or of one, if nothing in them is held any more."""
    query = f"UPDATE raw SET state = ? WHERE state = 'held' AND {NOTHING_HELD}"  # noqa: S608 - a constant
    if raw is None:
        connection.execute(declare(query, "raw"), (state,))
    else:
        connection.execute(declare(f"{query} AND id = ?", "raw", arrival=2), (state, raw))


def read_again(connection: sqlite3.Connection, raw: int) -> None:
    """Queue an arrival to be read again, with its bytes from a sealed day's file if need be."""
    for (key,) in fetch_all(
        connection,
        declare("SELECT sealed_key FROM raw WHERE id = ? AND sealed_key IS NOT NULL", "raw", arrival=1),
        raw,
    ):
        with closing(ArchivedDayReader(connection)) as days:
            row = (days.content("raw", raw, key), raw)
        query = "UPDATE raw SET bytes = ?, sealed_key = NULL WHERE id = ?"
        connection.execute(declare(query, "raw", arrival=2), row)
    set_state(connection, raw, "stored")


def read_lost_again(connection: sqlite3.Connection) -> None:
    """Queue the arrivals of the messages listed in the temporary table `lost` to be read again."""
    query = """UPDATE raw SET state = 'stored' WHERE state = 'ordered' AND sealed_key IS NULL AND id IN (
        SELECT raw FROM submission WHERE (source, client) IN (SELECT source, client FROM lost))"""
    connection.execute(declare(query, "raw submission"))


def empty_sealed(connection: sqlite3.Connection, rows: Iterable[tuple[bytes | None, int]]) -> int:
    """Drop bytes that a sealed day's file holds. rows: the key and number of each arrival."""
    query = "UPDATE raw SET bytes = x'', sealed_key = ? WHERE id = ?"
    return connection.executemany(declare(query, "raw", arrival=2), rows).rowcount


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's arrivals, and its rows in archived trades, to another client name."""
    connection.execute(declare("UPDATE raw SET client = ? WHERE client = ?", "raw"), (new, old))
    save_setting(connection, bundle_files.RENAMED, bundle_files.list_renames(connection, old, new))
    bundle_counts.rename_client(connection, old, new)


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the arrivals listed in the temporary table `gone_raw`, which have lost a message.

    One that other messages still use loses only its bytes, unless it may have to be read again.
    """
    is_done = f"""id IN (SELECT raw FROM gone_raw) AND {NOTHING_HELD}
        AND id NOT IN (SELECT raw FROM submission WHERE fate = 'under way')"""  # noqa: S608 - a constant
    query = f"""UPDATE raw SET bytes = x'', digest = ?, sealed_key = NULL
        WHERE state <> 'stored' AND {is_done}"""  # noqa: S608 - a constant
    connection.execute(declare(query, "raw submission"), (NOTHING,))
    listed = fetch_all(connection, "SELECT DISTINCT raw FROM gone_raw")
    archived = json.dumps([raw for (raw,) in listed if has_archived_submission(connection, raw)])
    connection.execute("DELETE FROM gone_raw WHERE raw IN (SELECT value FROM json_each(?))", (archived,))
    query = f"DELETE FROM raw WHERE {is_done} AND id NOT IN (SELECT raw FROM submission)"  # noqa: S608 - a constant
    destroy_rows(connection, "raw", declare(query, "raw submission"))


def list_day(connection: sqlite3.Connection, clients: Collection[str], span: tuple[int, int]) -> None:
    """List some clients' read arrivals of a span of time in the temporary table `day_raw`.

    See node.pipeline.replica.destroyed_arrivals.
    """
    connection.execute("CREATE TEMP TABLE day_raw (raw INTEGER PRIMARY KEY, client TEXT, digest TEXT)")
    # Without it, the search for resent arrivals grows with the square of the day.
    connection.execute("CREATE INDEX temp.day_raw_digest ON day_raw (client, digest)")
    query = f"INSERT INTO day_raw SELECT id, client, digest FROM raw WHERE state <> 'stored' AND {_IN_SPAN}"  # noqa: S608 - a constant
    connection.execute(declare(query, "raw"), (json.dumps(list(clients)), *span))


def has_unread_in(connection: sqlite3.Connection, clients: Collection[str], span: tuple[int, int]) -> bool:
    """Return whether some clients have an unread arrival from a span of time."""
    query = f"SELECT 1 FROM raw WHERE state = 'stored' AND {_IN_SPAN} LIMIT 1"  # noqa: S608 - a constant
    return bool(fetch_all(connection, declare(query, "raw"), json.dumps(list(clients)), *span))


def filter_unread(
    connection: sqlite3.Connection, clients: Iterable[str], last: int = ANY_ARRIVAL
) -> list[str]:
    """Return those of the clients that have unread arrivals, up to number `last`."""
    query = """SELECT value FROM json_each(?) WHERE EXISTS (
        SELECT 1 FROM raw WHERE state = 'stored' AND client = value AND raw.id <= ?)"""
    return [name for (name,) in fetch_all(connection, declare(query, "raw"), json.dumps(list(clients)), last)]


def list_unread(connection: sqlite3.Connection, client: str, limit: int) -> list[tuple[int, int]]:
    """Return the number and size of a client's first unread arrivals."""
    query = "SELECT id, length(bytes) FROM raw WHERE state = 'stored' AND client = ? ORDER BY id LIMIT ?"
    return fetch_all(connection, declare(query, "raw"), client, limit)


def count_unread(connection: sqlite3.Connection, clients: Iterable[str]) -> tuple[int, int | None]:
    """Count the unread arrivals of some clients, and return when the first of them was received."""
    query = """SELECT total, (SELECT received FROM raw WHERE id = first) FROM (
        SELECT COUNT(*) AS total, MIN(raw.id) AS first
        FROM json_each(?) CROSS JOIN raw ON state = 'stored' AND client = value)"""
    [(count, received)] = fetch_all(connection, declare(query, "raw"), json.dumps(list(clients)))
    return count, received


def is_named_in_unread(connection: sqlite3.Connection, client: str, texts: Collection[str]) -> bool:
    """Return whether an unread arrival of a client contains one of these texts as a whole word."""
    query = """SELECT bytes FROM raw WHERE state = 'stored' AND client = ?
        AND EXISTS (SELECT 1 FROM json_each(?) WHERE instr(bytes, CAST(value AS BLOB)))"""
    word = re.compile(rb"(?<!\w)(?:%b)(?!\w)" % b"|".join(re.escape(one.encode()) for one in texts))
    with closing(connection.execute(declare(query, "raw"), (client, json.dumps(list(texts))))) as rows:
        return any(word.search(raw) for (raw,) in rows)


def load_batch(connection: sqlite3.Connection, raws: list[int]) -> list[StoredArrival]:
    """Return the first of these arrivals, in the given order, limited in count and size."""
    query = "SELECT raw.id, client, digest, bytes FROM json_each(?) CROSS JOIN raw ON raw.id = value"
    return _take_batch(connection.execute(declare(query, "raw"), (json.dumps(raws[:BATCH_MAX]),)))


def _take_batch(cursor: sqlite3.Cursor) -> list[StoredArrival]:
    found, size = list[StoredArrival](), 0
    with closing(cursor) as rows:
        for row in rows:
            size += len(row[3])
            if found and size > BATCH_BYTES_MAX:
                break
            found.append(StoredArrival(*row))
    return found


def list_without_verdict(connection: sqlite3.Connection, since: int) -> list[StoredArrival]:
    """List the arrivals since a time that were read, but of which no message was recorded."""
    query = """SELECT id, client, digest, bytes FROM raw WHERE state = 'answered' AND received >= ?
        AND origin NOT GLOB 'engine:*' AND NOT EXISTS (SELECT 1 FROM submission WHERE raw = raw.id)"""
    return [StoredArrival(*row) for row in fetch_all(connection, declare(query, "raw submission"), since)]


def last_raw(connection: sqlite3.Connection) -> int:
    """Return the number of the latest arrival; 0 if there is none."""
    return int(connection.execute(declare("SELECT COALESCE(MAX(id), 0) FROM raw", "raw")).fetchone()[0])


def is_unread(
    connection: sqlite3.Connection, client: str, last: int = ANY_ARRIVAL, *, more_than: int = 0
) -> bool:
    """Return whether some of a client's arrivals, up to number `last`, are not read yet."""
    query = "SELECT 1 FROM raw WHERE state = 'stored' AND client = ? AND id <= ? LIMIT 1 OFFSET ?"
    return bool(fetch_all(connection, declare(query, "raw"), client, last, more_than))


def count_unserved(connection: sqlite3.Connection, clients: list[str]) -> list[tuple[str, int]]:
    """Return the number of unread arrivals of each client that is not in `clients`."""
    return fetch_all(
        connection,
        declare(
            "SELECT client, COUNT(*) FROM raw WHERE state = 'stored'"
            " AND +client NOT IN (SELECT value FROM json_each(?)) GROUP BY +client",
            "raw",
        ),
        json.dumps(clients),
    )


def find(connection: sqlite3.Connection, client: str, origin: str) -> int | None:
    """Return the number of a client's arrival with an origin."""
    query = "SELECT id FROM raw WHERE client = ? AND origin = ?"
    statement = declare(query, "raw", text=2)
    return next((raw for (raw,) in fetch_all(connection, statement, client, origin)), None)


def read_column(
    connection: sqlite3.Connection, raw: int, column: Literal["bytes", "length(bytes)", "digest", "state"]
) -> Any:
    """Return the state or the bytes of an arrival, their length or their digest."""
    query = f"SELECT {column} FROM raw WHERE id = ?"  # noqa: S608 - a literal
    return connection.execute(declare(query, "raw", arrival=1), (raw,)).fetchone()[0]


def read_receipt(connection: sqlite3.Connection, raw: int) -> Any:
    """Return an arrival's client, origin, time and bytes."""
    query = "SELECT client, origin, received, bytes FROM raw WHERE id = ?"
    return fetch_all(connection, declare(query, "raw", arrival=1), raw)[0]


def read_origin(connection: sqlite3.Connection, raw: int) -> str:
    """Return the name under which an arrival's link has stored it."""
    [(origin,)] = fetch_all(connection, declare("SELECT origin FROM raw WHERE id = ?", "raw", arrival=1), raw)
    return str(origin)


def read_sender(connection: sqlite3.Connection, raw: int) -> tuple[str, int]:
    """Return an arrival's client and time."""
    query = "SELECT client, received FROM raw WHERE id = ?"
    [(client, received)] = fetch_all(connection, declare(query, "raw", arrival=1), raw)
    return client, received


def restore_bytes(connection: sqlite3.Connection, raw: int, digest: str, content: bytes) -> None:
    """Fill in the lost bytes of an arrival."""
    query = "UPDATE raw SET digest = ?, bytes = ? WHERE id = ?"
    connection.execute(declare(query, "raw", arrival=3), (digest, content, raw))


def read_contents(connection: sqlite3.Connection, source: str, client: str) -> list[tuple[str, bytes]]:
    """Return digest and bytes of the arrival that held a client's message, if the bytes are still there."""
    query = """SELECT digest, bytes FROM submission JOIN raw ON raw.id = submission.raw
        WHERE source = ? AND submission.client = ? AND length(bytes) > 0"""
    return fetch_all(connection, declare(query, "submission raw", text=1), source, client)


def was_received_before(connection: sqlite3.Connection, source: str, client: str, time: int) -> bool:
    """Return whether a client has sent a message before a time."""
    query = """SELECT 1 FROM submission JOIN raw ON raw.id = submission.raw
        WHERE source = ? AND submission.client = ? AND received < ?"""
    return bool(fetch_all(connection, declare(query, "submission raw", text=1), source, client, time))


def contents_with_parts(
    connection: sqlite3.Connection, source: str, client: str
) -> list[tuple[str, str, bytes]]:
    """Return source, digest and bytes of the arrivals that held a client's message or a part of it."""
    query = """SELECT source, digest, bytes FROM submission JOIN raw ON raw.id = submission.raw
        WHERE source = ?1 AND submission.client = ?2 AND length(bytes) > 0
        UNION ALL SELECT source, digest, bytes FROM submission JOIN raw ON raw.id = submission.raw
        WHERE fate = 'part' AND json_extract(echo, '$."@whole"') = ?1 AND +submission.client = ?2
        AND length(bytes) > 0"""
    return fetch_all(connection, declare(query, "submission raw", text=1), source, client)


def rejections_by_origin(
    connection: sqlite3.Connection, client: str, first: str, end: str
) -> list[tuple[str, int]]:
    """Return a client's origins from `first` up to `end`, each with whether its message was rejected."""
    query = """SELECT origin, state = 'answered' OR EXISTS (
            SELECT 1 FROM said JOIN outcome USING (position) WHERE source = raw.digest AND kind = 'rejection'
        ) FROM raw WHERE client = ? AND origin >= ? AND origin < ?"""
    return fetch_all(connection, declare(query, "said outcome raw"), client, first, end)


def find_containing(
    connection: sqlite3.Connection, client: str, text: bytes, first: int
) -> list[tuple[int, str, bytes]]:
    """Return number, digest and bytes of arrival `first` and later read ones, if they contain a text."""
    query = """SELECT id, digest, bytes FROM raw WHERE id >= ?1 AND +client = ?2
        AND (id = ?1 OR state <> 'stored') AND origin NOT GLOB 'unread:*' AND instr(bytes, ?3) ORDER BY id"""
    return fetch_all(connection, declare(query, "raw", arrival=1), first, client, text)


def newest_first(connection: sqlite3.Connection, client: str) -> Iterator[Any]:
    """Iterate over a client's arrivals, with the columns of `newest_first` for deliveries."""
    query = """SELECT received, received, 0, 'raw:' || id, bytes FROM raw
        WHERE id BETWEEN ? AND ? AND +client = ? ORDER BY id DESC"""
    statement = declare(query, "raw")
    return iter_range(connection, Series.ARRIVAL, (0, NUMBER_MAX), statement, client, descending=True)


def iter_latest(
    connection: sqlite3.Connection, client: str, first: int
) -> Iterator[tuple[int, str, int, bytes]]:
    """Yield number, origin, time and bytes of a client's authentic arrivals, from the latest to `first`."""
    query = """SELECT id, origin, received FROM raw
        WHERE id >= ? AND +client = ? AND origin NOT GLOB 'unread:*' ORDER BY id DESC"""
    for raw, origin, received in fetch_all(connection, declare(query, "raw"), first, client):
        yield raw, origin, received, read_column(connection, raw, "bytes")


def list_arrivals_of(connection: sqlite3.Connection, source: str) -> list[int]:
    """List the numbers of the arrivals that have brought a message, one for each client."""
    query = declare("SELECT raw FROM submission WHERE source = ?", "submission", text=1)
    return [raw for (raw,) in fetch_all(connection, query, source) if raw is not None]


def has_arrived_after(connection: sqlite3.Connection, client: str, source: str, origin: str) -> bool:
    """Return whether a client's message first came later than its arrival with an origin."""
    query = declare(
        "SELECT 1 FROM submission WHERE source = ? AND client = ? AND raw > ?", "submission", text=1
    )
    return bool(fetch_all(connection, query, source, client, find(connection, client, origin)))


def last_origin(connection: sqlite3.Connection, client: str, raw: int) -> str:
    """Return the name under which the bytes of an arrival were sent last."""
    statement = declare("SELECT origin, digest FROM raw WHERE id = ?", "raw", arrival=1)
    ((origin, digest),) = fetch_all(connection, statement, raw)
    query = (
        "SELECT origin FROM raw WHERE id > (SELECT MAX(id) FROM raw) - ? AND +client = ? AND digest = ?"
        " ORDER BY id DESC LIMIT 1"
    )
    last = fetch_all(connection, declare(query, "raw", text=3), LOOKED_THROUGH_MAX, client, digest)
    return str(last[0][0] if last else origin)
