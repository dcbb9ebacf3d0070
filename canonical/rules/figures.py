"""Figures in rules: Decimal as everywhere, in documents also written as whole numbers or as text."""

from decimal import Decimal
from typing import Annotated

from pydantic import AfterValidator

from canonical.amounts import WRITTEN, Exact
from canonical.problems import Rule, violation


def _part_of_one(value: Decimal) -> Decimal:
    if value > 1:
        raise violation(Rule.OUT_OF_RANGE, "a rate is a fraction: 10 percent is 0.10, a basis point 0.0001")
    return value


Amount = Annotated[Decimal, Exact(decimals=4), WRITTEN]
"""Money in the currency of the trade."""
SignedAmount = Annotated[Decimal, Exact(decimals=4, signed=True), WRITTEN]
PositiveAmount = Annotated[Decimal, Exact(decimals=4, zero=False), WRITTEN]
Factor = Annotated[Decimal, Exact(decimals=10, zero=False), WRITTEN]
"""A bond's pool factor or index ratio."""
Fraction = Annotated[Decimal, Exact(decimals=10), AfterValidator(_part_of_one), WRITTEN]
"""A part of one: 0.0010 is 10 basis points."""
PerUnit = Annotated[Decimal, Exact(decimals=10), WRITTEN]
"""Money for each unit of a security, where it may be nothing."""
Percent = Annotated[Decimal, Exact(decimals=8), WRITTEN]
Deviation = Annotated[Decimal, Exact(decimals=10), WRITTEN]
"""How far two figures of any kind may lie apart."""
Units = Annotated[Decimal, Exact(decimals=6, zero=False), WRITTEN]
"""A quantity of a security."""
UnitPrice = Annotated[Decimal, Exact(decimals=10, zero=False), WRITTEN]
"""Money for one unit of a security."""
