"""What each client has sent and been sent since an hour, such as this morning's."""

import sqlite3
from datetime import datetime

from node.base.printed import PrintedModel
from node.inspection.view import View
from node.register.ledger_time import microseconds_of, moment
from node.store import delivery_table
from node.store.store import each


class ClientDay(PrintedModel):
    """One client. received: messages from it, files counted once; last: when the last one came.

    sent: answers and copies to it. refused: of its messages.
    """

    client: str
    received: int = 0
    last: datetime | None = None
    sent: int = 0
    refused: int = 0


def client_days(view: View, since: datetime) -> dict[str, ClientDay]:
    """By client; who has neither sent nor been sent anything is left out."""
    connection, at = view.connection, microseconds_of(since)
    received = _first_since(connection, "raw", "id", "received", at)
    sent = _first_since(connection, "delivery", "number", "queued", at)
    # with a +, the rows of that time are read in order, and not those of a client
    arrived = "SELECT client, COUNT(*), MAX(received) FROM raw WHERE id >= ? GROUP BY +client"
    refused = "SELECT client, COUNT(*) FROM refused WHERE at >= ? GROUP BY client"
    found: dict[str, dict[str, object]] = {}
    for client, count, last in each(connection, arrived, received):
        found.setdefault(client, {}).update(received=count, last=moment(last))
    counts = {"sent": delivery_table.count_from(connection, sent), "refused": each(connection, refused, at)}
    for name, rows in counts.items():
        for client, count in rows:
            found.setdefault(client, {})[name] = count
    return {client: ClientDay.model_validate({"client": client, **told}) for client, told in found.items()}


def _first_since(connection: sqlite3.Connection, table: str, key: str, time: str, at: int) -> int:
    """The first row since a time, searched by halves: times rise with keys."""
    low, high = 0, int(connection.execute(f"SELECT COALESCE(MAX({key}), 0) + 1 FROM {table}").fetchone()[0])  # noqa: S608 - our own words
    query = f"SELECT {time} FROM {table} WHERE {key} >= ? ORDER BY {key} LIMIT 1"  # noqa: S608 - as above
    while low < high:
        middle = (low + high) // 2
        row = connection.execute(query, (middle,)).fetchone()
        if row is not None and row[0] < at:
            low = middle + 1
        else:
            high = middle
    return low
