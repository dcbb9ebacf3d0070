"""The work queue's items for instructions that are not confirmed as settled after their settlement date.

Silence is no success: the custodian may never have received the instruction. For example, a purchase is due
on Tuesday, and on Wednesday there is neither a confirmation nor a reason for a fail. A custodian whose file
reads no confirmations is left out, because its silence says nothing.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from canonical.settlement.next_step import Standing
from node.core.store.unsettled_reader import UnsettledTrade, iter_recipients, list_unsettled
from node.pipeline.settlement.dispatch.silent_custodians import reads_confirmations
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.pipeline.trade_view.store_snapshot import StoreMarks, StoreSnapshot
from node.reporting.breaks.agreed_trades.trade_settlement import read_settlement
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade

UNSETTLED_GROUP: Final = "settlement-unsettled"  # followed by a digest of the custodian's name
TRADES_MAX: Final = 1_000  # of one custodian, the latest first


@dataclass(slots=True)
class _CachedTrade:
    """A trade that is due. items: None until its settlement date has ended."""

    trade: IndexedTrade | None
    items: list[QueueItem] | None = None


class UnsettledItems:
    """Lister of unsettled trades. Not thread-safe.

    It rereads a trade only when an instruction changes or a custodian gives a notable answer.
    """

    def __init__(self) -> None:
        self._cached: dict[UnsettledTrade, _CachedTrade] = {}
        self._marks: StoreMarks | None = None

    def list_items(self, builder: QueueItemBuilder, only: str = "") -> Iterator[QueueItem]:
        """Yield an item for each trade and custodian, in one group for each custodian. only: a trade's id."""
        connection, lei = builder.view.connection, builder.institution
        before = {} if only else self._take_unchanged(StoreSnapshot(connection))
        for recipients, custodian in _list_confirming(builder):
            due = list_unsettled(connection, lei, recipients, builder.at.date(), only)
            keyed = {build_item_key("unsettled", one.trade, *one.references): one for one in due}
            dismissed, count = filter_dismissed(connection, lei, keyed), 0
            for key, one in keyed.items():
                if key in dismissed or count >= TRADES_MAX:
                    continue
                known = before.get(one) or _CachedTrade(read_indexed_trade(connection, one.trade, lei))
                self._cached[one] = known
                if known.items is None and known.trade and builder.has_day_ended(known.trade, one.due):
                    known.items = list(_build_items(builder, known.trade, one, key, custodian))
                count += bool(known.items)
                yield from known.items or ()

    def _take_unchanged(self, snapshot: StoreSnapshot) -> dict[UnsettledTrade, _CachedTrade]:
        """Empty the cache, and return the entries that still hold.

        An answer can give or withdraw the reason for a fail without changing the instruction's row.
        """
        changed = snapshot.instructed_since(self._marks) if self._marks and self._cached else {}
        unchanged = {one: known for one, known in self._cached.items() if one.trade not in changed}
        self._cached, self._marks = {}, snapshot.known
        return unchanged


def _list_confirming(builder: QueueItemBuilder) -> Iterator[tuple[str, str]]:
    """Yield the stored recipients whose confirmations are read, each with the custodian's name here.

    The firm's other provider may call a custodian by another name, so an unknown name is matched by BIC.
    """
    view, lei = builder.view, builder.institution
    own = {one.name: one for one in view.settings.clients if one.instructions and one.institution == lei}
    confirming = [one for one in own.values() if reads_confirmations(one)]
    for stored, bics in iter_recipients(view.connection, lei) if confirming else ():
        elsewhere = {bic for name, bic in bics.items() if bic and name not in own}
        if names := [one.name for one in confirming if one.name in bics or one.bic in elsewhere]:
            yield stored, names[0]


def _build_items(
    builder: QueueItemBuilder, trade: IndexedTrade, unsettled: UnsettledTrade, key: str, custodian: str
) -> Iterator[QueueItem]:
    """Yield a trade's item, unless each of these instructions is in the queue with a cause of its own."""
    connection, lei = builder.view.connection, builder.institution
    funds, references = list_settlement_statuses(connection, lei, trade.id), set(unsettled.references)
    # An incomplete one still waits for the link, so its custodian cannot know it.
    explained = (Standing.SETTLED, Standing.INCOMPLETE)
    silent = (one for one in funds if not one.is_stuck and one.standing not in explained)
    if any(one.reference in references for one in silent):
        yield builder.for_trade(
            trade,
            QueueCause.SETTLEMENT,
            key=key,
            dismissible=key,
            group=build_item_key(UNSETTLED_GROUP, custodian),
            title=words("fail_unsettled", custodian=custodian),
            step=words("fail_unsettled_step"),
            note=read_settlement(connection, lei, trade.id).summary,
        )
