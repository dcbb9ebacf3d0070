"""The rows of a report's tables and charts, and the wording of its figures."""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from decimal import ROUND_HALF_UP, Decimal
from functools import cache
from typing import NamedTuple

from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.open_trades.break_texts import field_name, for_screen
from node.reporting.breaks.touches.cures import name_cause
from node.reporting.stats.period_figures import (
    BREAKS,
    PeriodFigures,
    group_figures,
    parse_cause,
    sum_figures,
)
from node.reporting.stats.period_trades import PeriodTrade, TradeOutcome
from node.reporting.trade_index.cash import DateRange
from node.web.page.shell.renderer import Translator, in_language

DAILY_DAYS_MAX, WEEKLY_DAYS_MAX = 35, 190  # the longest periods with a column for each day, or each week
STRAIGHT, STOPPED = "straight", "stopped"  # the trades without a touch, and the messages without a trade
TOUCH_FIGURES = {f"touch.{cause}": cause for cause in TouchCause}
_REJECTIONS = {"response": "reports_rejected_trade", "affirmation": "reports_rejected_figures"}
_FIELD = re.compile(r"[a-z_]{1,40}")
_TENTH = Decimal("0.1")
_UNITS = (("days", 86_400), ("hours", 3_600), ("minutes", 60), ("reports_seconds", 1))


class TimeRow(NamedTuple):
    """The figures of a day, or of the part of a week or month that lies in the period."""

    days: DateRange
    figures: PeriodFigures


class CounterpartyRow(NamedTuple):
    """The figures of one counterparty."""

    lei: str
    name: str
    figures: PeriodFigures


@dataclass(frozen=True, slots=True)
class ReportTables:
    """A report's figures. step: what a row of `times` covers: day, week or month.

    counterparties: in the chosen ranking. worst: the one with the most breaks, if there are any.
    """

    total: PeriodFigures
    step: str
    times: list[TimeRow]
    counterparties: list[CounterpartyRow]
    worst: CounterpartyRow | None


def build_report_tables(
    trades: Sequence[PeriodTrade], days: DateRange, rank: str, name_of: Callable[[str], str]
) -> ReportTables:
    """Add up a period's trades in total, over time and by counterparty."""
    length = (days.last - days.first).days + 1
    step = "day" if length <= DAILY_DAYS_MAX else "week" if length <= WEEKLY_DAYS_MAX else "month"
    bounds = cache(lambda ordinal: _bounds(date.fromordinal(ordinal), step, days))
    times = group_figures(trades, lambda trade: bounds(trade.row.trade_date))
    firms = group_figures(trades, lambda trade: trade.row.counterparty)
    rows = [CounterpartyRow(lei, name_of(lei), figures) for lei, figures in firms.items()]
    broken = [row for row in rows if row.figures.counts[BREAKS]]
    return ReportTables(
        total=sum_figures(trades),
        step=step,
        times=[TimeRow(DateRange(*one), times[one]) for one in sorted(times)],
        counterparties=sorted(rows, key=lambda row: _badness(row, rank)),
        worst=min(broken, key=lambda row: _badness(row, BREAKS), default=None),
    )


def _bounds(day: date, step: str, period: DateRange) -> tuple[date, date]:
    first = last = day
    if step == "week":
        first = day - timedelta(days=day.weekday())
        last = first + timedelta(days=6)
    elif step == "month":
        first = day.replace(day=1)
        last = (first + timedelta(days=31)).replace(day=1) - timedelta(days=1)
    return max(first, period.first), min(last, period.last)


def _badness(row: CounterpartyRow, rank: str) -> tuple[Decimal | int, int, int, str]:
    """Sort the worst first. Ties go to more breaks, then to more trades that missed the cut-off."""
    counts, share = row.figures.counts, row.figures.on_time_share
    first = (1 if share is None else share) if rank == "rate" else -counts[rank]
    return first, -counts[BREAKS], -counts[TradeOutcome.LATE] - counts[TradeOutcome.OPEN], row.name


@dataclass(frozen=True, slots=True)
class ReportWording:
    """Formats a report's figures in one language."""

    say: Translator

    def rate(self, figures: PeriodFigures) -> str:
        """Format the same-day match rate."""
        return self.share(figures.counts[TradeOutcome.ON_TIME], figures.due)

    def share(self, part: int, whole: int) -> str:
        """Format a share in percent. It is never rounded to 0% or 100%."""
        if not whole:
            return "–"
        percent = (Decimal(100 * part) / whole).quantize(_TENTH, ROUND_HALF_UP)
        if 0 < part < whole:
            percent = min(max(percent, _TENTH), 100 - _TENTH)
        return f"{percent.normalize():f}%"

    def money(self, amount: Decimal, currency: str) -> str:
        """Format a sum with at least the decimals of its currency."""
        return self.say.money(amount, currency)

    def duration(self, seconds: Decimal) -> str:
        """Format a duration in its two largest units: "3 min 20 s"."""
        for place, (name, size) in enumerate(_UNITS):
            count, rest = divmod(int(seconds), size)
            if count:
                smaller = [(one, rest // part) for one, part in _UNITS[place + 1 : place + 2] if rest >= part]
                parts = (self.say(unit, count=number) for unit, number in ((name, count), *smaller))
                return self.say("reports_unit_gap").join(parts)
        return self.say("reports_instant")

    def days(self, days: DateRange) -> str:
        """Format a period, or its date if it has one day."""
        if days.first == days.last:
            return self.say.day(days.first)
        return self.say("reports_range", first=days.first, last=days.last)

    def trades(self, count: int) -> str:
        """Format a number of trades."""
        return self.say("reports_one_trade" if count == 1 else "reports_many_trades", count=count)

    def figure(self, name: str) -> str:
        """Return the title of a figure; empty if there is no such figure."""
        if name in TOUCH_FIGURES:
            return in_language(name_cause(TOUCH_FIGURES[name]), self.say.language)
        cause = parse_cause(name)
        if cause is None:
            return self.say.texts.get(f"reports_figure_{name}", "")
        if not cause.field:
            return self.say("reports_no_cause")
        if cause.field in _REJECTIONS:
            return self.say(_REJECTIONS[cause.field])
        if not _FIELD.fullmatch(cause.field):
            return ""
        field = in_language(for_screen(field_name(cause.field)), self.say.language)
        field = field[:1].upper() + field[1:]
        texts = self.say.texts
        how = texts.get(f"reports_step_{cause.parts_at}") or texts.get(f"reports_kind_{cause.kind}")
        return self.say("reports_cause", field=field, how=how) if how else field
