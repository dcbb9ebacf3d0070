"""Alarms for deliveries that are in doubt and wait for a person."""

import sqlite3
from collections import Counter
from typing import Final

from adapters.messages import CodedText
from canonical.settlement.identifiers import released_instruction
from node.core.store import attempt_table
from node.core.store.attempt_table import QueuedDelivery
from node.core.store.instruction_table import find_cancelled

ALARMS_PER_CLIENT_MAX: Final = 100


def check_doubtful_deliveries(connection: sqlite3.Connection) -> dict[str, CodedText]:
    """Return an alarm for each such delivery, the oldest first, up to a limit for each client."""
    found, counts = dict[str, CodedText](), Counter[str]()
    for one in attempt_table.list_held(connection):
        counts[one.client] += 1
        if counts[one.client] <= ALARMS_PER_CLIENT_MAX:
            found[f"in doubt/{one.client}/{one.reference}"] = _describe(connection, one)
        else:
            text = CodedText("alarm_more_in_doubt", client=one.client, count=ALARMS_PER_CLIENT_MAX)
            found[f"in doubt/{one.client}/more"] = text
    return found


def _describe(connection: sqlite3.Connection, one: QueuedDelivery) -> CodedText:
    """Name the instruction of a cancellation or release too: the message may show no reference of its own."""
    names = {"client": one.client, "reference": one.reference}
    if not one.is_instruction:
        return CodedText("alarm_answer_in_doubt", **names)
    if (released := released_instruction(one.reference)) != one.reference:
        return CodedText("alarm_release_in_doubt", instruction=released, **names)
    if (cancelled := find_cancelled(connection, one.reference)) is not None:
        return CodedText("alarm_cancellation_in_doubt", instruction=cancelled, **names)
    return CodedText("alarm_instruction_in_doubt", **names)
