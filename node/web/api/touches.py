"""A firm's straight-through rate and its causes of touches, over the API."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from pydantic import BaseModel

from adapters.clock import current_time
from adapters.links.http.call import http_error
from node.core.rules.document import RulesDocument
from node.reporting.breaks.touches.touches import TouchesPendingError
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.stats.touch_figures import DEFAULT_DAYS, TouchCounter, TouchReport, choose_days
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.web.api.parameters import Day

DAYS_MAX: Final = 366
SECONDS_MAX: Final = 2.0  # of one request for the index, and again for uncached trades
_EARLIEST: Final = date(1900, 1, 1)
_counter = TouchCounter(SECONDS_MAX)  # of this process, so that a repeated request continues the work


class TouchesQuery(BaseModel, frozen=True, extra="forbid"):
    """The parameters of /v1/touches: the trade dates; by default the 30 days up to the latest one."""

    first: Day | None = None
    last: Day | None = None


def load_touch_report(
    view: StoreReader, firm: str, asked: TouchesQuery, rules: Mapping[str, RulesDocument]
) -> TouchReport:
    """Count a firm's touches. Raises HttpError."""
    view = replace(view, rules=lambda: rules)  # so that no signed rule is advised
    now = current_time()
    pending = http_error(503, "the trades are being counted: try again shortly", headers={"Retry-After": "1"})
    with TradeIndex(view.settings.data_folder) as index:
        complete_from = index.catch_up(view, SECONDS_MAX).complete_from
        last = asked.last or choose_days(view, index, firm, now).last
        first = asked.first or max(last, _EARLIEST) - timedelta(days=DEFAULT_DAYS - 1)
        if first < _EARLIEST or not 0 <= (last - first).days < DAYS_MAX:
            raise http_error(400, f"first and last must span 1 to {DAYS_MAX} days since 1900: correct them")
        if complete_from is not None and complete_from > first:
            raise pending
        try:
            return view.reveal(_counter.report(view, index, firm, DateRange(first, last), now), firm)
        except TouchesPendingError:
            raise pending from None
