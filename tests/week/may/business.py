"""The week's blocks, and what befalls some of them."""

from dataclasses import replace
from datetime import datetime, time, timedelta
from decimal import Decimal
from random import Random
from typing import NamedTuple
from zoneinfo import ZoneInfo

from may.books import Booking, Fill
from may.firms import FIRMS, FUNDS, RATES
from may.markets import DAYS, HOLIDAYS, LISTINGS, MARKETS, settlement_day

PRICE = "a fill's price is corrected by both"
SPLIT = "shares are moved between the funds by both"
FUND = "rebooked to another fund by both"
RATE = "a lower commission is agreed and booked by both"
BUST = "cancelled by both"
BAD_RATE = "break: the broker charges its standard commission"
BAD_PRICE = "break: the manager has a wrong price"
BAD_DATE = "break: the manager overlooks the Hong Kong holiday"
# (day, broker, manager): the market, the event, and whether a second version follows.
EVENTS = {
    (0, "cor", "pen"): ("GB", SPLIT, True),
    (1, "kis", "nag"): ("JP", PRICE, True),
    (1, "vel", "gle"): ("GB", BAD_RATE, True),
    (1, "ash", "pen"): ("GB", PRICE, True),
    (2, "kis", "gle"): ("HK", BAD_DATE, True),
    (2, "vel", "pen"): ("GB", BUST, True),
    (2, "ash", "gle"): ("US", SPLIT, True),
    (2, "cor", "nag"): ("HK", BUST, True),
    (3, "kis", "lim"): ("JP", FUND, True),
    (3, "ash", "nag"): ("JP", BAD_PRICE, False),
    (4, "vel", "lim"): ("GB", RATE, True),
    (4, "cor", "pen"): ("GB", BAD_RATE, False),
}


class Story(NamedTuple):
    """Every booking of a block, with the time at which its firm sends it."""

    event: str
    sound: bool
    settles: bool
    sent: list[tuple[datetime, Booking]]


def execute(random, listing, day, lots):
    """Fill an order during the afternoon session."""
    market = MARKETS[listing.security.country]
    close = datetime.combine(day, market.close, ZoneInfo(market.zone))
    cuts = [0, *sorted(random.sample(range(1, lots), min(lots - 1, random.randint(0, 4)))), lots]
    seconds = sorted(random.sample(range(600, 10000), len(cuts) - 1), reverse=True)
    level = listing.price + listing.tick * Random(f"{listing.security.isin}{day}").randint(-30, 30)
    return tuple(
        Fill(
            close - timedelta(seconds=early),
            (end - start) * listing.lot,
            level + listing.tick * random.randint(-6, 6),
        )
        for start, end, early in zip(cuts, cuts[1:], seconds, strict=False)
    )


def deal(random, number, day, pair, listing, event):
    """Make a block, as its broker should book it."""
    broker, manager = pair
    country = listing.security.country
    count = {SPLIT: 2, FUND: 1}.get(event) or random.choice((1, 1, 2, 2, 3, 3, 4))
    funds = FUNDS[manager][: 4 if day < DAYS[2] or event == FUND else 5]
    split = []
    for fund in sorted(random.sample(funds, count)):
        small = not event and random.random() < 0.08
        value = random.randint(*((5000, 12000) if small else (60000, 480000))) * MARKETS[country].dollar
        lot = max(listing.lot, random.choice((1, 50, 100)))
        split.append((fund, max(1, int(value / listing.price / lot)) * lot))
    fills = execute(random, listing, day, sum(quantity for _, quantity in split) // listing.lot)
    buy = Random(f"{manager}{listing.security.isin}{day}").random() < 0.55
    return Booking(
        number=number,
        firm=broker,
        broker=broker,
        manager=manager,
        security=listing.security,
        buy=buy,
        day=day,
        settles=settlement_day(country, day),
        fills=fills,
        split=tuple(split),
        rate=Decimal(RATES[pair][country]),
        known=fills[-1].at,
    )


def release(random, booking, after):
    """Choose when a firm sends a booking. The FIX broker reports at once; files go on the half hour."""
    firm = FIRMS[booking.firm]
    local = after.astimezone(ZoneInfo(firm.zone))
    if firm.code == "ash":
        return local
    at = max(local, local.replace(hour=7, minute=15)) + timedelta(seconds=random.randint(300, 3000))
    if firm.channel == "files":
        at = at.replace(second=0) + timedelta(minutes=30 - at.minute % 30)
    return at


def correction(event, booking, listing):
    """Say what both firms change."""
    if event == PRICE:
        *others, last = booking.fills
        return {"fills": (*others, last._replace(price=last.price - 8 * listing.tick))}
    if event == SPLIT:
        (first, giving), (second, taking) = booking.split
        moved = giving // listing.lot // 3 * listing.lot
        return {"split": ((first, giving - moved), (second, taking + moved))}
    if event == FUND:
        return {"split": ((FUNDS[booking.manager][-1], booking.quantity),)}
    return {"rate": booking.rate - 3} if event == RATE else {"cancelled": True}


def mistake(event, booking):
    """Say what a firm gets wrong, if anything."""
    if booking.firm == booking.broker:
        return {"rate": Decimal(15)} if event == BAD_RATE else {}
    if event == BAD_PRICE:
        return {"fills": tuple(fill._replace(price=fill.price + 9) for fill in booking.fills)}
    return {"settles": booking.day + timedelta(2)} if event == BAD_DATE else {}


def tell(random, booking, listing, event, revised):
    """Have both firms book a block, and then revise it."""
    market = MARKETS[booking.security.country]
    close = datetime.combine(booking.day, market.close, ZoneInfo(market.zone))
    right = [booking, replace(booking, firm=booking.manager)]
    first = [replace(each, **mistake(event, each)) for each in right]
    sent = [(release(random, each, close), each) for each in first]
    sound = first == right
    known = max(at for at, _ in sent) + timedelta(minutes=35)
    if event in (PRICE, FUND, BAD_RATE):  # found the next morning
        zone = ZoneInfo(FIRMS[booking.manager].zone)
        known = datetime.combine(booking.day + timedelta(1), time(8, 40), zone)
    for good, old in zip(right, first, strict=False):
        if revised and (sound or good != old):
            changes = correction(event, good, listing) if sound else {}
            new = replace(good, version=2, known=known, previous=old, **changes)
            sent.append((release(random, new, known), new))
    outcome = "" if sound else ", and puts it right" if revised else ", unresolved"
    return Story(event + outcome, sound, event != BUST and (sound or revised), sent)


def stories():
    """Deal about twenty blocks a day."""
    random, events, found = Random(20270510), dict(EVENTS), []
    for index, day in enumerate(DAYS):
        taken = set()
        for pair in [*RATES, *random.sample(list(RATES), (4, 5, 4, 5, 4)[index])]:
            country, event, revised = events.pop((index, *pair), (None, "", False))
            countries = [
                each for each in RATES[pair] if country in (None, each) and (each, day) not in HOLIDAYS
            ]
            choices = [
                each
                for each in LISTINGS
                if each.security.country in countries
                and each.first_day <= index
                and (pair, each) not in taken
            ]
            if choices:
                listing = random.choice(choices)
                taken.add((pair, listing))
                booking = deal(random, len(found) + 1, day, pair, listing, event)
                found.append(tell(random, booking, listing, event, revised))
    return found
