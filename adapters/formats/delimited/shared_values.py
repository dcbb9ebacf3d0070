"""Reconcile a value that all rows of one message share, such as the price of a block.

A row may omit the value, or hold "n/a" or "same as above": the other rows supply it. Two spellings of a word,
number or date count as one value. Where values really differ, the rarer one is a problem.
"""

import unicodedata
from collections import Counter
from collections.abc import Iterator, Sequence
from decimal import Decimal
from functools import lru_cache
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.cell_errors import is_error
from adapters.mapping.converters.human_input import DITTO_MARKS, normalize_number, parse_typed_date
from canonical.problems import Problem, Rule, shortened

Cells = Sequence[tuple[int, str]]
"""The line and the text of each row."""

_AS_OTHERS: Final = frozenset(
    (
        *("", "-", "--", "na", "n/a", "#n/a", "nan", "null", "none", "nil", "なし", "無し"),
        *DITTO_MARKS,
    )
)


def find_shared_value(cells: Cells) -> str | None:
    """Return the value that all rows share, in its commonest spelling; None if they conflict."""
    counts = Counter(text for _, text in cells if _plain(text) not in _AS_OTHERS)
    if len({_meaning(text) for text in counts}) > 1:
        return None
    # Prefer the most common spelling, then the shortest, then upper case.
    return min(counts, key=lambda text: (-counts[text], len(text), text), default="")


def report_conflicts(column: str, cells: Cells) -> Iterator[Problem]:
    """Yield a problem for each row whose value differs from the majority's, or in a tie the first's."""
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
            advice = f"{other[0].upper()}{other[1:]}; the values must be equal."
        yield build_problem(field=column, value=text, rule=Rule.STRUCTURE, text=advice, line=line)


@lru_cache(maxsize=1024)  # the rows of a message have most values in common
def build_value_key(text: str) -> str:
    """Return a comparison key that is equal for all spellings of one value or code."""
    found = _meaning(text)
    return _plain(text).rstrip(".。") if isinstance(found, str) else str(found)


def _plain(text: str) -> str:
    return "".join(unicodedata.normalize("NFKC", text).split()).casefold()


def _meaning(text: str) -> object:
    """Return a text's value regardless of spelling. Digits with a leading zero or letters stay text."""
    if text[:1] != "0" or text[1:2] in ("", "."):
        number = normalize_number(text)
        if number.replace(".", "", 1).removeprefix("-").isdecimal():
            return Decimal(number)
    if not any(map(str.isdecimal, text)):
        return _plain(text).rstrip(".。")
    return _day(text) or text


def _day(text: str) -> object:
    try:
        return parse_typed_date(text)
    except ValueError:
        return None


def _is_value(text: str) -> bool:
    return not isinstance(_meaning(text), str)
