"""The canonical JSON format of docs/canonical.schema.json, which needs no mapping.

`decode` returns one Decoded with the whole text under TEXT; invalid JSON is a problem. `parse_submission`
returns the messages of {"messages": [...]}, or all problems, located by JSON pointers (RFC 6901).

A submission does not state its sender and source: the node knows them.
"""

import json
import re
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Annotated, Any

from pydantic import Field, ValidationError

from adapters.format import NativeMessage
from adapters.formats.canonical_json.omissions import DERIVED, JsonFraction, fill_omissions, normalize_numbers
from adapters.json_depth import exceeds_depth
from adapters.mapping.mapping import LEFT, Completer
from adapters.mapping.reader.canonical_errors import convert_pydantic_error
from adapters.validation_messages import DECIMAL_TEXT, NO_DATE
from canonical.base import Canonical
from canonical.identifiers import Party
from canonical.message import NODE_KINDS, Kind, Message
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule, shortened
from canonical.submission import MESSAGES_MAX

CANONICAL = "canonical"  # the format's name; also used as the mapping's name, as it needs none
SUBMISSION = "submission"
TEXT = "json"
DEPTH_MAX = 16
DIGITS_MAX = 20
BYTES_MAX = 2 * 1024 * 1024  # a typical block with 1,000 allocations takes a third of this

_DATE = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}")
_MESSAGES = Annotated[tuple[Message, ...], Field(min_length=1, max_length=MESSAGES_MAX)]


class Submitted(Canonical):
    """The messages that a client submits together. All of them are accepted, or none."""

    messages: _MESSAGES


class CanonicalJson:
    """The pure codec of submissions in canonical JSON."""

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Check that `raw` is JSON within the limits, and return its text as one message."""
        try:
            text = raw.decode("utf-8-sig")  # RFC 8259 lets a reader skip a byte order mark
        except UnicodeDecodeError as error:
            return (_undecodable(Rule.UNDECODABLE, f"not UTF-8 at byte {error.start}: correct it"),)
        if not text.strip():
            return (_undecodable(Rule.EMPTY, "the body is empty: send a submission"),)
        if len(raw) > BYTES_MAX:
            return (_undecodable(Rule.TOO_LARGE, f"more than {BYTES_MAX} bytes: split it"),)
        if exceeds_depth(text, DEPTH_MAX):
            return (
                _undecodable(
                    Rule.TOO_LARGE,
                    f"nested deeper than {DEPTH_MAX} levels, which no submission needs: correct it",
                ),
            )
        try:
            _parse_json(text)
        except json.JSONDecodeError as error:
            return (
                _undecodable(
                    Rule.STRUCTURE, f"not valid JSON: {error.msg} at line {error.lineno}: correct it"
                ),
            )
        except _AmbiguousJsonError as error:
            return (_undecodable(Rule.STRUCTURE, error.text, error.value),)
        return (NativeMessage(SUBMISSION, {TEXT: text}),)

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Return the JSON text of exactly one message as bytes."""
        [message] = messages
        text = message.fields[TEXT]
        assert isinstance(text, str)
        return text.encode()


def parse_submission(
    text: str, role: str, own: Party, derive: Completer = LEFT
) -> tuple[tuple[Message, ...], tuple[Problem, ...], dict[str, Any]]:
    """Parse a submission into its messages or its problems (never both), and the JSON document.

    role: the sender's, "broker" or "investor". A message that omits this party gets `own`.
    derive: adds an omitted settlement date or net amount.
    """
    document = _parse_json(text)
    if isinstance(document, list) or (isinstance(document, dict) and "messages" not in document):
        alone = Problem(field="/messages", rule=Rule.REQUIRED, text=_NO_MESSAGES)
        return (), (alone,), document if isinstance(document, dict) else {}
    messages = document.get("messages") if isinstance(document, dict) else None
    underived = list[Problem]()
    for number, message in enumerate(messages if isinstance(messages, list) else ()):
        if isinstance(message, dict):
            message.setdefault(role, own.model_dump(mode="json", exclude_none=True))
            message.update(normalize_numbers(message))
            for one in fill_omissions(message, derive):
                place = f"/messages/{number}/{one.path.replace('.', '/')}"
                underived.append(one.model_copy(update={"field": place}))
    if underived:
        return (), tuple(underived[:PROBLEMS_PER_MESSAGE_MAX]), document
    try:
        text = json.dumps(document)
        submitted = Submitted.model_validate_json(text)
        Submitted.__pydantic_validator__.validate_json(text, strict=True)  # "yes" and 1 are not true
    except ValidationError as error:
        problems = tuple(islice(_problems(error, document), PROBLEMS_PER_MESSAGE_MAX))
        # A value that could not be derived from a faulty one is no second fault.
        causes = (one for one in problems if one.rule is not Rule.REQUIRED or not DERIVED.fullmatch(one.path))
        return (), tuple(causes) or problems, document if isinstance(document, dict) else {}
    of_nodes = [number for number, one in enumerate(submitted.messages) if one.kind in NODE_KINDS]
    text = "only nodes send this: leave it out"
    refused = [
        Problem(
            field=f"/messages/{n}/kind", value=submitted.messages[n].kind, rule=Rule.NOT_ALLOWED, text=text
        )
        for n in of_nodes
    ]
    refused += islice(_no_dates(document, submitted.model_dump(mode="json")), PROBLEMS_PER_MESSAGE_MAX)
    return () if refused else submitted.messages, tuple(refused), document


def _no_dates(given: Any, read: Any, *steps: str) -> Iterator[Problem]:
    """Report texts that were read as dates but are not YYYY-MM-DD: "0" would be a day in 1970."""
    if isinstance(given, dict):
        for name, value in given.items():
            yield from _no_dates(value, read[name], *steps, name)
    elif isinstance(given, list):
        for number, pair in enumerate(zip(given, read, strict=False)):  # a repeated code is read once
            yield from _no_dates(*pair, *steps, str(number))
    elif given != read and _DATE.fullmatch(str(read)):
        place, path = f"/{'/'.join(steps)}", ".".join(steps[2:])
        yield Problem(field=place, value=shortened(given), rule=Rule.MALFORMED, text=NO_DATE, path=path)


def add_json_pointer(document: dict[str, Any], problem: Problem) -> Problem:
    """Return the problem with its canonical path translated to a JSON pointer into the submission."""
    steps = [step for step in re.split(r"[./]", problem.path) if step]
    messages = document.get("messages", ())
    known = [n for n, message in enumerate(messages) if _at(message, steps) == problem.value]
    pointer = "/".join(["", "messages", str(known[0] if known else 0), *steps])
    return problem.model_copy(update={"field": pointer[:256], "path": ".".join(steps)})


def _problems(error: ValidationError, document: Any) -> Iterator[Problem]:
    """Convert validation errors to problems, dropping the kind that pydantic adds to each path."""
    faults = error.errors(include_url=False, include_input=False)
    above = {fault["loc"][:length] for fault in faults for length in range(len(fault["loc"]))}
    for fault in faults:
        if fault["loc"] in above:
            continue  # a list whose entries are all wrong is also reported as too short
        steps = [str(step) for step in fault["loc"]]
        steps = [*steps[:2], *steps[3:]] if steps[:1] == ["messages"] else steps
        if fault["type"] in ("union_tag_not_found", "union_tag_invalid"):
            steps.append("kind")
        place, rule, text = convert_pydantic_error({**fault, "loc": tuple(steps)})
        found = _at(document, place.split("/")) if place else document
        if found is None and rule is not Rule.UNKNOWN_FIELD:  # null counts as missing
            rule, text = Rule.REQUIRED, "missing: give a value"
        else:
            text = _NO_NUMBER if text == DECIMAL_TEXT else _SENTENCES.get(fault["type"], text)
        yield Problem(
            field=f"/{place}"[:256] if place else "",
            value=shortened(found) if isinstance(found, str) else "",
            rule=rule,
            text=text,
            path=".".join(place.split("/")[2:])[:256],
        )


_KINDS = ", ".join(kind for kind in Kind if kind not in NODE_KINDS)
_NO_MESSAGES = 'missing: put what you send into this list, as {"messages": [{"kind": "affirmation", …}]}'
_NO_NUMBER = 'not a valid number here: give digits as in "2845.5", without separators or an undue minus sign'
_SENTENCES = {  # the text is valid JSON here
    "union_tag_invalid": f"unknown kind of message: write one of {_KINDS}",
    "json_invalid": "an incomplete Unicode character: send whole characters",
}


def _at(value: Any, steps: Sequence[str]) -> Any:
    """Return the value at a path, as text unless it is a list or an object; None if it is absent."""
    for step in steps:
        if isinstance(value, dict):
            value = value.get(step)
        elif isinstance(value, list) and step.isdecimal() and int(step) < len(value):
            value = value[int(step)]
        else:
            return None
    return json.dumps(value) if isinstance(value, bool | int | float) else value


class _AmbiguousJsonError(Exception):
    """JSON that different parsers may interpret differently."""

    def __init__(self, text: str, value: str) -> None:
        super().__init__(text)
        self.text, self.value = text, value


def _parse_json(text: str) -> Any:
    """Parse JSON strictly. Raises JSONDecodeError or _AmbiguousJsonError."""
    return json.loads(
        text,
        object_pairs_hook=_object,
        parse_constant=_constant,
        parse_int=_integer,
        parse_float=JsonFraction,
    )


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found: dict[str, Any] = {}
    for name, value in pairs:
        if name in found:
            raise _AmbiguousJsonError("this name occurs twice in one object: give it once", name)
        found[name] = value
    return found


def _constant(name: str) -> str:
    raise _AmbiguousJsonError("not valid JSON: give a number or a text", name)


def _integer(digits: str) -> int:
    if len(digits) > DIGITS_MAX:
        raise _AmbiguousJsonError(f"a number of more than {DIGITS_MAX} digits: shorten it", digits)
    return int(digits)


def _undecodable(rule: Rule, text: str, value: str = "") -> NativeMessage:
    problem = Problem(field="", value=shortened(value), rule=rule, text=text)
    return NativeMessage(SUBMISSION, {}, (problem,))
