"""Reads a file into a table, and a table into trades."""

from io import BytesIO
from typing import NamedTuple
from zipfile import BadZipFile, ZipFile

from adapters.document_tree import DocumentError
from adapters.formats.delimited.grid import read_grids, to_unicode
from adapters.formats.delimited.rows import FileRejectedError
from adapters.formats.delimited.table import Table, find_table
from adapters.formats.delimited.workbook import upgrade_xls
from canonical.problems import Problem, shortened
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.limits import (
    BYTES_MAX,
    LINK_BYTES_MAX,
    LINK_UNPACKED_BYTES_MAX,
    ROWS_MAX,
    UNPACKED_BYTES_MAX,
)
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.changes.identity import RowIdentity, identify_drafts
from node.pipeline.tables.changes.row_versions import check_versions, list_overtaken_lines
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.sheets import join_sheets
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.columns.unread import ask_about_comments
from node.pipeline.tables.documents.flatten import flatten_documents
from node.pipeline.tables.empty_files import check_empty_table, is_empty_document
from node.pipeline.tables.rows.drafts import Draft, build_drafts
from node.pipeline.tables.rows.other_rows import mark_other_rows
from node.pipeline.tables.rows.row_groups import join_block_rows
from node.pipeline.tables.rows.rows import RowReader
from node.pipeline.tables.rows.selection import Selection, select_rows
from node.pipeline.tables.rows.short_rows import include_short_rows
from node.pipeline.tables.rows.totals import check_totals

_OTHER_ROWS_MAX = 200  # titles, headers, totals and notes


class TableTrades(NamedTuple):
    """A table's trades. errors: those of no single trade. skipped: the lines that are left out."""

    drafts: list[Draft]
    errors: tuple[Finding, ...]
    skipped: tuple[int, ...]
    identities: dict[int, RowIdentity]


def read_trades(layout: Layout, file: bytes) -> TableTrades:
    """Read the trades of a layout without faults. They are provisional while its form has open questions."""
    selection = select_rows(layout)
    drafts = _read_drafts(layout, selection)
    if overtaken := list_overtaken_lines(layout, drafts):
        selection.skipped += (row for row in selection.trades if row.line in overtaken)
        selection.skipped.sort(key=lambda row: row.line)
        selection.trades = [row for row in selection.trades if row.line not in overtaken]
        drafts = _read_drafts(layout, selection)
    check_versions(layout, drafts)
    identities = identify_drafts(layout, drafts)
    if not layout.table.paths:
        ask_about_comments(layout, upgrade_xls(file))
    totals = () if layout.form.open else check_totals(layout, selection, drafts)
    errors = (*layout.check_notes(), *selection.findings, *totals)
    return TableTrades(drafts, errors, tuple(row.line for row in selection.skipped), identities)


def _read_drafts(layout: Layout, selection: Selection) -> list[Draft]:
    reader = RowReader(layout)
    rows = [reader.read(row, selection.actions.get(row.line, "")) for row in selection.trades]
    mark_other_rows(layout, rows)
    trades = join_block_rows(layout, [row for row in rows if row.can_be_trade], selection.skipped)
    return build_drafts(layout, trades, [row for row in rows if not row.can_be_trade])


def read_table(
    file: bytes, known: MasterDataLookup, rows_max: int = ROWS_MAX, source: TableSource | None = None
) -> Table | tuple[Finding, ...]:
    """Return the table in a file's sheets or documents, or the reasons why it has none.

    A day without trades has neither. Only a source with a contract can tell it from a damaged file.
    """
    if source is not None and source.is_document:
        return _read_documents(file, source, rows_max)
    is_link = rows_max > ROWS_MAX
    bytes_max = LINK_BYTES_MAX if is_link else BYTES_MAX
    unpacked_max = LINK_UNPACKED_BYTES_MAX if is_link else UNPACKED_BYTES_MAX
    if len(file) > bytes_max:
        return (Finding("too_large", values={"size": len(file), "limit": bytes_max}),)
    if (size := _unpacked_size(file)) > unpacked_max:
        return (Finding("too_large_unpacked", values={"size": size, "limit": unpacked_max}),)
    try:
        file = to_unicode(file, source.charset if source else known.charset)
        grids = read_grids(file, bytes_max=max(len(file), bytes_max), rows_max=rows_max + _OTHER_ROWS_MAX)
    except FileRejectedError as refused:
        return tuple(_file_error(one, rows_max) for one in refused.problems)
    tables = [find_table(grid, known.fund) for grid in grids]
    if source is not None and source.rule.columns:
        tables = [include_short_rows(one, source.rule) for one in tables]
        if len(tables) == 1 and not tables[0].trade_rows:
            return check_empty_table(tables[0], source)
    if not all(one.has_trades for one in tables):
        return (Finding("no_table"),)
    table = join_sheets(tables, known)
    if table is None:
        return (
            Finding("sheets_differ", values={"sheets": shortened(", ".join(one.sheet for one in grids))}),
        )
    return (
        (Finding("too_many_rows", values={"limit": rows_max}),) if len(table.trade_rows) > rows_max else table
    )


def _read_documents(file: bytes, source: TableSource, rows_max: int) -> Table | tuple[Finding, ...]:
    try:
        roots = source.read_elements(file)
        table = flatten_documents(roots, source, rows_max)
    except DocumentError as error:
        return (Finding(line=error.problem.line, problem=error.problem),)
    if table.body:
        return table
    if source.rule.columns and is_empty_document(file, roots, source):
        return ()
    return (Finding("no_records", values={"path": "/" + "/".join(source.record_path)}),)


def _file_error(problem: Problem, rows_max: int) -> Finding:
    if problem.rule == "too_large" and problem.line is None:
        return Finding("too_many_rows", values={"limit": rows_max})
    return Finding(line=problem.line, problem=problem)


def _unpacked_size(file: bytes) -> int:
    try:
        with ZipFile(BytesIO(file)) as archive:
            return sum(part.file_size for part in archive.infolist())
    except BadZipFile:  # a text file, or a damaged workbook, which the reader reports
        return 0
