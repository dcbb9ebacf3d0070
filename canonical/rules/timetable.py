"""Timing rules: the settlement cycle in business days, and the deadlines of a trade date."""

from datetime import time
from functools import lru_cache
from typing import Annotated, ClassVar, LiteralString

from pydantic import Field, model_validator

from canonical.identifiers import Code
from canonical.problems import Rule, violation
from canonical.rules.clause import Clause
from canonical.security import SecurityKind, SecurityTerms

SETTLEMENT_DAYS_MAX = 10
DEADLINES_MAX = 8
KNOWN_MAX = 100
NEXT_DAY = ("JP1", "GB", "US912")
"""The beginnings of the ISINs of JGBs, gilts and US Treasuries."""


class KindCycle(Clause):
    """The settlement cycle of one kind of security, in business days."""

    kind: SecurityKind
    days: Annotated[int, Field(ge=0, le=SETTLEMENT_DAYS_MAX)]


class Settlement(Clause):
    """The settlement cycle: `days` business days of `calendar`. Japanese shares settle on T+2.

    by_kind: the kinds of securities that settle otherwise. Unless it names government bonds, JGBs, gilts and
    US Treasuries settle on T+1.
    """

    SINCE_MATCHING_5: ClassVar[tuple[str, ...]] = ("by_kind",)

    days: Annotated[int, Field(ge=0, le=SETTLEMENT_DAYS_MAX)] = 2
    calendar: Code = "JPX"
    by_kind: Annotated[tuple[KindCycle, ...], Field(min_length=1)] | None = None

    @model_validator(mode="after")
    def _each_kind_once(self) -> "Settlement":
        kinds = [cycle.kind for cycle in self.by_kind or ()]
        if len(set(kinds)) < len(kinds):
            raise violation(Rule.DUPLICATE, "by_kind names a kind of security twice: give each one cycle")
        return self

    def for_security(self, security: SecurityTerms | None) -> "Settlement":
        """Return this cycle with the `days` of one security."""
        if security is None or security.kind is None:
            return self
        is_next_day = security.kind is SecurityKind.GOVERNMENT_BOND and security.isin.startswith(NEXT_DAY)
        agreed = (cycle.days for cycle in self.by_kind or () if cycle.kind is security.kind)
        return self.model_copy(update={"days": next(agreed, 1 if is_next_day else self.days)})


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
            text = "times must be in ascending order: sort them"
            raise violation(Rule.STRUCTURE, text)
        return self


@lru_cache(KNOWN_MAX)
def _deadlines(remind_at: tuple[time, ...], allege_at_once: bool) -> Deadlines:  # noqa: FBT001 - asked for by place
    """Build deadlines, cached: a network's are needed for each of its messages."""
    return Deadlines(remind_at=remind_at, allege_at_once=allege_at_once)
