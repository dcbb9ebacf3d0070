"""Parses numbers, codes and dates as people type them and as spreadsheets show them.

Unambiguous input is accepted. Ambiguous input and obvious typos give an error that says what to write.
"""

import re
import unicodedata
from collections.abc import Iterable
from datetime import date, timedelta
from functools import lru_cache
from typing import Final, Literal, TypeAlias

YEARS: Final = range(1970, 2100)
"""The plausible years of a trade; any other is treated as a typo."""

DITTO_MARKS: Final = frozenset(
    (
        *("〃", "′′", '"', "”", "''", "々", "↓"),
        *("同", "同上", "同じ", "上に同じ", "ditto", "do.", "sameasabove", "same"),
    )
)
"""Ditto marks, without spaces and in small letters."""

DateOrder: TypeAlias = Literal["", "day", "month"]

_MINUS: Final = "−‐‑‒–—－▲△-"  # ASCII hyphen last, or a regex would see a range
_SIGNED: Final = re.compile(rf"(?P<sign>[+{_MINUS}]?)(?P<digits>[^+{_MINUS}]+)(?P<behind>-?)")
_IN_BRACKETS: Final = re.compile(r"\((.+)\)")
_PIECES: Final = ("株", "口", "shares")
_MARKS: Final = {"JPY": ("¥", "\\", "円", "yen"), "USD": ("$",), "EUR": ("€",), "GBP": ("£",)}
_GROUPED: Final = re.compile(r"[0-9]{1,3}(?:(?:,[0-9]{3})+|(?:、[0-9]{3})+|(?:['’][0-9]{3})+)(?:\.[0-9]+)?")
_NO_GROUPS: Final = str.maketrans(dict.fromkeys(",、'’"))
_NO_DECIMALS: Final = re.compile(rf"(?<=[0-9])\.[{_MINUS}]{{1,2}}")
"""The suffix of a whole amount, as on price tags: 300.-"""
_PARTS_OF_32: Final = re.compile(r"^[^'’]*[0-9]['’][0-9]{2,3}(?![0-9.'’])")
_NUMBER: Final = re.compile(r"[0-9]+(?:\.[0-9]*)?|\.[0-9]+")
_ROUNDED: Final = re.compile(r"[+-]?[0-9.]+E[+-]?[0-9]{1,3}", re.IGNORECASE)
_DECIMAL_COMMA: Final = re.compile(r"[0-9.]+,[0-9]{1,2}")
_OTHER_CURRENCY: Final = re.compile(
    r"(?:[A-Z]{3}|[$€£¥])-?[0-9][0-9.,]*|-?[0-9][0-9.,]*(?:[A-Z]{3}|[$€£¥円])"
)
_SHORTENED: Final = re.compile(r"[0-9.,]+(?:[千万億]+|k|m|mn|mio\.?|million)(?:株|口|円)?", re.IGNORECASE)
_DASH: Final = re.compile(rf"[{_MINUS[:-1]}ー―─-]{{1,3}}")
_MONTH, _DAY_OR_MONTH = "(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec|Mrz|Mai|Okt|Dez)", "[0-3]?[0-9]"
_DAMAGED_CODE = re.compile(
    r"\d+\.0|[1-9]\d{0,2}(?:,\d{3})+(?:\.0+)?|\d(?:[.,]\d+)?[Ee]\+\d+|\d+月\d+日"
    rf"|\d\d?[-. ]+{_MONTH}(?:[- ]\d\d(?:\d\d)?)?|{_MONTH}[- ]\d\d"
    rf"|{_DAY_OR_MONTH}[/.]{_DAY_OR_MONTH}[/.](?:19|20)\d\d|(?:19|20)\d\d[-/][01]?\d[-/]{_DAY_OR_MONTH}"
)
_CODE_AS_NUMBER: Final = re.compile(r"[1-9][0-9]{0,2}(?:,[0-9]{3})+|[1-9][0-9]*")

_ERAS: Final = {"令": 2018, "R": 2018, "平": 1988, "H": 1988}  # each era's year 0, by its initial
_MONTHS: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_MIDNIGHT: Final = re.compile(
    r"[T ]00:00(?::00(?:\.0+)?)?\s?(?:Z|UTC|JST|[+-]\d{2}:?\d{2})$|(?<=\d{4}-\d\d-\d\d)(?:Z|[+-]\d\d:\d\d)$"
)
"""A zoned midnight or bare zone after a date. With any other time, an offset may change the day."""
_TIME: Final = re.compile(
    r"(?:[T ]|\s?(?:午前|午後)\s?)\d{1,2}:\d{2}(?::\d{2}(?:\.\d+)?)?(?:\s?[AP]\.?M\.?)?(?:\s?JST)?$"
    r"|\s?(?:午前|午後)?\s?\d{1,2}時(?:\d{1,2}分(?:\d{1,2}秒)?)?$",
    re.IGNORECASE,
)
_OFFSET: Final = re.compile(r"\d:\d{2}.*(?:Z|UTC|[+-]\d{2}:?\d{2})$")
_WEEKDAYS: Final = "(?:mon|tue|wed|thu|fri|sat|sun)[a-z]{0,6}"
_WEEKDAY: Final = re.compile(
    rf"\s*(?:\([月火水木金土日](?:[・/]?祝日?)?\)|[月火水木金土日]曜日?|\({_WEEKDAYS}\.?\))$"
    rf"|\s(?:[月火水木金土日]|{_WEEKDAYS}\.?)$|^(?:{_WEEKDAYS}[.,]*\s+|[月火水木金土日]曜日?[,、]?\s*)",
    re.IGNORECASE,
)
_ORDINAL: Final = re.compile(r"(?<=\d)(?:st|nd|rd|th)\b", re.IGNORECASE)
_BY_ERA: Final = re.compile(
    r"(令和?|平成?|[RH])\s?(元|\d{1,2})\s?[年./-]\s?(\d{1,2})\s?[月./-]\s?(\d{1,2})\s?日?", re.IGNORECASE
)
_YEAR_FIRST: Final = re.compile(r"(\d{4})\s?([年/.\- ])\s?(\d{1,2})\s?[月/.\- ]\s?(\d{1,2})\s?[日.]?")
_NAME_BETWEEN: Final = re.compile(r"(\d{4})[ /.-]([A-Za-z]{3,9})[ /.-](\d{1,2})")
_IN_ONE: Final = re.compile(r"(\d{4})(\d{2})(\d{2})")
_YEAR_LAST: Final = re.compile(r"(\d{1,2})[/.\- ](\d{1,2})[/.\- ](\d{4})")
_SHORT_YEAR: Final = re.compile(r"(\d{1,2})[/.\- ](\d{1,2})[/.\- ](\d{2})")
_DAY_MONTH: Final = re.compile(r"(\d{1,2})[ .-]*([A-Za-z]{3,9})[ .,-]*(\d{4}|\d{2})")
_MONTH_DAY: Final = re.compile(r"([A-Za-z]{3,9})[ .-]*(\d{1,2})[ .,-]+(\d{4})")

_SERIAL: Final = re.compile(r"([3-6]\d{4})(?:\.\d+)?")
_WITHOUT_YEAR: Final = re.compile(r"\d{1,2}[/.-]\d{1,2}|\d{1,2}月\s?\d{1,2}日|\d{1,2}[ -][A-Za-z]{3,9}")
_PLAIN_DASH: Final = str.maketrans(dict.fromkeys("−‐‑‒–—ー", "-"))
_DAY_ZERO: Final = date(1899, 12, 30)
"""The epoch of spreadsheets' serial dates."""

_DASH_CHARACTERS_MAX: Final = 20
_MARKET: Final = re.compile(r"[A-Z0-9]{4}")
_MARKETS_AT_REUTERS: Final = {"T": "XTKS", "OS": "XOSE", "NG": "XNGO", "FU": "XFKA", "SP": "XSAP"}

_WANTED: Final = "write it as YYYY/MM/DD"
_ORDERED: Final = {"day": "write it as DD/MM/YYYY", "month": "write it as MM/DD/YYYY"}


def normalize_number(text: str, currency: str | None = None) -> str:
    """Reduce a typed number to sign and digits: "1,000株" to "1000", "▲300" or "(300)" to "-300".

    currency: of an amount, whose symbol may be present; None for a quantity. Other text is returned as it is.
    """
    if text.isascii() and text.isdigit():
        return text
    cleaned = _NO_DECIMALS.sub("", "".join(unicodedata.normalize("NFKC", text).split()))
    if bracketed := _IN_BRACKETS.fullmatch(cleaned):
        cleaned = f"-{bracketed[1]}"
    marks = _marks(currency)
    signed = _SIGNED.fullmatch(marks.sub("", cleaned))
    if signed is None:
        return text
    digits = marks.sub("", signed["digits"])
    if _GROUPED.fullmatch(digits):
        digits = digits.translate(_NO_GROUPS)
    if not _NUMBER.fullmatch(digits) or (signed["behind"] and signed["sign"]):
        return text
    is_negative = signed["behind"] or signed["sign"] not in ("", "+")
    return f"-{digits}" if is_negative else digits


def normalize_price(text: str, currency: str) -> str:
    """Reduce a typed price to sign and digits. A USD price like 110'165 (32nds) is left unchanged."""
    return text if currency == "USD" and _PARTS_OF_32.search(text) else normalize_number(text, currency)


def is_dash(text: str, currency: str = "") -> bool:
    """Return whether a text is a dash that stands for no amount: "-", "--" or "¥ -"."""
    if text[-1:].isdigit() or (text.isascii() and "-" not in text):  # fast path
        return False
    cleaned = (
        "".join(unicodedata.normalize("NFKC", text).split()) if len(text) <= _DASH_CHARACTERS_MAX else ""
    )
    return _DASH.fullmatch(_marks(currency).sub("", cleaned)) is not None


def is_ditto(text: str) -> bool:
    """Return whether a cell holds a ditto mark, which repeats the cell above."""
    return (
        not text[-1:].isdigit()
        and "".join(unicodedata.normalize("NFKC", text).split()).casefold() in DITTO_MARKS
    )


def explain_bad_number(text: str) -> str:
    """Return advice on how to correct a text that is not an unambiguous number."""
    if is_dash(text):
        return "a dash: write 0, or leave it empty"
    cleaned = "".join(unicodedata.normalize("NFKC", text).split())
    if _ROUNDED.fullmatch(cleaned):
        return "scientific notation, which spreadsheets round: show the cell as a number, with all its digits"
    if "," in cleaned and _GROUPED.fullmatch(cleaned):
        return "separators between thousands: write only the digits"
    if _DECIMAL_COMMA.fullmatch(cleaned):
        return "a decimal comma, or digits are missing: write a point before the decimals"
    if _PARTS_OF_32.search(cleaned):
        return "an apostrophe, for thousands or 32nds: write only digits and a decimal point"
    if cleaned[-1:] == "%":
        return "a percentage: write the amount itself, and a price without the sign"
    if cleaned[:1] == "#":
        return "the spreadsheet shows an error here: correct the cell's formula"
    if _SHORTENED.fullmatch(cleaned):
        return "a number in thousands or more: write all its digits"
    if _OTHER_CURRENCY.fullmatch(cleaned):
        return "a currency that does not belong here: correct it, or write only the digits"
    return "write digits, without exponent or spaces"


def restore_code(text: str) -> str:
    """Undo a spreadsheet's number formatting of a code: "7,203" and "7203.0" become "7203"."""
    if text.isalnum():
        return text
    whole = text.removesuffix(".0")
    return whole.replace(",", "") if _CODE_AS_NUMBER.fullmatch(whole) else text


def is_damaged_code(text: str) -> bool:
    """Return whether a spreadsheet has made a number or a date of a code, which may have lost zeros by it."""
    return _DAMAGED_CODE.fullmatch(text) is not None


def normalize_code(text: str) -> str:
    """Normalize a typed code to capitals: "xtks" and "XTKS." become "XTKS"."""
    return restore_code(unicodedata.normalize("NFKC", text).strip().rstrip(".")).upper()


def parse_market_code(text: str) -> str | None:
    """Return the MIC (ISO 10383) for a MIC or a Reuters exchange suffix; None for other text."""
    code = _MARKETS_AT_REUTERS.get(text, text)
    return code if _MARKET.fullmatch(code) else None


@lru_cache(maxsize=256)
def _marks(currency: str | None) -> re.Pattern[str]:
    """Compile a pattern for the currency or unit marks allowed before or after a number."""
    marks = _PIECES if currency is None else (currency, *_MARKS.get(currency, ()))
    either = "|".join(re.escape(mark) for mark in marks if mark)
    return re.compile(rf"^(?:{either})|(?:{either})$" if either else r"(?!)", re.IGNORECASE)


def parse_ordered_date(text: str, first: DateOrder) -> date:
    """Parse a date such as 5/11/2026, given whether day or month comes first. Raises ValueError."""
    cleaned = _TIME.sub("", unicodedata.normalize("NFKC", text).translate(_PLAIN_DASH).strip())
    found = _YEAR_LAST.fullmatch(cleaned) or _SHORT_YEAR.fullmatch(cleaned)
    if found is None:
        return parse_typed_date(text)
    one, other, year = map(int, found.groups())
    month, day = (other, one) if first == "day" else (one, other)
    if (meant := _day(year + 2000 if len(found[3]) == len("26") else year, month, day)) is None:
        raise ValueError(f"not a date with the {first} first: {_ORDERED[first]}")
    return _of_a_trade(meant)


def is_ordered_date(text: str, first: DateOrder) -> bool:
    """Return whether a text is a valid date when read day first, or month first."""
    try:
        parse_ordered_date(text, first)
    except ValueError:
        return False
    return True


def infer_date_order(texts: Iterable[str]) -> DateOrder | None:
    """Return the only order of day and month in which all of a column's dates are valid, if there is one."""
    both: set[DateOrder] = {"day", "month"}
    possible = ({first for first in both if is_ordered_date(text, first)} for text in set(texts))
    orders = both.intersection(*filter(None, possible))
    return orders.pop() if len(orders) == 1 else None


@lru_cache(maxsize=1024)  # a day's files have few dates
def parse_typed_date(text: str) -> date:
    """Parse a date in any common spelling. Raises ValueError, with advice, if invalid or ambiguous."""
    cleaned = unicodedata.normalize("NFKC", text).translate(_PLAIN_DASH).strip()
    cleaned = _TIME.sub("", _MIDNIGHT.sub("", cleaned))
    if _OFFSET.search(cleaned):
        raise ValueError(f"a time with an offset, which may be another day here: {_WANTED}")
    cleaned = _ORDINAL.sub("", _WEEKDAY.sub("", cleaned)).strip()
    meanings = _meanings(cleaned)
    days = {day for day in meanings if day is not None}
    if not days:
        if meanings:
            raise ValueError("not a date, as there is no such day: correct it")
        cause = ", as the year is missing" if _WITHOUT_YEAR.fullmatch(cleaned) else ""
        raise ValueError(f"not a date{cause}: {_WANTED}")
    if len(days) > 1:
        first, second = (f"{day:%Y/%m/%d}" for day in sorted(days)[:2])
        raise ValueError(f"may mean {first} or {second}: {_WANTED}")
    return _of_a_trade(*days)


def _of_a_trade(day: date) -> date:
    if day.year not in YEARS:
        raise ValueError(f"the year {day.year} is not plausible for a trade: correct it")
    return day


def _meanings(text: str) -> list[date | None]:
    if found := _BY_ERA.fullmatch(text):
        era, year, month, day = found.groups()
        return [_day(_ERAS[era[0].upper()] + (1 if year == "元" else int(year)), int(month), int(day))]
    if found := _IN_ONE.fullmatch(text):
        return [_day(*map(int, found.groups()))]
    if found := _YEAR_FIRST.fullmatch(text):
        return [_day(int(found[1]), int(found[3]), int(found[4]))]
    if found := _NAME_BETWEEN.fullmatch(text):
        return [_day(int(found[1]), _month(found[2]), int(found[3]))]
    if found := _YEAR_LAST.fullmatch(text):
        first, second, year = map(int, found.groups())
        return [_day(year, first, second), _day(year, second, first)]
    if found := _DAY_MONTH.fullmatch(text):
        year = int(found[3])  # two digits only after a month name, as in English Excel
        return [_day(year + 2000 if len(found[3]) == len("26") else year, _month(found[2]), int(found[1]))]
    if found := _SERIAL.fullmatch(text):  # its decimals are the time of the day
        return [_DAY_ZERO + timedelta(days=int(found[1]))]
    if found := _MONTH_DAY.fullmatch(text):
        return [_day(int(found[3]), _month(found[1]), int(found[2]))]
    return []


def _month(name: str) -> int:
    short = name[:3].lower()
    return _MONTHS.index(short) + 1 if short in _MONTHS else 0


def _day(year: int, month: int, day: int) -> date | None:
    try:
        return date(year, month, day)
    except ValueError:
        return None
