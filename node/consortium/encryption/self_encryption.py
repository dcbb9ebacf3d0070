"""Data that a node encrypts for itself on the ledger, so that it can recover it after losing its store.

The key derives from the institution's private day key, so destroying the day destroys this data too.
AES-256-GCM, padded to multiples of 64 bytes, with 28 bytes of overhead as no key is exchanged.
"""

import datetime
import zlib
from collections.abc import Iterator
from contextlib import suppress

from node.consortium.encryption.cipher import pad, unpad
from node.core.base.box_cipher import BoxCipher, BoxError
from node.core.keys.keyring import KeyRing
from node.core.ledger.block import Block
from node.core.ledger.entry import EntryInvalidError, EntryKind, OriginEntry, decode_entry

SUITE = 1
_STEP_BYTES = 64
_DEFLATE = -15  # raw deflate, without header or checksum: the box has its own


class SelfCipher:
    """Encrypts data that only this node can read back. network: its id. For the writer's thread only."""

    def __init__(self, network: bytes, sp: str, ring: KeyRing, purpose: str = "") -> None:
        """purpose: only a cipher with the same one opens the boxes."""
        self._name = f"yakujo own box 1 {network.hex()} {sp} {purpose}".rstrip()
        self._ring = ring

    def closed(self, lei: str, day: datetime.date, content: bytes) -> bytes | None:
        """Compress and encrypt `content` under an institution's day key; None if the node lacks that key."""
        own = self._ring.keys.find(lei)
        key = own.days.own_key(day) if own is not None else None
        if own is None or key is None:
            return None
        packed = zlib.compress(content, wbits=_DEFLATE)
        size = -(-(len(packed) + 1) // _STEP_BYTES) * _STEP_BYTES
        return BoxCipher(key).closed(pad(packed, size), f"{self._name} {own.institution} {day}")

    def open_entries(self, block: Block, kind: EntryKind) -> Iterator[bytes]:
        """Yield the content of each readable box in a block's entries of one kind."""
        for raw in block.entries:
            if raw[1:2] == bytes([kind]):
                yield from self.open_entry(raw)

    def open_entry(self, raw: bytes) -> list[bytes]:
        """Return the content of each readable box in one entry."""
        try:
            entry = decode_entry(raw)
        except EntryInvalidError:
            return []
        if not isinstance(entry, OriginEntry) or entry.suite != SUITE:
            return []
        return [content for box in entry.boxes if (content := self.opened(entry.day, box)) is not None]

    def opened(self, day: datetime.date, box: bytes) -> bytes | None:
        """Decrypt a box of a day; None if its key is destroyed or was never this node's."""
        for lei, own in self._ring.keys.institutions.items():
            key = own.days.own_key(day)
            if key is not None:
                with suppress(BoxError):
                    filled = BoxCipher(key).opened(box, f"{self._name} {lei} {day}")
                    return zlib.decompress(unpad(filled), wbits=_DEFLATE)
        return None
