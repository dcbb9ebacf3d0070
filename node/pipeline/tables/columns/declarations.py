"""The declaration of a column: text to strip, a date's pattern, and values that stand for others.

Its parts are answers that name the column, so that `client add`, the page and a mapping all hold them alike.
They are applied to the cells before any is read, and a cell that stays unreadable offers the part that would
cure it. The other parts are asked where they act: in `units`, `rounding` and, for what a row does, `unread`.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from datetime import date
from functools import cache, cached_property
from typing import Final

from adapters.formats.delimited.cell_values import (
    DAY_FIRST,
    MONTH_FIRST,
    YEAR_FIRST,
    is_blank,
    read_date,
    split_affix,
)
from adapters.formats.delimited.date_patterns import is_date_pattern, list_date_patterns, read_patterned_date
from adapters.formats.delimited.grid import GridCell
from adapters.formats.delimited.table import RowKind, Table, column_letter
from canonical.currencies import MINOR_UNITS
from canonical.problems import shortened
from node.pipeline.tables.base.questions import Option, Question, Questionnaire
from node.pipeline.tables.columns.column_guess import CURRENCY
from node.pipeline.tables.columns.meanings import (
    AMOUNTS,
    CHARGES,
    IGNORED,
    RATIOS,
    SETTLEMENT_AMOUNT,
    SETTLEMENT_CURRENCY,
    SETTLEMENT_DATE,
    TRADE_DATE,
    is_numeric,
    is_quantity,
)

STRIP, DATE_PATTERN, VALUE = "strip", "date_pattern", "value"
TOPICS: Final = (STRIP, DATE_PATTERN, VALUE)
ERROR: Final = Option("error", "answer_unit_other")
"""The answer that leaves a cell as it is."""
_PLAIN, _EMPTY = "yes", "empty"
_RATES: Final = ("per_share", "minor_per_share", "percent", "basis_points")
_DATES: Final = (TRADE_DATE, SETTLEMENT_DATE)
_MAY_BE_EMPTY: Final = (*AMOUNTS, *RATIOS, SETTLEMENT_AMOUNT, SETTLEMENT_DATE)
_ISO_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d")  # as a workbook's date cells are read


class ColumnDeclaration:
    """One column's declaration, as far as it is answered."""

    def __init__(self, form: Questionnaire, heading: str, meaning: str) -> None:
        self._form, self._heading, self._meaning = form, heading, meaning

    def apply(self, cell: GridCell) -> GridCell:
        """Return a cell as it is to be read."""
        if not cell.text or cell.error:
            return cell
        if value := self._take(self._build_value_question(cell.text)):
            return replace(cell, text="" if value == _EMPTY else value, written=cell.text, is_number=False)
        text, unit = cell.text, ""
        for affix, rest in self._iter_affixes(text):
            if answer := self._take(self.build_strip_question(text, affix, rest)):
                text, unit = rest, "" if answer == _PLAIN else answer
                break
        if self._pattern and (day := read_patterned_date(text, self._pattern)):
            self._take(self._build_pattern_question(text))
            text = day.isoformat()
        return cell if text == cell.text else replace(cell, text=text, written=cell.text, unit=unit)

    def breaks_pattern(self, cell: GridCell) -> bool:
        """Tell whether a date lacks the declared pattern. Any other reading of it would be a guess."""
        return bool(self._pattern) and not _ISO_DATE.fullmatch(cell.text)

    def offer_cure(self, cell: GridCell) -> None:
        """Ask for a declaration that would make a cell readable, such as to strip "bps" from "5 bps"."""
        text, meaning = cell.text, self._meaning
        if cell.written or is_blank(text) or text.startswith("#"):  # #N/A is a spreadsheet's error
            return
        if is_numeric(meaning) and (parts := split_affix(text)):
            self._form.ask(self.build_strip_question(text, *parts))
        elif meaning in _DATES and list_date_patterns(text):
            if not any(read_date(text, one, None) for one in (DAY_FIRST, MONTH_FIRST, YEAR_FIRST)):
                self._form.ask(self._build_pattern_question(text))
        elif meaning in (CURRENCY, SETTLEMENT_CURRENCY) or (
            meaning in _MAY_BE_EMPTY and not re.search(r"\d", text)
        ):
            self._form.ask(self._build_value_question(text))

    def _take(self, question: Question) -> str:
        """Return an answer that changes the cell, without opening its question."""
        answer = self._form.known_answer(question)
        return self._form.ask(question) if answer and answer != ERROR.value else ""

    def _build_value_question(self, text: str) -> Question:
        question, shown = Question(VALUE, f"{self._heading}: {text}", ()), shortened(text)
        values = sorted(MINOR_UNITS) if self._meaning in (CURRENCY, SETTLEMENT_CURRENCY) else []
        values += ["0"] if self._meaning in CHARGES else []
        values += [self._form.saved[question.name]] if question.name in self._form.saved else []
        options = {one: Option(one, "", f"{shown} → {one}") for one in values}
        options |= {_EMPTY: Option(_EMPTY, "answer_value_empty", shown), ERROR.value: ERROR}
        return replace(question, options=tuple(options.values()))

    def _iter_affixes(self, text: str) -> Iterator[tuple[str, str]]:
        """Yield each text that may be stripped from a cell, with the rest."""
        if is_numeric(self._meaning) and (parts := split_affix(text)):
            yield parts
        for affix in self._named_affixes:
            rest = text.removeprefix(affix) if text.startswith(affix) else text.removesuffix(affix)
            if rest != text and rest.strip():
                yield affix, rest.strip()

    @cached_property
    def _named_affixes(self) -> list[str]:
        start = f"{STRIP}:{self._heading}: "
        named = (name.removeprefix(start) for name in self._form.saved if name.startswith(start))
        return sorted(named, key=len, reverse=True)

    def build_strip_question(self, text: str, affix: str, rest: str) -> Question:
        """Build the question whether to strip a text beside a figure, and which unit that text means.

        If the "k" in "12k" means thousands, that cell is 12,000. A plain 12 in the same column stays 12.
        """
        units = [_PLAIN, *(_RATES if self._meaning in CHARGES else ())]
        units += ("1000", "1000000") if self._meaning in AMOUNTS or is_quantity(self._meaning) else ()
        options = (*(Option(one, f"answer_strip_{one}") for one in units), ERROR)
        example = f"{shortened(text)} → {shortened(rest)}"
        return Question(STRIP, f"{self._heading}: {affix}", options, example=example)

    @cached_property
    def _pattern(self) -> str:
        answer = self._form.known_answer(Question(DATE_PATTERN, self._heading, ()))
        return answer if self._meaning in _DATES and is_date_pattern(answer) else ""

    def _build_pattern_question(self, text: str) -> Question:
        days: dict[str, date | None] = {**list_date_patterns(text)}
        days |= {self._pattern: read_patterned_date(text, self._pattern)} if self._pattern else {}
        options = (Option(one, "", f"{shortened(text)} → {day or '?'}") for one, day in days.items())
        return Question(DATE_PATTERN, self._heading, (*options, ERROR))


def declare_columns(
    table: Table, meanings: Mapping[int, str], form: Questionnaire
) -> tuple[Table, dict[int, ColumnDeclaration]]:
    """Return the table as it is to be read, and the declaration of each column. Its grid stays as written."""
    declarations = {
        at: ColumnDeclaration(form, name_column(table, at), meaning or IGNORED)
        for at, meaning in meanings.items()
    }
    if not any(name.startswith(TOPICS) for name in (*form.saved, *form.given)):
        return table, declarations

    @cache
    def apply(at: int, cell: GridCell) -> GridCell:
        return declarations[at].apply(cell) if at in declarations else cell

    body = tuple(
        (kind, replace(row, cells=tuple(apply(*one) for one in enumerate(row.cells))))
        if kind in (RowKind.TRADE, RowKind.TOTAL)
        else (kind, row)
        for kind, row in table.body
    )
    return replace(table, body=body, kept=frozenset(meanings)), declarations


def name_column(table: Table, index: int) -> str:
    """Return the name that a column has in questions."""
    return table.get_heading(index) or column_letter(index)
