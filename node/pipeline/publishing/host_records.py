"""Small records that a member's active host passes to its successor through the ledger, encrypted."""

import datetime
import sqlite3
from collections.abc import Callable, Mapping
from types import MappingProxyType

import cbor2
import structlog

from node.consortium.encryption.self_encryption import SUITE, SelfCipher
from node.core.ledger.block import Block
from node.core.ledger.entry import EntryKind, OriginEntry
from node.core.store.archive_table import read_last_sequence
from node.pipeline.publishing.host_state import is_following
from node.pipeline.publishing.outbox import queue_record, remove_record
from node.pipeline.publishing.recovery_state import mark_records, read_recovery

RECORD_BYTES_MAX = 64 * 1024

OpenNested = Callable[[bytes], bytes | None]
"""Decrypts the result of `HostRecords.nest`; None if its day is destroyed."""
RecordHandler = Callable[[sqlite3.Connection, bytes, OpenNested], None]
"""Stores a record's content on the standby, in the transaction that archives its block."""

log = structlog.get_logger(__name__)


class HostRecords:
    """Writes and reads the records between a member's hosts. handlers: by topic. Writer thread only."""

    def __init__(
        self, boxes: SelfCipher, handlers: Mapping[str, RecordHandler] = MappingProxyType({})
    ) -> None:
        self._boxes = boxes
        self._handlers = handlers

    def queue(
        self, connection: sqlite3.Connection, lei: str, day: datetime.date, topic: str, content: bytes
    ) -> int | None:
        """Queue a record under an institution's day key; return its outbox row, or None without that key.

        Destroying the day destroys the record.
        """
        assert len(content) <= RECORD_BYTES_MAX, "the caller splits larger contents"
        box = self._boxes.closed(lei, day, topic.encode() + b"\n" + content)
        if box is None:
            return None
        return queue_record(connection, lei, OriginEntry(SUITE, day, (box,), EntryKind.HOST_RECORD))

    def nest(self, lei: str, day: datetime.date, content: bytes) -> bytes | None:
        """Encrypt a part of a later day's record, so that it is destroyed with `day`; None without that key.

        The rest of the record stays readable, and so keeps its place among the others.
        """
        box = self._boxes.closed(lei, day, content)
        return None if box is None else cbor2.dumps([day.isoformat(), box])

    def restore_from(self, connection: sqlite3.Connection, block: Block) -> None:
        """Pass the records in a block of this member's other host to their handlers."""
        recovery = read_recovery(connection)
        if recovery is not None and read_last_sequence(connection) <= recovery.after:
            return
        for entry in (one for one in block.entries if one[1:2] == bytes([EntryKind.HOST_RECORD])):
            if not is_following(connection) and remove_record(connection, entry):
                continue  # this store has made the change itself, and perhaps later ones
            if not (records := self._boxes.open_entry(entry)):
                mark_records(connection, are_complete=False)
            for record in records:
                self._handle(connection, record)

    def _handle(self, connection: sqlite3.Connection, record: bytes) -> None:
        topic, _, content = record.partition(b"\n")
        if (handler := self._handlers.get(topic.decode())) is not None:
            handler(connection, content, self._open_nested)
        else:
            log.debug("host_record_without_handler", topic=topic.decode())

    def _open_nested(self, nested: bytes) -> bytes | None:
        day, box = cbor2.loads(nested)
        return self._boxes.opened(datetime.date.fromisoformat(day), box)
