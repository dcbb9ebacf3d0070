"""The link for clients that exchange files through four folders: in, out, error and archive.

In. A file counts when it has its final name and nobody writes it any more. Names that start with "." or end
in ".tmp", ".part" or the like are never taken. Files are taken in order of name, one at a time per client. A
file that has been received is moved to the archive, its name marked with its digest. A crash between the two
hands the same origin over again. A large file is offered a section at a time, so that it need not fit in
memory. One that is too large is never read: the refusal is asked for, and then the file is moved to the error
folder, marked with its time.

What cannot be taken - a symbolic link, a folder, a file without read permission - is logged once and left
where it is; it is looked at again at each poll, so that a permission mended is enough.

Out. Each delivery becomes one file named after its id, or after the file that all of it answers, refusals in
the error folder and all else in the out folder. To deliver an id again replaces the file by the same bytes;
where the client has taken the file away in the meantime it comes back, under the same name.

The folders may be on a share that is absent (adapters.folder_record) or hangs (adapters.folder_threads).
"""

import asyncio
import errno
import hashlib
import os
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import groupby
from os.path import normpath
from pathlib import Path
from typing import BinaryIO, Final, Literal

import structlog

from adapters.client_tasks import ClientTasks
from adapters.clock import monotonic
from adapters.durable_files import FileOrder, UnsyncedRenameError, remove_temporary
from adapters.file_links.faults import MISSING_FOLDER, describe_hanging_client, describe_ignored, join_faults
from adapters.file_links.intake import LARGE_BYTES, hash_file
from adapters.file_links.names import (
    DIGEST_MARK_LENGTH,
    REFUSAL,
    answer_name,
    is_unfinished,
    legible_name,
    tag_file_name,
)
from adapters.folder_record import FolderRecord
from adapters.folder_threads import FolderThread, resolve_folders
from adapters.link import (
    Arrival,
    ClientUnreachableError,
    Delivery,
    DeliveryInDoubtError,
    LargeFile,
    OversizedInput,
    Receive,
    RejectionHandler,
)
from adapters.links.folder.batches import write_batch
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
from adapters.links.folder.settings import FolderClient, FolderLinkSettings
from adapters.messages import CodedText

FILES_PER_POLL_MAX: Final = 1_000

_FOLDER: Final = ""
"""The file name under which errors of the folder itself are recorded."""

WRITING_SECONDS_MAX: Final = 120.0
"""The time that a client may spend writing one file before a warning is raised."""

_log = structlog.get_logger(__name__)


RefuseTooLarge = Callable[[OversizedInput], Awaitable[None]]
TakeInSections = Callable[[LargeFile], Awaitable[bool]]


async def _never_in_sections(_: LargeFile) -> bool:
    return False


class FolderLink:
    """The link that polls clients' inbound folders and writes their answers as files.

    refuse_too_large: answers a client whose file is too large, in that client's format; once it has returned
        the answer is safe. It may be called again with the same origin.
    take_in_sections: see RejectionHandler.ingest_in_sections. Raises ValueError where two clients have the
    same name or the same folder in, or one has no four folders.
    """

    def __init__(
        self,
        clients: Iterable[FolderClient],
        refuse_too_large: RefuseTooLarge,
        take_in_sections: TakeInSections = _never_in_sections,
        record: FolderRecord | None = None,
    ) -> None:
        chosen = list(clients)
        check_folders(chosen)
        self._record = record or FolderRecord()
        self._make_inbox = partial(
            _Inbox, refuse_too_large=refuse_too_large, take_in_sections=take_in_sections, record=self._record
        )
        self._inboxes = {client.client: self._make_inbox(client) for client in chosen}
        self._clients = {client.client: client for client in chosen}
        self._unwritten: dict[str, str] = {}
        """Why the last answer to a client could not be written."""
        self._orders = defaultdict[str, FileOrder](FileOrder)
        self._writers = defaultdict[tuple[Path, ...], FolderThread](FolderThread)
        """By a client's folders, so that after a reload no file overtakes one that hangs."""
        self._reported: set[str] = set()
        self._tasks = ClientTasks("folder", self._serve)
        self._tasks.start(self._inboxes)
        self._receive: Receive | None = None

    async def run(self, receive: Receive) -> None:
        """Poll for files until cancelled. File system errors are logged and retried."""
        self._receive = receive
        await self._tasks.run()

    async def _serve(self, client: str) -> None:
        assert self._receive is not None, "it runs"
        await self._inboxes[client].serve(self._receive, self._tasks.unbroken[client])

    async def prepare(self, clients: Mapping[str, FolderLinkSettings]) -> Sequence[str]:
        """Check that the clients' folders do not conflict; return the problem if they do."""
        try:
            await asyncio.to_thread(check_folders, _clients(clients))
        except ValueError as error:
            return (str(error),)
        return ()

    async def release(self, clients: Collection[str]) -> None:
        """Stop polling these clients' folders. A partly read large file is resumed later."""
        await self._tasks.end(clients)

    async def change(self, clients: Mapping[str, FolderLinkSettings]) -> None:
        """Switch to these clients, starting a polling task for each that has none."""
        self._clients = {client.client: client for client in _clients(clients)}
        await self._tasks.end([name for name in self._inboxes if name not in clients])
        fresh = [name for name in clients if name not in self._tasks]
        kept = {name: inbox for name, inbox in self._inboxes.items() if name in self._tasks}
        self._inboxes = {**kept, **{name: self._make_inbox(self._clients[name]) for name in fresh}}
        self._tasks.start(fresh)

    async def send(self, delivery: Delivery) -> None:
        """Write one file durably. Raises ClientUnreachableError where the folder cannot be written now."""
        await self.send_batch([delivery], lambda: None, lambda _: None)

    async def send_batch(
        self, lot: Sequence[Delivery], taken: Callable[[], None], begin: Callable[[int], None]
    ) -> None:
        """Write files in order, with one sync of their folder: see BatchLink."""
        client = self._clients[lot[0].client]
        order, thread = self._orders[client.client], self._writers[client.folders]
        for is_refusal, group in groupby(lot, lambda one: one.kind == REFUSAL):
            folder = client.error_folder if is_refusal else client.out_folder
            files = ((answer_name(one, client), one.raw) for one in group)
            try:
                await write_batch(folder, files, order, taken, begin, thread=thread, record=self._record)
            except OSError as error:
                fault = f"cannot write to {folder} of {client.client}: {_reason(error)}"
                self._unwritten[client.client] = f"answers cannot be delivered: {fault}"
                if isinstance(error, UnsyncedRenameError):
                    raise DeliveryInDoubtError(fault) from error
                raise ClientUnreachableError(fault) from error
        self._unwritten.pop(client.client, None)

    def collection_seconds(self, client: str) -> float | None:
        """Return the longest time that an answer waits for others; None if each is written at once."""
        settings = self._clients[client]
        return settings.answers_within_seconds if settings.answers_together else None

    def faults(self) -> dict[str, str]:
        """Return, by client, warnings about files not picked up and answers that cannot be written."""
        self._reported = self._list_unusable()
        found = {
            name: self._describe_hanging(inbox)
            or join_faults(*inbox.faults())
            or self._unwritten.get(name, "")
            for name, inbox in self._inboxes.items()
        }
        return {f"client {name}": text for name, text in found.items() if text}

    def has_new_faults(self) -> bool:
        """Return whether a client's folders have failed or returned since `faults` was last called."""
        return self._list_unusable() != self._reported

    def _list_unusable(self) -> set[str]:
        return {
            name for name, one in self._inboxes.items() if one.lacks_folder or self._describe_hanging(one)
        }

    def _describe_hanging(self, inbox: "_Inbox") -> str:
        return describe_hanging_client(inbox.client.client, inbox.thread, self._writers[inbox.client.folders])


def build_folder_link(
    clients: Mapping[str, FolderLinkSettings], state: Path, refusals: RejectionHandler
) -> FolderLink:
    """Build the link for all clients that exchange files. Raises ValueError if folders conflict."""
    record = FolderRecord(state.parent)
    return FolderLink(_clients(clients), refusals.reject_oversized, refusals.ingest_in_sections, record)


def _clients(clients: Mapping[str, FolderLinkSettings]) -> list[FolderClient]:
    return [
        FolderClient(client=name, **settings.model_dump(exclude_unset=True))
        for name, settings in clients.items()
    ]


def check_folders(clients: Sequence[FolderClient]) -> None:
    """Raise ValueError if clients share a name or inbound folder, or one's four folders overlap."""
    if len({client.client for client in clients}) != len(clients):
        raise ValueError("two clients have the same name: rename one")
    owners, real = dict[Path, str](), resolve_folders(one for client in clients for one in client.folders)
    for client in clients:
        folder = real[client.in_folder]
        if (other := owners.setdefault(folder, client.client)) != client.client:
            both = f"{other} and {client.client}"
            raise ValueError(f"clients {both} have the same in_folder, {folder}: give each client its own")
        if len({real[folder] for folder in client.folders}) != len(client.folders):
            names = "in_folder, out_folder, error_folder and archive_folder"
            raise ValueError(f"client {client.client}: {names} must be four different folders")


class _Inbox:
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

    @property
    def lacks_folder(self) -> bool:
        """Whether one of the client's folders cannot be used."""
        return _FOLDER in self._trouble

    async def serve(self, receive: Receive, unbroken: asyncio.Lock) -> None:
        """Poll for files until cancelled. unbroken: a lock held while a file is processed."""
        while True:
            self.is_ready = self.is_ready or await self._prepare()
            names = await self._names() if self.is_ready else []
            moved = False
            for name in names:
                async with unbroken:
                    moved |= await self._take(name, receive)
            if not moved:
                await asyncio.sleep(self.client.poll_seconds)

    async def _prepare(self) -> bool:
        try:
            for folder in self.client.folders:
                await self.thread.run(folder, self._record.create_once, folder)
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
        return list_names(self.client.in_folder, self._is_meant, count_max)

    def _find_unwritable(self) -> OSError | None:
        """Return the error that keeps files from being written or archived, such as an unmounted share."""
        for folder in (self.client.out_folder, self.client.error_folder, self.client.archive_folder):
            self.thread.note_progress(folder)
            try:
                self._record.verify(folder)
            except OSError as error:
                return error
            if not os.access(folder, os.W_OK | os.X_OK):
                return OSError(errno.EACCES, os.strerror(errno.EACCES), str(folder))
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

    def _is_meant(self, name: str) -> bool:
        return not is_unfinished(name) and self.client.takes(name)

    async def _take(self, name: str, receive: Receive) -> bool:
        """Receive a file and return whether it was moved away. Errors from `receive` propagate."""
        file = self.client.in_folder / name
        try:
            identity = await self.thread.run(file.parent, stat_identity, file)
        except FileNotFoundError:
            return False  # the client removed it
        except OSError as error:
            return self._note(name, error)
        if self._taken.get(name, (None,))[0] != identity:
            target = await self._hand_over(file, identity, receive)
            if target is None:
                return False
            self._taken[name] = (identity, target)
        return await self._clear(file)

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
            await receive(Arrival(self.client.client, origin, raw, name=legible_name(file.name)))
        return self.client.archive_folder / tag_file_name(file.name, digest[:DIGEST_MARK_LENGTH])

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
        reason = _reason(error)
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


def _reason(error: OSError) -> str:
    return error.strerror or str(error)
