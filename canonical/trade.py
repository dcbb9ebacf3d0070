"""The parts of a trade: its terms, the block's figures, and each fund's allocation."""

from datetime import date
from decimal import Decimal
from enum import StrEnum
from typing import Annotated, Literal, LiteralString

from pydantic import Field, model_validator

from canonical.amounts import (
    FEES_MAX,
    Charge,
    Currency,
    Fee,
    Fees,
    Money,
    Price,
    Quantity,
    Rate,
    SignedCharge,
    difference,
    plain,
    total,
)
from canonical.base import Canonical, Term
from canonical.chain import Chain, complete_chain
from canonical.conditions import Conditions
from canonical.identifiers import VISIBLE, FundAccount, Instrument, Mic, Reference
from canonical.problems import Rule, violation
from canonical.security import SecurityTerms

FUNDS_MAX = 1000
DAYS_ACCRUED_MAX = 999  # three digits in MT and ISO 20022


class Side(Term):
    """Buy or sell, always from the investor's view (FIX 54 of the order, ISO 20022 Sd)."""

    BUY = "buy"
    SELL = "sell"


class OrderFormat(StrEnum):
    """The way in which the order was placed: commission depends on it in Japan."""

    BASIC = "basic"  # limit or market
    DISCRETIONARY = "discretionary"  # the dealer works it
    ALGORITHMIC = "algorithmic"
    PRINCIPAL = "principal"  # the broker's own book, VWAP guarantee
    PROGRAM = "program"  # part of a basket; never before matching/7


class MatchingModel(Term):
    """The parties that take part in matching a trade, mostly in Japan (ISO 20022 BizPrcTp)."""

    TRIPARTITE = "tripartite"  # ISUP: broker, asset manager and trust bank, matched centrally
    BILATERAL = "bilateral"  # IDEL: broker and asset manager alone, matched centrally
    OWN_ACCOUNT = "own_account"  # PROP: an insurer or a trust bank trades for itself
    THROUGH = "through"  # THRU
    LOCAL = "local"  # NISP: the asset manager compares in a system of its own
    DUPLEX = "duplex"  # DPLX
    PRE_ACCEPTED = "pre_accepted"  # PRAC, of other markets


class TransactionType(Term):
    """The type of transaction, as EU law requires (2018/1229, Article 2)."""

    TRADE = "trade"  # securities are bought or sold
    COLLATERAL = "collateral"
    LENDING = "lending"
    REPURCHASE = "repurchase"
    OTHER = "other"


class BondTerms(Canonical):
    """Marks the quantity as a face amount, and holds what a message states of a bond.

    The price stays one per unit of face amount: 99.5 percent is 0.995. factor: the pool factor or index ratio
    (FIX 228); gross is face amount x factor x price. days_accrued: negative in an ex-dividend period.
    """

    factor: Rate | None = None
    days_accrued: Annotated[int, Field(ge=-DAYS_ACCRUED_MAX, le=DAYS_ACCRUED_MAX)] | None = None


class Terms(Canonical):
    """The terms shared by the block and all of its funds.

    matching_model: always None before matching/3: older nodes do not know the field.
    transaction_type: always None before matching/4. bond: always None before matching/5.
    From matching/6 on, venue is only where the trade was executed, and listing_market where the security is
    listed (FIX 207). per_piece: the quantity is stated in units, not as a face amount, even for a bond.
    security_terms: set by the sender's node from its cross-reference, unless the members have voted a kind.
    market_country: the country of the trade's market, if that is not the ISIN's. The sender's node sets it
    from venue, listing and currency; always None before matching/7.
    """

    side: Side
    instrument: Instrument
    trade_date: date
    settlement_date: date
    venue: Mic | None = None
    order_format: OrderFormat | None = None
    matching_model: MatchingModel | None = None
    transaction_type: TransactionType | None = None
    bond: BondTerms | None = None
    listing_market: Mic | None = None
    per_piece: Literal[True] | None = None
    security_terms: SecurityTerms | None = None
    market_country: Annotated[str, Field(pattern=r"^[A-Z]{2}$")] | None = None

    @property
    def market(self) -> str | None:
        """The market by which rules select tariffs and fees: the venue, else the listing market."""
        return self.venue or self.listing_market

    @model_validator(mode="after")
    def _settles_after_trade(self) -> "Terms":
        if self.settlement_date < self.trade_date:
            raise violation(Rule.DATE_ORDER, "settlement date is before trade date: correct one of the two")
        return self


class BlockFigures(Canonical):
    """The whole trade. price: the average price. gross: quantity x price, rounded as agreed.

    settlement_currency: of a notice, where it is not the trade's; always None before matching/6.
    """

    quantity: Quantity
    price: Price
    gross: Charge | None = None
    settlement_currency: Currency | None = None


class SettlementSide(Canonical):
    """One side's settlement details: its agents and accounts.

    agent: its settlement agent at the place of settlement, a custodian or the firm itself (MT DEAG and REAG,
    ISO 20022 Pty1, FIX 784=30 or 28). participant: the agent's number at the place of settlement, as at DTC.
    account: the agent's safekeeping account (MT SAFE, ISO 20022 SfkpgAcct); account_name: its holder.
    cash_agent: the bank that pays and receives for the side; cash_account: the account there (MT CASH, ISO
    20022 CshAcct). These two and account_name are always None before matching/4.
    chain: all parties from the agent to the owner; None if `agent` and `account` say it all, and always
    before matching/6. `agent` is then its first party, and `account` that of its last.
    """

    agent: Reference | None = None
    participant: Reference | None = None
    account: Reference | None = None
    account_name: Annotated[str, Field(min_length=1, max_length=140), VISIBLE] | None = None
    cash_agent: Reference | None = None
    cash_account: Reference | None = None
    chain: Chain | None = None

    @model_validator(mode="after")
    def _complete_chain(self) -> "SettlementSide":
        if self.chain is not None:
            first, *between, last = chain = complete_chain(self.chain, self.agent, self.account)
            says_more = between or first.account or last.party
            self.__dict__.update(agent=first.party, account=last.account, chain=chain if says_more else None)
        return self


class Settlement(Canonical):
    """Both sides' settlement details for one allocation, as stated by one side.

    place: the depository (PSET), by BIC like the agents. An invalid BIC is accepted: it is a detail to
    correct, not a reason to reject a trade. standing: the id of the SSI that holds these details, in a
    database that both sides use (FIX 171). conditions: always None before matching/6.
    """

    place: Reference | None = None
    broker: SettlementSide | None = None
    investor: SettlementSide | None = None
    standing: Reference | None = None
    conditions: Conditions | None = None


class ExchangeRate(Canonical):
    """An exchange rate as it was stated, never inverted: one `unit_currency` is `value` `quoted_currency`."""

    unit_currency: Currency
    quoted_currency: Currency
    value: Rate


class SettlementAmount(Canonical):
    """A fund's net amount in the currency in which it settles, where that is not the trade's."""

    net: Money
    rate: ExchangeRate | None = None


class StepOut(Canonical):
    """Marks an allocation that another broker confirms and settles. broker: its code, if it is stated."""

    broker: Reference | None = None


class Allocation(Canonical):
    """One fund's allocation of a block, without amounts.

    price: only where executed prices are allocated rather than the average (FIX 366).
    settlement: always None before matching/3: older nodes do not know the field.
    settlement_currency: where it is not the trade's; always None before matching/5.
    step_out: always None before matching/6.
    order_format: overrides that of the terms; always None before matching/7.
    """

    account: FundAccount
    quantity: Quantity
    price: Price | None = None
    reference: Reference | None = None
    settlement: Settlement | None = None
    settlement_currency: Currency | None = None
    step_out: StepOut | None = None
    order_format: OrderFormat | None = None


class Figure(Term):
    """A figure of a fund that a node can derive."""

    PRICE = "price"
    GROSS = "gross"
    COMMISSION = "commission"
    CONSUMPTION_TAX = "consumption_tax"
    FEES = "fees"
    ACCRUED = "accrued"
    NET = "net"


Accrued = SignedCharge


class FundFigures(Canonical):
    """One fund's allocation with its amounts. net: the amount paid (buy) or received (sell).

    gross: None where the format has no place for it (FIX 4.4 AS); then it is not compared.
    settlement: as in an allocation. From matching/5 on, accrued is negative in an ex-dividend period, and
    settlement_amount is the net amount in another currency; all other amounts stay in the trade's.
    From matching/6 on: disclosed lists charges that the price or another charge includes, so that they do not
    add to the net amount. derived names the figures that the sender's node calculated; it stated the others.
    order_format: overrides that of the terms; always None before matching/7.
    """

    account: FundAccount
    reference: Reference | None = None
    quantity: Quantity
    price: Price
    gross: Charge | None = None
    commission: Charge
    consumption_tax: Charge
    fees: Fees = ()
    accrued: Accrued | None = None
    net: Money
    settlement: Settlement | None = None
    settlement_amount: SettlementAmount | None = None
    disclosed: Annotated[tuple[Fee, ...], Field(min_length=1, max_length=FEES_MAX)] | None = None
    derived: Annotated[tuple[Figure, ...], Field(min_length=1, max_length=len(Figure))] | None = None
    step_out: StepOut | None = None
    order_format: OrderFormat | None = None

    @model_validator(mode="after")
    def _one_currency(self) -> "FundFigures":
        paid = self.net.currency
        if (
            self.commission.currency != paid
            or self.consumption_tax.currency != paid
            or (self.gross is not None and self.gross.currency != paid)
            or (self.accrued is not None and self.accrued.currency != paid)
            or (self.fees and any(fee.charge.currency != paid for fee in self.fees))
            or (self.disclosed and any(fee.charge.currency != paid for fee in self.disclosed))
        ):
            text: LiteralString = "all amounts of a fund must be in one currency: split or convert them"
            raise violation(Rule.UNSUPPORTED, text)
        return self

    @model_validator(mode="after")
    def _converted_from_net(self) -> "FundFigures":
        if self.settlement_amount is None:
            return self
        currencies = {self.net.currency, self.settlement_amount.net.currency}
        if len(currencies) == 1:
            text: LiteralString = (
                "the settlement amount is in the trade's currency: state it as the net amount"
            )
            raise violation(Rule.NOT_ALLOWED, text)
        rate = self.settlement_amount.rate
        if rate is not None and {rate.unit_currency, rate.quoted_currency} != currencies:
            text = "the exchange rate is not between the trade's currency and the settlement currency"
            raise violation(Rule.NOT_ALLOWED, text)
        return self

    def net_of(self, side: Side) -> Decimal | None:
        """The net amount that the parts give: buy adds the charges, sell takes them off (FIX 154).

        None where no gross amount is given.
        """
        if self.gross is None:
            return None
        charges = [self.commission.amount, self.consumption_tax.amount, *(f.charge.amount for f in self.fees)]
        received = [self.gross.amount, *([self.accrued.amount] if self.accrued else [])]
        return (
            total([*received, *charges]) if side is Side.BUY else difference(total(received), total(charges))
        )


Allocations = Annotated[tuple[Allocation, ...], Field(min_length=1, max_length=FUNDS_MAX)]
Funds = Annotated[tuple[FundFigures, ...], Field(min_length=1, max_length=FUNDS_MAX)]


def assert_adds_up(block: BlockFigures, parts: tuple[Allocation, ...] | tuple[FundFigures, ...]) -> None:
    """Raise the validation error where the parts' quantities are not the block's (FIX: sum of 80 = 53)."""
    whole = total([part.quantity for part in parts])
    if whole != block.quantity:
        raise violation(
            Rule.SUM,
            "the funds' quantities add up to {total}, the block has {quantity}: correct one of them",
            total=plain(whole),
            quantity=plain(block.quantity),
        )


def assert_distinct(parts: tuple[Allocation, ...] | tuple[FundFigures, ...]) -> None:
    """Raise where one account stands twice; with executed prices the price is part of the key (FIX 366)."""
    seen: set[tuple[str, str, Decimal | None]] = set()
    for part in parts:
        price = part.price.value if part.price else None
        key = (part.account.scheme, part.account.code, price)
        if key in seen:
            text: LiteralString = "account {code} appears twice: give it once with its whole quantity"
            raise violation(Rule.DUPLICATE, text, code=part.account.code)
        seen.add(key)
