"""Convert rows that a user types or pastes into the page into a CSV upload."""

import csv
from io import StringIO
from typing import Final

from node.pipeline.tables.base.limits import BYTES_MAX
from node.workflow.uploads.preview import Upload

NAME: Final = "typed.csv"


def parse_pasted_rows(text: str) -> Upload | None:
    """Convert tab- or comma-separated text into an upload; None if it has fewer than two rows.

    Text that is too large for a table is kept unchanged, and the preview reports the problem.
    """
    lines = text.replace("\r\n", "\n")
    delimiter = "\t" if "\t" in lines else ","
    try:
        rows = [row for row in csv.reader(StringIO(lines), delimiter=delimiter) if any(map(str.strip, row))]
    except csv.Error:
        return Upload(NAME, text.encode())
    width = max(map(len, rows), default=0)
    if width * len(rows) > BYTES_MAX:
        return Upload(NAME, text.encode())
    rows = [[*row, *[""] * (width - len(row))] for row in rows]
    if not rows[1:]:
        return None
    saved = StringIO()
    csv.writer(saved).writerows(rows)
    return Upload(NAME, saved.getvalue().encode())


def restore_pasted_rows(upload: Upload) -> str:
    """Return a typed upload as tab-separated text for the form; empty if it is any other file."""
    restored = StringIO()
    try:
        rows = csv.reader(StringIO(upload.file.decode() if upload.name == NAME else ""))
        csv.writer(restored, delimiter="\t", lineterminator="\n").writerows(rows)
    except (UnicodeDecodeError, csv.Error):
        return ""
    return restored.getvalue()
