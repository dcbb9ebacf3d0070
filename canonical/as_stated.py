"""The symbol, code and commission as a sender stated them. Copies repeat them, and no matching reads them."""

from decimal import Decimal
from typing import Annotated

from pydantic import Field

from canonical.amounts import Currency, Exact, Price, Quantity
from canonical.base import Canonical, Term
from canonical.identifiers import Code, FundAccount, SecurityCode
from canonical.trade import FUNDS_MAX


class CommissionBasis(Term):
    """How a commission is expressed (FIX 13)."""

    PER_UNIT = "per_unit"
    RATE = "rate"
    AMOUNT = "amount"


class PreliminaryCommission(Canonical):
    """The commission of one allocation, which account, quantity and price identify."""

    account: FundAccount
    quantity: Quantity
    price: Price | None = None
    value: Annotated[Decimal, Exact(decimals=10)]
    basis: CommissionBasis | None = None
    currency: Currency | None = None


class AsStated(Canonical):
    """The sender's names for the security, and the commissions of an allocation without figures.

    The sender's node sets it from matching/7 on, and replaces a client's value.
    code: a CUSIP or SEDOL that this node has resolved to the message's ISIN.
    """

    symbol: Code | None = None
    symbol_suffix: Code | None = None
    code: SecurityCode | None = None
    commissions: (
        Annotated[tuple[PreliminaryCommission, ...], Field(min_length=1, max_length=FUNDS_MAX)] | None
    ) = None
