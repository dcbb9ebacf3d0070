"""The files that a logged-in client sees: /in to upload to, /out and /error to read and delete from."""

import os
import posixpath
import re
import stat
from collections.abc import AsyncIterator
from io import FileIO
from pathlib import Path
from typing import Final

import asyncssh
from asyncssh import SFTPAttrs, SFTPName
from asyncssh.constants import FXF_APPEND, FXF_CREAT, FXF_EXCL, FXF_TRUNC, FXF_WRITE
from typing_extensions import override

from adapters.clock import epoch_seconds
from adapters.links.sftp_server.inbox import FileEntry, describe_upload, find_file, list_entries
from adapters.links.sftp_server.mailbox import SftpMailbox
from adapters.links.sftp_server.settings import IN, VISIBLE_FOLDERS
from adapters.links.sftp_server.upload import OpenMode, StagedUpload

OPEN_DOWNLOADS_MAX: Final = 64
_UPLOAD_ONLY_TO_IN: Final = "files can be written only in /in"


class ClientFileView(asyncssh.SFTPServer):
    """The file operations of one SFTP session. No path of the client's is ever passed to the file system.

    is_in_request: a request of the client is being served. asyncssh also calls `close` when a session ends.
    """

    def __init__(self, channel: "asyncssh.SSHServerChannel[bytes]", mailbox: SftpMailbox) -> None:
        super().__init__(channel)
        self.mailbox = mailbox
        self.is_in_request = False
        self._downloads = 0

    @override
    def map_path(self, path: bytes) -> bytes:
        """Refuse any operation that is inherited from asyncssh: those would use the local file system."""
        raise asyncssh.SFTPPermissionDenied("this server does not allow that operation")

    @override
    def realpath(self, path: bytes) -> bytes:
        """Return the absolute form of a path."""
        return _normalize(path)

    @override
    async def scandir(self, path: bytes) -> AsyncIterator[SFTPName[bytes]]:
        """List the root, or a folder's files oldest first: SFTP rounds their times to seconds."""
        folder, name = _split(path)
        if name:
            raise asyncssh.SFTPNoSuchFile("no such folder")
        if not folder:
            for one in VISIBLE_FOLDERS:
                yield SFTPName(one.encode(), b"", attrs=_folder_attributes())
            return
        if folder == IN:
            files = await self.mailbox.list_inbox()
        else:
            files = await self.mailbox.run(list_entries, self.mailbox.settings.folder / folder)
        for one in sorted(files, key=lambda one: (files[one].modified, one)):
            if folder == IN or not one.startswith("."):
                yield SFTPName(os.fsencode(one), b"", attrs=_file_attributes(files[one]))

    @override
    def format_user(self, uid: int | None) -> str:
        """Show the client as the owner of all files."""
        return self.mailbox.settings.user

    @override
    def format_group(self, gid: int | None) -> str:
        """Show the client as the group of all files."""
        return self.mailbox.settings.user

    @override
    async def stat(self, path: bytes) -> SFTPAttrs:
        """Return the attributes of a folder or a file."""
        folder, name = _split(path)
        if not name:
            return _folder_attributes()
        found = await (self.mailbox.find(name) if folder == IN else self._on_disk(folder, name))
        if found is None:
            raise asyncssh.SFTPNoSuchFile("no such file")
        return _file_attributes(found)

    @override
    async def lstat(self, path: bytes) -> SFTPAttrs:
        """Return the same as `stat`: there are no links."""
        return await self.stat(path)

    @override
    async def fstat(self, file_obj: object) -> SFTPAttrs:
        """Return the attributes of an open file."""
        if isinstance(file_obj, StagedUpload):
            return _file_attributes(await self.mailbox.run(describe_upload, file_obj))
        assert isinstance(file_obj, FileIO), "`open` returns one of the two"
        found = await self.mailbox.run(os.fstat, file_obj.fileno())
        return _file_attributes(FileEntry(found.st_size, found.st_mtime_ns))

    @override
    async def setstat(self, path: bytes, attrs: SFTPAttrs) -> None:
        """Accept times, owners and modes without applying them: clients set them after an upload."""
        _split(path)
        if attrs.size is not None and attrs.size != (await self.stat(path)).size:
            raise asyncssh.SFTPPermissionDenied("a file's size cannot be changed: send the whole file again")

    @override
    async def fsetstat(self, file_obj: object, attrs: SFTPAttrs) -> None:
        """Apply the size of an open upload, and accept other attributes without applying them."""
        if attrs.size is not None:
            await self.mailbox.run(_as_upload(file_obj).resize, attrs.size)

    @override
    async def open(self, path: bytes, pflags: int, attrs: SFTPAttrs) -> object:
        """Open a file for reading, or begin an upload."""
        folder, name = _split(path)
        if not pflags & (FXF_WRITE | FXF_APPEND):
            return await self._open_download(folder, name)
        if folder != IN or not name:
            raise asyncssh.SFTPPermissionDenied(_UPLOAD_ONLY_TO_IN)
        mode = OpenMode(
            creates=bool(pflags & FXF_CREAT),
            truncates=bool(pflags & FXF_TRUNC),
            appends=bool(pflags & FXF_APPEND),
            is_exclusive=bool(pflags & FXF_EXCL),
            size=attrs.size,
        )
        return await self.mailbox.begin_upload(name, mode)

    async def _open_download(self, folder: str, name: str) -> FileIO:
        if self._downloads >= OPEN_DOWNLOADS_MAX:
            raise asyncssh.SFTPFailure(f"{OPEN_DOWNLOADS_MAX} files are open already")
        if not name or await self._on_disk(folder, name) is None:
            raise asyncssh.SFTPNoSuchFile("no such file")
        flags = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK
        file = await self.mailbox.run(lambda: FileIO(os.open(self._local(folder, name), flags)))
        self._downloads += 1
        return file

    @override
    async def read(self, file_obj: object, offset: int, size: int) -> bytes:
        """Read a block of a download."""
        if not isinstance(file_obj, FileIO):
            raise asyncssh.SFTPPermissionDenied("an open upload cannot be read")
        if offset >= (await self.mailbox.run(os.fstat, file_obj.fileno())).st_size:
            return b""
        return await self.mailbox.run(os.pread, file_obj.fileno(), size, offset)

    @override
    async def write(self, file_obj: object, offset: int, data: bytes) -> int:
        """Write a block of an upload."""
        await self.mailbox.write(_as_upload(file_obj), offset, data)
        return len(data)

    @override
    def fsync(self, file_obj: object) -> None:
        """Do nothing: an upload is synced when it is closed, and discarded otherwise."""

    @override
    async def close(self, file_obj: object) -> None:
        """Close a file. An upload counts only if the client itself asks for this."""
        if isinstance(file_obj, FileIO):
            self._downloads -= 1
            self.mailbox.release(file_obj.close)
        elif self.is_in_request:
            await self.mailbox.finish_upload(_as_upload(file_obj))
        else:
            self.mailbox.abandon_upload(_as_upload(file_obj))

    @override
    async def rename(self, oldpath: bytes, newpath: bytes) -> None:
        """Rename a file within /in, replacing any that waits under the new name."""
        (folder, name), (new_folder, new_name) = _split(oldpath), _split(newpath)
        if (folder, new_folder) != (IN, IN) or not name or not new_name:
            raise asyncssh.SFTPPermissionDenied("files can be renamed only within /in")
        await self.mailbox.rename(name, new_name)

    @override
    async def posix_rename(self, oldpath: bytes, newpath: bytes) -> None:
        """Do the same as `rename`."""
        await self.rename(oldpath, newpath)

    @override
    async def remove(self, path: bytes) -> None:
        """Delete an answer, or free a name in /in."""
        folder, name = _split(path)
        if folder == IN and name:
            await self.mailbox.remove(name)
        elif await self._on_disk(folder, name):
            await self.mailbox.run(self._local(folder, name).unlink)
        else:
            raise asyncssh.SFTPNoSuchFile("no such file")

    async def _on_disk(self, folder: str, name: str) -> FileEntry | None:
        """Return the entry of a regular file that the client may see."""
        is_visible = folder == IN or not name.startswith(".")
        return await self.mailbox.run(find_file, self._local(folder, name)) if is_visible else None

    def _local(self, folder: str, name: str) -> Path:
        return self.mailbox.settings.folder / folder / name


def _normalize(path: bytes) -> bytes:
    return posixpath.normpath(b"/" + path.lstrip(b"/"))


def _split(path: bytes) -> tuple[str, str]:
    """Return the folder and the file name of a client's path; either may be empty."""
    folder, _, name = os.fsdecode(_normalize(path))[1:].partition("/")
    if folder not in {"", *VISIBLE_FOLDERS} and not name:  # many programs upload to their login folder
        folder, name = IN, folder
    if folder not in {"", *VISIBLE_FOLDERS} or "/" in name:
        raise asyncssh.SFTPNoSuchFile("no such file: there are only files in /in, /out and /error")
    if re.search(r"[\x00-\x1f]", name):
        raise asyncssh.SFTPNoSuchFile("a name cannot have control characters, such as a line break")
    return folder, name


def _as_upload(file: object) -> StagedUpload:
    if not isinstance(file, StagedUpload):
        raise asyncssh.SFTPPermissionDenied(_UPLOAD_ONLY_TO_IN)
    return file


def _folder_attributes() -> SFTPAttrs:
    return _attributes(stat.S_IFDIR | 0o750, 0, epoch_seconds())


def _file_attributes(found: FileEntry) -> SFTPAttrs:
    return _attributes(stat.S_IFREG | 0o640, found.size, found.modified // 10**9)


def _attributes(mode: int, size: int, changed: float) -> SFTPAttrs:
    return SFTPAttrs(size=size, permissions=mode, nlink=1, atime=int(changed), mtime=int(changed))
