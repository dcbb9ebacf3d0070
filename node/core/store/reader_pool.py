"""A pool of read-only store connections: opening one takes as long as many queries do."""

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from adapters.clock import monotonic
from node.core.store.archived_days import read_store

KEPT_MAX = 4  # each may keep 2 MB of the file in memory
KEPT_SECONDS = 30.0  # limits how long a leftover cursor can block WAL checkpoints


class _IdleConnection(NamedTuple):
    """An idle connection. file: the device and inode that it has open. until: when to close it."""

    connection: sqlite3.Connection
    file: tuple[int, int]
    until: float


class ReaderPool:
    """A pool of read-only store connections, each lent to one query at a time in any thread."""

    def __init__(self, store: Path) -> None:
        self._store = store
        self._kept: list[_IdleConnection] = []

    def close(self) -> None:
        """Close the idle connections."""
        while self._kept:
            self._kept.pop().connection.close()

    @contextmanager
    def snapshot(self) -> Iterator[sqlite3.Connection]:
        """Lend a connection with a consistent snapshot of the store. Raises as read_store does."""
        kept = self._acquire()
        try:
            kept.connection.execute("BEGIN")
            yield kept.connection
            kept.connection.set_progress_handler(None, 0)
            kept.connection.execute("ROLLBACK")
        except BaseException:
            kept.connection.close()
            raise
        if len(self._kept) < KEPT_MAX:
            self._kept.append(kept)
        else:
            kept.connection.close()

    def _acquire(self) -> _IdleConnection:
        """Return an idle connection if it still points to the same file, else a new one."""
        with suppress(IndexError):
            while True:
                kept = self._kept.pop()
                if monotonic() < kept.until and kept.file == self._file():
                    return kept
                kept.connection.close()
        file = self._file()
        return _IdleConnection(read_store(self._store), file, monotonic() + KEPT_SECONDS)

    def _file(self) -> tuple[int, int]:
        with suppress(OSError):
            found = self._store.stat()
            return found.st_dev, found.st_ino
        return 0, 0  # opening the store reports the error
