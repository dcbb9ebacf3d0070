"""Tolerates spelling variants: "BUY." for the code "Buy", or "NULL" for an empty field.

Codes are normalized only in a client's own layout, since a standard has one spelling. Spelling is examined
only for a message that would otherwise be rejected.
"""

import unicodedata
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final

from adapters.charsets import UNSEEN
from adapters.format import NativeMessage
from adapters.mapping.base.paths import ABSENT, PRESENT, parse_path, replace_text
from adapters.mapping.converters.human_input import is_dash
from adapters.mapping.rules.rules import MappingFile, RuleLevel

Words = dict[str, dict[str, str]]
"""A mapping's known codes, by field name and by their `_plain` form."""

_DASH: Final = "-"
NO_VALUE: Final = frozenset(
    (
        *("NULL", "Null", "null", "(NULL)", "(null)", "<null>", "\\N", "NaN", "nan", "NaT", "<NA>", "nil"),
        *("None", "none", "NONE", "N/A", "n/a", "なし", "無し", "(なし)", "該当なし", "該当無し"),
        *(*"-‐‑‒–—―−－ー", "--", "---", "――", "ーー"),
    )
)
"""Placeholders that databases, programs and people write for "no value"."""


def clear_null_markers(mapping: MappingFile, part: NativeMessage) -> NativeMessage:
    """Blank out placeholders such as "NULL" or "N/A" in a message, unless the mapping has that code.

    A dash in an amount stays and means 0. Returns the same object if there is no placeholder.
    """
    if not mapping.layout or not _lacks_value(part.fields):
        return part
    words = _words(mapping)

    def clear(name: str, text: str) -> str:
        known = words.get(name, {})
        is_known = _plain(text) in known or (_DASH in known and is_dash(text))
        return text if text not in NO_VALUE or is_known else ""

    return replace(part, fields=_in_tree(part.fields, clear))


def _lacks_value(tree: dict[str, Any]) -> bool:
    """Return whether any text in the tree is a placeholder for no value."""
    try:
        return not NO_VALUE.isdisjoint(tree.values())
    except TypeError:  # a value is a part or a list
        pass
    for value in tree.values():
        if isinstance(value, str):
            if value in NO_VALUE:
                return True
        elif any(map(_lacks_value, value if isinstance(value, list) else (value,))):
            return True
    return False


def normalize_spelling(mapping: MappingFile, part: NativeMessage) -> NativeMessage:
    """Respell a message's codes as the mapping has them, and strip invisible characters.

    Returns the same object if nothing changes.
    """
    words = _words(mapping) if mapping.layout else {}
    fields = _in_tree(
        part.fields,
        lambda name, text: (
            words[name].get(_plain(text), text) if name in words else UNSEEN.sub("", text).strip()
        ),
    )
    for place, codes in mapping.synonyms.items():
        for synonym, code in codes.items():
            fields = replace_text(fields, parse_path(place), synonym, code)
    return part if fields == part.fields else replace(part, fields=fields)


def _in_tree(tree: Any, convert: Callable[[str, str], str]) -> Any:
    """Copy a tree, replacing each text with `said(name, text)`."""
    if isinstance(tree, list):
        return [_in_tree(entry, convert) for entry in tree]
    return {
        name: convert(name, value) if isinstance(value, str) else _in_tree(value, convert)
        for name, value in tree.items()
    }


def _words(mapping: MappingFile) -> Words:
    """Return the mapping's codes by normalized spelling, except those that would collide."""
    if mapping.words:
        return mapping.words
    known: dict[str, set[str]] = {}
    for place, word in _known(mapping):
        known.setdefault(parse_path(place)[-1].name, set()).add(word)
    for name, every in known.items():
        plain = [_plain(word) for word in every]
        mapping.words[name] = {_plain(word): word for word in every if plain.count(_plain(word)) == 1}
    return mapping.words


def _known(rules: RuleLevel) -> Iterator[tuple[str, str]]:
    """Yield (native path, code) for each code that the rules distinguish."""
    conditions = [rule.when for rule in rules.field if rule.reads]
    conditions += [group.when for group in rules.group if group.reads]
    if isinstance(rules, MappingFile):
        conditions += [when for rule in rules.says for when in (rule.when, rule.unless)]
    for when in conditions:
        yield from (
            (at, word) for at, every in when.items() for word in every if word not in (ABSENT, PRESENT)
        )
    for rule in rules.field:
        yield from ((at, word) for at in rule.at for word in rule.codes if rule.reads)
        yield from ((at, _DASH) for at in rule.at if rule.reads and rule.convert == "grouped_money")
    for group in rules.group:
        yield from _known(group)


def _plain(word: str) -> str:
    return "".join(unicodedata.normalize("NFKC", UNSEEN.sub("", word)).split()).casefold().rstrip(".。")
