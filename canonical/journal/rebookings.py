"""Find the rebookings that an asset manager's earlier allocation still stands for.

A manager that only consents never cancels its allocation. It accepts the broker's cancellation, and affirms
the rebooking, which is then a trade without an allocation. Its books still have the allocation, once.
"""

from collections.abc import Sequence

from canonical.journal.deal import StatedLine, Trade, replay_deal
from canonical.journal.entry import Entry
from canonical.message import Role


def collect_allocated_rebookings(entries: Sequence[Entry]) -> set[str]:
    """Return the agreed trades of a deal that rebook an allocation. Each line counts for the first one."""
    deal, found = replay_deal(entries), set[str]()
    spare = [
        one
        for one in deal.lines[Role.INVESTOR]
        if one.ended_by is None and one.trade is not None and one.trade.revisions and not one.trade.is_agreed
    ]
    agreed = (one for one in deal.trades.values() if one.is_agreed)
    for trade in sorted(agreed, key=lambda one: one.revisions[0].position):
        for old in dict.fromkeys(one.trade for one in spare):
            if taken := _select_rebooked(trade, [one for one in spare if one.trade is old]):
                found.add(trade.id)
                spare = [one for one in spare if one not in taken]
                break
    return found


def _select_rebooked(trade: Trade, lines: Sequence[StatedLine]) -> list[StatedLine]:
    """Select a cancelled trade's line for each fund of a later trade; none unless they cover all funds."""
    last, by_fund = trade.revisions[-1], {one.line.fund: one for one in lines}
    pairs = [(by_fund[one.line.fund], one.line) for one in last.funds if one.line.fund in by_fund]
    # A fund that the manager has not allocated, or more of one, is no part of its allocation.
    if len(pairs) < len(last.funds) or any(new.quantity > old.line.quantity for old, new in pairs):
        return []
    for old, _ in pairs:
        is_earlier = old.entry.position < trade.revisions[0].position
        if not is_earlier or old.statement.subject.side is not last.subject.side or old.is_apart(trade):
            return []
    # Any small trade would fit into the allocation, so a fund must have kept its quantity.
    return [old for old, _ in pairs] if any(new.quantity == old.line.quantity for old, new in pairs) else []
