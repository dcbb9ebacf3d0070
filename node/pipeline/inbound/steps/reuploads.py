"""Submit a trade that is amended or uploaded again under its own reference as its next version."""

import sqlite3
from collections.abc import Sequence
from dataclasses import replace

from canonical.message import Cancellation, Message
from canonical.submission import Submission
from node.pipeline.clients.client import Client
from node.pipeline.history.own_references import find_accepted, find_original_reference, is_generated
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import is_replaceable, list_superseded, load_side, was_amended
from node.pipeline.history.versions import find_own_versions, number_version
from node.pipeline.inbound.unknown_codes.supersession import retarget


def cite_standing_version(connection: sqlite3.Connection, said: Submission) -> Submission:
    """Point an amendment or cancellation at the version that stands; matching takes a reference only once."""
    first = said.messages[0]
    target = first.cancels if isinstance(first, Cancellation) else first.replaces
    if not target or not (versions := find_own_versions(connection, said, target)).standing:
        return said
    if first.replaces == first.reference and not isinstance(first, Cancellation):
        said = replace(said, messages=tuple(replace(one, reference=versions.free) for one in said.messages))
    return retarget(said, target, versions.standing)


def cite_generated_version(connection: sqlite3.Connection, said: Submission) -> Submission:
    """Let a system cite its own message after an action on the page, such as Recalculate, has replaced it.

    This applies only once a trade was agreed. The counterparty's consent guards what the action has changed,
    or its figures do, if an amendment has opened the trade again.
    """
    first = said.messages[0]
    target = first.cancels if isinstance(first, Cancellation) else first.replaces
    if not target or is_generated(target) or not (standing := _find_generated(connection, said, target)):
        return said
    if first.replaces == first.reference:
        free = find_own_versions(connection, said, target).free
        said = replace(said, messages=tuple(replace(one, reference=free) for one in said.messages))
    return retarget(said, target, standing)


def _find_generated(connection: sqlite3.Connection, said: Submission, target: str) -> str | None:
    """Find the generated reference in force that stands for a replaced message, and for no other."""
    first = said.messages[0]
    records = resolve_sent(connection, said.sender, target).list_accepted(first)
    if not records or any(is_replaceable(connection, one) for one in records):
        return None
    side = load_side(connection, records[0].half)
    if side is None or not (side.agreed or was_amended(connection, side)):
        return None
    sources = (*(one.source for one in side.statements), *list_superseded(connection, side))
    originals = {one.reference: set[str]() for one in sources if is_generated(one.reference)}
    for name, known in originals.items():
        accepted = None if known else find_accepted(connection, said.sender, name, first)
        for one in accepted.messages if accepted else ():  # one action's messages are read together
            if one.reference in originals:
                originals[one.reference].add(find_original_reference(connection, said.sender, one))
    names = [name for name, known in originals.items() if target in known]
    return names[0] if len(names) == 1 and originals[names[0]] == {target} else None


def may_reuse_reference(client: Client, name: str) -> bool:
    """Return whether an amendment that a mapping reads may have the reference that it replaces."""
    return not (client.format.unmapped or client.mapping(name).parts or client.is_cumulative(name))


def rewrite_reupload(connection: sqlite3.Connection, said: Submission) -> Submission | None:
    """Turn a re-uploaded trade into a replacement of its earlier version; None if it is unchanged."""
    first = said.messages[0]
    if isinstance(first, Cancellation) or first.replaces is not None:
        return said
    sent, in_force, *_ = find_own_versions(connection, said, first.reference, is_upload=True)
    if _content(in_force) == _content(said.messages):
        return None
    name, before = (
        number_version(first.reference, len(sent) + 1),
        {one.kind: one.reference for one in in_force},
    )
    messages = (replace(one, reference=name, replaces=before.get(one.kind)) for one in said.messages)
    return replace(said, messages=tuple(messages)) if sent else said


def _content(messages: Sequence[Message]) -> list[Message]:
    """Blank the references of messages, to compare their content."""
    return [one.model_copy(update={"reference": "-", "replaces": None}) for one in messages]
