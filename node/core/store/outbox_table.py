"""Queries the table `outbox`: this node's entries that wait for the ledger.

`node.pipeline.publishing.outbox` writes the table. A row leaves it when its entry is read back from the
ledger, so a caller that also looks among the ledger's entries asks here first. Outside a snapshot, it could
otherwise miss an entry in both places.
"""

import json
import sqlite3
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from node.core.store.statements import declare
from node.core.store.store import fetch_all

OBJECTION_MARK: Final = b'"question":"objection"'  # JSON escapes the quotes within a user's text
_ROWS: Final = "SELECT id, kind, body, sender, broker, investor, key_id FROM outbox"
_SUBMISSIONS: Final = "FROM outbox WHERE kind = 'submission' AND sender = ?"


class OutboxRow(NamedTuple):
    """A row of the outbox. sender: empty unless it is an institution's."""

    id: int
    kind: str
    body: bytes
    sender: str
    broker: str
    investor: str
    key_id: bytes


def list_queues(connection: sqlite3.Connection) -> list[tuple[str, str]]:
    """List each sender and kind that has rows."""
    return fetch_all(connection, "SELECT DISTINCT sender, kind FROM outbox")


def list_rows(
    connection: sqlite3.Connection, sender: str, kind: str, after: int, limit: int
) -> list[OutboxRow]:
    """List a sender's first rows of one kind that follow the row `after`."""
    query = f"{_ROWS} WHERE sender = ? AND kind = ? AND id > ? ORDER BY id LIMIT ?"
    return list(map(OutboxRow._make, fetch_all(connection, query, sender, kind, after, limit)))


def list_business_rows(connection: sqlite3.Connection) -> list[OutboxRow]:
    """List all firms' submissions, dispatch records, custodians' responses, notes and user actions."""
    query = f"{_ROWS} WHERE kind IN ('submission', 'dispatch', 'custodian', 'word', 'deed') ORDER BY id"
    return list(map(OutboxRow._make, fetch_all(connection, query)))


def find_last_id(connection: sqlite3.Connection) -> int:
    """Return the id of the newest row; 0 if there is none."""
    return fetch_all(connection, "SELECT MAX(id) FROM outbox")[0][0] or 0


def read_body(connection: sqlite3.Connection, row: int) -> bytes:
    """Return the body of a row that exists."""
    return bytes(fetch_all(connection, "SELECT body FROM outbox WHERE id = ?", row)[0][0])


def has_body(connection: sqlite3.Connection, kind: str, body: bytes) -> bool:
    """Return whether a row of this kind has exactly this body."""
    return bool(fetch_all(connection, "SELECT 1 FROM outbox WHERE kind = ? AND body = ?", kind, body))


def list_ids_with_key(connection: sqlite3.Connection, key_id: bytes) -> list[int]:
    """List the rows that are queued under a day secret."""
    return [row for (row,) in fetch_all(connection, "SELECT id FROM outbox WHERE key_id = ?", key_id)]


def list_ids_with_parties(connection: sqlite3.Connection) -> list[int]:
    """List the rows that will be encrypted with a relationship's current day secret."""
    return [row for (row,) in fetch_all(connection, "SELECT id FROM outbox WHERE broker <> ''")]


def identify_rows(connection: sqlite3.Connection, sender: str) -> set[tuple[int, bytes]]:
    """Return a sender's and the public rows, each as its id and the end of its body, since ids are reused."""
    query = "SELECT id, substr(body, -64) FROM outbox WHERE sender IN (?, '')"
    return set(fetch_all(connection, query, sender))


def list_acts(connection: sqlite3.Connection) -> list[bytes]:
    """List the encoded entries of this member's governance acts."""
    query = "SELECT body FROM outbox WHERE sender = '' AND kind = 'act'"
    return [body for (body,) in fetch_all(connection, query)]


def has_record_between(connection: sqlite3.Connection, sender: str, first: int, last: int) -> bool:
    """Return whether a sender has a record for the standby among these rows."""
    query = "SELECT 1 FROM outbox WHERE sender = ? AND kind = 'record' AND id BETWEEN ? AND ? LIMIT 1"
    return bool(fetch_all(connection, query, sender, first, last))


def list_record_senders(connection: sqlite3.Connection, entry_kind: int) -> set[str]:
    """Return the senders that have a record with this kind of ledger entry."""
    query = "SELECT DISTINCT sender FROM outbox WHERE kind = 'record' AND substr(body, 2, 1) = ?"
    return {sender for (sender,) in fetch_all(connection, query, bytes([entry_kind]))}


def find_record_spans(connection: sqlite3.Connection) -> dict[str, tuple[int, int]]:
    """Return each sender's first and last row among its records, trade notes and user actions."""
    query = """SELECT sender, MIN(id), MAX(id) FROM outbox
        WHERE kind IN ('record', 'word', 'deed', 'doubt') GROUP BY sender"""
    return {sender: (first, last) for sender, first, last in fetch_all(connection, query)}


def list_submissions(connection: sqlite3.Connection, sender: str) -> list[tuple[int, bytes]]:
    """List the id and body of an institution's submissions, in order."""
    return fetch_all(connection, f"SELECT id, body {_SUBMISSIONS} ORDER BY id", sender)


def count_submissions(connection: sqlite3.Connection, sender: str) -> int:
    """Count an institution's submissions."""
    return int(fetch_all(connection, f"SELECT COUNT(*) {_SUBMISSIONS}", sender)[0][0])


def find_first_submission(connection: sqlite3.Connection, sender: str) -> int | None:
    """Return the row of the institution's submission that has waited longest; None if it has none."""
    rows = fetch_all(connection, f"SELECT id {_SUBMISSIONS} ORDER BY id LIMIT 1", sender)
    return rows[0][0] if rows else None


def find_message_span(connection: sqlite3.Connection, sender: str) -> tuple[int, int] | None:
    """Return the first and last row with an institution's submissions, objections or custodians' answers."""
    query = """SELECT MIN((SELECT MIN(id) FROM outbox WHERE sender = ?1 AND kind = value)),
        MAX((SELECT MAX(id) FROM outbox WHERE sender = ?1 AND kind = value))
        FROM json_each('["submission", "custodian"]')"""
    [span] = fetch_all(connection, query, sender)
    rows = [*(row for row in span if row is not None), *list_objections(connection, sender)]
    return (min(rows), max(rows)) if rows else None


def list_objections(connection: sqlite3.Connection, sender: str) -> list[int]:
    """List the rows with the notes of an institution's objections (node.pipeline.trade_notes.objections)."""
    query = "SELECT id FROM outbox WHERE sender = ? AND kind = 'word' AND instr(body, ?)"
    return [row for (row,) in fetch_all(connection, query, sender, OBJECTION_MARK)]


def list_objections_with(connection: sqlite3.Connection, sender: str, text: str) -> list[bytes]:
    """List those notes of `list_objections` that contain a text."""
    query = "SELECT body FROM outbox WHERE sender = ? AND kind = 'word' AND instr(body, ?) AND instr(body, ?)"
    return [body for (body,) in fetch_all(connection, query, sender, OBJECTION_MARK, text.encode())]


def list_submitted_deals(connection: sqlite3.Connection, sender: str) -> list[tuple[str, str | None]]:
    """List counterparty and ISIN of an institution's submissions, except reminders."""
    query = """SELECT DISTINCT IIF(sender = broker, investor, broker), value ->> '$.terms.instrument.isin'
        FROM outbox, json_each(CAST(body AS TEXT), '$.messages')
        WHERE sender = ? AND kind = 'submission' AND value ->> '$.kind' <> 'reminder'"""
    return fetch_all(connection, query, sender)


def find_receipt_time(connection: sqlite3.Connection, row: int) -> int | None:
    """Return when the message in a submission's row arrived, in microseconds; None if no client sent it."""
    query = """SELECT MIN(received) FROM outbox
        JOIN submission ON source = json_extract(CAST(body AS TEXT), '$.source') JOIN raw ON raw.id = raw
        WHERE outbox.id = ?"""
    received: int | None = fetch_all(connection, declare(query, "submission raw"), row)[0][0]
    return received


def search_submissions(connection: sqlite3.Connection, sender: str, texts: Sequence[str]) -> list[bytes]:
    """List the bodies of an institution's submissions that contain one of the texts, newest first."""
    query = """SELECT body FROM outbox WHERE kind = 'submission' AND sender = ?
        AND EXISTS (SELECT 1 FROM json_each(?) WHERE instr(body, CAST(value AS BLOB))) ORDER BY id DESC"""
    return [body for (body,) in fetch_all(connection, query, sender, json.dumps(texts))]


def find_rows_of_sources(connection: sqlite3.Connection, sources: Sequence[str]) -> dict[str, int]:
    """Return the row of each submission with one of some source digests, which end their bodies."""
    query = """SELECT CAST(substr(body, -66, 64) AS TEXT) AS source, MIN(id) FROM outbox
        WHERE kind = 'submission' AND source IN (SELECT value FROM json_each(?)) GROUP BY source"""
    return dict(fetch_all(connection, query, json.dumps(sources)))


def search_sources(connection: sqlite3.Connection, text: bytes, limit: int) -> list[str]:
    """List the sources of the newest submissions that name a text. Needs the SQL function `names`."""
    query = """SELECT json_extract(CAST(body AS TEXT), '$.source') FROM outbox
        WHERE kind = 'submission' AND names(body, ?) ORDER BY id DESC LIMIT ?"""
    return [source for (source,) in fetch_all(connection, query, text, limit)]


def list_answered_references(connection: sqlite3.Connection, after: int) -> list[tuple[int, str]]:
    """List the custodians' responses that follow the row `after`: each row, and the reference it is about."""
    query = """SELECT id, CAST(body AS TEXT) ->> '$.answer.about' FROM outbox
        WHERE id > ? AND +kind = 'custodian' ORDER BY id"""
    return fetch_all(connection, query, after)


def list_casework(connection: sqlite3.Connection, sender: str) -> list[tuple[str, str]]:
    """List the kind and text of an institution's user actions and trade notes, newest first."""
    query = """SELECT kind, CAST(body AS TEXT) FROM outbox
        WHERE kind IN ('deed', 'word') AND sender = ? ORDER BY id DESC"""
    return fetch_all(connection, query, sender)


def list_casework_ids(connection: sqlite3.Connection, kind: str, sender: str) -> list[str]:
    """List the ids of an institution's trade notes (kind "word") or user actions (kind "deed")."""
    query = "SELECT json_extract(CAST(body AS TEXT), '$.id') FROM outbox WHERE kind = ? AND sender = ?"
    return [name for (name,) in fetch_all(connection, query, kind, sender)]


def list_user_actions(connection: sqlite3.Connection, sender: str, trade: str | None = None) -> list[str]:
    """List the texts of an institution's user actions in order, optionally those about one trade."""
    query = """SELECT CAST(body AS TEXT) FROM outbox WHERE kind = 'deed' AND sender = ?1
        AND (?2 IS NULL OR json_extract(CAST(body AS TEXT), '$.trade') = ?2) ORDER BY id"""
    return [text for (text,) in fetch_all(connection, query, sender, trade)]


def list_trade_notes(
    connection: sqlite3.Connection, trades: Iterable[str], broker: str, investor: str
) -> list[str]:
    """List the texts of a relationship's notes on these trades, in order."""
    query = """SELECT CAST(body AS TEXT) FROM outbox WHERE kind = 'word' AND broker = ?2 AND investor = ?3
        AND json_extract(CAST(body AS TEXT), '$.trade') IN (SELECT value FROM json_each(?1))
        AND json_extract(CAST(body AS TEXT), '$.saying') IS NOT NULL ORDER BY id"""
    return [text for (text,) in fetch_all(connection, query, json.dumps(list(trades)), broker, investor)]
