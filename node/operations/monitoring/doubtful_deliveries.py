"""Alarms for deliveries that are in doubt and wait for a person."""

import sqlite3
from collections import Counter
from typing import Final

from adapters.messages import CodedText
from node.core.store import attempt_table

ALARMS_PER_CLIENT_MAX: Final = 100


def check_doubtful_deliveries(connection: sqlite3.Connection) -> dict[str, CodedText]:
    """Return an alarm for each such delivery, the oldest first, up to a limit for each client."""
    found, counts = dict[str, CodedText](), Counter[str]()
    for one in attempt_table.list_held(connection):
        counts[one.client] += 1
        if counts[one.client] <= ALARMS_PER_CLIENT_MAX:
            code = "alarm_instruction_in_doubt" if one.is_instruction else "alarm_answer_in_doubt"
            text = CodedText(code, client=one.client, reference=one.reference)
            found[f"in doubt/{one.client}/{one.reference}"] = text
        else:
            text = CodedText("alarm_more_in_doubt", client=one.client, count=ALARMS_PER_CLIENT_MAX)
            found[f"in doubt/{one.client}/more"] = text
    return found
