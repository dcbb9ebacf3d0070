"""Raise alarms for custodians that leave a cancellation unanswered, which blocks its replacement."""

import sqlite3
from typing import Final

from adapters.messages import CodedText
from node.core.store import instruction_table
from node.core.store.alarms import sync_alarms

SILENT_MINUTES_MAX: Final = 60
_ALARM = "custodian silent"


def raise_silence_alarms(connection: sqlite3.Connection, now: int) -> None:
    """Raise an alarm for each custodian that has left a cancellation unresolved for too long.

    now: in microseconds since 1970, UTC.
    """
    found = {
        f"{_ALARM}/{client}": CodedText(
            "alarm_custodian_silent", client=client, minutes=SILENT_MINUTES_MAX, reference=reference
        )
        for client, reference, _ in instruction_table.unanswered_cancellations(
            connection, now - SILENT_MINUTES_MAX * 60_000_000
        )
    }
    sync_alarms(connection, f"{_ALARM}/", found)
