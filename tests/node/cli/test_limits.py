"""docs/appendix/limits.md says what the code does."""

import re
from importlib import import_module
from pathlib import Path
from typing import Any, get_args

import pytest

PAGE = (Path(__file__).parents[3] / "docs" / "appendix" / "limits.md").read_text(encoding="utf-8")
ROWS = re.findall(r"^\| ([^|]+) \| ([^|]+?)(?: \| [^|]+)?<!--([\w.]+)--> \|$", PAGE, re.MULTILINE)
UNITS = {
    "KiB": 1024,
    "MiB": 1024**2,
    "GiB": 1024**3,
    "MB": 10**6,
    "bytes": 1,
    "s": 1,
    "%": 1,
    "characters": 1,
    "": 1,
}


def in_code(name: str) -> float:
    """A constant, a field's default, or the longest text or list that a type or field takes."""
    parts = name.split(".")
    split = next(n for n, part in enumerate(parts) if part[0].isupper())
    found: Any = import_module(".".join(parts[:split]))
    for part in parts[split:-1]:
        found = getattr(found, part)
    if hasattr(found, "model_fields"):
        field = found.model_fields[parts[-1]]
        return longest(field.metadata) or field.default
    found = getattr(found, parts[-1])
    return found if isinstance(found, int | float) else longest(get_args(found)[1].metadata)


def longest(metadata: list[Any]) -> int | None:
    """The greatest length that is allowed."""
    return next((each.max_length for each in metadata if hasattr(each, "max_length")), None)


def test_every_row_is_compared():
    assert len(ROWS) == len(re.findall(r"^\| (?!what )", PAGE, re.MULTILINE))


@pytest.mark.parametrize(("what", "limit", "name"), ROWS, ids=[row[2] for row in ROWS])
def test_limit(what: str, limit: str, name: str):
    figure, _, unit = limit.partition(" ")
    assert float(figure.replace(",", "")) * UNITS[unit] == in_code(name), what
