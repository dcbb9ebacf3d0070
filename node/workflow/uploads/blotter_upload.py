"""Reads a blotter that a user has uploaded. It is kept apart from the uploads that can be sent."""

from dataclasses import replace
from hashlib import sha256
from typing import Final

from adapters.formats.delimited.table import Table
from node.pipeline.clients.blotter_folder import DRAFT, BlotterFolder, BlotterOrigin
from node.pipeline.tables.base.contract import TableContract
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.limits import LINK_ROWS_MAX
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.blotters.blotter import read_blotter_table
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.reader import read_table
from node.pipeline.tables.rows.drafts import Draft
from node.reporting.books.blotters import Blotter, build_blotter
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.uploads.preview import Preview, Upload
from node.workflow.uploads.saved_layouts import LayoutFolder, SavedLayout, answers_to_save
from node.workflow.uploads.worked_rows import work_rows

DRAFTS_MAX: Final = 10  # of each firm
_WORKED_FROM: Final = 200  # rows
_LABELS: Final = {  # in place of those that speak of sending
    "means_ignored": "answer_blotter_ignored",
    "answer_row_send": "answer_status_send",
    "answer_row_cancel": "answer_blotter_cancel",
    "answer_status_cancel": "answer_blotter_cancel",
    "answer_status_amend": "answer_blotter_amend",
}


def submit_blotter(
    view: StoreReader, lei: str, origin: BlotterOrigin, file: bytes
) -> bool | tuple[Finding, ...]:
    """Put a blotter into force, and return True; or keep it as a draft while it has questions or faults.

    Of a file without a readable table, which no answer can mend, nothing is kept: return the reasons.
    """
    data = view.settings.data_folder
    folder, (preview, blotter) = BlotterFolder(data, lei), preview_blotter(view, lei, origin, file)
    if preview.layout is None:
        return tuple(preview.errors)
    if origin.answers:
        confirmed = {"file": origin.file, "person": origin.person, "at": origin.received}
        name, answers = _name_layout(preview.layout.table), answers_to_save(preview.form)
        LayoutFolder(data, lei).save(SavedLayout(id=name, answers=answers, **confirmed))
    if blotter is None:
        folder.save_file(origin.model_copy(update={"answers": preview.form.answers}), file, DRAFT)
    else:
        blotter.save(folder)
        folder.delete(origin.id, DRAFT)
    for oldest in folder.list_names(DRAFT)[:-DRAFTS_MAX]:
        folder.delete(oldest, DRAFT)
    return blotter is not None


def preview_blotter(
    view: StoreReader, lei: str, origin: BlotterOrigin, file: bytes
) -> tuple[Preview, Blotter | None]:
    """Return a file's questions and faults, and its blotter once it has none."""
    view.connection.set_progress_handler(None, 0)  # the limit on rows bounds the time
    known = MasterDataLookup(view.network_state, lei, language=view.language)
    upload = Upload(origin.file, file, origin.received.astimezone(view.zone).date())
    if not isinstance(table := read_table(file, known, LINK_ROWS_MAX), Table):
        return Preview(upload, table), None
    form = LayoutFolder(view.settings.data_folder, lei).start_form(_name_layout(table), origin.answers)
    layout = Layout(table, known, form, upload.day, TableContract(is_blotter=True))
    preview = Preview(upload, tuple(layout.faults()), layout, form=form)
    if preview.errors:
        return preview, None
    read = read_blotter_table(layout, file)
    for key, question in form.questions.items():
        options = [one._replace(word=_LABELS.get(one.word, one.word)) for one in question.options]
        form.questions[key] = replace(question, options=options)
    worked = work_rows(layout, [Draft([one], one.line, terms=one.values) for one in read.read[:_WORKED_FROM]])
    return replace(preview, worked=worked), None if form.open else build_blotter(origin, layout, read)


def _name_layout(table: Table) -> str:
    """Give a blotter's layout an id of its own: an answer about it must never decide what is sent."""
    return sha256(f"blotter {table.layout_id}".encode()).hexdigest()[:16]
