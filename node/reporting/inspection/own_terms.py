"""Summarize a trade with the terms that one of its sides must see, whichever side sent first."""

import sqlite3
from dataclasses import replace
from decimal import Decimal

from canonical.contracts.facade import Values
from canonical.message import Role
from canonical.result import TradeStatus
from canonical.trade import BondTerms
from node.pipeline.history.trade_results import find_current_result
from node.reporting.inspection.half_outline import HalfOutline
from node.reporting.inspection.trade_summary import StoredTrade, TradeSummary

ARE_AGREED = (TradeStatus.MATCH_AGREED, TradeStatus.CHANGE_REQUESTED)


def summarize_for(store: sqlite3.Connection, trade: StoredTrade, reader: Role) -> TradeSummary:
    """Return a trade's summary with a side's own terms and block, or with the agreed ones.

    The counterparty's values fill in what the side has not sent. The trade date stays that of the side that
    sent first, because a trade is filed under one day.
    """
    summary, halves = trade
    if len(halves) <= 1 or (halves[0].terms == halves[1].terms and halves[0].block == halves[1].block):
        return summary
    own, other = order_halves(trade, reader)
    block, terms = own.block or other.block, own.terms
    if summary.status in ARE_AGREED:
        block = _with_held_figures(store, summary.id, block, other.block)
    return replace(
        summary,
        settlement_date=terms.settlement_date,
        side=terms.side,
        isin=terms.instrument.isin,
        japan_code=terms.instrument.japan_code,
        quantity=Decimal(block["quantity"]) if block else None,
        price=Decimal(block["price"]) if block else None,
        currency=block.get("currency"),
        bond=_complete_bond(terms.bond, other.terms.bond),
    )


def order_halves(trade: StoredTrade, reader: Role) -> list[HalfOutline]:
    """List a trade's halves, the reader's first; once agreed the broker's, whose terms are instructed."""
    first = Role.BROKER if trade.summary.status in ARE_AGREED else reader
    return sorted(trade.halves, key=lambda half: half.role is not first)


def role_in(trade: TradeSummary, institution: str) -> Role:
    """Return the role of one of a trade's two parties."""
    return Role.BROKER if trade.broker == institution else Role.INVESTOR


def _with_held_figures(store: sqlite3.Connection, trade: str, block: Values, other: Values) -> Values:
    """Replace a quantity or price that matches within tolerance by the one that applies."""
    names = [name for name in ("quantity", "price") if other and block[name] != other[name]]
    result = find_current_result(store, trade) if names else None
    differences = result.block.differences if result is not None else ()
    return block | {one.field: one.holds for one in differences if one.field in names and one.holds}


def _complete_bond(own: BondTerms | None, other: BondTerms | None) -> BondTerms | None:
    """Add the counterparty's factor to bond terms that have none."""
    if own is None or other is None or own.factor is not None:
        return own or other
    return BondTerms(factor=other.factor, days_accrued=own.days_accrued)
