"""Compare: a user uploads the firm's blotter, confirms its layout, and sees where the trades differ."""

import asyncio
from collections.abc import Sequence
from functools import partial
from http import HTTPStatus
from typing import Final
from zoneinfo import ZoneInfo

import structlog

from adapters.clock import current_time
from adapters.links.http.call import FORM, HttpRequest, HttpResponse, Route, see_other
from node.pipeline.clients.blotter_folder import DRAFT, READ, BlotterFolder, BlotterOrigin
from node.pipeline.clients.permissions import Permission
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.limits import LINK_BYTES_MAX, LINK_ROWS_MAX
from node.reporting.books.book_items import PATH
from node.reporting.books.results import load_result
from node.reporting.breaks.base.book_models import BookDifference
from node.reporting.breaks.base.queue_models import WorkQueue
from node.reporting.breaks.book_texts import describe_difference
from node.reporting.inspection.security_names import SecurityNames
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.queue.queue_table import load_queue
from node.web.page.send.upload_preview import PreviewPage, describe
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.day_fields import to_iso_day
from node.web.page.shell.multipart import MULTIPART, find_uploaded_file
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult
from node.web.page.trade.fund_figures import field_label
from node.workflow.trade_actions.bulk import TRADES_MAX
from node.workflow.uploads.arrivals import NAME_CHARACTERS
from node.workflow.uploads.blotter_upload import preview_blotter, submit_blotter

SHOWN_MAX: Final = 50  # differences; the queue leads to each of the others
_FORM_BYTES_MAX: Final = 256 * 1024

log = structlog.get_logger(__name__)


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of the result, and of a blotter's questions."""
    return (
        PageView(PATH, Permission.INSTITUTION, partial(_show_result, sources)),
        PageView(f"{PATH}/{{name}}", Permission.ACT, partial(_show_questions, sources)),
    )


def routes(guard: PageAccess, sources: PageData, framed: Framed) -> tuple[Route, ...]:
    """Return the routes of the forms."""
    room = LINK_BYTES_MAX + _FORM_BYTES_MAX
    return (
        guard.act(PATH, Permission.ACT, partial(_receive, sources, framed), room, bodies=(MULTIPART, FORM)),
        guard.act(
            f"{PATH}/{{name}}/answers", Permission.ACT, partial(_answer, sources, framed), _FORM_BYTES_MAX
        ),
        guard.act(f"{PATH}/{{name}}/remove", Permission.ACT, partial(_remove, sources)),
    )


def build_books_values(sources: PageData, reader: Viewer, queue: WorkQueue) -> dict[str, object]:
    """Return the values that books_status.html needs."""
    return {
        "books": queue.books,
        "may_act": reader.person.may(Permission.ACT),
        "time_zone": ZoneInfo(sources.time_zone),
        "release_max": TRADES_MAX,
    }


async def _show_result(sources: PageData, call: HttpRequest, reader: Viewer, **more: object) -> ViewResult:
    only = call.query.get("difference", "")

    def list_differences(store: StoreReader, _: object) -> list[tuple[BookDifference, str, str]]:
        result, names = load_result(store, reader.rights.institution), SecurityNames(store.network_state)
        found = [one for one in (result.differences if result else ()) if only in ("", one.key)]
        return [
            (one, names.label(one.isin, None, reader.language), store.name_of(one.counterparty_lei))
            for one in found[:SHOWN_MAX]
        ]

    values = {
        **build_books_values(sources, reader, await load_queue(sources, reader)),
        "differences": await sources.ask(list_differences, reader.language),
        "describe_difference": describe_difference,
        "describe": describe,
        "label": field_label,
        "only": only,
        "errors": (),
        "limits": {"size": LINK_BYTES_MAX // 1_000_000, "rows": LINK_ROWS_MAX},
    }
    return ViewResult("compare.html", values | more)


async def _receive(
    sources: PageData, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    if (found := find_uploaded_file(call)) is None:
        return see_other(PATH)
    origin = BlotterOrigin(
        file=(found.file or "")[:NAME_CHARACTERS],
        received=current_time(),
        person=reader.name,
        some_funds=bool(form.get("some_funds")),
    )
    return await _submit(sources, framed, call, reader, (origin, found.content))


async def _submit(
    sources: PageData, framed: Framed, call: HttpRequest, reader: Viewer, upload: tuple[BlotterOrigin, bytes]
) -> HttpResponse:
    lei = reader.rights.institution
    result = await sources.ask(lambda store, _: submit_blotter(store, lei, *upload), reader.language)
    if isinstance(result, tuple):
        return framed(await _show_unreadable(sources, call, reader, result), call, reader)
    sources.note_change()
    return see_other(PATH if result else f"{PATH}/{upload[0].id}")


async def _show_unreadable(
    sources: PageData, call: HttpRequest, reader: Viewer, errors: Sequence[Finding]
) -> ViewResult:
    found = await _show_result(sources, call, reader, errors=errors, books=None, differences=())
    return ViewResult("compare_unreadable.html", found.values)


async def _load_draft(
    sources: PageData, call: HttpRequest, reader: Viewer, answers: Form
) -> tuple[BlotterOrigin, bytes] | None:
    folder = BlotterFolder(sources.settings.data_folder, reader.rights.institution)
    if (found := await asyncio.to_thread(folder.load_file, call.names["name"], DRAFT)) is None:
        return None
    given = {key: to_iso_day(one) if key.startswith("trade_date-") else one for key, one in answers.items()}
    return found[0].model_copy(update={"answers": found[0].answers | given}), found[1]


async def _show_questions(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    if (draft := await _load_draft(sources, call, reader, dict(call.query))) is None:
        return ViewResult("upload_expired.html", {"base": PATH}, status=HTTPStatus.NOT_FOUND)
    lei = reader.rights.institution
    preview, _ = await sources.ask(lambda store, _: preview_blotter(store, lei, *draft), reader.language)
    if preview.layout is None:
        return await _show_unreadable(sources, call, reader, preview.errors)
    shows_all = "layout" in call.query or not preview.questions
    return PreviewPage(preview, (), {}).show(name=call.names["name"], shows_all=shows_all, base=PATH)


async def _answer(
    sources: PageData, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    draft = await _load_draft(sources, call, reader, form)
    return await _submit(sources, framed, call, reader, draft) if draft else see_other(PATH)


async def _remove(sources: PageData, call: HttpRequest, reader: Viewer, _: Form) -> HttpResponse:
    folder = BlotterFolder(sources.settings.data_folder, reader.rights.institution)
    await asyncio.to_thread(folder.delete, call.names["name"], READ)
    log.info("page_removed_blotter", person=reader.person.name)
    sources.note_change()
    return see_other(PATH)
