"""Keeps a backlog of instructions behind the messages that their firm has already sent.

A message that is unread, or on its way to the ledger, may cancel a trade whose instructions are due.
"""

import sqlite3
from collections.abc import Callable, Collection
from dataclasses import dataclass

from node.core.store import raw_table
from node.core.store.store import fetch_all


@dataclass(slots=True)
class _Wait:
    """The last arrival that is awaited and, once that is read, the firm's last row in the outbox."""

    arrival: int
    outbox_row: int | None = None


class UnappliedMessages:
    """Tracks what matching has not seen yet. list_senders: the clients that send a firm's trades."""

    def __init__(self, list_senders: Callable[[str], Collection[str]]) -> None:
        self._list_senders = list_senders
        self._waits = dict[str, _Wait]()

    def has_any(self, connection: sqlite3.Connection, firm: str) -> bool:
        """Return whether a firm has such a message now."""
        senders = self._list_senders(firm)
        if not senders:
            return False
        return bool(raw_table.filter_unread(connection, senders) or _list_queued(connection, firm))

    def finish_wait(self, connection: sqlite3.Connection, firm: str) -> bool:
        """Begin or continue a wait, and return whether the messages from before its start are applied.

        Later messages are not awaited, or steady traffic would stop the backlog.
        """
        if self.has_any(connection, firm):
            wait = self._waits.setdefault(firm, _Wait(raw_table.last_raw(connection)))
            if raw_table.filter_unread(connection, self._list_senders(firm), wait.arrival):
                return False
            queued = _list_queued(connection, firm)
            if wait.outbox_row is None:
                wait.outbox_row = max(queued, default=0)
            if queued and min(queued) <= wait.outbox_row:
                return False
        self._waits.pop(firm, None)
        return True


def _list_queued(connection: sqlite3.Connection, firm: str) -> list[int]:
    query = "SELECT id FROM outbox WHERE sender = ? AND kind = 'submission'"
    return [row for (row,) in fetch_all(connection, query, firm)]
