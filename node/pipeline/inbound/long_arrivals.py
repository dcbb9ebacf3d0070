"""An arrival with many messages is parsed whole, and then stored a slice in each of its lane's turns.

A table has to be parsed whole, because its titles and totals concern all rows. But one transaction for all
its trades would keep the writer from the other firms, and would put the firm's own staff behind the file.
The arrival stays unread until its last slice. After a crash it is parsed again, and the messages that were
stored are skipped.
"""

import json
import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final

from node.core.store.part_table import is_held
from node.core.store.raw_table import BATCH_BYTES_MAX, StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import ParsedSubmission, UnresolvedMessage, get_reference
from node.pipeline.clients.table_client import TableClient
from node.pipeline.clients.unapplied_messages import save_file_rest
from node.pipeline.history.message_state import find_processed_sources
from node.pipeline.history.waiting_messages import list_in_arrival
from node.pipeline.inbound.arrival_progress import ArrivalState
from node.pipeline.inbound.failed_messages import read_references
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.stored_sources import ReadItem, keep_stored_sources
from node.pipeline.publishing.block_shares import list_cited
from node.pipeline.publishing.outbox import ENTRIES_PER_BLOCK_MAX

WHOLE_MAX: Final = 100  # messages of an arrival that is stored in one transaction
_TABLE_BYTES_MAX: Final = 50_000  # a workbook of this size has about 1,000 rows


class SliceCursor:
    """The messages of a long arrival that are still to be stored.

    items: all its messages. successors: see `find_successors`.
    known: the sources that were processed before a crash or a takeover. states: those of the stored messages.
    """

    def __init__(
        self,
        connection: sqlite3.Connection,
        raw: StoredArrival,
        items: Sequence[ReadItem],
        successors: Mapping[int, int],
    ) -> None:
        self._raw, self._successors = raw, successors
        self.items = keep_stored_sources(connection, raw, items)
        self.known = find_processed_sources(connection, [raw.id])
        stored = self.known.get(raw.id, set()) | {one.source for one in list_in_arrival(connection, raw.id)}
        self._numbers = [number for number, one in enumerate(self.items) if one.source not in stored]
        self.states = {ArrivalState.ORDERED} if len(self._numbers) < len(items) else set[ArrivalState]()
        self._start = self._end = 0

    def iter_slice(self, connection: sqlite3.Connection, size: int) -> Iterator[int]:
        """Yield the numbers of the next `size` messages, and of those that must go with them.

        These are the other parts of a trade, and its changes: a trade whose cancellation reaches the ledger
        in the same block is never instructed.
        """
        self._end, awaited = self._start, -1
        while not self.is_at_end:
            number, count = self._numbers[self._end], self._end - self._start
            is_due = count < size + (ENTRIES_PER_BLOCK_MAX if number <= awaited else 0)
            if not is_due and not is_held(connection, self._raw.id):
                break
            self._end, awaited = self._end + 1, max(awaited, self._successors.get(number, -1))
            yield number
        save_file_rest(connection, self._raw.client, len(self._numbers) - self._end)

    @property
    def is_at_end(self) -> bool:
        """Whether the last slice has reached the end of the arrival."""
        return self._end == len(self._numbers)

    def advance(self) -> None:
        """Note that the last slice is committed. Until then, `iter_slice` repeats it."""
        self._start = self._end


def find_successors(client: Client, items: Sequence[object]) -> dict[int, int]:
    """Map a message's number to that of the next one about its trade, if one block can hold both."""
    latest, found = dict[object, int](), dict[int, int]()
    for number, item in enumerate(items):
        for name in set(filter(None, _list_references(client, item))):
            if name in latest and number - latest[name] < ENTRIES_PER_BLOCK_MAX:
                found[latest[name]] = number
            latest[name] = number
    return found


def _list_references(client: Client, item: object) -> Sequence[object]:
    if isinstance(item, ParsedSubmission | UnchangedSubmission):
        own = get_reference(item) if isinstance(item, ParsedSubmission) else item.reference
        return [own, *map(json.loads, list_cited(item.plaintext))]
    if isinstance(item, UnresolvedMessage):
        with suppress(Exception):  # it recurs when the message is stored, and is reported then
            return [str(one) for one in read_references(client, item.decoded, item.source) if one]
    return ()


def is_slow_to_parse(client: Client, raw: StoredArrival) -> bool:
    """Return whether an arrival is parsed in the background, while other lanes take their turns."""
    return len(raw.raw) > (_TABLE_BYTES_MAX if isinstance(client, TableClient) else 2 * BATCH_BYTES_MAX)
