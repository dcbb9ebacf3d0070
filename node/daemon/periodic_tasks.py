"""A node's periodic tasks: sign checkpoints, announce day keys, release overdue results, send reminders.

Nothing here interprets the ledger; it only decides when this node publishes.
"""

import asyncio
import datetime
import sqlite3
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import structlog

from adapters.clock import epoch_microseconds, monotonic
from node.consortium.encryption.chain_repair import ChainMonitor
from node.consortium.network.network_file import delegation_id
from node.core.base.named_tasks import run_together
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import DayKeysEntry
from node.core.store.decided_table import awaiting_counterparty
from node.core.store.due_marks import list_lanes
from node.core.store.outcome_table import count_allocations
from node.core.store.store import Job, Result, Store
from node.daemon.day_cleanup import DayCleanup
from node.operations.monitoring.securities_alarm import update_securities_alarm
from node.pipeline.clients.blotter_folder import BlotterFolder
from node.pipeline.contracts.deferral import list_deferred_shreds
from node.pipeline.publishing import workload
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.publishing.suspension import list_outdated_nodes, update_suspension_alarms
from node.pipeline.replica.entry_applier import EntryHandlers
from node.pipeline.replica.reminders import DeadlineMonitor
from node.pipeline.settlement.dispatch.silent_custodians import raise_silence_alarms
from node.pipeline.settlement.recovery.upgrade_review import review_inherited, review_replaced
from node.pipeline.settlement.status.allegements import share_allegements
from node.workflow.uploads.storage import delete_expired_uploads, delete_uploads

AGAIN = 0.1  # fraction of the usual interval while reminders are being sent, or work is due
ANNOUNCED_DAYS_MIN, ANNOUNCED_DAYS = 5, 10  # enough for a node that is down over a long weekend

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class TaskIntervals:
    """The intervals of periodic tasks, in seconds.

    stagger: the delay between members, so that one signs first and the others sign the same size. away: how
    long the ledger may be silent at start before clients are served without it; an election takes less.
    """

    look: float = 1.0
    stagger: float = 0.2
    announce: float = 10.0
    watch: float = 30.0
    away: float = 10.0


class PeriodicTasks:
    """Runs a node's periodic tasks, most of them only once it has caught up with the ledger.

    today: returns the business day. queued: set when there is something to publish. forget: purges a
    destroyed day from files outside the store. supervise: runs a named task and restarts it after a bug.
    """

    def __init__(
        self,
        sp: str,
        handlers: EntryHandlers,
        ring: KeyRing,
        store: Store,
        *,
        data_folder: Path,
        today: Callable[[], datetime.date],
        queued: asyncio.Event,
        caught_up: asyncio.Event,
        pace: TaskIntervals | None = None,
        forget: Callable[[], None] = lambda: None,
        supervise: Callable[[str, Callable[[], Awaitable[None]]], Coroutine[Any, Any, None]],
    ) -> None:
        self._sp = sp
        self._handlers = handlers
        self._ring = ring
        self._store = store
        self._data_folder = data_folder
        self._today = today
        self._queued = queued
        self._caught_up = caught_up
        self._pace = pace or TaskIntervals()
        self._forget = forget
        self._supervise = supervise
        self._reminders = DeadlineMonitor(sp, handlers)
        self._cleanup = DayCleanup(handlers, ring, store, data_folder)
        self._waiting_since: dict[int, float] = {}
        self._announced_until: dict[bytes, datetime.date] = {}

    async def run(self) -> None:
        """Run all periodic tasks until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._supervise("uploads", self._expire_uploads), name="uploads")
            await self._caught_up.wait()
            group.create_task(self._sign_checkpoints(), name="checkpoints")
            group.create_task(self._announce_keys(), name="keys of coming days")
            group.create_task(self._announce_contracts(), name="installed contracts")
            group.create_task(self._destroy_days(), name="destroyed days")
            for name, task in (
                ("provisional results", self._end_waits),
                ("day secrets", self._check_chains),
                ("deadlines", self._remind),
                ("custodians", self._follow_custodians),
                ("due work", self._take_due_work),
            ):
                group.create_task(self._supervise(name, task), name=name)

    async def run_on_standby(self) -> None:
        """Run the tasks that publish nothing, until cancelled: a standby must destroy days too."""
        await self._caught_up.wait()
        due_work = self._supervise("due work", self._take_due_work)
        await run_together((("destroyed days", self._destroy_days()), ("due work", due_work)))

    async def _expire_uploads(self) -> None:
        """Delete expired uploads periodically, even while the ledger is unavailable."""
        while True:
            await asyncio.to_thread(delete_expired_uploads, self._data_folder)
            await asyncio.sleep(self._pace.watch)

    async def _sign_checkpoints(self) -> None:
        members = [member.sp for member in self._handlers.network_state.genesis.members]
        rank = members.index(self._sp) if self._sp in members else len(members)
        await asyncio.sleep(rank * self._pace.stagger)
        while True:
            await self._store.rest(self._pace.look)
            await self._store.write(self._handlers.checkpoints.sign)
            self._queued.set()

    async def _announce_keys(self) -> None:
        while True:
            await self._store.write(partial(self._announce, today=self._today()))
            self._queued.set()
            await asyncio.sleep(self._pace.announce)

    def _announce(self, connection: sqlite3.Connection, today: datetime.date) -> None:
        """Queue the coming days' public keys for each institution that is running out of them."""
        network_state = self._handlers.network_state
        for lei in sorted(network_state.served_by(self._sp) & set(self._ring.keys.institutions)):
            announced = network_state.announced_days(lei, self._sp)
            days = [today + datetime.timedelta(days=number) for number in range(ANNOUNCED_DAYS)]
            own = next(d for d in network_state.now.by_lei[lei].delegations if d.sp == self._sp)
            called, needed = delegation_id(lei, own), days[:ANNOUNCED_DAYS_MIN]
            is_under_way = self._announced_until.get(called) in days[ANNOUNCED_DAYS_MIN - 1 :]
            if is_under_way or all(day in announced for day in needed):
                continue
            tree = self._ring.keys.institutions[lei].days
            keys = tuple(tree.key(day).public_bytes for day in days if day in tree)
            if len(keys) == len(days):  # future keys are never destroyed, but a key set may have no tree
                queue_public(connection, DayKeysEntry(called, days[0], keys))
                self._announced_until[called] = days[-1]

    async def _check_chains(self) -> None:
        monitor = ChainMonitor(self._handlers.network_state, self._handlers.secrets)

        def check(connection: sqlite3.Connection) -> None:
            may_rewind = not list_outdated_nodes(connection, self._handlers.network_state)
            for entry in monitor.check(connection, self._today(), may_rewind=may_rewind):
                queue_public(connection, entry)

        while True:
            await self._write(check)
            await asyncio.sleep(self._pace.announce)

    async def _announce_contracts(self) -> None:
        announce = self._handlers.own.announcements.announce_versions
        while True:
            await self._store.write(partial(announce, ids=self._handlers.deferral.versions.ids))
            self._queued.set()
            await asyncio.sleep(self._pace.announce)

    async def _destroy_days(self) -> None:
        clean = partial(self._cleanup.run, self._pace.look)
        async with asyncio.TaskGroup() as group:
            group.create_task(self._supervise("files of destroyed days", clean), name="day cleanup")
            await self._destroy_keys()

    async def _destroy_keys(self) -> None:
        """Destroy the day keys that institutions have ordered destroyed, after the act is committed.

        Each round checks all orders again, so that a crash leaves no key behind.
        """
        while True:
            for lei, days in tuple(
                self._handlers.network_state.shredded.items()
            ):  # copied, because the writer thread adds to it
                for day in days:
                    if self._ring.has_day(lei, day) and self._cleanup.has_tried(lei, day):
                        await self._destroy(lei, day)
            await self._store.rest(self._pace.look)

    async def _destroy(self, lei: str, day: datetime.date) -> None:
        """Destroy a day's key, once the store's WAL no longer holds the purged data."""
        if (lei, day) in await self._store.write(list_deferred_shreds):  # deferred entries still need the key
            return
        if await self._store.truncate_wal():  # if a reader blocks this, retry next round
            await asyncio.to_thread(self._forget)
            for firm in (lei, *self._handlers.network_state.now.list_guests(lei)):
                await asyncio.to_thread(delete_uploads, self._data_folder, firm)
            await asyncio.to_thread(BlotterFolder(self._data_folder, lei).clear)
            await asyncio.to_thread(self._ring.destroy_day, lei, day)
            log.info("day_key_destroyed", day=day.isoformat())

    async def _end_waits(self) -> None:
        while True:
            has_more = await self._write(self._release_overdue)
            await self._store.rest(self._pace.look * (AGAIN if has_more else 1))

    async def _remind(self) -> None:
        """Send reminders of open trades after a deadline, and poll faster while any remain."""
        while True:
            has_reminded = await self._write(self._reminders.poll)
            await self._store.rest(self._pace.look * (AGAIN if has_reminded else 1))

    async def _follow_custodians(self) -> None:
        while True:
            await self._write(self._look_after_custodians)
            await self._store.rest(self._pace.look)

    async def _take_due_work(self) -> None:
        """Take one portion for each job, so that all other jobs of the writer get their turn in between."""
        while True:
            await self._store.rest(self._pace.look)
            while self._store.read(list_lanes):
                if not await self._write(self._handlers.instructing.take_portion):
                    await asyncio.sleep(self._pace.look * AGAIN)  # the ledger is behind

    def _look_after_custodians(self, connection: sqlite3.Connection) -> None:
        self._handlers.instructing.announce_start(connection, self._sp)
        review_inherited(connection, self._handlers.instructing, self._sp, self._handlers.network_state.now)
        review_replaced(connection, self._handlers.instructing)
        self._handlers.instructing.retry_held(connection, self._sp, self._today())
        share_allegements(connection, self._handlers.network_state.now)
        update_securities_alarm(connection, self._data_folder)
        raise_silence_alarms(connection, epoch_microseconds())
        update_suspension_alarms(connection, self._handlers.network_state, self._sp)

    async def _write(self, job: Job[Result]) -> Result:
        """Run a store job, and wake the publisher and deliveries if it wrote anything."""
        result, has_written = await self._store.write(partial(_noticed, job=job))
        if has_written:
            self._queued.set()
        return result

    def _release_overdue(self, connection: sqlite3.Connection) -> bool:
        """Provisionally release outcomes that have waited as long as their rules allow; True if more may.

        The wait counts from when this process first saw each, so a clock jump cannot cut it short.
        """
        now, released = monotonic(), 0
        waiting = awaiting_counterparty(connection, self._sp)
        self._waiting_since = {position: self._waiting_since.get(position, now) for position, _ in waiting}
        for position, key_id in waiting:
            secret = self._handlers.secrets.by_id(key_id)
            if secret is None or self._handlers.network_state.agreed.missing(secret.broker, secret.investor):
                continue
            rules = self._handlers.network_state.rules_for(
                secret.broker, secret.investor, secret.day, position
            )
            wait = rules.provisional_after_seconds
            if wait is not None and now - self._waiting_since[position] >= wait:
                self._handlers.results.release_provisionally(connection, position)
                released += count_allocations(connection, [position]).get(position) or 1
                if released >= workload.RELEASED_MAX:
                    return True
        return False


def _noticed(connection: sqlite3.Connection, job: Job[Result]) -> tuple[Result, bool]:
    """Run a job; return its result and whether it wrote anything."""
    before = connection.total_changes
    result = job(connection)
    return result, connection.total_changes > before
