"""Writes and queries the table `swift_message`: what was handed to SWIFT, and what SWIFT has reported.

A FIX client's reject is such a report too. Its row has the delivery's id as `reference`, the trade's id as
`network_reference`, the coded reason as `identifier`, and that with the client's text as `code`.

Times are microseconds since 1970, UTC.
"""

import sqlite3
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from adapters.clock import epoch_microseconds
from adapters.format import ClientReject, NetworkReceipt, ReportStatus
from node.core.store.store import fetch_all

UNREPORTED: Final = ""
CLIENT_REJECTED: Final = "client_rejected"
UNNAMED: Final = "(unnamed)"  # the reference of a client's last reject that names no delivery
FAULTS: Final = (
    ReportStatus.REJECTED,
    ReportStatus.ABORTED,
    ReportStatus.OVERDUE,
    ReportStatus.IN_DOUBT,
    ReportStatus.UNAUTHENTICATED,
)
_OPEN: Final = (UNREPORTED, ReportStatus.IN_DOUBT)
_REPLACES: Final[Mapping[ReportStatus, tuple[str, ...]]] = {
    ReportStatus.IN_DOUBT: _OPEN,
    ReportStatus.REJECTED: (*_OPEN, ReportStatus.REJECTED),
    ReportStatus.ACKNOWLEDGED: (*_OPEN, ReportStatus.REJECTED),
    ReportStatus.OVERDUE: (*_OPEN, ReportStatus.REJECTED, ReportStatus.ACKNOWLEDGED),
    ReportStatus.ABORTED: (*_OPEN, ReportStatus.REJECTED, ReportStatus.ACKNOWLEDGED, ReportStatus.OVERDUE),
    ReportStatus.DELIVERED: (UNREPORTED, ReportStatus.ACKNOWLEDGED, *FAULTS),
    ReportStatus.UNAUTHENTICATED: (UNREPORTED, ReportStatus.UNAUTHENTICATED),
}
"""The statuses that each report replaces. After any other it is late, or about another copy."""
_COLUMNS: Final = "client, reference, identifier, attempts, status, code, changed"
IS_FAULT: Final = "status NOT IN ('', 'acknowledged', 'delivered')"  # as in the index


class SwiftMessage(NamedTuple):
    """A message to a client. attempts: how often it may have been sent; 0 if only a report names it."""

    client: str
    reference: str
    identifier: str
    attempts: int
    status: str
    code: str
    changed: int


def record_attempt(connection: sqlite3.Connection, row: tuple[str, str, str, str], *, is_resend: bool) -> int:
    """Count an attempt to send a message, which ends its fault; return the number of attempts.

    row: client, reference, identifier and source. is_resend: it may have been sent without a record.
    """
    query = f"""INSERT INTO swift_message (client, reference, identifier, source, attempts, changed)
        VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (client, reference) DO UPDATE SET
        identifier = excluded.identifier, attempts = MAX(attempts, 1) + 1, changed = excluded.changed,
        status = IIF({IS_FAULT}, '', status), code = '' RETURNING attempts"""  # noqa: S608 - a constant
    return int(fetch_all(connection, query, *row, 2 if is_resend else 1, epoch_microseconds())[0][0])


def count_attempts(connection: sqlite3.Connection, client: str, reference: str) -> int:
    """Return how often a message may have been sent."""
    query = "SELECT attempts FROM swift_message WHERE client = ? AND reference = ?"
    return next((attempts for (attempts,) in fetch_all(connection, query, client, reference)), 0)


def reset_attempts(connection: sqlite3.Connection, client: str, reference: str, attempts: int) -> None:
    """Restore a message's count after an attempt that has sent nothing."""
    query = "UPDATE swift_message SET attempts = ? WHERE client = ? AND reference = ?"
    connection.execute(query, (attempts, client, reference))
    query = "DELETE FROM swift_message WHERE client = ? AND reference = ? AND attempts = 0 AND status = ''"
    connection.execute(query, (client, reference))


def record_report(
    connection: sqlite3.Connection, client: str, receipt: NetworkReceipt, source: str
) -> SwiftMessage:
    """Apply a report, and return the message that it is about. source: the digest of the report."""
    reference, now = _find_reference(connection, client, receipt), epoch_microseconds()
    query = "INSERT OR IGNORE INTO swift_message (client, reference, source, changed) VALUES (?, ?, ?, ?)"
    connection.execute(query, (client, reference, source, now))
    which = "WHERE client = ? AND reference = ?"
    for column, value in _network_names(receipt):
        query = f"UPDATE swift_message SET {column} = ? {which}"  # noqa: S608 - constants
        connection.execute(query, (value, client, reference))
    query = f"SELECT {_COLUMNS} FROM swift_message {which}"  # noqa: S608 - constants
    message = SwiftMessage(*fetch_all(connection, query, client, reference)[0])
    if message.status not in _REPLACES[receipt.status]:
        return message
    code = receipt.code if receipt.status in FAULTS else ""
    query = f"UPDATE swift_message SET status = ?, code = ?, changed = ? {which}"  # noqa: S608 - a constant
    connection.execute(query, (receipt.status, code, now, client, reference))
    return message._replace(status=receipt.status, code=code, changed=now)


def _find_reference(connection: sqlite3.Connection, client: str, receipt: NetworkReceipt) -> str:
    """Return the reference of a report's message. Without one, each kind of report has one row."""
    if receipt.reference:
        return receipt.reference
    if receipt.status in (ReportStatus.ACKNOWLEDGED, ReportStatus.REJECTED):
        receipt = replace(receipt, input_reference="")  # these assign it, and session numbers recur
    for column, value in _network_names(receipt):
        query = f"""SELECT reference FROM swift_message WHERE +client = ? AND {column} = ? AND {column} <> ''
            AND reference NOT GLOB '(unnamed*' ORDER BY changed DESC LIMIT 1"""  # noqa: S608 - constants
        if known := fetch_all(connection, query, client, value):
            return str(known[0][0])
    unnamed = f"(unnamed, {receipt.status})"
    connection.execute("DELETE FROM swift_message WHERE client = ? AND reference = ?", (client, unnamed))
    return unnamed


def _network_names(receipt: NetworkReceipt) -> list[tuple[str, str]]:
    """Return the column and value of each name that the network has given a report's message."""
    names = {"network_reference": receipt.network_reference, "input_reference": receipt.input_reference}
    return [(column, value) for column, value in names.items() if value]


def record_client_reject(
    connection: sqlite3.Connection, client: str, about: tuple[str, str, str], reject: ClientReject
) -> None:
    """Record a delivery's first reject. about: its id or UNNAMED, its source, and its trade."""
    if about[0] == UNNAMED:
        connection.execute("DELETE FROM swift_message WHERE client = ? AND reference = ?", (client, UNNAMED))
    query = """INSERT OR IGNORE INTO swift_message
        (client, reference, source, network_reference, identifier, code, status, changed)
        VALUES (?, ?, ?, ?, ?, ?, ?, ?)"""
    text = reject.reason if reject.text in reject.reason else f"{reject.reason}: {reject.text}"
    connection.execute(query, (client, *about, reject.reason, text, CLIENT_REJECTED, epoch_microseconds()))


def close_client_rejects(connection: sqlite3.Connection, client: str, deliveries: Iterable[str]) -> None:
    """End the faults of rejected deliveries after a resend. Their reasons stay, for the history."""
    query = "UPDATE swift_message SET status = ? WHERE client = ? AND reference = ?"
    connection.executemany(query, [(ReportStatus.ACKNOWLEDGED, client, one) for one in deliveries])


def find_client_reject(connection: sqlite3.Connection, client: str, delivery: str) -> str | None:
    """Return why a client has rejected a delivery; None if it has not."""
    query = "SELECT code FROM swift_message WHERE client = ? AND reference = ?"
    return next((code for (code,) in fetch_all(connection, query, client, delivery)), None)


def list_faults(connection: sqlite3.Connection, since: int) -> list[SwiftMessage]:
    """List the messages with a fault that was reported since a time, the oldest first."""
    query = f"SELECT {_COLUMNS} FROM swift_message WHERE {IS_FAULT} AND changed >= ? ORDER BY changed"  # noqa: S608 - constants
    return [SwiftMessage(*row) for row in fetch_all(connection, query, since)]


def list_unreported(
    connection: sqlite3.Connection, client: str, since: int, until: int
) -> list[SwiftMessage]:
    """List a client's messages that were last sent in a period and have no report, the oldest first."""
    query = f"""SELECT {_COLUMNS} FROM swift_message
        WHERE status = '' AND client = ? AND changed BETWEEN ? AND ? ORDER BY changed"""  # noqa: S608 - a constant
    return [SwiftMessage(*row) for row in fetch_all(connection, query, client, since, until)]


def list_latest(connection: sqlite3.Connection, client: str, limit: int) -> list[SwiftMessage]:
    """List a client's messages: those with a fault first, and then the latest first."""
    query = f"""SELECT {_COLUMNS} FROM swift_message WHERE client = ?
        ORDER BY {IS_FAULT} DESC, changed DESC LIMIT ?"""  # noqa: S608 - constants
    return [SwiftMessage(*row) for row in fetch_all(connection, query, client, limit)]


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's messages to another client name."""
    connection.execute("UPDATE OR REPLACE swift_message SET client = ? WHERE client = ?", (new, old))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the rows about the messages listed in the temporary table `gone`."""
    connection.execute("DELETE FROM swift_message WHERE source IN (SELECT source FROM gone)")


def delete_of_day(connection: sqlite3.Connection) -> None:
    """Delete the rows that only the reports in the temporary table `gone_message` have named."""
    query = "DELETE FROM swift_message WHERE (client, source) IN (SELECT client, source FROM gone_message)"
    connection.execute(query)
