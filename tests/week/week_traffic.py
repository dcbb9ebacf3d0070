"""The description of a week: its firms, what they send, and what is true.

A week is a package beside this file whose `build()` returns a `Week`. Neither this file nor a week imports
anything from the product, so someone who knows the industry and has never seen Yakujo can write one.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import date, datetime
from decimal import Decimal


@dataclass(frozen=True)
class Week:
    """Five business days. The first one supplies the samples."""

    days: tuple[date, ...]
    provider_comp_id: str
    market_zones: dict[str, str]  # the time zone of each country in the SSIs
    firms: tuple["Firm", ...]
    securities: tuple["Security", ...]
    ssis: tuple["Ssi", ...]
    messages: tuple["Message", ...]  # in the order of their times
    trades: tuple["Trade", ...]
    # The automatic replies of a firm's FIX engine: (firm's code, the message that it received, the time) ->
    # messages.
    reply: Callable[[str, bytes, datetime], list[bytes]]
    tariffs: tuple["Tariff", ...] = ()
    outages: tuple["Outage", ...] = ()

    def samples(self, firm):
        """List the messages that a firm sends on the first day, which it gives its provider as samples."""
        return [
            message for message in self.messages if message.sender == firm and message.day == self.days[0]
        ]


@dataclass(frozen=True)
class Firm:
    """A firm as it describes itself on an onboarding form."""

    code: str
    name: str
    role: str  # broker or manager
    channel: str  # FIX.4.2, FIX.4.4, ISO20022, MT, files, or guest for a client without a system
    lei: str
    bic: str | None
    zone: str
    comp_id: str | None = None
    funds: tuple[str, ...] = ()
    # The firm's counterparties: their `code`, and what the firm calls them in its own messages.
    counterparties: dict[str, str] = field(default_factory=dict)
    date_format: str | None = None  # in its files, for strptime
    encoding: str | None = None  # of its files
    provider: str = "sp1"  # or sp2
    notes: str = ""  # its answers to a provider who asks about its columns, codes and customs


@dataclass(frozen=True)
class Tariff:
    """The charges that a broker and an asset manager have agreed for one market."""

    broker: str
    manager: str
    country: str
    terms: str  # in words, as in their agreement: rates, minimums, taxes, fees and rounding


@dataclass(frozen=True)
class Security:
    """A listed share, or a bond."""

    isin: str
    name: str
    ticker: str
    sedol: str
    cusip: str | None
    mic: str  # of the listing
    country: str  # of the listing, where it settles
    currency: str
    coupon: Decimal | None = None  # of a bond, in percent a year
    maturity: date | None = None
    coupons_a_year: int | None = None
    day_count: str | None = None


@dataclass(frozen=True)
class Ssi:
    """A party's standing settlement instruction for one market."""

    firm: str
    fund: str | None  # None for a broker
    country: str
    place: str  # the depository's BIC
    agent: str  # the BIC of the custodian, which receives this party's instructions
    participant: str  # the custodian's number at the depository
    account: str  # the safekeeping account at the custodian


@dataclass(frozen=True)
class Message:
    """Something that a firm's system sends by itself."""

    at: datetime
    day: date  # the sender's business day
    sender: str
    content: bytes  # a whole message or a whole file
    trades: tuple[str, ...]  # the `reference` of each trade that it is about
    file_name: str | None = None


@dataclass(frozen=True)
class Outage:
    """A time in which nothing passes over a link. Both ends keep what they have to send until it is over."""

    subject: str  # a custodian's BIC, for its links; or sp1 or sp2, for a node that is stopped and restarted
    start: datetime
    end: datetime


@dataclass(frozen=True)
class Settlement:
    """One fund's share of a trade. The custodians of both parties must each hold one instruction for it."""

    isin: str
    quantity: Decimal
    net: Decimal
    currency: str
    trade_date: date
    settlement_date: date
    buyer: Ssi
    seller: Ssi
    unit: str = "UNIT"  # of the quantity: FAMT for a face amount


@dataclass(frozen=True, eq=False)
class Trade:
    """A block as it really happened."""

    reference: str
    manager: str
    broker: str
    description: str
    # A trade is sound if both firms book it alike, and their systems also send any later correction alike.
    sound: bool
    settlements: tuple[Settlement, ...]  # at the end of the week: none after a bust or an unresolved break
    superseded: tuple[
        Settlement, ...
    ]  # agreed and later corrected: these may be instructed, and must then be cancelled
    identifiers: frozenset[str]  # every order, message and row identifier that the firms use for it


def name_venue(security, fills):
    """Return the place of trade on a London contract note: XOFF for an average price over several venues."""
    venues = {fill.venue for fill in fills}
    return None if security.country != "GB" else venues.pop() if len(venues) == 1 else "XOFF"
