"""A match worker's SQLite connection, which reads the store and records writes for the store's writer.

Inside `with connection.begun() as written:`, reads see earlier writes, as in a transaction, and also the
previous batch's writes that the writer has yet to store. All are rolled back at the end. So code that applies
an entry need not know where it runs. A query must select the columns that it orders by, or SQLite reads the
whole table.

A view of the same name overlays each table of _READ_AGAIN. So a write that workers make names its table as
`main.TABLE`, and an update declares what it `changes`. Any other write is left to the writer.
"""

import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias

from typing_extensions import override

from node.core.store.bundle_finder import BundleFinder
from node.core.store.bundle_names import Key
from node.core.store.connections import BUSY_SECONDS, define_expand
from node.core.store.statements import (
    DeclaredStatement,
    TableUse,
    compile_statement,
    declare,
    require_declared,
)
from node.pipeline.contracts.records import NO_RECORD, ONE_RECORD

Statement: TypeAlias = tuple[str, str, tuple[Any, ...]]
"""A write's table, query and parameters. Apart from STORED_LAST, it reads no other table."""

STORED_LAST: Final = "delivery"
"""The table that the writer stores after the others, because its writes may read their outcomes."""

_READ_AGAIN: Final = (
    "said",
    "reference",
    "outcome",
    "state",
    "decided",
    "attested",
    "instruction",
    "manual_fund",
    "journal",
)
"""Tables in which an entry may read the writes of an earlier entry of the batch."""
_WRITTEN_ALONE: Final = ("delivery", "refused", "alarm", "outbox", "due_message")
_SELDOM_READ: Final = ("said", "reference", "outcome", "state", "decided", "attested")
"""Tables whose writes are buffered until a query may need them, which is rare within a batch."""
_REACHED: Final = "SELECT COALESCE(MAX(sequence), 0) FROM store.archive"
_IN_STORE: Final = {one: one.replace("FROM ", "FROM store.", 1) for one in (ONE_RECORD, NO_RECORD)}
"""Queries sent straight to the store, because their caller caches the batch's writes."""
_LATE: Final = 1 << 40  # rowid offset: a batch's rows sort after the store's


class LeftToWriterError(Exception):
    """A match worker met something that only the store's writer can do."""


class _Waiting:
    """Buffered writes to one batch table. positions: their ledger positions; None if some have none."""

    def __init__(self) -> None:
        self.rows: list[tuple[_Query, Sequence[Any]]] = []
        self.positions: set[Any] | None = set()

    def add(self, known: "_Query", values: Sequence[Any]) -> None:
        self.rows.append((known, values))
        if known.position is None:
            self.positions = None
        elif self.positions is not None:
            self.positions.add(values[known.position])

    def may_meet(self, known: "_Query", values: Sequence[Any]) -> bool:
        """Return whether a query may touch a buffered row."""
        return known.position is None or self.positions is None or values[known.position] in self.positions


class RecordingConnection(sqlite3.Connection):
    """A connection that reads the store and records its writes instead of committing. Single-threaded."""

    def __init__(self, *arguments: Any, **named: Any) -> None:
        super().__init__(*arguments, **named)
        self._written: list[Statement] = []
        self._known: dict[str, _Query] = {}
        self._waiting: dict[str, _Waiting] = {}
        self._nothing = super().execute("SELECT 1 WHERE 0")
        self.finder: BundleFinder | None = None

    @override
    def close(self) -> None:
        """Close the connection and the locator."""
        if self.finder is not None:
            self.finder.close()
        super().close()

    @contextmanager
    def transaction(self, upto: int = 0, before: Sequence[Statement] = ()) -> Iterator[list[Statement]]:
        """Read a snapshot of the store, and yield the list in which writes are recorded.

        before: the previous batch's writes, overlaid until the store has reached the sequence `upto`.
        """
        self._written = []
        self._waiting.clear()
        super().execute("BEGIN")
        if self.finder is not None:
            self.finder.expire()
        try:
            if before and super().execute(_REACHED).fetchone()[0] < upto:
                for table, query, values in before:
                    known = self._known[query]
                    if known.in_lot:
                        self._waiting.setdefault(table, _Waiting()).add(known, values)
            yield self._written
        finally:
            super().execute("ROLLBACK")

    @override
    def execute(self, query: str, values: Any = (), /) -> sqlite3.Cursor:
        """Run a query, and keep it if it writes. Raises LeftToWriterError."""
        known = self._known.get(query) or self._learn(query, len(values))
        if known.keys and self.finder and self.finder.find(known.keys, values):
            raise LeftToWriterError("an archived trade")  # the writer recalls those that a write needs, too
        if known.writes:
            self._written.append((known.writes, query, tuple(values)))
            if known.waits:
                self._waiting.setdefault(known.writes, _Waiting()).add(known, values)
                return self._nothing
            if not known.in_lot:
                return self._nothing
        if self._waiting:
            for table in known.names:
                waiting = self._waiting.get(table)
                if waiting is not None and waiting.may_meet(known, values):
                    for row in self._waiting.pop(table).rows:
                        self._write(*row)
        return self._write(known, values) if known.writes else super().execute(known.reads or query, values)

    @override
    def executemany(self, query: str, rows: Iterable[Any], /) -> sqlite3.Cursor:
        """Run a query that writes for each of some rows."""
        cursor = self._nothing
        for values in rows:
            cursor = self.execute(query, values)
        return cursor

    def _write(self, known: "_Query", values: Sequence[Any]) -> sqlite3.Cursor:
        """Write to the batch's tables, first copying in the affected store rows."""
        if known.fetch:
            super().execute(known.fetch, values)
        return super().execute(known.in_lot, values)

    def _learn(self, query: str, parameters: int) -> "_Query":
        """Plan a query for the batch's tables, and cache the plan. Raises LeftToWriterError."""
        try:
            use = compile_statement(self, query)
        except sqlite3.OperationalError as error:  # as for a write to a view
            raise LeftToWriterError(str(error)) from error
        require_declared(query, use.tables)
        statement = query if isinstance(query, DeclaredStatement) else declare(query, "")
        names = tuple(table for table in _READ_AGAIN if table in statement.tables | use.tables)
        known = _Query(names=names, position=statement.only_at - 1 if statement.only_at else None)
        if use.written:
            known = _plan_write(known, statement, use, parameters)
        elif query in _IN_STORE:
            known = _Query(reads=_IN_STORE[query], keys=statement.keys)
        else:
            known = known._replace(keys=statement.keys)
        self._known[query] = known
        return known


class _Query(NamedTuple):
    """A query's plan. writes: the table that it writes, if any. names: the batch's tables that it uses.

    in_lot: the write to run there; empty if never read back. fetch: copies the affected store rows in first.
    waits: whether its rows are buffered. position: the index of the value that is its ledger position, if
    any. reads: the query to run instead, if any. keys: by which it reads archived trades.
    """

    writes: str = ""
    in_lot: str = ""
    fetch: str = ""
    waits: bool = False
    names: tuple[str, ...] = ()
    position: int | None = None
    reads: str = ""
    keys: tuple[Key, ...] = ()


def _plan_write(known: _Query, statement: DeclaredStatement, use: TableUse, parameters: int) -> _Query:
    table = use.written
    if (use.tables | statement.tables) - {table, "outcome" if table == STORED_LAST else table}:
        raise LeftToWriterError(f"a write to {table} that reads another table")
    is_list = (use.action, table) == (sqlite3.SQLITE_DELETE, "state")  # only lists are ever deleted from it
    if table in _WRITTEN_ALONE or is_list:
        return _Query(writes=table)
    is_update = use.action == sqlite3.SQLITE_UPDATE and statement.changes
    if table not in _READ_AGAIN or not (is_update or use.action == sqlite3.SQLITE_INSERT):
        raise LeftToWriterError(f"a write to {table}")
    fetch = statement.changes and (  # it names the last parameter, so that it takes the same values
        f"INSERT OR IGNORE INTO main.{table} SELECT * FROM store.{table}"  # noqa: S608 - constants
        f" WHERE ({statement.changes}) AND ?{parameters} IS ?{parameters}"
    )
    return known._replace(writes=table, in_lot=statement, fetch=fetch, waits=table in _SELDOM_READ)


def open_recording(store: Path) -> RecordingConnection:
    """Open a recording connection to the store of a running node. Raises sqlite3.Error."""
    connection = sqlite3.connect(
        ":memory:", timeout=BUSY_SECONDS, isolation_level=None, factory=RecordingConnection, uri=True
    )
    define_expand(connection)
    sqlite3.Connection.execute(connection, "ATTACH ? AS store", (f"{store.absolute().as_uri()}?mode=ro",))
    for table in _READ_AGAIN:
        _add(connection, table)
    connection.finder = BundleFinder(connection, store)
    return connection


def _add(connection: RecordingConnection, table: str) -> None:
    """Overlay a store table with a batch table, whose rows take precedence."""
    run = connection.cursor().execute  # bypasses the recording
    query = "SELECT sql FROM store.sqlite_master WHERE tbl_name = ? AND sql IS NOT NULL AND type <> 'trigger'"
    made = run(query, (table,))
    for (sql,) in made.fetchall():
        run(sql)
    keys = [row[1] for row in run(f"PRAGMA store.table_info({table})").fetchall() if row[5]]
    same = " AND ".join(f"late.{key} = early.{key}" for key in keys)
    late, early = "", ""
    if table == "outcome":  # same type on both sides, or SQLite materializes the view
        late, early = f"CAST(rowid + {_LATE} AS INTEGER) AS rowid, ", "rowid, "
    run(
        f"CREATE TEMP VIEW {table} AS SELECT {late}* FROM main.{table} UNION ALL"  # noqa: S608 - constants
        f" SELECT {early}* FROM store.{table} AS early"
        f" WHERE NOT EXISTS (SELECT 1 FROM main.{table} AS late WHERE {same})"
    )
