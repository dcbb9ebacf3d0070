"""Encrypted documents that the two sides of a relationship agree on, and that nobody else may read.

An institution can also have a document with itself, which only its own SPs can read.

Governance acts are public, so they name a document only by its id: SHA-256 over the network, both sides, its
kind, its text and its key of 32 random bytes. Without the key nobody can guess the text, and nobody can show
two readers different texts under one id. The text is padded to a size class and encrypted with AES-256-GCM.
The key is encrypted for each reader (node.consortium.encryption.cipher) to a delegation's long-lived key,
because a document outlives the days traded under it.

The document precedes its act in an entry of its own. The provider encrypts it, because the firm's offline
tool does not know who acts for the counterparty. Other nodes cannot tell a document from garbage, so an act
is valid without one. A party's node that cannot read it suspends that relationship's matching until another
provider grants it. Rules in the network file are in clear, since all founders sign them.
"""

import base64
import binascii
import hashlib
import hmac
import secrets
from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import partial
from typing import Annotated

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.hpke import MLKEM768X25519PublicKey
from pydantic import Field, TypeAdapter, ValidationError

from canonical.base import Canonical
from canonical.encoding import canonical_bytes, from_canonical_bytes
from canonical.identifiers import Lei
from node.consortium.encryption.cipher import (
    SUITE,
    TAG_BYTES,
    BadCiphertextError,
    EncryptionError,
    ReaderKeys,
    check_suite,
    decrypt_box,
    decrypt_padded,
    encrypt_for_readers,
    encrypt_padded,
    unpad,
)
from node.core.base import cbor
from node.core.ledger.entry import DOCUMENT_BOX_BYTES_MAX, DocumentEntry

KEY_BYTES = 32
TEXT_BYTES_MAX = DOCUMENT_BOX_BYTES_MAX - TAG_BYTES - 256  # leaves space for both parties and padding
OPENING_BYTES_MAX = 2 * TEXT_BYTES_MAX

_ID_LABEL = "yakujo document 1"
_KEY_LABEL = b"yakujo document key 1\x00"
_TEXT_LABEL = b"yakujo document text 1\x00"


class DocumentKind(StrEnum):
    """The kind of content in an encrypted document."""

    RULES = "rules"
    CORRECTION = "correction"
    STAFF_NOTE = "staff note"  # who signed or declined rules on the page, and why
    STANDING_DETAILS = "standing details"  # an institution is both parties
    INSTRUCTING = "instructing"  # likewise
    FUNDS = "funds"  # likewise, but its counterparties read it too


@dataclass(frozen=True, slots=True)
class PrivateDocument:
    """A decrypted document of a broker and an investor (LEIs). network: its id. key: 32 bytes, secret."""

    network: bytes
    broker: str
    investor: str
    about: DocumentKind
    text: bytes = field(repr=False)
    key: bytes = field(repr=False)

    @property
    def id(self) -> bytes:
        """The 32-byte digest by which governance acts and ledger entries name the document."""
        named: list[cbor.Item] = [_ID_LABEL, self.network, self.broker, self.investor, self.about.value]
        return hashlib.sha256(cbor.encode([*named, self.text, self.key])).digest()


class DocumentDisclosure(Canonical):
    """A document's text and key, which an institution gives to its SP or shows to a court.

    text: base64. key: hexadecimal.
    """

    broker: Lei
    investor: Lei
    about: DocumentKind
    text: Annotated[str, Field(max_length=OPENING_BYTES_MAX)]
    key: Annotated[str, Field(pattern=r"^[0-9a-f]{64}$")]

    @classmethod
    def of(cls, document: PrivateDocument) -> "DocumentDisclosure":
        """Build the disclosure of a document, which holds everything but the network's id."""
        text = base64.b64encode(document.text).decode()
        sides = {"broker": document.broker, "investor": document.investor}
        return cls.model_validate({**sides, "about": document.about, "text": text, "key": document.key.hex()})

    def document(self, network: bytes) -> PrivateDocument:
        """Rebuild the document for a network's id. Raises ValueError if the text is invalid."""
        try:
            text = base64.b64decode(self.text, validate=True)
        except binascii.Error as error:
            raise ValueError("its text is not in base64") from error
        return _checked(
            PrivateDocument(network, self.broker, self.investor, self.about, text, bytes.fromhex(self.key))
        )

    def to_bytes(self) -> bytes:
        """Serialize the disclosure as one line of JSON. The result is secret."""
        return canonical_bytes(self) + b"\n"

    @classmethod
    def from_bytes(cls, raw: bytes) -> "DocumentDisclosure":
        """Parse a disclosure that `to_bytes` wrote. Raises ValueError."""
        try:
            return from_canonical_bytes(_OPENING, raw.removesuffix(b"\n"))
        except ValidationError as error:
            first = error.errors()[0]
            raise ValueError(f"{'.'.join(map(str, first['loc']))}: {first['msg']}") from error


_OPENING = TypeAdapter(DocumentDisclosure)


def new_document(
    network: bytes, broker: str, investor: str, about: DocumentKind, text: bytes
) -> PrivateDocument:
    """Create a document with a random key. Raises ValueError if the text is empty or too large."""
    key = secrets.token_bytes(KEY_BYTES)
    return _checked(PrivateDocument(network, broker, investor, about, text, key))


def encrypt_document(document: PrivateDocument, readers: Sequence[MLKEM768X25519PublicKey]) -> DocumentEntry:
    """Encrypt a document into a ledger entry that only `readers` can decrypt."""
    boxes = encrypt_for_readers(document.key, readers, partial(_box_info, document.network, document.id))
    fields: list[cbor.Item] = [document.broker, document.investor, document.about.value, document.text]
    plaintext = cbor.encode(fields)
    header = _text_header(document.network, document.id)
    return DocumentEntry(SUITE, document.id, boxes, encrypt_padded(document.key, plaintext, header))


def decrypt_document(entry: DocumentEntry, network: bytes, keys: ReaderKeys) -> PrivateDocument | None:
    """Decrypt a document entry with one of `keys`; None if it is for other readers.

    Raises BadCiphertextError if the content does not match its id, or UnknownSuiteError.
    """
    check_suite(entry.suite)
    for slot, box in enumerate(entry.boxes):
        opened = decrypt_box(box, keys, _box_info(network, entry.document_id, slot))
        if opened is not None:
            return _committed(entry, network, opened[1])
    return None


def _committed(entry: DocumentEntry, network: bytes, key: bytes) -> PrivateDocument:
    try:
        header = _text_header(network, entry.document_id)
        decoded = cbor.decode(unpad(decrypt_padded(key, entry.box, header)))
        document = _document(network, decoded, key)
    except (InvalidTag, ValueError, EncryptionError) as error:
        raise BadCiphertextError(
            "a document was altered: the node that created it is faulty or malicious"
        ) from error
    if not hmac.compare_digest(document.id, entry.document_id):
        raise BadCiphertextError("a document does not match its id: do not trust the member that made it")
    return document


def _document(network: bytes, decoded: object, key: bytes) -> PrivateDocument:
    match decoded:
        case [str(broker), str(investor), str(about), bytes(text)]:
            return PrivateDocument(network, broker, investor, DocumentKind(about), text, key)
    raise ValueError("expected a broker, an asset manager, a subject and a text")


def _checked(document: PrivateDocument) -> PrivateDocument:
    if not 1 <= len(document.text) <= TEXT_BYTES_MAX:
        raise ValueError(
            f"a document must have 1 to {TEXT_BYTES_MAX} bytes, but this one has {len(document.text)}"
        )
    return document


def _box_info(network: bytes, document_id: bytes, slot: int) -> bytes:
    """Build the context that a key box is bound to; all parts have fixed lengths."""
    return _KEY_LABEL + network + bytes([SUITE, slot]) + document_id


def _text_header(network: bytes, document_id: bytes) -> bytes:
    return _TEXT_LABEL + network + bytes([SUITE]) + document_id
