"""Bundles: all rows of one closed trade, which leave the live store together and return together.

A bundle is closed under the joins between its tables: by position, source, trade and arrival. Trades that
share a message are one bundle. So a query that has found a row by a key finds all that it joins with.
"""

import json
import re
import sqlite3
from collections.abc import Collection, Iterable
from typing import Any, Final, NamedTuple, TypeAlias

from canonical.settlement.identifiers import release_reference
from node.core.store import lifetimes
from node.core.store.compression import expand_row

Row: TypeAlias = dict[str, Any]
Bundle: TypeAlias = dict[str, list[Row]]
"""Rows by table. Every table of TABLES is a key."""

TABLES: Final = {name: table.archive_key for name, table in lifetimes.TABLES.items() if table.archive_key}
"""The tables whose rows are archived, each with its key, in an order that satisfies their foreign keys."""

HALF_KEY: Final = re.compile(r"(?:half|change)/([0-9a-f]{16}\w*)")
"""The start of the keys of a half's records in the matching state."""

_AMONG = "IN (SELECT value FROM json_each(?))"
_OF_HALVES = """rowid IN (
    SELECT state.rowid FROM json_each(?1) AS half CROSS JOIN main.state
    ON state.key >= 'half/' || half.value AND state.key < 'half/' || half.value || '0'
    UNION SELECT rowid FROM main.state WHERE key IN (
        SELECT 'change/' || value FROM json_each(?1) UNION ALL SELECT value FROM json_each(?2)))"""
_DELIVERIES = """number IN (
    SELECT number FROM main.delivery WHERE source IN (SELECT value FROM json_each(?))
    UNION SELECT number FROM json_each(?) AS sent CROSS JOIN main.delivery
    ON delivery.id > sent.value || '-' AND delivery.id < sent.value || '.')"""
# An arrival with messages of other trades stays, and so does one that the page finds by a range of origins.
_OWN_ARRIVALS = """id IN (SELECT value FROM json_each(?)) AND state IN ('ordered', 'answered')
    AND origin NOT GLOB 'list:*' AND origin NOT GLOB 'page:*'
    AND NOT EXISTS (SELECT 1 FROM main.part WHERE part.raw = raw.id)
    AND NOT EXISTS (SELECT 1 FROM main.waiting_message WHERE waiting_message.raw = raw.id)
    AND NOT EXISTS (SELECT 1 FROM main.submission WHERE submission.raw = raw.id
        AND source NOT IN (SELECT value FROM json_each(?)))"""


class BundleKeys(NamedTuple):
    """The keys that select a bundle's rows.

    references: of its messages. indexes: keys of the matching's index records that travel with it.
    """

    positions: Collection[int]
    sources: Collection[str]
    halves: Collection[str]
    references: Collection[str]
    indexes: Collection[str]


def collect_bundle(connection: sqlite3.Connection, keys: BundleKeys) -> Bundle:
    """Read the live rows that have these keys."""
    positions, sources, halves, references, indexes = (json.dumps(sorted(part)) for part in keys)

    def rows(table: str, where: str, *values: str) -> list[Row]:
        return _select(connection, table, where, values)

    found = {
        "submission": rows("submission", f"source {_AMONG}", sources),
        "said": rows("said", f"position {_AMONG} OR source {_AMONG}", positions, sources),
        "decided": rows("decided", f"position {_AMONG}", positions),
        "attested": rows("attested", f"position {_AMONG}", positions),
        "reference": rows("reference", f"reference {_AMONG} AND +position {_AMONG}", references, positions),
        "journal": rows("journal", f"position {_AMONG}", positions),
        "outcome": rows("outcome", f"position {_AMONG} OR trade {_AMONG}", positions, halves),
        "state": rows("state", _OF_HALVES, halves, indexes),
    }
    parties = json.dumps(list_parties(found))
    found["instruction"] = rows("instruction", f"institution {_AMONG} AND trade {_AMONG}", parties, halves)
    sent = [row[column] for row in found["instruction"] for column in ("reference", "taken_back")]
    sent += (
        release_reference(row["reference"]) for row in found["instruction"] if "release" in row["dispatched"]
    )
    found["delivery"] = rows("delivery", _DELIVERIES, sources, json.dumps(sent))
    found["raw"] = rows(
        "raw", _OWN_ARRIVALS, json.dumps([row["raw"] for row in found["submission"]]), sources
    )
    return {table: found[table] for table in TABLES}


def read_keys(bundle: Bundle) -> BundleKeys:
    """Return the keys that select a bundle's rows."""
    positions = {row["position"] for table in ("said", "decided", "outcome") for row in bundle[table]}
    sources = {row["source"] for table in ("said", "submission") for row in bundle[table]}
    keys = {row["key"]: HALF_KEY.match(row["key"]) for row in bundle["state"]}
    halves = {found[1] for found in keys.values() if found}
    halves.update(row["trade"] for table in ("outcome", "instruction") for row in bundle[table])
    references = {row["reference"] for row in bundle["reference"]}
    indexes = [key for key, found in keys.items() if not found]
    return BundleKeys(positions, sources - {""}, [half for half in halves if half], references, indexes)


def list_parties(bundle: Bundle) -> list[str]:
    """Return the LEIs of the institutions whose messages a bundle holds or addresses."""
    parties = {row[column] for row in bundle["reference"] for column in ("sender", "counterparty")}
    return sorted((parties | {row["sender"] for row in bundle["said"]}) - {""})


def delete_bundle(connection: sqlite3.Connection, bundle: Bundle) -> None:
    """Delete a bundle's rows from the live store."""
    for table, key in reversed(TABLES.items()):
        query = f"DELETE FROM main.{table} WHERE {' AND '.join(f'{column} = :{column}' for column in key)}"  # noqa: S608 - constants
        sqlite3.Connection.executemany(connection, query, bundle[table])


def restore_bundle(connection: sqlite3.Connection, bundle: Bundle) -> None:
    """Insert a bundle's rows into the live store, as they were."""
    for table, rows in bundle.items():
        if table in ("submission", "instruction"):  # nothing refers to their rowids, which may be in use
            taken = f"SELECT 1 FROM main.{table} WHERE rowid = ?"  # noqa: S608 - constants
            for row in rows:
                is_taken = run_live(connection, taken, row["rowid"])
                insert_rows(connection, f"main.{table}", [row | {"rowid": None} if is_taken else row])
        else:
            insert_rows(connection, f"main.{table}", rows)


def insert_rows(connection: sqlite3.Connection, table: str, rows: list[Row], verb: str = "INSERT") -> None:
    """Insert rows of one day's file by column name, so that columns added since then get their defaults."""
    if rows:
        query = f"{verb} INTO {table} ({', '.join(rows[0])}) VALUES (:{', :'.join(rows[0])})"
        sqlite3.Connection.executemany(connection, query, rows)


def run_live(connection: sqlite3.Connection, query: str, *values: object) -> list[Any]:
    """Run a statement without looking for archived rows, and return all its rows."""
    return sqlite3.Connection.execute(connection, query, values).fetchall()


def _select(connection: sqlite3.Connection, table: str, where: str, values: Iterable[str]) -> list[Row]:
    columns = "rowid, *" if TABLES[table] == ("rowid",) else "*"
    query = f"SELECT {columns} FROM main.{table} WHERE {where}"  # noqa: S608 - constants
    cursor = sqlite3.Connection.execute(connection, query, tuple(values))
    names = [column[0] for column in cursor.description]
    rows = [expand_row(table, dict(zip(names, row, strict=True))) for row in cursor]
    return sorted(rows, key=lambda row: [row[column] for column in TABLES[table]])
