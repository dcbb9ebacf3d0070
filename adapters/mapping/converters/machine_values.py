"""Normalizes machine-written values: floating-point noise in prices and amounts, and FIX times."""

import re
from decimal import Decimal

from canonical.amounts import DIGITS_MAX
from canonical.currencies import MINOR_UNITS

PRICE_DECIMALS_MAX = 10  # finer prices are rounded, but for binary fractions
BINARY_DIGITS = 15  # exact decimal digits of a 64-bit float; further ones are noise
_FIX_TIME = re.compile(r"^([0-9]{4})([0-9]{2})([0-9]{2})-([0-9:.]+)$")


def normalize_decimals(kind: str, text: str, value: Decimal, currency: str) -> Decimal:
    """Round a price to the canonical precision, or remove floating-point noise from an amount.

    kind: "value" for a price. text: the number as it was sent.
    """
    if len(text) <= PRICE_DECIMALS_MAX or "." not in text:
        return value
    if kind != "value":
        return _without_binary_rest(value, currency)
    return _round_price(value)


def hundredth_of_price(value: Decimal) -> Decimal:
    """Convert a price in percent or pence to that of one unit: exactly, within the canonical precision."""
    return _round_price(value.scaleb(-2))


def is_binary_fraction(price: Decimal) -> bool:
    """Return whether a price is a whole number of 1,024ths of a percent, as those of US Treasuries are."""
    return price.adjusted() <= 0 and not price * 102_400 % 1


def _round_price(price: Decimal) -> Decimal:
    # Larger values cannot be rounded, and are rejected later.
    is_finer = price.adjusted() < DIGITS_MAX and round(price, PRICE_DECIMALS_MAX) != price
    return round(price, PRICE_DECIMALS_MAX) if is_finer and not is_binary_fraction(price) else price


def _without_binary_rest(amount: Decimal, currency: str) -> Decimal:
    """Remove float noise (500550.00000000006 yen), but keep decimals that may be intended."""
    units = MINOR_UNITS.get(currency)
    if units is None or len(amount.as_tuple().digits) <= BINARY_DIGITS:
        return amount
    decimals = BINARY_DIGITS - 1 - (amount.adjusted() + 1)  # the last of the digits may be off after a sum
    whole = round(amount, units)
    return whole if decimals >= units and round(amount, decimals) == whole else amount


def fix_time_to_iso(text: str) -> str | None:
    """Convert a FIX UTC timestamp to ISO 8601; None for any other text."""
    return _FIX_TIME.sub(r"\1-\2-\3T\4Z", text) if _FIX_TIME.match(text) else None
