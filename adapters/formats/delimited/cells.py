"""Normalize incoming cells, and escape outgoing ones so that spreadsheets do not alter them.

A spreadsheet turns 0001 into a number and 1-2 into a date, and runs text that begins with =. It shows ="0001"
unchanged. Such a cell is read as the inner text, as a client may copy it from an answer into its next file.
Markup around a text, such as **bold** or <b>bold</b>, is dropped.
"""

import html
import re
import string
from functools import lru_cache
from typing import Final

from adapters.charsets import INVISIBLE_RANGES, UNSEEN, compose_accents

_FORMULA_CHARACTERS_MAX: Final = 255  # for a string literal in a formula
_OUTER: Final = re.compile(rf"^[\s{INVISIBLE_RANGES}]+|[\s{INVISIBLE_RANGES}]+$")
_PLAIN: Final = frozenset(string.ascii_letters + string.digits) - {"m"}  # "m" ends an ANSI colour
_DRESSED: Final = frozenset("\x1b<>;*`m")
"""A cell with markup starts or ends with one of these characters."""
_COLOUR: Final = re.compile(r"\x1b\[[0-9;]*m")
_TAGS: Final = "b|i|u|em|strong|font|span|p|div|big|small|code|a|td"  # no strikethrough tags
_WRAPPED: Final = (
    re.compile(rf"<({_TAGS})(?:\s[^<>]*)?>(?P<text>(?:(?!</\1>).)*)</\1>", re.DOTALL | re.IGNORECASE),
    re.compile(r"(?P<mark>\*{1,3}|`)(?P<text>[^*`]+)(?P=mark)"),
)
_ENDS: Final = re.compile(r"^(?:<br ?/?>|&nbsp;|\s)+|(?:<br ?/?>|&nbsp;|\s)+$", re.IGNORECASE)
_AS_TEXT: Final = re.compile(r'="((?:[^"]|"")*)"', re.DOTALL)
QUOTES: Final = ("'‘’‚‛", "“”„‟″＂«»")
"""The marks that people and programs write for the standard quote: single ones, then double ones."""
_SINGLE, _DOUBLE = QUOTES[0], QUOTES[1] + '"'
_QUOTED: Final = re.compile(
    "|".join(rf"[{marks}](?:[^{marks}]|\b[{marks}]\b)*[{marks}]" for marks in (_SINGLE, _DOUBLE))
)
"""A cell whose quotes are part of its text. An inner quote must stand between letters: O'Neil."""
_MARKS: Final = frozenset(_SINGLE + _DOUBLE)
_PREFIXED: Final = re.compile(r"'(?=[=+\-@0-9])")
_NARROW: Final = {0x3000: " "} | {wide: wide - 0xFEE0 for wide in range(0xFF01, 0xFF5F)}
_KEPT: Final = re.compile(r"0|[1-9][0-9]{0,10}")  # Excel shows a longer number with an exponent
_CONVERTED: Final = re.compile(
    r"""[\d\s.,:/%()$¥￥€£+-]*\d[\d\s.,:/%()$¥￥€£+-]*(?:[AP]M?|E[+-]?\d+)?  # a number, date or time
    |\d{0,4}[-/\s]?(?:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)[A-Z]{0,6}[-/\s]?\d{0,4}
    |[MTSHR]\d\d?[./-]\d\d?[./-]\d\d?|[\d年月日]{2,11}  # a Japanese date
    |TRUE|FALSE|\#.*|\s*[=+@＝＋－＠-].*|[\t\r].*""",
    re.VERBOSE | re.IGNORECASE | re.DOTALL,
)
_NUMBER: Final = re.compile(r"[+-]?(?:0|[1-9][0-9]{0,14})(?:\.[0-9]{1,14})?")
_UNSAFE: Final = re.compile(
    r"""[+-]?[0-9]+(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?  # leading zeros, an exponent, more than 15 digits
    |[0-9]{1,2}[-/][0-9]{1,4}(?:[-/][0-9]{1,4})?      # becomes a date
    |[=+\-@\t\r].*                                    # is run as a formula""",
    re.VERBOSE | re.DOTALL,
)


def normalize_cell(cell: str) -> str:
    """Return a cell's text in half width, without markup, quotes, outer spaces or invisible marks."""
    if cell.isascii():  # fast path
        if cell.isalnum() or (cell and cell[0] in _PLAIN and cell[-1] in _PLAIN):
            return cell
        return _bare(cell.strip())
    return _normalize_non_ascii(cell)


@lru_cache(maxsize=1024)  # a file has few distinct codes
def _normalize_non_ascii(cell: str) -> str:
    cell = _OUTER.sub("", cell)
    return _bare(cell if cell.startswith('="') else compose_accents(cell))


def _bare(cell: str) -> str:
    """Return the text that a stripped cell displays."""
    if cell and (cell[0] in _DRESSED or cell[-1] in _DRESSED):
        cell = _strip_markup(cell)
    if cell[:1] == "=" and (as_text := _AS_TEXT.fullmatch(cell)):
        return as_text[1].replace('""', '"')
    if cell[:1] in _MARKS:
        is_quoted = len(cell) <= _FORMULA_CHARACTERS_MAX and _QUOTED.fullmatch(cell)
        cell = cell[1:-1] if is_quoted else _PREFIXED.sub("", cell, count=1)
    if not cell.isascii():
        if len(cell) <= _FORMULA_CHARACTERS_MAX:
            cell = UNSEEN.sub("", cell)
        narrow = cell.translate(_NARROW)
        return narrow if narrow.isascii() else cell
    return cell


def _strip_markup(cell: str) -> str:
    """Strip bold, colour and spacing markup that encloses the whole text."""
    if len(cell) > _FORMULA_CHARACTERS_MAX:  # longer text is written and read back unchanged
        return cell
    text = _ENDS.sub("", _COLOUR.sub("", cell))
    for markup in _WRAPPED:
        while found := markup.fullmatch(text):
            text = _ENDS.sub("", html.unescape(found["text"]) if text[0] == "<" else found["text"])
    return text


def escape_text(text: str) -> str:
    """Escape a text so that a spreadsheet shows it unchanged and `normalize_cell` reads it back.

    All CSV output passes its texts through this guard.
    """
    if _KEPT.fullmatch(text):
        return text
    if len(text) > _FORMULA_CHARACTERS_MAX:
        return f"'{text}" if text.lstrip().startswith(tuple("=+-@＝＋－＠")) or text.isdecimal() else text
    if _CONVERTED.fullmatch(text) or normalize_cell(text) != text:
        return '="' + text.replace('"', '""') + '"'
    return text


def escape_cell(cell: str) -> str:
    """Escape a cell that a mapping has written, which may also be a number or a date.

    Clients' programs read these cells, and rely on finding a reference such as MARKET01 as they sent it. So
    fewer of them go through the guard than in a file for people.
    """
    is_safe = _NUMBER.fullmatch(cell) or (not _UNSAFE.fullmatch(cell) and normalize_cell(cell) == cell)
    return cell if is_safe else escape_text(cell)
