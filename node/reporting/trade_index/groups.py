"""Trades read from the store, beside the rows that the index has of them: for both writing and showing."""

import json
import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from datetime import date
from typing import Any, NamedTuple

from canonical.result import TradeStatus
from node.core.store.store import fetch_all
from node.pipeline.trade_view.half_outline import HalfOutline, read_halves
from node.pipeline.trade_view.listing import read_trades_among
from node.pipeline.trade_view.outcome_batch import ResultKey
from node.pipeline.trade_view.trade_summary import OPEN, TradeView

_ROWS_OF_HALVES = """
    SELECT half.id, number, shown.id, other, relationship, trade_date, settlement_date, status, isin,
           japan_code, quantity, amount, would_fail, changed, facts, funds, words, investor_facts,
           investor_settlement_date, investor_isin, investor_japan_code, investor_quantity, investor_amount
    FROM json_each(?) AS asked CROSS JOIN half ON half.id = asked.value
    CROSS JOIN shown ON number = half.trade CROSS JOIN trade USING (number)
"""
_OPEN_HALVES = f"""
    SELECT id, other FROM trade JOIN shown USING (number)
    WHERE trade_date <= ?1 AND status IN ({", ".join(repr(one.value) for one in OPEN)})
    AND relationship IN (SELECT relationship FROM relationship WHERE ?2 IN ('', broker, investor))
"""  # noqa: S608 - constants, as in the partial index

Row = tuple[Any, ...]


class HalfGroup(NamedTuple):
    """Halves (sides of trades) that are or were paired, with their index rows and current trades."""

    halves: AbstractSet[str]
    before: dict[int, Row]  # the index's rows of their trades, by number
    trades: list[TradeView]  # their trades as the store has them now

    def list_agreed(self) -> list[ResultKey]:
        """List the agreed trades, each with the position of its last result."""
        agreed = (one.summary for one in self.trades if one.summary.status is TradeStatus.MATCH_AGREED)
        return [(trade.id, trade.changed) for trade in agreed if trade.changed is not None]


def read_groups(
    index: sqlite3.Connection, store: sqlite3.Connection, names: Iterable[str]
) -> list[HalfGroup]:
    """Read the trades of some halves, and of all that these are or were paired with."""
    found = list(_connect(index, store, names))
    trades = read_trades_among(store, {name: one for halves, _ in found for name, one in halves.items()})
    return [
        HalfGroup(halves.keys(), before, [trades[name] for name in halves if name in trades])
        for halves, before in found
    ]


def list_open_halves(index: sqlite3.Connection, institution: str = "") -> list[str]:
    """List the halves of the trades that the index shows as open: those of one institution, or all."""
    rows = fetch_all(index, _OPEN_HALVES, date.max.toordinal(), institution)
    return [name for row in rows for name in row if name]


def _connect(
    index: sqlite3.Connection, store: sqlite3.Connection, names: Iterable[str]
) -> Iterator[tuple[dict[str, HalfOutline | None], dict[int, Row]]]:
    """Yield each set of connected halves with its index rows. A half that the store has dropped is None."""
    halves, rows = dict[str, HalfOutline | None](), dict[str, Row]()
    near = defaultdict[str, set[str]](set)
    asked = list(names)
    while asked:
        found = read_halves(store, asked)
        rows |= {name: row for name, *row in index.execute(_ROWS_OF_HALVES, (json.dumps(asked),))}
        for name in asked:
            half = halves[name] = found.get(name)
            paired = (half.other if half is not None else None, *rows.get(name, ())[1:3])
            for other in paired:
                if other is not None and other != name:
                    near[name].add(other)
                    near[other].add(name)
        asked = [name for name in near if name not in halves]
    while halves:
        together = dict([halves.popitem()])
        found_last = list(together)
        while found_last:
            fresh = [name for name in near[found_last.pop()] if name in halves]
            together |= {name: halves.pop(name) for name in fresh}
            found_last += fresh
        before = {rows[name][0]: tuple(rows[name]) for name in together if name in rows}
        yield together, before
