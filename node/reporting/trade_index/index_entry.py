"""Indexed data of a trade beside its summary: cash flows, search words, and whether it would fail."""

import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import NamedTuple

from adapters.mapping.converters.short_references import CHARACTERS, fits_swift, make_alias
from canonical.agreed.record import AgreedTrade
from canonical.amounts import plain, total
from canonical.identifiers import short_form
from canonical.message import Role
from canonical.result import TradeStatus
from canonical.trade import FundFigures, Side
from node.pipeline.history.trade_results import filter_differing_details
from node.pipeline.trade_view.own_terms import (
    find_record,
    order_halves,
    with_agreed_terms,
    with_own_terms,
)
from node.pipeline.trade_view.stated_funds import HalfFunds, read_funds
from node.pipeline.trade_view.trade_summary import TradeSummary, TradeView
from node.reporting.trade_index.amount_terms import build_amount_terms
from node.reporting.trade_index.cash_flows import (
    AGREED,
    CashFlow,
    list_agreed_flows,
    list_custodian_flows,
    list_stated_flows,
)
from node.reporting.trade_index.settlement_status import (
    filter_instructed,
    read_instruction_statuses,
    would_fail,
)
from node.reporting.trade_index.text_folding import fold_text

_ROLES = tuple(Role)
_TIME = "SELECT first, entries, time FROM main.archive WHERE first <= ? ORDER BY first DESC LIMIT 1"


class SideView(NamedTuple):
    """A trade as one side's lists show it."""

    summary: TradeSummary
    amount: str | None


class IndexEntry(NamedTuple):
    """A trade's summary with the derived data that the index stores for it."""

    summary: TradeSummary
    views: dict[Role, SideView]
    other: str | None  # id of its later half
    since: int  # ledger time of its first message, in microseconds
    flows: list[CashFlow]
    words: str  # search terms, one per line, and then those of amounts
    would_fail: bool  # see node.reporting.trade_index.settlement_status


def read_entries(store: sqlite3.Connection, trades: Sequence[TradeView]) -> Iterator[IndexEntry]:
    """Yield the index entry of each trade, in the same order."""
    times = LedgerTimeCache(store)
    funds = read_funds(store, [half for trade in trades for half in trade.halves])
    instructed = filter_instructed(store, (trade.summary for trade in trades))
    unlike = filter_differing_details(store, (trade.summary.id for trade in trades))
    for trade in trades:
        summary, halves = trade.summary, trade.halves
        custodians = read_instruction_statuses(store, summary) if summary.id in instructed else {}
        own = [funds[half.id] for half in halves]
        agreed = find_record(store, summary)
        flows, views = _agreed_views(summary, agreed) if agreed is not None else _stated_views(trade, own)
        yield IndexEntry(
            summary=summary,
            views=views,
            other=halves[1].id if len(halves) > 1 else None,
            since=times.at(summary.opened),
            flows=[*flows, *list_custodian_flows(custodians, flows)],
            words=_search_words(trade, own) + build_amount_terms(halves, own, agreed),
            would_fail=would_fail(store, summary, custodians, may_differ=summary.id in unlike),
        )


class LedgerTimeCache:
    """Look-up of ledger time by position, which caches the last block read."""

    def __init__(self, store: sqlite3.Connection) -> None:
        self._store = store
        self._block = (0, 0, 0)

    def at(self, position: int) -> int:
        """Return the ledger time at a position, in microseconds; 0 if unknown."""
        first, entries, time = self._block
        if not first <= position < first + entries:
            row = self._store.execute(_TIME, (position,)).fetchone()
            self._block = first, entries, time = tuple(row) if row is not None else (0, 0, 0)
        return time


def _agreed_views(trade: TradeSummary, agreed: AgreedTrade) -> tuple[list[CashFlow], dict[Role, SideView]]:
    """Return an agreed trade's cash flows, and what both sides' lists show of it."""
    block, bond = agreed.block, agreed.terms.bond
    nets = [part.figures.net for part in agreed.parts]
    if all(net.currency == block.price.currency for net in nets):
        amount = abs(total(net.amount for net in nets))
    else:  # lists show amounts in the price's currency
        amount = block.quantity * ((bond and bond.factor) or 1) * block.price.value
    view = SideView(with_agreed_terms(trade, agreed), plain(amount))
    return list_agreed_flows(agreed), dict.fromkeys(_ROLES, view)


def _stated_views(
    trade: TradeView, funds: Sequence[HalfFunds]
) -> tuple[list[CashFlow], dict[Role, SideView]]:
    """Return any other trade's cash flows, and what each side's lists show of it."""
    if trade.last_agreed is not None:
        return [], _agreed_views(trade.summary, trade.last_agreed)[1]
    if not trade.halves:
        return [], {role: SideView(_last_summary(trade, role), _last_amount(trade, role)) for role in _ROLES}
    summaries = {role: with_own_terms(trade, role) for role in _ROLES}
    flows = list_stated_flows(summaries, funds)
    stated = flows
    if trade.summary.rejected_by is not None:  # it leaves the rejecting side's cash, but keeps its amount
        stated = list_stated_flows(dict.fromkeys(_ROLES, replace(trade.summary, rejected_by=None)), funds)
    return flows, {
        role: SideView(one, _amount(stated, trade, funds, one, role)) for role, one in summaries.items()
    }


def _last_summary(trade: TradeView, reader: Role) -> TradeSummary:
    """Drop the reader's references if the other side cancelled: they belong to a trade that stays open."""
    if all(one.source.author is reader for one in trade.last_statements) or (
        trade.summary.status is not TradeStatus.CANCELLED
    ):
        return trade.summary
    if reader is Role.BROKER:
        return replace(trade.summary, broker_references=())
    return replace(trade.summary, investor_references=())


def _last_amount(trade: TradeView, reader: Role) -> str | None:
    """Return the amount of a trade that one side has cancelled: the reader's own net, else the gross."""
    summary = trade.summary
    if summary.quantity is None or summary.price is None:
        return None
    own = (part for one in trade.last_statements if one.source.author is reader for part in one.parts)
    funds = [one for one in own if isinstance(one, FundFigures) and one.net.currency == summary.currency]
    if total(one.quantity for one in funds) == summary.quantity:
        return plain(abs(total(one.net.amount for one in funds)))
    return plain(summary.quantity * ((summary.bond and summary.bond.factor) or 1) * summary.price)


def _amount(
    flows: list[CashFlow], stored: TradeView, funds: Sequence[HalfFunds], trade: TradeSummary, reader: Role
) -> str | None:
    """Return the net of all funds by a reader's figures, else the gross; in the price's currency."""
    standings = (AGREED, reader.value, f"{reader.value} open")
    own = [flow for flow in flows if flow.standing in standings]
    known = [flow for flow in own if flow.amount is not None]
    original = {
        key: nets
        for half in sorted(funds, key=lambda half: half.role is reader)
        for key, nets in half.converted.items()
        if nets and (half.role is reader or half.discloses(key))
    }
    unit = trade.currency or next((one for nets in original.values() for one in nets), None)
    unit = unit or next((flow.currency for flow in known), None)
    sign = -1 if trade.side is Side.BUY else 1  # a flow is negative where the fund pays
    nets = [Decimal(flow.amount or 0) * sign for flow in known if flow.currency == unit]
    converted = dict.fromkeys(
        flow.account for flow in known if flow.currency != unit and flow.account in original
    )
    nets += [Decimal(original[account].get(unit or "", 0)) for account in converted]
    if nets and len(known) == len(own):
        return plain(abs(total(nets)))
    block = next((half.block for half in order_halves(stored, reader) if half.block), {})
    if "gross" in block and " " not in block["gross"]:
        return block["gross"]
    factor = (trade.bond and trade.bond.factor) or 1
    return plain(Decimal(block["quantity"]) * factor * Decimal(block["price"])) if block else None


def _search_words(trade: TradeView, funds: Iterable[HalfFunds]) -> str:
    """Return a trade's security codes, accounts and references, with the short forms of long references."""
    summary, halves = trade.summary, trade.halves
    codes = [code for code in (summary.isin, summary.japan_code) if code is not None]
    for later in halves[1:]:
        codes += filter(None, (later.terms.instrument.isin, later.terms.instrument.japan_code))
    references = [] if halves else [*summary.broker_references, *summary.investor_references]
    for one in trade.last_statements:
        references.append(one.source.reference)
        codes += [part.account.code for part in one.parts]
    for half, own in zip(halves, funds, strict=True):
        links = [link for statement in half.statements for link in statement.links]
        references += [link.partition("/")[2] for link in (*links, *half.mentions)]
        references += own.references
        codes += [account.partition(":")[2] for account in own.nets]
    words = [*dict.fromkeys(codes), *dict.fromkeys(references)]
    for reference in dict.fromkeys(references):
        is_short = len(reference) <= CHARACTERS and reference.isalnum() and reference.isascii()
        if not is_short and not fits_swift(reference):
            words += (make_alias(reference), short_form(reference))
    return fold_text("\n{}\n".format("\n".join(words)))
