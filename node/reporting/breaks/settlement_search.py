"""Narrow a trade search by the work queue and by settlement states, which the trade index does not hold."""

from dataclasses import replace

from adapters.clock import monotonic
from node.reporting.breaks.agreed_trades.trade_settlement import read_settlement_state
from node.reporting.breaks.base.queue_models import QueueItem, WorkQueue
from node.reporting.breaks.verdicts import name_trades
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import (
    TRADES_MAX,
    UNINSTRUCTED,
    SearchLimit,
    SearchLimitError,
    SearchQuery,
)
from node.reporting.trade_index.trade_search import SECONDS_MAX


def narrow_search(
    view: StoreReader, index: TradeIndex, lei: str, asked: SearchQuery, queue: WorkQueue | None
) -> SearchQuery:
    """Resolve a search's remaining conditions into ids. Raises SearchLimitError if that is too slow.

    queue: the firm's, with its waiting trades, if the search `needs_queue`.
    """
    uninstructed = frozenset[str]()
    if queue is not None:
        if asked.needs_reader or asked.is_overdue:
            asked = asked.narrow(find_task_trades(queue, asked))
        if UNINSTRUCTED in asked.settlement:
            uninstructed = queue.uninstructed.ids if queue.uninstructed else uninstructed
    if not asked.settlement:
        return asked
    return asked.narrow(uninstructed | _find_in_states(view, index, lei, asked))


def find_task_trades(queue: WorkQueue, asked: SearchQuery) -> frozenset[str]:
    """Return the ids of the trades of `select_tasks`."""
    return frozenset(trade for item in select_tasks(queue, asked) for trade in name_trades(item))


def select_tasks(queue: WorkQueue, asked: SearchQuery) -> list[QueueItem]:
    """Return the queue's items that a search for "needs you" or "overdue" means; none for any other."""
    return [item for item in queue.items if (item.overdue if asked.is_overdue else asked.needs_reader)]


def _find_in_states(view: StoreReader, index: TradeIndex, lei: str, asked: SearchQuery) -> set[str]:
    found, before, until = set[str](), None, monotonic() + SECONDS_MAX
    while states := asked.settlement - {UNINSTRUCTED}:
        page = index.search(lei, replace(asked, before=before, limit=TRADES_MAX))
        for trade in page.trades:
            if monotonic() > until:
                raise SearchLimitError(SearchLimit.TOO_WIDE)
            if read_settlement_state(view.connection, lei, trade.id) in states:
                found.add(trade.id)
        if (before := page.next) is None:
            break
    return found
