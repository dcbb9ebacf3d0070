"""The range of ledger positions in which an institution has its custodians instructed.

Trades agreed within the range are instructed, including all their later changes.

Earlier trades were instructed by other means. For example, a firm adds its custodian on Tuesday. Monday's
trades are not sent, because the custodian has them already.
"""

import sqlite3
from typing import Final, NamedTuple

from canonical.encoding import canonical_bytes, from_canonical_bytes
from node.consortium.encryption.cipher import BadCiphertextError
from node.consortium.encryption.document import DocumentKind, PrivateDocument, encrypt_document, new_document
from node.consortium.encryption.document_store import long_lived_readers
from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import DocumentEntry
from node.core.store.store import drop_setting, fetch_all, save_setting
from node.pipeline.settlement.records.notes import BEGUN, InstructingNotice

_ENDED: Final = "instructs until/"
_SPAN = """
    SELECT since, (SELECT CAST(value AS INTEGER) FROM setting WHERE name = ?2 || institution)
    FROM instructing WHERE institution = ?1
"""


class InstructingRange(NamedTuple):
    """Ledger positions between which an institution instructs custodians. until: None if ongoing."""

    since: int
    until: int | None


def build_start_entry(network_state: NetworkState, lei: str, size: int) -> DocumentEntry:
    """Build the entry by which an institution starts instructing trades agreed from ledger `size` on."""
    return _sealed(network_state, lei, size)


def build_end_entry(network_state: NetworkState, lei: str, size: int) -> DocumentEntry:
    """Build the entry by which an institution stops instructing trades agreed from ledger `size` on."""
    return _sealed(network_state, lei, -size)


def _sealed(network_state: NetworkState, lei: str, since: int) -> DocumentEntry:
    document = new_document(
        network_state.id, lei, lei, DocumentKind.INSTRUCTING, canonical_bytes(InstructingNotice(since=since))
    )
    return encrypt_document(document, long_lived_readers(network_state, lei, lei))


def apply_range_notice(connection: sqlite3.Connection, document: PrivateDocument) -> int | None:
    """Store a start or end notice; return the start position if it is new. Raises BadCiphertextError.

    An end notice states its position as a negative number.
    """
    try:
        position = from_canonical_bytes(BEGUN, document.text).since
    except ValueError as error:
        raise BadCiphertextError(
            "the entry does not state the position from which custodians are instructed"
        ) from error
    lei = document.broker
    span = load_instructing_range(connection, lei)
    if position < 0:
        end = -position
        # Only an open range can end. A second end would add trades that the firm has instructed itself.
        if span is None or span.until is not None:
            return None
        # An end that is not after the start was meant for an earlier range.
        if end > span.since:
            save_setting(connection, f"{_ENDED}{lei}", str(end))
        return None

    if span is not None:
        # If several providers announce a start at once, the first counts.
        if span.until is None:
            return None
        # A start from before the end is a late announcement, and must not undo the firm's decision to stop.
        if position < span.until:
            return None
    connection.execute("INSERT OR REPLACE INTO instructing VALUES (?, ?)", (lei, position))
    drop_setting(connection, f"{_ENDED}{lei}")
    return position


def load_instructing_range(connection: sqlite3.Connection, lei: str) -> InstructingRange | None:
    """Return the range in which an institution instructs custodians; None if it never has."""
    rows = fetch_all(connection, _SPAN, lei, _ENDED)
    return InstructingRange(*rows[0]) if rows else None
