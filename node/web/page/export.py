"""Stream tables as CSV files that spreadsheets open correctly, a few rows at a time.

Numbers and dates are plain cells. Wrap user input in `text(...)`: a spreadsheet would turn 0001 into a number
and run anything that begins with =.
"""

import csv
import io
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing
from http import HTTPStatus

import structlog

from adapters.formats.delimited.cells import escape_cell as text
from adapters.links.http.call import HttpResponse, current_client

__all__ = ["csv_bytes", "csv_response", "text"]

CSV = "text/csv; charset=utf-8"
_MARK = "\ufeff"  # byte order mark: without it, Excel assumes a legacy encoding

log = structlog.get_logger(__name__)

Rows = Sequence[Sequence[object]]


def csv_response(name: str, header: Sequence[str], rows: AsyncIterator[Rows]) -> HttpResponse:
    """Build a response that streams batches of rows as a CSV download, and logs who fetched it."""
    headers = {"Content-Disposition": f'attachment; filename="{name}.csv"', "X-Accel-Buffering": "no"}
    return HttpResponse(
        HTTPStatus.OK, b"", CSV, headers, _noted(current_client.get(), name, _written(header, rows))
    )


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
    return (_MARK + _lines([header, *rows])).encode("utf-8", "replace")


async def _written(header: Sequence[str], rows: AsyncIterator[Rows]) -> AsyncGenerator[bytes, None]:
    yield (_MARK + _lines([header])).encode()
    async for some in rows:
        if some:
            yield _lines(some).encode("utf-8", "replace")


def _lines(rows: Rows) -> str:
    written = io.StringIO(newline="")
    csv.writer(written).writerows(rows)
    return written.getvalue()
