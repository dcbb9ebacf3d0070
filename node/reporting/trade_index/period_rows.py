"""List a firm's trades of a period from the trade index, with only the columns that reports need."""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from node.core.store.store import fetch_all
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.file import INDEX_FILE, IndexFile
from node.reporting.trade_index.own_columns import find_role, own_column

_OTHER = "CASE ?1 WHEN broker THEN investor ELSE broker END"
_OF_PERIOD = "trade_date BETWEEN ?2 AND ?3 AND ?1 IN (broker, investor)"
_COUNTS = f"""
    SELECT {_OTHER}, SUM(trades) FROM counted JOIN relationship USING (relationship)
    WHERE {_OF_PERIOD} GROUP BY 1
"""  # noqa: S608 - constants
_ROWS = f"""
    SELECT number, id, seen, trade_date, {{settlement_date}}, {_OTHER}, {{isin}}, would_fail,
        {{facts}} ->> 3, {{facts}} ->> 4, {{facts}} ->> 12
    FROM trade INDEXED BY trade_day CROSS JOIN relationship USING (relationship)
    CROSS JOIN shown USING (number) WHERE {_OF_PERIOD} AND ?4 IN ('', {_OTHER}) ORDER BY +number DESC
"""  # noqa: S608 - constants


class PeriodRow(NamedTuple):
    """A trade's row. number: higher for later trades. version: changes with the trade. Dates are ordinals."""

    number: int
    id: str
    version: int
    trade_date: int
    settlement_date: int
    counterparty: str
    isin: str | None
    would_fail: int
    currency: str | None
    amount: str | None
    market_country: str | None


def count_period(data_folder: Path, institution: str, days: DateRange) -> dict[str, int]:
    """Count a firm's trades of some trade dates, by counterparty. Raises IndexUnusableError."""
    with closing(IndexFile(data_folder / INDEX_FILE)) as file, file.open() as index:
        return dict(fetch_all(index, _COUNTS, institution, *_ordinals(days)))


def list_period(data_folder: Path, institution: str, days: DateRange, counterparty: str) -> list[PeriodRow]:
    """List a firm's trades, latest first. counterparty: an LEI; empty for all. Raises IndexUnusableError."""
    with closing(IndexFile(data_folder / INDEX_FILE)) as file, file.open() as index:
        return _read_rows(index, institution, *_ordinals(days), counterparty)


def _read_rows(index: sqlite3.Connection, institution: str, *values: object) -> list[PeriodRow]:
    reader = find_role(index, institution)
    own = {name: own_column(name, reader) for name in ("settlement_date", "isin", "facts")}
    with closing(index.execute(_ROWS.format_map(own), (institution, *values))) as rows:
        return list(map(PeriodRow._make, rows))


def _ordinals(days: DateRange) -> tuple[int, int]:
    return days.first.toordinal(), days.last.toordinal()
