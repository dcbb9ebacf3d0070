"""Decide each batch twice, by match workers and by the writer, and compare the rows that they write.

    decided = decide_twice(monkeypatch)
    ...                                     nodes with match workers: a difference stops the node
    assert decided.entries                  the workers did decide entries
    assert decided.slow_queries() == {}

The writer's own rows are kept, so the node behaves as it would without workers.
"""

import re
import sqlite3
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import pytest

from node.pipeline.match_workers.batch import store_rows
from node.pipeline.match_workers.recording_connection import RecordingConnection
from node.pipeline.publishing import block_builder
from node.pipeline.replica import lookahead
from node.pipeline.replica.lookahead import WorkerResult
from node.pipeline.replica.replica import Replica
from scenes.stores.plain_store import open_sqlite, plain_rows

_TABLES = {
    "said": "*",
    "reference": "*",
    "outcome": "*",
    "journal": "*",
    "state": "*",
    "decided": "position, key_id, digest, finality, contract",
    "attested": "*",
    "instruction": "*",
    "delivery": "id, client, kind, outcome, status, source, bytes",
    "refused": "id, client, source, reference, problems, text",
    "set_aside": "id, kind, key, state",
    "alarm": "key, text",
}
"""What follows from the ledger, without times and without what the writer does once a batch is applied."""
_SORTED = ("state", "alarm", "reference", "attested")  # whose rows have no order that anybody relies on
_NOW = re.compile(
    rb"20\d\d[-/]?\d\d[-/]?\d\d[-T ]?\d\d:?\d\d:?(\d\d)?(\.\d+)?Z?"
    rb"|\x0110=\d{3}\x01|\x019=\d+\x01|\{2:O\d{13}|\d{10}(?=[NUS]?\}\{4:)"
)
"""When a message was written, and what its format derives from that."""
_WHOLE_TABLE = re.compile(
    r"SCAN (main\.|early|late)(?!.* outcome_cancelled)|SEARCH (main\.|early).*\(\w+[<>]\?\)"
)
"""A step of a plan. Tables have these names in the views of a judge; trades that were cancelled are few."""


@dataclass
class WorkerComparison:
    """The number of entries that match workers decided, and SQLite's plans for their queries."""

    entries: int = 0
    plans: dict[str, list[str]] = field(default_factory=dict)

    def slow_queries(self) -> dict[str, list[str]]:
        """Queries that read a whole table of the store, with these steps."""
        found = {query: list(filter(_WHOLE_TABLE.match, plan)) for query, plan in self.plans.items()}
        return {query: steps for query, steps in found.items() if steps}


def decide_twice(monkeypatch: pytest.MonkeyPatch) -> WorkerComparison:
    """Make all nodes of a test decide twice each entry that match workers can decide."""
    decided, apply, execute = WorkerComparison(), Replica._apply, RecordingConnection.execute

    def apply_twice(
        self: Replica, connection: sqlite3.Connection, batch: Any, judged: WorkerResult | None
    ) -> Any:
        if judged is None or judged.rests_on != self.application.state_token():
            return apply(self, connection, batch, judged)
        others = _copied(connection)
        for position in sorted(judged.rows.of_entries):
            store_rows(others, judged.rows.of_entries[position])
        store_rows(others, judged.rows.state)
        done = apply(self, connection, batch, None)
        for table in _TABLES:
            assert _rows(others, table) == _rows(connection, table), f"judges write another {table}"
        others.close()
        self._decides = False  # so that match workers go on with what they hold ready
        decided.entries += len(judged.rows.of_entries)
        return done

    def explained(self: RecordingConnection, query: str, values: Sequence[Any] = ()) -> sqlite3.Cursor:
        done = execute(self, query, values)
        if query not in decided.plans:
            known = self._known[query]
            asked = [(known.fetch, values)] if known.writes else [(query, values)]
            decided.plans[query] = [
                row[3]
                for one, given in asked
                if one
                for row in sqlite3.Connection.execute(self, f"EXPLAIN QUERY PLAN {one}", given)
            ]
        return done

    monkeypatch.setattr(Replica, "_apply", apply_twice)
    monkeypatch.setattr(RecordingConnection, "execute", explained)
    monkeypatch.setattr(lookahead, "WORTH_JUDGING", 1)
    monkeypatch.setattr(block_builder, "WORTH_A_SECOND", 1)
    return decided


def _copied(connection: sqlite3.Connection) -> sqlite3.Connection:
    """The tables as they are now, in memory."""
    made = open_sqlite(":memory:", isolation_level=None, check_same_thread=False)
    for table in (*_TABLES, "outbox", "due_message"):  # instructing also writes these
        query = "SELECT sql FROM sqlite_master WHERE tbl_name = ? AND type = 'table'"
        [(sql,)] = connection.execute(query, (table,)).fetchall()
        made.execute(sql)
        rows = connection.execute(f"SELECT * FROM {table}").fetchall()  # noqa: S608 - our own words
        if rows:
            made.executemany(f"INSERT INTO {table} VALUES ({', '.join('?' * len(rows[0]))})", rows)  # noqa: S608 - as above
    return made


def _rows(connection: sqlite3.Connection, table: str) -> list[tuple[Any, ...]]:
    whole = plain_rows(connection.execute(f"SELECT {_TABLES[table]} FROM {table}"))  # noqa: S608 - our own words
    rows = [tuple(_NOW.sub(b"", one) if isinstance(one, bytes) else one for one in row) for row in whole]
    return sorted(rows) if table in _SORTED else rows
