"""Print tables of untrusted text, which must not be able to colour or move other output."""

from collections.abc import Iterable, Iterator, Sequence

from rich.cells import cell_len
from rich.console import Console, JustifyMethod
from rich.table import Table

NOTHING = "nothing"
"""The cell text for a value whose absence matters."""
_WIDE_SPACE = "\u3000"
_TEXT_COLUMNS = 24  # longer text may wrap
_GAP_COLUMNS = 2


def build_plain_table(names: Sequence[str], rows: Iterable[Sequence[str]]) -> Table:
    """Build a table with control characters escaped and empty columns omitted."""
    columns = zip(names, *rows, strict=True)
    shown = [column for column in columns if any(column[1:])]
    table = Table(box=None, pad_edge=False)
    for name, *_ in shown:
        table.add_column(name, overflow="fold")
    for row in zip(*(cells for _, *cells in shown), strict=True):
        table.add_row(*map(escape_controls, row))
    return table


def print_wide_table(
    console: Console, names: Sequence[str], rows: Sequence[Sequence[str]], *, words: int, again: int
) -> None:
    """Print a table; columns that do not fit follow in further tables that repeat the key columns.

    words: the number of leading text columns. again: the number of leading key columns.
    """
    columns = [_Column(cells) for cells in zip(names, *rows, strict=True)]
    for first, chosen in enumerate(_side_by_side(columns, again, console.width)):
        table = Table(box=None, pad_edge=False)
        room = console.width - _taken(columns[number] for number in chosen)
        for number in chosen:
            column = columns[number]
            more = max(0, min(column.whole - column.needed, room))
            room -= more
            side: JustifyMethod = "left" if number < words else "right"
            table.add_column(names[number], justify=side, overflow="fold", width=column.needed + more)
        for row in rows:
            table.add_row(*(row[number] for number in chosen))
        if first:
            console.print()
        console.print(table)


class _Column:
    """A column's widths: `needed` to break no word, `whole` to wrap no cell."""

    def __init__(self, cells: Sequence[str]) -> None:
        longest = max(cell_len(word) for cell in cells for word in (*cell.split(), ""))
        self.whole = max(map(cell_len, cells))
        self.needed = max(longest, min(_TEXT_COLUMNS, max(map(cell_len, cells[1:]), default=0)))


def _side_by_side(columns: Sequence[_Column], again: int, width: int) -> Iterator[list[int]]:
    """Yield the column indexes of each table."""
    chosen = first = list(range(again))
    for number in range(again, len(columns)):
        more = [*chosen, number]
        if chosen != first and _taken(columns[each] for each in more) > width:
            yield chosen
            more = [*first, number]
        chosen = more
    yield chosen


def _taken(columns: Iterable[_Column]) -> int:
    """Return the total width that the columns need."""
    return sum(column.needed + _GAP_COLUMNS for column in columns) - _GAP_COLUMNS


def escape_controls(text: str) -> str:
    """Escape a text's control characters, so that it prints safely on one line."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() or c == _WIDE_SPACE else f"\\x{ord(c):02x}" for c in text)
