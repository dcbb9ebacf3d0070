"""The work queue's items for messages that wait for their other parts, which no counterparty has seen."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from node.consortium.network_state.ledger_time import from_microseconds
from node.core.store import part_table
from node.pipeline.history.waiting_messages import has_waiting_part
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.dismissals import build_item_key
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.rejections.rejections import list_trading_clients

_NEXT_PART: Final = timedelta(minutes=1)  # a system sends a block's parts within seconds


def list_incomplete_items(builder: QueueItemBuilder) -> Iterator[QueueItem]:
    """Yield an item for each of a firm's blocks whose next part is overdue."""
    connection, lei = builder.view.connection, builder.institution
    incomplete = part_table.list_incomplete(connection)
    clients = list_trading_clients(builder.view, lei) if incomplete else []
    for group, received in incomplete:
        (client, _, block), arrived = group, from_microseconds(received)
        if client not in clients or builder.at < arrived + _NEXT_PART:
            continue
        # Resent parts repeat a complete block, and a part that waits for a code has that code's item.
        if block.startswith(part_table.RESENT) or has_waiting_part(connection, lei, group):
            continue
        held = part_table.list_held(connection, group)
        key = build_item_key("incomplete", *group, str(received))
        yield builder.without_trade(
            arrived,
            QueueCause.UNSENT,
            key=key,
            dismissible=key,
            group="incomplete",
            reference=held[0].reference or block,
            title=words("queue_parts_missing", block=block, count=len(held)),
            step=words("advice_parts_missing"),
        )
