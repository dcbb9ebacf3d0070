"""Finds the rows of a link's table that have no figures, but may cancel or correct the trade that they name.

Without the contract, a row such as "T114,,Cancel" looks like a footnote. As a trade row it is applied, or is
rejected alone and holds its trade.
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

from adapters.formats.delimited.cell_values import is_blank, is_date
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.hints import find_cancel_word
from adapters.formats.delimited.non_trade_rows import parse_row_count
from adapters.formats.delimited.table import RowKind, Table, texts_of
from adapters.mapping.rules.table_rule import TableRule
from node.pipeline.tables.columns.column_guess import EARLIER
from node.pipeline.tables.columns.layout import list_headings
from node.pipeline.tables.columns.meanings import ALLOCATION_ID, FIELDS, QUANTITY, REFERENCE
from node.pipeline.tables.columns.unread import AMEND, CANCEL, may_mark_change

_KEY: Final = re.compile(r"(?=.*\d)\S+")


def include_short_rows(table: Table, rule: TableRule) -> Table:
    """Return a table in which each note that may change a trade is a trade row."""
    if not (table.header or table.trade_rows):
        return table
    places = {heading.casefold(): at for at, heading in enumerate(list_headings(table))}
    meanings = {places.get(one.casefold()): FIELDS.get(to, to) for one, to in rule.columns.items()}
    keys = {
        at for at, one in meanings.items() if at is not None and one in (REFERENCE, ALLOCATION_ID, EARLIER)
    }
    constants = (
        {places.get(one.casefold()): text for one, text in rule.constants.items()} if rule.constants else {}
    )
    # A code that the contract declares to cancel or amend need not look like one.
    declared = {
        name.rpartition(":")[2].strip() for name, one in rule.answers.items() if one in (CANCEL, AMEND)
    }
    quantities = {at for at, one in meanings.items() if at is not None and one == QUANTITY}
    short = {
        row.line: row
        for kind, row in table.body
        if kind is RowKind.NOTE and _may_change_trade(row, keys, quantities, constants, declared)
    }
    if not short:
        return table
    # A file that is cut off is still rejected. A row that skips a cell which all trades fill is not cut off.
    ends = table.truncated_lines.intersection(short) if table.trade_rows else ()
    return replace(
        table,
        body=tuple((RowKind.TRADE if row.line in short else kind, row) for kind, row in table.body),
        cut_lines=frozenset(line for line in ends if not _skips_cell(short[line], table)),
    )


def is_zero(text: str) -> bool:
    """Tell whether a cell states the number 0."""
    return "0" in text and not text.strip("0.,")


def _may_change_trade(
    row: GridRow,
    keys: Collection[int],
    quantities: Collection[int],
    constants: Mapping[int | None, str],
    declared: Collection[str],
) -> bool:
    """Tell whether a row has a key, and a word of change, the quantity 0, or a new value for a constant."""
    cells = {at: one.text for at, one in enumerate(row.cells) if not (one.merged_from or is_blank(one.text))}
    named = {at for at in keys if _KEY.fullmatch(text := cells.get(at, "")) and not is_date(text)}
    others = {at: text for at, text in cells.items() if at not in named}
    if not named:
        return False
    if any(text in declared or find_cancel_word(text) for text in others.values()):
        return True
    if parse_row_count(texts_of(row)) is not None:  # a trailer's count may stand in the column of the keys
        return False
    if any(is_zero(others.get(at, "")) for at in quantities):
        return True
    return any(may_mark_change(text) or constants.get(at, text) != text for at, text in others.items())


def _skips_cell(row: GridRow, table: Table) -> bool:
    last = max(at for at, cell in enumerate(row.cells) if cell.text)
    empty = (at for at in range(last) if not row.cells[at].text)
    return any(all(one.cells[at].text for one in table.trade_rows) for at in empty)
