"""Find when an awaited counterparty last sent something, and by when it usually has sent everything.

The usual time is the median of recent days on this node's ledger; with too few days there is none.
"""

from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from typing import NamedTuple

from node.consortium.network_state.market_rules import TradingClock, clock_for_security
from node.core.store import decrypted_table
from node.core.store.archived_days import skip_if_unreadable
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Words
from node.reporting.inspection.entry_times import read_entry_time
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex

DAYS_BACK, DAYS, DAYS_MIN = 14, 5, 3
LOOKED_AT_MAX = 2_000  # submissions of a day, the latest first


@dataclass(frozen=True, slots=True)
class CounterpartyTiming:
    """A counterparty's local sending times. last: its latest today. usual: when it usually finishes."""

    last: time | None
    usual: time | None


class TimingTracker:
    """Look-up of counterparties' sending times, which caches past days. Not thread-safe."""

    def __init__(self) -> None:
        self._past: dict[tuple[str, str, date], _Word | None] = {}

    def of(
        self, view: StoreReader, index: TradeIndex, institution: str, other: str, day: date
    ) -> CounterpartyTiming:
        """Return when the counterparty `other` last sent on a day, and when it usually finishes."""
        past, zone = list[datetime](), view.zone
        for back in range(1, DAYS_BACK + 1):
            place = institution, other, day - timedelta(days=back)
            if place not in self._past:
                with skip_if_unreadable(view.connection):
                    self._past[place] = _last(view, index, *place)
            if (word := self._past.get(place)) is not None and len(past) < DAYS:
                past.append(word.clock.moment(day, word.at).astimezone(zone))
        usual = sorted(past)[len(past) // 2].time() if len(past) >= DAYS_MIN else None
        last = _last(view, index, institution, other, day)
        return CounterpartyTiming(
            last.clock.moment(day, last.at).astimezone(zone).time() if last else None, usual
        )


class _Word(NamedTuple):
    """The time of a submission, on its market's clock."""

    clock: TradingClock
    at: time


def _last(view: StoreReader, index: TradeIndex, institution: str, other: str, day: date) -> _Word | None:
    """Return when the counterparty sent its last message for a trade date, if on that same day."""
    position = index.find_position(institution, other, day)
    found = _last_message_of_day(view, position, other) if position is not None else None
    if found is None:
        return None
    at, isin, country = found
    clock = clock_for_security(view.network_state.now, isin, day, country)
    shown = clock.at(at)
    return _Word(clock, shown.time()) if shown.date() == day else None


def _last_message_of_day(
    view: StoreReader, position: int, sender: str
) -> tuple[datetime, str | None, str | None] | None:
    """Return time, ISIN and market country of a sender's last message of a position's day."""
    row = decrypted_table.last_of_day(view.connection, position, sender, LOOKED_AT_MAX)
    return (read_entry_time(view.connection, row[0]), row[1], row[2]) if row is not None else None


def describe_timing(silence: CounterpartyTiming) -> Words | None:
    """Describe a counterparty's last and usual sending times; None if neither is known."""
    last, usual = (f"{at:%H:%M}" if at else "" for at in (silence.last, silence.usual))
    if not last and not usual:
        return None
    text = words("silence_since" if last else "silence_today", time=last)
    return words("silence_usual", silence=text, time=usual) if usual else words("extent", text=text)
