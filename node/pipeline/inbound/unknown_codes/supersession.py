"""Look up what became of messages that waited. Matching never saw them, so it cannot detect a late repeat."""

import sqlite3
from collections.abc import Sequence

from node.pipeline.history.by_reference import find_submissions
from node.pipeline.history.message_state import list_superseded
from node.pipeline.history.waiting_messages import (
    MessageOutline,
    SupersededMessage,
    WaitingMessage,
    list_named,
)
from node.pipeline.inbound.steps.correction import is_reference_known
from node.pipeline.inbound.unknown_codes.relations import is_resend, may_share_counterparty


def list_former(
    connection: sqlite3.Connection, client: str, outline: MessageOutline, reference: str
) -> list[SupersededMessage]:
    """List the superseded and expired messages with a reference, for the counterparty of an outline."""
    details = list_superseded(connection, client, reference) if reference else []
    found = map(SupersededMessage.model_validate_json, details)
    return [old for old in found if may_share_counterparty(outline, old.outline)]


def find_repeated(
    connection: sqlite3.Connection, client: str, source: str, outline: MessageOutline
) -> SupersededMessage | None:
    """Return the superseded message whose reference a new one repeats, preferring the same bytes."""
    found = (
        old
        for old in list_former(connection, client, outline, outline.reference)
        if old.by
        and is_resend(outline, old.outline)
        and (old.outline.group, old.outline.target) == (outline.group, outline.target)
    )
    return max(found, key=lambda old: old.source == source, default=None)


def find_successor(connection: sqlite3.Connection, new: WaitingMessage) -> SupersededMessage | None:
    """Follow a correction's superseded target to its cancellation, or to another correction in force."""
    names = [new.outline.target]
    for name in names:  # grows
        for old in list_former(connection, new.client, new.outline, name):
            if old.is_cancelled:
                return old
            if old.by not in ("", new.outline.reference, *names):
                if is_submitted(connection, new, old.by) or _is_waiting(connection, new, old.by):
                    return old
                names.append(old.by)
    return None


def list_early_corrections(
    connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
) -> list[WaitingMessage]:
    """List the waiting corrections of a message that arrives only now."""
    name = new.outline.reference
    if new.outline.group or any(one.outline.reference == name for one in related):
        return []
    early = [
        one
        for one in related
        if (one.client, one.original, one.outline.kinds) == (new.client, name, new.outline.kinds)
        and may_share_counterparty(new.outline, one.outline)
    ]
    return early if early and not is_submitted(connection, new, name) else []


def _is_waiting(connection: sqlite3.Connection, new: WaitingMessage, reference: str) -> bool:
    """Return whether a message with this reference waits, other than a part of the new one."""
    return any(
        one.outline.reference == reference and not (new.outline.group and one.group == new.group)
        for one in list_named(connection, new.institution, [reference])
    )


def is_submitted(connection: sqlite3.Connection, new: WaitingMessage, reference: str) -> bool:
    """Return whether a reference is in use with a message's counterparty, on the ledger or on its way."""
    return is_reference_known(connection, reference, new.institution, accepted=True) and any(
        new.outline.counterparty in ("", messages[0].broker.lei, messages[0].investor.lei)
        for messages in find_submissions(connection, reference, new.institution)
    )
