"""Decide whether a sample's prices are amounts of money or, as for bonds, percent of face value."""

from collections.abc import Mapping
from decimal import Decimal
from typing import Final

from adapters.layout import SampleColumn
from adapters.mapping.currency import MINOR_PRICE_UNITS
from node.onboarding.mapping_tools.column_guess import CURRENCY, FUND, find_named_currency, parse_numbers

_PRICE: Final = "block/price"
_QUANTITIES: Final = (FUND + "quantity", "block/quantity")
_AMOUNTS: Final = (FUND + "gross", FUND + "net")
_PERCENT: Final = (Decimal("0.005"), Decimal("0.02"))
"""The range of a bond's amount / (quantity x price): about 1/100, plus interest and commission."""


def choose_price_converter(found: Mapping[str, SampleColumn]) -> str:
    """Choose the price converter, percent or plain, from the amounts. found: the columns by meaning."""
    quantity, amount = (
        next((found[to] for to in names if to in found), None) for names in (_QUANTITIES, _AMOUNTS)
    )
    if quantity is None or amount is None or _PRICE not in found or _is_in_minor_unit(found):
        return "grouped_price"
    rows = zip(parse_numbers(quantity), parse_numbers(found[_PRICE]), parse_numbers(amount), strict=False)
    parts = [abs(paid / (units * price)) for units, price, paid in rows if units and price]
    least, most = _PERCENT
    return "percent_price" if parts and all(least < part < most for part in parts) else "grouped_price"


def _is_in_minor_unit(found: Mapping[str, SampleColumn]) -> bool:
    """Return whether the currency is one such as pence, which already divides the price by 100."""
    codes = found[CURRENCY].values if CURRENCY in found else [find_named_currency(found[_PRICE])]
    return any(code in MINOR_PRICE_UNITS for code in codes)
