"""Fill a benchmark's store with copies of the rows of trades that its node has matched.

SQLite makes the copies. A recipe names the rows to copy and the columns that differ in copy number `n`.
"""

import sqlite3
import time
from collections.abc import Mapping
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

from node.core.store.connections import connect
from node.core.store.slice_counts import forget_copies
from node.core.store.statements import declare
from node.core.store.store import Store, fetch_all
from node.core.store.write_lock import WriteLock
from node.trials.bench.scene import DAY, SETTLEMENT_DAY

COPIES_AT_ONCE: Final = 5_000
TRADES_PER_DAY: Final = 10_000

Recipe = Mapping[str, tuple[str, Mapping[str, str]]]
"""By table: the condition for a trade's rows, and the SQL of the changed columns ({0}: the old value)."""

_FIRST_TRADE: Final = """
    SELECT trade, json_extract(value, '$.other'),
        substr(json_extract(value, '$.statements[0].source.reference'), -8)
    FROM outcome JOIN state ON key = 'half/' || trade
    WHERE status IN ('MAGR', 'MISM') ORDER BY outcome.rowid LIMIT 1
"""
_NUMBERS: Final = """
    WITH RECURSIVE copy (n) AS (SELECT :first UNION ALL SELECT n + 1 FROM copy WHERE n < :last)
"""
_KEYS_OF_LIFE: Final = {
    "raw": "id origin",
    "submission": "rowid source raw reference",
    "said": "position source",
    "decided": "position",
    "attested": "position",
    "reference": "reference position short",
    "outcome": "rowid id position trade",
    "delivery": "number id source",
    "state": "rowid key",
    "instruction": "rowid reference taken_back trade position_key",
    "custodian_answer": "position about",
}
"""The tables of a trade's whole life, with the columns by which their rows are found."""
_NUMBERS_PER_COPY: Final = 1_024
_LIVES_AT_ONCE: Final = 500
_PAUSE_SECONDS: Final = 0.01  # a running node stops if it cannot get the write lock for some seconds


class _Original(NamedTuple):
    """A trade to copy. half, other: the ids of its two sides. number: the eight digits in its references."""

    half: str
    other: str
    number: str


async def copy_messages(store: Store, messages: int) -> None:
    """Add `messages` messages to a store, as copies of all the rows of its first trade.

    Positions are negative, since the ledger does not hold them. Texts are unchanged: nothing reads them.
    """
    copies = messages // 2
    inserts = await store.write(partial(_build_inserts, _message_recipe(copies)))

    def insert(first: int, connection: sqlite3.Connection) -> None:
        span = {"first": first, "last": min(copies, first + COPIES_AT_ONCE) - 1}
        for statement, values in inserts:
            connection.execute(statement, values | span)

    for first in range(0, copies, COPIES_AT_ONCE):
        await store.write(partial(insert, first))


def copy_settled_trade(store: Path, copies: int) -> None:
    """Copy the rows of the only trade of a running node of any release, without its native messages.

    The copies get negative numbers, so neither the trade index nor the counts of `status` take them for new.
    """
    with closing(connect(store)) as connection:
        connection.execute("PRAGMA cache_size = -200000")
        connection.execute("PRAGMA synchronous = OFF")
        for table, keys in _KEYS_OF_LIFE.items():
            types = {row[1]: row[2] for row in fetch_all(connection, f"PRAGMA table_info({table})")}
            types |= {"rowid": "INTEGER"} if "rowid" in keys else {}
            values = {name: "x''" if name == "bytes" else name for name in types}
            for key in keys.split():
                spread = f"iif({key} = '', '', printf('%08x', n * 2654435761 % 4294967296) || {key})"
                values[key] = f"{key} - n * {_NUMBERS_PER_COPY}" if types[key] == "INTEGER" else spread
            named = ", ".join(f"{name} AS {name}" for name in types)
            keep = f"CREATE TEMP TABLE original AS SELECT {named} FROM {table}"  # noqa: S608 - this module's constants
            connection.execute(declare(keep, table))
            insert = f"""{_NUMBERS} INSERT INTO {table} ({", ".join(values)})
                SELECT {", ".join(values.values())} FROM copy CROSS JOIN original"""  # noqa: S608 - the same
            for first in range(1, copies + 1, _LIVES_AT_ONCE):
                span = {"first": first, "last": min(copies, first + _LIVES_AT_ONCE - 1)}
                with WriteLock(store.parent):
                    connection.execute(declare(insert, table), span)
                    forget_copies(connection)
                time.sleep(_PAUSE_SECONDS)
            connection.execute("DROP TABLE original")


def _message_recipe(copies: int) -> Recipe:
    """Spread ids evenly like real ones, so that new rows fall between them.

    Of every seven consecutive ids, early copies get five and late copies two. Index pages are then as full as
    after long use.
    """
    sevens = copies // 7 + 1
    place = f"iif(n < {5 * sevens}, n / 5 * 7 + n % 5, (n - {5 * sevens}) / 2 * 7 + 5 + n % 2)"
    id_ = f"({place} - {7 * sevens // 2}) * {2**64 // (7 * sevens)}"
    digest, number = f"printf('%016x', {id_}) || substr({{0}}, 17)", f"{{0}} % 4 + 4 * (n - {copies}) - 4"
    name = _rename(id_, "printf('%010d', n)", f"'{SETTLEMENT_DAY}'")
    by_position = "position IN (SELECT position FROM reference WHERE instr(reference, :number))"
    by_source = f"source IN (SELECT source FROM said WHERE {by_position})"  # noqa: S608 - constants
    by_id = f"id IN (SELECT raw FROM submission WHERE {by_source})"  # noqa: S608 - constants
    return {
        "raw": (by_id, {"id": number, "origin": "{0} || '/' || n"}),  # first: other rows refer to these
        "submission": (by_source, {"source": digest, "raw": number}),
        "said": (by_position, {"position": number, "source": digest}),
        "decided": (by_position, {"position": number}),
        "attested": (by_position, {"position": number}),
        "reference": ("instr(reference, :number)", {"reference": name, "position": number}),
        "outcome": (by_position, {"id": digest, "position": number, "trade": digest}),
        "delivery": (by_source, {"number": number, "id": digest, "outcome": digest, "source": digest}),
        "state": ("instr(key || value, :half) OR instr(key || value, :other)", {"key": name}),
    }


def _rename(id_: str, traded: str, settled: str) -> str:
    """Return SQL that gives a text a copy's number, dates and lastly ids, which may look like numbers."""
    changes = {
        ":number": "printf('%08d', 10000000 + n)",
        f"'{DAY}'": traded,
        f"'{SETTLEMENT_DAY}'": settled,
        ":half": f"printf('%016x', {id_})",
        ":other": f"printf('%016x', {id_} + 1)",
    }
    return "replace(" * len(changes) + "{0}" + "".join(f", {old}, {new})" for old, new in changes.items())


def _build_inserts(recipe: Recipe, connection: sqlite3.Connection) -> list[tuple[str, dict[str, Any]]]:
    """Return a statement and its parameters for each row of the first trade; :_x is its column x."""
    original = _Original(*fetch_all(connection, declare(_FIRST_TRADE, "outcome state"))[0])
    inserts: list[tuple[str, dict[str, Any]]] = []
    for table, (condition, changed) in recipe.items():
        select = f"SELECT * FROM {table} WHERE {condition}"  # noqa: S608 - this module's constants
        rows = connection.execute(declare(select, f"{table} reference said submission"), original._asdict())
        names = [column[0] for column in rows.description]
        columns = ", ".join(changed.get(name, "{0}").format(f":_{name}") for name in names)
        insert = declare(f"{_NUMBERS} INSERT INTO {table} SELECT {columns} FROM copy", table)  # noqa: S608 - the same
        for row in rows:
            values = {f"_{name}": value for name, value in zip(names, row, strict=True)}
            inserts.append((insert, original._asdict() | values))
    return inserts
