"""Export a statistics report as CSV: one file per table, RFC 4180, UTF-8, plain decimals with a point.

Columns are named after the fields of node.reporting.stats.report; those of a nested model get its name as a
prefix.
"""

import csv
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from typing import Any

from adapters.formats.delimited.cells import escape_text
from node.reporting.stats.report import (
    Card,
    CardField,
    CauseFigures,
    DayFigures,
    FieldFigures,
    Figures,
    FiguresReport,
    FundFigures,
    PairFigures,
    RuleFigures,
    StatsModel,
)

LEDGER = ("network", "network_id", "position", "root", "time", "contracts", "time_zone", "by", "institution")


@dataclass(frozen=True, slots=True)
class StatsTable:
    """One table of a statistics report: its name, columns, and rows as text."""

    name: str
    columns: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]


def build_tables(report: FiguresReport) -> tuple[StatsTable, ...]:
    """Convert a statistics report to tables. The last one identifies the ledger that was counted."""
    fields = [(_text(card.counterparty), *(_texts(field))) for card in report.cards for field in card.fields]
    return (
        _table("total", Figures, [report.total]),
        _table("days", DayFigures, report.days),
        _table("relationships", PairFigures, report.relationships),
        _table("funds", FundFigures, report.funds),
        _table("fields", FieldFigures, report.fields),
        _table("causes", CauseFigures, report.causes),
        _table("rules", RuleFigures, report.rules),
        _table("cards", Card, report.cards),
        StatsTable("card_fields", ("counterparty", *_columns(CardField)), tuple(fields)),
        StatsTable("ledger", LEDGER, (tuple(_text(getattr(report, name)) for name in LEDGER),)),
    )


def write_csv(report: FiguresReport, folder: Path) -> list[Path]:
    """Write each table to its own CSV file in `folder`, creating the folder if needed."""
    folder.mkdir(parents=True, exist_ok=True)
    written = []
    for table in build_tables(report):
        path = folder / f"{table.name}.csv"
        with path.open("w", encoding="utf-8", newline="") as file:
            csv.writer(file).writerows([table.columns, *table.rows])
        written.append(path)
    return written


def _table(name: str, kind: type[StatsModel], rows: Sequence[StatsModel]) -> StatsTable:
    return StatsTable(name, tuple(_columns(kind)), tuple(tuple(_texts(row)) for row in rows))


def _columns(kind: type[StatsModel], before: str = "") -> Iterator[str]:
    for name, field in kind.model_fields.items():
        if isinstance(field.annotation, type) and issubclass(field.annotation, StatsModel):
            yield from _columns(field.annotation, "" if name == "figures" else f"{before}{name}_")
        elif name != "fields":  # a table of its own
            yield f"{before}{name}"


def _texts(row: StatsModel) -> Iterator[str]:
    for name, value in row:
        if isinstance(value, StatsModel):
            yield from _texts(value)
        elif name != "fields":
            yield _text(value)


def _text(value: Any) -> str:
    if value is None:
        return ""
    if isinstance(value, Decimal):
        return f"{value:f}"
    if isinstance(value, tuple):
        return escape_text(" ".join(value))
    if isinstance(value, str):
        return escape_text(str(value))
    return value.isoformat() if hasattr(value, "isoformat") else str(value)
