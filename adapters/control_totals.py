"""Parses the numbers that a file's control totals add up."""

from decimal import Decimal, InvalidOperation
from typing import Final

_EXPONENT_MAX: Final = 308  # the limit of spreadsheet numbers


def parse_summand(text: str) -> Decimal | None:
    """Return the number in a text; None unless it is safe to add up, unlike "sNaN" or "1E9999999"."""
    try:
        number = Decimal(text)
    except InvalidOperation:
        return None
    return number if number.is_finite() and abs(number.adjusted()) <= _EXPONENT_MAX else None
