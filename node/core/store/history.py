"""Archived trades, read and changed as if they were still in the live store.

A connection looks up the declared keys of each statement (see `statements`) in the locator. If a bundle has
one of them, the writer recalls the bundle into the live store first, and a reader runs the query on the live
rows and the bundle's together. A statement without keys sees live rows only: use `fetch_range` or
`iter_range` for a range of numbers, and `include_archived` for whole tables.

A match worker leaves a batch that needs a bundle to the writer. A message that needs a missing file waits, or
its result would differ from the counterparty's. Grants of old secrets need the files too, as does a node that
lacks some secrets. Statistics and audits copy all history into temporary tables. The Merkle tree and a short
row for each block and key stay in the store.
"""

import sqlite3
from collections import Counter
from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from typing_extensions import override

from node.core.store import bundle_files
from node.core.store.bundle_counts import add_counts
from node.core.store.bundle_files import BundleReader
from node.core.store.bundle_finder import BundleFinder, FoundBundle
from node.core.store.bundle_names import MINUTE, NUMBER_MAX, Series
from node.core.store.bundles import TABLES, Bundle, insert_rows, restore_bundle, run_live
from node.core.store.connections import StoreConnection
from node.core.store.statements import DeclaredStatement, reject_undeclared

RANGE_AT_ONCE: Final = 1_000  # numbers whose bundles `iter_range` reads for one query

_BEGINS: Final = ("BEGIN", "SAVEPOINT", "ROLLBACK")
_NUMBERED: Final = {"raw": Series.ARRIVAL, "delivery": Series.DELIVERY, "outcome": Series.OUTCOME}
_execute = sqlite3.Connection.execute


class HistoryAccess:
    """One connection's access to archived trades.

    contents: by table, SQL for the columns that a reader fetches from the files of archived days.
    """

    def __init__(
        self,
        connection: StoreConnection,
        store: Path,
        contents: Mapping[str, Mapping[str, str]] | None = None,
    ) -> None:
        self.connection = connection
        self.finder = BundleFinder(connection, store, is_writer=connection.is_writer)
        self.reader = BundleReader(connection)
        self.is_included = False
        self._contents = contents or {}
        if not connection.is_writer:  # now, because a new table would abort the queries under way
            for table in TABLES:
                _copy_definition(connection, table, f"archived_{table}")
            for table in self._contents:
                self.create_view(table, f"main.{table}")

    def close(self) -> None:
        """Close the locator."""
        self.finder.close()

    def expire(self) -> None:
        """Note that the list of days' files may have changed."""
        self.finder.expire()

    def execute(self, query: str, values: Any) -> sqlite3.Cursor:
        """Run a statement with the archived rows that it asks for. Raises StoreError."""
        connection = self.connection
        if not isinstance(query, DeclaredStatement):
            reject_undeclared(connection, query)
            if query.startswith(_BEGINS):
                self.expire()
            return _execute(connection, query, values)
        if not (keys := query.keys) or self.is_included:
            return _execute(connection, query, values)
        if connection.is_writer:
            if self.finder.has_archive() and (found := self.finder.find(keys, values)):
                self.recall(found)
            return _execute(connection, query, values)
        # The query comes first: rows that had left by then are listed in the locator by now.
        cursor = _execute(connection, query, values)
        if not self.finder.list_candidates(keys, values):
            return cursor
        cursor.close()
        with self.snapshot():
            return self.run_with(self.finder.find(keys, values), query, values)

    def executemany(self, query: str, rows: Iterable[Any]) -> sqlite3.Cursor:
        """Run a statement for each row, after recalling the bundles that they ask for. Raises StoreError."""
        if not isinstance(query, DeclaredStatement):
            reject_undeclared(self.connection, query)
        elif query.keys and self.connection.is_writer and self.finder.has_archive():
            rows = list(rows)
            self.recall(self.finder.keep_current(self.finder.list_for_rows(query.keys, rows)))
        return sqlite3.Connection.executemany(self.connection, query, rows)

    def recall(self, found: list[FoundBundle]) -> None:
        """Copy bundles back into the live store, all or none. Raises ArchivedDayError."""
        if found:
            with self.snapshot():
                for number, group in found:
                    _bring_back(self.connection, self.reader.read(group, number))
                    bundle_files.mark_recalled(self.connection, number)

    def run_with(self, found: list[FoundBundle], query: DeclaredStatement, values: Any) -> sqlite3.Cursor:
        """Run a query on the live rows and those of some bundles, within a snapshot."""
        if self.connection.is_writer:
            self.recall(found)
        elif found and not self.is_included:
            for number, group in found:
                bundle = self.reader.read(group, number)
                for table in query.tables:
                    insert_rows(self.connection, f"temp.archived_{table}", bundle[table])
            unions = ", ".join(
                self._union(table, with_rowid="rowid" in query) for table in sorted(query.tables)
            )
            unindexed = query.replace(f"INDEXED BY {query.index_name}", "")  # a union has no index
            cursor = self.connection.cursor(_FetchedCursor)
            cursor.fetch(f"WITH {unions} SELECT * FROM ({unindexed})", values)  # noqa: S608 - constants
            for table in query.tables:
                run_live(self.connection, f"DELETE FROM temp.archived_{table}")  # noqa: S608 - a constant
            return cursor
        return self.connection.cursor(_FetchedCursor).fetch(query, values)

    @contextmanager
    def snapshot(self) -> Iterator[None]:
        """Run the block on one state of the store, and undo its writes if it fails."""
        run_live(self.connection, "SAVEPOINT history")
        self.finder.expire()
        try:
            yield
        except BaseException:
            if self.connection.in_transaction:
                run_live(self.connection, "ROLLBACK TO history")
            raise
        finally:
            if self.connection.in_transaction:
                run_live(self.connection, "RELEASE history")

    def create_view(self, table: str, source: str) -> None:
        """Shadow a table by a view of `source` that fetches the content which lies in files."""
        run_live(self.connection, f"DROP VIEW IF EXISTS temp.{table}")
        run_live(self.connection, f"CREATE TEMP VIEW {table} AS {self._select(table, source)}")

    def has_view(self, table: str) -> bool:
        """Return whether a view shadows a table."""
        return table in self._contents

    def _union(self, table: str, *, with_rowid: bool) -> str:
        rowid = "rowid AS rowid, " if with_rowid and TABLES[table] == ("rowid",) else ""
        parts = (self._select(table, source, rowid) for source in (f"main.{table}", f"temp.archived_{table}"))
        return f"{table} AS NOT MATERIALIZED ({' UNION ALL '.join(parts)})"

    def _select(self, table: str, source: str, rowid: str = "") -> str:
        contents = self._contents.get(table, {})
        names = _list_columns(self.connection, table)
        columns = (f"{contents[name]} AS {name}" if name in contents else name for name in names)
        return f"SELECT {rowid}{', '.join(columns)} FROM {source}"  # noqa: S608 - the schema's own names


class _FetchedCursor(sqlite3.Cursor):
    """A cursor that has read all its rows at once, so that they outlast the snapshot."""

    _rows: Iterator[Any] = iter(())

    def fetch(self, query: str, values: Any) -> "_FetchedCursor":
        self.execute(query, values)
        self._rows = iter(super().fetchall())
        return self

    @override
    def __next__(self) -> Any:
        return next(self._rows)

    @override
    def fetchone(self) -> Any:
        return next(self._rows, None)

    @override
    def fetchmany(self, size: int | None = 1) -> list[Any]:
        return [row for _, row in zip(range(size or 1), self._rows, strict=False)]

    @override
    def fetchall(self) -> list[Any]:
        return list(self._rows)


def fetch_range(
    connection: sqlite3.Connection,
    series: Series,
    bounds: tuple[int, int],
    query: DeclaredStatement,
    *values: object,
) -> list[Any]:
    """Run a query with the bundles that have a number within the inclusive bounds. Raises StoreError."""
    history = _access(connection)
    if history is None:
        return connection.execute(query, values).fetchall()
    with history.snapshot():
        found = history.finder.keep_current(history.finder.list_between(series, *bounds))
        return history.run_with(found, query, values).fetchall()


def iter_range(
    connection: sqlite3.Connection,
    series: Series,
    bounds: tuple[int, int],
    query: DeclaredStatement,
    *values: object,
    descending: bool = False,
) -> Generator[Any, None, None]:
    """Yield the rows of a query whose first two parameters are inclusive bounds, reading few bundles at once.

    Raises StoreError.
    """
    low, high = max(bounds[0], 0), min(bounds[1], NUMBER_MAX)
    archived = min(highest_archived(connection, series), high)
    starts = range(low, archived + 1, RANGE_AT_ONCE)
    live = (max(low, archived + 1), high)
    if descending:
        yield from _iter_live(connection, query, (*live, *values))
    for start in reversed(starts) if descending else starts:
        part = (start, min(start + RANGE_AT_ONCE - 1, archived))
        yield from fetch_range(connection, series, part, query, *part, *values)
    if not descending:
        yield from _iter_live(connection, query, (*live, *values))


def _iter_live(connection: sqlite3.Connection, query: str, values: tuple[object, ...]) -> Iterator[Any]:
    cursor = connection.execute(query, values)
    try:
        yield from cursor
    finally:
        cursor.close()


def fetch_named(
    connection: sqlite3.Connection, name: str, query: DeclaredStatement, *values: object
) -> list[Any]:
    """Run a query with the bundles that its parameters ask for, and those with one more name."""
    history = _access(connection)
    if history is None or not history.finder.has_archive():
        return connection.execute(query, values).fetchall()
    with history.snapshot():
        numbers = history.finder.list_candidates(query.keys, values) | history.finder.list_named([name])
        return history.run_with(history.finder.keep_current(numbers), query, values).fetchall()


def peek_archived(connection: sqlite3.Connection, name: str, table: str) -> list[dict[str, Any]]:
    """Return a table's rows in the bundles with a name, and recall none. Raises ArchivedDayError."""
    history = _access_required(connection)
    found = history.finder.keep_current(history.finder.list_named([name]))
    return [row for number, group in found for row in history.reader.read(group, number)[table]]


def recalls_archived(connection: sqlite3.Connection) -> bool:
    """Return whether a statement's keys may bring archived trades back into the live store."""
    history = _access(connection)
    return history is not None and history.connection.is_writer and history.finder.has_archive()


def highest_archived(connection: sqlite3.Connection, series: Series) -> int:
    """Return the highest number of a series that may be archived; -1 if none is."""
    history = _access(connection)
    return -1 if history is None or history.is_included else history.finder.highest(series)


@contextmanager
def include_archived(connection: sqlite3.Connection, *tables: str) -> Iterator[None]:
    """Let a reader's queries see whole tables, by default all, from one snapshot. Raises ArchivedDayError.

    It copies their live and archived rows into temporary tables, so it takes time and room for all history.
    Within the block, other archived tables show only their live rows.
    """
    history = _access(connection)
    if history is None or history.is_included or bundle_files.find_newest_file(connection) is None:
        yield
        return
    copies = {table: f"whole_{table}" if history.has_view(table) else table for table in tables or TABLES}
    with history.snapshot():
        for table, copy in copies.items():
            _copy_definition(connection, table, copy)
            names = ", ".join(["rowid"] * (TABLES[table] == ("rowid",)) + _list_columns(connection, table))
            run_live(connection, f"INSERT INTO temp.{copy} ({names}) SELECT {names} FROM main.{table}")  # noqa: S608 - the schema's own names
        for bundle in iter_bundles(connection):
            for table, copy in copies.items():
                insert_rows(connection, f"temp.{copy}", bundle[table])
        for table in filter(history.has_view, copies):
            history.create_view(table, f"temp.{copies[table]}")
        history.is_included = True
        try:
            yield
        finally:
            history.is_included = False
        for table, copy in copies.items():
            if history.has_view(table):
                history.create_view(table, f"main.{table}")
            run_live(connection, f"DROP TABLE temp.{copy}")


def iter_bundles(connection: sqlite3.Connection) -> Iterator[Bundle]:
    """Yield all current bundles of a store, on any connection to it. Raises ArchivedDayError."""
    reader = BundleReader(connection)
    for group in bundle_files.list_groups(connection):
        for _, bundle in reader.read_current(group):
            yield bundle


def last_archived_position(connection: sqlite3.Connection, key_id: bytes) -> int:
    """Return the position of the last archived submission under a day secret; -1 if there is none."""
    reader = BundleReader(connection)
    groups = bundle_files.list_groups_under(connection, key_id)
    rows = (row for group in groups for _, bundle in reader.read_current(group) for row in bundle["said"])
    return max((row["position"] for row in rows if row["key_id"] == key_id), default=-1)


def keep_archived_messages(connection: sqlite3.Connection) -> Counter[str]:
    """Copy archived trades' messages and answers into a salvaged store, and drop its record of bundles.

    Replaying the ledger derives their other rows, and the next day's file takes them all again. Return the
    number of rows by table. Raises ArchivedDayError.
    """
    added = Counter[str]()
    with _access_required(connection).snapshot():
        for bundle in iter_bundles(connection):
            for table in ("raw", "submission", "delivery"):
                insert_rows(connection, f"main.{table}", bundle[table], "INSERT OR IGNORE")
                added[table] += len(bundle[table])
            unnumbered = [row | {"rowid": None} for row in bundle["submission"]]  # if a rowid was in use
            insert_rows(connection, "main.submission", unnumbered, "INSERT OR IGNORE")
        bundle_files.forget_files(connection)
    return added


def has_archived_submission(connection: sqlite3.Connection, raw: int) -> bool:
    """Return whether an archived trade has a submission that came in an arrival. Raises StoreError."""
    finder = _access_required(connection).finder
    return bool(finder.keep_current(finder.list_between(Series.ARRIVAL, raw, raw)))


def recall_answers(connection: sqlite3.Connection, client: str, since: int) -> None:
    """Recall the trades about which a client has had a delivery since a time. Raises ArchivedDayError."""
    if (history := _access(connection)) is not None:
        numbers = history.finder.list_between(Series.MINUTE, since // MINUTE, NUMBER_MAX)
        for one in history.finder.keep_current(numbers):
            deliveries = history.reader.read(one.group, one.number)["delivery"]
            if any(row["client"] == client and row["delivered"] >= since for row in deliveries):
                history.recall([one])


def recall_for_destruction(connection: sqlite3.Connection, key_ids: Iterable[bytes]) -> None:
    """Recall all that destroying some day secrets may read or delete, and destroy its archived copies.

    What is not deleted afterwards is archived again with the next day. Raises ArchivedDayError.
    """
    history = _access(connection)
    if history is None:
        return
    related = """SELECT 'reference ' || reference FROM main.reference
        WHERE position IN (SELECT position FROM main.said WHERE key_id IN (SELECT key_id FROM destroyed))"""
    arrivals = """SELECT raw FROM main.submission
        WHERE source IN (SELECT source FROM main.said WHERE key_id IN (SELECT key_id FROM destroyed))"""
    run_live(connection, "CREATE TEMP TABLE IF NOT EXISTS destroyed (key_id BLOB)")
    for key_id in key_ids:
        run_live(connection, "INSERT INTO destroyed VALUES (?)", key_id)
        groups = bundle_files.list_groups_under(connection, key_id)
        for group in groups:
            for _, bundle in history.reader.read_current(group):
                _bring_back(connection, bundle)
        bundle_files.destroy_groups(connection, groups)
    if history.finder.has_archive():
        asked: list[str | int] = [text for (text,) in run_live(connection, related)]
        asked += [Series.ARRIVAL.name_of(raw) for (raw,) in run_live(connection, arrivals)]
        history.recall(history.finder.keep_current(history.finder.list_named(asked)))
    run_live(connection, "DELETE FROM destroyed")
    history.reader.forget()


def recall_highest(connection: sqlite3.Connection) -> None:
    """Keep the highest row of each numbered table live after a deletion, so that no number is used twice."""
    history = _access(connection)
    for table, series in _NUMBERED.items() if history is not None else ():
        assert history is not None
        [(live,)] = run_live(connection, f"SELECT COALESCE(MAX(rowid), 0) FROM main.{table}")  # noqa: S608 - a constant
        for number in range(history.finder.highest(series), live, -1):
            if found := history.finder.keep_current(history.finder.list_between(series, number, number)):
                history.recall(found)
                break


def _bring_back(connection: sqlite3.Connection, bundle: Bundle) -> None:
    restore_bundle(connection, bundle)
    add_counts(connection, [bundle], -1)


def _access_required(connection: sqlite3.Connection) -> HistoryAccess:
    history = _access(connection)
    assert history is not None, "open_store has opened it"
    return history


def _access(connection: sqlite3.Connection) -> HistoryAccess | None:
    history = getattr(connection, "history", None)
    return history if isinstance(history, HistoryAccess) else None


def _list_columns(connection: sqlite3.Connection, table: str) -> list[str]:
    return [row[1] for row in run_live(connection, f"PRAGMA main.table_info({table})")]


def _copy_definition(connection: sqlite3.Connection, table: str, copy: str) -> None:
    """Create an empty temporary table like one of the store's, with its indexes."""
    query = """SELECT type, name, sql FROM main.sqlite_master
        WHERE tbl_name = ? AND sql NOT NULL AND type IN ('table', 'index') ORDER BY 1 DESC"""
    for kind, name, sql in run_live(connection, query, table):
        body = sql[sql.index("(") :].replace(" REFERENCES raw (id)", "")
        if kind == "table":
            run_live(connection, f"CREATE TEMP TABLE {copy} {body}")
        else:
            run_live(connection, f"CREATE INDEX temp.{copy.removesuffix(table)}{name} ON {copy} {body}")
