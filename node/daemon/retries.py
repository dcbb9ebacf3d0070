"""Retries work that was set aside: at each start, on `yakujo node retry`, and when a day's file is back."""

import asyncio
import sqlite3
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from adapters.clock import epoch_microseconds
from node.core.store.awaited_days import watch_day_files
from node.core.store.set_aside import (
    REPLAYED,
    WorkItem,
    WorkKind,
    clear_other_alarms,
    dismiss,
    list_failed,
    remove,
    savepoint,
    set_aside,
    update_replayed_alarms,
)
from node.core.store.store import STORE_FILE, Store
from node.daemon.reload import OperatorResult
from node.pipeline.inbound.client_changes import ClientServices
from node.pipeline.inbound.failed_messages import queue_retry
from node.pipeline.outbound.retryable import retry_copies, retry_reply
from node.pipeline.replica.assembly import TAKEN_UP_MAX
from node.pipeline.replica.entry_applier import EntryApplier, EntryHandlers
from node.pipeline.replica.failed_entries import (
    LEDGER_WORK,
    follows_matching,
    resume_waiting,
    retry_ledger_work,
)
from node.pipeline.replica.replica import Replica
from node.pipeline.settlement.checks.inherited_instructions import keep_instruction
from node.pipeline.settlement.dispatch.dismissals import record_dismissal

ITEMS_PER_TRANSACTION = 10  # an item may be all instructions of a block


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
        if any(one.item.detail == REPLAYED for one in failed):  # a standby has no alarm for these
            await self._store.write(update_replayed_alarms)
        # Matching was already retried, before the ledger was read.
        earlier = (one.item for one in failed if one.noted < started and one.item.detail != REPLAYED)
        await self._retry([item for item in earlier if item.kind is not WorkKind.MATCHING])

    async def watch_day_files(self) -> None:
        """Retry the work that waits for an archived day's file once that is intact again, until cancelled."""
        await self._caught_up.wait()
        await watch_day_files(self._store, self._path, tuple(WorkKind), self._retry)

    async def retry_all(self) -> OperatorResult:
        """Retry all set-aside work, and clear the alarms of internal errors that do not recur."""
        await self._store.write(clear_other_alarms)
        items = [one.item for one in await self._store.write(list_failed)]
        result = await self._retry_and_report([item for item in items if item.detail != REPLAYED])
        held = (
            f"{one.id}: {one.subject} needs --release or --dismiss" for one in items if one.detail == REPLAYED
        )
        return OperatorResult(done=result.done, refused=(*result.refused, *held))

    async def release(self, name: str) -> OperatorResult:
        """Process the replayed message with this id, or all those of the client with this name."""
        waiting = (one.item for one in await self._store.write(list_failed))
        if not (items := [one for one in waiting if one.detail == REPLAYED and name in (one.id, one.client)]):
            return OperatorResult(
                refused=(f"{name} names no replayed message: see `yakujo node retry --list`",)
            )
        result = await self._retry_and_report(items)
        await self._store.write(update_replayed_alarms)
        return result

    async def _retry_and_report(self, items: Sequence[WorkItem]) -> OperatorResult:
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
            await _resume_matching(self._store, self._handlers, self._application, items, self._changed)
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
            elif not follows_matching(connection, item) and remove(connection, item):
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
            case kind if kind in LEDGER_WORK:
                retry_ledger_work(connection, item, self._application.retry_entry)
            case _:
                self._handlers.results.retry(connection, item)


async def resume_on_standby(
    store: Store, handlers: EntryHandlers, replica: Replica, data_folder: Path
) -> None:
    """Resume a standby's work once a day's file is back, until cancelled. Answers wait for a takeover."""
    application = replica.application

    async def retry(items: Sequence[WorkItem]) -> None:
        await store.write(partial(resume_waiting, retry_entry=application.retry_entry))
        await _resume_matching(store, handlers, application, items, asyncio.Event())

    await replica.caught_up.wait()
    await watch_day_files(store, data_folder / STORE_FILE, (*LEDGER_WORK, WorkKind.MATCHING), retry)


async def _resume_matching(
    store: Store,
    handlers: EntryHandlers,
    application: EntryApplier,
    items: Sequence[WorkItem],
    changed: asyncio.Event,
) -> None:
    """Match and attest the deferred submissions, if any of the items holds some."""

    def match_batch(connection: sqlite3.Connection) -> int:
        handlers.results.invalidate_workers()
        done = application.apply_deferred(connection, TAKEN_UP_MAX)
        resume_waiting(connection, application.retry_entry)
        application.finish(connection)
        return done

    if any(item.kind is WorkKind.MATCHING for item in items):
        await store.write(handlers.deferral.release)
        while await store.write(match_batch):
            changed.set()


def _dismiss(connection: sqlite3.Connection, name: str) -> OperatorResult:
    if keep_instruction(connection, name):
        return OperatorResult(done=(f"{name}: the instruction stays as it was sent",))
    item = next((one.item for one in list_failed(connection) if one.item.id == name), None)
    if item is None:
        return OperatorResult(
            refused=(f"nothing with the id {name} is set aside: see `yakujo node retry --list`",)
        )
    if item.kind is WorkKind.MATCHING:
        return OperatorResult(
            refused=(f"{name}: matching cannot be skipped, as all nodes must reach one result",)
        )
    dismiss(connection, item)
    record_dismissal(connection, item)
    update_replayed_alarms(connection)
    return OperatorResult(done=(f"{name}: dismissed {item.subject}",))
