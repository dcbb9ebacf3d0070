"""Summarises canonical messages for the preview: trades with their funds, and totals by side and currency."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from itertools import groupby

from canonical.amounts import Price, total
from canonical.calculation.arithmetic import EXACT, gross_of
from canonical.currencies import MINOR_UNITS
from canonical.fund_amounts import FUND_AMOUNTS
from canonical.identifiers import LinkKind
from canonical.message import Message, Role
from canonical.rules.rounding import Mode
from canonical.settlement.agreed import other_currency
from canonical.trade import Allocation, BondTerms, FundFigures, SettlementAmount, Side, Terms


@dataclass(frozen=True, slots=True)
class FundSummary:
    """One fund's share of a trade. amounts: those that the messages state, by name."""

    account: str
    quantity: Decimal
    amounts: Mapping[str, Decimal] = field(default_factory=dict)
    settlement_currency: str | None = None
    settlement_amount: SettlementAmount | None = None
    allocation_id: str | None = None
    order_format: str | None = None


@dataclass(frozen=True, slots=True)
class UploadedTrade:
    """A trade as its messages state it. Two summaries are equal if only their references differ.

    terms: without a bare bond mark, which messages of earlier matching versions lack, and without the
    mark of units, which depends on what the master data had at the time.
    """

    reference: str = field(compare=False)
    counterparty: str
    terms: Terms
    quantity: Decimal
    price: Price
    funds: tuple[FundSummary, ...]
    order: str
    remarks: str
    is_bond: bool = field(default=False, compare=False)

    @property
    def value(self) -> Decimal:
        """Quantity times factor times price, in whole minor units."""
        quantity = EXACT.multiply(self.quantity, (self.terms.bond and self.terms.bond.factor) or 1)
        return gross_of(quantity, self.price.value, MINOR_UNITS[self.price.currency], Mode.DOWN)

    @property
    def net(self) -> Decimal | None:
        """The net amount of all funds; None where the messages have none."""
        nets = [fund.amounts["net"] for fund in self.funds if fund.amounts]
        return total(nets) if nets else None


@dataclass(frozen=True, slots=True)
class Total:
    """The sum of the trades on one side in one currency. net: None unless each trade has one."""

    side: Side
    currency: str
    trades: int
    quantity: Decimal
    value: Decimal
    net: Decimal | None


def summarise(messages: Sequence[Message], role: Role) -> UploadedTrade | None:
    """Summarise what one side says of a trade; None where the messages state no trade."""
    stating = [message for message in messages if hasattr(message, "terms")]
    if not stating:
        return None
    first = stating[0]
    parts: Sequence[Allocation | FundFigures] = [
        *(fund for message in stating for fund in getattr(message, "funds", ()))
    ] or getattr(first, "allocations", ())
    block = getattr(first, "block", None)
    price = block.price if block is not None else next(part.price for part in parts)
    assert price is not None  # only a confirmation of single funds has no block
    terms: Terms = getattr(first, "terms")  # noqa: B009 - only some kinds of message have terms
    if terms.per_piece and not terms.security_terms:
        terms = replace(terms, per_piece=None)
    return UploadedTrade(
        reference=first.reference,
        counterparty=(first.investor if role is Role.BROKER else first.broker).lei or "",
        terms=replace(terms, bond=None) if terms.bond == BondTerms() else terms,
        is_bond=terms.bond is not None,
        quantity=block.quantity if block is not None else total(part.quantity for part in parts),
        price=price,
        funds=tuple(sorted(map(_summarise_fund, parts), key=lambda fund: fund.account)),
        order=", ".join(link.value for link in first.links if link.kind is LinkKind.CLIENT_ORDER),
        remarks=first.remarks or "",
    )


def _summarise_fund(part: Allocation | FundFigures) -> FundSummary:
    if isinstance(part, Allocation):
        return FundSummary(
            part.account.code,
            part.quantity,
            {},
            part.settlement_currency,
            None,
            part.reference,
            part.order_format,
        )
    amounts = {name: found for name, one in FUND_AMOUNTS.items() if (found := one.read(part)) is not None}
    return FundSummary(
        part.account.code,
        part.quantity,
        amounts,
        other_currency(part),
        part.settlement_amount,
        part.reference,
        part.order_format,
    )


def sum_by_side(trades: Iterable[UploadedTrade]) -> tuple[Total, ...]:
    """Return the totals by side and currency."""

    def key(trade: UploadedTrade) -> tuple[Side, str]:
        return trade.terms.side, trade.price.currency

    found = []
    for (side, currency), group in groupby(sorted(trades, key=key), key):
        some = list(group)
        nets = [trade.net for trade in some if trade.net is not None]
        sums = (total(trade.quantity for trade in some), total(trade.value for trade in some))
        found.append(Total(side, currency, len(some), *sums, total(nets) if len(nets) == len(some) else None))
    return tuple(found)
