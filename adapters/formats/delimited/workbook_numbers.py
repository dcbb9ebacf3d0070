"""Format a workbook's numeric cell as its style displays it: a number, a date or a zero-padded code."""

import re
from collections.abc import Callable
from datetime import datetime, time
from decimal import Decimal
from typing import Final

from openpyxl.styles.numbers import BUILTIN_FORMATS, is_date_format, is_timedelta_format
from openpyxl.utils.datetime import MAC_EPOCH, WINDOWS_EPOCH, from_excel

from adapters.formats.delimited.workbook_file import CellStyle
from canonical.currencies import MINOR_UNITS

DIGITS_MAX: Final = 15
"""The number of significant digits that Excel stores."""

_JAPANESE_DATES: Final = frozenset((*range(27, 32), 36, *range(50, 59)))
"""IDs of Japanese Excel's built-in date formats, such as 令和8年11月20日."""
_CODE: Final = re.compile(r'(?=.*0.*0)(?:0|"[^"]*"|\\.|[-/ ()])+')
_NAMED: Final = re.compile(r'((?:"[A-Za-z0-9_-]*"|\\[A-Za-z0-9_-]|-)+)(?:#*0|#+|General)')
"""A number format whose letter prefix turns an integer into a code (F1), unlike a currency (JPY100)."""
_PIECE: Final = re.compile(r'"([^"]*)"|\\(.)|(.)')


def choose_formatter(look: CellStyle, *, since_1904: bool) -> Callable[[str], str]:
    """Return the function that formats the numbers of a cell style as a date, code or plain number."""
    code = format_code(look)
    if is_date_format(code) or (not look.code and look.number in _JAPANESE_DATES):
        epoch = MAC_EPOCH if since_1904 else WINDOWS_EPOCH
        return lambda number: _day(number, epoch, is_duration=is_timedelta_format(code))
    if _CODE.fullmatch(code):
        return lambda number: _as_code(format_plain_number(number), code)
    if (named := _NAMED.fullmatch(code)) and (letters := _letters(named[1])):
        return lambda number: (
            f"{letters}{format_plain_number(number)}" if number.isdecimal() else format_plain_number(number)
        )
    return format_plain_number


def format_code(look: CellStyle) -> str:
    """Return the code of a style's number format, also of a built-in one."""
    return look.code or str(BUILTIN_FORMATS.get(look.number, "General"))


def format_plain_number(number: str) -> str:
    """Format a stored number with all its digits, without an exponent or floating-point noise."""
    if number.isdecimal():
        return number.lstrip("0") or "0"
    return f"{Decimal(f'{float(number):.{DIGITS_MAX}g}'):f}"


def _day(number: str, epoch: datetime, *, is_duration: bool) -> str:
    try:
        value = from_excel(float(number), epoch, timedelta=is_duration)
    except (OverflowError, ValueError):  # outside the range of dates
        return format_plain_number(number)
    return _show_datetime(value) if isinstance(value, datetime) else str(value)


def format_iso_date(text: str) -> str:
    """Show a cell of type "d" like a date that is stored as a number. Any other text stays as it is."""
    try:
        value = datetime.fromisoformat(text)
    except ValueError:
        return text
    return text if value.tzinfo and value.time() != time() else _show_datetime(value)


def _show_datetime(value: datetime) -> str:
    return f"{value:%Y/%m/%d}" if value.time() == time() else f"{value:%Y/%m/%d %H:%M:%S}"


def _letters(literal: str) -> str:
    """Return a number format's literal prefix if it is part of a code, else an empty string."""
    text = "".join(quoted or escaped or plain_one for quoted, escaped, plain_one in _PIECE.findall(literal))
    return "" if text.upper() in {*MINOR_UNITS, "YEN"} or not re.search("[A-Za-z]", text) else text


def _as_code(digits: str, code: str) -> str:
    """Apply a zero-padding number format to an integer: 7 becomes 0007 or A-007."""
    if not digits.isdecimal():
        return digits
    pieces = _PIECE.findall(code)
    zeros = sum(plain_one == "0" for _, _, plain_one in pieces)
    digits = digits.zfill(zeros)
    taken = len(digits) - zeros  # surplus digits go to the first zero placeholder
    shown = ""
    for quoted, escaped, plain_one in pieces:
        if plain_one == "0":
            shown, digits, taken = shown + digits[: taken + 1], digits[taken + 1 :], 0
        else:
            shown += quoted or escaped or plain_one
    return shown
