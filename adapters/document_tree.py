"""The tree in which JSON, XML and fixed-width files reach the table reader, with nothing left out.

A drafted client's documents become rows, because only the table reader asks about what its sample lacked.
Field rules ignore what they do not name.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.document_layout import DEPTH_MAX, WHOLE_FILE
from canonical.problems import Problem, Rule

BYTES_MAX: Final = 50_000_000
VALUES_MAX: Final = 3_000_000
TOO_DEEP: Final = f"The document is nested deeper than {DEPTH_MAX} levels; reduce the nesting."
TOO_MANY_VALUES: Final = f"The file has more than {VALUES_MAX:,} values; split it."
RECORD, DETAIL = "record", "detail"
"""The elements of a fixed-width file: a trade, and each record below a parent record."""


@dataclass(slots=True)
class Element:
    """A named value or part of a document. A list is several elements of one name, and an attribute is @name.

    line: where it begins; 0 if unknown. is_number: the format types it so, and a point is its decimal mark.
    is_listed: the format shows it to be a list's entry, even the only one. problems: they reject its trade.
    """

    name: str
    text: str = ""
    children: Sequence["Element"] = ()
    line: int = 0
    is_number: bool = False
    is_listed: bool = False
    problems: tuple[Problem, ...] = ()


class DocumentError(Exception):
    """A whole file cannot be read as a document."""

    def __init__(self, rule: Rule, text: str, line: int | None = None) -> None:
        super().__init__(text)
        self.problem = build_problem(field=WHOLE_FILE, rule=rule, text=text, line=line)
