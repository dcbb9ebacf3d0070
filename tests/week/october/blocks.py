"""What was traded, how each firm booked it, and what must settle."""

import itertools
from collections import namedtuple
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from random import Random
from zlib import crc32
from zoneinfo import ZoneInfo

from week_traffic import Firm, Message, Security, Settlement, Trade

from october.charges import figures, rounded
from october.firms import FIRMS, PRICE_DECIMALS, RATES, TOLERANCES, ssi
from october.markets import FIRST_DAY, MARKETS, QUOTES, SECURITIES

DAYS = (date(2027, 10, 18), date(2027, 10, 19), date(2027, 10, 20))
Terms = namedtuple("Terms", "fills shares rate settles")
Row = namedtuple("Row", "reference figures")
EVENTS = {
    (0, "dun", "qua", "GB"): "price corrected",
    (0, "tsu", "fen", "JP"): "reallocated",
    (1, "kel", "aok", "HK"): "price corrected",
    (1, "har", "str", "US"): "reallocated",
    (2, "dun", "fen", "GB"): "cancelled",
    (1, "kel", "qua", "HK"): "break: broker's commission rate, put right",
    (1, "har", "fen", "GB"): "break: manager's settlement date, put right",
    (2, "tsu", "str", "JP"): "break: manager's price, unresolved",
}
STEMS = {
    "har": "HV7{:06}",
    "tsu": "TS2710-{:06}",
    "kel": "KB{:07}",
    "dun": "D{:06}L",
    "qua": "QR-{:06}",
    "aok": "AK2027{:06}",
    "str": "SL{:08}",
    "fen": "FLC-{:06}",
}


@dataclass(eq=False)
class Block:
    """An executed order."""

    number: int
    broker: Firm
    manager: Firm
    security: Security
    buy: bool
    day: date
    event: str
    bookings: list = field(default_factory=list)
    identifiers: set = field(default_factory=set)

    @property
    def reference(self):
        """The name of the trade in reports."""
        return f"OCT-{self.number:03}"

    def identifier(self, firm, suffix=""):
        """Give a firm's reference for the block or a part of it, and record it."""
        text = STEMS[firm.code].format(crc32(firm.bic.encode()) % 800000 + 7 * self.number) + suffix
        self.identifiers.add(text)
        return text

    def booked_by(self, firm):
        """List the versions that a firm has booked."""
        return [booking for booking in self.bookings if booking.firm is firm]


class Booking:
    """One version of a block at one firm: in its books from `known`, and sent `at`."""

    def __init__(self, block, firm, terms, known, at, *, cancelled=False):
        earlier = block.booked_by(firm)
        self.block, self.firm, self.terms = block, firm, terms
        self.known, self.at, self.cancelled = known, at, cancelled
        self.previous = earlier[-1] if earlier else None
        self.version = len(earlier) + 1
        self.quantity = sum(terms.shares.values())
        value = sum(quantity * price for quantity, price in terms.fills)
        self.price = rounded(value / self.quantity, PRICE_DECIMALS[block.broker.code])
        old = self.previous.rows if earlier else []
        self.rows = []
        for n, fund in enumerate(terms.shares, 1):
            share = figures(firm.code, block, terms, self.price, fund)
            kept = [row for row in old if row.figures == share and (cancelled or firm.code != "aok")]
            self.rows += kept or [Row(block.identifier(firm, f"-{self.version}{n:02}"), share)]
        self.withdrawn = [row for row in old if cancelled or row not in self.rows]
        self.added = [row for row in self.rows if row not in old]

    def action(self, new, amend, cancel):
        """Choose the code for this version."""
        return cancel if self.cancelled else amend if self.previous else new

    def message(self, content, file_name=None):
        """Wrap some content as a message at the sending time."""
        at = self.at.astimezone(ZoneInfo(self.firm.zone))
        return Message(at, at.date(), self.firm.code, content, (self.block.reference,), file_name)


def deal(random, block):
    market = MARKETS[block.security.country]
    price, tick = QUOTES[block.security]
    price += tick * int(price / tick * random.randint(-120, 120) / 10000)
    funds = block.manager.funds[: 4 if block.day == DAYS[0] else 5]
    count = 3 if block.event == "reallocated" else random.choice((1, 1, 2, 2, 3, 3, 4))
    scale = {"JPY": 150, "HKD": 8}.get(market.currency, 1)
    shares = {}
    for fund in sorted(random.sample(funds, count), key=funds.index):
        value = random.randint(6000, 18000) * random.choice((1, 6, 15, 30, 60)) * scale
        shares[fund] = max(2, int(value / price / market.lot)) * market.lot
    lots = sum(shares.values()) // market.lot
    cuts = [0, *sorted(random.sample(range(1, lots), min(lots - 1, random.randint(0, 5)))), lots]
    fills = [
        ((b - a) * market.lot, price + tick * random.randint(-7, 7)) for a, b in itertools.pairwise(cuts)
    ]
    rate = Decimal(RATES[block.broker.code, block.manager.code, block.security.country])
    return Terms(fills, shares, rate, block.day + timedelta(market.cycle))


def altered(block, terms):
    """Give the terms as corrected, or as wrongly booked."""
    if "price" in block.event:
        tick, largest = QUOTES[block.security][1], max(terms.fills)
        return terms._replace(fills=[(q, p + 4 * tick * ((q, p) == largest)) for q, p in terms.fills])
    if "commission" in block.event:
        return terms._replace(rate=Decimal(20))
    if "settlement date" in block.event:
        return terms._replace(settles=terms.settles + timedelta(1))
    if block.event == "reallocated":
        shares = dict(terms.shares)
        _, quantity = shares.popitem()
        shares[next(fund for fund in block.manager.funds if fund not in terms.shares)] = quantity
        return terms._replace(shares=shares)
    return terms


def sending_time(random, firm, known):
    """A firm sends within the hour, or after it opens."""
    local = known.astimezone(ZoneInfo(firm.zone))
    start = max(local, local.replace(hour=7, minute=0)).astimezone(UTC)
    at = start + timedelta(seconds=random.randint(360, 3000))
    if firm.code == "fen":
        at = at.replace(second=0) + timedelta(minutes=15 - at.minute % 15)
    return at


def book(random, block):
    market = MARKETS[block.security.country]
    close = datetime.combine(block.day, market.close, ZoneInfo(market.zone))
    later = close + timedelta(minutes=85)
    if market.cycle == 2:
        later = datetime.combine(block.day + timedelta(1), time(15), close.tzinfo)
    terms = deal(random, block)
    for firm in (block.broker, block.manager):
        versions = [terms]
        if firm.role in block.event:
            versions = [altered(block, terms)] + ([terms] if "put right" in block.event else [])
        elif block.event and not block.event.startswith("break"):
            versions.append(altered(block, terms))
        for version, known in zip(versions, (close, later), strict=False):
            cancelled = block.event == "cancelled" and known == later
            at = sending_time(random, firm, known)
            block.bookings.append(Booking(block, firm, version, known, at, cancelled=cancelled))


def make_blocks():
    random, blocks, events = Random(20271018), [], dict(EVENTS)
    for index, day in enumerate(DAYS):
        # Tokyo would allocate Wednesday's US trades on Thursday, so there are none.
        routes = [route for route in RATES if (index, *route[1:]) != (2, "aok", "US")]
        routes += random.sample(routes, (21, 22, 20)[index] - len(routes))
        random.shuffle(routes)
        sides = {}
        for broker, manager, country in routes:
            share = random.choice([s for s in SECURITIES if s.country == country and FIRST_DAY[s] <= index])
            buy = sides.setdefault((manager, share), random.random() < 0.55)
            event = events.pop((index, broker, manager, country), "")
            blocks.append(Block(len(blocks) + 1, FIRMS[broker], FIRMS[manager], share, buy, day, event))
            book(random, blocks[-1])
    return blocks


def settlement(block, share):
    security = block.security
    fund = ssi(block.manager.code, share.fund, security.country)
    broker = ssi(block.broker.code, None, security.country)
    parties = (fund, broker) if block.buy else (broker, fund)
    return Settlement(
        security.isin, share.quantity, share.net, security.currency, block.day, share.settles, *parties
    )


def truth(block):
    last, sound = block.booked_by(block.broker)[-1], not block.event.startswith("break")
    live = [] if last.cancelled or "unresolved" in block.event else last.rows
    side = "buy" if block.buy else "sell"
    return Trade(
        block.reference,
        block.manager.code,
        block.broker.code,
        f"{side} {last.quantity} {block.security.name}; {block.event or 'ordinary'}",
        sound,
        tuple(settlement(block, row.figures) for row in live),
        tuple(settlement(block, row.figures) for row in last.withdrawn if sound),
        frozenset(block.identifiers),
    )


def in_books(blocks, firm, now, quantity, net, settles):
    """Say whether the firm now holds an allocation with a confirmation's quantity, money and value date."""
    for block in blocks:
        known = [booking for booking in block.booked_by(firm) if booking.known <= now]
        if not known or known[-1].cancelled:
            continue
        tolerance = Decimal(TOLERANCES[block.security.currency])
        for _, share in known[-1].rows:
            dated = not settles or date.fromisoformat(settles) == share.settles
            if dated and share.quantity == Decimal(quantity) and abs(share.net - Decimal(net)) <= tolerance:
                return True
    return False


def answer_id(firm, raw):
    return f"{firm.bic[:4]}R{crc32(raw):010}"
