"""Set aside a ledger entry that raises an exception, if no attested result depends on it.

Work from the ledger that waits for an archived day resumes here, in every role of a host.
"""

import sqlite3
from collections.abc import Callable

from adapters.errors import YakujoError
from node.consortium.encryption.cipher import EncryptionError
from node.core.ledger.entry import EntryKind
from node.core.store.archive_table import count_entries
from node.core.store.awaited_days import defer_if_unreadable
from node.core.store.errors import ArchivedDayError
from node.core.store.set_aside import WorkItem, WorkKind, list_awaiting_days, remove, savepoint, set_aside
from node.core.store.store import fetch_all
from node.pipeline.publishing.origins import retry_origin
from node.pipeline.publishing.standby_updates import retry_update

LEDGER_WORK = (WorkKind.ENTRY, WorkKind.ORIGIN, WorkKind.UPDATE)
RetryEntry = Callable[[sqlite3.Connection, WorkItem], None]

_REPEATABLE = {EntryKind.ATTESTATION: "an attestation", EntryKind.STANDING: "a statement on a destroyed day"}
"""Entries that may wait for an archived day. Submissions wait in node.pipeline.contracts.deferral."""
_SELF_CONTAINED = {
    EntryKind.WORD: "a note",
    EntryKind.DEED: "a person's action",
    EntryKind.DOUBT: "the record of a message that is not applied",
    EntryKind.CUSTODIAN: "a custodian's answer",
    EntryKind.ANSWER_PACK: "a pack of custodians' answers",
    EntryKind.DISPATCH: "the record of messages to custodians",
}


def apply_or_set_aside(
    connection: sqlite3.Connection,
    kind: EntryKind,
    position: int,
    apply: Callable[[], None],
    part: int | None = None,
) -> None:
    """Call `apply`; set the entry aside if it needs an unreadable day, or is self-contained and fails.

    part: of a pack, if `apply` applies only that answer.
    """
    if (name := _SELF_CONTAINED.get(kind) or _REPEATABLE.get(kind)) is None:
        apply()
        return
    key, subject = str(position), f"applying {name} at position:{position}"
    if part is not None:
        key, subject = f"{key}.{part}", f"{subject} (number {part + 1} of its pack)"
    item = WorkItem(WorkKind.ENTRY, key, subject, position=position)
    with defer_if_unreadable(connection, lambda: item._replace(detail=kind.name)):
        if kind in _REPEATABLE:
            apply()
            return
        try:
            with savepoint(connection):
                apply()
        except (EncryptionError, YakujoError):
            raise
        except Exception as error:  # noqa: BLE001 - it is set aside with an alarm
            set_aside(connection, item, error)


def locate_entry(item: WorkItem) -> tuple[int, int | None]:
    """Return the position of an entry that is set aside, and the part if only one answer of a pack is."""
    position, _, part = item.key.partition(".")
    return int(position), int(part) if part else None


def resume_waiting(connection: sqlite3.Connection, retry_entry: RetryEntry) -> bool:
    """Apply, in order, the waiting work whose day is readable again; return whether there was any.

    The replica calls this before each batch, so that no later entry overtakes that work.
    """
    unreadable, has_resumed = set[str](), False
    for day, waiting in list_awaiting_days(connection, LEDGER_WORK):
        if day in unreadable or follows_matching(connection, waiting.item):
            continue
        try:
            with savepoint(connection):
                if (waiting.item.position or -1) < count_entries(connection):  # else a restore will replay it
                    retry_ledger_work(connection, waiting.item, retry_entry)
        except Exception as error:  # noqa: BLE001 - it is set aside again, with an alarm
            if isinstance(error, ArchivedDayError) and error.day == day:
                unreadable.add(day)
            elif remove(connection, waiting.item):
                set_aside(connection, waiting.item, error)
        else:
            has_resumed |= remove(connection, waiting.item)
    return has_resumed


def follows_matching(connection: sqlite3.Connection, item: WorkItem) -> bool:
    """Return whether an item must wait for deferred submissions: it may mark their answers as sent."""
    return item.kind is WorkKind.UPDATE and bool(fetch_all(connection, "SELECT 1 FROM deferred LIMIT 1"))


def retry_ledger_work(connection: sqlite3.Connection, item: WorkItem, retry_entry: RetryEntry) -> None:
    """Apply one item of LEDGER_WORK."""
    retries = {WorkKind.ENTRY: retry_entry, WorkKind.ORIGIN: retry_origin, WorkKind.UPDATE: retry_update}
    retries[item.kind](connection, item)
