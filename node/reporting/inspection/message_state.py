"""Derive the state of one message in a file, for which the store holds a single state."""

import sqlite3

from node.core.store import delivery_table
from node.pipeline.history import waiting_messages

ORDERED, ANSWERED = "ordered", "answered"


def read_message_state(connection: sqlite3.Connection, source: str, client: str, raw: int, state: str) -> str:
    """Return the state of the message `source`, given the `state` of the file that it came in."""
    if waiting_messages.find(connection, client, source) is not None:
        return "held"
    if state != ORDERED:
        return state
    return ANSWERED if delivery_table.has_direct_answer(connection, source, client, raw) else ORDERED
