"""Find a firm's rejected messages for the search of trades: they are in no trade, so the index lacks them."""

from collections.abc import Mapping
from typing import Final

from adapters.messages import render_both
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.trade_index.text_folding import fold_text
from node.web.page.queue.queue_table import load_queue
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Viewer

FOUND_MAX: Final = 20  # the work queue has all


async def search_rejected(sources: PageData, reader: Viewer, asked: Mapping[str, str]) -> list[QueueItem]:
    """List the unresolved rejections whose names, security or state have all the words of a search."""
    words = fold_text(f"{asked.get('words', '')} {asked.get('reference', '')}").split()
    if not words or reader.rights.copy_scope is not None:
        return []
    queue = await load_queue(sources, reader)
    rejected = (one for one in queue.items if one.cause is QueueCause.REJECTED)
    return [one for one in rejected if all(word in _names(one) for word in words)][:FOUND_MAX]


def _names(item: QueueItem) -> str:
    names = [item.reference, item.message or "", item.file or "", *render_both("cause_rejected")]
    if (trade := item.trade or item.rejected) is not None:
        names += (trade.isin, trade.security.en, trade.security.ja, trade.counterparty)
    return fold_text("\n".join(names))
