"""All settlement items of a firm's trades, from one list of sources: for Today, Reports and one trade."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from node.core.store.instruction_table import list_undelivered_trades
from node.reporting.breaks.agreed_trades.unproven_trades import list_held_elsewhere
from node.reporting.breaks.base.dismissals import drop_dismissed
from node.reporting.breaks.base.models import WaitsFor
from node.reporting.breaks.base.queue_models import QueueItem, is_holding
from node.reporting.breaks.queue.allegement_items import AllegementItems
from node.reporting.breaks.queue.conflict_items import ConflictItems, list_trade_items
from node.reporting.breaks.queue.position_items import list_cancelled_late_items, list_question_items
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue.settlement_items import (
    SENDING_GROUP,
    UNDELIVERED_MAX,
    ExceptionItems,
    list_delay_items,
    list_manual_items,
    list_undelivered_items,
)
from node.reporting.breaks.queue.ssi_items import list_ssi_items
from node.reporting.breaks.queue.statement_items import list_statement_items
from node.reporting.breaks.queue.unsettled_items import UnsettledItems
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade


class SettlementQueue:
    """Lister of one firm's settlement items, which remembers its work between readings. Not thread-safe.

    is_complete: the last reading has listed every trade with an undelivered instruction.
    """

    def __init__(self) -> None:
        self.is_complete = True
        self._allegements = AllegementItems()
        self._conflicts = ConflictItems()
        self._exceptions = ExceptionItems()
        self._unsettled = UnsettledItems()

    def list_items(self, builder: QueueItemBuilder, failing: Sequence[IndexedTrade]) -> list[QueueItem]:
        """List the items of all trades, and allegements without one. failing: as the trade index marks."""
        held = list_held_elsewhere(builder.view, builder.institution, builder.at.date())
        trades = {one.id: one for one in (*failing, *held)}
        return self._collect(builder, self._conflicts.list_items(builder), [*trades.values()], "")

    @classmethod
    def list_trade_items(cls, builder: QueueItemBuilder, trade: IndexedTrade) -> list[QueueItem]:
        """List the items of one trade, without the trade index."""
        return cls()._collect(builder, list_trade_items(builder, trade), [trade], trade.id)

    def _collect(
        self,
        builder: QueueItemBuilder,
        conflicts: Iterable[QueueItem],
        failing: Sequence[IndexedTrade],
        only: str,
    ) -> list[QueueItem]:
        """List the items that are not dismissed, the gravest kind first."""
        connection, lei = builder.view.connection, builder.institution
        undelivered = list_undelivered_trades(connection, lei, UNDELIVERED_MAX + 1, only)
        self.is_complete = len(undelivered) <= UNDELIVERED_MAX
        conflicts = list(conflicts)
        # The node would hold these trades' instructions, so it must not ask the firm to send them by hand.
        disputed = {one.trade.id for one in conflicts if one.trade and is_holding(one.conflict)}
        found = (
            *conflicts,
            *list_question_items(builder, only),
            *list_cancelled_late_items(builder, only),
            *self._exceptions.list_items(builder, failing),
            *list_ssi_items(builder, only),
            *list_statement_items(builder, only),
            *self._unsettled.list_items(builder, only),
            *(one for one in list_manual_items(builder, only) if one.trade and one.trade.id not in disputed),
            *list_delay_items(builder, only),
            *list_undelivered_items(builder, undelivered[:UNDELIVERED_MAX]),
            *self._allegements.list_items(builder, only),
        )
        return _drop_further_waits(drop_dismissed(connection, lei, found))


def list_settlement_problems(
    view: StoreReader, index: TradeIndex, lei: str, days: DateRange, at: datetime
) -> list[QueueItem]:
    """List a firm's settlement items of some trade dates, except instructions that are just on their way."""
    failing = [trade for trade in index.list_all_failing(lei) if days.first <= trade.trade_date <= days.last]
    items = SettlementQueue().list_items(QueueItemBuilder(view, lei, at), failing)
    problems = (item for item in items if item.waits_for is WaitsFor.US or item.group != SENDING_GROUP)
    return [item for item in problems if item.trade and days.first <= item.day <= days.last]


def _drop_further_waits(items: Sequence[QueueItem]) -> list[QueueItem]:
    """Keep all of the firm's tasks, and the first wait of each trade that has none."""
    kept = [item for item in items if item.waits_for is WaitsFor.US]
    listed = {item.trade.id for item in kept if item.trade}
    for item in items:
        if item.trade is not None and item.trade.id not in listed:
            listed.add(item.trade.id)
            kept.append(item)
    return kept
