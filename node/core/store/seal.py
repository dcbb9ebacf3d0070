"""The store's seal: a checksum written on a clean close and verified at the next open.

The seal is removed before the first write, so any difference means damage or another program's write. A store
without a seal was not closed cleanly, and its contents are checked instead (node.core.store.integrity).
"""

import hashlib
from collections.abc import Callable
from pathlib import Path

from pydantic import BaseModel, ConfigDict, ValidationError

from adapters.durable_files import sync_file, sync_folder
from node.core.base.private_file import write_private
from node.core.store.connections import open_raw

# Reading takes about 1 s per GB on a plain cloud disk, the digest less. Up to 8 GiB, a node still starts
# within 10 s and stops within the 90 s that systemd grants; in a larger store the seal omits the middle, the
# oldest data, which the nightly scrub reads.
SEALED_BYTES_MAX = 8 * 2**30
_HEAD_BYTES = 2**20  # the first pages hold the schema and the roots of all tables
_READ_BYTES = 2**20

ProgressCallback = Callable[[int, int], None]
"""A callback that receives bytes done and total bytes, in the thread that reads a file."""


class StoreSeal(BaseModel):
    """The size and checksum of a cleanly closed store. unread: the byte range that `sha256` omits."""

    model_config = ConfigDict(frozen=True, extra="forbid", strict=True)

    schema_version: int
    size: int
    unread: tuple[int, int]
    sha256: str


def no_progress(done: int, total: int) -> None:
    """Ignore a progress report; the default progress callback."""


def seal_path(store: Path) -> Path:
    """Return the path of the file that holds a store's checksum."""
    return store.with_name(f"{store.name}.seal")


def write_seal(store: Path, schema_version: int, progress: ProgressCallback = no_progress) -> None:
    """Write and sync the checksum file of a store that nobody is writing to. Raises OSError."""
    log = wal_path(store)
    if log.exists():  # a reader is still open: sync the empty WAL, or a power cut could revive it
        with open_raw(store, log) as file:
            sync_file(file.fileno())
    sync_folder(store.parent)
    size = store.stat().st_size
    unread = (_HEAD_BYTES, size - SEALED_BYTES_MAX) if size > SEALED_BYTES_MAX + _HEAD_BYTES else (0, 0)
    digest = _digest(store, size, unread, progress)
    seal = StoreSeal(schema_version=schema_version, size=size, unread=unread, sha256=digest)
    body = seal.model_dump_json().encode()
    write_private(seal_path(store), body + b"\n" + _own_digest(body) + b"\n")
    sync_folder(store.parent)


def read_seal(store: Path) -> StoreSeal | None:
    """Read a store's checksum file; None if it is missing or itself damaged."""
    try:
        body, own, end = seal_path(store).read_bytes().split(b"\n")
        if end or own != _own_digest(body):
            return None
        return StoreSeal.model_validate_json(body)
    except (FileNotFoundError, ValueError, ValidationError):
        return None


def find_seal_mismatch(seal: StoreSeal, store: Path, progress: ProgressCallback = no_progress) -> str | None:
    """Describe how a store differs from its recorded checksum; None if it matches. Raises OSError."""
    size = store.stat().st_size
    if size != seal.size:
        return f"it had {seal.size} bytes when it was closed, and has {size}"
    log = wal_path(store)
    if log.exists() and log.stat().st_size:
        return "another program wrote to it after the node closed it"
    if _digest(store, size, seal.unread, progress) != seal.sha256:
        return "its contents have changed since it was closed"
    return None


def break_seal(store: Path) -> None:
    """Durably delete a store's checksum file, which must happen before the store is written."""
    if seal_path(store).exists():
        seal_path(store).unlink()
        sync_folder(store.parent)


def wal_path(store: Path) -> Path:
    """Return the path of a store's SQLite write-ahead log."""
    return store.with_name(f"{store.name}-wal")


def _digest(path: Path, size: int, unread: tuple[int, int], progress: ProgressCallback) -> str:
    """Return a file's SHA-256, skipping the `unread` range and reporting progress."""
    digest, done, total = hashlib.sha256(), 0, size - (unread[1] - unread[0])
    buffer = memoryview(bytearray(_READ_BYTES))
    with open_raw(path) as file:
        for start, end in ((0, unread[0]), (unread[1], size)):
            file.seek(start)
            left = end - start
            while left and (count := file.readinto(buffer[: min(left, _READ_BYTES)])):
                digest.update(buffer[:count])
                left -= count
                done += count
                progress(done, total)
    return digest.hexdigest()


def _own_digest(body: bytes) -> bytes:
    """Return the seal's own checksum, which tells a damaged seal from a damaged store."""
    return hashlib.sha256(b"yakujo seal\n" + body).hexdigest().encode()
