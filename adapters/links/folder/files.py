"""Safe file operations: no partial writes, no following of symbolic links, no lost files.

All functions block, so callers on the event loop run them in a thread. All may raise OSError.
"""

import fcntl
import heapq
import os
import signal
import stat
import time
from collections.abc import Callable
from dataclasses import dataclass
from io import BufferedReader
from pathlib import Path
from typing import BinaryIO, Final

from adapters.durable_files import sync_folder

QUIET_SECONDS: Final = 2.0
"""The time without writes after which a file counts as complete, absent other evidence."""
OPEN_QUIET_SECONDS: Final = 5.0
"""The quiet time for a file that seems to be open for writing."""
OPEN_HERE_QUIET_SECONDS: Final = 30.0
"""The quiet time for a file that is certainly open: exports pause, and some programs never close."""
EMPTY_QUIET_SECONDS: Final = 600.0
"""The quiet time for an empty file: programs buffer their first kilobytes."""
_LOCAL: Final = frozenset(("ext2", "ext3", "ext4", "xfs", "btrfs", "f2fs", "jfs", "zfs", "tmpfs"))
"""Local file systems, on which a denied lease reliably means that a writer has the file open."""


@dataclass(frozen=True, slots=True)
class FileIdentity:
    """The inode, size and modification time (ns) that distinguish a file from a later namesake."""

    inode: int
    size: int
    changed_ns: int


class NotRegularFileError(OSError):
    """The entry is a symbolic link, a folder, a pipe or a device: it is never opened as a file."""


class FileChangingError(OSError):
    """A file is still being written, or changed while it was read."""


def list_names(folder: Path, is_meant: Callable[[str], bool], count_max: int) -> tuple[list[str], list[str]]:
    """List a folder's names that pass `is_meant` and those that do not, sorted, `count_max` of each."""
    with os.scandir(folder) as entries:
        names = [entry.name for entry in entries]
    others = (name for name in names if not is_meant(name))
    return heapq.nsmallest(count_max, filter(is_meant, names)), heapq.nsmallest(count_max, others)


def stat_identity(file: Path) -> FileIdentity:
    """Return a file's inode, size and time. Raises NotRegularFileError for a link, folder or device."""
    return _identity(os.lstat(file))


def read_complete(file: Path, expected: FileIdentity) -> bytes:
    """Read a completely written file. Raises FileChangingError if it differs from `expected`."""
    with open_complete(file, expected) as opened:
        raw = opened.read(expected.size + 1)
        check_unchanged(opened, expected)
        if len(raw) != expected.size:
            raise FileChangingError(f"{file.name} changed while it was read")
    return raw


def open_complete(file: Path, expected: FileIdentity) -> BufferedReader:
    """Open a completely written file. Raises FileChangingError if it differs from `expected`.

    Also raises it while the file is still being written under its final name, as in a copy to a share.
    """
    # O_NONBLOCK: if a pipe has replaced the file, opening it would block forever.
    descriptor = os.open(file, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
    opened = os.fdopen(descriptor, "rb")
    try:
        _check_written(descriptor)
        check_unchanged(opened, expected)
    except BaseException:
        opened.close()
        raise
    return opened


def check_unchanged(opened: BinaryIO, expected: FileIdentity) -> None:
    """Raise FileChangingError if an open file's inode, size or time differs from `expected`."""
    if _identity(os.fstat(opened.fileno())) != expected:
        raise FileChangingError("the file changed while it was read")


def _check_written(descriptor: int) -> None:
    if _is_being_written(descriptor):
        raise FileChangingError("the file is still being written")


def _is_being_written(descriptor: int) -> bool:
    """Return whether a program may still be writing the file.

    Unless a lease shows otherwise, a file is complete once renamed after its last write, or after a quiet
    period. The period is longer on a network share, where a denied lease looks like an open writer.
    """
    status, is_open = os.fstat(descriptor), _has_writer(descriptor)
    if is_open is False:
        return False
    patience = QUIET_SECONDS
    if is_open:
        patience = OPEN_HERE_QUIET_SECONDS if _is_local(status.st_dev) else OPEN_QUIET_SECONDS
    patience = patience if status.st_size else EMPTY_QUIET_SECONDS
    return status.st_ctime_ns == status.st_mtime_ns and time.time() - status.st_mtime < patience


def has_local_writer(file: Path) -> bool:
    """Return whether a process on this machine certainly has `file` open for writing."""
    try:
        descriptor = os.open(file, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
    except OSError:
        return False
    try:
        return _has_writer(descriptor) is True and _is_local(os.fstat(descriptor).st_dev)
    finally:
        os.close(descriptor)


def _has_writer(descriptor: int) -> bool | None:
    """Return whether the file seems to be open for writing, or None if that is unknown.

    Linux grants a read lease only if there is no writer, and never on other users' files or on some shares.
    """
    if not hasattr(fcntl, "F_SETLEASE"):
        return None
    try:
        fcntl.fcntl(descriptor, fcntl.F_SETSIG, signal.SIGURG)  # so that a lease break cannot kill us
        fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    except BlockingIOError:
        return True
    except OSError:
        return None
    return False


def _is_local(device: int) -> bool:
    """Return whether Linux reports the device as a local file system."""
    number = f"{os.major(device)}:{os.minor(device)}"
    try:
        mounts = Path("/proc/self/mountinfo").read_text(encoding="utf-8", errors="replace").splitlines()
    except OSError:
        return False
    kinds = {line.partition(" - ")[2].split(" ")[0] for line in mounts if line.split(" ")[2] == number}
    return bool(kinds & _LOCAL)


def move(file: Path, target: Path, expected: FileIdentity) -> None:
    """Move `file` to `target` durably. Raises FileChangingError and moves nothing if it changed."""
    file.replace(target)
    # Check after the move: checking before it would let a newer file slip in unread.
    if stat_identity(target) != expected:
        target.replace(file)
        raise FileChangingError(f"{file.name} was replaced by a newer file")
    sync_folder(target.parent)
    sync_folder(file.parent)


def are_on_one_file_system(*folders: Path) -> bool:
    """Return whether the folders share a file system, so that moves between them are atomic."""
    return len({folder.stat().st_dev for folder in folders}) == 1


def _identity(status: os.stat_result) -> FileIdentity:
    if not stat.S_ISREG(status.st_mode):
        raise NotRegularFileError("it is a link or a folder: put the file itself there")
    return FileIdentity(status.st_ino, status.st_size, status.st_mtime_ns)
