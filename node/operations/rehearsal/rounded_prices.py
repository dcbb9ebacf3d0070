"""The tolerances for two firms that state one average price to different decimals, or round it differently.

Such a habit belongs to a firm's system. So it is learnt once from all samples, and covered in each currency.
"""

from collections.abc import Iterable, Iterator, Sequence
from decimal import ROUND_CEILING, Decimal
from typing import Final

from canonical.currencies import MINOR_UNITS
from canonical.result import Result, parting
from canonical.rules import Rules
from node.core.rules.rounding_term import build_rounding_term
from node.core.rules.rule_cures import ROUNDED_FIELDS, RoundingTolerance, takes_limits

_FINER_THAN_TICKS: Final = 4  # decimals; one unit of an earlier one may be a real price step


def build_price_term(
    trades: Sequence[tuple[Result, str]], largest: Decimal, currencies: Iterable[str], rules: Rules
) -> list[RoundingTolerance]:
    """Return tolerances for prices and the amounts that follow them; none if only real differences are seen.

    trades: the samples' results, each with its currency. largest: the highest quantity of a fund in them.
    """
    limit = max((_measure_trade(*one, rules) for one in trades), default=Decimal(0))
    term = list[RoundingTolerance]()
    for currency in sorted(MINOR_UNITS.keys() & currencies) if limit else ():
        term += (RoundingTolerance(currency, level, "price", limit) for level in ("block", "fund"))
        # Amounts move with the price. Their observed gap may hide a mistake, and is not used.
        drift = (largest * limit).quantize(Decimal(1).scaleb(-MINOR_UNITS[currency]), ROUND_CEILING)
        for usual in build_rounding_term(rules, [currency], with_fees=False):
            if usual.field in ("gross", "net"):
                term.append(usual._replace(limit=usual.limit + drift))
    return [tolerance for tolerance in term if takes_limits(rules, tolerance)]


def _measure_trade(result: Result, currency: str, rules: Rules) -> Decimal:
    """Return the limit that covers the rounding of a trade's prices; zero if it shows none."""
    # A bond's price is a fraction of its face amount, so it cannot share a limit with a share's.
    if result.terms.bond or currency not in MINOR_UNITS:
        return Decimal(0)
    by_part = (result.block.differences, *(fund.differences for fund in result.funds))
    # With another quantity, currency or date, the firms do not state the same trade.
    if any(each.field not in ("price", *ROUNDED_FIELDS) for part in by_part for each in parting(part)):
        return Decimal(0)
    least = max(rules.average_price.decimals, MINOR_UNITS[currency])
    limits = [measure_price_rounding(*pair, least) for pair in _iter_prices(result)]
    return max(limits) if limits and all(limits) else Decimal(0)


def measure_price_rounding(first: Decimal, second: Decimal, least_decimals: int) -> Decimal:
    """Return the limit that covers the rounding of one price to the other; zero if they really differ.

    least_decimals: those of the rules. Trailing zeros are not kept, and 2800 is no rounding of 2800.4.
    """
    coarse, fine = sorted((first, second), key=_count_decimals)
    step = Decimal(1).scaleb(-max(least_decimals, _count_decimals(coarse)))
    gap = abs(fine - coarse)
    # One firm truncates where the other rounds up, so the last decimal differs.
    if gap == step and -step.adjusted() >= _FINER_THAN_TICKS:
        return step
    if not 0 < gap < step:
        return Decimal(0)
    if gap <= step / 2:
        return step / 2
    # The firm cuts the price off, or rounds it up.
    return step - Decimal(1).scaleb(-_count_decimals(fine))


def _iter_prices(result: Result) -> Iterator[tuple[Decimal, Decimal]]:
    """Yield both firms' prices where they differ, and are in the trade's currency."""
    for part in (result.block.differences, *(fund.differences for fund in result.funds)):
        for difference in parting(part):
            texts = (difference.broker, difference.investor)
            if difference.field == "price" and all(text and " " not in text for text in texts):
                yield Decimal(difference.broker), Decimal(difference.investor)


def _count_decimals(price: Decimal) -> int:
    return -int(price.normalize().as_tuple().exponent)
