"""Pairs by lines (`LINES`): an allocation takes the open confirmations that equal its funds.

A line is a fund with its quantity and price. `grouping` and `pairing` place each message by its references as
it arrives, which is all that a break has to go by. This step then regroups the open sides wherever equal
lines show what belongs together, so that neither the packaging nor the order of arrival matters. Among equal
candidates the oldest is taken, since either choice moves the same money. With `EQUAL_BOOKS`, an allocation
that names a changing trade's order comes last, since no other order's allocation could complete that trade.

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
from canonical.contracts.matching.engine.admission import COUNTERPARTY
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.draft import names_changing_order
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.line_index import (
    ListingReason,
    has_extras,
    is_reported_alone,
    read_listed,
)
from canonical.contracts.matching.engine.line_sets import (
    Allocation,
    Fit,
    get_age,
    list_near,
    may_leave,
    switch_pair,
)
from canonical.contracts.matching.engine.line_singles import pair_at_other_price, take_singles
from canonical.contracts.matching.engine.links import contradict, filter_orders
from canonical.contracts.matching.engine.order_pieces import join_pieces
from canonical.contracts.matching.engine.orders import books_report
from canonical.contracts.matching.engine.pairing import (
    Rank,
    collect_quantities,
    iter_open_counterparts,
    pair_sides,
    rank_pair,
    renames_trade,
)
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import (
    allocates_singly,
    get_price,
    has_same_price,
    merge_sides,
    sends_singly,
)
from canonical.contracts.matching.engine.storage import (
    LISTED_MAX,
    Standing,
    Values,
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
    for side in book.list_touched() if book.has(Feature.SAME_TRADE) else ():
        if _is_open(book, side) and not side.candidates:
            pair_at_other_price(book, side)


def _is_open(book: Book, side: TradeSide) -> bool:
    return book.find(side.id) is not None and not side.is_locked


def _regroup(book: Book, side: TradeSide) -> bool:
    """Try each step on a side and the counterparty's sides at its prices. Return whether any has applied."""
    own, near = book.find(side.counterpart), list_near(book, side, COUNTERPARTY[side.role])
    is_single_fund = side.role is Role.INVESTOR and allocates_singly(side.headers)
    if is_single_fund:
        _add_linked_singles(book, side, near)
    if _is_ordinary(side, own, near):
        return False

    if side.role is Role.BROKER:
        has_changed = _take_allocations(book, side, side)
        # Its present counterpart has the first choice of its confirmations.
        if book.has(Feature.EQUAL_BOOKS) and len(near) > 1:
            near = sorted(
                near, key=lambda one: (names_changing_order(book, one), _measure_gap(book, side, one))
            )
        investors = list(dict.fromkeys([own, *near] if own else near))
    else:
        # A single fund may be the last one that a broker's side has waited for.
        has_changed = is_single_fund and any(_take_allocations(book, broker, side) for broker in near)
        investors = [side]
    for investor in investors:
        # An earlier step may have merged either side into another.
        if _is_open(book, side) and _is_open(book, investor):
            has_changed |= _complete(book, Allocation(book, investor), side)
        if _is_settled(book, side):
            break
    return _join_orders(book, [side] if side.role is Role.BROKER else near) or has_changed


def _join_orders(book: Book, brokers: Sequence[TradeSide]) -> bool:
    """Try to join the leftover pieces of some sides' orders, each order once."""
    if not book.has(Feature.SAME_TRADE):
        return False
    by_order = {tuple(filter_orders(one.links)): one for one in brokers if book.find(one.id) and one.lines}
    return any(join_pieces(book, one) for one in by_order.values())


def _measure_gap(book: Book, broker: TradeSide, investor: TradeSide) -> Decimal:
    """Return how far apart two sides' prices are, so that the nearest within a tolerance comes first."""
    ours = broker.block or broker.find_fund_price()
    if not (book.has(Feature.SAME_TRADE) and ours and investor.block):
        return Decimal(0)
    return abs(Decimal(ours["price"]) - Decimal(investor.block["price"]))


def _add_linked_singles(book: Book, investor: TradeSide, near: list[TradeSide]) -> None:
    """Add to `near` the open single confirmations that share a link with an allocation, at any price."""
    cards = (card for card in book.list_neighbours(investor) if card.standing != Standing.AGREED)
    for broker in iter_open_counterparts(book, investor, cards):
        if not broker.block and broker not in near:
            near.append(broker)


def _is_ordinary(side: TradeSide, own: TradeSide | None, near: Sequence[TradeSide]) -> bool:
    """Return whether a trade has nothing to regroup: no other side near, no tie and no extra confirmation."""
    if any(other is not own for other in near):
        return False
    broker, investor = (side, own) if side.role is Role.BROKER else (own, side)
    if broker is None:
        return True
    return not broker.candidates and not has_extras(broker, investor)


def _is_settled(book: Book, broker: TradeSide) -> bool:
    """Return whether regrouping can skip a side: it is gone, is the investor's, or equals its counterpart."""
    other = book.find(broker.counterpart)
    if broker.role is not Role.BROKER or book.find(broker.id) is None:
        return True
    return other is not None and Allocation(book, other).rate(broker) is Fit.AMOUNTS


def _complete(book: Book, allocation: Allocation, changed: TradeSide) -> bool:
    """Find an allocation's confirmations: as one side, else among equal notices, else fund by fund."""
    investor = allocation.side
    if allocation.rate(book.find(investor.counterpart)) is Fit.AMOUNTS:
        return False
    if changed.role is Role.BROKER and changed.lines and not allocation.needs_any(changed.lines):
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
    best_fit = present_fit = allocation.rate(own)
    for broker in near:
        if best_fit is Fit.AMOUNTS:
            break
        if broker is own or (fit := allocation.rate(broker)) <= best_fit:
            continue
        if renames_trade(investor, broker) or _gives_only_confirmations(book, broker, investor, own):
            continue
        if _may_switch(book, broker, investor, own, fit, present_fit):
            best, best_fit = broker, fit
    if best is None:
        return False
    switch_pair(book, best, investor)
    return True


def _gives_only_confirmations(
    book: Book, broker: TradeSide, investor: TradeSide, own: TradeSide | None
) -> bool:
    """Return whether an allocation may take only a side's confirmations. own: the allocation's counterpart.

    A side has an execution report of 700, and the confirmation F1 300. An allocation of F1 300 takes the
    confirmation, and leaves the report, which is also for the other 400.
    """
    if own is not None:
        # The confirmations join the notice, which must be matched too.
        may_join_notice = own.block and not broker.block and not contradict(own.names, broker.names)
        if may_join_notice or books_report(book, broker, own):
            return True
    # The report is of several blocks, so the confirmations leave it.
    return is_reported_alone(broker) and broker.get_figure("quantity") != investor.get_figure("quantity")


def _may_switch(
    book: Book, broker: TradeSide, investor: TradeSide, own: TradeSide | None, fit: Fit, present_fit: Fit
) -> bool:
    """Return whether two sides may leave their counterparts. present_fit: the investor's with `own`."""
    rival = book.find(broker.counterpart)
    rival_fit = Allocation(book, rival).rate(broker) if rival else Fit.NONE
    # Equal lines with other amounts are a break, which a correction sent as new must not end: it would
    # pass by the firm's approval rules. So two such pairs only change partners with each other.
    is_break = Fit.LINES in (present_fit, rival_fit)
    if is_break and (own is None or rival is None):
        return False
    # Another allocation keeps a side that fits it as well, or that is tied to it.
    if rival is not None and (rival_fit >= fit or not may_leave(book, broker, investor)):
        return False
    return may_leave(book, investor, broker)


def _take_oldest_notice(book: Book, allocation: Allocation, near: Sequence[TradeSide]) -> bool:
    """End a tie between notices of an allocation's block, if the choice cannot change what is agreed.

    It could if the notices' terms differ, or if different allocations compete for too few notices.
    """
    investor = allocation.side
    is_tied = investor.counterpart is None and investor.candidates
    if not is_tied or (block := investor.block) is None:
        return False
    candidates = filter(None, map(book.find, investor.candidates))
    rank = max((rank_pair(investor, candidate) for candidate in candidates), default=Rank.NONE)
    notices = [broker for broker in near if _is_free_notice(book, broker, allocation, block, rank)]
    if not notices:
        return False
    if any((notice.terms, notice.block) != (notices[0].terms, notices[0].block) for notice in notices):
        return False

    # The notice with most of the allocation's confirmations goes first, and among equals the oldest.
    chosen = max(notices, key=lambda notice: len(notice.lines))
    rivals = _list_rivals(book, chosen, investor)
    # An allocation will be left over, so the choice would decide which funds get the trade.
    if len(rivals) > len(notices) and any(
        Allocation(book, rival).needed != allocation.needed for rival in rivals
    ):
        return False
    # Another allocation has a better reference to the notice.
    if any(rank_pair(chosen, rival) > rank for rival in rivals):
        return False
    if renames_trade(investor, chosen):
        return False
    book.pair(chosen, investor)
    return True


def _is_free_notice(book: Book, broker: TradeSide, allocation: Allocation, block: Values, rank: Rank) -> bool:
    """Return whether an unpaired side has an allocation's block, at least a rank, and no other lines."""
    if broker.counterpart is not None or broker.block is None:
        return False
    return (
        broker.block["quantity"] == block["quantity"]
        and (
            book.fits_average(broker.terms, broker.block, block)
            or has_same_price(book, broker, allocation.side)
        )
        and rank_pair(allocation.side, broker) >= rank
        and allocation.has(broker.lines)
    )


def _list_rivals(book: Book, notice: TradeSide, investor: TradeSide) -> list[TradeSide]:
    """List the unpaired allocations that fit a notice at least as well as `investor`, which counts too."""
    return [
        rival
        for rival in list_near(book, notice, Role.INVESTOR)
        if rival.counterpart is None
        and rival.get_figure("quantity") == investor.get_figure("quantity")
        and rank_pair(notice, rival) >= rank_pair(notice, investor)
    ]


def _take_fund_blocks(book: Book, allocation: Allocation, near: Sequence[TradeSide]) -> bool:
    """Merge the broker's blocks of one fund each, once they have all lines of an allocation."""
    investor = allocation.side
    own = book.find(investor.counterpart)
    if len(allocation.needed) <= 1 or allocation.rate(own):
        return False
    left, pieces = set(allocation.needed), list[TradeSide]()
    for side in sorted(near, key=lambda one: one is not own):
        if side.block is None or not has_same_price(book, side, investor) or not sends_singly(book, side):
            continue
        other = book.find(side.counterpart)
        is_free = other in (None, investor) or (
            other is not None and not Allocation(book, other).rate(side) and may_leave(book, side, investor)
        )
        if is_free and (keys := allocation.read_keys(side.lines)) <= left:
            left -= keys
            pieces.append(side)
    if left or len(pieces) <= 1 or not (own in pieces or may_leave(book, investor, pieces[0])):
        return False
    return _merge(book, investor, pieces)


def _take_allocations(book: Book, broker: TradeSide, changed: TradeSide) -> bool:
    """Merge an investor's messages about single funds, once they have all lines of a broker's side."""
    confirmed, own = set(collect_quantities(broker)), book.find(broker.counterpart)
    if len(confirmed) <= 1:
        return False
    # The changed allocation brings none of these funds.
    if changed is not broker and confirmed.isdisjoint(collect_quantities(changed)):
        return False
    # The present counterpart has them all.
    if own is not None and Allocation(book, own).rate(broker):
        return False
    # Further confirmations are to follow.
    if broker.block is not None and sum_funds(broker) != Decimal(broker.block["quantity"]):
        return False

    pieces = _choose_allocations(book, broker, confirmed)
    if len(pieces) <= 1:
        return False
    # The broker's side is tied to an allocation that would be left out.
    if own not in pieces and not may_leave(book, broker, pieces[0]):
        return False
    return _merge(book, broker, pieces)


def _choose_allocations(book: Book, broker: TradeSide, confirmed: set[tuple[str, str]]) -> list[TradeSide]:
    """Choose the first free allocation of each confirmed fund and quantity; none unless all have one."""
    left, pieces = set(confirmed), list[TradeSide]()
    for allocation in _list_fund_allocations(book, broker):
        piece, holder = allocation.side, book.find(allocation.side.counterpart)
        # Another side keeps an allocation that it confirms, or that is tied to it.
        if holder not in (None, broker) and (allocation.rate(holder) or not may_leave(book, piece, broker)):
            continue
        # A stated block has one price.
        if broker.block is not None and pieces and get_price(piece) != get_price(pieces[0]):
            continue
        funds = {(account, quantity) for account, quantity, _ in allocation.parts}
        if funds <= left:
            left -= funds
            pieces.append(piece)
    return [] if left else pieces


def _list_fund_allocations(book: Book, broker: TradeSide) -> list[Allocation]:
    """List the allocations of single funds with lines of a broker's side, its counterpart first.

    Those that share a link with single confirmations follow even at another price, which is then compared.
    """
    lines, near = broker.lines, list_near(book, broker, Role.INVESTOR)
    linked = iter_open_counterparts(
        book, broker, book.list_neighbours(broker) if broker.block is None else ()
    )
    same = sorted((one for one in linked if is_same_deal(one.terms, broker.terms)), key=get_age)
    sides = sorted(dict.fromkeys((*near, *same)), key=lambda one: one.id != broker.counterpart)
    found = [Allocation(book, one) for one in sides if not one.is_locked and allocates_singly(one.headers)]
    equal = [one for one in found if one.parts and one.parts.keys() <= one.read_keys(lines)]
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
