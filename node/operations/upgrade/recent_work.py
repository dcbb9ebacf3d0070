"""Find a store's recent work, and divide it into batches that fit into memory.

The queries fit the tables of every release.
"""

import json
import re
import sqlite3
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import accumulate, chain, zip_longest
from typing import Any, Final, NamedTuple, TypeVar

from node.core.store.connections import fetch_all

DAYS: Final = 7  # before the last arrival
ARRIVALS_MAX: Final = 1_000
ARRIVAL_BYTES_MAX: Final = 2_000_000  # of all together
NEWEST_BYTES_MAX: Final = 20_000_000  # of each client's newest arrival, which the two limits above leave out
INSTRUCTIONS_MAX: Final = 500
ROWS_SEARCHED: Final = 50_000  # at once; so many old rows in a row end the search
HISTORY_BYTES_MAX: Final = 50_000_000  # of the results of a batch's trades
_NEIGHBOURS_MAX: Final = 1_000
_DAY_MICROSECONDS: Final = 86_400_000_000

_CITED_SOURCE: Final = re.compile(r'"raw": ?"([0-9a-f]{64})"')
_ARRIVALS: Final = """SELECT id, client, length(bytes), (
        SELECT COUNT(*) FROM submission WHERE submission.raw = raw.id
        AND {is_message} AND ({is_recorded} OR EXISTS (
            SELECT 1 FROM said WHERE fault IS NULL
            AND said.source = IFNULL(json_extract(echo, '$."@whole"'), submission.source)
            AND NOT EXISTS (SELECT 1 FROM outcome WHERE position = said.position AND kind = 'rejection'))))
    FROM raw WHERE id > ?1 AND id <= ?2 AND received >= ?3 AND +state IN ('ordered', 'answered')
    AND length(bytes) > 0 ORDER BY id DESC"""
# Other rows hold facts that several messages add to, or stand for a message whose parts have their own.
_IS_MESSAGE: Final = """NOT (fate = 'recorded' AND mapping = '' AND reference <> '') AND NOT EXISTS (
    SELECT 1 FROM submission AS part
    WHERE part.fate = 'part' AND json_extract(part.echo, '$."@whole"') = submission.source || '')"""
# The join leaves the instructions that this node has sent itself. The depository is costly to read.
_INSTRUCTIONS: Final = f"""
    SELECT reference, position, client, iif(
        instruction.rowid > (SELECT MAX(rowid) FROM instruction) - {ROWS_SEARCHED},
        json_extract(expand(instruction), '$.place'), NULL)
    FROM instruction CROSS JOIN delivery ON id > reference || '-' AND id < reference || '.'
    WHERE instruction.rowid > ?1 AND instruction.rowid <= ?2 AND queued >= ?3
    AND +standing IN ('instructed', 'settled') AND latest = position ORDER BY instruction.rowid DESC"""  # noqa: S608 - a constant
_POSITIONS_OF_ARRIVAL: Final = """SELECT position FROM submission CROSS JOIN said
    ON said.source = IFNULL(json_extract(echo, '$."@whole"'), submission.source) WHERE raw = ?"""
_NEIGHBOURS: Final = """SELECT position FROM said WHERE position <= (
        SELECT MAX(position) FROM (SELECT position FROM said WHERE position >= ?1 ORDER BY 1 LIMIT ?2 / 2))
    ORDER BY position DESC LIMIT ?2"""
_POSITIONS_OF_TRADE: Final = "SELECT position FROM outcome WHERE trade = ?"
_SIDES: Final = "SELECT ?1 UNION SELECT json_extract(value, '$.other') FROM state WHERE key = 'half/' || ?1"
# One reminder has results for many unrelated trades.
_OUTCOMES: Final = """SELECT trade, outcome FROM outcome
    WHERE position = ? AND json_extract(outcome, '$.deadline') IS NULL"""

_Item = TypeVar("_Item")


class RecentArrival(NamedTuple):
    """A file or message as it came. size: in bytes. messages: how many of its messages were accepted."""

    number: int
    client: str
    size: int
    messages: int


class SentInstruction(NamedTuple):
    """An instruction that still stands. position: of its result. place: its depository, if it was read."""

    reference: str
    position: int
    client: str
    place: str | None


@dataclass(slots=True)
class RecentWork:
    """A batch. positions, trades: the whole history of the trades that it concerns."""

    arrivals: list[int] = field(default_factory=list)
    instructions: list[SentInstruction] = field(default_factory=list)
    positions: set[int] = field(default_factory=set)
    trades: set[str] = field(default_factory=set)


def iter_arrivals(connection: sqlite3.Connection, clients: Collection[str]) -> Iterator[RecentArrival]:
    """Yield these clients' recent arrivals that have an accepted message, the newest first."""
    is_message, is_recorded = (_IS_MESSAGE, "fate = 'recorded'") if has_message_states(connection) else (1, 0)
    rows = _iter_recent(connection, "raw", _ARRIVALS.format(is_message=is_message, is_recorded=is_recorded))
    return (one for one in map(RecentArrival._make, rows) if one.messages and one.client in clients)


def iter_instructions(connection: sqlite3.Connection) -> Iterator[SentInstruction]:
    """Yield the recent instructions, the newest first, once for each client that has got them."""
    if fetch_all(connection, "SELECT 1 FROM sqlite_master WHERE name = 'instruction'"):  # since 0.3.0
        yield from map(SentInstruction._make, _iter_recent(connection, "instruction", _INSTRUCTIONS))


def has_ever_submitted(connection: sqlite3.Connection, client: str) -> bool:
    """Return whether the store has an arrival of a client that has reached the ledger, of any age."""
    query = "SELECT 1 FROM raw WHERE client = ? AND +state = 'ordered' LIMIT 1"
    return bool(fetch_all(connection, query, client))


def has_message_states(connection: sqlite3.Connection) -> bool:
    """Return whether a store says which messages are parts or only recorded. The first releases do not."""
    return bool(fetch_all(connection, "SELECT 1 FROM sqlite_master WHERE name = 'submission_part'"))


def _iter_recent(connection: sqlite3.Connection, table: str, query: str) -> Iterator[Any]:
    """Run a query backwards over a table, in short reads, which keep no snapshot open."""
    last = fetch_all(connection, "SELECT received FROM raw ORDER BY id DESC LIMIT 1")
    since = last[0][0] - DAYS * _DAY_MICROSECONDS if last else 0
    [(upto,)] = fetch_all(connection, f"SELECT IFNULL(MAX(rowid), 0) FROM {table}")  # noqa: S608 - this module's names
    while rows := fetch_all(connection, query, upto - ROWS_SEARCHED, upto, since):
        yield from dict.fromkeys(rows)
        upto -= ROWS_SEARCHED


def sample_arrivals(arrivals: Iterable[RecentArrival]) -> list[RecentArrival]:
    """Choose each client's newest arrival, and share the budget equally for those before it."""
    by_client = _keep_first(((one.client, one) for one in arrivals), ARRIVALS_MAX + 1)
    newest = sorted((own.pop(0) for own in by_client), key=lambda one: one.size)
    # A client's turn comes by what it has used, so neither many messages nor large files crowd others out.
    least = ARRIVAL_BYTES_MAX / ARRIVALS_MAX
    turns = sorted(
        turn
        for own in by_client
        for turn in zip(accumulate(max(one.size, least) for one in own), own, strict=True)
    )
    earlier = _take_fitting((one for _, one in turns), ARRIVAL_BYTES_MAX)[:ARRIVALS_MAX]
    return [*_take_fitting(newest, NEWEST_BYTES_MAX), *earlier]


def sample_instructions(instructions: Iterable[SentInstruction]) -> list[SentInstruction]:
    """Choose the newest instructions of each client in turn, and of each of its depositories in turn."""
    by_place = _keep_first((((one.client, one.place), one) for one in instructions), INSTRUCTIONS_MAX)
    by_client = _keep_first(((one.client, one) for one in _interleave(by_place)), INSTRUCTIONS_MAX)
    return _interleave(by_client)[:INSTRUCTIONS_MAX]


def iter_batches(
    connection: sqlite3.Connection, items: Iterable[RecentArrival | SentInstruction]
) -> Iterator[RecentWork]:
    """Divide work into batches, each with the history of its trades.

    A batch ends with the item that fills it. While it is yielded, the connection is in a transaction that
    shows the store as the batch has found it, although the node writes on. The caller must end that.
    """
    pending = iter(items)
    for first in pending:
        connection.execute("BEGIN")
        work, size = RecentWork(), 0
        history = _HistoryCollector(connection, work)
        for item in chain([first], pending):
            if isinstance(item, RecentArrival):
                work.arrivals.append(item.number)
                size += item.size
                history.add(history.list_positions(_POSITIONS_OF_ARRIVAL, item.number))
            else:
                work.instructions.append(item)
                history.add([item.position])
            is_full = len(work.arrivals) >= ARRIVALS_MAX or len(work.instructions) >= INSTRUCTIONS_MAX
            if is_full or size >= ARRIVAL_BYTES_MAX or history.is_full:
                break
        # A counterparty's message can hold a trade without being a part of it.
        if work.instructions:
            newest = max(one.position for one in work.instructions)
            for position in history.list_positions(_NEIGHBOURS, newest, _NEIGHBOURS_MAX):
                if not history.is_full:
                    history.add([position])
        yield work


def _keep_first(keyed: Iterable[tuple[Hashable, _Item]], limit: int) -> list[list[_Item]]:
    """Group items by their keys, and keep the first ones of each."""
    groups = defaultdict[Hashable, list[_Item]](list)
    for key, item in keyed:
        if len(groups[key]) < limit:
            groups[key].append(item)
    return list(groups.values())


def _take_fitting(arrivals: Iterable[RecentArrival], bytes_left: int) -> list[RecentArrival]:
    chosen = list[RecentArrival]()
    for arrival in arrivals:
        if arrival.size <= bytes_left:
            chosen.append(arrival)
            bytes_left -= arrival.size
    return chosen


def _interleave(groups: Iterable[list[_Item]]) -> list[_Item]:
    """Return the first item of each group, then the second of each, and so on."""
    return [item for turn in zip_longest(*groups) for item in turn if item is not None]


class _HistoryCollector:
    """Adds whole trades to a batch: a check would fail on a part of a trade's history."""

    def __init__(self, connection: sqlite3.Connection, work: RecentWork) -> None:
        self._connection, self._work = connection, work
        self._bytes_read = 0

    @property
    def is_full(self) -> bool:
        """Whether the batch has reached its limit."""
        return self._bytes_read >= HISTORY_BYTES_MAX

    def add(self, first: Iterable[int]) -> None:
        """Add ledger positions, with all that shares a trade with them."""
        positions, trades = self._work.positions, self._work.trades
        sources, pending = set[str](), list(first)
        while pending:
            if (position := pending.pop()) in positions:
                continue
            positions.add(position)
            for trade, text in fetch_all(self._connection, _OUTCOMES, position):
                self._bytes_read += len(text)
                for (side,) in fetch_all(self._connection, _SIDES, trade) if trade not in trades else ():
                    if side is not None:
                        trades.add(side)
                        pending += self.list_positions(_POSITIONS_OF_TRADE, side)
                cited = set(_CITED_SOURCE.findall(text)) - sources
                sources |= cited
                query = "SELECT position FROM json_each(?) CROSS JOIN said WHERE source = value"
                pending += self.list_positions(query, json.dumps(list(cited)))

    def list_positions(self, query: str, *values: object) -> list[int]:
        """Run a query for ledger positions."""
        return [position for (position,) in fetch_all(self._connection, query, *values)]
