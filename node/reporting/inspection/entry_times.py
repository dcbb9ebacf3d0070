"""The display time of a ledger entry: its author's clock, as far as ledger time confirms it.

Ledger time stands still while nobody publishes, so the next entry gets a stale time.
Deadlines must not rely on one author's clock, but users want to see when a message was sent.
While the file of an entry's archived day is unreadable, ledger time stands in: open trades stay visible.
"""

import sqlite3
from datetime import datetime

from node.consortium.network_state.ledger_time import from_microseconds
from node.core.ledger.block_header import claimed_time
from node.core.store.archived_days import skip_if_unreadable

_HEADER_BYTES_MAX = 512
_BLOCK = "SELECT sequence, first, entries, time FROM archive WHERE first <= ? ORDER BY first DESC LIMIT 1"
_HEADER = f"SELECT substr(block, 1, {_HEADER_BYTES_MAX}) FROM archive WHERE sequence = ?"  # noqa: S608 - a constant
_REACHED = "SELECT time FROM archive WHERE first > ? AND time > ? ORDER BY first LIMIT 1"


class EntryTimes:
    """Look-up of the display times of ledger entries, which caches the last block read."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._block = (0, 0, 0)

    def at(self, position: int) -> int:
        """Return the time of the entry at a position, in microseconds since 1970; 0 if unknown."""
        first, entries, time = self._block
        if not first <= position < first + entries:
            self._block = first, entries, time = self._read(position)
        return time

    def _read(self, position: int) -> tuple[int, int, int]:
        row = self._connection.execute(_BLOCK, (position,)).fetchone()
        if row is None:
            return 0, 0, 0
        sequence, first, entries, time = row
        header = b""
        with skip_if_unreadable(self._connection):
            (header,) = self._connection.execute(_HEADER, (sequence,)).fetchone()
        claimed = claimed_time(header) if header else time
        if claimed > time:
            later = self._connection.execute(_REACHED, (first, time)).fetchone()
            time = min(claimed, later[0]) if later is not None else claimed
        return first, entries, time


def read_entry_time(connection: sqlite3.Connection, position: int) -> datetime:
    """Return the display time of the ledger entry at a position, in UTC."""
    return from_microseconds(EntryTimes(connection).at(position))
