"""The records of the book. Stores have these tuples, so only append fields."""

from collections.abc import Iterable
from datetime import date, datetime
from decimal import Decimal
from hashlib import sha256
from typing import Final, NamedTuple

from adapters.mapping.standards.execution_reports import ReportKind, Shares
from canonical.identifiers import Link, LinkKind
from canonical.journal.entry import name_security
from canonical.message import Message
from canonical.trade import OrderFormat, Side, Terms

NOTHING: Final = Shares(Decimal(0), Decimal(0))
_NUMBERS_MAX: Final = 6  # of one kind, for an order that is replaced again and again


class Order(NamedTuple):
    """An order's parties, terms and numbers. Any but the broker may be unknown, and is then empty.

    numbers: its OrderIDs. client_numbers: its ClOrdIDs. Each may recur on another day.
    """

    broker: str
    investor: str = ""
    security: str = ""
    side: Side | None = None
    numbers: tuple[str, ...] = ()
    client_numbers: tuple[str, ...] = ()

    @property
    def links(self) -> tuple[Link, ...]:
        """Its numbers, as a message has them."""
        kinds = ((LinkKind.CLIENT_ORDER, self.client_numbers), (LinkKind.BROKER_ORDER, self.numbers))
        return tuple(Link(kind=kind, value=one) for kind, names in kinds for one in names)

    def has_other_terms(self, other: "Order") -> bool:
        """Return whether two orders differ in asset manager, security or side."""
        pairs = ((self.investor, other.investor), (self.security, other.security), (self.side, other.side))
        return any(ours and theirs and ours != theirs for ours, theirs in pairs)

    def has_other_numbers(self, other: "Order") -> bool:
        """Return whether two orders have different numbers of the broker, or of the client."""
        pairs = ((self.numbers, other.numbers), (self.client_numbers, other.client_numbers))
        return any(ours and theirs and set(ours).isdisjoint(theirs) for ours, theirs in pairs)

    def shares_number(self, other: "Order") -> bool:
        """Return whether two orders have an OrderID in common."""
        return not set(self.numbers).isdisjoint(other.numbers)

    def shares_client_number(self, other: "Order") -> bool:
        """Return whether two orders have a ClOrdID in common."""
        return not set(self.client_numbers).isdisjoint(other.client_numbers)

    def join(self, later: "Order") -> "Order":
        """Add what a later report says of the order."""
        terms = (later.investor or self.investor, later.security or self.security, later.side or self.side)
        numbers = _keep_numbers((*self.numbers, *later.numbers))
        return Order(
            self.broker, *terms, numbers, _keep_numbers((*self.client_numbers, *later.client_numbers))
        )


class Execution(NamedTuple):
    """An execution report in the ledger's units. See `NativeReport` for the fields of the same name.

    days: its trade date, stated or else by its time; several for an undated fill of the US night session.
    sent_on: the market's date at its time. step: by how much its average may have been rounded.
    is_marked: it is flagged as a possible resend.
    """

    kind: ReportKind
    exec_id: str
    order: Order
    days: tuple[date, ...]
    cites: str = ""
    is_dated: bool = True
    time: datetime | None = None
    sent_on: date | None = None
    settlement_date: date | None = None
    last: Shares | None = None
    total: Shares | None = None
    day_total: Shares | None = None
    step: Decimal = Decimal(0)
    size: Decimal | None = None
    has_ended: bool = True
    is_closed: bool = False
    is_multi_day: bool = False
    is_marked: bool = False
    formats: tuple[OrderFormat, ...] = ()

    @property
    def is_change(self) -> bool:
        """Whether it busts or corrects a fill."""
        return self.kind in (ReportKind.BUST, ReportKind.CORRECTION)

    @property
    def stated_day(self) -> date | None:
        """Its TradeDate, if it has one."""
        return self.days[0] if self.is_dated and self.days else None

    @property
    def content(self) -> str:
        """A digest that it shares with its resends."""
        figures = (self.last, self.total, self.day_total, self.has_ended)
        return digest(self.kind, self.exec_id, self.cites, self.order, self.stated_day, figures)

    @property
    def busted(self) -> Decimal | None:
        """The quantity that a bust states for its fill."""
        return self.last.quantity if self.kind is ReportKind.BUST and self.last else None

    def repeats(self, content: str, sent_on: date | None) -> bool:
        """Return whether it is a resend. Without a date, only its time may tell it from another day's."""
        return content == self.content and (self.is_dated or self.is_marked or sent_on == self.sent_on)


class OrderDay(NamedTuple):
    """An order's executions of one trade date. key: names it in the book.

    days: as in `Execution`. total: the day's, if any report has stated it. carried: that of the order's
    earlier days. filled: the sum of the fills that were received. prices: their lowest and highest.
    last: the ExecID of its last report. time, changed_at: of its last fill or end, and of its last change.
    is_multi_day: None if only a notice tells of it.
    confirmed: the sum of all quantities ever confirmed while it worked.
    """

    key: str
    order: Order
    days: tuple[date, ...]
    settlement_date: date | None = None
    total: Shares | None = None
    carried: Shares = NOTHING
    filled: Shares = NOTHING
    prices: tuple[Decimal, ...] = ()
    step: Decimal = Decimal(0)
    size: Decimal | None = None
    last: str = ""
    time: datetime | None = None
    has_ended: bool = False
    is_closed: bool = False
    is_multi_day: bool | None = None
    is_published: bool = False
    formats: tuple[OrderFormat, ...] = ()
    confirmed: Decimal = Decimal(0)
    is_stored: bool = False
    changed_at: datetime | None = None

    @property
    def has_all_fills(self) -> bool:
        """Whether the fills that were received make up its total."""
        return self.total is not None and self.filled.quantity == self.total.quantity


class Entry(NamedTuple):
    """A report in the book. order_day: its key. content: empty for a fill that is known only as cited.

    shares: a fill's, as it now stands; None if they are unknown. changes: the key of a correction's fill.
    """

    exec_id: str
    order_day: str
    content: str = ""
    sent_on: date | None = None
    shares: Shares | None = None
    changes: str = ""
    is_bust: bool = False

    @property
    def key(self) -> str:
        """Its name in the book."""
        return digest(self.order_day, self.exec_id, self.content)


class DayCandidate(NamedTuple):
    """An order's day that a report may be about. fill: the one with the ExecID that the report cites."""

    order_day: OrderDay
    fill: Entry | None = None


def read_order(message: Message) -> Order:
    """Read the order of a canonical message."""
    terms: Terms | None = getattr(message, "terms", None)
    numbers, client_numbers = (
        tuple(one.value for one in message.links if one.kind is kind)
        for kind in (LinkKind.BROKER_ORDER, LinkKind.CLIENT_ORDER)
    )
    security, side = (name_security(terms), terms.side) if terms else ("", None)
    return Order(
        message.broker.lei or "", message.investor.lei or "", security, side, numbers, client_numbers
    )


def open_day(order: Order, days: tuple[date, ...], exec_id: str = "") -> OrderDay:
    """Begin an order's day. exec_id: of its first report, which tells orders without numbers apart."""
    return OrderDay(
        digest(order, days, "" if order.numbers or order.client_numbers else exec_id), order, days
    )


def digest(*values: object) -> str:
    """Return a name for some values."""
    return sha256(ascii(values).encode()).hexdigest()


def _keep_numbers(numbers: Iterable[str]) -> tuple[str, ...]:
    every = tuple(dict.fromkeys(numbers))
    return every[:1] + every[1:][1 - _NUMBERS_MAX :]
