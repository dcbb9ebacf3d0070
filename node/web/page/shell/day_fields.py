"""Read the dates that users type or paste into the page's date fields (templates/day_field.html)."""

import re
import unicodedata
from datetime import date
from typing import Annotated

from pydantic import BeforeValidator

from node.reporting.trade_index.typed_dates import normalize_dates
from node.web.api.parameters import Day

_CHARACTERS_MAX = 40
_SEPARATED = re.compile(r"(\d{4})[-/年](\d{1,2})[-/月](\d{1,2})日?")
_COMPACT = re.compile(r"(\d{4})(\d\d)(\d\d)")


def parse_day(text: str) -> date:
    """Parse a date with its year: 20 Nov 2026, 2026/11/20, 2026-11-20 or 20261120. Raises ValueError."""
    plain = unicodedata.normalize("NFKC", text).lower().strip()
    if len(plain) <= _CHARACTERS_MAX and re.search(r"\d{4}", plain):
        plain = normalize_dates(plain, date.max)
        if found := _SEPARATED.fullmatch(plain) or _COMPACT.fullmatch(plain):
            return date(*map(int, found.groups()))
    raise ValueError("not a date: write it as 20 Nov 2026 or 2026/11/20")


def to_iso_day(text: str) -> str:
    """Return a typed date in ISO form, and any other text unchanged, for the caller to reject."""
    try:
        return parse_day(text).isoformat()
    except ValueError:
        return text


def _from_text(value: object) -> object:
    return parse_day(value).isoformat() if isinstance(value, str) else value


TypedDay = Annotated[Day, BeforeValidator(_from_text)]
"""The type of a URL parameter that a date field sends."""
