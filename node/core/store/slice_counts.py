"""The counts that `yakujo status` shows, kept so that reading them does not scan the store.

Arrivals, deliveries and ledger positions are divided into slices of 1,024 numbers. The table `slice_count`
holds the counts of each slice, and their total. Triggers mark a slice as stale when a row that it counts
changes, whoever changes it. A reader takes the total and recounts the stale slices, so its figures are always
exact; the node recounts them in the background, so there are few. Only rows in the live store are counted.
"""

import json
import sqlite3
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, TypeAlias

from node.core.store.trade_query import select_between, select_field

Counts: TypeAlias = Counter[tuple[str, str]]
"""Counts by measure and name, such as ("trades", "MAGR") or ("delivered", CLIENT)."""
Slice: TypeAlias = tuple[str, int]
"""A slice's source (raw, delivery or position) and number."""

SLICE_BITS: Final = 10
WITHOUT_SENDER: Final = "without_sender"
"""The measure of open trades' messages whose client a restore could not name. Their slices stay stale."""

_TOTAL: Final = ("total", 0)
_TABLE: Final = """CREATE TABLE slice_count (
    source TEXT NOT NULL,
    slice INTEGER NOT NULL,
    state TEXT NOT NULL DEFAULT 'stale',
    counts TEXT NOT NULL DEFAULT '[]',
    PRIMARY KEY (source, slice)
) STRICT, WITHOUT ROWID"""  # state: stale, counting or counted
_NUMBERS: Final = {"raw": ("raw", "id"), "delivery": ("delivery", "number")}
_POSITIONS: Final = ("decided", "outcome")


_OPENED: Final = select_field("", "opened")
_TRADES: Final = select_between(":first", ":last", "main.")

# For each source, the queries that give measure, name and count of the numbers from :first to :last.
_QUERIES: Final = {
    "raw": (
        "SELECT 'arrivals', state, COUNT(*) FROM main.raw WHERE id BETWEEN :first AND :last GROUP BY state",
    ),
    "delivery": (
        """SELECT iif(delivered = queued - 1, 'held_back', 'delivered'), client, COUNT(*) FROM main.delivery
            WHERE number BETWEEN :first AND :last AND delivered IS NOT NULL GROUP BY 1, 2""",
        """SELECT 'refused_among_ordered', '', COUNT(*) FROM main.delivery
            CROSS JOIN main.submission USING (source, client) CROSS JOIN main.raw ON raw.id = submission.raw
            WHERE number BETWEEN :first AND :last AND kind = 'refusal' AND state = 'ordered'""",
    ),
    "position": (
        """SELECT 'results', finality, COUNT(*) FROM main.decided
            WHERE position BETWEEN :first AND :last GROUP BY finality""",
        f"""WITH trade AS MATERIALIZED (SELECT id, status FROM ({_TRADES}))
            SELECT 'trades', status, COUNT(*) FROM trade GROUP BY status
            UNION ALL SELECT 'awaiting', ifnull((SELECT json_extract(outcome, '$.waiting.of')
                FROM main.outcome WHERE outcome.trade = trade.id ORDER BY position DESC LIMIT 1), ''),
            COUNT(*) FROM trade WHERE status = 'PEND' GROUP BY 2""",  # noqa: S608 - constants
        f"""SELECT DISTINCT '{WITHOUT_SENDER}', said.source, 1
            FROM main.state CROSS JOIN json_each(state.value, '$.statements') AS statement
            CROSS JOIN main.said ON said.source = json_extract(statement.value, '$.source.raw')
            WHERE state.class = 'Half' AND {select_field("state.", "opened")} BETWEEN :first AND :last
            AND NOT ifnull(json_extract(state.value, '$.agreed'), 0) AND said.sp = :sp AND said.fault IS NULL
            AND NOT EXISTS (SELECT 1 FROM main.submission WHERE source = said.source)""",  # noqa: S608 - constants
    ),
}


def read_counts(connection: sqlite3.Connection, sp: str) -> Counts:
    """Return the counts of the live store. sp: this node's. Call it within one transaction."""
    counts = _read(connection, _TOTAL)
    for one in list_stale(connection):
        counts.subtract(_read(connection, one))
        counts.update(count_slice(connection, one, sp))
    return +counts


def list_stale(connection: sqlite3.Connection) -> list[Slice]:
    """Return the slices whose stored counts may be out of date."""
    rows = connection.execute("SELECT source, slice FROM slice_count WHERE state <> 'counted'").fetchall()
    return [(source, number) for source, number in rows]


def begin_recount(connection: sqlite3.Connection, slices: Sequence[Slice]) -> None:
    """Record that slices are about to be counted, so that `save_counts` can tell if they change meanwhile."""
    connection.executemany("UPDATE slice_count SET state = 'counting' WHERE source = ? AND slice = ?", slices)


def count_slice(connection: sqlite3.Connection, one: Slice, sp: str) -> Counts:
    """Count the rows of one slice."""
    source, number = one
    values = {"first": number << SLICE_BITS, "last": ((number + 1) << SLICE_BITS) - 1, "sp": sp}
    run_live = sqlite3.Connection.execute  # without the look-up of archived rows
    rows = [row for query in _QUERIES[source] for row in run_live(connection, query, values).fetchall()]
    return Counter({(measure, name): count for measure, name, count in rows if count})


def save_counts(connection: sqlite3.Connection, counted: Mapping[Slice, Counts]) -> None:
    """Store counts that were taken after `begin_recount`. A slice that has changed since stays stale."""
    total = _read(connection, _TOTAL)
    save = "UPDATE slice_count SET counts = ?, state = 'counted' WHERE source = ? AND slice = ? AND state = ?"
    for one, counts in counted.items():
        before = _read(connection, one)
        is_stable = all(measure != WITHOUT_SENDER for measure, _ in counts)
        if is_stable and connection.execute(save, (_encode(counts), *one, "counting")).rowcount:
            total.subtract(before)
            total.update(counts)
            if not counts:
                connection.execute("DELETE FROM slice_count WHERE source = ? AND slice = ?", one)
    connection.execute(save, (_encode(+total), *_TOTAL, "counted"))


def _read(connection: sqlite3.Connection, one: Slice) -> Counts:
    ((text,),) = connection.execute("SELECT counts FROM slice_count WHERE source = ? AND slice = ?", one)
    return Counter({(measure, name): count for measure, name, count in json.loads(text)})


def _encode(counts: Counts) -> str:
    return json.dumps([(*key, count) for key, count in sorted(counts.items())], separators=(",", ":"))


def create(connection: sqlite3.Connection) -> None:
    """Add the table, its indexes and its triggers to a store. All slices that have rows begin as stale."""
    connection.execute(_TABLE)
    connection.execute("CREATE INDEX slice_count_stale ON slice_count (source) WHERE state <> 'counted'")
    connection.execute(f"CREATE INDEX state_opened ON state ({_OPENED}) WHERE class = 'Half'")
    connection.execute("INSERT INTO slice_count (source, slice, state) VALUES (?, ?, 'counted')", _TOTAL)
    for source, (table, number) in _NUMBERS.items():
        connection.execute(_mark(source, number, f"FROM {table} WHERE true"))
    for table in _POSITIONS:
        connection.execute(_mark("position", "position", f"FROM {table} WHERE true"))
    connection.execute(_mark("position", _OPENED, "FROM state WHERE class = 'Half'"))
    for name, event, condition, marks in _list_triggers():
        connection.execute(
            f"CREATE TRIGGER count_{name} AFTER {event} WHEN {condition} BEGIN {'; '.join(marks)}; END"
        )


def _list_triggers() -> Iterator[tuple[str, str, str, list[str]]]:
    """Yield the name, event, condition and statements of each trigger."""
    for verb, row in (("INSERT", "new"), ("DELETE", "old")):
        for table, condition, marks in _list_row_marks(row):
            yield f"{table}_{verb.lower()}", f"{verb} ON {table}", condition, marks
    for table, columns, condition, marks in (
        ("raw", "state", "true", [_mark("raw", "new.id"), _mark_rejections_in("new.id")]),
        (
            "delivery",
            "number, client, queued, delivered",
            "true",
            [_mark("delivery", "old.number"), _mark("delivery", "new.number")],
        ),
        ("submission", "raw", "true", [_mark_rejections_of("new.source")]),
        ("decided", "finality", "true", [_mark("position", "new.position")]),
        ("state", "value", _is_half_or_trade("new"), [_mark_half(_half_key("new"))]),
    ):
        yield f"{table}_update", f"UPDATE OF {columns} ON {table}", condition, marks


def _list_row_marks(row: str) -> Iterator[tuple[str, str, list[str]]]:
    """Yield table, condition and statements for a row that is inserted or deleted."""
    yield "raw", "true", [_mark("raw", f"{row}.id")]
    yield "delivery", "true", [_mark("delivery", f"{row}.number")]
    yield "submission", "true", [_mark_rejections_of(f"{row}.source")]
    yield "decided", "true", [_mark("position", f"{row}.position")]
    # A result that leaves a trade unmatched or agreed changes its status only through the state.
    marks = [
        _mark("position", f"{row}.position"),
        _mark_half(f"'half/' || {row}.trade"),
        _mark_cancellations(f"{row}.trade"),
    ]
    yield "outcome", f"{row}.status NOT IN ('NMAT', 'MAGR')", marks
    marks = [
        _mark("position", select_field(f"{row}.", "opened"), f"WHERE {row}.class = 'Half'"),
        _mark_half(
            f"iif({row}.class = 'Half', 'half/' || {select_field(f'{row}.', 'other')}, {_half_key(row)})"
        ),
        _mark_cancellations(f"substr({row}.key, 6)"),
    ]
    yield "state", _is_half_or_trade(row), marks


def _is_half_or_trade(row: str) -> str:
    return f"{row}.class = 'Half' OR {row}.key GLOB 'half/*/trade'"


def _half_key(row: str) -> str:
    return f"iif({row}.class = 'Half', {row}.key, substr({row}.key, 1, length({row}.key) - length('/trade')))"


def _mark_half(key: str) -> str:
    return _mark("position", _OPENED, f"FROM state WHERE key = {key}")


def _mark_cancellations(trade: str) -> str:
    return _mark("position", "position", f"FROM outcome WHERE trade = {trade} AND status IN ('CANC', 'CANA')")


def _mark_rejections_of(source: str) -> str:
    return _mark("delivery", "number", f"FROM delivery WHERE source = {source} AND +kind = 'refusal'")


def _mark_rejections_in(raw: str) -> str:
    tables = "submission CROSS JOIN delivery USING (source)"
    return _mark("delivery", "number", f"FROM {tables} WHERE raw = {raw} AND +kind = 'refusal'")


def _mark(source: str, number: str, rows: str = "WHERE true") -> str:
    """Return the statement that marks the slice of a number as stale. rows: its FROM and WHERE clauses."""
    return (
        f"INSERT INTO slice_count (source, slice) SELECT '{source}', {number} >> {SLICE_BITS} {rows}"
        f" AND {number} IS NOT NULL ON CONFLICT DO UPDATE SET state = 'stale' WHERE state <> 'stale'"
    )


def forget_copies(connection: sqlite3.Connection) -> None:
    """Leave uncounted the rows with negative numbers, with which a benchmark fills its store."""
    connection.execute("DELETE FROM slice_count WHERE slice < 0")
