"""Checkpoints: a node's signed statement of the ledger's root at one size (C2SP tlog-checkpoint).

The text holds the origin, the size, the Merkle root and a digest of the contracts' state. By cosigning it
(C2SP tlog-cosignature) a node states that its ledger, from the first entry, has this root at this size and
led to this state. The same text from several nodes is one checkpoint.

A checkpoint is carried in a signed note (C2SP signed-note): a text followed by signature lines. Each line has
a key's name and a four-byte id, which only locates the key and proves nothing. A signature is Ed25519, either
over the text or over the time and the text (cosignature/v1). Each note has exactly one valid encoding; any
other is rejected.

Entries form a Merkle tree (RFC 9162), since a chain's digest proves nothing to an outsider who lacks them.
Nodes sign the same sizes, so that a proof needs one path for all signatures. Strict C2SP parsers may reject
the extra line with the public state's digest. Nodes whose checkpoints differ stop releasing results, and find
the first differing entry by binary search.
"""

import base64
import binascii
import hashlib
import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntEnum

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

from node.core.ledger.tree import HASH_BYTES

NOTE_BYTES_MAX = 64 * 1024
SIGNATURES_MAX = 64  # C2SP signed-note requires at least 16
NAME_CHARACTERS_MAX = 255
TIME_MAX = 2**63 - 1

_KEY_ID_BYTES = 4
_TIME_BYTES = 8
_ED25519_BYTES = 64
_COSIGNATURE_BYTES = _TIME_BYTES + _ED25519_BYTES
_LINE = "\u2014 "  # an em dash and a space begin each signature line

SIZE_MAX = 2**63 - 1
_UNSAFE = re.compile(r"[^A-Za-z0-9._~-]+")  # all but the unreserved characters of RFC 3986, section 2.3
_TEXT = re.compile(r"([^\n]+)\n(0|[1-9][0-9]{0,18})\n([^\n]+)\nstate ([^\n]+)\n")


class SignedNoteError(ValueError):
    """A C2SP signed note is malformed, or one of its signatures does not verify."""


class SignatureKind(IntEnum):
    """The signature types of C2SP signed notes, with that standard's numbers."""

    TEXT = 0x01  # the text
    COSIGNATURE = 0x04  # the time and the text


@dataclass(frozen=True, slots=True)
class NoteSignature:
    """A signature line of a signed note.

    key_id: 4 bytes. signature: 64 bytes, after 8 of time if cosigned.
    """

    name: str
    key_id: bytes
    signature: bytes

    @property
    def time(self) -> int | None:
        """The time of a cosignature in seconds since 1970; None for a plain signature."""
        if len(self.signature) != _COSIGNATURE_BYTES:
            return None
        return int.from_bytes(self.signature[:_TIME_BYTES])


@dataclass(frozen=True, slots=True)
class SignedNote:
    """A C2SP signed note: a text that ends in a newline, and its signatures, not yet verified."""

    text: str
    signatures: tuple[NoteSignature, ...]


@dataclass(frozen=True, slots=True)
class VerifierKey:
    """A named public key that verifies signed notes. Its text form is a C2SP vkey: name+id+key."""

    name: str
    kind: SignatureKind
    public: Ed25519PublicKey

    @property
    def id(self) -> bytes:
        """The 4-byte id derived from the key and its name."""
        named = self.name.encode() + b"\n" + bytes([self.kind]) + self.public.public_bytes_raw()
        return hashlib.sha256(named).digest()[:_KEY_ID_BYTES]

    @property
    def text(self) -> str:
        """The key in vkey form, which `parse_verifier_key` parses."""
        key = base64.b64encode(bytes([self.kind]) + self.public.public_bytes_raw()).decode()
        return f"{self.name}+{self.id.hex()}+{key}"


def parse_verifier_key(text: str) -> VerifierKey:
    """Parse a public key in C2SP vkey form, name+id+key. Raises SignedNoteError."""
    name, _, rest = text.partition("+")
    id_, _, encoded = rest.partition("+")
    check_key_name(name)
    raw = from_base64(encoded)
    if len(raw) != 1 + 32 or raw[0] not in set(SignatureKind):
        raise SignedNoteError("not a key of a known type: name, id and key, joined by +")
    key = VerifierKey(name, SignatureKind(raw[0]), Ed25519PublicKey.from_public_bytes(raw[1:]))
    if id_ != key.id.hex():
        raise SignedNoteError(f"the id of this key is {key.id.hex()} and not {id_}: a character was altered")
    return key


def check_key_name(name: str) -> None:
    """Raise SignedNoteError if `name` is not a valid key name in a signed note."""
    if not 1 <= len(name) <= NAME_CHARACTERS_MAX:
        raise SignedNoteError(f"the name of a key must have 1 to {NAME_CHARACTERS_MAX} characters")
    if "+" in name or any(letter.isspace() or letter < " " for letter in name):
        raise SignedNoteError("the name of a key must not contain a space, control character or +")


def encode_note(note: SignedNote) -> bytes:
    """Encode a signed note. Raises SignedNoteError if it exceeds a limit."""
    _check_text(note.text)
    if not 1 <= len(note.signatures) <= SIGNATURES_MAX:
        raise SignedNoteError(f"a note must have 1 to {SIGNATURES_MAX} signatures")
    raw = (note.text + "\n" + "".join(map(_line, note.signatures))).encode()
    if len(raw) > NOTE_BYTES_MAX:
        raise SignedNoteError(f"a note may have at most {NOTE_BYTES_MAX} bytes")
    return raw


def decode_note(raw: bytes) -> SignedNote:
    """Parse a signed note without verifying it. Raises SignedNoteError if malformed or over a limit."""
    if len(raw) > NOTE_BYTES_MAX:
        raise SignedNoteError(f"a note may have at most {NOTE_BYTES_MAX} bytes")
    try:
        text, blank, lines = raw.decode().rpartition("\n\n")
    except UnicodeDecodeError as error:
        raise SignedNoteError("not UTF-8") from error
    if not blank or not lines.endswith("\n"):
        raise SignedNoteError("expected a text, an empty line and signature lines")
    note = SignedNote(text + "\n", tuple(_signature(line) for line in lines[:-1].split("\n")))
    if encode_note(note) != raw:
        raise SignedNoteError("not in canonical encoding")
    return note


def sign_text(text: str, name: str, key: Ed25519PrivateKey) -> NoteSignature:
    """Sign a note's text with `key`, under the key name `name`."""
    named = VerifierKey(name, SignatureKind.TEXT, key.public_key())
    return NoteSignature(name, named.id, key.sign(text.encode()))


def check_signed(text: str, signature: NoteSignature, key: VerifierKey) -> None:
    """Raise SignedNoteError unless `signature` is a plain signature of `text` by `key`."""
    _check_key(signature, key, SignatureKind.TEXT, _ED25519_BYTES)
    _check_bytes(key, signature.signature, text.encode())


def cosign(text: str, name: str, key: Ed25519PrivateKey, time: int) -> NoteSignature:
    """Sign a note's text together with `time`, in seconds since 1970, under the key name `name`."""
    named = VerifierKey(name, SignatureKind.COSIGNATURE, key.public_key())
    signature = key.sign(_cosigned(text, time))
    return NoteSignature(name, named.id, time.to_bytes(_TIME_BYTES) + signature)


def verify_cosignature(text: str, signature: NoteSignature, key: VerifierKey) -> int:
    """Verify a cosignature of `text` and return its time in seconds since 1970. Raises SignedNoteError."""
    _check_key(signature, key, SignatureKind.COSIGNATURE, _COSIGNATURE_BYTES)
    time = int.from_bytes(signature.signature[:_TIME_BYTES])
    if time > TIME_MAX:
        raise SignedNoteError(f"the time of the cosignature by {key.name} is out of range")
    _check_bytes(key, signature.signature[_TIME_BYTES:], _cosigned(text, time))
    return time


def from_base64(text: str) -> bytes:
    """Decode canonical base64 (RFC 4648, section 4), without stray bits. Raises SignedNoteError."""
    try:
        raw = base64.b64decode(text, validate=True)
    except (binascii.Error, ValueError) as error:
        raise SignedNoteError("not base64") from error
    if base64.b64encode(raw).decode() != text:
        raise SignedNoteError("not canonical base64")
    return raw


def _check_text(text: str) -> None:
    if not text.endswith("\n"):
        raise SignedNoteError("the text of a note must end in a newline")
    if any(letter < " " and letter != "\n" for letter in text):
        raise SignedNoteError("a note must not contain control characters other than newlines")


def _line(signature: NoteSignature) -> str:
    check_key_name(signature.name)
    if len(signature.key_id) != _KEY_ID_BYTES or not signature.signature:
        raise SignedNoteError("a signature must be a 4-byte key id followed by the signature bytes")
    encoded = base64.b64encode(signature.key_id + signature.signature).decode()
    return f"{_LINE}{signature.name} {encoded}\n"


def _signature(line: str) -> NoteSignature:
    name, space, encoded = line.removeprefix(_LINE).partition(" ")
    if not line.startswith(_LINE) or not space:
        raise SignedNoteError("a signature line must consist of an em dash, a name and a signature")
    raw = from_base64(encoded)
    return NoteSignature(name, raw[:_KEY_ID_BYTES], raw[_KEY_ID_BYTES:])


def _cosigned(text: str, time: int) -> bytes:
    """Return the bytes that a cosignature signs."""
    assert 0 <= time <= TIME_MAX
    return f"cosignature/v1\ntime {time}\n{text}".encode()


def _check_key(signature: NoteSignature, key: VerifierKey, kind: SignatureKind, length: int) -> None:
    if key.kind is not kind:
        raise SignedNoteError(f"the key of {key.name} is for signatures of another type")
    if (signature.name, signature.key_id) != (key.name, key.id):
        raise SignedNoteError(f"the signature of {signature.name} is not by the key of {key.name}")
    if len(signature.signature) != length:
        raise SignedNoteError(f"the signature of {key.name} does not have {length} bytes")


def _check_bytes(key: VerifierKey, signature: bytes, signed: bytes) -> None:
    try:
        key.public.verify(signature, signed)
    except InvalidSignature as error:
        raise SignedNoteError(f"not signed by {key.name}, or altered since") from error


class CheckpointInvalidError(ValueError):
    """A ledger checkpoint is malformed, or was not signed by the member that it names."""

    def __init__(self, text: str) -> None:
        super().__init__(f"checkpoint rejected: {text}")


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """The ledger at one size. origin: the network. root, state: 32-byte hashes of the tree and the state."""

    origin: str
    size: int
    root: bytes
    state: bytes

    @property
    def text(self) -> str:
        """The checkpoint as the text that members sign."""
        root, state = (base64.b64encode(hash_).decode() for hash_ in (self.root, self.state))
        return f"{self.origin}\n{self.size}\n{root}\nstate {state}\n"


def network_origin(name: str, network: bytes) -> str:
    """Return the origin line of a network's checkpoints: its name and a prefix of its id."""
    return f"yakujo/{_UNSAFE.sub('-', name)}/{network.hex()[:16]}"


def member_key(origin: str, sp: str, public: Ed25519PublicKey) -> VerifierKey:
    """Return the named key that verifies a member's cosignatures. Its `text` is a witness vkey."""
    return VerifierKey(f"{origin}/{sp}", SignatureKind.COSIGNATURE, public)


def sign_checkpoint(checkpoint: Checkpoint, sp: str, key: Ed25519PrivateKey, time: int) -> bytes:
    """Return a signed note in which `sp` cosigns a checkpoint at `time`, in seconds since 1970."""
    _check(checkpoint)
    name = member_key(checkpoint.origin, sp, key.public_key()).name
    return encode_note(SignedNote(checkpoint.text, (cosign(checkpoint.text, name, key, time),)))


def parse_checkpoint(raw: bytes) -> tuple[Checkpoint, tuple[NoteSignature, ...]]:
    """Parse a checkpoint and its cosignatures without verifying them. Raises CheckpointInvalidError.

    The lines must be cosignatures in ascending order, one per key, so that each set has one encoding.
    """
    try:
        note = decode_note(raw)
        checkpoint = _from_text(note.text)
    except SignedNoteError as error:
        raise CheckpointInvalidError(str(error)) from error
    if strange := next((each.name for each in note.signatures if each.time is None), None):
        raise CheckpointInvalidError(f"the line of {strange} is not a cosignature")
    if list(note.signatures) != sorted(_latest(note.signatures), key=_key):
        raise CheckpointInvalidError("the cosignatures are not in order, or one appears twice")
    return checkpoint, note.signatures


def verify_member_cosignature(
    checkpoint: Checkpoint, signature: NoteSignature, sp: str, public: Ed25519PublicKey
) -> int:
    """Verify `sp`'s cosignature; return its time in seconds since 1970. Raises CheckpointInvalidError."""
    try:
        return verify_cosignature(checkpoint.text, signature, member_key(checkpoint.origin, sp, public))
    except SignedNoteError as error:
        raise CheckpointInvalidError(str(error)) from error


def cosigner(checkpoint: Checkpoint, signature: NoteSignature) -> str:
    """Return the name of the SP in a checkpoint's signature line. Raises CheckpointInvalidError."""
    origin, slash, sp = signature.name.rpartition("/")
    if (origin, slash) != (checkpoint.origin, "/"):
        raise CheckpointInvalidError(f"{signature.name} is not the name of a member of {checkpoint.origin}")
    return sp


def merge_checkpoints(notes: Iterable[bytes]) -> bytes:
    """Merge signed notes of the same checkpoint into one, keeping each key's latest cosignature."""
    parsed = [parse_checkpoint(raw) for raw in notes]
    checkpoints = {checkpoint for checkpoint, _ in parsed}
    if len(checkpoints) != 1:
        raise CheckpointInvalidError(f"{len(checkpoints)} different checkpoints cannot be merged")
    found = sorted(_latest(each for _, signatures in parsed for each in signatures), key=_key)
    return encode_note(SignedNote(checkpoints.pop().text, tuple(found)))


def _from_text(text: str) -> Checkpoint:
    form = _TEXT.fullmatch(text)
    if form is None:
        raise CheckpointInvalidError("expected an origin, a size, a root and a line with the state")
    origin, size, root, state = form.groups()
    checkpoint = Checkpoint(origin, int(size), from_base64(root), from_base64(state))
    _check(checkpoint)
    return checkpoint


def _check(checkpoint: Checkpoint) -> None:
    if not checkpoint.origin or any(letter.isspace() or letter == "+" for letter in checkpoint.origin):
        raise CheckpointInvalidError("an origin must not contain a space or +")
    if not 0 <= checkpoint.size <= SIZE_MAX:
        raise CheckpointInvalidError("the size is out of range")
    if not len(checkpoint.root) == len(checkpoint.state) == HASH_BYTES:
        raise CheckpointInvalidError(f"root and state must have {HASH_BYTES} bytes")


def _latest(signatures: Iterable[NoteSignature]) -> list[NoteSignature]:
    """Return each key's latest cosignature. The time comes first in it, so byte order is time order."""
    ordered = sorted(signatures, key=lambda each: each.signature)
    return list({_key(each): each for each in ordered}.values())


def _key(signature: NoteSignature) -> tuple[str, bytes]:
    return signature.name, signature.key_id
