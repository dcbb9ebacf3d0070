"""Workbooks for the fuzzer: seeds, and a flat form in which it can mutate the XML inside the zip file."""

import csv
import io
import re
import zipfile
from collections.abc import Iterator
from datetime import datetime

import openpyxl
from openpyxl.styles import Font

SEPARATOR = b"\n\x0c"  # before each part, whose first line is its name
UNREAD = ("docProps/", "xl/theme/", "[Content_Types]")  # mutations of these parts would be wasted


def build_workbooks(text: str) -> Iterator[bytes]:
    """Yield a CSV file as a plain workbook, then with dates, styles, a formula and merged cells."""
    book = openpyxl.Workbook()
    sheet = book.worksheets[0]
    for row in csv.reader(io.StringIO(text)):
        sheet.append([int(cell) if re.fullmatch("[1-9][0-9]{0,9}", cell) else cell or None for cell in row])
    yield save_workbook(book)
    for row in sheet.iter_rows(min_row=2):
        for cell in row:
            if re.fullmatch(r"2026/?11/?[12][0-9]", str(cell.value)):
                cell.value = datetime.fromisoformat(str(cell.value).replace("/", ""))
            elif isinstance(cell.value, int):
                cell.number_format = ("#,##0", "0000", '"F"0', "General")[cell.column % 4]
    sheet["B3"].font = Font(strike=True)
    sheet["T3"] = "=S3*2"
    sheet.merge_cells("A2:A3")
    book.create_sheet("notes").sheet_state = "hidden"
    yield save_workbook(book)


def save_workbook(book: openpyxl.Workbook) -> bytes:
    """Return the bytes of a workbook, without the time of saving."""
    file = io.BytesIO()
    book.save(file)
    return pack_workbook(flatten_workbook(file.getvalue()), zipfile.ZIP_DEFLATED)


def flatten_workbook(raw: bytes) -> bytes:
    """Return the names and XML of a workbook's parts as one text."""
    with zipfile.ZipFile(io.BytesIO(raw)) as archive:
        names = [name for name in archive.namelist() if not name.startswith(UNREAD)]
        return SEPARATOR.join(name.encode() + b"\n" + archive.read(name) for name in names)


def pack_workbook(flat: bytes, compression: int = zipfile.ZIP_STORED) -> bytes:
    """Return a sound zip file with the parts of a flattened workbook, whatever they hold."""
    parts = {}
    for part in flat.split(SEPARATOR):
        name, _, content = part.partition(b"\n")
        parts[name[:100].replace(b"\0", b"").decode("latin-1") or "part"] = content
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        for name, content in parts.items():
            archive.writestr(zipfile.ZipInfo(name), content, compression)
    return file.getvalue()
