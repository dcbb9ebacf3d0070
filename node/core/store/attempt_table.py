"""Writes and queries the table `delivery_attempt`: the waiting deliveries that a client may already have.

A row is written before a link gets the bytes, so a crash leaves the delivery in doubt. See
node.pipeline.outbound.attempt for what follows from it.
"""

import json
import sqlite3
from collections.abc import Iterable, Sequence
from enum import StrEnum
from typing import Final, NamedTuple

from canonical.settlement.identifiers import cancellation_reference
from node.core.store.statements import declare
from node.core.store.store import fetch_all

_JOINED: Final = """delivery_attempt AS attempt
    CROSS JOIN delivery AS waiting ON waiting.id = attempt.id AND waiting.delivered IS NULL"""
_HELD: Final = f"FROM {_JOINED} WHERE attempt.state = 'held'"
NOT_HELD: Final = f"""delivery.id NOT IN (SELECT attempt.id {_HELD})
    AND substr(delivery.id, 1, instr(delivery.id, '-') - 1)
        NOT IN (SELECT cancellation {_HELD} AND cancellation <> ''
            UNION ALL SELECT 'R' || substr(attempt.id, 2, 15) {_HELD} AND cancellation <> '')"""
"""SQL condition: neither the delivery nor the instruction that it cancels or releases waits for a person."""
_COLUMNS: Final = """waiting.number, waiting.id, waiting.client, waiting.source,
    waiting.status GLOB '* instruction', IFNULL(attempt.copies, 0), IFNULL(attempt.state, ''),
    waiting.status = 'new instruction', waiting.queued"""


class AttemptState(StrEnum):
    """The state of a waiting delivery."""

    NONE = ""  # no row: this host has sent no copy
    SENDING = "sending"  # a link has the bytes; in doubt if the node ends now
    IN_DOUBT = "in doubt"
    HELD = "held"  # in doubt, and waits for a person
    APPROVED = "approved"  # a person has asked for one more copy


class QueuedDelivery(NamedTuple):
    """A waiting delivery. is_instruction: also true of a cancellation or release; is_new is not.

    copies: how many may have arrived. One that a move has brought has a state, but may have no copies.
    queued: in microseconds since 1970.
    """

    number: int
    id: str
    client: str
    source: str
    is_instruction: bool
    copies: int
    state: AttemptState
    is_new: bool = False
    queued: int = 0

    @property
    def reference(self) -> str:
        """The name that operators use: an instruction's reference, or else the delivery's id."""
        return self.id.partition("-")[0] if self.is_instruction else self.id


def save(connection: sqlite3.Connection, deliveries: Iterable[QueuedDelivery]) -> None:
    """Store the copies and state of deliveries."""
    query = "INSERT OR REPLACE INTO delivery_attempt VALUES (?, ?, ?, ?, ?)"
    for one in deliveries:
        if one.state is AttemptState.NONE:
            connection.execute("DELETE FROM delivery_attempt WHERE id = ?", (one.id,))
        else:
            cancellation = cancellation_reference(one.reference) if one.is_instruction else ""
            connection.execute(query, (one.id, one.client, one.copies, one.state.value, cancellation))


def mark_in_doubt(connection: sqlite3.Connection, delivery_id: str) -> None:
    """Record that another host may have sent a waiting delivery."""
    found = [one for one in _list_waiting(connection, "id", [delivery_id]) if not one.copies]
    save(connection, (one._replace(copies=1, state=AttemptState.IN_DOUBT) for one in found))


def hold(connection: sqlite3.Connection, delivery_id: str) -> None:
    """Leave a waiting delivery, which another host may have sent, to a person."""
    found = _list_waiting(connection, "id", [delivery_id])
    save(connection, (one._replace(copies=max(one.copies, 1), state=AttemptState.HELD) for one in found))


def list_queued(connection: sqlite3.Connection, client: str, reference: str) -> list[QueuedDelivery]:
    """List the deliveries of an instruction that wait for a client, with an operator's resends."""
    query = f"""SELECT {_COLUMNS} FROM delivery AS waiting
        LEFT JOIN delivery_attempt AS attempt ON attempt.id = waiting.id
        WHERE waiting.id > ?1 || '-' AND waiting.id < ?1 || '.' AND waiting.delivered IS NULL"""  # noqa: S608 - a constant
    found = _fetch(connection, declare(query, "delivery", text=1), reference)
    return [one for one in found if one.client == client]


def approve(connection: sqlite3.Connection, deliveries: Iterable[QueuedDelivery]) -> None:
    """Allow one more copy of deliveries, which is marked if their format has a mark."""
    state = AttemptState.APPROVED
    save(connection, (one._replace(copies=max(one.copies, 1), state=state) for one in deliveries))


def revoke_approvals(connection: sqlite3.Connection) -> None:
    """Count the approved copies as possibly sent, after a takeover or a restore."""
    query = "UPDATE delivery_attempt SET state = 'in doubt', copies = copies + 1 WHERE state = 'approved'"
    connection.execute(query)


def list_interrupted(connection: sqlite3.Connection, client: str) -> list[QueuedDelivery]:
    """List a client's deliveries whose attempt has not ended."""
    query = f"SELECT {_COLUMNS} FROM {_JOINED} WHERE attempt.state = 'sending' AND attempt.client = ?"  # noqa: S608 - constants
    return _fetch(connection, declare(query, "delivery"), client)


def delete_finished(connection: sqlite3.Connection) -> None:
    """Delete the rows of deliveries that no longer wait."""
    query = f"DELETE FROM delivery_attempt WHERE id NOT IN (SELECT attempt.id FROM {_JOINED})"  # noqa: S608 - a constant
    connection.execute(declare(query, "delivery"))


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's rows to another client name."""
    connection.execute("UPDATE delivery_attempt SET client = ? WHERE client = ?", (new, old))


def list_by_number(connection: sqlite3.Connection, numbers: Sequence[int]) -> list[QueuedDelivery]:
    """List the waiting deliveries with these numbers."""
    return _list_waiting(connection, "number", numbers)


def _list_waiting(connection: sqlite3.Connection, key: str, values: Sequence[object]) -> list[QueuedDelivery]:
    query = f"""SELECT {_COLUMNS} FROM json_each(?) AS wanted
        CROSS JOIN delivery AS waiting ON waiting.{key} = wanted.value AND waiting.delivered IS NULL
        LEFT JOIN delivery_attempt AS attempt ON attempt.id = waiting.id"""  # noqa: S608 - constants
    return _fetch(connection, declare(query, "delivery"), json.dumps(values))


def list_held(connection: sqlite3.Connection, client: str | None = None) -> list[QueuedDelivery]:
    """List the deliveries that wait for a person, in order. client: None for all."""
    query = f"SELECT {_COLUMNS} {_HELD} AND attempt.client = IFNULL(?, attempt.client)"
    return sorted(_fetch(connection, declare(query, "delivery"), client))


def _fetch(connection: sqlite3.Connection, query: str, value: object) -> list[QueuedDelivery]:
    rows = fetch_all(connection, query, value)
    return [
        QueuedDelivery._make((*row[:4], bool(row[4]), row[5], AttemptState(row[6]), bool(row[7]), row[8]))
        for row in rows
    ]
