"""Alarms for clients that have sent nothing today, later than they usually start."""

import datetime
import sqlite3
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing
from zoneinfo import ZoneInfo

from adapters.messages import CodedText
from canonical.contracts.facade import TRADED_BEGIN, TradedIn
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import from_microseconds, to_microseconds
from node.consortium.network_state.market_rules import TradingClock, clock_for_market
from node.consortium.setup.settings import NodeSettings
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, fetch_all, read_store

DAYS = 5  # past days with traffic to compare with
DAYS_BACK = 14
MESSAGES_MAX = 50_000  # scanned per past day; clients that first sent later are not watched
_SATURDAY = 5

FirstMessageTimes = dict[str, datetime.time]
"""The local time of each client's first message on a day."""

_TRADED = "SELECT key, value FROM state WHERE key >= ? AND key < ? AND substr(key, -10) >= ?"


class SilentClientDetector:
    """Detector of clients that have sent nothing by their usual time on a business day.

    Each follows the clock and calendar of its market, or the network's if it has several markets or none.
    """

    def __init__(self) -> None:
        self._traded: tuple[datetime.date, dict[str, set[str]]] = datetime.date.min, {}
        self._in_market: dict[str, _SendingHistory] = {}

    def check(self, settings: NodeSettings, network: Network, now: datetime.datetime) -> dict[str, CodedText]:
        """Return alarm texts, by key, for overdue clients. now: in the network's time zone."""
        found = dict[str, CodedText]()
        with closing(read_store(settings.data_folder / STORE_FILE)) as connection:
            if network.markets and self._traded[0] != now.date():
                self._traded = now.date(), _traded(connection, now.date() - datetime.timedelta(DAYS_BACK))
            groups = defaultdict[str, set[str]](set)
            for client in settings.clients:
                markets = self._traded[1].get(client.institution, set())
                groups[next(iter(markets)) if len(markets) == 1 else ""].add(client.name)
            moment = now.replace(tzinfo=ZoneInfo(network.time_zone))
            late = datetime.timedelta(seconds=settings.alarms.client_late_seconds)
            for market, names in groups.items():
                clock = clock_for_market(network, market, now.date())
                there = clock.at(moment).replace(tzinfo=None)
                if _is_business_day(network, clock, there.date()):
                    habits = self._in_market.setdefault(market, _SendingHistory())
                    usual = habits.silent_ones(connection, network, clock, names, there.date())
                    found |= _build_alarms(clock, {name: at for name, at in usual if there > at + late})
        return found


class _SendingHistory:
    """Cache of clients' first message times on past days, in one time zone."""

    def __init__(self) -> None:
        self._past: dict[datetime.date, FirstMessageTimes] = {}
        self._today = datetime.date.min
        self._senders: set[str] = set()
        self._looked_at = 0

    def silent_ones(
        self,
        connection: sqlite3.Connection,
        network: Network,
        clock: TradingClock,
        names: set[str],
        today: datetime.date,
    ) -> Iterator[tuple[str, datetime.datetime]]:
        """Yield the clients in `names` that have sent nothing today, each with its usual deadline."""
        usual = dict(_usual(self._last_days(connection, network, clock, today)))
        senders = self._senders_today(connection, clock, today) if usual else frozenset[str]()
        for name, at in usual.items():
            if name in names - senders:
                yield name, datetime.datetime.combine(today, at)

    def _last_days(
        self, connection: sqlite3.Connection, network: Network, clock: TradingClock, today: datetime.date
    ) -> list[FirstMessageTimes]:
        """Return the market's last DAYS business days with traffic; empty if there are fewer."""
        before, self._past, days = self._past, {}, []
        for back in range(1, DAYS_BACK + 1):
            day = today - datetime.timedelta(days=back)
            self._past[day] = before[day] if day in before else _first(connection, day, clock)
            is_working = clock.market is None or _is_business_day(network, clock, day)
            days += [self._past[day]] if self._past[day] and is_working else []
            if len(days) == DAYS:
                return days
        return []

    def _senders_today(
        self, connection: sqlite3.Connection, clock: TradingClock, today: datetime.date
    ) -> frozenset[str]:
        """Return the clients that have sent something today, scanning only new arrivals."""
        if today != self._today:
            self._today, self._senders = today, set()
            self._looked_at = _first_id(connection, today, clock) - 1
        query = "SELECT client, MAX(id) FROM raw WHERE id > ? GROUP BY +client"
        for client, last in fetch_all(connection, declare(query, "raw"), self._looked_at):
            self._senders.add(client)
            self._looked_at = max(self._looked_at, last)
        return frozenset(self._senders)


def _build_alarms(clock: TradingClock, silent: dict[str, datetime.datetime]) -> dict[str, CodedText]:
    where = f" ({clock.name})" if clock.name else ""
    return {
        f"client silent/{name}": CodedText(
            "alarm_client_silent", client=name, days=DAYS, time=f"{at:%H:%M}{where}"
        )
        for name, at in silent.items()
    }


def _traded(connection: sqlite3.Connection, since: datetime.date) -> dict[str, set[str]]:
    """Return the markets in which each institution has traded since a day."""
    found = defaultdict[str, set[str]](set)
    upto = TRADED_BEGIN[:-1] + chr(ord(TRADED_BEGIN[-1]) + 1)
    for key, value in fetch_all(connection, declare(_TRADED, "state"), TRADED_BEGIN, upto, since.isoformat()):
        for lei in key.split("/")[1:3]:
            found[lei].update(TradedIn.model_validate_json(value).markets)
    return dict(found)


def _usual(days: list[FirstMessageTimes]) -> Iterator[tuple[str, datetime.time]]:
    """Yield each client that sent on all of the days, with its latest first-message time."""
    for name in days[0] if days else ():
        if all(name in first for first in days):
            yield name, max(first[name] for first in days)


def _first(connection: sqlite3.Connection, day: datetime.date, clock: TradingClock) -> FirstMessageTimes:
    begins, ends = (_first_id(connection, date, clock) for date in (day, day + datetime.timedelta(days=1)))
    query = (
        "SELECT client, MIN(received) FROM"
        " (SELECT client, received FROM raw WHERE id >= ? AND id < ? ORDER BY id LIMIT ?) GROUP BY client"
    )
    rows = fetch_all(connection, declare(query, "raw"), begins, ends, MESSAGES_MAX)
    return {client: clock.at(from_microseconds(received)).time() for client, received in rows}


def _first_id(connection: sqlite3.Connection, day: datetime.date, clock: TradingClock) -> int:
    """Find the first raw message id from `day` on, by bisection: ids follow arrival order."""
    at = to_microseconds(clock.moment(day, datetime.time()))
    query = "SELECT COALESCE(MAX(id), 0) + 1 FROM raw"
    low, high = 0, connection.execute(declare(query, "raw")).fetchone()[0]
    while low < high:
        middle = (low + high) // 2
        row = connection.execute(
            declare("SELECT id, received FROM raw WHERE id >= ? ORDER BY id LIMIT 1", "raw"), (middle,)
        ).fetchone()
        if row is None or row[1] >= at:
            high = middle
        else:
            low = row[0] + 1
    return int(low)


def _is_business_day(network: Network, clock: TradingClock, day: datetime.date) -> bool:
    """Check the market's calendar, or all calendars if there is no market; by default, weekdays."""
    own = clock.market.calendar if clock.market is not None else None
    calendars = [calendar for calendar in network.calendars if own in (None, calendar.name)]
    known = [calendar.is_open(day) for calendar in calendars if calendar.covers(day)]
    return any(known) if known else day.weekday() < _SATURDAY
