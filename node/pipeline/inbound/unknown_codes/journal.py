"""Record on the ledger when messages begin and cease to wait, encrypted for this provider alone.

A restore replays these records, so that it neither loses a message that came after its backup, nor revives
one that was cancelled since. They travel in origin entries, which every release accepts and skips.
"""

import datetime
import hashlib
import sqlite3
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

import cbor2
import structlog

from adapters.clock import epoch_microseconds
from node.consortium.encryption.self_encryption import SUITE, SelfCipher
from node.consortium.network_state.ledger_time import to_local_time
from node.core.ledger.block import Block
from node.core.ledger.entry import EntryKind, OriginEntry
from node.core.store import outbox_table, part_table, raw_table
from node.core.store.errors import ArchivedDayError
from node.pipeline.history import waiting_messages
from node.pipeline.history.message_state import (
    MessageState,
    find_senders,
    is_processed,
    mark_superseded,
    record_message,
)
from node.pipeline.history.waiting_messages import SupersededMessage, WaitingMessage
from node.pipeline.inbound.arrival_progress import ArrivalState
from node.pipeline.publishing.outbox import queue_record
from node.pipeline.publishing.standby_updates import join_records, split_update

PURPOSE: Final = "waiting messages"
"""Separates these boxes from those that name a block's senders."""
_REPEATED_MICROSECONDS: Final = 86_400 * 1_000_000  # a restore repeats the rejections of this last period
_SUPERSEDED_MICROSECONDS: Final = 7 * 86_400 * 1_000_000  # and recalls the superseded messages of this one

log = structlog.get_logger(__name__)


class WaitingJournal:
    """Queues the records. boxes: for PURPOSE. today: gives the business day. Writer thread only."""

    def __init__(self, boxes: SelfCipher, today: Callable[[], datetime.date]) -> None:
        self._boxes = boxes
        self._today = today

    def record_arrival(self, connection: sqlite3.Connection, lei: str, raw: int, time_zone: str) -> None:
        """Record an arrival's bytes, with its waiting messages and held parts, under the arrival's day."""
        messages = [one.model_dump_json() for one in waiting_messages.list_in_arrival(connection, raw)]
        parts = part_table.dump_arrival(connection, raw)
        if messages or parts:
            receipt = raw_table.read_receipt(connection, raw)
            arrived = to_local_time(receipt[2], time_zone).date()
            self._queue(connection, lei, "arrival", receipt, messages, parts, arrived=arrived)

    def record_end(
        self, connection: sqlite3.Connection, one: WaitingMessage, *, is_late: bool = False
    ) -> None:
        """Record that a message waits no longer. is_late: it is rejected at its deadline."""
        has_parts = bool(part_table.list_held(connection, one.group))
        fields = (one.client, one.source, one.deadline, is_late, has_parts)
        self._queue(connection, one.institution, "end", *fields)

    def record_superseded(
        self, connection: sqlite3.Connection, lei: str, raw: int, detail: str, time_zone: str
    ) -> None:
        """Record that a resend must not revive a message. detail: a SupersededMessage as JSON."""
        client, received = raw_table.read_sender(connection, raw)
        arrived = to_local_time(received, time_zone).date()
        self._queue(connection, lei, "superseded", client, detail, arrived=arrived)

    def _queue(
        self, connection: sqlite3.Connection, lei: str, *fields: object, arrived: datetime.date | None = None
    ) -> None:
        day = self._today()
        if arrived is not None and arrived < day and self._boxes.closed(lei, arrived, b"") is not None:
            day = arrived  # unless that day was destroyed before the message was read
        for content in split_update(cbor2.dumps(fields)):
            if (box := self._boxes.closed(lei, day, content)) is None:
                log.warning("waiting_message_lacks_day_key", institution=lei)
                return
            queue_record(connection, lei, OriginEntry(SUITE, day, (box,)))


def list_unpublished(connection: sqlite3.Connection) -> set[str]:
    """Return the LEIs of the institutions with a record that is not on the ledger yet."""
    return outbox_table.list_record_senders(connection, EntryKind.ORIGIN)


def restore_waiting(boxes: SelfCipher, connection: sqlite3.Connection, block: Block) -> None:
    """Apply the records in a block that this provider published before it was restored."""
    for content in boxes.open_entries(block, EntryKind.ORIGIN):
        match cbor2.loads(record) if (record := join_records(connection, content)) else None:
            case ["arrival", receipt, texts, parts]:
                messages = [WaitingMessage.model_validate_json(text) for text in texts]
                with suppress(ArchivedDayError):  # an arrival is archived only once nothing in it waits
                    _restore_arrival(connection, receipt, messages, parts)
            case ["end", client, source, deadline, is_late, has_parts]:
                one = waiting_messages.find(connection, client, source)
                if one is not None and one.deadline == deadline:
                    if not has_parts:
                        drop_parts(connection, one)
                    is_recent = epoch_microseconds() - block.time < _REPEATED_MICROSECONDS
                    _restore_end(connection, one, rejects_again=is_late and is_recent)
            case ["superseded", client, detail]:
                if epoch_microseconds() - block.time < _SUPERSEDED_MICROSECONDS:
                    with suppress(ArchivedDayError):
                        _restore_superseded(connection, client, detail, block.time)
            case _:
                pass  # more pieces follow


def drop_parts(connection: sqlite3.Connection, one: WaitingMessage, number: int | None = None) -> None:
    """Drop the parts that are held for a waiting one. number: only that part."""
    held = part_table.list_held(connection, one.group, number)
    part_table.drop(connection, one.group, [part.number for part in held])
    for part in held:
        raw_table.release_held(connection, ArrivalState.ANSWERED, part.raw)


def _restore_end(connection: sqlite3.Connection, one: WaitingMessage, *, rejects_again: bool) -> None:
    """End a message's wait. rejects_again: its rejection may have been lost, so make it overdue instead."""
    if rejects_again and one.codes and one.deadline:
        waiting_messages.save(connection, one.model_copy(update={"deadline": 0}))
        return
    waiting_messages.delete(connection, one)
    is_ordered = is_processed(connection, one.source, one.client)
    raw_table.release_held(connection, ArrivalState.ORDERED if is_ordered else ArrivalState.ANSWERED, one.raw)


def _restore_superseded(connection: sqlite3.Connection, client: str, detail: str, at: int) -> None:
    """Mark a message as superseded. The journal lacks its arrival if it ended within the same batch."""
    old = SupersededMessage.model_validate_json(detail)
    if client not in find_senders(connection, old.source):
        origin, state, name = f"{at}:{old.source}", MessageState.ANSWERED, old.outline.reference
        ended = ArrivalState.ANSWERED
        if raw := raw_table.insert(connection, client, origin, at, raw_table.NOTHING, b"", state=ended):
            record_message(
                connection, old.source, client, state, mapping="", echo={}, raw=raw, reference=name
            )
    mark_superseded(connection, old.source, client, detail)
    if old.is_cancelled and old.outline.group:
        for group in part_table.find_groups(connection, client, old.outline.group):
            for part in part_table.list_held(connection, group, old.outline.number):
                if part.reference == old.outline.reference:
                    part_table.drop(connection, group, [part.number])
                    raw_table.release_held(connection, ArrivalState.ANSWERED, part.raw)


def _restore_arrival(
    connection: sqlite3.Connection, receipt: list[Any], messages: list[WaitingMessage], parts: list[Any]
) -> None:
    """Restore what waits in an arrival, unless this store has read that itself and so knows better."""
    client, origin, received, content = receipt
    digest = hashlib.sha256(content).hexdigest()
    raw = raw_table.find(connection, client, origin)
    if raw is None:
        raw = raw_table.insert(connection, client, origin, received, digest, content, state=ArrivalState.HELD)
        assert raw is not None
    elif raw_table.read_column(connection, raw, "digest") == raw_table.NOTHING:
        raw_table.restore_bytes(connection, raw, digest, content)
    elif raw_table.read_column(connection, raw, "state") != "stored":
        return
    for one in messages:
        waiting_messages.save(connection, one.model_copy(update={"raw": raw}))
        if one.displaces_part:
            drop_parts(connection, one, one.outline.number)
    for *place, item, reference in parts:
        part_table.hold(connection, part_table.PartPosition(*place), raw, item, reference)
