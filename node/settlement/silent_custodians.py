"""Custodians that do not say whether they have cancelled an instruction: what takes its place waits."""

import sqlite3
from typing import Final

from adapters.messages import CodedText
from node.store.alarms import tell_alarms
from node.store.store import each

SILENT_MINUTES_MAX: Final = 60
_ALARM = "custodian silent"

# CROSS JOIN: first the few instructions, else all that was ever delivered is read.
_SILENT = """
    SELECT client, taken_back, MIN(delivered) FROM instruction
    CROSS JOIN delivery ON delivery.id > taken_back || '-' AND delivery.id < taken_back || '.'
    WHERE standing = 'cancelling' AND delivered < ? GROUP BY client
"""


def tell_silent_custodians(connection: sqlite3.Connection, now: int) -> None:
    """Raise an alarm for each custodian that has left a cancellation without an end for too long.

    now: in microseconds since 1970, UTC.
    """
    found = {
        f"{_ALARM}/{client}": CodedText(
            "alarm_custodian_silent", client=client, minutes=SILENT_MINUTES_MAX, reference=reference
        )
        for client, reference, _ in each(connection, _SILENT, now - SILENT_MINUTES_MAX * 60_000_000)
    }
    tell_alarms(connection, f"{_ALARM}/", found)
