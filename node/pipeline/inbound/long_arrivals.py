"""An arrival with many messages is parsed whole, and then stored a slice in each of its lane's turns.

A table has to be parsed whole, because its titles and totals concern all rows. But one transaction for all
its trades would keep the writer from the other firms, and would put the firm's own staff behind the file.
The arrival stays unread until its last slice. After a crash it is parsed again, and the messages that were
stored are skipped.
"""

import sqlite3
from collections.abc import Iterator, Sequence
from typing import Final

from node.core.store.part_table import is_held
from node.core.store.raw_table import BATCH_BYTES_MAX, StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.table_client import TableClient
from node.pipeline.history.message_state import find_processed_sources
from node.pipeline.history.waiting_messages import list_in_arrival

WHOLE_MAX: Final = 100  # messages of an arrival that is stored in one transaction
_TABLE_BYTES_MAX: Final = 50_000  # a workbook of this size has about 1,000 rows


class SliceCursor:
    """The messages of a long arrival that are still to be stored. sources: those of all its messages.

    known: the sources that were processed before a crash or a takeover. states: those of the stored messages.
    """

    def __init__(self, connection: sqlite3.Connection, raw: int, sources: Sequence[str]) -> None:
        self._raw = raw
        self.known = find_processed_sources(connection, [raw])
        stored = self.known.get(raw, set()) | {one.source for one in list_in_arrival(connection, raw)}
        self._numbers = [number for number, source in enumerate(sources) if source not in stored]
        self.states = {"ordered"} if len(self._numbers) < len(sources) else set[str]()
        self._start = self._end = 0

    def iter_slice(self, connection: sqlite3.Connection, size: int) -> Iterator[int]:
        """Yield the next slice's numbers. It goes on while a part of a trade waits for the other parts."""
        self._end = self._start
        while not self.is_at_end and (self._end - self._start < size or is_held(connection, self._raw)):
            self._end += 1
            yield self._numbers[self._end - 1]

    @property
    def is_at_end(self) -> bool:
        """Whether the last slice has reached the end of the arrival."""
        return self._end == len(self._numbers)

    def advance(self) -> None:
        """Note that the last slice is committed. Until then, `iter_slice` repeats it."""
        self._start = self._end


def is_slow_to_parse(client: Client, raw: StoredArrival) -> bool:
    """Return whether an arrival is parsed in the background, while other lanes take their turns."""
    return len(raw.raw) > (_TABLE_BYTES_MAX if isinstance(client, TableClient) else 2 * BATCH_BYTES_MAX)
