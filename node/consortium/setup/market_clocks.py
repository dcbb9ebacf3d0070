"""Deriving a market's UTC offsets from its time zone, when a file does not list them.

Members vote on the explicit offsets, because time zone databases differ between machines.
"""

from collections.abc import Iterator, Mapping
from datetime import UTC, date, datetime, time, timedelta
from typing import Any
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from canonical.market import ClockChange
from node.consortium.setup.cards import SetupError

YEARS = 20  # so that extending a calendar needs no new clock changes
_NEVER = date(2100, 1, 1)  # placeholder: a market without a calendar is rejected anyway
_FIRST_YEAR = 1970  # earlier trade dates are rejected
_DAY, _MINUTE = timedelta(days=1), timedelta(minutes=1)


def with_clock(market: Mapping[str, Any], since: date) -> dict[str, Any]:
    """Add UTC offsets to a market's TOML table. since: the default first trade date. Raises SetupError."""
    whole = {"from_trade_date": since, **market}
    zone, first = whole.get("time_zone"), whole["from_trade_date"]
    if "clock" not in whole and isinstance(zone, str) and isinstance(first, date):
        whole["clock"] = tuple(_changes(_zone(zone), first.year))
    return whole


def with_clocks(plan: Mapping[str, Any]) -> dict[str, Any]:
    """Add UTC offsets to all markets of a plan, starting from the first day of each one's calendar."""
    markets, calendars = plan.get("markets", ()), plan.get("calendars", ())
    if not are_tables(markets) or not are_tables(calendars):
        return dict(plan)  # validation reports this later
    first = {one.get("name"): one.get("first") for one in calendars}
    known = [with_clock(one, first.get(one.get("calendar")) or _NEVER) for one in markets]
    return {**plan, **({"markets": known} if known else {})}


def are_tables(given: object) -> bool:
    """Return whether a plan's value is an array of tables."""
    return isinstance(given, list | tuple) and all(isinstance(one, Mapping) for one in given)


def _zone(name: str) -> ZoneInfo:
    try:
        return ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError) as error:
        raise SetupError(
            f"time_zone: {name} is not a known time zone: give one such as Europe/London"
        ) from error


def _changes(zone: ZoneInfo, first_year: int) -> Iterator[ClockChange]:
    """Yield the UTC offset at the start of `first_year`, then each change for YEARS years."""
    day = datetime(max(first_year, _FIRST_YEAR), 1, 1, tzinfo=UTC)
    yield _change(day, zone)
    while day.year < min(first_year + YEARS, date.max.year):
        following = day + _DAY
        if _ahead(following, zone) != _ahead(day, zone):
            moment = day
            while _ahead(moment, zone) == _ahead(day, zone):
                moment += _MINUTE
            yield _change(moment, zone)
        day = following


def _change(moment: datetime, zone: ZoneInfo) -> ClockChange:
    return ClockChange(day=moment.date(), at=time(moment.hour, moment.minute), minutes=_ahead(moment, zone))


def _ahead(moment: datetime, zone: ZoneInfo) -> int:
    """Return a zone's UTC offset in minutes."""
    ahead = moment.astimezone(zone).utcoffset()
    assert ahead is not None, "a time of a zone has one"
    return ahead // _MINUTE
