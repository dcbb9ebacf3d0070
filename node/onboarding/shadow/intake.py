"""Import a shadow node's input: copies of clients' messages and of the old system's answers.

The folders are only read. A growing file, such as a log, is resumed where the last read ended. After a crash
the same copies get the same names, so they count once.
"""

import asyncio
import hashlib
import os
import stat
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import structlog

from adapters.clock import monotonic
from adapters.file_links.intake import LARGE_BYTES
from adapters.file_links.names import is_unfinished
from adapters.link import Arrival, LargeFile, Receive
from adapters.links.copies.settings import CopiesLinkSettings
from adapters.links.folder.files import FileChangingError, FileIdentity, check_unchanged, open_complete
from adapters.links.folder.inbox import TakeInSections
from node.core.store import delivery_table
from node.core.store.store import Store
from node.onboarding.fix_tools.clients import uses_fix
from node.onboarding.shadow.copied_files import CopiedMessages, read_copies
from node.onboarding.shadow.old_answers import ImportedFile, OldAnswerStore
from node.pipeline.clients.client import Client
from node.pipeline.inbound.client_changes import ClientServices

TOGETHER = 64  # messages written to disk concurrently
PAUSE_SECONDS = 1.0

File = tuple[Path, FileIdentity]

log = structlog.get_logger(__name__)


class ShadowIntake:
    """The task that polls the copy folders of a shadow node's clients. folder: the node's data folder."""

    def __init__(self, serving: ClientServices, store: Store, folder: Path) -> None:
        self._serving = serving
        self._store = store
        self._folder = folder

    async def run(self, receive: Receive, take_in_sections: TakeInSections) -> None:
        """Import new copies until cancelled."""
        next_look: dict[str, float] = {}
        with OldAnswerStore(self._folder) as record:
            copies = _Copies(record, receive, take_in_sections)
            while True:
                for name, client in dict(self._serving.clients).items():
                    if monotonic() >= next_look.get(name, 0.0):
                        next_look[name] = monotonic() + await copies.poll(client)
                await self._store.write(delivery_table.mark_all_delivered)  # a shadow delivers nothing
                await asyncio.sleep(PAUSE_SECONDS)


class _Copies:
    """Importer of the files in all clients' copy folders."""

    def __init__(self, record: OldAnswerStore, receive: Receive, take_in_sections: TakeInSections) -> None:
        self._record = record
        self._receive = receive
        self._take_in_sections = take_in_sections
        self._taken: dict[str, dict[str, ImportedFile]] = {}
        self._faults: dict[str, str] = {}

    async def poll(self, client: Client) -> float:
        """Import a client's new files, sent messages first; return the seconds until the next poll."""
        link = client.settings.link
        assert isinstance(link, CopiesLinkSettings), "a shadow has no other clients"
        if client.name not in self._taken:
            self._taken[client.name] = self._record.load_imported(client.name)
        for folder, is_sent in ((link.sent_folder, True), (link.answered_folder, False)):
            files = await asyncio.to_thread(_find_new_files, folder, self._taken[client.name])
            large = LARGE_BYTES if is_sent and not uses_fix(client.settings) else sys.maxsize
            for lot in _batch_files(files, large):
                if lot[0][1].size <= large or not await self._is_taken_in_sections(client, *lot[0]):
                    await self._take(client, lot, is_sent=is_sent)
        return link.poll_seconds

    async def _take(self, client: Client, files: Sequence[File], *, is_sent: bool) -> None:
        """Submit the messages in some files, and only then record the files, so a crash loses nothing."""
        read = await asyncio.to_thread(self._read, client, files, is_sent=is_sent)
        sent = [one for _, _, found in read for one in found.sent]
        arrivals = [Arrival(client.name, f"copy:{origin}", raw) for origin, raw in sent]
        for first in range(0, len(arrivals), TOGETHER):
            await asyncio.gather(*(self._receive(one) for one in arrivals[first : first + TOGETHER]))
        taken = {
            str(path): ImportedFile(replace(file, size=found.size), found.done) for path, file, found in read
        }
        answers = [one for _, _, found in read for one in found.answered]
        await asyncio.to_thread(self._record.save, client.name, taken, answers)
        self._taken[client.name] |= taken

    async def _is_taken_in_sections(self, client: Client, path: Path, file: FileIdentity) -> bool:
        """Import a very large file section by section; return False if it must be read whole."""
        try:
            with await asyncio.to_thread(open_complete, path, file) as opened:
                digest = await asyncio.to_thread(_digest_of, path)
                large = LargeFile(
                    client=client.name,
                    origin=f"copy:{path.name}:{file.changed_ns}:{digest}",
                    digest=digest,
                    name=path.name,
                    file=opened,
                    check=partial(check_unchanged, opened, file),
                )
                if not await self._take_in_sections(large):
                    return False
        except OSError:
            return False  # the whole-file read will report the error
        taken = {str(path): ImportedFile(file, file.size)}
        await asyncio.to_thread(self._record.save, client.name, taken, ())
        self._taken[client.name] |= taken
        return True

    def _read(
        self, client: Client, files: Sequence[File], *, is_sent: bool
    ) -> list[tuple[Path, FileIdentity, CopiedMessages]]:
        """Read the files' messages, skipping files that cannot be read yet."""
        found = []
        for path, file in files:
            before = self._taken[client.name].get(str(path))
            has_grown = before and before.identity.inode == file.inode and before.identity.size < file.size
            done = before.done if before and has_grown else 0
            try:
                found.append((path, file, read_copies(path, file, client.settings, done, is_sent=is_sent)))
            except FileChangingError:
                continue  # retried at the next poll
            except OSError as error:
                self._note(str(path), client.name, error)
        return found

    def _note(self, path: str, client: str, error: OSError) -> None:
        """Log why a file cannot be read, once until the reason changes."""
        reason = error.strerror or str(error)
        if self._faults.get(path) != reason:
            self._faults[path] = reason
            log.warning("shadow_copy_unreadable", client=client, file=path, reason=reason)


def _batch_files(files: Sequence[File], large: int) -> Iterator[list[File]]:
    """Group files into batches; a file above `large` bytes gets its own."""
    lot: list[File] = []
    for one in files:
        if lot and (len(lot) == TOGETHER or max(one[1].size, lot[-1][1].size) > large):
            yield lot
            lot = []
        lot.append(one)
    if lot:
        yield lot


def _digest_of(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def _find_new_files(folder: Path, taken: Mapping[str, ImportedFile]) -> list[File]:
    """List the new or changed files under a folder, oldest first."""
    files = ((path, file) for path, file in _files(folder) if _is_new(taken.get(str(path)), file))
    return sorted(files, key=lambda found: (found[1].changed_ns, str(found[0])))


def _is_new(known: ImportedFile | None, file: FileIdentity) -> bool:
    return known is None or known.identity != file


def _files(folder: Path) -> Iterator[File]:
    for root, folders, names in os.walk(folder):
        folders[:] = [name for name in folders if not name.startswith(".")]
        for name in names:
            path = Path(root, name)
            try:
                status = path.lstat()
            except OSError:
                continue  # deleted meanwhile
            if stat.S_ISREG(status.st_mode) and status.st_size and not is_unfinished(name):
                yield path, FileIdentity(status.st_ino, status.st_size, status.st_mtime_ns)
