"""Decides whether a link's row can be a trade, before any rows are grouped. Only such a row stops others.

A dividend, a deposit or a position is rejected by itself until it is declared. A row that might cancel or
correct a trade counts as a trade, and so does one that names a trade of its file.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Final

from adapters.formats.delimited.cell_values import is_blank, is_date
from node.pipeline.tables.columns.column_guess import ACTION, EARLIER
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ALLOCATION_ID,
    ORDER,
    PRICE,
    QUANTITY,
    REFERENCE,
    SIDE,
    is_quantity,
)
from node.pipeline.tables.columns.unread import (
    NEW,
    iter_unread_cells,
    list_kind_columns,
    may_mark_change,
    names_other_event,
)
from node.pipeline.tables.rows.rows import Row
from node.pipeline.tables.rows.short_rows import is_zero

_KEYS: Final = (REFERENCE, ALLOCATION_ID, ORDER)
_MAY_BE_KEY: Final = re.compile(r"(?!-?\d+[.,]\d+$)(?=.*\d)\S{3,64}")  # no amount, word or counter


def mark_other_rows(layout: Layout, rows: Sequence[Row]) -> None:
    """Note on each row whether it can be a trade. On the page, every error stops the upload anyway."""
    if layout.form.is_attended:
        return
    columns, sided = list_kind_columns(layout), [row for row in rows if SIDE in row.values]
    if len(sided) == len(rows):
        return
    kinds = {(at, row.source.cells[at].text) for row in sided for at in columns}
    others = {row.line for row in rows if not _may_book(layout, row, columns, kinds)}
    keys = {row.values[one] for row in rows if row.line not in others for one in _KEYS if one in row.values}
    for row in (one for one in rows if one.line in others):
        row.can_be_trade = _may_change(layout, row, columns) or not keys.isdisjoint(_iter_names(layout, row))


def list_possible_targets(layout: Layout, row: Row) -> list[str]:
    """List the texts by which a row of an unknown kind may name a trade from an earlier file."""
    return [] if _is_other_event(layout, row) else sorted(set(_iter_names(layout, row)))


def _may_book(layout: Layout, row: Row, columns: Sequence[int], kinds: Collection[tuple[int, str]]) -> bool:
    """Tell whether a row may be a trade or one of its funds. kinds: the cells of the rows with a side."""
    if SIDE in row.values:
        return True
    # A dividend or a position may have a quantity and a price. Its kind must then differ from every trade's.
    own = ((at, row.source.cells[at].text) for at in columns)
    if any(names_other_event(text) and (at, text) not in kinds for at, text in own):
        return False
    # An unreadable figure may be a trade's. Zeros are how many systems write no value.
    figures = (at for at, one in layout.meanings.items() if one == PRICE or is_quantity(one))
    return any(not is_blank(text := row.source.cells[at].text) and text.strip("0.,") for at in figures)


def _may_change(layout: Layout, row: Row, columns: Sequence[int]) -> bool:
    """Tell whether a row without a trade's figures may cancel or correct one."""
    if row.values[ACTION] != NEW or EARLIER in row.values:
        return True
    # In a file of the current state, the quantity 0 removes a fund.
    if row.is_restated and row.values.get(QUANTITY) == 0 and not _is_other_event(layout, row):
        return True
    # In any file, a numbered row with nothing but that quantity may take its trade back.
    zeros = (is_zero(row.source.cells[at].text) for at in layout.columns.get(QUANTITY, ()))
    if REFERENCE in row.values and any(zeros) and not any(row.source.cells[at].text for at in columns):
        return True
    texts = (*(row.source.cells[at].text for at in columns), *_list_unread_texts(layout, row))
    return any(map(may_mark_change, texts))


def _is_other_event(layout: Layout, row: Row) -> bool:
    return any(names_other_event(row.source.cells[at].text) for at in list_kind_columns(layout))


def _iter_names(layout: Layout, row: Row) -> Iterator[str]:
    """Yield a row's keys, and the unread texts that look like one."""
    yield from (row.values[one] for one in _KEYS if one in row.values)
    yield from (
        one for one in _list_unread_texts(layout, row) if _MAY_BE_KEY.fullmatch(one) and not is_date(one)
    )


def _list_unread_texts(layout: Layout, row: Row) -> list[str]:
    unread = (text for _, _, text in iter_unread_cells(layout, row.source))
    return [*unread, *layout.table.hidden_texts.get(row.line, ())]
