"""Ledger blocks: the entries that one service provider (SP) publishes at once, under one signature.

    sign_block(block, key) -> bytes            open_block(raw, members, network) -> Block

The byte form is the deterministic CBOR array [signed, entry, entry …] of byte strings. `signed` encodes a
COSE_Sign1 structure (RFC 9052, section 4.2; EdDSA with Ed25519, RFC 9053, section 2.2) whose payload is the
block's header: [version, network, SP, number, time, count of entries, SHA-256 of the bytes after `signed`].
Signing the digest keeps Ed25519, which hashes a message twice, off the bulk of a block, and makes `signed`
alone a short proof of what an SP said.

A ledger is proved by the digest of every block in order, and by the entries of those that count. So the bytes
of a block that does not count may go where there are too many to keep, if its place, its digest and the
reason stay:

    make_placeholder(raw, fault) -> bytes       stands for `raw` in an archive, and in a stream that is filled
                                                from it
    block_digest(raw) -> bytes          SHA-256 of a block, also where only this is left of it
    placeholder_fault(raw) -> str | None     why it did not count
"""

import hashlib
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

from node.core.base import cbor

BLOCK_VERSION = 1
BLOCK_BYTES_MAX = 900 * 1024  # below the server's 1 MiB, with room for message headers
BLOCK_ENTRIES_MAX = 1_000
NETWORK_ID_BYTES = 32
SP_NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,31}")  # also a subject token and a file name
INTEGER_MAX = 2**63 - 1

_FRAME_BYTES_MAX = 512  # header, signature and CBOR framing of a block, without its entries
_ENTRY_HEAD_BYTES = 5  # CBOR head of a byte string below 4 GiB
_ALGORITHM, _KEY_ID = 1, 4  # labels of COSE header parameters, RFC 9052, section 3.1
_EDDSA = -8  # RFC 9053, section 2.2

_MARK = b"yakujo left out 1 "  # not a CBOR array, so earlier releases do not take it for a block either
_FORM = re.compile(re.escape(_MARK) + rb"(.{32})([a-z]{1,16})", re.DOTALL)


@dataclass(frozen=True, slots=True)
class Block:
    """The entries that one service provider (SP) puts on the ledger together.

    version: of this layout. network: the network's id, 32 bytes. sp: the author's name. seq: its number among
    that SP's blocks, from 1. time: microseconds since 1970 UTC, as the author claims. entries: 1 to 1,000.
    """

    version: int
    network: bytes
    sp: str
    seq: int
    time: int
    entries: tuple[bytes, ...]


class BlockFault(StrEnum):
    """The reason why a ledger block was rejected."""

    MALFORMED = "malformed"  # not the CBOR or COSE structure of a block
    VERSION = "version"  # a layout version unknown to this node
    LIMIT = "limit"  # too many bytes or entries, or a number out of range
    NETWORK = "network"  # made for another network
    MEMBER = "member"  # from an SP that is not a member
    KEY = "key"  # names a key that is not the member's
    SIGNATURE = "signature"  # not signed by that key, or altered since
    DIGEST = "digest"  # the entries are not those that were signed
    REPEATED = "repeated"  # a duplicate, of which only the digest is stored


class BlockInvalidError(Exception):
    """A ledger block is invalid and must not be applied. `reason` is the machine-readable cause."""

    def __init__(self, reason: BlockFault, text: str) -> None:
        super().__init__(f"block rejected: {text}")
        self.reason = reason


def sign_block(block: Block, key: Ed25519PrivateKey) -> bytes:
    """Encode and sign a block for publishing. Raises BlockInvalidError(LIMIT) if it exceeds a limit."""
    _check_fields(block, len(block.entries))
    body = b"".join(
        part for entry in block.entries for part in (cbor.encode_head(cbor.BYTES, len(entry)), entry)
    )
    digest = hashlib.sha256(body).digest()
    author: list[cbor.Item] = [block.version, block.network, block.sp, block.seq, block.time]
    signed = _sign1(cbor.encode([*author, len(block.entries), digest]), key)
    frame = cbor.encode_head(cbor.ARRAY, 1 + len(block.entries)) + cbor.encode_head(cbor.BYTES, len(signed))
    raw = b"".join((frame, signed, body))
    _require(
        len(raw) <= BLOCK_BYTES_MAX, BlockFault.LIMIT, f"a block may have at most {BLOCK_BYTES_MAX} bytes"
    )
    return raw


def open_block(raw: bytes, members: Mapping[str, Ed25519PublicKey], network: bytes) -> Block:
    """Parse a block and verify that one of `members` signed it for `network`. Raises BlockInvalidError.

    members: keys by SP name. The caller must check that the block's number follows its author's last one.
    """
    _require(
        len(raw) <= BLOCK_BYTES_MAX, BlockFault.LIMIT, f"a block may have at most {BLOCK_BYTES_MAX} bytes"
    )
    if (fault := placeholder_fault(raw)) in set(BlockFault):
        raise BlockInvalidError(BlockFault(fault), "it was invalid, and only its digest is kept")
    parsed = _parsed(raw)
    block = parsed.block
    _check_fields(block, parsed.count)
    _require(block.network == network, BlockFault.NETWORK, "it was made for another network")
    _check_signature(members, block.sp, parsed)
    body = memoryview(raw)[-parsed.body_bytes :]
    same = parsed.count == len(block.entries) and hashlib.sha256(body).digest() == parsed.digest
    _require(same, BlockFault.DIGEST, "its entries differ from the ones that its author signed")
    return block


def parse_archived_block(raw: bytes) -> Block:
    """Parse a block without verifying its signature, which was checked when it was archived."""
    return _parsed(raw).block


def head_digest(raw: bytes) -> bytes:
    """Hash a block's first bytes, which include its signed header and so identify the block.

    Unlike a digest of the whole block, the cost does not grow with its size.
    """
    return hashlib.sha256(raw[:_FRAME_BYTES_MAX]).digest()


@dataclass(frozen=True, slots=True)
class _Parsed:
    """A parsed block. count, digest: of the entries, as signed. body_bytes: the length hashed."""

    block: Block
    count: int
    digest: bytes
    body_bytes: int
    protected: bytes
    payload: bytes
    signature: bytes


def _parsed(raw: bytes) -> _Parsed:
    try:
        signed, *entries = _at_least_one(cbor.decode_byte_strings(raw))
        protected, payload, signature = _sign1_parts(signed)
        _signer(protected)
        block, count, digest = _header(payload, entries)
    except cbor.CborInvalidError as error:
        raise BlockInvalidError(BlockFault.MALFORMED, str(error)) from error
    body_bytes = len(raw) - len(cbor.encode_head(cbor.ARRAY, 1 + len(entries))) - _framed_bytes(signed)
    return _Parsed(block, count, digest, body_bytes, protected, payload, signature)


def count_fitting_entries(entries: Iterable[bytes]) -> int:
    """Return how many of `entries`, from the first, fit into one block."""
    room = BLOCK_BYTES_MAX - _FRAME_BYTES_MAX
    count = 0
    for entry in entries:
        room -= len(entry) + _ENTRY_HEAD_BYTES
        if room < 0 or count == BLOCK_ENTRIES_MAX:
            break
        count += 1
    return count


def key_id(key: Ed25519PublicKey) -> bytes:
    """Return a signing key's id in blocks: the first 16 bytes of the SHA-256 of its 32 raw bytes."""
    return hashlib.sha256(key.public_bytes_raw()).digest()[:16]


def _sign1(payload: bytes, key: Ed25519PrivateKey) -> bytes:
    protected = cbor.encode({_ALGORITHM: _EDDSA, _KEY_ID: key_id(key.public_key())})
    return cbor.encode([protected, {}, payload, key.sign(_signed_bytes(protected, payload))])


def _signed_bytes(protected: bytes, payload: bytes) -> bytes:
    """Build the Sig_structure of RFC 9052, section 4.4, without external data."""
    return cbor.encode(["Signature1", protected, b"", payload])


def _at_least_one(parts: list[bytes]) -> list[bytes]:
    if not parts:
        raise cbor.CborInvalidError("the array is empty")
    return parts


def _sign1_parts(signed: bytes) -> tuple[bytes, bytes, bytes]:
    """Split a COSE_Sign1 into protected header, payload and signature; reject unprotected headers."""
    protected, unprotected, payload, signature = cbor.as_record(
        cbor.decode(signed), bytes, dict, bytes, bytes
    )
    if unprotected:
        raise cbor.CborInvalidError("there are unprotected parameters")
    return protected, payload, signature


def _header(payload: bytes, entries: list[bytes]) -> tuple[Block, int, bytes]:
    """Parse the signed payload into the block, its entry count and its entries' digest."""
    kinds = (int, bytes, str, int, int, int, bytes)
    version, network, sp, seq, time, count, digest = cbor.as_record(cbor.decode(payload), *kinds)
    return Block(version, network, sp, seq, time, tuple(entries)), count, digest


def _signer(protected: bytes) -> bytes:
    """Return the key id in the protected header."""
    match cbor.decode(protected):
        case {1: -8, 4: bytes(kid), **rest} if not rest:
            return kid
    raise cbor.CborInvalidError("the protected header is not EdDSA and a key id")


def _framed_bytes(item: bytes) -> int:
    """Return the length of `item` encoded as a CBOR byte string."""
    return len(cbor.encode_head(cbor.BYTES, len(item))) + len(item)


def _check_fields(block: Block, count: int) -> None:
    _require(
        block.version == BLOCK_VERSION,
        BlockFault.VERSION,
        f"version {block.version} is not supported by this release",
    )
    _require(len(block.network) == NETWORK_ID_BYTES, BlockFault.LIMIT, "a network id must have 32 bytes")
    named = SP_NAME.fullmatch(block.sp) is not None
    _require(
        named, BlockFault.LIMIT, "a provider's name must consist of a-z, 0-9 and -, at most 32 characters"
    )
    _require(1 <= block.seq <= INTEGER_MAX, BlockFault.LIMIT, "the number is out of range")
    _require(0 <= block.time <= INTEGER_MAX, BlockFault.LIMIT, "the time is out of range")
    limit = f"a block must have 1 to {BLOCK_ENTRIES_MAX} entries"
    _require(1 <= count <= BLOCK_ENTRIES_MAX, BlockFault.LIMIT, limit)


def _check_signature(members: Mapping[str, Ed25519PublicKey], sp: str, parsed: _Parsed) -> None:
    key = members.get(sp)
    if key is None:
        raise BlockInvalidError(BlockFault.MEMBER, f"{sp} is not a member")
    known = _signer(parsed.protected) == key_id(key)
    _require(known, BlockFault.KEY, f"its key is not the registered signing key of {sp}")
    try:
        key.verify(parsed.signature, _signed_bytes(parsed.protected, parsed.payload))
    except InvalidSignature as error:
        raise BlockInvalidError(BlockFault.SIGNATURE, f"not signed by {sp}, or altered since") from error


def _require(holds: object, reason: BlockFault, text: str) -> None:
    if not holds:
        raise BlockInvalidError(reason, text)


def make_placeholder(raw: bytes, fault: str) -> bytes:
    """Return the short record archived in place of a rejected block: its digest and `fault`."""
    return _MARK + block_digest(raw) + fault.encode()


def block_digest(raw: bytes) -> bytes:
    """Return the SHA-256 of a block as it was published, also if `raw` is only its placeholder."""
    found = _FORM.fullmatch(raw) if raw.startswith(_MARK) else None
    return hashlib.sha256(raw).digest() if found is None else found[1]


def placeholder_fault(raw: bytes) -> str | None:
    """Return the rejection reason in a rejected block's placeholder; None if `raw` is no placeholder."""
    found = _FORM.fullmatch(raw) if raw.startswith(_MARK) else None
    return None if found is None else found[2].decode()
