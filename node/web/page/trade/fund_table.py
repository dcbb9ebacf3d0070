"""A trade's figures as a table with one row for each fund, and a column for each figure."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from canonical.rules import SETTLEMENT_FIELDS
from node.pipeline.settlement.status.fund_status import FundSettlementStatus
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.open_trades.break_texts import for_screen
from node.web.page.trade.fund_figures import FigureRow, FundComparison, Texts, field_label, field_order

_DETAILS = (*SETTLEMENT_FIELDS, "broker_", "investor_", "condition_")  # prefixes of settlement details


@dataclass(frozen=True, slots=True)
class FundLine:
    """A fund's row; account is None for the block. pairs, values: its cells with two values, and with one."""

    account: str | None
    names: Mapping[str, Words] = field(default_factory=dict[str, Words])
    pairs: Mapping[str, Sequence[FigureRow]] = field(default_factory=dict[str, Sequence[FigureRow]])
    values: Texts = field(default_factory=dict[str, str])
    matched: bool = False
    settlement: FundSettlementStatus | None = None

    @property
    def is_calculated(self) -> bool:
        """Whether the signed rules give a value for any of the compared figures."""
        return any(row.calculated for rows in self.pairs.values() for row in rows)


@dataclass(frozen=True, slots=True)
class FundTable:
    """The rows, and the columns' labels by field. shared: the settlement details common to all funds."""

    lines: Sequence[FundLine]
    columns: Mapping[str, Words]
    shared: Sequence[tuple[Words, str]]


def tabulate_funds(
    sheets: Iterable[FundComparison],
    settling: Iterable[FundSettlementStatus],
    instructed: Mapping[str, Texts],
    *,
    is_two_sided: bool,
) -> FundTable:
    """Build a trade's main table. instructed: the settlement details in each fund's instruction.

    A fund that an amendment has removed keeps a row for its instruction.
    """
    statuses, lines = {one.account: one for one in settling}, list[FundLine]()
    for sheet in sheets:
        rows = sheet.rows if is_two_sided and not sheet.matched else ()
        line = _compare(sheet.account, filter(_has_two_values, rows))
        details = instructed.get(sheet.account or "", {}) if sheet.matched else {}
        values = {row.field: sheet.figure(row.field) for row in sheet.rows} | dict(details)
        names = {name: for_screen(field_label(name)) for name in details}
        names |= {row.field: row.name for row in sheet.rows} | dict(line.names)
        status = statuses.pop(sheet.account or "", None)
        lines.append(replace(line, names=names, values=values, matched=sheet.matched, settlement=status))
    return _tabulate([*lines, *(FundLine(name, settlement=one) for name, one in statuses.items())])


def tabulate_pairs(funds: Iterable[tuple[str | None, Sequence[FigureRow]]]) -> FundTable:
    """Build a table with two values in each cell, such as before and after, from accounts and figures."""
    return _tabulate([_compare(account, rows) for account, rows in funds if rows])


def _has_two_values(row: FigureRow) -> bool:
    """Return whether a cell shows both sides. Most settlement details are stated by their owner alone."""
    is_disputed = row.differs or bool(row.yours and row.theirs and not row.is_equal)
    return is_disputed or not row.field.startswith(_DETAILS)


def _compare(account: str | None, rows: Iterable[FigureRow]) -> FundLine:
    pairs = defaultdict[str, list[FigureRow]](list)
    for row in rows:
        pairs[row.field.removeprefix("total_")].append(row)
    return FundLine(account, {name: rows[0].name for name, rows in pairs.items()}, dict(pairs))


def _tabulate(lines: Sequence[FundLine]) -> FundTable:
    names = {
        name: label
        for line in lines
        for name, label in line.names.items()
        if name in line.pairs or (line.values[name] not in ("", "0") and not name.startswith("total_"))
    }
    columns, shared = dict[str, Words](), list[tuple[Words, str]]()
    for name in sorted(names, key=field_order):
        values = {line.values.get(name, "") for line in lines if line.account and line.values}
        is_alike = len(values) == 1 and not any(name in line.pairs for line in lines)
        if name.startswith(_DETAILS) and is_alike:
            shared.append((names[name], values.pop()))
        else:
            columns[name] = names[name]
    return FundTable(lines, columns, shared)
