"""A record of the row numbers that were destroyed on purpose, so that they are not reported as lost."""

import sqlite3
from collections.abc import Iterable

from node.core.store.statements import DeclaredStatement, declare
from node.core.store.store import fetch_all, read_setting, save_setting

RowSpan = tuple[int, int]
"""A range of row numbers, with both ends included."""


def destroy_rows(connection: sqlite3.Connection, table: str, delete: str, *values: object) -> None:
    """Run a DELETE statement on a table's live rows, and record that they were destroyed on purpose."""
    tables = " ".join(sorted(delete.tables)) if isinstance(delete, DeclaredStatement) else table
    rows = fetch_all(connection, declare(f"{delete} RETURNING rowid", tables), *values)
    record_destroyed(connection, table, (number for (number,) in rows))


def record_destroyed(connection: sqlite3.Connection, table: str, numbers: Iterable[int]) -> None:
    """Record that rows of a table were destroyed on purpose, merging adjacent numbers into ranges."""
    spans: list[RowSpan] = []
    for first, last in sorted([*_destroyed(connection, table), *((number, number) for number in numbers)]):
        if spans and first <= spans[-1][1] + 1:
            spans[-1] = (spans[-1][0], max(last, spans[-1][1]))
        else:
            spans.append((first, last))
    if spans:
        save_setting(connection, f"destroyed/{table}", " ".join(f"{first}-{last}" for first, last in spans))


def without_destroyed(
    connection: sqlite3.Connection, table: str, missing: Iterable[RowSpan]
) -> list[RowSpan]:
    """Return the ranges of missing row numbers, less those that were destroyed on purpose."""
    left = list(missing)
    for first, last in _destroyed(connection, table):
        before = [(one, min(other, first - 1)) for one, other in left]
        after = [(max(one, last + 1), other) for one, other in left]
        left = sorted((one, other) for one, other in (*before, *after) if one <= other)
    return left


def _destroyed(connection: sqlite3.Connection, table: str) -> list[RowSpan]:
    parts = (span.partition("-") for span in (read_setting(connection, f"destroyed/{table}") or "").split())
    return [(int(first), int(last)) for first, _, last in parts]
