"""Collects all errors in a mapping file at once, each with its rule, line and correction.

Misspelt settings are corrected and invalid rules are skipped, so that the rest is checked too.
"""

import re
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches
from typing import Any

from pydantic import BaseModel, ValidationError

from adapters.mapping.base.currency import CurrencyRule
from adapters.mapping.base.rule_base import MappingModel
from adapters.mapping.converters.converters import CONVERTERS
from adapters.mapping.rules.parts_rule import PartsRule
from adapters.mapping.rules.rules import (
    ConstantRule,
    FieldRule,
    GroupRule,
    MappingFile,
    SaysRule,
)

Table = dict[str, Any]
Location = tuple[int | str, ...]
"""A path into a parsed mapping file: ("group", 0, "field", 2, "codes")."""

MODELS: dict[str, type[MappingModel]] = {
    "field": FieldRule,
    "group": GroupRule,
    "constant": ConstantRule,
    "says": SaysRule,
    "currency": CurrencyRule,
    "parts": PartsRule,
}
"""The model for each table name in a mapping file."""

OF_FILE = "it is a top-level setting: move it above the first [section]"

_HEADER = re.compile(r"\s*\[\[?\s*([\w.]+)\s*\]\]?")
_WRONG = "@wrong"  # marks a rule that is left out
_NO_CONVERTER = "no converter"
_ROUNDS_MAX = 20  # validation passes: removing errors can reveal further ones


@dataclass(frozen=True, slots=True)
class MappingDiagnostic:
    """One error in a mapping file. text: the problem and its correction.

    at, to: the paths of its rule; empty for a file-level error. key: the setting. line: in the file.
    """

    text: str
    at: str = ""
    to: str = ""
    key: str = ""
    line: int | None = None

    @property
    def summary(self) -> str:
        """The mapping error as one line, without the file's path."""
        where = f"line {self.line}" if self.line else ""
        return ": ".join(filter(None, (where, self.at, self.text)))


def parse_leniently(tree: Table) -> tuple[MappingFile | None, list[MappingDiagnostic], set[str]]:
    """Parse a mapping table, skipping invalid rules; the mapping is None if nothing is usable.

    Returns the mapping, the errors, and the canonical fields that the skipped rules would have filled.
    """
    found: list[MappingDiagnostic] = []
    unfilled: set[str] = set()
    for _ in range(_ROUNDS_MAX):
        try:
            return MappingFile.model_validate(tree), found, unfilled
        except ValidationError as error:
            faults = error.errors(include_url=False)
        tree = _copied(tree)
        renamed = {location for fault in faults for location in _renamed(tree, fault, found)}
        for fault in sorted(faults, key=lambda fault: fault["loc"][:1] != ("field",)):
            if _named(fault) not in renamed:
                _leave_out(tree, fault, found, unfilled)
        tree = _without_gaps(tree)
    return None, found, unfilled


def closest_match(word: str, known: Iterable[str]) -> str:
    """Return the name in `known` that a misspelt `word` most likely means; empty if none is close."""
    names = sorted(known)
    ends = [name for name in names if name.rpartition("/")[2] == word.rpartition("/")[2]]
    return next(iter(ends if len(ends) == 1 else get_close_matches(word, names, 1, 0.7)), "")


def _copied(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _copied(inner) for name, inner in value.items()}
    return [_copied(inner) for inner in value] if isinstance(value, list) else value


def _renamed(tree: Table, fault: Any, found: list[MappingDiagnostic]) -> Iterator[Location]:
    """Report a misspelt setting and use its closest match. Yield the locations fully reported."""
    if fault["type"] != "extra_forbidden":
        return
    *holder, key = fault["loc"]
    table = _at(tree, holder)
    if not isinstance(table, dict) or key not in table:
        return
    model = _model(holder)
    known = [name for name in model.model_fields if name not in table]
    meant = closest_match(str(key), known)
    advice = f"write {meant}" if meant else f"choose from {', '.join(known)}"
    if holder and key in MappingFile.model_fields:
        meant, advice = "", OF_FILE
    found.append(_mistake(table, f"{key}: no such setting: {advice}", str(key)))
    value = table.pop(key)
    yield (*holder, key)
    if meant:
        table[meant] = value
        yield (*holder, meant)


def _named(fault: Any) -> Location:
    return tuple(fault["loc"])


def _model(holder: Sequence[int | str]) -> type[BaseModel]:
    names = [name for name in holder if isinstance(name, str)]
    return MODELS.get(names[-1], MappingFile) if names else MappingFile


def _leave_out(tree: Table, fault: Any, found: list[MappingDiagnostic], unfilled: set[str]) -> None:
    """Record an error and remove the offending setting, or else its whole rule."""
    location = _named(fault)
    numbers = [place for place, part in enumerate(location) if isinstance(part, int)]
    of_rule = next((place for place in reversed(numbers) if place and location[place - 1] in MODELS), None)
    rule = _at(tree, location[: of_rule + 1]) if of_rule is not None else None
    if of_rule is None or not isinstance(rule, dict):
        name = str(next(iter(location), ""))
        found.append(MappingDiagnostic(_sentence(fault, location), key=name))
        tree.pop(name, None)
        if fault["type"] == "missing":
            tree[name] = "?"
        return
    inside = location[of_rule + 1 :]
    key = str(next(iter(inside), ""))
    text = _sentence(fault, inside).removeprefix(f"{_first_of(rule.get('at', ''))}: ")
    if _NO_CONVERTER in text:
        key, text = "convert", _other_converter(str(rule["convert"]))
    found.append(_mistake(rule, text, key))
    if key in rule and key not in ("at", "to", "kind"):
        del rule[key]
    elif isinstance(rule.get(key), int):  # a FIX tag without quotes
        rule[key] = str(rule[key])
    elif "one to one" in text:
        rule["writes"] = False
    else:
        unfilled.add(_first_of(_at(tree, (*location[:2], "to"))).partition("/")[0])
        rule[_WRONG] = True


def _other_converter(word: str) -> str:
    alike = [name for name in sorted(CONVERTERS) if word and (word in name or name in word)]
    alike = alike or get_close_matches(word, CONVERTERS)
    return (
        f"{_NO_CONVERTER} {word!r}: write {' or '.join(alike) or 'one of ' + ', '.join(sorted(CONVERTERS))}"
    )


def _without_gaps(value: Any) -> Any:
    """Return the tables without the rules marked as invalid."""
    if isinstance(value, dict):
        return {name: _without_gaps(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [_without_gaps(e) for e in value if not (isinstance(e, dict) and _WRONG in e)]
    return value


def _mistake(rule: Table, text: str, key: str = "") -> MappingDiagnostic:
    return MappingDiagnostic(text, _first_of(rule.get("at", "")), _first_of(rule.get("to", "")), key)


def _first_of(places: Any) -> str:
    first = next(iter(_several(places)), "")
    return "" if isinstance(first, dict) else str(first or "")


_SENTENCES = {
    "missing": "missing: give it",
    "string_type": 'not a text: put it in quotes, as in "54"',
    "dict_type": "not a table: write { name = value }",
    "bool_type": "write true or false, without quotes",
    "bool_parsing": "write true or false, without quotes",
    "int_type": "write a whole number, without quotes",
    "int_parsing": "write a whole number, without quotes",
}


def _sentence(fault: Any, location: Sequence[int | str]) -> str:
    """Format a validation error with its remedy. location: relative to the rule."""
    text = _SENTENCES.get(fault["type"]) or str(fault["msg"]).removeprefix("Value error, ")
    if fault["type"] == "tuple_type":
        given = fault["input"]
        text = f'not a list: write ["{given}"]' if isinstance(given, str) else "not a text: put it in quotes"
    place = ".".join(str(part) for part in location if isinstance(part, str) and part != "[key]")
    return f"{place}: {text}" if place else text


def _at(tree: Any, location: Sequence[int | str]) -> Any:
    for part in location:
        if isinstance(tree, dict):
            tree = tree.get(str(part))
        elif isinstance(tree, list) and isinstance(part, int) and part < len(tree):
            tree = tree[part]
        else:
            return None
    return tree


def add_line_numbers(text: str, mistakes: Iterable[MappingDiagnostic]) -> list[MappingDiagnostic]:
    """Add line numbers from the mapping file's text to its errors, and sort them by line."""
    mistakes = list(mistakes)
    tables = list(_tables(text)) if mistakes else []
    found = [replace(mistake, line=_line(mistake, tables)) for mistake in mistakes]
    return sorted(dict.fromkeys(found), key=lambda mistake: mistake.line or 0)


def _line(mistake: MappingDiagnostic, tables: Sequence[tuple[int, Table, list[str]]]) -> int | None:
    """Find the line number of the offending setting, or of its rule if the setting is absent."""
    setting = re.compile(rf'\s*"?{re.escape(mistake.key)}"?\s*=')
    for start, table, lines in tables:
        places = {"", *(str(place) for value in table.values() for place in _several(value))}
        if {mistake.at, mistake.to} <= places:
            inside = [number for number, line in enumerate(lines, start) if setting.match(line)]
            if mistake.at or (mistake.key and inside):
                return next(iter(inside), start)
    return None


def _several(value: Any) -> Sequence[Any]:
    return value if isinstance(value, list) else (value,)


def _tables(text: str) -> Iterator[tuple[int, Table, list[str]]]:
    """Yield each TOML table's first line number, parsed content and source lines."""
    lines = text.splitlines()
    starts = [
        0,
        *(number for number, line in enumerate(lines) if _HEADER.fullmatch(line.partition("#")[0].rstrip())),
    ]
    for start, end in zip(starts, [*starts[1:], len(lines)], strict=True):
        own = lines[start:end]
        body = own[1:] if own and _HEADER.match(own[0]) else own
        try:
            yield start + 1, tomllib.loads("\n".join(body)), own
        except tomllib.TOMLDecodeError:
            continue
