"""Decide whether a sample's prices are in a currency, in its minor unit, or in percent of face value."""

from collections.abc import Collection, Mapping
from decimal import Decimal
from typing import Final

from adapters.layout import SampleColumn
from adapters.mapping.currency import MINOR_PRICE_UNITS
from node.onboarding.mapping_tools.column_choices import MAJOR_PRICE, MINOR_PRICE, PERCENT_PRICE, PRICE_UNITS
from node.pipeline.tables.column_guess import CURRENCY, FUND, find_named_currency, parse_numbers
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS

_PRICE: Final = "block/price"
_QUANTITIES: Final = (FUND + "quantity", "block/quantity")
_AMOUNTS: Final = (FUND + "gross", FUND + "net")
_PERCENT: Final = (Decimal("0.005"), Decimal("0.02"))
"""The range of a bond's amount / (quantity x price): about 1/100, plus interest and commission."""


def choose_price_unit(found: Mapping[str, SampleColumn], chosen: Collection[str] = ()) -> str:
    """Return one of PRICE_UNITS; empty if the prices may be in pence. found: the columns by meaning."""
    if unit := next((one for one in PRICE_UNITS if one in chosen), "" if _PRICE in found else MAJOR_PRICE):
        return unit
    named = {to: find_named_currency(column) for to, column in found.items()}
    if named[_PRICE] in MINOR_PRICE_UNITS:
        return MINOR_PRICE
    codes = found[CURRENCY].values if CURRENCY in found else tuple(named.values())
    if any(code in MINOR_PRICE_UNITS for code in codes):  # the file marks its pence
        return MAJOR_PRICE
    may_be_minor = not named[_PRICE] and any(code.upper() in QUOTED_IN_MINOR_UNITS for code in codes)
    hundredths = _list_hundredths(found)
    if hundredths and all(hundredths) and (FUND + "accrued" in found or not may_be_minor):
        return PERCENT_PRICE
    return "" if may_be_minor and (not hundredths or any(hundredths)) else MAJOR_PRICE


def _list_hundredths(found: Mapping[str, SampleColumn]) -> list[bool]:
    """Tell for each row with an amount whether that is about a hundredth of quantity x price."""
    quantity, amount = (
        next((found[to] for to in names if to in found), None) for names in (_QUANTITIES, _AMOUNTS)
    )
    if quantity is None or amount is None:
        return []
    rows = zip(parse_numbers(quantity), parse_numbers(found[_PRICE]), parse_numbers(amount), strict=False)
    least, most = _PERCENT
    return [least < abs(paid / (units * price)) < most for units, price, paid in rows if units * price * paid]
