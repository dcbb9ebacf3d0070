"""Reads a client's own JSON as a tree of elements. No digit or repeated key is lost."""

import json
import re
from collections.abc import Iterator
from functools import lru_cache
from typing import Any, Final

from adapters.charsets import UndecodableError, decode_text
from adapters.document_layout import DEPTH_MAX, TEXT
from adapters.document_tree import TOO_DEEP, TOO_MANY_VALUES, VALUES_MAX, DocumentError, Element
from adapters.formats.json.layout import JsonLayout, drop_surrogates, escape_name
from adapters.formats.json.read import expand_exponent
from adapters.formats.json.syntax_errors import explain_syntax_error
from adapters.json_depth import iter_brackets
from canonical.problems import Rule

_SPACES: Final = re.compile(r"[ \t\r\n]*+")
_LITERALS: Final = {True: "true", False: "false", None: ""}
_escape_name = lru_cache(maxsize=1024)(escape_name)


def read_elements(raw: bytes, _: JsonLayout, charset: str) -> list[Element]:
    """Return a nameless element for each document, or each entry of a bare list. Raises DocumentError."""
    try:
        text = decode_text(raw, charset).rstrip("\0\x1a \t\r\n")
    except UndecodableError as error:
        raise DocumentError(Rule.UNDECODABLE, error.text, error.line) from None
    if text.count(",") + text.count("[") + text.count("{") > VALUES_MAX:
        raise DocumentError(Rule.TOO_LARGE, TOO_MANY_VALUES)
    lines = iter(_list_object_lines(text))

    def build_object(pairs: list[tuple[str, Any]]) -> Element:
        children = [one for name, value in pairs for one in _iter_named(_escape_name(name), value)]
        return Element("", "", children, next(lines))

    decoder = json.JSONDecoder(
        object_pairs_hook=build_object, parse_float=_build_number, parse_int=_build_number, parse_constant=str
    )
    roots, at = list[Element](), 0
    try:
        while (spaces := _SPACES.match(text, at)) and spaces.end() < len(text):
            value, at = decoder.raw_decode(text, spaces.end())
            roots += _iter_named("", value)
    except json.JSONDecodeError as error:
        reason = f"This is not valid JSON: {explain_syntax_error(error)}."
        raise DocumentError(Rule.STRUCTURE, reason, error.lineno) from None
    return roots


def _list_object_lines(text: str) -> list[int]:
    """List each object's first line, in the order in which a parser ends them. Raises DocumentError."""
    found, opened, line, counted = list[int](), list[int](), 1, 0
    for bracket, at in iter_brackets(text):
        if bracket in "[{":
            line, counted = line + text.count("\n", counted, at), at
            opened.append(line)
            if len(opened) > DEPTH_MAX:
                raise DocumentError(Rule.TOO_LARGE, TOO_DEEP, line)
        elif opened:
            start = opened.pop()
            found += [start] if bracket == "}" else []
    return found


def _iter_named(name: str, value: Any) -> Iterator[Element]:
    for entry in value if isinstance(value, list) else (value,):
        element = _build_element(entry)
        element.name, element.is_listed = name, isinstance(value, list)
        yield element


def _build_element(value: Any) -> Element:
    if isinstance(value, Element):
        return value
    if isinstance(value, list):
        return Element("", "", [*_iter_named(TEXT, value)])
    if not isinstance(value, str):
        return Element("", _LITERALS[value])
    # Half a character becomes a question mark, so that a damaged code never equals a sound one.
    return Element("", value if drop_surrogates(value) == value else value.encode(errors="replace").decode())


def _build_number(digits: str) -> Element:
    return Element("", expand_exponent(digits), is_number=True)
