"""Deterministic CBOR (RFC 8949, section 4.2.1), the encoding of everything that is signed or encrypted.

Any other encoding is rejected, because two encodings of one value would have two digests. Records are arrays.
Where COSE needs a map, its keys are small integers, which both orderings of RFC 8949 sort alike.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NoReturn, TypeAlias

import cbor2

Item: TypeAlias = int | bytes | str | Sequence["Item"] | Mapping[int, "Item"]

BYTES, ARRAY = 0x40, 0x80  # major types in the first byte of a head
_INLINE = 24  # smaller counts fit in the first byte
DEPTH_MAX = 8  # maximum nesting of containers

# cbor2 turns these tags into Python objects (dates, patterns, fractions …) before they can be checked. None
# belongs in untrusted input, so all are rejected.
_TAGS_WITH_DECODERS = (*range(6), 25, *range(28, 31), *range(35, 38), 52, 54, 100, 256, 258, 260, 261)
_TAGS_WITH_DECODERS += (1004, 43000, 55799)


class CborInvalidError(ValueError):
    """The bytes are not deterministic CBOR of the expected shape."""


def encode(item: Item) -> bytes:
    """Encode `item` as deterministic CBOR."""
    return cbor2.dumps(item, canonical=True)


def decode(raw: bytes) -> object:
    """Decode deterministic CBOR without tags. Raises CborInvalidError.

    Simple values and floats are accepted, so the caller must check types: with `as_record`, or with `type()
    is` (isinstance takes a bool for an int).
    """
    item = _item(raw)
    if cbor2.dumps(item, canonical=True) != raw:
        raise CborInvalidError("not in deterministic encoding: the value must be encoded differently")
    return item


def decode_byte_strings(raw: bytes) -> list[bytes]:
    """Decode a deterministic CBOR array of byte strings. Raises CborInvalidError.

    `raw` may be large, so it is not re-encoded for comparison. Without tags and indefinite lengths only the
    size of heads can vary, so the encoding is deterministic if it is as short as possible.
    """
    items = _item(raw)
    if type(items) is not list or not all(type(item) is bytes for item in items):
        raise CborInvalidError("not an array of byte strings")
    shortest = sum(len(encode_head(BYTES, len(item))) + len(item) for item in items)
    if len(raw) != len(encode_head(ARRAY, len(items))) + shortest:
        raise CborInvalidError("not in deterministic encoding: the value has a shorter encoding")
    return items


def encode_head(major: int, count: int) -> bytes:
    """Encode the shortest CBOR head for `count` bytes or items (RFC 8949, 3). major: BYTES or ARRAY."""
    if count < _INLINE:
        return bytes([major | count])
    size = 1 if count < 2**8 else 2 if count < 2**16 else 4
    return bytes([major | _INLINE - 1 + size.bit_length()]) + count.to_bytes(size, "big")


def split_head(raw: bytes) -> tuple[int, bytes]:
    """Parse the first CBOR head in `raw`; return its byte or item count and the remaining bytes."""
    count = raw[0] & 0x1F
    size = 1 << count - _INLINE if count >= _INLINE else 0
    return int.from_bytes(raw[1 : 1 + size], "big") if size else count, raw[1 + size :]


def as_record(item: object, *shape: type) -> list[Any]:
    """Return `item` if it is a list of exactly the types in `shape`, else raise CborInvalidError."""
    if type(item) is not list or tuple(map(type, item)) != shape:
        raise CborInvalidError(f"not an array of {', '.join(kind.__name__ for kind in shape)}")
    return item


def _item(raw: bytes) -> object:
    try:
        item: object = cbor2.loads(
            raw,
            tag_hook=_refuse_tag,
            semantic_decoders=_REFUSED_TAGS,
            max_depth=DEPTH_MAX,
            allow_indefinite=False,
            allow_duplicate_keys=False,
        )
    except (cbor2.CBORError, ValueError, TypeError, OverflowError, RecursionError) as error:
        raise CborInvalidError("not CBOR, or of a kind that is not accepted here") from error
    return item


def _refuse_tag(*_: object) -> NoReturn:
    raise CborInvalidError("tags are not accepted")


_REFUSED_TAGS = dict.fromkeys(_TAGS_WITH_DECODERS, _refuse_tag)
