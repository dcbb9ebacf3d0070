"""One side's figures of a demo trade, and the expected differences between two sides' figures.

Amounts are whole yen: gross is truncated, commission is 10 basis points, consumption tax 10 % of that, both
truncated. The demo compares the figures itself, to check the nodes' answers independently.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import Final

from canonical.amounts import plain
from node.trials.demo.dates import FIXED_DATES, TradeDates
from node.trials.demo.market import DemoFund, DemoSecurity

COMMISSION_RATE: Final = Decimal("0.0010")
TAX_RATE: Final = Decimal("0.10")
BLOCK: Final = ""
"""The scope of a block-level difference; a fund-level difference has its account as scope."""

Differences = dict[tuple[str, str], tuple[str, str]]
"""The broker's and the investor's value as text, by scope and field."""


@dataclass(frozen=True, slots=True)
class DemoAllocation:
    """One fund's allocation of a demo trade, with its amounts in yen."""

    fund: DemoFund
    quantity: int
    price: Decimal
    buys: bool
    commission: int
    tax: int
    fee: int = 0

    @property
    def gross(self) -> int:
        """The gross amount: quantity times price, truncated to whole yen."""
        return int(self.quantity * self.price)

    @property
    def charges(self) -> int:
        """The sum of commission, tax and fee."""
        return self.commission + self.tax + self.fee

    @property
    def net(self) -> int:
        """The net amount that the fund pays for a buy or receives for a sell."""
        return self.gross + self.charges if self.buys else self.gross - self.charges


@dataclass(frozen=True, slots=True)
class DemoFigures:
    """One side's figures of a demo trade. order: the investor's order number, if both sides know it."""

    buys: bool
    security: DemoSecurity
    quantity: int
    price: Decimal
    shares: tuple[DemoAllocation, ...]
    order: str = field(default="")
    dates: TradeDates = FIXED_DATES

    @property
    def gross(self) -> int:
        """The block's gross amount: quantity times price, truncated to whole yen."""
        return int(self.quantity * self.price)


def compute_allocation(fund: DemoFund, quantity: int, price: Decimal, *, buys: bool) -> DemoAllocation:
    """Build a fund's allocation with 10 basis points of commission and 10 % tax on that."""
    commission = int(int(quantity * price) * COMMISSION_RATE)
    return DemoAllocation(fund, quantity, price, buys, commission, int(commission * TAX_RATE))


def with_quantity(figures: DemoFigures, more: int) -> DemoFigures:
    """Return `figures` with the quantity of the first fund, and of the block, raised by `more`."""
    first, *rest = figures.shares
    changed = compute_allocation(first.fund, first.quantity + more, first.price, buys=first.buys)
    return replace(figures, quantity=figures.quantity + more, shares=(changed, *rest))


def with_price(figures: DemoFigures, more: Decimal) -> DemoFigures:
    """Return `figures` recomputed at a price that is higher by `more`."""
    price = figures.price + more
    shares = tuple(compute_allocation(s.fund, s.quantity, price, buys=s.buys) for s in figures.shares)
    return replace(figures, price=price, shares=shares)


def with_extra_charges(
    figures: DemoFigures, *, commission: int = 0, tax: int = 0, fee: int = 0
) -> DemoFigures:
    """Return `figures` with the last fund's commission, tax and fee raised by the given amounts."""
    *rest, last = figures.shares
    changed = replace(last, commission=last.commission + commission, tax=last.tax + tax, fee=last.fee + fee)
    return replace(figures, shares=(*rest, changed))


def compare_figures(
    broker: DemoFigures, investor: DemoFigures, *, block_gross: bool, fund_gross: bool
) -> Differences:
    """Return the differences that matching must report. The flags say if both formats carry gross."""
    found = dict(
        _unequal(BLOCK, _block_values(broker, gross=block_gross), _block_values(investor, gross=block_gross))
    )
    for ours, theirs in zip(broker.shares, investor.shares, strict=True):
        values = _share_values(ours, gross=fund_gross), _share_values(theirs, gross=fund_gross)
        found |= dict(_unequal(ours.fund.code, *values))
    return found


def _unequal(
    scope: str, ours: dict[str, str], theirs: dict[str, str]
) -> Iterator[tuple[tuple[str, str], tuple[str, str]]]:
    for name, value in ours.items():
        if value != theirs[name]:
            yield (scope, name), (value or "none", theirs[name] or "none")


def _block_values(figures: DemoFigures, *, gross: bool) -> dict[str, str]:
    values = {"quantity": str(figures.quantity), "price": plain(figures.price)}
    return values | ({"gross": str(figures.gross)} if gross else {})


def _share_values(share: DemoAllocation, *, gross: bool) -> dict[str, str]:
    values = {
        "quantity": str(share.quantity),
        "price": plain(share.price),
        "commission": str(share.commission),
        "consumption_tax": str(share.tax),
        "fees": f"exchange {share.fee}" if share.fee else "",
        "net": str(share.net),
    }
    return values | ({"gross": str(share.gross)} if gross else {})
