"""Stream tables as CSV files or workbooks that spreadsheets open correctly, a few rows at a time.

`table_response` takes typed cells, and keeps every `str` as text. For `csv_response`, wrap user input in
`text(...)`: a spreadsheet would turn 0001 into a number and run anything that begins with =.

A CSV file that ends early would look complete. So its first rows, usually all, are read before the response
begins, and a later failure writes a last line that says so.
"""

import csv
import io
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing
from datetime import date, datetime
from decimal import Decimal
from http import HTTPStatus

import structlog

from adapters.clock import monotonic
from adapters.formats.delimited.cells import escape_text as text
from adapters.links.http.call import HttpError, HttpResponse, current_client
from adapters.messages import LANGUAGES
from node.web.api.query_worker import UNREADABLE_DAY
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.workbook import XLSX, Cell, write_workbook

__all__ = ["csv_bytes", "csv_response", "table_bytes", "table_response", "text"]

CSV = "text/csv; charset=utf-8"
PREPARE_SECONDS = 600.0  # for an export's handler: to wait for the index, and to count a workbook's rows
READ_AHEAD_SECONDS, READ_AHEAD_BYTES = 15.0, 4 * 1024 * 1024  # of a CSV file, before its response begins
_MARK = "\ufeff"  # byte order mark: without it, Excel assumes a legacy encoding

log = structlog.get_logger(__name__)

Rows = Sequence[Sequence[object]]


async def table_response(
    file: str, title: str, header: Sequence[str], rows: AsyncIterator[Sequence[Sequence[Cell]]]
) -> HttpResponse:
    """Stream batches of typed rows as a download. file: ends in .csv or .xlsx. title: of the sheet."""
    if file.endswith(".xlsx"):
        return _download(file, XLSX, write_workbook(title, header, rows))
    cells = ([[*map(_csv_cell, row)] for row in some] async for some in rows)
    return await csv_response(file.removesuffix(".csv"), header, cells)


async def csv_response(name: str, header: Sequence[str], rows: AsyncIterator[Rows]) -> HttpResponse:
    """Stream batches of rows as a CSV download. Raises what reading the first rows raises."""
    ready, size, deadline = [csv_bytes(header, ())], 0, monotonic() + READ_AHEAD_SECONDS
    async for some in rows:
        ready.append(_encode(some))
        size += len(ready[-1])
        if size >= READ_AHEAD_BYTES or monotonic() >= deadline:
            break
    return _download(f"{name}.csv", CSV, _stream_csv(ready, rows))


def _download(file: str, content_type: str, parts: AsyncGenerator[bytes, None]) -> HttpResponse:
    headers = {"Content-Disposition": f'attachment; filename="{file}"', "X-Accel-Buffering": "no"}
    noted = _noted(current_client.get(), file.removesuffix(".csv"), parts)
    return HttpResponse(HTTPStatus.OK, b"", content_type, headers, noted)


def _csv_cell(value: Cell) -> object:
    """Write a typed cell. Text that a spreadsheet would convert or run becomes a literal: ="0001"."""
    match value:
        case str():
            return text(value)
        case Decimal():
            return f"{value:f}"
        case datetime():
            return value.strftime("%Y-%m-%d %H:%M:%S")
        case date():
            return value.isoformat()
    return value


async def _noted(person: str, name: str, parts: AsyncGenerator[bytes, None]) -> AsyncGenerator[bytes, None]:
    """Pass the chunks on, and log the export at its end, even if it breaks off."""
    size, is_whole = 0, False
    try:
        async with aclosing(parts):
            async for part in parts:
                size += len(part)
                yield part
        is_whole = True
    finally:
        log.info("page_exported", person=person, file=name, bytes=size, whole=is_whole)


def csv_bytes(header: Sequence[str], rows: Rows) -> bytes:
    """Return a whole table as CSV bytes with a byte order mark, for commands."""
    return _MARK.encode() + _encode([header, *rows])


def table_bytes(header: Sequence[str], rows: Sequence[Sequence[Cell]]) -> bytes:
    """Return typed rows as the CSV file that `table_response` would stream."""
    return csv_bytes(header, [[*map(_csv_cell, row)] for row in rows])


async def _stream_csv(ready: Sequence[bytes], rest: AsyncIterator[Rows]) -> AsyncGenerator[bytes, None]:
    for part in ready:
        yield part
    try:
        async for some in rest:
            yield _encode(some)
    except Exception as error:
        yield _failure_line(error)
        raise


def _failure_line(error: Exception) -> bytes:
    """Return the last line of an incomplete file. Its quote stays open, so that strict parsers fail."""
    day = error.reply.headers.get(UNREADABLE_DAY) if isinstance(error, HttpError) else None
    keys = ("export_incomplete", "refused_later_day") if day else ("export_incomplete",)
    sentences = (get_translator(language)(key, day=day) for language in LANGUAGES for key in keys)
    return f'"{" ".join(sentences)}'.encode()


def _encode(rows: Rows) -> bytes:
    written = io.StringIO(newline="")
    csv.writer(written).writerows(rows)
    return written.getvalue().encode("utf-8", "replace")
