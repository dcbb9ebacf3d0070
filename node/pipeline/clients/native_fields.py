"""Find a field of a client's native message, by its path or by the canonical field that it maps to."""

import re

from adapters.format import NativeMessage
from adapters.mapping.base.paths import find, parse_path
from adapters.mapping.rules.rules import FieldRule, MappingFile

_CHOICE = re.compile(r"\[[^]]*\]")


def find_native_field(mapping: MappingFile, place: str) -> str:
    """Return the native field that a canonical field is read from; empty if none or several."""
    for rules in (mapping.field, [rule for group in mapping.group for rule in group.field]):
        fields = {strip_selectors(rule.at[0]) for rule in rules if rule.reads and _is_in(rule, place)}
        if fields:
            return fields.pop() if len(fields) == 1 else ""
    return ""


def _is_in(rule: FieldRule, place: str) -> bool:
    """Return whether a rule maps a native field to a canonical path or below it."""
    return f"{strip_selectors(rule.to[0])}/".startswith(f"{place}/") and not rule.at[0].startswith("@")


def strip_selectors(place: str) -> str:
    """Return a field path without its bracketed selectors."""
    return _CHOICE.sub("", place)


def text_at(decoded: NativeMessage, at: str) -> str:
    """Return the text at a field path of a decoded native message; empty if there is none."""
    found = next(find(decoded.fields, parse_path(at)), None)
    return found[1] if found is not None and isinstance(found[1], str) else ""
