"""Japanese mainframe EBCDIC: code pages 930 (katakana) and 939 (Latin).

Double-byte characters are enclosed by the bytes 0E and 0F, which count towards the field length. Other code
pages use Python's codecs. scripts/ebcdic_tables.py generates the tables.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from importlib import resources
from itertools import groupby
from typing import Final

PAGES: Final = {"cp930": "930", "cp939": "939"}
OUT, IN = b"\x0e", b"\x0f"
"""Between them two bytes are one character."""

_DOUBLE = re.compile(rb"\x0e([^\x0e\x0f]*+)\x0f?")
_FIRST, _PRIVATE, _LAST = 0x41, 0x69, 0x7F  # lead bytes; user-defined characters start at _PRIVATE
_PER_ROW, _PRIVATE_FROM = 190, 0xE000
_SPACE = b"\x40\x40"
_NONE = "\ufffd"
# Where Unicode has two code points for a character, use the one that CP932 uses.
_AS_WINDOWS = str.maketrans("〜‖−—¦", "～∥－―￤")
_CONTROLS = bytes(range(0x40)).decode("cp037")


@dataclass(frozen=True, slots=True)
class _Page:
    """One code page: decoding tables (single, double) and encoding tables (of_single, of_double)."""

    single: str
    double: Mapping[bytes, str]
    of_single: Mapping[str, int]
    of_double: Mapping[str, bytes]


def decode_field(raw: bytes, encoding: str) -> str:
    """Decode a field's bytes in EBCDIC or any Python codec. Raises UnicodeDecodeError."""
    if encoding not in PAGES:
        return raw.decode(encoding)
    page = _page(PAGES[encoding])
    text, end = "", 0
    for found in _DOUBLE.finditer(raw):
        text += _singles(raw[end : found.start()], page, encoding) + _doubles(found[1], page, encoding)
        end = found.end()
    return text + _singles(raw[end:], page, encoding)


def encode_field(text: str, encoding: str) -> bytes:
    """Encode a text in EBCDIC or any Python codec, with ? for characters that it lacks."""
    if encoding not in PAGES:
        return text.encode(encoding, "replace")
    page = _page(PAGES[encoding])
    raw = b""
    for is_double, characters in groupby(text, page.of_double.__contains__):
        if is_double:
            raw += OUT + b"".join(page.of_double[one] for one in characters) + IN
        else:
            raw += bytes(page.of_single.get(one, page.of_single["?"]) for one in characters)
    return raw


def _singles(raw: bytes, page: _Page, encoding: str) -> str:
    text = raw.decode("latin-1").translate(page.single)
    if (wrong := text.find(_NONE)) >= 0:
        raise UnicodeDecodeError(encoding, raw, wrong, wrong + 1, "no character")
    return text


def _doubles(raw: bytes, page: _Page, encoding: str) -> str:
    pairs = [raw[at : at + 2] for at in range(0, len(raw), 2)]
    wrong = next((number for number, pair in enumerate(pairs) if pair not in page.double), None)
    if wrong is not None:
        raise UnicodeDecodeError(encoding, raw, 2 * wrong, 2 * wrong + 2, "no character")
    return "".join(page.double[pair] for pair in pairs)


@cache
def _page(name: str) -> _Page:
    text = resources.files("adapters.formats.fixed_width").joinpath("ebcdic.txt").read_text("utf-8")
    rows = dict(line.split(" ", 1) for line in text.splitlines())
    single = f"{_CONTROLS}{rows[name]}\x9f"
    double = dict(_double(rows))
    return _Page(
        single=single,
        double=double,
        of_single={character: code for code, character in enumerate(single)},
        of_double={character: code for code, character in double.items()},
    )


def _double(rows: Mapping[str, str]) -> Iterator[tuple[bytes, str]]:
    """Yield each double-byte code with its character."""
    yield _SPACE, "\u3000"
    for first in range(_FIRST, _PRIVATE):
        for number, character in enumerate(rows[f"{first:02X}"].translate(_AS_WINDOWS)):
            if character != _NONE:
                yield bytes((first, _FIRST + number)), character
    for first in range(_PRIVATE, _LAST + 1):
        for number in range(_PER_ROW):
            character = chr(_PRIVATE_FROM + (first - _PRIVATE) * _PER_ROW + number)
            yield bytes((first, _FIRST + number)), character
