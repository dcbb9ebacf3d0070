"""Detect ambiguous numbers: 200,000 in a file that also has 2845,5, or 2.02611E+14 as a reference.

One decimal comma suggests that the whole file uses them. This is therefore recorded in the first pass over
the file and given to each section.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.columns import FileHeader
from adapters.formats.delimited.dialect import REMARKS, plain_name
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.rows import DelimitedRow, SheetRow
from adapters.mapping.converters.human_input import explain_bad_number
from canonical.problems import Problem, Rule, shortened

_AROUND: Final = r"(?:[^\w.,]{0,3}|[A-Za-z]{3} ?| ?[A-Za-z]{3}|[円株口])"  # a sign, a currency, a unit
_NO_GROUP: Final = re.compile(r",(?![0-9]{3}(?![0-9]))")
"""A comma not followed by exactly three digits. A fast pre-check that also matches in free text."""
_DECIMAL_COMMA: Final = re.compile(rf"{_AROUND}[0-9.]*[0-9],(?:[0-9]{{1,2}}|[0-9]{{4,}}){_AROUND}")
_NO_DECIMAL_COMMA: Final = re.compile(  # a decimal point, or several commas
    rf"{_AROUND}(?:[0-9,]*\.(?:[0-9]{{1,2}}|[0-9]{{4,}})|[0-9]{{4,}}\.[0-9]+|[0-9]{{1,3}}(?:,[0-9]{{3}}){{2,}}"
    rf"|[0-9]{{1,3}},[0-9]{{3}}\.[0-9]+){_AROUND}"
)
_EITHER: Final = re.compile(rf"{_AROUND}([1-9][0-9]{{0,2}})[.,]([0-9]{{3}}){_AROUND}")
_WITH_COMMA: Final = re.compile(  # 2.845,50, 2 845,50 and 300,-
    r"([^\w.,]{0,4}(?:[A-Z]{3} ?)?)([0-9]{1,3}(?:[.\s'’][0-9]{3})+|[0-9]+)"
    r"(?:,(?:([0-9]+)|[-–—]{1,2}))?([^0-9.,]{0,4})"
)
_POINT: Final = re.compile(r"([+-]?[0-9]+)\.([0-9]+)")
_POWER: Final = re.compile(r"\s*-?[0-9](?:\.[0-9]+)?[Ee]\+[0-9]{2,3}\s*")


def normalize_decimals(row: DelimitedRow, header: FileHeader, layout: DelimitedLayout) -> DelimitedRow:
    """Convert a row's `decimal_comma` columns, in place, to decimal points without separators."""
    for name in layout.decimal_comma:
        at = header.places.get(name, len(row.cells))
        if at < len(row.cells) and not (isinstance(row, SheetRow) and at in row.exact):
            row.cells[at] = to_decimal_point(row.cells[at])
    return row


def to_decimal_comma(number: str) -> str:
    """Replace a number's decimal point with a comma: 2845.5 becomes 2845,5."""
    found = _POINT.fullmatch(number)
    return f"{found[1]},{found[2]}" if found else number


def find_comma_columns(columns: Sequence[Sequence[str]]) -> list[int]:
    """Return the indexes of a sample's numeric columns, if any of them surely has a decimal comma."""
    numbers = [at for at, cells in enumerate(columns) if _may_have_commas(cells)]
    return numbers if any(_DECIMAL_COMMA.fullmatch(cell) for at in numbers for cell in columns[at]) else []


def _may_have_commas(cells: Sequence[str]) -> bool:
    """Return whether a column has such numbers. A cell without digits, such as a dash, does not count."""
    figures = [cell for cell in cells if any(map(str.isdecimal, cell))]
    return 2 * len(figures) >= sum(map(bool, cells)) > 0 and all(map(_WITH_COMMA.fullmatch, figures))


def to_decimal_point(cell: str) -> str:
    """Convert a number such as 2.845,50 to 2845.50. Any other text is returned unchanged."""
    found = _WITH_COMMA.fullmatch(cell.strip())
    if found is None:
        return cell
    before, whole, decimals, behind = found.groups()
    digits = "".join(filter(str.isdecimal, whole))
    return f"{before}{digits}{'.' if decimals else ''}{decimals or ''}{behind}"


class DecimalCommaDetector:
    """A detector that checks, row by row, whether a file may use decimal commas.

    is_foreign: the file has semicolons, as from spreadsheets with decimal commas, and its mapping does not.
    """

    def __init__(self, header: FileHeader, layout: DelimitedLayout, *, is_foreign: bool) -> None:
        self._has_others = bool(layout.decimal_comma)
        self._places = {at: name for name, at in header.places.items() if plain_name(name) not in REMARKS}
        self._seen = ""
        self._has_points = not is_foreign

    def note(self, row: DelimitedRow) -> None:
        """Examine one more row for decimal commas and decimal points."""
        if self._seen:
            return
        text = "\n".join(row.cells)
        if "," in text and _NO_GROUP.search(text):
            self._seen = next(self._like(row, _DECIMAL_COMMA), "")
        if not self._has_points:
            self._has_points = any(self._like(row, _NO_DECIMAL_COMMA))

    @property
    def cause(self) -> str:
        """The reason why a comma may be a decimal mark in this file; empty if there is none."""
        if self._has_others:
            return "other columns have a decimal comma"
        if self._seen:
            return f"the file has {shortened(self._seen)} too"
        return "" if self._has_points else "the file has semicolons, which suggests a decimal comma"

    def _like(self, row: DelimitedRow, number: re.Pattern[str]) -> Iterator[str]:
        return (
            cell.strip()
            for at, cell in enumerate(row.cells)
            if at in self._places and number.fullmatch(cell.strip())
        )


def find_ambiguous(row: DelimitedRow, header: FileHeader, references: Collection[str]) -> Iterator[Problem]:
    """Yield a problem for each number whose comma or point may mark either decimals or thousands."""
    for column, cell, _ in _matching(_DECIMAL_COMMA, row, header):
        text = f"not a plain number: {explain_bad_number('0,5')}"
        yield build_problem(field=column, value=cell, rule=Rule.MALFORMED, text=text, line=row.line)
    exact = row.exact if isinstance(row, SheetRow) else ()
    for column, cell, found in _matching(_EITHER, row, header):
        if header.places[column] not in exact and column not in references:
            whole, rest = found.groups()
            text = (
                f"may be {whole}{rest}, or {whole} and decimals, because {header.commas}: "
                f"write {whole}{rest} without a separator, or {whole}.{rest}0"
            )
            yield build_problem(field=column, value=cell, rule=Rule.MALFORMED, text=text, line=row.line)


def find_rounded(row: DelimitedRow, header: FileHeader) -> Iterator[Problem]:
    """Yield a problem for each cell that a spreadsheet rounded to a form such as 2.02611E+14."""
    text = (
        "scientific notation, which spreadsheets round: show the cell as a number, or a code as text, with "
        "all its digits"
    )
    for column, cell, _ in _matching(_POWER, row, header):
        yield build_problem(field=column, value=cell, rule=Rule.MALFORMED, text=text, line=row.line)


def _matching(
    pattern: re.Pattern[str], row: DelimitedRow, header: FileHeader
) -> Iterator[tuple[str, str, re.Match[str]]]:
    """Yield the columns, other than remarks, whose cell matches the pattern."""
    for column, place in header.places.items():
        cell = "".join(row.cells[place : place + 1]).strip()
        if (found := pattern.fullmatch(cell)) and plain_name(column) not in REMARKS:
            yield column, cell, found
