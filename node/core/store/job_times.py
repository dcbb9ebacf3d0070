"""Measures how long the store's writer is busy at a stretch, during which all other work waits."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

WINDOW_SECONDS: Final = 300


class JobTimer:
    """Keeps the duration of the longest recent job. One thread measures, and any may read."""

    def __init__(self, clock: Callable[[], float] = time.perf_counter) -> None:
        self._clock = clock
        self._began: float | None = None
        self._peaks = list[tuple[float, float]]()  # end and duration of each job that no later one exceeds

    @contextmanager
    def measure(self) -> Iterator[None]:
        """Time one job. Jobs that share a transaction count as one."""
        began = self._began = self._clock()
        try:
            yield
        finally:
            ended = self._clock()
            longer = [(end, seconds) for end, seconds in self._list_recent(ended) if seconds > ended - began]
            self._peaks = [*longer, (ended, ended - began)]
            self._began = None

    def find_longest(self) -> float:
        """Return the seconds of the longest job within `WINDOW_SECONDS`, which may still be running."""
        began, now = self._began, self._clock()
        running = 0.0 if began is None else now - began
        return round(max([running, *(seconds for _, seconds in self._list_recent(now))]), 3)

    def _list_recent(self, now: float) -> list[tuple[float, float]]:
        return [(end, seconds) for end, seconds in self._peaks if end > now - WINDOW_SECONDS]
