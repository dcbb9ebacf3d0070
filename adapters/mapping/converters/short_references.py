"""Aliases of 16 characters for references that formats such as SWIFT MT cannot carry.

An alias is 80 bits of the reference's SHA-256, so it is the same at every node for ever. Part 12 of a
multi-part message has the message's alias, shortened and followed by "/12", so that the alias of a part leads
to the message.
"""

import hashlib
import re
from base64 import b32encode
from collections.abc import Mapping
from typing import Any, NamedTuple

from canonical.identifiers import short_form
from canonical.message import part_reference, whole_reference

CHARACTERS = 16
LONG_CHARACTERS = 52  # the length of SWIFT MT's long reference fields
PARTS_MAX = 9_999  # an alias has four digits for the part
WHOLE = "@whole"  # passed when writing a part: the whole message's reference
_BITS = 80  # 16 characters of 5 bits
_PLAIN = re.compile(r"(?!.*//)(?![/ ])[A-Za-z0-9/?:().,'+ -]+(?<![/ ])")
_ALIAS = re.compile(r"([A-Z2-7]{11,16})(?:/([1-9][0-9]{0,3}))?")
_LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"


class ParsedAlias(NamedTuple):
    """The information in the 16-character alias of a long reference.

    digest: a prefix of the reference's hexadecimal SHA-256. part: from 1; None for the whole message.
    """

    digest: str
    part: int | None


def fits_swift(reference: str, characters_max: int = CHARACTERS) -> bool:
    """Return whether a reference fits the length and SWIFT's set X, without outer or double slashes."""
    return len(reference) <= characters_max and _PLAIN.fullmatch(reference) is not None


def long_reference(reference: str) -> str | None:
    """Return a reference if it fits SWIFT's 52-character field but not the usual 16; else None."""
    return reference if fits_swift(reference, LONG_CHARACTERS) and not fits_swift(reference) else None


def lookup_digest(reference: str, parts: int = 1) -> str | None:
    """Return the digest under which a reference is indexed; None if neither it nor a part needs an alias."""
    fits = fits_swift(reference) and (parts <= 1 or fits_swift(part_reference(reference, parts, parts)))
    return None if fits else short_form(reference)


def make_alias(reference: str, part: int | None = None) -> str:
    """Return the 16-character alias of a reference, or of a numbered part (from 1) of its message."""
    letters = b32encode(hashlib.sha256(reference.encode()).digest()[: _BITS // 8]).decode()
    if part is None:
        return letters
    behind = f"/{part}"
    return letters[: CHARACTERS - len(behind)] + behind


def parse_alias(alias: str) -> ParsedAlias | None:
    """Extract the digest prefix and part number from an alias; None if the text is not an alias."""
    found = _ALIAS.fullmatch(alias) if len(alias) == CHARACTERS else None
    if found is None:
        return None
    bits = "".join(f"{_LETTERS.index(letter):05b}" for letter in found[1])
    digest = "".join(f"{int(bits[at : at + 4], 2):x}" for at in range(0, len(bits) - 3, 4))
    return ParsedAlias(digest, int(found[2]) if found[2] else None)


def is_alias_of(alias: str, reference: str) -> bool:
    """Return whether `alias` is the short form of `reference`, or of a part of its message."""
    found = parse_alias(alias)
    return found is not None and alias == make_alias(reference, found.part)


def shorten_reference(reference: str) -> str:
    """Return a reference unchanged if it fits a SWIFT field of 16 characters, else its alias."""
    return reference if fits_swift(reference) else make_alias(reference)


def shorten_own_reference(message: Mapping[str, Any]) -> str:
    """Return an outgoing message's or part's own reference, or its alias if it does not fit."""
    reference = str(message["reference"])
    return (
        make_alias(*whole_reference(reference))
        if WHOLE in message and not fits_swift(reference)
        else shorten_reference(reference)
    )


def expand_alias(alias: str, reference: str) -> str:
    """Return the full reference for an alias: `reference`, with the alias's part number if any."""
    found = parse_alias(alias)
    assert found is not None, "asked of aliases alone"
    return reference if found.part is None else part_reference(reference, found.part, found.part + 1)
