"""Render a draft mapping as TOML, with a comment on each guessed line."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

_WIDTH = 100


@dataclass(frozen=True, slots=True)
class DraftRule:
    """One field rule of a draft mapping: its settings, `at` and `to` first. remark: the reason for it."""

    settings: Mapping[str, Any]
    remark: str = ""


@dataclass(frozen=True, slots=True)
class DraftGroup:
    """A repeating group of a draft mapping, with its rules."""

    at: str
    to: str
    remark: str
    rules: Sequence["DraftRule"]
    when: Mapping[str, list[str]] = field(default_factory=dict)
    groups: Sequence["DraftGroup"] = ()


def render_undecided(entries: Sequence[str]) -> Iterator[str]:
    """Write the setting that keeps a draft from being used until a person has settled its entries."""
    if entries:
        yield "undecided = [ # resolve each entry, then delete it: until then the mapping cannot be used"
        yield from (f"    {format_toml(entry)}," for entry in entries)
        yield "]"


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


def render_rule(rule: DraftRule, table: str = "field") -> Iterator[str]:
    """Yield the TOML lines of one field rule."""
    yield f"[[{table}]]" + (f" # {rule.remark}" if rule.remark else "")
    yield from (f"{name} = {format_toml(value)}" for name, value in rule.settings.items())


def render_group(group: DraftGroup, table: str = "group") -> Iterator[str]:
    """Yield the TOML lines of a group, with its rules and nested groups."""
    yield from (
        "",
        f"[[{table}]] # {group.remark}",
        f"at = {format_toml(group.at)}",
        f"to = {format_toml(group.to)}",
    )
    if group.when:
        yield f"when = {format_toml(group.when)}"
    for rule in group.rules:
        yield from render_rule(rule, f"{table}.field")
    for inner in group.groups:
        yield from render_group(inner, f"{table}.group")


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
