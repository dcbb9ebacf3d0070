"""Export differences as CSV in which a spreadsheet shows each text literally: 0001, =1+2, -5."""

from collections.abc import Iterable
from dataclasses import asdict, fields
from pathlib import Path

from adapters.format import NativeMessage
from adapters.formats.delimited.format import DelimitedFormat
from adapters.formats.delimited.layout import DelimitedLayout
from node.onboarding.shadow.findings import DifferenceRow

_LAYOUT = DelimitedLayout(
    name="differences", columns=tuple(field.name for field in fields(DifferenceRow)), encoding="utf-8-sig"
)


def write_differences(path: Path, rows: Iterable[DifferenceRow]) -> None:
    """Write a CSV file with one row for each difference. Raises OSError."""
    path.write_bytes(
        DelimitedFormat(_LAYOUT).encode([NativeMessage(_LAYOUT.name, asdict(row)) for row in rows])
    )
