"""Reading tables that users save as CSV files or Excel workbooks, with any delimiter.

Empty rows, titles, totals and footnotes are skipped.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from difflib import get_close_matches
from pathlib import Path
from types import MappingProxyType
from typing import Final, NamedTuple

from adapters.charsets import UTF_8
from adapters.errors import YakujoError
from adapters.file_errors import describe_read_error
from adapters.format import NativeMessage
from adapters.formats.delimited.column_names import normalize_name, rank_heading
from adapters.formats.delimited.dialect import HEADER_ROWS_MAX, plain_name
from adapters.formats.delimited.format import DelimitedFormat
from adapters.formats.delimited.grid import read_grids, read_sheet, to_unicode
from adapters.formats.delimited.layout import ROWS, DelimitedLayout, DelimitedLimits
from adapters.formats.delimited.non_trade_rows import has_only_numbers
from adapters.formats.delimited.recogniser import (
    IGNORED,
    ColumnChoiceError,
    ColumnField,
    RivalColumns,
    build_columns,
    list_rivals,
    locate_choices,
    recognise_columns,
)
from adapters.formats.delimited.row_labels import is_total, may_be_total
from adapters.formats.delimited.rows import FileRejectedError
from adapters.formats.delimited.workbook import is_workbook, open_workbook
from adapters.layout import SampleColumn
from adapters.mapping.converters.human_input import is_damaged_code
from adapters.toml_text import parse_toml
from canonical.problems import Problem, Rule, shortened

LIST_SUFFIXES: Final = (".csv", ".tsv", ".txt", ".xls", ".xlsx", ".xlsm")
"""File name suffixes of CSV files and workbooks."""
FAULTS_MAX: Final = 50
_FOOTNOTE: Final = re.compile(r"(?i)[*†※(（].*|(?:notes?|source|注)\b.*|.*:(?: .*)?|end of \w+|以上")


def is_list_file(path: Path) -> bool:
    """Return whether a file has a CSV or workbook suffix and does not contain TOML."""
    if path.suffix.lower() not in LIST_SUFFIXES:
        return False
    try:
        return not parse_toml(path.read_bytes())
    except (OSError, ValueError):
        return True


class ListRow(NamedTuple):
    """A non-empty row of a CSV file or workbook: its line number and its text by column, "" if missing."""

    line: int
    cells: dict[str, str]


class ListColumns(NamedTuple):
    """How a list's columns are read.

    columns: each named one with its field: IGNORED if it is not read, and empty if it is undecided.
    chosen: the places that the user has assigned. rivals: those that differ. titles: the sheet's name, the
    rows above the header, and those with a single cell.
    remarks: the rows below the header that are no entries, by line.
    """

    columns: Sequence[tuple[SampleColumn, str]] = ()
    chosen: frozenset[str] = frozenset()
    rivals: Sequence[RivalColumns] = ()
    titles: Sequence[Sequence[str]] = ()
    remarks: Mapping[int, str] = MappingProxyType({})


def describe_column_option(prefix: str = "") -> str:
    """Return a command's remedy for an undecided column. prefix: of the fields in its --column."""
    return (
        f"Assign one with --column {prefix}FIELD=HEADING, or skip it with --column {prefix}{IGNORED}=HEADING"
    )


def read_list_rows(
    path: Path,
    fields: Mapping[str, ColumnField] | Sequence[str],
    needed: Sequence[str],
    refused: type[YakujoError],
    percentages: Sequence[str] = (),
    *,
    skipped: Callable[[list[str]], None] | None = None,
    notify: Callable[[str], None] = lambda _: None,
    raw: bytes | None = None,
    charset: str = UTF_8,
    choices: Sequence[tuple[str, str]] = (),
    remedy: str = "",
) -> list[ListRow]:
    """Read a CSV file or workbook. needed: required columns. Raises `refused` listing the errors.

    fields, choices: see `recognise_list`. A field that is only a name is found under that heading.
    percentages: the columns in which a workbook's 0.008, formatted as a percentage, is read as "0.8%".
    skipped: is given the names of unknown columns, which are then no error unless they look misspelt.
    raw, charset: see `read_list_file`. remedy: how to assign an unknown column.
    notify: is told of each total, footnote and title between the rows.
    """
    raw = read_list_file(path, refused, charset, raw)
    if not isinstance(fields, Mapping):
        fields = {name: ColumnField(normalize_name(name)) for name in fields}
    columns = [name for name in fields if name != IGNORED]
    try:
        recognised = recognise_list(raw, fields, choices)
    except ColumnChoiceError as error:
        raise refused(f"{path}: {error}") from error
    if recognised.rivals:
        raise refused("\n".join([*(f"{path}: {one.describe()}" for one in recognised.rivals), remedy]))
    assigned = {column.name: field for column, field in recognised.columns}
    headings = _name_headings(columns, assigned)
    layout = _build_layout(headings, assigned, needed)
    found = [one for one in _decode(raw, layout, columns, skipped) if one.line not in recognised.remarks]
    for line, text in recognised.remarks.items():
        notify(f'{path}: line {line} is no entry, and is left out: "{shortened(text)}"')
    if problems := [problem for one in found for problem in one.problems]:
        lines = [f"{path}: {_place(one)}{one.text}" for one in problems[:FAULTS_MAX]]
        if any(one.line is not None and one.field not in headings for one in problems):
            lines.append(f"The columns may be {', '.join(columns)}")
        if remedy and any(one.rule in (Rule.UNKNOWN_FIELD, Rule.REQUIRED) for one in problems):
            lines.append(remedy)
        raise refused("\n".join(lines))
    if not found:
        raise refused(f"{path} has no rows below its header: add rows, or name another file")
    rows = [ListRow(one.line or 1, dict.fromkeys(columns, "")) for one in found]
    for row, one in zip(rows, found, strict=True):
        row.cells.update({name: text for at, name in headings.items() if (text := _text(one.fields.get(at)))})
    _restore_percentages(rows, percentages, raw, layout)
    return rows


def recognise_list(
    raw: bytes, fields: Mapping[str, ColumnField], choices: Sequence[tuple[str, str]] = ()
) -> ListColumns:
    """Decide which field each column holds. Of two rivals that differ, neither is taken.

    fields: the entry IGNORED has the headings that say nothing. choices: the user's pairs of field and
    heading. Raises ColumnChoiceError.
    """
    limits = DelimitedLimits()
    try:
        grid = read_grids(raw, bytes_max=limits.bytes_max, rows_max=limits.rows_max)[0]
    except FileRejectedError:  # reading the rows reports the cause
        return ListColumns()
    rows = [[" ".join(cell.text.split()) for cell in row.cells] for row in grid.rows]
    read = {name: field for name, field in fields.items() if name != IGNORED}
    scores = [
        (len(recognise_columns(build_columns(row), read)), len(set(row) - {""}))
        for row in rows[:HEADER_ROWS_MAX]
    ]
    first = scores.index(max(scores)) if rows else 0
    header, *below = rows[first:] or [[]]
    remarks = {
        row.line: " ".join(filter(None, cells))
        for row, cells, is_remark in zip(grid.rows[first + 1 :], below, mark_remarks(below), strict=True)
        if is_remark
    }
    body = [
        cells for row, cells in zip(grid.rows[first + 1 :], below, strict=True) if row.line not in remarks
    ]
    columns = [
        one
        for at, one in enumerate(build_columns(header, body))
        if one.name not in ("", ROWS, *header[:at]) and not one.name.startswith("@")
    ]
    chosen = locate_choices(choices, columns, read)
    found = recognise_columns(columns, read, chosen)
    labels = fields[IGNORED].names if IGNORED in fields else ""
    places = {one.place: "" if rank_heading(one.name, labels) is None else IGNORED for one in columns}
    places |= chosen | {guess.column.place: name for name, guess in found.items()}
    rivals = list[RivalColumns]()
    for one in list_rivals(columns, read, found, chosen):
        pairs = list(zip(one.column.values, one.other.values, strict=True))
        if one.column.name != one.field and any(one.differ(*pair) for pair in pairs):
            rivals.append(one)
            places |= {one.column.place: "", one.other.place: ""}
        elif not any((other and not cell) or one.differ(cell, other) for cell, other in pairs):
            places[one.other.place] = IGNORED
    titles = [[grid.sheet or ""], *rows[:first], *(row for row in below if sum(map(bool, row)) == 1)]
    return ListColumns(
        [(one, places[one.place]) for one in columns], frozenset(chosen), rivals, titles, remarks
    )


def mark_remarks(rows: Sequence[Sequence[str]]) -> list[bool]:
    """Tell for each row below the header whether it is a total, a footnote or a section's title.

    A lone cell may also be an entry that has only its code, if it looks like those of the full rows.
    """
    full = [row for row in rows if sum(map(bool, row)) > 1 and not _is_total(row)]
    usual = [
        set[str]().union(*map(_describe_shape, filter(None, column))) for column in zip(*full, strict=True)
    ]

    def is_remark(row: Sequence[str]) -> bool:
        [(at, text), *others] = [(at, text) for at, text in enumerate(row) if text]
        if _is_total(row) or others:
            return _is_total(row)
        return bool(_FOOTNOTE.fullmatch(text) or (usual and usual[at] and _describe_shape(text) - usual[at]))

    return [any(row) and is_remark(row) for row in rows]


def _is_total(row: Sequence[str]) -> bool:
    """A fund may be called "Total Return", so such a label counts only with a figure."""
    label, *others = [text for text in row if text] or [""]
    is_label = is_total(label.rstrip(":：")) or (may_be_total(label) and bool(re.search(r"[:：]| \d", label)))
    return is_label and (not others or has_only_numbers(others) or not others[1:])


def _describe_shape(text: str) -> set[str]:
    traits = {"spaced": " " in text, "small": text != text.upper(), "plain": not re.search(r"\d", text)}
    return {"any", *(name for name, is_present in traits.items() if is_present)}


def check_accounts(path: Path, row: ListRow, names: Iterable[str]) -> list[str]:
    """Return an error for each of a row's accounts that a spreadsheet has damaged."""
    remedy = "format the column as text, and type the account again"
    return [
        f'{path}: line {row.line}, {name}: "{text}" is what a spreadsheet makes of an account: {remedy}'
        for name in names
        if is_damaged_code(text := row.cells[name])
    ]


def _name_headings(columns: Sequence[str], assigned: Mapping[str, str]) -> dict[str, str]:
    """Return the field of each heading to be read. A field without a column is sought under its own name."""
    headings = {heading: field for heading, field in assigned.items() if field in columns}
    taken = set(map(plain_name, assigned))
    for name in [one for one in columns if one not in headings.values()]:
        own = (f"{name} (not assigned)",) if name in taken else (name, name.replace("_", " "))
        headings |= {one: name for one in own if plain_name(one) not in taken}
    return headings


def _build_layout(
    headings: Mapping[str, str], assigned: Mapping[str, str], needed: Sequence[str]
) -> DelimitedLayout:
    return DelimitedLayout(
        name="list",
        columns=(*headings, *(one for one, field in assigned.items() if field == IGNORED)),
        limits=DelimitedLimits(columns_max=DelimitedLimits().columns_max + len(headings)),
        required=tuple(next(one for one in headings if headings[one] == name) for name in needed),
    )


def _decode(
    raw: bytes, layout: DelimitedLayout, columns: Sequence[str], skipped: Callable[[list[str]], None] | None
) -> Sequence[NativeMessage]:
    found = DelimitedFormat(layout).decode(raw)
    unknown = [
        problem.value for one in found for problem in one.problems if problem.rule is Rule.UNKNOWN_FIELD
    ]
    if skipped is not None and unknown and not any(_is_misspelt(name, columns) for name in unknown):
        skipped(unknown)
        layout = layout.model_copy(update={"unknown_columns": "ignore"})
        found = DelimitedFormat(layout).decode(raw)
    return found


def read_list_file(
    path: Path, refused: type[YakujoError], charset: str = UTF_8, raw: bytes | None = None
) -> bytes:
    """Return a list as a workbook or in Unicode. Raises `refused`.

    charset: of a file that is neither. raw: the content of an upload; `path` then only names it.
    """
    try:
        return to_unicode(path.read_bytes() if raw is None else raw, charset)
    except OSError as error:
        raise refused(describe_read_error(path, error)) from error
    except FileRejectedError as error:
        raise refused(f"{path}: {error.problems[0].text}") from error


def _is_misspelt(name: str, columns: Sequence[str]) -> bool:
    return bool(get_close_matches(name.lower(), columns, n=1, cutoff=0.8))


def _restore_percentages(
    rows: Sequence[ListRow], percentages: Sequence[str], raw: bytes, layout: DelimitedLayout
) -> None:
    filled = [(row, name) for row in rows for name in percentages if row.cells[name]]
    formatted = _find_percent_cells(raw, layout) if filled and is_workbook(raw) else set()
    for row, name in filled:
        if (row.line, row.cells[name]) in formatted:
            row.cells[name] = f"{Decimal(row.cells[name]).scaleb(2):f}%"


def _find_percent_cells(raw: bytes, layout: DelimitedLayout) -> set[tuple[int, str]]:
    """Return line and text of each number that a workbook shows multiplied by 100."""
    found: set[tuple[int, str]] = set()
    with open_workbook(raw, layout.limits.bytes_max) as book:
        for sheet in (one for one in book.sheets if not one.is_hidden):
            with suppress(FileRejectedError):  # another sheet than the list, which has been read
                found.update(
                    (row.line, cell.text)
                    for row in read_sheet(book, sheet, layout)
                    for cell in row.cells
                    if cell.is_percentage
                )
    return found


def _place(problem: Problem) -> str:
    return f"line {problem.line}, {problem.field}: " if problem.line is not None else ""


def _text(cell: object) -> str:
    return cell.strip() if isinstance(cell, str) else ""
