"""Render the parts of a draft mapping as TOML."""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

_WIDTH = 100


def render_undecided(entries: Sequence[str]) -> Iterator[str]:
    """Write the setting that keeps a draft from being used until a person has settled its entries."""
    if entries:
        yield "undecided = [ # resolve each entry, then delete it: until then the mapping cannot be used"
        yield from (f"    {_format_literally(entry)}," for entry in entries)
        yield "]"


def _format_literally(text: str) -> str:
    """Format a text without escapes if TOML allows that, so that a line in it can be copied."""
    if not text.isprintable() or "''" in text:
        return format_toml(text)
    quote = "'''" if "'" in text else "'"
    return f"{quote}{text}{quote}"


def render_layout(layout: Mapping[str, Any], remarks: Mapping[str, str]) -> Iterator[str]:
    """Yield the TOML lines of [layout] and its nested tables."""
    tables = {name: value for name, value in layout.items() if _is_tables(value)}
    yield "[layout]"
    for name, value in layout.items():
        if name not in tables:
            yield from _setting(name, value, remarks.get(name, ""))
    for name, rows in tables.items():
        for number, table in enumerate(rows):
            remark = f" # {remarks[name]}" if name in remarks and not number else ""
            yield from ("", f"[[layout.{name}]]{remark}")
            for inner, value in table.items():
                yield from _setting(inner, value)


def _is_tables(value: Any) -> bool:
    return isinstance(value, list) and bool(value) and isinstance(value[0], dict)


def _setting(name: str, value: Any, remark: str = "") -> Iterator[str]:
    """Format a setting on one line, or a long list with one item per line."""
    behind = f" # {remark}" if remark else ""
    line = f"{name} = {format_toml(value)}"
    if not isinstance(value, list) or len(line) <= _WIDTH:
        yield line + behind
        return
    yield f"{name} = [{behind}"
    yield from (f"    {format_toml(each)}," for each in value)
    yield "]"


def format_toml(value: Any) -> str:
    """Format a value as inline TOML."""
    if isinstance(value, Mapping):
        return (
            "{ " + ", ".join(f"{_key(name)} = {format_toml(inner)}" for name, inner in value.items()) + " }"
        )
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(format_toml, value)) + "]"
    return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")


def _key(name: str) -> str:
    return name if name.isascii() and name.replace("_", "").isalnum() else format_toml(name)
