"""Rate limiting for log lines that outsiders can trigger, so that they cannot flood the log or the disk."""

from typing import Any

from structlog.typing import FilteringBoundLogger

from adapters.clock import monotonic

LINES_MAX = 10
SECONDS = 60.0


class ThrottledLog:
    """A logger limited to LINES_MAX warnings a minute. The last one notes that more are suppressed."""

    def __init__(self, log: FilteringBoundLogger) -> None:
        self._log = log
        self._began = -SECONDS
        self._lines = 0

    def warning(self, event: str, **values: Any) -> None:
        """Log a warning, unless this minute's limit is reached."""
        now = monotonic()
        if now - self._began >= SECONDS:
            self._began, self._lines = now, 0
        self._lines += 1
        if self._lines < LINES_MAX:
            self._log.warning(event, **values)
        elif self._lines == LINES_MAX:
            self._log.warning(event, **values, more="not logged for a minute")
