"""Formats the value of a compared field for people: amounts get thousands separators, identifiers never."""

import re
from decimal import Decimal

from canonical.amounts import difference, plain
from canonical.currencies import MINOR_UNITS
from canonical.diagnosis.cause import FIGURES
from canonical.diagnosis.written import grouped

_NUMBER = re.compile(r"[0-9]+(\.[0-9]+)?")
_NUMERIC_FIELDS = frozenset({*FIGURES, "funds_quantity", "settlement_amount"})


def in_percent(price: str) -> str:
    """Return a bond's price of one unit as a percentage, without the sign; any other text stays."""
    return plain(Decimal(price).scaleb(2)) if _NUMBER.fullmatch(price) else price


def format_price(price: str, *, is_bond: bool) -> str:
    """Format a price as people quote it: a bond's in percent."""
    return f"{grouped(in_percent(price))}%" if is_bond and _NUMBER.fullmatch(price) else grouped(price)


def format_value(field: str, value: str, currency: str | None = None) -> str:
    """Group the digits of a quantity, price or amount. Any other value, such as account 0012345, stays.

    An amount gets at least the decimals of its currency: the one that it names, or else `currency`.
    """
    if not _is_numeric(field):
        return value
    number, space, unit = value.partition(" ")
    decimals = MINOR_UNITS.get(unit or currency or "", 0)
    if decimals and not field.endswith(("quantity", "price")) and _NUMBER.fullmatch(number.removeprefix("-")):
        whole, _, fraction = number.partition(".")
        number = f"{whole}.{fraction.ljust(decimals, '0')}"
    return grouped(f"{number}{space}{unit}")


def subtract_values(field: str, theirs: str | None, yours: str | None) -> str | None:
    """Return the difference of two quantities, prices or amounts; None unless both have the same unit."""
    (left, _, unit), (right, _, other) = ((one or "").partition(" ") for one in (theirs, yours))
    are_numbers = all(_NUMBER.fullmatch(one.removeprefix("-")) for one in (left, right))
    is_comparable = _is_numeric(field) and are_numbers and unit == other
    return plain(difference(Decimal(left), Decimal(right))) if is_comparable else None


def _is_numeric(field: str) -> bool:
    return field.removeprefix("total_") in _NUMERIC_FIELDS or field.startswith("fee ")
