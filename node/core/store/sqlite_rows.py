"""Reading an SQLite file's rows page by page without SQLite, so that damage loses only the pages hit.

Layout: https://www.sqlite.org/fileformat2.html, sections 1.5, 1.6 and 2.
"""

import struct
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass

from node.core.store.sqlite_pages import PageReader

ROWID_MAX = 2**63 - 1

Value = int | float | str | bytes | None

_TABLE_LEAF, _TABLE_INSIDE, _INDEX_LEAF, _INDEX_INSIDE = 0x0D, 0x05, 0x0A, 0x02
_FILE_HEAD_BYTES = 100  # the file header, which precedes the first page's own header
_INTEGER_BYTES = {1: 1, 2: 2, 3: 3, 4: 4, 5: 6, 6: 8}  # by serial type
_FLOAT, _ZERO, _ONE, _BLOB, _TEXT = 7, 8, 9, 12, 13


class CorruptPageError(ValueError):
    """The bytes of an SQLite page or record cannot be parsed."""


@dataclass(frozen=True, slots=True)
class LeafPage:
    """A page of an SQLite table, with the rows whose ids are above `after` and at most `upto`."""

    number: int
    after: int
    upto: int


@dataclass(frozen=True, slots=True)
class LostRange:
    """A range of row ids, above `after` and up to `upto`, whose pages are unreachable in a damaged table."""

    after: int
    upto: int


@dataclass(frozen=True, slots=True)
class RawRow:
    """A row parsed directly from an SQLite page. A column that aliases the rowid has the value None."""

    id: int
    values: tuple[Value, ...]


def iter_leaves(pages: PageReader, root: int) -> Iterator[LeafPage | LostRange]:
    """Yield a table's leaf pages in row order, and a LostRange for each range that damage has cut off."""
    seen: set[int] = set()
    waiting = [LeafPage(root, -ROWID_MAX - 1, ROWID_MAX)]
    while waiting:
        at = waiting.pop()
        kind = _kind(pages, at.number) if at.number not in seen else None
        seen.add(at.number)
        if kind == _TABLE_LEAF:
            yield at
            continue
        try:
            waiting += reversed(_below(pages, at, kind))
        except (CorruptPageError, struct.error, IndexError):
            yield LostRange(at.after, at.upto)


def find_parentless_pages(pages: PageReader) -> set[int]:
    """Return the table pages in use that no other page points to: roots, and pages that damage cut off."""
    is_table, is_excluded = bytearray(pages.count + 1), bytearray(pages.count + 1)

    def exclude(numbers: Iterable[int]) -> None:
        for number in numbers:
            if number <= pages.count:
                is_excluded[number] = True

    exclude(pages.free_pages())
    is_free = bytes(is_excluded)
    for number in range(1, pages.count + 1):
        kind = None if is_free[number] else _kind(pages, number)
        is_table[number] = kind in (_TABLE_LEAF, _TABLE_INSIDE)
        if kind == _TABLE_INSIDE:
            with suppress(CorruptPageError, struct.error, IndexError):
                exclude(at.number for at in _below(pages, LeafPage(number, -ROWID_MAX - 1, ROWID_MAX), kind))
    return {number for number, flag in enumerate(is_table) if flag and not is_excluded[number]}


def is_table_leaf(pages: PageReader, number: int) -> bool:
    """Return whether a page's header marks it as a table leaf, which holds rows."""
    return _kind(pages, number) == _TABLE_LEAF


def read_page_rows(pages: PageReader, number: int) -> Iterator[RawRow | None]:
    """Yield the rows of a leaf page, and None for each unreadable one."""
    page = pages.page(number) or b""
    for cell in _cells(page, number):
        try:
            size, begin = read_varint(page, cell)
            rowid, begin = read_varint(page, begin)
            values = decode_record(_payload(pages, page, begin, size, pages.page_bytes - 35))
        except (CorruptPageError, UnicodeDecodeError, struct.error, IndexError):
            yield None
        else:
            yield RawRow(rowid, values)


def index_entries(pages: PageReader, root: int) -> Iterator[tuple[Value, ...]]:
    """Yield the readable entries of an SQLite index, unordered. The last value of each is a rowid."""
    seen, waiting = set[int](), [root]
    largest = (pages.page_bytes - 12) * 64 // 255 - 23
    while waiting:
        number = waiting.pop()
        kind = _kind(pages, number) if number not in seen else None
        seen.add(number)
        if kind not in (_INDEX_LEAF, _INDEX_INSIDE):
            continue
        page, is_inside = pages.page(number) or b"", kind == _INDEX_INSIDE
        if is_inside:
            waiting += struct.unpack_from(">I", page, _start(number) + 8)
        for at in _cells(page, number):
            with suppress(CorruptPageError, UnicodeDecodeError, struct.error, IndexError):
                if is_inside:
                    waiting += struct.unpack_from(">I", page, at)
                size, begin = read_varint(page, at + 4 * is_inside)
                yield decode_record(_payload(pages, page, begin, size, largest))


def decode_record(payload: bytes) -> tuple[Value, ...]:
    """Decode the values of an SQLite record. Raises CorruptPageError, UnicodeDecodeError or IndexError."""
    end, at = read_varint(payload, 0)
    values: list[Value] = []
    begin = end
    while at < end:
        kind, at = read_varint(payload, at)
        size = _size(kind)
        values.append(_value(kind, payload[begin : begin + size]))
        begin += size
    if at != end or begin != len(payload):
        raise CorruptPageError
    return tuple(values)


def read_varint(data: bytes, at: int) -> tuple[int, int]:
    """Decode an SQLite varint of 1 to 9 bytes; return it and the next offset. Raises IndexError."""
    value = data[at]
    if not value & 0x80:
        return value, at + 1
    value &= 0x7F
    for place in range(1, 8):
        byte = data[at + place]
        value = value << 7 | byte & 0x7F
        if not byte & 0x80:
            return value, at + place + 1
    value = value << 8 | data[at + 8]
    return value - (value >> 63 << 64), at + 9


def _kind(pages: PageReader, number: int) -> int | None:
    page = pages.page(number) if 1 <= number <= pages.count else None
    return page[_start(number)] if page else None


def _start(number: int) -> int:
    return _FILE_HEAD_BYTES if number == 1 else 0


def _cells(page: bytes, number: int) -> tuple[int, ...]:
    """Return the offsets of a page's cells, ignoring pointers that would lie beyond the page."""
    if not page:
        return ()
    start = _start(number)
    (count,) = struct.unpack_from(">H", page, start + 3)
    first = start + (12 if page[start] in (_TABLE_INSIDE, _INDEX_INSIDE) else 8)
    count = min(count, (len(page) - first) // 2)
    return struct.unpack_from(f">{count}H", page, first)


def _below(pages: PageReader, at: LeafPage, kind: int | None) -> list[LeafPage]:
    """The pages under an inner one. Raises CorruptPageError where it is none or contradicts itself."""
    if kind != _TABLE_INSIDE:
        raise CorruptPageError
    page = pages.page(at.number) or b""
    below, after = [], at.after
    for cell in _cells(page, at.number):
        (child,) = struct.unpack_from(">I", page, cell)
        upto, _ = read_varint(page, cell + 4)
        below.append(LeafPage(child, after, upto))
        after = upto
    (last,) = struct.unpack_from(">I", page, _start(at.number) + 8)
    below.append(LeafPage(last, after, at.upto))
    numbers = {leaf.number for leaf in below}
    if len(numbers) < len(below) or any(leaf.after >= leaf.upto for leaf in below) or min(numbers) < 2:  # noqa: PLR2004 - the first page is a root
        raise CorruptPageError
    return below


def _payload(pages: PageReader, page: bytes, at: int, size: int, largest: int) -> bytes:
    """Read the record at `at`, following overflow pages. largest: the most that fits without them."""
    usable = pages.page_bytes
    if not 0 < size <= usable * pages.count:
        raise CorruptPageError
    least = (usable - 12) * 32 // 255 - 23
    local = size
    if size > largest:
        fitting = least + (size - least) % (usable - 4)
        local = fitting if fitting <= largest else least
    parts, left = [page[at : at + local]], size - local
    following = struct.unpack_from(">I", page, at + local)[0] if left else 0
    while left > 0:
        beyond = pages.page(following) if following else None
        if beyond is None:
            raise CorruptPageError
        parts.append(beyond[4 : 4 + min(left, usable - 4)])
        left -= usable - 4
        following = struct.unpack_from(">I", beyond)[0]
    payload = b"".join(parts)
    if len(payload) != size:
        raise CorruptPageError
    return payload


def _size(kind: int) -> int:
    """Return the byte length of a value with this serial type."""
    if kind >= _BLOB:
        return (kind - _BLOB) // 2
    if kind in _INTEGER_BYTES:
        return _INTEGER_BYTES[kind]
    if kind not in (0, _FLOAT, _ZERO, _ONE):
        raise CorruptPageError
    return 8 if kind == _FLOAT else 0


def _value(kind: int, data: bytes) -> Value:
    if kind == 0:
        return None
    if kind >= _BLOB:
        return data.decode() if kind % 2 else data
    if kind == _FLOAT:
        return float(struct.unpack(">d", data)[0])
    return kind - _ZERO if kind in (_ZERO, _ONE) else int.from_bytes(data, signed=True)
