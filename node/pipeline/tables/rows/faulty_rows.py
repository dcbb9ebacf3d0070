"""Finds the blocks that a faulty row may belong to, if it has no block number.

Such a block is stopped, or it would be sent without one of its funds, or beside the trade that it rebooks.
All other blocks go on: a cancellation that is held up lets a cancelled trade settle.

A faulty row may belong to a block that has an earlier row with its key, or that agrees with its readable
terms. A change is compared only by counterparty, security, side and trade date, since it may correct the
rest. A row with four or more unreadable cells may be shifted, and stops every block whose security it names.
A surplus cell, or a side in the action column, looks like a changed layout and can stop the file.
A row that can be no trade (`other_rows`) stops nothing.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, SECURITY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ALLOCATION_ID,
    BLOCK_QUANTITY,
    GROSS,
    NET,
    ORDER,
    PRICE,
    QUANTITY,
    REFERENCE,
    SECURITY_NAME,
    SETTLEMENT_DATE,
    SIDE,
    TRADE_DATE,
)
from node.pipeline.tables.columns.unread import CANCEL
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.rows import Row

_OF_CHANGE: Final = (COUNTERPARTY, SECURITY, SIDE, TRADE_DATE)  # it may be correcting the other terms
_OF_BOOKING: Final = (*_OF_CHANGE, SETTLEMENT_DATE, PRICE, ORDER)
_UNDERLYING: Final = "underlying"  # the codes of a derivative's row, as they are written
_SHIFTED_ERRORS_MIN: Final = 4
_MAY_CAUSE: Final[Mapping[str, tuple[str, ...]]] = {
    "": (TRADE_DATE,),  # such as a settlement date that cannot be derived
    GROSS: (PRICE,),
    NET: (PRICE, SIDE),
    QUANTITY: (SIDE,),
    BLOCK_QUANTITY: (COUNTERPARTY, SIDE, TRADE_DATE, SETTLEMENT_DATE, PRICE, ORDER),
    SECURITY_NAME: (SECURITY,),
    SETTLEMENT_DATE: (TRADE_DATE,),
}
"""The other terms that may be the wrong ones, if a cell contradicts its row."""


class FaultyRows:
    """A file's faulty rows, by their keys and by the terms that they do state."""

    def __init__(self, layout: Layout) -> None:
        self._codes, self._by_cell = layout.columns.get(SECURITY, ()), dict[str, int]()
        self._by_key, self._by_number = dict[str, int](), dict[str, int]()
        self._by_terms = defaultdict[tuple[str, ...], dict[tuple[object, ...], int]](dict)

    def add(self, row: Row, terms: tuple[str, ...], *, has_key: bool) -> None:
        """Note a row by its sure terms. An unknown counterparty is another firm or, without a key, a typo."""
        if has_key:
            key = row.values[ALLOCATION_ID]
            self._by_key[key] = max(row.line, self._by_key.get(key, 0))
        if not has_key or all(one.code != "unknown_counterparty" for one in row.errors):
            self._by_terms[terms].setdefault(self._read_terms(row, terms), row.line)

    def add_shifted(self, rows: Sequence[Row]) -> None:
        """Note the rows whose cells seem shifted. Any cell may be the security, and their number is wrong."""
        for row in (one for one in rows if len({each.column for each in one.errors}) >= _SHIFTED_ERRORS_MIN):
            self._by_cell |= {cell.text: row.line for cell in row.source.cells if cell.text}

    def add_stray_cell(self, row: Row, text: str) -> None:
        """Note a cell in a column of unknown meaning. A stray delimiter may have pushed the number there."""
        self._by_number[text] = row.line

    def find_line(self, rows: Sequence[Row]) -> int | None:
        """Return the line of a faulty row that stops a sound block. Its cancelled keys need no other row."""
        ordered = sorted(rows, key=lambda one: one.line)
        last = {row.values.get(ALLOCATION_ID, row.line): row for row in ordered}
        standing = (
            row for row in last.values() if row.values[ACTION] != CANCEL or ALLOCATION_ID not in row.values
        )
        return next((line for row in standing for line in self._iter_lines(row)), None)

    def _iter_lines(self, row: Row) -> Iterator[int]:
        if (later := self._by_key.get(row.values.get(ALLOCATION_ID, ""), 0)) > row.line:
            yield later
        yield from filter(None, (self._by_cell.get(row.source.cells[at].text) for at in self._codes))
        if line := self._by_number.get(row.values.get(REFERENCE, "")):
            yield line
        for names, lines in self._by_terms.items():
            if line := lines.get(self._read_terms(row, names)):
                yield line

    def _read_terms(self, row: Row, names: Sequence[str]) -> tuple[object, ...]:
        """Return some terms, with the price as it is written: its unit may depend on an unknown security."""
        price = row.values.get(PRICE)
        written = {
            PRICE: price and (price / row.price_unit).scaleb(2 * row.in_minor_unit),
            _UNDERLYING: tuple(row.source.cells[at].text for at in self._codes),
        }
        return tuple(written[one] if one in written else row.values.get(one) for one in names)


def identifies_deal(layout: Layout, draft: Draft, row: Row) -> bool:
    """Tell whether a faulty row has a security or a price to go by."""
    return not {SECURITY, PRICE, _UNDERLYING}.isdisjoint(
        list_sure_terms(layout, draft, row, may_change=False)
    )


def list_sure_terms(layout: Layout, draft: Draft, row: Row, *, may_change: bool) -> tuple[str, ...]:
    """List the terms of a faulty row that its errors leave in no doubt."""
    doubtful = set[str]()
    for error in (one for one in draft.errors if one.line == row.line):
        meaning = layout.meanings.get(-1 if error.column is None else error.column, "")
        doubtful |= {meaning, *_MAY_CAUSE.get(meaning, ())}
    names: tuple[str, ...] = _OF_CHANGE if may_change else _OF_BOOKING
    if len({one.column for one in row.errors if not one.code.startswith("unknown_")}) > 1:
        names = (SECURITY,)  # a stray delimiter may have shifted its cells
    sure = tuple(one for one in names if one in row.values and one not in doubtful)
    # A swap is rejected for its product. Its codes are not in doubt, so it is no part of another security.
    is_derivative = any(one.code == "derivative" for one in row.errors)
    return (*sure, _UNDERLYING) if is_derivative else sure
