"""Detect a commission percentage sent as a rate: 0.06 for 0.06 %, where 0.0006 is meant.

It would be a hundred times too high. The net amount shows which of the two the sender means.
"""

from decimal import Decimal

from adapters.mapping.base.paths import Tree
from canonical.amounts import plain
from canonical.calculation.arithmetic import EXACT

_TIMES_TOO_MUCH = 10  # above any rounding error, below the actual factor of 100


def check_commission_rate(fund: Tree, factor: Decimal) -> str:
    """Return an error text if the net amount shows a commission rate to be a percentage; else empty."""
    rate, net = _decimal(fund, "commission", "amount"), _decimal(fund, "net", "amount")
    gross = _gross(fund, factor)
    if rate is None or net is None or gross is None:
        return ""
    charges, meant = abs(net - gross), EXACT.multiply(rate, gross) / 100
    if not meant <= charges < meant * 100 / _TIMES_TOO_MUCH:
        return ""
    return (
        f"a rate of {plain(rate * 100)} % is far more than the net amount allows: "
        f"{plain(rate)} % is written {plain(rate / 100)}"
    )


def _gross(fund: Tree, factor: Decimal) -> Decimal | None:
    quantity, price = fund.get("quantity"), _decimal(fund, "price", "value")
    if (gross := _decimal(fund, "gross", "amount")) is not None:
        return gross
    return quantity * factor * price if isinstance(quantity, Decimal) and price is not None else None


def _decimal(fund: Tree, name: str, key: str) -> Decimal | None:
    part = fund.get(name)
    value = part.get(key) if isinstance(part, dict) else None
    return value if isinstance(value, Decimal) else None
