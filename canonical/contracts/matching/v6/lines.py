"""Pairs by lines (`LINES`): an allocation takes the open confirmations that equal its funds.

A line is a fund with its quantity and price. `grouping` and `pairing` place each message by its references as
it arrives, which is all that a break has to go by. This step then regroups the open sides wherever equal
lines show what belongs together, so that neither the packaging nor the order of arrival matters. Among equal
candidates the oldest is taken, since either choice moves the same money.

Unless the sides name different orders or blocks, an open allocation takes:

- A side with exactly its lines, if neither has a better reference or a better equal. Equal net amounts and
  settlement dates count before age. They separate a pair with equal lines only to swap it with another.
- Single confirmations (AK, MT515, setr.027) that name no block, wherever they were grouped. One that fits
  another allocation too moves only if that completes this allocation, and the other is incomplete.
- The broker's blocks of one fund each, once they have all its lines.
- The oldest of several notices that are equal in all terms, unless different allocations compete for too few
  of them.

Likewise a broker's side takes the investor's messages about single funds, once they have all its lines.

Equal lines hide no break. A confirmation stays with the notice that it has joined, unless that notice is
another allocation's or covers only one of its orders. What is left pairs by its total: single confirmations
with the only allocation of that quantity, and an asset manager's single funds with the only block that they
add up to. If a fund is stepped out, only the other lines need confirmations. A pair stays one while the
broker cancels and restates single confirmations, as long as one fund and its quantity are equal.
"""

from collections.abc import Sequence
from decimal import Decimal

from canonical.amounts import plain
from canonical.contracts.matching.v6.admission import COUNTERPARTY
from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.line_index import (
    ListingReason,
    has_extras,
    is_reported_alone,
    read_listed,
)
from canonical.contracts.matching.v6.line_sets import (
    Allocation,
    Fit,
    collect_keys,
    get_age,
    list_near,
    may_leave,
    switch_pair,
)
from canonical.contracts.matching.v6.line_singles import take_singles
from canonical.contracts.matching.v6.links import contradict
from canonical.contracts.matching.v6.orders import books_report
from canonical.contracts.matching.v6.pairing import (
    Rank,
    collect_quantities,
    is_same_deal,
    iter_open_counterparts,
    pair_sides,
    rank_pair,
    renames_trade,
)
from canonical.contracts.matching.v6.parts import sum_funds
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.single_funds import (
    allocates_singly,
    get_price,
    merge_sides,
    sends_singly,
)
from canonical.contracts.matching.v6.storage import (
    LISTED_MAX,
    Standing,
    economics_keys,
)
from canonical.message import Role


def pair_by_lines(book: Book) -> None:
    """Regroup and pair the open sides whose lines equal those of a changed side."""
    done, has_changed = set[str](), False
    while sides := [one for one in book.list_touched() if one.id not in done]:
        for side in sides:
            done.add(side.id)
            if _is_open(book, side):
                has_changed |= _regroup(book, side)
    if has_changed:
        pair_sides(book)  # the sides that are left over
    for side in book.list_touched():
        _pair_by_total(book, side)


def _is_open(book: Book, side: TradeSide) -> bool:
    return book.find(side.id) is not None and not side.is_locked


def _regroup(book: Book, side: TradeSide) -> bool:
    """Try each step on a side and the counterparty's sides at its prices. Return whether any has applied."""
    own, near = book.find(side.counterpart), list_near(book, side, COUNTERPARTY[side.role])
    if side.role is Role.INVESTOR and allocates_singly(side.headers):
        cards = (one for one in book.list_neighbours(side) if one.standing != Standing.AGREED)
        near += (
            one for one in iter_open_counterparts(book, side, cards) if not one.block and one not in near
        )
    broker, investor = (side, own) if side.role is Role.BROKER else (own, side)
    if all(one is own for one in near) and not (
        broker and (broker.candidates or has_extras(broker, investor))
    ):
        return False  # an ordinary trade
    if side.role is Role.BROKER:
        brokers, investors = [side], list(dict.fromkeys([own, *near] if own else near))
    else:
        brokers, investors = near if allocates_singly(side.headers) else [], [side]
    has_changed = any(_take_allocations(book, one, side) for one in brokers)
    for one in investors:
        if _is_open(book, side) and _is_open(book, one):
            has_changed |= _complete(book, Allocation(one), side)
        if _is_settled(book, side):
            break
    return has_changed


def _is_settled(book: Book, broker: TradeSide) -> bool:
    """Return whether a broker's side has nothing left to give."""
    other = book.find(broker.counterpart)
    if broker.role is not Role.BROKER or book.find(broker.id) is None:
        return True
    return other is not None and Allocation(other).rate(broker) is Fit.AMOUNTS


def _complete(book: Book, allocation: Allocation, changed: TradeSide) -> bool:
    """Find an allocation's confirmations: as one side, else among equal notices, else fund by fund."""
    investor = allocation.side
    if allocation.rate(book.find(investor.counterpart)) is Fit.AMOUNTS:
        return False
    if (
        changed.role is Role.BROKER
        and changed.lines
        and allocation.needed.isdisjoint(collect_keys(changed.lines))
    ):
        return False
    near = list_near(book, investor, Role.BROKER)
    if _take_side(book, allocation, near):
        return True
    has_notice = _take_oldest_notice(book, allocation, near)
    return take_singles(book, allocation, near) or has_notice or _take_fund_blocks(book, allocation, near)


def _take_side(book: Book, allocation: Allocation, near: Sequence[TradeSide]) -> bool:
    """Pair an allocation with the oldest side that equals it better than either's present counterpart."""
    investor, best = allocation.side, None
    own = book.find(investor.counterpart)
    floor = present = allocation.rate(own)
    for broker in near:
        if floor is Fit.AMOUNTS:
            break
        if broker is own or (fit := allocation.rate(broker)) <= floor or renames_trade(investor, broker):
            continue
        is_unnamed = own and own.block and not broker.block and not contradict(own.names, broker.names)
        if is_unnamed or (own and books_report(book, broker, own)):
            continue  # the confirmations join the notice, which must be matched too
        if is_reported_alone(broker) and broker.get_figure("quantity") != investor.get_figure("quantity"):
            continue  # the report is of several blocks, so the confirmations leave it
        other = book.find(broker.counterpart)
        # Equal lines with other amounts are a break, which a correction sent as new must not end: it would
        # pass by the firm's approval rules. So two such pairs only change partners with each other.
        is_break = Fit.LINES in (present, other and Allocation(other).rate(broker))
        if is_break and (own is None or other is None):
            continue
        is_free = other is None or (
            Allocation(other).rate(broker) < fit and may_leave(book, broker, investor)
        )
        if is_free and may_leave(book, investor, broker):
            best, floor = broker, fit
    if best is not None:
        switch_pair(book, best, investor)
    return best is not None


def _take_oldest_notice(book: Book, allocation: Allocation, near: Sequence[TradeSide]) -> bool:
    """End a tie between notices of an allocation's block, if the choice cannot change what is agreed.

    It could if the notices' terms differ, or if different allocations compete for too few notices.
    """
    investor = allocation.side
    if investor.counterpart is not None or not investor.candidates or (block := investor.block) is None:
        return False
    rank = max(
        (rank_pair(investor, one) for one in map(book.find, investor.candidates) if one), default=Rank.NONE
    )
    notices = [
        one
        for one in near
        if one.counterpart is None
        and one.block is not None
        and one.block["quantity"] == block["quantity"]
        and book.fits_average(one.terms, one.block, block)
        and rank_pair(investor, one) >= rank
        and allocation.has(collect_keys(one.lines))
    ]
    if not notices or any((one.terms, one.block) != (notices[0].terms, notices[0].block) for one in notices):
        return False
    oldest = max(notices, key=lambda one: len(one.lines))
    rivals = [
        one
        for one in list_near(book, oldest, Role.INVESTOR)
        if one.counterpart is None
        and one.get_figure("quantity") == block["quantity"]
        and rank_pair(oldest, one) >= rank_pair(oldest, investor)
    ]
    is_contested = len(rivals) > len(notices) and any(
        Allocation(one).needed != allocation.needed for one in rivals
    )
    if (
        is_contested
        or any(rank_pair(oldest, one) > rank for one in rivals)
        or renames_trade(investor, oldest)
    ):
        return False
    book.pair(oldest, investor)
    return True


def _take_fund_blocks(book: Book, allocation: Allocation, near: Sequence[TradeSide]) -> bool:
    """Merge the broker's blocks of one fund each, once they have all lines of an allocation."""
    investor = allocation.side
    own = book.find(investor.counterpart)
    if len(allocation.needed) <= 1 or allocation.rate(own):
        return False
    left, pieces = set(allocation.needed), list[TradeSide]()
    for side in sorted(near, key=lambda one: one is not own):
        if side.block is None or get_price(side) != get_price(investor) or not sends_singly(book, side):
            continue
        other = book.find(side.counterpart)
        is_free = other in (None, investor) or (
            other is not None and not Allocation(other).rate(side) and may_leave(book, side, investor)
        )
        if is_free and (keys := collect_keys(side.lines)) <= left:
            left -= keys
            pieces.append(side)
    if left or len(pieces) <= 1 or not (own in pieces or may_leave(book, investor, pieces[0])):
        return False
    return _merge(book, investor, pieces)


def _take_allocations(book: Book, broker: TradeSide, changed: TradeSide) -> bool:
    """Merge an investor's messages about single funds, once they have all lines of a broker's side."""
    left, own = set(collect_quantities(broker)), book.find(broker.counterpart)
    if len(left) <= 1 or (changed is not broker and left.isdisjoint(collect_quantities(changed))):
        return False
    if own is not None and Allocation(own).rate(broker):
        return False
    if broker.block is not None and sum_funds(broker) != Decimal(broker.block["quantity"]):
        return False  # further confirmations are to follow
    pieces = list[TradeSide]()
    for one in _list_fund_allocations(book, broker):
        funds, other = {key[:2] for key in one.parts}, book.find(one.side.counterpart)
        has_price = broker.block is None or not pieces or get_price(one.side) == get_price(pieces[0])
        is_free = other in (None, broker) or (not one.rate(other) and may_leave(book, one.side, broker))
        if funds <= left and has_price and is_free:
            left -= funds
            pieces.append(one.side)
    if left or len(pieces) <= 1 or not (own in pieces or may_leave(book, broker, pieces[0])):
        return False
    return _merge(book, broker, pieces)


def _list_fund_allocations(book: Book, broker: TradeSide) -> list[Allocation]:
    """List the allocations of single funds with lines of a broker's side, its counterpart first.

    Those that share a link with single confirmations follow even at another price, which is then compared.
    """
    wanted, near = collect_keys(broker.lines), list_near(book, broker, Role.INVESTOR)
    linked = iter_open_counterparts(
        book, broker, book.list_neighbours(broker) if broker.block is None else ()
    )
    same = sorted((one for one in linked if is_same_deal(one.terms, broker.terms)), key=get_age)
    sides = sorted(dict.fromkeys((*near, *same)), key=lambda one: one.id != broker.counterpart)
    found = [Allocation(one) for one in sides if not one.is_locked and allocates_singly(one.headers)]
    equal = [one for one in found if one.parts and one.parts.keys() <= wanted]
    return equal + [one for one in found if one.parts and one not in equal and one.side in same]


def _merge(book: Book, group: TradeSide, pieces: Sequence[TradeSide]) -> bool:
    merge_sides(book, group, *sorted(pieces, key=get_age))
    return any(book.find(one.id) is None for one in pieces)


def _pair_by_total(book: Book, side: TradeSide) -> None:
    """Pair leftover single confirmations with the only allocation of their total, so that a break shows."""
    found = _list_by_total(book, side)
    if len(found) == 1 and _list_by_total(book, found[0]) == [side] and not renames_trade(side, found[0]):
        book.pair(side, found[0])


def _list_by_total(book: Book, side: TradeSide) -> list[TradeSide]:
    if not _is_alone(side) or (side.role is Role.BROKER and side.block is not None):
        return []
    if side.block is not None:
        names = [
            one.id for one in read_listed(book.state, side, ListingReason.TOTAL, side.block["quantity"])
        ][:LISTED_MAX]
        names += (one.id for one in book.list_touched() if one.block is None)
    else:
        keys = economics_keys(book.relationship, side.terms, plain(sum_funds(side)))
        names = [one.half for one in book.look_up(keys) if one.standing == Standing.ALONE]
    sides = (one for one in map(book.find, dict.fromkeys(names)) if one and one.role is not side.role)
    return [
        one
        for one in sides
        if _is_alone(one)
        and not contradict(side.names, one.names)
        and is_same_deal(one.terms, side.terms)
        and sum_funds(one) == sum_funds(side)
    ]


def _is_alone(side: TradeSide) -> bool:
    return not (side.counterpart or side.candidates or side.is_locked)
