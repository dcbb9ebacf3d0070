"""The reminders and assignees of a work queue's items."""

from collections.abc import Iterator, Sequence

from node.consortium.network_state.ledger_time import from_microseconds
from node.core.store import outcome_table
from node.pipeline.trade_notes.case import TradeCase
from node.reporting.breaks.base.assignments import find_assignments, is_in_force
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import WaitsFor
from node.reporting.breaks.base.queue_models import (
    QueueCause,
    QueueItem,
)
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.trades import IndexedTrade
from node.workflow.action_handlers.notes import NoteThread, load_note_thread


def list_open_threads(view: StoreReader, institution: str, halves: set[str]) -> Iterator[NoteThread]:
    """Yield the notes of the institution's open trades with an assignment or a reminder, the latest first."""
    seen = set[str]()
    for name in outcome_table.filter_assigned_trades(view.connection, institution, halves):
        thread = load_note_thread(view, institution, name)
        if thread is not None and thread.is_open and thread.trade not in seen:
            seen.add(thread.trade)
            yield thread


def add_notes_and_assignees(
    builder: QueueItemBuilder, items: dict[str, QueueItem], listed: Sequence[IndexedTrade], halves: set[str]
) -> None:
    """Add reminders and assignees to a queue's items. halves: the ids of the open trades' halves."""
    trades, cases = {one.id: one for one in listed}, dict[str, TradeCase]()
    for thread in list_open_threads(builder.view, builder.institution, halves):
        if thread.trade in trades and (item := _with_notes(builder, trades[thread.trade], thread, items)):
            items[item.key], cases[item.key] = item, thread.case
    for key, one in find_assignments(builder.view.connection, builder.institution, items).items():
        if is_in_force(one, cases.get(key)):
            items[key] = items[key].model_copy(update={"assignee": one.words or None, "assignee_firm": None})


def add_trade_notes(builder: QueueItemBuilder, trade: IndexedTrade, items: dict[str, QueueItem]) -> None:
    """Add one open trade's reminder to its items."""
    thread = load_note_thread(builder.view, builder.institution, trade.id) if trade.is_open else None
    if thread is not None and thread.is_open and (item := _with_notes(builder, trade, thread, items)):
        items[item.key] = item


def _with_notes(
    builder: QueueItemBuilder, trade: IndexedTrade, thread: NoteThread, items: dict[str, QueueItem]
) -> QueueItem | None:
    """Return a trade's item with its assignee and reminder. A reminder queues a waiting trade too."""
    case, item, name_of = thread.case, items.get(trade.id), builder.view.name_of
    reminder = case.reminder if case.awaits_reply_from(builder.institution) else None
    if reminder is not None and (
        item is None or item.cause is QueueCause.OVERDUE or item.waits_for is not WaitsFor.US
    ):
        title = words("queue_reminded", name=name_of(reminder.institution))
        item = builder.for_trade(trade, QueueCause.REMINDER, title=title, step=words("advice_reminder"))
    if item is None:
        return None
    hand = case.hand
    return item.model_copy(
        update={
            "assignee": hand and hand.person,
            "assignee_firm": name_of(hand.institution)
            if hand and hand.institution != builder.institution
            else None,
            "reminded": reminder and from_microseconds(reminder.at),
        }
    )
