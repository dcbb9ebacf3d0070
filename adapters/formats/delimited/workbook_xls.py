"""Convert a workbook of Excel 97 to 2003 (.xls) to .xlsx, so that one reader serves both."""

from io import BytesIO, StringIO
from typing import Any, Final

import xlrd
from openpyxl import Workbook
from openpyxl.cell.cell import ILLEGAL_CHARACTERS_RE
from openpyxl.comments import Comment
from openpyxl.styles import Font
from openpyxl.utils.datetime import MAC_EPOCH
from openpyxl.worksheet.cell_range import CellRange, MultiCellRange
from xlrd.compdoc import CompDoc

from adapters.formats.delimited.workbook_file import DAMAGED, WorkbookUnreadableError

CELLS_MAX: Final = 100_000
SHEETS_MAX: Final = 200
_TOO_LARGE: Final = f"is an .xls file of more than {CELLS_MAX:,} cells or {SHEETS_MAX} sheets"


def convert_xls(raw: bytes) -> bytes:
    """Return the workbook as .xlsx, with its number formats, comments, and hidden, struck and merged cells.

    Raises WorkbookUnreadableError.
    """
    try:
        _check_sector_chains(raw)
        book = xlrd.open_workbook(
            file_contents=raw, formatting_info=True, on_demand=True, ragged_rows=True, logfile=StringIO()
        )
        return _convert(book)
    except WorkbookUnreadableError:
        raise
    except Exception as error:  # xlrd reports damage with errors of any type
        raise WorkbookUnreadableError(f"has a password, or {DAMAGED}") from error


def _check_sector_chains(raw: bytes) -> None:
    """Reject a loop among the file's short sectors, which xlrd would follow without end."""
    following = CompDoc(raw, logfile=StringIO()).SSAT
    reached_from: dict[int, int] = {}
    for start in range(len(following)):
        sector = start
        while 0 <= sector < len(following) and sector not in reached_from:
            reached_from[sector], sector = start, following[sector]
        if reached_from.get(sector) == start:
            raise WorkbookUnreadableError(DAMAGED)


def _convert(book: Any) -> bytes:
    converted, saved, cells = Workbook(), BytesIO(), 0
    converted.remove(converted.worksheets[0])
    if book.datemode:
        converted.epoch = MAC_EPOCH
    for number in range(book.nsheets):
        sheet = book.sheet_by_index(number)
        cells += sum(sheet.row_len(row) or 1 for row in range(sheet.nrows)) + len(sheet.merged_cells)
        if cells > CELLS_MAX or book.nsheets > SHEETS_MAX:
            raise WorkbookUnreadableError(_TOO_LARGE)
        _copy_sheet(sheet, converted.create_sheet(sheet.name))
    converted.save(saved)
    return saved.getvalue()


def _copy_sheet(sheet: Any, target: Any) -> None:
    target.sheet_state = "hidden" if sheet.visibility else "visible"
    for row in range(sheet.nrows):
        for column, value in enumerate(sheet.row_values(row)):
            if value != "":
                _copy_cell(sheet, row, column, target.cell(row + 1, column + 1))
        if row in sheet.rowinfo_map and sheet.rowinfo_map[row].hidden:
            target.row_dimensions[row + 1].hidden = True
    for (row, column), note in sheet.cell_note_map.items():
        target.cell(row + 1, column + 1).comment = Comment(_legible(note.text), "")
    target.merged_cells = MultiCellRange(
        [CellRange(None, left + 1, top + 1, right, bottom) for top, bottom, left, right in sheet.merged_cells]
    )


def _copy_cell(sheet: Any, row: int, column: int, target: Any) -> None:
    cell, book = sheet.cell(row, column), sheet.book
    style = book.xf_list[cell.xf_index]
    if cell.ctype == xlrd.XL_CELL_TEXT:
        target.value = _legible(cell.value)
        target.data_type = "s"  # a text that begins with = is no formula
    elif cell.ctype == xlrd.XL_CELL_ERROR:
        target.value = xlrd.error_text_from_code[cell.value]
    else:
        target.value = bool(cell.value) if cell.ctype == xlrd.XL_CELL_BOOLEAN else cell.value
    built_in = "yyyy/mm/dd" if cell.ctype == xlrd.XL_CELL_DATE else "General"  # Japanese ones have no code
    target.number_format = book.format_map[style.format_key].format_str or built_in
    fonts = (style.font_index, *(font for _, font in sheet.rich_text_runlist_map.get((row, column), ())))
    if any(book.font_list[font].struck_out for font in fonts):
        target.font = Font(strike=True)


def _legible(text: str) -> str:
    return ILLEGAL_CHARACTERS_RE.sub("\ufffd", text)
