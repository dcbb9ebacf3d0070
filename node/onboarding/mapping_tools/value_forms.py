"""Choose how a drafted rule reads a column, from the form of its codes or dates."""

import re
from collections.abc import Callable, Sequence

from adapters.formats.delimited.column_names import LONDON_CODES, is_named
from adapters.layout import SampleColumn
from adapters.mapping.human_input import infer_date_order
from adapters.mapping.security_codes import detect_scheme
from node.pipeline.tables.column_guess import (
    ISIN,
    SECURITY,
    TICKER,
    is_isin,
    is_japan_code,
    mostly_fits,
)

JAPAN_CODE = f"{SECURITY}/japan_code"
_USUAL_MIN = 2  # values of one kind needed to call another an outlier
DATE_OF_TIME = "date_of_time"
_ISO_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d[\d:.]*(?:Z|[+-]\d\d:?\d\d)?")
_OTHER_DAY = re.compile(r"T(?!00:00(?::00(?:\.0+)?)?(?:Z|[+-])).*(?:Z|[+-]\d\d:?\d\d)$")
"""A time with an offset, whose local date may differ. Midnight is taken as a plain date."""


def choose_code_field(to: str, column: SampleColumn) -> str:
    """Choose the canonical field for a column of securities' codes by its values."""
    if to == ISIN or holds_values(column, is_isin):
        return ISIN
    if to in (SECURITY, TICKER) and holds_values(column, is_japan_code):
        return JAPAN_CODE
    schemes = {detect_scheme(value) for value in column.values if value}
    by_name = "local" if to == SECURITY else to.rpartition("/")[2]
    market = ",market=GB" if is_named(column.name, LONDON_CODES) else ""
    return f"{SECURITY}/codes[scheme={(len(schemes) == 1 and schemes.pop()) or by_name}{market}]/code"


def holds_values(column: SampleColumn | None, fits: Callable[[str], bool]) -> bool:
    """Return whether a column has values of one kind, but for a few odd ones."""
    return column is not None and any(map(fits, column.values)) and mostly_fits(column, fits, _USUAL_MIN)


def choose_date_converter(column: SampleColumn | None, every: Sequence[SampleColumn | None]) -> str:
    """Choose a date column's converter. every: columns that share one day/month order."""
    values = [value for value in column.values if value] if column else []
    if any(_OTHER_DAY.search(value) for value in values) and all(map(_ISO_TIME.fullmatch, values)):
        return DATE_OF_TIME
    if values and all(value.isdecimal() for value in values):
        return "date_basic"
    order = find_date_order(every)
    return f"date_{order}_first" if order else "date_slash"


def find_date_order(columns: Sequence[SampleColumn | None]) -> str:
    """Return "day" or "month" if only that can stand first in the columns' dates; else an empty text."""
    return infer_date_order(value for column in columns if column for value in column.values) or ""
