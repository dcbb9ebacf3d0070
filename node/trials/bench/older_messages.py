"""Prefilling of a store with many synthetic messages, copied from all the rows of one real trade.

Ids and digests are spread evenly like real ones, so new rows fall between them. The last copies fall between
the earlier ones, so index pages are as full as after long use. Positions are negative, since the ledger does
not hold them. Texts stay the original's, since nothing reads them.
"""

import sqlite3
from functools import partial
from typing import Any, Final, NamedTuple

from node.core.store.statements import declare
from node.core.store.store import Store, fetch_all

COPIES_AT_ONCE: Final = 10_000
_DAY: Final = "2026-11-20"  # of the original (node.trials.bench.scene)

# The columns that differ in each copy. number: a row's number or position. spread: an id or digest. name: a
# text with the ids, number and day of the trade in it. origin: any text.
_OWN: Final = {
    "raw": {"id": "number", "origin": "origin"},
    "submission": {"source": "spread", "raw": "number"},
    "said": {"position": "number", "source": "spread"},
    "decided": {"position": "number"},
    "attested": {"position": "number"},
    "reference": {"reference": "name", "position": "number"},
    "outcome": {"id": "spread", "position": "number", "trade": "spread"},
    "delivery": {"number": "number", "id": "spread", "outcome": "spread", "source": "spread"},
    "state": {"key": "name"},
}
_OF_TRADE: Final = {
    "said": "position IN (SELECT position FROM reference WHERE instr(reference, :number))",
    "submission": "source IN (SELECT source FROM said WHERE {said})",
    "raw": "id IN (SELECT raw FROM submission WHERE {submission})",
    "decided": "position IN (SELECT position FROM said WHERE {said})",
    "attested": "position IN (SELECT position FROM said WHERE {said})",
    "reference": "instr(reference, :number)",
    "outcome": "position IN (SELECT position FROM said WHERE {said})",
    "delivery": "source IN (SELECT source FROM said WHERE {said})",
    "state": "instr(key || value, :half) OR instr(key || value, :other)",
}
_COPY: Final = "WITH RECURSIVE copy (n) AS (SELECT :first UNION ALL SELECT n + 1 FROM copy WHERE n < :last)"
_AT_FIRST, _OF = 5, 7  # of every seven consecutive ids, early copies get five and later copies two
_PLACE: Final = (
    f"CASE WHEN n < :first_ones THEN n / {_AT_FIRST} * {_OF} + n % {_AT_FIRST}"
    f" ELSE (n - :first_ones) / {_OF - _AT_FIRST} * {_OF} + {_AT_FIRST} + n % {_OF - _AT_FIRST} END"
)
_ID: Final = f"printf('%016x', ({_PLACE} - :places / 2) * :step{{}})"
_VALUES: Final = {
    "origin": "{value} || '/' || n",
    "number": "({value} % 4) + 4 * (n - :copies) - 4",
    "spread": f"{_ID.format('')} || substr({{value}}, 17)",
    "name": f"replace(replace(replace(replace({{value}}, :half, {_ID.format('')}), :other,"
    f" {_ID.format(' + 1')}), :number, printf('%08d', 10000000 + n)), '{_DAY}', printf('%010d', n))",
}


class _Row(NamedTuple):
    """A row to copy. statement: the SQL that inserts copies :first to :last."""

    statement: str
    values: dict[str, Any]


async def fill(store: Store, messages: int, number: str) -> None:
    """Add `messages` copies of one trade's two messages to a store. number: in that trade's references."""
    copies = messages // 2
    rows = await store.write(partial(_original, number=number, copies=copies))
    for first in range(0, copies, COPIES_AT_ONCE):
        await store.write(
            partial(_copy, rows=rows, first=first, last=min(first + COPIES_AT_ONCE, copies) - 1)
        )


def _original(connection: sqlite3.Connection, number: str, copies: int) -> list[_Row]:
    """Load the trade's rows, raw messages first because other rows refer to them."""
    query = "SELECT trade FROM outcome WHERE trade IS NOT NULL AND instr(outcome, ?)"
    [(half,)] = fetch_all(connection, declare(query, "outcome"), number)
    [(other,)] = fetch_all(
        connection,
        declare("SELECT json_extract(value, '$.other') FROM state WHERE key = ?", "state", text=1),
        f"half/{half}",
    )
    sevens = copies // _OF + 1
    shared = {
        "half": half,
        "other": other,
        "number": number,
        "copies": copies,
        "places": sevens * _OF,
        "first_ones": sevens * _AT_FIRST,
        "step": 2**64 // (sevens * _OF),
    }
    return [_row(table, dict(row), shared) for table in _OWN for row in _rows(connection, table, shared)]


def _rows(connection: sqlite3.Connection, table: str, shared: dict[str, Any]) -> list[dict[str, Any]]:
    where = _OF_TRADE[table]
    for _ in range(2):  # conditions are nested
        where = where.format(**_OF_TRADE)
    query = f"SELECT * FROM {table} WHERE {where}"  # noqa: S608 - the constants above
    found = connection.execute(declare(query, f"{table} reference said submission"), shared)
    names = [column[0] for column in found.description]
    return [dict(zip(names, row, strict=True)) for row in found]


def _row(table: str, row: dict[str, Any], shared: dict[str, Any]) -> _Row:
    own = _OWN[table]
    values = [_VALUES[own[name]].format(value=f":_{name}") if name in own else f":_{name}" for name in row]
    insert = f"INSERT INTO {table} SELECT {', '.join(values)} FROM copy"  # noqa: S608 - the constants above
    query = f"{_COPY} {insert}"
    return _Row(declare(query, table), shared | {f"_{name}": value for name, value in row.items()})


def _copy(connection: sqlite3.Connection, rows: list[_Row], first: int, last: int) -> None:
    for row in rows:
        connection.execute(row.statement, {**row.values, "first": first, "last": last})
