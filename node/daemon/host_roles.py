"""Run a host as its member's active host or as the standby, as the ledger decides.

A standby runs the replica and nothing that could publish or deliver: no publisher, link, API or page.
"""

import asyncio
import sqlite3
from collections.abc import Callable, Coroutine, Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import structlog

from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.consortium.setup.standby_settings import StandbySettings
from node.consortium.setup.user_files import read_user_files
from node.consortium.watchdog.state import WatchdogState
from node.core.base.named_tasks import NamedTask, run_together
from node.core.base.requests import serve_requests
from node.core.keys.keyring import KeyRing
from node.core.ledger.ledger import Ledger
from node.core.store.awaited_days import run_when_readable
from node.core.store.internal_errors import collect_reports, keep_running
from node.core.store.store import STORE_FILE, Store
from node.daemon.host_monitor import HostMonitor
from node.daemon.periodic_tasks import PeriodicTasks, TaskIntervals
from node.daemon.retries import resume_on_standby
from node.daemon.standby import Standby
from node.daemon.standby_commands import StandbyCommands
from node.daemon.startup import LedgerAttachment
from node.daemon.takeover_hooks import before_serving, record_handlers
from node.operations.backup.archive_alarms import watch_archive_files
from node.operations.backup.nightly_archiving import archive_nightly
from node.operations.monitoring.alarm_owners import end_orphaned_alarms
from node.pipeline.clients.settings_digests import LoadedDigests
from node.pipeline.clients.settings_files import KNOWN_FILE
from node.pipeline.publishing.block_builder import BlockKey
from node.pipeline.publishing.host_state import (
    HostSupersededError,
    StandbyOrigin,
    begin_following,
    end_following,
    is_following,
    read_active_host,
    read_standby_origin,
)
from node.pipeline.publishing.lease import HostLease
from node.pipeline.replica.assembly import build_replica, business_date
from node.pipeline.replica.entry_applier import EntryHandlers
from node.pipeline.replica.replica import Replica
from node.reporting.audit.nightly import scrub_nightly
from node.reporting.inspection.heartbeat import collect_sessions, write_heartbeats
from node.reporting.inspection.upgrade_status import save_awaited_hosts
from node.reporting.trade_index.background_update import purge_destroyed_days
from node.workflow.users.roster import Roster

Serve = Callable[[], Coroutine[Any, Any, None]]

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class HostRoles:
    """Switches a host between its two roles. current: returns the settings in effect.

    ready: called when the standby runs. apply_settings: puts other settings in effect.
    """

    current: Callable[[], NodeSettings]
    network: Network
    ring: KeyRing
    store: Store
    ledger: Ledger
    ready: Callable[[], None]
    lease: HostLease
    apply_settings: Callable[[NodeSettings], None]
    pace: TaskIntervals = TaskIntervals()  # noqa: RUF009 - immutable
    guarded: LedgerAttachment | None = None
    _loaded: LoadedDigests = field(default_factory=LoadedDigests)

    async def run(self, serve: Serve) -> None:
        """Run until cancelled. serve: runs the active role.

        Raises HostSupersededError if a host without [standby] is superseded.
        """
        path = self.current().data_folder / STORE_FILE
        await run_when_readable(self.store, path, partial(self._run, serve))

    async def _run(self, serve: Serve) -> None:
        settings = self.current()
        if settings.standby is None:
            await self._run_alone(settings, serve)
            return
        await self.store.write(partial(_choose_role, sp=settings.sp, own=settings.standby))
        while True:
            if self.store.read(is_following):
                await asyncio.create_task(self._follow(settings.standby), name="standby")
                await before_serving(self.current(), self.store)
                if settings.file is not None:  # the active host may have added users
                    self.apply_settings(self.current().with_users(read_user_files(settings.file)))
                await self.store.write(end_following)
                log.warning("host_took_over", host=settings.standby.host)
            # A task for each role: on Python 3.11 a failed TaskGroup leaves its task marked as cancelled.
            await asyncio.create_task(self._serve_until_superseded(serve), name="active")
            await self.store.write(_demote)

    async def _run_alone(self, settings: NodeSettings, serve: Serve) -> None:
        if self.store.read(is_following):
            raise SettingsError("this store is a standby's: put [standby] back into node.toml")
        if (active := self.store.read(partial(read_active_host, sp=settings.sp)).name) is not None:
            raise HostSupersededError(settings.sp, active)
        await serve()

    async def _serve_until_superseded(self, serve: Serve) -> None:
        try:
            await run_together((("active host", serve()), ("other host", self._monitor(None))))
        except* HostSupersededError:
            log.warning("host_became_standby")
        finally:
            self.lease.revoke()

    async def _follow(self, own: StandbySettings) -> None:
        """Follow the ledger until this host is active."""
        folder = self.current().data_folder
        (folder / KNOWN_FILE).unlink(missing_ok=True)  # it describes the active role
        Roster(folder).forget_records()
        await self.store.write(partial(save_awaited_hosts, hosts=()))  # a standby decides no upgrade
        await end_orphaned_alarms(self.current(), self.store)
        commands = StandbyCommands(self.current, self.apply_settings, self.ring, self.store, self.ledger)
        async with asyncio.TaskGroup() as group:
            orders = group.create_task(serve_requests(folder, commands.answer), name="orders")
            await self._run_replica(own, commands)
            while commands.reloaded.is_set():
                await self._run_replica(own, commands)
            orders.cancel()

    async def _run_replica(self, own: StandbySettings, commands: StandbyCommands) -> None:
        """Run the standby's tasks until this host is active, or its settings are reloaded."""
        settings = self.current()
        build = partial(build_replica, settings, self.network, self.ring, self.store, self.ledger)
        *_, handlers, replica = await build(changed=asyncio.Event(), records=record_handlers(settings))
        key = BlockKey(settings.sp, handlers.network_state, self.ring.signing)
        standby = Standby(
            settings.sp,
            own,
            key,
            self.store,
            self.ledger,
            replica=replica,
            timing=self.lease.timing,
        )
        tasks = (*self._standby_tasks(settings, standby), *self._upkeep(settings, handlers, replica))
        async with asyncio.TaskGroup() as group:
            following = group.create_task(run_together(tasks), name="standby")
            log.info("node runs as a standby", sp=settings.sp, host=own.host)
            self.ready()
            commands.attach(standby, handlers.network_state)
            active = group.create_task(standby.wait_until_active(), name="takeover")
            reloaded = group.create_task(commands.reloaded.wait(), name="reload")
            await asyncio.wait((active, reloaded), return_when=asyncio.FIRST_COMPLETED)
            await asyncio.sleep(2 * self.lease.timing.look)  # for the response to `yakujo node takeover`
            for task in (following, active, reloaded):
                task.cancel()

    def _standby_tasks(self, settings: NodeSettings, standby: Standby) -> Iterator[NamedTask]:
        def guard() -> WatchdogState | None:
            return self.guarded.state if self.guarded is not None else None

        yield "silence", standby.watch()
        yield "other host", self._monitor(standby)
        sessions, longest_job = partial(collect_sessions, {}), self.store.timer.find_longest
        yield "heartbeat", write_heartbeats(settings.data_folder, sessions, guard, longest_job=longest_job)

    def _upkeep(
        self, settings: NodeSettings, handlers: EntryHandlers, replica: Replica
    ) -> Iterator[NamedTask]:
        """Yield the replica, and the tasks that keep a store in order without publishing."""
        duties = PeriodicTasks(
            settings.sp,
            handlers,
            self.ring,
            self.store,
            data_folder=settings.data_folder,
            today=partial(business_date, self.network),
            queued=asyncio.Event(),
            caught_up=replica.caught_up,
            pace=self.pace,
            supervise=partial(keep_running, settings.data_folder),
            forget=partial(purge_destroyed_days, settings, self.network),
        )
        yield "replica", replica.run()
        yield "duties", duties.run_on_standby()
        yield "awaited days", resume_on_standby(self.store, handlers, replica, settings.data_folder)
        yield "error reports", collect_reports(settings.data_folder, self.store)
        yield "scrub", scrub_nightly(settings, self.network, self.store)
        yield "old days", archive_nightly(settings, self.network.time_zone, self.store)
        yield "files of archived days", watch_archive_files(settings, self.store)
        if self.guarded is not None:
            yield "growth", self.guarded.growth.run(handlers.network_state, self.store, replica.caught_up)
        if self.guarded is not None and self.guarded.routes is not None:
            yield "routes", self.guarded.routes.run(handlers.network_state, self.store, replica.caught_up)

    def _monitor(self, standby: Standby | None) -> Coroutine[Any, Any, None]:
        parts = (self.current, self.ring, self.store, self.ledger, self.lease)
        monitor = HostMonitor(*parts, standby, loaded=self._loaded)
        return keep_running(self.current().data_folder, "other host", monitor.run)


def _choose_role(connection: sqlite3.Connection, sp: str, own: StandbySettings) -> None:
    """Make the store a standby's if another host is active, by the ledger so far or else by the settings."""
    active = read_active_host(connection, sp).name
    is_active = own.primary if active is None else active == own.host
    if not is_active and not is_following(connection):
        _demote(connection)
    elif is_active and active is None and read_standby_origin(connection) is StandbyOrigin.DEMOTED:
        end_following(connection)  # only `primary = false` had made it a standby


def _demote(connection: sqlite3.Connection) -> None:
    begin_following(connection, StandbyOrigin.DEMOTED)
