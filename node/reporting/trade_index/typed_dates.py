"""Normalize dates in a search line: "friday 20 november 7203" becomes "11/20 7203"."""

import re
from datetime import date, timedelta

_MONTHS = (
    *("january", "february", "march", "april", "may", "june", "july"),
    *("august", "september", "october", "november", "december"),
)
_NUMBERS = {name: place for place, month in enumerate(_MONTHS, 1) for name in (month, month[:3])} | {
    "sept": 9
}
_MONTH = rf"({'|'.join(sorted(_NUMBERS, key=len, reverse=True))})\.?"
_YEAR = r"(20[2-9]\d)"  # other four-digit numbers are security codes
_WEEKDAY = r"(?:(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?,?\s+)?"
_DAY_FIRST = re.compile(rf"(?<!\S){_WEEKDAY}(\d{{1,2}})(?:st|nd|rd|th)?\s+{_MONTH}(?:,?\s+{_YEAR})?(?!\S)")
_MONTH_FIRST = re.compile(rf"(?<!\S){_WEEKDAY}{_MONTH}\s+(\d{{1,2}})(?:st|nd|rd|th)?(?:,?\s+{_YEAR})?(?!\S)")
_YEAR_LAST = re.compile(r"(?<!\S)(\d{1,2})([./])(\d{1,2})\2(\d{4})(?!\S)")
_WITH_DOTS = re.compile(r"(?<!\S)(\d{4})\.(\d{1,2})\.(\d{1,2})(?!\S)")
_OF_WEEK = re.compile(r"(?<=[日\d])\s?\([月火水木金土日]\)")
_RANGE = re.compile(r"(?<!\S)((?:\d{4}[/年])?\d{1,2}(?:/\d{1,2}|月\d{1,2}日))-(?=\d)")
_AGO = {"today": 0, "本日": 0, "今日": 0, "yesterday": 1, "昨日": 1, "前日": 1}
_MONTHS_MAX = 12


def normalize_dates(line: str, today: date) -> str:
    """Rewrite the dates in a lower-case search line as 2026-11-20 or 11/20."""
    words = (_of(word, today) for word in line.split())
    line = _OF_WEEK.sub("", " ".join(words))
    line = _DAY_FIRST.sub(lambda found: _day(found[3], _NUMBERS[found[2]], found[1]), line)
    line = _MONTH_FIRST.sub(lambda found: _day(found[3], _NUMBERS[found[1]], found[2]), line)
    line = _YEAR_LAST.sub(_with_year_last, line)
    return _RANGE.sub(r"\1~", _WITH_DOTS.sub(r"\1-\2-\3", line))


def _of(word: str, today: date) -> str:
    return (today - timedelta(days=_AGO[word])).isoformat() if word in _AGO else word


def _day(year: str | None, month: int, day: str) -> str:
    return f"{year}-{month}-{day}" if year else f"{month}/{day}"


def _with_year_last(found: re.Match[str]) -> str:
    """Rewrite a year-last date as year-month-day. Dots mean day first; ambiguous slashes stay."""
    first, stroke, second, year = found.groups()
    if stroke == "/" and int(first) <= _MONTHS_MAX and int(second) <= _MONTHS_MAX and first != second:
        return found[0]
    is_day_first = stroke == "." or int(first) > _MONTHS_MAX
    day, month = (first, second) if is_day_first else (second, first)
    return f"{year}-{month}-{day}"
