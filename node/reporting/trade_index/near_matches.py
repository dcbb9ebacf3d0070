"""Count near matches once in cash totals.

A near match is two unpaired trades, one from each side, that differ in one term. Both are in the stored
totals; here each fund's amount counts as if they were paired. If a fund pays 100,000 by its manager's trade
and 101,000 by the broker's, the manager's total "open" has 100,000, and "theirs" 101,000.
A correction that the institution sent as a new trade also counts once.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from datetime import date
from decimal import Decimal
from typing import Final, NamedTuple

from pydantic_core import from_json

from canonical.contracts.facade import account_key
from canonical.message import Role
from canonical.result import TradeStatus
from node.core.store.store import fetch_all
from node.pipeline.trade_view.pairing import find_corrected, find_near_matches
from node.pipeline.trade_view.trade_summary import OPEN
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import CashLine, CashTotals
from node.reporting.trade_index.cash_flows import CashFlow
from node.reporting.trade_index.own_columns import find_role, own_column

_IS_OPEN: Final = f"status IN ({', '.join(repr(one.value) for one in OPEN)})"  # must match the partial index
# The first of `facts` is the side, and the sixth lists the roles that have sent a message.
_UNPAIRED: Final = f"""
    SELECT id, settlement_date, quantity, funds, facts ->> '$[5][0]',
        broker, investor, facts ->> 0, trade_date, coalesce(japan_code, isin)
    FROM trade JOIN shown USING (number) JOIN relationship USING (relationship)
    WHERE trade_date <= ? AND {_IS_OPEN} AND status = '{TradeStatus.UNMATCHED.value}'
    AND ? IN (broker, investor) AND json_array_length(facts, '$[5]') = 1
"""  # noqa: S608 - constants
_PAIRED: Final = f"""
    SELECT DISTINCT broker, investor, {{facts}} ->> 0, trade_date, coalesce({{japan_code}}, {{isin}})
    FROM trade JOIN shown USING (number) JOIN relationship USING (relationship)
    WHERE trade_date <= ? AND {_IS_OPEN} AND status <> '{TradeStatus.UNMATCHED.value}'
    AND ? IN (broker, investor)
"""  # noqa: S608 - constants


class _IndexedDeal(NamedTuple):
    """The terms that a correction keeps. trade_date: an ordinal."""

    broker: str
    investor: str
    side: str
    trade_date: int
    security: str


class _UnpairedTrade(NamedTuple):
    """A trade that only one firm has sent. funds: its cash flows as JSON, which few queries need."""

    id: str
    settles: date
    deal: _IndexedDeal
    quantity: int | None
    funds: str

    def read_flows(self, standings: Sequence[str]) -> dict[str, list[CashFlow]]:
        """Return the cash flows that have one of these standings, by account."""
        found = defaultdict[str, list[CashFlow]](list)
        for flow in map(CashFlow._make, from_json(self.funds)):
            if flow.standing in standings:
                found[flow.account].append(flow)
        return found

    def list_near_keys(self) -> list[tuple[object, ...]]:
        """List its terms with each left out in turn. Trades that differ in at most one term share a key."""
        broker, investor, side, day, security = self.deal
        return [
            (broker, investor, "any side", day, security, self.quantity),
            (broker, investor, side, "any day", security, self.quantity),
            (broker, investor, side, day, "any security", self.quantity),
            (broker, investor, side, day, security, "any quantity"),
        ]


_UnpairedById = Mapping[str, _UnpairedTrade]


def deduplicate_cash(
    index: sqlite3.Connection, view: StoreReader, institution: str, lines: Sequence[CashLine]
) -> list[CashLine]:
    """Return cash lines without amounts that near matches count twice. Trade counts are unchanged."""
    if not any(line.open.trades for line in lines):
        return list(lines)
    keys = ((one.settlement_date, one.investor, account_key(one.account), one.currency) for one in lines)
    found = dict(zip(keys, lines, strict=True))
    reader = Role.INVESTOR if institution in {line.investor for line in lines} else Role.BROKER
    for trade, total, flows in _iter_doubled(index, view, institution, reader):
        for flow in flows:
            key = trade.settles, trade.deal.investor, flow.account, flow.currency
            if (line := found.get(key)) is not None:
                rest = getattr(line, total) - _to_totals(flow.amount, reader)
                found[key] = replace(line, **{total: rest})
    return list(found.values())


def filter_near_matched(
    index: sqlite3.Connection, view: StoreReader, institution: str, among: AbstractSet[str]
) -> frozenset[str]:
    """Return the ids in `among` of the trades that have a probable counterpart from the other side."""
    found = list[str]()
    own, others = _read_unpaired(index, institution)
    for some, opposite in ((own, others), (others, own)):
        found += _list_candidates((one for one in some.values() if one.id in among), opposite)
    return frozenset(find_near_matches(view.connection, found))


def _iter_doubled(
    index: sqlite3.Connection, view: StoreReader, institution: str, reader: Role
) -> Iterator[tuple[_UnpairedTrade, str, list[CashFlow]]]:
    """Yield the flows of a fund that count twice, with their trade and the name of their total."""
    other = Role.BROKER if reader is Role.INVESTOR else Role.INVESTOR
    standings = {"open": (reader, f"{reader} open"), "theirs": (other, f"{reader} theirs")}
    own, others = _read_unpaired(index, institution)
    for ours, theirs in _iter_pairs(view, own, others):
        for total, preferred, spare in (("open", ours, theirs), ("theirs", theirs, ours)):
            kept, dropped = preferred.read_flows(standings[total]), spare.read_flows(standings[total])
            for account in kept.keys() & dropped.keys():
                is_stated = all(flow.amount is not None for flow in kept[account])
                yield (spare, total, dropped[account]) if is_stated else (preferred, total, kept[account])
    for correction in _iter_corrections(index, view, institution, own):
        for total, counted in standings.items():
            yield from ((correction, total, flows) for flows in correction.read_flows(counted).values())


def _read_unpaired(index: sqlite3.Connection, institution: str) -> tuple[_UnpairedById, _UnpairedById]:
    """Return the one-sided trades of the institution, and those of its counterparties."""
    own, others = dict[str, _UnpairedTrade](), dict[str, _UnpairedTrade]()
    rows = fetch_all(index, _UNPAIRED, date.max.toordinal(), institution)
    for name, settles, quantity, funds, author, *deal in rows:
        trade = _UnpairedTrade(name, date.fromordinal(settles), _IndexedDeal(*deal), quantity, funds)
        is_own = author == (Role.BROKER if institution == trade.deal.broker else Role.INVESTOR)
        (own if is_own else others)[name] = trade
    return own, others


def _iter_pairs(
    view: StoreReader, own: _UnpairedById, others: _UnpairedById
) -> Iterator[tuple[_UnpairedTrade, _UnpairedTrade]]:
    """Yield the institution's one-sided trades, each with the counterparty's near match."""
    found = find_near_matches(view.connection, _list_candidates(own.values(), others))
    return ((own[name], others[partner.trade]) for name, partner in found.items() if partner.trade in others)


def _list_candidates(trades: Iterable[_UnpairedTrade], others: _UnpairedById) -> list[str]:
    """List the ids of the trades that differ from one of `others` in at most one term."""
    keys = {key for other in others.values() for key in other.list_near_keys()}
    return [one.id for one in trades if not keys.isdisjoint(one.list_near_keys())]


def _iter_corrections(
    index: sqlite3.Connection, view: StoreReader, institution: str, own: _UnpairedById
) -> Iterator[_UnpairedTrade]:
    """Yield the institution's new trades that probably correct a paired, open one."""
    reader = find_role(index, institution)
    query = _PAIRED.format_map({name: own_column(name, reader) for name in ("facts", "japan_code", "isin")})
    paired = {_IndexedDeal(*row) for row in fetch_all(index, query, date.max.toordinal(), institution)}
    return (one for one in own.values() if one.deal in paired and find_corrected(view.connection, one.id))


def _to_totals(amount: str | None, reader: Role) -> CashTotals:
    """Convert a fund's amount to totals for its manager, or for the broker."""
    if amount is None:
        return CashTotals(unstated=1)
    size, pays = Decimal(amount.removeprefix("-")), amount.startswith("-") is (reader is Role.INVESTOR)
    return CashTotals(pays=size) if pays else CashTotals(receives=size)
