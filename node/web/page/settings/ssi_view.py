"""The SSI section of Settings: current SSIs, changes that await approval, a form, import and export."""

from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final
from zoneinfo import ZoneInfo

from pydantic import Field, TypeAdapter, ValidationError

from adapters.formats.delimited.cells import normalize_cell
from adapters.formats.delimited.recogniser import IGNORED
from adapters.links.http.call import FORM, HttpRequest, HttpResponse, Route, http_error, see_other
from adapters.messages import LANGUAGES
from canonical.currencies import MINOR_UNITS
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import FAULTS_MAX, ListRow
from node.pipeline.clients.permissions import Permission
from node.pipeline.ssis.ssi import SsiChange, list_approved_ssis, list_ssi_changes
from node.pipeline.ssis.ssi_columns import SSI_FIELDS
from node.pipeline.ssis.ssi_input import (
    CHAIN,
    CLEAR,
    COLUMNS,
    FIELDS,
    KEYS,
    VALUES,
    format_ssi,
    mark_ssi,
    normalize_ssi_fields,
)
from node.pipeline.ssis.ssi_lists import SsiListReader, describe_unsent_numbers
from node.pipeline.ssis.ssi_merge import CHANGES_MAX, MergedSsis, select_current
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.text_folding import fold_text
from node.web.api.ssi_review import SsiReview, SsiReviewer
from node.web.api.ssis import ROWS_MAX, build_requests
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.day_fields import to_iso_day
from node.web.page.shell.export import table_response
from node.web.page.shell.multipart import MULTIPART, MultipartField, find_uploaded_file
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import add_previews, read_previewed
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult
from node.web.page.shell.workbook import Cell
from node.workflow.action_handlers.protocol import ActionStatus

PATH: Final = "/settlement"
FILE_BYTES_MAX: Final = 5 * 1024 * 1024
LISTED_MAX: Final = 200
FUNDS_MAX: Final = 1_000  # in the form's list; a search narrows it
_ID_CHARACTERS: Final = 64
_CHANGES: Final = TypeAdapter[list[StandingDetail]](
    Annotated[list[StandingDetail], Field(min_length=1, max_length=CHANGES_MAX)]
)
_USUAL: Final = ("since", "place", "agent", "safekeeping")  # the form folds the other values away
_MARKETS: Final = ("AU", "CA", "CH", "DE", "FR", "GB", "HK", "IT", "JP", "KR", "NL", "SG", "TW", "US")
_OFFERED: Final = ("account", "market", "since")  # an address fills in no bank or account number
_STATUSES: Final = (*ActionStatus, "unchanged")


@dataclass(frozen=True, slots=True)
class SsiRow:
    """An SSI as displayed, by form field. mark: selects it for editing. people: proposer and approver."""

    fields: Mapping[str, str]
    mark: str
    is_end: bool
    is_fund_unknown: bool
    people: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class PendingSsiChange:
    """An SSI change that awaits approval. at: in market time. unknown: the codes that name no fund."""

    change: SsiChange
    person: str
    at: datetime
    review: SsiReview
    unknown: Sequence[str]
    can_answer: bool


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the section's view and its exports."""
    right, files = Permission.INSTITUTION, ("ssis.xlsx", "ssis.csv")
    return (
        PageView(PATH, right, partial(_show, sources), section="details"),
        *(PageView(f"{PATH}/{file}", right, partial(_export, sources, file)) for file in files),
    )


def routes(guard: PageAccess, sources: PageData, asking: ActionClient, framed: Framed) -> tuple[Route, ...]:
    """Return the POST routes that review, propose and approve SSIs."""
    act = Permission.ACT
    return (
        guard.act(PATH, act, partial(_submit_form, sources, asking, framed)),
        guard.act(
            f"{PATH}/import",
            act,
            partial(_import, sources, asking, framed),
            FILE_BYTES_MAX,
            (FORM, MULTIPART),
        ),
        guard.act(f"{PATH}/propose", act, partial(_submit_reviewed, asking), FILE_BYTES_MAX),
        guard.act(f"{PATH}/answer", Permission.APPROVE, partial(_answer, asking)),
    )


def _today(sources: PageData) -> date:
    return sources.now().astimezone(ZoneInfo(sources.time_zone)).date()


def _open(sources: PageData, reader: Viewer, store: StoreReader) -> SsiReviewer:
    return SsiReviewer(store, reader.rights.institution, _today(sources))


async def _show(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    status = call.query.get("told", "")
    values = await sources.ask(lambda store, _: _list(sources, reader, store, call.query))
    return _show_list({**values, "told": status if status in _STATUSES else ""})


def _show_list(values: Mapping[str, Any]) -> ViewResult:
    names = (one.change.id for one in values["waiting"])
    previews = {name: ("answer details", {"change": name, "approves": "Y"}) for name in names}
    return ViewResult("details.html", values, previews=previews)


def _list(sources: PageData, reader: Viewer, store: StoreReader, query: Mapping[str, str]) -> dict[str, Any]:
    """Build the section's values. query: `search`, and `like`, the mark of the SSI that fills the form.

    `fields` names those of its fields for which instructions are held.
    """
    reviewer, search = _open(sources, reader, store), query.get("search", "").strip()[:_ID_CHARACTERS]
    every = list_ssi_changes(store.connection, reader.rights.institution)
    approved, funds = dict(list_approved_ssis(every)), reviewer.funds.search(search, FUNDS_MAX)
    found, codes = select_current(approved, _today(sources)), {one.account.code for one in funds}
    if text := fold_text(search):
        found = [
            one
            for one in found
            if one.account in codes or text in fold_text(" ".join(format_ssi(one).values()))
        ]
    rows = [_build_row(reviewer, one, approved[one]) for one in found[:LISTED_MAX]]
    like = query.get("like")
    edited = next((format_ssi(one) for one in approved if mark_ssi(one) == like), None) if like else None
    holding = [name for name in query.get("fields", "").split() if edited and name in VALUES]
    offered = {name: query.get(name, "")[:_ID_CHARACTERS] for name in _OFFERED}
    pending = [one for one in every if one.answer is None and not one.proposed.funds]
    return {
        "rows": rows,
        "count": len(found),
        "search": search,
        "funds": funds,
        "keys": KEYS,
        "has_all_funds": not search and len(funds) < FUNDS_MAX,
        "markets": sorted({*_MARKETS, *(one.market for one in approved if one.market)}),
        "currencies": sorted(MINOR_UNITS),
        "further": [name for name in ("security", *VALUES) if name not in (*_USUAL, *CHAIN)],
        "usual": _USUAL,
        "chain": CHAIN,
        "waiting": [_build_pending(reviewer, one, reader, ZoneInfo(sources.time_zone)) for one in pending],
        "is_still": bool(pending),  # a review must not change while it is read
        "filled": [name for name in VALUES if any(row.fields[name] for row in rows)],
        "typed": edited or dict.fromkeys(FIELDS, "") | offered,
        "is_edited": edited is not None,
        "is_typed": False,
        "wrong": dict.fromkeys(holding, "offer_field_holds"),
        "can_propose": reader.person.may(Permission.ACT),
    }


def _build_row(reviewer: SsiReviewer, detail: StandingDetail, change: SsiChange) -> SsiRow:
    return SsiRow(
        format_ssi(detail),
        mark_ssi(detail),
        detail.is_end,
        bool(reviewer.funds.list_unknown([detail])),
        tuple(
            one.full_name or one.person
            for one in (change.proposed, change.endorsement, change.answer)
            if one is not None
        ),
    )


def _build_pending(reviewer: SsiReviewer, one: SsiChange, reader: Viewer, zone: ZoneInfo) -> PendingSsiChange:
    return PendingSsiChange(
        change=one,
        person=one.proposed.full_name or one.proposed.person,
        at=from_microseconds(one.proposed.at).astimezone(zone),
        review=reviewer.review(one.proposed.details),
        unknown=reviewer.funds.list_unknown(one.proposed.details),
        can_answer=_can_answer(one, reader),
    )


def _can_answer(one: SsiChange, reader: Viewer) -> bool:
    person = reader.person
    return person.may(Permission.APPROVE) and not one.is_by(person.name, person.full_name)


async def _export(sources: PageData, file: str, _call: HttpRequest, reader: Viewer) -> HttpResponse:
    """Export the current SSIs with the columns that the import reads, in any language."""

    def tabulate(reviewer: SsiReviewer) -> list[list[Cell]]:
        return [_build_cells(reviewer, one) for one in select_current(reviewer.current, _today(sources))]

    async def batches() -> AsyncIterator[list[list[Cell]]]:
        yield rows

    rows = await sources.ask(lambda store, _: tabulate(_open(sources, reader, store)))
    if len(rows) > ROWS_MAX and file.endswith(".xlsx"):
        raise http_error(400, f"an Excel export is limited to {ROWS_MAX} SSIs: export them as CSV")
    return await table_response(file, "SSI", COLUMNS, batches())


def _build_cells(reviewer: SsiReviewer, detail: StandingDetail) -> list[Cell]:
    fund = reviewer.funds.find(detail.account) if detail.account else None
    cells: dict[str, Cell] = {**format_ssi(detail), "since": detail.since}
    cells |= {"fund_name": fund.name if fund else None, "remove": "yes" if detail.is_end else None}
    return [cells[name] for name in COLUMNS]


async def _import(
    sources: PageData, asking: ActionClient, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    """Show what an uploaded file would change. Nothing is stored."""
    try:
        carried = MultipartField("", form.get("name", "-"), urlsafe_b64decode(form.get("content", "")))
    except ValueError:
        raise http_error(400, "this form has no valid file: import it again") from None
    file = find_uploaded_file(call) or carried
    choices = [(field, place) for place, field in form.items() if place.startswith("column ") and field]
    review = await sources.ask(
        lambda store, _: _review_file(_open(sources, reader, store), file, choices, _today(sources))
    )
    return framed(await add_previews(asking, reader, review), call, reader)


def _review_file(
    reviewer: SsiReviewer, file: MultipartField, choices: Sequence[tuple[str, str]], today: date
) -> ViewResult:
    """Review a file, with a form that assigns its columns."""
    lists = SsiListReader(reviewer.funds.identify, today, choices, reviewer.funds.is_broker, reviewer.charset)
    filled, result = lists.list_columns(file.content), _review_rows(reviewer, file, lists)
    values = {
        "columns": filled,
        "skipped": [column.name for column, field in filled if field == IGNORED],
        "fields": list(SSI_FIELDS),
        "file_name": file.file,
        "content": urlsafe_b64encode(file.content).decode(),
    }
    return replace(result, values={**result.values, **values})


def _review_rows(reviewer: SsiReviewer, file: MultipartField, lists: SsiListReader) -> ViewResult:
    try:
        rows = lists.read_rows(Path(file.file or ""), file.content, "Assign or skip each column below.")
    except SetupError as error:
        return _review(reviewer, MergedSsis(), str(error).splitlines())
    if len(rows) > ROWS_MAX:
        return _review(reviewer, MergedSsis(), [f"A file may have {ROWS_MAX:,} rows: split it."])
    return _review(reviewer, reviewer.merge(rows, normalize_cell))


def _review(reviewer: SsiReviewer, merged: MergedSsis, errors: Sequence[str] = ()) -> ViewResult:
    values = {
        "merged": merged,
        "faults": merged.faults[:FAULTS_MAX],
        "errors": errors,
        "notes": describe_unsent_numbers(merged.changes),
        "gaps": [dict(zip(LANGUAGES, one, strict=True)) for one in reviewer.describe_gaps(merged.changes)],
        "review": reviewer.review(merged.changes),
        "changes": _CHANGES.dump_json(list(merged.changes), exclude_none=True).decode(),
        "path": PATH,
    }
    request = (
        "propose details",
        {"details": _CHANGES.dump_python(list(merged.changes), mode="json", exclude_none=True)},
    )
    return ViewResult("ssi_review.html", values, previews={"ssis": request} if merged.changes else {})


async def _submit_form(
    sources: PageData, asking: ActionClient, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    """Review or propose the form's SSI, or show the form again with its invalid fields.

    The form states the whole SSI. A removal is always reviewed first.
    """
    market = form.get("other_market", "").strip() or form.get("market", "")
    typed = normalize_ssi_fields({**form, "market": market, "since": to_iso_day(form.get("since", ""))})
    is_removal = "remove" in form or not any(typed[name] for name in VALUES)
    row = ListRow(0, typed | {name: typed[name] or CLEAR for name in VALUES} | {"remove": str(is_removal)})
    merged, status = await sources.ask(lambda store, _: _open(sources, reader, store).merge([row])), "wrong"
    if not merged.faults:
        if is_removal or "review" in form:
            review = await sources.ask(lambda store, _: _review(_open(sources, reader, store), merged))
            return framed(await add_previews(asking, reader, review), call, reader)
        status = await _propose(asking, reader, merged.changes) if merged.changes else "unchanged"
    if status in (ActionStatus.PROPOSED, "unchanged"):
        return _redirect(status)
    wrong = {one.field if one.field in typed else "since": one.cause for one in merged.faults}
    values = await sources.ask(lambda store, _: _list(sources, reader, store, {}))
    values |= {"told": status, "typed": typed, "wrong": wrong, "is_typed": True, "is_edited": is_removal}
    return framed(await add_previews(asking, reader, _show_list(values)), call, reader)


async def _submit_reviewed(
    asking: ActionClient, _call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    """Propose exactly the SSIs that a review has shown."""
    try:
        changes = _CHANGES.validate_json(form.get("changes", ""))
    except ValidationError:
        raise http_error(400, "this form has no valid SSIs: import the file again") from None
    return _redirect(await _propose(asking, reader, changes))


async def _propose(asking: ActionClient, reader: Viewer, changes: Sequence[StandingDetail]) -> ActionStatus:
    for request in build_requests(changes):
        status, _ = await asking.ask(reader.person.name, "propose details", request)
        if status is not ActionStatus.PROPOSED:
            return status
    return ActionStatus.PROPOSED


async def _answer(asking: ActionClient, _call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    """Approve or reject an SSI change."""
    change, status = form.get("change", ""), ActionStatus.CHANGED
    if len(change) <= _ID_CHARACTERS:
        what = {"change": change, "approves": form.get("approves", ""), "words": form.get("words", "")}
        status, _ = await asking.ask(reader.person.name, "answer details", what | read_previewed(form))
    return _redirect(status)


def _redirect(status: str) -> HttpResponse:
    return see_other(f"{PATH}?told={status}")
