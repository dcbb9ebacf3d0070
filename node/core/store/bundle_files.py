"""Bundles in the files of archived days, and the store's tables that say which of them are current.

Bundles are numbered across all files. A few form a pack, which is compressed and encrypted. The packs of one
relationship and set of day secrets form a group, whose key is in the store: deleting it destroys every copy.
A bundle is current from when its rows left the live store until they are recalled into it.

Rows leave the store only after they are compared with the finished file. They keep their column names, so no
migration rewrites a file, and destroying a day needs no change on write-once storage. About 32 messages are
compressed together, because a trained dictionary would keep pieces of destroyed days. The store is never
shrunk, as the node would wait for the rewrite.
"""

import json
import sqlite3
import zlib
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from pathlib import Path
from typing import Final, NamedTuple

import cbor2

from node.core.base.box_cipher import BoxCipher, BoxError
from node.core.store.bundles import TABLES, Bundle, run_live
from node.core.store.connections import StoreConnection, connect_immutable
from node.core.store.errors import damaged_day_file, missing_day_file

FOLDER: Final = "sealed_days_folder"  # the setting that names the archive folder
DATA_FOLDER: Final = "sealed_days_data_folder"  # a setting: where the store was when FOLDER was set
RENAMED: Final = "renamed clients"  # a setting: JSON, [the last bundle by then, old name, new name] for each
PACK_TABLE: Final = "CREATE TABLE pack (last INTEGER PRIMARY KEY, box BLOB NOT NULL) STRICT"
PACKS_CACHED: Final = 8

_GROUPS = """SELECT bundle_group.first, bundle_group.last, parties, bundle_group.key, moved, day, file, size
    FROM bundle_group JOIN bundle_file USING (day) JOIN sealed_day USING (day)"""
_FILES = "SELECT day, first, last, moved, digest FROM bundle_file JOIN sealed_day USING (day)"


class BundleFile(NamedTuple):
    """The range of bundles in one day's file. moved: the last whose rows have left the live store."""

    day: str
    first: int
    last: int
    moved: int
    digest: bytes


class BundleGroup(NamedTuple):
    """A range of bundles under one key, and its file. parties: LEIs. moved: as in BundleFile."""

    first: int
    last: int
    parties: str
    key: bytes
    moved: int
    day: str
    file: str
    size: int


class NewGroup(NamedTuple):
    """A group in a file that is not recorded yet. secrets: the ids of its day secrets, in hexadecimal."""

    first: int
    last: int
    parties: str
    secrets: str
    key: bytes


class BundleReader:
    """Reads bundles from the files of a store's archived days, and caches the last few packs."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._packs: dict[tuple[bytes, int], dict[int, Bundle]] = {}

    def read(self, group: BundleGroup, number: int) -> Bundle:
        """Return a bundle of a group, with today's client names. Raises ArchivedDayError."""
        cached = (pack for (key, _), pack in self._packs.items() if key == group.key and number in pack)
        pack = next(cached, None)
        if pack is None:
            if len(self._packs) >= PACKS_CACHED:
                del self._packs[next(iter(self._packs))]
            pack = self._packs[group.key, number] = self._read_pack(group, number)
        return self._rename_clients(pack[number], number)

    def read_current(self, group: BundleGroup) -> Iterator[tuple[int, Bundle]]:
        """Yield a group's current bundles with their numbers. Raises ArchivedDayError."""
        query = "SELECT number FROM recalled_bundle WHERE number BETWEEN ? AND ?"
        recalled = {number for (number,) in run_live(self._connection, query, group.first, group.last)}
        for number in range(group.first, min(group.last, group.moved) + 1):
            if number not in recalled:
                yield number, self.read(group, number)

    def file_path(self, group: BundleGroup) -> Path:
        """Return the expected path of a group's file."""
        return find_archive_folder(self._connection) / group.file

    def forget(self) -> None:
        """Empty the cache."""
        self._packs.clear()

    def _read_pack(self, group: BundleGroup, number: int) -> dict[int, Bundle]:
        path = self.file_path(group)
        try:
            if path.stat().st_size != group.size:
                raise damaged_day_file(group.day, path)
            file = connect_immutable(path)
        except (OSError, sqlite3.OperationalError) as error:
            raise missing_day_file(group.day, path, error) from error
        try:
            with closing(file):
                query = "SELECT last, box FROM pack WHERE last >= ? ORDER BY last LIMIT 1"
                [(last, box)] = file.execute(query, (number,)).fetchall()
            pack = _decode_pack(box, last, group.key)
        except (BoxError, sqlite3.DatabaseError, TypeError, ValueError) as error:
            raise damaged_day_file(group.day, path) from error
        if number not in pack:
            raise damaged_day_file(group.day, path)
        return pack

    def _rename_clients(self, bundle: Bundle, number: int) -> Bundle:
        for last, old, new in json.loads(_setting(self._connection, RENAMED) or "[]"):
            if number <= last:
                bundle = {
                    table: [row | {"client": new} if row.get("client") == old else row for row in rows]
                    for table, rows in bundle.items()
                }
        return bundle


def find_archive_folder(connection: sqlite3.Connection) -> Path:
    """Return the folder of a store's archived days. One inside the node's folder moves with that."""
    folder, recorded = Path(_setting(connection, FOLDER) or ""), _setting(connection, DATA_FOLDER)
    if not recorded:
        return folder
    before, now = Path(recorded), Path(run_live(connection, "PRAGMA database_list")[0][2]).parent
    if now.name == before.name and folder.is_relative_to(before.parent):
        return now.parent / folder.relative_to(before.parent)
    return folder  # outside the node's folder, or this is a copy of the store alone


def _setting(connection: sqlite3.Connection, name: str) -> str | None:
    rows = run_live(connection, "SELECT value FROM setting WHERE name = ?", name)
    return rows[0][0] if rows else None


def encode_pack(bundles: Sequence[Bundle], last: int, key: bytes) -> bytes:
    """Compress and encrypt consecutive bundles, of which the last has the number `last`."""
    columns = {table: list(rows[0]) for bundle in bundles for table, rows in bundle.items() if rows}
    rows = [[[list(row.values()) for row in bundle[table]] for table in columns] for bundle in bundles]
    return BoxCipher(key).closed(zlib.compress(cbor2.dumps([columns, rows])), f"pack {last}")


def _decode_pack(box: bytes, last: int, key: bytes) -> dict[int, Bundle]:
    columns, bundles = cbor2.loads(zlib.decompress(BoxCipher(key).opened(box, f"pack {last}")))
    pack: dict[int, Bundle] = {}
    for number, tables in enumerate(bundles, last - len(bundles) + 1):
        pack[number] = {table: [] for table in TABLES}
        for (table, names), rows in zip(columns.items(), tables, strict=True):
            pack[number][table] = [dict(zip(names, row, strict=True)) for row in rows]
    return pack


def list_files(connection: sqlite3.Connection) -> list[BundleFile]:
    """Return the files that hold bundles, oldest first."""
    return [BundleFile(*row) for row in run_live(connection, f"{_FILES} ORDER BY first")]


def find_newest_file(connection: sqlite3.Connection) -> BundleFile | None:
    """Return the newest file for which rows have left the live store; None if no rows have."""
    rows = run_live(connection, f"{_FILES} WHERE moved >= first ORDER BY first DESC LIMIT 1")
    return BundleFile(*rows[0]) if rows else None


def last_bundle(connection: sqlite3.Connection) -> int:
    """Return the highest bundle number in any file; 0 if there is none."""
    rows = run_live(connection, "SELECT last FROM bundle_file ORDER BY first DESC LIMIT 1")
    return int(rows[0][0]) if rows else 0


def list_groups(connection: sqlite3.Connection, first: int = 0, last: int = 2**62) -> list[BundleGroup]:
    """Return the groups that begin within a range of bundle numbers, in order."""
    query = f"{_GROUPS} WHERE bundle_group.first BETWEEN ? AND ? ORDER BY 1"
    return [BundleGroup(*row) for row in run_live(connection, query, first, last)]


def list_groups_under(connection: sqlite3.Connection, key_id: bytes) -> list[BundleGroup]:
    """Return the groups that hold submissions under a day secret."""
    query = f"{_GROUPS} WHERE instr(secrets, ?) ORDER BY 1"
    return [BundleGroup(*row) for row in run_live(connection, query, key_id.hex())]


def find_group(connection: sqlite3.Connection, number: int) -> BundleGroup | None:
    """Return a bundle's group; None if it is recalled, or its group is destroyed."""
    query = f"""{_GROUPS} WHERE bundle_group.first = (SELECT MAX(first) FROM bundle_group WHERE first <= ?1)
        AND bundle_group.last >= ?1 AND NOT EXISTS (SELECT 1 FROM recalled_bundle WHERE number = ?1)"""  # noqa: S608 - a constant
    rows = run_live(connection, query, number)
    return BundleGroup(*rows[0]) if rows else None


def record_file(connection: sqlite3.Connection, day: str, groups: Sequence[NewGroup]) -> None:
    """Record the groups in a day's file, whose rows are all still live."""
    if groups:
        first, last = groups[0].first, groups[-1].last
        run_live(connection, "INSERT INTO bundle_file VALUES (?, ?, ?, ?)", first, last, first - 1, day)
        live = "SELECT 1 FROM main.said WHERE key_id = ? LIMIT 1"
        rows = [  # a group of a day that was destroyed meanwhile gets no key
            (*group, day)
            for group in groups
            if all(run_live(connection, live, bytes.fromhex(key_id)) for key_id in group.secrets.split())
        ]
        connection.executemany("INSERT INTO bundle_group VALUES (?, ?, ?, ?, ?, ?)", rows)


def mark_moved(connection: sqlite3.Connection, day: str, number: int) -> None:
    """Record that the rows of a file's bundles up to a number have left the live store."""
    connection.execute("UPDATE bundle_file SET moved = ? WHERE day = ?", (number, day))
    if isinstance(connection, StoreConnection) and connection.history is not None:
        connection.history.expire()


def mark_recalled(connection: sqlite3.Connection, number: int) -> None:
    """Record that a bundle's copy in its file is no longer current."""
    run_live(connection, "INSERT OR IGNORE INTO recalled_bundle VALUES (?)", number)


def list_renames(connection: sqlite3.Connection, old: str, new: str) -> str:
    """Return the value of the setting RENAMED after one more client has been renamed."""
    rows = run_live(connection, "SELECT value FROM setting WHERE name = ?", RENAMED)
    return json.dumps([*(json.loads(rows[0][0]) if rows else ()), [last_bundle(connection), old, new]])


def destroy_groups(connection: sqlite3.Connection, groups: Iterable[BundleGroup]) -> None:
    """Delete the keys of groups, so that no copy of their files can be read."""
    for group in groups:
        run_live(connection, "DELETE FROM bundle_group WHERE first = ?", group.first)
        query = "DELETE FROM recalled_bundle WHERE number BETWEEN ? AND ?"
        run_live(connection, query, group.first, group.last)


def forget_files(connection: sqlite3.Connection) -> None:
    """Drop the record of all bundles, in a store that is about to derive their rows from the ledger again."""
    run_live(connection, "DELETE FROM bundle_file")
    run_live(connection, "DELETE FROM bundle_group")
    run_live(connection, "DELETE FROM recalled_bundle")
