"""Archived days: old messages and ledger blocks in separate files, read as if still in the store.

A day's file is an immutable SQLite database, written by node.operations.backup.day_archiving. Each message in
it is encrypted with its own key, stored in the message's row in the store. When an institution destroys the
day, the row is deleted and no copy of the file can be read. Blocks are already encrypted, and share one key.
The same file holds closed trades, whose rows have left the store: see node.core.store.history.
"""

import hashlib
import sqlite3
import zlib
from bisect import bisect_left
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from node.core.base.box_cipher import BoxCipher, BoxError
from node.core.base.private_file import make_private_folder, write_private
from node.core.store.bundle_files import FOLDER as FOLDER  # noqa: PLC0414 - exported
from node.core.store.bundle_files import find_archive_folder
from node.core.store.connections import connect_immutable, record_udf_error, unwrap_udf_errors
from node.core.store.errors import ArchivedDayError as ArchivedDayError  # noqa: PLC0414 - exported
from node.core.store.errors import damaged_day_file, missing_day_file
from node.core.store.file import connect_for_reading
from node.core.store.history import HistoryAccess

BLOCKS = "archive"
KINDS = ("raw", "delivery", BLOCKS)  # tables in both the store and an archived day's file
NUMBERS = {"raw": "id", "delivery": "number", BLOCKS: "sequence"}
CONTENTS = {"raw": "bytes", "delivery": "bytes", BLOCKS: "block"}
_READ_BYTES = 2**20
_UNREADABLE = "unreadable-days"  # in the data folder: an empty file for each day that a reader has reported

# SQL that detects archived content and fetches it from the day's file.
_IN_FILE = {
    "raw": "sealed_key IS NOT NULL THEN in_sealed_day('raw', id, sealed_key)",
    "delivery": "sealed_key IS NOT NULL THEN in_sealed_day('delivery', number, sealed_key)",
    BLOCKS: "length(block) = 0 THEN in_sealed_day('archive', sequence, NULL)",
}


@dataclass(frozen=True, slots=True)
class ArchivedDay:
    """The record of one archived day's file. key: encrypts its blocks. upto: its last row in each table."""

    day: str
    file: str
    digest: bytes
    size: int
    key: bytes
    upto: dict[str, int]


def read_store(path: Path, oldest: int | None = None) -> sqlite3.Connection:
    """Open the store read-only, with archived days included, whether or not the node runs.

    Raises StoreError if there is no store. A query that needs an unreadable day's file raises
    sqlite3.OperationalError; `node.core.store.connections.find_udf_error` returns the ArchivedDayError behind
    it. oldest: as in `connect_for_reading`.
    """
    connection = connect_for_reading(path, oldest)
    days = ArchivedDayReader(connection)
    connection.beside = days.close
    connection.create_function("in_sealed_day", 3, days.content_for_sql)
    contents = {
        kind: {CONTENTS[kind]: f"CASE WHEN {_IN_FILE[kind]} ELSE {CONTENTS[kind]} END"} for kind in KINDS
    }
    connection.history = HistoryAccess(connection, path, contents)  # a view shadows each of these tables
    return connection


class ArchivedDayReader:
    """A reader of the files of a store's archived days. Keeps the last one open until it is closed."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._days: list[ArchivedDay] = []
        self._open: tuple[ArchivedDay, sqlite3.Connection] | None = None

    def close(self) -> None:
        """Close the open archive file, if any."""
        if self._open is not None:
            self._open[1].close()
            self._open = None

    def content(self, kind: str, number: int, key: bytes | None = None) -> bytes:
        """Return the archived bytes of a row of table `kind`. key: a message's. Raises ArchivedDayError."""
        day = self._day_of(kind, number)
        if day is None:
            return b""  # the block arrived empty
        return self.read_from_day(day, kind, number, key or day.key) or b""

    def read_from_day(self, day: ArchivedDay, kind: str, number: int, key: bytes) -> bytes | None:
        """Return a row's bytes from one day's file; None if it has no such row. Raises ArchivedDayError."""
        path = self.file_path(day)
        try:
            query = f"SELECT box FROM {kind} WHERE number = ?"  # noqa: S608 - one of KINDS
            row = self._file_of(day, path).execute(query, (number,)).fetchone()
            if row is None:
                return None
            return zlib.decompress(BoxCipher(key).opened(row[0], box_name(kind, number)))
        except (BoxError, zlib.error, sqlite3.DatabaseError) as error:
            raise damaged_day_file(day.day, path) from error

    def content_for_sql(self, kind: str, number: int, key: bytes | None) -> bytes:
        """Return a row's archived bytes as an SQL function, recording errors that SQLite would hide."""
        try:
            return self.content(kind, number, key)
        except ArchivedDayError as error:
            record_udf_error(error)
            raise

    def all(self) -> list[ArchivedDay]:
        """Return all archived days, oldest first."""
        rows = self._connection.execute(
            "SELECT day, file, digest, size, key, raws, deliveries, blocks FROM sealed_day ORDER BY day"
        ).fetchall()
        return [
            ArchivedDay(day, file, digest, size, key, dict(zip(KINDS, upto, strict=True)))
            for day, file, digest, size, key, *upto in rows
        ]

    def file_path(self, day: ArchivedDay) -> Path:
        """Return the expected path of an archived day's file."""
        return find_archive_folder(self._connection) / day.file

    def faults(self, pause: Callable[[], None] = lambda: None) -> Iterator[tuple[str, str]]:
        """Verify every day's file against its digest, and yield the day and problem of each bad one."""
        for day in self.all():
            if fault := self.fault(day, pause):
                yield day.day, fault

    def fault(self, day: ArchivedDay, pause: Callable[[], None] = lambda: None) -> str | None:
        """Verify one day's file against its digest; return the problem, or None."""
        path = self.file_path(day)
        try:
            return None if hash_file(path, pause) == day.digest else str(damaged_day_file(day.day, path))
        except OSError as error:
            return str(missing_day_file(day.day, path, error))

    def quick_fault(self, day: ArchivedDay) -> str | None:
        """Check only the presence and size of a day's file; return the problem, or None."""
        path = self.file_path(day)
        try:
            return None if path.stat().st_size == day.size else str(damaged_day_file(day.day, path))
        except OSError as error:
            return str(missing_day_file(day.day, path, error))

    def _day_of(self, kind: str, number: int) -> ArchivedDay | None:
        if not self._days or self._days[-1].upto[kind] < number:
            self._days = self.all()
        at = bisect_left(self._days, number, key=lambda day: day.upto[kind])
        return self._days[at] if at < len(self._days) else None

    def _file_of(self, day: ArchivedDay, path: Path) -> sqlite3.Connection:
        if self._open is None or self._open[0] != day:
            self.close()
            try:
                if path.stat().st_size != day.size:
                    raise damaged_day_file(day.day, path)
                self._open = day, connect_immutable(path)
            except (OSError, sqlite3.OperationalError) as error:
                raise missing_day_file(day.day, path, error) from error
        return self._open[1]


def report_unreadable_day(data_folder: Path, day: str) -> None:
    """Ask the node to check a day's file in full; for readers, which cannot write to the store."""
    with suppress(OSError):  # the nightly scrub still finds the damage
        make_private_folder(data_folder / _UNREADABLE)
        write_private(data_folder / _UNREADABLE / day, b"")


@contextmanager
def skip_if_unreadable(connection: sqlite3.Connection) -> Iterator[None]:
    """End the block if it needs an unreadable day's file, and report the day, which raises an alarm.

    Only for details that a view can do without, never for finding a trade.
    """
    try:
        with unwrap_udf_errors():
            yield
    except ArchivedDayError as error:
        store = Path(connection.execute("PRAGMA database_list").fetchone()[2])
        report_unreadable_day(store.parent, error.day)


def take_unreadable_days(data_folder: Path) -> list[str]:
    """Return the days that readers have reported since the last call."""
    paths = sorted((data_folder / _UNREADABLE).glob("????-??-??"))
    for path in paths:
        path.unlink(missing_ok=True)
    return [path.name for path in paths]


def box_name(kind: str, number: int) -> str:
    """Return the name to which an archived row's ciphertext is bound."""
    return f"{kind} {number}"


def hash_file(path: Path, pause: Callable[[], None] = lambda: None) -> bytes:
    """Return the SHA-256 of a file, calling `pause` after each chunk. Raises OSError."""
    found = hashlib.sha256()
    with path.open("rb") as file:
        while piece := file.read(_READ_BYTES):
            found.update(piece)
            pause()
    return found.digest()
