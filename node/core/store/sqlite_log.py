"""A parser of SQLite's write-ahead log (WAL). SQLite itself silently ignores all after a broken frame.

A frame torn by a power failure looks like a corrupted one. Only the last transaction can be torn, as each is
synced before the next begins, so a broken frame in an earlier one means that acknowledged data is damaged.
Layout: https://www.sqlite.org/fileformat2.html, section 4.
"""

import struct
from collections import Counter
from dataclasses import dataclass
from io import SEEK_END
from typing import BinaryIO

_HEAD, _FRAME_HEAD = struct.Struct(">8I"), struct.Struct(">6I")
_LITTLE_ENDIAN_SUMS, _BIG_ENDIAN_SUMS = 0x377F0682, 0x377F0683
_WORD = 0xFFFFFFFF

Sums = tuple[int, int]


@dataclass(frozen=True, slots=True)
class WalFrame:
    """One page in SQLite's write-ahead log. commit: the store's page count on a commit frame, else 0.

    offset: of the page's bytes in the log. is_whole: its checksum is valid.
    """

    page: int
    commit: int
    offset: int
    is_whole: bool


@dataclass(frozen=True, slots=True)
class WriteAheadLog:
    """The frames of SQLite's write-ahead log, from its last reset to its last commit frame.

    goes_on: whether another transaction follows; determined only where that would prove damage.
    """

    has_whole_head: bool
    frames: tuple[WalFrame, ...]
    goes_on: bool

    @property
    def is_damaged(self) -> bool:
        """Whether SQLite would ignore committed transactions in this log."""
        if not self.has_whole_head:
            return bool(self.frames) or self.goes_on
        broken = next((n for n, frame in enumerate(self.frames) if not frame.is_whole), None)
        if broken is None:
            return False
        end = next(n for n, frame in enumerate(self.frames) if n >= broken and frame.commit)
        return self.goes_on or any(frame.is_whole for frame in self.frames[end + 1 :])

    def committed_frames(self) -> tuple[WalFrame, ...]:
        """Return the frames up to the last commit that SQLite accepts, or all frames of a damaged log."""
        frames = self.frames
        if not self.is_damaged:
            broken = next((n for n, frame in enumerate(frames) if not frame.is_whole), len(frames))
            frames = frames[:broken]
        last = next((n for n in range(len(frames), 0, -1) if frames[n - 1].commit), 0)
        return frames[:last]


def read_log(file: BinaryIO, page_size: int) -> WriteAheadLog | None:
    """Parse an SQLite write-ahead log; None if it is empty. Raises OSError.

    Uncommitted frames are not read: a large, killed transaction may leave more than fits into memory.
    """
    raw = _read(file, 0, _HEAD.size)
    if len(raw) < _HEAD.size:
        return None
    magic, _, size, _, *salts, one, other = _HEAD.unpack(raw)
    order = ">" if magic == _BIG_ENDIAN_SUMS else "<"
    has_whole_head = (
        magic in (_LITTLE_ENDIAN_SUMS, _BIG_ENDIAN_SUMS)
        and size == page_size
        and (one, other) == _checksum(raw[:24], (0, 0), order)
    )
    step = _FRAME_HEAD.size + page_size
    heads, known = _heads(file, step, (salts[0], salts[1]) if has_whole_head else None)

    def is_whole(number: int) -> bool:
        """Verify a frame from the previous frame's stored checksum, so that damage does not cascade."""
        frame = _read(file, _HEAD.size + number * step, step)
        _, _, _, _, *before = heads[number - 1] if number else (0, 0, 0, 0, one, other)
        sums = _checksum(frame[:8], (before[0], before[1]), order)
        sums = _checksum(frame[_FRAME_HEAD.size :], sums, order)
        return (*known, *sums) == heads[number][2:]

    count = next((n for n in range(len(heads), 0, -1) if heads[n - 1][1]), 0)
    frames = tuple(
        WalFrame(
            page=heads[number][0],
            commit=heads[number][1],
            offset=_HEAD.size + number * step + _FRAME_HEAD.size,
            is_whole=is_whole(number),
        )
        for number in range(count)
    )
    is_suspect = not has_whole_head or not all(frame.is_whole for frame in frames)
    goes_on = is_suspect and any(not has_whole_head or is_whole(n) for n in range(count, len(heads)))
    return WriteAheadLog(has_whole_head, frames, goes_on)


def _heads(file: BinaryIO, step: int, salts: Sums | None) -> tuple[list[tuple[int, ...]], Sums]:
    """Return the frame headers since the log's last reset, which their salts identify.

    salts: from a valid log header, even if no frame has them yet: older frames are already in the store. None
    if the header is broken: most frames' salts are then used.
    """
    starts = range(_HEAD.size, file.seek(0, SEEK_END) - step + 1, step)
    heads = [_FRAME_HEAD.unpack(_read(file, start, _FRAME_HEAD.size)) for start in starts]
    if salts is None:
        found = Counter((head[2], head[3]) for head in heads[:3]).most_common(1)  # one may be broken
        salts = found[0][0] if found else (0, 0)
    count = next((n for n in range(len(heads), 0, -1) if heads[n - 1][2:4] == salts), 0)
    return heads[:count], salts


def _read(file: BinaryIO, at: int, size: int) -> bytes:
    file.seek(at)
    return file.read(size)


def _checksum(data: bytes, sums: Sums, order: str) -> Sums:
    """Continue SQLite's WAL checksum from `sums` over `data`; about 20 ms per MB."""
    first, second = sums
    words = iter(struct.unpack(f"{order}{len(data) // 4}I", data))
    for one, other in zip(words, words, strict=True):
        first = (first + one + second) & _WORD
        second = (second + other + first) & _WORD
    return first, second
