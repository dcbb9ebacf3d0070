"""The table of a fund's amounts, which serves the page, corrections, uploads and mapping tools.

A new amount needs a field in `FundFigures`, a row here, its mappings, and a new matching version.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from types import MappingProxyType
from typing import Final

from canonical.amounts import Money, difference, total
from canonical.trade import FundFigures, Side


class NetSign(Enum):
    """The way in which an amount enters the net amount."""

    ADDED = "added"  # for purchases and sales alike
    CHARGED = "charged"  # added to a purchase, and deducted from a sale
    TOTAL = "total"  # the net amount itself


@dataclass(frozen=True, slots=True)
class FundAmount:
    """One amount of a fund. name: its field in `FundFigures`. english, japanese: its labels.

    is_optional: a trade without it has none to pay. is_signed: it may be negative.
    """

    name: str
    english: str
    japanese: str
    sign: NetSign
    is_optional: bool = False
    is_signed: bool = False

    def read(self, fund: FundFigures) -> Decimal | None:
        """Return this amount of a fund; None if it is not stated. Fees are added up."""
        if self.name == FEES:
            return total(fee.charge.amount for fee in fund.fees) if fund.fees else None
        money: Money | None = getattr(fund, self.name)
        return money.amount if money is not None else None


FEES: Final = "fees"
"""The one amount that is a list, with an entry for each kind."""

FUND_AMOUNTS: Final[Mapping[str, FundAmount]] = MappingProxyType(
    {
        one.name: one
        for one in (
            FundAmount("gross", "gross amount", "約定代金", NetSign.ADDED),
            FundAmount("commission", "commission", "手数料", NetSign.CHARGED),
            FundAmount("consumption_tax", "consumption tax", "消費税", NetSign.CHARGED),
            FundAmount(FEES, "fees", "諸費用", NetSign.CHARGED, is_optional=True),
            FundAmount(
                "accrued", "accrued interest", "経過利子", NetSign.ADDED, is_optional=True, is_signed=True
            ),
            FundAmount("net", "net amount", "受渡金額", NetSign.TOTAL, is_signed=True),
        )
    }
)
"""By name, in the order in which they add up. All are in the trade's currency."""

SINGLE_AMOUNTS: Final = tuple(name for name in FUND_AMOUNTS if name != FEES)
"""The names of the amounts that are one `Money` each."""


def add_up_net(side: Side, amounts: Mapping[str, Decimal]) -> Decimal:
    """Return the net amount that amounts give, by their names. A stated net amount is ignored."""
    added, charged = (
        total(amount for name, amount in amounts.items() if FUND_AMOUNTS[name].sign is sign)
        for sign in (NetSign.ADDED, NetSign.CHARGED)
    )
    return total((added, charged)) if side is Side.BUY else difference(added, charged)
