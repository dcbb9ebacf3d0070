"""Detect changes of the store for open pages by polling it, without involving the node.

The store is polled on demand, and repeatedly only while a page waits. Beside a busy node none does, because
pages pause after each change.
"""

import asyncio
import sqlite3
from contextlib import closing

import structlog

from adapters.clock import epoch_microseconds, epoch_seconds, monotonic
from adapters.errors import YakujoError
from node.consortium.setup.settings import NodeSettings
from node.core.store.store import STORE_FILE, read_store
from node.pipeline.clients.blotter_folder import read_blotters_mark
from node.reporting.trade_index.pending_updates import LATE_SECONDS, LEFT_SECONDS

LOOK_SECONDS = 0.1  # minimum between polls; callers in between share the last result
AGAIN_SECONDS = 2.0
SETTLED_SECONDS = (LATE_SECONDS + 0.1, LEFT_SECONDS + 0.5)  # after a change, notify again at these delays

log = structlog.get_logger(__name__)


class StoreChangeWatcher:
    """Polls the store and wakes the pages that wait for a change. Use in the event loop only."""

    def __init__(self, settings: NodeSettings) -> None:
        self._file = settings.data_folder / STORE_FILE
        self._connection: sqlite3.Connection | None = None
        self._mark = epoch_microseconds()  # open pages may still hold marks from before a restart
        self._changed, self._is_waited_for = asyncio.Event(), asyncio.Event()
        self._seen: tuple[int, int, int] | None = None
        self._next_look = 0.0
        self._again = list[float]()

    @property
    def mark(self) -> int:
        """A counter that changes whenever the store may have changed."""
        if monotonic() >= self._next_look:
            self._look()
        return self._mark

    async def run(self) -> None:
        """Poll the store while pages wait, until cancelled."""
        while True:
            try:
                with closing(read_store(self._file)) as self._connection:
                    self._seen = None
                    while self._look():
                        await self._is_waited_for.wait()
                        await asyncio.sleep(LOOK_SECONDS)
            except (sqlite3.Error, YakujoError, OSError) as error:
                self._cannot_read(error)
            finally:
                self._connection = None
            await asyncio.sleep(AGAIN_SECONDS)

    def tell(self) -> None:
        """Advance the change counter and wake the waiting pages."""
        self._mark += 1
        self._is_waited_for.clear()
        self._changed.set()
        self._changed.clear()

    async def after(self, mark: int) -> int:
        """Wait until the change counter differs from `mark`, and return it."""
        while self.mark == mark:
            self._is_waited_for.set()
            await self._changed.wait()
        return self._mark

    def _look(self) -> bool:
        """Poll the store once, notify on a change, and return whether it is readable."""
        if self._connection is None:
            return False
        now = monotonic()
        self._next_look = now + LOOK_SECONDS
        try:
            # data_version changes when another connection writes, and needs no file read
            (version,) = self._connection.execute("PRAGMA data_version").fetchone()
        except sqlite3.Error as error:
            self._cannot_read(error)
            return False
        minute = int(epoch_seconds()) // 60  # pages say how many minutes are left
        seen = version, minute, read_blotters_mark(self._file.parent)
        if seen != self._seen:
            self._seen, self._again = seen, [now + seconds for seconds in SETTLED_SECONDS]
            self.tell()
        elif self._again and now > self._again[0]:
            del self._again[0]
            self.tell()
        return True

    def _cannot_read(self, error: Exception) -> None:
        log.warning("store_unreadable", reason=type(error).__name__)
        self.tell()  # so that pages show the error
        self._connection = None
        self._is_waited_for.set()  # so that `run` opens it again
