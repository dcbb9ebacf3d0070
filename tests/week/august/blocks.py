"""Blocks as each firm books them, and the settlements that truly follow."""

from collections import Counter
from dataclasses import dataclass, field
from datetime import date, datetime
from decimal import ROUND_HALF_UP, Decimal

from week_traffic import Security, Settlement, Trade, name_venue

from august.charges import work_out
from august.custody import SSIS

ORDER_FORMATS = {
    "KRH": "KS{day:%y%m%d}{serial:05d}",
    "ALD": "AW{serial:05d}{day:%j}",
    "TSW": "ord_{day:%Y%m%d}_{serial:05d}",
    "FWR": "FW{day:%Y%m%d}-{serial:05d}",
    "QLM": "Q88{serial:05d}",
    "DWV": "ORD-{day:%Y}-{serial:06d}",
    "SRG": "T{day:%y%m%d}{serial:04d}",
    "NRV": "NF{day:%y}B{serial:06d}",
}


@dataclass(frozen=True)
class Fill:
    """One execution in the market."""

    at: datetime
    quantity: int
    price: Decimal
    venue: str


def average_price(fills, decimals):
    """Return the fills' weighted average price, or zero if there are none."""
    value = sum((fill.price * fill.quantity for fill in fills), Decimal(0))
    average = value / (sum(fill.quantity for fill in fills) or 1)
    return average.quantize(Decimal(10) ** -decimals, ROUND_HALF_UP)


@dataclass(frozen=True)
class Terms:
    """One version of a block."""

    fills: tuple[Fill, ...]
    decimals: int  # of the broker's average price
    split: dict[str, int]  # each fund's quantity
    rate: Decimal  # of commission
    settlement_date: date

    @property
    def quantity(self):
        """The block's total quantity."""
        return sum(fill.quantity for fill in self.fills)

    @property
    def price(self):
        """The block's average price."""
        return average_price(self.fills, self.decimals)


@dataclass(frozen=True)
class Booking:
    """A firm's entry of a block in its books."""

    at: datetime
    sent: datetime  # when the firm's system passes it on
    terms: Terms | None  # None for a bust


@dataclass(eq=False)
class Block:
    """An order, with its history in the books of both firms."""

    reference: str
    manager: str
    broker: str
    security: Security
    buys: bool
    trade_date: date
    description: str
    sound: bool
    order_ids: dict[str, str]  # by firm
    bookings: dict[str, list[Booking]]  # by firm
    identifiers: list[str] = field(default_factory=list)

    def record(self, identifier):
        """Note that a firm uses an identifier for this block, and return it."""
        self.identifiers.append(identifier)
        return identifier

    def terms_at(self, firm, at):
        """Return what a firm's books hold at a time: None before its first booking and after a bust."""
        booked = [booking for booking in self.bookings[firm] if booking.at <= at]
        return booked[-1].terms if booked else None

    def venue(self, terms):
        """Return the place of trade of a London block, and None for any other."""
        return name_venue(self.security, terms.fills)


def _agreed_terms(block, at):
    terms = block.terms_at(block.broker, at)
    return terms if terms == block.terms_at(block.manager, at) else None


def _settlement(block, contract):
    security = block.security
    fund, broker = SSIS[contract.fund, security.country], SSIS[block.broker, security.country]
    return Settlement(
        isin=security.isin,
        quantity=Decimal(contract.quantity),
        net=contract.net,
        currency=security.currency,
        trade_date=block.trade_date,
        settlement_date=contract.settlement_date,
        buyer=fund if block.buys else broker,
        seller=broker if block.buys else fund,
    )


def _settlements_at(block, at):
    contracts = work_out(block.broker, block, _agreed_terms(block, at))
    return tuple(_settlement(block, contract) for contract in contracts.values())


def _describe_trade(block, uses):
    times = sorted(booking.at for bookings in block.bookings.values() for booking in bookings)
    final = _settlements_at(block, times[-1])
    agreed = dict.fromkeys(settlement for at in times for settlement in _settlements_at(block, at))
    return Trade(
        reference=block.reference,
        manager=block.manager,
        broker=block.broker,
        description=block.description,
        sound=block.sound,
        settlements=final,
        superseded=tuple(settlement for settlement in agreed if settlement not in final),
        identifiers=frozenset(identifier for identifier in block.identifiers if uses[identifier] == 1),
    )


def describe_trades(blocks):
    """Return the truth about each block, leaving out identifiers that recur in another."""
    uses = Counter(identifier for block in blocks for identifier in dict.fromkeys(block.identifiers))
    return tuple(_describe_trade(block, uses) for block in blocks)
