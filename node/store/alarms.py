"""Alarms: what a person must look at, kept until it is over."""

import sqlite3
import time
from collections.abc import Mapping

import structlog

from node.store.store import each

log = structlog.get_logger(__name__)


def raise_alarm(connection: sqlite3.Connection, key: str, text: str) -> bool:
    """Note something that a person must look at. key: what it is about; it is told once until it is over.

    text: never what a message says. Returns whether the alarm is new.
    """
    cursor = connection.execute(
        "INSERT INTO alarm VALUES (?, ?, ?, NULL) ON CONFLICT (key)"
        " DO UPDATE SET text = excluded.text, raised = excluded.raised, cleared = NULL"
        " WHERE cleared IS NOT NULL",
        (key, text, time.time_ns() // 1000),
    )
    if cursor.rowcount:
        log.error("alarm", about=key, text=text)
    return bool(cursor.rowcount)


def reword_alarm(connection: sqlite3.Connection, key: str, text: str) -> None:
    """Say in other words what is told already. Nobody is told anew."""
    connection.execute(
        "UPDATE alarm SET text = ? WHERE key = ? AND cleared IS NULL AND text <> ?", (text, key, text)
    )


def clear_alarm(connection: sqlite3.Connection, key: str) -> None:
    """Note that it is over."""
    cursor = connection.execute(
        "UPDATE alarm SET cleared = ? WHERE key = ? AND cleared IS NULL", (time.time_ns() // 1000, key)
    )
    if cursor.rowcount:
        log.info("alarm is over", about=key)


def tell_alarms(connection: sqlite3.Connection, about: str, found: Mapping[str, str]) -> None:
    """Raise an alarm for all that is found, by key and text, and end those that are over.

    about: what their keys begin with.
    """
    rows = each(connection, "SELECT key, text FROM alarm WHERE cleared IS NULL AND key GLOB ?", f"{about}*")
    for key, text in rows:
        if found.get(key) != text:
            clear_alarm(connection, key)
    for key, text in found.items():
        raise_alarm(connection, key, text)


def is_raised(connection: sqlite3.Connection, key: str) -> bool:
    """Whether it is not over yet."""
    row = connection.execute("SELECT 1 FROM alarm WHERE key = ? AND cleared IS NULL", (key,)).fetchone()
    return row is not None
