"""One client's downloads on the node's disk, from before the first read until the node has stored them.

Some mailboxes remove a file when it is read, so a download may be the only copy. Each is NUMBER.json, with
the file's name and listing, and NUMBER.STATE, with its bytes.
"""

import os
from collections.abc import Collection
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Final

from adapters.durable_files import FILE_MODE, make_folder, replace_durably
from adapters.links.sftp.remote import RemoteFile, RemoteFileError
from adapters.links.sftp.taken_files import TakenFile, load_taken, save_taken

COPIES_MAX: Final = 10
"""The doubtful downloads of one name after which the node stops reading that name."""


class DownloadState(StrEnum):
    """The state of a download, which is the ending of its file."""

    PART = "part"  # being read, or doubtful
    READ = "read"  # all bytes came, but the connection broke before the file was checked for changes
    WHOLE = "whole"  # to be stored
    KEPT = "kept"  # doubtful, and not on the server any more: a person decides


_WHEN_GONE: Final = {DownloadState.PART: DownloadState.KEPT, DownloadState.READ: DownloadState.WHOLE}
"""The next state of a download whose file the server no longer lists."""


@dataclass(slots=True)
class Download:
    """The local copy of a file. name, listed: on the server. All methods block, and may raise OSError."""

    name: str
    listed: RemoteFile
    path: Path

    @property
    def state(self) -> DownloadState:
        """The state, as the file's ending records it."""
        return DownloadState(self.path.suffix[1:])

    @property
    def size(self) -> int:
        """The number of bytes that have been read."""
        return self.path.stat().st_size

    def save_as(self, state: DownloadState) -> None:
        """Sync the bytes, and record their state durably."""
        target = self.path.with_suffix(f".{state}")
        replace_durably(self.path, target)
        self.path = target

    def is_contained_in(self, other: "Download") -> bool:
        """Return whether another download read the same file at least as far."""
        with self.path.open("rb") as own, other.path.open("rb") as others:
            while block := own.read(1 << 20):
                if others.read(len(block)) != block:
                    return False
        return self.size > 0 or self.listed == other.listed

    def discard(self) -> None:
        """Delete the copy and its record."""
        self.path.unlink(missing_ok=True)
        self.path.with_suffix(".json").unlink(missing_ok=True)


class DownloadSpool:
    """The folder of one client's downloads. All methods block, and may raise OSError."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def begin(self, name: str, listed: RemoteFile) -> Download:
        """Record that a file is about to be opened. Raises RemoteFileError if it has too many copies."""
        make_folder(self.folder)
        earlier = self.list_downloads()
        if sum(one.name == name for one in earlier) >= COPIES_MAX:
            raise RemoteFileError(
                f"{COPIES_MAX} possibly incomplete downloads of this file await review in {self.folder}:"
                " see `yakujo status` for what to do with them"
            )
        number = int(earlier[-1].path.stem) + 1 if earlier else 1
        path = self.folder / f"{number:06}.{DownloadState.PART}"
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, FILE_MODE))
        try:
            save_taken(path.with_suffix(".json"), {name: TakenFile(listed, "")})
        except OSError:
            path.unlink()
            raise
        return Download(name, listed, path)

    def list_downloads(self) -> list[Download]:
        """List the downloads, oldest first. One whose record is lost goes by its local name."""
        found = []
        for path in sorted(self.folder.glob("*.*")):
            if not path.stem.isdecimal() or path.suffix[1:] not in set(DownloadState):
                continue
            if record := load_taken(path.with_suffix(".json")):
                found += [Download(name, one.listed, path) for name, one in record.items()]
            elif path.stat().st_size:
                found.append(Download(path.name, RemoteFile(None, None), path))
            else:
                path.unlink()  # a crash in `begin`
        return found

    def compare_with_earlier(self, download: Download) -> bool:
        """Drop the earlier copies that a download contains, and keep the others of its name for a person.

        Return whether one of them had the same listing and the same bytes.
        """
        is_confirmed = False
        for one in self.list_downloads():
            if one.name != download.name or one.path == download.path or one.state is DownloadState.WHOLE:
                continue
            if one.is_contained_in(download):
                is_confirmed |= (one.listed, one.size) == (download.listed, download.size)
                one.discard()
            else:
                one.save_as(DownloadState.KEPT)
        return is_confirmed

    def keep_broken(self, download: Download, state: DownloadState) -> None:
        """Keep a download that broke off, unless an earlier attempt at the same file got as far."""
        others = (one for one in self.list_downloads() if one.path != download.path)
        attempts = (one for one in others if (one.name, one.listed) == (download.name, download.listed))
        if any(map(download.is_contained_in, attempts)):
            download.discard()
        else:
            download.save_as(state)
            self.compare_with_earlier(download)

    def settle(self, pending: Collection[str] | None) -> list[Download]:
        """Decide on the downloads that cannot be repeated, and list all.

        pending: the names that will be read from the server; None if they are not known.
        """
        downloads = self.list_downloads()
        for one in downloads:
            if pending is not None and one.name not in pending and one.state in _WHEN_GONE:
                one.save_as(_WHEN_GONE[one.state])
        return downloads
