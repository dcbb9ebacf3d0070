"""Temporary SQLite tables with the state of each half (one side of a trade) while statistics are counted.

A trade has the id of its earlier half (canonical/contracts/matching/v1/records.py). The tables keep memory
use independent of the number of trades. They hold only ids, positions, counts and field names, because
SQLite's temporary files lie outside the node's folder.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import closing
from typing import NamedTuple

from canonical.message import Role
from canonical.result import TradeStatus
from node.pipeline.trade_view.trade_ids import find_half, list_lost_halves
from node.reporting.stats.finality import DecisionFinality
from node.reporting.stats.outcomes import SourceOutline
from node.reporting.stats.trade import FundName

CACHE_KIB = 16_384
_TABLES = (
    "CREATE TEMP TABLE half (half TEXT PRIMARY KEY, grp INTEGER, broker INTEGER, investor INTEGER,"
    " own INTEGER, other INTEGER, alone INTEGER, partner TEXT, status TEXT, how TEXT,"
    " agreed_at INTEGER, funds INTEGER, matched INTEGER, finality TEXT, until INTEGER,"
    " joined TEXT) WITHOUT ROWID",
    "CREATE TEMP TABLE amended (position INTEGER PRIMARY KEY, grp INTEGER, after INTEGER)",
    "CREATE TEMP TABLE parting (half TEXT, grp INTEGER, fund INTEGER, field TEXT)",
    "CREATE TEMP TABLE unmatched (half TEXT, grp INTEGER, fund INTEGER)",
)
_NAMES = ("half", "amended", "parting", "unmatched")
_NOTE_SENDER = {
    Role.BROKER: "INSERT INTO half (half, grp, broker) VALUES (?, ?, ?) ON CONFLICT (half) DO UPDATE SET"
    " grp = COALESCE(excluded.grp, grp), broker = COALESCE(broker, excluded.broker)",
    Role.INVESTOR: "INSERT INTO half (half, grp, investor) VALUES (?, ?, ?) ON CONFLICT (half) DO UPDATE SET"
    " grp = COALESCE(excluded.grp, grp), investor = COALESCE(investor, excluded.investor)",
}
_STOOD = (
    "INSERT INTO half (half, grp, own, partner, status, how, agreed_at, funds, matched, finality, until)"
    " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT (half) DO UPDATE SET grp = excluded.grp,"
    " own = excluded.own, partner = excluded.partner, status = excluded.status, how = excluded.how,"
    " agreed_at = excluded.agreed_at, funds = excluded.funds, matched = excluded.matched,"
    " finality = excluded.finality, until = excluded.until"
)
_PARTNER = (
    "INSERT INTO half (half, other) VALUES (?, ?) ON CONFLICT (half) DO UPDATE SET"
    " other = MAX(COALESCE(other, -1), excluded.other)"
)
_ALONE = (
    "INSERT INTO half (half, alone) VALUES (?, ?) ON CONFLICT (half) DO UPDATE SET"
    " alone = MAX(COALESCE(alone, -1), excluded.alone)"
)
_JOINED = (
    "UPDATE temp.half SET other = own WHERE joined IS NOT NULL AND own <= (SELECT"
    " MAX(COALESCE(whole.own, -1), COALESCE(whole.other, -1)) FROM temp.half AS whole"
    " WHERE whole.half = half.joined)"
)
_IS_ALONE = "COALESCE(half.alone, -1) > COALESCE(half.own, -1)"
# A half that was paired into another trade, and has not been unpaired since, is not counted as a trade.
_COUNTS = "COALESCE(MAX(COALESCE(half.own, -1), COALESCE(half.alone, -1)) > half.other, TRUE)"


class TradeEndState(NamedTuple):
    """A trade's state at the end of counting. broker, investor: the position of each side's first message.

    finality: of its last result; final if it has none. until: the cut-off for an on-time match.
    """

    group: int
    status: TradeStatus
    how: str
    agreed_at: int | None
    funds: int
    matched: int
    broker: int | None
    investor: int | None
    finality: DecisionFinality = DecisionFinality.FINAL
    until: int = 0


class HalfTables:
    """Context manager for the temporary tables of trade sides. `group` is the number of a tally."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._funds: dict[FundName, int] = {}  # each fund's number in the tables

    def __enter__(self) -> "HalfTables":
        self._connection.execute(f"PRAGMA temp.cache_size = -{CACHE_KIB}")
        self._drop()
        for statement in _TABLES:
            self._connection.execute(statement)
        return self

    def __exit__(self, *_: object) -> None:
        self._drop()

    def _drop(self) -> None:
        for name in _NAMES:
            self._connection.execute(f"DROP TABLE IF EXISTS temp.{name}")

    def find_half(self, broker: str, investor: str, word: SourceOutline) -> str | None:
        """Return the id of the half that a message belongs to; None if no longer in the state."""
        return find_half(self._connection, (broker, investor, word.author, word.reference), word.kind.value)

    def record_message(self, half: str, group: int | None, author: Role, position: int) -> None:
        """Record a side's message for a half. group: None if the message has no trade date."""
        self._connection.execute(_NOTE_SENDER[author], (half, group, position))

    def find_group(self, half: str) -> int | None:
        """Return the number of the tally in which a half is counted, or None."""
        row = self._connection.execute("SELECT grp FROM temp.half WHERE half = ?", (half,)).fetchone()
        return row[0] if row is not None else None

    def find_role(self, half: str) -> Role | None:
        """Return the side that first sent a message for a half; None if unknown."""
        query = "SELECT broker, investor FROM temp.half WHERE half = ?"
        row = self._connection.execute(query, (half,)).fetchone()
        positions = {role: at for role, at in zip(Role, row or (None, None), strict=True) if at is not None}
        return min(positions, key=lambda role: positions[role]) if positions else None

    def record_amendment(self, position: int, group: int) -> None:
        """Record that a replacement message was accepted at a position."""
        self._connection.execute("INSERT OR REPLACE INTO temp.amended VALUES (?, ?, 0)", (position, group))

    def mark_after_match(self, position: int) -> None:
        """Mark the replacement at a position as amending an agreed trade."""
        self._connection.execute("UPDATE temp.amended SET after = 1 WHERE position = ?", (position,))

    def record_pairing(self, half: str, position: int) -> None:
        """Record that a result named this half as the later half of a trade."""
        self._connection.execute(_PARTNER, (half, position))

    def record_unpairing(self, half: str, position: int) -> None:
        """Record that a half is unpaired because its trade's earlier half was cancelled."""
        self._connection.execute(_ALONE, (half, position))

    def record_state(self, half: str, last: int, partner: str | None, standing: TradeEndState) -> None:
        """Record a trade's state as of its last result. partner: its other half, if it ever had one."""
        row = (half, standing.group, last, partner, standing.status.value, standing.how, standing.agreed_at)
        counted = (standing.funds, standing.matched, standing.finality.value, standing.until)
        self._connection.execute(_STOOD, (*row, *counted))

    def record_joining(self, half: str, whole: str) -> None:
        """Record that the messages of a half now belong to another."""
        self._connection.execute("UPDATE temp.half SET joined = ? WHERE half = ?", (whole, half))

    def drop_joined(self) -> None:
        """Stop counting each half that has joined another, if a later result of that one was counted."""
        self._connection.execute(_JOINED)

    def record_mismatch(self, half: str, group: int, fund: FundName, field: str) -> None:
        """Record an unresolved mismatch in a field of a trade's fund or block."""
        row = (half, group, self._number(fund), field)
        self._connection.execute("INSERT INTO temp.parting VALUES (?, ?, ?, ?)", row)

    def record_unmatched(self, half: str, group: int, fund: FundName) -> None:
        """Record that a fund of a trade is unmatched."""
        row = (half, group, self._number(fund))
        self._connection.execute("INSERT INTO temp.unmatched VALUES (?, ?, ?)", row)

    def _number(self, fund: FundName) -> int:
        return self._funds.setdefault(fund, len(self._funds))

    def end_states(self) -> Iterator[tuple[str, TradeEndState]]:
        """Yield the id and final state of every trade. A half without a result counts as unmatched."""
        query = (
            f"SELECT half.half, half.grp, CASE WHEN {_IS_ALONE} THEN 'NMAT' ELSE half.status END, half.how,"  # noqa: S608 - constants
            " half.agreed_at, half.funds, half.matched,"
            " MIN(COALESCE(half.broker, mate.broker), COALESCE(mate.broker, half.broker)),"
            " MIN(COALESCE(half.investor, mate.investor), COALESCE(mate.investor, half.investor)),"
            f" CASE WHEN {_IS_ALONE} THEN 'final' ELSE COALESCE(half.finality, 'final') END,"
            " COALESCE(half.until, 0)"
            " FROM temp.half LEFT JOIN temp.half AS mate ON mate.half = half.partner"
            f" WHERE half.grp IS NOT NULL AND {_COUNTS}"
        )
        lost = list_lost_halves(self._connection)
        with closing(self._connection.execute(query)) as rows:
            for half, group, status, how, agreed_at, funds, matched, broker, investor, *last in rows:
                finality, until = last
                if half in lost:
                    status, finality = TradeStatus.UNKNOWN, DecisionFinality.FINAL  # noqa: PLW2901 - overridden
                state = (group, TradeStatus(status or TradeStatus.UNMATCHED), how or "", agreed_at)
                rest = (funds or 0, matched or 0, broker, investor, DecisionFinality(finality), until)
                yield half, TradeEndState._make((*state, *rest))

    def mismatches(self) -> Iterator[tuple[int, FundName, str, bool]]:
        """Yield group, fund and field of each unresolved mismatch, and whether its trade exists."""
        query = (
            f"SELECT parting.grp, fund, field, {_COUNTS}"  # noqa: S608 - constants
            " FROM temp.parting JOIN temp.half USING (half)"
        )
        names = list(self._funds)
        with closing(self._connection.execute(query)) as rows:
            for group, fund, field, counts in rows:
                yield group, names[fund], field, bool(counts)

    def unmatched(self) -> Iterator[tuple[int, FundName, int]]:
        """Yield group, fund and the number of trades in which that fund is unmatched."""
        query = (
            "SELECT unmatched.grp, fund, COUNT(*) FROM temp.unmatched JOIN temp.half USING (half)"  # noqa: S608 - constants
            f" WHERE {_COUNTS} GROUP BY unmatched.grp, fund"
        )
        names = list(self._funds)
        with closing(self._connection.execute(query)) as rows:
            for group, fund, count in rows:
                yield group, names[fund], count

    def amendments(self) -> Iterator[tuple[int, bool, int]]:
        """Yield group, whether the amendments came after the match, and their number."""
        with closing(
            self._connection.execute("SELECT grp, after, COUNT(*) FROM temp.amended GROUP BY grp, after")
        ) as rows:
            for group, after, count in rows:
                yield group, bool(after), count
