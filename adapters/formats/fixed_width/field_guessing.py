"""Guess the field boundaries of a fixed-width sample from its bytes alone."""

import re
from collections.abc import Sequence
from typing import Any, Final

from stdnum import isin

_DATE: Final = re.compile(r"20\d\d(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])")
_ISIN: Final = re.compile(r"[A-Z]{2}[A-Z0-9]{9}\d")
_NUMBER: Final = re.compile(r"(?<!\d)\d{8,}")
_KNOWN: Final = (_ISIN, _DATE, _NUMBER)
_TAKEN: Final = "\0"
_LINES_MAX: Final = 200

Records = dict[str, list[dict[str, Any]]]
"""The fields of each kind of record, in the order of the file."""


def guess_records(lines: Sequence[bytes], encoding: str) -> Records:
    """Guess a sample's record types and their fields, detecting any header and trailer."""
    first, *others = (line[:1] for line in lines)
    has_header = len(lines) > 1 and first not in others
    has_trailer = len(lines) > 2 and others[-1] not in (first, *others[:-1])  # noqa: PLR2004 - at least one detail
    details = lines[has_header : len(lines) - has_trailer]
    found: Records = {"header": _fields(lines[:1], encoding)} if has_header else {}
    found["detail"] = _fields(details, encoding)
    return found | ({"trailer": _fields(lines[-1:], encoding)} if has_trailer else {})


def _fields(lines: Sequence[bytes], encoding: str) -> list[dict[str, Any]]:
    """Guess field boundaries from spaces, dates, ISINs and long numbers. Byte 1 is the record type."""
    size = max(map(len, lines))
    # One character per byte, so that text offsets equal record offsets.
    texts = [_by_bytes(line.ljust(size), encoding) for line in lines[:_LINES_MAX]]
    starts = {0, 1, *_known_starts(texts, size)}
    for at in range(1, size):
        if any(text[at - 1] == " " for text in texts) and all(text[at] != " " for text in texts):
            starts.add(at)
    ordered = sorted(at for at in starts if at < size)
    return [
        {"name": f"field {number}", "at": start + 1, "bytes": end - start}
        for number, (start, end) in enumerate(zip(ordered, [*ordered[1:], size], strict=True), start=1)
    ]


def _by_bytes(line: bytes, encoding: str) -> str:
    text = line.decode(encoding, "replace")
    return "".join(letter + "x" * (len(letter.encode(encoding, "replace")) - 1) for letter in text)


def _known_starts(texts: Sequence[str], size: int) -> set[int]:
    """Find the start and end offsets of ISINs, dates and long numbers common to all records."""
    found: set[int] = set()
    for pattern in _KNOWN:
        at = 0
        while at < size:
            ends = {_end(pattern, text, at) for text in texts}
            if len(ends) > 1 or 0 in ends:
                at += 1
                continue
            [end] = ends
            found |= {at, end}
            texts = [f"{text[:at]}{_TAKEN * (end - at)}{text[end:]}" for text in texts]
            at = end
    return found


def _end(pattern: re.Pattern[str], text: str, at: int) -> int:
    """Return the end of the match at `at`, or 0. An ISIN must have a valid check digit."""
    match = pattern.match(text, at)
    return match.end() if match and (pattern is not _ISIN or isin.is_valid(match[0])) else 0
