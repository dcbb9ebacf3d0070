"""Moves an agreed trade to corrected rules, once the firms have amended it to their amounts.

A party that has left its amounts to the calculation keeps doing so. Amounts in its name would not follow a
later correction of the price, and its system, which never sent them, could not replace them.

So if the trade matches at exactly the calculated net amounts without that party's, its adoption or consent
only moves the trade to the later rules. A trade that a trust bank must affirm is the exception. A consent
that does take the amounts keeps the party's own settlement details, unless the request states them.

Rules may start on the day of their signing or earlier. A trade that is agreed, or open only because of an
amendment, keeps the versions that were signed before its agreement, also after a vote back to version 6. If
an amended record keeps earlier rules, it has that position as `rules_position`. The trade moves to later
rules in two ways:

- An adoption uses the rules that were signed before its request.
- An amendment moves it if the broker has stated or accepted every fund's amounts, and they have each figure
  that the present rules change.
"""

from canonical.calculation.calculation import Calculation
from canonical.calculation.revision import revise_figures
from canonical.contracts.matching.engine.calculation import build_calculated_parts, calculate_trade
from canonical.contracts.matching.engine.comparison import compare_trade
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.parts import Parts, flatten
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.trade import Trade, read_trade
from canonical.contracts.matching.engine.trust_bank import needs_trust_bank
from canonical.message import Kind, Role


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


def consent_by_calculation(trade: Trade, own: TradeSide, *, is_adoption: bool) -> bool:
    """Let a consent only move the trade to the corrected rules, if those give the requested amounts.

    own: the consenting side. Return False if the amounts must become its statement.
    """
    if not _may_stay_calculated(trade) or any(one.has_amounts for one in own.statements):
        return False
    # An adoption has moved the trade already, to the rules at its request.
    corrected = Trade(trade.book, trade.context, *trade.sides, by_present_rules=not is_adoption)
    if not is_adoption and calculate_trade(trade) == calculate_trade(corrected):
        return False
    requested = trade.investor if own.role is Role.BROKER else trade.broker
    if not _matches_as_calculated(corrected, requested.parts):
        return False
    trade.book.keep_rules(own, corrected.rules_position)
    return True


def drop_needless_adoptions(trade: Trade) -> Trade:
    """Drop each adoption of this entry without which the trade matches at the same amounts."""
    if not _may_stay_calculated(trade):
        return trade
    book = trade.book
    for side in trade.sides:
        statements, earlier = side.statements, [one.source for one in side.stored.statements]
        kept = [one for one in statements if not one.has_amounts]
        added = [one.source for one in statements if one.has_amounts]
        is_adopted = [one.kind for one in added] == [Kind.CALCULATION_REQUEST]
        if not is_adopted or [one.source for one in kept] != earlier:
            continue
        adopted = (trade.broker if side.role is Role.BROKER else trade.investor).parts
        book.restate(side, kept)
        if _matches_as_calculated(read_trade(book, trade.context, side), adopted):
            book.register.retire(*added)
        else:
            book.restate(side, statements)
    return read_trade(book, trade.context, trade.sides[0])


def may_be_recalculated(trade: Trade) -> bool:
    """Return whether rules were signed after a trade began, under a version that keeps it calculated."""
    return trade.book.has(Feature.STAYS_CALCULATED) and trade.book.has_later_rules(trade.sides[0])


def _may_stay_calculated(trade: Trade) -> bool:
    """A trust bank affirms stated lines, so its trades need them."""
    return may_be_recalculated(trade) and not needs_trust_bank(trade)


def _matches_as_calculated(trade: Trade, stated: Parts) -> bool:
    """Return whether a trade matches, and its calculation gives exactly the net amounts of some parts."""
    found = calculate_trade(trade)
    return (
        isinstance(found, Calculation)
        and _list_nets(build_calculated_parts(found, trade.sides[0])) == _list_nets(stated)
        and compare_trade(trade).record is not None
    )


def _list_nets(parts: Parts) -> list[tuple[str, str]]:
    return sorted((one.account, one.figures.values.get("net", "")) for one in flatten(parts))
