"""File operations that survive a power cut.

A disk persists content and directory entries separately and in any order. So the content is synced first,
then renamed, then the folder is synced: a crash leaves the old file or the new one, complete.
"""

import errno
import os
from pathlib import Path


def replace_durably(part: Path, path: Path) -> None:
    """Atomically rename the written file `part` to `path`, syncing the file and its folders."""
    _sync(part, os.O_RDONLY)
    part.replace(path)
    for folder in {path.parent, part.parent}:
        sync_folder(folder)


def make_folder(folder: Path) -> None:
    """Create a private folder (mode 0700) and any missing parents, and sync them to disk."""
    missing = [each for each in (folder, *folder.parents) if not each.exists()]
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    for made in missing:
        sync_folder(made.parent)


def sync_folder(folder: Path) -> None:
    """Fsync a folder's entries: without that, a power cut may undo a rename."""
    try:
        _sync(folder, os.O_RDONLY | os.O_DIRECTORY)
    except OSError as error:
        if error.errno != errno.EINVAL:  # some file systems, such as network shares, cannot sync a folder
            raise


def _sync(path: Path, flags: int) -> None:
    descriptor = os.open(path, flags | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
