"""Lets an allocation find the affirmed trade with exactly its lines, whenever it has them (`EQUAL_BOOKS`).

An affirmation may agree a trade before its own allocation is there, or is right. Neither case needs a
revision, and the trade keeps its id and its instructions.

- The trade has no allocation. An open one joins it once a correction or a further fund makes the two equal.
- The affirmation has overruled the price of an uncited allocation with the same funds. An allocation with the
  affirmed price takes its place. The first one is open again, with its own figures.
"""

from canonical.contracts.matching.engine.affirmed import find_affirmed_lines
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.comparison import compare_trade
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.line_sets import Allocation, get_age
from canonical.contracts.matching.engine.lines import pair_by_lines
from canonical.contracts.matching.engine.links import contradict
from canonical.contracts.matching.engine.pairing import Rank, pair_sides, rank_pair
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import absorb_side, total_investor_block
from canonical.contracts.matching.engine.statement import Reason, Statement
from canonical.contracts.matching.engine.storage import Standing
from canonical.contracts.matching.engine.trade import Trade
from canonical.contracts.matching.engine.twins import swap_sides
from canonical.message import Role
from canonical.result import TradeStatus


def rejoin_allocations(book: Book, context: Context) -> None:
    """Give each changed allocation without confirmations of its own to an affirmed trade that equals it."""
    if not book.has(Feature.EQUAL_BOOKS):
        return
    for own in book.list_touched():
        if book.find(own.id) is None or not _is_unconfirmed(book, own):
            continue
        # A new allocation that finds a trade without one is answered by `Reporter.report_late_figures`.
        if (affirmed := find_affirmed_lines(book, own)) is not None:
            if own.stored.statements and _matches(book, context, affirmed, own):
                _join(book, affirmed, own)
        elif (overruled := _find_overruled(book, context, own)) is not None:
            _take_place(book, overruled, own)


def _is_unconfirmed(book: Book, side: TradeSide) -> bool:
    """Return whether a side is an open allocation, which at most resembles its present counterpart."""
    if side.role is not Role.INVESTOR or side.is_locked or side.was_agreed:
        return False
    broker = book.find(side.counterpart)
    return bool(side.lines) if broker is None else only_resembles(book, broker, side)


def only_resembles(book: Book, broker: TradeSide, investor: TradeSide) -> bool:
    """Return whether confirmations neither cite an allocation, nor have one of its lines."""
    if rank_pair(broker, investor) is Rank.BLOCK or broker.was_agreed or not broker.lines:
        return False
    allocation = Allocation(book, investor)
    return allocation.parts.keys().isdisjoint(allocation.read_keys(broker.lines))


def _matches(book: Book, context: Context, broker: TradeSide, investor: TradeSide) -> bool:
    if broker.phase is not Phase.AGREED or not Allocation(book, investor).rate(broker):
        return False
    return compare_trade(Trade(book, context, broker, investor)).status is TradeStatus.MATCH_AGREED


def _join(book: Book, affirmed: TradeSide, own: TradeSide) -> None:
    book.unpair(own)
    # A trade has the id of its earlier side, and an agreed one must keep it.
    if get_age(own) < get_age(affirmed):
        own, old = book.open_extra_side(own.role, own.terms), own
        own.content.summed_quantity = old.content.summed_quantity
        absorb_side(book, own, old)
    own.phase = affirmed.phase
    book.pair(affirmed, own)


def _find_overruled(book: Book, context: Context, own: TradeSide) -> TradeSide | None:
    """Find the overruled allocation of the oldest agreed trade that has exactly an open one's lines."""
    cards = (one for one in book.list_neighbours(own) if not contradict(own.names, one.names))
    agreed = (one.half for one in cards if (one.role, one.standing) == (Role.BROKER, Standing.AGREED))
    for broker in sorted(map(book.get, agreed), key=get_age):
        other = book.find(broker.counterpart)
        # An agreed amendment shows that both firms mean this pair.
        if other is None or other.was_agreed or rank_pair(broker, other) is Rank.BLOCK:
            continue
        if _has_affirmed_price(other) and _matches(book, context, broker, own):
            return other
    return None


def _has_affirmed_price(side: TradeSide) -> bool:
    """Return whether an affirmation has given each statement of a side another price than was sent."""
    blocks = ((one.stated.block, one.header.block) for one in side.statements)
    return all(sent and now and sent["price"] != now["price"] for sent, now in blocks)


def _take_place(book: Book, overruled: TradeSide, own: TradeSide) -> None:
    """Exchange the messages of two sides. The open one then has the overruled figures as they were sent."""
    book.unpair(own)
    swap_sides(book, overruled, own)
    book.restate(own, map(_drop_affirmed, own.statements))
    total_investor_block(book, own)
    own.is_orphaned = True
    pair_sides(book)
    pair_by_lines(book)


def _drop_affirmed(statement: Statement) -> Statement:
    kept = (one for one in statement.adjustments if one.reason is not Reason.AFFIRMED)
    return statement.with_adjustments(tuple(kept))
