"""Errors that a spreadsheet shows in the place of a value: nobody knows what the cell would say."""

import re
from collections.abc import Collection, Iterator
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.columns import FileHeader
from adapters.formats.delimited.recognition import REMARKS, plain_name
from adapters.formats.delimited.rows import DelimitedRow
from canonical.problems import Problem, Rule

_ERROR: Final = re.compile(r"#(?:N/A(?:\s.*)?|GETTING_DATA|[A-Z]+(?:/0)?[!?])|Err:[0-9]{3}", re.IGNORECASE)
_TOO_NARROW: Final = re.compile(r"#{3,}")


def may_show_errors(text: str) -> bool:
    """Whether a text of one or more cells has what errors begin with."""
    return "#" in text or "Err:" in text or "＃" in text or "Ｅｒｒ：" in text


def is_error(text: str) -> bool:
    """Whether a cell shows an error."""
    return may_show_errors(text) and bool(_ERROR.fullmatch(text) or _TOO_NARROW.fullmatch(text))


def errors_in(row: DelimitedRow, header: FileHeader, left_out: Collection[str]) -> Iterator[Problem]:
    """A problem for each error in a row, but for those in some columns and in remarks."""
    for column, place in header.places.items():
        text = "".join(row.cells[place : place + 1]).strip()
        if is_error(text) and column not in left_out and plain_name(column) not in REMARKS:
            yield error_at(column, text, row.line)


def error_at(column: str, text: str, line: int) -> Problem:
    """What is wrong with a cell that shows an error."""
    said = "the spreadsheet shows an error here: correct the cell's formula"
    if _TOO_NARROW.fullmatch(text):
        said = "the column was too narrow to show the value: make it wider, and save the file again"
    return build_problem(field=column, value=text, rule=Rule.MALFORMED, text=said, line=line)
