"""Read a sheet with the format of each cell. Mapped files are read without it, which is faster."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable
from dataclasses import replace

from typing_extensions import override

from adapters.formats.delimited.cells import normalize_cell
from adapters.formats.delimited.grid_cells import EMPTY, GridCell, GridRow
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.rows import SheetRow
from adapters.formats.delimited.workbook_file import DAMAGED, WorkbookFile, WorkbookUnreadableError, Worksheet
from adapters.formats.delimited.workbook_numbers import format_code, format_plain_number
from adapters.formats.delimited.workbook_sheet import STRUCK, SheetReader, column_index


class GridSheetReader(SheetReader):
    """A sheet reader that keeps number formats and the origin of merged cells."""

    def __init__(self, book: WorkbookFile, sheet: Worksheet, layout: DelimitedLayout, cells_max: int) -> None:
        super().__init__(book, sheet, layout, cells_max)
        self._formats: dict[tuple[int, int], str] = {}
        self._numbers: set[tuple[int, int]] = set()
        self._hidden: set[int] = set()

    def build_rows(self) -> list[GridRow]:
        """Return the rows of the finished sheet, each as wide as its last filled cell."""
        rows = {row.line: [self._build_cell(row, at) for at in range(len(row.cells))] for row in self.rows}
        self._fill_merged(rows)
        return [GridRow(line, tuple(cells), line in self._hidden) for line, cells in rows.items()]

    @override
    def _begin_row(self, attributes: dict[str, str]) -> None:
        super()._begin_row(attributes)
        if -1 in self._doubts:
            self._hidden.add(self._line)

    @override
    def _end_row(self) -> None:
        if self._cells and self.rows and self._line <= self.rows[-1].line:
            raise WorkbookUnreadableError(DAMAGED)  # one row would overwrite another
        super()._end_row()

    @override
    def _displayed_text(self, place: int, name: str) -> str:
        text = super()._displayed_text(place, name)
        if text.strip():
            code = format_code(self._find_style(self._cell.get("s", "")))
            if code.lower() != "general":
                self._formats[self._line, place] = code
        return text

    @override
    def _number(self, number: str, show: Callable[[str], str], place: int, name: str) -> str:
        def show_and_note(digits: str) -> str:
            text = show(digits)
            if text == format_plain_number(digits):
                self._numbers.add((self._line, place))
            return text

        return super()._number(number, show_and_note, place, name)

    @override
    def _spread_merged(self) -> None:
        """Leave merged ranges to `build_rows`, which marks the covered cells."""

    def _build_cell(self, row: SheetRow, place: int) -> GridCell:
        text = normalize_cell(row.cells[place])
        if not text:
            return EMPTY
        doubt = row.doubts.get(place) or row.doubts.get(-1)
        return GridCell(
            text,
            self._formats.get((row.line, place), ""),
            is_number=(row.line, place) in self._numbers,
            is_struck=doubt is not None and doubt.once == STRUCK,
            error=doubt.text if doubt is not None and doubt.hides else "",
        )

    def _fill_merged(self, rows: dict[int, list[GridCell]]) -> None:
        """Copy the first cell of each merged range into the empty cells that the range covers."""
        lines, width = list(rows), max(map(len, rows.values()), default=0)
        covered = 0
        for first, top, last, bottom in self._parse_merged():
            start, end = column_index(first), min(column_index(last) + 1, width)
            origin = next(iter(rows.get(int(top), [])[start : start + 1]), EMPTY)
            if not origin.text:
                continue
            left, above = replace(origin, merged_from="left"), replace(origin, merged_from="above")
            for line in lines[bisect_left(lines, int(top)) : bisect_right(lines, int(bottom))]:
                covered += max(end - start, 1)
                if covered > self._cells_max:  # merged ranges never overlap in a valid workbook
                    raise WorkbookUnreadableError(DAMAGED)
                cells, copy = rows[line], left if line == int(top) else above
                cells.extend([EMPTY] * (end - len(cells)))
                cells[start:end] = [cell if cell.text else copy for cell in cells[start:end]]
