"""Reports: a firm's touches, match rate, counterparties, breaks and fails, and each figure's trades."""

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal
from functools import partial
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode
from weakref import WeakKeyDictionary

from adapters.links.http.call import HttpRequest
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.breaks.base.touch_causes import Touch
from node.reporting.breaks.queue.settlement_queue import list_settlement_problems
from node.reporting.breaks.touches.message_touches import find_last_rejection_day
from node.reporting.breaks.touches.touches import BREAK_CAUSES, TouchesPendingError
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.stats.period_figures import DURATIONS, TRADES, add_amount, select_trades
from node.reporting.stats.period_trades import (
    TRADES_MAX,
    Period,
    PeriodCounter,
    PeriodTrade,
    Progress,
)
from node.reporting.stats.touch_figures import (
    TouchCounter,
    build_touch_report,
    list_stopped_messages,
    select_frequent_subjects,
)
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.period_rows import count_period
from node.reporting.trade_index.search_query import SearchQuery
from node.web.page.reports.report_address import (
    DAYS_MAX,
    END_OF_DAY,
    PATH,
    PRESETS,
    TRADES_PATH,
    ReportAddress,
    ReportAddressError,
    parse_report_address,
)
from node.web.page.reports.report_tables import (
    STOPPED,
    STRAIGHT,
    TOUCH_FIGURES,
    ReportWording,
    build_report_tables,
)
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.trade_lists import search_trade_lines
from node.web.page.shell.views import PageView, Viewer, ViewResult

INDEX_SECONDS = 2.0  # per request, for the index to catch up
COUNT_SECONDS = 4.0  # per request, for counting trades that are not cached
TOUCH_SECONDS = 2.0  # and for reading their touches
PAGE_TRADES = 50
CUTOFFS = (*(f"{hour}:00" for hour in range(15, 22)), END_OF_DAY)
MESSAGES_MAX = 1_000  # listed behind one figure
_DIGITS_MAX = 18
_PARTS: Final = ("", "messages", "subjects")
_COUNTERS: Final = WeakKeyDictionary[PageData, tuple[PeriodCounter, TouchCounter]]()


@dataclass(frozen=True, slots=True)
class _Counted:
    """A request with its period's trades."""

    store: StoreReader
    index: TradeIndex
    reader: Viewer
    query: Mapping[str, str]
    address: ReportAddress
    trades: list[PeriodTrade]
    problems: list[QueueItem]
    now: datetime

    def list_touches(self, counter: TouchCounter) -> list[Touch]:
        """List the touches of these trades, and of messages without one. Raises TouchesPendingError."""
        found = counter.read(
            self.store,
            self.index,
            self.reader.rights.institution,
            self.address.days,
            self.now,
            problems=self.problems,
        )
        other = self.store.network_state.guests.get_present_firm(self.address.counterparty)
        return [one for one in found if other in ("", one.counterparty)]


_Presenter = Callable[[TouchCounter, _Counted], tuple[str, dict[str, Any]]]


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the report, and the list of a figure's trades."""

    async def serve(present: _Presenter, call: HttpRequest, reader: Viewer) -> ViewResult:
        return await _serve(sources, present, call.query, reader)

    return (
        PageView(PATH, Permission.INSTITUTION, partial(serve, _report), tab="reports"),
        PageView(TRADES_PATH, Permission.INSTITUTION, partial(serve, _figure_trades)),
    )


async def show_figure(sources: PageData, reader: Viewer, query: Mapping[str, str]) -> ViewResult:
    """List a figure's trades. The values have their `ids` and a `title`, unless they cannot be counted."""
    return await _serve(sources, _figure_trades, query, reader)


async def _serve(
    sources: PageData, present: _Presenter, query: Mapping[str, str], reader: Viewer
) -> ViewResult:
    counter, touches = _COUNTERS.setdefault(sources, (PeriodCounter(), TouchCounter(TOUCH_SECONDS)))
    build = partial(_build, counter, partial(present, touches), query=query, reader=reader, now=sources.now())
    return await sources.ask(build, reader.language)


def _build(
    counter: PeriodCounter,
    present: Callable[[_Counted], tuple[str, dict[str, Any]]],
    store: StoreReader,
    index: TradeIndex,
    *,
    query: Mapping[str, str],
    reader: Viewer,
    now: datetime,
) -> ViewResult:
    """Count the period's trades and present them, or say why that cannot be done yet."""
    firm, today = reader.rights.institution, now.astimezone(store.zone).date()
    complete_from = index.catch_up(store, INDEX_SECONDS).complete_from
    latest = _choose_last_day(store, index, firm, today)
    values = _chooser(store, reader, parse_report_address({}, latest))
    try:
        address = parse_report_address(query, latest)
        values = _chooser(store, reader, address)
        period = Period(firm, address.days, address.counterparty, address.by)
        _check_period(store, period)
        problems = list_settlement_problems(store, index, firm, address.days, now)
        found = counter.count(store, period, today, COUNT_SECONDS, problems)
        is_indexed = complete_from is None or complete_from <= address.days.first
        if isinstance(found, Progress) or not is_indexed:
            values["progress"] = found if isinstance(found, Progress) else None
            return ViewResult("reports_waiting.html", values, HTTPStatus.SERVICE_UNAVAILABLE)
        template, more = present(_Counted(store, index, reader, query, address, found, problems, now))
    except TouchesPendingError:
        return ViewResult("reports_waiting.html", values | {"progress": None}, HTTPStatus.SERVICE_UNAVAILABLE)
    except ReportAddressError as error:
        limits = {"days": DAYS_MAX, "trades": TRADES_MAX}
        values |= {"wrong": get_translator(reader.language)(str(error), **limits), "typed": query}
        return ViewResult("reports_waiting.html", values, HTTPStatus.BAD_REQUEST)
    return ViewResult(template, values | more)


def _choose_last_day(store: StoreReader, index: TradeIndex, firm: str, today: date) -> date:
    """Return the day on which a preset ends. A rejection counts on its own day, which may have no trade."""
    latest = index.latest_day(firm, today) or today
    rejected = min(find_last_rejection_day(store, firm) or latest, today)
    # Even the shortest period keeps the latest trades.
    return rejected if 0 < (rejected - latest).days < PRESETS[0] else latest


def _chooser(store: StoreReader, reader: Viewer, address: ReportAddress) -> dict[str, Any]:
    """Return the values of the form that chooses period, cut-off and counterparty."""
    firms = set(count_period(store.settings.data_folder, reader.rights.institution, address.days))
    if _is_visible(store, reader.rights.institution, address.counterparty):
        firms.add(address.counterparty)
    firms = set(map(store.network_state.guests.get_present_firm, firms))
    return {
        "address": address,
        "wording": ReportWording(get_translator(reader.language)),
        "presets": PRESETS,
        "cutoffs": sorted({*CUTOFFS, address.cutoff}),
        "firms": {lei: store.name_of(lei) for lei in sorted(firms, key=store.name_of)},
        "wrong": "",
        "typed": {},
    }


def _is_visible(store: StoreReader, firm: str, other: str) -> bool:
    """Return whether an LEI names a firm, and not another sponsor's guest."""
    return (
        other in store.network_state.now.by_lei and store.network_state.now.sponsors.get(other, firm) == firm
    )


def _check_period(store: StoreReader, period: Period) -> None:
    if period.counterparty and not _is_visible(store, period.institution, period.counterparty):
        raise ReportAddressError("reports_wrong_counterparty")
    sizes = count_period(store.settings.data_folder, period.institution, period.days)
    if sum(size for lei, size in sizes.items() if period.counterparty in ("", lei)) > TRADES_MAX:
        raise ReportAddressError("reports_wrong_size")


def _report(counter: TouchCounter, counted: _Counted) -> tuple[str, dict[str, Any]]:
    address = counted.address
    tables = build_report_tables(counted.trades, address.days, address.rank, counted.store.name_of)
    days = Counter(date.fromordinal(one.row.trade_date) for one in counted.trades)
    firm = counted.reader.rights.institution
    touches = build_touch_report(counted.store, firm, address.days, counted.list_touches(counter), days)
    rows = [(touches, one) for one in touches.causes]
    # The ranking has the most frequent cause first, so that one is written last.
    main_causes = {
        one.counterparty_lei: f"touch.{one.cause}"
        for one in reversed(touches.causes)
        if one.cause in BREAK_CAUSES
    }
    return "reports.html", {
        "tables": tables,
        "main_causes": main_causes,
        "touches": touches,
        "touch_rows": rows,
        "durations": DURATIONS,
    }


def _figure_trades(counter: TouchCounter, counted: _Counted) -> tuple[str, dict[str, Any]]:
    figure, currency = counted.query.get("figure", TRADES), counted.query.get("currency", "")
    before = counted.query.get("before", "")
    is_number = before.isascii() and before.isdecimal() and len(before) <= _DIGITS_MAX
    wording = ReportWording(get_translator(counted.reader.language))
    narrowing = {name: counted.query.get(name, "") for name in ("currency", "part", "unnamed")}
    if not wording.figure(figure) or (before and not is_number) or narrowing["part"] not in _PARTS:
        raise ReportAddressError("reports_wrong_address")
    trades, messages = _select(counter, counted, figure)
    chosen = select_trades(trades, TRADES, currency)
    amounts: dict[str, Decimal] = {}
    for trade in chosen:
        add_amount(amounts, trade)
    rest = [trade.row for trade in chosen if not before or trade.row.number < int(before)]
    asked = SearchQuery(only=frozenset(row.id for row in rest[:PAGE_TRADES]), limit=PAGE_TRADES)
    link = partial(counted.address.trades, figure, **narrowing)
    scope = (
        wording.figure(figure),
        counted.store.name_of(counted.address.counterparty),
        wording.days(counted.address.days),
    )
    return "report_trades.html", {
        "figure": figure,
        "title": " · ".join(filter(None, scope)),
        "ids": frozenset(trade.row.id for trade in chosen),
        "search": "/trades?" + urlencode({"counted": f"report:{link().partition('?')[2]}"}),
        "count": len(chosen),
        "stopped": len(messages),
        "names": {one.counterparty: counted.store.name_of(one.counterparty) for one in messages},
        "messages": [] if before else sorted(messages, key=lambda one: one.day, reverse=True)[:MESSAGES_MAX],
        "amounts": amounts,
        "lines": search_trade_lines(counted.reader.rights, asked, counted.store, counted.index).lines,
        "newest": link() if before else "",
        "older": link(before=rest[PAGE_TRADES - 1].number) if len(rest) > PAGE_TRADES else "",
    }


def _select(counter: TouchCounter, counted: _Counted, figure: str) -> tuple[list[PeriodTrade], list[Touch]]:
    """Return the trades that a figure counts, and its stopped messages."""
    if figure == STOPPED:
        return [], list_stopped_messages(counted.list_touches(counter))
    if figure == STRAIGHT:
        touched = {one.trade for one in counted.list_touches(counter)}
        return [one for one in counted.trades if one.row.id not in touched], []
    if figure not in TOUCH_FIGURES:
        return select_trades(counted.trades, figure), []
    touches = [one for one in counted.list_touches(counter) if one.cause is TOUCH_FIGURES[figure]]
    touches = _narrow_touches(touches, counted.query)
    touched = {one.trade for one in touches}
    return [one for one in counted.trades if one.row.id in touched], [one for one in touches if not one.trade]


def _narrow_touches(touches: list[Touch], query: Mapping[str, str]) -> list[Touch]:
    """Narrow a cause's touches to a count of its row. unnamed: the row without a known counterparty."""
    touches = [one for one in touches if not (query.get("unnamed") and one.counterparty)]
    match query.get("part"):
        case "messages":
            return [one for one in touches if not one.trade]
        case "subjects":
            return [one for some in select_frequent_subjects(touches).values() for one in some]
    return touches
