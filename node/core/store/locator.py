"""The locator: one index from names to bundles for all archived days, in a file beside the store.

It is derived from the days' files; a backup's copy only saves time. A file's names are added before any of
its rows leave the live store, so a name that the locator lacks is in no current bundle.

Searching each file instead would cost more with every day. The index changes everywhere each night, so
backups share one copy until that lacks a sixteenth of the trades. A restore indexes the rest.
"""

import sqlite3
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any, Final

from node.core.store.bundle_files import BundleFile, BundleReader, list_files, list_groups
from node.core.store.bundle_names import list_bundle_names
from node.core.store.connections import connect_derived, make_durable
from node.core.store.errors import StoreError

LOCATOR_FILE: Final = "locator.db"  # beside the store
BUSY_SECONDS: Final = 600.0  # another thread may be adding a day
NAMES_AT_ONCE: Final = 500

_SCHEMA = """
    CREATE TABLE IF NOT EXISTS name (
        name INTEGER, bundle INTEGER, PRIMARY KEY (name, bundle)) STRICT, WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS file (first INTEGER PRIMARY KEY, digest BLOB NOT NULL) STRICT;
    CREATE TABLE IF NOT EXISTS key_range (first INTEGER PRIMARY KEY, last INTEGER NOT NULL) STRICT;
    CREATE TEMP TABLE added (name INTEGER, bundle INTEGER);
"""


class Locator:
    """A connection to the locator file, or without a path to a private one. Raises sqlite3.Error, OSError."""

    def __init__(self, path: Path | None, *, is_writable: bool) -> None:
        if path is not None and is_writable and not path.exists():
            delete_locator(path)
            path.touch(mode=0o600)
        self.path = path
        self._connection = connect_derived(path, "rw" if is_writable else "ro", BUSY_SECONDS)
        if is_writable:
            try:
                make_durable(self._connection)
                pragmas = "PRAGMA journal_mode = WAL; PRAGMA secure_delete = ON;"
                self._connection.executescript(pragmas + _SCHEMA)
            except sqlite3.Error:
                self.close()
                raise

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()

    def covers(self, file: BundleFile) -> bool:
        """Return whether the names of a file, and so of all earlier ones, are listed."""
        query = "SELECT 1 FROM file WHERE first = ? AND digest = ?"
        return bool(self._connection.execute(query, (file.first, file.digest)).fetchall())

    def find(self, names: Collection[int]) -> list[Any]:
        """Return each name that is listed, with each of its bundles. Raises StoreError."""
        listed, found = list(names), []
        for start in range(0, len(listed), NAMES_AT_ONCE):
            some = listed[start : start + NAMES_AT_ONCE]
            found += self._read(f"name, bundle FROM name WHERE name IN (?{', ?' * (len(some) - 1)})", *some)
        return found

    def find_between(self, low: int, high: int) -> list[int]:
        """Return the bundles that have a name in a range. Raises StoreError."""
        return [
            one for (one,) in self._read("DISTINCT bundle FROM name WHERE name BETWEEN ? AND ?", low, high)
        ]

    def find_highest(self, low: int, high: int) -> int:
        """Return the highest name in a range; less than `low` if there is none. Raises StoreError."""
        rows = self._read("name FROM name WHERE name BETWEEN ? AND ? ORDER BY name DESC LIMIT 1", low, high)
        return rows[0][0] if rows else low - 1

    def update(self, store: sqlite3.Connection, pause: Callable[[], None] = lambda: None) -> None:
        """Add the names of the store's files that are not listed yet. Raises ArchivedDayError."""
        for file in list_files(store):
            if self.covers(file):
                continue
            self._connection.execute("BEGIN IMMEDIATE")
            with self._connection:
                if not self.covers(file):
                    self._add(store, file, pause)
            self._connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()

    def remove_destroyed(self, store: sqlite3.Connection) -> None:
        """Remove the names of groups whose keys the store has deleted."""
        listed = self._connection.execute("SELECT first, last FROM key_range").fetchall()
        kept = {group.first for group in list_groups(store)}
        if gone := [(first,) for first, _ in listed if first not in kept]:
            self._connection.execute("BEGIN IMMEDIATE")
            with self._connection:
                self._connection.executemany("DELETE FROM key_range WHERE first = ?", gone)
                self._connection.execute(
                    "DELETE FROM name WHERE bundle > COALESCE("
                    "(SELECT last FROM key_range WHERE first <= bundle ORDER BY first DESC LIMIT 1), 0)"
                )

    def _add(self, store: sqlite3.Connection, file: BundleFile, pause: Callable[[], None]) -> None:
        run, reader = self._connection.execute, BundleReader(store)
        if (
            run("DELETE FROM file WHERE first >= ?", (file.first,)).rowcount
            or run("SELECT 1 FROM key_range WHERE last >= ?", (file.first,)).fetchall()
        ):  # listed for another store, as before a restore
            run("DELETE FROM name WHERE bundle >= ?", (file.first,))
            run("DELETE FROM key_range WHERE last >= ?", (file.first,))
        for group in list_groups(store, file.first, file.last):
            run("INSERT INTO key_range VALUES (?, ?)", (group.first, group.last))
            for number in range(group.first, group.last + 1):
                names = list_bundle_names(reader.read(group, number))
                self._connection.executemany(
                    "INSERT INTO added VALUES (?, ?)", [(one, number) for one in names]
                )
                pause()
        run("INSERT INTO name SELECT * FROM added ORDER BY name, bundle")
        run("DELETE FROM added")
        run("INSERT INTO file VALUES (?, ?)", (file.first, file.digest))

    def _read(self, query: str, *values: int) -> list[Any]:
        try:
            return self._connection.execute(f"SELECT {query}", values).fetchall()
        except sqlite3.Error as error:
            raise unusable_locator(self.path, error) from error


def delete_locator(path: Path) -> None:
    """Delete the locator's file and its write-ahead log."""
    for part in ("-wal", "-shm", ""):
        path.with_name(path.name + part).unlink(missing_ok=True)


def unusable_locator(path: Path | None, error: Exception) -> StoreError:
    """Return the error for a locator that cannot be read or written."""
    return StoreError(
        f"{path}, the index of archived days, cannot be used ({error}): free disk space if its disk is full."
        " Otherwise stop the node and delete the file; the next start builds it again"
    )
