"""A first layout for a sample of a delimited file, as people save it."""

import csv
import unicodedata
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from adapters.formats.delimited.cells import QUOTES, said_in
from adapters.formats.delimited.figures import columns_with_comma, pointed
from adapters.formats.delimited.layout import LINE, ROWS, DelimitedLayout
from adapters.formats.delimited.recognition import DELIMITERS, plain_name, quoted_cells
from adapters.formats.delimited.rows import FileRefusedError, usual
from adapters.formats.delimited.rows_of_no_trade import counted_in, is_of_numbers
from adapters.formats.delimited.workbook import is_workbook, sheets_of
from adapters.layout import Column, Described, NativePlaces, Sketch

_ENCODINGS: Final = ("utf-8-sig", "cp932", "euc_jp")
_OTHER_DELIMITERS: Final = "~^:，、：；｜～"
_OTHER_WIDTH_MIN: Final = 5  # of a table with one of these in each line: times have colons, too
_WIDE: Final = str.maketrans("/[]@", "／［］＠")
_USUAL: Final = (  # columns by which a workbook's sheet is known: those of trades, and of lists of fields
    *("約定日", "受渡日", "銘柄コード", "売買区分", "数量", "ファンドコード", "項目名", "バイト数", "桁数"),
    *(
        "Trade Date",
        "Settlement Date",
        "ISIN",
        "Side",
        "Quantity",
        "Price",
        "Fund",
        "Name",
        "Bytes",
        "Length",
    ),
)
_TOTALS: Final = frozenset(("合計", "総計", "小計", "total", "grandtotal", "subtotal"))
_WIDTH_MAX: Final = 16_384  # columns, as in Excel
_HEADER_ROWS_MAX: Final = 50
_ROWS_MAX: Final = 1_000  # more of them teach little
_DAMAGED_MAX: Final = 5  # times as many characters beyond ASCII are sound, where a text is in UTF-8
_COUNTED_BESIDES_MAX: Final = 2  # the header and the line itself
_ROWS_MIN: Final = 2  # names and a trade
_WIDTH_MIN: Final = 2  # of a table
_NAMED_MIN: Final = 0.6  # of the columns: a title has fewer names


def sketch(raw: bytes, _: Described) -> Sketch | None:
    """What the sample looks like; None where it is no table."""
    layout: dict[str, Any] = {}
    if is_workbook(raw):
        encoding, rows = "cp932", _of_workbook(raw)
    else:
        encoding, text = _text(raw)
        delimiter = _delimiter(text)
        if not delimiter or text.lstrip()[:1] in ("<", "{", "["):
            return None
        rows = _of_text(text, delimiter)
        layout |= {"delimiter": delimiter} if delimiter != "," else {}
    width = max(map(len, rows), default=0)
    if not _WIDTH_MIN <= width <= _WIDTH_MAX:
        return None
    layout["encoding"] = "utf-8" if encoding.startswith("utf") else "cp932"
    at = _header_at(rows, width)
    names = (
        _names(rows[at], width, layout["encoding"])
        if at is not None
        else [f"column {n}" for n in range(1, width + 1)]
    )
    below = rows[0 if at is None else at + 1 :]
    counted = counted_in(below[-1]) if below else None
    body = _trades(below if counted is None else below[:-1], width)
    columns = tuple(
        Column(name, "" if at is None else name, tuple("".join(row[place : place + 1]) for row in body))
        for place, name in enumerate(names)
        if name and name not in names[:place]
    )
    remarks = {"encoding": f"the sample is in {encoding}; the node reads others too, and writes this one"}
    if at is None:
        layout["header"] = False
        remarks["columns"] = "the file has no header: name the columns as you like, in this order"
    if len(columns) < len(names):
        layout["unknown_columns"] = "ignore"
        remarks["unknown_columns"] = "some columns have no name, or that of another one"
    layout["columns"] = [column.place for column in columns]
    if commas := columns_with_comma([column.values for column in columns]):
        layout["decimal_comma"] = [columns[at].place for at in commas]
        remarks["decimal_comma"] = "a comma stands before decimals, and a point between thousands"
        columns = tuple(
            replace(column, values=tuple(map(pointed, column.values))) if at in commas else column
            for at, column in enumerate(columns)
        )
    if counted is not None:
        _note_count(counted - len(below) + 1, layout, remarks)
    layout |= {"required": []} if at is not None else {}
    return Sketch(layout, columns, remarks, groups=True)


def _of_text(text: str, delimiter: str) -> list[list[str]]:
    """Return the rows that are not empty; none where a field is longer than the csv module takes."""
    lines = csv.reader(_usually_quoted(text, delimiter), delimiter=delimiter)
    try:
        return [[said_in(cell) for cell in row] for row in lines if any(cell.strip() for cell in row)]
    except csv.Error:
        return []


def _note_count(besides: int, layout: dict[str, Any], remarks: dict[str, str]) -> None:
    """Say that the rows are counted below them. besides: how many more lines than rows the sample counts."""
    layout["counted"] = True
    remarks["counted"] = "the sample ends with how many rows it has; a file that does not is rejected"
    if 0 < besides <= _COUNTED_BESIDES_MAX:
        layout["counted_besides"] = besides
        remarks["counted_besides"] = "that line counts other lines as well, such as the header and itself"


def _trades(rows: Sequence[list[str]], width: int) -> list[list[str]]:
    """The rows without those that are too short, and without sums."""
    body = [row for row in rows if len(row) >= width - 1][:_ROWS_MAX]
    body = [row for row in body if _TOTALS.isdisjoint(map(plain_name, row))]
    return [row for row in body if not is_of_numbers(row)] or body


def places(layout: DelimitedLayout) -> NativePlaces:
    """The columns; with groups, those of a whole group stand above its rows."""
    every = frozenset((*layout.columns, LINE))
    if not layout.group_by:
        return NativePlaces(every)
    return NativePlaces(frozenset((*layout.group_by, *layout.shared, LINE, ROWS)), every)


def _of_workbook(raw: bytes) -> list[list[str]]:
    try:
        sheets = sheets_of(raw, DelimitedLayout(name="sample", columns=_USUAL))
    except FileRefusedError:
        return []
    found = max(sheets, key=lambda sheet: (not sheet.is_hidden, sheet.names), default=None)
    return [[said_in(cell) for cell in row.cells] for row in found.rows] if found else []


def _text(raw: bytes) -> tuple[str, str]:
    """The character set and the text: the first that fits the bytes and gives no rare characters."""
    if raw.startswith((b"\xff\xfe", b"\xfe\xff")):
        return "utf-16", raw.decode("utf-16", "replace")
    found = []
    nearly = raw.decode("utf-8", "replace")
    if _DAMAGED_MAX * nearly.count("\ufffd") < len(nearly) - len(nearly.encode("ascii", "ignore")):
        return "utf-8", nearly.removeprefix("\ufeff").removesuffix("\x1a")
    for encoding in _ENCODINGS:
        try:
            text = raw.removesuffix(b"\x1a").decode(encoding)
        except UnicodeDecodeError:
            continue
        found.append((_rare(text), encoding, text))
        if encoding == "utf-8-sig":
            break
    if not found:
        return "cp932", raw.decode("cp932", "replace")
    _, encoding, text = min(found, key=lambda one: one[0])
    return encoding.removesuffix("-sig"), text


def _rare(text: str) -> int:
    """How many half-width kana and private characters: another character set read wrongly has many."""
    return sum("\uff61" <= letter <= "\uff9f" or unicodedata.category(letter) == "Co" for letter in text)


def _delimiter(text: str) -> str:
    """What parts most lines into equally many cells, or some into many; empty where nothing does.

    Above a short list there may be more lines of titles than it has rows.
    """
    lines = [line for line in text.splitlines()[:_ROWS_MAX] if line.strip()]
    best, found = 0, ""
    for delimiter in (*DELIMITERS, *_OTHER_DELIMITERS):
        try:
            widths = Counter(len(row) for row in csv.reader(lines, delimiter=delimiter))
        except csv.Error:  # a field is longer than the csv module takes
            widths = Counter[int]()
        width, often = max(widths.items(), key=lambda one: one[0] * one[1] * (one[0] > 1), default=(0, 0))
        is_other = delimiter in _OTHER_DELIMITERS
        if is_other and (width < _OTHER_WIDTH_MIN or often < len(lines)):
            continue
        is_table = 2 * often > len(lines) or (often >= _ROWS_MIN and width >= _OTHER_WIDTH_MIN)
        if width >= _WIDTH_MIN and is_table and width * often > best:
            best, found = width * often, delimiter
    return found


def _usually_quoted(text: str, delimiter: str) -> Iterator[str]:
    """The lines with the usual quotes for others, where all names of the header stand in these."""
    header = next(filter(str.strip, text.splitlines()), "")
    for marks in QUOTES:
        if len(quoted_cells(delimiter, marks).findall(header)) == header.count(delimiter) + 1:
            break
    else:
        marks = ""
    layout = DelimitedLayout(name="sample", columns=_USUAL, delimiter=delimiter)
    return usual(iter(text.splitlines(keepends=True)), layout, is_spaced=False, marks=marks)


def _header_at(rows: Sequence[Sequence[str]], width: int) -> int | None:
    """The first row that names the columns; None where the first rows are trades already."""
    for at, row in enumerate(rows[:_HEADER_ROWS_MAX]):
        named = [cell for cell in row if cell.strip()]
        if len(named) >= _NAMED_MIN * width:
            is_data = any(map(_begins_with_digit, named))
            return None if is_data and not _names_figures(row, rows[at + 1 : at + 2]) else at
    return None


def _begins_with_digit(cell: str) -> bool:
    return cell[:1].isdigit()


def _names_figures(row: Sequence[str], below: Sequence[Sequence[str]]) -> bool:
    """Whether a row has words above figures, so that its own digits are names, such as a fund's code."""
    pairs = zip(row, below[0] if below else (), strict=False)
    return sum(_begins_with_digit(figure) and not _begins_with_digit(name) for name, figure in pairs) > 1


def _names(header: Sequence[str], width: int, encoding: str) -> list[str]:
    """Each column's name in one line, with wide marks for those that mean something in a mapping's places.

    The header is found with either.
    """
    names = [" ".join(cell.split()).translate(_WIDE) for cell in [*header, *[""] * (width - len(header))]]
    return [name.upper() if name == ROWS else name if _is_legible(name, encoding) else "" for name in names]


def _is_legible(name: str, encoding: str) -> bool:
    """Whether a name can go out again; a damaged one cannot."""
    try:
        name.encode(encoding)
    except UnicodeEncodeError:
        return False
    return name.isprintable() and "\ufffd" not in name
