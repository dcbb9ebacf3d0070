"""Fit free text into SWIFT MT: character set X, in lines of 35 characters.

Letters lose their accents, punctuation becomes the nearest in the set, and any other character becomes a full
stop. To send Japanese names in Latin letters, use the converters of mappings.
"""

import re
import textwrap
import unicodedata

from adapters.formats.swift_mt.field_formats import SET_X

LINE_CHARACTERS = 35
CUT = "..."
REPLACEMENT = "."
_FOREIGN = re.compile(rf"[^{SET_X}\n]")
_NEAREST = str.maketrans(
    {
        '"': "'",
        "“": "'",
        "”": "'",
        "‘": "'",
        "’": "'",
        "&": "+",
        "_": "-",
        "–": "-",
        "—": "-",
        ";": ",",
        "[": "(",
        "]": ")",
        "\t": " ",
    }
)
_STARTS_NO_LINE = (":", "-")


def convert_to_set_x(text: str) -> str:
    """Convert a text to SWIFT character set X, replacing characters that the network rejects."""
    if not _FOREIGN.search(text):
        return text
    plain = unicodedata.normalize("NFKD", unicodedata.normalize("NFKC", text).translate(_NEAREST))
    return _FOREIGN.sub(REPLACEMENT, "".join(sign for sign in plain if not unicodedata.combining(sign)))


def wrap_text(text: str, lines_max: int, *, starts_line: bool = False, is_name: bool = False) -> list[str]:
    """Wrap a text between words into at most `lines_max` lines of set X, ending any cut with "...".

    starts_line: the text also begins a line of the message. No such line may start with a colon or hyphen, so
    a space is put before these. is_name: no line ends with a slash, and no slashes are doubled.
    """
    plain = convert_to_set_x(text)
    if is_name:
        plain = re.sub(r"/{2,}", "/", plain)
    lines = _wrapped(plain, LINE_CHARACTERS)
    if any(line.startswith(_STARTS_NO_LINE) for line in lines[not starts_line :]):
        lines = _wrapped(plain, LINE_CHARACTERS - 1)
        lines = [
            f" {line}" if line.startswith(_STARTS_NO_LINE) and (number or starts_line) else line
            for number, line in enumerate(lines)
        ]
    if is_name:
        lines = [line.lstrip("/").rstrip("/ ") for line in lines if line.strip("/ ")]
    if len(lines) > lines_max:
        last = lines[lines_max - 1][: LINE_CHARACTERS - len(CUT)]
        lines[lines_max - 1 :] = [last + CUT]
    return lines or [REPLACEMENT]


def _wrapped(text: str, width: int) -> list[str]:
    lines: list[str] = []
    for paragraph in text.split("\n"):
        fits = len(paragraph) <= width
        lines += [paragraph] if fits else textwrap.wrap(paragraph, width, break_on_hyphens=False)
    return [line.rstrip() for line in lines if line.strip()]
