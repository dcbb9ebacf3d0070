"""Decide which rows of a sample are one trade, also where only its first row has the details."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from adapters.formats.delimited.recogniser import ColumnGuess
from adapters.layout import SampleColumn
from node.pipeline.tables.column_guess import FUND, SECURITY_CODES, SIDE

ACCOUNT = FUND + "account/code"
_LEADING = ("reference", *SECURITY_CODES)
_TRADED = (*SECURITY_CODES, SIDE, "terms/trade_date", "block/price", "broker", "investor")
GROUPING_REMARKS = {
    "continued_by": "these may be given once, in a trade's first row",
    "told_by_meaning": "rows without a number that have equal values in group_by are one trade",
    "told_by_sign": "sales and purchases are never one trade",
}
"""The comment for each layout setting that joins rows into trades."""


def add_grouping(
    layout: Mapping[str, Any],
    found: Mapping[str, ColumnGuess],
    varying: Collection[str],
    sign: SampleColumn | None,
) -> dict[str, Any]:
    """Add the settings that join rows into trades. sign: the column whose minus means a sale."""
    places = dict.fromkeys(one.column.place for to, one in found.items() if not to.startswith(FUND))
    above = [one for one in places if "/" not in one and one not in varying]
    key = [column.place for column in _list_key_columns(found) if column.place in above] or above
    settings: dict[str, Any] = {"group_by": key, "shared": [one for one in above if one not in key]}
    if "columns" in layout:
        if ACCOUNT in found and layout.get("header", True):
            settings["continued_by"] = found[ACCOUNT].column.place
        if "reference" not in found:
            settings |= {"told_by_meaning": True, "told_by_sign": sign and sign.place}
    return {**layout, **{name: value for name, value in settings.items() if value or name == "group_by"}}


def find_varying(columns: Sequence[SampleColumn], found: Mapping[str, ColumnGuess]) -> set[str]:
    """Return the places of the columns that differ among the rows of one trade."""
    if not (key := _list_key_columns(found)):
        return set()
    trades = list(zip(*(column.values for column in key), strict=True))
    varying = {one.place for one in columns if len({*zip(trades, one.values, strict=False)}) > len({*trades})}
    if ACCOUNT in found and FUND + "quantity" in found:
        varying.add(found[FUND + "quantity"].column.place)  # may vary in other files
    return varying


def _list_key_columns(found: Mapping[str, ColumnGuess]) -> list[SampleColumn]:
    """Return the columns that identify a trade: its reference or, without one, its terms."""
    return [found[to].column for to in (("reference",) if "reference" in found else _TRADED) if to in found]


def fill_down(columns: Sequence[SampleColumn], found: Mapping[str, ColumnGuess]) -> tuple[SampleColumn, ...]:
    """Copy trade details down into the continuation rows, which name a fund but no trade.

    found: the guessed columns, by meaning.
    """
    lead = next((found[to].column for to in _LEADING if to in found), None)
    if lead is None or ACCOUNT not in found:
        return tuple(columns)
    pairs = zip(lead.values, found[ACCOUNT].column.values, strict=True)
    goes_on = [bool(fund) and not trade for trade, fund in pairs]
    return tuple(_completed(column, goes_on) for column in columns) if any(goes_on) else tuple(columns)


def _completed(column: SampleColumn, goes_on: Sequence[bool]) -> SampleColumn:
    if any(value for value, is_below in zip(column.values, goes_on, strict=True) if is_below):
        return column  # a per-fund column, not merged cells
    values: list[str] = []
    for value, is_below in zip(column.values, goes_on, strict=True):
        values.append(values[-1] if is_below and values else value)
    return replace(column, values=tuple(values))
