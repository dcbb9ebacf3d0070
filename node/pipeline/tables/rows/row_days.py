"""Tells apart the trades of several days that have one number or allocation ID in a file.

Each day's rows then come as if in a file of their own, and the register of references finds their trade.
Rows stay together if they differ only in the trade date, which may be a correction, a typo or the day of
sending.
"""

from collections import defaultdict
from collections.abc import Hashable, Sequence
from typing import Final

from node.pipeline.tables.columns.column_guess import COUNTERPARTY, EARLIER, SECURITY
from node.pipeline.tables.columns.meanings import ALLOCATION_ID, PRICE, REFERENCE, SETTLEMENT_DATE, TRADE_DATE
from node.pipeline.tables.rows.rows import Row

_USES_MAX: Final = 100  # of one name, with which a row is compared


def assign_days(rows: Sequence[Row]) -> None:
    """Set each row's `day`: the trade date of the first row of its trade."""
    uses = defaultdict[Hashable, dict[Hashable, Row]](dict)
    for row in sorted(rows, key=lambda one: TRADE_DATE not in one.values):
        names = _list_names(row)
        earlier = [one for name in names for one in [*uses[name].values()][-_USES_MAX:]]
        row.day = (
            _choose_day(row, [one for one in earlier if _agree(row, one, COUNTERPARTY)]) if names else None
        )
        for name in names:
            uses[name][tuple(map(row.values.get, (COUNTERPARTY, TRADE_DATE, SETTLEMENT_DATE)))] = row


def _list_names(row: Row) -> list[Hashable]:
    values = row.values
    names = values.get(REFERENCE) or values.get(ALLOCATION_ID), values.get(EARLIER)
    return [one for one in names if one]


def _choose_day(row: Row, earlier: Sequence[Row]) -> Hashable:
    own = row.values.get(TRADE_DATE)
    alike = [one for one in earlier if _may_be_misdated(row, one)]
    if own is None:  # it must not choose between two days
        days = {one.day for one in alike or earlier}
        return days.pop() if len(days) == 1 else None
    same = [one for one in earlier if one.values[TRADE_DATE] == own]
    best = [one for one in alike if one.values[TRADE_DATE] == own] or alike or same
    return best[-1].day if best else own


def _may_be_misdated(row: Row, other: Row) -> bool:
    """Tell whether two rows have one security and settlement date or, without that date, one price."""
    has_dates = SETTLEMENT_DATE in row.values and SETTLEMENT_DATE in other.values
    compared = SECURITY, SETTLEMENT_DATE if has_dates else PRICE
    return all(_agree(row, other, one) for one in compared)


def _agree(row: Row, other: Row, meaning: str) -> bool:
    return len({row.values.get(meaning), other.values.get(meaning)} - {None}) <= 1
