"""Turns charges that an upload states per share, as a rate or for a whole trade into each fund's amount."""

from collections.abc import Iterator, Sequence
from decimal import Decimal

from canonical.amounts import total
from canonical.calculation.arithmetic import EXACT, gross_of, rounded
from canonical.rules.rounding import Mode
from node.pipeline.tables.charges import RowBasis
from node.pipeline.tables.findings import Finding
from node.pipeline.tables.layout import Layout
from node.pipeline.tables.meanings import GROSS, PRICE
from node.pipeline.tables.rows import Row
from node.pipeline.tables.units import PER_SHARE, PER_TRADE

Funds = Sequence[tuple[Row, RowBasis]]


def apply_rates(layout: Layout, funds: Funds, errors: list[Finding], warnings: list[Finding]) -> None:
    """Add the amounts that follow from the `rates` of a trade's rows to their values."""
    for index in sorted({index for row, _ in funds for index in row.rates}):
        basis, meaning = layout.units[index].basis, layout.meanings[index]
        is_split = basis == PER_TRADE
        amounts = (
            _split(index, funds, errors, warnings) if is_split else _multiply(index, basis, funds, errors)
        )
        for row, amount in amounts:
            row.values[meaning] = row.values.get(meaning, 0) + amount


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


def _multiply(index: int, basis: str, funds: Funds, errors: list[Finding]) -> Iterator[tuple[Row, Decimal]]:
    for row, fund in funds:
        if index not in row.rates:
            continue
        gross = gross_of(fund.current_quantity, fund.terms[PRICE], fund.decimals, fund.covering.rules.gross)
        base = fund.quantity if basis == PER_SHARE else abs(row.values.get(GROSS, gross))
        exact = EXACT.multiply(abs(row.rates[index]), base)
        mode = None if fund.covering.unusable else fund.covering.charge_rounding
        amount = rounded(exact, fund.decimals, mode or Mode.DOWN)
        if mode is None and amount != exact:
            errors.append(Finding("rounding_unknown", row.line, index, {"amount": exact}))
        yield row, amount.copy_sign(row.rates[index])
