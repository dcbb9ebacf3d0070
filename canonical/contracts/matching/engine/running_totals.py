"""Keeps a block whole if each fund's confirmation is affirmed before the next arrives (`LINES`).

For single confirmations under a block's name (MT515 `MAST`, setr.027 `BlckId`), the broker's node states
their running total as the block. Each total looks complete, so an affirmation would agree it as a trade of
its own, which the allocation's corrections would then miss.

So an affirmation puts them with the oldest open allocation in which their lines are unconfirmed, and with its
execution report. The trade is then pending until the other funds are confirmed. Without such an allocation
they are agreed, and the trade grows by further funds under that name (`affirmed`).

Two agreed trades never merge. An allocation therefore stays open beside the affirmed funds if:

- each fund has its own block name, and two are affirmed before the allocation arrives;
- its amounts differ from those that were affirmed before it;
- it was still incomplete when a missing fund was affirmed;
- there is an MT513 whose `MAST` the confirmations lack.

A change of such an allocation does not reach those funds. The node reports a conflict if it contradicts them.

An MT513 without `MAST` joins the confirmations that have one, in any order of arrival. The broker's node
gives the later message the other's name, if exactly one block with that deal, price and settlement date has
room for it. If several advices have room, the confirmation goes without its `MAST`, and is paired by its
line. An advice that follows two equal confirmed blocks, or two unfinished ones, stays open.
"""

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.line_sets import Allocation, get_age, list_near, switch_pair
from canonical.contracts.matching.engine.links import contradict, filter_orders, is_other_order
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import absorb_side, drop_running_totals
from canonical.contracts.matching.engine.storage import Standing, price_keys
from canonical.message import Role


def join_allocation(book: Book, side: TradeSide) -> TradeSide:
    """Put an affirmed running total with the open allocation that lacks its lines. Return its side."""
    if side.counterpart is not None or not _is_affirmed_total(book, side):
        return side
    near = (Allocation(book, one) for one in list_near(book, side, Role.INVESTOR))
    if not (awaiting := [one for one in near if _can_take(book, one, side)]):
        return side
    # Another block's name is more likely another trade, so an allocation without confirmations comes first.
    chosen = min(awaiting, key=lambda one: bool((own := one.find_counterpart()) and own.lines))
    if (whole := chosen.find_counterpart()) is None:
        switch_pair(book, side, chosen.side)
        return side
    # A pair can part again when further funds arrive, but merged sides cannot.
    if any(one.needed != chosen.needed for one in awaiting):
        return side
    absorb_side(book, whole, side)
    update_total(book, whole)
    return whole


def awaits_funds(book: Book, broker: TradeSide, investor: TradeSide) -> bool:
    """Return whether an affirmed running total lacks funds of its allocation, and so is no block yet."""
    if not _is_affirmed_total(book, broker) or sum_funds(broker) >= sum_funds(investor):
        return False
    return broker.accounts < {account for account, _, _ in Allocation(book, investor).needed}


def update_total(book: Book, side: TradeSide) -> None:
    """Give a side that has absorbed another one block: its execution report, or else its funds' total."""
    side.content.summed_quantity = None
    book.restate(side, side.statements)
    drop_running_totals(book, side)
    if side.is_running_total:
        book.set_quantity(side, sum_funds(side))


def list_affirmed_blocks(book: Book, side: TradeSide) -> list[TradeSide]:
    """List the blocks at a side's price that are agreed by affirmation alone, oldest first."""
    cards = book.look_up(price_keys(book.relationship, side.terms, side.block["price"])) if side.block else []
    blocks = (
        book.get(one.half)
        for one in cards
        if (one.role, one.standing) == (Role.BROKER, Standing.AGREED)
        and not contradict(side.names, one.names)
    )
    found = (one for one in blocks if one.counterpart is None and is_same_deal(one.terms, side.terms))
    return sorted(found, key=get_age)


def _is_affirmed_total(book: Book, side: TradeSide) -> bool:
    if not book.has(Feature.LINES) or side.is_locked or not side.is_running_total:
        return False
    return any(one.agreed for one in side.responses) and not side.was_agreed


def _can_take(book: Book, allocation: Allocation, side: TradeSide) -> bool:
    """Return whether an allocation has a running total's lines and others, and can still be completed."""
    investor = allocation.side
    if investor.was_agreed or not allocation.read_keys(side.lines) < allocation.needed:
        return False
    if not _can_complete(book, allocation, side):
        return False
    if (own := allocation.find_counterpart()) is None:
        return True
    # Another confirmation of the same fund, or of another order, belongs to another trade.
    if own.was_agreed or not own.accounts.isdisjoint(side.accounts) or is_other_order(own.names, side.names):
        return False
    if own.is_running_total:
        return allocation.has(own.lines)
    return is_reported_whole(own) and not filter_orders(side.links)


def _can_complete(book: Book, allocation: Allocation, side: TradeSide) -> bool:
    """Return whether an allocation can gain the funds that are agreed already. Else this one would wait."""
    blocks = list_affirmed_blocks(book, allocation.side)
    others = [one for one in blocks if one.is_running_total and one.accounts.isdisjoint(side.accounts)]
    fitting = [one for one in others if allocation.has(one.lines)]
    earlier = [one for one in others if not contradict(one.names, side.names)] or fitting
    # Agreed trades never merge, and an older allocation would change a trade's id.
    return len(earlier) <= 1 and all(
        one in fitting and get_age(one) < get_age(allocation.side) for one in earlier
    )


def is_reported_whole(side: TradeSide) -> bool:
    """Return whether a side's block is only that of execution reports, which no other trade shares."""
    blocks = [one for one in side.headers if one.block]
    is_shared = any(each.shared for one in side.statements for each in one.adjustments)
    return bool(blocks) and list_reports(side.headers) == blocks and not is_shared
