"""The table of names in one client's /in, which all requests of all its connections use.

    open        an upload that is not closed yet; its bytes are in `uploading`
    waiting     a closed file in `in` that lacks its final name, its trigger or any content
    trigger     a trigger in `in` that came before its file
    taken       a file that has just moved to `received`, or a used trigger; clients verify uploads by name

A name with several entries shows the first of these.
"""

import errno
import os
import re
import stat
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from adapters.clock import epoch_seconds, monotonic
from adapters.durable_files import replace_durably, sync_folder
from adapters.file_links.intake import EMPTY_SETTLE_SECONDS
from adapters.file_links.names import is_unfinished
from adapters.file_links.triggers import accepted_triggers, is_trigger
from adapters.links.sftp_server.settings import IN, RECEIVED, UPLOADING, SftpServerSettings
from adapters.links.sftp_server.upload import OpenMode, StagedUpload

REMEMBERED_SECONDS: Final = 60.0
"""The time for which the name of a taken file stays in the table."""
EARLY_TRIGGER_SECONDS: Final = 300.0
"""The time that a trigger waits for the upload of its file to begin."""
_QUEUED: Final = re.compile(r"([0-9]{20})\.(.+)", re.DOTALL)


class FileEntry(NamedTuple):
    """A file as the client sees it. modified: Unix time in nanoseconds."""

    size: int
    modified: int


class _TakenName(NamedTuple):
    """since: monotonic time. released: the files that it has released, if it is a trigger."""

    entry: FileEntry
    since: float
    released: frozenset[str]


class InboxTable:
    """The names in /in. Methods block, must not overlap, and raise OSError with a text for the client.

    uploads: the open ones, oldest first. The event loop may remove one at any time.
    """

    def __init__(self, settings: SftpServerSettings) -> None:
        self.uploads: list[StagedUpload] = []
        self._settings = settings
        self._folder = settings.folder / IN
        self._taken: dict[str, _TakenName] = {}
        self._last_number = 0

    def recover(self) -> None:
        """Continue the queue's numbers, and take the waiting files that a corrected pattern fits."""
        self._last_number = max((number for number, _, _ in self.read_queue()), default=0)
        for name, file in sorted(list_files(self._folder).items()):
            if self._settings.trigger is None and self._is_data(name) and file.st_size:
                self._enqueue(self._folder / name, name)

    def read_queue(self) -> list[tuple[int, str, Path]]:
        """Return the complete files in order, each with its number and its name."""
        found = ((_QUEUED.fullmatch(one.name), one) for one in (self._settings.folder / RECEIVED).iterdir())
        return sorted((int(match[1]), match[2], path) for match, path in found if match)

    def expire(self) -> dict[str, float]:
        """Drop old triggers, and take files that stayed empty. Return the other files' ages in seconds."""
        template, ages, opened = self._settings.trigger, {}, self._open_uploads()
        for name, file in list_files(self._folder).items():
            age = time.time() - file.st_ctime
            is_empty = template is None and self._is_data(name) and not file.st_size
            if template is not None and is_trigger(template, name):
                stem = name[: -len(template.partition("}")[2])].lower()  # temporary names contain it too
                if age > EARLY_TRIGGER_SECONDS and not any(stem in one.lower() for one in opened):
                    (self._folder / name).unlink()
            elif is_empty and age > EMPTY_SETTLE_SECONDS and name not in opened:
                self._enqueue(self._folder / name, name)
            else:
                ages[name] = age
        return ages

    def find(self, name: str) -> FileEntry | None:
        """Look a name up."""
        if upload := self._open_uploads().get(name):
            return describe_upload(upload)
        taken = self._recall(name)
        return find_file(self._folder / name) or (taken.entry if taken else None)

    def list_entries(self) -> dict[str, FileEntry]:
        """List the names that are not taken: programs wait for their files to leave the listing."""
        opened = {name: describe_upload(upload) for name, upload in self._open_uploads().items()}
        return list_entries(self._folder) | opened

    def open(self, name: str, mode: OpenMode) -> StagedUpload:
        """Begin an upload. Unless it truncates, it begins with the content that waits under its name."""
        path, rival = self._folder / name, self._open_uploads().get(name)
        waiting, shown = find_file(path), self.find(name)
        if mode.is_exclusive and (waiting or rival):
            raise OSError(errno.EEXIST, "the file exists")
        is_signal = is_trigger(self._settings.trigger, name)
        keeps = not (mode.truncates or mode.is_exclusive or is_signal)
        resumes = not mode.creates or (mode.appends and shown is not None and shown.size > 0)
        if keeps and resumes and (rival or not waiting):
            raise OSError(errno.EACCES, "an upload cannot be resumed: send the whole file again")
        upload = StagedUpload(self._settings.folder / UPLOADING, name, mode)
        try:
            if not keeps:  # if this upload breaks, nothing may release the file that it was to replace
                path.unlink(missing_ok=True)
            elif waiting:
                upload.continue_from(path)
        except OSError:
            upload.discard()
            raise
        upload.is_unchanged = keeps and shown is not None
        if not upload.is_unchanged:
            self._taken.pop(name, None)
        self.uploads.append(upload)
        return upload

    def close(self, upload: StagedUpload) -> None:
        """Keep an upload that the client has closed, if it is complete."""
        self.uploads.remove(upload)
        try:
            if upload.is_deleted:
                return
            upload.check_complete()
            if not upload.is_unchanged:
                self._place(upload.path, upload.name, may_grow=upload.appends)
            elif find_file(path := self._folder / upload.name):  # its trigger may have come meanwhile
                self._place(path, upload.name, may_grow=upload.appends)
        finally:
            upload.discard()

    def rename(self, name: str, new_name: str) -> None:
        """Rename an entry, replacing any file that waits under the new name."""
        entry, path, upload = self._require(name), self._folder / name, self._open_uploads().get(name)
        self._taken.pop(name, None)
        if find_file(path) and not (upload and upload.is_continuation):
            self._place(path, new_name)
        elif upload:
            for replaced in (path, self._folder / new_name):
                replaced.unlink(missing_ok=True)
            upload.name, upload.is_unchanged = new_name, False
        else:
            self._remember(new_name, entry)

    def remove(self, name: str) -> None:
        """Free a name. A taken file is not withdrawn by that."""
        self._require(name)
        for upload in tuple(self.uploads):
            upload.is_deleted |= upload.name == name
        self._taken.pop(name, None)
        (self._folder / name).unlink(missing_ok=True)
        sync_folder(self._folder)

    def _require(self, name: str) -> FileEntry:
        if (entry := self.find(name)) is None:
            raise OSError(errno.ENOENT, "no such file")
        return entry

    def _open_uploads(self) -> dict[str, StagedUpload]:
        return {one.name: one for one in tuple(self.uploads) if not (one.is_deleted or one.is_superseded)}

    def _place(self, file: Path, name: str, *, may_grow: bool = False) -> None:
        """Give a closed file its name, and queue the files that are complete now.

        may_grow: it was appended to, so only a later trigger shows that this was its last part.
        """
        path, is_ready = self._folder / name, self._is_data(name) and file.stat().st_size > 0
        for upload in tuple(self.uploads):  # such as that of a connection which has broken unnoticed
            upload.is_superseded |= upload.name == name
        if is_ready and self._settings.trigger is None:
            self._enqueue(file, name)
            path.unlink(missing_ok=True)
            return
        replace_durably(file, path)
        if is_trigger(self._settings.trigger, name):
            self._taken.pop(name, None)
            waiting = sorted(list_files(self._folder).keys() - self._open_uploads().keys())
            self._release(name, [one for one in waiting if name.lower() in self._triggers_of(one)])
        elif is_ready and not may_grow and (trigger := next(self._find_early_triggers(name), None)):
            self._release(trigger, [name])

    def _find_early_triggers(self, name: str) -> Iterator[str]:
        """Yield the triggers that came before a file. Files may share one, but each name uses it once."""
        accepted = self._triggers_of(name)
        for trigger in (*list_files(self._folder), *self._taken):
            if trigger.lower() in accepted:
                used = self._recall(trigger)
                if name not in used.released if used else find_file(self._folder / trigger):
                    yield trigger

    def _release(self, trigger: str, names: list[str]) -> None:
        """Queue the files of a trigger. The trigger stays if it has none yet, or one is still open."""
        if not names:
            return
        used, entry = self._recall(trigger), self.find(trigger) or FileEntry(0, 0)
        for name in names:
            self._enqueue(self._folder / name, name)
        self._remember(trigger, entry, frozenset(names).union(used.released if used else ()))
        if not any(trigger.lower() in self._triggers_of(one) for one in self._open_uploads()):
            (self._folder / trigger).unlink(missing_ok=True)

    def _triggers_of(self, name: str) -> set[str]:
        template = self._settings.trigger
        return (
            accepted_triggers(template, name, self._settings) if template and self._is_data(name) else set()
        )

    def _is_data(self, name: str) -> bool:
        settings = self._settings
        return settings.takes(name) and not is_unfinished(name) and not is_trigger(settings.trigger, name)

    def _enqueue(self, file: Path, name: str) -> None:
        found = file.stat()
        self._last_number = max(self._last_number + 1, time.time_ns())
        replace_durably(file, self._settings.folder / RECEIVED / f"{self._last_number:020}.{name}")
        self._remember(name, FileEntry(found.st_size, found.st_mtime_ns))

    def _remember(self, name: str, entry: FileEntry, released: frozenset[str] = frozenset()) -> None:
        self._taken.pop(name, None)
        while self._taken and self._recall(oldest := next(iter(self._taken))) is None:
            del self._taken[oldest]
        self._taken[name] = _TakenName(entry, monotonic(), released)

    def _recall(self, name: str) -> _TakenName | None:
        found = self._taken.get(name)
        return found if found and monotonic() - found.since < REMEMBERED_SECONDS else None


def describe_upload(upload: StagedUpload) -> FileEntry:
    """Return the entry of an open upload."""
    return FileEntry(upload.size, int(epoch_seconds() * 1e9))


def find_file(path: Path) -> FileEntry | None:
    """Return the entry of a regular file; None if there is none. Links are not followed."""
    try:
        found = path.lstat()
    except FileNotFoundError:
        return None
    return FileEntry(found.st_size, found.st_mtime_ns) if stat.S_ISREG(found.st_mode) else None


def list_entries(folder: Path) -> dict[str, FileEntry]:
    """List the entries of a folder's regular files by name."""
    return {name: FileEntry(one.st_size, one.st_mtime_ns) for name, one in list_files(folder).items()}


def list_files(folder: Path) -> dict[str, os.stat_result]:
    """List a folder's regular files by name. Links are not followed."""
    found = {}
    with os.scandir(folder) as entries:
        for entry in entries:
            with suppress(FileNotFoundError):
                if entry.is_file(follow_symlinks=False):
                    found[entry.name] = entry.stat(follow_symlinks=False)
    return found
