"""Moves single confirmations (FIX AK, MT515) to the allocation that has their lines: a step of `lines`."""

from collections.abc import Iterable, Iterator, Sequence

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.lapses import lapse_affirmed_lines
from canonical.contracts.matching.engine.line_index import collect_prices, get_line_price, is_reported_alone
from canonical.contracts.matching.engine.line_sets import (
    Allocation,
    LineKey,
    Single,
    get_age,
    list_by_funds,
    list_loose_singles,
    list_singles,
    switch_pair,
)
from canonical.contracts.matching.engine.links import (
    contradict,
    filter_orders,
    list_shared_kinds,
    name_orders,
)
from canonical.contracts.matching.engine.pairing import rank_pair
from canonical.contracts.matching.engine.same_trade import (
    collect_funds,
    is_paired_by_chance,
    is_same_deal,
    is_same_price,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import (
    absorb_side,
    allocates_singly,
)
from canonical.contracts.matching.engine.statement import OWN_BLOCK, Statement
from canonical.contracts.matching.engine.storage import (
    Card,
    LinksByKind,
    Standing,
    group_links,
)
from canonical.message import Role


def take_singles(book: Book, allocation: Allocation, near: Sequence[TradeSide]) -> bool:
    """Gather the single confirmations that equal an allocation's lines, in its counterpart.

    One that another allocation has too is taken only if that completes this one, and the other is incomplete.
    """
    investor = allocation.side
    own = allocation.find_counterpart()
    # A report states the funds of its block itself.
    if own is not None and any(statement.lines and not statement.is_single for statement in own.statements):
        return False
    taken, extras = _plan_moves(book, allocation, own, near)
    if own is not None and taken and _is_other_order(book, own, taken):
        own, extras = None, []
    if not (taken or extras):
        return False
    # A trade that was agreed must keep its id, which a new counterpart could change.
    if own is None and investor.was_agreed:
        return False

    if own is not None and extras and len(singles := list_singles(own)) == len(own.headers):
        # An order's other slices may all be grouped here. Fewer messages move if the extras keep the side.
        unwanted = [single.statement for single in extras]
        wanted = [single for single in singles if single.statement not in unwanted]
        book.unpair(own)
        broker = _gather(book, None, wanted + taken)
    else:
        if extras:
            _gather(book, None, extras)
        broker = _gather(book, own, taken)
    switch_pair(book, broker, investor)
    return True


def _is_other_order(book: Book, own: TradeSide, taken: Sequence[Single]) -> bool:
    """Return whether only figures pair an allocation with a block of another order than its confirmations."""
    if not book.has(Feature.SAME_TRADE) or own.block is None or own.was_agreed:
        return False
    if list_shared_kinds(own.names, book.get(own.counterpart or "").names):
        return False
    orders = group_links(link for one in taken for link in filter_orders(one.statement.header.links))
    return contradict(orders, own.names)


def _plan_moves(
    book: Book, allocation: Allocation, own: TradeSide | None, near: Sequence[TradeSide]
) -> tuple[list[Single], list[Single]]:
    """Choose the confirmations that join an allocation's counterpart `own`, and those that leave it."""
    confirmed = allocation.read_keys(own.lines if own else ())
    missing = allocation.needed - confirmed
    offers = list(_iter_offers(book, allocation, (side for side in near if side is not own), missing))
    taken = _choose(allocation, missing, (single for single, _ in offers))
    extras = _list_extras(book, allocation, own) if own else []
    if _would_complete(allocation, own, taken, extras):
        return taken, extras

    # An allocation that stays incomplete gives nothing up, and takes nothing that another has too.
    uncontested = (single for single, is_contested in offers if not is_contested)
    # A fund that is confirmed with another quantity stays a break, and is not confirmed twice.
    funds = {(account, price) for account, _, price in confirmed}
    lacking = {
        (account, quantity, price) for account, quantity, price in missing if (account, price) not in funds
    }
    return _choose(allocation, lacking, uncontested), []


def _would_complete(
    allocation: Allocation, own: TradeSide | None, taken: Sequence[Single], extras: Sequence[Single]
) -> bool:
    """Return whether some moves leave an allocation's counterpart with all needed lines, and no stray one."""
    leaving = [single.statement for single in extras]
    staying = [statement for statement in own.statements if statement not in leaving] if own else []
    kept = [line for statement in staying for line in statement.lines.values()]
    joining = [line for single in taken for line in single.lines]
    return allocation.has(kept) and allocation.read_keys(kept + joining) >= allocation.needed


def _iter_offers(
    book: Book, allocation: Allocation, sides: Iterable[TradeSide], missing: set[LineKey]
) -> Iterator[tuple[Single, bool]]:
    """Yield the confirmations of missing lines, best first, and whether another allocation has them too."""
    investor, found = allocation.side, list[tuple[Single, bool]]()
    # A replacement stays on the side of the confirmation that it replaces, although it cites the allocation.
    cited = investor.links if book.has(Feature.EQUAL_BOOKS) else ()
    for side in sides if missing else ():
        singles = [
            one
            for one in list_singles(side, cited if side.counterpart is None else ())
            if allocation.read_keys(one.lines) <= missing
            and not contradict(group_links(one.statement.header.links), investor.names)
        ]
        if not singles:
            continue
        other = book.find(side.counterpart)
        holder = Allocation(book, other) if other else None
        for one in singles:
            # An equal price outweighs one within the tolerance.
            has = Allocation.has_exactly if allocation.has_exactly(one.lines) else Allocation.has
            is_contested = holder is not None and has(holder, one.lines)
            if side.block is not None:
                is_free = not is_contested and _is_beyond_block(book, one, other, investor)
            elif holder is not None and is_contested:
                is_incomplete = not holder.needed <= holder.read_keys(side.lines)
                is_free = is_incomplete and rank_pair(side, holder.side) <= rank_pair(side, investor)
            else:
                is_free = True
            if is_free:
                found.append((one, is_contested))
    yield from sorted(found, key=lambda one: (one[1], -allocation.rate_statement(one[0].statement)))


def _is_beyond_block(book: Book, single: Single, investor: TradeSide | None, taker: TradeSide) -> bool:
    """Return whether a confirmation is no part of the notice that it has joined, which `investor` allocates.

    Otherwise it stays, so that a difference from the notice is a break. taker: the allocation with its line.
    """
    side = single.side
    # An allocation of one fund may be only the first of those that add up to the report.
    is_block = book.has(Feature.SAME_TRADE) and not allocates_singly(taker.headers)
    if is_reported_alone(side) and (is_block or _has_other_price(book, single, side)):
        return True  # the order's total is still compared with the report
    if investor is None:  # the notice reports only one of its orders
        noticed = name_orders(link for one in side.headers if one.block for link in one.links)
        return 0 < len(noticed) < len(name_orders(single.statement.header.links))
    is_allocated = side.get_figure("quantity") == investor.get_figure("quantity")
    return is_allocated or _has_other_price(book, single, side)


def _has_other_price(book: Book, single: Single, side: TradeSide) -> bool:
    if (block := side.block) is None:
        return False
    stated = [line.figures.values for line in single.lines]
    if book.has(Feature.SAME_TRADE) and any(is_same_price(book, side.terms, one, block) for one in stated):
        return False
    return not any(book.fits_average(side.terms, block, one) for one in stated)


def _choose(allocation: Allocation, missing: set[LineKey], singles: Iterable[Single]) -> list[Single]:
    """Choose the first confirmation of each missing line."""
    left, chosen = set(missing), list[Single]()
    for one in singles:
        if (keys := allocation.read_keys(one.lines)) <= left:
            left -= keys
            chosen.append(one)
    return chosen


def _list_extras(book: Book, allocation: Allocation, own: TradeSide) -> list[Single]:
    """List the confirmations that leave an allocation's counterpart, once all its lines are confirmed.

    Those at its price stay if a notice covers them, or if the investor's further funds may follow.
    """
    investor = allocation.side
    extras = [
        one
        for one in list_singles(own)
        if allocation.parts.keys().isdisjoint(allocation.read_keys(one.lines))
    ]
    if own.block is None and not allocates_singly(investor.headers):
        return extras
    return [one for one in extras if _has_other_price(book, one, investor)]


def _gather(book: Book, whole: TradeSide | None, singles: Sequence[Single]) -> TradeSide:
    """Move confirmations to a side, or else to one that has only them. Return that side."""
    groups: dict[TradeSide, list[Statement]] = {}
    for one in singles:
        groups.setdefault(one.side, []).append(one.statement)
    for side, statements in groups.items():
        lapse_affirmed_lines(book, side, [line for one in statements for line in one.lines.values()])
        if len(statements) == len(side.statements):
            book.unpair(side)
            if whole is not None:
                absorb_side(book, whole, side)
            whole = whole or side
        elif whole is None:
            whole = book.split_off(side, *statements)
        else:
            book.move_statements(side, whole, statements)
    assert whole is not None, "there is a side or a confirmation"
    return whole


def pair_at_other_price(book: Book, side: TradeSide) -> None:
    """Complete an allocation with leftover confirmations of its funds at other prices, so that a break shows.

    side: an open one that has changed. The confirmations part again for an equal counterpart.
    """
    if side.role is Role.BROKER and side.block is not None:
        return
    own = book.find_by_role(side, Role.INVESTOR)
    candidates = (own,) if own else list_by_funds(book, side)
    found = [(one, chosen) for one in candidates if (chosen := _choose_leftovers(book, one, side))]
    # A tie is left as lone sides, and never guessed.
    if len(found) == 1:
        investor, chosen = found[0]
        switch_pair(book, _gather(book, book.find(investor.counterpart), chosen), investor)


def _choose_leftovers(book: Book, investor: TradeSide, changed: TradeSide) -> list[Single]:
    """Choose a loose confirmation for each fund that an allocation lacks; none unless all have one price."""
    own = book.find(investor.counterpart)
    if investor.candidates or investor.was_agreed or (own and (own.block or is_paired_by_chance(book, own))):
        return []
    if not (loose := list_loose_singles(book, investor, changed)) or len(investor.lines) <= 1:
        return []
    confirmed, chosen = own.accounts if own else set(), list[Single]()
    wanted = {fund for fund in collect_funds(investor.lines) if fund[0] not in confirmed}
    prices = dict[tuple[str, str], set[str | None]]()
    for one in (one for one in loose if collect_funds(one.lines) <= wanted):
        if prices.keys().isdisjoint(collect_funds(one.lines)):
            chosen.append(one)
        for line in one.lines:
            prices.setdefault((line.account, line.figures.quantity), set()).add(get_line_price(line))
    is_complete = {fund for one in chosen for fund in collect_funds(one.lines)} == wanted
    return chosen if is_complete and all(len(one) == 1 for one in prices.values()) else []


def find_awaiting(
    book: Book, single: Statement, given: LinksByKind, near: Iterable[Card]
) -> TradeSide | None:
    """Find the oldest open allocation among some cards that still lacks a new confirmation's line.

    The confirmation goes there at once. Otherwise it could join an agreed slice of its order, which it could
    not leave again.
    """
    if not single.is_single or any(kind in given for kind in OWN_BLOCK.values()):
        return None
    lines, prices = single.stated_lines, collect_prices(single.stated_lines)
    cards = (one for one in near if one.role == Role.INVESTOR and one.standing != Standing.AGREED)
    sides = sorted((book.get(one.half) for one in cards if not contradict(given, one.names)), key=get_age)
    found = [one for one in sides if one.get_figure("price") in prices]
    if book.has(Feature.SAME_TRADE) and not found:
        stated = lines[0].figures.values
        found = [one for one in sides if one.block and is_same_price(book, one.terms, stated, one.block)]
    same = (one for one in found if is_same_deal(one.terms, single.header.terms))
    return next((one for one in same if Allocation(book, one).lacks(lines)), None)
