"""Alarms for messages that SWIFT has not accepted or not delivered, and for files that fail LAU."""

import sqlite3
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from adapters.format import ReportStatus
from adapters.messages import CodedText
from node.consortium.setup.settings import ClientSettings
from node.core.store import swift_table
from node.core.store.instruction_table import is_answered
from node.core.store.swift_table import SwiftMessage
from node.pipeline.clients.network_reports import DAMAGED_FILE
from node.pipeline.settlement.dispatch.obsolete_instructions import is_obsolete
from node.pipeline.settlement.records.records import find_instruction

ALARM_HOURS: Final = 24  # unless a resend or a later report ends it
ALARMS_PER_CLIENT_MAX: Final = 10
_LOST: Final = (ReportStatus.REJECTED, ReportStatus.ABORTED)


def check_swift_reports(
    connection: sqlite3.Connection, clients: Sequence[ClientSettings], now: int
) -> dict[str, CodedText]:
    """Return an alarm for each fault of the last 24 hours, up to a limit. now: in microseconds."""
    found, counts = dict[str, CodedText](), Counter[str]()
    since = now - ALARM_HOURS * 3_600_000_000
    faults = [one for one in swift_table.list_faults(connection, since) if one.status in swift_table.FAULTS]
    for client in clients:
        faults += islice(_find_unacknowledged(connection, client, since, now), ALARMS_PER_CLIENT_MAX + 1)
    for one in faults:
        if one.status in _LOST and is_obsolete(connection, one.reference):
            continue
        counts[one.client] += 1
        if counts[one.client] <= ALARMS_PER_CLIENT_MAX:
            found[f"swift/{one.client}/{one.status}/{one.reference}"] = _describe(connection, one)
        else:
            text = CodedText("alarm_swift_more", client=one.client, count=ALARMS_PER_CLIENT_MAX)
            found[f"swift/{one.client}/more"] = text
    return found


def _find_unacknowledged(
    connection: sqlite3.Connection, client: ClientSettings, since: int, now: int
) -> Iterator[SwiftMessage]:
    """Yield the overdue messages without a report, except first copies that a custodian has answered."""
    alliance = client.format.interface
    if alliance is None or not alliance.ack_within_minutes or not client.link.answers:
        return
    until = now - alliance.ack_within_minutes * 60_000_000
    for one in swift_table.list_unreported(connection, client.name, since, until):
        if one.attempts > 1 or not is_answered(connection, one.reference):
            yield one._replace(status="unacknowledged")


def _describe(connection: sqlite3.Connection, one: SwiftMessage) -> CodedText:
    kind, reason = one.status, one.code or "no code"
    if one.code == DAMAGED_FILE and kind == ReportStatus.UNAUTHENTICATED:
        kind = "damaged"
    elif kind in _LOST and not one.attempts and find_instruction(connection, one.reference) is None:
        kind = "unknown"
    return CodedText(f"alarm_swift_{kind}", client=one.client, reference=one.reference, reason=reason)
