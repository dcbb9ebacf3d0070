"""The ledger's encryption: day secrets are encrypted for their readers, and messages under a day secret.

A box is one ciphertext, and to seal is to encrypt.

Suite 1. A day secret S is 32 random bytes for one relationship and one business day. Its key id is a SHA-256
commitment to S, the network, both parties, the day, the relationship's previous secret and the number of
governance acts so far, so that nobody can give two readers different secrets under one id, as AES-GCM alone
would allow. S is sent in HPKE base mode (RFC 9180) with X-Wing (ML-KEM-768 and X25519), HKDF-SHA256 and
AES-256-GCM. Each message has its own key, HMAC-SHA256(S, label | entry id), used once and therefore with a
zero nonce; its header and author are associated data. Lengths are hidden in size classes of 1, 2, 4 … 512
KiB.
"""

import datetime
import hashlib
import hmac
import secrets
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from random import SystemRandom
from typing import NamedTuple

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hpke import (
    AEAD,
    KDF,
    KEM,
    MLKEM768X25519PrivateKey,
    MLKEM768X25519PublicKey,
    Suite,
)

from node.core.base import cbor
from node.core.keys.node_keys import new_encryption_key
from node.core.ledger.entry import (
    BOXES_MAX,
    ENTRY_ID_BYTES,
    KEY_ID_BYTES,
    EntryKind,
    GrantEntry,
    KeyEntry,
    SealedEntry,
)

SECRET_BYTES = 32
LEI_CHARACTERS = 20  # ISO 17442
FIRST = bytes(KEY_ID_BYTES)  # `previous` of a relationship's first secret

_COMMITMENT_LABEL = "yakujo day secret 1"
_MESSAGE_KEY_LABEL = b"yakujo message key 1\x00"

RandomBytes = Callable[[int], bytes]

SUITE = 1
HPKE = Suite(KEM.MLKEM768_X25519, KDF.HKDF_SHA256, AEAD.AES_256_GCM)
SIZE_CLASS_MIN = 1024
ENCAPSULATION_BYTES = 1120  # of X-Wing
TAG_BYTES = 16  # of AES-GCM

_ZERO_NONCE = bytes(12)  # each key encrypts one plaintext; republishing repeats the same one
_SLOTS_MULTIPLE = 4  # decoys pad the box count to a multiple of this, to hide it

ReaderKeys = Mapping[str, Sequence[MLKEM768X25519PrivateKey]]
"""This node's private keys that may decrypt a box, by their owner's name."""

SIZE_CLASS_MAX = 512 * 1024
PLAINTEXT_BYTES_MAX = SIZE_CLASS_MAX - 1  # one byte marks where the padding starts

_BOX_LABEL = b"yakujo key box 1\x00"
_MESSAGE_LABEL = b"yakujo sealed message 1\x00"
_BOX_PLAINTEXT_BYTES = 256
_BOX_BYTES = ENCAPSULATION_BYTES + _BOX_PLAINTEXT_BYTES + TAG_BYTES
_GRANT_SLOT = 255  # never used by a key entry's boxes


@dataclass(frozen=True, slots=True)
class DaySecret:
    """The symmetric secret that encrypts one relationship's messages for one business day.

    network: its 32-byte id. broker, investor: LEIs. value: the secret, never in a repr. previous: the key id
    of the relationship's previous secret. acts: the count of governance acts at its creation, which fixes its
    readers. key_id: the 32-byte commitment that entries name.
    """

    network: bytes
    broker: str
    investor: str
    day: datetime.date
    value: bytes = field(repr=False)
    previous: bytes = FIRST
    acts: int = 0
    key_id: bytes = field(init=False)
    _keyed: tuple["hashlib._Hash", "hashlib._Hash"] = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        if not len(self.value) == len(self.network) == len(self.previous) == SECRET_BYTES:
            raise ValueError("a day secret, a network id and a key id have 32 bytes each")
        if not len(self.broker) == len(self.investor) == LEI_CHARACTERS:
            raise ValueError("each party to a relationship must have an LEI of 20 characters")
        relationship: list[cbor.Item] = [self.network, self.broker, self.investor, self.day.isoformat()]
        committed = cbor.encode([_COMMITMENT_LABEL, *relationship, self.previous, self.acts, self.value])
        object.__setattr__(self, "key_id", hashlib.sha256(committed).digest())
        object.__setattr__(self, "_keyed", _keyed(self.value))

    def message_key(self, entry_id: bytes) -> bytes:
        """Derive one message's 32-byte key: HMAC-SHA256(secret, label | entry id)."""
        inner, outer = self._keyed[0].copy(), self._keyed[1].copy()
        inner.update(entry_id)
        outer.update(inner.digest())
        return outer.digest()


def new_secret(
    network: bytes,
    broker: str,
    investor: str,
    day: datetime.date,
    previous: bytes = FIRST,
    *,
    acts: int = 0,
) -> DaySecret:
    """Generate a random day secret for one relationship and business day."""
    return DaySecret(network, broker, investor, day, secrets.token_bytes(SECRET_BYTES), previous, acts)


def _keyed(value: bytes) -> tuple["hashlib._Hash", "hashlib._Hash"]:
    """Return HMAC's inner and outer states (RFC 2104, section 4) after the key and label.

    Computed once per secret: hmac.digest would redo the key setup, its main cost, for each message.
    """
    block = value.ljust(64, b"\x00")
    inner = hashlib.sha256(bytes(byte ^ 0x36 for byte in block) + _MESSAGE_KEY_LABEL)
    outer = hashlib.sha256(bytes(byte ^ 0x5C for byte in block))
    return inner, outer


class EncryptionError(Exception):
    """Base class of failures to encrypt or decrypt a ledger entry."""


class BadCiphertextError(EncryptionError):
    """An encrypted entry was altered, moved to another context, or made under another secret."""


class UnreadableRecordError(BadCiphertextError):
    """An entry decrypts, but this release cannot read its record. A later release may have written it."""


class UnknownSuiteError(EncryptionError):
    """An entry uses an encryption suite that only a newer release can read."""


def encrypt_for_readers(
    plaintext: bytes, recipients: Sequence[MLKEM768X25519PublicKey], info: Callable[[int], bytes]
) -> tuple[bytes, ...]:
    """Encrypt `plaintext` once per recipient with HPKE, add decoys, and return the boxes shuffled.

    info: returns the context to which a box is bound, given its index.
    """
    slots = -(-len(recipients) // _SLOTS_MULTIPLE) * _SLOTS_MULTIPLE
    if not 1 <= slots <= BOXES_MAX:
        raise EncryptionError(
            f"an entry can be encrypted for 1 to {BOXES_MAX} recipients, not {len(recipients)}"
        )
    readers = [*recipients, *(new_encryption_key().public for _ in range(slots - len(recipients)))]
    SystemRandom().shuffle(readers)
    return tuple(HPKE.encrypt(plaintext, reader, info(slot)) for slot, reader in enumerate(readers))


def decrypt_box(box: bytes, keys: ReaderKeys, info: bytes) -> tuple[str, bytes] | None:
    """Try `keys` on an HPKE box; return the key's owner and the plaintext, or None if none fits."""
    for reader, owned in keys.items():
        for key in owned:
            with suppress(InvalidTag):
                return reader, HPKE.decrypt(box, key, info)
    return None


def encrypt_padded(key: bytes, plaintext: bytes, header: bytes) -> bytes:
    """Pad `plaintext` to its size class and encrypt it with a single-use key, bound to `header`."""
    return AESGCM(key).encrypt(_ZERO_NONCE, pad(plaintext, size_class(len(plaintext) + 1)), header)


def decrypt_padded(key: bytes, box: bytes, header: bytes) -> bytes:
    """Decrypt an AES-GCM box, and return the plaintext still padded. Raises InvalidTag, ValueError."""
    return AESGCM(key).decrypt(_ZERO_NONCE, box, header)


def check_suite(suite: int) -> None:
    """Raise UnknownSuiteError if this release does not know the encryption suite."""
    if suite != SUITE:
        raise UnknownSuiteError(
            f"this release does not support the encryption suite {suite}: install a newer release"
        )


def size_class(length: int) -> int:
    """Return the padded size for `length` bytes: the next power of two, at least 1,024."""
    return max(SIZE_CLASS_MIN, 1 << (length - 1).bit_length())


def pad(plaintext: bytes, size: int) -> bytes:
    """Pad `plaintext` to `size` with a byte 0x80 and then zeros (ISO/IEC 7816-4)."""
    return (plaintext + b"\x80").ljust(size, b"\x00")


def unpad(padded: bytes) -> bytes:
    """Remove ISO/IEC 7816-4 padding. Raises BadCiphertextError if there is none."""
    plaintext = padded.rstrip(b"\x00")
    if plaintext[-1:] != b"\x80":
        raise BadCiphertextError("the entry's padding is invalid")
    return plaintext[:-1]


class DecryptedSecret(NamedTuple):
    """A day secret decrypted from a ledger entry. reader: the owner of the key that decrypted it."""

    secret: DaySecret
    reader: str


def encrypt_secret(
    secret: DaySecret, recipients: Sequence[MLKEM768X25519PublicKey], kind: EntryKind = EntryKind.KEY
) -> KeyEntry:
    """Encrypt a day secret and its purpose into a key entry that only `recipients` can decrypt.

    Decoy boxes hide the number of recipients, and the order is random.
    """
    info = partial(_box_info, secret.network, secret.key_id)
    boxes = encrypt_for_readers(_box_plaintext(secret), recipients, info)
    return KeyEntry(SUITE, secret.key_id, secret.day, boxes, kind)


def grant_secret(secret: DaySecret, reader: MLKEM768X25519PublicKey) -> GrantEntry:
    """Encrypt an existing day secret for one more `reader`, as a grant entry."""
    info = _box_info(secret.network, secret.key_id, _GRANT_SLOT)
    return GrantEntry(SUITE, secret.key_id, secret.day, HPKE.encrypt(_box_plaintext(secret), reader, info))


def decrypt_secret(entry: KeyEntry, network: bytes, keys: ReaderKeys) -> DecryptedSecret | None:
    """Decrypt the day secret in a key entry with one of `keys`; None if it is for other readers.

    Raises BadCiphertextError if the secret does not match the entry's commitment, which means that its author
    tried to give readers different secrets. Takes about 0.15 ms per box and key.
    """
    check_suite(entry.suite)
    for slot, box in enumerate(entry.boxes):
        if opened := _opened(box, entry, network, keys, slot):
            return opened
    return None


def decrypt_grant(entry: GrantEntry, network: bytes, keys: ReaderKeys) -> DecryptedSecret | None:
    """Decrypt the day secret in a grant with one of `keys`, or return None. Raises as decrypt_secret does."""
    check_suite(entry.suite)
    return _opened(entry.box, entry, network, keys, _GRANT_SLOT)


def encrypt_entry(
    secret: DaySecret,
    sp: str,
    plaintext: bytes,
    kind: EntryKind = EntryKind.SEALED,
    random_bytes: RandomBytes = secrets.token_bytes,
) -> SealedEntry:
    """Encrypt `plaintext` under a day secret, as an entry of `kind` that is valid only in `sp`'s blocks.

    random_bytes: replaced only in tests. An entry id must never repeat under one secret.
    """
    if len(plaintext) > PLAINTEXT_BYTES_MAX:
        raise EncryptionError(
            f"a message may have at most {PLAINTEXT_BYTES_MAX} bytes, but this one has {len(plaintext)}"
        )
    entry_id = random_bytes(ENTRY_ID_BYTES)
    header = _message_header(secret, entry_id, sp, kind)
    box = encrypt_padded(secret.message_key(entry_id), plaintext, header)
    return SealedEntry(SUITE, secret.key_id, entry_id, box, kind)


def decrypt_entry(entry: SealedEntry, secret: DaySecret, sp: str) -> bytes:
    """Decrypt an entry from a block of `sp`. Raises BadCiphertextError if it was altered or moved."""
    check_suite(entry.suite)
    if not hmac.compare_digest(entry.key_id, secret.key_id):
        raise BadCiphertextError("the entry was encrypted with a different secret")
    header = _message_header(secret, entry.entry_id, sp, entry.kind)
    try:
        filled = decrypt_padded(secret.message_key(entry.entry_id), entry.box, header)
    except (InvalidTag, ValueError) as error:
        raise BadCiphertextError(
            "the entry was altered, or put into another provider's block or network"
        ) from error
    plaintext = unpad(filled)
    if len(filled) != size_class(len(plaintext) + 1):
        raise BadCiphertextError("the entry's size class does not match its length")
    return plaintext


def _box_info(network: bytes, key_id: bytes, slot: int) -> bytes:
    """Build the context that a key box is bound to; all parts but the label have fixed lengths."""
    return _BOX_LABEL + network + bytes([SUITE, slot]) + key_id


def _opened(
    box: bytes, entry: KeyEntry | GrantEntry, network: bytes, keys: ReaderKeys, slot: int
) -> DecryptedSecret | None:
    if len(box) != _BOX_BYTES:
        return None
    info = _box_info(network, entry.key_id, slot)
    opened = decrypt_box(box, keys, info)
    if opened is None:
        return None
    reader, plaintext = opened
    return DecryptedSecret(_committed_secret(plaintext, entry, network), reader)


def _box_plaintext(secret: DaySecret) -> bytes:
    day = secret.day.isoformat()
    fields: list[cbor.Item] = [secret.broker, secret.investor, day, secret.previous, secret.acts]
    return pad(cbor.encode([*fields, secret.value]), _BOX_PLAINTEXT_BYTES)


def _committed_secret(plaintext: bytes, entry: KeyEntry | GrantEntry, network: bytes) -> DaySecret:
    """Parse the secret in a decrypted box, and verify it against the entry's commitment."""
    try:
        broker, investor, day, previous, acts, value = _box_parts(cbor.decode(unpad(plaintext)))
        on = datetime.date.fromisoformat(day)
        secret = DaySecret(network, broker, investor, on, value, previous, acts)
    except ValueError as error:
        raise BadCiphertextError(
            "a key box holds no day secret: the node that created it is faulty or malicious"
        ) from error
    if not hmac.compare_digest(secret.key_id, entry.key_id) or secret.day != entry.day:
        raise BadCiphertextError(
            "the secret in a key box does not match its ledger entry: do not trust the member that created it"
        )
    return secret


def _box_parts(item: object) -> tuple[str, str, str, bytes, int, bytes]:
    match item:
        case [str(broker), str(investor), str(day), bytes(previous), int(acts), bytes(value)] if acts >= 0:
            return broker, investor, day, previous, acts, value
    raise ValueError("expected a broker, an asset manager, a day, a key id, a number of acts and a secret")


def _message_header(secret: DaySecret, entry_id: bytes, sp: str, kind: EntryKind) -> bytes:
    """Build a message's associated data; only the last part varies in length, so it is unambiguous."""
    return _MESSAGE_LABEL + secret.network + bytes([SUITE, kind]) + secret.key_id + entry_id + sp.encode()
