"""The dealing of the week: orders become fills, allocations and bookings."""

import random
from dataclasses import replace
from datetime import timedelta
from decimal import Decimal

from august.blocks import ORDER_FORMATS, Block, Booking, Fill, Terms
from august.charges import RATES
from august.diary import DAYS, IDLE_DAYS, MONDAY, NOTABLE_ORDERS, Order
from august.firms import FIRMS, FUNDS
from august.markets import LISTINGS, MARKETS, add_business_days, local, moment

SEED = 20270802
ROUTINE_ORDERS_A_DAY = 16
PRICE_DECIMALS = {"KRH": 4, "ALD": 6, "TSW": 4}
OPENING_TIMES = {"FWR": "07:00", "QLM": "07:30", "DWV": "08:00", "NRV": "08:00"}
LONDON_VENUES = ("XLON", "XLON", "CHIX", "BATE")


def _correct_last_fill(terms, **values):
    return replace(terms, fills=(*terms.fills[:-1], replace(terms.fills[-1], **values)))


def _reduce_quantity(terms, lot):
    fund, filled = max(terms.split, key=terms.split.get), terms.fills[-1].quantity
    cut = max(min(filled, terms.split[fund]) // lot // 3, 1) * lot
    smaller = _correct_last_fill(terms, quantity=filled - cut)
    return replace(smaller, split=terms.split | {fund: terms.split[fund] - cut})


def _reallocate(terms, lot):
    giver, taker, *_ = terms.split
    moved = terms.split[giver] // lot // 3 * lot
    shares = {giver: terms.split[giver] - moved, taker: terms.split[taker] + moved}
    return replace(terms, split=terms.split | shares)


def _swap_fund(terms, manager):
    split = dict(terms.split)
    newcomer = next(fund for fund in FUNDS[manager] if fund not in split)
    _, quantity = split.popitem()
    return replace(terms, split=split | {newcomer: quantity})


def _alter(terms, kind, listing, manager):
    match kind:
        case "price":
            return _correct_last_fill(terms, price=terms.fills[-1].price + 18 * listing.tick)
        case "commission":
            return replace(terms, rate=terms.rate / 2)
        case "quantity":
            return _reduce_quantity(terms, listing.lot)
        case "reallocation":
            return _reallocate(terms, listing.lot)
        case "fund":
            return _swap_fund(terms, manager)
        case "settlement date":
            return replace(terms, settlement_date=add_business_days(terms.settlement_date, 1))
    return None


def _tell_story(order):
    if mistake := order.mistake:
        fault = "never books it" if mistake.kind == "booking" else f"books the wrong {mistake.kind}"
        outcome = f"mended on {mistake.mended[0]:%A}" if mistake.mended else "left open"
        return f"break, as {mistake.firm} {fault}; {outcome}"
    changes = [f"{change.kind} on {change.day:%A}" for change in order.changes]
    return "changed by both: " + ", then ".join(changes) if changes else "straight through"


def _finish_time(order):
    return moment(order.day, order.finish, MARKETS[order.route[2]].zone)


class Dealer:
    """Makes the week's blocks from one stream of random numbers."""

    def __init__(self):
        self.random = random.Random(SEED)
        self.serials = {firm: self.random.randrange(1000, 8000) for firm in FIRMS}
        self.buys = {(firm, item): self.random.random() < 0.55 for firm in FUNDS for item in LISTINGS}
        self.levels = {(day, item): self.random.uniform(0.985, 1.015) for day in DAYS for item in LISTINGS}
        self.traded = []

    def draw_orders(self, day):
        """Return a day's routine orders. Monday has one for each manager, broker and market."""
        routes = [route for route in RATES if IDLE_DAYS.get(route[0]) != day]
        if day != MONDAY:
            routes = self.random.choices(routes, k=ROUTINE_ORDERS_A_DAY)
        return [self._draw_order(day, route) for route in routes]

    def deal(self, reference, order):
        """Execute an order, and book it at both firms."""
        manager, broker, _ = order.route
        listing = self._choose_listing(order)
        terms = self._execute(order, listing)
        buys = self.buys[manager, listing]
        action = f"{'buys' if buys else 'sells'} {terms.quantity} {listing.security.name}"
        return Block(
            reference=reference,
            manager=manager,
            broker=broker,
            security=listing.security,
            buys=buys,
            trade_date=order.day,
            description=f"{manager} {action} through {broker} on {order.day:%A}: {_tell_story(order)}",
            sound=order.mistake is None,
            order_ids={firm: self._number_order(firm, order.day) for firm in (manager, broker)},
            bookings={firm: self._book(firm, order, listing, terms) for firm in (manager, broker)},
        )

    def _draw_order(self, day, route):
        market = MARKETS[route[2]]
        finish = self.random.choice((*market.finishes, market.close, market.close))
        funds = min(self.random.choice((1, 1, 2, 2, 3, 3, 4, 5, 6)), len(FUNDS[route[0]]))
        return Order(day, route, finish, funds)

    def _choose_listing(self, order):
        """Choose a share, preferring one that the manager has not yet traded that day."""
        manager, _, country = order.route
        listed = [item for item in LISTINGS if item.security.country == country]
        fresh = [item for item in listed if (manager, order.day, item) not in self.traded]
        listing = self.random.choice(fresh or listed)
        self.traded.append((manager, order.day, listing))
        return listing

    def _number_order(self, firm, day):
        self.serials[firm] += self.random.randint(1, 9)
        return ORDER_FORMATS[firm].format(day=day, serial=self.serials[firm])

    def _execute(self, order, listing):
        manager, broker, country = order.route
        market = MARKETS[country]
        usual_lots = market.usual_value / float(listing.price * listing.lot)
        split = {
            fund: max(round(usual_lots * self.random.uniform(0.15, 2)), 12) * listing.lot
            for fund in sorted(self.random.sample(FUNDS[manager], order.funds), key=FUNDS[manager].index)
        }
        fills = self._fill(order, listing, sum(split.values()) // listing.lot)
        settlement_date = add_business_days(order.day, market.cycle)
        return Terms(fills, PRICE_DECIMALS[broker], split, RATES[order.route], settlement_date)

    def _fill(self, order, listing, lots):
        finish, security = _finish_time(order), listing.security
        level = round(float(listing.price / listing.tick) * self.levels[order.day, listing])
        venues = LONDON_VENUES if security.country == "GB" else (security.mic,)
        fills = []
        for seconds in sorted(self.random.sample(range(900, 3300), self.random.randint(0, 4)), reverse=True):
            size = max(round(lots * self.random.uniform(0.1, 0.35)), 1)
            price = Decimal(level + self.random.randint(-5, 5)) * listing.tick
            at = finish - timedelta(seconds=seconds)
            fills.append(Fill(at, size * listing.lot, price, self.random.choice(venues)))
            lots -= size
        return (*fills, Fill(finish, lots * listing.lot, level * listing.tick, security.mic))

    def _book(self, firm, order, listing, terms):
        manager, _, country = order.route
        zone, mistake = MARKETS[country].zone, order.mistake
        history = [(_finish_time(order), terms)]
        if mistake and mistake.firm == firm:
            wrong = _alter(terms, mistake.kind, listing, manager)
            history = [(_finish_time(order), wrong)] if wrong else []
            history += [(moment(*mistake.mended, zone), terms)] if mistake.mended else []
        for change in order.changes:
            terms = _alter(terms, change.kind, listing, manager)
            history.append((moment(change.day, change.clock, zone), terms))
        return [Booking(at, self._time_sending(firm, at), version) for at, version in history]

    def _time_sending(self, firm, booked):
        """Brokers pass a booking on within minutes; managers take longer, and wait for their office hours."""
        zone = FIRMS[firm].zone
        if FIRMS[firm].role == "broker":
            return booked + timedelta(seconds=self.random.randint(60, 300))
        opening = moment(local(booked, zone).date(), OPENING_TIMES.get(firm, "00:00"), zone)
        return max(booked, opening) + timedelta(seconds=self.random.randint(330, 1080))


def deal_week():
    """Return the week's blocks in the order of their completion."""
    dealer = Dealer()
    routine = [order for day in DAYS for order in dealer.draw_orders(day)]
    orders = sorted([*routine, *NOTABLE_ORDERS], key=_finish_time)
    return [dealer.deal(f"AUG-{number:03d}", order) for number, order in enumerate(orders, 1)]
