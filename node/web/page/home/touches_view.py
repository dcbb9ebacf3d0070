"""The provider's view of its firms' touches: counts, and more only of the firms that have granted access."""

from collections.abc import Set as AbstractSet
from datetime import datetime
from functools import partial
from http import HTTPStatus

from adapters.links.http.call import HttpRequest
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.touches.touches import TouchesPendingError
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.stats.touch_figures import (
    DEFAULT_DAYS,
    TouchCounter,
    TouchReport,
    choose_days,
    list_served_firms,
)
from node.reporting.trade_index.index import TradeIndex
from node.web.page.home.operator_view import visible_institutions
from node.web.page.reports.report_tables import ReportWording
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult

SECONDS_MAX = 2.0  # per request for the index, and for each firm's uncached trades


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view of all firms' touches."""
    serve = partial(_serve, sources, TouchCounter(SECONDS_MAX))
    return (PageView("/touches", Permission.NODE, serve, tab="touches"),)


async def _serve(sources: PageData, counter: TouchCounter, call: HttpRequest, reader: Viewer) -> ViewResult:
    del call
    count = partial(_count, counter, visible_institutions(reader.rights), sources.now())
    reports = await sources.ask(count, reader.language)
    rows = sorted(
        ((firm, one) for firm in reports or () for one in firm.causes), key=lambda row: -row[1].touches
    )
    wording = ReportWording(get_translator(reader.language))
    values = {"reports": reports, "rows": rows, "days": DEFAULT_DAYS, "wording": wording}
    return ViewResult(
        "touches.html", values, HTTPStatus.SERVICE_UNAVAILABLE if reports is None else HTTPStatus.OK
    )


def _count(
    counter: TouchCounter, shown: AbstractSet[str], now: datetime, store: StoreReader, index: TradeIndex
) -> list[TouchReport] | None:
    """Count each firm's touches, the most first; None if the next request must continue the work."""
    complete_from, found = index.catch_up(store, SECONDS_MAX).complete_from, []
    for lei in list_served_firms(store):
        days = choose_days(store, index, lei, now)
        if complete_from is not None and complete_from > days.first:
            return None
        try:
            found.append(counter.report(store, index, lei, days, now, is_shown=lei in shown))
        except TouchesPendingError:
            return None
    return sorted(found, key=lambda one: -one.touches)
