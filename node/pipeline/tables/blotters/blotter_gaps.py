"""Finds signs that a blotter is only a part of its export: a missing page, or a truncated last row.

A last row without a line end is truncated if it stops before a cell that all others have, or in a gross or
net amount that is too short for its figures, such as 938 for 93,815. A cut inside another last cell goes
unseen. A file is also incomplete with "Page 1 of 2" but no page 2, or with `TRAILER,7` below six trades. A
trailer must therefore count only trades, not the header or itself.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import Final

from adapters.formats.delimited.table import RowKind, Table
from canonical.amounts import total
from canonical.currencies import MINOR_UNITS
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.columns import meanings
from node.pipeline.tables.columns.column_guess import ACTION, CURRENCY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.notes import read_notes
from node.pipeline.tables.columns.unread import CANCEL
from node.pipeline.tables.rows.rows import Row

PAGE_MISSING: Final = "blotter_page"
ROW_TRUNCATED: Final = "blotter_truncated"
_PAGE_NUMBER: Final = r"(?<![\d/])(\d{1,4})\s*(?:of|/)\s*(\d{1,4})(?![\d/])"
_PAGE: Final = re.compile(
    rf"(?:\bpage|ページ|頁)[\s:]*{_PAGE_NUMBER}|{_PAGE_NUMBER} ?(?:ページ|頁)(?![\s:]*\d+\s*/)", re.IGNORECASE
)
_SHORTENED_MAX: Final = Decimal("0.2")  # a lost digit leaves a tenth; the rest allows for unstated charges
_ZERO: Final = Decimal(0)


def check_pages(table: Table) -> Iterator[Finding]:
    """Yield a finding for the first page that numbers such as "Page 1 of 2" announce, and the file lacks."""
    lines = defaultdict[int, dict[int, int]](dict)  # by the number of pages, then by page
    for note in read_notes([*table.titles, *(row for kind, row in table.body if kind is not RowKind.TRADE)]):
        if found := _PAGE.search(note.text):
            page, pages = map(int, filter(None, found.groups()))
            lines[pages][page] = note.line
    for pages, seen in lines.items():
        if missing := next((one for one in range(1, pages + 1) if one not in seen), None):
            yield Finding(PAGE_MISSING, max(seen.values()), values={"page": missing, "pages": pages})


def find_truncated_row(layout: Layout, rows: Sequence[Row], file: bytes) -> Row | None:
    """Return the row in which a text file breaks off.

    Many complete files have no final line end. So the row must also lack a cell that all others have,
    or end in an amount with fewer digits than its other figures give.
    """
    grid = layout.table.grid
    if not grid.delimiter or file.rstrip(b"\0\x1a").endswith((b"\n", b"\r")):
        return None
    booked = [row for row in rows if row.values.get(ACTION) != CANCEL]  # a cancellation needs no figures
    last = next((row for row in booked if row.line == grid.rows[-1].line), None)
    if last is None:
        return None
    end = max(index for index, cell in enumerate(grid.rows[-1].cells) if cell.text)
    if _lacks_usual_cell(layout, last, booked, end):
        return last
    meaning = layout.meanings.get(end, "")
    # An amount such as "93," breaks off at its separator.
    if meaning in meanings.AMOUNTS and last.source.cells[end].text.endswith((".", ",")):
        return last
    return last if _has_lost_digits(last, meaning) else None


def _lacks_usual_cell(layout: Layout, last: Row, booked: Sequence[Row], end: int) -> bool:
    """Tell whether all other rows fill a column after the last row's `end`. Remarks are optional."""
    others = [row for row in booked if row is not last]
    if not others:
        return False
    for index, meaning in layout.meanings.items():
        is_missing = index > end and meaning != meanings.REMARKS and not last.source.cells[index].text
        if is_missing and all(row.source.cells[index].text for row in others):
            return True
    return False


def _has_lost_digits(row: Row, meaning: str) -> bool:
    """Tell whether a gross or net amount is too short for the row's other figures, as 938 is for 93,815."""
    values = row.values
    if meaning not in (meanings.GROSS, meanings.NET) or not values.keys() >= {meaning, meanings.PRICE}:
        return False
    quantity = values.get(meanings.QUANTITY, values.get(meanings.BLOCK_QUANTITY, _ZERO))
    expected = quantity * values[meanings.PRICE] * values.get(meanings.FACTOR, 1)
    if meaning == meanings.NET:
        charges = total(abs(values.get(one, _ZERO)) for one in meanings.CHARGES)
        expected = abs(values.get(meanings.GROSS, expected)) + abs(values.get(meanings.ACCRUED, _ZERO))
        expected += -charges if values.get(meanings.SIDE) == "sell" else charges
    stated = abs(values[meaning])
    minor_unit = Decimal(1).scaleb(-MINOR_UNITS.get(values.get(CURRENCY, ""), 0))
    last_digit = Decimal(1).scaleb(stated.as_tuple().exponent)
    return bool(stated < expected * _SHORTENED_MAX or minor_unit < expected - stated < last_digit)
