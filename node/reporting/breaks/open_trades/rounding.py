"""Decide whether a break is only rounding, and which tolerances would end it. A real difference gets none.

Each difference must be in the gross amount, commission, consumption tax, fees, accrued interest or net
amount, and be at most `UNITS_MAX` minor units. It is then rounding in these cases:
- The rules can calculate the amount, the diagnosis reproduces both figures, and they differ only in rounding,
  decimals or the spread of the block's amount.
- The rules cannot calculate it, or explain neither figure of a fee, and the figures are one unit apart. One
  fund may differ by a unit for each other fund, as when it gets all remainders.
- It is a single fee whose kind only one side gives, and the figures are one unit apart.
- It is the net amount, and differs by at most one unit more than its parts do together.
- It is in Swiss francs, and one firm's figures are the other's rounded to five centimes.

Each kind of fee is judged by itself, and a fee that one side lacks is never rounding.
"""

from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import Final

from canonical.amounts import FeeKind, difference, total
from canonical.currencies import MINOR_UNITS
from canonical.diagnosis.cause import Aspect, Cause, Diagnosis, Kind
from canonical.fee_text import parse_fees
from canonical.result import Difference, Result, parting
from canonical.rules.tolerance import Holder
from node.core.rules.rounding_term import CASH_STEPS
from node.core.rules.rule_cures import ROUNDED_FIELDS, RoundingTolerance, merge_tolerances, tolerates_fees
from node.reporting.breaks.base.open_trade import OpenTrade
from node.reporting.breaks.open_trades.reasons import is_wrong

UNITS_MAX: Final = 10  # minor units or smallest coins; no larger difference counts as rounding
_RELABELLED: Final = "relabelled"
_WAYS: Final = (
    Aspect.PRICE,
    Aspect.ROUNDING,
    Aspect.DECIMALS,
    Aspect.LEVEL,
    Aspect.SPREAD_BY,
    Aspect.REMAINDER,
)

_Figures = tuple[Decimal, Decimal]  # the broker's and the investor's


def find_rounding(trade: Result | OpenTrade) -> tuple[RoundingTolerance, ...]:
    """Return tolerances of the size of a trade's differences; none unless rounding explains them all."""
    diagnosis = trade.diagnosis
    currency = diagnosis.causes[0].currency if diagnosis is not None else None
    if diagnosis is None or diagnosis.more_causes or currency not in MINOR_UNITS:
        return ()
    found, unit = list[RoundingTolerance](), Decimal(1).scaleb(-MINOR_UNITS[currency])
    diagnosed = {one.field for one in diagnosis.causes}
    for level, one in _list_differences(trade):
        gap = _measure(one) if one.field in diagnosed else None
        if gap is None or gap > UNITS_MAX * CASH_STEPS.get(currency, unit):
            return ()
        found.append(RoundingTolerance(currency, level, one.field, gap))
    return merge_tolerances(found) if _explains_all(trade, diagnosis, found, currency) else ()


def _explains_all(
    trade: Result | OpenTrade, diagnosis: Diagnosis, found: Sequence[RoundingTolerance], currency: str
) -> bool:
    """Judge each cause of a trade's small differences. found: their sizes."""
    unit = Decimal(1).scaleb(-MINOR_UNITS[currency])
    parts, differing = _measure_parts(trade) / unit, {one.field for one in found}
    fees = [_pair_fees(one) for _, one in _list_differences(trade) if one.field == "fees"]
    # The diagnosis goes kind by kind, so it cannot explain a fee whose kind only one side names.
    relabelled = [one[_RELABELLED] for one in fees if _RELABELLED in one]
    if any(_get_gap(one) > unit for one in relabelled) and not _is_cash_rounding(relabelled, currency):
        return False
    if fees and not tolerates_fees(trade.contract):
        return False
    for cause in diagnosis.causes:
        # The diagnosis also names equal taxes and fees that the firms only label differently.
        if cause.field in ("fees", "consumption_tax") and cause.field not in differing:
            continue
        units = sorted(one.limit / unit for one in found if one.field == cause.field)
        if cause.fee is not None:
            pairs = [one[cause.fee] for one in fees if cause.fee in one and _get_gap(one[cause.fee])]
            if not (units := sorted(_get_gap(one) / unit for one in pairs)):
                continue  # this kind differs only in its label, or within its tolerance
        else:
            pairs = _list_figures(trade, cause.field)
        # The matching knows no such rounding, so its diagnosis of these figures does not count.
        if _is_cash_rounding(pairs, currency, parts * unit if cause.field == "net" else Decimal(0)):
            continue
        if not _is_rounding(cause, units, diagnosis.funds, parts):
            return False
    return True


def choose_holder(trade: Result | OpenTrade) -> Holder:
    """Return whose amounts should settle: the broker's, unless only the investor's follow the rules."""
    assert trade.diagnosis is not None, "it is a rounding difference"
    first = trade.diagnosis.causes[0]
    only_investor = is_wrong(first, first.broker) and not is_wrong(first, first.investor)
    return Holder.INVESTOR if only_investor else Holder.BROKER


def _list_differences(trade: Result | OpenTrade) -> Iterator[tuple[str, Difference]]:
    block = trade.block.differences if isinstance(trade, Result) else trade.block
    yield from (("block", one) for one in parting(block))
    yield from (("fund", one) for fund in trade.funds for one in parting(fund.differences))


def _measure(one: Difference) -> Decimal | None:
    """Return how far two amounts are apart; None if a tolerance cannot bridge them."""
    if one.field == "fees":
        gaps = [difference(*pair) for pair in _pair_fees(one).values()]
        return max(abs(gap) for gap in (total(gaps), *gaps)) if gaps else None
    is_plain = all(text and " " not in text for text in (one.broker, one.investor))  # else another currency
    if one.field not in ROUNDED_FIELDS or one.expected is not None or not is_plain:
        return None
    return abs(difference(Decimal(one.broker), Decimal(one.investor)))


def _pair_fees(one: Difference) -> dict[str, _Figures]:
    """Return both firms' fees by kind; empty unless both charge the same fees."""
    ours, theirs = parse_fees(one.broker), parse_fees(one.investor)
    # One side may call a single fee just "Fees".
    if len(ours) == len(theirs) == len(ours.keys() & theirs.keys()) + 1:
        [own], [other] = ours.keys() - theirs.keys(), theirs.keys() - ours.keys()
        if FeeKind.OTHER in (own, other):
            ours[_RELABELLED], theirs[_RELABELLED] = ours.pop(own), theirs.pop(other)
    # A missing fee is no rounding, however small. Nor is an amount in another currency.
    if ours.keys() != theirs.keys() or any(" " in text for text in (*ours.values(), *theirs.values())):
        return {}
    return {kind: (Decimal(ours[kind]), Decimal(theirs[kind])) for kind in ours}


def _list_figures(trade: Result | OpenTrade, field: str) -> list[_Figures]:
    """List both firms' figures wherever a field differs. Each must have been measured."""
    differences = [one for _, one in _list_differences(trade) if one.field == field]
    if field == "fees":
        return [pair for one in differences for pair in _pair_fees(one).values() if _get_gap(pair)]
    return [(Decimal(one.broker), Decimal(one.investor)) for one in differences]


def _get_gap(figures: _Figures) -> Decimal:
    return abs(difference(*figures))


def _is_cash_rounding(pairs: Sequence[_Figures], currency: str, parts: Decimal = Decimal(0)) -> bool:
    """Return whether one firm has rounded each of some figures to the smallest coin.

    parts: for a net amount, how far its parts differ already.
    """
    step = CASH_STEPS.get(currency)
    if not (step and pairs) or any(_get_gap(one) >= step + parts for one in pairs):
        return False
    # Nobody rounds a charge away: a zero is a charge that one firm lacks.
    return any(all(one and not one % step for one in side) for side in zip(*pairs, strict=True))


def _measure_parts(trade: Result | OpenTrade) -> Decimal:
    """Return the largest sum of one fund's differences, including tolerated ones, without the net amount's.

    A fund whose commission and tax each differ by 1 has the sum 2.
    """
    funds = ((_measure(one) for one in fund.differences if one.field != "net") for fund in trade.funds)
    return max((total(filter(None, gaps)) for gaps in funds), default=Decimal(0))


def _is_rounding(cause: Cause, units: Sequence[Decimal], funds: int, parts: Decimal) -> bool:
    """Judge one cause. units: its field's differences in minor units, ascending.

    parts: the units by which the parts of a net amount differ together.
    """
    if cause.field not in ROUNDED_FIELDS or cause.kind in (Kind.STATED, Kind.EXCHANGED):
        return False
    # A net amount can hold a gross amount that is rounded but not stated, besides its parts that differ.
    if cause.field == "net" and cause.kind is not Kind.EXPLAINED:
        return all(one <= parts + 1 for one in units)
    # Both sides calculate it alike, from an earlier amount that is judged by itself.
    if cause.kind is Kind.FOLLOWS and cause.follows:
        return set(cause.follows) <= set(ROUNDED_FIELDS)
    # Each side's method is known. Another rate or minimum is a real difference, however small it is here.
    if cause.kind is Kind.EXPLAINED:
        return cause.parts_at in _WAYS
    # The rules give the exact amount, and no way of rounding it leads to one side's figure.
    # For a fee that they do not list they give zero, which explains neither side's.
    is_unlisted = cause.fee is not None and not (cause.broker.conventions or cause.investor.conventions)
    if cause.kind is Kind.UNEXPLAINED and not is_unlisted:
        return False
    # No tariff gives the exact amount. Two roundings of it are one unit apart, and a side that shares out the
    # block's amount may give one fund the remainders of all the others.
    return all(one == 1 for one in units[:-1]) and all(one <= max(1, funds - 1) for one in units)
