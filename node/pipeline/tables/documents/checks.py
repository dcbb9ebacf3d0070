"""The checks that only a document's rows need: no value counts twice or is dropped, and totals are right.

A gross or net amount beside a list of funds must be their sum, within one minor unit for each fund. A net
amount is not checked without commissions. An amount that encloses several trades rejects them if it is read.
In a list that makes no rows, two different values or two amounts reject the trade if they are read.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal

from adapters.formats.delimited.cell_values import is_blank, read_number
from adapters.formats.delimited.grid_cells import GridRow, ValueScope
from canonical.amounts import total
from canonical.problems import shortened
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    AMOUNTS,
    CHARGES,
    FEES,
    IGNORED,
    QUANTITY,
    QUANTITY_OF,
    REMARKS,
    SETTLEMENT_AMOUNT,
)
from node.pipeline.tables.columns.units import OF_BLOCK, PER_TRADE

FundAmounts = tuple[GridRow, Mapping[str, Decimal], Decimal]
"""A fund's row, its amounts by meaning, and the minor unit by which its rounding may move a total."""


def check_cells(layout: Layout, row: GridRow) -> Iterator[Finding]:
    """Yield the errors of a row's record, and of the read cells that are not the row's one value."""
    yield from (Finding(line=row.line, problem=one) for one in row.problems)
    for index, meaning in layout.assigned.items() if layout.table.paths else ():
        cell = row.cells[index]
        if meaning in ("", IGNORED, REMARKS) or not (cell.repeated or cell.shared_by):
            continue
        adds_up = meaning in (QUANTITY, SETTLEMENT_AMOUNT, *AMOUNTS) or meaning.startswith(QUANTITY_OF)
        counts = adds_up and bool(cell.text.strip("0.,"))
        # One of two values would be dropped. Two equal amounts may be two that add up.
        if len(cell.repeated) > 1 or (cell.repeated and counts):
            yield Finding(
                "path_repeated", row.line, index, {"values": shortened(", ".join(cell.repeated[:8]))}
            )
        elif counts and index in layout.units:
            basis = layout.find_unit(index, cell).basis
            # A rate holds for any number of rows. An amount can be split only among the funds of one trade.
            if basis in ("", OF_BLOCK) or (basis == PER_TRADE and cell.shared_by is ValueScope.TRADES):
                yield Finding(f"shared_by_{cell.shared_by}", row.line, index)


def check_block_totals(layout: Layout, funds: Sequence[FundAmounts]) -> Iterator[Finding]:
    """Compare each total beside a list of funds with the funds of its record, or else of its whole trade."""
    records = defaultdict[int, list[FundAmounts]](list)
    for fund in funds:
        records[fund[0].record].append(fund)
    for index, meaning in layout.table.block_totals.items():
        whole = _list_sums(funds, meaning)
        for own in records.values():
            row, sums = own[0][0], _list_sums(own, meaning)
            if is_blank(row.cells[index].text) or not sums:
                continue
            if (stated := read_number(row.cells[index], layout.decimal_mark)) is None:
                yield Finding("bad_number", row.line, index)
            elif all(abs(abs(stated.value) - summed) > slack for summed, slack in (*sums, *whole)):
                yield Finding(
                    "fee_of_funds_differs" if meaning in FEES else "total_of_funds_differs",
                    row.line,
                    index,
                    {"stated": abs(stated.value), "sum": sums[0][0]},
                )


def _list_sums(funds: Sequence[FundAmounts], meaning: str) -> list[tuple[Decimal, Decimal]]:
    """List the sums that a total may state, each with its rounding. "Fees" may mean all fees or charges."""
    if meaning not in CHARGES and any(meaning not in amounts for _, amounts, _ in funds):
        return []
    slack = total(one for _, _, one in funds)
    kinds = ((meaning,), FEES, CHARGES) if meaning in FEES else ((meaning,),)
    return [
        (total(abs(amounts.get(one, Decimal(0))) for _, amounts, _ in funds for one in each), slack)
        for each in kinds
    ]
