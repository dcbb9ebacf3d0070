"""Markets: each has a clock, business days, deadlines, settlement cycles and required trade details.

    market_of(markets, terms) -> Market | None             the market that a trade belongs to
    market_for(markets, isin, trade_date, country)         the same without its other terms

A market is master data that a network's members vote on. Contracts use the UTC offsets stored in it, because
the time zone data installed on machines differs.
"""

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from datetime import UTC, date, datetime, time, timedelta, timezone
from typing import Annotated, LiteralString

from pydantic import AfterValidator, Field, model_validator

from canonical.base import Canonical
from canonical.calendar import Calendar, calendar_named
from canonical.identifiers import Code
from canonical.problems import Rule, violation
from canonical.rules import Rules
from canonical.rules.timetable import DEADLINES_MAX, SETTLEMENT_DAYS_MAX, Deadlines, KindCycle, Settlement
from canonical.security import SecurityKind
from canonical.trade import Terms

DETAILS = (
    "venue",
    "transaction_type",
    "settlement_place",
    *(
        f"{side}_{detail}"
        for side in ("broker", "investor")
        for detail in (
            "agent",
            "participant",
            "account",
            "account_name",
            "cash_agent",
            "cash_account",
        )
    ),
)
"""The optional details of a trade that a market can require."""

_USUAL = Settlement()

CLOCK_CHANGES_MAX = 200
SHORT_DAYS_MAX = 500
SECURITIES_MAX = 300


def _known(name: str) -> str:
    if name not in DETAILS:
        text: LiteralString = "{name} is not a detail of a trade: use one of {names}"
        raise violation(Rule.NOT_ALLOWED, text, name=name, names=", ".join(DETAILS))
    return name


class ClockChange(Canonical):
    """A change of a market's UTC offset. day, at: when, in UTC. minutes: the new offset."""

    day: date
    at: time
    minutes: Annotated[int, Field(ge=-720, le=840)]

    @property
    def moment(self) -> datetime:
        """The time of the change, in UTC."""
        return datetime.combine(self.day, self.at, UTC)


class ShortDay(Canonical):
    """A day on which a market closes early, with its deadlines."""

    day: date
    remind_at: Annotated[tuple[time, ...], Field(max_length=DEADLINES_MAX)]


class Cycle(Canonical):
    """A settlement cycle: trades from `since` on settle `days` business days later.

    kind: it is for this kind of security alone; always None before matching/5.
    """

    since: date
    kind: SecurityKind | None = None
    days: Annotated[int, Field(ge=0, le=SETTLEMENT_DAYS_MAX)]


class Market(Canonical):
    """One version of a market, for trades from a date on.

    securities: its ISIN prefixes. time_zone: the clock's display name; clock: its changes, ascending.
    remind_at: the deadlines of a trade date, by that clock. calendar: the name of its business-day calendar.
    cycles: ascending for each kind. needs: the DETAILS that a trade must state.
    """

    name: Code
    from_trade_date: date
    securities: Annotated[
        tuple[Annotated[str, Field(pattern=r"^[A-Z]{2}[A-Z0-9]{0,10}$")], ...],
        Field(min_length=1, max_length=SECURITIES_MAX),
    ]
    time_zone: Code
    clock: Annotated[tuple[ClockChange, ...], Field(min_length=1, max_length=CLOCK_CHANGES_MAX)]
    calendar: Code
    remind_at: Annotated[tuple[time, ...], Field(max_length=DEADLINES_MAX)] = ()
    short_days: Annotated[tuple[ShortDay, ...], Field(max_length=SHORT_DAYS_MAX)] = ()
    cycles: Annotated[tuple[Cycle, ...], Field(min_length=1)]
    needs: Annotated[tuple[Annotated[str, AfterValidator(_known)], ...], Field(max_length=len(DETAILS))] = ()

    @model_validator(mode="after")
    def _orderly(self) -> "Market":
        for each in (self.remind_at, *(day.remind_at for day in self.short_days)):
            Deadlines(remind_at=each)  # raises where they do not rise
        rising: tuple[Sequence[date], ...] = (
            [change.moment for change in self.clock],
            [day.day for day in self.short_days],
            *([cycle.since for cycle in self._cycles_of(kind)] for kind in (None, *SecurityKind)),
        )
        text: LiteralString
        if any(list(found) != sorted(set(found)) for found in rising):
            text = "clock, short_days and cycles must be sorted by date, with each day once"
            raise violation(Rule.STRUCTURE, text)
        first_cycle = min((cycle.since for cycle in self._cycles_of(None)), default=date.max)
        if self.clock[0].day > self.from_trade_date or first_cycle > self.from_trade_date:
            text = "clock and cycles must begin no later than from_trade_date: add an entry for that day"
            raise violation(Rule.DATE_ORDER, text)
        return self

    def on_its_clock(self, moment: datetime) -> datetime:
        """Convert an aware datetime to this market's local time."""
        place = bisect_right([change.moment for change in self.clock], moment)
        ahead = self.clock[max(place, 1) - 1].minutes
        return moment.astimezone(timezone(timedelta(minutes=ahead)))

    def moment_of(self, day: date, at: time) -> datetime:
        """Return the aware datetime of a local day and time; the later one if it occurs twice."""
        first, *later = self.clock
        for change in reversed(later):
            moment = datetime.combine(day, at, timezone(timedelta(minutes=change.minutes)))
            if moment >= change.moment:
                return moment
        return datetime.combine(day, at, timezone(timedelta(minutes=first.minutes)))

    def deadlines_on(self, day: date, calendars: tuple[Calendar, ...]) -> Deadlines:
        """Return a trade date's deadlines. If the market is closed, trades are alleged at once."""
        calendar = calendar_named(calendars, self.calendar)
        if calendar is not None and calendar.covers(day) and not calendar.is_open(day):
            return Deadlines(allege_at_once=True)
        short = next((each.remind_at for each in self.short_days if each.day == day), None)
        return Deadlines(remind_at=self.remind_at if short is None else short)

    def settlement_days(self, day: date) -> int:
        """Return the number of business days from a trade date to settlement, whatever the kind."""
        return next(cycle.days for cycle in reversed(self._cycles_of(None)) if cycle.since <= day)

    def _cycles_of(self, kind: SecurityKind | None) -> list[Cycle]:
        return [cycle for cycle in self.cycles if cycle.kind is kind]

    @property
    def has_cycles_by_kind(self) -> bool:
        """Whether a cycle is for one kind of security, which needs matching/5."""
        return any(cycle.kind is not None for cycle in self.cycles)

    def rules_on(self, day: date, rules: Rules, calendars: tuple[Calendar, ...]) -> Rules:
        """Complete a relationship's rules with this market's deadlines and settlement cycle.

        Agreed deadlines apply by this market's clock. Agreed settlement days apply if they differ from the
        default and use this market's calendar: a network file does not distinguish a stated default from an
        omitted value. Agreed cycles by kind apply if they use this market's calendar.
        """
        changes: dict[str, object] = {}
        if not rules.deadlines.remind_at:
            changes["deadlines"] = self.deadlines_on(day, calendars).beside(rules.deadlines)
        changes["settlement"] = self._settlement_on(day, rules.settlement)
        return rules.model_copy(update=changes)

    def _settlement_on(self, day: date, agreed: Settlement) -> Settlement:
        is_here = agreed.calendar == self.calendar
        is_usual = (agreed.days, agreed.calendar) == (_USUAL.days, _USUAL.calendar)
        by_kind = {cycle.kind: cycle.days for cycle in self.cycles if cycle.kind and cycle.since <= day}
        by_kind |= {cycle.kind: cycle.days for cycle in agreed.by_kind or () if is_here}
        return Settlement(
            days=agreed.days if is_here and not is_usual else self.settlement_days(day),
            calendar=self.calendar,
            by_kind=tuple(KindCycle(kind=kind, days=days) for kind, days in by_kind.items()) or None,
        )


def market_of(markets: Iterable[Market], terms: Terms) -> Market | None:
    """Find the market that a trade belongs to; None if there is none."""
    isin = terms.instrument.isin
    return market_for(markets, isin, terms.trade_date, terms.market_country) if isin is not None else None


def market_for(markets: Iterable[Market], isin: str, day: date, country: str | None = None) -> Market | None:
    """Find the market with the longest prefix of an ISIN; None if none matches.

    Of a market's versions in force on the trade date, the last one applies. country: of the trade's market,
    which stands in for an ISIN of another country.
    """
    isin = country if country and not isin.startswith(country) else isin
    holding = {market.name: market for market in markets if market.from_trade_date <= day}
    fitting = [
        (max(len(each) for each in market.securities if isin.startswith(each)), market)
        for market in holding.values()
        if isin.startswith(market.securities)
    ]
    return max(fitting, key=lambda found: found[0])[1] if fitting else None
