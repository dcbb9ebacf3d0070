"""Recognize the rows of a file that are not trades: totals, notes, units and repeated headers.

These rows are skipped, like a title, but their figures are checked. Numbers that are not sums may be a
damaged trade, and a count above the number of rows means that rows were lost.
"""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.control_totals import parse_summand
from adapters.formats.delimited.cells import normalize_cell
from adapters.formats.delimited.columns import FileHeader
from adapters.formats.delimited.dialect import index_columns, match_column, plain_name
from adapters.formats.delimited.hints import find_hints
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.leftovers import find_title_leftover
from adapters.formats.delimited.row_labels import is_total
from adapters.formats.delimited.rows import WHOLE_FILE, DelimitedRow, FileRejectedError
from adapters.mapping.converters.human_input import normalize_number
from canonical.problems import Problem, Rule, shortened

_ABOUT_COLUMNS: Final = frozenset(  # column descriptions found below the header or the last row
    (
        *("円", "株", "口", "%", "jpy", "usd", "eur", "yen", "shares", "units"),
        *("必須", "任意", "文字", "文字列", "数値", "数字", "日付", "年月日", "半角", "全角", "単位"),
        *("required", "optional", "text", "string", "number", "date", "yyyy/mm/dd", "yyyymmdd", "yyyy-mm-dd"),
        *("以上", "以下余白", "余白", "end", "eof"),
    )
)
_BRACKETED: Final = re.compile(r"[\[(]\D*[)\]]")
_SCALED: Final = re.compile(
    r"[\[(]?(?:単位:?)?(?:(?:千|万|百万|億)(?:円|株|口)|(?:yen|jpy|in)?(?:thousand|million)s?(?:of)?(?:yen|jpy)?)[\])]?"
)
_SCALED_AMONG_UNITS: Final = re.compile(r"単位[:は](?:[^()]{0,20}[、,・/])?(?:[百千万億]+)(?:円|株|口)")
_COUNT: Final = re.compile(
    r"(?:総|全|合計|データ|明細)?(?:件数|行数|レコード数)|(?:number ?of ?)?(?:rows?|records?|count)"
    r"|eof|end|trailer"
)
_COUNTED: Final = re.compile(r"(?:全|計|合計)?([0-9,]+) ?(?:件|行|rows?|records?)")
_TRAILER: Final = re.compile(r"(?:trailer|trlr?|tlr|tr|t|footer|ftr) ([0-9,]+)(?: [0-9.,-]+)*")
_LINES_AROUND: Final = 2  # mainframe trailers often count the header and themselves
_TICKERS: Final = frozenset(("t", "tr"))  # these are also ticker symbols
_CODE: Final = re.compile(r"[!-~]+")
_FOR_PEOPLE: Final = re.compile(  # page numbers and contact details
    r"(?:p\.|page)? ?[0-9]{1,4} ?(?:/|of) ?[0-9]{1,4}|(?:p\.|page) ?[0-9]{1,4}|- ?[0-9]{1,4} ?-"
    r"|[^@\s]+@[^@\s]+\.[a-z]+",
    re.IGNORECASE,
)
_LABEL: Final = re.compile(r"(?:注記?|備考|※|\*|note) ?[0-9]{0,2}[.)]?|.+:", re.IGNORECASE)
"""A label in its own cell before a note."""
_LABELLED_MAX: Final = 2  # cells in a note: a label, and a number or date
_SUMS_MORE_MAX: Final = 1_000  # total lines allowed beyond the row count
_ALIKE_MIN, _LOOKED_AT = 2, 3  # equal columns needed; rows compared below the header
_MOST: Final = 0.75  # share of the columns that a trade fills
_COLUMNS_MIN: Final = 4  # fewest columns needed to recognize a note row


def is_non_trade_row(row: DelimitedRow, header: FileHeader) -> bool:
    """Return whether a row is not a trade. Raises FileRejectedError if it alters other rows' meaning."""
    cells, needed, lead = row.cells, header.needed, header.lead
    if not header.title and not needed:  # without a header, each row is a trade
        return header.is_counted and _closes(row, header)
    first = cells[lead] if lead < len(cells) else ""
    if first and (
        first in header.places or first == header.title or first in _ABOUT_COLUMNS or not first[0].isalnum()
    ):
        if _is_header(row, header) or (header.needed and _is_about_columns(row)):
            return row.problem is None
    for place in needed:
        if place >= len(cells) or not cells[place] or cells[place].isspace():
            return _is_around(row, header)
    if len(needed) >= _COLUMNS_MIN and not cells[needed[-1]][-1].isdecimal() and not _has_digits(row):
        return row.problem is None  # a second header in another language
    if any(cells[lead + _LABELLED_MAX :]):
        return False
    return _is_trailer(row, header) if needed else is_note(row, header)


def _has_digits(row: DelimitedRow) -> bool:
    """Return whether a row has digits, as a trade's date and quantity do."""
    return any(map(str.isdecimal, "".join(row.cells)))


def parse_row_count(cells: list[str]) -> int | None:
    """Return the row count that a trailer line states, or None if the line states none."""
    return _counted(DelimitedRow(0, cells))


def has_only_numbers(cells: list[str]) -> bool:
    """Return whether a line holds only numbers, as a row of column totals does."""
    return bool(_numbers(DelimitedRow(0, cells)))


def reject_scaled_figures(row: DelimitedRow) -> None:
    """Raise FileRejectedError if a row states that figures are in thousands or larger units."""
    for cell in row.cells:
        if _SCALED.fullmatch(name := plain_name(cell)) or _SCALED_AMONG_UNITS.search(name) or _is_scale(cell):
            text = "The file gives figures in thousands or more, which rounds them: write all their digits."
            value = shortened(cell.strip())
            problem = build_problem(
                field=WHOLE_FILE, value=value, rule=Rule.UNSUPPORTED, text=text, line=row.line
            )
            raise FileRejectedError(problem)


def _is_scale(cell: str) -> bool:
    """Return whether a cell states a multiple and nothing else, such as "Amounts in USD 000s"."""
    return any(find_hints(cell).scales) and not find_title_leftover(cell)


def check_title_rows(rows: Iterable[DelimitedRow], header: FileHeader, below: Sequence[DelimitedRow]) -> None:
    """Raise FileRejectedError if a line above the header looks like a trade or scales the figures.

    This happens when users sort the header along with the rows, or append a table to one with an unreadable
    header. below: the rows below the header; a line that equals one in two columns is a trade.
    """
    places = header.needed if len(header.needed) >= _COLUMNS_MIN else tuple(header.places.values())
    for row in rows:
        reject_scaled_figures(row)
        cells = [row.cells[at].strip() for at in places if at < len(row.cells)]
        numbers = sum(cell[-1:].isdecimal() for cell in cells)
        is_full = numbers >= _COLUMNS_MIN - 1 and _MOST * len(places) <= sum(map(bool, cells))
        if is_full or any(_alike(row, other, header) >= _ALIKE_MIN for other in below[:_LOOKED_AT]):
            text = (
                "This line is above the header and looks like a trade, so nothing in the file was used: "
                "put the header above all trades, and send each list as a file of its own."
            )
            raise FileRejectedError(
                build_problem(field=WHOLE_FILE, rule=Rule.STRUCTURE, text=text, line=row.line)
            )


def _alike(row: DelimitedRow, other: DelimitedRow, header: FileHeader) -> int:
    """Count the columns in which two rows have the same non-empty value."""
    pairs = zip(row.cells, other.cells, strict=False)
    named = header.places.values()
    return sum(bool(one.strip()) and one == same and at in named for at, (one, same) in enumerate(pairs))


class ControlTotals:
    """The row counts and column sums that a file's non-trade lines state, to be checked."""

    def __init__(self) -> None:
        self._places: set[int] = set()
        self._lines: set[int] = set()

    def note(self, row: DelimitedRow) -> None:
        """Record a skipped row if it states a count or sums."""
        if _counted(row) is None and (numbers := _numbers(row)) is not None:
            self._places.update(numbers)
            self._lines.add(row.line)
        elif _counted(row) is not None:
            self._lines.add(row.line)

    def check_count(self, row: DelimitedRow, rows: int) -> None:
        """Raise FileRejectedError if the lines with totals far outnumber the trade rows."""
        if len(self._lines) > rows + _SUMS_MORE_MAX:
            raise FileRejectedError(_no_sum(row))

    def __bool__(self) -> bool:
        return bool(self._lines)

    def check(self, rows: Iterable[DelimitedRow], header: FileHeader, layout: DelimitedLayout) -> None:
        """Go through the rows again, and raise FileRejectedError if a stated count or sum is wrong."""
        count, is_closed = 0, not layout.counted
        sums = _Sums(self._places, [header.places[name] for name in layout.group_by if name in header.places])
        for row in rows:
            if row.line not in self._lines:
                if is_non_trade_row(row, header):
                    continue
                count, is_closed = count + 1, not layout.counted
                sums.add(row)
                continue
            counted = _counted(row)
            if counted is not None and counted > count + layout.counted_besides:
                raise FileRejectedError(_lost(row, counted, count))
            is_closed = is_closed or counted is not None
            if counted is None and not sums.are(_numbers(row) or {}):
                raise FileRejectedError(_no_sum(row))
            sums.begin_part()
        if not is_closed:
            raise FileRejectedError(_cut_off(count))


def _sum() -> defaultdict[int, Decimal]:
    return defaultdict(Decimal)


class _Sums:
    """Column sums, over all rows and since the last subtotal.

    A value shared by a message's rows, as in merged cells, may be counted once or for each row.
    """

    def __init__(self, places: Collection[int], key: Sequence[int]) -> None:
        self._places, self._key = places, key
        self._last: list[str] = []
        self._whole, self._since = (_sum(), _sum()), (_sum(), _sum())

    def add(self, row: DelimitedRow) -> None:
        """Add a row to the sums."""
        key = ["".join(row.cells[at : at + 1]) for at in self._key]
        is_first, self._last = not key or key != self._last, key
        for place in self._places:
            number = _number("".join(row.cells[place : place + 1])) or 0
            for each_row, once in (self._whole, self._since):
                each_row[place] += number
                once[place] += number * is_first

    def are(self, numbers: Mapping[int, Decimal]) -> bool:
        """Return whether the numbers equal their columns' totals or subtotals."""
        return any(
            all(number in (each_row[at], once[at]) for at, number in numbers.items())
            for each_row, once in (self._whole, self._since)
        )

    def begin_part(self) -> None:
        """Start a new subtotal."""
        self._since = _sum(), _sum()


def _is_header(row: DelimitedRow, header: FileHeader) -> bool:
    """Return whether the row repeats the header, as in concatenated files."""
    columns = tuple(header.places)
    known = index_columns(columns)
    found = {match_column(cell, columns, known): place for place, cell in enumerate(row.cells)}
    found.pop("", None)
    if len(found) < _LABELLED_MAX or 2 * len(found) <= len(columns):
        return False
    if found != header.places:
        text = "A second header begins here, in another column order: send each list as a file of its own."
        raise FileRejectedError(
            build_problem(field=WHOLE_FILE, rule=Rule.STRUCTURE, text=text, line=row.line)
        )
    return True


def _is_around(row: DelimitedRow, header: FileHeader) -> bool:
    """Return whether an incomplete row is a total, a row of units or a note."""
    if any(is_total(cell) for cell in row.cells if cell):
        return True
    if row.problem is not None:
        return False
    has_lead = "".join(row.cells[header.lead : header.lead + 1]).strip()
    if _is_about_columns(row):
        return True
    if is_note(row, header):
        reject_scaled_figures(row)
        return True
    return not has_lead and _numbers(row) is not None


def _is_about_columns(row: DelimitedRow) -> bool:
    """Return whether every filled cell is a unit, a similar column note or punctuation."""
    for cell in row.cells:
        name = plain_name(cell)
        if _SCALED.fullmatch(name) or (_BRACKETED.fullmatch(name) and _is_scale(cell)):
            reject_scaled_figures(row)
        if not (name in _ABOUT_COLUMNS or not any(map(str.isalnum, name)) or _BRACKETED.fullmatch(name)):
            return False
    return True


def is_note(row: DelimitedRow, header: FileHeader) -> bool:
    """Return whether a row is only a remark, such as a print date. A lone code is not a remark."""
    filled = [cell for cell in row.cells if cell and not cell.isspace()]
    if len(header.places) < _COLUMNS_MIN:
        return False
    if _counted(row) is not None:
        return True
    if len(filled) > _LABELLED_MAX:
        return False
    text = unicodedata.normalize("NFKC", filled[0]).strip()
    if _LABEL.fullmatch(text) if len(filled) > 1 else _FOR_PEOPLE.fullmatch(text):
        return True
    if _CODE.fullmatch(text) or not all(normalize_cell(cell)[:1].isdecimal() for cell in filled[1:]):
        return False
    return not any(map(str.isdecimal, text)) or any(mark in text for mark in (" ", ":", "※", "ページ", "頁"))


def _counted(row: DelimitedRow) -> int | None:
    """Parse the row count from a trailer line such as "件数,2"."""
    text = _plain_text(row)
    label, _, number = text.rpartition(" ")
    if _COUNT.fullmatch(label) and number.replace(",", "").isdecimal():
        return int(number.replace(",", ""))
    if found := _TRAILER.fullmatch(text):
        return int(found[1].replace(",", "") or 0)
    found = _COUNTED.fullmatch(text)
    return int(found[1].replace(",", "") or 0) if found else None


def _is_trailer(row: DelimitedRow, header: FileHeader) -> bool:
    """Return whether a row states a count, even though it fills the required columns."""
    if len(header.places) < _COLUMNS_MIN or _counted(row) is None:
        return False
    return _plain_text(row).partition(" ")[0] not in _TICKERS


def _closes(row: DelimitedRow, header: FileHeader) -> bool:
    """Return whether a row of a headerless file is a trailer: mostly empty, with a row count."""
    filled = sum(bool(cell and not cell.isspace()) for cell in row.cells)
    return 2 * filled <= header.width and _counted(row) is not None


def _plain_text(row: DelimitedRow) -> str:
    return " ".join(unicodedata.normalize("NFKC", " ".join(row.cells)).replace(":", " ").casefold().split())


def _numbers(row: DelimitedRow) -> dict[int, Decimal] | None:
    """Return a row's numbers by index, or None if it holds anything else.

    An uncalculated SUM or SUBTOTAL formula is skipped.
    """
    found: dict[int, Decimal] = {}
    for place, cell in enumerate(row.cells):
        if not cell or cell.isspace() or cell.upper().startswith(("=SUM(", "=SUBTOTAL(")):
            continue
        number = _number(cell)
        if number is None:
            return None
        found[place] = number
    return found


def _number(cell: str) -> Decimal | None:
    return parse_summand(normalize_number(normalize_cell(cell), "JPY"))


def _lost(row: DelimitedRow, counted: int, count: int) -> Problem:
    text = (
        f"This line counts {counted:,} rows, but there are {count:,} above it: some may be lost, so nothing "
        "in the file was used. Send all of them, or correct the line."
    )
    if counted <= count + _LINES_AROUND:
        text += " If it counts the header or itself too, tell your provider."
    return build_problem(field=WHOLE_FILE, rule=Rule.SUM, text=text, line=row.line)


def _cut_off(count: int) -> Problem:
    text = (
        f"The agreed row count is missing below the {count:,} rows: the file may be cut off, so nothing in "
        "it was used. Send the whole file, with the row count at its end."
    )
    return build_problem(field=WHOLE_FILE, rule=Rule.STRUCTURE, text=text)


def _no_sum(row: DelimitedRow) -> Problem:
    text = (
        "This row has only numbers, which are not the sums of their columns: it may be a part of a trade, "
        "so nothing in the file was used. Correct the row, or delete it, and send all again."
    )
    return build_problem(field=WHOLE_FILE, rule=Rule.STRUCTURE, text=text, line=row.line)
