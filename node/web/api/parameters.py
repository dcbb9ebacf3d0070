"""Types for query parameters: dates and times in the one format that the API documents."""

import datetime
import re
from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, WithJsonSchema

from canonical.problems import Rule, violation

_DAY = r"[0-9]{4}-[0-9]{2}-[0-9]{2}"
CLOCK_TIME = r"([01][0-9]|2[0-3]):[0-5][0-9](:[0-5][0-9])?"


def _day(value: Any) -> Any:
    if isinstance(value, str) and not re.fullmatch(_DAY, value):
        raise violation(Rule.MALFORMED, "not a date: write it as 2026-11-20")
    return value


def _time(value: Any) -> Any:
    if isinstance(value, str) and not re.fullmatch(CLOCK_TIME, value):
        raise violation(Rule.MALFORMED, "not a time: write it as 15:30, in the network's time zone")
    return value


Day = Annotated[datetime.date, BeforeValidator(_day)]
ClockTime = Annotated[
    datetime.time,
    BeforeValidator(_time),
    WithJsonSchema({"type": "string", "pattern": f"^{CLOCK_TIME}$"}, mode="validation"),
]
"""A time of day in the network's time zone, without an offset."""


class NoParameters(BaseModel, extra="forbid"):
    """The query model of an endpoint that takes no parameters."""


class CashExportQuery(BaseModel, frozen=True, extra="forbid"):
    """The parameters of /v1/cash.csv."""

    settlement_date: Day | None = None


class FundExportQuery(BaseModel, frozen=True, extra="forbid"):
    """The parameters of /v1/funds.csv."""

    trade_date: Day | None = None
    settlement_date: Day | None = None
