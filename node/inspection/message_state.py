"""What has become of one message among several that came together: they have one state in the store."""

import sqlite3

from node.store import delivery_table

ORDERED, ANSWERED = "ordered", "answered"


def state_of_message(connection: sqlite3.Connection, source: str, client: str, raw: int, state: str) -> str:
    """The state of the message `source`, where all that came with it has `state`."""
    if state != ORDERED:
        return state
    return ANSWERED if delivery_table.has_direct_answer(connection, source, client, raw) else ORDERED
