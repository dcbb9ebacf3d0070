"""Writes the table `shared_id`: the halves that are stored under a qualified id (canonical.trade_ids)."""

import json
import sqlite3
from collections.abc import Collection
from typing import Final, NamedTuple

from canonical.trade_ids import plain_id, qualify_id
from node.core.store.statements import declare
from node.core.store.store import fetch_all

# The relationship, as "broker/investor", of each live or removed half and each result with one of some ids.
_HOLDERS: Final = """
    SELECT asked.value, (state.value ->> 'broker') || '/' || (state.value ->> 'investor')
    FROM json_each(?1) AS asked CROSS JOIN state ON state.key = 'half/' || asked.value
    UNION ALL SELECT asked.value, substr(state.value ->> '$.keys[0]', length('reference/') + 1, 41)
    FROM json_each(?1) AS asked CROSS JOIN state ON state.key = 'half/' || asked.value || '/mentions'
    UNION ALL SELECT trade, (outcome ->> 'broker') || '/' || (outcome ->> 'investor')
    FROM json_each(?1) AS asked CROSS JOIN outcome ON trade = asked.value
"""


class HalfId(NamedTuple):
    """The plain id of a half or trade, with its relationship."""

    id: str
    broker: str
    investor: str


def find_taken(connection: sqlite3.Connection, halves: Collection[HalfId]) -> list[HalfId]:
    """Return the halves whose id another relationship uses in the store. Raises ArchivedDayError."""
    if not halves:
        return []
    statement = declare(_HOLDERS, "state outcome", texts=1)
    held = set(fetch_all(connection, statement, json.dumps([one.id for one in halves])))
    return [
        one
        for name, holder in held
        for one in halves
        if one.id == name and holder not in (None, f"{one.broker}/{one.investor}")
    ]


def insert(connection: sqlite3.Connection, half: HalfId) -> None:
    """Record that a half is stored under its qualified id."""
    connection.execute("INSERT OR IGNORE INTO shared_id VALUES (?, ?, ?)", half)


def list_all(connection: sqlite3.Connection) -> list[HalfId]:
    """List the halves that are stored under a qualified id."""
    return [HalfId(*row) for row in fetch_all(connection, "SELECT id, broker, investor FROM shared_id")]


def list_qualified(connection: sqlite3.Connection, trade: str) -> list[str]:
    """List the qualified ids in the store that have the same plain id as a trade."""
    query = "SELECT id, broker, investor FROM shared_id WHERE id = ? ORDER BY broker, investor"
    return [qualify_id(*row) for row in fetch_all(connection, query, plain_id(trade))]


def find_stored_id(connection: sqlite3.Connection, trade: str, broker: str, investor: str) -> str:
    """Return the id under which the store keeps a relationship's trade."""
    qualified = qualify_id(trade, broker, investor)
    return qualified if qualified in list_qualified(connection, trade) else plain_id(trade)
