"""Detect the delimiter and quoting of a file, which may differ from its mapping's.

Users save the same table in several ways. The right dialect is the one in which the header has the known
columns. The layout's delimiter is tried first, and others if it finds fewer.
"""

import csv
import io
import re
import unicodedata
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, islice
from typing import Final

from adapters.charsets import UNSEEN, decode_as
from adapters.formats.delimited.cells import QUOTES
from adapters.formats.delimited.layout import DelimitedLayout

HEADER_ROWS_MAX: Final = 50
"""The number of non-empty rows that are searched for a header."""

SAMPLE_BYTES: Final = 1 << 16
DELIMITERS: Final = (",", "\t", ";", "|")
_OTHER_DELIMITERS_MAX: Final = 4
_COLUMNS_MIN: Final = 3  # to detect a delimiter by column count alone
_MARK: Final = re.compile(r"[^\w\s'\"]|\x1f")
_GROUPED: Final = re.compile(r"[0-9]{1,3}(?:,[0-9]{3})+(?:\.[0-9]+)?")

REMARKS: Final = frozenset(
    (
        *("remark", "remarks", "note", "notes", "comment", "comments", "memo", "checked", "checkedby"),
        *(
            "備考",
            "備考欄",
            "メモ",
            "コメント",
            "摘要",
            "注記",
            "特記事項",
            "確認",
            "確認者",
            "担当",
            "担当者",
        ),
    )
)
"""Normalized names of remark columns, which only people read."""

_UNIT: Final = re.compile(
    r"[\[(【〔](?:円|株|口|yen|jpy|shares|units|必須|任意|半角|required|optional|yyyy/mm/dd|yyyymmdd|yyyy-mm-dd)[\])】〕]$"
)
"""Suffixes allowed after a column name. Not 千円, which scales the numbers, nor another currency."""

_CIRCLED: Final = "①②③④⑤⑥⑦⑧⑨⑩⑪⑫⑬⑭⑮⑯⑰⑱⑲⑳"
_SIGNS: Final = "*※●○◎■◆★☆"
_DRESSED: Final = re.compile(
    rf"""^(?:="{{0,3}}|"{{1,3}}|\(?[0-9]{{1,3}}[.):]|[{_SIGNS}#])|(?:"{{1,3}}|[{_SIGNS}▼▲▽△▾▴:]{{1,3}})$"""
)
"""Other decoration of a column name: its number, a filter mark or a mark for required columns."""


@dataclass(frozen=True, slots=True)
class DelimitedDialect:
    """The codec, and the detected delimiter and quoting of a delimited file.

    is_spaced: spaces surround quotes. marks: non-standard quotes.
    """

    encoding: str
    delimiter: str
    is_spaced: bool = False
    marks: str = ""

    def has_commas(self, piece: bytes, layout: DelimitedLayout) -> bool:
        """Return whether a cell in this part of the file can contain a comma, as a quoted one can."""
        is_plain = self.delimiter == "," and layout.quote and not self.marks
        return not is_plain or layout.quote.encode() in piece

    def is_foreign(self, layout: DelimitedLayout) -> bool:
        """Return whether the file has semicolons, unlike its layout: a hint of decimal commas."""
        return self.delimiter == ";" != layout.delimiter


def plain_name(name: str) -> str:
    """Normalize a column name: drop white space, and ignore character width and letter case."""
    return "".join(unicodedata.normalize("NFKC", UNSEEN.sub("", name)).split()).casefold()


@lru_cache(maxsize=256)
def index_columns(columns: tuple[str, ...]) -> Mapping[str, str]:
    """Map normalized names to columns, omitting columns whose normalized names collide."""
    plain = [plain_name(column) for column in columns]
    return {name: column for name, column in zip(plain, columns, strict=True) if plain.count(name) == 1}


def detect_dialect(start: bytes, codec: str, layout: DelimitedLayout) -> DelimitedDialect:
    """Detect a file's delimiter and quoting, preferring those of its layout. start: its first bytes."""
    text = decode_as(start[:SAMPLE_BYTES], codec, is_strict=False).removeprefix("\ufeff")
    end = max(text.rfind("\n"), text.rfind("\r")) + 1
    text = text[:end] if len(start) >= SAMPLE_BYTES and end else text  # the last line may be cut
    delimiter = _find_by_names(text, layout) if layout.header else _without_names(text, layout)
    is_spaced = bool(layout.quote) and has_spaced_quotes(text, delimiter, layout.quote)
    return DelimitedDialect(codec, delimiter, is_spaced, _marks(text, delimiter, layout))


def has_spaced_quotes(text: str, delimiter: str, quote: str) -> bool:
    """Return whether spaces stand between a delimiter and a quoted cell."""
    if f"{delimiter} " not in text and f"{quote} " not in text:
        return False
    between, quote = re.escape(delimiter), re.escape(quote)
    within = rf"{quote}[^{quote}\r\n]*{quote}"
    quoted = rf"{between} +{within} *(?:{between}|[\r\n]|$)|(?:{between}|^){within} +{between}"
    return bool(re.search(quoted, text))


def compile_quoted_cell(delimiter: str, marks: str) -> re.Pattern[str]:
    """Compile a pattern that matches cells enclosed in `marks` and captures their text.

    A mark inside the text has no space or delimiter on either side, as in O'Neil.
    """
    between = re.escape(delimiter)
    within = rf"(?<![{between}\s])[{marks}](?![{between}\s]|$)"
    return re.compile(
        rf"(?:^|(?<=[{between}\r\n])) *[{marks}]"
        rf"((?>(?:[^{marks}\r\n]|''|{within})*))[{marks}] *(?=[{between}\r\n]|$)"  # *+ fails before 3.11.5
    )


def _marks(text: str, delimiter: str, layout: DelimitedLayout) -> str:
    """Detect non-standard quote marks around column names or grouped numbers; "" if there are none."""
    known = index_columns(layout.columns)
    for marks in QUOTES if layout.quote == '"' else ():
        if any(mark in text for mark in marks):
            for cell in compile_quoted_cell(delimiter, marks).finditer(text):
                if _GROUPED.fullmatch(cell[1]) or match_column(cell[1], layout.columns, known):
                    return marks
    return ""


def _find_by_names(text: str, layout: DelimitedLayout) -> str:
    """Pick the delimiter that yields the most known column names, preferring the layout's."""
    best, most = layout.delimiter, 0
    quotes = layout.quote + "".join(QUOTES) if layout.quote else ""
    lines = [line for line in text[:SAMPLE_BYTES].splitlines() if line.strip()][:HEADER_ROWS_MAX]
    usual = dict.fromkeys((layout.delimiter, *DELIMITERS))
    for delimiter in chain(usual, _other_marks(lines, {*usual, layout.quote})):
        for line in lines:
            cells = [cell.strip().strip(quotes) for cell in line.split(delimiter)]
            names = len(find_known_columns(cells, layout))
            if names > max(most, delimiter not in usual):  # a name before a colon is no header
                best, most = delimiter, names
            if names >= max(len(layout.must_have), 2):
                return best
    return best


def _other_marks(lines: list[str], known: set[str]) -> Iterator[str]:
    """Yield other candidate delimiters, such as ~ or ：, the most frequent first."""
    marks = Counter(mark for line in lines for mark in _MARK.findall(line))
    yield from islice((mark for mark, _ in marks.most_common() if mark not in known), _OTHER_DELIMITERS_MAX)


def _without_names(text: str, layout: DelimitedLayout) -> str:
    """Pick a headerless file's delimiter: the layout's, unless only another yields all columns."""
    lines = list(islice(filter(str.strip, io.StringIO(text[:SAMPLE_BYTES], newline="")), HEADER_ROWS_MAX))
    usual = dict.fromkeys((layout.delimiter, *DELIMITERS))
    for delimiter in chain(usual, _other_marks(lines, {*usual, layout.quote})):
        rows = csv.reader(lines, delimiter=delimiter, quotechar=layout.quote or None)
        fitting = [len(row) == len(layout.columns) >= _COLUMNS_MIN for row in rows]
        if all(fitting) or (delimiter == layout.delimiter and any(fitting)):
            return delimiter
    return layout.delimiter


def find_known_columns(cells: list[str], layout: DelimitedLayout) -> set[str]:
    """Return the layout's columns that are named in a row."""
    known = index_columns(layout.columns)
    return {column for cell in cells if (column := match_column(cell, layout.columns, known))}


def match_column(cell: str, columns: tuple[str, ...], known: Mapping[str, str]) -> str:
    """Return the known column that a header cell names, or an empty string."""
    name = cell.strip()
    if name in columns:
        return name
    plain = plain_name(name)
    if found := known.get(plain) or known.get(_UNIT.sub("", plain)):
        return found
    bare = _DRESSED.sub("", plain_name(name.lstrip(_CIRCLED)))
    return known.get(_UNIT.sub("", bare), "")
