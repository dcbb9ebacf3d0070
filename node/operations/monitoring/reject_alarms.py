"""Alarms for messages that a client has rejected. They give the coded reason: free text may quote a trade."""

import sqlite3
from collections.abc import Sequence

from adapters.messages import CodedText
from node.consortium.setup.settings import ClientSettings
from node.core.store import rejected_deliveries, swift_table
from node.operations.monitoring.swift_alarms import ALARM_HOURS


def check_client_rejects(
    connection: sqlite3.Connection, clients: Sequence[ClientSettings], now: int
) -> dict[str, CodedText]:
    """Return an alarm for each client with failed deliveries, and for unnamed rejects. now: microseconds."""
    found, served = dict[str, CodedText](), {one.name for one in clients}
    for one in rejected_deliveries.list_open(connection):
        if one.client in served:
            text = CodedText("alarm_client_reject", client=one.client, reason=one.reason)
            found.setdefault(f"client reject/{one.client}", text)
    for row in swift_table.list_faults(connection, now - ALARM_HOURS * 3_600_000_000):
        if (row.status, row.reference) == (swift_table.CLIENT_REJECTED, swift_table.UNNAMED):
            text = CodedText("alarm_client_reject_unnamed", client=row.client, reason=row.identifier)
            found[f"client reject/{row.client}/unnamed"] = text
    return found
