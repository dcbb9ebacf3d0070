"""A rate limit for each caller: a burst at once, then one more at a fixed interval."""

from collections import OrderedDict
from collections.abc import Callable

CALLERS_MAX = 10_000


class RateLimiter:
    """Counts requests by caller, as a leaky bucket that drains one every `seconds`. clock: monotonic seconds.

    Memory is bounded: callers whose bucket has drained are forgotten, and above CALLERS_MAX so is the caller
    that has been idle longest.
    """

    def __init__(self, burst: int, seconds: float, clock: Callable[[], float]) -> None:
        self._burst = burst
        self._seconds = seconds
        self._clock = clock
        self._buckets = OrderedDict[str, tuple[float, float]]()  # (level, time); most recent caller last

    def __len__(self) -> int:
        return len(self._buckets)

    def wait(self, caller: str) -> float:
        """Return the seconds until the caller's next request is allowed; 0 if it is allowed now."""
        return max(0.0, (self._level(caller) + 1 - self._burst) * self._seconds)

    def count(self, caller: str) -> None:
        """Count one request."""
        self._set(caller, self._level(caller) + 1)
        while self._buckets:
            oldest = next(iter(self._buckets))
            if self._level(oldest) and len(self._buckets) <= CALLERS_MAX:
                return
            del self._buckets[oldest]

    def forgive(self, caller: str) -> None:
        """Take back the caller's last request, such as a sign-in that succeeded."""
        self._set(caller, max(0.0, self._level(caller) - 1))

    def _level(self, caller: str) -> float:
        if caller not in self._buckets:
            return 0.0
        level, at = self._buckets[caller]
        return max(0.0, level - (self._clock() - at) / self._seconds)

    def _set(self, caller: str, level: float) -> None:
        self._buckets.pop(caller, None)
        if level:
            self._buckets[caller] = level, self._clock()
