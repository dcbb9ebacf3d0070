"""Reads the numbers and dates in cells, by the decimal mark and the date order that the person confirmed."""

import re
import unicodedata
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from functools import lru_cache
from typing import Final, NamedTuple

from adapters.formats.delimited.grid import GridCell
from adapters.formats.delimited.hints import PENCE, find_hints
from adapters.mapping.converters.human_input import (
    is_dash,
    normalize_number,
    parse_ordered_date,
    parse_typed_date,
)
from canonical.amounts import DIGITS_MAX
from canonical.security import YEARS

POINT, COMMA = "point", "comma"
MONTH_FIRST, DAY_FIRST, YEAR_FIRST = "month", "day", "year"

_CHARACTERS_MAX: Final = 60
_MARK: Final = r"[A-Z]{0,2}\$|[A-Za-z]{3}|[€£¥\\円]|米?ドル|ユーロ|ポンド"
_CURRENCY: Final = re.compile(rf"^([(+\-−▲△]?) ?({_MARK}) ?(?=[(\-−▲△\d])|(?<=[\d\-)]) ?({_MARK})(\)?)$")
_SPACED: Final = re.compile(r"(?<!\d)\d{1,3}(?: \d{3})+(?!\d)")
_BROKEN: Final = re.compile(r"\d\s+\d|^\D*0\d*,")
"""Digits that spaces split, or a zero before a thousands mark."""
_PLAIN: Final = re.compile(r"-?(?:\d+\.?\d*|\.\d+)", re.ASCII)
_THIRTY_SECONDS: Final = re.compile(r"([1-9]\d{1,2})-([0-2]\d|3[01])(?:([+0-7])| ?([1-7])[/⁄]([248]))?")
_SWAPPED: Final = str.maketrans(",.", ".,")
_TWO_DIGITS: Final = re.compile(r"(\d\d)[/.\-](\d{1,2})[/.\-](\d{1,2})")
_YEARLESS: Final = re.compile(r"(\d{1,2})(?:/(\d{1,2})|月(\d{1,2})日)(?: ?\(\w+\))?")
_LOCAL_TIME: Final = re.compile(
    r"(?:(?<=^\d{8})|[-T;, ] ?)(?:[01]\d|2[0-3])[0-5]\d[0-5]\d(?:\.?\d{3})?$"
    r"|[-T;, ] ?\d{1,2}:\d\d(?::\d\d(?:\.\d+)?)?(?: ?[AP]M)?"
    r"(?: (?:[ECMP][SD]?T|CES?T|[BIK]ST|HKT|SGT|AE[SD]T))?$"
)
_COMPACT: Final = re.compile(r"^([0-3]?\d)([0-3]\d)(20\d\d)$")  # no month is 20, so the year is last
_AFFIX: Final = r"[^\d\s.,+\-−▲△()][^\d+\-−▲△()]{0,19}?"  # a sign belongs to its number
_FIGURE: Final = r"[+-]?[.,]?\d(?:[\d.,' ]*\d)?"
_WITH_AFFIX: Final = (
    re.compile(rf"(?P<rest>{_FIGURE}) ?(?P<affix>{_AFFIX})"),
    re.compile(rf"(?P<affix>[A-Za-z]{{2,}}\.|{_AFFIX}) ?(?P<rest>{_FIGURE})"),  # Rs.50 is not 0.50
)
_NEAR_DAYS: Final = 13
"""A date without a year lies this near to the upload. Of 5/6 and 6/5, only one can."""


class Number(NamedTuple):
    """A number with the marks that stand beside it in its cell."""

    value: Decimal
    currency: str = ""
    is_percent: bool = False


def read_number(cell: GridCell, mark: str) -> Number | None:
    """Read a cell as a number; None where it is none. A workbook's numeric cells have no decimal mark."""
    return read_number_text(cell.text, POINT if cell.is_number else mark)


@lru_cache(maxsize=4096)
def read_number_text(text: str, mark: str) -> Number | None:
    """Read a text as a number with the given decimal mark; None where it is none."""
    if text.isascii() and text.isdigit() and len(text) <= DIGITS_MAX:  # fast path
        return Number(Decimal(text))
    if len(text) > _CHARACTERS_MAX:
        return None
    digits, currency = unicodedata.normalize("NFKC", text).strip().removeprefix("@").lstrip(), ""
    if found := _CURRENCY.search(digits):
        currency = find_hints((found[2] or found[3]).replace("\\", "¥")).currency
        if not currency:
            return None
        digits = _CURRENCY.sub(r"\1\4", digits, count=1)
    elif digits.endswith("p"):
        digits, currency = digits[:-1].rstrip(), PENCE
    is_percent = digits.endswith("%")
    digits = _SPACED.sub(lambda groups: groups[0].replace(" ", ""), digits.removesuffix("%"))
    digits = digits.translate(_SWAPPED) if mark == COMMA else digits
    plain = normalize_number(digits)
    if _BROKEN.search(digits) or not _PLAIN.fullmatch(plain) or len(plain) > DIGITS_MAX + 2:
        return None
    value = Decimal(plain)
    return Number(value.scaleb(-2) if is_percent else value, currency, is_percent)


def read_thirty_seconds(text: str) -> Decimal | None:
    """Read a bond price such as 99-16, 99-16+ or 99-16 1/4. A third digit counts eighths of a 32nd."""
    if text.isascii() and "-" not in text:  # fast path
        return None
    found = _THIRTY_SECONDS.fullmatch(unicodedata.normalize("NFKC", text))
    if found is None:
        return None
    part = Decimal(found[4] or (found[3] or "0").replace("+", "4")) / int(found[5] or 8)
    return int(found[1]) + (int(found[2]) + part) / 32 if part < 1 else None


def looks_numeric(text: str) -> bool:
    """Tell whether a text is a number with either decimal mark."""
    return bool(read_number_text(text, POINT) or read_number_text(text, COMMA))


def split_affix(text: str) -> tuple[str, str] | None:
    """Split a figure with unknown text before or after it, such as .04e, into that text and the number."""
    if len(text) > _CHARACTERS_MAX or looks_numeric(text):
        return None
    found = next(filter(None, (one.fullmatch(text) for one in _WITH_AFFIX)), None)
    return (found["affix"], found["rest"]) if found and looks_numeric(found["rest"]) else None


def is_blank(text: str) -> bool:
    """Tell whether a cell is empty, or holds the dash that people write for nothing."""
    return not text or is_dash(text, "JPY")


@lru_cache(maxsize=1024)  # a file has few dates
def read_date(text: str, order: str, uploaded: date | None) -> date | None:
    """Read a text as a date; None where it is none, or has two meanings and `order` is empty."""
    if len(text) > _CHARACTERS_MAX:
        return None
    plain = unicodedata.normalize("NFKC", text).strip()
    if moment := read_timestamp(plain):
        return moment.date()
    if ":" not in (bare := _LOCAL_TIME.sub("", plain)):
        plain = _COMPACT.sub(r"\1/\2/\3", bare)
    if uploaded is not None and (near := _complete_year(plain, uploaded)):
        return near
    try:
        if order in (MONTH_FIRST, DAY_FIRST):
            return parse_ordered_date(plain, "day" if order == DAY_FIRST else "month")
        if order == YEAR_FIRST and (found := _TWO_DIGITS.fullmatch(plain)):
            return date(2000 + int(found[1]), int(found[2]), int(found[3]))
        day = parse_typed_date(plain)
    except ValueError:
        return None
    is_year_last = order == YEAR_FIRST and re.match(r"\d{1,2}[/.\-]\d{1,2}[/.\-]\d{4}", plain)
    return None if is_year_last else day


@lru_cache(maxsize=1024)
def read_timestamp(text: str) -> datetime | None:
    """Read an ISO time with an offset; None for other text, and for midnight, which stands for its date."""
    try:
        moment = datetime.fromisoformat(re.sub(r" ?(?:UTC|GMT)$", "Z", text))
    except ValueError:
        return None
    return moment if moment.tzinfo and moment.time() != time.min and moment.year in YEARS else None


def _complete_year(text: str, uploaded: date) -> date | None:
    found = _YEARLESS.fullmatch(text)
    if found is None:
        return None
    first, second = int(found[1]), int(found[2] or found[3])
    orders = {(first, second)} if found[3] else {(first, second), (second, first)}
    near = (uploaded + timedelta(days=days) for days in range(-_NEAR_DAYS, _NEAR_DAYS + 1))
    return next((day for day in near if (day.month, day.day) in orders), None)


def is_date(text: str) -> bool:
    """Return whether a text is a date, even an ambiguous one."""
    try:
        parse_typed_date(text)
    except ValueError as error:
        return "not a date" not in str(error)
    return True
