"""One client's folders behind the node's SFTP server.

    uploading   open uploads; emptied at each start
    in          closed uploads that wait: for their final name, their trigger or any content
    received    complete files, numbered in order of completion, until the node has stored them
    archive     stored files, each name marked with its digest
    out, error  answers, until the client deletes them

A file is synced in `in` or `received` before the client's close or rename is acknowledged. Since it leaves
`in` at that moment, a second upload of the same name cannot overwrite it.
"""

import asyncio
import errno
import os
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from os.path import normpath
from pathlib import Path
from typing import BinaryIO, Final, TypeVar

import structlog

from adapters.durable_files import (
    FileOrder,
    UnsyncedRenameError,
    make_folder,
    remove_temporary,
    replace_durably,
    write_atomically,
)
from adapters.file_errors import describe_os_error
from adapters.file_links.faults import MISSING_FOLDER, describe_hanging_client, describe_ignored, list_some
from adapters.file_links.intake import FileIntake, FileNotStoredError, digest_file
from adapters.file_links.names import (
    DIGEST_MARK_LENGTH,
    REFUSAL,
    answer_name,
    is_unfinished,
    legible_name,
    tag_file_name,
)
from adapters.file_links.triggers import is_trigger, trigger_name
from adapters.folder_record import FolderRecord
from adapters.folder_threads import FolderThread
from adapters.link import ClientUnreachableError, Delivery, DeliveryInDoubtError, DeliveryUnfinishedError
from adapters.links.sftp_server.inbox import FileEntry, InboxTable, list_files
from adapters.links.sftp_server.settings import (
    ARCHIVE,
    ERROR,
    IN,
    OUT,
    RECEIVED,
    UPLOADING,
    SftpServerSettings,
)
from adapters.links.sftp_server.upload import OpenMode, StagedUpload
from adapters.messages import CodedText

UPLOAD_NAME_BYTES_MAX: Final = 230
OPEN_UPLOADS_MAX: Final = 64
WAITING_FILES_MAX: Final = 5_000
WAITING_BYTES_MIN: Final = 100_000_000
"""A client's unprocessed files may take this much room, or twice its size limit if that is more."""
IGNORED_SECONDS: Final = 60.0
"""The time after which a file that fits no pattern is reported."""
WAITING_SECONDS_MAX: Final = 900.0
"""The time after which a file without its final name or trigger is reported."""
SCAN_SECONDS: Final = 15.0

_Result = TypeVar("_Result")
_log = structlog.get_logger(__name__)


class SftpMailbox:
    """The files of one client. The methods that a session calls raise OSError, whose text the client sees."""

    def __init__(self, client: str, settings: SftpServerSettings, record: FolderRecord) -> None:
        self._record = record
        self._thread = FolderThread()
        self.client = client
        self.settings = settings
        self.replicate: Callable[[str], Awaitable[None]] | None = None
        """See StagingLink."""
        self.is_ready = False
        self.has_polled = False
        self.received = 0
        self.sent = 0
        self._order = FileOrder()
        self._folder = settings.folder
        self._lock = asyncio.Lock()
        self._has_news = asyncio.Event()
        self._inbox = InboxTable(settings)
        self._waiting_bytes = 0
        self._ages: dict[str, float] = {}
        """The seconds for which each file in `in` has been waiting."""
        self._faults: dict[str, str] = {}

    async def run(self, work: Callable[..., _Result], *values: object) -> _Result:
        """Make a blocking call on the client's folders in its own thread, unless they are absent."""

        def call() -> _Result:
            self._folder.stat()
            self._record.create_once(self._folder / OUT)  # it stands for the five beside it
            return work(*values)

        return await self._thread.run(self._folder, call)

    def release(self, close: Callable[[], object]) -> None:
        """Close or discard a file without waiting for it. The next start removes any leftover."""
        self._thread.submit(close)

    @property
    def is_unusable(self) -> bool:
        """Whether the client's folders are absent or hang."""
        return "unusable" in self._faults or self._thread.find_hanging() is not None

    async def serve(self, intake: FileIntake, unbroken: asyncio.Lock) -> None:
        """Hand complete files to the node until cancelled. unbroken: held while a file is processed."""
        while True:
            self._has_news.clear()
            for number, name, path in await self._scan():
                async with unbroken:
                    await self._submit(intake, number, name, path)
            self.has_polled = True
            with suppress(TimeoutError):
                async with asyncio.timeout(SCAN_SECONDS):
                    await self._has_news.wait()

    async def _scan(self) -> list[tuple[int, str, Path]]:
        """Return the complete files in order, each with its number and its name."""
        try:
            if not self.is_ready:
                await self.run(self._prepare)
                self.is_ready = True
            self._ages, queued = await self._use_inbox(lambda inbox: (inbox.expire(), inbox.read_queue()))
        except OSError as error:
            reason = describe_os_error(error)
            if isinstance(error, FileNotFoundError):
                reason = f"{self._shown(error.filename or OUT)}: {error.strerror}: {MISSING_FOLDER}"
            self._note("unusable", CodedText("link_folder_unusable", client=self.client, reason=reason))
            return []
        self._faults.pop("unusable", None)
        if not queued:
            self._faults.pop("file", None)
        return queued

    def _prepare(self) -> None:
        for folder in self.settings.folders:
            make_folder(folder)
        for fragment in (self._folder / UPLOADING).iterdir():
            fragment.unlink()
        for name in (OUT, ERROR):
            remove_temporary(self._folder / name)
        self._inbox.recover()

    async def _use_inbox(self, request: Callable[[InboxTable], _Result]) -> _Result:
        async with self._lock:
            return await self.run(request, self._inbox)

    async def _change_inbox(self, request: Callable[[InboxTable], None]) -> None:
        """Change the table, and wait until the change would survive this host."""
        await self._use_inbox(request)
        self._has_news.set()
        if self.replicate is not None:
            await self.replicate(self.client)

    async def _submit(self, intake: FileIntake, number: int, name: str, path: Path) -> None:
        """Store one file and move it to the archive; or reject it as too large and move it to `error`."""
        try:
            file = await self.run(self._open_locally, path)
        except OSError as error:
            return self._note_file(name, describe_os_error(error))
        with file:
            try:
                size, digest = os.fstat(file.fileno()).st_size, await digest_file(file)
                target = self._folder / ARCHIVE / tag_file_name(name, digest[:DIGEST_MARK_LENGTH])
                if not await intake.submit(name, (size, number), file, digest):
                    target = self._folder / ERROR / tag_file_name(name, str(number))
                    await intake.reject(name, size, number, kept_as=target.name)
            except FileNotStoredError as error:
                return self._note_file(name, str(error))
        try:
            await self.run(replace_durably, path, target)
        except OSError as error:
            return self._note_file(name, describe_os_error(error))
        self.received += 1
        return None

    def _open_locally(self, path: Path) -> BinaryIO:
        """Open a file, or a copy if it is on a share."""
        file = path.open("rb")
        if (folder := self._record.find_copy_folder(file)) is None:
            return file
        with file:
            return self._thread.copy_locally(file, folder)

    async def find(self, name: str) -> FileEntry | None:
        """Look a name up in /in."""
        return await self._use_inbox(lambda inbox: inbox.find(name))

    async def list_inbox(self) -> dict[str, FileEntry]:
        """List /in."""
        return await self._use_inbox(InboxTable.list_entries)

    async def begin_upload(self, name: str, mode: OpenMode) -> StagedUpload:
        """Open an upload, if the name and the client's quota allow it."""
        _check_name(name)

        def begin(inbox: InboxTable) -> StagedUpload:
            inbox.expire()
            sizes = [one.st_size for box in (IN, RECEIVED) for one in list_files(self._folder / box).values()]
            if len(inbox.uploads) >= OPEN_UPLOADS_MAX:
                raise OSError(errno.EMFILE, f"{OPEN_UPLOADS_MAX} uploads are open already: finish one first")
            if len(sizes) >= WAITING_FILES_MAX * (2 if is_trigger(self.settings.trigger, name) else 1):
                raise OSError(
                    errno.EDQUOT, f"{WAITING_FILES_MAX} files are already waiting in /in: try again later"
                )
            self._waiting_bytes = sum(sizes)
            return inbox.open(name, mode)

        return await self._use_inbox(begin)

    async def write(self, upload: StagedUpload, offset: int, block: bytes) -> None:
        """Write a block. After a failure the upload can only be discarded."""
        if upload.appends:  # a higher offset resumes a discarded upload, and must leave a gap
            offset = max(offset, upload.size)
        try:
            self._check_room(upload, offset + len(block))
            await self.run(upload.write, offset, block)
        except OSError as error:
            if not upload.has_failed:
                self._note_upload(upload.name, error)
            upload.has_failed = True
            raise

    def _check_room(self, upload: StagedUpload, end: int) -> None:
        size_max = self.settings.sectioned_bytes_max
        if end > size_max:
            raise OSError(errno.EFBIG, f"a file may have at most {size_max} bytes: split it")
        others = self._waiting_bytes + sum(
            one.size for one in tuple(self._inbox.uploads) if one is not upload
        )
        if others + end > max(WAITING_BYTES_MIN, 2 * size_max):
            raise OSError(errno.EDQUOT, "the files waiting in /in use too much disk space: try again later")

    async def finish_upload(self, upload: StagedUpload) -> None:
        """Keep an upload that the client has closed, if it is complete."""
        try:
            await self._change_inbox(lambda inbox: inbox.close(upload))
            self._waiting_bytes += upload.size
        except OSError as error:
            if not upload.has_failed:
                self._note_upload(upload.name, error)
            if upload in self._inbox.uploads:  # the folder has gone, so the table never saw the request
                self.abandon_upload(upload)
            raise
        self._faults.pop("upload", None)

    def abandon_upload(self, upload: StagedUpload) -> None:
        """Discard an upload whose session ended before the client closed it."""
        _log.warning(
            "sftp_upload_broken", client=self.client, file=legible_name(upload.name), size=upload.size
        )
        self._inbox.uploads.remove(upload)
        self.release(upload.discard)

    async def rename(self, name: str, new_name: str) -> None:
        """Rename a file in `in`; it is complete if that gives it its final name."""
        _check_name(new_name)
        await self._change_inbox(lambda inbox: inbox.rename(name, new_name))

    async def remove(self, name: str) -> None:
        """Free a name in /in."""
        await self._change_inbox(lambda inbox: inbox.remove(name))

    async def send(self, delivery: Delivery) -> None:
        """Write an answer and its trigger durably. Raises ClientUnreachableError."""
        name, template = answer_name(delivery, self.settings), self.settings.out_trigger
        folder = self._folder / (ERROR if delivery.kind == REFUSAL else OUT)
        if not self.is_ready:
            raise ClientUnreachableError(f"the folders of {self.client} are not ready")
        failure = ClientUnreachableError
        try:
            if not delivery.resumes:
                await self.run(write_atomically, folder, name, delivery.raw, self._order)
            failure = DeliveryUnfinishedError
            if template is not None:
                await self.run(write_atomically, folder, trigger_name(template, name), b"", self._order)
        except OSError as error:
            reason = error.strerror or str(error)
            self._note(
                "answer", CodedText("sftp_answer_unwritten", folder=self._shown(folder.name), reason=reason)
            )
            failure = DeliveryInDoubtError if isinstance(error, UnsyncedRenameError) else failure
            raise failure(self._faults["answer"]) from error
        self._faults.pop("answer", None)
        self.sent += 1

    def report_bug(self, error: Exception) -> None:
        """Raise an alarm for an unexpected error in a request; the client's request has failed."""
        _log.error("sftp_request_failed", client=self.client, exc_info=error)
        self._faults["bug"] = CodedText("sftp_internal_error", error=type(error).__name__)

    def faults(self) -> Iterator[str]:
        """Describe the files that are not being taken or written, and what to do."""
        yield from filter(None, (describe_hanging_client(self.client, self._thread), *self._faults.values()))
        folder = self._shown(IN)
        unmatched = {name for name in self._ages if not is_unfinished(name) and not self.settings.takes(name)}
        if ignored := [name for name in unmatched if self._ages[name] > IGNORED_SECONDS]:
            yield describe_ignored(ignored, folder, self.settings)
        overdue = {name for name, age in self._ages.items() if age > WAITING_SECONDS_MAX} - unmatched
        if unnamed := set(filter(is_unfinished, overdue)):
            yield CodedText("sftp_not_renamed", files=list_some(unnamed), folder=folder)
        if untriggered := overdue - unnamed:
            code = "sftp_not_uploaded" if self.settings.trigger is None else "sftp_no_trigger"
            yield CodedText(code, files=list_some(untriggered), folder=folder)

    def _shown(self, folder: str) -> str:
        return normpath(self._folder / folder)

    def _note_upload(self, name: str, error: OSError) -> None:
        reason = error.strerror or str(error)
        self._note("upload", CodedText("sftp_upload_refused", file=legible_name(name), reason=reason))

    def _note_file(self, name: str, reason: str) -> None:
        folder = self._shown(RECEIVED)
        self._note(
            "file", CodedText("link_file_unusable", file=legible_name(name), folder=folder, reason=reason)
        )

    def _note(self, subject: str, fault: str) -> None:
        if self._faults.get(subject) != fault:
            _log.warning("sftp_files_held_up", client=self.client, reason=fault)
        self._faults[subject] = fault


def _check_name(name: str) -> None:
    if len(os.fsencode(name)) > UPLOAD_NAME_BYTES_MAX:
        raise OSError(errno.ENAMETOOLONG, f"a name may have at most {UPLOAD_NAME_BYTES_MAX} bytes")
