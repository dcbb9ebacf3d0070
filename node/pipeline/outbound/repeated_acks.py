"""Recognise an acknowledgement that would tell a FIX session nothing new.

Each confirmation and affirmation of a fund gives the trade a new result, and each result answers the
allocation. A FIX client expects another acknowledgement only when the state of its message changes.
"""

import re
from typing import Final

from canonical.answer import Answer, AnswerStatus
from node.pipeline.clients.client import Client

_PATTERN_CHARACTERS_MAX: Final = 10_000  # SQLite allows 50,000 bytes
_ASKED_FOR: Final = (AnswerStatus.RECEIVED, AnswerStatus.REFUSED, AnswerStatus.CALCULATED)
_GLOB_SIGNS: Final = re.compile(r"[*?[]")
_FRAMING: Final = re.compile(r"\x01(9|10)=\d+")
_TIME: Final = re.compile(r"(?<=\x0160=)[^\x01]+")
_PROGRESS: Final = re.compile(r"; \d+( of \d+ funds matched)")


def build_repetition_pattern(client: Client, answer: Answer, raw: bytes) -> str:
    """Return an SQL GLOB pattern for the messages that say the same as `raw`; empty if it is always sent.

    The time is no news. Neither is the count of matched funds, while the trade is pending.
    """
    if not client.settings.link.has_session_store or not answer.outcome or answer.status in _ASKED_FOR:
        return ""
    pattern = _GLOB_SIGNS.sub(r"[\g<0>]", raw.decode(errors="replace"))
    pattern = _TIME.sub(lambda time: "?" * len(time[0]), _FRAMING.sub("\x01\\1=*", pattern))
    if answer.status is AnswerStatus.PENDING:
        pattern = _PROGRESS.sub(r"; *\1", pattern, count=1)
    return pattern if len(pattern) <= _PATTERN_CHARACTERS_MAX else ""
