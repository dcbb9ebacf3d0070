"""Reads a row's settlement in another currency: that currency, the amount in it, and the exchange rate."""

from adapters.mapping.base.paths import Tree
from adapters.mapping.reader.second_currency import AMOUNT, complete_settlement_amounts
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.columns.column_guess import CURRENCY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    EXCHANGE_RATE,
    SETTLEMENT_AMOUNT,
    SETTLEMENT_CURRENCY,
    label_of,
)
from node.pipeline.tables.rows.rows import Row


def other_currency(row: Row) -> str | None:
    """Return the currency in which a row settles, if that is not the trade's."""
    currency: str | None = row.values.get(SETTLEMENT_CURRENCY)
    return currency if currency != row.values.get(CURRENCY) else None


def read_conversion(layout: Layout, row: Row, net: Tree, errors: list[Finding]) -> Tree:
    """Return a fund's settlement amount as canonical fields; none if it settles in the trade's currency.

    The amounts show in which direction the rate is quoted, and it is sent in that direction.
    """
    currency, amount = other_currency(row), row.values.get(SETTLEMENT_AMOUNT)
    rate, column = row.values.get(EXCHANGE_RATE), layout.column(SETTLEMENT_AMOUNT)
    if currency is None:
        if amount and abs(amount) != abs(net["amount"]):
            errors.append(Finding("settlement_currency_missing", row.line, column))
        return {}
    if not amount:
        errors.append(Finding("missing", row.line, column, {"meaning": label_of(SETTLEMENT_AMOUNT)}))
        return {}
    paid = {"net": {"amount": amount.copy_sign(net["amount"]), "currency": currency}}
    fund: Tree = {"net": net, AMOUNT: {**paid, "rate": {"value": rate}}}
    problems = list(complete_settlement_amounts({"funds": [fund]}))
    errors += (Finding("", row.line, layout.column(EXCHANGE_RATE), problem=one) for one in problems)
    return {AMOUNT: fund[AMOUNT]}
