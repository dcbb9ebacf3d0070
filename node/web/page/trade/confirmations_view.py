"""The confirmations of one trade or of some trade dates: printable, and as a spreadsheet."""

from collections.abc import AsyncIterator
from datetime import date
from functools import partial
from typing import Annotated, Final, NamedTuple
from urllib.parse import urlencode

from pydantic import Field

from adapters.links.http.call import HttpRequest, HttpResponse, http_error, parse_query
from node.core.base.output_model import OutputModel
from node.core.store.bundle_names import NUMBER_MAX
from node.pipeline.clients.permissions import Permission
from node.reporting.inspection.confirmations import list_confirmations
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchLimitError, SearchQuery
from node.web.page.shell.day_fields import TypedDay
from node.web.page.shell.export import PREPARE_SECONDS, table_response
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.trade_lists import wait_for_full_index
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.web.page.shell.workbook import Cell
from node.web.page.trade.confirmation_layout import ConfirmationLayout, lay_out
from node.workflow.audit_trail.guests import describe_guest_side
from node.workflow.trade_actions.bulk import find_own_trade

PATH: Final = "/confirmations"
TRADES_AT_ONCE: Final = 100  # on one page, and in one query of a spreadsheet


class ConfirmationQuery(OutputModel):
    """The URL parameters: a trade's id or reference, or trade dates. before: continues an earlier page."""

    trade: Annotated[str, Field(max_length=200)] = ""
    day: TypedDay | None = None
    to: TypedDay | None = None
    counterparty: Annotated[str, Field(max_length=100)] = ""
    before: Annotated[int, Field(ge=0, le=NUMBER_MAX)] | None = None

    def link(self, suffix: str = "", before: int | None = None) -> str:
        """Return the address of another page or format of the same confirmations."""
        values = self.model_dump() | {"before": before}
        return f"{PATH}{suffix}?{urlencode({name: one for name, one in values.items() if one})}"


class ConfirmationPage(NamedTuple):
    """Some confirmations, the latest first. unconfirmed: the open trades without one. next: a `before`."""

    layouts: list[ConfirmationLayout]
    unconfirmed: int
    next: int | None


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the printable view and the spreadsheet."""
    return tuple(
        PageView(path, Permission.INSTITUTION, partial(handler, sources), seconds_max=PREPARE_SECONDS)
        for path, handler in ((PATH, _show), (f"{PATH}.csv", _download))
    )


async def _show(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    query = await _read_query(sources, call, reader)

    def build(view: StoreReader, index: TradeIndex) -> ViewResult:
        page = _load_page(reader, query, view, index)
        trades = {one.confirmation.record.trade for one in page.layouts}
        origins = {one: describe_guest_side(view, reader.rights, one, reader.language) for one in trades}
        return ViewResult(
            "confirmations.html", {"page": page, "query": query, "origins": origins, "is_still": True}
        )

    return await sources.ask(build, reader.language)


async def _download(sources: PageData, call: HttpRequest, reader: Viewer) -> HttpResponse:
    query, say = await _read_query(sources, call, reader), get_translator(reader.language)
    name = f"confirmations-{query.day}" if query.day else "confirmation"
    header = say("confirmation_columns").split("|")
    return await table_response(
        f"{name}.csv", say("confirmations"), header, _iter_rows(sources, reader, query)
    )


async def _iter_rows(
    sources: PageData, reader: Viewer, query: ConfirmationQuery
) -> AsyncIterator[list[list[Cell]]]:
    while True:
        page = await sources.ask(partial(_load_page, reader, query), reader.language)
        yield [row for one in page.layouts for row in one.list_rows()]
        if page.next is None:
            return
        query = query.model_copy(update={"before": page.next})


async def _read_query(sources: PageData, call: HttpRequest, reader: Viewer) -> ConfirmationQuery:
    """Parse the parameters. Without a trade or a day, they mean the firm's latest trade date."""
    query = parse_query(call, ConfirmationQuery)
    if query.trade:
        return ConfirmationQuery(trade=query.trade)
    await wait_for_full_index(sources)

    def find_latest(view: StoreReader, index: TradeIndex) -> date:
        today = sources.now().astimezone(view.zone).date()
        return index.latest_day(reader.rights.institution, today) or today

    days = [one for one in (query.day, query.to) if one] or [await sources.ask(find_latest)]
    return query.model_copy(update={"day": min(days), "to": max(days)})


def _load_page(
    reader: Viewer, query: ConfirmationQuery, view: StoreReader, index: TradeIndex
) -> ConfirmationPage:
    """Load all confirmations of one trade, or the latest of each trade of some days."""
    lei, say = reader.rights.institution, get_translator(reader.language)
    if query.day is None:
        trade = find_own_trade(view, reader.rights, query.trade)
        if trade is None:
            raise http_error(404, "your firm has no such trade: search for it under Trades")
        found = list_confirmations(view, lei, trade.id)
        return ConfirmationPage(
            [lay_out(view, lei, one, say) for one in reversed(found)], int(trade.is_open and not found), None
        )
    days = DateRange(query.day, query.to or query.day)
    try:
        page = index.search(
            lei,
            SearchQuery(
                traded=days, counterparty=query.counterparty, before=query.before, limit=TRADES_AT_ONCE
            ),
        )
    except SearchLimitError as error:
        raise http_error(400, say(f"refused_{error.reason}")) from None
    layouts, unconfirmed = list[ConfirmationLayout](), 0
    for one in page.trades:
        if found := list_confirmations(view, lei, one.id):
            layouts.append(lay_out(view, lei, found[-1], say))
        else:
            unconfirmed += one.is_open
    return ConfirmationPage(layouts, unconfirmed, page.next)
