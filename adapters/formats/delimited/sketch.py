"""A first layout for a sample of a delimited file, as people save it."""

import csv
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from adapters.formats.delimited.cells import said_in
from adapters.formats.delimited.figures import columns_with_comma, pointed
from adapters.formats.delimited.layout import LINE, ROWS, DelimitedLayout
from adapters.formats.delimited.recognition import plain_name
from adapters.formats.delimited.rows import FileRefusedError
from adapters.formats.delimited.rows_of_no_trade import counted_in, is_of_numbers
from adapters.formats.delimited.unknown_text import decode_text, find_delimiter, normalize_quotes
from adapters.formats.delimited.workbook import is_workbook, sheets_of
from adapters.layout import Column, Described, NativePlaces, Sketch

_WIDE: Final = str.maketrans("/[]@", "／［］＠")
_USUAL: Final = (  # columns by which a workbook's sheet is known: those of trades, and of lists of fields
    *("約定日", "受渡日", "銘柄コード", "売買区分", "数量", "ファンドコード", "項目名", "バイト数", "桁数"),
    *(
        "Trade Date",
        "Settlement Date",
        "ISIN",
        "Side",
        "Quantity",
        "Price",
        "Fund",
        "Name",
        "Bytes",
        "Length",
    ),
)
_TOTALS: Final = frozenset(("合計", "総計", "小計", "total", "grandtotal", "subtotal"))
_WIDTH_MAX: Final = 16_384  # columns, as in Excel
_HEADER_ROWS_MAX: Final = 50
_ROWS_MAX: Final = 1_000  # more of them teach little
_COUNTED_BESIDES_MAX: Final = 2  # the header and the line itself
_WIDTH_MIN: Final = 2  # of a table
_NAMED_MIN: Final = 0.6  # of the columns: a title has fewer names


def sketch(raw: bytes, _: Described) -> Sketch | None:
    """What the sample looks like; None where it is no table."""
    layout: dict[str, Any] = {}
    if is_workbook(raw):
        encoding, rows = "cp932", _of_workbook(raw)
    else:
        encoding, text = decode_text(raw)
        delimiter = find_delimiter(text)
        if not delimiter or text.lstrip()[:1] in ("<", "{", "["):
            return None
        rows = _of_text(text, delimiter)
        layout |= {"delimiter": delimiter} if delimiter != "," else {}
    width = max(map(len, rows), default=0)
    if not _WIDTH_MIN <= width <= _WIDTH_MAX:
        return None
    layout["encoding"] = "utf-8" if encoding.startswith("utf") else "cp932"
    at = _header_at(rows, width)
    names = (
        _names(rows[at], width, layout["encoding"])
        if at is not None
        else [f"column {n}" for n in range(1, width + 1)]
    )
    below = rows[0 if at is None else at + 1 :]
    counted = counted_in(below[-1]) if below else None
    body = _trades(below if counted is None else below[:-1], width)
    columns = tuple(
        Column(name, "" if at is None else name, tuple("".join(row[place : place + 1]) for row in body))
        for place, name in enumerate(names)
        if name and name not in names[:place]
    )
    remarks = {"encoding": f"the sample is in {encoding}; the node reads others too, and writes this one"}
    if at is None:
        layout["header"] = False
        remarks["columns"] = "the file has no header: name the columns as you like, in this order"
    if len(columns) < len(names):
        layout["unknown_columns"] = "ignore"
        remarks["unknown_columns"] = "some columns have no name, or that of another one"
    layout["columns"] = [column.place for column in columns]
    if commas := columns_with_comma([column.values for column in columns]):
        layout["decimal_comma"] = [columns[at].place for at in commas]
        remarks["decimal_comma"] = "a comma stands before decimals, and a point between thousands"
        columns = tuple(
            replace(column, values=tuple(map(pointed, column.values))) if at in commas else column
            for at, column in enumerate(columns)
        )
    if counted is not None:
        _note_count(counted - len(below) + 1, layout, remarks)
    layout |= {"required": []} if at is not None else {}
    return Sketch(layout, columns, remarks, groups=True)


def _of_text(text: str, delimiter: str) -> list[list[str]]:
    """Return the rows that are not empty; none where a field is longer than the csv module takes."""
    lines = csv.reader(normalize_quotes(text, delimiter), delimiter=delimiter)
    try:
        return [[said_in(cell) for cell in row] for row in lines if any(cell.strip() for cell in row)]
    except csv.Error:
        return []


def _note_count(besides: int, layout: dict[str, Any], remarks: dict[str, str]) -> None:
    """Say that the rows are counted below them. besides: how many more lines than rows the sample counts."""
    layout["counted"] = True
    remarks["counted"] = "the sample ends with how many rows it has; a file that does not is rejected"
    if 0 < besides <= _COUNTED_BESIDES_MAX:
        layout["counted_besides"] = besides
        remarks["counted_besides"] = "that line counts other lines as well, such as the header and itself"


def _trades(rows: Sequence[list[str]], width: int) -> list[list[str]]:
    """The rows without those that are too short, and without sums."""
    body = [row for row in rows if len(row) >= width - 1][:_ROWS_MAX]
    body = [row for row in body if _TOTALS.isdisjoint(map(plain_name, row))]
    return [row for row in body if not is_of_numbers(row)] or body


def places(layout: DelimitedLayout) -> NativePlaces:
    """The columns; with groups, those of a whole group stand above its rows."""
    every = frozenset((*layout.columns, LINE))
    if not layout.group_by:
        return NativePlaces(every)
    return NativePlaces(frozenset((*layout.group_by, *layout.shared, LINE, ROWS)), every)


def _of_workbook(raw: bytes) -> list[list[str]]:
    try:
        sheets = sheets_of(raw, DelimitedLayout(name="sample", columns=_USUAL))
    except FileRefusedError:
        return []
    found = max(sheets, key=lambda sheet: (not sheet.is_hidden, sheet.names), default=None)
    return [[said_in(cell) for cell in row.cells] for row in found.rows] if found else []


def _header_at(rows: Sequence[Sequence[str]], width: int) -> int | None:
    """The first row that names the columns; None where the first rows are trades already."""
    for at, row in enumerate(rows[:_HEADER_ROWS_MAX]):
        named = [cell for cell in row if cell.strip()]
        if len(named) >= _NAMED_MIN * width:
            is_data = any(map(_begins_with_digit, named))
            return None if is_data and not _names_figures(row, rows[at + 1 : at + 2]) else at
    return None


def _begins_with_digit(cell: str) -> bool:
    return cell[:1].isdigit()


def _names_figures(row: Sequence[str], below: Sequence[Sequence[str]]) -> bool:
    """Whether a row has words above figures, so that its own digits are names, such as a fund's code."""
    pairs = zip(row, below[0] if below else (), strict=False)
    return sum(_begins_with_digit(figure) and not _begins_with_digit(name) for name, figure in pairs) > 1


def _names(header: Sequence[str], width: int, encoding: str) -> list[str]:
    """Each column's name in one line, with wide marks for those that mean something in a mapping's places.

    The header is found with either.
    """
    names = [" ".join(cell.split()).translate(_WIDE) for cell in [*header, *[""] * (width - len(header))]]
    return [name.upper() if name == ROWS else name if _is_legible(name, encoding) else "" for name in names]


def _is_legible(name: str, encoding: str) -> bool:
    """Whether a name can go out again; a damaged one cannot."""
    try:
        name.encode(encoding)
    except UnicodeEncodeError:
        return False
    return name.isprintable() and "\ufffd" not in name
