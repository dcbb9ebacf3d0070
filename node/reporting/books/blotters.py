"""Read a file into a blotter: its rows, what it speaks for, and what could not be read."""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import date, datetime
from typing import Final

from pydantic import BaseModel

from canonical.problems import Problem
from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.blotter_folder import READ, BlotterFolder, BlotterOrigin
from node.pipeline.clients.table_client import TableClient
from node.pipeline.tables.answered_file import FileAnswers, attach_answers
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.blotters.blotter import BlotterTable
from node.pipeline.tables.blotters.blotter_gaps import PAGE_MISSING, ROW_TRUNCATED
from node.pipeline.tables.blotters.book_rows import BookBlock, BookRow, EndedRow
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, EARLIER, SECURITY
from node.pipeline.tables.columns.layout import Layout, list_headings
from node.pipeline.tables.columns.meanings import ACCOUNT, REFERENCE, TRADE_DATE, is_quantity
from node.pipeline.tables.columns.unread import AMEND, CANCEL
from node.pipeline.tables.link_file import (
    MAY_REVERSE,
    LinkFile,
    build_finding_problem,
    describe_cell,
)
from node.pipeline.tables.standing_answers import StandingAnswers
from node.reporting.breaks.base.book_models import BlotterSummary, UnreadRow
from node.reporting.breaks.rejections.problem_texts import describe_problem
from node.reporting.inspection.store_reader import StoreReader

UNREAD_LISTED_MAX: Final = 100
_ANY_SECURITY: Final = ""


class Blotter(BaseModel):
    """A firm's statement: "this is all that we have on these days". funds, counterparties: None for all.

    differing: the blocks whose agreed trades differed at its first comparison; None before that.
    doubtful: the securities in which an unread row may reverse, cancel or amend a row that was read.
    lacking: the securities in which an unread row may hold a trade.
    late_rows, ended_rows, corrects: the rows that it adds to and removes from earlier blotters, and the
    securities in which it may correct them; empty once that is applied.
    restated: the blocks that later files have changed here, with the last one's time. removed: the numbered
    rows that they have cancelled. corrected: the securities in which they may have corrected a row.
    """

    summary: BlotterSummary
    rows: list[BookRow] = []
    funds: frozenset[str] | None = None
    counterparties: frozenset[str] | None = None
    differing: frozenset[BookBlock] | None = None
    doubtful: frozenset[str] = frozenset()
    lacking: frozenset[str] = frozenset([_ANY_SECURITY])
    late_rows: list[BookRow] = []
    ended_rows: list[EndedRow] = []
    corrects: frozenset[str] = frozenset()
    corrected: frozenset[str] = frozenset()
    removed: list[BookRow] = []
    restated: list[tuple[BookBlock, datetime]] = []

    def may_overstate(self, block: BookBlock) -> bool:
        """Return whether an unread row may take back some of a block's rows."""
        return not self.doubtful.isdisjoint((block.security, _ANY_SECURITY))

    def may_understate(self, block: BookBlock) -> bool:
        """Return whether an unread row may hold some of a block's trades."""
        is_lacking = not self.lacking.isdisjoint((block.security, _ANY_SECURITY))
        return bool(self.summary.unread_count) and is_lacking

    def can_prove(self, block: BookBlock) -> bool:
        """Return whether a block's rows are as the firm has stated them, or only added to.

        After a later correction they are a reconstruction, in which a rebooking can look like a second trade.
        """
        is_corrected = not self.corrected.isdisjoint((block.security, _ANY_SECURITY))
        return block.trade_date in self.summary.days and not is_corrected

    def covers(self, row: BookRow) -> bool:
        """Return whether the blotter speaks for a row's trade date, fund and counterparty."""
        return (
            row.block.trade_date in self.summary.days
            and (self.funds is None or row.fund in self.funds)
            and (self.counterparties is None or row.block.counterparty in self.counterparties)
        )

    def is_replaced_by(self, later: Sequence["Blotter"]) -> bool:
        """Return whether later blotters speak for all that it does. Its sender replaces an unread file."""
        if not self.summary.days:
            return any(one.summary.source == self.summary.source for one in later)
        wider = [
            one
            for one in later
            if _includes(one.funds, self.funds) and _includes(one.counterparties, self.counterparties)
        ]
        left = {*self.summary.days} - {day for one in wider for day in one.summary.days}
        return not left or any(self._is_redated_by(one, left) for one in wider)

    def _is_redated_by(self, later: "Blotter", days: set[date]) -> bool:
        """Return whether these days were mistyped: a later blotter has moved all their rows to other days.

        Only days of both files count. A trade that recurs on the next day corrects nothing.
        """
        shared = {*self.summary.days, *self.summary.partial_days} & {*later.summary.days}
        if not shared or not days <= {one.block.trade_date for one in self.rows}:
            return False
        return self._count_rows(days) <= later._count_rows(shared) - self._count_rows(shared)

    def _count_rows(self, days: set[date]) -> Counter[Hashable]:
        """Count the rows of some days by what identifies them without their date."""
        rows = (one for one in self.rows if one.block.trade_date in days)
        return Counter((one.block[1:], one.fund, one.reference or (one.quantity, one.price)) for one in rows)

    def save(self, folder: BlotterFolder) -> None:
        """Put the blotter into force."""
        folder.write(self.summary.id, READ, self.model_dump_json().encode())


def _includes(wide: frozenset[str] | None, narrow: frozenset[str] | None) -> bool:
    return wide is None or (narrow is not None and wide >= narrow)


def read_link_blotter(view: StoreReader, lei: str, origin: BlotterOrigin, file: bytes) -> Blotter:
    """Read a link's file by its client's mapping. A row with an open question is unread."""
    settings = next((one for one in view.settings.clients if one.name == origin.client), None)
    if settings is None or settings.blotter is None or settings.institution != lei:
        return build_unread(origin, [build_finding_problem(Finding("blotter_failed"))])
    blotter, read = _read_by_mapping(view, settings, origin, file)
    if settings.blotter.earlier_dates == "replace":
        return blotter
    blotter.corrects = frozenset([_ANY_SECURITY] if blotter.summary.unread_count else ())
    return _set_aside_late_rows(blotter, read) if read is not None else blotter


def _read_by_mapping(
    view: StoreReader, settings: ClientSettings, origin: BlotterOrigin, file: bytes
) -> tuple[Blotter, BlotterTable | None]:
    client = TableClient(settings, view.network_state.now, view.settings.provider_bic)
    stored, day = attach_answers(FileAnswers(), file), origin.received.astimezone(view.zone).date()
    if not isinstance(link := client.open_file(stored, view.network_state, day), LinkFile):
        return build_unread(origin, link), None
    if (read := link.blotter) is None or link.problems:
        return build_unread(origin, link.problems), None
    asked = list(link.iter_blotter_questions())
    for line, _ in asked:
        read.rows.pop(line, None)
    return build_blotter(origin, link.layout, read, asked), read


def _set_aside_late_rows(blotter: Blotter, read: BlotterTable) -> Blotter:
    """Make a blotter speak only for its latest trade date. `add_late_rows` applies the rest."""
    day, summary = read.last_booked, blotter.summary
    rows = [one for one in blotter.rows if one.block.trade_date == day]
    own = {row.values.get(REFERENCE) for row in read.read if row.values.get(TRADE_DATE) == day}
    changes = (
        one
        for one in read.read
        if one.values[ACTION] in (AMEND, CANCEL) or EARLIER in one.values or one.is_reversal
    )
    facts = {
        "days": tuple(one for one in summary.days if one == day),
        "rows": len({one.line for one in rows}),
    }
    return blotter.model_copy(
        update={
            "summary": summary.model_copy(update=facts),
            "rows": rows,
            "corrects": blotter.corrects | {one.values.get(SECURITY, _ANY_SECURITY) for one in changes},
            "late_rows": [
                one._replace(file=summary.file) for one in blotter.rows if one.block.trade_date != day
            ],
            # A cancellation without a date means a row of this file, if that has its number.
            "ended_rows": [
                one
                for one in read.ended
                if one.trade_date != day and (one.trade_date or one.number not in own)
            ],
        }
    )


def build_blotter(
    origin: BlotterOrigin, layout: Layout, read: BlotterTable, questions: Sequence[tuple[int, Problem]] = ()
) -> Blotter:
    """Build a table's blotter. Without a column for them, it speaks only for its own fund or counterparty."""
    headings, rows = list_headings(layout.table), [row for each in read.rows.values() for row in each]
    asked = [problem for _, problem in questions]
    errors = read.errors or ([] if read.days or asked else [Finding("no_table")])
    described = [describe_cell(layout, headings, _for_blotter(one)) for one in errors[:UNREAD_LISTED_MAX]]
    facts = {
        "days": tuple(sorted(read.days)),
        "rows": len(read.rows),
        "has_amounts": all("net" in one.amounts for one in rows),
        "unread_count": len({one.line for one in errors} | {one.line for one in asked}),
        "other_counterparties": dict(read.others.most_common(UNREAD_LISTED_MAX)),
    }
    funds = frozenset(fund for _, fund in read.named)
    has_all_funds = (ACCOUNT in layout.columns or layout.fund_columns) and not origin.some_funds
    has_all_parties = COUNTERPARTY in layout.columns or len(layout.known.partners) == 1
    return Blotter(
        summary=build_unread(origin, [*asked, *described]).summary.model_copy(update=facts),
        rows=rows,
        funds=None if has_all_funds or "" in funds else funds,
        counterparties=None if has_all_parties else frozenset(party for party, _ in read.named),
        doubtful=frozenset(_iter_doubtful(layout, read)),
        lacking=frozenset(_iter_lacking(read, errors, (line for line, _ in questions))),
    )


def _iter_lacking(read: BlotterTable, errors: Sequence[Finding], asked: Iterable[int]) -> Iterator[str]:
    """Yield the security of each unread row. A wrong total or a missing page may concern any."""
    rows = {row.line: row for row in read.read}
    for error in errors:
        row = rows.get(error.line or 0)
        # With several errors its cells may be shifted, or two rows joined.
        is_one_cell = row is not None and row.errors == [error] and error.column is not None
        yield row.values.get(SECURITY, _ANY_SECURITY) if row and is_one_cell else _ANY_SECURITY
    for line in asked:
        yield rows[line].values.get(SECURITY, _ANY_SECURITY) if line in rows else _ANY_SECURITY


def _iter_doubtful(layout: Layout, read: BlotterTable) -> Iterator[str]:
    """Yield the security of each unread row that may end another. An amendment may change the security."""
    if layout.table.truncated_lines or any(one.code in (PAGE_MISSING, ROW_TRUNCATED) for one in read.errors):
        yield _ANY_SECURITY
    asked = layout.form.unanswered if isinstance(layout.form, StandingAnswers) else {}
    for row in read.read:
        causes = {one.code for one in row.errors} | {one.topic for one in asked.get(row.line, {}).values()}
        if row.values[ACTION] == CANCEL:
            causes.discard("minus")  # its sign is not read
        if not causes:
            continue
        is_marked = row.is_reversal or row.values[ACTION] == CANCEL
        if row.values[ACTION] == AMEND or EARLIER in row.values:
            yield _ANY_SECURITY
        elif is_marked or causes & {*MAY_REVERSE, "bad_action"} or not any(map(is_quantity, row.values)):
            yield row.values.get(SECURITY, _ANY_SECURITY)


def _for_blotter(error: Finding) -> Finding:
    return replace(error, code="blotter_party") if error.code == "unknown_counterparty" else error


def build_unread(origin: BlotterOrigin, problems: Sequence[Problem]) -> Blotter:
    """Build the blotter of a file that could not be read. It speaks for no day."""
    summary = BlotterSummary(
        id=origin.id,
        file=origin.file,
        source=origin.client or origin.person,
        received=origin.received,
        unread=tuple(
            UnreadRow(line=one.line, text=describe_problem(one)) for one in problems[:UNREAD_LISTED_MAX]
        ),
        unread_count=len(problems),
        other_counterparties={},
    )
    return Blotter(summary=summary)
