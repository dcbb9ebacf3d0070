"""Run background work in threads, throttled so that it does not slow the node."""

import asyncio
import threading
from collections.abc import Callable
from contextvars import copy_context
from typing import TypeVar

from adapters.clock import monotonic

GENTLE_SHARE = 0.25  # the share of time spent working; the rest is the node's

Found = TypeVar("Found")


class _EndedError(Exception):
    """The node is stopping, so the thread abandons its work."""


class ThrottledRunner:
    """Runs work in a thread that mostly sleeps, and stops it before the node closes the store."""

    def __init__(self) -> None:
        self._ended = threading.Event()
        self._began = monotonic()

    def pause(self) -> None:
        """Sleep in proportion to the time just worked. Raises once the runner is cancelled."""
        if self._ended.wait((monotonic() - self._began) * (1 / GENTLE_SHARE - 1)):
            raise _EndedError
        self._began = monotonic()

    async def run(self, work: Callable[[], Found]) -> Found:
        """Run `work` in a thread and return its result. It should call `pause` regularly."""
        self._began = monotonic()
        working = asyncio.get_running_loop().run_in_executor(None, copy_context().run, work)
        try:
            return await asyncio.shield(working)
        except asyncio.CancelledError:
            self._ended.set()
            await asyncio.wait([working])
            working.exception()  # retrieve the expected error, so that asyncio does not log it
            raise
