"""Moves an agreed trade to corrected rules, once the firms have amended it to their amounts."""

from canonical.calculation.calculation import Calculation
from canonical.calculation.revision import revise_figures
from canonical.contracts.matching.v6.calculation import calculate_trade
from canonical.contracts.matching.v6.comparison import compare_trade
from canonical.contracts.matching.v6.trade import Trade


def follow_corrected_rules(trade: Trade) -> Trade:
    """Return an amended trade under the present rules if it has all amounts that those change.

    Any other amendment leaves it under the rules of its agreement. The broker must have stated or accepted
    every fund, so that no amount follows from the new rules without consent.
    """
    if trade.rules_position is None or not (trade.broker.has_amounts and trade.broker.is_complete):
        return trade
    corrected = Trade(trade.book, trade.context, *trade.sides, by_present_rules=True)
    old, new, record = calculate_trade(trade), calculate_trade(corrected), compare_trade(corrected).record
    if record is None or not isinstance(new, Calculation):
        return trade
    before = old.funds if isinstance(old, Calculation) else (None,) * len(new.funds)
    agreed = {(one.figures.account.code, one.figures.price.value): one.figures for one in record.parts}
    only = {fund.account.code: fund.parts[0].figures for fund in record.funds if len(fund.parts) == 1}
    for was, now in zip(before, new.funds, strict=True):
        figures = only.get(now.account.code) or agreed.get((now.account.code, now.price.value))
        if figures is None or revise_figures(figures, was, now, trade.terms.side) != figures:
            return trade
    return corrected if before != new.funds else trade
