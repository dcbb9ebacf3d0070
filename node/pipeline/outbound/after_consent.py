"""Address answers to a party's earlier messages once it has consented to a change.

The matching replaces those messages with the consent, but many formats cannot answer one: FIX has no reply to
an acknowledgement (AT, AU, P). Such clients got the change request as a status of their own earlier messages,
so they get its outcome the same way.
"""

import sqlite3
from collections.abc import Iterator

from canonical.answer import Answer
from canonical.message import Kind
from canonical.result import Source
from node.core.store import outcome_table

CONSENTS = (Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE, Kind.AFFIRMATION, Kind.CHANGE_RESPONSE)
ASK_OTHER = "ask the counterparty to change or cancel it"  # a consenting side has no own figures
_NAME_CHARACTERS = 8  # of a message's digest, which tell answers of one outcome apart


def readdress_to_replaced(connection: sqlite3.Connection, answer: Answer) -> Iterator[Answer]:
    """Yield an answer to a consent readdressed to each message that the consent replaced, if any."""
    if not answer.trade:
        return
    for consent in answer.to:
        if consent.kind in CONSENTS:
            for raw, sources in _replaced(connection, answer.trade, consent).items():
                name = f"{answer.id}-{raw[:_NAME_CHARACTERS]}"
                yield answer.model_copy(update={"id": name, "to": tuple(sources)})
            return


def _replaced(connection: sqlite3.Connection, trade: str, consent: Source) -> dict[str, list[Source]]:
    """Return the messages of a side that its consent to a change supersedes, by raw message."""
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
