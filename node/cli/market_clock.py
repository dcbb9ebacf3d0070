"""Format times in the market's time zone. Each screen names the zone once; --json uses UTC."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final
from zoneinfo import ZoneInfo

USUAL: Final = timedelta(minutes=1)  # the normal time to deliver an answer


@dataclass(frozen=True, slots=True)
class MarketClock:
    """A converter of times to and from the market's time zone, as named in the network file."""

    time_zone: str

    def at(self, moment: datetime | None) -> str:
        """Format a time in the market's zone, to the second; "-" for None."""
        if moment is None:
            return "-"
        return moment.astimezone(ZoneInfo(self.time_zone)).strftime("%Y-%m-%d %H:%M:%S")

    def format_ready_since(self, queued: datetime | None, delivered: datetime | None) -> str:
        """Return ", ready since TIME" if an answer was delivered a minute or more after being queued."""
        if queued is None or delivered is None or delivered - queued < USUAL:
            return ""
        return f", ready since {self.at(queued)}"

    def localize(self, typed: datetime | None) -> datetime | None:
        """Interpret an operator's time without a zone as market time."""
        return typed.replace(tzinfo=ZoneInfo(self.time_zone)) if typed is not None else None
