"""Pairs the two parties' sides: by reference, else by economics. A tie is reported, never guessed.

A better rank separates an open pair of a worse one, so the order of arrival does not matter.
A trade that was once agreed keeps its id and its pair until it is cancelled.

Two sides that name different orders or blocks are never paired. Otherwise the best evidence decides:

1. a common block, execution or trade reference;
2. a common order, with the same deal and quantity;
3. a common order;
4. the same deal and quantity;
5. a common order number of unknown owner, with different deals.

Deal, quantity, price and the funds' quantities break a tie, in this order. Below the first rank, a side with
the same evidence and the same price also separates an open pair, unless a party has accepted or affirmed the
other's side. An agreed pair stays even if an amendment reopens it, so a trade that was agreed by affirmation
alone is never paired with an older allocation.

`EQUAL_BOOKS`: affirmed confirmations pair only with an allocation that they cite, or with which they share a
fund and its quantity. A common order or total shows a break, but an affirmation would settle that break by
overruling what may be another block's allocation. Open ones still move to an allocation with their price.

Equal ISINs are the same security, with or without master data. A Japanese code counts only for a statement
without an ISIN.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from enum import IntEnum
from itertools import product
from typing import Final

from canonical.amounts import plain
from canonical.contracts.matching.engine.admission import COUNTERPARTY
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.fields import is_within
from canonical.contracts.matching.engine.links import (
    ORDER_LINKS,
    contradict,
    list_shared_kinds,
    without_unowned,
)
from canonical.contracts.matching.engine.parts import derive_parts, sum_funds, sum_quantities
from canonical.contracts.matching.engine.same_trade import is_same_deal, is_same_price
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import Card, LinksByKind, Standing
from canonical.message import Kind, Role

CANDIDATES_MAX: Final = 5
_AGREED, _PAIRED, _UNCLEAR = Standing.AGREED.value, Standing.PAIRED.value, Standing.UNCLEAR.value


class Rank(IntEnum):
    """The evidence that two sides are one trade. Economics: side, security, trade date and quantity."""

    NONE = 0
    UNOWNED_ORDER = 1  # for different deals: two firms' own numbers can be equal by chance
    ECONOMICS = 2
    ORDER = 3
    ORDER_AND_ECONOMICS = 4
    BLOCK = 5


def pair_sides(book: Book) -> None:
    """Pair the changed sides, and those that the change affects, as well as they now can be."""
    changed = tuple(book.touched)
    queue = deque(dict.fromkeys((*changed, *_list_pairable(book.list_affected()))))
    while queue:
        side = book.find(queue.popleft())
        if side is not None and not side.is_locked and (side.counterpart is None or side.id in changed):
            queue.extend(_pair_side(book, side))


def _list_pairable(cards: Iterable[Card]) -> list[str]:
    """List the open sides that are in a tie, or whose links may fit one of the counterparty's."""
    still_open = [card for card in cards if card.standing != _AGREED]
    offers: dict[str, LinksByKind | None] = {
        role: _merge_names([without_unowned(card.names) for card in still_open if card.role != role])
        for role in COUNTERPARTY
    }
    return [
        card.half
        for card in still_open
        if card.standing == _UNCLEAR
        or ((names := offers[card.role]) is not None and not contradict(names, card.names))
    ]


def _merge_names(sides: list[LinksByKind]) -> LinksByKind | None:
    """Merge several sides' links, for one test against all of them. Only the kinds that each has count.

    Sides with the orders O1 and O2 give both. A side with O3 contradicts that, and so each of the two.
    """
    if len(sides) <= 1:
        return sides[0] if sides else None
    shared = sorted(set(sides[0]).intersection(*sides[1:]))
    return {kind: frozenset[str]().union(*[names[kind] for names in sides]) for kind in shared}


def _pair_side(book: Book, side: TradeSide) -> list[str]:
    """Give a side a better counterpart if there is exactly one. Return the sides to look at again."""
    again = []
    if side.counterpart is not None and _rank_current(book, side) is Rank.NONE:
        again.append(side.counterpart)
        book.unpair(side)
    best = _list_best(book, side)
    if len(best) == 1 and _list_best(book, best[0]) == [side]:
        return again + _switch(book, side, best[0])
    candidates = tuple([one.id for one in best[:CANDIDATES_MAX]])
    if side.counterpart is None and candidates != side.candidates:
        side.candidates = candidates
        book.touch(side)
    return again


def _switch(book: Book, side: TradeSide, other: TradeSide) -> list[str]:
    """Pair two sides. Return their former counterparts, and the neighbours that this may help."""
    left = [one.counterpart for one in (side, other) if one.counterpart is not None]
    book.unpair(side)
    book.unpair(other)
    near = (*book.list_neighbours(side), *book.list_neighbours(other))
    if left:
        helped = _list_pairable(card for card in near if card.standing != _PAIRED)
    else:
        helped = [card.half for card in near if card.standing == _UNCLEAR]
    book.pair(side, other)
    return left + [name for name in helped if name not in (side.id, other.id)]


def _list_best(book: Book, side: TradeSide) -> list[TradeSide]:
    """List the counterparts of the highest rank that improves on both sides' present pairs."""
    floor, ranked = _score_current(book, side), dict[Rank, list[TradeSide]]()
    for other in iter_open_counterparts(book, side, book.list_neighbours(side)):
        rank = rank_pair(side, other)
        is_better = _score(book, rank, side, other) > max(floor, _score_current(book, other))
        if is_better and not renames_trade(side, other) and not is_affirmed_apart(book, side, other):
            ranked.setdefault(rank, []).append(other)
    return break_tie(
        ranked[max(ranked)] if ranked else [],
        lambda one: is_same_deal(side.terms, one.terms),
        lambda one: one.get_figure("quantity") == side.get_figure("quantity"),
        lambda one: one.get_figure("price") == side.get_figure("price"),
        lambda one: _has_same_price(book, side, one),
        lambda one: bool(side.lines) and collect_quantities(one) == collect_quantities(side),
    )


def _score(book: Book, rank: Rank, side: TradeSide, other: TradeSide | None) -> tuple[Rank, bool]:
    """Refine a rank by the price, so that slices which have arrived out of turn find their own partners."""
    return rank, other is not None and Rank.NONE < rank < Rank.BLOCK and _has_same_price(book, side, other)


def _score_current(book: Book, side: TradeSide) -> tuple[Rank, bool]:
    """Score a side's present pair. A price separates none in which a party has accepted the other's side."""
    rank, has_price = _score(book, _rank_current(book, side), side, book.find(side.counterpart))
    if has_price or rank is Rank.NONE or not book.has(Feature.SLICES_BY_PRICE):
        return rank, has_price
    accepting = {each.source.kind for one in book.list_pair(side) for each in one.responses if each.agreed}
    # Affirmed confirmations may go to an allocation with their price. Their allocation may not leave them,
    # since the affirmation alone would then agree them beside their correction.
    if side.role is Role.BROKER and book.has(Feature.EQUAL_BOOKS):
        accepting.discard(Kind.AFFIRMATION)
    return rank, bool(accepting)


def _has_same_price(book: Book, side: TradeSide, other: TradeSide) -> bool:
    """Return whether two sides have one deal and price. An execution report's may be rounded."""
    broker, investor = (side, other) if side.role is Role.BROKER else (other, side)
    if not (book.has(Feature.SLICES_BY_PRICE) and investor.block and is_same_deal(side.terms, other.terms)):
        return False
    stated = broker.block or broker.find_fund_price()
    if stated and book.has(Feature.SAME_TRADE) and is_same_price(book, broker.terms, stated, investor.block):
        return True
    if stated is None or not (stated["price"] == investor.block["price"] or list_reports(broker.headers)):
        return False
    return book.fits_average(broker.terms, stated, investor.block)


def renames_trade(*pair: TradeSide) -> bool:
    """Return whether a new pair would give a once agreed trade another id, and so book it twice."""
    return max(pair, key=lambda one: (one.stored.opened, one.id)).was_agreed


def is_inseparable(book: Book, side: TradeSide) -> bool:
    """Return whether a side was once agreed with its present counterpart."""
    return side.counterpart is not None and all(one.was_agreed for one in book.list_pair(side))


def is_affirmed_apart(book: Book, side: TradeSide, other: TradeSide) -> bool:
    """Return whether the investor has affirmed confirmations that are no evidence of its own side's trade."""
    broker, investor = (side, other) if side.role is Role.BROKER else (other, side)
    if not book.has(Feature.EQUAL_BOOKS) or broker.was_agreed:
        return False
    is_affirmed = any(one.agreed and one.source.kind is Kind.AFFIRMATION for one in broker.responses)
    if not is_affirmed or rank_pair(broker, investor) is Rank.BLOCK:
        return False
    return bool(investor.lines) and not _shares_quantity(book, broker, investor)


def _shares_quantity(book: Book, broker: TradeSide, investor: TradeSide) -> bool:
    """Return whether both sides have one quantity of a fund, or of a part of it, within the tolerance."""
    tolerance = book.get_rules(broker.terms).compare.fund.quantity
    ours, theirs = _list_quantities(broker), _list_quantities(investor)
    pairs = (pair for account in ours for pair in product(ours[account], theirs.get(account, ())))
    return any(is_within(tolerance, *pair) for pair in pairs)


def _list_quantities(side: TradeSide) -> dict[str, list[str]]:
    return {
        account: [*(one.figures.quantity for one in parts), plain(sum_quantities({account: parts}))]
        for account, parts in derive_parts(side.statements).items()
    }


def iter_open_counterparts(book: Book, side: TradeSide, cards: Iterable[Card]) -> Iterator[TradeSide]:
    """Yield the counterparty's open sides among some cards whose links do not contradict a side's."""
    for card in cards:
        if card.role != side.role and card.standing != _AGREED and not contradict(side.names, card.names):
            yield book.get(card.half)


def _rank_current(book: Book, side: TradeSide) -> Rank:
    """Rank a side's present pair. Nothing outranks an agreement, whatever has been amended since."""
    if is_inseparable(book, side):
        return Rank.BLOCK
    other = book.find(side.counterpart)
    if other is None or contradict(side.names, other.names) or is_affirmed_apart(book, side, other):
        return Rank.NONE
    rank = rank_pair(side, other)
    return max(rank, _rank_lines(side, other)) if rank < Rank.ORDER and book.has(Feature.LINES) else rank


def _rank_lines(side: TradeSide, other: TradeSide) -> Rank:
    """Rank a present pair by the lines of single confirmations, whose total need not be the block's."""
    if not is_same_deal(side.terms, other.terms):
        return Rank.NONE
    ours, theirs = collect_quantities(side).keys(), collect_quantities(other).keys()
    if side.block and other.block:
        # The broker's running total changes while it rebooks some funds. Apart from their allocation, the
        # other funds would be agreed by their affirmations alone, and the rebooked ones as a second trade.
        broker = side if side.role is Role.BROKER else other
        singles = {one.source.raw for one in broker.statements if one.is_single}
        is_summed = any(one.block and one.source.raw in singles for one in broker.headers)
        return Rank.ECONOMICS if is_summed and not ours.isdisjoint(theirs) else Rank.NONE
    if ours == theirs:
        return Rank.ORDER
    has_total = sum_funds(side) == sum_funds(other)
    return Rank.ECONOMICS if has_total or not ours.isdisjoint(theirs) else Rank.NONE


def rank_pair(side: TradeSide, other: TradeSide) -> Rank:
    """Rank two sides whose links do not contradict each other."""
    shared = list_shared_kinds(side.names, other.names)
    if any(kind not in ORDER_LINKS for kind in shared):
        return Rank.BLOCK
    quantity = side.get_figure("quantity")
    if quantity and quantity == other.get_figure("quantity") and is_same_deal(side.terms, other.terms):
        return Rank.ORDER_AND_ECONOMICS if shared else Rank.ECONOMICS
    if not shared:
        return Rank.NONE
    is_certain = list_shared_kinds(without_unowned(side.names), without_unowned(other.names))
    return Rank.ORDER if is_certain or is_same_deal(side.terms, other.terms) else Rank.UNOWNED_ORDER


def collect_quantities(side: TradeSide) -> dict[tuple[str, str], None]:
    """Return the account and quantity of each fund of a side, as an ordered set."""
    return {(line.account, line.figures.quantity): None for line in side.lines}


def break_tie(sides: list[TradeSide], *tests: Callable[[TradeSide], bool]) -> list[TradeSide]:
    """Narrow several sides down by one test after the other. A test that none passes decides nothing."""
    for test in tests:
        if len(sides) > 1:
            sides = [one for one in sides if test(one)] or sides
    return sides
