"""The recorded seconds of each test file, by kind of test: tests/durations.txt."""

from collections.abc import Mapping
from pathlib import Path

ROOT = Path(__file__).parents[3]
FILE = ROOT / "tests" / "durations.txt"
QUICK, LONG, NEAR_ONLY = KINDS = ("quick", "long", "near_only")
"""The kinds of test that a gate can run, in the order of the file's columns. tiers.py assigns them."""
_HEADER = "# Seconds of each file's quick, long and near-only tests. `scripts/test --record-durations FILE`."

Durations = Mapping[str, Mapping[str, float]]
"""Seconds by file and kind. A file has no entry for a kind of which it has no test."""


class CheckoutError(Exception):
    """The checkout's records or history cannot be read. The text tells the developer why."""


def read_durations() -> dict[str, dict[str, float]]:
    """Return the records, whether or not their files still exist."""
    found = {}
    lines = FILE.read_text(encoding="utf-8").splitlines() if FILE.exists() else []
    for number, line in enumerate(lines[1:], 2):
        try:
            *cells, file = line.split()
            found[file] = {kind: float(cell) for kind, cell in zip(KINDS, cells, strict=True) if cell != "-"}
        except ValueError:
            raise CheckoutError(
                f"tests/durations.txt, line {number}: expected three times and a file"
            ) from None
    return found


def write_durations(durations: Durations) -> None:
    """Replace the records, without those of deleted files. No test takes less than a tenth of a second."""
    lines = [_HEADER]
    for file, seconds in sorted(durations.items()):
        if (ROOT / file).exists():
            cells = (f"{max(seconds[kind], 0.1):5.1f}" if kind in seconds else "    -" for kind in KINDS)
            lines.append(" ".join((*cells, file)))
    FILE.write_text("\n".join(lines) + "\n", encoding="utf-8")
