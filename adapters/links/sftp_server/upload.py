"""A file that a client is uploading, kept out of sight until it is closed and found complete."""

import errno
import heapq
import os
import tempfile
from pathlib import Path
from typing import Final, NamedTuple

from adapters.durable_files import FILE_MODE

_GAPS_MAX: Final = 10_000


class OpenMode(NamedTuple):
    """The flags with which a client opens a file for writing, and the size that it announces."""

    creates: bool
    truncates: bool
    appends: bool
    is_exclusive: bool
    size: int | None


class StagedUpload:
    """An open upload. name: the client's name for it. All methods block, and may raise OSError.

    announced_size: the size that the client has stated, if any. has_failed: a write was refused.
    is_continuation: it began with a waiting file's content. is_unchanged: it reopens a file, and has not
    written yet. is_deleted: the client has removed its name. is_superseded: a later file has its name.
    """

    def __init__(self, folder: Path, name: str, mode: OpenMode) -> None:
        self._descriptor, path = tempfile.mkstemp(dir=folder)
        self.path = Path(path)
        self.name = name
        self.announced_size = mode.size
        self.appends = mode.appends
        self.has_failed = False
        self.is_continuation = self.is_unchanged = self.is_deleted = self.is_superseded = False
        self.size = 0
        self._earlier_bytes = 0
        self._whole_bytes = 0
        """The length of the part, from the start, that has no gap."""
        self._ahead: list[tuple[int, int]] = []
        """A heap of the ranges written beyond a gap: clients send blocks in any order."""

    def continue_from(self, earlier: Path) -> None:
        """Begin with a copy of a closed file, which stays as it is if this upload breaks."""
        with earlier.open("rb") as file:
            while block := file.read(1 << 20):
                self.write(self.size, block)
        self.is_continuation, self._earlier_bytes = True, self.size

    def write(self, offset: int, block: bytes) -> None:
        """Write a block at an offset."""
        if len(self._ahead) >= _GAPS_MAX:
            raise OSError(errno.EINVAL, "the upload has too many gaps: send the file again, in order")
        if offset < self._earlier_bytes:  # the rest must be rewritten too, or old rows would follow the new
            heapq.heappush(self._ahead, (self._earlier_bytes, self._whole_bytes))
            self._whole_bytes = self._earlier_bytes = offset
        self.is_unchanged, written = False, 0
        while written < len(block):
            written += os.pwrite(self._descriptor, block[written:], offset + written)
        self.size = max(self.size, offset + written)
        heapq.heappush(self._ahead, (offset, offset + written))
        while self._ahead and self._ahead[0][0] <= self._whole_bytes:
            self._whole_bytes = max(self._whole_bytes, heapq.heappop(self._ahead)[1])

    def resize(self, size: int) -> None:
        """Cut the file to a size, or expect it to reach that size."""
        self.announced_size = size
        if size < self.size:
            os.ftruncate(self._descriptor, size)
            self.is_unchanged, self._earlier_bytes = False, min(size, self._earlier_bytes)
            self.size, self._whole_bytes = size, min(size, self._whole_bytes)
            self._ahead = sorted((start, min(end, size)) for start, end in self._ahead if start < size)

    def check_complete(self) -> None:
        """Raise OSError unless every byte has been written."""
        if self.has_failed or self._whole_bytes < max(self.size, self.announced_size or 0):
            remedy = (
                "delete the file, and send it whole" if self.is_continuation else "send the whole file again"
            )
            raise OSError(errno.EIO, f"the upload is incomplete, and is discarded: {remedy}")
        os.fchmod(self._descriptor, FILE_MODE)

    def discard(self) -> None:
        """Close the file, and delete it unless it has been moved away."""
        os.close(self._descriptor)
        self.path.unlink(missing_ok=True)
