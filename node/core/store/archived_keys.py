"""Day secrets and announced keys of archived days, which the store reads from its ledger.

Both are copies of ledger entries, and large: post-quantum keys take kilobytes. Once an entry's day is
archived, its row keeps only the position (node.operations.backup.old_keys), and the content is empty.
"""

import sqlite3
from collections.abc import Callable
from contextlib import closing
from datetime import date
from functools import partial
from pathlib import Path

from node.core.base import cbor
from node.core.ledger.entry import DayKeysEntry, Entry, EntryInvalidError, KeyEntry, decode_entry
from node.core.store.archived_days import BLOCKS, ArchivedDayError, ArchivedDayReader
from node.core.store.connections import record_udf_error
from node.core.store.file import StoreDamagedError
from node.core.store.store import fetch_all

DAY_KEY_SQL = "iif(length(entry), entry, ledger_entry(position))"
ANNOUNCED_SQL = "iif(length(key), key, announced_key(position, day))"
"""The columns `day_key.entry` and `announced.key`, on a connection that has had `define_functions`."""


class LedgerKeys:
    """Reads keys from the ledger blocks of a store, live or archived. Its methods raise ArchivedDayError."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._days = ArchivedDayReader(connection)
        self._first = 0
        self._entries: list[bytes] = []  # of the block that was read last

    def find_secret(self, key_id: bytes) -> bytes | None:
        """Return a stored day secret's encoded entry; None if there is none. Raises StoreDamagedError."""
        query = "SELECT entry, position FROM day_key WHERE key_id = ?"
        for stored, position in fetch_all(self._connection, query, key_id):
            if stored:
                return bytes(stored)
            entry = self._decode(position)
            if not isinstance(entry, KeyEntry) or entry.key_id != key_id:
                raise self.misplaced(position)
            return self.read_entry(position)
        return None

    def read_announced(self, position: int, day: str) -> bytes:
        """Return the key that the entry at a position announces for a day; empty if it announces none."""
        entry = self._decode(position)
        if not isinstance(entry, DayKeysEntry):
            return b""
        number = (date.fromisoformat(day) - entry.first_day).days
        return entry.keys[number] if 0 <= number < len(entry.keys) else b""

    def read_entry(self, position: int) -> bytes:
        """Return the encoded entry at a position; empty if the ledger has none."""
        if not 0 <= position - self._first < len(self._entries):
            query = """SELECT sequence, first, block FROM main.archive
                WHERE first <= ? AND entries > 0 ORDER BY first DESC LIMIT 1"""
            for sequence, first, block in fetch_all(self._connection, query, position):
                with closing(self._days):
                    content = block or self._days.content(BLOCKS, sequence)
                self._first, self._entries = first, cbor.decode_byte_strings(content)[1:]
        number = position - self._first
        return self._entries[number] if 0 <= number < len(self._entries) else b""

    def misplaced(self, position: int) -> StoreDamagedError:
        """Return the error for a row whose position does not lead to its key."""
        path = Path(fetch_all(self._connection, "PRAGMA database_list")[0][2])
        return StoreDamagedError(
            path, f"a key that the store lists at position {position} is not in the ledger"
        )

    def _decode(self, position: int) -> Entry | None:
        try:
            return decode_entry(self.read_entry(position))
        except EntryInvalidError:
            return None


def define_functions(connection: sqlite3.Connection) -> None:
    """Define the SQL functions of DAY_KEY_SQL and ANNOUNCED_SQL, for an audit: a bad row gives no content."""
    keys = LedgerKeys(connection)
    connection.create_function("ledger_entry", 1, partial(_call_from_sql, keys.read_entry))
    connection.create_function("announced_key", 2, partial(_call_from_sql, keys.read_announced))


def _call_from_sql(read: Callable[..., bytes], *values: object) -> bytes:
    try:
        return read(*values)
    except (TypeError, ValueError):  # the row or its block was altered, which the comparison reports
        return b""
    except ArchivedDayError as error:
        record_udf_error(error)
        raise
