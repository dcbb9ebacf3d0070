"""Hands a complete, private copy of a client's file to the node: whole, in sections, or as too large."""

import asyncio
import hashlib
import os
from dataclasses import dataclass
from typing import BinaryIO, Final

from adapters.errors import YakujoError
from adapters.file_errors import describe_os_error
from adapters.file_links.names import legible_name
from adapters.link import Arrival, LargeFile, OversizedInput, Receive, RejectionHandler

LARGE_BYTES: Final = 500_000
"""Files above this size are processed in sections."""
EMPTY_SETTLE_SECONDS: Final = 600.0
"""The time that an empty file without a trigger must stay empty: programs buffer their first kilobytes."""


class FileNotStoredError(YakujoError):
    """A file could not be copied or read on this node. It stays where it is, and is tried again."""


@dataclass(frozen=True, slots=True)
class FileIntake:
    """The node's intake for the files of one client. bytes_max: the limit for a file that is read whole."""

    client: str
    bytes_max: int
    receive: Receive
    rejections: RejectionHandler

    async def submit(self, name: str, version: tuple[int, int], file: BinaryIO, digest: str) -> bool:
        """Store a file durably; return False if it is too large, and must be rejected.

        version: two numbers that tell the file from an earlier one of the same name and content. They must be
        the same if the file is submitted again after a crash. Raises FileNotStoredError.
        """
        shown, size = legible_name(name), file.seek(0, os.SEEK_END)
        origin = f"{shown}:{version[0]}.{version[1]}:{digest}"
        if size > LARGE_BYTES:
            large = LargeFile(self.client, origin, digest, shown, file, check=lambda: None)
            try:
                if await self.rejections.ingest_in_sections(large):
                    return True
            except OSError as error:
                raise FileNotStoredError(describe_os_error(error)) from error
        if size > self.bytes_max:
            return False
        file.seek(0)
        await self.receive(Arrival(self.client, origin, await asyncio.to_thread(file.read), name=shown))
        return True

    async def reject(self, name: str, size: int, time: int, kept_as: str) -> None:
        """Answer a file as too large, once for each name, size and time."""
        shown = legible_name(name)
        origin = f"{shown}:{size}:{time}"
        await self.rejections.reject_oversized(
            OversizedInput(self.client, origin, shown, size, self.bytes_max, legible_name(kept_as))
        )


async def digest_file(file: BinaryIO) -> str:
    """Return the SHA-256 of an open file, computed in a thread. Raises FileNotStoredError."""
    try:
        return await asyncio.to_thread(hash_file, file)
    except OSError as error:
        raise FileNotStoredError(describe_os_error(error)) from error


def hash_file(file: BinaryIO) -> str:
    """Return the SHA-256 of an open file. Raises OSError."""
    digest = hashlib.sha256()
    file.seek(0)
    while block := file.read(1 << 20):
        digest.update(block)
    return digest.hexdigest()
