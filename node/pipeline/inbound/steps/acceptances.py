"""Mark affirmations and consents with whether they are decisions (canonical.journal.acceptance)."""

import sqlite3

from canonical.journal.acceptance import Acceptance, mark_acceptance
from canonical.message import (
    Affirmation,
    AllocationResponse,
    BlockResponse,
    ChangeResponse,
    Message,
    Role,
    whole_reference,
)
from canonical.submission import Submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.staff import StaffClient
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.sides import find_message_records


def mark_acceptances(connection: sqlite3.Connection, client: Client, submission: Submission) -> Submission:
    """Mark a party's responses by its link's setting `affirmations`."""
    messages = tuple(_mark(connection, client, one) for one in submission.messages)
    return (
        submission
        if messages == submission.messages
        else submission.model_copy(update={"messages": messages})
    )


def is_request(connection: sqlite3.Connection, answer: Affirmation | AllocationResponse) -> bool:
    """Return whether the message that a response names has asked to change an agreed trade."""
    author = Role.BROKER if isinstance(answer, Affirmation) else Role.INVESTOR
    records = find_message_records(connection, pair_key(answer), author, whole_reference(answer.answers)[0])
    return any(one.asks for one in records)


def _mark(connection: sqlite3.Connection, client: Client, message: Message) -> Message:
    if not isinstance(message, Affirmation | AllocationResponse | BlockResponse | ChangeResponse):
        return message
    declared = (
        Acceptance.STAFF if isinstance(client, StaffClient) else Acceptance(client.settings.affirmations)
    )
    # Accepting an amended block, as by a FIX AllocationReportAck, affirms its funds.
    accepts_block = isinstance(message, BlockResponse) and message.agreed
    if accepts_block or (isinstance(message, Affirmation) and message.affirmed):
        return mark_acceptance(message, declared)
    # An explicit consent is a decision, unless the link is known to give it without one.
    if declared is not Acceptance.AUTOMATIC or isinstance(message, Affirmation) or not message.agreed:
        return message
    is_consent = not isinstance(message, AllocationResponse) or is_request(connection, message)
    return mark_acceptance(message, declared) if is_consent else message
