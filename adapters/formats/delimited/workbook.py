"""Read the rows of the one sheet of an Excel workbook that holds the trades.

Hidden sheets are ignored. If two sheets have trades, one may be an example or yesterday's, so the file is
rejected with the names of both.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final
from xml.parsers.expat import ExpatError

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.dialect import HEADER_ROWS_MAX, find_known_columns
from adapters.formats.delimited.header import find_header_row, parse_header_row
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.non_trade_rows import is_non_trade_row, reject_scaled_figures
from adapters.formats.delimited.rows import (
    SPLIT,
    WHOLE_FILE,
    DelimitedRow,
    FileRejectedError,
    SheetRow,
    check_size,
    report_too_large,
)
from adapters.formats.delimited.workbook_file import (
    ARCHIVE,
    DAMAGED,
    WorkbookFile,
    WorkbookUnreadableError,
    Worksheet,
    open_archive,
)
from canonical.problems import Problem, Rule

CELLS_MAX: Final = 500_000
UNPACKED_BYTES_MAX: Final = 200_000_000

_PACKED: Final = b"PK\x03\x04"
_OLD: Final = b"\xd0\xcf\x11\xe0"
_NAMED_MAX: Final = 5  # sheets named in one error message


@dataclass(frozen=True, slots=True)
class SheetContents:
    """A sheet with its rows. names: the most known columns that any one of its first rows names."""

    name: str
    is_hidden: bool
    names: int
    rows: list[SheetRow] = field(repr=False)


def is_workbook(raw: bytes) -> bool:
    """Return whether a file starts like an Excel workbook, either .xlsx or the older .xls."""
    return raw.startswith((_PACKED, _OLD))


def read_workbook_rows(raw: bytes, layout: DelimitedLayout) -> Sequence[SheetRow]:
    """Return the rows of the sheet that has the layout's columns. Raises FileRejectedError."""
    sheets = read_sheets(raw, layout)
    shown = [sheet for sheet in sheets if not sheet.is_hidden]
    most = max((sheet.names for sheet in shown), default=0)
    needed = max(most, len(layout.must_have)) / 2
    fitting = [sheet for sheet in sheets if sheet.names and sheet.names >= needed]
    filled = [sheet for sheet in fitting if _has_trades(sheet, layout)]
    meant = [sheet for sheet in filled if not sheet.is_hidden]
    if len(meant) > 1:
        raise FileRejectedError(report_several_sheets([sheet.name for sheet in meant]))
    if filled and not any(sheet in fitting for sheet in shown):
        raise FileRejectedError(report_hidden_sheet(filled[0].name))
    for sheet in meant:
        reject_scaled_figures(DelimitedRow(1, [sheet.name]))
    return max(meant or shown, key=lambda sheet: sheet.names).rows if shown else []


def read_sheets(raw: bytes, layout: DelimitedLayout) -> list[SheetContents]:
    """Read all sheets, but only the top of those without known columns. Raises FileRejectedError."""
    with open_workbook(raw, layout.limits.bytes_max) as book:
        read = ((sheet, _rows(book, sheet, layout)) for sheet in book.sheets)
        return [
            SheetContents(one.name, one.is_hidden, _names(rows, layout), _even(rows)) for one, rows in read
        ]


@contextmanager
def open_workbook(raw: bytes, bytes_max: int) -> Iterator[WorkbookFile]:
    """Open a workbook. Raises FileRejectedError, also for damage that is found while its sheets are read."""
    check_size(raw, bytes_max)
    try:
        with open_archive(upgrade_xls(raw)) as packed:
            size = sum(part.file_size for part in packed.infolist())
            if size > UNPACKED_BYTES_MAX:
                held = f"{size:,} bytes unpacked, and the limit is {UNPACKED_BYTES_MAX:,}"
                raise FileRejectedError(
                    report_too_large(held, f"delete empty rows that have a format, or {SPLIT}")
                )
            yield WorkbookFile(packed)
    except WorkbookUnreadableError as error:
        raise FileRejectedError(_unreadable(str(error))) from error
    except ExpatError as error:
        raise FileRejectedError(_unreadable(DAMAGED)) from error


def upgrade_xls(raw: bytes) -> bytes:
    """Return an .xls workbook as .xlsx, and any other file as it is. Raises FileRejectedError."""
    if not raw.startswith(_OLD):
        return raw
    from adapters.formats.delimited.workbook_xls import convert_xls  # noqa: PLC0415 - slow to import

    try:
        return convert_xls(raw)
    except WorkbookUnreadableError as error:
        raise FileRejectedError(_unreadable(str(error))) from error


def _rows(book: WorkbookFile, sheet: Worksheet, layout: DelimitedLayout) -> list[SheetRow]:
    """Read a sheet's rows, stopping early if its first rows name no known column."""
    from adapters.formats.delimited.workbook_sheet import SheetReader  # noqa: PLC0415 - slow, and rarely needed

    reader, is_list = SheetReader(book, sheet, layout, CELLS_MAX), False
    for piece in book.pieces(sheet.part):
        reader.take(piece)
        if not is_list and len(reader.rows) >= HEADER_ROWS_MAX:
            is_list = _names(reader.rows, layout) > 0
            if not is_list:
                return reader.rows
            if sum(map(_cells_in, book.pieces(sheet.part))) > CELLS_MAX:
                raise FileRejectedError(report_too_large(f"a sheet of more than {CELLS_MAX:,} cells", SPLIT))
    reader.finish()
    return reader.rows


def _cells_in(piece: bytes) -> int:
    """Count the non-empty cells in a chunk of sheet XML without parsing it."""
    return piece.count(b"</v>") - piece.count(b"<v></v>") + piece.count(b"</is>")


def _names(rows: Sequence[SheetRow], layout: DelimitedLayout) -> int:
    """Return the most known column names in any top row; for a headerless layout, the most cells."""
    top = rows[:HEADER_ROWS_MAX]
    if not layout.header:
        return max((min(len(row.cells), len(layout.columns)) for row in top), default=0)
    return max((len(find_known_columns(row.cells, layout)) for row in top), default=0)


def _even(rows: list[SheetRow]) -> list[SheetRow]:
    """Pad all rows to the width of the longest."""
    width = max((len(row.cells) for row in rows), default=0)
    for row in rows:
        row.cells.extend([""] * (width - len(row.cells)))
    return rows


def _has_trades(sheet: SheetContents, layout: DelimitedLayout) -> bool:
    if not layout.header:
        return True
    at = find_header_row(sheet.rows, layout)
    _, header = parse_header_row(sheet.rows[at], layout)
    return not all(is_non_trade_row(row, header) for row in sheet.rows[at + 1 :])


def report_several_sheets(sheets: Sequence[str]) -> Problem:
    """Build the problem of a workbook in which the named sheets all have trades."""
    names = ", ".join(f'"{sheet}"' for sheet in sheets[:_NAMED_MAX])
    text = (
        f"{len(sheets)} sheets have trades: {names}. It is not clear which to read, so none was used: put "
        "all trades into one sheet, send each sheet as its own file, or delete or hide the other sheets."
    )
    return build_problem(field=WHOLE_FILE, rule=Rule.STRUCTURE, text=text)


def report_hidden_sheet(name: str) -> Problem:
    """Build the problem of a workbook whose trades are in a hidden sheet."""
    text = (
        f'The sheet "{name}" has the trades and is hidden: unhide it if it should be read, and send the '
        "file again."
    )
    return build_problem(field=WHOLE_FILE, rule=Rule.STRUCTURE, text=text)


def _unreadable(cause: str) -> Problem:
    advice = "save it as Excel Workbook (.xlsx) without a password, or as CSV, and send it again"
    text = cause if cause == ARCHIVE else f"The workbook {cause}; {advice}."
    return build_problem(field=WHOLE_FILE, rule=Rule.UNDECODABLE, text=text)
