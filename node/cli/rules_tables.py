"""Build the tables that show matching rules and a trade's calculation."""

import re
from collections.abc import Sequence

from rich.table import Table

from canonical.amounts import Money
from canonical.calculation.calculation import Calculation, Totals
from canonical.calculation.working import Step
from canonical.currencies import MINOR_UNITS
from canonical.trade import BlockFigures, FundFigures
from node.core.rules.description import RuleDescription, format_number, group_compare_rules
from node.daemon.preflight import CheckSeverity

COLOURS = {CheckSeverity.OK: "green", CheckSeverity.WARNING: "yellow", CheckSeverity.ERROR: "red"}
_WHOLE_NUMBER = re.compile(r"(?<![\d.])\d{4,}")


def build_rules_table(rules: Sequence[RuleDescription]) -> Table:
    """Build a table of all rules, marking those that are defaults."""
    table = Table(box=None, pad_edge=False)
    for name in ("rule", "setting", ""):
        table.add_column(name, overflow="fold")
    for rule in group_compare_rules(rules):
        table.add_row(
            rule.place, rule.text, "" if rule.stated else "by default", style=None if rule.stated else "dim"
        )
    return table


def build_amounts_table(found: Calculation, width: int, *, is_bond: bool = False) -> Table:
    """Build a table of each fund's amounts and the totals; one amount a line if it exceeds `width`."""
    totals = found.totals
    kinds = [fee.kind.replace("_", " ") for fee in totals.fees]
    accrued = ["accrued"] if totals.accrued is not None else []
    terms = ("face amount", "price %") if is_bond else ("quantity", "price")
    names = [*terms, "gross", "commission", "consumption tax", *kinds, *accrued, "net"]
    parts: list[tuple[str, FundFigures | BlockFigures, FundFigures | Totals]] = [
        *((fund.account.code, fund, fund) for fund in found.funds),
        ("total", found.block, totals),
    ]
    rows = [
        [
            whose,
            format_number(traded.quantity),
            format_number(traded.price.value.scaleb(2 if is_bond else 0)),
            *_money(amounts, totals),
        ]
        for whose, traded, amounts in parts
    ]
    table = Table(box=None, pad_edge=False)
    columns = zip(["", *names], *rows, strict=True)
    if (
        sum(max(len(word) for cell in column for word in cell.split(" ")) + 2 for column in columns) - 2
        > width
    ):
        return _one_amount_a_line(table, names, rows)
    table.add_column("")
    for name in names:
        table.add_column(name, justify="right", min_width=max(map(len, name.split())))
    for row in rows:
        table.add_row(*row)
    return table


def _one_amount_a_line(table: Table, names: Sequence[str], rows: Sequence[Sequence[str]]) -> Table:
    table.add_column("")
    table.add_column("")
    table.add_column("figure", justify="right")
    for whose, *cells in rows:
        for number, (name, cell) in enumerate(zip(names, cells, strict=True)):
            table.add_row("" if number else whose, name, cell or "0")
    return table


def _money(figures: FundFigures | Totals, totals: Totals) -> list[str]:
    """Format the amounts in column order, with all of the currency's decimals."""
    fees = {fee.kind: fee.charge for fee in figures.fees}
    amounts: list[Money | None] = [figures.gross, figures.commission, figures.consumption_tax]
    amounts += [fees.get(fee.kind) for fee in totals.fees]
    amounts += [figures.accrued] if totals.accrued is not None else []
    return [_amount(money) for money in (*amounts, figures.net)]


def _amount(money: Money | None) -> str:
    return f"{money.amount:,.{MINOR_UNITS[money.currency]}f}" if money is not None else ""


def build_steps_table(found: Calculation) -> Table:
    """Build a table of the calculation steps: 56,910,000 x 0.001 = 56,910 -> 56,910 (down)."""
    table = Table(box=None, pad_edge=False)
    for name in ("", "step", "working", "exact", "figure", "rule"):
        table.add_column(name, justify="right" if name in {"exact", "figure"} else "left", overflow="fold")
    for step in found.working:
        table.add_row(*_cells(step))
    return table


def _cells(step: Step) -> list[str]:
    whose = step.account.code if step.account is not None else "block"
    name = f"fee: {step.kind}" if step.kind is not None else step.name.replace("_", " ")
    return [
        whose,
        step.label or name,
        _grouped(step.of),
        _grouped(step.exact),
        format_number(step.rounded),
        step.rule,
    ]


def _grouped(text: str) -> str:
    """Add thousands separators to the figures in a text, leaving decimals unchanged."""
    return _WHOLE_NUMBER.sub(lambda found: f"{int(found[0]):,}", text)
