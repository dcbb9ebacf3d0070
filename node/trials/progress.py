"""Progress lines on standard error for benchmarks and drills that run for minutes.

    with RunProgress(expected_seconds=180) as progress:
        progress.step("starting three nodes")
        for number in progress.count("round", 5): ...

The lines are plain, so they suit log files, and no redrawing takes processor time from a measurement.
"""

import sys
import textwrap
import time
from collections.abc import Callable, Iterator
from threading import Event, Thread
from typing import Final, Self

COLUMNS: Final = 80
MINUTE: Final = 60
COUNT_SECONDS_MIN: Final = 10.0  # between two lines of `count`
SILENCE_SECONDS_MAX: Final = 75.0  # over a minute, so that a line a minute needs no reminder


class RunProgress:
    """A printer of a long run's steps. As a context manager, it also repeats a step that takes long.

    expected_seconds: the usual duration, printed before the first line; None if unknown.
    """

    def __init__(
        self,
        expected_seconds: float | None = None,
        *,
        quiet: bool = False,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._expected, self._quiet, self._clock = expected_seconds, quiet, clock
        self._began = self._printed = clock()
        self._step = "starting"
        self._has_ended = Event()
        self._reminders = Thread(target=self._remind, name="progress", daemon=True)

    def __enter__(self) -> Self:
        self._reminders.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._has_ended.set()
        self._reminders.join()

    def step(self, text: str) -> None:
        """Print the step that starts now, after the elapsed time."""
        self._step = text
        self._write_timed(text)

    def count(self, noun: str, total: int) -> Iterator[int]:
        """Yield 0 to `total` - 1, now and then printing "round 2 of 5" and the time left at this pace."""
        began = self._clock()
        for done in range(total):
            self._step, now = f"{noun} {done + 1:,} of {total:,}", self._clock()
            if done == 0:
                self._write_timed(self._step)
            elif now - self._printed >= COUNT_SECONDS_MIN:
                left = (now - began) / done * (total - done)
                self._write_timed(f"{self._step}, about {format_duration(left)} left")
            yield done

    def write(self, line: str) -> None:
        """Print a line as it is, such as a row of a table."""
        if self._expected is not None:
            line = f"Expected time: about {format_duration(self._expected)}.\n{line}"
        self._expected, self._printed = None, self._clock()
        if not self._quiet:
            print(line, file=sys.stderr, flush=True)

    def _write_timed(self, text: str) -> None:
        minutes, seconds = divmod(int(self._clock() - self._began), MINUTE)
        elapsed = f"{minutes:2}:{seconds:02}  "
        self.write(textwrap.fill(text, COLUMNS, initial_indent=elapsed, subsequent_indent=" " * len(elapsed)))

    def _remind(self) -> None:
        while not self._has_ended.wait(self._printed + SILENCE_SECONDS_MAX - self._clock()):
            if self._clock() - self._printed >= SILENCE_SECONDS_MAX:
                self._write_timed(f"still running: {self._step}")


def format_duration(seconds: float) -> str:
    """Format an estimate in steps of five seconds, or from a minute and a half on in minutes."""
    if seconds < 1.5 * MINUTE:
        return f"{max(5, 5 * round(seconds / 5))} seconds"
    return f"{seconds / MINUTE:,.0f} minutes"
