"""Split a delimited file into rows of text, numbered by physical line, within the size limits.

A file that is too large, or whose last quote stays open, may hide rows, so none of it is used. Such a file
raises FileRejectedError, which never leaves this format.
"""

import csv
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from operator import itemgetter
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.charsets import decode_as
from adapters.formats.delimited.dialect import DelimitedDialect, compile_quoted_cell
from adapters.formats.delimited.layout import DelimitedLayout
from canonical.problems import Problem, Rule

WHOLE_FILE: Final = "file"
WHOLE_ROW: Final = "row"
"""The field name in a problem that concerns no single column."""

# Line ends as the csv module knows them. str.splitlines would also cut at U+2028, U+0085 and others.
_LINE_PATTERN: Final = re.compile(r"[^\r\n]*(?:\r\n|\r|\n)|[^\r\n]+")
_LINE_END: Final = re.compile(r"[\r\n]")
RARE_LINE_ENDS: Final[dict[int, str]] = dict.fromkeys((0x85, 0x2028, 0x2029), "\n")
DOS_END_OF_FILE: Final = b"\x1a"

ILLEGIBLE: Final = re.compile("[\0\ud800-\udfff]")
"""Matches NUL and lone surrogates, which represent undecodable bytes."""

SPLIT: Final = "split it into smaller files and send these"
_CELLS_MIN: Final = 3  # to treat one cell as a whole row; names and notes may contain a comma
_FEWER_CELLS: Final = "send only the agreed columns, and end each row with a line break"


@dataclass(slots=True)  # not frozen: frozen instances are slower to create, and there are many
class DelimitedRow:
    """One non-empty row.

    line: its first physical line, from 1. cells: undecodable bytes appear as lone surrogates, U+DC80 to
    U+DCFF. problem: set if the quoting is invalid; the cells are then guessed from the first line alone.
    """

    line: int
    cells: list[str]
    problem: Problem | None = None


@dataclass(frozen=True, slots=True)
class CellDoubt:
    """The reason why a workbook cell is unreliable, whatever its text.

    text: the problem and its remedy. hides: the cell's value is unknown. spans: the cell covers several rows,
    which is fine for a value shared by a message's rows. once: a key that other cells of the row share, so
    that the doubt is reported only once.
    """

    text: str
    hides: bool = False
    spans: bool = False
    once: str = ""


@dataclass(slots=True)
class SheetRow(DelimitedRow):
    """A row of a workbook, with doubts about its cells by index (-1 for the whole row).

    exact: the indexes of numbers whose point is certainly a decimal point.
    """

    doubts: dict[int, CellDoubt] = field(default_factory=dict)
    exact: set[int] = field(default_factory=set)


class FileRejectedError(Exception):
    """A whole delimited file is unusable, for the reasons in `problems`. Never leaves the format."""

    def __init__(self, *problems: Problem) -> None:
        super().__init__(f"{len(problems)} problems")
        self.problems = problems


def read_rows(raw: bytes, layout: DelimitedLayout, reading: DelimitedDialect) -> list[DelimitedRow]:
    """Read all non-empty rows of a text file, the header included. Raises FileRejectedError."""
    text = _text(raw, layout, reading)
    if reading.delimiter != layout.delimiter:
        layout = layout.model_copy(update={"delimiter": reading.delimiter})

    def lines() -> Iterator[str]:
        return standardize_quotes(split_lines(text), layout, is_spaced=reading.is_spaced, marks=reading.marks)

    rows_max = layout.limits.rows_max + layout.header
    line_ends = text.count("\n") + text.count("\r") - text.count("\r\n")
    may_exceed = line_ends >= rows_max  # if so, count the rows before keeping any
    if may_exceed and sum(1 for _ in islice(scan_rows(lines(), layout), rows_max + 1)) > rows_max:
        raise FileRejectedError(report_too_large(f"more than {layout.limits.rows_max:,} rows", SPLIT))
    return list(scan_rows(lines(), layout))


def split_lines(text: str) -> Iterator[str]:
    """Split a text into physical lines, keeping the line ends."""
    return map(itemgetter(0), _LINE_PATTERN.finditer(text))


def standardize_quotes(
    lines: Iterator[str], layout: DelimitedLayout, *, is_spaced: bool, marks: str
) -> Iterator[str]:
    """Rewrite lines to use the layout's quote character, without spaces around the quotes."""
    if marks:
        lines = _quoted(lines, layout, marks)
    return _unspaced(lines, layout) if is_spaced else lines


def _quoted(lines: Iterator[str], layout: DelimitedLayout, marks: str) -> Iterator[str]:
    """Replace the given marks around cells with standard quotes."""
    quote = layout.quote

    def cell(found: re.Match[str]) -> str:
        text = found[1].replace("''", "'") if "'" in marks else found[1]
        return f"{quote}{text.replace(quote, 2 * quote)}{quote}"

    cells = compile_quoted_cell(layout.delimiter, marks)
    return (cells.sub(cell, line) for line in lines)


def _unspaced(lines: Iterator[str], layout: DelimitedLayout) -> Iterator[str]:
    """Remove spaces between delimiters and quotes; csv would read such a quote as cell text."""
    delimiter, quote = re.escape(layout.delimiter), re.escape(layout.quote)
    spaces = re.compile(rf"(?:^|(?<={delimiter})) +(?={quote})|(?<={quote}) +(?={delimiter}|[\r\n]|$)")
    return (spaces.sub("", line) for line in lines)


def row_characters_max(layout: DelimitedLayout) -> int:
    """Return the maximum length of a row, in characters, that the layout's limits allow."""
    # Every character of a cell may be a doubled quote; a longer row must break some limit.
    return layout.limits.columns_max * (2 * layout.limits.characters_max + 3) + 2


def _text(raw: bytes, layout: DelimitedLayout, reading: DelimitedDialect) -> str:
    check_size(raw, layout.limits.bytes_max)
    text = decode_as(raw, reading.encoding, is_strict=False).removeprefix("\ufeff").removesuffix("\x1a")
    is_one_line = layout.header and _LINE_END.search(text.strip()) is None
    return text.translate(RARE_LINE_ENDS) if is_one_line else text


def scan_rows(lines: Iterator[str], layout: DelimitedLayout, before: int = 0) -> Iterator[DelimitedRow]:
    """Parse physical lines into non-empty rows, reading no further ahead than necessary.

    before: the number of lines above the first. Raises FileRejectedError.
    """
    source = _Source(lines, layout, before)
    reader = _cells_in(source, layout, layout.delimiter)
    columns_max, characters_max = layout.limits.columns_max, layout.limits.characters_max
    while True:
        source.begin_row()
        try:
            cells = next(reader)
        except StopIteration:
            return
        except csv.Error as error:
            yield _misquoted(error, source, layout)
            continue
        if len(cells) == 1:
            cells = split_joined_row(cells[0], layout, layout.delimiter)
        first = cells[0] if cells else ""
        if (first and not first.isspace()) or (any(cells) and not "".join(cells).isspace()):
            if len(cells) > columns_max or source.row_characters > characters_max:
                check_limits(cells, source.row_line, layout)
            yield DelimitedRow(source.row_line, cells)


def split_joined_row(cell: str, layout: DelimitedLayout, delimiters: str) -> list[str]:
    """Split a row that a spreadsheet stored in one cell, for example as it missed the delimiter.

    A cell with fewer parts than a trade has is a note, and is left whole.
    """
    least = max(len(layout.must_have) or len(layout.columns) // 2, _CELLS_MIN)
    for delimiter in delimiters:
        if cell.count(delimiter) + 1 >= least:
            with suppress(csv.Error):
                return next(_cells_in([cell], layout, delimiter))
    return [cell]


def _cells_in(lines: Iterable[str], layout: DelimitedLayout, delimiter: str) -> Iterator[list[str]]:
    """Parse lines into rows of cells. Raises csv.Error."""
    return csv.reader(
        lines,
        delimiter=delimiter,
        quotechar=layout.quote or None,
        quoting=csv.QUOTE_MINIMAL if layout.quote else csv.QUOTE_NONE,
        strict=True,
    )


class _Source:
    """Line iterator for the csv reader that tracks where each row starts and limits its size."""

    def __init__(self, lines: Iterator[str], layout: DelimitedLayout, before: int) -> None:
        self._characters_max = row_characters_max(layout)
        self._lines = lines
        self._line = before
        self.begin_row()

    def begin_row(self) -> None:
        self.row_line = self._line + 1
        self.first_text = ""
        self.row_characters = 0

    def __iter__(self) -> Iterator[str]:
        return self

    def __next__(self) -> str:
        text = next(self._lines)
        self._line += 1
        self.row_characters += len(text)
        if self.row_characters > self._characters_max:
            held = f"a row of more than {self._characters_max:,} characters"
            raise FileRejectedError(report_too_large(held, _FEWER_CELLS, self.row_line))
        self.first_text = self.first_text or text
        return text


def _misquoted(error: csv.Error, source: _Source, layout: DelimitedLayout) -> DelimitedRow:
    """Return a badly quoted row, or raise FileRejectedError if it may have swallowed other rows."""
    line = source.row_line
    if "field larger" in str(error):
        raise FileRejectedError(_long_cell(line, layout)) from error
    if "end of data" in str(error):
        text = "A quote opened in this row is never closed, so the rest of the file cannot be read; close it."
        raise FileRejectedError(
            build_problem(field=WHOLE_ROW, rule=Rule.STRUCTURE, text=text, line=line)
        ) from error
    text = f"After a closing quote only {layout.delimiter!r} or a line end may follow; double inner quotes."
    problem = build_problem(field=WHOLE_ROW, rule=Rule.STRUCTURE, text=text, line=line)
    pieces = source.first_text.rstrip("\r\n").split(layout.delimiter, layout.limits.columns_max)
    guess = [piece.strip(layout.quote)[: layout.limits.characters_max] for piece in pieces]
    return DelimitedRow(line, guess, problem)


def check_size(raw: bytes, bytes_max: int) -> None:
    """Raise FileRejectedError if the file has more bytes than the limit."""
    if len(raw) > bytes_max:
        raise FileRejectedError(
            report_too_large(f"{len(raw):,} bytes, and the limit is {bytes_max:,}", SPLIT)
        )


def check_limits(cells: list[str], line: int, layout: DelimitedLayout) -> None:
    """Raise FileRejectedError if a row has too many cells, or a cell is too long."""
    if len(cells) > layout.limits.columns_max:
        held = f"a row of more than {layout.limits.columns_max:,} columns"
        raise FileRejectedError(report_too_large(held, _FEWER_CELLS, line))
    if max(map(len, cells)) > layout.limits.characters_max:
        raise FileRejectedError(_long_cell(line, layout))


def _long_cell(line: int, layout: DelimitedLayout) -> Problem:
    limit = f"a cell of more than {layout.limits.characters_max:,} characters"
    text = f"The row has {limit}; shorten it, or close its quote. Nothing in the file was used."
    return build_problem(field=WHOLE_ROW, rule=Rule.TOO_LARGE, text=text, line=line)


def report_too_large(held: str, remedy: str, line: int | None = None) -> Problem:
    """Build the problem for a file over a size limit. held: a description of the excess."""
    text = f"The file has {held}. Nothing in it was used: {remedy}."
    return build_problem(field=WHOLE_FILE, rule=Rule.TOO_LARGE, text=text, line=line)


def replace_illegible(text: str) -> str:
    """Replace NUL and undecodable bytes in a text with the Unicode replacement character."""
    return ILLEGIBLE.sub("\N{REPLACEMENT CHARACTER}", text)
