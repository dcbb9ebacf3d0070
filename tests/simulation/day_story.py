"""A story of three days: true orders, fills, changes and bookings, and the messages that they cause.

The messages follow from the seed alone, so two plays send the same bytes. Only affirmations need the node.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import date
from functools import partial
from itertools import chain
from random import Random
from typing import NamedTuple

from day_checker import Trade
from day_desks import DAYS, DayDesk, References, spoil
from day_habits import AFFIRMING, DayHabits
from day_orders import SETTLES_AFTER, Fill, Order, add_up
from desk_conversation import list_turns
from desk_messages import restamp_fix
from desk_truth import LARGE_FUND, SMALL_FUND, Block, build_isin
from scenes.nodes.network_setup import BROKER, INVESTOR
from simulated_desks import Outgoing

SECURITIES = 3  # few, so that yesterday's trade often resembles today's
_FILL_CHANGES = ("bust", "bust", "bust all", "bust and refill", "price", "quantity", "price twice")
_CHANGES = (*_FILL_CHANGES, "commission", "split")


class Sent(NamedTuple):
    """A message, with the trade that it is really about."""

    message: Outgoing
    trade: Trade


Steps = Iterator[Sent | None]
"""None is a pause: even a burst ends there, because a desk waits for the copies that it responds to."""


@dataclass
class Booking:
    """One day's fills of an order. booked: as both firms' books have them. small: the small fund's share.

    is_told: the execution reports have told the node of the last change.
    """

    number: int
    order: Order
    fills: list[Fill]
    trade: Trade
    trade_date: date
    client_order: str = ""
    rate: int = 10
    small: int = 100
    booked: Block | None = None
    is_told: bool = True


class DayStory:
    """The story of one seed. log: every event and message, for a person to read."""

    def __init__(self, habits: DayHabits) -> None:
        self.habits, self.log, self.trades = habits, list[str](), list[Trade]()
        self._chance = Random(f"day story {habits.desks.number}")
        self._changed_share, self._late_share = self._chance.choice(((0.3, 0.1), (0.5, 0.2), (0.9, 0.5)))
        self._names = References(habits)
        self.broker, self.manager = (DayDesk(one, habits, {}, self._names) for one in (BROKER, INVESTOR))
        self.broker.other, self.manager.other = self.manager, self.broker
        self._agenda: list[tuple[float, Callable[[], Steps]]] = []  # the time counts days
        self._sent: list[tuple[date, Sent]] = []
        self._orders: list[Order] = []
        self._plan()

    def play(self, day: date) -> Steps:
        """Yield a day's messages. The truth changes as they are taken."""
        self._names.today = day
        self.log.append(f"== {day:%A %m-%d}")
        for _, act in (one for one in self._agenda if DAYS[int(one[0])] == day):
            yield from act()

    def _plan(self) -> None:
        chance, habits = self._chance, self.habits
        traded = [
            (day, security)
            for day in range(len(DAYS))
            for security in chance.sample(range(SECURITIES), chance.choice((1, 1, 2) if day < 2 else (1,)))
        ]
        goes_on = habits["order-life"] == "two-days"
        if goes_on and (1, traded[0][1]) not in traded:
            traded.append((1, traded[0][1]))
        for day, security in traded:
            if goes_on and (day, security) == (1, traded[0][1]):
                order = self._orders[0]
            else:
                days = DAYS[:2] if goes_on and not self._orders else (DAYS[day],)
                self._orders.append(
                    order := Order(habits, self._names, build_isin(habits.desks.tag, security), days)
                )
            may_move = habits["trade-date"] == "corrected" and day < 2 and (day + 1, security) not in traded
            self._plan_booking(order, day, may_move=may_move)
        for day in range(len(DAYS)) if habits["resends"] != "never" else ():
            of = day - (habits["resends"] == "next-day")
            self._agenda += [(day + chance.random(), partial(self._resend, DAYS[of]))] * (of >= 0)
        self._agenda.sort(key=lambda one: one[0])

    def _plan_booking(self, order: Order, day: int, *, may_move: bool) -> None:
        """Plan a day's fills, their booking, and up to two changes. Fills may change before the booking."""
        chance, number = self._chance, len(self.trades)
        fills = [self._draw_fill(DAYS[day]) for _ in range(chance.choice((1, 2, 2, 3)))]
        fills[-1].is_sent = self.habits.sends_fills
        has_rest = self.habits["order-end"] != "filled" and DAYS[day] == order.days[-1]
        order.size += add_up(fills)[0] + 1000 * has_rest
        self.trades.append(trade := Trade(f"trade {number + 1}"))
        booking = Booking(number, order, fills, trade, DAYS[day])
        filled = day + chance.uniform(0, 0.3)
        booked = self._draw_time(filled, self._late_share)
        self._agenda.append((filled, partial(self._fill, booking)))
        # Back offices lag: they may book what was true before a change, and need not ever notice.
        self._agenda.append((booked, partial(self._book, booking, lags=chance.random() < 0.7)))
        if chance.random() < self._changed_share:
            event, changed = chance.choice(_CHANGES), self._draw_time(filled, 0.5)
            if may_move:
                event, changed = "trade date", day + 1 + chance.random()
            changed = changed if event in _FILL_CHANGES else max(changed, booked)
            followed = self._plan_change(booking, event, changed, booked)
            if chance.random() < 0.2:
                self._plan_change(booking, chance.choice(_CHANGES), self._draw_time(followed, 0.5), booked)

    def _plan_change(self, booking: Booking, event: str, changed: float, booked: float) -> float:
        """Plan a change, and return the time at which the books follow it."""
        followed = max(booked, changed)
        followed = self._chance.choice((followed, self._draw_time(followed, 0)))
        self._agenda.append((changed, partial(self._change, booking, event)))
        self._agenda.append(
            (followed, partial(self._follow, booking, is_noticed=self._chance.random() < 0.7))
        )
        return followed

    def _draw_fill(self, day: date) -> Fill:
        chance, habits = self._chance, self.habits
        quantity = chance.choice((200, 300, 500, 500, 1000, 1000)) + 37 * (chance.random() < 0.1)
        is_sent = (chance.random() < 0.4 or habits["fills"] == "all") and habits.sends_fills
        return Fill(day, quantity, chance.choice((1000, 1000, 1000, 1010, 1025)), is_sent)

    def _draw_time(self, after: float, late_share: float) -> float:
        """Draw a time of the same day, or with that share one of a later day."""
        midnight = int(after) + 1
        if self._chance.random() < late_share and midnight < len(DAYS):
            return self._chance.uniform(midnight, min(midnight + 1.3, len(DAYS)))
        return self._chance.uniform(after, midnight)

    def _fill(self, booking: Booking) -> Steps:
        order, today = booking.order, self._names.today
        if not order.client_order:
            order.open([one for one in self._orders if today in one.days])
        reports = [(order.fill(one), one.is_sent) for one in booking.fills]
        reports.append((order.end_day(today), self.habits.sends_fills))
        booking.client_order = order.client_order
        self._add_version(booking, "is filled")
        for message, is_sent in reports:
            yield from self._send(booking, message, is_sent=is_sent)

    def _book(self, booking: Booking, *, lags: bool) -> Steps:
        trade = booking.trade
        if lags and booking.is_told and len(trade.versions) > 1:
            self.log.append(f"-- {trade.name} is booked as it was before its change")
            trade.is_sound = False
            trade.void_earlier_versions()  # the broker's report is ahead of its booking, on the same link
            yield from self._restate(booking, trade.versions[0])
        elif self.habits["mishap"] != "none" and len(trade.versions) == 1 and booking.number % 2 == 0:
            yield from self._book_with_mishap(booking)
        elif trade.versions[-1]:
            self.log.append(f"-- {trade.name} is booked")
            yield from self._restate(booking, trade.versions[-1])

    def _book_with_mishap(self, booking: Booking) -> Steps:
        """Book a wrong commission, which the manager at once tries to change. It sends that again later."""
        trade, number, mishap = booking.trade, booking.number, self.habits["mishap"]
        # A setr.029 repeats no terms, so nothing could be read of a mistyped one.
        mishap = "overtakes" if self.habits.desks.allocation == "setr" else mishap
        booking.booked, trade.is_booked, trade.is_sound = (old := trade.versions[0]), True, False
        booked, confirmed = [*self.manager.restate(number, old)], [*self.broker.restate(number, old)]
        booking.rate += 2
        self._add_version(booking, f"gets another commission ({mishap})")
        change, *rest = self.manager.restate(number, new := trade.versions[-1])
        spoiled = change if mishap == "overtakes" else spoil(change, mishap, booked[0].label.split()[0])
        for message in (spoiled, *booked) if mishap == "overtakes" else (*booked, spoiled):
            yield from self._send(booking, message, is_resent=message is not spoiled)
        trade.tell()
        yield None
        yield from self._take_turn(booking, confirmed, is_change=False)
        yield None
        booking.booked = new
        yield from self._take_turn(
            booking, (change, *rest, *self.broker.restate(number, new)), is_change=True
        )

    def _change(self, booking: Booking, event: str) -> Steps:
        if (block := booking.trade.versions[-1]) is None:
            return
        booking.is_told, booking.trade.was_changed = False, True
        if event in _FILL_CHANGES:
            standing = [one for one in booking.fills if one.quantity]
            for fill in standing if event == "bust all" else [self._chance.choice(standing)]:
                yield from self._change_fill(booking, fill, event)
            return
        if event == "trade date":
            booking.trade_date = DAYS[DAYS.index(booking.trade_date) + 1]
        elif event == "split" and len(block.funds) > 1:
            booking.small += 50
        else:
            event, booking.rate = "commission", booking.rate - 2
        self._add_version(booking, f"gets another {event}")

    def _change_fill(self, booking: Booking, fill: Fill, event: str) -> Steps:
        habits, order, size = self.habits, booking.order, fill.quantity
        # The change of a fill that it has not received tells the node only by its order and its date.
        is_plain = (habits["bust-date"], habits["bust-order"], len(order.days)) == ("trade", "same", 1)
        booking.is_told |= fill.is_sent or (habits.sends_fills and is_plain)
        # A correction never adds shares, since booking only a part of an order is sound.
        quantity = 0 if "bust" in event else size - 100 * (event == "quantity")
        for _ in range(2 if event == "price twice" else 1):
            message = order.change(fill, quantity, fill.price + 15 * ("price" in event))
            self._add_version(booking, "has a fill corrected" if quantity else "has a fill busted")
            yield from self._send(booking, message, is_sent=habits.sends_fills, tells=booking.is_told)
        if event == "bust and refill" and self._names.today == fill.day:
            booking.fills.append(refill := Fill(fill.day, size, fill.price + 20, habits.sends_fills))
            self._add_version(booking, "gets a new fill")
            yield from self._send(booking, order.fill(refill), is_sent=refill.is_sent, tells=booking.is_told)

    def _follow(self, booking: Booking, *, is_noticed: bool) -> Steps:
        """Correct both firms' books. Only a change that the node was told of may go unnoticed."""
        trade = booking.trade
        if not trade.is_booked or booking.booked == trade.versions[-1]:
            return
        if is_noticed or not booking.is_told:
            self.log.append(f"-- {trade.name} is corrected in the books")
            yield from self._restate(booking, trade.versions[-1])
        else:
            trade.is_sound = False

    def _restate(self, booking: Booking, block: Block | None) -> Steps:
        desks, trade, old = self.habits.desks, booking.trade, booking.booked
        booking.booked, trade.is_booked = block, True
        is_manager_first = desks.first == "manager"
        *turns, last = list_turns(self.broker, booking.number, old, block, is_manager_first=is_manager_first)
        yield from self._take_turn(booking, chain(*turns), is_change=old is not None)
        if desks.notice != "none" and desks.links == "allocation":
            # Only the allocation joins the notice's MAST to the confirmations', so they must not overtake it.
            yield None
        yield from self._take_turn(booking, last, is_change=old is not None)
        if block and desks.allocation in AFFIRMING:
            yield None
            yield from self._take_turn(booking, self.manager.affirm(block), is_change=old is not None)

    def _take_turn(self, booking: Booking, messages: Iterable[Outgoing], *, is_change: bool) -> Steps:
        for message in messages:
            booking.trade.is_changing |= is_change
            yield from self._send(booking, message, tells=booking.booked is booking.trade.versions[-1])

    def _resend(self, day: date) -> Steps:
        earlier = [sent for of, sent in self._sent if of == day]
        for message, trade in earlier[-6:] if day == self._names.today else earlier[-12:]:
            raw = restamp_fix(message.raw, self._read_clock(), is_resend=True)
            yield Sent(message._replace(raw=raw, label=f"again {message.label}"), trade)

    def _add_version(self, booking: Booking, event: str) -> None:
        desks, order, (quantity, price) = self.habits.desks, booking.order, add_up(booking.fills)
        funds = {LARGE_FUND: quantity}
        if desks.funds == 2 and quantity >= booking.small + 100:
            funds = {LARGE_FUND: quantity - booking.small, SMALL_FUND: booking.small}
        days = booking.trade_date, booking.fills[0].day + SETTLES_AFTER
        block = Block(order.isin, booking.client_order, desks.buys, *days, funds, price, booking.rate)
        booking.trade.versions.append(block if quantity else None)
        self.log.append(
            f"-- {booking.trade.name} {event}: {quantity} {order.isin} at {price} of {days[0]:%m-%d}"
        )

    def _send(
        self,
        booking: Booking,
        message: Outgoing | None,
        *,
        is_sent: bool = True,
        tells: bool = False,
        is_resent: bool = True,
    ) -> Steps:
        if message is not None and is_sent:
            if tells:
                booking.trade.tell()
            sent = Sent(message._replace(raw=restamp_fix(message.raw, self._read_clock())), booking.trade)
            self._sent += [(self._names.today, sent)] * is_resent
            yield sent

    def _read_clock(self) -> str:
        """Return the time in UTC: the afternoon in Tokyo, and a second later for each message."""
        minutes, seconds = divmod(len(self._sent), 60)
        return f"{self._names.today:%Y%m%d}-06:{minutes:02}:{seconds:02}"
