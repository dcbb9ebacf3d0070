"""A match worker's SQLite connection, which reads the store and records writes for the store's writer.

Inside `with connection.begun() as written:`, reads see earlier writes, as in a transaction, and also the
previous batch's writes that the writer has yet to store. All are rolled back at the end. So code that applies
an entry need not know where it runs. A query must select the columns that it orders by, or SQLite reads the
whole table.
"""

import re
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias

from typing_extensions import override

from node.core.store.connections import BUSY_SECONDS
from node.pipeline.contracts.records import ONE_RECORD

Statement: TypeAlias = tuple[str, tuple[Any, ...]]
"""A query that writes, and its values."""

_READ_AGAIN: Final = ("said", "reference", "outcome", "state", "decided", "attested", "instruction")
"""Tables of which an entry may need what one before it has written."""
_WRITTEN_ALONE: Final = ("delivery", "refused", "alarm")
_FIRST_STAYS: Final = {"attested": ("position", "sp"), "outcome": ("id",)}
"""Where the store may have such a row already, by the first of its values: ON CONFLICT DO NOTHING."""
_SELDOM_READ: Final = ("said", "reference", "outcome", "state", "decided", "attested")
"""Of these, those whose changes wait until a query may be about them: mostly none is before the lot ends."""
_POSITION: Final = {"said": 0, "reference": 1, "outcome": 1, "decided": 0, "attested": 0}
"""Which value of a new row is its position."""
_REACHED: Final = "SELECT COALESCE(MAX(sequence), 0) FROM store.archive"
_IN_STORE: Final = {ONE_RECORD: ONE_RECORD.replace("FROM ", "FROM store.")}
"""Who asks this holds ready itself what the store may lack."""
_LATE: Final = 1 << 40  # rows of a lot come after those of the store
_WRITES: Final = re.compile(r"\s*(INSERT(?: OR \w+)? INTO|UPDATE|DELETE FROM) (\w+)\b(.*)", re.DOTALL)
_READS: Final = re.compile(r"\b(?:FROM|JOIN) (\w+)")
_OF_POSITION: Final = re.compile(
    r"(?:SELECT [^()]* FROM (\w+)|UPDATE (\w+) SET [^()]*) WHERE position = \?[^()]*"
)


class LeftToWriterError(Exception):
    """A match worker met something that only the store's writer can do."""


class _Waiting:
    """Rows that are still to be written to a table of the lot. positions: theirs; None if some have none."""

    def __init__(self) -> None:
        self.rows: list[tuple[_Query, Sequence[Any]]] = []
        self.positions: set[Any] | None = set()

    def add(self, known: "_Query", values: Sequence[Any]) -> None:
        """Have one more wait."""
        self.rows.append((known, values))
        if known.position is None:
            self.positions = None
        elif self.positions is not None:
            self.positions.add(values[known.position])

    def may_meet(self, known: "_Query", values: Sequence[Any]) -> bool:
        """Whether a query may be about one of them."""
        return known.position is None or self.positions is None or values[known.position] in self.positions


class RecordingConnection(sqlite3.Connection):
    """A connection that reads the store and records its writes instead of committing. Single-threaded."""

    def __init__(self, *arguments: Any, **named: Any) -> None:
        super().__init__(*arguments, **named)
        self._written: list[Statement] = []
        self._known: dict[str, _Query] = {}
        self._waiting: dict[str, _Waiting] = {}
        self._nothing = super().execute("SELECT 1 WHERE 0")

    @contextmanager
    def transaction(self, upto: int = 0, before: Sequence[Statement] = ()) -> Iterator[list[Statement]]:
        """Read a snapshot of the store, and yield the list in which writes are recorded.

        before: the previous batch's writes, overlaid until the store has reached the sequence `upto`.
        """
        self._written = []
        self._waiting.clear()
        super().execute("BEGIN")
        try:
            if before and super().execute(_REACHED).fetchone()[0] < upto:
                for query, values in before:
                    known = self._known[query]
                    if known.in_lot:
                        self._waiting.setdefault(known.names[0], _Waiting()).add(known, values)
            yield self._written
        finally:
            super().execute("ROLLBACK")

    @override
    def execute(self, query: str, values: Any = (), /) -> sqlite3.Cursor:
        """Run a query, and keep it if it writes. Raises LeftToWriterError."""
        known = self._known.get(query) or self._learn(query)
        if known.writes:
            self._written.append((query, tuple(values)))
            if known.waits:
                self._waiting.setdefault(known.names[0], _Waiting()).add(known, values)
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
        """Write to the tables of the lot."""
        if known.fetch:
            super().execute(known.fetch, values[known.which])
        return super().execute(known.in_lot, values)

    def _learn(self, query: str) -> "_Query":
        """What a query is in the tables of the lot."""
        found = _WRITES.match(query)
        known = _writing(*found.groups()) if found is not None else _Query()
        if query in _IN_STORE:
            known = _Query(reads=_IN_STORE[query])
        elif one := _OF_POSITION.fullmatch(query):
            place = query[: query.index("position = ?")].count("?")
            known = known._replace(names=(one[1] or one[2],), position=place)
        else:
            others = (table for table in _READ_AGAIN if re.search(rf"\b{table}\b", query))
            known = known._replace(names=tuple(dict.fromkeys((*known.names, *others))))
        self._known[query] = known
        return known


class _Query(NamedTuple):
    """A query in the tables of the lot. names: of those tables, the ones that it speaks of; first its own.

    in_lot: what it is there, if it writes; nothing where nobody reads that again. fetch: what first gets the
    rows there that it meets in the store. which: the values of the query that `fetch` takes. waits: whether
    its rows wait. position: which value is the one position that it is about, if there is one. reads: the
    query as it is run, if it is another one.
    """

    writes: bool = False
    in_lot: str = ""
    fetch: str = ""
    which: slice = slice(0)
    waits: bool = False
    names: tuple[str, ...] = ()
    position: int | None = None
    reads: str = ""


@cache
def parse_table_name(query: str) -> str:
    """Return the table that a recorded statement writes. It reads no other, so table order is free."""
    found = _WRITES.match(query)
    assert found is not None, "only what writes is kept"
    return found[2]


def _writing(verb: str, table: str, rest: str) -> _Query:
    if set(_READS.findall(rest)) - {table}:
        raise LeftToWriterError(f"{verb} {table}, by what another table says")
    is_list = (verb, table) == ("DELETE FROM", "state")  # of all that the state has, lists alone end
    if table in _WRITTEN_ALONE or is_list:
        return _Query(writes=True)
    if table not in _READ_AGAIN or verb == "DELETE FROM" or (verb == "UPDATE" and "?1" in rest):
        raise LeftToWriterError(f"{verb} {table}")
    found = _Query(
        writes=True, in_lot=f"{verb} main.{table}{rest}", waits=table in _SELDOM_READ, names=(table,)
    )
    fetch = f"INSERT OR IGNORE INTO main.{table} SELECT * FROM store.{table} WHERE "  # noqa: S608 - our own words
    if verb == "UPDATE":
        change, _, which = rest.partition(" WHERE ")
        return found._replace(fetch=fetch + which, which=slice(change.count("?"), None))
    if "DO NOTHING" in rest and (keys := _FIRST_STAYS.get(table)):
        found = found._replace(
            fetch=fetch + " AND ".join(f"{key} = ?" for key in keys), which=slice(len(keys))
        )
    if rest.startswith(" VALUES"):
        found = found._replace(position=_POSITION.get(table))
    return found


def open_recording(store: Path) -> RecordingConnection:
    """Open a recording connection to the store of a running node. Raises sqlite3.Error."""
    connection = sqlite3.connect(
        ":memory:", timeout=BUSY_SECONDS, isolation_level=None, factory=RecordingConnection, uri=True
    )
    sqlite3.Connection.execute(connection, "ATTACH ? AS store", (f"{store.absolute().as_uri()}?mode=ro",))
    for table in _READ_AGAIN:
        _add(connection, table)
    return connection


def _add(connection: RecordingConnection, table: str) -> None:
    """Have a table of the store go on in one of the lot: what stands in both is as the lot has it."""
    run = connection.cursor().execute  # beside what is kept
    made = run("SELECT sql FROM store.sqlite_master WHERE tbl_name = ? AND sql IS NOT NULL", (table,))
    for (sql,) in made.fetchall():
        run(sql)
    keys = [row[1] for row in run(f"PRAGMA store.table_info({table})").fetchall() if row[5]]
    same = " AND ".join(f"late.{key} = early.{key}" for key in keys)
    late, early = "", ""
    if table == "outcome":  # of one type on both sides: else SQLite puts the view together first
        late, early = f"CAST(rowid + {_LATE} AS INTEGER) AS rowid, ", "rowid, "
    run(
        f"CREATE TEMP VIEW {table} AS SELECT {late}* FROM main.{table} UNION ALL"  # noqa: S608 - our own words
        f" SELECT {early}* FROM store.{table} AS early"
        f" WHERE NOT EXISTS (SELECT 1 FROM main.{table} AS late WHERE {same})"
    )
