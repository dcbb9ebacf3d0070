"""The relationships' documents that this node can decrypt, including their agreed rules.

Documents are stored encrypted, as on the ledger, so a copied disk is useless without the institutions'
private keys. For the writer's thread only, except where noted.
"""

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import suppress

import structlog
from cryptography.hazmat.primitives.hpke import MLKEM768X25519PublicKey
from pydantic import TypeAdapter, ValidationError

from canonical.encoding import from_canonical_bytes
from node.keys.keyring import KeyRing
from node.keys.node_keys import encryption_public_key
from node.ledger.entry import DocumentEntry, decode_entry, encode_entry
from node.register.register import Register
from node.rules.document import RulesDocument
from node.sealing.day_secrets import SecretsUnreadableError
from node.sealing.document import About, Document, open_document
from node.sealing.sealing import Readers, SealBrokenError
from node.store.store import each

RULES_DOCUMENT = TypeAdapter(RulesDocument)
_OWN = (About.STANDING_DETAILS, About.INSTRUCTING)

log = structlog.get_logger(__name__)


class Documents:
    """Decrypts and stores the ledger's documents, and passes the rules in them to the network state."""

    def __init__(self, register: Register, ring: KeyRing) -> None:
        self._register = register
        self._ring = ring

    def learn_stored(self, connection: sqlite3.Connection) -> None:
        """Decrypt the stored documents and register their rules. Raises SecretsUnreadableError."""
        for document in stored_documents(connection, self._register.id, self._ring):
            self._learn(document)

    def take(
        self,
        connection: sqlite3.Connection,
        position: int,
        sp: str,
        entry: DocumentEntry,
        is_wanted: Callable[[Document], bool] = lambda _: True,
    ) -> Document | None:
        """Process a document entry from a block of `sp`; return the document if readable here and new.

        Raises SealingError for an entry that no honest author would write.
        """
        if has_document(connection, entry.document_id):
            return None
        document = open_document(entry, self._register.id, lasting_keys(self._ring))
        if document is None or not is_wanted(document):
            return None
        sides = (document.broker, document.investor)
        is_known = is_own(document) or self._register.is_relationship(*sides)
        if not is_known or not self._register.served_by(sp) & set(sides):
            raise SealBrokenError(f"{sp} sent a document of two institutions, but it acts for neither")
        store_document(connection, entry.document_id, encode_entry(entry), position)
        self._learn(document)
        return document

    def _learn(self, document: Document) -> None:
        rules = rules_in(document)
        if rules is not None:
            self._register.agreed.learn(document.id.hex(), rules)
        elif document.about is About.RULES:
            log.warning(
                "this release cannot read a rules document: install a newer one", document=document.id.hex()
            )


def is_own(document: Document) -> bool:
    """Return whether a document is an institution's own SSIs or instruction settings, not an agreement."""
    return document.about in _OWN and document.broker == document.investor


def rules_in(document: Document) -> RulesDocument | None:
    """Parse the rules in a document; None if it holds no rules that this release understands."""
    if document.about is not About.RULES:
        return None
    with suppress(ValidationError, ValueError):
        return from_canonical_bytes(RULES_DOCUMENT, document.text)
    return None


def stored_documents(connection: sqlite3.Connection, network: bytes, ring: KeyRing) -> Iterator[Document]:
    """Decrypt and yield all stored documents, in any thread. Raises SecretsUnreadableError."""
    for (name,) in each(connection, "SELECT id FROM document ORDER BY position"):
        document = stored_document(connection, network, ring, name)
        assert document is not None, "it is there"
        yield document


def stored_document(
    connection: sqlite3.Connection, network: bytes, ring: KeyRing, name: bytes
) -> Document | None:
    """Decrypt the stored document with an id, in any thread; None if absent.

    Raises SecretsUnreadableError.
    """
    row = connection.execute("SELECT entry FROM document WHERE id = ?", (name,)).fetchone()
    if row is None:
        return None
    entry = decode_entry(row[0])
    assert isinstance(entry, DocumentEntry), "the store keeps nothing else there"
    document = open_document(entry, network, lasting_keys(ring))
    if document is None:
        raise SecretsUnreadableError(
            "a document that this node could open before cannot be opened now: a private key is missing from"
            " its keys folder; restore it"
        )
    return document


def lasting_keys(ring: KeyRing) -> Readers:
    """Return this node's long-lived private keys by LEI, which decrypt documents."""
    return {lei: [own.encryption.private] for lei, own in ring.keys.institutions.items()}


def lasting_readers(register: Register, broker: str, investor: str) -> list[MLKEM768X25519PublicKey]:
    """Return the long-lived public keys of both institutions' delegations, for encrypting a document."""
    sides = dict.fromkeys((broker, investor))
    delegations = (one for lei in sides for one in register.now.by_lei[lei].delegations)
    return [encryption_public_key(one.encryption_key) for one in delegations]


def store_document(connection: sqlite3.Connection, name: bytes, entry: bytes, position: int) -> None:
    """Store a document's ledger entry, still sealed, under the document's id."""
    connection.execute("INSERT INTO document VALUES (?, ?, ?)", (name, entry, position))


def has_document(connection: sqlite3.Connection, name: bytes) -> bool:
    """Return whether the store holds the document with an id."""
    return bool(each(connection, "SELECT 1 FROM document WHERE id = ?", name))
