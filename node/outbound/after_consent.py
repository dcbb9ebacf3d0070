"""By which messages a side hears how a trade goes on, once it has consented to a change of it.

The contract puts the consent in the place of what its author had said before. Many formats have no answer to
such a message, as FIX has none to an acknowledgement (AT, AU, P). Their clients were told of the question as
the status of their own earlier messages, so they hear by the same messages what has become of it.
"""

import sqlite3
from collections.abc import Iterator

from canonical.answer import Answer
from canonical.message import Kind
from canonical.result import Source
from node.store import outcome_table

CONSENTS = (Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE, Kind.AFFIRMATION, Kind.CHANGE_RESPONSE)
ASK_OTHER = "ask the other side to change or cancel it"  # to who has consented: it has no figures of its own
_NAME_CHARACTERS = 8  # of a message's digest, which tell answers of one outcome apart


def before_consent(connection: sqlite3.Connection, answer: Answer) -> Iterator[Answer]:
    """An answer to a consent, as answers to what that stands in the place of; none where it does not."""
    if not answer.trade:
        return
    for consent in answer.to:
        if consent.kind in CONSENTS:
            for raw, sources in _replaced(connection, answer.trade, consent).items():
                name = f"{answer.id}-{raw[:_NAME_CHARACTERS]}"
                yield answer.model_copy(update={"id": name, "to": tuple(sources)})
            return


def _replaced(connection: sqlite3.Connection, trade: str, consent: Source) -> dict[str, list[Source]]:
    """What a side had said that was told last of the change to which it consents, by raw message."""
    found: dict[str, list[Source]] = {}
    told = outcome_table.change_request_before(connection, trade, consent.raw)
    if told is None or told.change is None or told.change.cancels or told.change.by is consent.author:
        return found
    for source in told.block.sources:
        if source.author is not consent.author:
            continue
        if source.kind in CONSENTS:
            found |= _replaced(connection, trade, source)
        else:
            found.setdefault(source.raw, []).append(source)
    return found
