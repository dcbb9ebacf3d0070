"""A slow scan of a running nats-server's finished block files for silent changes.

A server verifies a block only when it reads it, and old blocks go unread for months. The stream is
append-only, so no file but the last may change. The first scan stores each file's SHA-256 and later scans
compare. If a file differs, the server's own checksums decide (node.consortium.watchdog.examination). A scan
that a restart interrupts continues where it was, so every file has its turn.
"""

import asyncio
import hashlib
import json
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from adapters.durable_files import drop_cached
from node.core.base.private_file import write_private

CHUNK_BYTES = 1024 * 1024
VERIFIED_FILE = "verified.json"  # beside the digests (node.consortium.watchdog.verified_files)
SAVE_EVERY_FILES = 600


class BlockFileScan:
    """A scan that hashes the block files in `blocks`, one per step. file: where the digests are stored."""

    def __init__(self, blocks: Path, file: Path) -> None:
        self._blocks = blocks
        self._file = file
        self._next_file = file.with_suffix(".next")
        self._left = deque[Path]()
        self._digests = _load_digests(file)

    @property
    def done(self) -> bool:
        """Whether the current scan has read all its files."""
        return not self._left

    def begin(self) -> None:
        """Start or continue a scan of all block files except the last, which is still being written."""
        files = sorted(self._blocks.glob("*.blk"), key=lambda path: int(path.stem))[:-1]
        names = {path.name for path in files}
        self._digests = {name: digest for name, digest in self._digests.items() if name in names}
        self._left = deque(files)
        with suppress(OSError, ValueError):
            self._left.rotate(-files.index(self._blocks / self._next_file.read_text()))

    def reset(self) -> None:
        """Discard what is known about the block files, because they have changed or been replaced."""
        self._left, self._digests = deque(), {}
        for file in (self._file.with_name(VERIFIED_FILE), self._file, self._next_file):
            with suppress(OSError):
                file.unlink(missing_ok=True)

    async def record(self, files: Sequence[Path]) -> bool:
        """Store the digests of finished files now; return False if one has changed. Raises OSError."""
        for path in files:
            digest = await asyncio.to_thread(_digest, path)
            if self._digests.setdefault(path.name, digest) != digest:
                return False
        write_private(self._file, json.dumps(self._digests).encode())
        return True

    async def step(self) -> str | None:
        """Hash the next file; return its name if it changed or is unreadable, else None."""
        if not self._left:
            return None
        path = self._left.popleft()
        try:
            digest = await asyncio.to_thread(_digest, path)
        except FileNotFoundError:  # the server has reset its store
            return None
        except OSError:  # a read error counts as damage
            return path.name
        if self._digests.setdefault(path.name, digest) != digest:
            return path.name
        if len(self._left) % SAVE_EVERY_FILES == 0:
            with suppress(OSError):  # disk full: the digests are recomputed next time
                write_private(self._file, json.dumps(self._digests).encode())
                write_private(self._next_file, (self._left[0].name if self._left else "").encode())
        return None


def _digest(path: Path) -> str:
    """Return the hex SHA-256 of a file as it is on disk, without filling the page cache."""
    found = hashlib.sha256()
    with path.open("rb", buffering=0) as file:
        drop_cached(file.fileno())
        while chunk := file.read(CHUNK_BYTES):
            found.update(chunk)
        drop_cached(file.fileno())
    return found.hexdigest()


def _load_digests(file: Path) -> dict[str, str]:
    """Load the digests from `file`; none if it is unusable, as the next scan recomputes them."""
    with suppress(OSError, ValueError):
        kept = json.loads(file.read_bytes())
        if isinstance(kept, dict) and all(isinstance(digest, str) for digest in kept.values()):
            return kept
    return {}
