"""A block's signed header (COSE_Sign1): a short proof of what an SP published, without the entries."""

from collections.abc import Iterable
from dataclasses import dataclass

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from node.core.base import cbor
from node.core.ledger.block import BLOCK_VERSION, BlockFault, BlockInvalidError, key_id

_EDDSA = -8  # RFC 9053, section 2.2
_FIELDS = (int, bytes, str, int, int, int, bytes)  # the version, then the header's fields


@dataclass(frozen=True, slots=True)
class BlockHeader:
    """The fields that a block's author signs. time: microseconds since 1970. digest: of `count` entries."""

    network: bytes
    sp: str
    seq: int
    time: int
    count: int
    digest: bytes


def signed_header(raw: bytes) -> bytes:
    """Extract the signed header from an encoded block. Raises BlockInvalidError."""
    try:
        signed, *_ = cbor.decode_byte_strings(raw)
    except ValueError as error:
        raise BlockInvalidError(BlockFault.MALFORMED, str(error)) from error
    return signed


def claimed_time(start: bytes) -> int:
    """Return the author's timestamp, in microseconds, from the first bytes of a verified block."""
    _, start = cbor.split_head(start)
    length, start = cbor.split_head(start)
    _, _, payload, _ = cbor.as_record(cbor.decode(start[:length]), bytes, dict, bytes, bytes)
    return int(cbor.as_record(cbor.decode(payload), *_FIELDS)[4])


def open_header(signed: bytes, keys: Iterable[Ed25519PublicKey]) -> tuple[BlockHeader, Ed25519PublicKey]:
    """Verify a signed block header; return it and which of `keys` signed it. Raises BlockInvalidError."""
    try:
        protected, unprotected, payload, signature = cbor.as_record(
            cbor.decode(signed), bytes, dict, bytes, bytes
        )
        parameters = cbor.decode(protected)
        version, *fields = cbor.as_record(cbor.decode(payload), *_FIELDS)
    except cbor.CborInvalidError as error:
        raise BlockInvalidError(BlockFault.MALFORMED, str(error)) from error
    if version != BLOCK_VERSION:
        raise BlockInvalidError(BlockFault.VERSION, f"version {version} is not supported by this release")
    key = next((key for key in keys if parameters == {1: _EDDSA, 4: key_id(key)}), None)
    if unprotected or key is None:
        raise BlockInvalidError(BlockFault.KEY, "its header is not signed by a known key")
    try:
        key.verify(signature, cbor.encode(["Signature1", protected, b"", payload]))
    except InvalidSignature as error:
        raise BlockInvalidError(BlockFault.SIGNATURE, "its header was altered") from error
    return BlockHeader(*fields), key
