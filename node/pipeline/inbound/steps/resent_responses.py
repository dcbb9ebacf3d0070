"""Tell a resent response from a new one, so that a firm's latest word on a trade stays in force.

For example, a manager affirms a fund and then rejects it. If its engine repeats the affirmation, the fund
stays rejected. If it affirms again with a new TransactTime (60), the fund is affirmed.

A response with its own reference is a resend if that is known (`resends`). One without gets a reference here
(canonical.derived_references), and a resend gets its original's. The matching rejects both as duplicates.

In doubt a rejection counts, and an acceptance does not overrule one. The firms then see a break, where the
opposite choice would instruct a trade that one of them has rejected.
"""

import re
import sqlite3
from collections.abc import Sequence
from hashlib import sha256
from typing import Any, Final, NamedTuple

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.derived_references import TOPIC_CHARACTERS, DerivedReference, parse_derived
from canonical.problems import Problem, Rule
from canonical.settlement.annotations import Answering, without_annotations
from canonical.submission import Submission
from node.core.store import decrypted_table, raw_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.fingerprints import STAMP, ResponseStamp
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.earlier_responses import EarlierResponse, list_earlier_responses
from node.pipeline.inbound.steps.consent import is_consent

_DIGEST: Final = re.compile(r"[0-9a-f]{56,64}")  # a message's source, shortened where a suffix follows


class _Compared(NamedTuple):
    """An earlier response. is_alike: it has the new one's content. time: its own; empty if unknown."""

    response: EarlierResponse
    is_alike: bool
    time: str


def identify_response(
    connection: sqlite3.Connection, client: Client, ready: ParsedSubmission, submission: Submission
) -> Submission | Problem:
    """Give a response without a reference its own or its original's. Reject an outdated acceptance."""
    sent = ready.submission.messages
    if not isinstance(sent[0], Answering) or not all(isinstance(one, Answering) for one in sent):
        return submission
    if STAMP not in ready.echo or not _has_digest(sent[0].reference, submission.source):
        return _check_second_attempt(connection, submission) or submission

    # A firm's trust banks answer the same confirmation, each for its own funds.
    author = client.name if client.settings.drop_copy else ""
    topic = sha256(f"{pair_key(sent[0])}\n{author}\n{sent[0].answers}".encode()).hexdigest()[
        :TOPIC_CHARACTERS
    ]
    stamp = ResponseStamp.parse(ready.echo[STAMP])
    earlier = list_earlier_responses(connection, submission, f"{topic}-", only_digests=True)
    compared = [_compare(connection, client, one, submission, stamp) for one in earlier]
    alike = [one for one in compared if one.is_alike]
    is_rejection = _is_rejection(submission)

    original = _find_original(alike, submission.source, stamp, is_rejection=is_rejection)
    objection = None if is_rejection else _find_last_rejection(earlier)
    if original is None and not is_rejection:
        # Without both times, nothing shows that the firm has decided again.
        original = next((one.response for one in reversed(alike) if not (one.time and stamp.time)), None)
        # The firm's own times say which is its last word, whichever arrives first.
        is_older = any(one.response is objection and "" < stamp.time < one.time for one in compared)
        if objection is not None and (original is not None or is_older):
            return _reject_outdated()

    if original is None:
        serial = submission.source[:16] if is_rejection and not stamp.time else ""
        return _rename(submission, DerivedReference(topic, stamp.content, stamp.time, serial))
    if not original.is_rejected:
        return original.submission.model_copy(update={"source": submission.source})
    # The matching has rejected the original, so this is a second attempt, unless the firm has objected since.
    if objection is not None and objection.position > original.position:
        return _reject_outdated()
    known = parse_derived(original.submission.messages[0].reference)
    return _rename(submission, known or DerivedReference(topic, stamp.content, stamp.time))


def _check_second_attempt(connection: sqlite3.Connection, submission: Submission) -> Problem | None:
    """Reject an acceptance that the matching has rejected before, if its sender has objected since."""
    reference = submission.messages[0].reference
    if _is_rejection(submission):
        return None
    if decrypted_table.find_first_position(connection, reference, submission.sender) is None:
        return None
    earlier = list_earlier_responses(connection, submission, reference, only_digests=False)
    if (objection := _find_last_rejection(earlier)) is None:
        return None
    is_outdated = any(
        one.is_rejected
        and one.position < objection.position
        and one.submission.messages[0].reference == reference
        and _list_words(one.submission) == _list_words(submission)
        for one in earlier
    )
    return _reject_outdated() if is_outdated else None


def _compare(
    connection: sqlite3.Connection,
    client: Client,
    earlier: EarlierResponse,
    submission: Submission,
    stamp: ResponseStamp,
) -> _Compared:
    old = earlier.submission
    if (derived := parse_derived(old.messages[0].reference)) is not None:
        return _Compared(earlier, derived.content == stamp.content, derived.time)
    if not _has_digest(old.messages[0].reference, old.source):
        return _Compared(earlier, is_alike=False, time="")
    # A release before 0.10.0 has submitted it. Only the provider that received its bytes knows its time.
    contents = raw_table.read_contents(connection, old.source, client.name)
    decoded = [one for _, content in contents if content for one in client.decode(content)]
    time = client.format.read_sending(decoded[0]).time if len(decoded) == 1 else ""
    return _Compared(earlier, _list_words(old) == _list_words(submission), time)


def _find_original(
    alike: Sequence[_Compared], source: str, stamp: ResponseStamp, *, is_rejection: bool
) -> EarlierResponse | None:
    """Find the response that a message certainly repeats, among those with its content."""
    for one in alike:
        if one.response.submission.source == source or (stamp.time and one.time == stamp.time):
            return one.response
    if not alike or not stamp.is_marked:
        return None
    # A session also marks messages that never arrived, so a rejection with another time is a second one.
    if is_rejection and stamp.time and all(one.time for one in alike):
        return None
    return alike[-1].response  # an engine may give a marked resend a new time


def _find_last_rejection(earlier: Sequence[EarlierResponse]) -> EarlierResponse | None:
    """Return the firm's latest response if it is a rejection, even one that the matching refused."""
    counting = [one for one in earlier if not one.is_rejected or _is_rejection(one.submission)]
    return counting[-1] if counting and _is_rejection(counting[-1].submission) else None


def _is_rejection(submission: Submission) -> bool:
    return any(isinstance(one, Answering) and not is_consent(one) for one in submission.messages)


def _list_words(submission: Submission) -> list[dict[str, Any]]:
    """List what a response says, without its reference and the node's annotations."""
    return [without_annotations(one).model_dump(exclude={"reference"}) for one in submission.messages]


def _has_digest(reference: str, source: str) -> bool:
    found = _DIGEST.match(reference)
    return found is not None and source.startswith(found[0])


def _rename(submission: Submission, reference: DerivedReference) -> Submission:
    """Put a derived reference in the place of the source digest, and keep each message's suffix."""
    messages = tuple(
        one.model_copy(update={"reference": _DIGEST.sub(reference.format(), one.reference, count=1)})
        for one in submission.messages
    )
    return submission.model_copy(update={"messages": messages})


def _reject_outdated() -> Problem:
    return build_problem(field="message", rule=Rule.NOT_ALLOWED, text=CodedText("resend_before_rejection"))
