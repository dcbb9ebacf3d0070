"""Give the cancellation of a correction the meaning that it has in the sender's format.

In FIX, ISO 20022, SWIFT MT and files, a correction takes the place of the earlier message, so cancelling it
cancels the trade. The sender cannot know whether the counterparty has consented to the correction yet.
"""

import sqlite3
from collections.abc import Sequence

from canonical.message import Cancellation, Message
from canonical.submission import Submission
from node.pipeline.history.references import resolve_sent


def with_earlier_cancelled(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Let each cancellation of a correction also cancel what that corrects."""

    def extend(message: Message) -> Message:
        if not isinstance(message, Cancellation):
            return message
        target = resolve_sent(connection, submission.sender, message.cancels).find_latest(message)
        if not _is_correction(message.cancels, target):
            return message
        return message.model_copy(update={"cancels_earlier": True})

    messages = tuple(map(extend, submission.messages))
    return (
        submission
        if messages == submission.messages
        else submission.model_copy(update={"messages": messages})
    )


def _is_correction(reference: str, messages: Sequence[Message]) -> bool:
    """Return whether a reference names new figures that take the place of earlier ones in a submission.

    The correction of one fund of a block is submitted as that fund's cancellation and its new figures, both
    under the correction's reference. A cancellation without figures corrects nothing.
    """
    withdraws = any(one.replaces or isinstance(one, Cancellation) for one in messages)
    statements = (one for one in messages if not isinstance(one, Cancellation))
    return withdraws and any(one.reference == reference for one in statements)
