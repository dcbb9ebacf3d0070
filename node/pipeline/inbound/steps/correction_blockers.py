"""Explain why a message cannot be corrected or cancelled now, and what to do first."""

import sqlite3

from canonical.contracts.facade import MessageRecord, relationship
from canonical.message import Cancellation, Message, Role
from canonical.problems import Problem, Rule, shortened
from canonical.submission import Submission
from node.pipeline.history.by_reference import find_ledger_submissions
from node.pipeline.history.sides import find_message_records, find_pending_change, load_side
from node.pipeline.outbound.after_consent import ASK_OTHER


def find_correction_blocker(
    connection: sqlite3.Connection, said: Submission, *, cancels_consent: bool = False
) -> Problem | None:
    """Return the problem if a pending change or a consent blocks a correction or cancellation.

    cancels_consent: the matching takes the cancellation of a consent as a request to cancel the trade.
    Such a matching also lets several requests wait.
    """
    first = said.messages[0]
    field = "cancels" if isinstance(first, Cancellation) else "replaces"
    name = getattr(first, field) or ""
    role = Role.BROKER if said.sender == first.broker.lei else Role.INVESTOR
    between = relationship(first.broker.lei or "", first.investor.lei or "")
    if not name or find_message_records(connection, between, role, first.reference):
        return None  # a resend
    for record in find_message_records(connection, between, role, name):
        may_wait = record.live and (record.asks or not cancels_consent)
        text = _asks(connection, record, first, said.sender) if may_wait else ""
        if not (cancels_consent and isinstance(first, Cancellation) and first.account is None):
            text = text or _consents(connection, record)
        if text:
            return Problem(field=field, value=shortened(name), rule=Rule.NOT_ALLOWED, text=text, path=field)
    return None


def _asks(connection: sqlite3.Connection, record: MessageRecord, new: Message, sender: str) -> str:
    """Return advice if the sender's own change request still awaits consent; else ""."""
    name = record.source.reference
    if record.asks:
        if isinstance(new, Cancellation):
            return ""
        before = next(find_ledger_submissions(connection, name, sender, new), ())
        earlier = next((one.replaces for one in before if one.replaces), "what it replaces")
        return f"{name} waits for the counterparty's consent: cancel {name} first, then replace {earlier}"
    half = load_side(connection, record.half)
    other = load_side(connection, half.other) if half is not None else None
    change = find_pending_change(connection, *(one for one in (half, other) if one is not None))
    if change is None or change.by is not record.source.author:
        return ""
    waiting = change.messages[0].reference
    return f"your {waiting} waits for the counterparty's consent: send this again once it is answered"


def _consents(connection: sqlite3.Connection, record: MessageRecord) -> str:
    """Return advice if the targeted message is a consent that is the sender's whole side; else "".

    Cancelling it would only ask for the counterparty's consent, to no effect.
    """
    theirs = load_side(connection, record.half)
    own = load_side(connection, theirs.other) if theirs is not None else None
    if own is None or all(one.source != record.source for one in own.statements):
        return ""
    return f"you have consented to the counterparty's version of this trade: {ASK_OTHER}"
