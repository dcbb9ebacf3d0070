"""Infer how a sample of a delimited file is written, so that its client is answered alike."""

import csv
from collections.abc import Mapping, Sequence
from typing import Any, Final

from adapters.charsets import UTF_8, choose_codec, decode_text
from adapters.formats.delimited.ambiguous_numbers import (
    find_comma_columns,
    to_decimal_point,
)
from adapters.formats.delimited.cells import normalize_cell
from adapters.formats.delimited.grid import GridCell, GridRow, read_sheet
from adapters.formats.delimited.layout import LINE, ROWS, DelimitedLayout
from adapters.formats.delimited.rows import FileRejectedError
from adapters.formats.delimited.sample_table import SampleTable, split_table
from adapters.formats.delimited.unknown_text import find_delimiter, normalize_quotes
from adapters.formats.delimited.workbook import is_workbook, open_workbook, read_sheets
from adapters.layout import FieldSpecification, LayoutFields, LayoutSketch, SampleColumn

_WIDE: Final = str.maketrans("/[]@", "／［］＠")
_USUAL: Final = (  # column names that identify a sheet of trades or a field specification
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
_WIDTH_MAX: Final = 16_384  # columns, as in Excel
_WIDTH_MIN: Final = 2  # columns


def sketch(raw: bytes, _: FieldSpecification, charset: str) -> LayoutSketch | None:
    """Infer a draft layout and its columns from a sample file; None if it is not a table."""
    layout: dict[str, Any] = {}
    if is_workbook(raw):
        encoding, rows = charset, _of_workbook(raw)
    else:
        encoding, text = choose_codec(raw, charset), decode_text(raw, charset, is_strict=False)
        text = text.removesuffix("\x1a")
        delimiter = find_delimiter(text)
        if not delimiter or text.lstrip()[:1] in ("<", "{", "["):
            return None
        rows = _of_text(text, delimiter)
        layout |= {"delimiter": delimiter} if delimiter != "," else {}
    width = max((len(row.cells) for row in rows), default=0)
    if not _WIDTH_MIN <= width <= _WIDTH_MAX:
        return None
    layout["encoding"] = UTF_8 if encoding.startswith("utf") else encoding
    table = split_table(rows, width)
    numbered = [f"column {number}" for number in range(1, width + 1)]
    names = numbered if table.header is None else _names(table.header, width)
    named = [at for at, name in enumerate(names) if name and name not in names[:at]]
    if table.header is None:
        layout["header"] = False
    layout["columns"] = [names[at] for at in named]
    return LayoutSketch(layout, _build_columns(table, {at: names[at] for at in named}, layout))


def _build_columns(
    table: SampleTable, names: Mapping[int, str], layout: dict[str, Any]
) -> tuple[SampleColumn, ...]:
    """Build the named columns, with decimal points. Those with a decimal comma are added to `layout`."""
    cells = [[row[at] for row in table.body] for at in names]
    commas = find_comma_columns([[cell.text for cell in column] for column in cells])
    if commas:
        layout["decimal_comma"] = [name for number, name in enumerate(names.values()) if number in commas]
    return tuple(
        SampleColumn(
            name,
            "" if table.header is None else name,
            tuple(
                to_decimal_point(one.text) if number in commas and not one.is_number else one.text
                for one in column
            ),
        )
        for number, (name, column) in enumerate(zip(names.values(), cells, strict=True))
    )


def _of_text(text: str, delimiter: str) -> list[GridRow]:
    """Return the rows that are not empty; none where a field is longer than the csv module takes."""
    lines = csv.reader(normalize_quotes(text, delimiter), delimiter=delimiter)
    try:
        return [
            GridRow(line, tuple(GridCell(normalize_cell(cell)) for cell in row))
            for line, row in enumerate(lines, start=1)
            if any(cell.strip() for cell in row)
        ]
    except csv.Error:
        return []


def places(layout: DelimitedLayout) -> LayoutFields:
    """Return the field paths that a mapping may use with this layout, per message and per row."""
    every = frozenset((*layout.columns, LINE))
    if not layout.group_by:
        return LayoutFields(every)
    return LayoutFields(frozenset((*layout.group_by, *layout.shared, LINE, ROWS)), every)


def _of_workbook(raw: bytes) -> list[GridRow]:
    """Return the rows of the sheet with the most usual columns."""
    layout = DelimitedLayout(name="sample", columns=_USUAL)
    try:
        sheets = read_sheets(raw, layout)
        if not sheets:
            return []
        at = max(range(len(sheets)), key=lambda at: (not sheets[at].is_hidden, sheets[at].names))
        with open_workbook(raw, layout.limits.bytes_max) as book:
            return list(read_sheet(book, book.sheets[at], layout))
    except FileRejectedError:
        return []


def _names(header: Sequence[str], width: int) -> list[str]:
    """Return single-line column names, with a mapping path's special characters made full-width.

    Header matching accepts both forms.
    """
    names = [" ".join(cell.split()).translate(_WIDE) for cell in [*header, *[""] * (width - len(header))]]
    return [name.upper() if name == ROWS else name if _is_legible(name) else "" for name in names]


def _is_legible(name: str) -> bool:
    return name.isprintable() and "\ufffd" not in name
