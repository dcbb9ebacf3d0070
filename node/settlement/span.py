"""From where on an institution instructs its custodians by the word of the ledger, and until where.

    begun(register, lei, size)          for the ledger: it begins there
    ended(register, lei, size)          it ends there
    take_word(connection, document)     from the ledger
    span_of(connection, lei)

What was agreed in between is instructed, with all that becomes of it later.
"""

import sqlite3
from typing import Final, NamedTuple

from canonical.encoding import canonical_bytes, from_canonical_bytes
from node.ledger.entry import DocumentEntry
from node.register.register import Register
from node.sealing.document import About, Document, new_document, seal_document
from node.sealing.documents import lasting_readers
from node.sealing.sealing import SealBrokenError
from node.settlement.notes import BEGUN, Begun
from node.store.store import drop_setting, each, keep_setting

_ENDED: Final = "instructs until/"
_SPAN = """
    SELECT since, (SELECT CAST(value AS INTEGER) FROM setting WHERE name = ?2 || institution)
    FROM instructing WHERE institution = ?1
"""


class Span(NamedTuple):
    """Positions. until: None while it goes on."""

    since: int
    until: int | None


def begun(register: Register, lei: str, size: int) -> DocumentEntry:
    """The institution instructs for what is agreed from here on. size: of the ledger."""
    return _sealed(register, lei, size)


def ended(register: Register, lei: str, size: int) -> DocumentEntry:
    """It does not for what is agreed from here on."""
    return _sealed(register, lei, -size)


def _sealed(register: Register, lei: str, since: int) -> DocumentEntry:
    document = new_document(register.id, lei, lei, About.INSTRUCTING, canonical_bytes(Begun(since=since)))
    return seal_document(document, lasting_readers(register, lei, lei))


def take_word(connection: sqlite3.Connection, document: Document) -> int | None:
    """From where on the institution instructs, if that is new. Raises SealBrokenError.

    Several SPs may say at once that it begins: the first one counts.
    """
    try:
        said = from_canonical_bytes(BEGUN, document.text).since
    except ValueError as error:
        raise SealBrokenError("it does not say from where on custodians are instructed") from error
    lei = document.broker
    span = span_of(connection, lei)
    if said < 0:
        if span is not None and span.until is None and -said > span.since:
            keep_setting(connection, f"{_ENDED}{lei}", str(-said))
        return None
    if span is not None and (span.until is None or said < span.until):
        return None
    connection.execute("INSERT OR REPLACE INTO instructing VALUES (?, ?)", (lei, said))
    drop_setting(connection, f"{_ENDED}{lei}")
    return said


def span_of(connection: sqlite3.Connection, lei: str) -> Span | None:
    """What holds for an institution; None where it has never instructed."""
    rows = each(connection, _SPAN, lei, _ENDED)
    return Span(*rows[0]) if rows else None
