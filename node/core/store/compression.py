"""The codec of the store's large columns: write `compress(value)`, and read `expand(column)` in SQL.

A compressed value is a BLOB: a mark, twice, and a zlib stream with a fixed dictionary. The stream holds the
value's type and bytes, with a checksum. Any other value is plain, as short ones and those of earlier releases
are. Values leave the live store plain: for a day's file, the ledger, a standby or an earlier release.

Decrypted submissions, agreed records, instructions and deliveries shrink to a fifth, for about 3 ms of
processor time in a trade with ten funds. The `sqlite3` program shows them as binary, so read them with
`yakujo trade history`. The dictionary holds only the formats' tags, keys and codes, so deleting a row deletes
all of its content. Digests and audits cover the plain values. A wrong checksum is store damage: the node
stops, a scrub names the row, and a restore leaves it out.

Three things are not compressed:

- Submissions on the ledger. All members see an entry's size class, which would then also show how alike the
  funds' figures are.
- The nats-server's stream. Entries are padded before they are encrypted, and ciphertext does not compress.
- Results and the matching state. Indexes, triggers and most lists look into their JSON.
"""

import sqlite3
import zlib
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final, TypeGuard

from node.core.store.compression_dictionary import DICTIONARY

COMPRESSED_COLUMNS: Final = {
    "said": "submission",
    "outcome": "agreed",
    "instruction": "instruction",
    "delivery": "bytes",
}

# No format starts a message with these bytes. Either copy identifies a value, so that a damaged one never
# passes for plain.
_MARK: Final = b"\x00\x00\xff\xff"
_HEAD: Final = 2 * _MARK
_TEXT, _BYTES = b"T", b"B"
_LENGTH_MIN: Final = 200  # shorter values gain too little for the time
_PIECE_BYTES: Final = 32
_PRIMED: Final = zlib.compressobj(level=6, wbits=13, memLevel=5, zdict=DICTIONARY)  # small: quick to copy


class DamagedValueError(sqlite3.DatabaseError):
    """A compressed value fails its checksum. It has SQLite's code for a damaged store."""

    def __init__(self) -> None:
        super().__init__("a compressed value does not match its checksum")
        self.sqlite_errorcode = sqlite3.SQLITE_CORRUPT


def compress(value: object) -> object:
    """Return a plain value as a compressed column stores it."""
    if not isinstance(value, str | bytes) or (len(value) < _LENGTH_MIN and not _is_marked(value)):
        return value
    stream = _PRIMED.copy()
    content = _TEXT + value.encode() if isinstance(value, str) else _BYTES + value
    return _HEAD + stream.compress(content) + stream.flush()


def expand(value: object) -> Any:
    """Return the plain text or bytes of a stored value. Raises DamagedValueError."""
    if not _is_marked(value):
        return value
    stream = zlib.decompressobj(zdict=DICTIONARY)
    try:
        content = stream.decompress(value[len(_HEAD) :])
        plain = content[1:].decode() if content.startswith(_TEXT) else content[1:]
    except (zlib.error, UnicodeDecodeError) as error:
        raise DamagedValueError from error
    if not stream.eof or stream.unused_data or not value.startswith(_HEAD):
        raise DamagedValueError
    return plain


def _is_marked(value: object) -> TypeGuard[bytes]:
    return isinstance(value, bytes) and (value.startswith(_MARK) or value.startswith(_MARK, len(_MARK)))


def is_damaged(value: object) -> bool:
    """Return whether a stored value is compressed and cannot be expanded."""
    try:
        expand(value)
    except DamagedValueError:
        return True
    return False


def expand_row(table: str, row: dict[str, Any]) -> dict[str, Any]:
    """Return a row of any table with plain values. Raises DamagedValueError."""
    column = COMPRESSED_COLUMNS.get(table, "")
    return row | {column: expand(row[column])} if column in row else row


def select_plain(table: str, column: str) -> str:
    """Return SQL for the plain value of any column, even if it is altered text that is no longer UTF-8."""
    if COMPRESSED_COLUMNS.get(table) != column:
        return column
    return f"iif(typeof({column}) = 'blob', expand({column}), {column})"


def reveal_compressed(file: bytes) -> bytes:
    """Return a file's bytes followed by the compressed values in it, deleted ones too, to search for text.

    Of a value that continues on another page, only the start is found.
    """
    return b"\n".join([file, *(b"".join(_expand_start(rest))[1:] for rest in file.split(_HEAD)[1:])])


def _expand_start(compressed: bytes) -> Iterator[bytes]:
    stream = zlib.decompressobj(zdict=DICTIONARY)
    with suppress(zlib.error):  # the page has ended
        for start in range(0, len(compressed), _PIECE_BYTES):
            yield stream.decompress(compressed[start : start + _PIECE_BYTES])
            if stream.eof:
                return
