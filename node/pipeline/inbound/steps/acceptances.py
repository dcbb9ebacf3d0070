"""Mark affirmations and consents with whether they are decisions (canonical.journal.acceptance)."""

from canonical.journal.acceptance import Acceptance, mark_acceptance
from canonical.message import Affirmation, BlockResponse, ChangeResponse, Message
from canonical.submission import Submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.staff import StaffClient


def mark_acceptances(client: Client, submission: Submission) -> Submission:
    """Mark a party's responses by its link's setting `affirmations`."""
    if not any(isinstance(one, Affirmation | BlockResponse | ChangeResponse) for one in submission.messages):
        return submission
    messages = tuple(_mark(client, one) for one in submission.messages)
    return (
        submission
        if messages == submission.messages
        else submission.model_copy(update={"messages": messages})
    )


def _mark(client: Client, message: Message) -> Message:
    declared = (
        Acceptance.STAFF if isinstance(client, StaffClient) else Acceptance(client.settings.affirmations)
    )
    # Accepting an amended block, as by a FIX AllocationReportAck, affirms its funds.
    accepts_block = isinstance(message, BlockResponse) and message.agreed
    if accepts_block or (isinstance(message, Affirmation) and message.affirmed):
        return mark_acceptance(message, declared)
    # An explicit consent is a decision, unless the link is known to give it without one.
    if isinstance(message, ChangeResponse) and message.agreed and declared is Acceptance.AUTOMATIC:
        return mark_acceptance(message, declared)
    return message
