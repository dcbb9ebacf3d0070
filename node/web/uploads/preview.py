"""Builds the preview of an upload: the questions that are open, or else the messages that will be sent.

The page and the node call the same function with the same answers, and the node sends only if it comes to the
bytes that the person has seen.
"""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import date
from functools import cached_property
from io import BytesIO
from typing import NamedTuple
from zipfile import BadZipFile, ZipFile

from adapters.formats.delimited.grid import read_grids
from adapters.formats.delimited.rows import FileRejectedError
from adapters.formats.delimited.table import Table, find_table
from adapters.formats.delimited.workbook import upgrade_xls
from canonical.encoding import canonical_bytes
from canonical.problems import Problem, shortened
from node.core.store.archive_table import count_entries
from node.pipeline.clients.known_fields import supports_bonds, supports_itemised
from node.pipeline.clients.staff import encode_staff_messages
from node.pipeline.clients.stored_upload import StoredUploadTrade, UploadHeader, pack_upload
from node.reporting.inspection.store_reader import StoreReader
from node.web.uploads.changes import ChangeFinder, Outcome, PreviewedTrade
from node.web.uploads.drafts import build_drafts
from node.web.uploads.findings import Finding
from node.web.uploads.layout import Layout
from node.web.uploads.limits import BYTES_MAX, ROWS_MAX, UNPACKED_BYTES_MAX
from node.web.uploads.master_data import MasterDataLookup
from node.web.uploads.questions import Question, Questionnaire, Scope
from node.web.uploads.rows import RowReader
from node.web.uploads.saved_layouts import LayoutFolder
from node.web.uploads.selection import select_rows
from node.web.uploads.sheets import join_sheets
from node.web.uploads.totals import check_totals
from node.web.uploads.units import PERCENT
from node.web.uploads.unread import ask_about_comments
from node.web.uploads.worked_rows import WorkedRow, work_rows

_OTHER_ROWS_MAX = 200  # titles, headers, totals and notes


class Upload(NamedTuple):
    """An uploaded file. day: of the upload, which gives the year of a date such as 11/20."""

    name: str
    file: bytes
    day: date | None = None


@dataclass(frozen=True)
class Preview:
    """An upload as it was read. Without a layout, the file could not be read at all.

    errors: those that belong to no single trade. skipped: the lines of the rows that are left out.
    """

    upload: Upload
    errors: tuple[Finding, ...] = ()
    layout: Layout | None = None
    trades: tuple[PreviewedTrade, ...] = ()
    skipped: tuple[int, ...] = ()
    form: Questionnaire = field(default_factory=lambda: Questionnaire({}))
    worked: tuple[WorkedRow, ...] = ()

    def count(self, outcome: str) -> int:
        """Return the number of trades with an outcome."""
        return sum(trade.outcome == outcome for trade in self.trades)

    @property
    def questions(self) -> tuple[Question, ...]:
        """The open questions that come before the trades can be shown."""
        return tuple(question for question in self.form.open if question.scope is not Scope.CHANGE)

    @cached_property
    def sending(self) -> tuple[PreviewedTrade, ...]:
        """The trades for which something is sent."""
        return tuple(trade for trade in self.trades if trade.messages)

    @property
    def has_column_errors(self) -> bool:
        """Whether the columns, as they are assigned, cannot describe a trade."""
        return self.layout is not None and any(self.layout.faults())

    @property
    def changes_digest(self) -> str:
        """A digest of the undecided changes, by which one button confirms exactly those that were shown."""
        return hashlib.sha256(" ".join(question.key for question in self.form.open).encode()).hexdigest()

    @property
    def is_settled(self) -> bool:
        """Whether nothing is wrong and nothing is open."""
        return bool(self.layout) and not (self.errors or self.form.open or self.count(Outcome.ERROR))

    @property
    def can_be_sent(self) -> bool:
        """Whether it is settled, and has something to send."""
        return self.is_settled and bool(self.sending)

    @property
    def is_sent(self) -> bool:
        """Whether all that it had to send was sent."""
        return self.is_settled and not self.sending and bool(self.count(Outcome.SENT))

    @cached_property
    def raw(self) -> bytes:
        """The bytes that the node receives: the messages, the answers and the file."""
        assert self.layout is not None
        trades = [
            StoredUploadTrade(
                messages=encode_staff_messages(one.messages).decode(),
                in_percent=one.draft.rows[0].price_unit == PERCENT,
            )
            for one in self.sending
        ]
        head = UploadHeader(
            name=self.upload.name, told=dict(sorted(self.form.answers.items())), trades=trades
        )
        return pack_upload(head, self.upload.file)

    @property
    def layout_id(self) -> str:
        """The id of its layout."""
        return self.layout.table.layout_id if self.layout else ""

    @property
    def digest(self) -> str:
        """The SHA-256 of `raw`, which the form of the Send button carries."""
        return hashlib.sha256(self.raw).hexdigest()

    @property
    def effect(self) -> str:
        """A digest of the messages alone, by which an approval is tied to them."""
        messages = (canonical_bytes(message) for trade in self.sending for message in trade.messages)
        return hashlib.sha256(b"\n".join(messages)).hexdigest()


def preview_upload(
    view: StoreReader,
    institution: str,
    upload: Upload,
    answers: Mapping[str, str],
    layouts: LayoutFolder | None = None,
) -> Preview:
    """Read an upload. answers: those given for this file. layouts: where the firm's saved answers are."""
    contract = view.register.contracts.at(count_entries(view.connection)).contract
    known = MasterDataLookup(
        view.register,
        institution,
        supports_bonds=supports_bonds(contract),
        is_itemised=supports_itemised(contract),
        language=view.language,
    )
    table = _read_table(upload.file, known)
    if not isinstance(table, Table):
        return Preview(upload, table)
    form = layouts.start_form(table.layout_id, answers) if layouts else Questionnaire(answers)
    layout = Layout(table, known, form, upload.day)
    preview = Preview(upload, tuple(layout.faults()), layout, form=form)
    if preview.errors:
        return preview
    selection, reader = select_rows(layout), RowReader(layout)
    rows = [reader.read(row, selection.actions.get(row.line, "")) for row in selection.trades]
    drafts = build_drafts(layout, rows)
    ask_about_comments(layout, upgrade_xls(upload.file))
    preview = replace(preview, worked=work_rows(layout, drafts))
    if form.open:
        return preview
    errors = (*layout.check_notes(), *selection.findings, *check_totals(layout, selection, drafts))
    trades = tuple(map(ChangeFinder(view, layout, drafts).preview, drafts))
    skipped = tuple(row.line for row in selection.skipped)
    return replace(preview, errors=(*errors, *_find_clashes(trades)), trades=trades, skipped=skipped)


def _read_table(file: bytes, known: MasterDataLookup) -> Table | tuple[Finding, ...]:
    if len(file) > BYTES_MAX:
        return (Finding("too_large", values={"size": len(file), "limit": BYTES_MAX}),)
    if (size := _unpacked_size(file)) > UNPACKED_BYTES_MAX:
        return (Finding("too_large_unpacked", values={"size": size, "limit": UNPACKED_BYTES_MAX}),)
    try:
        grids = read_grids(file, bytes_max=BYTES_MAX, rows_max=ROWS_MAX + _OTHER_ROWS_MAX)
    except FileRejectedError as refused:
        return tuple(map(_file_error, refused.problems))
    tables = [find_table(grid, known.fund) for grid in grids]
    if not all(one.has_trades for one in tables):
        return (Finding("no_table"),)
    table = join_sheets(tables, known)
    if table is None:
        return (
            Finding("sheets_differ", values={"sheets": shortened(", ".join(one.sheet for one in grids))}),
        )
    return (
        (Finding("too_many_rows", values={"limit": ROWS_MAX}),) if len(table.trade_rows) > ROWS_MAX else table
    )


def _file_error(problem: Problem) -> Finding:
    if problem.rule == "too_large" and problem.line is None:
        return Finding("too_many_rows", values={"limit": ROWS_MAX})
    return Finding(line=problem.line, problem=problem)


def _unpacked_size(file: bytes) -> int:
    try:
        with ZipFile(BytesIO(file)) as archive:
            return sum(part.file_size for part in archive.infolist())
    except BadZipFile:  # a text file, or a damaged workbook, which the reader reports
        return 0


def _find_clashes(trades: tuple[PreviewedTrade, ...]) -> list[Finding]:
    """Find trades that would be sent under one reference, or that change the same earlier trade."""
    lines: dict[tuple[object, ...], int] = {}
    found = []
    for trade in trades:
        for first in trade.messages[:1]:
            for name in filter(None, (first.reference, first.replaces, getattr(first, "cancels", None))):
                line = lines.setdefault((first.broker.lei, first.investor.lei, name), trade.draft.line)
                if line != trade.draft.line:
                    found.append(Finding("clash", trade.draft.line, values={"line": str(line)}))
    return found
