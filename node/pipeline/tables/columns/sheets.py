"""Joins the sheets of a workbook, such as one for each fund, into one table."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final, Self

from typing_extensions import override

from adapters.formats.delimited.grid import GridCell, GridRow
from adapters.formats.delimited.table import RowKind, Table
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.columns.meanings import SETTLEMENT_DATE, TRADE_DATE
from node.pipeline.tables.columns.notes import Note, read_notes

SHEET_COLUMN: Final = "Sheet・シート"
"""The header of the added column, which has each sheet's fund or else its name."""
_SHEET_ROWS: Final = 1 << 21  # more than Excel has


class SheetLine(int):
    """A row number that is unique and ascending across sheets, and is shown with its sheet's name."""

    sheet: str

    def __new__(cls, number: int, sheet: str) -> Self:
        """Create the number of a row in the named sheet."""
        line = super().__new__(cls, number)
        line.sheet = sheet
        return line

    @override
    def __str__(self) -> str:
        return f"{self % _SHEET_ROWS} ({self.sheet})"


class DocumentLine(int):
    """A row number that is unique and ascending, although one line of a document may hold many rows."""

    shown: int

    def __new__(cls, number: int, shown: int = 0) -> Self:
        """Create the number of a row that begins in the line `shown`."""
        line = super().__new__(cls, number)
        line.shown = shown
        return line

    @override
    def __str__(self) -> str:
        return str(self.shown)


def join_sheets(tables: Sequence[Table], known: MasterDataLookup) -> Table | None:
    """Return one table; None if the sheets differ in their columns, or in the terms of their titles."""
    if len(tables) == 1:
        return tables[0]
    if not tables[0].header or len({(one.names, _list_terms(one)) for one in tables}) > 1:
        return None
    titles, body = list[GridRow](), list[tuple[RowKind, GridRow]]()
    for number, table in enumerate(tables):
        fund = GridCell(_find_fund(table, known), merged_from="above")
        notes = {row.line for row in table.notes}
        titles += (_move(row, number, table, GridCell()) for row in table.notes)
        body += (
            (kind, _move(row, number, table, fund if kind is RowKind.TRADE else GridCell()))
            for kind, row in table.body
            if row.line not in notes
        )
    header = tuple(_move(row, 0, tables[0], GridCell(SHEET_COLUMN)) for row in tables[0].header)
    grid = replace(tables[0].grid, rows=(*titles, *header, *(row for _, row in body)))
    return Table(grid, tuple(titles), header, tuple(body))


def sheet_of(line: int) -> str:
    """Return the sheet of a row in joined sheets; empty for any other row."""
    return line.sheet if isinstance(line, SheetLine) else ""


def locate_line(field: str, line: int | None) -> tuple[str, int | None]:
    """Return a field's name with its sheet, if there are several, and the row's number in that sheet."""
    if isinstance(line, DocumentLine):
        return field, line.shown
    return (
        (f"{line.sheet}!{field}", line % _SHEET_ROWS)
        if isinstance(line, SheetLine)
        else (field, line or None)
    )


def _list_terms(table: Table) -> frozenset[object]:
    return frozenset(
        (
            *(one.hints, one.side, one.status_word, one.settlement_days, *one.firms, *one.other_dates),
            *(tuple(one.dates(meaning)) for meaning in (TRADE_DATE, SETTLEMENT_DATE)),
        )
        for one in (Note(0, table.grid.sheet), *read_notes(table.notes))
        if one.states_terms or one.status_word or one.settlement_days is not None
    )


def _find_fund(table: Table, known: MasterDataLookup) -> str:
    """Return the one fund that a sheet's name and titles state; else a text for the user to identify."""
    texts = (table.grid.sheet, *(code for note in read_notes(table.notes) for code in note.codes))
    return " / ".join(dict.fromkeys(filter(None, map(known.fund, texts)))) or table.grid.sheet


def _move(row: GridRow, number: int, table: Table, added: GridCell) -> GridRow:
    line = SheetLine(number * _SHEET_ROWS + row.line, table.grid.sheet)
    return replace(row, line=line, cells=(*row.cells, added))
