"""Converts a net amount into its settlement currency at a stated rate."""

from decimal import getcontext

from canonical.amounts import DIGITS_MAX, Money
from canonical.calculation.arithmetic import rounded
from canonical.currencies import MINOR_UNITS
from canonical.rules.rounding import Mode
from canonical.trade import ExchangeRate, SettlementAmount


def convert_net(net: Money, rate: ExchangeRate) -> SettlementAmount | None:
    """Multiply or divide by a rate as it is quoted, and round half up; None if the result does not fit."""
    if net.currency == rate.unit_currency:
        currency, exact = rate.quoted_currency, net.amount * rate.value
    elif net.currency == rate.quoted_currency:
        currency, exact = rate.unit_currency, getcontext().divide(net.amount, rate.value)
    else:
        return None
    amount = rounded(exact, MINOR_UNITS[currency], Mode.HALF_UP)
    fits = amount.adjusted() + 1 + MINOR_UNITS[currency] <= DIGITS_MAX
    return SettlementAmount(net=Money(amount=amount, currency=currency), rate=rate) if fits else None
