"""Reduce the table of a sample to what a mapping can read: one header row, and the trades."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

from adapters.formats.delimited.grid_cells import EMPTY, Grid, GridCell, GridRow
from adapters.formats.delimited.non_trade_rows import has_only_numbers, parse_row_count
from adapters.formats.delimited.row_labels import is_total
from adapters.formats.delimited.table import RowKind, find_table, texts_of

Row = Sequence[GridCell]

ROWS_MAX: Final = 1_000  # more rows add little information
_NOTE_WIDTH_MIN: Final = 4  # from this table width on, a one-cell row is a note


@dataclass(frozen=True, slots=True)
class SampleTable:
    """The parts of a sample. header: the row that names most columns; None if there is none."""

    header: list[str] | None
    body: list[Row]


def split_table(rows: Sequence[GridRow], width: int) -> SampleTable:
    """Split the non-empty rows of a sample. width: of the longest."""
    top = rows[: 2 * ROWS_MAX]
    short = {row.line for row in top if len(row.cells) < width - 1}
    table = find_table(
        Grid(tuple(replace(row, cells=(*row.cells, *[EMPTY] * (width - len(row.cells)))) for row in top))
    )
    names = max(table.header, key=lambda row: sum(map(bool, _texts(row.cells))), default=None)
    counted = parse_row_count(_texts(rows[-1].cells)) if table.body else None
    below = [(kind, row) for kind, row in table.body if counted is None or row.line != rows[-1].line]
    trades = [row for kind, row in below if row.line not in short and _is_record(kind, row)]
    trades = [row for row in trades if not has_only_numbers(_texts(row.cells))] or trades
    return SampleTable(_texts(names.cells) if names else None, [row.cells for row in trades[:ROWS_MAX]])


def _is_record(kind: RowKind, row: GridRow) -> bool:
    """Tell whether the node would try to read a row. Several cells without a figure may be a cancellation."""
    is_note = len(row.cells) >= _NOTE_WIDTH_MIN and sum(map(bool, _texts(row.cells))) == 1
    is_sum = kind is RowKind.TOTAL and any(map(is_total, texts_of(row)))
    return not (is_sum or is_note or kind is RowKind.HEADER)


def _texts(row: Row) -> list[str]:
    """Return a row as the node reads it: a range that is merged sideways has its text once."""
    return ["" if cell.merged_from == "left" else cell.text for cell in row]
