"""Find the table in a file of unknown layout: header rows, trade rows, totals, and the text around them.

Uploads and `map new` both use it. A mapped file's columns are known, so non_trade_rows sorts its rows as they
stream, by the same vocabulary.
"""

import hashlib
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property
from string import ascii_uppercase
from typing import Final

from adapters.formats.delimited.cell_values import is_blank, is_date, looks_numeric
from adapters.formats.delimited.column_names import find_meaning
from adapters.formats.delimited.grid_cells import Grid, GridCell, GridRow
from adapters.formats.delimited.hints import find_cancel_word
from adapters.formats.delimited.non_trade_rows import parse_row_count
from adapters.formats.delimited.row_labels import may_be_total
from adapters.mapping.converters.human_input import is_ditto

_HEADER_ROWS_MAX: Final = 50  # rows that are searched for the header
_HEADER_HEIGHT_MAX: Final = 3
_NAMES_MIN: Final = 2
_FILLED_MIN: Final = 0.6  # fraction of the columns: a title fills fewer
TOTAL_FILLED_MAX: Final = 0.85  # fraction of the fullest row: a total leaves cells empty
_NOTE_CELLS_MAX: Final = 2
_SAME_DIGITS: Final = str.maketrans("123456789", "0" * 9)


class RowKind(StrEnum):
    """The role of a row below the header."""

    TRADE = "trade"
    TOTAL = "total"
    NOTE = "note"
    HEADER = "header"  # the header again, as on a new page


@dataclass(frozen=True, slots=True)
class TableColumn:
    """A column. index: from 0. names: its header cells, top down. values: those of the trade rows."""

    index: int
    names: tuple[str, ...]
    values: tuple[str, ...]

    @property
    def letter(self) -> str:
        """The letter that a spreadsheet shows above it."""
        return column_letter(self.index)

    @property
    def name(self) -> str:
        """The header cells as one text."""
        return " / ".join(self.names)


@dataclass(frozen=True)
class Table:
    """A file's table. titles: the rows above the header. body: the rows below it, each with its role.

    kept: the columns that count even without a value. cut_lines: of trade rows that may be cut off.

    A document's table also has `paths`, which name its columns, while the header has only their labels.
    usual_record: the name of the records that are trades. of_block: the columns that several rows may share.
    block_totals: the meaning of those among them that only check the sum of the funds. of_fund: the columns
    within a list of funds. hidden_texts: by line, the values of a record of another kind that are in no cell.
    """

    grid: Grid
    titles: tuple[GridRow, ...]
    header: tuple[GridRow, ...]
    body: tuple[tuple[RowKind, GridRow], ...]
    kept: frozenset[int] = frozenset()
    cut_lines: frozenset[int] = frozenset()
    paths: tuple[str, ...] = ()
    usual_record: str = ""
    of_block: frozenset[int] = frozenset()
    of_fund: frozenset[int] = frozenset()
    block_totals: Mapping[int, str] = field(default_factory=dict[int, str])
    hidden_texts: Mapping[int, Sequence[str]] = field(default_factory=dict[int, Sequence[str]])

    def get_heading(self, index: int) -> str:
        """Return a column's heading as the client knows it; empty if it has none."""
        return self.paths[index] if self.paths else " / ".join(self.names[index])

    @cached_property
    def trade_rows(self) -> tuple[GridRow, ...]:
        """The rows that look like trades."""
        return tuple(row for kind, row in self.body if kind is RowKind.TRADE)

    @property
    def has_trades(self) -> bool:
        """Whether any row could be a trade."""
        return bool(self.trade_rows) and any(len(texts_of(row)) >= _NAMES_MIN for row in self.grid.rows)

    @cached_property
    def rows_by_line(self) -> dict[int, GridRow]:
        """All rows of the file."""
        return {row.line: row for row in self.grid.rows}

    @cached_property
    def notes(self) -> tuple[GridRow, ...]:
        """The rows of text above the header and below the last trade."""
        end = self.trade_rows[-1].line
        below = (row for kind, row in self.body if kind is RowKind.NOTE and row.line > end)
        return (*self.titles, *(row for row in below if row.line not in self.truncated_lines))

    @cached_property
    def truncated_lines(self) -> frozenset[int]:
        """The lines at a text file's end that begin like a trade, and stop before its figures."""
        end = self.trade_rows[-1].line
        below = [row for kind, row in self.body if kind is RowKind.NOTE and row.line > end]
        candidates = (*below[:1], *below[1:][-1:]) if self.grid.delimiter else ()
        return self.cut_lines | {row.line for row in candidates if _begins_like_trade(row, self.trade_rows)}

    @cached_property
    def names(self) -> tuple[tuple[str, ...], ...]:
        """The header cells of every column, empty ones too."""
        return _names_of(self.header, len((self.trade_rows or self.header)[0].cells))

    @cached_property
    def columns(self) -> tuple[TableColumn, ...]:
        """The columns that have any value."""
        every = (
            TableColumn(index, names, _list_own_values(row.cells[index] for row in self.trade_rows))
            for index, names in enumerate(self.names)
        )
        return tuple(column for column in every if any(column.values) or column.index in self.kept)

    @cached_property
    def layout_id(self) -> str:
        """A digest that files with the same header have in common; without a header, with like values."""
        if self.header:
            parts = [f"{index} {'/'.join(names)}" for index, names in enumerate(self.names) if names]
        else:
            parts = [f"{column.index} {_kind_of_values(column)}" for column in self.columns]
        text = "\n".join(("2", self.grid.delimiter, *parts))
        return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:16]


def find_table(grid: Grid, is_fund: Callable[[str], object] = lambda _: False) -> Table:
    """Sort the rows of a grid. is_fund: recognises the codes of funds, which may look like figures."""
    first, end = _find_header(grid.rows, is_fund)
    header, below = grid.rows[first:end], grid.rows[end:]
    repeated, texts = [*map(texts_of, header)], [*map(texts_of, below)]
    fullest = max(map(len, (*repeated, *texts)), default=0)
    body = tuple(
        (RowKind.HEADER if own in repeated else _kind_of(row, own, fullest, is_fund), row)
        for row, own in zip(below, texts, strict=True)
    )
    meanings = [find_meaning(cell.text) for row in header[-1:] for cell in row.cells]
    body = tuple(
        (
            RowKind.TRADE
            if kind is RowKind.NOTE and (_cites_trade(row, meanings) or _adds_fund(row, meanings))
            else kind,
            row,
        )
        for kind, row in body
    )
    return Table(grid, grid.rows[:first], header, body)


def _cites_trade(row: GridRow, meanings: Sequence[str]) -> bool:
    """Tell whether a row without figures cancels a trade by its number."""
    cells = {one: cell.text for one, cell in zip(meanings, row.cells, strict=False) if not cell.merged_from}
    action = cells.get("action", "")
    return bool(cells.get("reference") and (action in ("C", "D", "X") or find_cancel_word(action)))


def _adds_fund(row: GridRow, meanings: Sequence[str]) -> bool:
    """Tell whether a row only gives the trade above a further fund, even one that is not known yet."""
    cells = {one: cell.text for one, cell in zip(meanings, row.cells, strict=False) if cell.text}
    is_share = cells.keys() == {"fund/account/code", "fund/quantity"} and looks_numeric(
        cells["fund/quantity"]
    )
    return is_share and not row.cells[0].text  # a trailer such as "TRL,2" begins in the first column


def _begins_like_trade(row: GridRow, trades: Sequence[GridRow]) -> bool:
    """Tell whether two of a row's cells begin like values of their columns, whatever their digits.

    Directly below the trades, its first cell is enough if that is a date or its only cell.
    """
    filled = {at: cell.text for at, cell in enumerate(row.cells) if re.search(r"\w", cell.text)}
    shapes = {at: text.translate(_SAME_DIGITS) for at, text in filled.items()}
    fitting = [
        at
        for at, shape in shapes.items()
        if any(one.cells[at].text.translate(_SAME_DIGITS).startswith(shape) for one in trades)
    ]
    if fitting == [0] and row.line == trades[-1].line + 1:
        return len(filled) == 1 or is_date(filled[0])
    return len(fitting) > 1


def texts_of(row: GridRow) -> list[str]:
    """Return a row's non-empty texts, a merged cell's only once."""
    return [cell.text for cell in row.cells if cell.text and not cell.merged_from]


def has_total_label(row: GridRow) -> bool:
    """Tell whether one of a row's cells is a word such as Total or 小計."""
    return any(map(may_be_total, texts_of(row)))


def column_letter(index: int) -> str:
    """Return a spreadsheet's name for a column: AA for 26."""
    before, last = divmod(index, len(ascii_uppercase))
    return (column_letter(before - 1) if before else "") + ascii_uppercase[last]


def _find_header(rows: Sequence[GridRow], is_fund: Callable[[str], object]) -> tuple[int, int]:
    """Return where the header rows begin and end; twice the first trade's place where there are none."""
    top = rows[:_HEADER_ROWS_MAX]
    width = max((len(texts_of(row)) for row in rows), default=0)
    full = next((at for at, row in enumerate(top) if len(texts_of(row)) >= _FILLED_MIN * width), 0)
    named = [(_count_names(row), -at) for at, row in enumerate(top) if _is_text(row, is_fund)]
    count, at = max(named, default=(0, 0))
    first = -at if count >= _NAMES_MIN else full
    if not rows or not _is_text(rows[first], is_fund):
        return first, first
    end = first + 1
    while end < min(len(rows), first + _HEADER_HEIGHT_MAX) and _is_lower_header(rows, end, is_fund):
        end += 1
    while first and end - first < _HEADER_HEIGHT_MAX and _is_upper_header(rows[first - 1], rows[first]):
        first -= 1
    return first, end


def _count_names(row: GridRow) -> int:
    return len({find_meaning(text) for text in texts_of(row)} - {""})


def _is_text(row: GridRow, is_fund: Callable[[str], object]) -> bool:
    """Tell whether a row has only names. Beside other names, a number may be a fund's code."""
    texts = texts_of(row)
    figures = [text for text in texts if (looks_numeric(text) or is_date(text)) and not is_fund(text)]
    return not figures or (len(figures) < len(texts) / 2 and _count_names(row) >= 2 * _NAMES_MIN)


def _is_lower_header(rows: Sequence[GridRow], at: int, is_fund: Callable[[str], object]) -> bool:
    """Tell whether a row goes on with the header. A lone text in the first column is a section's title."""
    row = rows[at]
    has_digits = any(re.search(r"[1-9]", text) and not is_fund(text) for text in texts_of(row))
    is_title = not any(cell.text and not cell.merged_from for cell in row.cells[1:])
    has_body = any(
        re.search(r"\d", text) for one in rows[at + 1 : at + _HEADER_ROWS_MAX] for text in texts_of(one)
    )
    return row.line == rows[at - 1].line + 1 and has_body and not has_digits and not is_title


def _is_upper_header(row: GridRow, below: GridRow) -> bool:
    """Tell whether a row groups the names below it, or names columns that have no name there."""
    texts = texts_of(row)
    if row.line + 1 != below.line or len(texts) < _NAMES_MIN or re.search(r"[1-9:：]", "".join(texts)):
        return False
    pairs = zip(row.cells, below.cells, strict=True)
    return any(
        upper.merged_from or lower.merged_from == "above" or (upper.text and not lower.text)
        for upper, lower in pairs
    )


def _names_of(header: Sequence[GridRow], width: int) -> tuple[tuple[str, ...], ...]:
    """Return each column's header cells. In a text file, a group's name stands above its first column."""
    names: list[list[str]] = [[] for _ in range(width)]
    is_merged = any(cell.merged_from for row in header for cell in row.cells)
    for number, row in enumerate(header):
        group = ""
        for index, cell in enumerate(row.cells):
            has_lower = any(lower.cells[index].text for lower in header[number + 1 :])
            text = " ".join(cell.text.split()) or (group if has_lower and not is_merged else "")
            group = text if has_lower else ""
            if text and text not in names[index]:
                names[index].append(text)
    return tuple(map(tuple, names))


def _kind_of(row: GridRow, texts: list[str], fullest: int, is_fund: Callable[[str], object]) -> RowKind:
    # The count in a trailer such as "TRL,2" may equal a fund's code. A single letter may be a ticker.
    is_trailer = len(texts) == _NOTE_CELLS_MAX and len(texts[0]) > 1 and parse_row_count(texts) is not None
    if any(map(is_fund, texts[:1] if is_trailer else texts)):
        return RowKind.TRADE
    if not any(map(looks_numeric, texts)):
        return RowKind.NOTE
    if has_total_label(row) and len(texts) <= TOTAL_FILLED_MAX * fullest:
        return RowKind.TOTAL
    is_short = len(texts) <= _NOTE_CELLS_MAX < fullest and not all(map(looks_numeric, texts))
    return RowKind.NOTE if is_short else RowKind.TRADE


def _list_own_values(cells: Iterable[GridCell]) -> tuple[str, ...]:
    texts = ["" if cell.merged_from == "left" else cell.text for cell in cells]
    unstated = {text for text in set(texts) if is_ditto(text) or is_blank(text)}
    return tuple("" if text in unstated else text for text in texts) if unstated else tuple(texts)


def _kind_of_values(column: TableColumn) -> str:
    value = next(filter(None, column.values), "")
    return "number" if looks_numeric(value) else "date" if is_date(value) else "text"
