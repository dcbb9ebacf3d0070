"""Makes one trade of an order's leftover pieces, once both firms have the same lines (`SAME_TRADE`).

If a firm sends a reported order fund by fund, the first pieces may pair with the report or get a share of it,
and then no longer fit the counterparty's. That is undone when the broker has confirmed the whole order.
Pieces that have an equal counterpart stay trades of their own. The comparison then checks all figures.
"""

from collections.abc import Sequence
from decimal import Decimal

from canonical.amounts import total
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.line_sets import Allocation, get_age, list_near, may_leave
from canonical.contracts.matching.engine.links import contradict, filter_orders
from canonical.contracts.matching.engine.order_shares import share_report
from canonical.contracts.matching.engine.order_totals import find_order, find_report, find_share
from canonical.contracts.matching.engine.orders import look_up_orders, make_one_block
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import absorb_side, drop_fund_blocks, merge_sides
from canonical.identifiers import LinkKind
from canonical.message import Role


def join_pieces(book: Book, member: TradeSide) -> bool:
    """Join the leftover pieces of the order of a broker's side. Return whether there were any."""
    pieces = [one for one in _list_confirmed_order(book, member) if _is_leftover(book, one)]
    reports = [report for report in map(find_report, pieces) if report]
    if not reports or not (allocations := _choose_allocations(book, pieces)):
        return False

    whole, *others = pieces
    for one in (*pieces, *allocations):
        book.unpair(one)
    for one in others:
        absorb_side(book, whole, one)
    whole.content.summed_quantity = None
    book.restate(whole, [*(one for one in whole.statements if one not in reports), reports[0]])
    drop_fund_blocks(book, whole)
    merge_sides(book, whole, *allocations)
    # The pair has its total in common only with the right share.
    if (order := find_order(book, whole)) is not None:
        share_report(order)
    return True


def _list_confirmed_order(book: Book, member: TradeSide) -> list[TradeSide]:
    """List the broker's sides of an order, oldest first; none unless their funds fill its only report."""
    cards = [one for one in look_up_orders(book, member.links) if one.role == Role.BROKER]
    if len({one.names[LinkKind.EXECUTION] for one in cards if LinkKind.EXECUTION in one.names}) != 1:
        return []
    near = (book.get(one.half) for one in cards)
    sides = sorted((one for one in near if is_same_deal(one.terms, member.terms)), key=get_age)
    holder = next((one for one in sides if find_report(one)), None)
    if holder is None or (report := find_report(holder)) is None:
        return []
    # A block of several orders combines their reports instead (`orders`).
    if any(not set(filter_orders(one.links)) <= set(report.stated.links) for one in sides):
        return []
    executed = share.latest.block if (share := find_share(holder)) else report.stated.block
    return sides if executed and total(map(sum_funds, sides)) == Decimal(executed["quantity"]) else []


def _is_leftover(book: Book, broker: TradeSide) -> bool:
    """Return whether a side was never agreed, names one fund in each message, and equals no allocation."""
    if broker.is_locked or broker.was_agreed or any(one.funds > 1 for one in broker.headers):
        return False
    other = book.find(broker.counterpart)
    return other is None or not Allocation(book, other).rate(broker)


def _choose_allocations(book: Book, pieces: Sequence[TradeSide]) -> list[TradeSide]:
    """Choose the oldest free allocations of some sides' lines; none unless they make one block of all."""
    left, chosen = [line for one in pieces for line in one.lines], list[TradeSide]()
    if len({line.account for line in left}) < len(left):
        return []
    near = {other: one for one in pieces if one.lines for other in list_near(book, one, Role.INVESTOR)}
    for side in sorted(near, key=get_age):
        allocation, holder = Allocation(book, side), book.find(side.counterpart)
        is_free = holder in pieces or (not allocation.rate(holder) and may_leave(book, side, near[side]))
        is_whole = side.block is not None and Decimal(side.block["quantity"]) == sum_funds(side)
        is_confirmed = allocation.parts.keys() <= allocation.read_keys(left) and not any(
            contradict(one.names, side.names) and allocation.needs_any(one.lines) for one in pieces
        )
        if is_free and is_whole and is_confirmed and not side.was_agreed:
            left = [line for line in left if not allocation.has([line])]
            chosen.append(side)
    return chosen if not left and make_one_block(chosen) else []
