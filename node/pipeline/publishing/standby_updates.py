"""Apply the active host's updates on its standby or in a recovery, and prepare them for a takeover.

See node.pipeline.publishing.replication for the other side. The standby makes answers from the ledger as the
active host does. They wait in its queue until an update says that they were delivered.
"""

import base64
import hashlib
import json
import secrets
import sqlite3
import struct
from collections.abc import Callable, Collection, Iterator
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

import cbor2

from adapters.clock import epoch_seconds
from adapters.errors import YakujoError
from adapters.file_errors import describe_os_error
from node.core.ledger.host_epoch import EPOCH_SPAN
from node.core.store import delivery_table
from node.core.store.archive_table import read_applied_time
from node.core.store.awaited_days import defer_if_unreadable, wait_behind
from node.core.store.replicated_rows import (
    RowChange,
    apply_change,
    discard_open_rows,
    is_about_replayed_delivery,
    list_last_arrivals,
    queue_replayed,
)
from node.core.store.set_aside import WorkItem, WorkKind, list_awaiting_days
from node.core.store.store import drop_setting, read_setting, save_setting, settings_matching
from node.pipeline.history.after_restore import (
    mark_delivered_so_far,
    read_last_delivered,
    rewind_last_delivered,
)
from node.pipeline.publishing.host_records import RECORD_BYTES_MAX, OpenNested
from node.pipeline.publishing.host_state import is_following, read_active_host, read_last_number
from node.pipeline.publishing.recovery_state import Recovery, mark_records, mark_verdicts_lost, read_recovery
from node.pipeline.publishing.replicated_files import FilePiece, FileStamp, save_stamp, write_piece

TOPIC: Final = "replication"
HEAD: Final = struct.Struct(">8sII")
"""The start of each record: its update's random name, its number from 0, and the count of records."""
UNCERTAIN: Final = "uncertain arrivals"
"""The setting with the time of the takeover, and the arrivals that clients may repeat."""
UNCERTAIN_SECONDS: Final = 30
_RECORDS: Final = "replication record/"
CLIENTS: Final = "replicated clients"
"""The setting with the names of the clients that the active host serves."""
_RESTART: Final = "replication restart"
"""A restart takes effect with the next update, which has the rows: its host may die between the two."""
_RELEASED: Final = "replication released"  # the last delivery that `_queue_new_answers` has seen
PEOPLE: Final = "people/"
"""The group of users' files. In a recovery they are settings, which the operator may have edited."""
_DAY_MICROSECONDS: Final = 86_400 * 1_000_000


class UpdateKind(StrEnum):
    """The kinds of update, each with its arguments. A change or piece of an earlier day is nested."""

    ROWS = "rows"  # changes
    FILES = "files"  # the group's name, pieces
    CLIENTS = "clients"  # the names of all clients that the active host serves
    RESTART = "restart"  # an institution and its clients: all of their unfinished work follows
    COMPLETE = "complete"  # all is copied; the time before which an earlier host's verdicts are lost


class StandbyFileError(YakujoError):
    """The standby cannot write a file of the active host. It stops, and goes on there at its next start."""


class StandbyUpdates:
    """The handler of replication records. folder_of: gives a group's folder; None if it is unknown here."""

    def __init__(self, folder_of: Callable[[str], Path | None]) -> None:
        self._folder_of = folder_of

    def __call__(self, connection: sqlite3.Connection, record: bytes, open_nested: OpenNested) -> None:
        """Keep a record, and apply its update if that is complete. Raises StandbyFileError."""
        recovery = read_recovery(connection)
        if not (recovery or is_following(connection)) or (update := join_records(connection, record)) is None:
            return
        _queue_new_answers(connection, recovery)
        if (restart := read_setting(connection, _RESTART)) is not None:
            discard_open_rows(connection, *json.loads(restart))
            drop_setting(connection, _RESTART)
        kind, *arguments = cbor2.loads(update)
        if kind == UpdateKind.ROWS:
            for change in _unnest(arguments[0], open_nested):
                _apply_or_defer(connection, RowChange(*change), recovery.lost_clients if recovery else ())
        elif kind == UpdateKind.FILES:
            self._write(connection, recovery, arguments[0], _unnest(arguments[1], open_nested))
        elif kind == UpdateKind.CLIENTS:
            save_setting(connection, CLIENTS, json.dumps(arguments[0]))
        elif kind == UpdateKind.RESTART:
            save_setting(connection, _RESTART, json.dumps(arguments))
        elif kind == UpdateKind.COMPLETE:
            mark_records(connection, are_complete=True)
            mark_verdicts_lost(connection, arguments[0])

    def _write(
        self, connection: sqlite3.Connection, recovery: Recovery | None, group: str, pieces: list[Any]
    ) -> None:
        try:
            if (folder := self._folder_of(group)) is None:
                return  # the alarm about differing settings names the client
            for name, stamp, *rest in pieces:
                piece = FilePiece(name, stamp and FileStamp(*stamp), *rest)
                if recovery is None or (recovery.needs_files and group != PEOPLE):
                    write_piece(folder, piece)
                save_stamp(connection, group, piece)
        except OSError as error:
            raise StandbyFileError(
                f"the node cannot copy a file of its other host: {describe_os_error(error)}. Mount or "
                "create that folder, make it writable, and start again"
            ) from error


def _unnest(items: list[Any], open_nested: OpenNested) -> list[Any]:
    """Decrypt the changes or pieces that belong to earlier days, and leave out those of destroyed days."""
    found: list[Any] = []
    for item in items:
        if not isinstance(item, bytes):
            found.append(item)
        elif (content := open_nested(item)) is not None:
            found.append(cbor2.loads(content))
    return found


def _apply_or_defer(connection: sqlite3.Connection, change: RowChange, lost_clients: Collection[str]) -> None:
    """Apply a change, unless it or an earlier one of the same row needs an unreadable archived day."""
    row = hashlib.sha256(cbor2.dumps(change.key)).hexdigest()

    def describe() -> WorkItem:
        key = f"{row}/{len(list_awaiting_days(connection, (WorkKind.UPDATE,), row))}"
        subject = f"copying the active host's record about {change.client}"
        columns = {**change.key, **(change.values or {})}
        source, detail = columns.get("source") or columns.get("digest", ""), cbor2.dumps(change).hex()
        return WorkItem(WorkKind.UPDATE, key, subject, source=source, detail=detail)

    with defer_if_unreadable(connection, describe):
        wait_behind(connection, WorkKind.UPDATE, prefix=row)
        if change.client in lost_clients and is_about_replayed_delivery(connection, change):
            return  # the client may never have collected it
        if change.kind == "sent" and not delivery_table.exists(connection, change.key["id"]):
            wait_behind(connection, WorkKind.MATCHING, WorkKind.ENTRY)  # which may yet make this delivery
        apply_change(connection, change)


def retry_update(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Apply a change that has waited."""
    apply_change(connection, RowChange(*cbor2.loads(bytes.fromhex(item.detail))))


def split_update(update: bytes) -> Iterator[bytes]:
    """Split an update into as many records as it needs."""
    size = RECORD_BYTES_MAX - HEAD.size
    name, count = secrets.token_bytes(8), -(-len(update) // size)
    for number in range(count):
        yield HEAD.pack(name, number, count) + update[number * size : (number + 1) * size]


def join_records(connection: sqlite3.Connection, record: bytes) -> bytes | None:
    """Return the update that a record completes, if any."""
    name, number, count = HEAD.unpack_from(record)
    content, prefix = record[HEAD.size :], f"{_RECORDS}{name.hex()}/"
    if number + 1 < count:
        save_setting(connection, f"{prefix}{number:010}", base64.b64encode(content).decode())
        return None
    earlier = _take_records(connection, prefix) if number else []
    # Without its first records, the update is older than this store's backup.
    return b"".join((*earlier, content)) if len(earlier) == number else None


def _take_records(connection: sqlite3.Connection, prefix: str) -> list[bytes]:
    stored = settings_matching(connection, f"{prefix}*")
    for name in stored:
        drop_setting(connection, name)
    return [base64.b64decode(text) for text in stored.values()]


def _queue_new_answers(connection: sqlite3.Connection, recovery: Recovery | None) -> None:
    """Queue what the replay has made since the last update, for the clients that the active host serves."""
    last, released = delivery_table.last_number(connection), read_setting(connection, _RELEASED)
    if released != str(last):
        after = int(released) if released is not None else read_last_delivered(connection)
        queue_replayed(connection, after, _list_tracked(connection, recovery))
        save_setting(connection, _RELEASED, str(last))
    if recovery is None:
        mark_delivered_so_far(connection)


def _list_tracked(connection: sqlite3.Connection, recovery: Recovery | None) -> list[str] | None:
    """List the clients whose answers wait until an update says that they were delivered; None for all.

    A recovery leaves the others to node.pipeline.history.after_restore. Without a backup it does so for
    earlier days too: a firm may have destroyed one, and with it the records of its deliveries.
    """
    clients: list[str] | None = json.loads(read_setting(connection, CLIENTS) or "null")
    if recovery is None:
        return clients
    if not recovery.after and read_applied_time(connection) < recovery.began - _DAY_MICROSECONDS:
        return []
    return [name for name in clients or () if name not in recovery.lost_clients]


def forget_queued_answers(connection: sqlite3.Connection) -> None:
    """Forget how far an earlier replay has come, since the store has served clients meanwhile."""
    drop_setting(connection, _RELEASED)


def discard_replayed(connection: sqlite3.Connection, reference: str) -> None:
    """Delete what a replay has queued of a custodian's message that the former host never sent."""
    delivery_table.delete_never_sent(connection, reference)
    rewind_released(connection)


def rewind_released(connection: sqlite3.Connection) -> None:
    """Lower the marks of a replay's progress after deliveries were deleted: the next reuse their numbers."""
    rewind_last_delivered(connection)
    if int(read_setting(connection, _RELEASED) or 0) > (last := delivery_table.last_number(connection)):
        save_setting(connection, _RELEASED, str(last))


def prepare_takeover(connection: sqlite3.Connection, sp: str, repeating: Collection[str]) -> None:
    """Queue the last answers, drop incomplete updates, and note the arrivals that clients may repeat.

    repeating: the clients whose repetitions have a new origin.
    """
    recovery = read_recovery(connection)
    if read_setting(connection, _RELEASED) is not None:
        _queue_new_answers(connection, recovery)
    _take_records(connection, _RECORDS)
    drop_setting(connection, _RESTART)
    epoch = read_active_host(connection, sp).epoch
    takeover = read_last_number(connection, sp) + 1 if recovery else epoch * EPOCH_SPAN
    arrivals = [
        one for one in list_last_arrivals(connection, sp, takeover, UNCERTAIN_SECONDS) if one[0] in repeating
    ]
    save_setting(connection, UNCERTAIN, json.dumps([None if recovery else epoch_seconds(), arrivals]))


def load_uncertain(connection: sqlite3.Connection) -> tuple[float, list[list[str]]]:
    """Return the time of the takeover, and its uncertain arrivals. A recovery's is the node's first start."""
    since, arrivals = json.loads(read_setting(connection, UNCERTAIN) or "[0, []]")
    if since is None:
        save_setting(connection, UNCERTAIN, json.dumps([since := epoch_seconds(), arrivals]))
    return since, arrivals
