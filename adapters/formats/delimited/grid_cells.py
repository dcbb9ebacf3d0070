"""The raw cells of a table, before any column is given a meaning."""

import re
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, Literal

from canonical.problems import Problem

COLUMNS_MAX: Final = 200
"""The maximum number of filled columns in a grid."""
_LITERAL: Final = re.compile(r'"[^"]*"|[\\_*].')  # in a number format


class ValueScope(StrEnum):
    """The rows in which one value of a document is repeated."""

    FUNDS = "funds"
    TRADES = "trades"


@dataclass(frozen=True, slots=True)
class GridCell:
    """One cell.

    number_format: the code of its format in a workbook; empty for General.
    is_number: the workbook stores a number, no date or code, so a point in `text` is a decimal point.
    merged_from: a merged range covers the cell, and `text` repeats the range's text.
    error: why nobody knows the value: a formula that was never calculated, or a number that Excel rounded.
    written: the file's text, if a declaration has changed it. unit: the one that its stripped text states.
    repeated: the distinct values of a path that a document has several times. shared_by: other rows have it
    too.
    """

    text: str = ""
    number_format: str = ""
    is_number: bool = False
    is_struck: bool = False
    merged_from: Literal["", "above", "left"] = ""
    error: str = ""
    written: str = ""
    unit: str = ""
    repeated: tuple[str, ...] = ()
    shared_by: ValueScope | None = None

    @property
    def is_percentage(self) -> bool:
        """Whether a workbook shows the number multiplied by 100: `text` is 0.008 for 0.8%."""
        return self.is_number and "%" in _LITERAL.sub("", self.number_format)


EMPTY: Final = GridCell()


@dataclass(frozen=True, slots=True)
class GridRow:
    """A row with some text. line: its number in the sheet, or the physical line where it starts, from 1.

    record: the number of its record in a document. problems: those of that record.
    """

    line: int
    cells: tuple[GridCell, ...]
    is_hidden: bool = False
    record: int = 0
    problems: tuple[Problem, ...] = ()


@dataclass(frozen=True, slots=True)
class Grid:
    """Every non-empty row of a file, all of one width.

    sheet: of a workbook. delimiter: of a text file. other_sheets: the other visible sheets with some text.
    other_notes: the short rows at the top of those sheets, which may explain this one.
    """

    rows: tuple[GridRow, ...]
    sheet: str = ""
    delimiter: str = ""
    other_sheets: tuple[str, ...] = ()
    other_notes: tuple[str, ...] = ()
