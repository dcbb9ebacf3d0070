"""Parse JSON text into messages, each with its line number, without lossy conversions.

A number is kept as the text of its digits, never as a float. null counts as absent. A duplicate key is
ambiguous: inside a message it rejects that message, and outside the messages the whole file.
"""

import json
import re
from collections import Counter
from collections.abc import Callable, Mapping
from decimal import Decimal
from typing import Any, NoReturn

from adapters.bounded_problem import build_problem
from adapters.document_layout import (
    ENCLOSING,
    MESSAGES_MAX,
    TEXT,
    TOO_MANY,
    WHOLE_FILE,
    Envelope,
    Place,
    drop_empty_parent,
)
from adapters.format import Fields, NativeMessage
from adapters.formats.json.layout import drop_surrogates, escape_name
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule, shortened

_SPACES = re.compile(r"[ \t\r\n]*+")
_EXPONENT_MAX = 30  # beyond it a number is no amount, and is left as it is


class AmbiguousJsonError(Exception):
    """The JSON around the messages is ambiguous, for example because a key is repeated."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.text)
        self.problem = problem


class JsonReader:
    """A reader of JSON documents. places: the message type found at each path.

    has_place: whether any document so far had a key on the path to messages.
    envelopes: those of the text that was read last.
    """

    def __init__(self, places: Mapping[Place, str]) -> None:
        self.has_place = False
        self.envelopes: list[Envelope] = []
        self._places = places
        self._names: dict[str, str] = {}
        self._decoder = json.JSONDecoder(
            object_pairs_hook=self._fields, parse_float=expand_exponent, parse_int=str, parse_constant=str
        )

    def read(self, text: str, line: int = 1) -> list[NativeMessage]:
        """Read the messages of all JSON documents in `text`, which starts at `line` of its file.

        Raises JSONDecodeError or AmbiguousJsonError.
        """
        self._text, self._line, self._counted = text, line, 0
        self._odd: list[Problem] = []
        self._found: list[NativeMessage] = []
        self._path: list[str] = []
        self.envelopes = []
        at = self._next(0)
        while at < len(text):
            at = self._next(self._part(at, self._places, None))
        return self._found

    def _part(self, at: int, places: Mapping[Place, str], around: Fields | None) -> int:
        """Read the value at `at` and return its end. places: message paths relative to this value."""
        is_list = self._text.startswith("[", at)
        if () in places:
            kind = places[()]
            if is_list:
                return self._entries(at, "]", lambda entry: self._message(entry, kind, around))
            return self._message(at, kind, around)
        if is_list:
            return self._entries(at, "]", lambda entry: self._part(entry, places, around))
        if self._text.startswith("{", at):
            own: Fields = {} if around is None else {ENCLOSING: around}
            names: set[str] = set()
            first = len(self._found)
            end = self._entries(at, "}", lambda entry: self._named(entry, places, own, names))
            self.envelopes.append(Envelope(tuple(self._path), own, range(first, len(self._found))))
            return end
        if around is None:
            self._fail("Expecting an object", at)
        return self._value(at)[1]

    def _entries(self, at: int, close: str, read: Callable[[int], int]) -> int:
        """Call `read` on each entry of an array or object; `read` returns the entry's end."""
        at = self._next(at + 1)
        if self._text.startswith(close, at):
            return at + 1
        while True:
            at = self._next(read(at))
            if self._text.startswith(close, at):
                return at + 1
            if not self._text.startswith(",", at):
                self._fail("Expecting ',' delimiter", at)
            at = self._next(at + 1)

    def _named(self, at: int, places: Mapping[Place, str], own: Fields, names: set[str]) -> int:
        """Read one key and its value outside the messages, and return where they end."""
        if not self._text.startswith('"', at):
            self._fail("Expecting property name enclosed in double quotes", at)
        name, at = self._value(at)
        at = self._next(at)
        if not self._text.startswith(":", at):
            self._fail("Expecting ':' delimiter", at)
        at, name = self._next(at + 1), self._name(name)
        if name in names:
            raise AmbiguousJsonError(_twice(name))
        names.add(name)
        if within := {place[1:]: kind for place, kind in places.items() if place[0] == name}:
            self.has_place = True
            self._path.append(name)
            end = self._part(at, within, own)
            self._path.pop()
            return end
        value, at = self._value(at)
        if self._odd:
            raise AmbiguousJsonError(self._odd[0])
        if value is not None:
            own[name] = self._convert(name, value)
        return at

    def _message(self, at: int, kind: str, around: Fields | None) -> int:
        self._line += self._text.count("\n", self._counted, at)
        self._counted = at
        value, end = self._value(at)
        problems, self._odd = self._odd, []
        if isinstance(value, dict) and value:
            fields = drop_empty_parent({**value, ENCLOSING: around} if around is not None else value)
        elif value is None:
            return end
        else:
            fields, text = {}, "Each message must be an object with names and values."
            shown = shortened(value) if isinstance(value, str) else ""
            problems = [build_problem(field=WHOLE_FILE, value=shown, rule=Rule.STRUCTURE, text=text)]
        if len(self._found) == MESSAGES_MAX:
            raise AmbiguousJsonError(build_problem(field=WHOLE_FILE, rule=Rule.TOO_LARGE, text=TOO_MANY))
        located = [problem.model_copy(update={"line": self._line}) for problem in problems]
        self._found.append(NativeMessage(kind, fields, tuple(located[:PROBLEMS_PER_MESSAGE_MAX]), self._line))
        return end

    def _value(self, at: int) -> tuple[Any, int]:
        """Parse the value that starts at `at`, and return it with its end offset."""
        return self._decoder.raw_decode(self._text, at)

    def _fields(self, pairs: list[tuple[str, Any]]) -> Fields:
        """Convert a JSON object to fields, dropping nulls and recording duplicate keys."""
        names = {self._name(name): value for name, value in pairs}
        if len(names) < len(pairs):
            every = Counter(self._name(name) for name, _ in pairs)
            self._odd += [_twice(name) for name, times in every.items() if times > 1]
        return {name: self._convert(name, value) for name, value in names.items() if value is not None}

    def _name(self, name: str) -> str:
        if name not in self._names:
            self._names[name] = escape_name(name)
        return self._names[name]

    def _convert(self, name: str, value: Any) -> Any:
        """Convert a JSON value to the form that mappings use."""
        if isinstance(value, str):
            text = drop_surrogates(value)
            if len(text) != len(value):
                reason = "The text has an incomplete Unicode character; send whole characters."
                found = build_problem(field=name, value=text, rule=Rule.MALFORMED, text=reason)
                self._odd.append(found)
            return text.strip()
        if isinstance(value, list):
            return [self._entry(name, entry) for entry in value]
        return {True: "true", False: "false"}[value] if isinstance(value, bool) else value

    def _entry(self, name: str, value: Any) -> Fields:
        if value is None:
            return {}
        return value if isinstance(value, dict) else {TEXT: self._convert(name, value)}

    def _next(self, at: int) -> int:
        """Skip whitespace and return the next offset."""
        found = _SPACES.match(self._text, at)
        return found.end() if found else at

    def _fail(self, text: str, at: int) -> NoReturn:
        raise json.JSONDecodeError(text, self._text, at)


def _twice(name: str) -> Problem:
    text = "This name occurs twice in one object; give it once."
    return build_problem(field=name, value=name, rule=Rule.STRUCTURE, text=text)


def expand_exponent(number: str) -> str:
    """Expand an exponent exactly: Java writes 56972601.0 as 5.6972601E7."""
    if not re.search(r"[eE][+-]?\d{1,9}$", number):
        return number
    exact = Decimal(number)
    return f"{exact:f}" if abs(exact.adjusted()) <= _EXPONENT_MAX else number
