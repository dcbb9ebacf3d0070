"""Set aside a ledger entry that raises an exception, if no attested result depends on it."""

import sqlite3
from collections.abc import Callable

from adapters.errors import YakujoError
from node.consortium.encryption.cipher import EncryptionError
from node.core.ledger.entry import EntryKind
from node.core.store.set_aside import WorkItem, WorkKind, savepoint, set_aside

_SELF_CONTAINED = {
    EntryKind.WORD: "a note",
    EntryKind.DEED: "a person's action",
    EntryKind.CUSTODIAN: "a custodian's answer",
    EntryKind.DISPATCH: "the record of messages to custodians",
}


def apply_or_set_aside(
    connection: sqlite3.Connection, kind: EntryKind, position: int, apply: Callable[[], None]
) -> None:
    """Call `apply`; set a failing note, user action or custodian response aside. Other errors pass."""
    if kind not in _SELF_CONTAINED:
        apply()
        return
    try:
        with savepoint(connection):
            apply()
    except (EncryptionError, YakujoError):
        raise
    except Exception as error:  # noqa: BLE001 - it is set aside with an alarm
        subject = f"applying {_SELF_CONTAINED[kind]} at position:{position}"
        set_aside(connection, WorkItem(WorkKind.ENTRY, str(position), subject, position=position), error)
