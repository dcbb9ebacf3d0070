"""One client's folders behind the node's SFTP server.

    uploading   open uploads; emptied at each start
    in          closed uploads that wait: for their final name, or for their trigger
    received    complete files, numbered in order of completion, until the node has stored them
    archive     stored files, each name marked with its digest
    out, error  answers, until the client deletes them

A file is synced in `in` or `received` before the client's close or rename is acknowledged. Since it leaves
`in` at that moment, a second upload of the same name cannot overwrite it.
"""

import asyncio
import errno
import os
import re
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from os.path import normpath
from pathlib import Path
from typing import Final

import structlog

from adapters.durable_files import (
    UnsyncedRenameError,
    make_folder,
    remove_temporary,
    replace_durably,
    write_atomically,
)
from adapters.file_errors import describe_os_error
from adapters.file_links.faults import describe_ignored, list_some
from adapters.file_links.intake import FileIntake, FileNotStoredError, digest_file
from adapters.file_links.names import (
    DIGEST_MARK_LENGTH,
    REFUSAL,
    answer_name,
    is_unfinished,
    legible_name,
    tag_file_name,
)
from adapters.file_links.triggers import accepted_triggers, is_trigger, trigger_name
from adapters.link import ClientUnreachableError, Delivery, DeliveryInDoubtError, DeliveryUnfinishedError
from adapters.links.sftp_server.settings import (
    ARCHIVE,
    ERROR,
    IN,
    OUT,
    RECEIVED,
    UPLOADING,
    SftpServerSettings,
)
from adapters.links.sftp_server.upload import StagedUpload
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
_QUEUED: Final = re.compile(r"([0-9]{20})\.(.+)", re.DOTALL)

_log = structlog.get_logger(__name__)


class SftpMailbox:
    """The files of one client. The methods that a session calls raise OSError, whose text the client sees."""

    def __init__(self, client: str, settings: SftpServerSettings) -> None:
        self.client = client
        self.settings = settings
        self.replicate: Callable[[str], Awaitable[None]] | None = None
        """See StagingLink."""
        self.is_ready = False
        self.received = 0
        self.sent = 0
        self._folder = settings.folder
        self._lock = asyncio.Lock()
        self._has_news = asyncio.Event()
        self._uploads: set[StagedUpload] = set()
        self._waiting_bytes = 0
        self._last_number = 0
        self._ages: dict[str, float] = {}
        """The seconds for which each file in `in` has been waiting."""
        self._faults: dict[str, str] = {}

    async def serve(self, intake: FileIntake, unbroken: asyncio.Lock) -> None:
        """Hand complete files to the node until cancelled. unbroken: held while a file is processed."""
        while True:
            self._has_news.clear()
            for number, name, path in await self._scan():
                async with unbroken:
                    await self._submit(intake, number, name, path)
            with suppress(TimeoutError):
                async with asyncio.timeout(SCAN_SECONDS):
                    await self._has_news.wait()

    async def _scan(self) -> list[tuple[int, str, Path]]:
        """Return the complete files in order, each with its number and its name."""
        try:
            if not self.is_ready:
                await asyncio.to_thread(self._prepare)
                self.is_ready = True
            self._ages, queued = await asyncio.to_thread(lambda: (self._read_ages(), self._read_queue()))
        except OSError as error:
            reason = describe_os_error(error)
            self._note("folder", CodedText("link_folder_unusable", client=self.client, reason=reason))
            return []
        self._faults.pop("folder", None)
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
        self._last_number = max((number for number, _, _ in self._read_queue()), default=0)
        for name in sorted(list_files(self._folder / IN)):  # the pattern may have been corrected
            if self.settings.trigger is None and self._is_data(name):
                self._enqueue(self._folder / IN / name, name)

    def _read_ages(self) -> dict[str, float]:
        return {name: time.time() - file.st_ctime for name, file in list_files(self._folder / IN).items()}

    def _read_queue(self) -> list[tuple[int, str, Path]]:
        found = ((_QUEUED.fullmatch(path.name), path) for path in (self._folder / RECEIVED).iterdir())
        return sorted((int(match[1]), match[2], path) for match, path in found if match)

    async def _submit(self, intake: FileIntake, number: int, name: str, path: Path) -> None:
        """Store one file and move it to the archive; or reject it as too large and move it to `error`."""
        try:
            file = path.open("rb")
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
            await asyncio.to_thread(replace_durably, path, target)
        except OSError as error:
            return self._note_file(name, describe_os_error(error))
        self.received += 1
        return None

    async def begin_upload(self, name: str, announced_size: int | None, *, appends: bool) -> StagedUpload:
        """Open a new upload, if the name and the client's quota allow it."""
        _check_name(name)
        async with self._lock:
            waiting = await asyncio.to_thread(
                lambda: [
                    one.st_size for box in (IN, RECEIVED) for one in list_files(self._folder / box).values()
                ]
            )
            if len(self._uploads) >= OPEN_UPLOADS_MAX:
                raise OSError(errno.EMFILE, f"{OPEN_UPLOADS_MAX} uploads are open already")
            if len(waiting) >= WAITING_FILES_MAX and not is_trigger(self.settings.trigger, name):
                raise OSError(errno.EDQUOT, f"{WAITING_FILES_MAX} files wait in /in already")
            self._waiting_bytes = sum(waiting)
            upload = StagedUpload(self._folder / UPLOADING, name, announced_size, appends=appends)
            self._uploads.add(upload)
            return upload

    async def write(self, upload: StagedUpload, offset: int, block: bytes) -> None:
        """Write a block. After a failure the upload can only be discarded."""
        offset = upload.size if upload.appends else offset
        try:
            self._check_room(upload, offset + len(block))
            await asyncio.to_thread(upload.write, offset, block)
        except OSError as error:
            if not upload.has_failed:
                self._note_upload(upload.name, error)
            upload.has_failed = True
            raise

    def _check_room(self, upload: StagedUpload, end: int) -> None:
        size_max = self.settings.sectioned_bytes_max
        if end > size_max:
            raise OSError(errno.EFBIG, f"a file may have {size_max} bytes: split it")
        others = self._waiting_bytes + sum(one.size for one in self._uploads if one is not upload)
        if others + end > max(WAITING_BYTES_MIN, 2 * size_max):
            raise OSError(errno.EDQUOT, "the files that wait in /in take too much room")

    async def finish_upload(self, upload: StagedUpload) -> None:
        """Keep an upload that the client has closed, if it is complete."""
        try:
            upload.check_complete()
            await self._place(upload.path, upload.name)
            self._waiting_bytes += upload.size
        except OSError as error:
            if not upload.has_failed:
                self._note_upload(upload.name, error)
            raise
        finally:
            self._uploads.discard(upload)
            upload.discard()
        self._faults.pop("upload", None)

    def abandon_upload(self, upload: StagedUpload) -> None:
        """Discard an upload whose session ended before the client closed it."""
        _log.warning(
            "sftp_upload_broken", client=self.client, file=legible_name(upload.name), size=upload.size
        )
        self._uploads.discard(upload)
        with suppress(OSError):  # the next start removes it
            upload.discard()

    async def rename(self, name: str, new_name: str) -> None:
        """Rename a file in `in`; it is complete if that gives it its final name."""
        _check_name(new_name)
        await self._place(self._folder / IN / name, new_name)

    async def _place(self, file: Path, name: str) -> None:
        async with self._lock:
            await asyncio.to_thread(self._move_in, file, name)
        self._has_news.set()
        if self.replicate is not None:
            await self.replicate(self.client)

    def _move_in(self, file: Path, name: str) -> None:
        """Give a closed file its name: queue it, let it wait in `in`, or let it trigger those that wait."""
        template, inbox = self.settings.trigger, self._folder / IN
        if template is None and self._is_data(name):
            self._enqueue(file, name)
        elif template is not None and is_trigger(template, name):
            file.lstat()  # raises if the client renames a file that does not exist
            for waiting in sorted(filter(self._is_data, list_files(inbox))):
                if name.lower() in accepted_triggers(template, waiting, self.settings):
                    self._enqueue(inbox / waiting, waiting)
            file.unlink()  # a trigger that stayed would release the next file of that name too early
        else:
            replace_durably(file, inbox / name)

    def _is_data(self, name: str) -> bool:
        return not is_unfinished(name) and self.settings.takes(name)

    def _enqueue(self, file: Path, name: str) -> None:
        self._last_number = max(self._last_number + 1, time.time_ns())
        replace_durably(file, self._folder / RECEIVED / f"{self._last_number:020}.{name}")

    async def send(self, delivery: Delivery) -> None:
        """Write an answer and its trigger durably. Raises ClientUnreachableError."""
        name, template = answer_name(delivery, self.settings), self.settings.out_trigger
        folder = self._folder / (ERROR if delivery.kind == REFUSAL else OUT)
        if not self.is_ready:
            raise ClientUnreachableError(f"the folders of {self.client} are not ready")
        failure = ClientUnreachableError
        try:
            if not delivery.resumes:
                await asyncio.to_thread(write_atomically, folder, name, delivery.raw)
            failure = DeliveryUnfinishedError
            if template is not None:
                await asyncio.to_thread(write_atomically, folder, trigger_name(template, name), b"")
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
        yield from self._faults.values()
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


def list_files(folder: Path) -> dict[str, os.stat_result]:
    """List a folder's regular files by name. Links are not followed."""
    found = {}
    with os.scandir(folder) as entries:
        for entry in entries:
            with suppress(FileNotFoundError):
                if entry.is_file(follow_symlinks=False):
                    found[entry.name] = entry.stat(follow_symlinks=False)
    return found


def _check_name(name: str) -> None:
    if len(os.fsencode(name)) > UPLOAD_NAME_BYTES_MAX:
        raise OSError(errno.ENAMETOOLONG, f"a name may have {UPLOAD_NAME_BYTES_MAX} bytes")
