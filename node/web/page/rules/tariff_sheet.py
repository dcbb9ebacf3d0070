"""Export tariffs as a spreadsheet, and import them from a CSV file or workbook.

An export has every field, so importing it gives the same tariffs. Headings may be English, Japanese or the
keys of a rules document, in any order. An import lists all bad cells at once, and then imports nothing.

The numbers in the optional column Tariff must rise, because sorting the sheet would change which tariff
applies. Unknown columns, hidden rows, struck cells and formulas without a value are rejected. Titles, remarks
and further sheets are listed as not read.
"""

import re
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from http import HTTPStatus
from itertools import pairwise
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.charsets import UTF_8
from adapters.formats.delimited.dialect import HEADER_ROWS_MAX, REMARKS, plain_name
from adapters.formats.delimited.grid import Grid, GridCell, GridRow, read_grid, to_unicode
from adapters.formats.delimited.hints import read_format
from adapters.formats.delimited.rows import WHOLE_FILE, FileRejectedError
from adapters.formats.delimited.table import column_letter, texts_of
from adapters.links.http.call import HttpResponse, http_error
from adapters.mapping.converters.human_input import is_dash
from adapters.messages import LANGUAGES, TEXTS, CodedText
from canonical.problems import Problem, Rule, shortened
from canonical.rules.charges import Tariff
from node.web.page.rules.tariff_cells import AMOUNTS, COLUMNS, RATES, SCALE, UNIT
from node.web.page.rules.tariff_table import (
    ROWS_MAX,
    TariffParser,
    TariffRow,
    TariffRows,
    report_cell,
)
from node.web.page.shell.export import table_response
from node.web.page.shell.workbook import Cell

FILE_BYTES_MAX: Final = 2_000_000
NUMBER: Final = "number"  # the optional column that says which tariff a row belongs to
_EXCEL_CHARACTERS_MAX: Final = 32_767  # of one cell
_CELL_CHARACTERS_MAX: Final = 65_000
_HEADINGS: Final = {
    plain_name(heading): column
    for column in (NUMBER, *COLUMNS)
    for heading in (
        column,
        column.replace("_", " "),
        *(TEXTS[language][f"tariff_column_{column}"] for language in LANGUAGES),
    )
} | {
    **{"fund": "funds", "ファンド": "funds", "ファンドコード": "funds", "ccy": "currency"},
    **{"commissionrate": "rate", "手数料率": "rate", "min": "minimum", "max": "maximum"},
}
_HEADING_UNIT: Final = re.compile(rf"[(\[]?({UNIT.pattern}|{SCALE.pattern}|円)[)\]]?$")
_FORMATTED: Final = re.compile(r"(?:[0-9]+|[1-9][0-9]{0,2}(?:,[0-9]{3})+)(?:\.[0-9]+)?")
_AMBIGUOUS: Final = re.compile(r"\D*[1-9]\d{0,2}[.,]\d{3}\D*")


async def export_tariffs(tariffs: Sequence[TariffRows], file: str, language: str) -> HttpResponse:
    """Return the tariffs as a download. file: ends in .csv or .xlsx. Raises HttpError."""
    rows: list[list[Cell]] = [
        [number, *(_type_cell(column, row.cells.get(column, "")) for column in COLUMNS)]
        for number, tariff in enumerate(tariffs, start=1)
        for row in tariff
    ]
    if file.endswith(".xlsx") and any(len(str(cell)) > _EXCEL_CHARACTERS_MAX for row in rows for cell in row):
        raise http_error(
            HTTPStatus.BAD_REQUEST, "a list of funds is too long for an Excel cell: export as CSV"
        )

    async def batches() -> AsyncIterator[list[list[Cell]]]:
        yield rows

    header = [TEXTS[language][f"tariff_column_{column}"] for column in (NUMBER, *COLUMNS)]
    return await table_response(file, TEXTS[language]["tariff_title"], header, batches())


def _type_cell(column: str, text: str) -> Cell:
    """Make a number of a well-formed amount. Anything else in a draft stays as it was typed."""
    return Decimal(text.replace(",", "")) if column in AMOUNTS and _FORMATTED.fullmatch(text) else text


@dataclass(frozen=True, slots=True)
class ImportedTariffs:
    """The tariffs of a file, or its problems, whose `path` is the cell: F3.

    unread: titles, columns of remarks and other sheets. They may qualify the figures, so the user is told.
    """

    tariffs: tuple[Tariff, ...] = ()
    problems: Sequence[Problem] = ()
    unread: Sequence[str] = ()


def import_tariffs(raw: bytes, parser: TariffParser, charset: str = UTF_8) -> ImportedTariffs:
    """Read all tariffs of a file; none if it has any problem."""
    try:
        grid = read_grid(
            to_unicode(raw, charset),
            bytes_max=FILE_BYTES_MAX,
            rows_max=ROWS_MAX + HEADER_ROWS_MAX,
            characters_max=_CELL_CHARACTERS_MAX,
        )
    except FileRejectedError as error:
        return ImportedTariffs(problems=error.problems)
    known = [sum(bool(_read_heading(one)[0]) for one in texts_of(row)) for row in grid.rows[:HEADER_ROWS_MAX]]
    if not any(known) or (header := known.index(max(known))) == len(grid.rows) - 1:
        text = CodedText("tariff_bad_file")
        return ImportedTariffs(problems=[build_problem(field=WHOLE_FILE, rule=Rule.EMPTY, text=text)])
    return _SheetReader(grid, header).read(parser)


def _read_heading(text: str) -> tuple[str, str]:
    """Return the column that a heading names and the unit that it states; each may be empty."""
    name = plain_name(text)
    unit = _HEADING_UNIT.search(name)
    column = _HEADINGS.get(name[: unit.start()], "") if unit else ""
    if unit and column in (RATES if UNIT.match(unit[1]) else AMOUNTS):
        return column, unit[1]
    return _HEADINGS.get(name, ""), ""


class _SheetReader:
    """Turns the rows below a header into the rows of tariffs."""

    def __init__(self, grid: Grid, header: int) -> None:
        self._header, self._body = grid.rows[header], grid.rows[header + 1 :]
        self._may_have_decimal_commas = grid.delimiter == ";"
        self._unread = [*(" ".join(texts_of(row)) for row in grid.rows[:header]), *grid.other_sheets]
        self._places: dict[str, int] = {}
        self._units: dict[str, str] = {}
        self._problems: list[Problem] = []
        self._as_written: dict[tuple[int, str], str] = {}  # the texts that have got their heading's unit

    def read(self, parser: TariffParser) -> ImportedTariffs:
        """Parse the sheet, and name the cell of each problem."""
        of_header = list(self._assign_columns())
        grouped = self._group([row for row in map(self._read_row, self._body) if row.cells])
        tariffs = parser.parse(grouped)
        by_cell = {(one.line or 0, one.field): one for one in reversed((*self._problems, *parser.problems))}
        ordered = sorted(by_cell, key=lambda cell: (cell[0], self._places.get(cell[1], 0)))
        problems = [*of_header, *(self._locate(by_cell[cell]) for cell in ordered)]
        if not (tariffs or problems):
            problems = [build_problem(field=WHOLE_FILE, rule=Rule.EMPTY, text=CodedText("tariff_bad_file"))]
        return ImportedTariffs(problems=problems) if problems else ImportedTariffs(tariffs, (), self._unread)

    def _assign_columns(self) -> Iterator[Problem]:
        """Find each column's place, and yield a problem for each filled column that cannot be read."""
        for place, cell in enumerate(self._header.cells):
            column, unit = _read_heading(cell.text)
            if column and column not in self._places:
                self._places[column], self._units[column] = place, unit
            elif plain_name(cell.text) in REMARKS:
                self._unread.append(cell.text)
            elif any(row.cells[place].text for row in self._body):
                yield build_problem(
                    field="",
                    value=cell.text,
                    rule=Rule.UNKNOWN_FIELD,
                    text=CodedText("tariff_bad_second_heading" if column else "tariff_bad_heading"),
                    path=f"{column_letter(place)}{self._header.line}",
                )

    def _read_row(self, row: GridRow) -> TariffRow:
        every = ((column, row.cells[place]) for column, place in self._places.items())
        filled = {column: cell for column, cell in every if cell.text and not is_dash(cell.text)}
        found = TariffRow(row.line, {column: self._add_unit(column, cell) for column, cell in filled.items()})
        if row.is_hidden and filled:
            self._problems.append(report_cell(found, next(iter(filled)), CodedText("tariff_bad_hidden")))
        for column, cell in filled.items():
            if not cell.is_number and cell.text != found.cells[column]:
                self._as_written[row.line, column] = shortened(cell.text)
            if cause := self._find_doubt(column, cell, found.cells[column]):
                self._problems.append(report_cell(found, column, cause))
        return found

    def _add_unit(self, column: str, cell: GridCell) -> str:
        """Return a cell's text with the unit that Excel shows, or else the one in its heading."""
        if cell.is_percentage:
            return f"{Decimal(cell.text).scaleb(2):f}%"
        if cell.is_number and (shown := UNIT.search(re.sub(r"\[[^]]*]|_.|\\|GBP", "", cell.number_format))):
            return f"{cell.text} {shown[0]}"
        if cell.is_number and column in AMOUNTS:
            unit, divisor = read_format(cell.number_format)
            if divisor > 1:  # Excel scales only what it shows
                return cell.text
            if unit and (self._units[column] or SCALE.fullmatch(unit)):
                return f"{cell.text} {unit}"
        return f"{cell.text} {self._units[column]}".strip() if cell.text[-1].isdecimal() else cell.text

    def _find_doubt(self, column: str, cell: GridCell, text: str) -> str:
        if cell.is_struck:
            return CodedText("tariff_bad_hidden")
        if cell.merged_from == "left":
            return CodedText("tariff_bad_merged")
        if (
            self._units[column]
            and (unit := UNIT.search(text))
            and unit[0][0].lower() != self._units[column][0]
        ):
            return CodedText("tariff_bad_two_units")
        if SCALE.match(self._units[column]) and not SCALE.search(text):
            return CodedText("tariff_bad_two_units")
        if self._may_have_decimal_commas and column in AMOUNTS and _AMBIGUOUS.fullmatch(text):
            return CodedText("tariff_bad_separator")
        return cell.error

    def _group(self, rows: Sequence[TariffRow]) -> list[list[TariffRow]]:
        """Group rows by tariff. Numbers reveal a sorted sheet, or a band whose first row was deleted."""
        tariffs = list[list[TariffRow]]()
        for row in rows:
            if tariffs and _continues(tariffs[-1][0].cells, row.cells):
                tariffs[-1].append(row)
            else:
                tariffs.append([row])
        numbered = [first for first, *_ in tariffs if NUMBER in first.cells]
        valid = [row for row in numbered if re.fullmatch(r"[0-9]{1,9}", row.cells[NUMBER])]
        falling = (row for last, row in pairwise(valid) if int(row.cells[NUMBER]) <= int(last.cells[NUMBER]))
        lines = {row.line for row in valid} - {row.line for row in falling}
        text = CodedText("tariff_bad_number")
        self._problems += (report_cell(row, NUMBER, text) for row in numbered if row.line not in lines)
        return tariffs

    def _locate(self, problem: Problem) -> Problem:
        place = self._places.get(problem.field)
        path = "" if place is None else f"{column_letter(place)}{problem.line}"
        value = self._as_written.get((problem.line or 0, problem.field), problem.value)
        return problem.model_copy(update={"path": path, "value": value})


def _continues(first: Mapping[str, str], cells: Mapping[str, str]) -> bool:
    """Return whether a row is a further band of the tariff with this first row."""
    return bool(re.search("[1-9１-９]", cells.get("above", ""))) and cells.get(NUMBER) in (
        None,
        first.get(NUMBER),
    )
