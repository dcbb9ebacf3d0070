"""Explain why a message cannot be corrected or cancelled now, and what to do first."""

import sqlite3

from canonical.contracts.facade import MessageRecord
from canonical.message import Cancellation
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import load_side
from node.pipeline.inbound.steps.correction import build_target_problem
from node.pipeline.outbound.after_consent import ASK_OTHER


def find_correction_blocker(connection: sqlite3.Connection, submission: Submission) -> Problem | None:
    """Return the problem if a consent blocks a correction, or the cancellation of one fund.

    The matching takes the cancellation of a whole consent as a request to cancel the trade.
    """
    first = submission.messages[0]
    if isinstance(first, Cancellation) and first.account is None:
        return None
    name = first.cancels if isinstance(first, Cancellation) else first.replaces
    if not name or resolve_sent(connection, submission.sender, first.reference).list_accepted(first):
        return None  # a resend
    for record in resolve_sent(connection, submission.sender, name).list_accepted(first):
        if text := _consents(connection, record):
            return build_target_problem(first, name, Rule.NOT_ALLOWED, text)
    return None


def _consents(connection: sqlite3.Connection, record: MessageRecord) -> str:
    """Return advice if the targeted message is a consent that is the sender's whole side; else "".

    Cancelling it would only ask for the counterparty's consent, to no effect.
    """
    theirs = load_side(connection, record.half)
    own = load_side(connection, theirs.other) if theirs is not None else None
    if own is None or all(one.source != record.source for one in own.statements):
        return ""
    return f"you have consented to the counterparty's version of this trade: {ASK_OTHER}"
