"""What a message about one fund tells of its money that follows from the figures."""

from decimal import Decimal
from typing import Any

from canonical.amounts import Charge, plain
from canonical.settlement.instruction import Movement
from canonical.trade import FundFigures, Side


def gross(value: Any, _: object) -> str:
    """The gross amount of a confirmation of one fund: as given, else its net amount less its charges.

    The inverse of the net amount's definition (FIX 154), so it is exact. A buy's net holds the charges, a
    sell's lacks them; accrued interest is in both.
    """
    [fund] = value["funds"]
    figures = FundFigures.model_validate(fund)
    if figures.gross is not None:
        return plain(figures.gross.amount)
    without = figures.model_copy(update={"gross": Charge(amount=Decimal(0), currency=figures.net.currency)})
    charges = without.net_of(Side(value["terms"]["side"]))
    assert charges is not None
    return plain(figures.net.amount - charges)


def gross_above_zero(value: Any, _: object) -> str | None:
    """The same, for formats that know no other: a wrong net amount may be less than its charges."""
    text = gross(value, None)
    return None if text.startswith("-") else text


def size(value: Any, _: object) -> str:
    """Money without its sign; `flow` tells that."""
    return plain(abs(value["amount"]))


def flow(value: Any, _: object) -> str:
    """Whether a fund pays its net amount or receives it: after a small sale it may pay.

    Of a settlement instruction: whether the firm that instructs does.
    """
    if "movement" in value:
        buys, net = value["movement"] == Movement.RECEIVE, value["net"]
    else:
        [fund] = value["funds"]
        buys, net = value["terms"]["side"] == Side.BUY, fund["net"]
    return "pays" if buys is (net["amount"] >= 0) else "receives"
