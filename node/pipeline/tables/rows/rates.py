"""Turns charges that an upload states per share, as a rate or for a whole trade into each fund's amount."""

from collections.abc import Iterator, Sequence
from decimal import Decimal

from canonical.amounts import total
from canonical.calculation.arithmetic import EXACT, rounded
from canonical.rules.rounding import Mode
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import GROSS, PRICE
from node.pipeline.tables.columns.units import PER_SHARE, PER_TRADE
from node.pipeline.tables.rows.charges import RowBasis
from node.pipeline.tables.rows.rounding import round_charge, round_net, round_parts
from node.pipeline.tables.rows.rows import Row

Funds = Sequence[tuple[Row, RowBasis]]


def apply_rates(layout: Layout, funds: Funds, errors: list[Finding], warnings: list[Finding]) -> None:
    """Round the amounts of a trade's rows as declared, and add those that follow from their `rates`."""
    moves = [round_parts(layout, row, fund.decimals, asks=fund.is_sent) for row, fund in funds]
    for index in sorted({index for row, _ in funds for index in row.rates}):
        meaning = layout.meanings[index]
        is_split = any(_find_basis(layout, row, index) == PER_TRADE for row, _ in funds if index in row.rates)
        amounts = (
            _split(index, funds, errors, warnings) if is_split else _multiply(layout, index, funds, errors)
        )
        for row, amount in amounts:
            row.values[meaning] = row.values.get(meaning, 0) + amount
    for (row, fund), moved in zip(funds, moves, strict=True):
        gross = EXACT.multiply(fund.current_quantity, fund.terms[PRICE])
        round_net(layout, row, fund.decimals, moved, gross, asks=fund.is_sent)


def _find_basis(layout: Layout, row: Row, index: int) -> str:
    own = layout.find_unit(index, row.source.cells[index]).basis
    return own or layout.find_unit(index, (row.block or row).source.cells[index]).basis


def _split(
    index: int, funds: Funds, errors: list[Finding], warnings: list[Finding]
) -> Iterator[tuple[Row, Decimal]]:
    """Split a trade's amount by quantity. The largest fund gets what rounding leaves."""
    first, *others = (row for row, _ in funds if index in row.rates)
    amount, whole = first.rates[index], total(one.quantity for _, one in funds)
    differing = (row for row in others if row.rates[index] not in (amount, 0))
    errors += (Finding("differs_in_trade", row.line, index, {"line": str(first.line)}) for row in differing)
    parts = [rounded(abs(amount) * one.quantity / whole, one.decimals, Mode.DOWN) for _, one in funds]
    if rest := abs(amount) - total(parts):
        largest = max(range(len(funds)), key=lambda at: funds[at][1].quantity)
        parts[largest] += rest
        warnings.append(Finding("split_remainder", funds[largest][0].line, index, {"amount": rest}))
    return ((row, part.copy_sign(amount)) for (row, _), part in zip(funds, parts, strict=True))


def _multiply(
    layout: Layout, index: int, funds: Funds, errors: list[Finding]
) -> Iterator[tuple[Row, Decimal]]:
    for row, fund in funds:
        if index not in row.rates:
            continue
        is_per_share = _find_basis(layout, row, index) == PER_SHARE
        base = fund.quantity if is_per_share else abs(row.values.get(GROSS, fund.gross))
        exact = EXACT.multiply(abs(row.rates[index]), base)
        mode = None if fund.covering.unusable else fund.covering.charge_rounding
        if (amount := round_charge(layout, row, index, exact, fund.decimals, mode)) is None:
            amount = rounded(exact, fund.decimals, Mode.DOWN)
            errors.append(Finding("rounding_unknown", row.line, index, {"amount": exact}))
        yield row, amount.copy_sign(row.rates[index])
