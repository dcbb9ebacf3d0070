"""The mark by which a firm's node says whether an affirmation or consent is a decision.

Only that node knows the link, but both parties' nodes must judge alike, also after a restore. So the mark is
an annotation of the message. Earlier releases read no conditions from a response, and so ignore it.
"""

from typing import Final

from canonical.base import Term
from canonical.message import Message
from canonical.settlement.annotations import Annotation, AnnotationKind, annotate, read_annotations

_FIELD: Final = "affirmations"


class Acceptance(Term):
    """The way in which a firm has accepted the counterparty's figures."""

    AUTOMATIC = "automatic"  # its system may affirm without comparing
    UNDECLARED = "undeclared"  # up to release 0.10.0, its link had made no choice
    DELIBERATE = "deliberate"  # its system affirms other figures only if it means to accept them
    STAFF = "staff"  # a user has seen both sides' figures


def mark_acceptance(message: Message, acceptance: Acceptance) -> Message:
    """Mark a response. A mark that the client has written itself is dropped."""
    before = list(read_annotations(message))
    after = [one for one in before if one.field != _FIELD]
    if acceptance is not Acceptance.UNDECLARED:
        after.append(Annotation(AnnotationKind.OWN_CONDITION, _FIELD, acceptance.value))
    return message if after == before else annotate(message, after)


def read_acceptance(message: Message) -> Acceptance:
    """Return a response's mark. An unknown one, of a later release, overrules nothing."""
    for one in read_annotations(message):
        if one.field == _FIELD:
            return next((each for each in Acceptance if each.value == one.value), Acceptance.AUTOMATIC)
    return Acceptance.UNDECLARED
