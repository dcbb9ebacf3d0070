"""Store files with very many rows a section at a time, each once the previous one is processed.

So neither memory nor the outbox grows with the file, and other clients' messages interleave with it. A
section is identified by its file and offset. After a crash the link delivers the file again, and sections
already stored are skipped.
"""

import asyncio
import hashlib
import sqlite3
from collections.abc import Callable
from functools import partial

import structlog

from adapters.clock import epoch_microseconds
from adapters.link import LargeFile
from adapters.sections import FileSection, FileSurvey, pack_section
from node.core.base.freed_memory import release_freed_memory
from node.core.store import raw_table
from node.core.store.file import CACHE_KIB
from node.core.store.store import Store, drop_setting, save_setting, settings_matching
from node.pipeline.clients.client import Client
from node.pipeline.clients.unapplied_messages import FILE_PROGRESS, FileProgress
from node.pipeline.publishing.outbox import has_more_than

OUTBOX_MAX = 400
"""The most outbox entries that a client may have before the next section of its file is read."""
CACHE_KIB_MEANWHILE = 8_192
"""The SQLite cache size while a large file loads: its scattered rows would fill any cache."""
LOOK_SECONDS = 0.05


log = structlog.get_logger(__name__)


class LargeFileLoader:
    """Stores large files by section. stored: called per section."""

    def __init__(self, store: Store, stored: Callable[[], None]) -> None:
        self._store = store
        self._stored = stored

    async def take(self, client: Client, large: LargeFile, survey: FileSurvey) -> None:
        """Store all sections of a file. Raises OSError where the file changes meanwhile."""
        log.info("large_file_started", client=client.name, file=large.name, rows=survey.rows)
        try:
            for section in survey.sections:
                await self._take(client, large, section, survey.rows)
            while self._store.read(partial(raw_table.is_unread, client=client.name)):  # noqa: ASYNC110 - as below
                await asyncio.sleep(LOOK_SECONDS)
        except OSError:
            await self.clear_progress(client.name)
            raise
        await self.clear_progress(client.name)
        log.info("large_file_finished", client=client.name, file=large.name, rows=survey.rows)

    async def _take(self, client: Client, large: LargeFile, section: FileSection, rows: int) -> None:
        last = section.rows_before + section.rows
        origin = f"{large.origin} rows {section.rows_before + 1}-{last}"
        if self._store.read(partial(raw_table.find, client=client.name, origin=origin)) is not None:
            return
        while self._store.read(partial(_is_busy, client=client)):  # noqa: ASYNC110 - the store has no event for this
            await asyncio.sleep(LOOK_SECONDS)
        raw = await asyncio.to_thread(pack_section, section, large.file, large.digest)
        large.check()
        progress = FileProgress(client=client.name, name=large.name, rows=rows, stored=last)
        await self._store.write(partial(_keep, origin=origin, raw=raw, progress=progress))
        self._stored()
        await asyncio.to_thread(release_freed_memory)

    async def clear_progress(self, client: str = "*") -> None:
        """Clear the progress record of this client's large file, or of all clients'."""
        await self._store.write(partial(_forget, client=client))


def _is_busy(connection: sqlite3.Connection, client: Client) -> bool:
    """Return whether the client has more than one unread arrival, or too many outbox entries."""
    if raw_table.is_unread(connection, client.name, more_than=1):
        return True
    return has_more_than(connection, client.institution.lei, OUTBOX_MAX)


def _keep(connection: sqlite3.Connection, origin: str, raw: bytes, progress: FileProgress) -> None:
    now, digest = epoch_microseconds(), hashlib.sha256(raw).hexdigest()
    raw_table.insert(connection, progress.client, origin, now, digest, raw, state="stored")
    save_setting(connection, f"{FILE_PROGRESS}{progress.client}", progress.model_dump_json())
    connection.execute(f"PRAGMA cache_size = -{CACHE_KIB_MEANWHILE}")
    connection.execute("PRAGMA shrink_memory")  # the cached pages are rarely needed again


def _forget(connection: sqlite3.Connection, client: str) -> None:
    connection.execute(f"PRAGMA cache_size = -{CACHE_KIB}")
    for name in settings_matching(connection, f"{FILE_PROGRESS}{client}"):
        drop_setting(connection, name)
