"""Find and check the columns of a delimited file, from its header or else from its layout."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.ambiguous_numbers import DecimalCommaDetector, normalize_decimals
from adapters.formats.delimited.columns import FileHeader, fit_row
from adapters.formats.delimited.dialect import (
    HEADER_ROWS_MAX,
    REMARKS,
    find_known_columns,
    index_columns,
    match_column,
    plain_name,
)
from adapters.formats.delimited.fill_down import RowFiller
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.non_trade_rows import ControlTotals, check_title_rows, is_non_trade_row
from adapters.formats.delimited.rows import (
    ILLEGIBLE,
    WHOLE_FILE,
    DelimitedRow,
    FileRejectedError,
    SheetRow,
    replace_illegible,
)
from canonical.problems import Problem, Rule, shortened

NAMES_CHARACTERS_MAX = 200

_COUNTERS = frozenset(
    ("no", "no.", "№", "#", "連番", "項番", "行番号", "行", "row", "line", "index", "unnamed:0")
)
_NAMES = re.compile(
    r"(?:銘柄|ファンド|証券会社|ブローカー|発行体|運用会社|委託会社|投信)名称?"
    r"|(?:security|stock|instrument|issuer|fund|account|broker|company)(?:name|description)"
)
"""Columns with the name of something whose code is in another column."""
_MADE_NUMBER = re.compile(r"[1-9][0-9]*\.0")


def read_header(
    rows: Sequence[DelimitedRow],
    layout: DelimitedLayout,
    *,
    has_commas: bool = True,
    is_foreign: bool = False,
) -> tuple[FileHeader, list[DelimitedRow]]:
    """Return a file's header and the trade rows below it. Raises FileRejectedError for a bad header.

    has_commas: whether any cell can contain a comma. is_foreign: see DecimalCommaDetector.
    """
    if not rows:
        raise FileRejectedError(_empty("The file is empty; if you have nothing to send, send no file."))
    if not layout.header:
        header = build_default_header(layout)
        above = RowFiller(header, layout)
        completed = [above.complete(normalize_decimals(row, header, layout)) for row in rows]
        body = _trades_in(completed, header, layout)
    else:
        at = find_header_row(rows, layout)
        names, header = parse_header_row(rows[at], layout)
        above = RowFiller(header, layout)
        below = [above.complete(normalize_decimals(row, header, layout)) for row in rows[at + 1 :]]
        body = _trades_in(below, header, layout)
        check_header(rows[at], names, layout, lambda place: _is_filled(body, place, names))
        check_title_rows(rows[:at], header, body)
    if not body:
        raise FileRejectedError(report_no_rows())
    pointed = find_float_columns(body[0], header) if layout.header else ()
    for row in body if pointed else ():
        pointed = keep_float_columns(row, pointed)
    commas = DecimalCommaDetector(header, layout, is_foreign=is_foreign)
    for row in body if has_commas else ():
        commas.note(row)
    return replace(header, pointed=pointed, commas=commas.cause), body


def _trades_in(
    rows: Sequence[DelimitedRow], header: FileHeader, layout: DelimitedLayout
) -> list[DelimitedRow]:
    """Return only the trade rows, after checking the totals and counts in the other rows."""
    width, claims, body = header.width, ControlTotals(), list[DelimitedRow]()
    for row in rows:
        if is_non_trade_row(row, header):
            claims.note(row)
        else:
            body.append(row if len(row.cells) == width else fit_row(row, header))
    if claims or layout.counted:
        claims.check(rows, header, layout)
    return body


def build_default_header(layout: DelimitedLayout) -> FileHeader:
    """Build the column positions of a file without a header row from its layout."""
    places = {column: place for place, column in enumerate(layout.columns)}
    return FileHeader(places, len(layout.columns), len(layout.columns), is_counted=layout.counted)


def parse_header_row(first: DelimitedRow, layout: DelimitedLayout) -> tuple[list[str], FileHeader]:
    """Return the column names in a header row, and the positions of the known ones."""
    width = max((place for place, cell in enumerate(first.cells, start=1) if cell.strip()), default=0)
    known = index_columns(layout.columns)
    names = [match_column(cell, layout.columns, known) or cell.strip() for cell in first.cells[:width]]
    places = {name: names.index(name) for name in names if name in layout.columns}
    needed = tuple(places[name] for name in layout.list_required(names) if name in places)
    shared = {*layout.group_by, *layout.shared}
    own = tuple(at for name, at in places.items() if name not in shared) if layout.group_by else ()
    lead = needed[0] if needed else min(places.values(), default=0)
    title = first.cells[lead] if places else ""
    return names, FileHeader(places, width, len(first.cells), needed, own=own, lead=lead, title=title)


def check_header(
    first: DelimitedRow, names: list[str], layout: DelimitedLayout, is_filled: Callable[[int], bool]
) -> None:
    """Raise FileRejectedError for a bad header. is_filled: whether a column index holds any data."""
    empty = {place for place in find_extra_columns(names, layout) if not is_filled(place)}
    if problems := _problems(first, names, layout, empty):
        raise FileRejectedError(*problems)


def report_no_rows() -> Problem:
    """Build the problem for a file that has a header but no rows."""
    return _empty("The file has a header but no rows; if you have nothing to send, send no file.")


def find_header_row(rows: Sequence[DelimitedRow], layout: DelimitedLayout) -> int:
    """Return the index of the row that names the most known columns, or 0 if none does.

    In a workbook's two-row header, merged cells give the lower row the names of the upper one too.
    """
    first = find_known_columns(rows[0].cells, layout)
    if rows[0].problem is None and len(first) >= max(len(layout.must_have), 1):
        # A lone cell may be a title, such as "Fund", that repeats a heading of a row below.
        if sum(bool(cell.strip()) for cell in rows[0].cells) == 1:
            below = enumerate(rows[:HEADER_ROWS_MAX])
            return next((at for at, row in below if find_known_columns(row.cells, layout) > first), 0)
        has_second = len(rows) > 1 and isinstance(rows[1], SheetRow)
        return 1 if has_second and find_known_columns(rows[1].cells, layout) > first else 0
    named = [
        0 if row.problem else len(find_known_columns(row.cells, layout)) for row in rows[:HEADER_ROWS_MAX]
    ]
    return named.index(max(named))


def find_extra_columns(names: Sequence[str], layout: DelimitedLayout) -> set[int]:
    """Return the indexes of unknown columns and of columns that repeat an earlier name."""
    return {at for at, name in enumerate(names) if name not in layout.columns or name in names[:at]}


def _is_filled(rows: Sequence[DelimitedRow], place: int, names: Sequence[str]) -> bool:
    return any(has_extra_data(row, place, names, number) for number, row in enumerate(rows))


def has_extra_data(row: DelimitedRow, place: int, names: Sequence[str], before: int) -> bool:
    """Return whether a row has data in an unknown or repeated column. before: the rows above it."""
    cell = "".join(row.cells[place : place + 1]).strip()
    if not cell or not names[place]:
        return bool(cell) and not is_counter(cell, before)
    first = names.index(names[place])
    first_cell = "".join(row.cells[first : first + 1]).strip()
    return first == place or (cell != first_cell and plain_name(names[place]) not in REMARKS)


def is_counter(cell: str, before: int) -> bool:
    """Return whether a cell is just its row's number, from 0 or 1. before: the rows above it."""
    return cell.strip() in (str(before), str(before + 1))


def find_float_columns(row: DelimitedRow, header: FileHeader) -> tuple[int, ...]:
    """Return the indexes at which a row has a whole number written like 12.0."""
    places = header.places.values()
    return tuple(at for at in places if at < len(row.cells) and _MADE_NUMBER.fullmatch(row.cells[at]))


def keep_float_columns(row: DelimitedRow, places: tuple[int, ...]) -> tuple[int, ...]:
    """Keep the indexes in `places` at which this row is empty or also has a number like 12.0."""
    join_cells = "".join
    return tuple(
        at
        for at in places
        if not (cell := join_cells(row.cells[at : at + 1])) or _MADE_NUMBER.fullmatch(cell)
    )


def _problems(
    first: DelimitedRow, names: list[str], layout: DelimitedLayout, empty: set[int]
) -> list[Problem]:
    """List a header's problems. empty: extra columns without data, which can safely be ignored."""
    if first.problem is not None:
        return [first.problem]
    known = set(layout.columns)
    if known.isdisjoint(names):
        return [_no_header(first, layout)]
    problems: list[Problem] = []
    for place, name in enumerate(names):
        if name not in known:
            plain = plain_name(name)
            is_passed_over = place in empty or plain in REMARKS | _COUNTERS or _NAMES.fullmatch(plain)
            if layout.unknown_columns == "refuse" and not is_passed_over:
                problems.append(_unknown(place, name, first.line))
        elif name in names[:place] and place not in empty:
            text = (
                f"Column {place + 1} of the header repeats an earlier name, with different values: rename "
                "or remove one."
            )
            problems.append(build_problem(field=name, rule=Rule.STRUCTURE, text=text, line=first.line))
    missing = [name for name in layout.list_required(names) if name not in names]
    misspelt = [place for place in empty if names[place] and names[place] not in known]
    if len(missing) > len(misspelt) or not set(missing).isdisjoint(layout.group_by):
        for name in missing:
            text = "The file's header lacks this column; add it."
            problems.append(build_problem(field=name, rule=Rule.REQUIRED, text=text, line=first.line))
    return problems


def _no_header(first: DelimitedRow, layout: DelimitedLayout) -> Problem:
    names = layout.delimiter.join(layout.columns)
    names = names if len(names) <= NAMES_CHARACTERS_MAX else names[:NAMES_CHARACTERS_MAX] + "…"
    text = f"The first line names no known column; it must be a header in {layout.encoding} such as: {names}"
    line_text = layout.delimiter.join(first.cells)
    rule = Rule.UNDECODABLE if ILLEGIBLE.search(line_text) else Rule.STRUCTURE
    return build_problem(
        field=WHOLE_FILE, value=shortened(replace_illegible(line_text)), rule=rule, text=text, line=first.line
    )


def _unknown(place: int, name: str, line: int) -> Problem:
    shown = shortened(replace_illegible(name))
    if ILLEGIBLE.search(name):
        text = (
            f"The name of column {place + 1} holds bytes that are not in the file's character set."
            " Save the file in the agreed encoding."
        )
        return build_problem(field=shown, value=shown, rule=Rule.UNDECODABLE, text=text, line=line)
    text = f"Column {place + 1} of the header is not known here; remove it or correct its name."
    return build_problem(
        field=shown or WHOLE_FILE, value=shown, rule=Rule.UNKNOWN_FIELD, text=text, line=line
    )


def _empty(text: str) -> Problem:
    return build_problem(field=WHOLE_FILE, rule=Rule.EMPTY, text=text)
