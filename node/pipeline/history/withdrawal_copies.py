"""The references that a node makes up when it copies a replacement as a cancellation and new messages.

ISO 20022 has no amendment, and SWIFT MT and FIX can drop a fund only by cancelling it. The counterparty has
sent no such cancellation, so its copy needs a reference of its own, which the recipient may answer.
"""

import sqlite3
from collections.abc import Iterable
from typing import Final

from adapters.mapping.converters.short_references import PARTS_MAX, lookup_digest
from canonical.encoding import digest
from canonical.message import Message, whole_reference
from canonical.submission import SUBMISSION
from node.core.store import decrypted_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all

ID_CHARACTERS: Final = 32  # a copy's id is this much of its content's digest
WITHDRAWAL_COPY: Final = "withdrawal copy"  # the kind of such a row in the index


def name_dropped_funds(replacement: str, replaced: str) -> str:
    """Return the reference of the copy that cancels the funds which a replacement drops."""
    return f"{replacement} for {replaced}"


def index_withdrawals(
    connection: sqlite3.Connection, position: int, parties: tuple[str, str], copied: Iterable[Message]
) -> None:
    """Index the references of the cancellations that copies may begin with. parties: sender and recipient."""
    names = dict.fromkeys(
        name
        for one in copied
        if one.replaces is not None
        # The second is "@copy" in the first of the mappings that write the copy, as in setr.029.replaced.
        for name in (name_dropped_funds(one.reference, one.replaces), f"{digest(one)[:ID_CHARACTERS]}-0")
    )
    index_made_up(connection, position, parties, names)


def index_made_up(
    connection: sqlite3.Connection, position: int, parties: tuple[str, str], names: Iterable[str]
) -> None:
    """Index the references of cancellations that the counterparty has not sent."""
    sender, recipient = parties
    rows = [
        (name, position, sender, WITHDRAWAL_COPY, recipient, lookup_digest(name, PARTS_MAX)) for name in names
    ]
    if rows:
        decrypted_table.insert_references(connection, rows)


def find_replacement(connection: sqlite3.Connection, reference: str, recipient: str) -> str | None:
    """Return the reference of the replacement that a copied cancellation belongs to; None if it is none.

    The result is empty if the copy was withheld at first, and so is indexed at the recipient's own entry.
    """
    query = "SELECT position, sender FROM reference WHERE reference = ? AND counterparty = ? AND kind = ?"
    statement = declare(query, "reference", reference=1, party=2)
    for name in dict.fromkeys((reference, whole_reference(reference)[0])):
        for position, sender in fetch_all(connection, statement, name, recipient, WITHDRAWAL_COPY):
            rows = (one for one in decrypted_table.rows_at(connection, position) if one.sender == sender)
            stated = (SUBMISSION.validate_json(one.submission).messages[-1] for one in rows)
            return next((one.reference for one in stated), "")
    return None
