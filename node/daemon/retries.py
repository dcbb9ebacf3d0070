"""Retries work that was set aside: after each start, on `yakujo retry`, and when a day's file is back."""

import asyncio
import sqlite3
from collections.abc import Sequence
from contextlib import closing, suppress
from functools import partial
from pathlib import Path

from adapters.clock import epoch_microseconds
from node.core.store.archived_days import ArchivedDayReader, read_store
from node.core.store.internal_errors import UNREADABLE_DAY
from node.core.store.set_aside import (
    FailedWork,
    WorkItem,
    WorkKind,
    clear_other_alarms,
    dismiss,
    list_failed,
    remove,
    savepoint,
    set_aside,
)
from node.core.store.store import STORE_FILE
from node.daemon.reload import OperatorResult
from node.pipeline.inbound.client_changes import ClientServices
from node.pipeline.inbound.failed_messages import queue_retry
from node.pipeline.outbound.retryable import retry_copies, retry_reply
from node.pipeline.replica.assembly import TAKEN_UP_MAX
from node.pipeline.replica.entry_applier import EntryHandlers
from node.pipeline.replica.replica import Replica
from node.pipeline.settlement.dispatch_record import dismiss_hold
from node.pipeline.settlement.inherited_instructions import keep_instruction

ITEMS_PER_TRANSACTION = 200
DAY_FILE_SECONDS = 5.0  # between looks at the files for which work waits


class FailedWorkRetrier:
    """Retries or dismisses the work that a running node has set aside after an error.

    changed: set when the outbox or the deliveries may have grown.
    """

    def __init__(
        self,
        serving: ClientServices,
        handlers: EntryHandlers,
        replica: Replica,
        changed: asyncio.Event,
        data_folder: Path,
    ) -> None:
        self._path = data_folder / STORE_FILE
        self._serving = serving
        self._store = serving.store
        self._handlers = handlers
        self._application = replica.application
        self._caught_up = replica.caught_up
        self._changed = changed
        self._turn = asyncio.Lock()

    async def run_once(self) -> None:
        """Retry the work set aside before this start, once the node has caught up with the ledger."""
        started = epoch_microseconds()
        await self._caught_up.wait()
        failed = await self._store.write(list_failed)
        # Matching was already retried, before the ledger was read.
        earlier = (one.item for one in failed if one.noted < started)
        await self._retry([item for item in earlier if item.kind is not WorkKind.MATCHING])

    async def watch_day_files(self) -> None:
        """Retry the work that waits for an archived day's file once that is intact again, until cancelled."""
        await self._caught_up.wait()
        checked: dict[str, object] = {}
        while True:
            await asyncio.sleep(DAY_FILE_SECONDS)
            failed = [one for one in self._store.read(list_failed) if one.error.startswith(UNREADABLE_DAY)]
            if not failed:
                checked.clear()
            elif back := await asyncio.to_thread(_list_restored, self._path, failed, checked):
                await self._retry(back)

    async def retry_all(self) -> OperatorResult:
        """Retry all set-aside work, and clear the alarms of internal errors that do not recur."""
        await self._store.write(clear_other_alarms)
        items = [one.item for one in await self._store.write(list_failed)]
        await self._retry(items)
        failing = {one.item.id: one.error for one in await self._store.write(list_failed)}
        return OperatorResult(
            done=tuple(f"{item.id}: retried {item.subject}" for item in items if item.id not in failing),
            refused=tuple(
                f"{item.id}: {item.subject} has failed again: {failing[item.id]}"
                for item in items
                if item.id in failing
            ),
        )

    async def dismiss(self, name: str) -> OperatorResult:
        """Give up the item with this id, which an operator has dealt with in another way."""
        return await self._store.write(partial(_dismiss, name=name))

    async def _retry(self, items: Sequence[WorkItem]) -> None:
        async with self._turn:
            async with self._serving.inbound.pause():
                for first in range(0, len(items), ITEMS_PER_TRANSACTION):
                    some = items[first : first + ITEMS_PER_TRANSACTION]
                    await self._store.write(partial(self._retry_some, items=some))
                    self._changed.set()
            if any(item.kind is WorkKind.MATCHING for item in items):
                await self._store.write(self._handlers.deferral.release)
                while await self._store.write(self._resume_matching):
                    self._changed.set()
            await self._serving.inbound.finish_retries()

    def _retry_some(self, connection: sqlite3.Connection, items: Sequence[WorkItem]) -> None:
        self._handlers.results.invalidate_workers()
        for item in items:
            client = self._serving.clients.get(item.client)
            if item.kind is WorkKind.MATCHING or (item.kind is WorkKind.REPLY and client is None):
                continue
            if item.kind is WorkKind.MESSAGE:
                queue_retry(connection, item)
            elif item.kind is WorkKind.INSTRUCTION:
                self._handlers.instructing.retry(connection, item)
            elif remove(connection, item):
                try:
                    with savepoint(connection):
                        self._retry_one(connection, item)
                except Exception as error:  # noqa: BLE001 - it is set aside again, with an alarm
                    set_aside(connection, item, error)

    def _retry_one(self, connection: sqlite3.Connection, item: WorkItem) -> None:
        deliveries = self._serving.deliveries
        match item.kind:
            case WorkKind.REPLY:
                retry_reply(connection, deliveries, self._serving.clients[item.client], item)
            case WorkKind.COPY:
                retry_copies(connection, deliveries, item)
            case WorkKind.ENTRY:
                self._application.retry_entry(connection, item)
            case _:
                self._handlers.results.retry(connection, item)

    def _resume_matching(self, connection: sqlite3.Connection) -> int:
        """Match and attest a batch of deferred submissions; return how many."""
        self._handlers.results.invalidate_workers()
        done = self._application.apply_deferred(connection, TAKEN_UP_MAX)
        self._application.finish(connection)
        return done


def _list_restored(store: Path, failed: Sequence[FailedWork], checked: dict[str, object]) -> list[WorkItem]:
    """List the items whose file is intact. checked: inode and change time of files that were read in vain."""
    back = list[WorkItem]()
    with closing(read_store(store)) as connection, closing(ArchivedDayReader(connection)) as days:
        for day in days.all():
            items = [one.item for one in failed if one.error == f"{UNREADABLE_DAY}{day.day}"]
            if not items or days.quick_fault(day) is not None:
                continue
            with suppress(OSError):  # it has gone again
                found = days.file_path(day).stat()
                if checked.get(day.day) == (found.st_ino, found.st_ctime_ns):
                    continue
                if days.fault(day) is None:
                    back += items
                else:
                    checked[day.day] = (found.st_ino, found.st_ctime_ns)
    return back


def _dismiss(connection: sqlite3.Connection, name: str) -> OperatorResult:
    if keep_instruction(connection, name):
        return OperatorResult(done=(f"{name}: the instruction stays as it was sent",))
    item = next((one.item for one in list_failed(connection) if one.item.id == name), None)
    if item is None:
        return OperatorResult(
            refused=(f"nothing with the id {name} is set aside: see `yakujo retry --list`",)
        )
    if item.kind is WorkKind.MATCHING:
        return OperatorResult(
            refused=(f"{name}: matching cannot be skipped, as all nodes must reach one result",)
        )
    dismiss(connection, item)
    dismiss_hold(connection, item)
    return OperatorResult(done=(f"{name}: dismissed {item.subject}",))
