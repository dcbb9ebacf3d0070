"""Export differences as CSV in which a spreadsheet shows each text literally: 0001, =1+2, -5."""

from collections.abc import Iterable
from dataclasses import asdict, fields
from pathlib import Path

from adapters.format import Decoded
from adapters.formats.delimited.format import Delimited
from adapters.formats.delimited.layout import DelimitedLayout
from node.shadow.findings import Row

_LAYOUT = DelimitedLayout(
    name="differences", columns=tuple(field.name for field in fields(Row)), encoding="utf-8-sig"
)


def write_sheet(path: Path, rows: Iterable[Row]) -> None:
    """Write a CSV file with one row for each difference. Raises OSError."""
    path.write_bytes(Delimited(_LAYOUT).encode([Decoded(_LAYOUT.name, asdict(row)) for row in rows]))
