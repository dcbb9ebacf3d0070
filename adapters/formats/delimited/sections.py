"""Cut a very large delimited file into sections, between messages whose rows are adjacent.

The survey keeps no rows in memory. Cases that it cannot decide without them, such as a row that may belong to
a trade elsewhere in the file, are left to a read of the whole file.
"""

import codecs
import os
import re
from collections.abc import Callable, Iterator
from dataclasses import asdict, fields, replace
from functools import partial
from itertools import chain, islice
from typing import BinaryIO, Final, Literal, TypeAlias

from pydantic import BaseModel, ValidationError

from adapters.bounded_problem import build_problem
from adapters.charsets import Charset, choose_codec, decode_as, is_wide
from adapters.formats.delimited.ambiguous_numbers import DecimalCommaDetector, normalize_decimals
from adapters.formats.delimited.cell_errors import is_error
from adapters.formats.delimited.cells import QUOTES, normalize_cell
from adapters.formats.delimited.columns import FileHeader, fit_row
from adapters.formats.delimited.dialect import HEADER_ROWS_MAX, SAMPLE_BYTES, DelimitedDialect, detect_dialect
from adapters.formats.delimited.fill_down import RowFiller
from adapters.formats.delimited.header import (
    build_default_header,
    check_header,
    find_extra_columns,
    find_float_columns,
    find_header_row,
    has_extra_data,
    keep_float_columns,
    parse_header_row,
    report_no_rows,
)
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.non_trade_rows import ControlTotals, check_title_rows, is_non_trade_row
from adapters.formats.delimited.rows import (
    DOS_END_OF_FILE,
    ILLEGIBLE,
    SPLIT,
    WHOLE_FILE,
    DelimitedRow,
    FileRejectedError,
    report_too_large,
    row_characters_max,
    scan_rows,
    split_lines,
    standardize_quotes,
)
from adapters.formats.delimited.wrong_file_types import reject_wrong_file_type
from adapters.mapping.converters.human_input import is_ditto
from adapters.sections import (
    NO_SECTION,
    ROWS_MAX,
    FileSection,
    FileSurvey,
    MessageKeyHashes,
    Place,
    split_into_sections,
)
from canonical.problems import Problem, Rule

_READ_BYTES: Final = 1 << 18
_POWER: Final = re.compile(r"[0-9][Ee]\+[0-9]")  # a code that a spreadsheet has rounded


_Placed: TypeAlias = tuple[DelimitedRow, Place]


class _Lines:
    """Iterator over a file's decoded physical lines.

    offset, count: bytes and lines read so far. has_commas: whether any cell so far may contain a comma.
    """

    def __init__(
        self, file: BinaryIO, encoding: str, start: int, bytes_max: int, has_commas: Callable[[bytes], bool]
    ) -> None:
        self.offset, self.count, self.has_commas = start, 0, False
        self._may_have_commas = has_commas
        self._file, self._encoding, self._bytes_max = file, encoding, bytes_max
        file.seek(start)

    def __iter__(self) -> Iterator[str]:
        taken = self._wide() if is_wide(self._encoding) else self._plain()
        for text, size in taken:
            self.offset += size
            self.count += 1
            yield text

    def _read(self) -> bytes:
        piece = self._file.read(_READ_BYTES)
        self.has_commas = self.has_commas or self._may_have_commas(piece)
        return piece

    def _plain(self) -> Iterator[tuple[str, int]]:
        """Yield lines and their sizes, for encodings in which CR and LF are never part of a character."""
        rest = b""
        while piece := self._read():
            lines = (rest + piece).splitlines(keepends=True)  # bytes split only at \r and \n
            rest = lines.pop() if len(lines[-1]) <= self._bytes_max else b""
            yield from ((decode_as(line, self._encoding, is_strict=False), len(line)) for line in lines)
        for line in rest.removesuffix(DOS_END_OF_FILE).splitlines(keepends=True):
            yield decode_as(line, self._encoding, is_strict=False), len(line)

    def _wide(self) -> Iterator[tuple[str, int]]:
        decoder, rest = codecs.getincrementaldecoder(self._encoding)("replace"), ""
        while piece := self._read():
            lines = list(split_lines(rest + decoder.decode(piece)))
            rest = lines.pop() if lines and len(lines[-1]) <= self._bytes_max else ""
            yield from ((line, len(line.encode(self._encoding, "surrogatepass"))) for line in lines)
        for line in split_lines(rest + decoder.decode(b"", final=True)):
            yield line, len(line.encode(self._encoding, "surrogatepass"))


class _FileFacts(BaseModel):
    """The facts about a file that are needed to decode one of its sections. See FileHeader."""

    encoding: Charset | Literal["utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"]
    delimiter: str
    places: dict[str, int]
    width: int
    cells: int
    needed: tuple[int, ...]
    pointed: tuple[int, ...] = ()
    own: tuple[int, ...] = ()
    lead: int = 0
    title: str = ""
    commas: str = ""
    is_counted: bool = False
    is_spaced: bool = False
    marks: str = ""

    def fits(self, layout: DelimitedLayout) -> bool:
        """Check that a survey could have found these facts: a client can imitate a section."""
        places = (*self.places.values(), *self.needed, *self.pointed, *self.own, self.lead)
        return (
            len(self.delimiter) == 1
            and self.delimiter not in f"{layout.quote}\r\n"
            and self.marks in ("", *(QUOTES if layout.quote else ()))
            and {*layout.group_by} <= self.places.keys() <= {*layout.columns}
            and self.width <= max(layout.limits.columns_max, len(layout.columns))
            and all(0 <= place < self.width for place in places)
            and len(places) <= 5 * self.width
        )


def survey_file(file: BinaryIO, layout: DelimitedLayout, charset: str) -> FileSurvey:
    """Scan a delimited file to find where it can be cut into sections. See SectionedFormat.survey."""
    size = file.seek(0, os.SEEK_END)
    file.seek(0)
    head = file.read(SAMPLE_BYTES)
    encoding = choose_codec(head, charset, iter(partial(file.read, _READ_BYTES), b""))
    reading = detect_dialect(head, encoding, layout)
    is_foreign = reading.is_foreign(layout)
    layout = layout.model_copy(update={"delimiter": reading.delimiter})
    mark = "\ufeff".encode(encoding) if encoding.startswith("utf") else b""
    start = len(mark) if head.startswith(mark) else 0
    look = _FileSurvey(file, start, encoding, layout, reading, is_foreign=is_foreign)
    may_be_whole = size <= layout.limits.bytes_max
    if not may_be_whole and "bytes_max" in layout.limits.model_fields_set:
        held = f"{size:,} bytes, and the limit is {layout.limits.bytes_max:,}"
        return FileSurvey(problems=(report_too_large(held, SPLIT),))
    try:
        reject_wrong_file_type(head)
        return look.survey()
    except FileRejectedError as refused:
        is_read_whole = may_be_whole and look.rows <= layout.limits.rows_max
        return FileSurvey() if is_read_whole else FileSurvey(problems=refused.problems)


def read_section_rows(
    section: FileSection, raw: bytes, layout: DelimitedLayout
) -> tuple[FileHeader, list[DelimitedRow]]:
    """Return the file's header and the trade rows of one section. Raises FileRejectedError."""
    try:
        known = _FileFacts.model_validate(section.known)
    except ValidationError as error:  # not a section that we wrote
        raise FileRejectedError(NO_SECTION) from error
    if not known.fits(layout):
        raise FileRejectedError(NO_SECTION)
    header = FileHeader(**{each.name: getattr(known, each.name) for each in fields(FileHeader)})
    layout = layout.model_copy(update={"delimiter": known.delimiter})
    lines = split_lines(decode_as(raw, known.encoding, is_strict=False))
    lines = standardize_quotes(lines, layout, is_spaced=known.is_spaced, marks=known.marks)
    above = RowFiller(header, layout)  # a section begins with a message
    rows = (
        above.complete(normalize_decimals(row, header, layout))
        for row in scan_rows(lines, layout, section.line)
    )
    found = [fit_row(row, header) for row in rows if not is_non_trade_row(row, header)]
    if not found:
        raise FileRejectedError(NO_SECTION)
    return header, found


class _FileSurvey:
    """A pass over one file that finds its sections. rows: the number seen so far."""

    def __init__(
        self,
        file: BinaryIO,
        start: int,
        encoding: str,
        layout: DelimitedLayout,
        reading: DelimitedDialect,
        *,
        is_foreign: bool,
    ) -> None:
        self.rows = 0
        has_commas = partial(reading.has_commas, layout=layout)
        self._lines_from = partial(_Lines, file, encoding, start, 4 * row_characters_max(layout), has_commas)
        self._lines = self._lines_from()
        self._encoding, self._layout, self._reading, self._is_foreign = encoding, layout, reading, is_foreign
        self._filled: set[int] = set()
        self._names: list[str] = []
        self._pointed: tuple[int, ...] = ()
        self._keys, self._claims = MessageKeyHashes(), ControlTotals()

    def survey(self) -> FileSurvey:
        """Raises FileRejectedError where the file is wrong, or cannot be cut."""
        placed = self._placed()
        top = list(islice(placed, HEADER_ROWS_MAX))
        if not top:
            raise FileRejectedError(report_no_rows())
        if not self._layout.header:
            header = build_default_header(self._layout)
            found = self._cut(chain(top, placed), header, set())
            self._check_claims(header, 0)
            return found
        at = find_header_row([row for row, _ in top], self._layout)
        names, header = parse_header_row(top[at][0], self._layout)
        strange, self._names = find_extra_columns(names, self._layout), names
        if not set(self._layout.group_by) <= header.places.keys():
            check_header(top[at][0], names, self._layout, strange.__contains__)
        check_title_rows([row for row, _ in top[:at]], header, [row for row, _ in top[at + 1 :]])
        found = self._cut(chain(top[at + 1 :], placed), header, strange)
        check_header(top[at][0], names, self._layout, self._filled.__contains__)
        self._check_claims(header, top[at][0].line)
        return found

    def _check_claims(self, header: FileHeader, line: int) -> None:
        """Reread the rows below a line to check any stated counts and sums."""
        if self._claims or self._layout.counted:
            self._lines = self._lines_from()
            below = (row for row, _ in self._placed() if row.line > line)
            above = RowFiller(header, self._layout)
            completed = (above.complete(normalize_decimals(row, header, self._layout)) for row in below)
            self._claims.check(completed, header, self._layout)

    def _placed(self) -> Iterator[_Placed]:
        """Yield each row with the number of bytes and lines before it."""
        lines = self._lines
        before = lines.offset, 0
        reading = self._reading
        texts = standardize_quotes(
            iter(lines), self._layout, is_spaced=reading.is_spaced, marks=reading.marks
        )
        for row in scan_rows(texts, self._layout):
            yield row, before
            before = lines.offset, lines.count

    def _cut(self, placed: Iterator[_Placed], header: FileHeader, strange: set[int]) -> FileSurvey:
        commas = DecimalCommaDetector(header, self._layout, is_foreign=self._is_foreign)
        found = split_into_sections(
            self._in_messages(placed, header, strange, commas), lambda: self._lines.offset, {}
        )
        if not found:
            raise FileRejectedError(report_no_rows())
        if not self._keys.are_unique():
            raise FileRejectedError(_apart(self._layout))
        known = {
            "encoding": self._encoding,
            "delimiter": self._layout.delimiter,
            "is_spaced": self._reading.is_spaced,
            "marks": self._reading.marks,
            **asdict(replace(header, pointed=self._pointed, commas=commas.cause)),
        }
        return FileSurvey(self.rows, tuple(section.model_copy(update={"known": known}) for section in found))

    def _in_messages(
        self, placed: Iterator[_Placed], header: FileHeader, strange: set[int], commas: DecimalCommaDetector
    ) -> Iterator[tuple[bool, Place]]:
        """For each row whether a message begins with it, and what stands before it.

        Raises FileRejectedError where it cannot be told to which message a row belongs.
        """
        places = [header.places[name] for name in self._layout.group_by]
        key_leads = set(places) == set(range(len(places)))
        last: tuple[str, ...] | None = None
        doubtful: DelimitedRow | None = None
        for row, before in self._body(placed, header, strange):
            if self._lines.has_commas:
                commas.note(row)
            if not places:
                yield True, before
                continue
            key = _key(row, places)
            begins = key != last
            if begins:
                if doubtful is not None:
                    break
                self._keys.add(key)
            if key_leads or (row.problem is None and len(row.cells) == header.width):
                doubtful = None
            elif begins:
                doubtful = row  # unless another row of the same message confirms its alignment
            yield begins, before
            last = key
        if doubtful is not None:
            raise FileRejectedError(_unclear(doubtful))

    def _body(self, placed: Iterator[_Placed], header: FileHeader, strange: set[int]) -> Iterator[_Placed]:
        """Yield the rows that belong to messages, recording which unknown columns hold data."""
        above = RowFiller(header, self._layout)
        for whole, before in placed:
            above.complete(normalize_decimals(whole, header, self._layout))
            if is_non_trade_row(whole, header):
                self._claims.note(whole)
                self._claims.check_count(whole, self.rows)
                continue
            row = whole if len(whole.cells) == header.width else fit_row(whole, header)
            for place in strange - self._filled if strange else ():
                if has_extra_data(row, place, self._names, self.rows):
                    self._filled.add(place)
            if self._pointed:
                self._pointed = keep_float_columns(row, self._pointed)
            elif not self.rows and self._layout.header:
                self._pointed = find_float_columns(row, header)
            self._count()
            yield row, before

    def _count(self) -> None:
        limits = self._layout.limits
        rows_max = limits.rows_max if "rows_max" in limits.model_fields_set else ROWS_MAX
        self.rows += 1
        if self.rows > rows_max:
            raise FileRejectedError(report_too_large(f"more than {rows_max:,} rows", SPLIT))


def _key(row: DelimitedRow, places: list[int]) -> tuple[str, ...]:
    """Return the grouping key of a row. Raises FileRejectedError if it is missing or unclear."""
    key = tuple([normalize_cell("".join(row.cells[at : at + 1])) for at in places])
    text = "".join(key)
    is_clear = all(key) and not any(is_error(each) or is_ditto(each) for each in key)
    if not is_clear or ILLEGIBLE.search(text) or _POWER.search(text):
        raise FileRejectedError(_unclear(row))
    return key


def _unclear(row: DelimitedRow) -> Problem:
    text = (
        "It is not clear to which message the row belongs, so nothing was used; correct it and resend the "
        "file."
    )
    return row.problem or build_problem(field=WHOLE_FILE, rule=Rule.STRUCTURE, text=text, line=row.line)


def _apart(layout: DelimitedLayout) -> Problem:
    text = (
        "In a file this large, the rows of each message must be adjacent, and some are not. Nothing in it "
        f"was used: sort it by {', '.join(layout.group_by)}, and send it again."
    )
    return build_problem(field=layout.group_by[0], rule=Rule.STRUCTURE, text=text)
