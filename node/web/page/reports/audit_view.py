"""The audit screen and its exports: who did and approved what, and when, with the values before and after."""

import re
from collections.abc import AsyncIterator, Iterator, Mapping
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import partial
from typing import Final
from urllib.parse import urlencode

from adapters.links.http.call import HttpRequest, HttpResponse, see_other
from canonical.fund_amounts import FUND_AMOUNTS
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.values import in_percent
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.rules.rule_labels import label_rule
from node.web.page.shell import workbook
from node.web.page.shell.day_fields import parse_day
from node.web.page.shell.digits import Pieces, highlight_difference
from node.web.page.shell.export import PREPARE_SECONDS, table_response
from node.web.page.shell.renderer import Translator, get_translator, in_language
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.web.page.shell.workbook import Cell
from node.web.page.trade.fund_figures import field_label, format_figure
from node.workflow.audit_trail.entries import load_audit_page
from node.workflow.audit_trail.models import (
    ENTRIES_MAX,
    TEXT_CHARACTERS_MAX,
    AuditChange,
    AuditEntry,
    AuditPage,
    AuditSearch,
    AuditStep,
)
from node.workflow.audit_trail.records import TRADES_MAX, TooManyTradesError

PATH: Final = "/audit"
FIELDS: Final = ("person", "trade", "first", "last", "before")
CHANGES_SHOWN_MAX: Final = 200  # of one entry; its export has all
_POSITION_DIGITS: Final = 18
_FIGURES: Final = ("quantity", "price", "unit_price", "factor", "days_accrued", *FUND_AMOUNTS)
_NUMBER: Final = re.compile(r"-?[0-9]+(\.[0-9]+)?")


class InvalidAuditSearchError(Exception):
    """A search cannot be run. The message is the code of the text that says why."""


@dataclass(frozen=True, slots=True)
class ChangeLine:
    """A changed value as the page shows it, with the differing digits marked."""

    subject: str
    label: str
    before: Pieces
    after: Pieces


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the audit screen and its exports. They need no right to act."""
    right = Permission.INSTITUTION
    return (
        PageView(PATH, right, partial(_audit, sources), tab="audit"),
        PageView(f"{PATH}.csv", right, partial(_export, sources, "audit.csv"), seconds_max=PREPARE_SECONDS),
        PageView(f"{PATH}.xlsx", right, partial(_export, sources, "audit.xlsx"), seconds_max=PREPARE_SECONDS),
    )


async def _audit(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult | HttpResponse:
    asked = _read_search_fields(call)
    if asked != call.query:  # drop empty fields, so that the address is fit to share
        return see_other(_address(PATH, asked))
    try:
        return _show(reader, asked, await _load(sources, reader, _parse(asked), reader.language))
    except InvalidAuditSearchError as error:
        return _show(reader, asked, wrong=str(error))


def _show(
    reader: Viewer, asked: Mapping[str, str], page: AuditPage | None = None, wrong: str = ""
) -> ViewResult:
    say, page = get_translator(reader.language), page or AuditPage(entries=(), next=None)
    search = {name: value for name, value in asked.items() if name != "before"}
    limits = {"trades": TRADES_MAX, "rows": workbook.ROWS_MAX, "characters": TEXT_CHARACTERS_MAX}
    values = {
        "entries": [
            (
                one,
                _action(one, say),
                [format_change(change, say) for change in one.changes[:CHANGES_SHOWN_MAX]],
            )
            for one in page.entries
        ],
        "asked": asked,
        "wrong": say(wrong, **limits) if wrong else "",
        "newest": _address(PATH, search),
        "older": _address(PATH, {**search, "before": str(page.next)}) if page.next is not None else "",
        "files": {kind: _address(f"{PATH}.{kind}", search) for kind in ("xlsx", "csv")},
    }
    return ViewResult("audit.html", values)


def _read_search_fields(call: HttpRequest) -> dict[str, str]:
    return {name: value for name, value in call.query.items() if name in FIELDS and value.strip()}


def _address(path: str, asked: Mapping[str, str]) -> str:
    return f"{path}?{urlencode(asked)}" if asked else path


def _parse(asked: Mapping[str, str]) -> AuditSearch:
    """Parse the address's parameters. Raises InvalidAuditSearchError."""
    if any(len(value) > TEXT_CHARACTERS_MAX for value in asked.values()):
        raise InvalidAuditSearchError("audit_too_long")
    try:
        first, last = (parse_day(asked[one]) if one in asked else None for one in ("first", "last"))
    except ValueError:
        raise InvalidAuditSearchError("unclear_day") from None
    if first is not None and last is not None and first > last:
        raise InvalidAuditSearchError("audit_day_order")
    before = asked.get("before", "")
    if before and not (before.isascii() and before.isdecimal() and len(before) <= _POSITION_DIGITS):
        raise InvalidAuditSearchError("unclear_before")
    person, trade = asked.get("person", ""), asked.get("trade", "")
    return AuditSearch(person, trade, first, last, int(before) if before else None)


async def _load(
    sources: PageData, reader: Viewer, search: AuditSearch, language: str | None = None
) -> AuditPage:
    """Load a page of entries. Raises InvalidAuditSearchError."""

    def question(store: StoreReader, index: TradeIndex) -> AuditPage:
        try:
            return load_audit_page(store, index, reader.rights.institution, search)
        except TooManyTradesError:
            raise InvalidAuditSearchError("audit_too_many_trades") from None

    return await sources.ask(question, language)


def _action(entry: AuditEntry, say: Translator) -> str:
    """Name an action; one that only a later release knows keeps its code."""
    return say.texts.get(f"audit_act_{entry.action}", entry.action)


def _label(field: str, say: Translator) -> str:
    if field in ("isin", "japan_code", "rules_version", "rules_since", "table_answer") or field.startswith(
        "person"
    ):
        return say(f"audit_{field}")
    if field.startswith("rules."):
        return label_rule(field, say)
    if field.startswith("link_"):
        return say("audit_link", kind=field.removeprefix("link_").replace("_", " "))
    if field.startswith(("funds_", "guests_")):
        return say(field)
    if field.startswith("ssi_"):
        return say("details_safekeeping" if field == "ssi_account" else field.replace("ssi_", "details_"))
    is_bond = field == "unit_price"
    return in_language(field_label("price" if is_bond else field, is_bond=is_bond), say.language)


def _values(change: AuditChange, say: Translator) -> Iterator[str]:
    """Yield the values before and after as people quote them: a side in words, a bond's price in percent."""
    for value in (change.before, change.after):
        if change.field == "side" and value:
            yield say(f"value_{value}")
        else:
            yield in_percent(value) if change.field == "unit_price" else value


def format_change(change: AuditChange, say: Translator) -> ChangeLine:
    """Label a changed value, and mark its differences."""
    field = change.field.removeprefix("unit_")
    is_date = field.endswith(("_date", "_since"))
    before, after = (
        say.cell(one) if is_date else format_figure(field, one, is_bond=False) for one in _values(change, say)
    )
    pieces = highlight_difference(before, after)
    if not (before and after):
        pieces = highlight_difference(before, before)[0], highlight_difference(after, after)[0]
    return ChangeLine(f"{change.reference} {change.fund}".strip(), _label(change.field, say), *pieces)


async def _export(
    sources: PageData, file: str, call: HttpRequest, reader: Viewer
) -> ViewResult | HttpResponse:
    asked, say = _read_search_fields(call), get_translator(reader.language)
    try:
        search = replace(_parse(asked), limit=ENTRIES_MAX)
        first = await _load(sources, reader, search)
        batches = _batches(sources, reader, search, first, say)
        if file.endswith(".xlsx"):
            batches = await workbook.check_length(batches)
    except InvalidAuditSearchError as error:
        return _show(reader, asked, wrong=str(error))
    except workbook.TooManyRowsError:
        return _show(reader, asked, wrong="audit_too_many_rows")
    header = [*say("audit_columns", zone=sources.time_zone).split("|"), say("guests_one"), say("guests_side")]
    return await table_response(file, say("audit"), header, batches)


async def _batches(
    sources: PageData, reader: Viewer, search: AuditSearch, page: AuditPage, say: Translator
) -> AsyncIterator[workbook.Batch]:
    number = 0
    while True:
        numbered = enumerate(page.entries, number + 1)
        yield [row for place, entry in numbered for row in _rows(place, entry, say)]
        if page.next is None:
            return
        number += len(page.entries)
        page = await _load(sources, reader, replace(search, before=page.next))


def _rows(number: int, entry: AuditEntry, say: Translator) -> Iterator[list[Cell]]:
    """Yield a row for each changed value, or one row. All rows of an entry have its number."""
    ended = "rejected" if entry.outcome == "rejected" else "ended"
    head: list[Cell] = [
        number,
        *_step_cells(entry.by),
        _action(entry, say),
        say(f"audit_channel_{entry.channel}") if entry.channel else "",
        say(f"audit_outcome_{entry.outcome}"),
        *_step_cells(entry.approved or entry.rejected),
        say("audit_approved") if entry.approved else say(f"audit_{ended}") if entry.rejected else "",
    ]
    tail: list[Cell] = [" ".join(entry.counterparty_references), entry.counterparty, entry.trade, entry.file]
    own = "" if entry.action == "upload" else " ".join(entry.references)
    origin = say(f"guests_origin_{entry.origin}") if entry.origin else None
    for change in entry.changes or (None,):
        cells: list[Cell] = [None] * 4
        if change is not None:
            is_figure = change.field in _FIGURES or change.field.startswith("fee ")
            values = [Decimal(v) if is_figure and _NUMBER.fullmatch(v) else v for v in _values(change, say)]
            cells = [change.fund, _label(change.field, say), *values]
        yield [
            *head,
            (change and change.reference) or own,
            *tail,
            *cells,
            entry.by.position,
            entry.guest,
            origin,
        ]


def _step_cells(step: AuditStep | None) -> list[Cell]:
    return [step.at, step.name, step.login, step.comment] if step is not None else [None] * 4
