"""What happens in the week: orders, fills, bookings, corrections and breaks."""

from dataclasses import replace
from datetime import date, timedelta
from decimal import Decimal
from random import Random

from .books import Block, Entry, Fill, Order, Terms, filled
from .firms import BUSINESS, FIRMS
from .markets import DAYS, HOURS, PRICES, SECURITIES, ZONES, moment, settlement_date, tick

# (weekday, manager, broker, market): the number of names, and the commission.
_PROGRAMS = {
    (0, "glenorrin", "kirishima", "JP"): (5, "3"),
    (2, "brackwater", "harlan", "GB"): (6, "2.5"),
    (4, "tsuzumi", "kirishima", "JP"): (7, "2"),
    (4, "brackwater", "harlan", "US"): (8, "0.75"),
}
# Each event happens to the first block of its day and relationship.
_EVENTS = {
    (0, "glenorrin", "ludgrove", "GB"): "commission corrected",
    (0, "tsuzumi", "kirishima", "JP"): "reallocated",
    (1, "brackwater", "harlan", "US"): "fill price corrected",
    (1, "glenorrin", "kirishima", "JP"): "fill price corrected",
    (1, "brackwater", "kirishima", "JP"): "busted",
    (2, "saltmeadow", "harlan", "US"): "busted",
    (2, "wrenfield", "ludgrove", "GB"): "commission corrected",
    (1, "glenorrin", "harlan", "US"): "break: the broker overcharges, and corrects it next morning",
    (2, "tsuzumi", "kirishima", "JP"): "break: the manager mistypes the price",
    (3, "saltmeadow", "ludgrove", "GB"): "break: the manager overlooks the May bank holiday",
}
_STYLES = {"worked": 11, "sliced": 4, "single fill": 3, "partly filled": 2}
_VENUES = {"JP": ("SBIJ",), "US": ("ARCX", "BATS", "IEXG"), "GB": ("CHIX", "TRQX")}


def deal():
    """Return all blocks, with both sides' bookings."""
    random, blocks = Random(20270426), []
    for weekday, day in enumerate(DAYS):
        levels = {isin: price * random.randint(988, 1012) / 1000 for isin, price in PRICES.items()}
        for (manager, broker, country), (rate, counts) in BUSINESS.items():
            key = (weekday, manager, broker, country)
            names, program_rate = _PROGRAMS.get(key, (0, None))
            styles = random.choices(list(_STYLES), list(_STYLES.values()), k=counts[weekday])
            styles += ["program"] * names
            listed = [security for security in SECURITIES if security.country == country]
            for index, security in enumerate(random.sample(listed, len(styles))):
                note = _EVENTS.get(key, "") if index == 0 else ""
                style = "single fill" if note == "busted" else styles[index]
                side = _side(manager, security)
                block = Block(len(blocks) + 1, day, manager, broker, security, side, style, note)
                charged = Decimal(program_rate if style == "program" else rate)
                _book(random, block, levels[security.isin], charged)
                if note.startswith("break"):
                    _break(block)
                elif note:
                    _correct(block)
                blocks.append(block)
    return blocks


def _side(manager, security):
    """A manager keeps its view of a share for the week."""
    if manager == "saltmeadow" and security.ticker in ("PFE", "KO", "PG"):
        return "cover" if security.ticker == "PG" else "short"
    return "buy" if Random(manager + security.sedol).random() < 0.55 else "sell"


def _divide(random, quantity, parts, lot):
    weights = [random.randint(2, 9) for _ in range(parts)]
    spare = quantity // lot - parts
    sizes = [(1 + spare * weight // sum(weights)) * lot for weight in weights[1:]]
    return [quantity - sum(sizes), *sizes]


def _times(random, block, count):
    country = block.security.country
    opens, closes = (moment(block.day, clock, ZONES[country]) for clock in HOURS[country])
    if block.style == "program":
        spacing = timedelta(milliseconds=7 * block.number)
        return [closes - timedelta(minutes=40) + spacing, closes + spacing]
    minutes = range(2, (closes - opens).seconds // 60 - 6)
    trading = [minute for minute in minutes if country != "JP" or not 150 <= minute < 210]
    return [
        opens + timedelta(minutes=minute, milliseconds=random.randrange(60000))
        for minute in sorted(random.sample(trading, count))
    ]


def _orders(random, block, level, lot):
    security, step = block.security, tick(block.security)
    value = random.choice((2, 3, 4, 6, 9, 14, 25)) * (15_000_000 if security.country == "JP" else 100_000)
    value //= 20 if block.manager == "wrenfield" else 1
    unit = lot if block.style == "program" else 100
    quantity = max(int(value / level) // unit, 3) * unit
    slices = random.randint(2, 3) if block.style == "sliced" else 1
    single = block.style in ("program", "single fill")
    counts = [1 if single else random.randint(2, 9 // slices) for _ in range(slices)]
    times = iter(_times(random, block, sum(counts) + slices))
    sizes = iter(_divide(random, quantity, sum(counts), lot))
    venues = (security.mic,) * 3 + (() if single else _VENUES[security.country])
    orders = []
    for number, count in enumerate(counts):
        placed, fills = next(times), []
        for _ in range(count):
            price = round(level * random.randint(9975, 10025) / 10000 / step) * step
            fills.append(Fill(next(times), next(sizes), price, random.choice(venues)))
        unfilled = (quantity // 300 + 1) * 100 if block.style == "partly filled" else 0
        orders.append(Order(number, placed, filled(fills) + unfilled, tuple(fills)))
    return tuple(orders)


def _funds(random, block):
    funds = FIRMS[block.manager].funds
    if block.side in ("short", "cover"):
        return funds[:1]
    if block.style == "program" or block.note == "reallocated":
        return funds[:3]
    count = min(random.choice((1, 1, 1, 2, 2, 2, 2, 3, 3, 4, 6)), len(funds))
    return sorted(random.sample(funds, count))


def _book(random, block, level, rate):
    country = block.security.country
    lot = 100 if country == "JP" else 1
    orders, funds = _orders(random, block, level, lot), _funds(random, block)
    sizes = _divide(random, sum(filled(order.fills) for order in orders), len(funds), lot)
    split = tuple(zip(funds, sizes, strict=True))
    terms = Terms(orders, block.price(orders), rate, settlement_date(block.day, country), split)
    done = moment(block.day, HOURS[country][1], ZONES[country])
    if block.manager == "brackwater" and block.style != "partly filled":
        done = orders[-1].fills[-1].at
    office_opens = moment(block.day, "07:30", FIRMS[block.manager].zone)
    allocated = max(done, office_opens) + timedelta(seconds=random.randint(360, 1800))
    block.manager_book.append(Entry(allocated, terms))
    block.broker_book.append(Entry(allocated + timedelta(seconds=random.randint(120, 900)), terms))


def _next_morning(block):
    return moment(block.day + timedelta(days=1), "08:42:17", FIRMS[block.broker].zone)


def _correct(block):
    terms = block.broker_book[0].terms
    if block.note == "busted":
        terms = None
    elif block.note == "commission corrected":
        terms = replace(terms, rate=terms.rate * Decimal("0.6"))
    elif block.note == "reallocated":
        other_fund = FIRMS[block.manager].funds[-1]
        terms = replace(terms, split=(*terms.split[:-1], (other_fund, terms.split[-1][1])))
    else:
        order = terms.orders[0]
        fill = replace(order.fills[0], price=order.fills[0].price - 6 * tick(block.security))
        orders = (replace(order, fills=(fill, *order.fills[1:])), *terms.orders[1:])
        terms = replace(terms, orders=orders, price=block.price(orders))
    at = _next_morning(block)
    office_opens = moment(block.day + timedelta(days=1), "07:30", FIRMS[block.manager].zone)
    block.broker_book.append(Entry(at, terms))
    block.manager_book.append(Entry(max(at, office_opens) + timedelta(minutes=14), terms))


def _break(block):
    terms = block.broker_book[0].terms
    if "overcharges" in block.note:
        block.broker_book.append(Entry(_next_morning(block), terms))
        book, wrong = block.broker_book, replace(terms, rate=Decimal(4))
    elif "mistypes" in block.note:
        book, wrong = block.manager_book, replace(terms, price=terms.price + 10)
    else:
        book, wrong = block.manager_book, replace(terms, settles=date(2027, 5, 3))
    book[0] = replace(book[0], terms=wrong)
