"""Keep track of the arrivals that a suspension or a low disk has kept unread (see `suspension`).

No instruction passes a firm's unread messages. The node also attests nothing until it has read that backlog,
or the counterparty would instruct a trade that one of those messages cancels.

Firms may instruct by hand during a long suspension. So a message that has waited overnight counts as delayed,
and an instruction that has waited past its settlement date as overdue. Both raise the late-release question.
"""

import sqlite3
from collections.abc import Collection
from typing import Final

from node.core.store.raw_table import filter_unread, last_raw
from node.core.store.store import drop_setting, read_setting, save_setting

_KEPT_UNREAD: Final = "kept unread"  # a setting: the number of the last arrival that has waited
_BACKLOG: Final = "suspended backlog"  # a setting, until those arrivals are read


def note_kept_unread(connection: sqlite3.Connection) -> None:
    """Record that all arrivals so far which are unread wait for the suspension to end."""
    if (last := last_raw(connection)) != find_last_kept_unread(connection) or not has_backlog(connection):
        save_setting(connection, _KEPT_UNREAD, str(last))
        save_setting(connection, _BACKLOG, "")


def review_backlog(connection: sqlite3.Connection, clients: Collection[str]) -> None:
    """End the backlog once these clients have nothing left of it. Other clients may never be read."""
    if has_backlog(connection) and not filter_unread(connection, clients, find_last_kept_unread(connection)):
        drop_setting(connection, _BACKLOG)


def has_backlog(connection: sqlite3.Connection) -> bool:
    """Return whether messages that a suspension has kept unread still wait."""
    return read_setting(connection, _BACKLOG) is not None


def find_last_kept_unread(connection: sqlite3.Connection) -> int:
    """Return the number of the last arrival that a suspension has kept unread; 0 if there is none."""
    return int(read_setting(connection, _KEPT_UNREAD) or 0)
