"""What all rows of one message say alike, such as the price of a block, where people spell it unlike.

A row may leave it out, or say "n/a" or "same as above": the others say it. Two spellings of one word, number
or date are one value. Of all others the one that fewer rows have is a problem.
"""

import unicodedata
from collections import Counter
from collections.abc import Iterator, Sequence
from decimal import Decimal
from functools import lru_cache
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.errors import is_error
from adapters.mapping.typed import AS_ABOVE, day_of, plain_number
from canonical.problems import Problem, Rule, shortened

Cells = Sequence[tuple[int, str]]
"""The line and the text of each row."""

_AS_OTHERS: Final = frozenset(
    (
        *("", "-", "--", "na", "n/a", "#n/a", "nan", "null", "none", "nil", "なし", "無し"),
        *AS_ABOVE,
    )
)


def agreed(cells: Cells) -> str | None:
    """The text that all rows mean; None where they mean several things."""
    said = Counter(text for _, text in cells if _plain(text) not in _AS_OTHERS)
    if len({_meaning(text) for text in said}) > 1:
        return None
    # The spelling of most rows; else the shortest, and codes are written in capitals.
    return min(said, key=lambda text: (-said[text], len(text), text), default="")


def disagreeing(column: str, cells: Cells) -> Iterator[Problem]:
    """A problem for each row that says something else than most, or than the first."""
    texts = [text for _, text in cells if _plain(text) not in _AS_OTHERS]
    often = Counter(map(_meaning, texts))
    expected = max(
        texts, key=lambda text: (not is_error(text), often[_meaning(text)], _is_value(text), -len(text))
    )
    there = next(line for line, text in cells if text == expected)
    for line, text in cells:
        if _plain(text) in _AS_OTHERS or _meaning(text) == _meaning(expected):
            continue
        other = f"line {there} of the same message says {shortened(expected)!r}"
        if is_error(text):
            advice = f"The spreadsheet shows an error here, and {other}: correct the cell's formula."
        else:
            advice = f"{other[0].upper()}{other[1:]}; both must say the same."
        yield build_problem(field=column, value=text, rule=Rule.STRUCTURE, text=advice, line=line)


@lru_cache(maxsize=1024)  # the rows of a message have most values in common
def same(text: str) -> str:
    """Alike for all spellings of one value, also of a code."""
    found = _meaning(text)
    return _plain(text).rstrip(".。") if isinstance(found, str) else str(found)


def _plain(text: str) -> str:
    return "".join(unicodedata.normalize("NFKC", text).split()).casefold()


def _meaning(text: str) -> object:
    """What a text says, however it is spelt. A number that begins with a zero, or has letters, is a name."""
    if text[:1] != "0" or text[1:2] in ("", "."):
        number = plain_number(text)
        if number.replace(".", "", 1).removeprefix("-").isdecimal():
            return Decimal(number)
    if not any(map(str.isdecimal, text)):
        return _plain(text).rstrip(".。")
    return _day(text) or text


def _day(text: str) -> object:
    try:
        return day_of(text)
    except ValueError:
        return None


def _is_value(text: str) -> bool:
    return not isinstance(_meaning(text), str)
