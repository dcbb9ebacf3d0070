"""A sample workbook, and functions that edit its XML and read it."""

import io
import re
import zipfile
from collections.abc import Callable
from typing import Any

import openpyxl

from adapters.format import NativeMessage
from adapters.formats.delimited.format import DelimitedFormat
from adapters.formats.delimited.layout import ROWS, DelimitedLayout

LAYOUT = DelimitedLayout(
    name="orders",
    columns=("ref", "side", "fund", "quantity", "fee", "remarks"),
    required=("fund", "quantity"),
    group_by=("ref",),
    shared=("side",),
)
HEADER = ("ref", "side", "fund", "quantity", "fee")
TRADES = (("A1", "B", "F1", 100, 5), ("A1", "B", "F2", 200, 6), ("A2", "S", "F1", 300, 7))


def read(raw: bytes) -> tuple[NativeMessage, ...]:
    return DelimitedFormat(LAYOUT).decode(raw)


def rows_in(messages: tuple[NativeMessage, ...]) -> list[tuple[str, ...]]:
    """The rows of all messages, without anything that is wrong."""
    assert [problem.text for message in messages for problem in message.problems] == []
    found = [row for message in messages for row in message.fields[ROWS]]
    return [tuple(str(row.get(name, "")) for name in HEADER) for row in found]


EXPECTED = [tuple(map(str, row)) for row in TRADES]


def saved(change: Callable[[Any], object] = lambda _: None, **sheets: Any) -> bytes:
    """A workbook with the trades on its first sheet, changed. sheets: more of them, with their rows."""
    book = openpyxl.Workbook()
    for title, rows in ({"orders": (HEADER, *TRADES)} | sheets).items():
        sheet = book.create_sheet(title)
        for row in rows:
            sheet.append(row)
    del book["Sheet"]
    change(book["orders"])
    raw = io.BytesIO()
    book.save(raw)
    return raw.getvalue()


def edited(raw: bytes, part: str, *changes: tuple[str, str]) -> bytes:
    """A workbook, one part of which another program has written."""
    found = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(raw)) as old, zipfile.ZipFile(found, "w", zipfile.ZIP_DEFLATED) as new:
        for name in old.namelist():
            text = old.read(name)
            for pattern, put in changes if name == part else ():
                text, count = re.subn(pattern.encode(), put.encode(), text)
                assert count, pattern
            new.writestr(name, text)
    return found.getvalue()


SHEET = "xl/worksheets/sheet1.xml"


def put(cell: str, value: object) -> Callable[[Any], None]:
    return lambda sheet: sheet.__setitem__(cell, value)
