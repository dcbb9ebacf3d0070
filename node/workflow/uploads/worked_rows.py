"""Works a row of an upload through to its amount, so that a wrong unit shows before anything is sent."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Final

from canonical.calculation.arithmetic import EXACT, gross_of
from canonical.currencies import MINOR_UNITS
from canonical.rules.rounding import Mode
from node.pipeline.tables.columns.column_guess import CURRENCY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    AMOUNTS,
    BLOCK_QUANTITY,
    FACTOR,
    PRICE,
    QUANTITY,
    QUANTITY_OF,
)
from node.pipeline.tables.columns.units import OF_BLOCK, PERCENT
from node.pipeline.tables.rows.drafts import Draft

_ROWS_MAX: Final = 4


@dataclass(frozen=True, slots=True)
class WorkedRow:
    """One row's calculation. quantity, price: as written, with their factors. amounts: by meaning."""

    line: int
    quantity: str
    price: str
    value: Decimal
    currency: str
    amounts: dict[str, Decimal]


def work_rows(layout: Layout, drafts: Sequence[Draft]) -> tuple[WorkedRow, ...]:
    """Work through the first row of each currency and price unit; none while a unit has no proposal."""
    if any(one.topic.endswith("_unit") and not one.proposed for one in layout.form.open):
        return ()
    found: dict[object, WorkedRow] = {}
    for draft in sorted(drafts, key=lambda one: bool(one.successor or one.cancels)):
        row = draft.rows[0]
        key = (row.values.get(CURRENCY), row.price_unit, row.in_minor_unit)
        if key not in found and not row.errors and row.values.keys() >= {PRICE, CURRENCY}:
            found.update((key, one) for one in _work(layout, draft))
    return tuple(found.values())[:_ROWS_MAX]


def _work(layout: Layout, draft: Draft) -> Iterator[WorkedRow]:
    row, code, quantity = next(iter(draft.shares), (draft.rows[0], "", Decimal(0)))
    meanings = (QUANTITY_OF + code, QUANTITY, BLOCK_QUANTITY)
    meaning = next((one for one in meanings if one in row.values and one in layout.columns), "")
    if not meaning or row is not draft.rows[0]:
        return
    quantity = quantity or row.values[meaning]
    unit = layout.units[max(layout.columns[meaning], key=lambda index: len(row.source.cells[index].text))]
    scale, factor = unit.factor, row.values.get(FACTOR) or Decimal(1)
    written = _show(quantity / scale) + _times(scale)
    if unit.basis == OF_BLOCK and (block := draft.terms.get(BLOCK_QUANTITY)):
        written = f"{_show(block)} × {_show(quantity / block * 100)} %"
    price, currency = row.values[PRICE], row.values[CURRENCY]
    quoted = _show(price.scaleb(2 * row.in_minor_unit) / row.price_unit)
    quoted += " %" if row.price_unit == PERCENT else _times(row.price_unit.scaleb(-2 * row.in_minor_unit))
    value = gross_of(EXACT.multiply(quantity, factor), price, MINOR_UNITS[currency], Mode.DOWN)
    amounts = {name: row.values[name] for name in AMOUNTS if row.values.get(name)}
    yield WorkedRow(row.line, written + _times(factor), quoted, value, currency, amounts)


def _show(number: Decimal) -> str:
    return f"{number.normalize():,f}"


def _times(factor: Decimal) -> str:
    return "" if factor == 1 else f" × {_show(factor)}"
