"""Find the agreed trades that a working order no longer covers, after a bust or correction of a fill.

For example, 700 shares of an order for 5,000 are filled, and that fill is busted. The broker confirms it all
the same. Only an order with such a change, or with a booking beyond its size or its fills' prices, has
totals in the journal. So missing fills prove nothing.
"""

from collections.abc import Iterator, Sequence
from decimal import localcontext
from itertools import pairwise
from typing import Final, NamedTuple

from canonical.journal.deal import Deal, Trade
from canonical.journal.entry import Entry, Line, OrderTotal, add_lines
from canonical.journal.reports import total_revision, total_trade
from canonical.release.arithmetic import CONTEXT

_SHOWN_DECIMALS: Final = 8


class UncoveredOrder(NamedTuple):
    """An order's last bust or correction, with its entry. reported: the contradicting total, if any."""

    change: OrderTotal
    by: Entry
    reported: Line | None


def find_uncovered(entries: Sequence[Entry], deal: Deal, trade: Trade) -> Iterator[UncoveredOrder]:
    """Yield the changed orders of an agreed trade whose totals do not cover what is booked of them."""
    by_order = dict[str, list[tuple[Entry, OrderTotal]]]()
    for entry in entries:
        if entry.total is not None and entry.total.side is trade.revisions[-1].subject.side:
            by_order.setdefault(entry.total.order, []).append((entry, entry.total))
    for history in by_order.values():
        changes = [(entry, total) for entry, total in history if total.changes is not None]
        totals = [total for _, total in history]
        trades = [
            other
            for other in deal.trades.values()
            if _is_booked_of(deal, other, totals) and not _is_reported(deal, other, history[0][0])
        ]
        if not changes or trade not in trades:
            continue
        by, change = changes[-1]
        reported = _find_last_total(deal, history, total_trade(trade))
        others = [total_trade(other) for other in trades if other is not trade]
        # Once the order has covered the trade, any later amendment has had the broker's consent.
        versions = (add_lines([total_revision(one), *others]) for one in trade.list_since(by.position))
        against = [_find_contradiction(totals, reported, booked) for booked in versions]
        if all(against) and (shown := against[-1]):
            yield UncoveredOrder(change, by, shown if shown.quantity else None)


def _find_contradiction(totals: Sequence[OrderTotal], last: Line, booked: Line) -> Line | None:
    """Return the total that contradicts a booking: the order's last, or its total at the booked quantity."""
    if not covers(last, booked):
        return last
    # A part of an order may be booked at the average of all its fills.
    if _has_price(last, booked):
        return None
    found, further, before = None, set[str](), last
    for total in totals:
        line = _as_line(total, booked)
        if line.quantity >= booked.quantity and _has_price(line, booked):
            found = None
        elif line.quantity == booked.quantity:
            found, further = line, set()
        # A further fill adds shares, and neither it nor its bust or correction reprices the earlier ones.
        elif total.changes is None or total.changes in further:
            further.add(total.reference)
        # An earlier fill has a new price, so the whole change in value belongs to the booked shares.
        elif found is not None and line.quantity == before.quantity:
            found = _reprice(found, before, line)
        # An earlier fill has a new quantity, so the totals no longer show which shares are booked.
        else:
            found = None
        before = line
    return None if found is None or _has_price(found, booked) else found


def _reprice(part: Line, before: Line, after: Line) -> Line:
    """Give a part of an order the change in the order's value. Both averages may have been rounded."""
    with localcontext(CONTEXT):
        weight = after.quantity / part.quantity
        price = round(part.price + (after.price - before.price) * weight, _SHOWN_DECIMALS)
        return part._replace(price=price, step=part.step + max(before.step, after.step) * weight)


def covers(reported: Line, booked: Line) -> bool:
    """Return whether a working order's total covers what is booked of it."""
    # Each further fill moves the average, so it says nothing about the price of a part.
    if reported.quantity != booked.quantity:
        return reported.quantity > booked.quantity
    return _has_price(reported, booked)


def _has_price(reported: Line, booked: Line) -> bool:
    return abs(reported.price - booked.price) < max(reported.step, booked.step)


def _is_booked_of(deal: Deal, trade: Trade, totals: Sequence[OrderTotal]) -> bool:
    """Return whether a trade is agreed, and has only the shares of one order."""
    if not trade.is_agreed or trade.revisions[-1].subject.side is not totals[0].side:
        return False
    # The other orders of a block may have supplied its shares.
    orders = {name for one in totals for name in one.orders}
    if trade.orders:
        return trade.orders <= orders
    # Without order numbers, it must be all that was executed before a change, and no other order's report.
    booked = total_trade(trade)
    others = (one for one in deal.reports if orders.isdisjoint(one.statement.orders))
    if any(one.ended_by is None and one.line.quantity == booked.quantity for one in others):
        return False
    changed = [_as_line(one, booked) for one, later in pairwise(totals) if later.changes is not None]
    if any(one.quantity == booked.quantity and _has_price(one, booked) for one in changed):
        return True
    return any(one.busted and one.quantity + one.busted == booked.quantity for one in totals)


def _is_reported(deal: Deal, trade: Trade, first: Entry) -> bool:
    """Return whether a trade has rested on a report since before an order's first total.

    That report is then changed or objected to itself, or is that of another part of the client's order.
    """
    own = (one for one in deal.reports if one.trade is trade and one.statement.is_execution)
    earlier = [one.line for one in own if one.ended_by is None and one.entry.position < first.position]
    return any(one.quantity == total_trade(trade).quantity for one in earlier)


def _find_last_total(deal: Deal, history: Sequence[tuple[Entry, OrderTotal]], booked: Line) -> Line:
    """Return an order's last total: that of its final report, once it has ended. booked: gives the rest."""
    entry, total = history[-1]
    changed = {one.changes for _, one in history}
    # A report that its own bust or correction has overtaken has the earlier totals.
    for report in (one for one in reversed(deal.reports) if changed.isdisjoint(one.statement.references)):
        is_later = report.entry.position > entry.position and report.ended_by is None
        if is_later and report.statement.is_execution and set(total.orders) & set(report.statement.orders):
            return report.line
    return _as_line(total, booked)


def _as_line(total: OrderTotal, booked: Line) -> Line:
    return booked._replace(quantity=total.quantity, price=total.price, step=total.step)
