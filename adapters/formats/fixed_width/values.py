"""Convert the fields of fixed-width records between bytes and text, mainframe numbers included.

As text, a number has a decimal point and no redundant zeros: "00284550" with two decimals is "2845.5". A
field of spaces is "".
"""

import re
from typing import Final

from adapters.formats.fixed_width.ebcdic import IN, OUT, decode_field, encode_field
from adapters.formats.fixed_width.layout import FieldOfRecord
from adapters.formats.fixed_width.shifted_numbers import SHIFTED

OVERFLOW: Final = "*"
"""The filler for a value that overflows its field, as in COBOL: a cut number would be a wrong one."""

_TEXTS: Final = ("text", "double")
_WIDE: Final = {code: code + 0xFEE0 for code in range(0x21, 0x7F)} | {0x20: 0x3000}
_SIGNED: Final = re.compile(r"(?P<sign>[+-]?)(?P<digits>[0-9]+)(?P<behind>[+-]?)")
_TORN: Final = re.compile(r"[0-9] +[0-9]")
_PLUS: Final = "{ABCDEFGHI"
_MINUS: Final = "}JKLMNOPQR"
_MINUS_OF_COPIES: Final = "pqrstuvwxy"  # negative overpunch in non-mainframe COBOL
_PACKED_PLUS: Final = "cfae"
_PACKED_MINUS: Final = "db"


def parse_field(raw: bytes, kind: FieldOfRecord, encoding: str) -> str:
    """Parse a field's bytes into text. Raises ValueError, with advice, if they do not fit its kind."""
    if kind.kind == "packed":
        return _pointed(*_unpacked(raw), kind.decimals)
    if kind.kind == "binary":
        number = int.from_bytes(raw, "big", signed=True)
        return _pointed(str(abs(number)), number < 0, kind.decimals)
    try:
        text = decode_field(OUT + raw + IN if kind.kind == "double" else raw, encoding)
    except UnicodeDecodeError:
        raise ValueError(f"not valid {encoding}: write the field in that encoding") from None
    text = text.strip(" \u3000\0")
    if kind.kind in _TEXTS or not text:
        return text
    if _TORN.search(text):
        raise ValueError(SHIFTED)
    return _pointed(*(_zoned(text) if kind.kind == "zoned" else _signed(text)), kind.decimals)


def format_field(text: str, kind: FieldOfRecord, encoding: str) -> tuple[bytes, bool]:
    """Encode and pad a field's value; also return whether the field holds all of `text`."""
    space, full = encode_field(" ", encoding), encode_field(OVERFLOW, encoding) * kind.bytes
    if kind.kind == "double":
        raw = encode_field(text.translate(_WIDE), encoding).removeprefix(OUT).removesuffix(IN)
        holds = len(raw) <= kind.bytes and IN not in raw and (not text or len(raw) == 2 * len(text))
        return (raw + space * (kind.bytes - len(raw)), True) if holds else (full, False)
    if kind.kind == "text" or not text:
        raw = encode_field(text, encoding)
        if len(raw) <= kind.bytes:
            return raw + space * (kind.bytes - len(raw)), decode_field(raw, encoding) == text
        return full, False
    digits = _number(text, kind, encoding)
    if digits is None:  # asterisks would be valid binary, so use the lowest number instead
        return (b"\x80".ljust(kind.bytes, b"\0") if kind.kind == "binary" else full), False
    return digits, True


def _number(text: str, kind: FieldOfRecord, encoding: str) -> bytes | None:
    """Encode a number with an implied decimal point; None if it does not fit the field."""
    minus, (whole, _, fraction) = text.startswith("-"), text.lstrip("+-").partition(".")
    fraction = fraction.rstrip("0")
    digits = (whole + fraction.ljust(kind.decimals, "0")).lstrip("0") or "0"
    if len(fraction) > kind.decimals or not digits.isdecimal():
        return None
    if kind.kind == "packed":
        packed = digits.rjust(2 * kind.bytes - 1, "0") + ("d" if minus else "c")
        return bytes.fromhex(packed) if len(packed) == 2 * kind.bytes else None
    if kind.kind == "binary":
        number = -int(digits) if minus else int(digits)
        least = -(1 << (8 * kind.bytes - 1))
        return number.to_bytes(kind.bytes, "big", signed=True) if least < number < -least else None
    if kind.kind == "zoned":
        shown = digits[:-1] + (_MINUS if minus else _PLUS)[int(digits[-1])]
        shown = shown.rjust(kind.bytes, "0")
    else:
        shown = f"-{digits.rjust(kind.bytes - 1, '0')}" if minus else digits.rjust(kind.bytes, "0")
    return encode_field(shown, encoding) if len(shown) == kind.bytes else None


def _signed(text: str) -> tuple[str, bool]:
    """Parse signed text into its digits and whether it is negative."""
    found = _SIGNED.fullmatch(text.replace(" ", ""))
    if found is None or (found["sign"] and found["behind"]):
        raise ValueError("not a number: write only digits, with a sign before or after them")
    return found["digits"], "-" in (found["sign"], found["behind"])


def _zoned(text: str) -> tuple[str, bool]:
    digits, last = text[:-1], text[-1]
    signed = (_PLUS, _MINUS, _MINUS_OF_COPIES)
    last_digit = next((str(signs.index(last)) for signs in signed if last in signs), last)
    if not (digits + last_digit).isdecimal() or not text.isascii():
        raise ValueError(
            "not a number whose last digit carries the sign: check the field against the agreed layout"
        )
    return digits + last_digit, last in _MINUS + _MINUS_OF_COPIES


def _unpacked(raw: bytes) -> tuple[str, bool]:
    digits, sign = raw.hex()[:-1], raw.hex()[-1]
    if not digits.isdecimal() or sign not in _PACKED_PLUS + _PACKED_MINUS:
        raise ValueError("not a packed number: two digits to a byte, and the sign last")
    return digits, sign in _PACKED_MINUS


def _pointed(digits: str, minus: bool, decimals: int) -> str:  # noqa: FBT001 - takes the parsers' tuples
    digits = digits.rjust(decimals + 1, "0")
    whole, fraction = (digits[:-decimals], digits[-decimals:].rstrip("0")) if decimals else (digits, "")
    text = (whole.lstrip("0") or "0") + (f".{fraction}" if fraction else "")
    return f"-{text}" if minus and text != "0" else text
