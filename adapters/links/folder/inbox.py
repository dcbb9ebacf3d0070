"""Poll one client's inbound folder, as adapters.links.folder.link describes."""

import asyncio
import errno
import hashlib
import os
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import ExitStack
from functools import partial
from os.path import normpath
from pathlib import Path
from typing import BinaryIO, Final, Literal

import structlog

from adapters.clock import monotonic
from adapters.durable_files import make_folder, remove_temporary, write_atomically
from adapters.file_links.faults import MISSING_FOLDER, describe_ignored
from adapters.file_links.intake import LARGE_BYTES, hash_file
from adapters.file_links.names import (
    DIGEST_MARK_LENGTH,
    is_unfinished,
    legible_name,
    tag_file_name,
)
from adapters.folder_record import FolderRecord
from adapters.folder_threads import FolderThread
from adapters.link import (
    Arrival,
    LargeFile,
    OversizedInput,
    Receive,
    UnroutedError,
)
from adapters.links.folder.files import (
    FileChangingError,
    FileIdentity,
    are_on_one_file_system,
    check_unchanged,
    list_names,
    move,
    open_complete,
    read_complete,
    stat_identity,
)
from adapters.links.folder.late_writers import LateWriteMonitor
from adapters.links.folder.settings import FolderClient
from adapters.messages import CodedText

FILES_PER_POLL_MAX: Final = 1_000
FILES_PER_GROUP_MAX: Final = 32

_FOLDER: Final = ""
"""The file name under which errors of the folder itself are recorded."""

WRITING_SECONDS_MAX: Final = 120.0
"""The time that a client may spend writing one file before a warning is raised."""

_log = structlog.get_logger(__name__)


RefuseTooLarge = Callable[[OversizedInput], Awaitable[None]]
WaitUntilSafe = Callable[[str], Awaitable[None]]
TakeInSections = Callable[[LargeFile], Awaitable[bool]]


class FolderInbox:
    """The poller of one client's inbound folder."""

    def __init__(
        self,
        client: FolderClient,
        refuse_too_large: RefuseTooLarge,
        take_in_sections: TakeInSections,
        record: FolderRecord,
    ) -> None:
        self.client = client
        self.is_ready = False
        self.has_polled = False
        self.thread = FolderThread()
        self._record = record
        self._refuse_too_large = refuse_too_large
        self._take_in_sections = take_in_sections
        self._trouble: dict[str, str] = {}
        """What was logged, by name, so that it is logged once."""
        self.strangers: set[str] = set()
        """Names that no pattern takes."""
        self._others: set[str] = set()
        """Those of the last look, which may be about to get another name."""
        self._taken: dict[str, tuple[FileIdentity, Path]] = {}
        """Files that are received and could not be moved yet, and where to: not received twice in one run."""
        self._growing: dict[str, float] = {}
        """Since when files are known that somebody still writes: no trouble until that takes long."""
        self._late = LateWriteMonitor()
        self._is_grouping = False
        self.unrouted = 0
        """The number of files with input that no firm has got."""

    @property
    def lacks_folder(self) -> bool:
        """Whether one of the client's folders cannot be used."""
        return _FOLDER in self._trouble

    async def serve(self, receive: Receive, unbroken: asyncio.Lock, wait: WaitUntilSafe | None) -> None:
        """Poll until cancelled. unbroken: held while files are processed. wait: see GroupingLink."""
        size = FILES_PER_GROUP_MAX if wait is not None else 1
        self._is_grouping = wait is not None
        while True:
            self.is_ready = self.is_ready or await self._prepare()
            names = await self._names() if self.is_ready else []
            moved = False
            for first in range(0, len(names), size):
                async with unbroken:
                    taken = [name for name in names[first : first + size] if await self._take(name, receive)]
                    if taken and wait is not None:
                        await wait(self.client.client)
                    for name in taken:
                        moved |= await self._clear(self.client.in_folder / name)
            self.has_polled |= not moved or len(names) < FILES_PER_POLL_MAX
            if not moved:
                await asyncio.sleep(self.client.poll_seconds)

    async def _prepare(self) -> bool:
        try:
            for folder in self.client.folders:
                await self.thread.run(folder, self._record.verify, folder)
            await self.thread.run(self.client.out_folder, _prepare_folders, self.client)
        except OSError as error:
            self._note(_FOLDER, error)
            return False
        return True

    async def _names(self) -> list[str]:
        # Stuck files do not count towards the limit, so that they cannot hide the others.
        count_max = FILES_PER_POLL_MAX + len(self._trouble.keys() | self._growing.keys())
        try:
            names, others = await self.thread.run(self.client.in_folder, self._list, count_max)
            if self.client.sharing:
                self.unrouted = await self.thread.run(self.client.error_folder, self._count_unrouted)
        except OSError as error:
            self._note(_FOLDER, error)
            return []
        if self._late:
            await self.thread.run(self.client.archive_folder, self._late.poll)
        self._note_strangers({name for name in others if not is_unfinished(name)})
        closed = await self.thread.run(self.client.out_folder, self._find_unwritable)
        if closed is not None:
            self._note(_FOLDER, closed)
        known = {*names, _FOLDER} if closed is not None else set(names)
        for gone in (self._taken.keys() | self._trouble.keys() | self._growing.keys()) - known:
            self._forget(gone)
        return names

    def _list(self, count_max: int) -> tuple[list[str], list[str]]:
        self._record.verify(self.client.in_folder)
        return list_names(self.client.in_folder, self._accepts_name, count_max)

    def _count_unrouted(self) -> int:
        try:
            return sum(not is_unfinished(one.name) for one in self.client.unrouted_folder.iterdir())
        except (FileNotFoundError, NotADirectoryError):
            return 0

    def _find_unwritable(self) -> OSError | None:
        """Return the error that keeps files from being written or archived, such as an unmounted share."""
        for folder in (self.client.out_folder, self.client.error_folder, self.client.archive_folder):
            self.thread.note_progress(folder)
            try:
                self._record.verify(folder)
            except OSError as error:
                return error
            if not os.access(folder, os.W_OK | os.X_OK):
                code = errno.ENOTDIR if folder.is_file() else errno.EACCES
                return OSError(code, os.strerror(code), str(folder))
        return None

    def _note_strangers(self, names: set[str]) -> None:
        """Log, once, each file that has matched no pattern in two consecutive polls."""
        for name in sorted((names & self._others) - self.strangers):
            patterns = list(self.client.patterns)
            _log.warning("file_not_taken", client=self.client.client, file=legible_name(name), taken=patterns)
        self.strangers, self._others = names & self._others, names

    def faults(self) -> Iterator[str]:
        """Describe each file that is not being processed, and how to fix it."""
        for name, reason in sorted(self._trouble.items()):
            code = "link_file_unusable" if name else "link_folder_unusable"
            yield CodedText(
                code, file=legible_name(name), folder=self._shown, client=self.client.client, reason=reason
            )
        if self.unrouted:
            folder = normpath(self.client.unrouted_folder)
            yield CodedText("link_unrouted", client=self.client.client, folder=folder, count=self.unrouted)
        if self.strangers:
            yield describe_ignored(self.strangers, self._shown, self.client)

        for file in self._late.grown_files():
            yield (
                f"a program continued writing {legible_name(file.name)} after a pause, when the node had "
                f"already read it, so the end was not read: move it from {normpath(file.parent)} to "
                f"{self._shown} when it is complete"
            )

    @property
    def _shown(self) -> str:
        return normpath(self.client.in_folder)

    def _accepts_name(self, name: str) -> bool:
        return not is_unfinished(name) and self.client.takes(name)

    async def _take(self, name: str, receive: Receive) -> bool:
        """Receive a file and return whether it is to be moved away. Errors from `receive` propagate."""
        file = self.client.in_folder / name
        try:
            identity = await self.thread.run(file.parent, stat_identity, file)
        except FileNotFoundError:
            return False  # the client removed it
        except OSError as error:
            return self._note(name, error)
        if self._taken.get(name, (None,))[0] != identity:
            try:
                target = await self._hand_over(file, identity, receive)
            except UnroutedError as error:
                target = await self._keep_unrouted(name, identity, error.files)
            if target is None:
                return False
            self._taken[name] = (identity, target)
        return True

    async def _hand_over(self, file: Path, identity: FileIdentity, receive: Receive) -> Path | None:
        """Submit the file, or reject it if too large. Return its destination, or None if it stays."""
        if identity.size > self.client.sectioned_bytes_max:
            return await self._refuse(file.name, identity)
        raw = None
        try:
            digest = await self._in_sections(file, identity) if identity.size > LARGE_BYTES else ""
            if not digest:
                if identity.size > self.client.bytes_max:
                    return await self._refuse(file.name, identity)
                raw, digest = await self.thread.run(file.parent, _read_with_digest, file, identity)
        except OSError as error:
            self._note(file.name, error)
            return None
        if raw is not None:  # outside the try: errors from `receive` must propagate
            origin = _origin(file, identity, digest)
            await receive(
                Arrival(
                    self.client.client,
                    origin,
                    raw,
                    name=legible_name(file.name),
                    is_grouped=self._is_grouping,
                )
            )
        return self.client.archive_folder / tag_file_name(file.name, digest[:DIGEST_MARK_LENGTH])

    async def _keep_unrouted(
        self, name: str, identity: FileIdentity, files: Mapping[str, bytes]
    ) -> Path | None:
        """Keep what no firm has got of a file. Return the file's destination, or None if it stays."""
        folder, mark = self.client.unrouted_folder, f"{identity.inode:x}-{identity.changed_ns:x}"

        def write() -> None:
            self._record.verify(self.client.error_folder)
            make_folder(folder)
            remove_temporary(folder)
            for reason, raw in files.items():
                write_atomically(folder, tag_file_name(name, f"{mark}.{reason}"), raw)

        try:
            await self.thread.run(folder, write)
        except OSError as error:
            self._note(name, error)
            return None
        _log.warning("messages_unrouted", client=self.client.client, file=legible_name(name))
        if files:
            return self.client.archive_folder / tag_file_name(name, mark)
        return folder / tag_file_name(name, f"{mark}.unreadable")

    async def _in_sections(self, file: Path, identity: FileIdentity) -> str:
        """Submit a large file in sections. Return its digest, or "" if it must be read whole."""
        opened, check = await self.thread.run(file.parent, self._open_locally, file, identity)
        with opened:
            digest = await asyncio.to_thread(hash_file, opened)
            large = LargeFile(
                client=self.client.client,
                origin=_origin(file, identity, digest),
                digest=digest,
                name=legible_name(file.name),
                file=opened,
                check=check,
            )
            return digest if await self._take_in_sections(large) else ""

    def _open_locally(self, file: Path, identity: FileIdentity) -> tuple[BinaryIO, Callable[[], None]]:
        """Open a large file, or a copy if it is on a share; return it with its `LargeFile.check`."""
        opened = open_complete(file, identity)
        if (folder := self._record.find_copy_folder(opened)) is None:
            return opened, partial(check_unchanged, opened, identity)
        with opened, ExitStack() as on_failure:
            copy = on_failure.enter_context(self.thread.copy_locally(opened, folder))
            check_unchanged(opened, identity)
            on_failure.pop_all()
        return copy, lambda: None

    async def _refuse(self, name: str, identity: FileIdentity) -> Path:
        if self.client.sharing:  # a rejection would belong to one firm
            raise UnroutedError({})
        target = self.client.error_folder / tag_file_name(name, str(identity.changed_ns))
        oversized = OversizedInput(
            client=self.client.client,
            origin=f"{legible_name(name)}:{identity.size}:{identity.changed_ns}",
            name=legible_name(name),
            size=identity.size,
            size_max=self.client.bytes_max,
            kept_as=legible_name(target.name),
        )
        await self._refuse_too_large(oversized)
        return target

    async def _clear(self, file: Path) -> bool:
        identity, target = self._taken[file.name]
        try:
            await self.thread.run(file.parent, self._move, file, target, identity)
        except OSError as error:
            return self._note(file.name, error)
        self._forget(file.name)
        return True

    def _move(self, file: Path, target: Path, identity: FileIdentity) -> None:
        move(file, target, identity)
        self._late.watch(target, identity)

    def _forget(self, name: str) -> None:
        self._taken.pop(name, None)
        self._trouble.pop(name, None)
        self._growing.pop(name, None)

    def _note(self, name: str, error: OSError) -> Literal[False]:
        """Log a file or folder error, unless it is the same as last time."""
        if isinstance(error, FileChangingError):
            now = monotonic()
            if now - self._growing.setdefault(name, now) < WRITING_SECONDS_MAX:
                return False
        reason = describe_error(error)
        if name == _FOLDER:
            reason = f"{normpath(error.filename or self.client.in_folder)}: {reason}"
        if isinstance(error, PermissionError):
            reason += ": give the node's user read and write access"
        elif isinstance(error, FileNotFoundError | FileExistsError | NotADirectoryError) and name == _FOLDER:
            reason += f": {MISSING_FOLDER}"
        if self._trouble.get(name) != reason:
            self._trouble[name] = reason
            _log.warning("folder_held_up", client=self.client.client, file=legible_name(name), reason=reason)
        return False


def _prepare_folders(client: FolderClient) -> None:
    """Remove temporary files. Raises OSError, also if the folders span file systems."""
    for folder in (client.out_folder, client.error_folder):
        remove_temporary(folder)
    if not are_on_one_file_system(client.in_folder, client.archive_folder, client.error_folder):
        raise OSError("the folders `in`, `archive` and `error` must be on one file system")


def _read_with_digest(file: Path, identity: FileIdentity) -> tuple[bytes, str]:
    raw = read_complete(file, identity)
    return raw, hashlib.sha256(raw).hexdigest()


def _origin(file: Path, identity: FileIdentity, digest: str) -> str:
    """Build a file's origin id. The same content dropped again gets a new id and a new answer."""
    return f"{legible_name(file.name)}:{identity.inode}.{identity.changed_ns}:{digest}"


def describe_error(error: OSError) -> str:
    """Return the cause of a file error, without its path."""
    return error.strerror or str(error)
