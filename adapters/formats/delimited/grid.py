"""Read a CSV file or workbook of an unknown layout as a grid of cells, without interpreting any of them."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import islice
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.charsets import UTF_8, UndecodableError, choose_codec, decode_text
from adapters.formats.delimited.cells import normalize_cell
from adapters.formats.delimited.dialect import DELIMITERS, HEADER_ROWS_MAX, plain_name
from adapters.formats.delimited.grid_cells import COLUMNS_MAX, EMPTY, Grid, GridCell, GridRow
from adapters.formats.delimited.layout import DelimitedLayout, DelimitedLimits
from adapters.formats.delimited.rows import (
    RARE_LINE_ENDS,
    SPLIT,
    WHOLE_FILE,
    FileRejectedError,
    check_size,
    report_too_large,
    scan_rows,
    split_lines,
)
from adapters.formats.delimited.unknown_text import (
    DECLARED_DELIMITER,
    find_delimiter,
    normalize_quotes,
)
from adapters.formats.delimited.workbook import (
    CELLS_MAX,
    is_workbook,
    open_workbook,
    report_hidden_sheet,
    report_several_sheets,
)
from adapters.formats.delimited.workbook_file import WorkbookFile, Worksheet
from adapters.formats.delimited.wrong_file_types import reject_wrong_file_type
from adapters.messages import CodedText
from canonical.problems import Rule

__all__ = [
    "Grid",
    "GridCell",
    "GridRow",
    "decode_table",
    "read_grid",
    "read_grids",
    "read_sheet",
    "to_unicode",
]

_CELL_CHARACTERS: Final = DelimitedLimits().characters_max
_SHARED_CELLS_MAX: Final = 4_096  # most texts recur in nearby rows, which then share one cell
_RAW_COLUMNS_MAX: Final = 1_000  # including empty columns
_TRADE_COLUMNS: Final = ("date", "side", "security", "fund", "quantity", "price")
"""A row that stands in one cell is taken apart if it has as many parts."""
_TRADE_NAMES: Final = tuple(
    re.compile(names)
    for names in (
        "約定日|取引日|受渡日|date|datum|handelstag",
        "売買|side|buy.?sell|^b/s$|direction|kauf|^sens$",
        "銘柄|isin|ticker|symbol|security|code|wertpapier",
        "数量|株数|quantit|qty|shares|nominal|stück|menge",
        "単価|price|px$|kurs|preis|prix|cours",
    )
)
_NAMES_MIN: Final = 4  # of the five above; a position or price list has only three
_SIDE: Final = re.compile(r"[買売](?:付け?|い|り)?|b|s|buy|sell|bought|sold|(?:ver)?kauf|achat|vente")
_FIGURES_MIN: Final = 2  # numeric cells in a trade row
_NOTE_CELLS_MAX: Final = 3  # such as a column, its meaning and its unit
_LOST: Final = re.compile("[\0\ufffd]")


def read_grid(raw: bytes, *, bytes_max: int, rows_max: int, characters_max: int = _CELL_CHARACTERS) -> Grid:
    """Return every non-empty row of a text file, or of a workbook's sheet with the trades.

    rows_max: rows beside one header row. Cells keep their column's position, unless a stray cell far to the
    right makes the grid wider than 200: then the empty columns are dropped. Raises FileRejectedError.
    """
    grids = read_grids(raw, bytes_max=bytes_max, rows_max=rows_max, characters_max=characters_max)
    if len(grids) > 1:
        raise FileRejectedError(report_several_sheets([grid.sheet for grid in grids]))
    return grids[0]


def read_grids(
    raw: bytes, *, bytes_max: int, rows_max: int, characters_max: int = _CELL_CHARACTERS
) -> list[Grid]:
    """Like `read_grid`, but return a grid for each visible sheet with trades; always at least one."""
    limits = DelimitedLimits(
        bytes_max=bytes_max, rows_max=rows_max, columns_max=_RAW_COLUMNS_MAX, characters_max=characters_max
    )
    layout = DelimitedLayout(name="grid", columns=_TRADE_COLUMNS, required=_TRADE_COLUMNS, limits=limits)
    return _read_workbook(raw, layout) if is_workbook(raw) else [_read_text(raw, layout)]


def _read_text(raw: bytes, layout: DelimitedLayout) -> Grid:
    check_size(raw, layout.limits.bytes_max)
    text = decode_table(raw)
    delimiter = find_delimiter(text) or _find_commonest_delimiter(text)
    if declared := DECLARED_DELIMITER.match(text):
        text = text[declared.end() :]
    rows: list[GridRow] = []
    read_cell = lru_cache(_SHARED_CELLS_MAX)(_read_text_cell)
    for row in scan_rows(
        normalize_quotes(text, delimiter), layout.model_copy(update={"delimiter": delimiter})
    ):
        if row.problem is not None:
            raise FileRejectedError(row.problem)
        if len(rows) > layout.limits.rows_max:
            raise FileRejectedError(report_too_large(f"more than {layout.limits.rows_max:,} rows", SPLIT))
        rows.append(GridRow(row.line, tuple(map(read_cell, row.cells))))
    return Grid(_pad(rows), delimiter=delimiter)


def _read_text_cell(written: str) -> GridCell:
    return GridCell(text) if (text := normalize_cell(written)) else EMPTY


def to_unicode(raw: bytes, charset: str) -> bytes:
    """Return a file as all readers of tables take it: a workbook or Unicode. Raises FileRejectedError."""
    if is_workbook(raw) or choose_codec(raw, charset).startswith("utf"):
        return raw
    return decode_table(raw, charset).encode("utf-8-sig")


def decode_table(raw: bytes, charset: str = UTF_8) -> str:
    """Decode a text file. charset: for one that is not Unicode. Raises FileRejectedError."""
    reject_wrong_file_type(raw)
    try:
        text = decode_text(raw, charset).rstrip("\0\x1a")
        if lost := _LOST.search(text):
            line = sum(1 for _ in split_lines(text[: lost.end()]))
            raise UndecodableError(CodedText("lost_character", line=line), line)  # noqa: TRY301 - one report
    except UndecodableError as error:
        problem = build_problem(field=WHOLE_FILE, rule=Rule.UNDECODABLE, text=error.text, line=error.line)
        raise FileRejectedError(problem) from error
    return text if any(end in text.strip() for end in "\r\n") else text.translate(RARE_LINE_ENDS)


def _find_commonest_delimiter(text: str) -> str:
    """Choose the delimiter of a table that is too short or ragged to have a usual width."""
    top = "".join(islice(split_lines(text), 2 * HEADER_ROWS_MAX))
    return max(DELIMITERS, key=top.count)


@dataclass(frozen=True, slots=True)
class _SheetPreview:
    """The first rows of a sheet, summarised. names: how many columns of a trade one row names."""

    sheet: Worksheet
    has_trades: bool
    names: int
    cells: int
    notes: tuple[str, ...]


def _read_workbook(raw: bytes, layout: DelimitedLayout) -> list[Grid]:
    with open_workbook(raw, layout.limits.bytes_max) as book:
        previews = [_preview(book, sheet, layout) for sheet in book.sheets]
        visible = [one for one in previews if one.cells and not one.sheet.is_hidden]
        with_trades = [one for one in visible if one.has_trades]
        if not with_trades and (hidden := next((one for one in previews if one.has_trades), None)):
            raise FileRejectedError(report_hidden_sheet(hidden.sheet.name))
        if not visible:
            return [Grid(())]
        chosen = with_trades or [max(visible, key=lambda one: (one.names, one.cells))]
        others = tuple(one.sheet.name for one in visible if one not in chosen)
        notes = tuple(note for one in visible if one not in chosen for note in one.notes)
        grids: list[Grid] = []
        for one in chosen:
            rows = read_sheet(book, one.sheet, layout)
            grids.append(Grid(rows, sheet=one.sheet.name, other_sheets=others, other_notes=notes))
            if sum(len(grid.rows) - 1 for grid in grids) > layout.limits.rows_max:
                raise FileRejectedError(report_too_large(f"more than {layout.limits.rows_max:,} rows", SPLIT))
        return grids


def read_sheet(book: WorkbookFile, sheet: Worksheet, layout: DelimitedLayout) -> tuple[GridRow, ...]:
    """Return the rows of one sheet, all of one width, within the layout's limits.

    Raises FileRejectedError.
    """
    from adapters.formats.delimited.workbook_grid import GridSheetReader  # noqa: PLC0415 - slow to import

    reader = GridSheetReader(book, sheet, layout, CELLS_MAX)
    for piece in book.pieces(sheet.part):
        reader.take(piece)
    reader.finish()
    return _pad(reader.build_rows())


def _preview(book: WorkbookFile, sheet: Worksheet, layout: DelimitedLayout) -> _SheetPreview:
    """Read the first rows of a sheet. The row limit does not apply: it may be a long list of securities."""
    from adapters.formats.delimited.workbook_sheet import SheetReader  # noqa: PLC0415 - slow to import

    limits = layout.limits.model_copy(update={"rows_max": CELLS_MAX})
    reader = SheetReader(book, sheet, layout.model_copy(update={"limits": limits}), CELLS_MAX)
    for piece in book.pieces(sheet.part):
        reader.take(piece)
        if len(reader.rows) > HEADER_ROWS_MAX:
            break
    rows = [[plain_name(cell) for cell in row.cells if cell] for row in reader.rows[: HEADER_ROWS_MAX + 1]]
    names, has_trades = 0, False
    for cells in rows:
        if sum(cell[-1:].isdecimal() for cell in cells) >= _FIGURES_MIN:
            has_trades = has_trades or names >= _NAMES_MIN or any(map(_SIDE.fullmatch, cells))
        names = max(names, sum(any(map(name.search, cells)) for name in _TRADE_NAMES))
    filled = ([cell for cell in row.cells if cell] for row in reader.rows[:HEADER_ROWS_MAX])
    notes = tuple(" ".join(cells) for cells in filled if len(cells) <= _NOTE_CELLS_MAX)
    return _SheetPreview(sheet, has_trades, names, sum(map(len, rows)), notes)


def _pad(rows: Sequence[GridRow]) -> tuple[GridRow, ...]:
    """Give all rows one width, and drop those without text."""
    filled = sorted({at for row in rows for at, cell in enumerate(row.cells) if cell.text})
    if len(filled) > COLUMNS_MAX:
        raise FileRejectedError(
            report_too_large(f"more than {COLUMNS_MAX} columns", "delete the columns that are not needed")
        )
    places = range(filled[-1] + 1) if filled and filled[-1] < COLUMNS_MAX else filled
    return tuple(
        row
        if places == range(len(row.cells))
        else replace(row, cells=tuple(row.cells[at] if at < len(row.cells) else EMPTY for at in places))
        for row in rows
        if any(cell.text for cell in row.cells)
    )
