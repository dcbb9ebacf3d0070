"""The codec of delimited files: CSV, TSV, Excel workbooks and the like, as described by a layout.

NativeMessage.fields is flat, {column: text}, for a layout without groups. With `group_by` the rows of one
group are one message: {"@line": …, each column of group_by and shared: text, "rows": [{"@line": …, column:
text, …}, …]}. "@line" is the physical line where the row starts.

A bad row invalidates only its own group. If its group cannot be determined, the whole file is rejected,
because any group might be missing that row.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import compress
from typing import BinaryIO, Final

from adapters.bounded_problem import build_problem
from adapters.charsets import choose_codec, describe_undecodable
from adapters.format import Fields, NativeMessage
from adapters.formats.delimited.ambiguous_numbers import find_ambiguous, find_rounded, to_decimal_comma
from adapters.formats.delimited.cell_errors import (
    find_cell_errors,
    is_error,
    may_show_errors,
    report_cell_error,
)
from adapters.formats.delimited.cells import escape_cell, normalize_cell
from adapters.formats.delimited.columns import FileHeader
from adapters.formats.delimited.dialect import REMARKS, SAMPLE_BYTES, detect_dialect, plain_name
from adapters.formats.delimited.header import read_header
from adapters.formats.delimited.layout import LINE, ROWS, DelimitedLayout
from adapters.formats.delimited.rows import (
    ILLEGIBLE,
    WHOLE_FILE,
    WHOLE_ROW,
    DelimitedRow,
    FileRejectedError,
    SheetRow,
    read_rows,
    replace_illegible,
)
from adapters.formats.delimited.sections import read_section_rows, survey_file
from adapters.formats.delimited.shared_values import build_value_key, find_shared_value, report_conflicts
from adapters.formats.delimited.workbook import is_workbook, read_workbook_rows
from adapters.formats.delimited.wrong_file_types import reject_wrong_file_type
from adapters.mapping.converters.human_input import normalize_number
from adapters.sections import FileSection, FileSurvey
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule, shortened

_UNDECODED: Final = re.compile("[\ud800-\udfff]")
_NUL: Final = "\0"
_HIDING: Final = (Rule.UNDECODABLE, Rule.MALFORMED)
"""The rules broken by a cell whose value cannot be known."""

_NEEDED_MIN: Final = 4  # fewest columns needed to distinguish a note line from a trade

GETA: Final = "〓"
"""The Japanese printer's substitute for a missing character, which cp932 can encode."""

_BYTE_ORDER_MARK: Final = "\ufeff"

# JIS characters for which Unicode has two code points: cp932 knows the right one of each pair and others use
# the left one. Swapping them is lossless, as both are the same character of JIS X 0208.
_JIS_TWINS: Final = str.maketrans(
    "\u301c\u2212\u2016\u2014\u00a2\u00a3\u00ac\u00a5", "\uff5e\uff0d\u2225\u2015\uffe0\uffe1\uffe2\uffe5"
)


class DelimitedFormat:
    """The codec of CSV, TSV or Excel files of one layout. charset: of incoming files, if not the layout's."""

    def __init__(self, layout: DelimitedLayout, charset: str = "") -> None:
        self._layout, self._charset = layout, charset or layout.encoding.removesuffix("-sig")

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode a message per row or group of rows; a rejected file gives one without fields."""
        try:
            return tuple(self._messages_below(*self._listed(raw)))
        except FileRejectedError as refused:
            return (NativeMessage(self._layout.name, {}, _capped(refused.problems)),)

    def survey(self, file: BinaryIO) -> FileSurvey:
        """Find where a large file can be cut into sections. Workbooks are compressed and not cut."""
        head = file.read(SAMPLE_BYTES)
        depends = self._layout.told_by_meaning or bool(self._layout.told_by_sign)
        return (
            FileSurvey() if depends or is_workbook(head) else survey_file(file, self._layout, self._charset)
        )

    def decode_section(self, section: FileSection, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode the messages in one section of a large file. See SectionedFormat."""
        try:
            return tuple(self._messages_below(*read_section_rows(section, raw, self._layout)))
        except FileRejectedError as refused:
            return (NativeMessage(self._layout.name, {}, _capped(refused.problems)),)

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Encode messages as a file with a line per row, in the layout's column order.

        Absent columns are empty. A character that the encoding lacks becomes "〓"; `losses` reports each.
        """
        return encode_rows(messages, self._layout)

    def merge(self, files: Sequence[bytes]) -> bytes:
        """Concatenate encoded files into one with a single header. See JoiningFormat."""
        header = self.encode(())
        if self._layout.occasional and not all(file.startswith(header) for file in files):
            return self.encode([message for file in files for message in self.decode(file)])
        return header + b"".join(file.removeprefix(header) for file in files)

    def losses(self, messages: Sequence[NativeMessage]) -> list[Problem]:
        """Return a problem, with its output line, for each cell that `encode` cannot write in full."""
        return list_losses(messages, self._layout)

    def _listed(self, raw: bytes) -> tuple[FileHeader, list[DelimitedRow]]:
        """Read the header and the trade rows. Raises FileRejectedError."""
        if is_workbook(raw):
            return read_header(read_workbook_rows(raw, self._layout), self._layout)
        reject_wrong_file_type(raw)
        reading = detect_dialect(raw, choose_codec(raw, self._charset), self._layout)
        rows = read_rows(raw, self._layout, reading)
        has_commas, is_foreign = reading.has_commas(raw, self._layout), reading.is_foreign(self._layout)
        try:
            return read_header(rows, self._layout, has_commas=has_commas, is_foreign=is_foreign)
        except FileRejectedError as refused:
            # A file in another character set seems to lack its columns, so that cause comes first.
            lines = (row.line for row in rows if any(map(_UNDECODED.search, row.cells)))
            if (line := next(lines, None)) is None:
                raise
            text = describe_undecodable(reading.encoding, line)
            cause = build_problem(field=WHOLE_FILE, rule=Rule.UNDECODABLE, text=text, line=line)
            raise FileRejectedError(cause, *refused.problems) from refused

    def _messages_below(self, header: FileHeader, body: Iterable[DelimitedRow]) -> Iterator[NativeMessage]:
        readings = [_parse_row(row, header, self._layout, self._charset) for row in body]
        if not self._layout.group_by:
            return (
                _stray([reading], self._layout)
                or NativeMessage(self._layout.name, reading.fields, _capped(reading.problems), reading.line)
                for reading in readings
            )
        groups = _grouped(readings, header, self._layout)
        return (_stray(group, self._layout) or _group_message(group, self._layout) for group in groups)


@dataclass(slots=True)
class _ParsedRow:
    """One row as fields. `sound` is true if its cells are certainly under the right columns.

    may_show_errors: whether to check its cells for spreadsheet errors.
    """

    line: int
    fields: Fields
    sound: bool
    problems: list[Problem] = field(default_factory=list)
    may_show_errors: bool = False


def _parse_row(row: DelimitedRow, header: FileHeader, layout: DelimitedLayout, charset: str) -> _ParsedRow:
    cells, fields = row.cells, Fields({LINE: str(row.line)})
    reading = _ParsedRow(row.line, fields, row.problem is None and len(cells) == header.width)
    if row.problem is not None:
        reading.problems.append(row.problem)
    elif not reading.sound:
        reading.problems.append(_wrong_width(row, header))
    cells = [*cells, *[""] * (header.width - len(cells))]
    for column, place in header.places.items():
        fields[column] = normalize_cell(cells[place])
    for column in header.pointed_columns:
        fields[column] = _text(fields, column).removesuffix(".0")
    for column, texts in layout.alike.items():
        if column in fields:
            fields[column] = texts.get(_text(fields, column).strip(), _text(fields, column))
    text = "".join(row.cells)
    if not text.isprintable() and ILLEGIBLE.search(text):
        _make_legible(reading, charset)
    _check_cells(reading, row, header, layout)
    return reading


def _check_cells(reading: _ParsedRow, row: DelimitedRow, header: FileHeader, layout: DelimitedLayout) -> None:
    """Add a problem for each unreliable cell of a row."""
    text = "".join(row.cells)
    if "E+" in text or "e+" in text:
        reading.problems += find_rounded(row, header)
    if may_show_errors(text):
        reading.may_show_errors = True
        reading.problems += find_cell_errors(row, header, layout.shared)
    if header.commas:
        reading.problems += find_ambiguous(row, header, (*layout.group_by, *layout.decimal_comma))
    if isinstance(row, SheetRow) and row.doubts:
        reading.problems += _doubts(row, header, layout)


def _doubts(row: SheetRow, header: FileHeader, layout: DelimitedLayout) -> Iterator[Problem]:
    """Yield a problem for each unreliable workbook cell that matters."""
    common = {*layout.group_by, *layout.shared}
    reported: set[str] = set()
    for column, place in ((WHOLE_ROW, -1), *header.places.items()):
        doubt = row.doubts.get(place)
        if (
            doubt is None
            or (doubt.spans and column in common)
            or plain_name(column) in REMARKS
            or doubt.once in reported
        ):
            continue
        reported.add(doubt.once)
        rule = Rule.MALFORMED if doubt.hides else Rule.STRUCTURE
        value = shortened("".join(row.cells[place : place + 1])) if place >= 0 else ""
        yield build_problem(field=column, value=value, rule=rule, text=doubt.text, line=row.line)


def _wrong_width(row: DelimitedRow, header: FileHeader) -> Problem:
    if isinstance(row, SheetRow) or header.width < len(row.cells) <= header.cells:  # a stray cell
        beside = next(filter(str.strip, row.cells[header.width :]), "")
        text = "This cell is outside the table and has no column name: delete it, or name its column."
        value = shortened(beside.strip())
        return build_problem(field=WHOLE_ROW, value=value, rule=Rule.STRUCTURE, text=text, line=row.line)
    text = (
        f"The row has {len(row.cells)} cells and the file {header.width} columns; "
        "quote a cell that holds the delimiter, and leave no cell out."
    )
    if header.title and any(cell.endswith(header.title) for cell in row.cells[header.width - 1 :]):
        text = "Another list begins within this row: put a line end before it, or send it as its own file."
    return build_problem(field=WHOLE_ROW, rule=Rule.STRUCTURE, text=text, line=row.line)


def _make_legible(reading: _ParsedRow, charset: str) -> None:
    """Replace undecodable characters and record a problem for each affected cell."""
    for column in reading.fields:
        cell = _text(reading.fields, column)
        if not ILLEGIBLE.search(cell):
            continue
        reading.fields[column] = replace_illegible(cell)
        nul = "The cell holds a NUL byte; write it again in the agreed encoding."
        reading.problems.append(
            build_problem(
                field=column,
                value=shortened(replace_illegible(cell)),
                rule=Rule.UNDECODABLE,
                text=nul if _NUL in cell else describe_undecodable(charset, reading.line),
                line=reading.line,
            )
        )


def _grouped(
    readings: list[_ParsedRow], header: FileHeader, layout: DelimitedLayout
) -> Iterable[list[_ParsedRow]]:
    """Group rows by key, in order of appearance. Raises FileRejectedError if a row fits no group."""
    sound_keys = {_key(reading, layout) for reading in readings if reading.sound}
    # A key in the leading columns cannot be shifted by a missing or extra cell.
    key_leads = {header.places[column] for column in layout.group_by} == set(range(len(layout.group_by)))
    groups: dict[tuple[str, ...], list[_ParsedRow]] = {}
    is_any_lost = False
    for reading in readings:
        key = _key(reading, layout)
        trusted = reading.sound or key_leads or key in sound_keys
        if trusted and _is_whole(key, reading, layout):
            groups.setdefault(key, []).append(reading)
        else:
            is_any_lost = True
            reading.problems.append(_no_place(reading, layout))
    if is_any_lost:
        raise FileRejectedError(*(problem for reading in readings for problem in reading.problems))
    return groups.values()


def _key(reading: _ParsedRow, layout: DelimitedLayout) -> tuple[str, ...]:
    values = tuple(_text(reading.fields, column) for column in layout.group_by)
    if layout.told_by_meaning:
        values = tuple(map(build_value_key, values))
    if layout.told_by_sign:
        is_sale = normalize_number(_text(reading.fields, layout.told_by_sign)).startswith("-")
        return (*values, "sale" if is_sale else "purchase")
    return values


def _text(fields: Fields, column: str) -> str:
    value = fields.get(column, "")
    assert isinstance(value, str), "a row can hold only text"
    return value


def _is_whole(key: tuple[str, ...], reading: _ParsedRow, layout: DelimitedLayout) -> bool:
    unknown = {problem.field for problem in reading.problems if problem.rule in _HIDING}
    is_named = layout.told_by_meaning or all(cell.strip() for cell in key)
    return is_named and unknown.isdisjoint(layout.group_by)


def _no_place(reading: _ParsedRow, layout: DelimitedLayout) -> Problem:
    blank = next((column for column in layout.group_by if not _text(reading.fields, column).strip()), None)
    consequence = (
        "so any message in this file may be incomplete and none was used; correct the row and resend the "
        "whole file."
    )
    if reading.sound and blank is not None:
        text = f"The row does not say to which message it belongs, {consequence}"
        return build_problem(field=blank, rule=Rule.REQUIRED, text=text, line=reading.line)
    text = f"It is not clear to which message the row belongs, {consequence}"
    return build_problem(field=WHOLE_FILE, rule=Rule.STRUCTURE, text=text, line=reading.line)


def _stray(group: list[_ParsedRow], layout: DelimitedLayout) -> NativeMessage | None:
    """Reject a line with one filled cell: it may be a note, or a trade that was cut off."""
    needed = layout.must_have if layout.header else ()
    if len(group) > 1 or len(needed) < _NEEDED_MIN:
        return None
    fields = group[0].fields
    filled = [column for column in fields if column != LINE and _text(fields, column)]
    if len(filled) > 1:  # a row with a second cell may be a cancellation
        return None
    text = "The line has no other trade data: delete it if it is a note, or fill in its other cells."
    column = next(iter(filled), WHOLE_ROW)
    value = shortened(_text(fields, column))
    problem = build_problem(field=column, value=value, rule=Rule.STRUCTURE, text=text, line=group[0].line)
    return NativeMessage(layout.name, {}, (problem,), group[0].line)


def _group_message(group: list[_ParsedRow], layout: DelimitedLayout) -> NativeMessage:
    first = group[0]
    problems = [*(problem for reading in group for problem in reading.problems), *_unshared(group, layout)]
    shared = tuple(column for column in (*layout.group_by, *layout.shared) if column in first.fields)
    fields: Fields = {LINE: str(first.line), **{column: first.fields[column] for column in shared}}
    fields[ROWS] = [reading.fields for reading in _of_funds(group, layout)]
    problems.sort(key=lambda problem: problem.line or 0)
    return NativeMessage(layout.name, fields, _capped(problems), first.line, shared=shared)


def _of_funds(group: list[_ParsedRow], layout: DelimitedLayout) -> list[_ParsedRow]:
    """Return a group's allocation rows, without a first row that has only shared values."""
    shared = {LINE, *layout.group_by, *layout.shared}
    if len(group) == 1 or not layout.continued_by:
        return group
    first, *others = group
    is_head = not any(first.fields[name] for name in first.fields if name not in shared)
    return others if is_head and first.sound else group


def _unshared(group: list[_ParsedRow], layout: DelimitedLayout) -> Iterator[Problem]:
    """Give a group's rows one text in each shared column, and yield a problem for each conflict."""
    sound = [reading for reading in group if reading.sound]
    if not sound:
        return
    first, *others = [reading.fields for reading in sound]
    may_show_errors = any(reading.may_show_errors for reading in sound)
    for column in layout.shared:
        expected = first.get(column, "")
        for fields in others:
            if fields.get(column, "") != expected:
                break
        else:
            if may_show_errors and is_error(_text(first, column)) and plain_name(column) not in REMARKS:
                yield report_cell_error(column, _text(first, column), sound[0].line)
            continue
        cells = [(reading.line, _text(reading.fields, column)) for reading in sound]
        text = find_shared_value(cells)
        if text is None:
            yield from report_conflicts(column, cells)
        else:
            for reading in sound:
                reading.fields[column] = text


def _capped(problems: Sequence[Problem]) -> tuple[Problem, ...]:
    if len(problems) <= PROBLEMS_PER_MESSAGE_MAX:
        return tuple(problems)
    kept = tuple(problems[: PROBLEMS_PER_MESSAGE_MAX - 1])
    text = f"There are {len(problems) - len(kept)} more problems; correct these first."
    return (*kept, build_problem(field=WHOLE_FILE, rule=problems[len(kept)].rule, text=text))


def encode_rows(messages: Sequence[NativeMessage], layout: DelimitedLayout) -> bytes:
    """Encode messages as the bytes of a delimited file. Asserts that every cell is text."""
    filled = list(_rows(messages, layout))
    rows = [[*layout.columns]] if layout.header else []
    rows += [[_escape(cell, layout) for cell in cells] for _, cells in filled]
    if layout.occasional and not any(fields.get(name) for fields, _ in filled for name in layout.occasional):
        kept = [name not in layout.occasional for name in layout.columns]
        rows = [list(compress(cells, kept)) for cells in rows]
    text = "".join(_line([_make_encodable(cell, layout) for cell in cells], layout) for cells in rows)
    if layout.encoding == "utf-8" and text.startswith(_BYTE_ORDER_MARK):
        text = _BYTE_ORDER_MARK + text  # readers drop the first BOM; the text must keep its own
    return text.encode(layout.encoding)


def list_losses(messages: Sequence[NativeMessage], layout: DelimitedLayout) -> list[Problem]:
    """Return a problem for each outgoing cell that loses characters and each field without a column."""
    problems: list[Problem] = []
    line = 2 if layout.header else 1
    for fields, cells in _rows(messages, layout):
        problems += _without_column(fields, line, layout)
        problems += _not_held(cells, line, layout)
        line += _line_count([_make_encodable(cell, layout) for cell in cells])
    return problems


def _rows(messages: Sequence[NativeMessage], layout: DelimitedLayout) -> Iterator[tuple[Fields, list[str]]]:
    """Yield each outgoing row's fields, those of its message included, and its ordered cells."""
    for message in messages:
        common = {name: value for name, value in message.fields.items() if name != ROWS}
        rows = message.fields.get(ROWS, [{}])
        assert isinstance(rows, list), f"{ROWS!r} is a list of rows"
        for row in rows:
            fields = common | row
            cells = {column: _cell(fields, column) for column in layout.columns}
            cells |= {column: to_decimal_comma(cells[column]) for column in layout.decimal_comma}
            yield fields, list(cells.values())


def _cell(fields: Fields, column: str) -> str:
    value = fields.get(column, "")
    assert isinstance(value, str), f"{column!r} must be text"
    return value


def _without_column(fields: Fields, line: int, layout: DelimitedLayout) -> Iterator[Problem]:
    for name, value in fields.items():
        if name != LINE and name not in layout.columns and value:
            text = "The layout has no such column, so the value was left out."
            shown = shortened(replace_illegible(value)) if isinstance(value, str) else ""
            yield build_problem(
                field=shortened(name), value=shown, rule=Rule.UNSUPPORTED, text=text, line=line
            )


def _not_held(cells: list[str], line: int, layout: DelimitedLayout) -> Iterator[Problem]:
    for column, cell in zip(layout.columns, cells, strict=True):
        if _lost(cell, layout):
            mark = _choose_substitute(layout)
            text = f"Characters that a file in {layout.encoding} cannot hold here were written as {mark}."
            shown = shortened(replace_illegible(cell))
            yield build_problem(field=column, value=shown, rule=Rule.UNSUPPORTED, text=text, line=line)


def _line_count(cells: list[str]) -> int:
    """Count the physical lines of a row, including line breaks inside cells."""
    return 1 + sum(cell.count("\n") + cell.count("\r") - cell.count("\r\n") for cell in cells)


def _line(cells: list[str], layout: DelimitedLayout) -> str:
    return layout.delimiter.join(_quoted(cell, layout) for cell in cells) + layout.newline


def _quoted(cell: str, layout: DelimitedLayout) -> str:
    quote = layout.quote
    if quote and any(mark in cell for mark in (layout.delimiter, quote, "\r", "\n")):
        return quote + cell.replace(quote, quote + quote) + quote
    return cell


def _escape(cell: str, layout: DelimitedLayout) -> str:
    if layout.spreadsheet == "formulas" and cell[:1].isalnum():
        return cell
    return escape_cell(cell) if layout.spreadsheet else cell


def _make_encodable(cell: str, layout: DelimitedLayout) -> str:
    cell = _twinned(cell, layout)
    if not _lost(cell, layout):
        return cell
    mark = _choose_substitute(layout)
    return "".join(mark if _is_unencodable(letter, layout) else letter for letter in cell)


def _choose_substitute(layout: DelimitedLayout) -> str:
    return "?" if _is_unencodable(GETA, layout) else GETA


def _lost(cell: str, layout: DelimitedLayout) -> bool:
    if cell.isascii() and layout.quote:
        return "\0" in cell
    return any(_is_unencodable(letter, layout) for letter in _twinned(cell, layout))


def _twinned(cell: str, layout: DelimitedLayout) -> str:
    return cell.translate(_JIS_TWINS) if layout.encoding == "cp932" else cell


def _is_unencodable(letter: str, layout: DelimitedLayout) -> bool:
    if letter == "\0" or (not layout.quote and letter in (layout.delimiter, "\r", "\n")):
        return True
    try:
        letter.encode(layout.encoding)
    except UnicodeEncodeError:
        return True
    return False
