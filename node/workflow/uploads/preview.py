"""Builds the preview of an upload: the questions that are open, or else the messages that will be sent.

The page and the node call the same function with the same answers, and the node sends only if it comes to the
bytes that the person has seen.
"""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import date
from functools import cached_property
from typing import NamedTuple

from adapters.charsets import list_read_names
from adapters.formats.delimited.table import Table
from canonical.encoding import canonical_bytes
from node.pipeline.clients.staff import encode_staff_messages
from node.pipeline.clients.stored_upload import StoredUploadTrade, UploadHeader, pack_upload
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.base.questions import Question, Questionnaire, Scope
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.units import PERCENT
from node.pipeline.tables.reader import read_table, read_trades
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.uploads.changes import ChangeFinder, Outcome, PreviewedTrade
from node.workflow.uploads.saved_layouts import LayoutFolder
from node.workflow.uploads.worked_rows import WorkedRow, work_rows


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
        """The trades for which something is sent. Cancellations go before the trades that may rebook them."""
        sent = (trade for trade in self.trades if trade.messages)
        return tuple(sorted(sent, key=lambda trade: not trade.draft.cancels))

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

    @cached_property
    def read_names(self) -> list[str]:
        """Some of its texts, if they depend on the firm's character set."""
        return list_read_names(self.upload.file, self.layout.known.charset) if self.layout else []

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
    known = MasterDataLookup(view.network_state, institution, language=view.language)
    table = read_table(upload.file, known)
    if not isinstance(table, Table):
        return Preview(upload, table)
    form = layouts.start_form(table.layout_id, answers) if layouts else Questionnaire(answers)
    layout = Layout(table, known, form, upload.day)
    preview = Preview(upload, tuple(layout.faults()), layout, form=form)
    if preview.errors:
        return preview
    drafts, errors, skipped, identities = read_trades(layout, upload.file)
    preview = replace(preview, worked=work_rows(layout, drafts))
    if form.open:
        return preview
    trades = ChangeFinder(view, layout, identities).preview_all(drafts)
    return replace(preview, errors=(*errors, *_find_clashes(trades)), trades=trades, skipped=skipped)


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
