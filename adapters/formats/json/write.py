"""Write messages as JSON text. Numbers keep exactly the digits that the mapping gives."""

import json
import re
from collections.abc import Iterable, Sequence

from adapters.document_layout import ENCLOSING, TEXT, Place
from adapters.format import Fields, NativeMessage, Value
from adapters.formats.json.layout import JsonLayout, unescape_name

_WORDS = ("true", "false")
_NUMBER = re.compile(r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?")


def write_document(messages: Sequence[NativeMessage], layout: JsonLayout) -> str:
    """Format messages as one JSON document, or as one document per line if the layout says so."""
    writer = _JsonWriter(layout)
    if layout.lines:
        return "".join(f"{writer.document([message], '')}\n" for message in messages)
    return f"{writer.document(messages, _MARGIN)}\n"


_MARGIN = "\n"
"""The initial margin of indented output; each level adds two spaces."""


class _JsonWriter:
    def __init__(self, layout: JsonLayout) -> None:
        self._layout = layout

    def document(self, messages: Sequence[NativeMessage], margin: str) -> str:
        """Render the messages inside their enclosing objects."""
        place = self._layout.path_for(messages[0].message)
        if not place:
            [first, *others] = (message.fields for message in messages)
            return self._value([first, *others] if others else first, "", margin)
        around, levels = _part(messages[0].fields), []
        for _ in place:
            levels.append(around)
            around = _part(around)
        return self._around(messages, place, levels[::-1], margin)

    def _around(
        self, messages: Sequence[NativeMessage], place: Place, levels: Sequence[Fields], margin: str
    ) -> str:
        inner = _further(margin)
        names = [
            self._named(name, value, "", inner) for name, value in levels[0].items() if name != ENCLOSING
        ]
        [name, *rest] = place
        if rest:
            within = self._around(messages, tuple(rest), levels[1:], inner)
        else:
            entries = (self._value(message.fields, "", _further(inner)) for message in messages)
            within = _enclosed("[]", entries, inner)
        return _enclosed("{}", [*names, f"{self._text(unescape_name(name))}: {within}"], margin)

    def _named(self, name: str, value: Value, holder: str, margin: str) -> str:
        at = f"{holder}/{name}" if holder else name
        return f"{self._text(unescape_name(name))}: {self._value(value, at, margin)}"

    def _value(self, value: Value, at: str, margin: str) -> str:
        inner = _further(margin)
        if isinstance(value, list):
            return _enclosed("[]", (self._value(entry, at, inner) for entry in value), margin)
        if isinstance(value, dict):
            if value.keys() == {TEXT}:
                return self._value(value[TEXT], at, margin)
            named = (self._named(name, each, at, inner) for name, each in value.items() if name != ENCLOSING)
            return _enclosed("{}", named, margin)
        is_number = at in self._layout.numbers
        if (is_number or at in self._layout.booleans) and not value:
            return "null"
        if _NUMBER.fullmatch(value) if is_number else at in self._layout.booleans and value in _WORDS:
            return value
        return self._text(value)

    def _text(self, text: str) -> str:
        """Quote a string, using escapes if the layout's character set cannot encode it."""
        try:
            text.encode(self._layout.encoding)
        except UnicodeEncodeError:
            return json.dumps(text)
        return json.dumps(text, ensure_ascii=False)


def _part(fields: Fields) -> Fields:
    around = fields.get(ENCLOSING, {})
    assert isinstance(around, dict), f"{ENCLOSING!r} must hold the fields that enclose a message"
    return around


def _further(margin: str) -> str:
    return f"{margin}  " if margin else ""


def _enclosed(marks: str, entries: Iterable[str], margin: str) -> str:
    """Join entries inside brackets, one per line if there is a margin."""
    inner = _further(margin)
    text = f",{inner or ' '}".join(entries)
    return f"{marks[0]}{inner}{text}{margin}{marks[1]}" if text else marks
