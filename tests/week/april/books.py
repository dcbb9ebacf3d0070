"""A block, each side's bookings of it, and the arithmetic of each fund's share."""

from dataclasses import dataclass, field
from datetime import date, datetime
from decimal import ROUND_HALF_UP, Decimal

from week_traffic import Security

from .markets import charges, money

_ORDER_PREFIXES = {"brackwater": "BWO", "glenorrin": "GI-", "tsuzumi": "TZ", "saltmeadow": "SP-"}


@dataclass(frozen=True)
class Fill:
    """One execution."""

    at: datetime
    quantity: int
    price: Decimal
    venue: str


@dataclass(frozen=True)
class Order:
    """One placement with the broker. A sliced block has several."""

    number: int
    at: datetime
    quantity: int
    fills: tuple[Fill, ...]


@dataclass(frozen=True)
class Terms:
    """What a firm has booked."""

    orders: tuple[Order, ...]
    price: Decimal
    rate: Decimal
    settles: date
    split: tuple[tuple[str, int], ...]


@dataclass(frozen=True)
class Entry:
    """A booking, a correction or, without terms, a cancellation."""

    at: datetime
    terms: Terms | None


@dataclass(frozen=True)
class Share:
    """One fund's amounts."""

    fund: str
    quantity: Decimal
    gross: Decimal
    commission: Decimal
    charges: dict[str, Decimal]
    net: Decimal


@dataclass
class Block:
    """A manager's dealing in one share with one broker on one day."""

    number: int
    day: date
    manager: str
    broker: str
    security: Security
    side: str  # the manager's: buy, sell, short or cover
    style: str
    note: str = ""
    manager_book: list[Entry] = field(default_factory=list)
    broker_book: list[Entry] = field(default_factory=list)
    identifiers: dict[tuple, str] = field(default_factory=dict)

    @property
    def reference(self):
        """The trade's name in the test, which no firm uses."""
        return f"APR-{self.number:03}"

    @property
    def buys(self):
        """Whether the manager receives the shares."""
        return self.side in ("buy", "cover")

    @property
    def quantity(self):
        """The number of shares executed."""
        return sum(quantity for _, quantity in self.broker_book[0].terms.split)

    @property
    def list_id(self):
        """The identifier that all blocks of a program share, if this is one of them."""
        return f"PT{self.day:%y%m%d}{self.manager[:2].upper()}" if self.style == "program" else None

    def identifier(self, prefix, *key):
        """Return the identifier of the thing that `key` names, and issue it on first use."""
        serial = 310000 + sum(prefix.encode()) * 613 + self.number * 97 + len(self.identifiers)
        return self.identifiers.setdefault((prefix, *key), f"{prefix}{serial:07}")

    def client_order_id(self, order):
        """Return the manager's identifier of an order."""
        return self.identifier(_ORDER_PREFIXES[self.manager], order.number)

    def order_id(self, order):
        """Return the broker's identifier of an order."""
        prefixes = {"kirishima": f"K{self.day:%y%m%d}-", "harlan": "HV", "ludgrove": "LT"}
        return self.identifier(prefixes[self.broker], order.number)

    def price(self, orders):
        """Average the orders' fills to the precision that the two firms have agreed."""
        country = self.security.country
        six = country == "GB" or (country == "US" and self.manager == "brackwater")
        return average([fill for order in orders for fill in order.fills], 6 if six else 4)

    def shares(self, terms):
        """Work out each fund's amounts from the rounded average price."""
        country, shares = self.security.country, []
        for fund, quantity in terms.split:
            gross = money(quantity * terms.price, country)
            exact = quantity * terms.rate / 100 if country == "US" else gross * terms.rate / 10000
            commission = money(exact, country)
            due = charges(country, self.buys, gross, commission, self.manager == "tsuzumi")
            costs = commission + sum(due.values())
            net = gross + costs if self.buys else gross - costs
            shares.append(Share(fund, Decimal(quantity), gross, commission, due, net))
        return shares


def filled(fills):
    """Add up the quantities of fills."""
    return sum(fill.quantity for fill in fills)


def average(fills, places):
    """Return the weighted average price, which is zero without fills."""
    if not fills:
        return Decimal(0)
    value = sum(fill.quantity * fill.price for fill in fills)
    return (value / filled(fills)).quantize(Decimal(10) ** -places, ROUND_HALF_UP)
