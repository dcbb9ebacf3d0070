"""The range of ledger positions in which an institution has its custodians instructed.

Trades agreed within the range are instructed, including all their later changes.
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
    """Ledger positions between which an institution instructs custodians. until: None if ongoing."""

    since: int
    until: int | None


def begun(register: Register, lei: str, size: int) -> DocumentEntry:
    """Build the entry by which an institution starts instructing trades agreed from ledger `size` on."""
    return _sealed(register, lei, size)


def ended(register: Register, lei: str, size: int) -> DocumentEntry:
    """Build the entry by which an institution stops instructing trades agreed from ledger `size` on."""
    return _sealed(register, lei, -size)


def _sealed(register: Register, lei: str, since: int) -> DocumentEntry:
    document = new_document(register.id, lei, lei, About.INSTRUCTING, canonical_bytes(Begun(since=since)))
    return seal_document(document, lasting_readers(register, lei, lei))


def take_word(connection: sqlite3.Connection, document: Document) -> int | None:
    """Store a start or end notice; return the start position if it is new. Raises SealBrokenError.

    If several providers announce a start at once, the first counts.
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
    """Return the range in which an institution instructs custodians; None if it never has."""
    rows = each(connection, _SPAN, lei, _ENDED)
    return Span(*rows[0]) if rows else None
