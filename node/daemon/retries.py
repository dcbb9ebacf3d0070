"""Retries work that was set aside: once after each start, and when an operator runs `yakujo retry`."""

import asyncio
import sqlite3
import time
from collections.abc import Sequence
from functools import partial

from node.core.store.set_aside import (
    WorkItem,
    WorkKind,
    clear_other_alarms,
    dismiss,
    list_failed,
    remove,
    savepoint,
    set_aside,
)
from node.daemon.reload import OperatorResult
from node.pipeline.inbound.client_changes import ClientServices
from node.pipeline.inbound.failed_messages import queue_retry
from node.pipeline.outbound.retryable import retry_copies, retry_reply
from node.pipeline.replica.assembly import TAKEN_UP_MAX
from node.pipeline.replica.entry_applier import EntryHandlers
from node.pipeline.replica.replica import Replica
from node.pipeline.settlement.holds import dismiss_hold

ITEMS_PER_TRANSACTION = 200


class FailedWorkRetrier:
    """Retries or dismisses the work that a running node has set aside after an error.

    changed: set when the outbox or the deliveries may have grown.
    """

    def __init__(
        self, serving: ClientServices, handlers: EntryHandlers, replica: Replica, changed: asyncio.Event
    ) -> None:
        self._serving = serving
        self._store = serving.store
        self._handlers = handlers
        self._application = replica.application
        self._caught_up = replica.caught_up
        self._changed = changed
        self._turn = asyncio.Lock()

    async def run_once(self) -> None:
        """Retry the work set aside before this start, once the node has caught up with the ledger."""
        started = time.time_ns() // 1000
        await self._caught_up.wait()
        failed = await self._store.write(list_failed)
        # Matching was already retried, before the ledger was read.
        earlier = (one.item for one in failed if one.noted < started)
        await self._retry([item for item in earlier if item.kind is not WorkKind.MATCHING])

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


def _dismiss(connection: sqlite3.Connection, name: str) -> OperatorResult:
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
