"""Count and add up all trades that match a search, by currency and side."""

import sqlite3
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Final

from adapters.clock import monotonic
from canonical.amounts import total
from canonical.result import TradeStatus
from canonical.trade import Side
from node.reporting.trade_index.own_columns import find_role
from node.reporting.trade_index.search_query import SearchQuery
from node.reporting.trade_index.trade_search import SECONDS_MAX, SearchSql

TOTALLED_MAX: Final = 200_000  # trades
_STEPS: Final = 20_000  # SQLite steps between timeout checks
_CANCELLED: Final = (TradeStatus.CANCELLED.value, TradeStatus.CANCEL_AGREED.value)
_GROUPS: Final = """
    SELECT CASE WHEN status IN (?, ?) THEN 'cancelled' WHEN facts ->> 11 = ? THEN 'rejected' END,
           facts ->> 3, facts ->> 0, COUNT(*), SUM(MAX(facts ->> 8, 1)),
           group_concat(facts ->> 4, ' ')
    FROM ({}) GROUP BY 1, 2, 3
"""  # amounts are added as Decimal: SQLite would round them


@dataclass(frozen=True, slots=True)
class SideTotal:
    """The purchases or the sales in one currency. unstated: how many of the trades have no amount yet."""

    currency: str
    side: Side
    trades: int
    amount: Decimal
    unstated: int


@dataclass(frozen=True, slots=True)
class SearchTotals:
    """All trades of a search. funds: counts a trade without funds as one.

    sides: without the cancelled trades, and those that the institution has rejected.
    """

    trades: int
    funds: int
    cancelled: int
    sides: tuple[SideTotal, ...]
    rejected: int = 0


def total_search(index: sqlite3.Connection, institution: str, asked: SearchQuery) -> SearchTotals | None:
    """Add up a search on all of its pages; None if it has over TOTALLED_MAX trades, or takes too long."""
    query = SearchSql(index, institution, replace(asked, before=None))
    role = find_role(index, institution).value
    until = monotonic() + SECONDS_MAX
    index.set_progress_handler(lambda: monotonic() > until, _STEPS)
    try:
        values = (*query.values(), TOTALLED_MAX + 1)
        [(trades,)] = index.execute(f"SELECT COUNT(*) FROM ({query.text()})", values)  # noqa: S608 - bound values
        if trades > TOTALLED_MAX:
            return None
        rows = index.execute(_GROUPS.format(query.text()), (*_CANCELLED, role, *values)).fetchall()
    except sqlite3.OperationalError as error:
        if error.sqlite_errorcode == sqlite3.SQLITE_INTERRUPT:
            return None
        raise
    finally:
        index.set_progress_handler(None, 0)
    sides = []
    for left_out, currency, side, count, _, joined in rows:
        amounts = (joined or "").split()
        if not left_out:
            whole = total(map(Decimal, amounts))
            sides.append(SideTotal(currency or "", Side(side), count, whole, count - len(amounts)))
    return SearchTotals(
        trades=sum(row[3] for row in rows),
        funds=sum(row[4] for row in rows),
        cancelled=sum(row[3] for row in rows if row[0] == "cancelled"),
        rejected=sum(row[3] for row in rows if row[0] == "rejected"),
        sides=tuple(sorted(sides, key=lambda one: (not one.currency, one.currency, one.side))),
    )
