"""The verdict on a trade: who must act, by when, and why.

It follows from the trade's items in the work queue, and from nothing else. Today, the search, the trade's
page, Reports, the API and the commands all read it, so a trade without an item needs nobody in any of them.

The firm's own task goes before a wait for others. A trade whose items are all dismissed needs nobody,
although its page still shows the problem.
"""

from collections import defaultdict
from collections.abc import Iterable
from datetime import datetime
from typing import NamedTuple

from node.reporting.breaks.base.models import WaitsFor
from node.reporting.breaks.base.queue_models import QueueItem, WorkQueue


class TradeVerdict(NamedTuple):
    """The party that acts next on a trade, its earliest deadline, and the items that say why."""

    waits_for: WaitsFor
    due: datetime | None = None
    items: tuple[QueueItem, ...] = ()


def decide_verdict(items: Iterable[QueueItem]) -> TradeVerdict:
    """Return the verdict for one trade's items. Any task of the firm goes before a wait for others."""
    listed = tuple(items)
    for party in (WaitsFor.US, WaitsFor.THEM, WaitsFor.CUSTODIAN):
        if tasks := tuple(item for item in listed if item.waits_for is party):
            return TradeVerdict(party, min(item.deadline for item in tasks), tasks)
    return TradeVerdict(WaitsFor.NOBODY)


def list_verdicts(queue: WorkQueue) -> dict[str, TradeVerdict]:
    """Return the verdict on each trade of a queue, by its id."""
    by_trade = defaultdict[str, list[QueueItem]](list)
    for item in (*queue.items, *queue.waiting):
        for trade in name_trades(item):
            by_trade[trade].append(item)
    return {trade: decide_verdict(items) for trade, items in by_trade.items()}


def name_trades(item: QueueItem) -> set[str]:
    """Return the ids of an item's trades. A difference from the books can have several."""
    names = {trade.id for trade in (item.trade, item.guest_trade) if trade is not None}
    if item.books is not None:
        names.update(line.trade for line in item.books.trades if line.trade)
    return names
