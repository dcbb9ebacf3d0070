"""What was traded, how each side booked it, and the arithmetic of the charges."""

import random
from collections import namedtuple
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from decimal import ROUND_DOWN, ROUND_HALF_UP, ROUND_UP, Decimal

from week_traffic import Security

from .world import DAYS, FIRMS, HOLIDAYS, QUOTES, SECURITIES, later, moment

Fill = namedtuple("Fill", "at order quantity price")
Share = namedtuple("Share", "fund quantity gross commission fees net")
# Manager, broker, market, blocks a day, commission (cents a share in the US, basis points elsewhere).
ROUTES = (
    ("aoba", "kitano", "JP", 3, 6),
    ("aoba", "sumida", "JP", 3, 8),
    ("larkspur", "kitano", "JP", 1, 10),
    ("calder", "kitano", "JP", 1, 8),
    ("calder", "thorne", "GB", 4, 7),
    ("larkspur", "thorne", "GB", 2, 8),
    ("larkspur", "harlow", "GB", 1, 6),
    ("larkspur", "harlow", "US", 4, 2),
    ("calder", "harlow", "US", 2, 2),
    ("wren", "harlow", "US", 2, 4),
    ("aoba", "harlow", "US", 1, 3),
)
PROGRAMS = {
    8: ("larkspur", "harlow", "US", 6, 1),
    10: ("aoba", "kitano", "JP", 7, 3),
    11: ("calder", "harlow", "GB", 5, 3),
}
_SESSIONS = {"JP": [*range(541, 689), *range(751, 924)], "US": range(571, 959), "GB": range(481, 989)}


@dataclass(frozen=True)
class Terms:
    """One version of a booking."""

    fills: tuple[Fill, ...]
    split: tuple[tuple[str, int], ...]
    rate: int


@dataclass
class Block:
    """An order and its history."""

    number: int
    manager: str
    broker: str
    security: Security
    day: date
    buy: bool
    program: str | None
    terms: Terms
    event: str = "ordinary"
    amended: Terms | None = None  # both sides' terms on the next business day
    mistaken: Terms | None = None  # the manager's terms in a break
    identifiers: set[str] = field(default_factory=set)

    @property
    def reference(self):
        """The name of the trade in the truth."""
        return f"FEB-{self.number:03}"

    @property
    def settles(self):
        """The settlement date: T+1 in New York and T+2 elsewhere."""
        return later(self.security.country, self.day, 1 if self.security.country == "US" else 2)

    def name(self, prefix, suffix=""):
        """Make and record an identifier; each prefix has its own number range."""
        value = f"{prefix}{self.day:%y%m%d}{sum(prefix.encode()) * 13 + self.number:04}{suffix}"
        self.identifiers.add(value)
        return value

    def order_ids(self, order):
        """Give the manager's and the broker's identifiers of a slice."""
        return (
            self.name(self.manager[:2].upper(), f"-{order + 1}"),
            self.name(self.broker[0].upper() + "R", f"{order + 1:02}"),
        )


def total(items, name="quantity"):
    """Add up one attribute of fills or shares."""
    return sum(getattr(item, name) for item in items)


def average(block, fills):
    """Average the fills to four decimals of the quoted unit (yen, dollars or pence)."""
    if not fills:
        return Decimal(0)
    step = Decimal("0.000001" if block.security.country == "GB" else "0.0001")
    return (sum(f.quantity * f.price for f in fills) / total(fills)).quantize(step, ROUND_HALF_UP)


def shares(block, terms):
    """Calculate each fund's amounts."""
    country, cent = block.security.country, Decimal("0.01")
    rule = (Decimal(1), ROUND_DOWN) if country == "JP" else (cent, ROUND_HALF_UP)
    result = []
    for fund, quantity in terms.split:
        gross = (quantity * average(block, terms.fills)).quantize(*rule)
        commission = (terms.rate * (quantity * cent if country == "US" else gross / 10000)).quantize(*rule)
        fees = {}
        if country == "JP" and block.manager == "aoba":
            fees["tax"] = (commission / 10).quantize(*rule)
        if country == "US" and not block.buy:
            fees["sec"] = (gross * Decimal("0.0000206")).quantize(cent, ROUND_UP)
        if country == "GB" and block.buy:
            fees["stamp"] = (gross / 200).quantize(*rule)
        if country == "GB" and gross > 10000:
            fees["levy"] = Decimal("1.50")
        net = gross + (commission + sum(fees.values())) * (1 if block.buy else -1)
        result.append(Share(fund, quantity, gross, commission, fees, net))
    return result


def _terms(rng, manager, security, day, rate, program):
    country = security.country
    price, tick = QUOTES[security.isin]
    level = float(price / tick) * random.Random(f"{security.isin}{day}").uniform(0.985, 1.015)
    lot = 100 if country == "JP" else rng.choice((1, 10, 100))
    size = (150 if country == "JP" else 1) * (90000 if manager == "wren" else 450000) / float(price)
    funds = FIRMS[manager].funds
    funds = funds[:2] if program else rng.sample(funds, min(len(funds), rng.choice((1, 1, 2, 2, 3, 3, 4))))
    split = tuple((fund, lot * max(2, int(size * rng.uniform(0.02, 1) / lot))) for fund in sorted(funds))
    lots = sum(quantity for _, quantity in split) // lot
    count = min(lots, rng.choice((1, 2) if program else (1, 2, 3, 4, 5, 6, 8)))
    cuts = [0, *sorted(rng.sample(range(1, lots), count - 1)), lots]
    sliced = count >= 4 and rng.random() < 0.4
    minutes = sorted(rng.sample(_SESSIONS[country][-20 if program else 0 :], count))
    fills = tuple(
        Fill(
            moment(country, day, *divmod(minute, 60)) + timedelta(milliseconds=rng.randrange(59000)),
            i // 3 if sliced else 0,
            (cuts[i + 1] - cuts[i]) * lot,
            round(level * rng.uniform(0.997, 1.003)) * tick,
        )
        for i, minute in enumerate(minutes)
    )
    return Terms(fills, split, rate)


def _changed(block, what):
    terms = block.terms
    if what == "commission":
        return replace(terms, rate=terms.rate - 1)
    if what == "fund":
        spare = next(fund for fund in FIRMS[block.manager].funds if fund not in dict(terms.split))
        return replace(terms, split=(*terms.split[:-1], (spare, terms.split[-1][1])))
    last = terms.fills[-1]
    price = last.price + QUOTES[block.security.isin][1] * (90 if what == "keyed price" else 4)
    return replace(terms, fills=(*terms.fills[:-1], last._replace(price=price)))


def _add_events(blocks):
    for day, manager, broker, country, kind, what in (
        (8, "calder", "thorne", "GB", "correction", "commission"),
        (9, "aoba", "kitano", "JP", "correction", "price"),
        (9, "larkspur", "harlow", "US", "correction", "fund"),
        (10, "aoba", "sumida", "JP", "correction", "commission"),
        (11, "larkspur", "harlow", "US", "correction", "price"),
        (10, "larkspur", "harlow", "US", "bust", ""),
        (10, "calder", "thorne", "GB", "bust", ""),
        (9, "larkspur", "thorne", "GB", "break", "commission"),
        (11, "calder", "harlow", "US", "break", "keyed price"),
        (12, "aoba", "sumida", "JP", "break", "keyed price"),
    ):
        found = [
            b
            for b in blocks
            if not b.program
            and (b.day.day, b.manager, b.broker, b.security.country) == (day, manager, broker, country)
        ]
        if what == "commission":
            block = max(found, key=lambda b: min(s.gross for s in shares(b, b.terms)))
        else:
            block = min(found, key=lambda b: len(b.terms.fills))
        block.event = f"{what} {kind}".strip()
        if kind == "correction":
            block.amended = _changed(block, what)
        elif kind == "break":
            block.mistaken = _changed(block, what)


def make_blocks():
    """Generate the week's blocks from a fixed seed."""
    rng, blocks = random.Random(20270208), []
    for day in DAYS:
        routes = [(*route, None) for route in ROUTES]
        if day.day in PROGRAMS:
            routes.append((*PROGRAMS[day.day], f"PT{day:%m%d}A"))
        for manager, broker, country, count, rate, program in routes:
            if (country, day) in HOLIDAYS or ((manager, country) == ("aoba", "US") and day.day > 9):
                continue
            for security in rng.sample([s for s in SECURITIES if s.country == country], count):
                buy = random.Random(f"{manager}{security.isin}{day}").random() < 0.55
                terms = _terms(rng, manager, security, day, rate, program)
                blocks.append(Block(len(blocks) + 1, manager, broker, security, day, buy, program, terms))
    _add_events(blocks)
    return blocks
