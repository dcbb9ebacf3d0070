"""The touches of trades whose settlement is on Today, although their history shows none yet."""

from collections.abc import Iterable, Iterator

from node.reporting.breaks.agreed_trades.settlement_fails import CUSTODIAN
from node.reporting.breaks.base.models import WaitsFor
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.breaks.base.touch_causes import Touch, TouchCause
from node.reporting.breaks.queue.settlement_items import LINK_ENDS
from node.reporting.breaks.queue.unsettled_items import UNSETTLED_GROUP


def list_open_touches(items: Iterable[QueueItem], known: Iterable[Touch]) -> Iterator[Touch]:
    """Yield a touch for each untouched trade that a settlement item keeps from going straight through."""
    touched = {touch.trade for touch in known}
    for item in items:
        trade, cause = item.trade, _classify(item)
        if trade is not None and cause is not None and trade.id not in touched:
            touched.add(trade.id)
            yield Touch(cause, trade.counterparty_lei, item.day, trade.id, item.reference)


def _classify(item: QueueItem) -> TouchCause | None:
    # The trade has not gone through, whoever is awaited.
    if item.uninstructed:
        return TouchCause.CUSTODIAN if item.awaited in (CUSTODIAN, LINK_ENDS) else TouchCause.HELD
    # It was instructed without a person. A missing confirmation counts among the fails.
    if item.waits_for is not WaitsFor.US or item.group.startswith(UNSETTLED_GROUP):
        return None
    return TouchCause.HELD if item.conflict else TouchCause.CUSTODIAN
