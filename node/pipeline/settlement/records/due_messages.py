"""Messages to custodians that a trade calls for, and that the ledger has no dispatch record of yet.

A standby, a restore and a second provider note them here instead of deciding. A message that remains has
never left, provided that its sender has announced that it records its dispatches.
This module alone writes the table `due_message`.
"""

import sqlite3
from typing import Final, NamedTuple

from node.core.store.store import drop_setting, fetch_all, read_setting, save_setting

_RECORDING: Final = "records dispatches/"  # followed by the provider; the value is a ledger position
_TO_DECIDE: Final = """FROM due_message
    WHERE (sp = ?1 OR institution IN (SELECT institution FROM spoke WHERE sp = ?1))"""


class DueMessage(NamedTuple):
    """A message without a record. instruction: the reference of the one that it is, or is about.

    sp: the provider that has to send it. may_be_known: a release without records may have sent it.
    """

    reference: str
    instruction: str
    institution: str
    sp: str
    may_be_known: bool = False


def add_due(connection: sqlite3.Connection, message: DueMessage) -> None:
    """Note that a message awaits its record."""
    connection.execute("INSERT OR IGNORE INTO due_message VALUES (?, ?, ?, ?, ?)", message)


def remove_due(connection: sqlite3.Connection, reference: str) -> bool:
    """Note that a message is decided or no longer wanted; return whether it was due."""
    return bool(connection.execute("DELETE FROM due_message WHERE reference = ?", (reference,)).rowcount)


def list_due_firms(connection: sqlite3.Connection, sp: str) -> list[str]:
    """List the firms with messages for a provider to decide: its own, and all if the firm uses it now."""
    return [lei for (lei,) in fetch_all(connection, f"SELECT DISTINCT institution {_TO_DECIDE}", sp)]


def list_due(connection: sqlite3.Connection, sp: str, lei: str, limit: int) -> list[DueMessage]:
    """List the first messages of a firm that a provider has to decide."""
    query = f"SELECT * {_TO_DECIDE} AND institution = ?2 ORDER BY rowid LIMIT ?3"
    return [DueMessage(*row) for row in fetch_all(connection, query, sp, lei, limit)]


def is_due(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether a message awaits its record."""
    return bool(fetch_all(connection, "SELECT 1 FROM due_message WHERE reference = ?", reference))


def find_recording_start(connection: sqlite3.Connection, sp: str) -> int | None:
    """Return the ledger position from which a provider records its dispatches; None if it does not."""
    text = read_setting(connection, f"{_RECORDING}{sp}")
    return int(text) if text is not None else None


def start_recording(connection: sqlite3.Connection, sp: str, position: int) -> None:
    """Apply a provider's announcement that it records its dispatches."""
    if find_recording_start(connection, sp) is None:
        save_setting(connection, f"{_RECORDING}{sp}", str(position))


def end_recording(connection: sqlite3.Connection, sp: str) -> None:
    """Void the announcement of a provider that has changed its release, perhaps to an earlier one."""
    drop_setting(connection, f"{_RECORDING}{sp}")
    connection.execute("UPDATE due_message SET may_be_known = 1 WHERE sp = ?", (sp,))
