"""Index a client's outbound mappings by native field, to interpret the text in each field.

Two texts are equal if the mapping reads them alike: 1,000 and 1000, 2026/11/20 and 20261120, two words for
one code. Nothing is known about a field that no mapping writes.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from adapters.format import Fields, NativeMessage
from adapters.mapping.base.paths import Path, get_first, parse_path
from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.converters import CONVERTERS
from adapters.mapping.rules.rules import HERE, FieldRule, MappingFile, RuleLevel

Names = tuple[str, ...]
"""The path of names to a native field, without entry selectors."""

# Each system has its own ids, times and words for the same thing.
_OWN = frozenset(("id", "outcome", "trade", "text", "text_ja", "summary", "summary_ja", "working"))
_WORDS = frozenset(("text", "text_ja", "summary", "summary_ja"))
_ECHO = "@echo/"  # fields echoed from the client's message
_REFERENCES = ("to[0]/reference", "reference")
_FUNDS = ("funds[0]/account/code", "funds[0]/reference")
_ORDERED = ("date_day_first", "date_dotted", "date_month_first")
# Converters for numbers, which people and old systems write with commas and extra zeros.
_FIGURES = {
    *("decimal", "integer", "percent", "money", "price", "grouped_decimal", "grouped_money", "grouped_price"),
    *("percent_money", "percent_price", "total", "gross", "gross_above_zero", "size"),
}


@dataclass
class OutboundField:
    """A native field that mappings write. places: its canonical paths. rules: empty for a constant."""

    places: list[str] = field(default_factory=list)
    rules: list[FieldRule] = field(default_factory=list)

    @property
    def is_system_specific(self) -> bool:
        """Whether each system has its own value here, such as an id or free text."""
        return self.is_free_text or (bool(self.places) and all(_is_own(place) for place in self.places))

    @property
    def is_free_text(self) -> bool:
        """Whether the field holds a free-text explanation."""
        return any(_last(place) in _WORDS for place in self.places)

    @property
    def is_status(self) -> bool:
        """Whether the field holds a status."""
        return any(_last(place) == "status" for place in self.places)

    @cached_property
    def _codes(self) -> dict[str, str]:
        """Native to canonical codes. On a clash the first wins: mappings list the usual one first."""
        found: dict[str, str] = {}
        for rule in self.rules:
            for canonical, native in rule.native_codes.items():
                found.setdefault(native, canonical)
        return found

    def shown(self, text: str) -> str:
        """Format a value for display, adding the meaning of a code."""
        return f"{text} ({self._codes[text]})" if self._codes.get(text, text) != text else text

    def meaning(self, text: str) -> object:
        """Return the code, date or number that a text stands for; the text itself if unknown."""
        if text in self._codes:
            return self._codes[text]
        for rule in self.rules:
            is_date = rule.convert.startswith("date")
            reader = (
                rule.convert if rule.convert in _ORDERED else "date_slash" if is_date else "grouped_decimal"
            )
            if is_date or rule.convert in _FIGURES:
                try:
                    return CONVERTERS[reader].decode(text, RuleOptions())
                except ConversionError:
                    continue
        return text.strip()


class OutboundFields:
    """An index of one native message's fields, built from the mappings that write it."""

    def __init__(self, mappings: Sequence[MappingFile]) -> None:
        self._fields: dict[Names, OutboundField] = {}
        for mapping in mappings:
            self._add(mapping, (), "")
        self._references = [path for m in mappings for path in _paths_to(m, _REFERENCES)]
        self._echoes = [
            rule.at_paths[0]
            for m in mappings
            for rule in m.field
            if rule.writes and rule.to[0].startswith(_ECHO)
        ]
        self._funds = [path for m in mappings for path in _paths_to(m, _FUNDS)]

    def at(self, names: Names) -> OutboundField | None:
        """Return the field at a path, or an enclosing part written as a whole; None if unmapped."""
        parts = (names[:count] for count in range(len(names), 0, -1))
        return next((self._fields[part] for part in parts if part in self._fields), None)

    def reference(self, decoded: NativeMessage) -> str:
        """Return the reference of the message that is answered or copied.

        If there is none, return the values echoed from the client's message.
        """
        texts = (get_first(decoded.fields, path) for path in self._echoes)
        return _first_text(decoded, self._references) or " ".join(text for text in texts if text)

    def fund(self, decoded: NativeMessage) -> str:
        """Return the fund that a message concerns; empty if it concerns the whole trade."""
        return _first_text(decoded, self._funds)

    def status(self, fields: Fields) -> str:
        """Return a message's status; empty if it has no status field."""
        for names, written in self._fields.items():
            found = fields.get(names[0]) if len(names) == 1 and written.is_status else None
            if isinstance(found, str) and found:
                return str(written.meaning(found))
        return ""

    def _add(self, rules: RuleLevel, native: Names, canonical: str) -> None:
        for constant in rules.constant:
            self._note(native, constant.at, "")
        for rule in rules.field:
            if rule.writes and not rule.at[0].startswith(HERE):
                to = canonical + next((to for to in rule.to if not to.startswith(_ECHO)), rule.to[0])
                written = self._note(native, rule.at[0], to)
                written.rules.append(rule)
                for place in (*rule.when, *([rule.currency] if rule.currency else [])):
                    self._note(native, place, "")
        for group in rules.group:
            if group.writes:
                inner = native if group.at == HERE else (*native, *_names(group.at))
                self._add(group, inner, f"{canonical}{_plain(group.to)}/")

    def _note(self, native: Names, at: str, place: str) -> OutboundField:
        names = native
        for step in parse_path(at):
            names = (*names, step.name)
            for test in step.tests:  # the field that selects the entry is written too
                self._fields.setdefault((*names, *test.names), OutboundField())
        written = self._fields.setdefault(names, OutboundField())
        if place and place not in written.places:
            written.places.append(place)
        return written


def _names(place: str) -> Names:
    return tuple(step.name for step in parse_path(place))


def _plain(place: str) -> str:
    return "/".join(_names(place))


def _last(place: str) -> str:
    return place.rpartition("/")[2]


def _is_own(place: str) -> bool:
    return (place.startswith("@") and not place.startswith(_ECHO)) or _last(place) in _OWN


def _paths_to(mapping: MappingFile, wanted: Sequence[str]) -> Iterator[Path]:
    """Yield the native paths to which a mapping writes these canonical places, in `wanted` order."""
    for place in wanted:
        for rule in mapping.field:
            if rule.writes and place in rule.to and not rule.at[0].startswith(HERE):
                yield rule.at_paths[0]


def _first_text(decoded: NativeMessage, paths: Sequence[Path]) -> str:
    found = (get_first(decoded.fields, path) for path in paths)
    return next((text for text in found if isinstance(text, str) and text), "")
