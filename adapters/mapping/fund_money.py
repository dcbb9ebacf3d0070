"""Converters that derive amounts and the payment direction for a single-fund message."""

from decimal import Decimal
from typing import Any

from canonical.amounts import Charge, plain
from canonical.settlement.instruction import Movement
from canonical.trade import FundFigures, Side


def write_gross(value: Any, _: object) -> str:
    """Format a single-fund confirmation's gross amount: as given, else derived from net and charges.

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


def write_nonnegative_gross(value: Any, _: object) -> str | None:
    """Format a fund's gross amount; None if a wrong net amount makes it negative."""
    text = write_gross(value, None)
    return None if text.startswith("-") else text


def write_unsigned_amount(value: Any, _: object) -> str:
    """Format an amount of money without its sign; the direction is written separately."""
    return plain(abs(value["amount"]))


def write_cash_direction(value: Any, _: object) -> str:
    """Return "pays" or "receives" for a fund's net amount: after a small sale the fund may pay.

    For a settlement instruction, the direction is that of the instructing firm.
    """
    if "movement" in value:
        buys, net = value["movement"] == Movement.RECEIVE, value["net"]
    else:
        [fund] = value["funds"]
        buys, net = value["terms"]["side"] == Side.BUY, fund["net"]
    return "pays" if buys is (net["amount"] >= 0) else "receives"
