"""Choose a bounded sample of a store's recent work. The queries fit the tables of every release."""

import json
import re
import sqlite3
from collections import defaultdict
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import Final, TypeVar

from node.core.store.connections import fetch_all

DAYS: Final = 7  # before the last arrival
ARRIVALS_MAX: Final = 1_000
ARRIVAL_BYTES_MAX: Final = 2_000_000  # of all together
INSTRUCTIONS_MAX: Final = 500
ROWS_SEARCHED: Final = 50_000  # the last ones of a table, among which the sample is chosen
HISTORY_BYTES_MAX: Final = 50_000_000  # of the results of the sampled trades
_NEIGHBOURS_MAX: Final = 1_000
_DAY_MICROSECONDS: Final = 86_400_000_000

_CITED_SOURCE: Final = re.compile(r'"raw": ?"([0-9a-f]{64})"')
_ARRIVALS: Final = """SELECT id, client, length(bytes) FROM raw
    WHERE id > (SELECT MAX(id) FROM raw) - ? AND received >= ? AND +state IN ('ordered', 'answered')
    AND length(bytes) > 0 ORDER BY id DESC"""
# The join leaves the instructions that this node has sent itself.
_INSTRUCTIONS: Final = """
    SELECT reference, position, client, json_extract(expand(instruction), '$.place') FROM instruction
    CROSS JOIN delivery ON id > reference || '-' AND id < reference || '.'
    WHERE instruction.rowid > (SELECT MAX(rowid) FROM instruction) - ? AND queued >= ?
    AND +standing IN ('instructed', 'settled') AND latest = position ORDER BY instruction.rowid DESC"""
_POSITIONS_OF_ARRIVAL: Final = "SELECT position FROM submission CROSS JOIN said USING (source) WHERE raw = ?"
_POSITIONS_OF_TRADE: Final = "SELECT position FROM outcome WHERE trade = ?"
_SIDES: Final = "SELECT ?1 UNION SELECT json_extract(value, '$.other') FROM state WHERE key = 'half/' || ?1"
# One reminder has results for many unrelated trades.
_OUTCOMES: Final = """SELECT trade, outcome FROM outcome
    WHERE position = ? AND json_extract(outcome, '$.deadline') IS NULL"""

_Item = TypeVar("_Item")


@dataclass(slots=True)
class RecentWork:
    """A sample. positions, trades: the whole history of the trades that it concerns."""

    arrivals: list[int] = field(default_factory=list)
    instructions: list[str] = field(default_factory=list)
    positions: set[int] = field(default_factory=set)
    trades: set[str] = field(default_factory=set)


def choose_recent_work(connection: sqlite3.Connection) -> RecentWork:
    """Choose the newest work of each client and depository in turn, so that a busy one hides no other."""
    work = RecentWork()
    last = fetch_all(connection, "SELECT received FROM raw ORDER BY id DESC LIMIT 1")
    since = last[0][0] - DAYS * _DAY_MICROSECONDS if last else 0
    history = _HistoryCollector(connection, work)

    for reference, position in _list_instructions(connection, since):
        if history.add(position, HISTORY_BYTES_MAX // 2):  # the other half is for the messages
            work.instructions.append(reference)

    work.arrivals = _list_arrivals(connection, since)
    for arrival in work.arrivals:
        for (position,) in fetch_all(connection, _POSITIONS_OF_ARRIVAL, arrival):
            history.add(position, HISTORY_BYTES_MAX)

    # A counterparty's message can hold a trade without being a part of it.
    query = "SELECT position FROM said ORDER BY position DESC LIMIT ?"
    for (position,) in fetch_all(connection, query, _NEIGHBOURS_MAX) if work.instructions else ():
        history.add(position, HISTORY_BYTES_MAX)
    return work


def _list_instructions(connection: sqlite3.Connection, since: int) -> list[tuple[str, int]]:
    """List reference and position of sent instructions that still stand."""
    if not fetch_all(connection, "SELECT 1 FROM sqlite_master WHERE name = 'instruction'"):  # since 0.3.0
        return []
    rows = fetch_all(connection, _INSTRUCTIONS, ROWS_SEARCHED, since)
    ordered = _interleave(((client, place), (name, position)) for name, position, client, place in rows)
    return list(dict.fromkeys(ordered))[:INSTRUCTIONS_MAX]


def _list_arrivals(connection: sqlite3.Connection, since: int) -> list[int]:
    rows = fetch_all(connection, _ARRIVALS, ROWS_SEARCHED, since)
    chosen, bytes_left = list[int](), ARRIVAL_BYTES_MAX
    for arrival, size in _interleave((client, (arrival, size)) for arrival, client, size in rows):
        if size <= bytes_left and len(chosen) < ARRIVALS_MAX:
            chosen.append(arrival)
            bytes_left -= size
    return chosen


def _interleave(keyed: Iterable[tuple[Hashable, _Item]]) -> list[_Item]:
    """Return the first item of each key, then the second of each, and so on."""
    groups = defaultdict[Hashable, list[_Item]](list)
    for key, item in keyed:
        groups[key].append(item)
    return [item for turn in zip_longest(*groups.values()) for item in turn if item is not None]


class _HistoryCollector:
    """Adds whole trades to a sample: a check would fail on a part of a trade's history."""

    def __init__(self, connection: sqlite3.Connection, work: RecentWork) -> None:
        self._connection, self._work = connection, work
        self._bytes_read = 0

    def add(self, first: int, bytes_max: int) -> bool:
        """Add a ledger position with all that shares a trade with it; False if the limit prevents that."""
        positions, trades, sources, pending = set[int](), set[str](), set[str](), [first]
        while pending:
            position = pending.pop()
            if position in positions or position in self._work.positions:
                continue
            if self._bytes_read > bytes_max:
                return False
            positions.add(position)
            for trade, text in fetch_all(self._connection, _OUTCOMES, position):
                self._bytes_read += len(text)
                for (side,) in fetch_all(self._connection, _SIDES, trade) if trade not in trades else ():
                    if side is not None:
                        trades.add(side)
                        pending += self._list_positions(_POSITIONS_OF_TRADE, side)
                cited = set(_CITED_SOURCE.findall(text)) - sources
                sources |= cited
                query = "SELECT position FROM json_each(?) CROSS JOIN said WHERE source = value"
                pending += self._list_positions(query, json.dumps(list(cited)))
        self._work.positions |= positions
        self._work.trades |= trades
        return True

    def _list_positions(self, query: str, value: str) -> list[int]:
        return [position for (position,) in fetch_all(self._connection, query, value)]
