"""Send: a reader uploads or types trades, confirms their layout, sees the preview, and sends them."""

import asyncio
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from typing import Final

from adapters.links.http.call import FORM, HttpRequest, HttpResponse, Route, see_other
from node.pipeline.clients.permissions import Permission
from node.pipeline.funds.directory import include_private_funds
from node.pipeline.tables.base.limits import BYTES_MAX, ROWS_MAX
from node.pipeline.tables.base.questions import Scope
from node.pipeline.tables.columns.meanings import label_of
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.guests import ACTING_PATH, load_guests
from node.web.page.send import rejected_view
from node.web.page.send.upload_preview import PreviewPage, build_page
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.day_fields import to_iso_day
from node.web.page.shell.multipart import MULTIPART, find_uploaded_file
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import read_previewed
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.workflow.action_handlers.both_sides import SideCheck
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.uploads.changes import Outcome
from node.workflow.uploads.correction_preview import CorrectionPreview, preview_any_upload, read_request
from node.workflow.uploads.pasted_rows import parse_pasted_rows, restore_pasted_rows
from node.workflow.uploads.prefilled_rows import answer_own_columns, build_prefilled_rows
from node.workflow.uploads.preview import Preview, Upload
from node.workflow.uploads.saved_layouts import LayoutFolder, SavedLayout, answers_to_save
from node.workflow.uploads.storage import discard_sent, load_answers, load_upload, save_answers, save_upload
from node.workflow.uploads.template import COLUMNS, write_template

PATH: Final = "/send"
_WORKBOOK: Final = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
_RESULTS: Final = frozenset((*ActionStatus, "too_large"))
_DATE_QUESTIONS = ("trade_date-", "settlement_date-")
_ANSWERS_BYTES_MAX: Final = 256 * 1024


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views: the upload form, the template workbook, and an upload's questions or preview."""
    return (
        PageView(PATH, Permission.ACT, partial(_show_form, sources), tab="send"),
        PageView("/template.xlsx", Permission.ACT, partial(_download_template, sources)),
        PageView(f"{PATH}/{{name}}", Permission.ACT, partial(_show_upload, sources)),
    )


def routes(guard: PageAccess, sources: PageData, asking: ActionClient) -> tuple[Route, ...]:
    """Return the routes of the forms."""
    room = BYTES_MAX + 100_000  # for the other fields; the preview reports a file that is too large
    return (
        guard.act(PATH, Permission.ACT, partial(_receive, sources), room, bodies=(MULTIPART, FORM)),
        guard.act(f"{PATH}/{{name}}/answers", Permission.ACT, partial(_answer, sources), _ANSWERS_BYTES_MAX),
        guard.act(f"{PATH}/{{name}}/now", Permission.ACT, partial(_send, sources, asking)),
    )


async def _show_form(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult | HttpResponse:
    listed = await sources.ask(lambda store, _: load_guests(store, reader.rights.institution))
    guests = {one.guest.id: one.guest.name for one in listed.guests if one.admitted}
    if call.query.get("guest") in guests:
        return see_other(ACTING_PATH.format(guest=call.query["guest"]) + PATH)
    if "rejected" in call.query:
        return await rejected_view.show_form(sources, call, reader)
    rows, say = list[dict[str, str]](), get_translator(reader.language)
    if trade := call.query.get("trade", ""):
        rows = await sources.ask(
            lambda store, _: build_prefilled_rows(store, reader.rights, trade, say, say.day)
        )
    columns = dict.fromkeys((*COLUMNS, *(meaning for row in rows for meaning, text in row.items() if text)))
    earlier = load_upload(
        sources.settings.data_folder, reader.rights.institution, call.query.get("again", "")
    )
    values = {
        "trade": trade,
        "lines": restore_pasted_rows(earlier) if earlier else "",
        "rows": [[row.get(meaning, "") for meaning in columns] for row in rows],
        "guests": {} if rows else guests,
        "is_empty": "empty" in call.query,
        "columns": [label_of(meaning) for meaning in columns],
    }
    return ViewResult("send.html", {**values, "bytes_max": BYTES_MAX // 1_000_000, "rows_max": ROWS_MAX})


async def _download_template(sources: PageData, _: HttpRequest, reader: Viewer) -> HttpResponse:
    institution, say = reader.rights.institution, get_translator(reader.language)
    workbook = await sources.ask(
        lambda store, _: write_template(
            include_private_funds(store.network_state, institution), institution, say
        )
    )
    headers = {"Content-Disposition": 'attachment; filename="trades.xlsx"'}
    return HttpResponse(HTTPStatus.OK, workbook, _WORKBOOK, headers)


async def _receive(sources: PageData, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    if "rejected" in form:
        return await rejected_view.save_form(sources, reader, form)
    found = find_uploaded_file(call)
    upload = Upload(found.file or "", found.content) if found else parse_pasted_rows(form.get("lines", ""))
    if upload is None or read_request(upload):  # only the form makes a correction
        return see_other(f"{PATH}?empty=1")
    folder, institution = sources.settings.data_folder, reader.rights.institution
    name, say = save_upload(folder, institution, upload), get_translator(reader.language)

    def answer(store: StoreReader, _: TradeIndex) -> None:
        if preview := _preview(store, institution, name):
            save_answers(folder, institution, name, answer_own_columns(preview.form, say))

    if form.get("prefilled"):
        await sources.ask(answer)
    return see_other(f"{PATH}/{name}")


def _preview(store: StoreReader, institution: str, name: str, more: Form | None = None) -> Preview | None:
    """Read an upload with the answers given so far, and `more`; None where it is unknown or has expired."""
    folder = store.settings.data_folder
    upload = load_upload(folder, institution, name)
    if upload is None:
        return None
    answers = {**load_answers(folder, institution, name), **(more or {})}
    return preview_any_upload(store, institution, upload, answers, LayoutFolder(folder, institution))


async def _show_upload(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    name, institution = call.names["name"], reader.rights.institution

    def build(store: StoreReader, index: TradeIndex) -> PreviewPage | None:
        tried = dict(call.query) if "layout" in call.query else None  # answers that are not confirmed yet
        preview = _preview(store, institution, name, tried)
        return build_page(store, index, institution, preview, sources.now()) if preview else None

    page = await sources.ask(build, reader.language)
    if page is None:
        return ViewResult("upload_expired.html", status=HTTPStatus.NOT_FOUND)
    sent = call.query.get("sent", "")
    view = page.show(
        name=name,
        sent=sent if sent in _RESULTS else "",
        shows_all="layout" in call.query,
        is_typed=bool(restore_pasted_rows(page.preview.upload)),
    )
    if not page.preview.can_be_sent:
        return view
    if await sources.ask(lambda store, _: SideCheck(store, reader.person).bars_upload(page.preview)):
        view = replace(view, values={**view.values, "sent": ActionStatus.BOTH_SIDES})
    request = {"list": name, "told": page.preview.form.answers, "seen": page.preview.digest}
    return replace(view, previews={"upload": ("list", request)})


async def _answer(sources: PageData, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    """Keep the answers for this file, and those about its layout for the firm's later files."""
    name, institution, folder = call.names["name"], reader.rights.institution, sources.settings.data_folder
    days = {key: to_iso_day(text) for key, text in form.items() if key.startswith(_DATE_QUESTIONS)}

    def save(store: StoreReader, _: TradeIndex) -> None:
        preview = _preview(store, institution, name, {**form, **days})
        if preview is None or preview.layout is None:
            return
        answers = {**load_answers(folder, institution, name), **preview.form.answers}
        if form.get("confirm_all") == preview.changes_digest:
            answers |= _confirm_all(preview)
        save_answers(folder, institution, name, answers)
        confirmed = {"file": preview.upload.name, "person": reader.name, "at": sources.now()}
        layout = SavedLayout(id=preview.layout_id, answers=answers_to_save(preview.form), **confirmed)
        LayoutFolder(folder, institution).save(layout)

    await sources.ask(save)
    return see_other(f"{PATH}/{name}")


def _confirm_all(preview: Preview) -> dict[str, str]:
    """Answer each open question about a replacement or a cancellation with yes."""
    first = {one.key: one.options[0].value for one in preview.form.open if one.scope is Scope.CHANGE}
    return {key: value for key, value in first.items() if value in (Outcome.REPLACE, Outcome.CANCEL)}


async def _send(
    sources: PageData, asking: ActionClient, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    """Ask the node to send what the reader has seen, and show the upload again with the result."""
    name, institution, seen = call.names["name"], reader.rights.institution, form.get("seen", "")
    preview = await sources.ask(lambda store, _: _preview(store, institution, name))
    result: str = ActionStatus.CHANGED
    may_repeat = isinstance(preview, CorrectionPreview) and bool(preview.corrected.repeats)
    if preview is not None and (not may_repeat or form.get("further")):
        request = {"list": name, "told": preview.form.answers, "seen": seen, **read_previewed(form)}
        result, more = await asking.ask(reader.person.name, "list", request)
        await asyncio.to_thread(discard_sent, sources.settings.data_folder, institution, name, seen)
        result = "too_large" if more.get("too_large") else result
    return see_other(f"{PATH}/{name}?sent={result}")
