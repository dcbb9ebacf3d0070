"""Raise time-based alarms: lost connectivity, open trades near a deadline, silent clients, certificates."""

import asyncio
import datetime
import sqlite3
from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

import structlog

from adapters.clock import epoch_microseconds, monotonic
from adapters.messages import CodedText
from node.consortium.network_state.ledger_time import to_local_time
from node.consortium.setup.settings import NodeSettings
from node.core.ledger.ledger import Ledger
from node.core.store.alarms import active_alarms, clear_alarm, raise_alarm, reword_alarm, sync_alarms
from node.core.store.file import StoreError
from node.core.store.store import Store
from node.operations.monitoring import connectivity
from node.operations.monitoring.calendar_alarms import check_calendars
from node.operations.monitoring.certificates import certificate_faults
from node.operations.monitoring.custodian_answers import check_custodian_answers
from node.operations.monitoring.deadline_alarms import check_deadlines
from node.operations.monitoring.doubtful_deliveries import check_doubtful_deliveries
from node.operations.monitoring.encryption_alarms import EncryptionMonitor
from node.operations.monitoring.guest_mail_alarm import check_guest_mail
from node.operations.monitoring.notice_alarm import check_user_notices
from node.operations.monitoring.reject_alarms import check_client_rejects
from node.operations.monitoring.silent_clients import SilentClientDetector
from node.operations.monitoring.swift_alarms import check_swift_reports
from node.pipeline.replica.entry_applier import EntryHandlers
from node.reporting.inspection.market_notices import record_departures
from node.reporting.inspection.mirror_status import NO_MIRROR, check_missing_mirror

_KINDS: Final = (
    "unmatched",
    "client silent",
    "custodian answer",
    "certificate",
    "swift",
    "client reject",
    "in doubt",
    "guest mail",
    "user notice",
)

log = structlog.get_logger(__name__)


class AlarmMonitor:
    """Periodic checker of time-based alarms. current: returns the settings."""

    def __init__(
        self,
        current: Callable[[], NodeSettings],
        handlers: EntryHandlers,
        store: Store,
        ledger: Ledger,
    ) -> None:
        self._current = current
        self._handlers = handlers
        self._store = store
        self._ledger = ledger
        self._connectivity = connectivity.ConnectivityDetector(current().sp)
        self._habits = SilentClientDetector()

    async def run(self, caught_up: asyncio.Event, look_seconds: float) -> None:
        """Check periodically until cancelled. Only this node's connectivity is checked before `caught_up`."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._keep_probing(caught_up, look_seconds), name="connectivity")
            await caught_up.wait()
            group.create_task(self._watch_encryption(look_seconds), name="encryption")
            while True:
                await self.check()
                await asyncio.sleep(look_seconds)

    async def _watch_encryption(self, patience: float) -> None:
        monitor = EncryptionMonitor(self._current().sp, self._handlers.network_state, self._handlers.secrets)
        while True:
            clients = {one.institution for one in self._current().clients}
            await self._store.write(partial(monitor.check, clients=clients, patience=patience))
            await asyncio.sleep(patience / 3)

    async def _keep_probing(self, caught_up: asyncio.Event, look_seconds: float) -> None:
        loop = asyncio.get_running_loop()
        while True:
            due = loop.time() + min(look_seconds, connectivity.PROBE_SECONDS)
            await self._probe(is_caught_up=caught_up.is_set())
            await asyncio.sleep(max(0.0, due - loop.time()))

    async def _probe(self, *, is_caught_up: bool) -> None:
        """Probe the ledger and the members, and update the connectivity alarms."""
        settings, network = self._current(), self._handlers.network_state.now
        shown = (
            f"{to_local_time(epoch_microseconds(), network.time_zone):%Y-%m-%d %H:%M:%S} {network.time_zone}"
        )
        added = frozenset(one.sp for one in network.added_nodes if settings.sp in (one.sp, one.owner))
        at, members = connectivity.Moment(monotonic(), shown), [*network.voters, *added]
        has_leader, away = await asyncio.gather(
            connectivity.has_leader(self._ledger),
            connectivity.find_unreachable_members(self._ledger, settings.sp, members),
        )

        def update(connection: sqlite3.Connection) -> None:
            progress = connectivity.read_progress(connection, members)
            stored = (
                one for prefix in connectivity.KEY_PREFIXES for one in active_alarms(connection, prefix)
            )
            active = {one.key for one in stored}
            probe = connectivity.Probe(at, has_leader, away, progress, added)
            found = self._connectivity.check(probe, settings.alarms.member_silent_seconds, active)
            for key in active - found.keys():
                clear_alarm(connection, key)
            for key, text in found.items():
                if key in active:
                    reword_alarm(connection, key, text)
                elif is_caught_up or key == connectivity.ISOLATED:  # the list of members may be outdated
                    raise_alarm(connection, key, text)

        await self._store.write(update)

    async def check(self) -> None:
        """Run the other checks once, raising new alarms and clearing those that are over."""
        settings, network = self._current(), self._handlers.network_state.now
        now = to_local_time(epoch_microseconds(), network.time_zone).replace(tzinfo=None)
        try:
            silent = await asyncio.to_thread(self._habits.check, settings, network, now)
        except (StoreError, sqlite3.Error) as error:  # the next check retries
            log.warning("silent_client_check_failed", reason=str(error))
            return
        ending = await asyncio.to_thread(certificate_faults, settings)
        await self._store.write(
            partial(self._update_alarms, now=now, settings=settings, known=silent | ending)
        )

    def _update_alarms(
        self,
        connection: sqlite3.Connection,
        now: datetime.datetime,
        settings: NodeSettings,
        known: Mapping[str, CodedText],
    ) -> None:
        before = datetime.timedelta(seconds=settings.alarms.before_deadline_seconds)
        found = {
            **known,
            **check_deadlines(connection, self._handlers, now, before),
            **check_custodian_answers(connection, settings.clients, epoch_microseconds()),
            **check_swift_reports(connection, settings.clients, epoch_microseconds()),
            **check_client_rejects(connection, settings.clients, epoch_microseconds()),
            **check_guest_mail(settings.data_folder),
            **(check_user_notices(settings.data_folder) if settings.page else {}),
            **check_doubtful_deliveries(connection),
        }
        sync_alarms(connection, "calendar/", check_calendars(self._handlers.network_state.now, now.date()))
        sync_alarms(connection, NO_MIRROR, check_missing_mirror(settings, self._handlers.network_state))
        record_departures(connection, self._handlers.network_state, settings.sp, now.date())
        for kind in _KINDS:
            _keep(connection, kind, {about: text for about, text in found.items() if about.startswith(kind)})


def _keep(connection: sqlite3.Connection, kind: str, found: Mapping[str, CodedText]) -> None:
    """Raise new alarms and clear resolved ones. Only `unmatched` texts change, as deadlines pass."""
    for alarm in active_alarms(connection, f"{kind}/"):
        if alarm.key not in found:
            clear_alarm(connection, alarm.key)
    for about, text in found.items():
        raise_alarm(connection, about, text)
        if kind == "unmatched":
            reword_alarm(connection, about, text)
