"""Business-day calendars: the days on which a market settles, within a known date range."""

from bisect import bisect_left
from datetime import date, timedelta
from typing import Annotated, LiteralString

from pydantic import Field, model_validator

from canonical.base import Canonical
from canonical.identifiers import Code
from canonical.problems import Problem, Rule, violation

CLOSED_MAX = 5_000  # Japan has some 20 a year
_SATURDAY = 5
_DAY = timedelta(days=1)


class Calendar(Canonical):
    """The business days of one market from `first` to `last` inclusive: all weekdays except `closed`.

    closed: the weekdays on which it does not settle, ascending. A day outside the range is unknown: it is
    reported as a problem, never assumed open.
    """

    name: Code
    first: date
    last: date
    closed: Annotated[tuple[date, ...], Field(max_length=CLOSED_MAX)] = ()

    @model_validator(mode="after")
    def _orderly(self) -> "Calendar":
        text: LiteralString
        if self.last < self.first:
            text = "the last day is before the first: correct one of the two"
            raise violation(Rule.DATE_ORDER, text)
        if list(self.closed) != sorted(set(self.closed)):
            text = "closed days must be in ascending order: sort them, each once"
            raise violation(Rule.STRUCTURE, text)
        for day in self.closed:
            if not self.covers(day) or day.weekday() >= _SATURDAY:
                text = "{day} is a weekend or outside of the calendar: leave it out"
                raise violation(Rule.OUT_OF_RANGE, text, day=day.isoformat())
        return self

    def closed_between(self, after: date, last: date) -> tuple[date, ...]:
        """Return the holidays after `after`, up to and including `last`."""
        return tuple(day for day in self.closed if after < day <= last)

    def covers(self, day: date) -> bool:
        """Return whether `day` lies within the calendar's range."""
        return self.first <= day <= self.last

    def is_open(self, day: date) -> bool:
        """Whether a day that the calendar covers is a business day."""
        place = bisect_left(self.closed, day)
        return day.weekday() < _SATURDAY and self.closed[place : place + 1] != (day,)

    def business_day_after(self, day: date, days: int) -> date | Problem:
        """The business day so many business days after `day`; with 0, `day` itself or the next open one.

        `day` need not be a business day: others may trade while this market is closed.
        """
        if not self.covers(day):
            return self._unknown(day, days)
        if not days and self.is_open(day):
            return day
        waiting, reached = days or 1, day
        while waiting and reached < self.last:
            reached += _DAY
            waiting -= self.is_open(reached)
        return reached if not waiting else self._unknown(day, days)

    def _unknown(self, day: date, days: int) -> Problem:
        known = f"{self.first} to {self.last}"
        return Problem(
            field="trade_date",
            value=day.isoformat(),
            rule=Rule.OUT_OF_RANGE,
            text=f"{days} business days after it is not known: calendar {self.name} has {known}, extend it",
        )


def calendar_named(calendars: tuple[Calendar, ...], name: str) -> Calendar | None:
    """Find a calendar by name; None if there is none."""
    return next((calendar for calendar in calendars if calendar.name == name), None)
