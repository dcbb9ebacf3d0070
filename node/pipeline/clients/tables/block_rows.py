"""Joins a block row, which names no fund, with the allocation rows below it."""

from collections.abc import Iterator, Sequence
from decimal import Decimal
from itertools import pairwise
from typing import Final

from adapters.formats.delimited.cell_values import is_blank
from adapters.formats.delimited.grid import GridRow
from canonical.amounts import total
from canonical.currencies import MINOR_UNITS
from node.pipeline.clients.tables import meanings
from node.pipeline.clients.tables.column_guess import CURRENCY
from node.pipeline.clients.tables.findings import Finding
from node.pipeline.clients.tables.layout import Layout
from node.pipeline.clients.tables.meanings import ACCOUNT, BLOCK_QUANTITY, PRICE, QUANTITY, REFERENCE
from node.pipeline.clients.tables.questions import Question, options_of
from node.pipeline.clients.tables.rows import Row

_SHARED: Final = (*meanings.OF_TRADE, meanings.SETTLEMENT_CURRENCY, meanings.EXCHANGE_RATE)
_QUESTION: Final = Question("block_rows", "", options_of("block_rows", "yes", "no"))


def join_block_rows(layout: Layout, rows: Sequence[Row], skipped: Sequence[GridRow]) -> list[Row]:
    """Return the rows other than blocks. A forgotten fund can look like a block, so the user is asked."""
    if (index := layout.column(ACCOUNT)) is None:
        return list(rows)
    starts = [at for at, row in enumerate(rows) if is_blank(row.source.cells[index].text)]
    has_blocks, joined = layout.form.known_answer(_QUESTION) == "yes", set[int]()
    for start, end in pairwise((*starts, len(rows))):
        block, layout.form.line = rows[start], rows[start].line
        quantity = block.values.get(BLOCK_QUANTITY, block.values.get(QUANTITY, Decimal(0)))
        funds = list(_iter_allocations(block, quantity, rows[start + 1 : end]))
        fits = _add_up(funds, QUANTITY) == quantity and not any(_list_conflicts(block, one) for one in funds)
        if funds and PRICE in block.values and (fits or has_blocks) and layout.form.ask(_QUESTION) == "yes":
            block.values[BLOCK_QUANTITY] = quantity
            _join(layout, block, funds)
            joined.add(start)
    orphans = {row.line + 1 for row in skipped if has_blocks and is_blank(row.cells[index].text)}
    for row in (one for one in rows if one.line in orphans and ACCOUNT in one.values):
        row.errors.append(Finding("block_skipped", row.line))
    return [row for at, row in enumerate(rows) if at not in joined]


def _iter_allocations(block: Row, rest: Decimal, below: Sequence[Row]) -> Iterator[Row]:
    """Yield the rows up to another trade number or, once the block is allocated, up to other terms."""
    for row in below if rest else ():
        is_other = row.values.get(REFERENCE) not in (None, block.values.get(REFERENCE))
        if is_other or (rest <= 0 and _list_conflicts(block, row)):
            return
        rest -= row.values.get(QUANTITY, 0)
        yield row


def _list_conflicts(block: Row, row: Row) -> list[str]:
    return [one for one in _SHARED if len({block.values.get(one), row.values.get(one)} - {None}) > 1]


def _add_up(rows: Sequence[Row], meaning: str) -> Decimal:
    return abs(total(row.values.get(meaning, Decimal(0)) for row in rows))


def _join(layout: Layout, block: Row, funds: Sequence[Row]) -> None:
    """Give the allocations the block's terms, and check its figures. Each fund's amounts may be rounded."""
    for row in funds:
        differing = [at for at, rate in block.rates.items() if row.rates.setdefault(at, rate) != rate]
        for index in (*map(layout.column, _list_conflicts(block, row)), *differing):
            row.errors.append(Finding("differs_in_trade", row.line, index, {"line": str(block.line)}))
        row.values |= {one: block.values[one] for one in _SHARED if one in block.values}
        row.block, row.price_unit, row.in_minor_unit = block, block.price_unit, block.in_minor_unit
    rounding = Decimal(len(funds) - 1).scaleb(-MINOR_UNITS.get(block.values.get(CURRENCY, ""), 0))
    for meaning in filter(block.values.get, (QUANTITY, *meanings.AMOUNTS, meanings.SETTLEMENT_AMOUNT)):
        values = {"stated": abs(block.values[meaning]), "sum": _add_up(funds, meaning)}
        if abs(values["stated"] - values["sum"]) > (0 if meaning == QUANTITY else rounding):
            block.errors.append(Finding("block_differs", block.line, layout.column(meaning), values))
    funds[0].errors += block.errors
