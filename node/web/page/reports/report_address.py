"""The address of a report: its period, cut-off and counterparty, and the links that keep them."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import date, time, timedelta
from urllib.parse import urlencode

from node.reporting.stats.report_builder import DEFAULT_CUTOFF
from node.reporting.trade_index.cash import DateRange
from node.web.page.shell.day_fields import parse_day

PATH, TRADES_PATH = "/reports", "/reports/trades"
PRESETS = (7, 30, 90, 365)  # days
DEFAULT_DAYS = 30
DAYS_MAX = 366
END_OF_DAY = "24:00"
RANKINGS = ("breaks", "late", "rate")
_CLOCK = re.compile(r"([01][0-9]|2[0-3]):[0-5][0-9]")
_YEARS = range(1900, 3000)


class ReportAddressError(Exception):
    """A parameter of a report's address is invalid. The message is the code of the text for the user."""


@dataclass(frozen=True, slots=True)
class ReportAddress:
    """A report's parameters. preset: the number of days, if the period moves with the latest trade date."""

    days: DateRange
    preset: int | None = None
    cutoff: str = f"{DEFAULT_CUTOFF:%H:%M}"
    counterparty: str = ""
    rank: str = RANKINGS[0]

    @property
    def by(self) -> time:
        """The cut-off on the trade date."""
        return time.max if self.cutoff == END_OF_DAY else time.fromisoformat(self.cutoff)

    def report(self, **changes: str | int) -> str:
        """Return the URL of this report with some fields changed."""
        return f"{PATH}?{urlencode(replace(self, **changes).parameters())}"  # type: ignore[arg-type]  # any field

    def trades(self, figure: str, **more: object) -> str:
        """Return the URL of a figure's trades, with fixed dates. more: parameters to add or replace."""
        fixed = replace(self, preset=None, rank=RANKINGS[0]).parameters()
        named = {name: value for name, value in more.items() if value}
        return f"{TRADES_PATH}?{urlencode({**fixed, 'figure': figure, **named})}"

    def parameters(self) -> dict[str, object]:
        """Return the URL parameters, without those that have their default."""
        period = {"days": self.preset} if self.preset else {"first": self.days.first, "last": self.days.last}
        default = ReportAddress(self.days)
        others = {
            "by": (self.cutoff, default.cutoff),
            "counterparty": (self.counterparty, default.counterparty),
            "rank": (self.rank, default.rank),
        }
        return {**period, **{name: value for name, (value, usual) in others.items() if value != usual}}


def parse_report_address(query: Mapping[str, str], latest: date) -> ReportAddress:
    """Read a report's URL parameters. latest: the day on which a preset ends. Raises ReportAddressError."""
    asked = {name: value.strip() for name, value in query.items() if value.strip()}
    found = ReportAddress(*_parse_period(asked, latest))
    cutoff, rank = asked.get("by", found.cutoff), asked.get("rank", found.rank)
    if cutoff != END_OF_DAY and not _CLOCK.fullmatch(cutoff):
        raise ReportAddressError("reports_wrong_cutoff")
    if rank not in RANKINGS:
        raise ReportAddressError("reports_wrong_address")
    return replace(found, cutoff=cutoff, counterparty=asked.get("counterparty", ""), rank=rank)


def _parse_period(asked: Mapping[str, str], latest: date) -> tuple[DateRange, int | None]:
    if "first" not in asked and "last" not in asked:
        preset = {str(days): days for days in PRESETS}.get(asked.get("days", str(DEFAULT_DAYS)))
        if preset is None:
            raise ReportAddressError("reports_wrong_address")
        return DateRange(latest - timedelta(days=preset - 1), latest), preset
    last = _parse_date(asked["last"]) if "last" in asked else latest
    first = _parse_date(asked["first"]) if "first" in asked else last - timedelta(days=DEFAULT_DAYS - 1)
    if first > last:
        raise ReportAddressError("reports_wrong_order")
    if (last - first).days >= DAYS_MAX:
        raise ReportAddressError("reports_wrong_length")
    return DateRange(first, last), None


def _parse_date(text: str) -> date:
    try:
        day = parse_day(text)
    except ValueError:
        raise ReportAddressError("reports_wrong_day") from None
    if day.year not in _YEARS:
        raise ReportAddressError("reports_wrong_day")
    return day
