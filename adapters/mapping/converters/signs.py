"""Handles the signs of numbers: derives buy or sell from them, or discards them."""

from collections.abc import Callable, Iterable
from decimal import Decimal
from typing import Any, Final, TypeVar

T = TypeVar("T")

SIGNED: Final = ("decimal", "integer", "sum", "percent", "money", "price", "amounts", "charges")
"""The name suffixes of the converters that parse numbers."""


def without_sign(decode: Callable[[Any, T], Any]) -> Callable[[Any, T], Any]:
    """Wrap a decoder of numbers or amounts so that it returns absolute values."""

    def size(found: Any, options: T) -> Any:
        value = decode(found, options)
        if isinstance(value, dict):
            return {name: abs(part) if isinstance(part, Decimal) else part for name, part in value.items()}
        return abs(value)

    return size


def side_from_signs(quantities: Iterable[Decimal]) -> str:
    """Return "buy" for positive quantities, "sell" for negative. Raises ValueError if mixed or all 0."""
    sides = {"buy" if quantity > 0 else "sell" for quantity in quantities if quantity}
    if len(sides) > 1:
        raise ValueError("some are bought and some are sold: send a trade for each side")
    if not sides:
        raise ValueError("0 is neither bought nor sold: write how many, with a minus for a sale")
    return sides.pop()
