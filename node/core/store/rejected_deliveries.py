"""Query deliveries together with their clients' rejects, which node.core.store.swift_table writes."""

import sqlite3
from typing import Final, NamedTuple

from node.core.store.delivery_table import ABOUT, HELD_BACK
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.core.store.swift_table import CLIENT_REJECTED, IS_FAULT

_IS_REJECTED: Final = "EXISTS (SELECT 1 FROM swift_message WHERE client = ?1 AND reference = delivery.id)"
_SENT: Final = f"""SELECT id, kind, outcome, status, source, expand(bytes), {_IS_REJECTED} FROM delivery
    WHERE +client = ?1 AND NOT {HELD_BACK}"""  # noqa: S608 - constants


class SentDelivery(NamedTuple):
    """A delivery to a client. raw: empty if its day is sealed. is_rejected: by the client, at any time."""

    id: str
    kind: str
    outcome: str
    status: str
    source: str
    raw: bytes
    is_rejected: bool


class OpenReject(NamedTuple):
    """A rejected delivery that awaits a resend. reason: quotes nothing. text: with the client's own words."""

    client: str
    id: str
    trade: str
    reason: str
    text: str
    kind: str
    status: str
    queued: int


def list_open(connection: sqlite3.Connection) -> list[OpenReject]:
    """List the rejected deliveries that await a resend, in their order. Archived trades have none."""
    query = f"""SELECT client, id, network_reference, identifier, code, kind, status, queued FROM (
            SELECT reference, network_reference, identifier, code FROM swift_message
            WHERE {IS_FAULT} AND changed >= 0 AND +status = ?)
        CROSS JOIN delivery ON id = reference ORDER BY number"""  # noqa: S608 - a constant
    return [OpenReject(*row) for row in fetch_all(connection, declare(query, "delivery"), CLIENT_REJECTED)]


def is_about(connection: sqlite3.Connection, client: str, delivery: str, reference: str) -> bool:
    """Return whether an operator's reference selects a delivery."""
    query = f"SELECT 1 FROM delivery WHERE id = ?2 AND ({ABOUT})"  # noqa: S608 - a constant
    statement = declare(query, "delivery said reference", reference=3, text=3)
    return bool(fetch_all(connection, statement, client, delivery, reference))


def find_sent(connection: sqlite3.Connection, client: str, delivery: str) -> list[SentDelivery]:
    """Return a client's delivery with an id, if there is one."""
    return _fetch(connection, declare(f"{_SENT} AND id = ?2", "delivery", text=2), client, delivery)


def search_sent(connection: sqlite3.Connection, client: str, text: str, last: int) -> list[SentDelivery]:
    """List a client's deliveries that contain a text, among the node's last so many, in order."""
    query = f"""{_SENT} AND number > (SELECT MAX(number) FROM delivery) - ?3 AND instr(expand(bytes), ?2)
        ORDER BY number"""  # noqa: S608 - a constant
    return _fetch(connection, declare(query, "delivery"), client, text.encode(errors="replace"), last)


def list_copies_since_reject(connection: sqlite3.Connection, client: str) -> list[SentDelivery]:
    """List a client's copies in order, from the first delivery that it has rejected."""
    query = f"""{_SENT} AND kind = 'copy' AND sealed_key IS NULL AND number >= (
            SELECT MIN(number) FROM swift_message CROSS JOIN delivery ON id = reference
            WHERE swift_message.client = ?1)
        ORDER BY number"""  # noqa: S608 - a constant
    return _fetch(connection, declare(query, "delivery"), client)


def list_refused_references(connection: sqlite3.Connection, source: str) -> list[str]:
    """List the references of a client's message that the node has rejected."""
    return [one for (one,) in fetch_all(connection, "SELECT reference FROM refused WHERE source = ?", source)]


def _fetch(connection: sqlite3.Connection, statement: str, *values: object) -> list[SentDelivery]:
    return [SentDelivery(*row) for row in fetch_all(connection, statement, *values)]
