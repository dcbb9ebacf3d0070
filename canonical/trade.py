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

    The price is per unit of face amount, so 99.5 percent is 0.995. An empty object only marks a bond.
    """

    factor: Rate | None = None
    """The pool factor or index ratio: Factor (228) in FIX. Gross is face amount times factor times price."""
    days_accrued: Annotated[int, Field(ge=-DAYS_ACCRUED_MAX, le=DAYS_ACCRUED_MAX)] | None = None
    """Negative in an ex-dividend period."""


class Terms(Canonical):
    """The terms shared by the block and all of its funds."""

    side: Side
    """Whether the asset manager buys or sells, whoever sends the message."""
    instrument: Instrument
    """The security."""
    trade_date: date
    settlement_date: date
    """Never before the trade date."""
    venue: Mic | None = None
    """The MIC of the market. From matching/6 on, it only means where the trade was executed."""
    order_format: OrderFormat | None = None
    """How the order was placed. `basic` is a limit or market order. `program` needs matching/7."""
    matching_model: MatchingModel | None = None
    """Who takes part in matching a trade in Japan. From matching/3 on."""
    transaction_type: TransactionType | None = None
    """Only purchases and sales (`trade`) can be confirmed. From matching/4 on."""
    bond: BondTerms | None = None
    """Marks the quantity as a face amount. From matching/5 on."""
    listing_market: Mic | None = None
    """The MIC of the market where the security is listed: SecurityExchange (207) in FIX. From matching/6
    on."""
    per_piece: Literal[True] | None = None
    """The quantity is in units and not a face amount, even for a bond. A node also sets it if a message
    states units of a security that is of unknown kind and not in the voted master data. Never together with
    `bond`. From matching/6 on."""
    security_terms: SecurityTerms | None = None
    """The sender's node sets it from its cross-reference of securities, unless the members have voted on the
    security's kind. A client's value is replaced."""
    market_country: Annotated[str, Field(pattern=r"^[A-Z]{2}$")] | None = None
    """The country code of the trade's market, if that is not the ISIN's country. The sender's node sets it
    from venue, listing and currency. From matching/7 on."""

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
    """The quantity and price of the whole block trade."""

    quantity: Quantity
    """More than 0, up to 18 digits, 6 of them after the point."""
    price: Price
    """The average price."""
    gross: Charge | None = None
    """Quantity times price, rounded as agreed."""
    settlement_currency: Currency | None = None
    """In an execution notice, the settlement currency if it is not the trade's. The instruction of a fund
    that settles in another currency is held. From matching/6 on."""


class SettlementSide(Canonical):
    """One side's settlement details: its agents and accounts."""

    agent: Reference | None = None
    """The BIC of the firm that settles at the depository for this side: its custodian, or itself."""
    participant: Reference | None = None
    """The agent's number at the depository."""
    account: Reference | None = None
    """The safekeeping account. With a `chain`, it is the account of the chain's last party."""
    account_name: Annotated[str, Field(min_length=1, max_length=140), VISIBLE] | None = None
    """The holder of the safekeeping account. From matching/4 on."""
    cash_agent: Reference | None = None
    """The BIC of the bank that pays and receives for this side. From matching/4 on."""
    cash_account: Reference | None = None
    """The account at the cash agent. From matching/4 on."""
    chain: Chain | None = None
    """All parties from `agent` to the owner. Absent if `agent` and `account` are enough. From matching/6
    on."""

    @model_validator(mode="after")
    def _complete_chain(self) -> "SettlementSide":
        if self.chain is not None:
            first, *between, last = chain = complete_chain(self.chain, self.agent, self.account)
            says_more = between or first.account or last.party
            self.__dict__.update(agent=first.party, account=last.account, chain=chain if says_more else None)
        return self


class Settlement(Canonical):
    """Both sides' settlement details for one allocation, as stated by one side."""

    place: Reference | None = None
    """The BIC of the depository (PSET). An invalid BIC is a difference to correct, and rejects no trade."""
    broker: SettlementSide | None = None
    """The broker's agents and accounts."""
    investor: SettlementSide | None = None
    """The asset manager's agents and accounts."""
    standing: Reference | None = None
    """The id of the SSI with these details, in a database that both sides use."""
    conditions: Conditions | None = None
    """Conditions such as a hold, partial settlement or the stamp status. From matching/6 on."""


class ExchangeRate(Canonical):
    """An exchange rate as it was stated. It is never inverted."""

    unit_currency: Currency
    """The base currency, such as `USD` in USD/JPY."""
    quoted_currency: Currency
    """The quoted currency, such as `JPY` in USD/JPY."""
    value: Rate
    """The price of one `unit_currency` in `quoted_currency`, such as `150.25`."""


class SettlementAmount(Canonical):
    """A fund's net amount in the currency in which it settles, where that is not the trade's."""

    net: Money
    """The net amount in the currency of settlement, which is not the trade's."""
    rate: ExchangeRate | None = None
    """The rate between the two currencies, quoted either way."""


class StepOut(Canonical):
    """Marks an allocation that another broker confirms and settles."""

    broker: Reference | None = None
    """The code of the broker that steps in."""


class Allocation(Canonical):
    """One fund's allocation of a block, without amounts.

    An account may occur once, or once for each price. The quantities add up to the block trade.
    """

    account: FundAccount
    quantity: Quantity
    """More than 0, up to 18 digits, 6 of them after the point."""
    price: Price | None = None
    """Set only if executed prices are allocated, and not the average: AllocPrice (366) in FIX."""
    reference: Reference | None = None
    """The author's own reference for this fund."""
    settlement: Settlement | None = None
    """The settlement details. From matching/3 on."""
    settlement_currency: Currency | None = None
    """The currency in which the fund pays or is paid, if it is not the trade's. From matching/5 on."""
    step_out: StepOut | None = None
    """Set if another broker settles the fund. From matching/6 on."""
    order_format: OrderFormat | None = None
    """Overrides the order format of the terms for this fund. From matching/7 on."""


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
    """One fund's allocation with its amounts.

    Accounts and quantities follow the rules of Allocation. All amounts but `settlement_amount` are in the
    trade's currency.
    """

    account: FundAccount
    reference: Reference | None = None
    """The author's own reference for this fund."""
    quantity: Quantity
    price: Price
    gross: Charge | None = None
    """Quantity times price, rounded as agreed. It is not compared if the format lacks it, as FIX AS does."""
    commission: Charge
    consumption_tax: Charge
    fees: Fees = ()
    """All other charges that add to the net amount."""
    accrued: Accrued | None = None
    """Accrued interest. From matching/5 on, it is negative in an ex-dividend period."""
    net: Money
    """The amount that the fund pays or receives. If `gross` is given, it must be gross plus accrued interest,
    plus all charges for a purchase or less all charges for a sale."""
    settlement: Settlement | None = None
    """The settlement details. From matching/3 on."""
    settlement_amount: SettlementAmount | None = None
    """The amount that is paid, if the fund settles in another currency. From matching/5 on."""
    disclosed: Annotated[tuple[Fee, ...], Field(min_length=1, max_length=FEES_MAX)] | None = None
    """Charges that the price or another charge includes. They do not add to the net amount. From matching/6
    on."""
    derived: Annotated[tuple[Figure, ...], Field(min_length=1, max_length=len(Figure))] | None = None
    """The figures that the sender's node has calculated. The sender has stated the others. From matching/6
    on."""
    step_out: StepOut | None = None
    """Set if another broker settles the fund. From matching/6 on."""
    order_format: OrderFormat | None = None
    """Overrides the order format of the terms for this fund. From matching/7 on."""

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
