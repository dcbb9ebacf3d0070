"""The limit of the demo's waits: a slow machine may take any time, as long as the nodes make progress."""

import time
from collections.abc import Callable
from typing import Final

from node.trials.demo.errors import DemoError

STALL_SECONDS: Final = 120.0
SAMPLE_SECONDS: Final = 2.0

ProgressProbe = Callable[[], object]
"""Returns a value that changes whenever the nodes make progress."""


class StallWatch:
    """Ends one wait when its probe has returned the same value for STALL_SECONDS."""

    def __init__(self, probe: ProgressProbe, clock: Callable[[], float] = time.monotonic) -> None:
        self._probe, self._clock = probe, clock
        self._progress: object = None
        self._sampled = self._changed = clock()

    def check(self, what: str) -> None:
        """Raise DemoError if progress has stopped. what: the awaited state, for the error's text."""
        now = self._clock()
        if now - self._sampled < SAMPLE_SECONDS:
            return
        self._sampled = now
        if (progress := self._probe()) != self._progress:
            self._progress, self._changed = progress, now
        elif now - self._changed >= STALL_SECONDS:
            raise DemoError(f"the nodes made no progress for {STALL_SECONDS:.0f} s of waiting until {what}")
