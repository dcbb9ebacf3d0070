"""Assemble an institution's work queue, for the page, the API and `yakujo trade breaks`.

The caller must check access: only those who may read all of the institution's trades, no third parties.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime
from decimal import Decimal
from typing import Annotated, Final

from pydantic import ConfigDict, Field

from adapters.clock import current_time
from canonical.guest_ids import is_guest_id
from node.pipeline.clients.permissions import AccessRights
from node.reporting.breaks.agreed_trades.uninstructed_money import total_uninstructed
from node.reporting.breaks.base.models import WaitsFor
from node.reporting.breaks.base.open_trade import OpenTrade
from node.reporting.breaks.base.queue_models import (
    CureOffer,
    QueueCause,
    QueueFilter,
    QueueItem,
    WorkQueue,
    sort_items,
    sum_amounts,
    total_by_currency,
)
from node.reporting.breaks.open_trades.backlog import read_backlog
from node.reporting.breaks.open_trades.open_trade_reader import OpenTradeReader
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue.queue_items import list_break_items
from node.reporting.breaks.queue.settlement_items import is_awaited_exception
from node.reporting.breaks.rejections.unresolved_rejections import track_rejections
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade
from node.web.api.cure_offers import CureOffers
from node.web.api.data_offers import point_to_rereading
from node.web.api.guests import SPONSORS_CAUSES, list_busy_guests, show_to_sponsor
from node.web.api.queue_notes import add_notes_and_assignees
from node.web.api.queue_sources import CachingListers, QueueReading, collect_items

ITEMS_MAX: Final = 1_000  # in one response


class WorkQueueQuery(QueueFilter):
    """The parameters of /v1/queue. counterparty: an LEI. cause: a cause, or the `group` of an item.

    waiting: also list the trades that wait for somebody else, with the same filters, offset and limit.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    offset: Annotated[int, Field(ge=0)] = 0
    limit: Annotated[int, Field(ge=1, le=ITEMS_MAX)] = 100
    waiting: bool = False


class WorkQueueReader:
    """Reader of one institution's work queue, which rereads only what has changed. Not thread-safe."""

    def __init__(self, institution: str) -> None:
        self._institution = institution
        self._facts = OpenTradeReader()
        self._listers = CachingListers()
        self._cures = CureOffers()
        self._guests = dict[str, WorkQueueReader]()
        self._listed: Sequence[IndexedTrade] = ()

    def read(
        self,
        view: StoreReader,
        index: TradeIndex,
        at: datetime,
        seconds_max: float = 1.0,
        *,
        with_waiting: bool = False,
    ) -> WorkQueue:
        """Return the whole queue. seconds_max: the time allowed for catching up with the store first.

        with_waiting: `waiting` also has the trades that have not been agreed, which can be many.
        """
        institution, facts = self._institution, self._facts
        rejected = track_rejections(view, index, institution, facts.rejections, seconds_max)
        with index.with_pending(view, seconds_max) as progress:
            listed, failing = index.list_open(institution), index.list_all_failing(institution)
            halves = index.list_open_halves(institution)
        if listed != self._listed:  # the reader of facts recognises an unchanged list by its identity
            self._listed = listed
        builder = QueueItemBuilder(view, institution, at)
        trades = facts.of(view, institution, self._listed, at)
        breaks = list_break_items(builder, listed, trades, facts.causes, rejected, with_waiting=with_waiting)
        reading = QueueReading(
            builder=builder,
            index=index,
            listers=self._listers,
            seconds_max=seconds_max,
            failing=failing,
            rejected=rejected,
            breaks=list(breaks),
            of_guests=self._list_guest_items(view, index, at, seconds_max),
        )
        items = collect_items(reading)
        add_notes_and_assignees(builder, items, listed, halves)
        uninstructed = total_uninstructed(items.values(), is_complete=self._listers.settlement.is_complete)
        waiting = _take_waiting(items, with_waiting=with_waiting)
        cures = self._list_cures(reading, items, trades)
        return WorkQueue(
            institution=view.name_of(institution),
            institution_lei=institution,
            at=at,
            count=len(items),
            overdue=sum(one.overdue for one in items.values()),
            totals=sum_amounts(items.values()),
            items=sort_items(point_to_rereading(items, cures).values()),
            waiting=sort_items(waiting),
            complete=progress.is_whole and rejected.is_complete and self._listers.revisions.is_complete,
            backlog=read_backlog(view, institution, at),
            books=reading.books,
            cures=cures,
            uninstructed=uninstructed,
        )

    def _list_cures(
        self, reading: QueueReading, items: dict[str, QueueItem], trades: Sequence[OpenTrade]
    ) -> tuple[CureOffer, ...]:
        if is_guest_id(self._institution):  # its sponsor keeps its data
            return ()
        return self._cures.list_offers(reading.builder, reading.index, items, trades, reading.seconds_max)

    def _list_guest_items(
        self, view: StoreReader, index: TradeIndex, at: datetime, seconds_max: float
    ) -> Iterator[QueueItem]:
        for guest in list_busy_guests(view, self._institution):
            queue = self._guests.setdefault(guest.id, WorkQueueReader(guest.id)).read(
                view, index, at, seconds_max
            )
            yield from (show_to_sponsor(guest, one) for one in queue.items if one.cause in SPONSORS_CAUSES)


def _take_waiting(items: dict[str, QueueItem], *, with_waiting: bool) -> list[QueueItem]:
    """Remove and return the items that wait for others. A break does not while its settlement is a task."""
    own = (item for item in items.values() if item.waits_for is WaitsFor.US)
    tasks = {item.trade.id for item in own if item.trade and item.cause is QueueCause.SETTLEMENT}
    others = [item for item in items.values() if item.waits_for is not WaitsFor.US]
    # A program that does not ask for the waiting trades must still see an unconfirmed cancellation.
    waiting = [items.pop(item.key) for item in others if with_waiting or not is_awaited_exception(item)]
    return [item for item in waiting if item.key not in tasks]


def read_whole_queue(view: StoreReader, institution: str, *, with_waiting: bool = False) -> WorkQueue:
    """Read an institution's queue once."""
    with TradeIndex(view.settings.data_folder) as index:
        return WorkQueueReader(institution).read(view, index, current_time(), with_waiting=with_waiting)


def load_work_queue(view: StoreReader, rights: AccessRights, asked: WorkQueueQuery) -> WorkQueue:
    """Load a page of the work queue for the client's institution."""
    queue = read_whole_queue(view, rights.institution, with_waiting=asked.waiting)
    other = view.network_state.guests.find_pseudonym(asked.counterparty, rights.institution)
    asked = asked.model_copy(update={"counterparty": other})
    waiting = tuple(filter(asked.matches, queue.waiting))[asked.offset : asked.offset + asked.limit]
    queue = queue.model_copy(update={"waiting": waiting if asked.waiting else ()})
    return select_page(queue, [one for one in queue.items if asked.matches(one)], asked.offset, asked.limit)


def select_page(queue: WorkQueue, items: Sequence[QueueItem], offset: int, limit: int) -> WorkQueue:
    """Return a queue with the counts of `items`, and one page of them."""
    end = offset + limit
    return queue.model_copy(
        update={
            "count": len(items),
            "overdue": sum(one.overdue for one in items),
            "totals": sum_amounts(items),
            "items": tuple(items[offset:end]),
            "next": end if end < len(items) else None,
        }
    )


def merge_queues(queues: Sequence[WorkQueue], at: datetime) -> WorkQueue:
    """Join several firms' queues into one, which has no firm of its own. Each item names its firm."""
    items = sort_items(one for queue in queues for one in queue.items)
    return WorkQueue.model_construct(
        institution="",
        institution_lei="",
        at=at,
        count=len(items),
        overdue=sum(one.overdue for one in queues),
        totals=total_by_currency(
            (code, Decimal(text)) for one in queues for code, text in one.totals.items()
        ),
        items=items,
        waiting=sort_items(one for queue in queues for one in queue.waiting),
        complete=all(one.complete for one in queues),
    )
