"""The sources of a work queue's items, in the order that decides which item a trade shows."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final

from node.reporting.books.book_items import add_book_items
from node.reporting.breaks.base.book_models import BooksStatus
from node.reporting.breaks.base.dismissals import drop_dismissed
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.incomplete_items import list_incomplete_items
from node.reporting.breaks.queue.lost_message_items import LostMessageItems
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue.relationship_items import list_relationship_items
from node.reporting.breaks.queue.revision_items import RevisionItems
from node.reporting.breaks.queue.settlement_items import list_unknown_answer_items
from node.reporting.breaks.queue.settlement_queue import SettlementQueue
from node.reporting.breaks.queue.ssi_items import (
    list_gap_items,
    list_market_items,
)
from node.reporting.breaks.queue.waiting_items import list_waiting_items
from node.reporting.breaks.rejections.unresolved_rejections import UnresolvedRejections
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade
from node.web.api.guests import list_guest_change_items
from node.web.api.people import list_people_items
from node.web.api.queue_approvals import ApprovalItems
from node.web.api.queue_rules import list_cycle_items
from node.web.api.queue_uploads import UnsentUploadItems


@dataclass(frozen=True)
class CachingListers:
    """The listers of one institution that remember their work between readings."""

    revisions: RevisionItems = field(default_factory=RevisionItems)
    approvals: ApprovalItems = field(default_factory=ApprovalItems)
    settlement: SettlementQueue = field(default_factory=SettlementQueue)
    uploads: UnsentUploadItems = field(default_factory=UnsentUploadItems)
    losses: LostMessageItems = field(default_factory=LostMessageItems)


@dataclass(kw_only=True)
class QueueReading:
    """One reading of a queue: what its sources need, and what they have found so far.

    failing: the trades with a settlement exception. breaks: the items of open trades and rejections.
    of_guests: the items of the firm's guests, as their sponsor sees them.
    """

    builder: QueueItemBuilder
    index: TradeIndex
    listers: CachingListers
    seconds_max: float
    failing: Sequence[IndexedTrade]
    rejected: UnresolvedRejections
    breaks: Sequence[QueueItem]
    of_guests: Iterable[QueueItem]
    items: dict[str, QueueItem] = field(default_factory=dict)
    books: BooksStatus | None = None


ItemSource = Callable[[QueueReading], Iterable[QueueItem]]


def collect_items(reading: QueueReading) -> dict[str, QueueItem]:
    """Ask each source in turn, and return the items by key."""
    items = reading.items
    for source in ITEM_SOURCES:
        items |= {one.key: one for one in source(reading)}
    # A guest whose answer awaits approval has answered, so its sponsor need not chase it.
    for trade in [one.guest_trade.id for one in items.values() if one.guest_trade]:
        if trade in items and items[trade].cause is QueueCause.OVERDUE:
            del items[trade]
    return items


def _unless_dismissed(list_items: Callable[[QueueItemBuilder], Iterable[QueueItem]]) -> ItemSource:
    """Make a source of a lister that does not look at dismissals itself."""
    return lambda reading: _drop_dismissed(reading.builder, list(list_items(reading.builder)))


def _drop_dismissed(builder: QueueItemBuilder, items: Iterable[QueueItem]) -> list[QueueItem]:
    return drop_dismissed(builder.view.connection, builder.institution, items)


def _list_with_book_differences(reading: QueueReading) -> Iterable[QueueItem]:
    items = dict(reading.items)
    reading.books = add_book_items(reading.builder, reading.index, items)
    return items.values()


ITEM_SOURCES: Final[tuple[ItemSource, ...]] = (
    # These three use the trade's id as their key, so a trade shows only the last of them.
    # Corrected rules would change an agreed trade. That is only an offer, and yields to anything due.
    lambda reading: reading.listers.revisions.list_items(reading.builder, reading.index, reading.seconds_max),
    # A break, a request or a rejection needs the firm, or the trade waits for the counterparty.
    lambda reading: reading.breaks,
    # A colleague has proposed the answer, so the approval is all that is left. It shows the break's figures.
    lambda reading: reading.listers.approvals.list_items(reading.builder, reading.items),
    #
    # These have keys of their own: a trade's break must not hide an instruction that is held or failing.
    lambda reading: reading.listers.settlement.list_items(reading.builder, reading.failing),
    #
    # These have no trade of the firm. A source with one also belongs in `trade_explanation`.
    lambda reading: _drop_dismissed(
        reading.builder, list_unknown_answer_items(reading.builder, reading.rejected.answers)
    ),
    lambda reading: reading.listers.uploads.list_items(reading.builder),
    lambda reading: reading.listers.losses.list_items(reading.builder, reading.index),
    _unless_dismissed(list_waiting_items),
    _unless_dismissed(list_incomplete_items),
    _unless_dismissed(list_people_items),
    _unless_dismissed(list_guest_change_items),
    _unless_dismissed(list_market_items),
    _unless_dismissed(list_gap_items),
    _unless_dismissed(list_relationship_items),
    _unless_dismissed(list_cycle_items),
    lambda reading: _drop_dismissed(reading.builder, list(reading.of_guests)),
    #
    # The books come last: a difference is noted on its trade's settlement item, where there is one.
    _list_with_book_differences,
)
"""An item replaces an earlier one with its key. All run whenever the store changes, so they must be quick."""
