"""The input of the shared calculation: a trade with quantities and prices, but no amounts yet."""

from collections.abc import Sequence
from datetime import date
from typing import Annotated

from pydantic import Field

from canonical.amounts import Currency
from canonical.base import Canonical
from canonical.identifiers import FundAccount, Isin, Mic
from canonical.problems import Problem, Rule
from canonical.rules.figures import Factor, SignedAmount, UnitPrice, Units
from canonical.rules.scope import TradeFacts
from canonical.security import SecurityTerms
from canonical.trade import FUNDS_MAX, Allocation, BlockFigures, FundFigures, OrderFormat, Side, Terms


class Portion(Canonical):
    """One fund's part. price: its own, where executed prices are allocated; None for the block's.

    accrued: the stated interest, which counts unless the security has coupon terms.
    order_format: its own; None for the block's.
    """

    account: FundAccount
    quantity: Units
    price: UnitPrice | None = None
    accrued: SignedAmount | None = None
    order_format: OrderFormat | None = None


class Deal(Canonical):
    """A block with all its parts, in the order in which the investor names them. price: the average one.

    From matching/5 on: isin; security, its master data; settlement_date, as stated, else the rules give it;
    face_amount, if the messages mark the trade as a bond; and the bond's factor.
    """

    side: Side
    trade_date: date
    currency: Currency
    quantity: Units
    price: UnitPrice
    venue: Mic | None = None
    order_format: OrderFormat | None = None
    portions: Annotated[tuple[Portion, ...], Field(min_length=1, max_length=FUNDS_MAX)]
    isin: Isin | None = None
    security: SecurityTerms | None = None
    settlement_date: date | None = None
    face_amount: bool = False
    factor: Factor | None = None

    def facts(self, by_rules: date | None = None) -> TradeFacts:
        """Return the facts that select its rules. by_rules: its settlement date, if it states none."""
        return TradeFacts(
            currency=self.currency,
            isin=self.isin or (self.security.isin if self.security is not None else None),
            venue=self.venue,
            security=self.security,
            face_amount=self.face_amount or self.factor is not None,
            trade_date=self.trade_date,
            settlement_date=self.settlement_date or by_rules,
        )


def deal_of(
    terms: Terms,
    block: BlockFigures,
    parts: Sequence[Allocation | FundFigures],
    security: SecurityTerms | None = None,
) -> Deal | Problem:
    """Build a deal from a trade's terms, block and funds; a Problem if their currencies differ."""
    currency = block.price.currency
    for number, part in enumerate(parts):
        foreign = [money for money in _moneys(part) if money != currency]
        if foreign:
            text = f"the block is in {currency}: all of it must be in one currency to be calculated"
            place = f"parts.{number}.price"
            return Problem(field="currency", value=foreign[0], rule=Rule.UNSUPPORTED, text=text, path=place)
    return Deal(
        side=terms.side,
        trade_date=terms.trade_date,
        currency=currency,
        quantity=block.quantity,
        price=block.price.value,
        venue=terms.market,
        order_format=terms.order_format,
        portions=tuple(_portion(part) for part in parts),
        isin=terms.instrument.isin,
        security=security,
        settlement_date=terms.settlement_date,
        face_amount=terms.bond is not None,
        factor=terms.bond.factor if terms.bond is not None else None,
    )


def _moneys(part: Allocation | FundFigures) -> list[str]:
    """The currencies of what is taken from a part."""
    accrued = part.accrued if isinstance(part, FundFigures) else None
    return [money.currency for money in (part.price, accrued) if money is not None]


def _portion(part: Allocation | FundFigures) -> Portion:
    accrued = part.accrued.amount if isinstance(part, FundFigures) and part.accrued else None
    return Portion(
        account=part.account,
        quantity=part.quantity,
        price=part.price.value if part.price else None,
        accrued=accrued,
        order_format=part.order_format,
    )
