"""Waits that fail when progress stops, however long the work takes on this machine.

Nodes and inboxes register with `watch_progress` when they start. A wait goes on for as long as any of them
receives, applies or delivers something. The blocking counterpart of `until` is in running_node.py.

Wait for a state, never for a duration: use `until` or `while_progressing` from `waits.py`, or the blocking
`until` from `running_node.py`. They fail once no node or inbox has received, applied or delivered anything
for 60 real or 20 virtual seconds. Register any other sign of progress with `watch_progress`. As a guard
against endless work, a test ends after five minutes unless it has its own `timeout` marker, and the gate
after 88.
"""

import asyncio
import sqlite3
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing
from functools import partial
from pathlib import Path

STALL_SECONDS = 60.0
VIRTUAL_STALL_SECONDS = 20.0
_SAMPLES = 4  # in each stall period; a shorter wait never reads the progress
_STORE_PROGRESS = """
    SELECT (SELECT value FROM setting WHERE name = 'head'), COUNT(*), SUM(state = 'stored'),
        (SELECT COUNT(delivered) FROM delivery)
    FROM raw
"""

_watched: dict[object, Callable[[], object]] = {}


async def until(condition: Callable[[], object], seconds: float | None = None) -> None:
    """Wait until the condition holds. Raise TimeoutError after `seconds` without progress."""
    async with while_progressing(seconds):
        pause = 0.01
        while True:
            before = time.thread_time()
            if condition():
                return
            await asyncio.sleep(pause if _is_virtual() else choose_pause(0.005, before))
            pause = min(2 * pause, 0.05)


@asynccontextmanager
async def while_progressing(seconds: float | None = None) -> AsyncIterator[None]:
    """Like `asyncio.timeout`, but count the time from the last progress."""
    loop = asyncio.get_running_loop()
    detector = StallDetector(seconds or (VIRTUAL_STALL_SECONDS if _is_virtual() else STALL_SECONDS))

    def check() -> None:
        nonlocal timer
        if detector.take_sample():
            timeout.reschedule(loop.time())
        else:
            timer = loop.call_later(detector.interval, check)

    async with asyncio.timeout(None) as timeout:
        timer = loop.call_later(detector.interval, check)
        try:
            yield
        finally:
            timer.cancel()


class StallDetector:
    """Decides when one wait has seen no progress for `seconds`."""

    def __init__(self, seconds: float = STALL_SECONDS) -> None:
        self.interval = seconds / _SAMPLES
        self._sampled = time.monotonic()
        self._progress: list[object] | None = None
        self._unchanged = 0

    def is_stalled(self) -> bool:
        """Return whether a polling loop should give up."""
        if time.monotonic() - self._sampled < self.interval:
            return False
        self._sampled = time.monotonic()
        return self.take_sample()

    def take_sample(self) -> bool:
        """Read the progress, and return whether it has stopped. Call this once in each `interval`."""
        progress = [read() for read in list(_watched.values())]
        self._unchanged = self._unchanged + 1 if progress == self._progress else 0
        self._progress = progress
        return self._unchanged >= _SAMPLES


def choose_pause(shortest: float, before: float) -> float:
    """Poll a costly condition less often, to leave the processor to the nodes. before: a `thread_time`."""
    return min(shortest + 4 * (time.thread_time() - before), 1)


def watch_progress(read: Callable[[], object]) -> None:
    """Count each change of a value as progress, until the end of the test file."""
    _watched[read] = read


def watch_store(path: Path) -> None:
    """Count a node's messages, ledger blocks and deliveries as progress."""
    _watched[path] = partial(_read_store_progress, path)


def forget_watched() -> None:
    """Stop watching the nodes and inboxes of an earlier test file."""
    _watched.clear()


def _read_store_progress(path: Path) -> object:
    try:
        with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True, timeout=0)) as connection:
            return connection.execute(_STORE_PROGRESS).fetchone()
    except sqlite3.Error:  # not created yet, or removed or damaged by the test
        return None


def _is_virtual() -> bool:
    return hasattr(asyncio.get_running_loop(), "virtual_time")
