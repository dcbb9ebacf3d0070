"""Timing rules: the settlement cycle in business days, and the deadlines of a trade date."""

from datetime import time
from functools import lru_cache
from typing import Annotated, LiteralString

from pydantic import Field, model_validator

from canonical.identifiers import Code
from canonical.problems import Rule, violation
from canonical.rules.clause import Clause

SETTLEMENT_DAYS_MAX = 10
DEADLINES_MAX = 8
KNOWN_MAX = 100


class Settlement(Clause):
    """The settlement cycle: `days` business days of `calendar`. Japanese shares settle on T+2."""

    days: Annotated[int, Field(ge=0, le=SETTLEMENT_DAYS_MAX)] = 2
    calendar: Code = "JPX"


class Deadlines(Clause):
    """The times of the trade date, by the network's clock, at which unmatched trades are reported.

    Asset managers want confirmed data by 16:00; the exchange closes at 15:30. allege_at_once: a trade is
    alleged to the side that has not submitted it at once, not at the next deadline. After the last deadline
    of its trade date, a trade is always alleged at once.
    """

    remind_at: Annotated[tuple[time, ...], Field(max_length=DEADLINES_MAX)] = ()
    allege_at_once: bool = False

    def beside(self, own: "Deadlines") -> "Deadlines":
        """Return these times for rules that name none, keeping `allege_at_once` if either sets it."""
        return _deadlines(self.remind_at, self.allege_at_once or own.allege_at_once)

    @model_validator(mode="after")
    def _rising(self) -> "Deadlines":
        times = list(self.remind_at)
        text: LiteralString
        if any(one.tzinfo is not None or one.microsecond for one in times):
            text = "a deadline is a time such as 16:00:00, without a zone"
            raise violation(Rule.MALFORMED, text)
        if times != sorted(set(times)):
            text = "times rise: sort them"
            raise violation(Rule.STRUCTURE, text)
        return self


@lru_cache(KNOWN_MAX)
def _deadlines(remind_at: tuple[time, ...], allege_at_once: bool) -> Deadlines:  # noqa: FBT001 - asked for by place
    """Build deadlines, cached: a network's are needed for each of its messages."""
    return Deadlines(remind_at=remind_at, allege_at_once=allege_at_once)
