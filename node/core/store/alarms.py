"""Alarms: problems that need an operator's attention, stored until they are cleared.

An alarm is stored with its English text, and with the code and parameters from which other languages are
rendered. Alarms that a release before store version 17 raised have no code.
"""

import json
import sqlite3
from collections.abc import Mapping
from typing import Any, NamedTuple

import structlog

from adapters.clock import epoch_microseconds
from adapters.messages import CodedText
from node.core.store.store import fetch_all

log = structlog.get_logger(__name__)


class StoredAlarm(NamedTuple):
    """An active alarm. raised: in microseconds since 1970, UTC."""

    key: str
    text: str
    raised: int
    code: str | None
    parameters: dict[str, Any]


def raise_alarm(connection: sqlite3.Connection, key: str, text: CodedText) -> bool:
    """Raise an alarm unless one with this `key` is active, and return whether it is new.

    text: must never quote a client's message.
    """
    cursor = connection.execute(
        "INSERT INTO alarm (key, raised, text, code, parameters) VALUES (?, ?, ?, ?, ?) ON CONFLICT (key)"
        " DO UPDATE SET text = excluded.text, code = excluded.code, parameters = excluded.parameters,"
        " raised = excluded.raised, cleared = NULL WHERE cleared IS NOT NULL",
        (key, epoch_microseconds(), *_columns(text)),
    )
    if cursor.rowcount:
        log.error("alarm", about=key, text=str(text))
    return bool(cursor.rowcount)


def reword_alarm(connection: sqlite3.Connection, key: str, text: CodedText) -> None:
    """Change the text of an active alarm without notifying anyone again."""
    connection.execute(
        "UPDATE alarm SET text = ?1, code = ?2, parameters = ?3"
        " WHERE key = ?4 AND cleared IS NULL AND text <> ?1",
        (*_columns(text), key),
    )


def clear_alarm(connection: sqlite3.Connection, key: str) -> None:
    """Mark the alarm with this key as over."""
    cursor = connection.execute(
        "UPDATE alarm SET cleared = ? WHERE key = ? AND cleared IS NULL", (epoch_microseconds(), key)
    )
    if cursor.rowcount:
        log.info("alarm_cleared", about=key)


def sync_alarms(connection: sqlite3.Connection, about: str, found: Mapping[str, CodedText]) -> None:
    """Raise the alarms in `found` (text by key), and clear the other active ones of the same prefix.

    about: the prefix of their keys.
    """
    for alarm in active_alarms(connection, about):
        if found.get(alarm.key) != alarm.text:
            clear_alarm(connection, alarm.key)
    for key, text in found.items():
        raise_alarm(connection, key, text)


def is_alarm_active(connection: sqlite3.Connection, key: str) -> bool:
    """Return whether the alarm with this key is active."""
    row = connection.execute("SELECT 1 FROM alarm WHERE key = ? AND cleared IS NULL", (key,)).fetchone()
    return row is not None


def active_alarms(connection: sqlite3.Connection, prefix: str = "") -> list[StoredAlarm]:
    """List the alarms that are not over and whose keys begin with `prefix`, the oldest first."""
    query = "SELECT key, text, raised, code, parameters FROM alarm WHERE cleared IS NULL AND key GLOB ?"
    rows = fetch_all(connection, f"{query} ORDER BY raised", f"{prefix}*")
    return [
        StoredAlarm(key, text, raised, code, json.loads(values)) for key, text, raised, code, values in rows
    ]


def _columns(text: CodedText) -> tuple[str, str, str]:
    return str(text), text.code, json.dumps(text.parameters)
