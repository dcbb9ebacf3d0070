"""Detect the delimiter and quotes of a text file for which there is no layout yet."""

import csv
import re
from collections import Counter
from collections.abc import Iterator
from itertools import islice
from typing import Final

from adapters.formats.delimited.cells import QUOTES
from adapters.formats.delimited.dialect import (
    DELIMITERS,
    HEADER_ROWS_MAX,
    compile_quoted_cell,
    has_spaced_quotes,
)
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.rows import split_lines, standardize_quotes

DECLARED_DELIMITER: Final = re.compile(r'"?sep=([,;\t|~^:])"?[,; \t]*(?=[\r\n])', re.IGNORECASE)
"""The first line by which a file tells Excel its delimiter."""

_OTHER_DELIMITERS: Final = "~^:，、：；｜～"
_OTHER_WIDTH_MIN: Final = 5  # columns needed to trust these delimiters: times contain colons too
_ROWS_MAX: Final = 1_000  # more rows add little information
_ROWS_MIN: Final = 2  # a header and a trade
_WIDTH_MIN: Final = 2  # of a table


def find_delimiter(text: str) -> str:
    """Return the delimiter that splits most lines evenly, or some into many cells; empty if none.

    A short table may have more title lines than rows.
    """
    if declared := DECLARED_DELIMITER.match(text):
        return declared[1]
    lines = [line for line in text.splitlines()[:_ROWS_MAX] if line.strip()]
    best, found = 0, ""
    for delimiter in (*DELIMITERS, *_OTHER_DELIMITERS):
        try:
            widths = Counter(len(row) for row in csv.reader(lines, delimiter=delimiter))
        except csv.Error:  # a field is longer than the csv module allows
            widths = Counter[int]()
        width, often = max(widths.items(), key=lambda one: one[0] * one[1] * (one[0] > 1), default=(0, 0))
        is_other = delimiter in _OTHER_DELIMITERS
        if is_other and (width < _OTHER_WIDTH_MIN or often < len(lines)):
            continue
        is_table = 2 * often > len(lines) or (often >= _ROWS_MIN and width >= _OTHER_WIDTH_MIN)
        if width >= _WIDTH_MIN and is_table and width * often > best:
            best, found = width * often, delimiter
    return found


def normalize_quotes(text: str, delimiter: str) -> Iterator[str]:
    """Return the lines with standard quotes, if the header's names all stand in other quotation marks."""
    top = list(islice(filter(str.strip, split_lines(text)), HEADER_ROWS_MAX))
    header = max(top, key=lambda line: min(line.count(delimiter), _OTHER_WIDTH_MIN - 1), default="")
    for marks in QUOTES:
        if len(compile_quoted_cell(delimiter, marks).findall(header)) == header.count(delimiter) + 1:
            break
    else:
        marks = ""
    layout = DelimitedLayout(name="sample", columns=("sample",), delimiter=delimiter)
    is_spaced = has_spaced_quotes("".join(top), delimiter, layout.quote)
    return standardize_quotes(split_lines(text), layout, is_spaced=is_spaced, marks=marks)
