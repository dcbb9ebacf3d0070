"""Recover the exact bytes of a verified message whose data is marked as text.

gpg verifies the data as it was sent, but writes it without any carriage return, and has no option against
that. So this module reads the literal data packet (RFC 9580, sections 4.2, 5.6 and 5.9). Its result counts
only if it equals gpg's output apart from carriage returns.
"""

import bz2
import hashlib
import io
import zlib
from collections.abc import Iterator
from functools import partial
from typing import IO, Final

_COMPRESSED, _LITERAL = 8, 11  # packet tags
_STORED, _ZIP, _BZIP2 = 0, 1, 3  # compression algorithms; the other is ZLIB
_TWO_BYTES, _PARTIAL, _FIVE_BYTES = 192, 224, 255  # the first byte of each form of a length
_BLOCK_BYTES: Final = 1 << 16
_DEPTH_MAX: Final = 4


def restore_text(packets: IO[bytes], plain: IO[bytes], bytes_max: int) -> int:
    """Replace gpg's output in `plain` with the data in the unencrypted `packets`, and return its size.

    It stops once the size exceeds `bytes_max`. Raises ValueError if the two differ, and OSError.
    """
    verified, restored, size = hashlib.sha256(), hashlib.sha256(), 0
    plain.seek(0)
    while block := plain.read(_BLOCK_BYTES):
        verified.update(block.replace(b"\r", b""))
    plain.seek(0)
    plain.truncate()
    for block in _read_literal(_BlockReader(iter(partial(packets.read, _BLOCK_BYTES), b"")), _DEPTH_MAX):
        if (size := size + len(block)) > bytes_max:
            return size
        plain.write(block)
        restored.update(block.replace(b"\r", b""))
    plain.flush()
    if restored.digest() != verified.digest():
        raise ValueError("the data differs from what gpg verified")
    return size


class _BlockReader:
    """Reads exact numbers of bytes from a series of blocks."""

    def __init__(self, blocks: Iterator[bytes]) -> None:
        self._blocks = blocks
        self._current = io.BytesIO()

    def take(self, count: int | None = None) -> Iterator[bytes]:
        """Yield `count` bytes, or all that are left. Raises ValueError if there are fewer."""
        while count != 0:
            if block := self._current.read(count):
                count = None if count is None else count - len(block)
                yield block
            elif (following := next(self._blocks, None)) is not None:
                self._current = io.BytesIO(following)
            elif count is None:
                return
            else:
                raise ValueError("a packet is cut short")

    def number(self, width: int = 1) -> int:
        """Read a big-endian number of `width` bytes."""
        return int.from_bytes(b"".join(self.take(width)))


def _read_literal(packets: _BlockReader, depth: int) -> Iterator[bytes]:
    """Return the blocks of the first literal data packet."""
    while depth:
        header = packets.number()
        tag = header & 0x3F if header & 0x40 else header >> 2 & 0x0F
        body = _BlockReader(_read_body(packets, header))
        if tag == _COMPRESSED:
            return _read_literal(_BlockReader(_decompress(body)), depth - 1)
        if tag == _LITERAL:
            body.number()  # the format
            body.number(body.number() + 4)  # the file's name and time
            return body.take()
        for _ in body.take():  # a signature or a marker
            pass
    raise ValueError("the data is compressed in too many layers")


def _read_body(packets: _BlockReader, header: int) -> Iterator[bytes]:
    if not header & 0x40:  # the legacy format
        width = (1, 2, 4, 0)[header & 0x03]
        yield from packets.take(packets.number(width) if width else None)
        return
    while _PARTIAL <= (length := packets.number()) < _FIVE_BYTES:
        yield from packets.take(1 << (length & 0x1F))
    if length == _FIVE_BYTES:
        length = packets.number(4)
    elif length >= _TWO_BYTES:
        length = ((length - _TWO_BYTES) << 8) + packets.number() + _TWO_BYTES
    yield from packets.take(length)


def _decompress(body: _BlockReader) -> Iterator[bytes]:
    algorithm = body.number()
    if algorithm == _STORED:
        yield from body.take()
        return
    bits = -zlib.MAX_WBITS if algorithm == _ZIP else zlib.MAX_WBITS
    engine = bz2.BZ2Decompressor() if algorithm == _BZIP2 else zlib.decompressobj(bits)
    for block in body.take():
        rest = block
        try:
            while not engine.eof and (output := engine.decompress(rest, _BLOCK_BYTES)):
                yield output
                rest = getattr(engine, "unconsumed_tail", b"")  # bz2 keeps the rest itself
        except (zlib.error, OSError) as error:  # OSError: of bzip2 data
            raise ValueError("the compressed data is damaged") from error
