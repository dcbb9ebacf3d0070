"""Loads a mapping file. See rules.py and docs/appendix/mapping-reference.md for its contents."""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from adapters.charsets import decode_text
from adapters.errors import YakujoError
from adapters.file_errors import describe_read_error
from adapters.mapping.check import validate_mapping
from adapters.mapping.rules.diagnostics import MappingDiagnostic, add_line_numbers, parse_leniently
from adapters.mapping.rules.inheritance import LEAVES_OUT, ExtensionError, merge_mappings
from adapters.mapping.rules.rules import MappingFile
from adapters.toml_text import parse_toml

__all__ = ["MappingError", "MappingFile", "load_mapping"]

EXTENDS = "extends"
_SHOWN_MAX = 10
_DEPTH_MAX = 5  # levels of mapping inheritance


class MappingError(YakujoError):
    """A mapping file is wrong: the message says which file and what to change."""


def load_mapping(path: Path, shipped: Path | None = None, fallback: Path | None = None) -> MappingFile:
    """Load and validate a mapping file. Raises MappingError if it is unreadable or invalid.

    shipped: the folder searched for a base file that is not beside `path`. fallback: a folder whose files
    count as if they were beside `path`, unless one of that name is.
    """
    mapping, found = load_mapping_leniently(path, shipped, fallback)
    if mapping is None or found:
        raise MappingError("\n".join(f"{path}: {mistake.summary}" for mistake in found[:_SHOWN_MAX]))
    return mapping


def load_mapping_leniently(
    path: Path, shipped: Path | None = None, fallback: Path | None = None
) -> tuple[MappingFile | None, list[MappingDiagnostic]]:
    """Load as much of a mapping file as is valid, and return it with all errors found.

    Raises MappingError if the file cannot be read at all.
    """
    mapping, found, unfilled = parse_leniently(_table(path, shipped, fallback, _DEPTH_MAX))
    if mapping is not None:
        found += [one for one in validate_mapping(mapping) if one.at or one.to not in unfilled]
    return mapping, add_line_numbers(decode_text(_locate(path, fallback).read_bytes()), found)


def _locate(path: Path, fallback: Path | None) -> Path:
    """Return the file that stands for a path. A broken link is an error, and is not replaced."""
    if fallback is None or os.path.lexists(path) or not os.path.lexists(fallback / path.name):
        return path
    return fallback / path.name


def _table(path: Path, shipped: Path | None, fallback: Path | None, depth: int) -> dict[str, Any]:
    """Load a mapping's TOML table, merged with the files that it extends."""
    try:
        own = parse_toml(_locate(path, fallback).read_bytes())
    except OSError as error:
        raise MappingError(describe_read_error(path, error)) from error
    except ValueError as error:
        raise MappingError(f"{path}: {error}") from error
    name = own.pop(EXTENDS, None)
    if name is None:
        return own
    if not isinstance(name, str) or not depth:
        raise MappingError(
            f'{path}: {EXTENDS} must name one file, as in "fix44/AS", and must not form a cycle'
        )
    base = path.parent / f"{name}.toml"
    fallback = fallback if base.parent == path.parent else None
    is_beside = os.path.isfile(_locate(base, fallback))  # noqa: PTH113 - Path.is_file raises for a long name
    if shipped is not None and not is_beside:
        base = shipped / f"{name}.toml"
    other = _table(base, shipped, fallback, depth - 1)
    for file, table in ((base, other), (path, own)):
        if fault := next(_find_type_faults(table), ""):
            raise MappingError(f"{file}: {fault}")
    try:
        return merge_mappings(other, own)
    except ExtensionError as error:
        raise MappingError(f"{path}, which builds on {name}: {error}") from error


def _find_type_faults(table: dict[str, Any]) -> Iterator[str]:
    """Check the settings by which the rules of two files are joined. Validation sees only the result."""
    for name in (LEAVES_OUT, "at", "to"):
        value = table.get(name, "")
        if not all(isinstance(place, str) for place in (value if isinstance(value, list) else [value])):
            yield f'{name} = {value}: not a text: put it in quotes, as in "54"'
    if not isinstance(table.get("where", {}), dict):
        yield "where: not a table: write { name = value }"
    for kind in ("field", "constant", "group"):
        rules = table.get(kind, [])
        if not isinstance(rules, list) or not all(isinstance(rule, dict) for rule in rules):
            yield f"{kind}: not a list of rules: begin each one with [[{kind}]]"
            continue
        for rule in rules:
            yield from _find_type_faults(rule)
            if kind == "constant" and not isinstance(rule.get("at"), str):
                yield 'a constant needs exactly one field: write it as in at = "54"'
