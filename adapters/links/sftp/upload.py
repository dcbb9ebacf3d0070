"""Upload one file in steps: write and close, rename, trigger.

A mailbox may pass a file on as soon as it is closed, under any name. So a step that has succeeded is never
repeated, and a failure says whether the server may have the file.
"""

import posixpath
from typing import TYPE_CHECKING

from adapters.file_links.triggers import trigger_name
from adapters.link import ClientUnreachableError, DeliveryInDoubtError, DeliveryUnfinishedError
from adapters.links.sftp.remote import RemoteFileError, RemoteFileMissingError, SftpConnectionError
from adapters.links.sftp.settings import SftpLinkSettings

if TYPE_CHECKING:
    from adapters.links.sftp.connection import SftpConnection


class FileUpload:
    """The progress of one upload. is_collected: the file left the folder under its temporary name."""

    def __init__(self, settings: SftpLinkSettings, path: str, raw: bytes) -> None:
        folder, name = posixpath.split(path)
        self.path = path
        self.is_collected = False
        self._raw = raw
        self._temporary = path + settings.temporary_suffix
        self._trigger = settings.out_trigger and posixpath.join(
            folder, trigger_name(settings.out_trigger, name)
        )
        self._is_opened = self._is_closed = self._may_be_renamed = False
        self._is_named = not settings.temporary_suffix

    @property
    def awaits_rename(self) -> bool:
        """Whether the server has the whole file under its temporary name."""
        return self._is_closed and not self._is_named

    async def run(self, connection: "SftpConnection") -> None:
        """Carry out the remaining steps. Raises SftpConnectionError, RemoteFileError."""
        if not self._is_closed:
            await self._write(connection)
        if not self._is_named:
            await self._rename(connection)
            self._is_named = True
        if self._trigger:
            await connection.upload(self._trigger, b"")

    def classify(self, error: Exception) -> type[ClientUnreachableError]:
        """Return the error with which the link reports a failure of `run`."""
        if self._is_closed:
            return DeliveryUnfinishedError
        is_cut_off = self._is_opened and isinstance(error, SftpConnectionError)
        return DeliveryInDoubtError if is_cut_off else ClientUnreachableError

    async def _write(self, connection: "SftpConnection") -> None:
        def opened() -> None:
            self._is_opened = True

        if self._is_named and self._trigger and await connection.stat(self._trigger):
            await connection.remove(self._trigger)  # it would announce the file while that is rewritten
        await connection.upload(self._temporary, self._raw, opened)
        self._is_closed = True

    async def _rename(self, connection: "SftpConnection") -> None:
        written, size = await connection.stat(self._temporary), len(self._raw)
        if written is not None and written.size not in {None, size}:
            self._is_closed = False
            raise RemoteFileError(
                f"the server stored {written.size} of {size} bytes; try parallel_requests = 1"
            )
        try:
            await connection.replace(self._temporary, self.path)
        except SftpConnectionError:
            self._may_be_renamed = True
            raise
        except RemoteFileError as error:
            if not isinstance(error, RemoteFileMissingError) and not await connection.is_missing(
                self._temporary
            ):
                raise
            self.is_collected = not self._may_be_renamed
