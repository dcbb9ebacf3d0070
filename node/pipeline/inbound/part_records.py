"""The records that the assembly of multi-part messages takes and gives."""

from dataclasses import dataclass

from canonical.answer import AnswerStatus
from canonical.message import Cancellation, Role
from canonical.result import Source
from node.pipeline.clients.direct_replies import DirectReply, build_status_answer
from node.pipeline.clients.message_parser import Item, ParsedSubmission, UnresolvedMessage


@dataclass(frozen=True, slots=True)
class PartOutcome:
    """The submission or reply that results from message `number` of the raw message `raw`."""

    raw: int
    number: int
    item: Item


@dataclass(frozen=True, slots=True)
class CancellationRequest:
    """A client's cancellation: its own `source`, the reference it `cancels`, and data for the reply."""

    mapping: str
    echo: dict[str, str]
    source: Source
    cancels: str
    is_whole: bool = True  # it names no single fund, and states nothing else

    def confirm(self, text: str) -> DirectReply:
        """Build the reply that the cancellation is carried out."""
        return DirectReply(
            self.mapping, self.echo, build_status_answer(self.source, AnswerStatus.CANCELLED, text)
        )


@dataclass(frozen=True, slots=True)
class DroppedPart:
    """A held part of arrival `raw` that the message `by` has ended. target: the reference that `by` names."""

    raw: int
    item: UnresolvedMessage
    by: str
    target: str
    is_cancelled: bool = False


def extract_cancellation(ready: ParsedSubmission, role: Role) -> CancellationRequest | None:
    """Return the cancellation in a submission by `role`; None if it is not a cancellation."""
    first = ready.submission.messages[0]
    if not isinstance(first, Cancellation):
        return None
    source = Source(author=role, kind=first.kind, reference=first.reference, raw=ready.source)
    is_whole = first.account is None and len(ready.submission.messages) == 1
    return CancellationRequest(ready.name, ready.echo, source, first.cancels, is_whole)
