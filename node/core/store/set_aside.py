"""Work that an exception has set aside. It is retried at each start of the node, and by `yakujo node retry`.

This module alone writes the table `set_aside`. Each kind is retried by the code that has set it aside;
node.daemon.retries calls them.
"""

import hashlib
import sqlite3
from collections import Counter
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from enum import StrEnum
from typing import Any, Final, NamedTuple

import structlog

from adapters.clock import epoch_microseconds
from adapters.messages import CodedText
from node.core.store.alarms import active_alarms, clear_alarm, raise_alarm
from node.core.store.internal_errors import (
    ALARM_PREFIX,
    UNREADABLE_DAY,
    describe_error,
    raise_error_alarm,
    raise_if_fatal,
)
from node.core.store.store import fetch_all

ALARMS_MAX: Final = 20  # further items share one alarm for each line of code that fails
REASON_CHARACTERS_MAX: Final = 500
REPLAYED: Final = "replayed"
"""The detail, and the kind of alarm, of a message that only an operator may release."""

_COLUMNS: Final = "kind, key, subject, institution, trade, client, source, position, detail"
_INSERT: Final = (
    f"INSERT INTO set_aside (id, {_COLUMNS}, error, reason, noted, state)"  # noqa: S608 - a constant
    " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 'waiting') ON CONFLICT (id) DO NOTHING"
)
_SELECT: Final = f"SELECT {_COLUMNS}, error, reason, noted FROM set_aside"  # noqa: S608 - a constant

log = structlog.get_logger(__name__)


class WorkKind(StrEnum):
    """The units of work that can be set aside."""

    MESSAGE = "message"  # a client's message that could not be processed
    MATCHING = "matching"  # a submission, and all later ones of its relationship
    ENTRY = "entry"  # another ledger entry: a trade note, a user action, a custodian's answer
    ORIGIN = "origin"  # the record of which client sent a message, from this member's other host
    UPDATE = "update"  # a change of a row on that host
    REPLY = "reply"  # an answer that needs no ledger, such as a rejection
    ANSWER = "answer"  # the report of one outcome to one side
    COPY = "copy"  # copies of one submission for one side
    THIRD_PARTY = "third party"  # drop copies of one result for a side's third parties
    INSTRUCTION = "instruction"  # one side's settlement instructions for one trade or fund


_UNDELIVERED: Final = "It is undelivered until it is retried; other deliveries continue"
_CONSEQUENCES: Final = {
    WorkKind.MESSAGE: "The message is kept, and the client was notified; other messages continue",
    WorkKind.MATCHING: "Their messages wait in ledger order; all other relationships continue",
    WorkKind.ENTRY: "The ledger entry has no effect until it is retried; other entries continue",
    WorkKind.ORIGIN: "This host lacks the record until it is retried; other work continues",
    WorkKind.UPDATE: "This host lacks the change until it is retried; other work continues",
    WorkKind.INSTRUCTION: "It is undelivered until it is retried: do not send it in another way as well",
}


class WorkItem(NamedTuple):
    """A unit of work, with the data needed to display and retry it.

    key: unique within its kind. subject: for operators, as "matching ledger entry 34". institution: the LEI
    of the waiting firm. source, position: the message and entry; the item is removed when their day is
    destroyed. detail: for the retry; may hold a message's contents.
    """

    kind: WorkKind
    key: str
    subject: str
    institution: str = ""
    trade: str = ""
    client: str = ""
    source: str = ""
    position: int | None = None
    detail: str = ""

    @property
    def id(self) -> str:
        """The name that operators type; it stays the same across retries."""
        return hashlib.sha256(f"{self.kind}/{self.key}".encode()).hexdigest()[:12]


class FailedWork(NamedTuple):
    """An item that is set aside. reason: the exception's text, which may quote a message."""

    item: WorkItem
    error: str
    reason: str
    noted: int


def set_aside(connection: sqlite3.Connection, item: WorkItem, error: Exception) -> None:
    """Record an item that has failed, and raise its alarm. Re-raises an error of the store."""
    raise_if_fatal(error)
    reason = str(error)[:REASON_CHARACTERS_MAX].encode(errors="backslashreplace").decode()
    row = (item.id, *item, describe_error(error), reason, epoch_microseconds())
    if not connection.execute(_INSERT, row).rowcount:
        return
    query = "SELECT 1 FROM set_aside WHERE state = 'waiting' LIMIT 1 OFFSET ?"
    consequence = _CONSEQUENCES.get(item.kind, _UNDELIVERED)
    if fetch_all(connection, query, ALARMS_MAX):
        log.error("work_set_aside", id=item.id, subject=item.subject, error=describe_error(error))
        raise_error_alarm(connection, f"{item.subject}, and others", consequence, error)
    else:
        raise_error_alarm(connection, item.subject, consequence, error, key=item.id)


def hold_replayed(
    connection: sqlite3.Connection, item: WorkItem, question: str, alarm: CodedText | None = None
) -> None:
    """Record a replayed message that waits for an operator. alarm: if no recovery is the cause."""
    if connection.execute(
        _INSERT, (item.id, *item, "verdict lost", str(question), epoch_microseconds())
    ).rowcount:
        text = alarm or CodedText("alarm_replayed", client=item.client)
        raise_alarm(connection, f"{REPLAYED}/{item.client}", text)


def update_replayed_alarms(connection: sqlite3.Connection) -> None:
    """Keep an alarm for each client of which a replayed message waits, and for no other."""
    query = "SELECT DISTINCT client FROM set_aside WHERE state = 'waiting' AND detail = ?"
    kept = {f"{REPLAYED}/{client}": client for (client,) in fetch_all(connection, query, REPLAYED)}
    for key, client in kept.items():
        raise_alarm(connection, key, CodedText("alarm_replayed", client=client))
    for alarm in active_alarms(connection, f"{REPLAYED}/"):
        if alarm.key not in kept:
            clear_alarm(connection, alarm.key)


@contextmanager
def savepoint(connection: sqlite3.Connection) -> Iterator[None]:
    """Roll back the block's writes if it raises. Only for the store's writer."""
    connection.execute("SAVEPOINT work")
    try:
        yield
    except Exception:
        if connection.in_transaction:  # otherwise SQLite has already rolled back everything
            connection.execute("ROLLBACK TO work")
            connection.execute("RELEASE work")
        raise
    connection.execute("RELEASE work")


def list_failed(connection: sqlite3.Connection) -> list[FailedWork]:
    """List all items that await a retry, oldest first."""
    return [_parse(row) for row in fetch_all(connection, f"{_SELECT} WHERE state = 'waiting' ORDER BY rowid")]


def list_awaiting_days(
    connection: sqlite3.Connection, kinds: Collection[WorkKind], prefix: str = ""
) -> list[tuple[str, FailedWork]]:
    """List the items that wait for an archived day, oldest first, with that day. prefix: of their keys."""
    query = f"{_SELECT} WHERE state = 'waiting' AND instr(error, ?) = 1 AND instr(key, ?) = 1 ORDER BY rowid"
    found = (_parse(row) for row in fetch_all(connection, query, UNREADABLE_DAY, prefix) if row[0] in kinds)
    return [(one.error.removeprefix(UNREADABLE_DAY), one) for one in found]


def list_failed_for(connection: sqlite3.Connection, institution: str) -> list[FailedWork]:
    """List an institution's items that await a retry, oldest first."""
    query = f"{_SELECT} WHERE state = 'waiting' AND instr(institution, ?) ORDER BY rowid"
    return [_parse(row) for row in fetch_all(connection, query, institution)]


def list_dismissed(connection: sqlite3.Connection, kind: WorkKind) -> list[WorkItem]:
    """List the items of a kind that an operator has dismissed, the oldest first."""
    query = f"{_SELECT} WHERE state = 'dismissed' AND kind = ? ORDER BY rowid"
    return [_parse(row).item for row in fetch_all(connection, query, kind)]


def list_queued(connection: sqlite3.Connection) -> list[WorkItem]:
    """List the messages queued for reprocessing."""
    return [_parse(row).item for row in fetch_all(connection, f"{_SELECT} WHERE state = 'queued'")]


def find_state(connection: sqlite3.Connection, item: WorkItem) -> tuple[str, str] | None:
    """Return an item's state (waiting, queued or dismissed) and its detail; None if it is not set aside."""
    rows = fetch_all(connection, "SELECT state, detail FROM set_aside WHERE id = ?", item.id)
    return rows[0] if rows else None


def mark_queued(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Mark a message as queued for reprocessing."""
    _set_state(connection, item, "queued")


def store_queued(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Queue for reprocessing a message that has not failed."""
    connection.execute(_INSERT, (item.id, *item, "", "", epoch_microseconds()))
    mark_queued(connection, item)


def dismiss(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Never retry an item: an operator has dealt with it in another way."""
    _set_state(connection, item, "dismissed")


def store_dismissed(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Dismiss an item that may have failed only on another host."""
    connection.execute(_INSERT, (item.id, *item, "", "", epoch_microseconds()))
    dismiss(connection, item)


def remove(connection: sqlite3.Connection, item: WorkItem) -> bool:
    """Remove an item and its alarm before it is tried again; False if it is gone or dismissed."""
    clear_alarm(connection, f"{ALARM_PREFIX}{item.id}")
    query = "DELETE FROM set_aside WHERE id = ? AND state <> 'dismissed'"
    return bool(connection.execute(query, (item.id,)).rowcount)


def remove_destroyed(connection: sqlite3.Connection, gone: str) -> None:
    """Remove the items of a destroyed day. gone: a table of its positions and sources."""
    which = f"source IN (SELECT source FROM {gone}) OR position IN (SELECT position FROM {gone})"  # noqa: S608 - not user input
    _remove_where(connection, which)


def remove_of_day(connection: sqlite3.Connection) -> Counter[str]:
    """Remove the items about what the temporary tables `day_raw` and `gone_message` list.

    Return, by client, how many messages were still to be processed. A message's key begins with its arrival.
    """
    is_message = "kind = 'message' AND CAST(key AS INTEGER) IN (SELECT raw FROM day_raw)"
    query = f"SELECT client FROM set_aside WHERE {is_message} AND state <> 'dismissed'"  # noqa: S608 - a constant
    unanswered = Counter(client for (client,) in fetch_all(connection, query))
    is_reply = "kind = 'reply' AND (client, source) IN (SELECT client, source FROM gone_message)"
    _remove_where(connection, f"{is_message} OR {is_reply}")
    return unanswered


def _remove_where(connection: sqlite3.Connection, which: str) -> None:
    for (name,) in fetch_all(connection, f"DELETE FROM set_aside WHERE {which} RETURNING id"):  # noqa: S608 - not user input
        clear_alarm(connection, f"{ALARM_PREFIX}{name}")
    update_replayed_alarms(connection)


def clear_other_alarms(connection: sqlite3.Connection) -> None:
    """Clear the internal-error alarms that belong to no item. A recurring bug raises its alarm again."""
    kept = {f"{ALARM_PREFIX}{item}" for (item,) in fetch_all(connection, "SELECT id FROM set_aside")}
    for alarm in active_alarms(connection, ALARM_PREFIX):
        if alarm.key not in kept:
            clear_alarm(connection, alarm.key)


def _set_state(connection: sqlite3.Connection, item: WorkItem, state: str) -> None:
    connection.execute("UPDATE set_aside SET state = ? WHERE id = ?", (state, item.id))
    clear_alarm(connection, f"{ALARM_PREFIX}{item.id}")


def _parse(row: Any) -> FailedWork:
    kind, *fields, error, reason, noted = row
    return FailedWork(WorkItem(WorkKind(kind), *fields), error, reason, noted)


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's items to another client name."""
    connection.execute("UPDATE set_aside SET client = ? WHERE client = ?", (new, old))
