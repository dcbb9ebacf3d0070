"""The one clock from which a node and its links read the time.

`use_clock` injects another clock into the current context. Tasks and `asyncio.to_thread` inherit it, so each
of several nodes in one process can have its own. Asynchronous waits follow the event loop's time.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from typing import Final


@dataclass(frozen=True, slots=True)
class Clock:
    """A source of time.

    microseconds: the wall clock, since 1970. monotonic: seconds that never step, for intervals.
    uptime: like monotonic, but it also counts while the machine is suspended, as a lease must.
    """

    microseconds: Callable[[], int]
    monotonic: Callable[[], float]
    uptime: Callable[[], float]


SYSTEM_CLOCK: Final = Clock(
    microseconds=lambda: time.time_ns() // 1000,
    monotonic=time.monotonic,
    uptime=lambda: time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)),
)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_clock: Final = ContextVar("clock", default=SYSTEM_CLOCK)


@contextmanager
def use_clock(clock: Clock) -> Iterator[None]:
    """Make `clock` the source of time inside the block, and for all tasks that start there."""
    token = _clock.set(clock)
    try:
        yield
    finally:
        _clock.reset(token)


def current_time(zone: tzinfo = UTC) -> datetime:
    """Return the current date and time in a time zone."""
    return (_EPOCH + timedelta(microseconds=epoch_microseconds())).astimezone(zone)


def epoch_microseconds() -> int:
    """Return the microseconds since 1970, the unit of times in the store and on the ledger."""
    return _clock.get().microseconds()


def epoch_seconds() -> float:
    """Return the seconds since 1970."""
    return epoch_microseconds() / 1_000_000


def monotonic() -> float:
    """Return seconds since an arbitrary start, unaffected by steps of the wall clock."""
    return _clock.get().monotonic()


def uptime() -> float:
    """Return monotonic seconds that include the time for which the machine was suspended."""
    return _clock.get().uptime()
