"""The FIX checksum (tag 10), shared by the FIX format and the FIX link."""

from zlib import adler32

_BYTES = 256  # adler32 holds the exact sum of this many bytes, and is faster than sum()


def checksum(raw: bytes) -> int:
    """Compute the FIX checksum of the bytes before "10=": their sum modulo 256."""
    return sum(adler32(raw[at : at + _BYTES], 0) & 0xFFFF for at in range(0, len(raw), _BYTES)) % 256
