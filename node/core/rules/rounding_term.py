"""The rounding term, which a relationship's terms and Today's cure both propose.

Two systems that round one exact amount differ by at most a minor unit. The term tolerates that on each
rounded amount, and the sum of these units on the net amount. It is written as ordinary tolerances.
Once a firm is seen to round to five centimes, the term for francs has four centimes in place of each unit.
"""

from collections.abc import Iterable, Iterator
from decimal import Decimal
from typing import Final

from adapters.messages import CodedText
from canonical.currencies import MINOR_UNITS
from canonical.rules import Rules
from canonical.rules.reading import read_rules
from canonical.rules.tolerance import Code
from node.core.rules.mandate import MandateBounds
from node.core.rules.rule_cures import (
    ROUNDED_FIELDS,
    RoundingTolerance,
    format_limits,
    merge_tolerances,
    takes_limits,
)

CASH_STEPS: Final = {"CHF": Decimal("0.05")}
"""The smallest coin, where firms round their charges to it."""
_PARTS: Final = tuple(field for field in ROUNDED_FIELDS if field != "net")


def build_rounding_term(
    rules: Rules, currencies: Iterable[str], *, with_fees: bool, seen: Iterable[RoundingTolerance] = ()
) -> tuple[RoundingTolerance, ...]:
    """Return the term for some rules.

    with_fees: the fees get a tolerance too. seen: the roundings that the firms have had.
    """
    charges = [one for one in seen if one.field in _PARTS]
    parts = [field for field in _PARTS if with_fees or field != "fees"]
    term = list[RoundingTolerance]()
    for currency in MINOR_UNITS.keys() & currencies:
        unit = Decimal(1).scaleb(-MINOR_UNITS[currency])
        if currency in CASH_STEPS and any(one.currency == currency and one.limit > unit for one in charges):
            unit = CASH_STEPS[currency] - unit
        term.append(RoundingTolerance(currency, "block", "gross", unit))
        term += (RoundingTolerance(currency, "fund", field, unit) for field in parts)
        term.append(RoundingTolerance(currency, "fund", "net", len(parts) * unit))
    # An amount that the firms compare in another way, such as by a percentage, stays as they signed it.
    return merge_tolerances(one for one in term if takes_limits(rules, one))


def fit_to_mandate(
    term: Iterable[RoundingTolerance], seen: Iterable[RoundingTolerance], mandate: MandateBounds
) -> tuple[RoundingTolerance, ...]:
    """Cut the term down to what a firm's staff may sign. seen: the differences that it must end."""
    bounds = {one.currency: one.limit for one in mandate.tolerances}
    # These differences need the identity key anyway, and that can sign the whole term.
    if any(one.limit > bounds.get(one.currency, 0) for one in seen):
        return tuple(term)
    allowed = (one for one in term if bounds.get(one.currency))
    return tuple(one._replace(limit=min(one.limit, bounds[one.currency])) for one in allowed)


def describe_loss(
    rules: Rules, tolerances: Iterable[RoundingTolerance], *, is_in_tokyo: bool = True
) -> Iterator[CodedText]:
    """Say how much a fund can lose under some rules, in the currencies of these tolerances.

    The net amount's limit is read from the whole rules, as a wider one may have been signed before.
    """
    limits = dict[str, Decimal]()
    for currency in {one.currency for one in tolerances}:
        net = read_rules(rules, currency, is_in_tokyo=is_in_tokyo).compare.fund.net
        # A mere percentage, or a net amount that is not compared, has no largest difference.
        if net.code is not Code.EXCT and not net.limits:
            yield CodedText("cure_loss_unbounded")
            return
        limits[currency] = max(net.limits.values(), default=Decimal(0))
    if limits:
        yield CodedText("cure_loss", amounts=format_limits(limits))
