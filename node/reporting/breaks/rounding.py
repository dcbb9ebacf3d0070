"""Decide whether a break is only rounding, and which tolerances would end it. A real difference gets none.

Each difference must be in the gross amount, commission, consumption tax, fees, accrued interest or net
amount, and be at most `UNITS_MAX` minor units. It is then rounding in these cases:
- The rules can calculate the amount, the diagnosis reproduces both figures, and they differ only in rounding,
  decimals or the spread of the block's amount.
- The rules cannot calculate it, or explain neither figure of a fee, and the figures are one unit apart. One
  fund may differ by a unit for each other fund, as when it gets all remainders.
- It is a single fee whose kind only one side gives, and the figures are one unit apart.
- It is the net amount, and differs by at most one unit more than its parts do together.

Each kind of fee is judged by itself, and a fee that one side lacks is never rounding.
"""

from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import Final

from canonical.amounts import FeeKind, difference, total
from canonical.currencies import MINOR_UNITS
from canonical.diagnosis.cause import Aspect, Cause, Kind
from canonical.fee_text import parse_fees
from canonical.result import Difference, Result, parting
from canonical.rules.tolerance import Holder
from node.core.rules.rule_cures import ROUNDED_FIELDS, RoundingTolerance, merge_tolerances, tolerates_fees
from node.reporting.breaks.open_trade import OpenTrade
from node.reporting.breaks.reasons import is_wrong

UNITS_MAX: Final = 10  # minor units of a currency; no larger difference counts as rounding
_RELABELLED: Final = "relabelled"
_WAYS: Final = (
    Aspect.PRICE,
    Aspect.ROUNDING,
    Aspect.DECIMALS,
    Aspect.LEVEL,
    Aspect.SPREAD_BY,
    Aspect.REMAINDER,
)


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
        if gap is None or gap > UNITS_MAX * unit:
            return ()
        found.append(RoundingTolerance(currency, level, one.field, gap))
    parts, differing = _measure_parts(trade) / unit, {one.field for one in found}
    fees = [_measure_fees(one) for _, one in _list_differences(trade) if one.field == "fees"]
    # The diagnosis goes kind by kind, so it cannot explain a fee whose kind only one side names.
    is_unexplained = any(abs(one[_RELABELLED]) > unit for one in fees if _RELABELLED in one)
    if is_unexplained or (fees and not tolerates_fees(trade.contract)):
        return ()
    for cause in diagnosis.causes:
        # The diagnosis also names equal taxes and fees that the firms only label differently.
        if cause.field in ("fees", "consumption_tax") and cause.field not in differing:
            continue
        units = sorted(one.limit / unit for one in found if one.field == cause.field)
        if cause.fee is not None:
            units = sorted(abs(one[cause.fee]) / unit for one in fees if one.get(cause.fee))
            if not units:
                continue  # this kind differs only in its label, or within its tolerance
        if not _is_rounding(cause, units, diagnosis.funds, parts):
            return ()
    return merge_tolerances(found)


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
        gaps = _measure_fees(one).values()
        return max(abs(gap) for gap in (total(gaps), *gaps)) if gaps else None
    is_plain = all(text and " " not in text for text in (one.broker, one.investor))  # else another currency
    if one.field not in ROUNDED_FIELDS or one.expected is not None or not is_plain:
        return None
    return abs(difference(Decimal(one.broker), Decimal(one.investor)))


def _measure_fees(one: Difference) -> dict[str, Decimal]:
    """Return the broker's fees less the investor's, by kind; empty unless both charge the same fees."""
    ours, theirs = parse_fees(one.broker), parse_fees(one.investor)
    # One side may call a single fee just "Fees".
    if len(ours) == len(theirs) == len(ours.keys() & theirs.keys()) + 1:
        [own], [other] = ours.keys() - theirs.keys(), theirs.keys() - ours.keys()
        if FeeKind.OTHER in (own, other):
            ours[_RELABELLED], theirs[_RELABELLED] = ours.pop(own), theirs.pop(other)
    # A missing fee is no rounding, however small. Nor is an amount in another currency.
    if ours.keys() != theirs.keys() or any(" " in text for text in (*ours.values(), *theirs.values())):
        return {}
    return {kind: difference(Decimal(ours[kind]), Decimal(theirs[kind])) for kind in ours}


def _measure_parts(trade: Result | OpenTrade) -> Decimal:
    """Return the most by which the parts of one fund's net amount differ together, tolerated ones too."""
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
