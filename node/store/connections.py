"""The one way to a store's files: by SQLite, or as bytes.

    connect(store)          a connection of SQLite
    connect_unchanging()    one to a file that nobody writes any more
    bytes_of(store)         its file, open for reading; or its log

SQLite guards a store by POSIX locks. A process loses all that it holds on a file as soon as it closes any
descriptor of that file (https://www.sqlite.org/howtocorrupt.html, 2.2). Another program that closes the store
then takes itself for the last one and deletes the log, and what the node acknowledges from there on is in no
file. So what is opened here as bytes is closed after this process's last connection to the store, not before.
"""

import errno
import os
import sqlite3
import threading
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from io import FileIO
from pathlib import Path
from typing import Literal

from adapters.unreadable import unusable

BUSY_SECONDS = 5.0

_Inode = tuple[int, int]

_lock = threading.Lock()
_failed = threading.local()  # error: what a function raised that SQLite had called
_connections: Counter[_Inode] = Counter()  # that are open, by the store's file
_read: defaultdict[_Inode, list[int]] = defaultdict(list)  # descriptors that wait for the last of them


class Connection(sqlite3.Connection):
    """A connection that is counted until it is closed. One that nobody closes keeps descriptors open.

    beside: closes what the connection has opened itself. is_writer: it is that of the store's one writer.
    """

    store: _Inode | None = None
    beside: Callable[[], None] | None = None
    is_writer: bool = False

    def close(self) -> None:
        """Close it, and after the last one of its store what was read as bytes."""
        if self.beside is not None:
            self.beside()
        super().close()
        with _lock:
            if self.store is not None:
                _connections[self.store] -= 1
                _close_read(self.store)
                self.store = None


def connect(store: Path, mode: Literal["ro", "rw", "rwc"] = "rw") -> Connection:
    """A connection for any thread, which begins no transaction by itself. Raises sqlite3.Error, OSError.

    mode: to read alone; to write, too; or also to make the file where there is none.
    """
    with _lock:
        connection = sqlite3.connect(
            f"{store.absolute().as_uri()}?mode={mode}",
            timeout=BUSY_SECONDS,
            isolation_level=None,
            check_same_thread=False,
            factory=Connection,
            uri=True,
        )
        connection.store = _inode(store)
        _connections[connection.store] += 1
        return connection


def connect_unchanging(path: Path) -> sqlite3.Connection:
    """A connection to a file that nobody writes, on any file system: without locks. Raises sqlite3.Error."""
    uri = f"{path.absolute().as_uri()}?mode=ro&immutable=1"
    return sqlite3.connect(uri, isolation_level=None, check_same_thread=False, uri=True)


def note_failure(error: Exception) -> None:
    """Keep why a function that SQLite has called fails: the error that SQLite raises for it does not say."""
    _failed.error = error


def failure_of(error: sqlite3.Error) -> Exception | None:
    """Why a function failed that SQLite called in this thread; None where an error has another cause."""
    return getattr(_failed, "error", None) if "user-defined function" in str(error) else None


def denied(store: Path) -> str | None:
    """Which of a store's files this user may not use, and what to do: SQLite does not say that."""
    for path in (store.with_name(f"{store.name}{part}") for part in ("", "-wal", "-shm")):
        if path.exists() and not os.access(path, os.R_OK | os.W_OK):
            return unusable(PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path)))
    return None


@contextmanager
def telling_why() -> Iterator[None]:
    """Raise why a function failed that SQLite called here, in the place of the error that does not say."""
    try:
        yield
    except sqlite3.OperationalError as error:
        raise failure_of(error) or error from error


@contextmanager
def bytes_of(store: Path, part: Path | None = None) -> Iterator[FileIO]:
    """A store's file, unbuffered; or a part of the store, such as its log. Raises OSError."""
    of = _inode(store)
    descriptor = os.open(part or store, os.O_RDONLY)
    try:
        with os.fdopen(descriptor, "rb", buffering=0, closefd=False) as file:
            yield file
    finally:
        with _lock:
            _read[of].append(descriptor)
            _close_read(of)


def _close_read(store: _Inode) -> None:
    """Close what was read, where no connection is open. Called with the lock."""
    if _connections[store] == 0:
        del _connections[store]
        for descriptor in _read.pop(store, ()):
            os.close(descriptor)


def _inode(store: Path) -> _Inode:
    found = store.stat()
    return found.st_dev, found.st_ino
