"""Explain one trade from the same items as the work queue, without reading the whole queue."""

from datetime import datetime

from node.reporting.books.book_items import add_trade_differences
from node.reporting.breaks.base.models import TradeExplanation
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.breaks.day_summary import explain_trade
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.trades import IndexedTrade
from node.web.api.queue_approvals import list_trade_approvals
from node.web.api.queue_notes import add_trade_notes


def explain_with_approvals(
    view: StoreReader, lei: str, reference: str, at: datetime
) -> TradeExplanation | None:
    """Explain a trade to a firm's users, with the verdict that their work queue has."""
    return explain_trade(view, lei, reference, at, _add_items)


def _add_items(builder: QueueItemBuilder, trade: IndexedTrade, items: dict[str, QueueItem]) -> None:
    """Add the items that come from users and their books, in the order of `ITEM_SOURCES`."""
    view = builder.view
    # A sponsor approves what its users have entered for a guest.
    for party in (trade.broker, trade.investor):
        if view.network_state.now.sponsors.get(party) == builder.institution:
            proposals = list_trade_approvals(QueueItemBuilder(view, party, builder.at), trade.id)
            items |= {item.key: item for item in proposals}
    items |= {item.key: item for item in list_trade_approvals(builder, trade.id)}
    add_trade_differences(builder, trade.id, items)
    add_trade_notes(builder, trade, items)
