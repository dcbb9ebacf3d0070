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
    """The commission as the sender has stated it."""
    basis: CommissionBasis | None = None
    """How `value` is expressed: CommType (13) in FIX."""
    currency: Currency | None = None
    """The commission's currency, if the sender has stated one."""


class AsStated(Canonical):
    """The sender's names for the security, and the commissions of an allocation without figures.

    They serve FIX copies, and are never matched. Copies in the canonical layout omit them. The sender's node
    sets them from matching/7 on, and replaces a client's values.
    """

    symbol: Code | None = None
    """The sender's ticker: Symbol (55) in FIX."""
    symbol_suffix: Code | None = None
    """SymbolSfx (65) in FIX."""
    code: SecurityCode | None = None
    """The sender's CUSIP or SEDOL, which its node has resolved to the ISIN."""
    commissions: (
        Annotated[tuple[PreliminaryCommission, ...], Field(min_length=1, max_length=FUNDS_MAX)] | None
    ) = None
    """The commissions of an allocation that has no other amounts."""
