"""Split the rows of a sample into its header, its trades and the lines around them."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from adapters.formats.delimited.dialect import HEADER_ROWS_MAX, plain_name
from adapters.formats.delimited.grid_cells import EMPTY, GridCell
from adapters.formats.delimited.non_trade_rows import has_only_numbers, parse_row_count

Row = Sequence[GridCell]

ROWS_MAX: Final = 1_000  # more rows add little information
_TOTALS: Final = frozenset(("合計", "総計", "小計", "total", "grandtotal", "subtotal"))
_NAMED_MIN: Final = 0.6  # share of columns that a header fills; a title fills fewer
_NOTE_WIDTH_MIN: Final = 4  # from this table width on, a one-cell row is a note


@dataclass(frozen=True, slots=True)
class SampleTable:
    """The parts of a sample.

    header: the row by which the node finds the columns; None if there is none.
    second_header: the row above or below it that has group names or units.
    notes: titles, footers and totals. counted_besides: how many more lines than rows the last line counts;
    None if it counts none. is_cut: there are more rows than `body` has.
    """

    header: list[str] | None
    second_header: Row
    body: list[Row]
    notes: list[str]
    counted_besides: int | None
    is_cut: bool


def split_table(rows: Sequence[Row], width: int) -> SampleTable:
    """Split the non-empty rows of a sample. width: of the longest."""
    texts = [_texts(row) for row in rows]
    at = _header_at(texts, width)
    start, header, second = (0, None, rows[0][:0]) if at is None else (at + 1, texts[at], rows[0][:0])
    if at is not None and _is_second_header(texts[start : start + 2]):
        is_lower = _completes(texts[start], texts[at])
        header, second = (texts[start], rows[at]) if is_lower else (texts[at], rows[start])
        start += 1
    counted = parse_row_count(texts[-1]) if start < len(rows) else None
    below = range(start, len(rows) - (counted is not None))
    trades = [number for number in below if _may_be_trade(texts[number], width)]
    trades = [number for number in trades if not has_only_numbers(texts[number])] or trades
    others = [*range(at or 0), *sorted(set(below).difference(trades))]
    return SampleTable(
        header,
        second,
        [[*rows[number], *[EMPTY] * (width - len(rows[number]))] for number in trades[:ROWS_MAX]],
        [" ".join(filter(None, texts[number])) for number in others[:ROWS_MAX]],
        None if counted is None else counted - len(below),
        is_cut=len(trades) > ROWS_MAX,
    )


def _texts(row: Row) -> list[str]:
    """Return a row as the node reads it: a range that is merged sideways has its text once."""
    return ["" if cell.merged_from == "left" else cell.text for cell in row]


def _header_at(rows: Sequence[Sequence[str]], width: int) -> int | None:
    """Return the index of the header row, or None if the table starts with data."""
    for at, row in enumerate(rows[:HEADER_ROWS_MAX]):
        named = [cell for cell in row if cell.strip()]
        if len(named) >= _NAMED_MIN * width:
            is_data = any(map(_begins_with_digit, named))
            return None if is_data and not _names_figures(row, rows[at + 1 : at + 2]) else at
    return None


def _begins_with_digit(cell: str) -> bool:
    return cell[:1].isdigit()


def _names_figures(row: Sequence[str], below: Sequence[Sequence[str]]) -> bool:
    """Return whether a row has words above numbers, so is a header despite digits such as fund codes."""
    pairs = zip(row, below[0] if below else (), strict=False)
    return sum(_begins_with_digit(figure) and not _begins_with_digit(name) for name, figure in pairs) > 1


def _is_second_header(rows: Sequence[Sequence[str]]) -> bool:
    """Return whether the first of two rows has no figures, and the second has. "'000" is no figure."""
    has_figures = [any(digit in "".join(row) for digit in "123456789") for row in rows]
    return has_figures == [False, True]


def _completes(lower: Sequence[str], upper: Sequence[str]) -> bool:
    """Return whether the lower header row names all columns of the upper one, and more."""
    below, above = ({at for at, name in enumerate(row) if name} for row in (lower, upper))
    return below > above


def _may_be_trade(row: Sequence[str], width: int) -> bool:
    is_note = width >= _NOTE_WIDTH_MIN and sum(map(bool, row)) == 1
    return len(row) >= width - 1 and not is_note and _TOTALS.isdisjoint(map(plain_name, row))
