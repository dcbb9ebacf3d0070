"""Record the ledger position at which each client was added.

A restore that replays the ledger writes copies of all messages for today's clients. This record tells it
which of them a client was never meant to get.
"""

import json
import sqlite3
from collections.abc import Iterable

from node.core.store import archive_table, delivery_table
from node.core.store.store import read_setting, save_setting

CLIENT_STARTS = "client starts"  # setting: JSON, the position by client name


def record_client_starts(connection: sqlite3.Connection, names: Iterable[str]) -> None:
    """Record that clients with new names start now. In a store without the record, all start at 0."""
    stored = read_setting(connection, CLIENT_STARTS)
    position = archive_table.count_entries(connection) if stored is not None else 0
    starts = dict.fromkeys(names, position) | json.loads(stored or "{}")
    save_setting(connection, CLIENT_STARTS, json.dumps(starts, sort_keys=True))


def find_client_start(connection: sqlite3.Connection, client: str) -> int:
    """Return the position of the first entry that a client can have got a copy of."""
    return int(json.loads(read_setting(connection, CLIENT_STARTS) or "{}").get(client, 0))


def drop_earlier_copies(connection: sqlite3.Connection, after: int) -> None:
    """Delete the replayed copies after a delivery number that are older than their client."""
    for client, position in json.loads(read_setting(connection, CLIENT_STARTS) or "{}").items():
        if position:
            delivery_table.delete_restored_copies(connection, client, after, position)
