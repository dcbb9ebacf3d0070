"""The trade search screen: a free-text query and filters, both kept in the URL."""

import unicodedata
from collections.abc import AsyncIterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import date, datetime
from decimal import Decimal
from functools import partial
from urllib.parse import urlencode

from adapters.links.http.call import HttpRequest, HttpResponse, see_other
from canonical.result import TradeStatus
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.trade_view.trade_summary import OPEN
from node.reporting.breaks.base.queue_models import WorkQueue
from node.reporting.breaks.open_trades.backlog import is_processing
from node.reporting.breaks.settlement_search import narrow_search, select_tasks
from node.reporting.breaks.verdicts import name_trades
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import (
    TRADES_MAX,
    SearchLimitError,
    SearchQuery,
    parse_search_line,
    parse_typed_amount,
)
from node.reporting.trade_index.search_totals import TOTALLED_MAX, SearchTotals
from node.web.page.queue.queue_table import load_queue
from node.web.page.reports.counted_trades import COUNTED, CountedTrades, find_counted
from node.web.page.reports.fund_export import build_fund_rows, list_columns
from node.web.page.reports.rejected_search import search_rejected
from node.web.page.shell import workbook
from node.web.page.shell.day_fields import parse_day
from node.web.page.shell.export import PREPARE_SECONDS, Rows, csv_response, table_response, text
from node.web.page.shell.renderer import Translator, get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.trade_lists import TradeLine, TradeLines, search_trade_lines, wait_for_full_index
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.workflow.audit_trail.guests import describe_guest_side

PATH, FILE = "/trades", "/trades.csv"
FUND_FILES = ("/funds.xlsx", "/funds.csv")
EXPORTED_AT_ONCE = 50  # trades, each with up to 1,000 funds
SECONDS_MAX = 0.3  # for the index to catch up
DIGITS_MAX = 18
_DAYS = ("first", "last")
_AMOUNTS = ("amount_from", "amount_to")
STATES: Mapping[str, frozenset[TradeStatus]] = {
    "open": frozenset(OPEN),
    "agreed": frozenset({TradeStatus.MATCH_AGREED}),
    "cancelled": frozenset({TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED}),
}
_CONDITIONS = ("reference", "security", "fund", "counterparty", *_DAYS, "settles", *_AMOUNTS, "state")
FIELDS = ("words", *_CONDITIONS, COUNTED, "before")


class InvalidFilterError(Exception):
    """A search filter has an invalid value. The message is the field's name."""


@dataclass(frozen=True, slots=True)
class TradeSearchPage:
    """The search screen's data. meant: the parsed search. wrong: the key of an error text.

    complete_from: the first day that is fully indexed; None if all are. unknown: if nothing was found, the
    words that no trade has. totals: of all pages; None for a third party, or if there are too many trades.
    """

    found: TradeLines
    meant: SearchQuery
    complete_from: date | None = None
    wrong: str = ""
    unknown: tuple[str, ...] = ()
    totals: SearchTotals | None = None
    other_items: int = 0  # for "needs you": the items of the work queue that are no trade
    counted: CountedTrades | None = None


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of the trade search and its exports."""
    export = partial(_export, sources)
    return (
        PageView(PATH, Permission.TRADES, partial(_trades, sources), tab="trades"),
        *(
            PageView(path, Permission.TRADES, partial(export, path), seconds_max=PREPARE_SECONDS)
            for path in (FILE, *FUND_FILES)
        ),
    )


async def _trades(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult | HttpResponse:
    asked = {name: value for name, value in call.query.items() if name in FIELDS and value.strip()}
    if asked != call.query:  # drop empty fields, so that the URL is fit to share
        return see_other(_address(PATH, asked))
    found = await search_trades(sources, reader, asked, reader.language)
    return await _show(sources, found, asked, reader)


async def _show(
    sources: PageData, found: TradeSearchPage, asked: Mapping[str, str], reader: Viewer
) -> ViewResult:
    search = {name: value for name, value in asked.items() if name != "before"}
    values = {
        "page": found,
        "rejected": await search_rejected(sources, reader, asked),
        "asked": asked,
        "is_processing": await sources.ask(lambda store, _: is_processing(store, reader.rights)),
        "states": tuple(STATES),
        "has_conditions": bool(asked.keys() - {"words", COUNTED, "before"}),
        "is_whole": reader.rights.copy_scope is None,
        "file": _address(FILE, search),
        "fund_files": [_address(path, search) for path in FUND_FILES],
        "limits": {"rows": workbook.ROWS_MAX, "count": TOTALLED_MAX},
        "newest": _address(PATH, search),
        "older": _address(PATH, {**asked, "before": str(found.found.next)}),
    }
    return ViewResult("trades.html", values)


def open_trades_url(fund: str, counterparty: str, settles: date) -> str:
    """Return the search URL for a fund's open trades that settle on a day."""
    asked = {"fund": fund, "counterparty": counterparty, "settles": settles.isoformat(), "state": "open"}
    return _address(PATH, {name: value for name, value in asked.items() if value})


def _address(path: str, asked: Mapping[str, str]) -> str:
    return f"{path}?{urlencode(asked)}" if asked else path


async def search_trades(
    sources: PageData, reader: Viewer, asked: Mapping[str, str], language: str | None = None
) -> TradeSearchPage:
    """Run a search. The words and links of Today's counts find their trades in the firm's work queue."""
    at, queue, others = sources.now(), None, 0
    counted = await find_counted(sources, reader, asked[COUNTED]) if COUNTED in asked else None
    if counted is not None and counted.fault:
        return TradeSearchPage(TradeLines((), None), SearchQuery(), wrong=counted.fault)
    with suppress(SearchLimitError):  # the search itself reports it
        typed = parse_search_line(asked.get("words", ""), at.date())
        if reader.rights.copy_scope is None and typed.needs_queue:
            queue = await load_queue(sources, reader, is_fresh=True)
            others = sum(not name_trades(item) for item in select_tasks(queue, typed))
    page = await sources.ask(partial(_page, reader.rights, asked, at, queue=queue, counted=counted), language)
    return replace(page, other_items=others, counted=counted)


def _page(
    rights: AccessRights,
    asked: Mapping[str, str],
    at: datetime,
    store: StoreReader,
    index: TradeIndex,
    *,
    queue: WorkQueue | None,
    counted: CountedTrades | None,
) -> TradeSearchPage:
    meant = SearchQuery()
    try:
        meant = build_search(asked, at.astimezone(store.zone).date())
        filled = index.catch_up(store, SECONDS_MAX)
        if counted is not None:
            meant = meant.narrow(counted.ids)
        if rights.copy_scope is None:
            meant = narrow_search(store, index, rights.institution, meant, queue)
        found, unknown = search_trade_lines(rights, meant, store, index), tuple[str, ...]()
        if not found.lines and rights.copy_scope is None:
            typed_as = {word.lower(): word for word in _plain(asked.get("words", "")).split()}
            unknown = tuple(typed_as.get(one, one) for one in index.unknown(rights.institution, meant.words))
        totals = (
            index.totals(rights.institution, meant) if found.lines and rights.copy_scope is None else None
        )
        return TradeSearchPage(found, meant, filled.complete_from, unknown=unknown, totals=totals)
    except SearchLimitError as error:
        return TradeSearchPage(TradeLines((), None), meant, wrong=f"refused_{error.reason}")
    except InvalidFilterError as error:
        return TradeSearchPage(TradeLines((), None), meant, wrong=f"unclear_{error}")


def build_search(asked: Mapping[str, str], today: date) -> SearchQuery:
    """Parse URL parameters into a search. Raises SearchLimitError, InvalidFilterError."""
    parsed = parse_search_line(asked.get("words", ""), today)
    first, last = (_day(asked, name) for name in _DAYS)
    days = [one for one in (parsed.traded, _range(first, last)) if one is not None]
    least, most = (_amount(asked, name) for name in _AMOUNTS)
    leasts = [one for one in (parsed.amount_from, least) if one is not None]
    mosts = [one for one in (parsed.amount_to, most) if one is not None]
    state = asked.get("state")
    if state is not None and state not in STATES:
        raise InvalidFilterError("state")
    before = asked.get("before", "")
    if before and not (before.isascii() and before.isdecimal() and len(before) <= DIGITS_MAX):
        raise InvalidFilterError("before")
    found = replace(
        parsed,
        reference=asked.get("reference", ""),
        security=asked.get("security", ""),
        fund=asked.get("fund", ""),
        counterparty=asked.get("counterparty", ""),
        traded=DateRange(max(d.first for d in days), min(d.last for d in days)) if days else None,
        settles=_day(asked, "settles"),
        amount_from=max(leasts, default=None),
        amount_to=min(mosts, default=None),
        statuses=STATES[state] if state is not None else parsed.statuses,
        before=int(before) if before else None,
    )
    found.check()
    return found


def _range(first: date | None, last: date | None) -> DateRange | None:
    return DateRange(first or date.min, last or date.max) if first or last else None


def _day(asked: Mapping[str, str], name: str) -> date | None:
    try:
        return parse_day(asked[name]) if name in asked else None
    except ValueError:
        raise InvalidFilterError("day") from None


def _amount(asked: Mapping[str, str], name: str) -> Decimal | None:
    if name not in asked:
        return None
    amount = parse_typed_amount(asked[name])
    if amount is None:
        raise InvalidFilterError("amount")
    return amount


def _plain(text: str) -> str:
    """Convert full-width letters and digits to ASCII."""
    return unicodedata.normalize("NFKC", text)


async def _export(
    sources: PageData, path: str, call: HttpRequest, reader: Viewer
) -> ViewResult | HttpResponse:
    """Export a search with a row for each trade or fund. A workbook that is too large is refused first."""
    asked = {name: value for name, value in call.query.items() if name in FIELDS and value.strip()}
    say, file = get_translator(reader.language), path.removeprefix("/")
    await wait_for_full_index(sources)
    first = await search_trades(sources, reader, asked)
    if first.wrong:
        return see_other(_address(PATH, asked))
    if path == FILE:
        columns = [*say.texts["trades_columns"].split("|"), say("guests_side")]
        return await csv_response("trades", columns, _rows(sources, reader.rights, first.meant, say))
    batches = read_fund_rows(sources, reader.rights, first.meant, say)
    if file.endswith(".xlsx") and first.found.lines and reader.rights.copy_scope is None:
        with suppress(workbook.TooManyRowsError):
            # The index undercounts: it knows neither the funds of an unpaired trade nor a fund's parts.
            if (first.totals.funds if first.totals is not None else TOTALLED_MAX) <= workbook.ROWS_MAX:
                return await export_funds(file, await workbook.check_length(batches), say)
        return await _show(sources, replace(first, wrong="export_too_many_rows"), asked, reader)
    return await export_funds(file, batches, say)


async def export_funds(file: str, batches: AsyncIterator[workbook.Batch], say: Translator) -> HttpResponse:
    """Stream the rows of `read_fund_rows`, for the page and the API."""
    return await table_response(file, say("export_sheet"), list_columns(say), batches)


async def read_fund_rows(
    sources: PageData, rights: AccessRights, asked: SearchQuery, say: Translator
) -> AsyncIterator[workbook.Batch]:
    """Yield a row for each fund of a search's trades. The index must be complete."""

    def read(some: SearchQuery, store: StoreReader, index: TradeIndex) -> tuple[workbook.Batch, int | None]:
        found = search_trade_lines(rights, some, store, index)
        return build_fund_rows(store, rights, found.lines, say), found.next

    before: int | None = asked.before
    while True:
        rows, before = await sources.ask(partial(read, replace(asked, before=before, limit=EXPORTED_AT_ONCE)))
        yield rows
        if before is None:
            return


async def _rows(
    sources: PageData, rights: AccessRights, asked: SearchQuery, say: Translator
) -> AsyncIterator[Rows]:
    def read(some: SearchQuery, store: StoreReader, index: TradeIndex) -> tuple[Rows, int | None]:
        found, describe = (
            search_trade_lines(rights, some, store, index),
            partial(describe_guest_side, store, rights),
        )
        return [[*_row(one, say), describe(one.id, say.language)] for one in found.lines], found.next

    before: int | None = asked.before
    while True:
        rows, before = await sources.ask(partial(read, replace(asked, before=before, limit=TRADES_MAX)))
        yield rows
        if before is None:
            return


def _row(line: TradeLine, say: Translator) -> list[object]:
    """Format a trade as an export row, with plain numbers that a spreadsheet can calculate with."""
    return [
        line.trade_date.isoformat(),
        line.settlement_date.isoformat(),
        say(f"value_{line.side}"),
        line.japan_code,
        line.isin,
        text(line.security_in(say.language)),
        *(f"{value:f}" if value is not None else "" for value in (line.quantity, line.price, line.amount)),
        line.currency,
        text(line.counterparty),
        say(line.state),
        line.matched,
        line.funds,
        text(" ".join(line.ours)),
        text(" ".join(line.theirs)),
        text(line.id),
        f"{line.percent_price:f}" if line.percent_price is not None else "",
        say(f"outcome_{line.settlement}") if line.settlement else "",
    ]
