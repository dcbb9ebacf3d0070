"""File operations on one SFTP session. Each request has a time limit, after which the session is closed.

Every method may raise SftpConnectionError or RemoteFileError. Names are passed as the server's bytes, so that
a name in another character set is still found.
"""

import asyncio
import os
import posixpath
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import BinaryIO, Final, TypeVar

import asyncssh
from asyncssh.constants import FILEXFER_TYPE_DIRECTORY, FILEXFER_TYPE_REGULAR, FILEXFER_TYPE_UNKNOWN

from adapters.links.sftp.remote import (
    RemoteFile,
    RemoteFileError,
    RemoteFileMissingError,
    SftpConnectionError,
)
from adapters.links.sftp.settings import SftpLinkSettings
from adapters.messages import CodedText
from adapters.rejected_logons import sanitize_for_log

LISTED_MAX: Final = 50_000
_REGULAR_TYPES: Final = (FILEXFER_TYPE_REGULAR, FILEXFER_TYPE_UNKNOWN)

_Reply = TypeVar("_Reply")


class SftpConnection:
    """A logged-in SFTP session with one client's server. Requests may run concurrently."""

    def __init__(
        self, ssh: asyncssh.SSHClientConnection, sftp: asyncssh.SFTPClient, settings: SftpLinkSettings
    ) -> None:
        self._ssh = ssh
        self._sftp = sftp
        self._settings = settings
        self._step_bytes = settings.block_bytes * settings.parallel_requests

    def close(self) -> None:
        """Drop the connection without waiting for the server."""
        self._ssh.abort()

    async def wait(self, seconds: float) -> None:
        """Sleep this long, or until the connection is closed."""
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._ssh.wait_closed()

    async def list_files(self, folder: str) -> dict[str, RemoteFile]:
        """List a folder by name, without its subfolders."""
        count = 0

        async def collect() -> dict[str, RemoteFile]:
            nonlocal count
            found: dict[str, RemoteFile] = {}
            async for entry in self._sftp.scandir(os.fsencode(folder)):
                if (count := count + 1) > LISTED_MAX:
                    raise RemoteFileError(f"the folder has more than {LISTED_MAX:,} entries")
                name = os.fsdecode(entry.filename)
                if entry.attrs.type != FILEXFER_TYPE_DIRECTORY and "/" not in name:
                    found[name] = _remote_file(entry.attrs)
            return found

        return await self._request(collect(), lambda: count)

    async def stat(self, path: str) -> RemoteFile | None:
        """Return a file's size and time; None if it is missing or the server does not say."""
        return await self._stat(self._sftp.stat(os.fsencode(path)))

    async def stat_open(self, file: asyncssh.SFTPClientFile) -> RemoteFile | None:
        """Return an open file's size and time; None if the server does not say."""
        return await self._stat(file.stat())

    async def _stat(self, request: Awaitable[asyncssh.SFTPAttrs]) -> RemoteFile | None:
        try:
            return _remote_file(await self._request(request))
        except RemoteFileError:
            return None

    async def check_folder(self, folder: str) -> None:
        """Raise RemoteFileError unless the path is a folder."""
        attributes = await self._request(self._sftp.stat(os.fsencode(folder)))
        if attributes.type == FILEXFER_TYPE_REGULAR:
            raise RemoteFileError("it is a file")

    async def is_full(self, folder: str) -> bool:
        """Return whether the server reports that the folder's disk has no room left."""
        try:
            disk = await self._request(self._sftp.statvfs(os.fsencode(folder)))
        except RemoteFileError:
            return False
        return disk.blocks > 0 and disk.bavail == 0

    async def open_download(self, path: str) -> asyncssh.SFTPClientFile:
        """Open a file for reading. Some mailboxes remove it now, others at `close_download`."""
        block, parallel = self._settings.block_bytes, self._settings.parallel_requests
        opening = self._sftp.open(os.fsencode(path), "rb", block_size=block, max_requests=parallel)
        return await self._request(opening)

    async def download(self, file: asyncssh.SFTPClientFile, target: BinaryIO, listed_size: int | None) -> int:
        """Copy an open file to its end and return its size; stop one byte after the client's size limit."""
        size, limit = 0, self._settings.sectioned_bytes_max + 1
        while size < limit:
            end = min(listed_size, limit) if listed_size and size < listed_size else limit
            is_at_end = 0 < size == listed_size
            step = self._settings.block_bytes if is_at_end else self._step_bytes
            try:
                block: bytes = await self._request(file.read(min(step, end - size), size))
            except RemoteFileError:
                if is_at_end:  # some servers report an error instead of the end of the file
                    break
                raise
            if not block:
                break
            size += target.write(block)
        return size

    async def close_download(self, file: asyncssh.SFTPClientFile) -> None:
        """Close a file that was read. A refusal does not change the bytes that came."""
        with suppress(RemoteFileError):
            await self._request(file.close())

    async def upload(self, path: str, raw: bytes, opened: Callable[[], None] = lambda: None) -> None:
        """Write a file, replacing any of that name, and have the server sync it if it can.

        opened: called before the first byte is sent.
        """
        try:
            async with self._open(path, "wb") as file:
                opened()
                for start in range(0, len(raw), self._step_bytes):
                    await self._request(file.write(raw[start : start + self._step_bytes], start))
                await self._request(_if_supported(file.fsync()))
        except RemoteFileError as error:
            is_full = await self.is_full(posixpath.dirname(path))  # OpenSSH says only "Failure"
            with suppress(RemoteFileError):
                await self.remove(path)
            if is_full:
                raise RemoteFileError("its disk is full") from error
            raise

    async def is_missing(self, path: str) -> bool:
        """Return whether the server says that it has no such file."""
        try:
            await self._request(self._sftp.stat(os.fsencode(path)))
        except RemoteFileError as error:
            return isinstance(error, RemoteFileMissingError)
        return False

    async def remove(self, path: str) -> None:
        """Delete a file, if it is there."""
        with suppress(RemoteFileMissingError):
            await self._request(self._sftp.remove(os.fsencode(path)))

    async def rename(self, path: str, target: str) -> None:
        """Rename a file. Most servers refuse if the target exists."""
        await self._request(self._sftp.rename(os.fsencode(path), os.fsencode(target)))

    async def replace(self, path: str, target: str) -> None:
        """Rename a file over any target: atomically, if the server can."""
        atomic = self._sftp.posix_rename(os.fsencode(path), os.fsencode(target))
        if await self._request(_if_supported(atomic)):
            return
        try:
            await self.rename(path, target)
        except RemoteFileError:
            if await self.stat(path) is None or await self.stat(target) is None:
                raise
            await self.remove(target)
            await self.rename(path, target)

    @asynccontextmanager
    async def _open(self, path: str, mode: str) -> AsyncIterator[asyncssh.SFTPClientFile]:
        block, parallel = self._settings.block_bytes, self._settings.parallel_requests
        opening = self._sftp.open(os.fsencode(path), mode, block_size=block, max_requests=parallel)
        file = await self._request(opening)
        try:
            yield file
        except (RemoteFileError, OSError):
            with suppress(RemoteFileError):
                await self._request(file.close())
            raise
        try:
            await self._request(file.close())
        except RemoteFileError as error:
            if isinstance(error.__cause__, asyncssh.SFTPBadMessage):  # also raised for an unreadable reply
                raise self._lost(str(error)) from error  # so the server may have the upload
            raise

    async def _request(self, request: Awaitable[_Reply], progress: Callable[[], int] = int) -> _Reply:
        """Await a request, and translate its errors. progress: grows while a series of replies arrives."""
        # In a task of its own: asyncssh's cleanup after a cancellation waits for the server, which may hang.
        task = asyncio.ensure_future(request)
        try:
            seen = None
            while not task.done() and seen != progress():
                seen = progress()
                await asyncio.wait({task}, timeout=self._settings.timeout_seconds)
        finally:
            task.add_done_callback(lambda done: done.cancelled() or done.exception())
            if not task.done():
                self.close()
        if not task.done():
            raise self._lost(f"no answer within {self._settings.timeout_seconds:g} s")
        try:
            return task.result()
        except (asyncssh.SFTPNoSuchFile, asyncssh.SFTPNoSuchPath) as error:
            raise RemoteFileMissingError("no such file or folder") from error
        except (asyncssh.SFTPConnectionLost, asyncssh.SFTPNoConnection) as error:
            raise self._lost(error.reason) from error
        except asyncssh.SFTPError as error:
            raise RemoteFileError(sanitize_for_log(error.reason, 100)) from error
        except (asyncssh.Error, OSError, ValueError) as error:  # ValueError: a reply that cannot be decoded
            raise self._lost(getattr(error, "strerror", None) or str(error)) from error

    def _lost(self, cause: str) -> SftpConnectionError:
        self.close()
        reason = sanitize_for_log(cause, 100)
        return SftpConnectionError(
            CodedText("sftp_unreachable", address=self._settings.address, reason=reason)
        )


async def _if_supported(request: Awaitable[None]) -> bool:
    """Await a request of a protocol extension; return False if the server lacks the extension."""
    try:
        await request
    except asyncssh.SFTPOpUnsupported:
        return False
    return True


def _remote_file(attributes: asyncssh.SFTPAttrs) -> RemoteFile:
    return RemoteFile(attributes.size, attributes.mtime, attributes.type in _REGULAR_TYPES)
