"""Submit a trade that is amended or uploaded again under its own reference as its next version."""

import sqlite3
from collections.abc import Sequence
from dataclasses import replace

from canonical.message import Cancellation, Message
from canonical.submission import Submission
from node.pipeline.history.own_references import find_accepted, find_original_reference, is_generated
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import is_replaceable, list_superseded, load_side, was_amended
from node.pipeline.history.versions import find_own_versions, number_version
from node.pipeline.inbound.steps.rewrite_types import Repeat
from node.pipeline.inbound.unknown_codes.supersession import retarget


def cite_standing_version(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Point an amendment or cancellation at the version that stands; matching takes a reference only once."""
    first = submission.messages[0]
    target = first.cancels if isinstance(first, Cancellation) else first.replaces
    if not target or not (versions := find_own_versions(connection, submission, target)).standing:
        return submission
    if first.replaces == first.reference and not isinstance(first, Cancellation):
        submission = replace(
            submission, messages=tuple(replace(one, reference=versions.free) for one in submission.messages)
        )
    return retarget(submission, target, versions.standing)


def cite_generated_version(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Let a system cite its own message after an action on the page, such as Recalculate, has replaced it.

    This applies only once a trade was agreed. The counterparty's consent guards what the action has changed,
    or its figures do, if an amendment has opened the trade again.
    """
    first = submission.messages[0]
    target = first.cancels if isinstance(first, Cancellation) else first.replaces
    if (
        not target
        or is_generated(target)
        or not (standing := _find_generated(connection, submission, target))
    ):
        return submission
    if first.replaces == first.reference:
        free = find_own_versions(connection, submission, target).free
        submission = replace(
            submission, messages=tuple(replace(one, reference=free) for one in submission.messages)
        )
    return retarget(submission, target, standing)


def _find_generated(connection: sqlite3.Connection, submission: Submission, target: str) -> str | None:
    """Find the generated reference in force that stands for a replaced message, and for no other."""
    first = submission.messages[0]
    records = resolve_sent(connection, submission.sender, target).list_accepted(first)
    if not records or any(is_replaceable(connection, one) for one in records):
        return None
    side = load_side(connection, records[0].half)
    if side is None or not (side.agreed or was_amended(connection, side)):
        return None
    sources = (*(one.source for one in side.statements), *list_superseded(connection, side))
    originals = {one.reference: set[str]() for one in sources if is_generated(one.reference)}
    for name, known in originals.items():
        accepted = None if known else find_accepted(connection, submission.sender, name, first)
        for one in accepted.messages if accepted else ():  # one action's messages are read together
            if one.reference in originals:
                originals[one.reference].add(find_original_reference(connection, submission.sender, one))
    names = [name for name, known in originals.items() if target in known]
    return names[0] if len(names) == 1 and originals[names[0]] == {target} else None


def rewrite_reupload(connection: sqlite3.Connection, submission: Submission) -> Submission | Repeat:
    """Turn a re-uploaded trade into a replacement of its earlier version, unless it is unchanged."""
    first = submission.messages[0]
    if isinstance(first, Cancellation) or first.replaces is not None:
        return submission
    sent, in_force, *_ = find_own_versions(connection, submission, first.reference, is_upload=True)
    if _content(in_force) == _content(submission.messages):
        return Repeat(first.reference)
    name, before = (
        number_version(first.reference, len(sent) + 1),
        {one.kind: one.reference for one in in_force},
    )
    messages = (replace(one, reference=name, replaces=before.get(one.kind)) for one in submission.messages)
    return replace(submission, messages=tuple(messages)) if sent else submission


def _content(messages: Sequence[Message]) -> list[Message]:
    """Blank the references of messages, to compare their content."""
    return [one.model_copy(update={"reference": "-", "replaces": None}) for one in messages]
