"""The tolerances for two firms that state one average price to different decimals."""

from collections.abc import Iterator
from decimal import ROUND_CEILING, Decimal

from canonical.currencies import MINOR_UNITS
from canonical.result import Difference, Result, parting
from canonical.rules import Rules
from node.core.rules.rounding_term import build_rounding_term
from node.core.rules.rule_cures import ROUNDED_FIELDS, RoundingTolerance, takes_limits


def build_price_term(result: Result, currency: str, rules: Rules) -> list[RoundingTolerance]:
    """Return tolerances for a trade's price and the amounts that follow it; none for a real difference."""
    # A bond's price is a fraction of its face amount, so it cannot share a limit with a share's.
    if result.terms.bond or currency not in MINOR_UNITS:
        return []
    by_part = (result.block.differences, *(fund.differences for fund in result.funds))
    differences = [each for part in by_part for each in parting(part)]
    # With another quantity, currency or date, the firms do not state the same trade.
    if any(each.field not in ("price", *ROUNDED_FIELDS) for each in differences):
        return []
    prices = list(_iter_figures(differences, "price"))
    limits = [measure_price_rounding(*pair, rules.average_price.decimals) for pair in prices]
    if not limits or not all(limits):
        return []
    limit = max(limits)
    term = [RoundingTolerance(currency, level, "price", limit) for level in ("block", "fund")]

    # Amounts move by the same fraction as the price. Their observed gap may hide a mistake, and is not used.
    largest = max(map(min, _iter_figures(differences, "gross", "net")), default=Decimal(0))
    unit = Decimal(1).scaleb(-MINOR_UNITS[currency])
    drift = (largest * limit / max(map(max, prices))).quantize(unit, ROUND_CEILING)
    for usual in build_rounding_term(rules, [currency], with_fees=False):
        if usual.field in ("gross", "net"):
            term.append(usual._replace(limit=usual.limit + drift))
    return [tolerance for tolerance in term if takes_limits(rules, tolerance)]


def measure_price_rounding(first: Decimal, second: Decimal, least_decimals: int) -> Decimal:
    """Return the limit that covers the rounding of one price to the other; zero if they really differ.

    least_decimals: those of the rules. Trailing zeros are not kept, and 2800 is no rounding of 2800.4.
    """
    coarse, fine = sorted((first, second), key=_count_decimals)
    step = Decimal(1).scaleb(-max(least_decimals, _count_decimals(coarse)))
    gap = abs(fine - coarse)
    if not 0 < gap < step:
        return Decimal(0)
    if gap <= step / 2:
        return step / 2
    # The firm cuts the price off, or rounds it up. A whole step is still another price.
    return step - Decimal(1).scaleb(-_count_decimals(fine))


def _iter_figures(differences: list[Difference], *fields: str) -> Iterator[tuple[Decimal, Decimal]]:
    """Yield both firms' figures for some fields, where both state one in the trade's currency."""
    for difference in differences:
        texts = (difference.broker, difference.investor)
        if difference.field in fields and all(text and " " not in text for text in texts):
            yield Decimal(difference.broker), Decimal(difference.investor)


def _count_decimals(price: Decimal) -> int:
    return -int(price.normalize().as_tuple().exponent)
