"""Registers, on import, the codec "iso2022_jp_ms": ISO-2022-JP as Windows and Japanese mailers write it.

Python's own ISO-2022-JP codecs reject the vendor extensions to JIS X 0208: ㈱, ①, 髙.
"""

import codecs
import re
from functools import cache

from typing_extensions import Buffer

NAME = "iso2022_jp_ms"

_SWITCH = re.compile(rb"\x1b(\([BJI]|\$[B@])")
_ASCII, _KATAKANA, _KANJI = b"(B", b"(I", b"$B"
_KANJI_BEFORE = b"$@"  # selects the 1978 edition of the standard
_FIRST, _LAST, _CELLS = 0x21, 0x7E, 94  # the range and count of both rows and cells
# Shift_JIS lead and trail bytes. IBM's extensions lie beyond the JIS rows.
_FIRSTS, _IBM_FIRST = bytes((*range(0x81, 0xA0), *range(0xE0, 0xF0))), 0xFA
_SECONDS = bytes((*range(0x40, 0x7F), *range(0x80, 0xFD)))


def decode(data: Buffer, errors: str = "strict", /) -> tuple[str, int]:
    """Decode Windows ISO-2022-JP; return the text and the bytes consumed. Raises UnicodeDecodeError."""
    found = bytes(data)
    try:
        return _decode_strictly(found), len(found)
    except UnicodeDecodeError:  # the standard's codec knows where the fault is, and has the error handlers
        return found.decode("iso2022_jp_ext", errors), len(found)


def _decode_strictly(found: bytes) -> str:
    start, *parts = _SWITCH.split(found)
    text = start.decode("ascii")
    for mode, part in zip(parts[::2], parts[1::2], strict=True):
        if mode in (_KANJI, _KANJI_BEFORE):
            if len(part) % 2 or not all(_FIRST <= byte <= _LAST for byte in part):
                raise UnicodeDecodeError(NAME, found, 0, len(found), "not two bytes for each character")
            text += b"".join(_shifted(*pair) for pair in zip(part[::2], part[1::2], strict=True)).decode(
                "cp932"
            )
        elif mode == _KATAKANA:
            text += bytes(byte | 0x80 for byte in part).decode("cp932")
        else:
            text += part.decode("ascii")
    return text


def encode(text: str, _: str = "strict", /) -> tuple[bytes, int]:
    """Encode as Windows ISO-2022-JP; return the bytes and characters consumed. Raises UnicodeEncodeError."""
    written, current = b"", _ASCII
    for sign in text:
        mode, code = _code_of(sign)
        written += code if mode == current else b"\x1b" + mode + code
        current = mode
    return written + (b"" if current == _ASCII else b"\x1b" + _ASCII), len(text)


def _code_of(sign: str) -> tuple[bytes, bytes]:
    if sign.isascii():
        return _ASCII, sign.encode()
    shifted = sign.encode("cp932")
    if shifted[0] >= _IBM_FIRST:
        shifted = _of_nec()[sign]
    if len(shifted) == 1:
        return _KATAKANA, bytes((shifted[0] & 0x7F,))
    return _KANJI, _unshifted(*shifted)


def _shifted(row: int, cell: int) -> bytes:
    """Convert a JIS X 0208 character to Shift_JIS, which has two rows per lead byte."""
    first, second = divmod((row - _FIRST) * _CELLS + cell - _FIRST, len(_SECONDS))
    return bytes((_FIRSTS[first], _SECONDS[second]))


def _unshifted(first: int, second: int) -> bytes:
    row, cell = divmod(_FIRSTS.index(first) * len(_SECONDS) + _SECONDS.index(second), _CELLS)
    return bytes((row + _FIRST, cell + _FIRST))


@cache
def _of_nec() -> dict[str, bytes]:
    """Map IBM's kanji to their NEC-selected codes."""
    places = (bytes((first, second)) for first in (0xED, 0xEE) for second in _SECONDS)
    read = ((place, place.decode("cp932", "ignore")) for place in places)
    return {sign: place for place, sign in read if len(sign) == 1}


def _found(name: str) -> codecs.CodecInfo | None:
    return codecs.CodecInfo(encode, decode, name=NAME) if name == NAME else None


codecs.register(_found)
