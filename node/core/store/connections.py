"""The only way to open the store's files, through SQLite or as raw bytes.

SQLite protects a database with POSIX locks, and a process loses all its locks on a file when it closes any
descriptor of it (https://www.sqlite.org/howtocorrupt.html, 2.2). Another program could then take itself for
the last user and delete the write-ahead log, losing what the node acknowledges afterwards. So raw descriptors
stay open until this process has closed its last connection to the store.
"""

import errno
import os
import sqlite3
import threading
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from io import FileIO
from pathlib import Path
from typing import Any, Literal, Protocol

from typing_extensions import override

from adapters.file_errors import describe_os_error
from node.core.store.compression import DamagedValueError, expand

BUSY_SECONDS = 5.0
STATEMENTS_MAX = 512  # compiled ones that a connection keeps

_Inode = tuple[int, int]

_lock = threading.Lock()
_failed = threading.local()  # error: the last exception of a user-defined SQL function
_connections: Counter[_Inode] = Counter()  # open connections, by the store's inode
_read: defaultdict[_Inode, list[int]] = defaultdict(list)  # closed with the last connection


class StatementRunner(Protocol):
    """Runs a connection's statements in its place: see node.core.store.history, which imports this module."""

    def execute(self, query: str, values: Any) -> sqlite3.Cursor:
        """Run a statement."""
        ...

    def executemany(self, query: str, rows: Iterable[Any]) -> sqlite3.Cursor:
        """Run a statement for each row."""
        ...

    def expire(self) -> None:
        """Note that the list of days' files may have changed."""

    def close(self) -> None:
        """Close what it has opened."""


class StoreConnection(sqlite3.Connection):
    """An SQLite connection to the store, counted so that raw descriptors stay open until it is closed.

    beside: a callback that closes its extra resources. is_writer: it belongs to the store's one writer.
    history: gives its statements the archived trades that they ask for.
    """

    store: _Inode | None = None
    beside: Callable[[], None] | None = None
    is_writer: bool = False
    history: StatementRunner | None = None

    @override
    def execute(self, query: str, values: Any = (), /) -> sqlite3.Cursor:
        """Run a statement. Raises sqlite3.Error, and StoreError for an archived day that it needs."""
        if self.history is None:
            return super().execute(query, values)
        return self.history.execute(query, values)

    @override
    def executemany(self, query: str, rows: Iterable[Any], /) -> sqlite3.Cursor:
        """Run a statement for each row. Raises as `execute` does."""
        if self.history is None:
            return super().executemany(query, rows)
        return self.history.executemany(query, rows)

    def close(self) -> None:
        """Close the connection and, if it is the store's last one, the pending raw descriptors."""
        if self.beside is not None:
            self.beside()
        if self.history is not None:
            self.history.close()
        super().close()
        with _lock:
            if self.store is not None:
                _connections[self.store] -= 1
                _close_read(self.store)
                self.store = None


def connect(store: Path, mode: Literal["ro", "rw", "rwc"] = "rw") -> StoreConnection:
    """Open an autocommit connection to the store, for any thread. Raises sqlite3.Error, OSError.

    mode: read-only, read-write, or read-write and create.
    """
    with _lock:
        connection = sqlite3.connect(
            f"{store.absolute().as_uri()}?mode={mode}",
            timeout=BUSY_SECONDS,
            isolation_level=None,
            check_same_thread=False,
            factory=StoreConnection,
            cached_statements=STATEMENTS_MAX,
            uri=True,
        )
        define_expand(connection)
        connection.store = _inode(store)
        _connections[connection.store] += 1
        return connection


def connect_in_memory() -> StoreConnection:
    """Open an empty database for a store's tables, which leaves no trace on disk."""
    connection = sqlite3.connect(":memory:", isolation_level=None, factory=StoreConnection)
    connection.execute("PRAGMA temp_store = MEMORY")
    define_expand(connection)
    return connection


def connect_immutable(path: Path) -> sqlite3.Connection:
    """Open an immutable SQLite file without locks, so on any file system. Raises sqlite3.Error."""
    uri = f"{path.absolute().as_uri()}?mode=ro&immutable=1"
    return sqlite3.connect(uri, isolation_level=None, check_same_thread=False, uri=True)


def connect_derived(path: Path | None, mode: Literal["ro", "rw"], timeout: float) -> sqlite3.Connection:
    """Open an SQLite file that is never read as raw bytes; None for a temporary one. Raises sqlite3.Error."""
    uri = f"{path.absolute().as_uri()}?mode={mode}" if path is not None else ""
    return sqlite3.connect(uri, timeout=timeout, isolation_level=None, check_same_thread=False, uri=True)


def make_durable(connection: sqlite3.Connection) -> None:
    """Make a connection's commits survive a power cut."""
    connection.execute("PRAGMA synchronous = FULL")
    connection.execute("PRAGMA fullfsync = ON")  # only macOS needs it: see adapters.durable_files.sync_file


def define_expand(connection: sqlite3.Connection) -> None:
    """Give a connection the SQL function `expand`, which reads a compressed column."""
    connection.create_function("expand", 1, _expand_for_sql, deterministic=True)


def _expand_for_sql(value: object) -> Any:
    try:
        return expand(value)
    except DamagedValueError as error:
        record_udf_error(error)
        raise


def record_udf_error(error: Exception) -> None:
    """Remember an exception from a user-defined SQL function: SQLite's own error omits it."""
    _failed.error = error


def find_udf_error(error: sqlite3.Error) -> Exception | None:
    """Return the exception of a user-defined SQL function behind an SQLite error; None if there is none."""
    return getattr(_failed, "error", None) if "user-defined function" in str(error) else None


def find_permission_problem(store: Path) -> str | None:
    """Return an error text if this user lacks access to one of the store's files; SQLite does not say."""
    for path in (store.with_name(f"{store.name}{part}") for part in ("", "-wal", "-shm")):
        if path.exists() and not os.access(path, os.R_OK | os.W_OK):
            return describe_os_error(PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path)))
    return None


@contextmanager
def unwrap_udf_errors() -> Iterator[None]:
    """Replace SQLite's generic error in the block with the exception of the failed SQL function."""
    try:
        yield
    except sqlite3.OperationalError as error:
        raise find_udf_error(error) or error from error


@contextmanager
def open_raw(store: Path, part: Path | None = None) -> Iterator[FileIO]:
    """Open the store's file, or a `part` such as its log, for unbuffered reading. Raises OSError."""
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
    """Close a store's raw descriptors if it has no open connection. The caller holds the lock."""
    if _connections[store] == 0:
        del _connections[store]
        for descriptor in _read.pop(store, ()):
            os.close(descriptor)


def _inode(store: Path) -> _Inode:
    found = store.stat()
    return found.st_dev, found.st_ino


def fetch_all(connection: sqlite3.Connection, query: str, *values: object) -> list[Any]:
    """Run a query, close its cursor and return all rows."""
    cursor = connection.execute(query, values)
    try:
        return cursor.fetchall()
    finally:
        cursor.close()
