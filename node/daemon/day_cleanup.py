"""Finish the destruction of a day: delete its files in the links' folders, and any arrivals that are left.

The order's own transaction cannot delete files, or arrivals that are still unread. Releases up to 0.7.0 left
all arrivals that had not reached the ledger. So each host records the days that it has cleaned, and goes on
with the others.
"""

import asyncio
import datetime
import os
import sqlite3
from collections import defaultdict
from collections.abc import Collection
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import Final

import structlog

from adapters.clock import epoch_microseconds, monotonic
from adapters.file_errors import describe_os_error
from adapters.file_links.settings import FileTransferSettings
from adapters.folder_record import name_folder
from adapters.folder_threads import FolderThread
from adapters.messages import CodedText
from node.consortium.network_state.ledger_time import to_local_time
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import ClientSettings
from node.core.keys.keyring import KeyRing
from node.core.store.alarms import active_alarms, clear_alarm, sync_alarms
from node.core.store.connections import connect_immutable
from node.core.store.store import STORE_FILE, Store
from node.pipeline.contracts.deferral import list_deferred_shreds
from node.pipeline.replica.destroyed_arrivals import (
    UNANSWERED,
    list_firms,
    mark_cleaned,
    purge_arrivals,
    read_cleaned_days,
)
from node.pipeline.replica.entry_applier import EntryHandlers

AGAIN_SECONDS: Final = 60.0  # until a day that is not clean is tried again
FOLDER_SECONDS: Final = 60.0  # for one folder, which may be on a share that hangs
UNANSWERED_MICROSECONDS: Final = 86_400 * 1_000_000  # for so long the alarm about them stands
_ALARM: Final = "not destroyed/files/"

log = structlog.get_logger(__name__)


class DayCleanup:
    """Cleans the destroyed days of the firms whose keys this node has."""

    def __init__(self, handlers: EntryHandlers, ring: KeyRing, store: Store, data_folder: Path) -> None:
        self._handlers = handlers
        self._ring = ring
        self._store = store
        self._data_folder = data_folder
        self._home = data_folder.parent if (data_folder.parent / NODE_FILE).exists() else data_folder
        self._tried = defaultdict[str, set[datetime.date]](set)
        self._purged = defaultdict[str, set[datetime.date]](set)
        self._threads = defaultdict[Path, FolderThread](FolderThread)

    def has_tried(self, lei: str, day: datetime.date) -> bool:
        """Return whether a day is clean, or an alarm says why not."""
        return day in self._tried[lei]

    async def run(self, look_seconds: float) -> None:
        """Clean each newly destroyed day at once, and retry the others, until cancelled."""
        next_retry = 0.0
        while True:
            if is_retry := monotonic() >= next_retry:
                next_retry = monotonic() + AGAIN_SECONDS
            for lei, days in tuple(
                self._handlers.network_state.shredded.items()
            ):  # the writer thread adds to it
                if self._ring.has_institution(lei) and (is_retry or not self._tried[lei].issuperset(days)):
                    await self._clean(lei, days)
            if is_retry and self._tried:
                await self._store.write(_expire_unanswered)
            await self._store.rest(look_seconds)

    async def _clean(self, lei: str, destroyed: Collection[datetime.date]) -> None:
        state, deferred = self._handlers.network_state, await self._store.write(list_deferred_shreds)
        ready = {day for day in destroyed if (lei, day) not in deferred}
        try:
            if not (days := ready - self._store.read(partial(read_cleaned_days, lei=lei))):
                return
            for day in sorted(days - self._purged[lei]):
                if await self._store.write(partial(purge_arrivals, state=state, lei=lei, day=day)):
                    self._purged[lei].add(day)
            purged, faults = days & self._purged[lei], await self._delete_files(lei, days)
            faults |= await asyncio.to_thread(self._find_old_stores, lei, days)
            await self._store.write(partial(sync_alarms, about=f"{_ALARM}{lei}/", found=faults))
            if await self._store.truncate_wal() and purged and not faults:
                await self._store.write(partial(mark_cleaned, lei=lei, days=purged))
        finally:
            self._tried[lei] |= ready

    async def _delete_files(self, lei: str, days: set[datetime.date]) -> dict[str, CodedText]:
        """Delete the files that were written on these days; return the alarms about those that are left."""
        state, faults = self._handlers.network_state, dict[str, CodedText]()
        firms, served = list_firms(state, lei), self._handlers.deliveries.served
        for client in (one.settings for one in (*served.clients, *served.removed)):
            for folder, must_stay in (
                self._list_folders(client).items() if client.institution in firms else ()
            ):
                sweep = partial(_sweep, folder, days, state.genesis.time_zone, deletes=not must_stay)
                fault = partial(CodedText, "alarm_destroyed_files", folder=name_folder(folder))
                try:
                    async with asyncio.timeout(FOLDER_SECONDS):
                        count = await self._threads[folder].run(folder, sweep)
                except TimeoutError:
                    faults[f"{_ALARM}{lei}/{client.name}"] = fault(reason=CodedText("destroyed_folder_hangs"))
                except OSError as error:
                    faults[f"{_ALARM}{lei}/{client.name}"] = fault(reason=describe_os_error(error))
                else:
                    if count and must_stay:
                        text = CodedText("alarm_destroyed_instructions", folder=name_folder(folder))
                        faults[f"{_ALARM}{lei}/{client.name}"] = text
                    elif count:
                        log.info("files_of_day_deleted", client=client.name, folder=folder.name, count=count)
        return faults

    def _find_old_stores(self, lei: str, days: set[datetime.date]) -> dict[str, CodedText]:
        """Return an alarm for each store that a repair has moved aside with one of these days.

        Only an operator may delete it: it can have messages that the repair could not salvage.
        """
        faults, zone = dict[str, CodedText](), self._handlers.network_state.genesis.time_zone
        for store in self._data_folder.glob(f"*/{STORE_FILE}"):
            cleaned = set[datetime.date]()
            with (
                suppress(sqlite3.Error),
                closing(connect_immutable(store)) as connection,
            ):  # it may be damaged
                cleaned = read_cleaned_days(connection, lei)
            with suppress(FileNotFoundError):
                written = max(one.stat().st_mtime_ns for one in (store, *store.parent.glob("*-wal")))
                if any(day <= to_local_time(written // 1000, zone).date() for day in days - cleaned):
                    text = CodedText("alarm_destroyed_old_store", folder=name_folder(store.parent))
                    faults[f"{_ALARM}{lei}/{store.parent.name}"] = text
        return faults

    def _list_folders(self, client: ClientSettings) -> dict[Path, bool]:
        """Return the node's own folders with a client's messages, each with whether its files must stay.

        A custodian may not have collected an instruction yet, and the trade would then fail to settle.
        """
        if not isinstance(link := client.link, FileTransferSettings):
            return {}
        kept = link.pickup_folder if client.instructions else None
        return {folder: folder == kept for folder in link.list_own_folders(self._home)}


def _sweep(folder: Path, days: Collection[datetime.date], time_zone: str, *, deletes: bool) -> int:
    """Count, and perhaps delete, a folder's files that were last written on these days. Raises OSError."""
    count = 0
    with suppress(FileNotFoundError), os.scandir(folder) as entries:  # its link reports a missing folder
        for entry in entries:
            with suppress(FileNotFoundError):  # the client has collected it
                written = max(entry.stat(follow_symlinks=False).st_mtime_ns // 1000, 0)
                if entry.is_file(follow_symlinks=False) and to_local_time(written, time_zone).date() in days:
                    count += 1
                    if deletes:
                        Path(entry.path).unlink()
    return count


def _expire_unanswered(connection: sqlite3.Connection) -> None:
    for alarm in active_alarms(connection, UNANSWERED):
        if epoch_microseconds() - alarm.raised > UNANSWERED_MICROSECONDS:
            clear_alarm(connection, alarm.key)
