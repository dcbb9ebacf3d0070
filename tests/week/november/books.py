"""The week's trading: orders, fills, each firm's bookings, and the truth that follows from them."""

import random
from dataclasses import dataclass, field, replace
from datetime import date, datetime, time, timedelta
from decimal import ROUND_DOWN, ROUND_HALF_UP, ROUND_UP, Decimal

from week_traffic import Security, Settlement, Trade

from .firms import (
    COMMISSION_RATES,
    DAYS,
    FIRMS,
    FRIDAY,
    MARKETS,
    QUOTES,
    SECURITIES,
    SSIS,
    THURSDAY,
    TUESDAY,
    WEDNESDAY,
)

# Manager, broker, market, and the number of ordinary blocks on each day on which the market is open.
DAILY_FLOW = (
    ("shirakaba", "kisaragi", "JP", 5),
    ("alder", "kisaragi", "JP", 1),
    ("alder", "harborline", "JP", 1),
    ("bracken", "kisaragi", "JP", 1),
    ("alder", "harborline", "GB", 2),
    ("alder", "thamesgate", "GB", 1),
    ("bracken", "thamesgate", "GB", 2),
    ("bracken", "harborline", "GB", 1),
    ("alder", "harborline", "US", 4),
    ("bracken", "harborline", "US", 1),
    ("copperfield", "harborline", "US", 2),
    ("copperfield", "thamesgate", "US", 1),
    ("wrenfield", "harborline", "US", 1),
)
BLOCK_VALUES = {"JP": 60_000_000, "GB": 400_000, "US": 700_000}
MINUTE = timedelta(minutes=1)


@dataclass(frozen=True)
class Fill:
    """One execution."""

    id: str
    at: datetime
    quantity: int
    price: Decimal
    venue: str


@dataclass
class Order:
    """A client order at its broker."""

    client_id: str
    broker_id: str
    at: datetime
    quantity: int
    fills: list[Fill]
    # filled; raised (replaced from a smaller quantity); cancelled or expired (the remainder, by the client or
    # at the close)
    course: str
    # Later changes to fills: the time, the fill, and its new price or None for a bust.
    changes: list[tuple[datetime, Fill, Decimal | None]] = field(default_factory=list)

    @property
    def last_client_id(self):
        """The ClOrdID under which the order is filled."""
        return f"{self.client_id}-1" if self.course == "raised" else self.client_id


@dataclass(frozen=True)
class Share:
    """One fund's part of a block."""

    fund: str
    quantity: int
    gross: Decimal
    commission: Decimal
    charges: dict[str, Decimal]  # tax, stamp, levy, sec
    net: Decimal


@dataclass(frozen=True)
class Booking:
    """One version of a block in a firm's books."""

    price: Decimal
    shares: tuple[Share, ...]
    orders: tuple[
        tuple[Order, int, Decimal], ...
    ]  # each with the quantity booked from it and its average price

    @property
    def quantity(self):
        """The total of all funds."""
        return sum(share.quantity for share in self.shares)


@dataclass
class Block:
    """A trade between a manager and a broker. identifiers: those that the messages use for it."""

    number: int
    manager: str
    broker: str
    security: Security
    side: str  # buy, sell, short or cover
    day: date
    orders: list[Order]
    description: str
    list_id: str | None = None
    sound: bool = True
    # What each firm books, and when. None cancels the block.
    manager_bookings: list[tuple[datetime, Booking | None]] = field(default_factory=list)
    broker_bookings: list[tuple[datetime, Booking | None]] = field(default_factory=list)
    identifiers: set[str] = field(default_factory=set)

    @property
    def reference(self):
        """Its name in the truth, which no message has."""
        return f"T{self.number:03}"

    @property
    def market(self):
        """The market of its listing."""
        return MARKETS[self.security.country]

    @property
    def buys(self):
        """Whether the funds receive the securities."""
        return self.side in ("buy", "cover")

    @property
    def settlement_date(self):
        """The regular one."""
        return self.market.add_days(self.day, self.market.cycle)

    @property
    def split(self):
        """Each fund's quantity, as first booked."""
        return {share.fund: share.quantity for share in self.broker_bookings[0][1].shares}

    def next_morning(self, minutes=0):
        """Return a time before the market's next open."""
        return self.market.at(self.market.add_days(self.day, 1), time(7, 30)) + minutes * MINUTE

    def register(self, identifier):
        """Note an identifier of this block, and return it."""
        self.identifiers.add(identifier)
        return identifier


def trade_the_week():
    desk = Desk()
    for day in DAYS:
        for manager, broker, country, count in DAILY_FLOW:
            if MARKETS[country].is_open(day):
                for ticker in desk.random.sample(list_tickers(country), count):
                    desk.trade(manager, broker, ticker, day)
    add_special_flows(desk)
    add_corrections(desk)
    add_breaks(desk)
    return desk.blocks


def add_special_flows(desk):
    for day in (TUESDAY, THURSDAY):
        desk.trade("bracken", "harborline", "ACN", day, "an Irish share in New York", side="buy")
    for day, broker, ticker in (
        (TUESDAY, "harborline", "MSFT"),
        (WEDNESDAY, "kisaragi", "6501"),
        (FRIDAY, "harborline", "RIO"),
    ):
        desk.trade("alder", broker, ticker, day, "several orders in one allocation", orders=3)
    desk.trade(
        "copperfield",
        "harborline",
        "PFE",
        WEDNESDAY,
        "the first short sale",
        side="short",
        split={"CPF-MASTER": 20000},
    )
    desk.trade(
        "copperfield",
        "harborline",
        "PFE",
        FRIDAY,
        "a short sale covered",
        side="cover",
        split={"CPF-MASTER": 20000},
    )
    for day, broker, ticker, count in ((THURSDAY, "kisaragi", "7203", 8), (TUESDAY, "harborline", "KO", 6)):
        for number in range(count):
            start = 5 + 17 * number
            split = {"AP-GLOBAL": 3000, "AP-INDEX": 2000}
            desk.trade(
                "alder",
                broker,
                ticker,
                day,
                "one of several equal slices",
                side="buy",
                split=split,
                start=start,
            )
    for ticker in list_tickers("US"):
        block = desk.trade(
            "alder", "harborline", ticker, FRIDAY, "part of a program", funds=("AP-PENSION", "AP-INDEX")
        )
        block.list_id = "REBAL-1106"


def add_corrections(desk):
    """Add blocks that both firms change alike after they agreed."""
    split = {"AP-GLOBAL": 1500, "AP-GROWTH": 900, "AP-INCOME": 600}
    block = desk.trade("alder", "harborline", "JNJ", TUESDAY, "reallocated", side="buy", split=split)
    rebook(
        block,
        block.broker_bookings[0][0] + 45 * MINUTE,
        book(block, split | {"AP-GROWTH": 700, "AP-INCOME": 800}),
    )

    block = desk.trade(
        "shirakaba", "kisaragi", "4502", THURSDAY, "reallocated", split={"110021": 5000, "120007": 3000}
    )
    rebook(block, block.next_morning(), book(block, {"110021": 4000, "120007": 4000}))

    block = desk.trade(
        "alder", "kisaragi", "8058", WEDNESDAY, "a fill's price corrected", funds=("AP-GLOBAL", "AP-PENSION")
    )
    at, fill = block.manager_bookings[0][0] + 40 * MINUTE, block.orders[0].fills[0]
    block.orders[0].changes.append((at, fill, fill.price - 2))
    rebook(block, at + 5 * MINUTE, book(block, block.split))

    block = desk.trade("copperfield", "thamesgate", "CVX", WEDNESDAY, "commission reduced")
    rebook(block, block.next_morning(), book(block, block.split, rate=Decimal("0.01")))

    split = {"AP-GLOBAL": 6000, "AP-INCOME": 4000}
    block = desk.trade(
        "alder", "harborline", "SHEL", THURSDAY, "one of two combined orders busted", split=split, orders=2
    )
    bust(block.orders[1], block.next_morning())
    rebook(block, block.next_morning(10), book(block, {"AP-GLOBAL": 3000, "AP-INCOME": 2000}))

    for manager, broker, ticker in (("shirakaba", "kisaragi", "7267"), ("bracken", "thamesgate", "BARC")):
        block = desk.trade(manager, broker, ticker, WEDNESDAY, "busted")
        bust(block.orders[0], block.next_morning())
        rebook(block, block.next_morning(10), None)


def add_breaks(desk):
    """Add blocks on which the firms really disagree."""
    block = desk.trade(
        "alder", "harborline", "PG", WEDNESDAY, "the broker's commission is wrong until the next morning"
    )
    at, right = block.broker_bookings[0]
    block.broker_bookings = [
        (at, book(block, block.split, rate=Decimal("0.04"))),
        (block.next_morning(), right),
    ]
    block.sound = False

    block = desk.trade("copperfield", "harborline", "MRK", THURSDAY, "the manager's price is wrong")
    at, right = block.manager_bookings[0]
    block.manager_bookings = [(at, book(block, block.split, price=right.price + Decimal("0.9")))]
    block.sound = False

    block = desk.trade(
        "shirakaba",
        "kisaragi",
        "9433",
        FRIDAY,
        "the broker swapped two funds",
        split={"110035": 7000, "130112": 2000},
    )
    block.broker_bookings = [(block.broker_bookings[0][0], book(block, {"110035": 2000, "130112": 7000}))]
    block.sound = False

    block = desk.trade(
        "bracken", "thamesgate", "AZN", TUESDAY, "booked to the wrong client", funds=("BRK002",)
    )
    block.manager_bookings = []
    block.sound = False


def list_tickers(country):
    return [ticker for ticker, security in SECURITIES.items() if security.country == country]


class Desk:
    """Makes blocks from one seeded source of random numbers."""

    def __init__(self):
        self.random = random.Random(20261102)
        self.blocks = []
        self.order_count = 0

    def trade(
        self,
        manager,
        broker,
        ticker,
        day,
        description="ordinary",
        *,
        side=None,
        funds=None,
        split=None,
        orders=1,
        start=None,
    ):
        """Trade a block and book it after the close. A slice, with its `start` minute, is booked at once."""
        security = SECURITIES[ticker]
        side = side or self.random.choice(("buy", "buy", "buy", "sell", "sell"))
        block = Block(len(self.blocks) + 1, manager, broker, security, side, day, [], description)
        split = split or self.choose_split(block, funds)
        total = sum(split.values())
        courses = (
            ["filled"] * 7 + ["raised", "cancelled", "expired"] if description == "ordinary" else ["filled"]
        )
        for quantity in divide(total, orders, 100 if security.country == "JP" else 1):
            block.orders.append(self.work_order(block, quantity, self.random.choice(courses), start))
        done = block.market.at(day, block.market.closes) if start is None else block.orders[-1].fills[-1].at
        allocated = done + self.random.choice((15, 20, 25, 30)) * MINUTE
        # Kisaragi knows its clients' splits in advance and reports first. The other brokers wait for the
        # allocation.
        confirmed = done + 10 * MINUTE if broker == "kisaragi" else allocated + 5 * MINUTE
        booking = book(block, split)
        block.manager_bookings.append((allocated, booking))
        block.broker_bookings.append((confirmed, booking))
        self.blocks.append(block)
        return block

    def choose_split(self, block, funds):
        """Choose funds, unless they are given, and their quantities."""
        country, all_funds = block.security.country, FIRMS[block.manager].funds
        if funds is None:
            count = self.random.choice((1, 1, 2) if block.manager == "bracken" else (1, 2, 2, 3, 3, 4))
            funds = sorted(self.random.sample(all_funds, min(count, len(all_funds))))
        value = BLOCK_VALUES[country] // (10 if block.manager == "wrenfield" else 1)
        lot = 100 if country == "JP" else self.random.choice((1, 1, 100))
        lots = int(value / QUOTES[block.security.ticker][0] / lot / len(funds))
        return {fund: lot * max(3, lots * self.random.randint(20, 180) // 100) for fund in funds}

    def work_order(self, block, quantity, course, start):
        """Fill a quantity in a few executions."""
        self.order_count += 1
        security, market = block.security, block.market
        # Orders in Tokyo are filled before the lunch break.
        minutes = (
            start
            if start is not None
            else self.random.randrange(5, 120 if security.country == "JP" else 330, 5)
        )
        at = market.at(block.day, market.opens) + minutes * MINUTE
        client_id = f"{block.manager[:3].upper()}{block.day:%m%d}{self.order_count:04}"
        broker_id = f"{block.broker[0].upper()}O{7300000 + self.order_count}"
        quote, tick = QUOTES[security.ticker]
        level = quote + tick * self.random.randint(-40, 40)
        lot = 100 if security.country == "JP" else 1
        cuts = sorted(
            self.random.sample(range(1, quantity // lot), min(self.random.randint(1, 3), quantity // lot - 1))
        )
        fills = [
            Fill(
                f"{broker_id}-{number}",
                at + 2 * number * MINUTE,
                (end - begin) * lot,
                level + tick * self.random.randint(-3, 3),
                self.random.choice((security.mic, security.mic, *market.venues)),
            )
            for number, (begin, end) in enumerate(zip([0, *cuts], [*cuts, quantity // lot], strict=True), 1)
        ]
        remainder = 100 * self.random.randint(2, 20) if course in ("cancelled", "expired") else 0
        order = Order(client_id, broker_id, at, quantity + remainder, fills, course)
        block.identifiers |= {client_id, order.last_client_id, broker_id, *(fill.id for fill in fills)}
        return order


def divide(total, count, lot):
    part = total // count // lot * lot
    return [part] * (count - 1) + [total - part * (count - 1)]


def bust(order, at):
    order.changes += [(at, fill, None) for fill in order.fills]


def rebook(block, at, booking):
    block.manager_bookings.append((at, booking))
    block.broker_bookings.append((at + 5 * MINUTE, booking))


def book(block, split, *, price=None, rate=None):
    """Book the fills that stand, at their average price."""
    standing = [(order, fills) for order in block.orders if (fills := list_standing_fills(order))]
    step = block.market.price_step
    price = price or average([fill for _, fills in standing for fill in fills], step)
    rate = rate or COMMISSION_RATES[block.manager][block.security.country]
    return Booking(
        price,
        tuple(calculate_share(block, fund, quantity, price, rate) for fund, quantity in split.items()),
        tuple(
            (order, sum(fill.quantity for fill in fills), average(fills, step)) for order, fills in standing
        ),
    )


def list_standing_fills(order):
    prices = {fill.id: fill.price for fill in order.fills} | {
        fill.id: price for _, fill, price in order.changes
    }
    return [replace(fill, price=prices[fill.id]) for fill in order.fills if prices[fill.id] is not None]


def average(fills, step):
    value = sum(fill.quantity * fill.price for fill in fills)
    return (value / sum(fill.quantity for fill in fills)).quantize(step, ROUND_HALF_UP)


def calculate_share(block, fund, quantity, price, rate):
    country, step = block.security.country, block.market.cash_step
    rounding = ROUND_DOWN if country == "JP" else ROUND_HALF_UP  # fractions of a yen are dropped
    gross = (quantity * price).quantize(step, rounding)
    commission = (rate * (quantity if country == "US" else gross)).quantize(step, rounding)
    charges = {}
    if block.manager == "shirakaba":
        charges["tax"] = (commission / 10).quantize(step, ROUND_DOWN)
    if country == "US" and not block.buys:  # the Section 31 fee of $20.60 a million
        charges["sec"] = (gross * Decimal("0.0000206")).quantize(step, ROUND_UP)
    if (
        country == "GB" and block.buys and block.security.isin.startswith("GB")
    ):  # a Jersey company's shares bear none
        charges["stamp"] = (gross * Decimal("0.005")).quantize(step, ROUND_HALF_UP)
    if country == "GB" and gross > 10_000:  # the Takeover Panel's levy
        charges["levy"] = Decimal("1.50")
    costs = commission + sum(charges.values())
    return Share(fund, quantity, gross, commission, charges, gross + costs if block.buys else gross - costs)


def state_truth(block):
    """State what custodians must hold for a block: whatever both firms booked last, if that is the same."""
    managers, brokers = (
        [booking for _, booking in side] for side in (block.manager_bookings, block.broker_bookings)
    )
    agreed = [booking for booking in brokers if booking and any(booking is other for other in managers)]
    final = (
        list_settlements(block, agreed.pop()) if agreed and agreed[-1] is managers[-1] is brokers[-1] else ()
    )
    superseded = tuple(
        earlier for booking in agreed for earlier in list_settlements(block, booking) if earlier not in final
    )
    security = block.security
    description = (
        f"{block.day:%a} {block.manager}/{block.broker} {block.side} {security.ticker}: {block.description}"
    )
    return Trade(
        block.reference,
        block.manager,
        block.broker,
        description,
        block.sound,
        final,
        superseded,
        frozenset(block.identifiers),
    )


def list_settlements(block, booking):
    security = block.security
    broker = SSIS[block.broker, None, security.country]
    settlements = []
    for share in booking.shares:
        fund = SSIS[block.manager, share.fund, security.country]
        buyer, seller = (fund, broker) if block.buys else (broker, fund)
        settlements.append(
            Settlement(
                security.isin,
                Decimal(share.quantity),
                share.net,
                security.currency,
                block.day,
                block.settlement_date,
                buyer,
                seller,
            )
        )
    return tuple(settlements)
