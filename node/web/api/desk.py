"""A desk user's queue and search across firms, and the assignment of a queue's items."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Annotated, Final

from pydantic import ConfigDict, Field

from adapters.clock import current_time
from adapters.links.http.call import http_error
from adapters.messages import TEXTS
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import PageRole, Permission
from node.reporting.breaks.base.queue_models import QueueFilter, QueueItem
from node.reporting.breaks.settlement_search import narrow_search
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchLimitError, parse_search_line
from node.web.api.actions import dispatch
from node.web.api.operation import ApiCall, operation
from node.web.api.trade_models import ListedTrade
from node.web.api.trades import load_trade_details
from node.web.api.work_queue import ITEMS_MAX, WorkQueueReader, merge_queues, read_whole_queue
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.roster import get_roster
from node.workflow.users.user import User

FOUND_MAX: Final = 10  # trades of each firm, unless the caller asks for more
_INDEX_SECONDS: Final = 2.0


class DeskQueueQuery(QueueFilter):
    """The parameters of /v1/desk/queue. firm, counterparty: LEIs."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    firm: str = ""
    offset: Annotated[int, Field(ge=0)] = 0
    limit: Annotated[int, Field(ge=1, le=ITEMS_MAX)] = 100


class DeskFirm(OutputModel):
    """A firm for which you work, with your roles there. count, overdue: of its whole queue."""

    lei: str
    name: str
    roles: tuple[PageRole, ...]
    count: int
    overdue: int


class DeskItem(OutputModel):
    """An item of a firm's queue. firm: its LEI, which goes into the path of every action."""

    firm: str
    item: QueueItem


class DeskQueue(OutputModel):
    """The work queues of all your firms, in the order of one firm's.

    count, overdue: of the items that match the filters. next: the `offset` of the following items.
    """

    at: datetime
    count: int
    overdue: int
    firms: tuple[DeskFirm, ...]
    items: tuple[DeskItem, ...]
    next: int | None = None
    complete: bool = True


class DeskSearchQuery(OutputModel):
    """The parameters of /v1/desk/trades. words: as in the page's search. limit: for each firm."""

    words: Annotated[str, Field(min_length=1, max_length=200)]
    limit: Annotated[int, Field(ge=1, le=100)] = FOUND_MAX


class FoundAtFirm(OutputModel):
    """A firm's latest trades that match a search. more: it has further ones."""

    lei: str
    name: str
    trades: tuple[ListedTrade, ...]
    more: bool


class DeskTrades(OutputModel):
    """Your firms at which a search has found trades."""

    firms: tuple[FoundAtFirm, ...]


class AssignmentWanted(OutputModel):
    """Items of the work queue, by `key`. assignee: a colleague's login, or empty for nobody."""

    items: Annotated[tuple[str, ...], Field(min_length=1, max_length=ITEMS_MAX)]
    assignee: Annotated[str, Field(max_length=128)]


class AssignedItems(OutputModel):
    """The keys of the items that were assigned, and of those that are no longer in the queue."""

    assigned: tuple[str, ...]
    gone: tuple[str, ...]


@operation("/v1/desk/queue", right=Permission.DESK)
async def get_desk_queue(call: ApiCall, query: DeskQueueQuery) -> DeskQueue:
    """For a desk user: one work queue of all firms that have granted you roles."""
    firms = _list_firms(call)
    return await call.ask(lambda view: _load_queue(view, firms, query))


@operation("/v1/desk/trades", right=Permission.DESK)
async def search_desk_trades(call: ApiCall, query: DeskSearchQuery) -> DeskTrades:
    """For a desk user: search the trades of all firms that have granted you roles."""
    firms = _list_firms(call)

    def search(view: StoreReader) -> DeskTrades:
        with TradeIndex(view.settings.data_folder) as index:
            index.catch_up(view, _INDEX_SECONDS)
            found = [view.reveal(_search(view, index, one, query), lei) for lei, one in firms.items()]
        return DeskTrades(firms=tuple(one for one in found if one.trades))

    try:
        return await call.ask(search)
    except SearchLimitError as error:
        raise http_error(400, TEXTS["en"][f"refused_{error.reason}"]) from error


@operation("/v1/assignments", 202, errors=(404, 409))
async def assign_items(call: ApiCall, body: AssignmentWanted) -> AssignedItems:
    """Assign items of your work queue to a colleague, or to nobody."""
    queue = await call.ask(lambda view: read_whole_queue(view, call.rights.institution))
    keys = dict.fromkeys(body.items)
    found = {one.key: one.reference for one in queue.items if one.key in keys}
    items = [{"key": key, "reference": reference} for key, reference in found.items()]
    response = await dispatch(call, "assign", {"items": items, "assignee": body.assignee})
    if response.status is not ActionStatus.DONE:
        raise http_error(409, "nothing was assigned: name a user who may act or approve for this firm")
    return AssignedItems(assigned=tuple(found), gone=tuple(key for key in keys if key not in found))


def _list_firms(call: ApiCall) -> dict[str, User]:
    assert call.desk_user is not None, "only a desk user has the right"
    return get_roster(call.backend.queries.settings.data_folder).list_desk_firms(call.desk_user.name)


def _load_queue(view: StoreReader, firms: Mapping[str, User], asked: DeskQueueQuery) -> DeskQueue:
    at, guests = current_time(), view.network_state.guests
    with TradeIndex(view.settings.data_folder) as index:
        queues = {lei: WorkQueueReader(lei).read(view, index, at) for lei in firms}
    filters = {
        lei: asked.model_copy(update={"counterparty": guests.find_pseudonym(asked.counterparty, lei)})
        for lei in firms
        if asked.firm in ("", lei)
    }
    whole, end = merge_queues([queues[lei] for lei in filters], at), asked.offset + asked.limit
    items = [one for one in whole.items if filters[one.firm].matches(one)]
    return DeskQueue(
        at=at,
        count=len(items),
        overdue=sum(one.overdue for one in items),
        firms=tuple(
            DeskFirm(
                lei=lei,
                name=queue.institution,
                roles=tuple(role for role in PageRole if role in firms[lei].roles),
                count=queue.count,
                overdue=queue.overdue,
            )
            for lei, queue in queues.items()
        ),
        items=tuple(
            DeskItem(firm=one.firm, item=view.reveal(one, one.firm)) for one in items[asked.offset : end]
        ),
        next=end if end < len(items) else None,
        complete=whole.complete,
    )


def _search(view: StoreReader, index: TradeIndex, person: User, asked: DeskSearchQuery) -> FoundAtFirm:
    lei, at = person.rights.institution, current_time()
    meant = parse_search_line(asked.words, at.astimezone(view.zone).date())
    queue = WorkQueueReader(lei).read(view, index, at, with_waiting=True) if meant.needs_queue else None
    page = index.search(lei, replace(narrow_search(view, index, lei, meant, queue), limit=asked.limit))
    shown = (load_trade_details(view, person.rights, one.id) for one in page.trades)
    trades = tuple(one.trade for one in shown if one is not None)
    return FoundAtFirm(lei=lei, name=view.name_of(lei), trades=trades, more=page.next is not None)
