"""Write docs/appendix/limits.md. The text is in limits.md.in, and each figure comes from the code.

In the text, `{package.module.NAME unit}` stands for a constant, for a field's default, or for the greatest
length that a field or type allows.
"""

import re
from importlib import import_module
from pathlib import Path
from typing import Any, get_args

PAGE = Path(__file__).resolve().parents[1] / "docs" / "appendix" / "limits.md"
_TEXT = Path(__file__).with_name("limits.md.in")
_UNITS = {"KiB": 1024, "MiB": 1024**2, "GiB": 1024**3, "MB": 10**6}


def page() -> str:
    """Return the page's text."""
    return re.sub(r"\{([\w.]+) ?([^}]*)\}", _format_limit, _TEXT.read_text(encoding="utf-8"))


def _format_limit(placeholder: re.Match[str]) -> str:
    name, unit = placeholder.groups()
    return f"{_read_limit(name) / _UNITS.get(unit, 1):,.12g} {unit}".rstrip()


def _read_limit(name: str) -> float:
    parts = name.split(".")
    first_attribute = next(index for index, part in enumerate(parts) if part[0].isupper())
    owner: Any = import_module(".".join(parts[:first_attribute]))
    for part in parts[first_attribute:-1]:
        owner = getattr(owner, part)
    if hasattr(owner, "model_fields"):
        field = owner.model_fields[parts[-1]]
    elif isinstance(value := getattr(owner, parts[-1]), int | float):
        return value
    else:
        field = get_args(value)[1]  # of an annotated type
    lengths = (rule.max_length for rule in field.metadata if hasattr(rule, "max_length"))
    return float(next(lengths, None) or field.default)


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
