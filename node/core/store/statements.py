"""Declared SQL statements: the archived tables that each uses, and the parameters that are its keys.

    fetch_all(connection, declare(query, "said outcome", position=1, text=2), position, source)

A statement sees the live rows, and the archived trades that have one of its keys. Without keys it sees live
rows only. A store's connection rejects an undeclared statement that uses a table of `bundles.TABLES`.

Some 300 queries need archived rows, and one that forgot them would answer "no such trade". Parsing the SQL
for keys would fail as silently. A join from another table finds no archived rows, so select the keys first.
"""

import sqlite3
from contextlib import suppress
from functools import lru_cache
from itertools import count
from typing import Final, NamedTuple, TypeAlias

from node.core.store.bundle_names import KEY_KINDS, Key
from node.core.store.bundles import TABLES, run_live

Parameters: TypeAlias = int | tuple[int, ...]
"""The number of a parameter, or of several, counted from 1 as in SQL."""

CACHED_MAX: Final = 4_096  # statements

_WRITES: Final = (sqlite3.SQLITE_INSERT, sqlite3.SQLITE_UPDATE, sqlite3.SQLITE_DELETE)
_FOREIGN_KEYS: Final[dict[str, tuple[str, str]]] = dict.fromkeys(
    ("part", "submission", "waiting_message"), ("raw", "id")
)
"""The column that SQLite itself reads when a table is written."""
_accepted = set[str]()  # undeclared statements that use no archived table
_compilations = count()


class UndeclaredStatementError(AssertionError):
    """A bug: a statement uses an archived table that it has not declared."""


class DeclaredStatement(str):
    """SQL text with its declaration: see `declare`. Text that is derived from it is undeclared again."""

    tables: frozenset[str]
    keys: tuple[Key, ...]
    index_name: str
    only_at: int
    changes: str


@lru_cache(maxsize=CACHED_MAX)
def declare(
    query: str, tables: str, /, *, index: str = "", only_at: int = 0, changes: str = "", **keys: Parameters
) -> DeclaredStatement:
    """Declare a statement's archived tables, separated by spaces, and its keys: see `KEY_KINDS`.

    index: the one that it names in INDEXED BY. For match workers, only_at: the parameter that is the position
    of every row that it uses; changes: an SQL condition, with the statement's numbered parameters, for the
    stored rows that a write updates or may conflict with.
    """
    assert keys.keys() <= KEY_KINDS.keys(), f"unknown kinds of key among {sorted(keys)}"
    statement = DeclaredStatement(query)
    statement.tables = frozenset(tables.split()).intersection(TABLES)
    statement.keys = tuple(
        Key(number - 1, KEY_KINDS[kind])
        for kind, numbers in keys.items()
        for number in ((numbers,) if isinstance(numbers, int) else numbers)
    )
    statement.index_name, statement.only_at, statement.changes = index, only_at, changes
    return statement


def reject_undeclared(connection: sqlite3.Connection, query: str) -> None:
    """Raise UndeclaredStatementError if plain SQL text uses an archived table."""
    if query in _accepted:
        return
    if any(table in query.lower() for table in TABLES):
        try:
            used = compile_statement(connection, query).tables
        except sqlite3.Error:
            return  # running it raises the same error
        require_declared(query, used)
    if len(_accepted) >= CACHED_MAX:
        _accepted.clear()
    _accepted.add(query)


def require_declared(query: str, used: frozenset[str]) -> None:
    """Raise UndeclaredStatementError unless a statement declares the archived ones among some tables."""
    declared = query.tables if isinstance(query, DeclaredStatement) else frozenset()
    if missing := used.intersection(TABLES) - declared:
        raise UndeclaredStatementError(f"declare {', '.join(sorted(missing))} for: {query}")


class TableUse(NamedTuple):
    """The tables that a statement uses, and the one that it writes, if any. action: as in `sqlite3`."""

    tables: frozenset[str]
    written: str
    action: int


def compile_statement(connection: sqlite3.Connection, query: str) -> TableUse:
    """Ask SQLite which tables a statement uses, apart from triggers. Runs nothing. Raises sqlite3.Error."""
    listed = "SELECT name FROM {}.sqlite_master WHERE type = 'trigger'"
    files = [row[1] for row in run_live(connection, "PRAGMA database_list")]
    triggers = {name for file in files for (name,) in run_live(connection, listed.format(file))}
    reads, writes = set[tuple[str, str | None]](), list[tuple[str, int]]()

    def note(action: int, table: str | None, column: str | None, _: str | None, within: str | None) -> int:
        if table and within not in triggers and not table.startswith(("sqlite_", "json_")):
            if action == sqlite3.SQLITE_READ:
                reads.add((table.lower(), column))
            elif action in _WRITES:
                writes.append((table, action))
        return sqlite3.SQLITE_IGNORE if action == sqlite3.SQLITE_PRAGMA else sqlite3.SQLITE_OK

    connection.set_authorizer(note)
    try:
        with suppress(sqlite3.ProgrammingError):  # parameters are missing, but it is compiled by then
            run_live(connection, f"EXPLAIN /* not cached: {next(_compilations)} */ {query}")
    finally:
        connection.set_authorizer(None)
    written, action = writes[0] if writes else ("", sqlite3.SQLITE_READ)
    uses = (one for one in (*reads, *writes) if one != _FOREIGN_KEYS.get(written))
    return TableUse(frozenset(table for table, _ in uses), written, action)
