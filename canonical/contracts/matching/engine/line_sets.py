"""Reads a side as a set of lines, and finds the sides that may have equal ones. `lines` pairs by them."""

from collections.abc import Collection, Container, Iterable, Sequence
from enum import IntEnum
from functools import cached_property
from itertools import chain, islice, product
from typing import NamedTuple

from canonical.contracts.matching.engine.admission import COUNTERPARTY
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.fields import is_within
from canonical.contracts.matching.engine.figures import STEP_OUT
from canonical.contracts.matching.engine.line_index import (
    ListingReason,
    get_line_price,
    list_side_prices,
    name_funds,
    read_listed,
)
from canonical.contracts.matching.engine.links import contradict
from canonical.contracts.matching.engine.pairing import Rank, is_inseparable, rank_pair
from canonical.contracts.matching.engine.parts import derive_parts, flatten
from canonical.contracts.matching.engine.same_trade import is_paired_by_chance, is_same_deal, is_same_price
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import OWN_BLOCK, Statement
from canonical.contracts.matching.engine.storage import (
    LISTED_MAX,
    Line,
    Standing,
    encode_link,
    price_keys,
)
from canonical.message import Role

LineKey = tuple[str, str, str | None]
"""A line's account, quantity and price."""


class Fit(IntEnum):
    """How well confirmations equal an allocation.

    NEAR: a price only within the tolerance. AMOUNTS: in net amounts and settlement date too.
    """

    NONE = 0
    NEAR = 1
    LINES = 2
    AMOUNTS = 3


class Single(NamedTuple):
    """A single confirmation that names no block, with the side that it is grouped in."""

    side: TradeSide
    statement: Statement

    @property
    def lines(self) -> Collection[Line]:
        """Its lines in force."""
        return self.statement.lines.values()


class Allocation:
    """An investor's lines. needed: those that the broker must confirm, as they are not stepped out."""

    def __init__(self, book: Book, side: TradeSide) -> None:
        self._book, self.side, average = book, side, side.get_figure("price")
        parts = flatten(derive_parts(side.statements))
        self.parts = {(one.account, one.figures.quantity, one.price or average): one for one in parts}
        self.needed = {
            key
            for key, one in self.parts.items()
            if not any(STEP_OUT in figures.names for figures in (one.figures, one.allocation) if figures)
        }

    def find_counterpart(self) -> TradeSide | None:
        """Return its counterpart, unless only a total pairs the two and they have no line in common."""
        own = self._book.find(self.side.counterpart)
        return None if own and is_paired_by_chance(self._book, own) and not self.needs_any(own.lines) else own

    def read_keys(self, lines: Iterable[Line]) -> frozenset[LineKey]:
        """Return the keys of confirmed lines. One that equals an allocated line has the key of that."""
        return frozenset(map(self._read_key, lines))

    def _read_key(self, line: Line) -> LineKey:
        key = _get_key(line)
        if key in self.parts or key[2] is None or not self._book.has(Feature.SAME_TRADE):
            return key
        for own in self._by_fund.get(key[:2], ()):
            allocated = {**(self.side.block or {}), **self.parts[own].figures.values}
            if own[2] and is_same_price(self._book, self.side.terms, line.figures.values, allocated):
                return own
        return key

    @cached_property
    def _by_fund(self) -> dict[tuple[str, str], list[LineKey]]:
        found: dict[tuple[str, str], list[LineKey]] = {}
        for key in self.parts:
            found.setdefault(key[:2], []).append(key)
        return found

    def has(self, lines: Iterable[Line]) -> bool:
        """Return whether it has all of some confirmed lines."""
        return self.parts.keys() >= self.read_keys(lines)

    def lacks(self, lines: Sequence[Line]) -> bool:
        """Return whether it has some lines, and its counterpart has confirmed none of them."""
        own = self._book.find(self.side.counterpart)
        return self.has(lines) and (
            own is None or self.read_keys(lines).isdisjoint(self.read_keys(own.lines))
        )

    def needs_any(self, lines: Iterable[Line]) -> bool:
        """Return whether it has one of some confirmed lines, which is not stepped out."""
        return not self.needed.isdisjoint(self.read_keys(lines))

    def has_exactly(self, lines: Iterable[Line]) -> bool:
        """Return whether it has all of some confirmed lines, and at their very prices."""
        return self.parts.keys() >= collect_keys(lines)

    def rate(self, broker: TradeSide | None) -> Fit:
        """Rate all confirmations of a side."""
        lines = broker.lines if broker else []
        if broker is None or not (lines and self.parts.keys() >= self.read_keys(lines) >= self.needed):
            return Fit.NONE
        return min(map(self.rate_statement, broker.statements))

    def rate_statement(self, statement: Statement) -> Fit:
        """Rate a statement whose lines it has."""
        lines = statement.lines.values()
        if not self.has_exactly(lines):
            return Fit.NEAR
        nets = ((self.parts[_get_key(one)].figures.values, one.figures.values) for one in lines)
        has_amounts = statement.header.terms.settlement_date == self.side.terms.settlement_date and all(
            ours.get("net", theirs.get("net")) == theirs.get("net") for ours, theirs in nets
        )
        return Fit.AMOUNTS if has_amounts else Fit.LINES


def collect_keys(lines: Iterable[Line]) -> frozenset[LineKey]:
    """Return the keys of confirmed lines, which always have a price."""
    return frozenset(map(_get_key, lines))


def _get_key(line: Line) -> LineKey:
    return line.account, line.figures.quantity, get_line_price(line)


def list_near(book: Book, side: TradeSide, role: Role) -> list[TradeSide]:
    """List the counterparty's open sides at a side's prices that name no other order, oldest first."""
    prices, listings = _collect_equal_prices(book, side, role), _choose_listings(side, role)
    # The index of prices has only the latest sides, and only by the price of their block.
    cards = book.look_up(key for price in prices for key in price_keys(book.relationship, side.terms, price))
    names = [
        card.half
        for card in cards
        if card.role == role and card.standing != Standing.AGREED and not contradict(side.names, card.names)
    ]
    names += _search_listings(book, side, role, product(listings, prices))
    # Neither the listed nor the changed sides were checked for their orders yet.
    near = _read_sides(book, side, names, role)
    return [other for other in near if not other.is_locked and not contradict(side.names, other.names)]


def _choose_listings(side: TradeSide, role: Role) -> list[ListingReason]:
    """Choose the lists of `line_index` in which a party may have the lines of a side."""
    most_funds = max(header.funds for header in side.headers)
    listings: list[ListingReason] = []
    # Only a broker states funds without a block.
    if role is Role.BROKER:
        listings.append(ListingReason.BLOCKLESS)
    # The party may have sent each of the side's funds by itself.
    if side.block is None or most_funds > 1:
        listings.append(ListingReason.FUNDS)
    return [*listings, ListingReason.BLOCKS]


def _search_listings(
    book: Book, side: TradeSide, role: Role, listings: Iterable[tuple[ListingReason, str]]
) -> list[str]:
    """List the ids of a party's open sides that may share a fund with a side. listings: each with a price."""
    listed = (entry for reason, price in listings for entry in read_listed(book.state, side, reason, price))
    entries = [entry for entry in listed if entry.role == role and not entry.is_locked]
    if not entries:
        return []
    # An entry that names no funds may have any.
    own_funds = name_funds(side)
    return [entry.id for entry in entries if not entry.funds or not own_funds.isdisjoint(entry.funds)]


def list_by_funds(book: Book, side: TradeSide) -> list[TradeSide]:
    """List the counterparty's latest open sides of a side's deal that may share a fund, at any price."""
    role = COUNTERPARTY[side.role]
    names = _search_listings(book, side, role, [(ListingReason.DEAL, "")])
    near = _read_sides(book, side, names, role)
    return [other for other in near if not other.is_locked and not contradict(side.names, other.names)]


def list_loose_singles(book: Book, investor: TradeSide, changed: TradeSide) -> list[Single]:
    """List the unpaired and unanswered single confirmations that may have an allocation's funds."""
    seeds = (one for one in (changed, *list_by_funds(book, investor)) if not (one.block or one.counterpart))
    prices = dict.fromkeys(price for one in seeds for price in list_side_prices(one))
    names = _search_listings(book, investor, Role.BROKER, product([ListingReason.BLOCKLESS], prices))
    return [
        single
        for one in _read_sides(book, investor, names, Role.BROKER)
        if not (one.block or one.counterpart or one.responses or contradict(investor.names, one.names))
        for single in list_singles(one)
    ]


def list_affirmed(book: Book, side: TradeSide) -> list[TradeSide]:
    """List the trades of single confirmations at a side's prices that are agreed by affirmation alone."""
    listed = (
        read_listed(book.state, side, ListingReason.BLOCKLESS, one)
        for one in _collect_equal_prices(book, side, Role.BROKER)
    )
    if not (entries := [one for one in chain.from_iterable(listed) if one.is_locked]):
        return []
    # An allocation has some of a trade's funds, whereas further confirmations have none of them.
    own, is_further = name_funds(side), side.role is Role.BROKER
    names = [one.id for one in entries if not one.funds or own.isdisjoint(one.funds) is is_further]
    near = _read_sides(book, side, names[:LISTED_MAX], Role.BROKER)
    found = [one for one in near if one.is_locked and one.block is None and one.counterpart is None]
    if side.role is Role.BROKER:  # each has its own references
        return [one for one in found if not contradict(side.given_names, one.given_names)]
    return [one for one in found if not contradict(side.names, one.names)]


def _collect_equal_prices(book: Book, side: TradeSide, role: Role) -> dict[str, None]:
    """Return a side's prices, and then those of a party's listed sides that are within their tolerance."""
    own = dict.fromkeys(list_side_prices(side))
    if not own or not (tolerance := book.get_price_tolerance(side.terms, side.currency)).allows_deviation:
        return own
    listed = (one for one in read_listed(book.state, side, ListingReason.DEAL, "") if one.role == role)
    others = dict.fromkeys(price for one in listed for price in one.prices)
    # The changed sides are not listed yet, nor are confirmations from before the vote for `SAME_TRADE`.
    lines = side.lines[:1] if role is Role.BROKER else []
    alone = (
        one.id
        for line in lines
        for one in read_listed(book.state, side, ListingReason.TOTAL, line.figures.quantity)
    )
    for one in _read_sides(book, side, islice(alone, LISTED_MAX), role):
        others |= dict.fromkeys(list_side_prices(one))

    def is_equal(ours: str, theirs: str) -> bool:
        return is_within(tolerance, *((theirs, ours) if role is Role.BROKER else (ours, theirs)))

    return own | {theirs: None for ours, theirs in product(own, others) if is_equal(ours, theirs)}


def _read_sides(book: Book, side: TradeSide, names: Iterable[str], role: Role) -> list[TradeSide]:
    """Read a party's sides in a side's deal: some listed ones, and the changed ones, which are not yet."""
    sides = map(book.find, dict.fromkeys((*names, *book.touched)))
    found = (one for one in sides if one and one.role is role and is_same_deal(one.terms, side.terms))
    return sorted(found, key=get_age)


def get_age(side: TradeSide) -> tuple[int, str]:
    """Return the key that sorts sides from the oldest."""
    return side.stored.opened, side.id


def list_singles(side: TradeSide, destination: Container[str] = ()) -> list[Single]:
    """List the confirmations that may leave a side: no block's name, report or agreement ties them to it.

    destination: the links of the trade that takes them, whose block they may name.
    """
    if (
        all(one.block for one in side.headers)
        or side.was_agreed
        or any(one.is_report for one in side.statements)
    ):
        return []
    return [
        Single(side, one)
        for one in side.statements
        if one.is_single and one.lines and not _names_block(one, destination)
    ]


def _names_block(statement: Statement, known: Container[str]) -> bool:
    own = encode_link(OWN_BLOCK[Role.BROKER], statement.source.reference)
    others = (link for link in statement.header.links if link != own and link not in known)
    return any(link.partition("/")[0] in OWN_BLOCK.values() for link in others)


def may_leave(book: Book, side: TradeSide, to: TradeSide) -> bool:
    """Return whether a side may leave its counterpart for the side `to`, which has its lines.

    A report of F1 700, which only its total has paired with an allocation of F2 700, may leave for one of F1
    700. It stays if the pair names the same block, or if the investor has affirmed it.
    """
    if (other := book.find(side.counterpart)) is None or other is to:
        return True
    broker, investor = (side, other) if side.role is Role.BROKER else (other, side)
    if is_inseparable(book, side):
        return False
    if len(list_singles(broker)) == len(broker.headers):
        return True
    # An affirmation ties a pair, unless only the first funds of a running total have chosen the allocation.
    is_provisional = broker.is_running_total and broker.accounts != investor.accounts
    if any(one.agreed for one in broker.responses) and not is_provisional:
        return False
    rank = rank_pair(side, other)
    return rank is not Rank.BLOCK and rank <= max(rank_pair(side, to), Rank.ECONOMICS)


def switch_pair(book: Book, broker: TradeSide, investor: TradeSide) -> None:
    """Pair two sides, whatever their counterparts were."""
    if broker.counterpart != investor.id:
        book.unpair(broker)
        book.unpair(investor)
        book.pair(broker, investor)
