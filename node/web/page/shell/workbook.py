"""Stream tables as Excel workbooks in which numbers are exact and text stays text.

Rows go to a temporary file as they come, so memory does not grow with them.
"""

import asyncio
import pickle
import re
import tempfile
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from datetime import date, datetime
from decimal import Decimal
from functools import lru_cache
from typing import IO, Any, Final

from openpyxl import Workbook
from openpyxl.cell import WriteOnlyCell
from openpyxl.styles import Alignment, Font, PatternFill
from openpyxl.utils import get_column_letter

XLSX: Final = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
ROWS_MAX: Final = 50_000
DIGITS_MAX: Final = 15  # Excel rounds a number with more
_CHUNK_BYTES: Final = 256 * 1024
_CELLS_KEPT: Final = 1_024
_WIDTH: Final = 18
_UNWRITABLE: Final = re.compile(r"[\x00-\x08\x0b-\x1f\ufffe\uffff\ud800-\udfff]|_(?=x[0-9A-Fa-f]{4}_)")

Cell = str | int | Decimal | date | datetime | None
Batch = Sequence[Sequence[Cell]]


class TooManyRowsError(ConnectionAbortedError):
    """A table has more than ROWS_MAX rows. If the download has begun, the browser reports its failure."""


async def check_length(rows: AsyncIterator[Batch]) -> AsyncIterator[Batch]:
    """Read all rows before a download begins, and return them again. Raises TooManyRowsError."""
    spooled = _spool(rows)
    await anext(spooled)
    return spooled


async def _spool(rows: AsyncIterator[Batch]) -> AsyncIterator[Batch]:
    """Copy the batches to a temporary file. Yield an empty one when that is done, and then the copies."""
    count, batches = 0, 0
    with tempfile.TemporaryFile() as file:
        async for some in rows:
            count, batches = count + len(some), batches + 1
            if count > ROWS_MAX:
                raise TooManyRowsError
            pickle.dump(some, file)
        file.seek(0)
        yield ()
        for _ in range(batches):
            yield pickle.load(file)  # noqa: S301 - written above, to a file without a name


async def write_workbook(
    title: str, header: Sequence[str], rows: AsyncIterator[Batch]
) -> AsyncGenerator[bytes, None]:
    """Yield the bytes of a workbook with one sheet; until it is complete, an empty chunk for each batch."""
    sheet = _SheetWriter(title, header)
    try:
        async for some in rows:
            await _finish_in_thread(sheet.add, some)
            yield b""
        with tempfile.TemporaryFile() as file:
            await _finish_in_thread(sheet.save, file)
            while chunk := file.read(_CHUNK_BYTES):
                yield chunk
    finally:
        sheet.discard()


async def _finish_in_thread(work: Any, argument: object) -> None:
    """Run work in a thread, and wait for its end even if the download is cancelled."""
    running = asyncio.ensure_future(asyncio.to_thread(work, argument))
    try:
        await asyncio.shield(running)
    finally:
        await asyncio.wait({running})


class _SheetWriter:
    """A write-only workbook with one table, whose header stays in view and filters its columns."""

    def __init__(self, title: str, header: Sequence[str]) -> None:
        self._book = Workbook(write_only=True)
        self._sheet: Any = self._book.create_sheet(title)
        self._columns, self._rows, self._is_saved = len(header), 0, False
        self._sheet.freeze_panes = "A2"
        for column in range(1, len(header) + 1):
            self._sheet.column_dimensions[get_column_letter(column)].width = _WIDTH
        # openpyxl gives a cell its place only as it writes it, so equal values can share one.
        self._styled = lru_cache(_CELLS_KEPT)(self._build_cell)
        cells = [self._build_cell(_escape(name), "@", "s") for name in header]
        for cell in cells:
            cell.font, cell.fill = Font(bold=True), PatternFill("solid", fgColor="EAF1F9")
            cell.alignment = Alignment(wrap_text=True, vertical="top")
        self._sheet.append(cells)

    def add(self, rows: Batch) -> None:
        """Append rows. Raises TooManyRowsError."""
        self._rows += len(rows)
        if self._rows > ROWS_MAX:
            raise TooManyRowsError
        for row in rows:
            self._sheet.append([None if value is None or value == "" else self._cell(value) for value in row])

    def save(self, file: IO[bytes]) -> None:
        """Write the workbook, and rewind the file."""
        self._sheet.auto_filter.ref = f"A1:{get_column_letter(self._columns)}{self._rows + 1}"
        self._book.save(file)
        self._is_saved = True
        file.seek(0)

    def discard(self) -> None:
        """Delete the rows of an unsaved workbook, which openpyxl would keep until the process ends."""
        if not self._is_saved and not self._sheet.closed:
            self._sheet.close()
            self._sheet._writer.cleanup()

    def _cell(self, value: Cell) -> Any:
        if isinstance(value, datetime):
            return self._styled(value.replace(tzinfo=None, microsecond=0), "yyyy-mm-dd hh:mm:ss")
        if isinstance(value, date):
            return self._styled(value, "yyyy-mm-dd")
        text = f"{value:f}" if isinstance(value, Decimal) else str(value)
        if not isinstance(value, str) and len(text.replace(".", "").strip("-0")) <= DIGITS_MAX:
            decimals = len(text.partition(".")[2])
            # As digits: openpyxl would write a Decimal through a float.
            return self._styled(text, "#,##0" + ("." + "0" * decimals if decimals else ""), "n")
        return self._styled(_escape(text), "@", "s")

    def _build_cell(self, value: str | date, number_format: str, data_type: str = "") -> Any:
        cell = WriteOnlyCell(self._sheet)
        cell.value = value
        cell.number_format = number_format
        if data_type:
            cell.data_type = data_type  # else text that begins with = would be a formula
        return cell


def _escape(text: str) -> str:
    return _UNWRITABLE.sub(lambda found: f"_x{ord(found[0]):04X}_", text)
