"""Applies a blotter's cancelled and amended rows to its other rows.

Some systems mark the cancelled row itself; others keep it, and add a row that reverses it. The two differ
only where the file has another row that the cancellation may mean. Then the firm says which it does.

A cancelled row ends the one equal row above that has its number. An amended row replaces the row above that
has its number and fund. If a minus reverses, 1,400, 1,400 and -1,400 are 1,400. Such a reversal is unread
unless another row has the same terms and amounts.
"""

from collections import defaultdict, deque
from collections.abc import Hashable, Sequence
from typing import Final

from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, options_of
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, EARLIER, SECURITY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    AMOUNTS,
    PRICE,
    REFERENCE,
    SETTLEMENT_DATE,
    SIDE,
    TRADE_DATE,
    is_quantity,
)
from node.pipeline.tables.columns.quantity_signs import REVERSES
from node.pipeline.tables.columns.unread import AMEND, CANCEL
from node.pipeline.tables.rows.rows import Row

_QUESTION: Final = Question("cancelled_rows", "", options_of("cancelled_rows", "void", REVERSES))
_POSITION: Final = (TRADE_DATE, COUNTERPARTY, SIDE, SECURITY, ACCOUNT)


def select_standing(layout: Layout, rows: Sequence[Row]) -> list[Row]:
    """Return the rows that stand at the end. A row whose effect is unclear gets an error."""
    if any(one.is_reversal for one in rows):
        rows = _drop_reversed(layout, rows)
    if not any(one.values[ACTION] in (AMEND, CANCEL) or EARLIER in one.values for one in rows):
        return list(rows)
    history, unmatched = _BlotterHistory(layout), list[Row]()
    for row in rows:
        if row.values[ACTION] != CANCEL:
            history.book(row)
        elif not history.cancel_above(row):
            unmatched.append(row)
    for row in unmatched:
        history.cancel_below(row)
    return list(history.standing.values())


def _drop_reversed(layout: Layout, rows: Sequence[Row]) -> list[Row]:
    """Drop each negative row together with one equal row, if possible one with the same number.

    Amounts and settlement date must be equal too, since a rebooking may differ only in those.
    """
    terms = (*_POSITION, PRICE, SETTLEMENT_DATE, *filter(is_quantity, layout.columns))
    left = {one.line: one for one in rows}
    for is_by_number in (True, False):
        booked = defaultdict[Hashable, deque[Row]](deque)
        for row in sorted(left.values(), key=lambda one: one.is_reversal):
            amounts = (abs(row.values.get(one, 0)) for one in AMOUNTS)
            equal = booked[is_by_number and _get_cited(row), *map(row.values.get, terms), *amounts]
            if row.is_reversal and equal:
                del left[row.line], left[equal.popleft().line]
            elif not row.is_reversal and row.values[ACTION] != CANCEL:
                equal.append(row)
    for row in (one for one in left.values() if one.is_reversal):
        row.errors.append(Finding("blotter_unclear", row.line))
    return [one for one in left.values() if not one.is_reversal]


class _BlotterHistory:
    """The rows that stand so far, by line and by each name under which a later row may mean them."""

    def __init__(self, layout: Layout) -> None:
        self._form = layout.form
        self._figures = (*_POSITION, PRICE, *filter(is_quantity, layout.columns))
        self._named = defaultdict[Hashable, dict[int, Row]](dict)
        self.standing = dict[int, Row]()

    def book(self, row: Row) -> None:
        """Add a row. An amendment replaces the one row with its number."""
        if row.values[ACTION] == AMEND or EARLIER in row.values:
            cited = _get_cited(row)
            earlier = self._named[cited or _get_position(row)]
            if len(earlier) > bool(cited):
                row.errors.append(Finding("blotter_unclear", row.line))
                return
            self._remove(*earlier.values())
        self.standing[row.line] = row
        for name in self._list_names(row):
            self._named[name][row.line] = row

    def cancel_above(self, row: Row) -> bool:
        """Apply a cancellation to the rows above it. Return whether it may mean any of them."""
        cited, figures = _get_cited(row), self._get_figures(row)
        numbered = self._named[cited] if cited else {}
        equal = self._named[cited, figures] if numbered else self._named[figures]
        if numbered and PRICE not in row.values:
            self._remove(*numbered.values())
        elif not (numbered or equal):
            return False
        elif self._reverses(row, is_plain=len(numbered) == len(equal) == 1):
            if equal:
                self._remove(next(reversed(equal.values())))
            else:
                row.errors.append(Finding("blotter_unclear", row.line))
        return True

    def cancel_below(self, row: Row) -> None:
        """Apply a cancellation to an equal row further down, as a file with the latest row first has it."""
        cited, figures = _get_cited(row), self._get_figures(row)
        equal = self._named[(cited, figures) if cited else figures]
        if equal and self._reverses(row, is_plain=False):
            self._remove(next(reversed(equal.values())))

    def _reverses(self, row: Row, *, is_plain: bool) -> bool:
        """Ask what a cancelled row does. is_plain: it repeats the only row with its number."""
        self._form.line = row.line
        return (is_plain and not self._form.known_answer(_QUESTION)) or self._form.ask(_QUESTION) == REVERSES

    def _remove(self, *rows: Row) -> None:
        for row in rows:
            del self.standing[row.line]
            for name in self._list_names(row):
                del self._named[name][row.line]

    def _list_names(self, row: Row) -> set[Hashable]:
        values, figures = row.values, self._get_figures(row)
        numbers = filter(None, map(values.get, (ALLOCATION_ID, REFERENCE)))
        cited = [(one, fund) for one in numbers for fund in (values.get(ACCOUNT), None)]
        return {figures, _get_position(row), *cited, *((one, figures) for one in cited)}

    def _get_figures(self, row: Row) -> Hashable:
        return tuple(map(row.values.get, self._figures))


def _get_position(row: Row) -> Hashable:
    return tuple(map(row.values.get, _POSITION))


def _get_cited(row: Row) -> tuple[str, str | None] | None:
    """Return the number and the fund of the row that a change means."""
    number = next(filter(None, map(row.values.get, (EARLIER, ALLOCATION_ID, REFERENCE))), None)
    return (number, row.values.get(ACCOUNT)) if number else None
