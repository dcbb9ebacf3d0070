"""Tells from a file's own dates in which order it has day and month.

A firm's saved order is no proof: one computer with other regional settings writes 4 January as 1/4/2027.
"""

from collections.abc import Iterable
from datetime import date, timedelta

from adapters.formats.delimited.cell_values import DAY_FIRST, MONTH_FIRST, read_date


def list_unlikely_orders(texts: Iterable[str], today: date | None) -> list[str]:
    """List the orders that can read all trade and settlement dates, but far less plausibly than the other."""
    distinct, found = set(filter(None, texts)), dict[str, list[date]]()
    for order in (MONTH_FIRST, DAY_FIRST):
        days = [read_date(text, order, today) for text in distinct]
        if days and all(days):
            found[order] = sorted(filter(None, days))
    if today is None or len(found) <= 1:
        return []
    pairs = ((MONTH_FIRST, DAY_FIRST), (DAY_FIRST, MONTH_FIRST))
    return [order for order, other in pairs if _is_less_likely(found[order], found[other], today)]


def _is_less_likely(days: list[date], others: list[date], today: date) -> bool:
    # A trade for forward settlement has distant dates too, but begins near today.
    if _measure_span([*days, today]) <= _measure_span([*others, today]):
        return False
    # An old file is far from today, but its dates lie close together, and none is traded in the future.
    return _measure_span(days) > _measure_span(others) or days[0] > today + timedelta(days=1)


def _measure_span(days: list[date]) -> timedelta:
    return max(days) - min(days)
