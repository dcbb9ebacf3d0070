"""A snapshot of the store, and the changes since the trade index last read it."""

import json
import sqlite3
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing
from itertools import islice
from typing import Any

from node.consortium.network_state.guests import read_guests_revision
from node.core.store.bundle_names import Series
from node.core.store.history import iter_range
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.funds.table import read_revision
from node.pipeline.settlement.status.routine_answers import HAS_NOTABLE_ANSWER
from node.pipeline.trade_view.outcome_batch import Halves, OutcomeBatch, ResultKey

StoreMarks = Mapping[str, Any]
"""High-water marks of a store: its last outcome, block, governance act and custodian message."""

_LAST = "SELECT rowid, id FROM outcome ORDER BY rowid DESC LIMIT 1"
_BLOCK = "SELECT sequence, hex(digest) FROM main.archive ORDER BY sequence DESC LIMIT 1"
_ACTS = "SELECT (SELECT MAX(position) FROM act), (SELECT COUNT(*) FROM deferred WHERE day IS NOT NULL)"
_UNSETTLED = """
    SELECT position, finality FROM decided WHERE finality IN ('open', 'provisional')
    UNION ALL SELECT position, finality FROM decided WHERE finality = 'disputed'
"""
_CUSTODIANS = """
    SELECT (SELECT COALESCE(MAX(rowid), 0) FROM instruction),
        (SELECT COALESCE(MAX(position), 0) FROM custodian_answer)
"""
# The plus keeps SQLite from searching by institution, which would read all of a firm's instructions.
_INSTRUCTED_SINCE = f"""
    SELECT trade FROM instruction WHERE rowid > ?1
    UNION SELECT trade FROM custodian_answer AS said CROSS JOIN instruction
    ON (instruction.reference = said.about OR instruction.taken_back = said.about)
    WHERE said.position > ?2 AND +instruction.institution = said.institution AND {HAS_NOTABLE_ANSWER}
"""  # noqa: S608 - a constant
_TRADES_AT = (
    "SELECT trade FROM outcome WHERE position IN (SELECT value FROM json_each(?)) AND kind = 'result'"
)
_OUTCOMES_AT = """
    SELECT position, kind, trade, outcome FROM outcome
    WHERE position IN (SELECT value FROM json_each(?)) AND kind IN ('result', 'receipt')
"""
_BETWEEN = "SELECT position, MAX(kind = 'result') FROM outcome WHERE rowid BETWEEN ? AND ? GROUP BY position"
_BACK_FROM = """
    SELECT rowid, position, kind, trade, CASE WHEN kind IN ('result', 'receipt') THEN outcome END
    FROM outcome WHERE rowid BETWEEN ? AND ? ORDER BY rowid DESC LIMIT ?
"""
_WITHOUT_RESULT = """
    SELECT value ->> 0 FROM json_each(?) WHERE NOT EXISTS (
        SELECT 1 FROM outcome WHERE trade = value ->> 0 AND position = value ->> 1)
"""


class StoreSnapshot:
    """A snapshot of the store. last: its last outcome's rowid. unsettled: non-final decisions."""

    def __init__(self, store: sqlite3.Connection) -> None:
        self.store = store
        self.known: StoreMarks = {
            "last": _first(store, declare(_LAST, "outcome"), [0, ""]),
            "block": _first(store, _BLOCK, [0, ""]),
            "funds": [read_revision(store)],
            "guests": [read_guests_revision(store)],
            "acts": _first(store, _ACTS, []),
            "custodians": _first(store, declare(_CUSTODIANS, "instruction"), []),
        }
        self.last: int = self.known["last"][0]
        self.unsettled: dict[int, str] = dict(fetch_all(store, declare(_UNSETTLED, "decided")))

    def settled_since(self, before: Mapping[int, str]) -> set[int]:
        """Return the positions whose finality has changed. before: the earlier non-final decisions."""
        now = self.unsettled
        changed = {position for position, finality in before.items() if now.get(position) != finality}
        return changed | {one for one in now.keys() - before.keys() if now[one] == "disputed"}

    def instructed_since(self, known: StoreMarks) -> dict[str, None]:
        """Return the trades with an instruction or a notable answer newer than the marks `known`."""
        if known["custodians"] == self.known["custodians"]:
            return {}
        return dict.fromkeys(
            name
            for (name,) in fetch_all(
                self.store, declare(_INSTRUCTED_SINCE, "delivery instruction"), *known["custodians"]
            )
        )

    def trades_at(self, positions: Iterable[int]) -> Halves:
        """Return the trades that have a result at one of these ledger positions."""
        statement = declare(_TRADES_AT, "outcome", positions=1)
        return dict.fromkeys(
            name for (name,) in fetch_all(self.store, statement, json.dumps(list(positions)))
        )

    def outcomes_at(self, positions: Iterable[int]) -> OutcomeBatch:
        """Return the outcomes at these ledger positions."""
        statement = declare(_OUTCOMES_AT, "outcome", positions=1)
        return OutcomeBatch(fetch_all(self.store, statement, json.dumps(list(positions))))

    def positions_after(self, rowid: int) -> dict[int, bool]:
        """Return the positions of the outcomes after a row, each with whether it has a result."""
        found: dict[int, bool] = {}
        statement = declare(_BETWEEN, "outcome")
        for position, has_result in iter_range(self.store, Series.OUTCOME, (rowid + 1, self.last), statement):
            found[position] = found.get(position, False) or bool(has_result)
        return found


def outcomes_back_from(store: sqlite3.Connection, high: int, low: int, limit: int) -> list[Any]:
    """Return rowid, position, kind, trade and JSON of the outcomes from row `high` down to after `low`."""
    with closing(
        iter_range(
            store, Series.OUTCOME, (low + 1, high), declare(_BACK_FROM, "outcome"), limit, descending=True
        )
    ) as rows:
        return list(islice(rows, limit))


def find_missing_results(store: sqlite3.Connection, results: Sequence[ResultKey]) -> list[str]:
    """Return the trades whose result at the given position the store does not have."""
    statement = declare(_WITHOUT_RESULT, "outcome", texts=1)
    return [name for (name,) in fetch_all(store, statement, json.dumps(results))]


def has_marks(store: sqlite3.Connection, known: StoreMarks) -> bool:
    """Return whether the store still has the last block and outcome that the marks name."""
    (sequence, digest), (rowid, outcome) = known["block"], known["last"]
    block = store.execute("SELECT hex(digest) FROM main.archive WHERE sequence = ?", (sequence,)).fetchone()
    query = "SELECT id FROM outcome WHERE rowid = ?"
    outcome_row = store.execute(declare(query, "outcome", outcome_row=1), (rowid,)).fetchone()
    return (block[0] if block else "", outcome_row[0] if outcome_row else "") == (digest, outcome)


def _first(connection: sqlite3.Connection, query: str, absent: list[Any]) -> list[Any]:
    row = connection.execute(query).fetchone()
    return list(row) if row is not None else absent
