"""Serve the page's exports to the API's clients, in the node's own process, with or without a page."""

from collections.abc import AsyncGenerator
from contextlib import ExitStack, aclosing, closing
from dataclasses import replace

from adapters.links.http.call import HttpResponse
from node.pipeline.clients.permissions import AccessRights
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.search_query import SearchQuery
from node.web.api.parameters import CashExportQuery, FundExportQuery
from node.web.api.query_runner import QueryRunner
from node.web.page.reports.cash_view import export_cash
from node.web.page.reports.trades_view import export_funds, read_fund_rows
from node.web.page.shell.change_watcher import StoreChangeWatcher
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.trade_lists import wait_for_full_index


async def export_for_api(
    queries: QueryRunner,
    rights: AccessRights,
    query: CashExportQuery | FundExportQuery,
) -> HttpResponse:
    """Stream the export that a user with a client's rights would download, in English."""
    settings = queries.settings
    with ExitStack() as stack:
        sources = stack.enter_context(closing(PageData(settings, queries, StoreChangeWatcher(settings))))
        if isinstance(query, CashExportQuery):
            response = await export_cash(sources, rights, query.settlement_date, "en")
        else:
            await wait_for_full_index(sources)
            traded = DateRange(query.trade_date, query.trade_date) if query.trade_date else None
            search = SearchQuery(traded=traded, settles=query.settlement_date)
            say = get_translator("en")
            response = await export_funds("funds.csv", read_fund_rows(sources, rights, search, say), say)
        assert response.events is not None, "exports are streamed"
        sources.close_idle()  # the stream may never start: after HEAD, or if the client has too many streams
        return replace(response, events=_close_after(response.events, stack.pop_all()))


async def _close_after(
    chunks: AsyncGenerator[bytes, None], resources: ExitStack
) -> AsyncGenerator[bytes, None]:
    with resources:
        async with aclosing(chunks):
            async for chunk in chunks:
                yield chunk
