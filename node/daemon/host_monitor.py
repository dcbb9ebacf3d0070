"""Compare a member's two hosts with each other, for `yakujo status`, metrics and alarms.

The hosts ask each other off the ledger, so a standby still publishes nothing. A report is not authenticated,
and only the ledger decides who is active.
"""

import asyncio
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import suppress

from pydantic import BaseModel, Field, ValidationError

from adapters.messages import CodedText
from node.consortium.setup.settings import NodeSettings
from node.core.base.named_tasks import run_together
from node.core.base.version import UNNUMBERED, read_release
from node.core.keys.keyring import KeyRing
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.store.alarms import sync_alarms
from node.core.store.store import Store
from node.daemon.securities_transfer import SecuritiesTransfer
from node.daemon.settings_transfer import answer_settings_request
from node.daemon.standby import BEHIND_SECONDS_MAX, Standby
from node.operations.monitoring.connectivity import OUTAGE_SECONDS
from node.operations.monitoring.securities_alarm import update_securities_alarm
from node.pipeline.clients.settings_digests import LoadedDigests
from node.pipeline.publishing.host_state import read_active_host
from node.pipeline.publishing.later_entries import find_first_skipped
from node.pipeline.publishing.lease import HostLease
from node.pipeline.publishing.upgrade_state import is_final
from node.reporting.inspection.host_status import HostStatus, write_host_status

ABSENT_SECONDS_MAX = 60.0
URGENT_ABSENT_SECONDS_MAX = 10.0  # if the ledger lacks its replica, or no client is served
_LOOKS_PER_POLL = 20
_POLLS_PER_DIGEST = 5
_NAMED_MAX = 10
_ABOUT = "standby/hosts"  # the prefix of alarm keys


class HostReport(BaseModel):
    """One host's response to the other, or to another member.

    digests: of its settings, by part. behind_*: of a standby. other_silent_seconds: see HostStatus.
    release: None up to 0.9.0. skipped_from: see HostStatus.
    """

    host: str
    primary: bool
    digests: dict[str, str]
    behind_blocks: int | None = None
    behind_seconds: float | None = None
    other_silent_seconds: float = 0.0
    release: str | None = Field(default=None, pattern=r"^[0-9]{1,6}(\.[0-9]{1,6}){2}$")
    skipped_from: int | None = None


def host_address(sp: str, *, is_standby: bool = False) -> str:
    """Return the name under which a member's active host, or its standby, gives its HostReport."""
    return f"{sp}_{'standby' if is_standby else 'active'}"  # no member's name has a _


class HostMonitor:
    """Reports on this host and the other one. standby: None on the active host."""

    def __init__(
        self,
        current: Callable[[], NodeSettings],
        ring: KeyRing,
        store: Store,
        ledger: Ledger,
        lease: HostLease,
        standby: Standby | None,
        *,
        loaded: LoadedDigests,
    ) -> None:
        settings = current()
        assert settings.standby is not None, "only a host with [standby] has another"
        self._current, self._sp, self._own = current, settings.sp, settings.standby
        self._ring, self._store, self._ledger = ring, store, ledger
        self._lease, self._standby, self._loaded = lease, standby, loaded
        self._digests: dict[str, str] = {}
        self._other: HostReport | None = None
        self._securities = SecuritiesTransfer(settings.data_folder, ring)
        self._answered = self._leased = lease.timing.clock()

    async def run(self) -> None:
        """Respond to the other host, and poll it, until cancelled."""
        await self._read_digests()
        address = host_address(self._sp, is_standby=self._standby is not None)
        answering = self._ledger.answer(address, self._answer)
        await run_together((("responses", answering), ("polls", self._poll()), ("securities", self._copy())))

    async def _copy(self) -> None:
        """Keep a standby's cross-reference up to date."""
        while self._standby is not None:
            await asyncio.sleep(_LOOKS_PER_POLL * self._lease.timing.look)
            await self._securities.fetch(self._ledger, host_address(self._sp))

    async def _read_digests(self) -> None:
        is_standby = self._standby is not None
        self._digests = await asyncio.to_thread(
            self._loaded.read, self._current(), self._ring, is_standby=is_standby
        )

    async def _answer(self, question: bytes) -> bytes:
        if question and self._standby is None:
            if (page := self._securities.answer(question)) is not None:
                return page
            return await asyncio.to_thread(answer_settings_request, self._current(), self._ring, question)
        return self._report().model_dump_json().encode()

    def _report(self) -> HostReport:
        standby = self._standby
        return HostReport(
            host=self._own.host,
            primary=self._own.primary,
            digests=self._digests,
            behind_blocks=standby.behind_blocks if standby is not None else None,
            behind_seconds=round(standby.behind_seconds, 1) if standby is not None else None,
            other_silent_seconds=round(self._lease.timing.clock() - self._answered, 1),
            release=read_release(),
            skipped_from=self._store.read(find_first_skipped),
        )

    async def _poll(self) -> None:
        timing, other = self._lease.timing, host_address(self._sp, is_standby=self._standby is None)
        while True:
            for _ in range(_POLLS_PER_DIGEST):
                if self._current().file is not None and self._loaded.is_stale(self._current()):
                    await self._read_digests()
                with suppress(LedgerUnavailableError, ValidationError):
                    self._other = HostReport.model_validate_json(await self._ledger.ask(other, b""))
                    self._answered = timing.clock()
                status = await self._store.write(self._update)
                with suppress(OSError):  # the disk's watchdog reports the cause
                    await asyncio.to_thread(write_host_status, self._current().data_folder, status)
                await asyncio.sleep(_LOOKS_PER_POLL * timing.look)
            await self._read_digests()

    def _update(self, connection: sqlite3.Connection) -> HostStatus:
        """Bring the alarms up to date, and return the status."""
        update_securities_alarm(connection, self._current().data_folder)
        now, other = self._lease.timing.clock(), self._other
        active = read_active_host(connection, self._sp)
        of_standby = other if self._standby is None else self._report()
        self._leased = now if self._lease.is_held else self._leased
        status = HostStatus(
            host=self._own.host,
            role="active" if self._standby is None else "standby",
            active_host=active.name,
            epoch=active.epoch,
            has_lease=self._lease.is_held,
            other_host=other.host if other is not None else None,
            other_silent_seconds=round(now - self._answered, 1),
            behind_blocks=of_standby.behind_blocks if of_standby is not None else None,
            behind_seconds=of_standby.behind_seconds if of_standby is not None else None,
            settings_differ=self._differences(),
            release=read_release(),
            other_release=(other.release or UNNUMBERED) if other is not None else None,
            skipped_from=of_standby.skipped_from if of_standby is not None else None,
        )
        alarms = (*self._alarms(status, now), *self._list_release_alarms(connection, status))
        sync_alarms(connection, _ABOUT, {f"{_ABOUT}/{key}": text for key, text in alarms})
        return status

    def _differences(self) -> tuple[str, ...]:
        if self._other is None:
            return ()
        if self._other.digests.get("keys") != self._digests["keys"]:
            return ("keys",)  # the other digests depend on the signing key
        if self._other.release != read_release():
            return ()  # each release has settings of its own
        return tuple(sorted({part for part, _ in self._other.digests.items() ^ self._digests.items()}))

    def _alarms(self, status: HostStatus, now: float) -> Iterator[tuple[str, CodedText]]:
        is_active, other = self._standby is None, self._other
        if is_active and now - self._leased > self._lease.timing.renew:
            yield "lease", CodedText("alarm_lease_lapsed")
        is_missed = now - self._answered > URGENT_ABSENT_SECONDS_MAX
        is_overdue = self._standby is not None and self._standby.is_renewal_overdue
        if is_missed and status.has_lease and not self._own.primary:
            yield "absent", CodedText("alarm_primary_absent")
        elif (is_missed and is_overdue) or now - self._answered > ABSENT_SECONDS_MAX:
            yield "absent", CodedText("alarm_standby_absent" if is_active else "alarm_active_host_absent")
        if status.behind_blocks is None and (status.behind_seconds or 0) > OUTAGE_SECONDS:
            yield "behind", CodedText("alarm_standby_cut_off")
        elif (status.behind_seconds or 0) > BEHIND_SECONDS_MAX:
            yield "behind", CodedText("alarm_standby_behind", seconds=round(BEHIND_SECONDS_MAX))
        if status.settings_differ:
            parts = ", ".join(status.settings_differ[:_NAMED_MAX])
            yield "settings", CodedText("alarm_standby_settings", parts=parts)
        if other is not None and (other.host == self._own.host or other.primary == self._own.primary):
            yield "roles", CodedText("alarm_standby_roles")
        if not is_active and not status.epoch:
            yield "disabled", CodedText("alarm_takeover_impossible")

    def _list_release_alarms(
        self, connection: sqlite3.Connection, status: HostStatus
    ) -> Iterator[tuple[str, CodedText]]:
        own, other, is_active = status.release, status.other_release, status.role == "active"
        active, standby = (own, other) if is_active else (other, own)
        is_unnumbered = is_active and other == UNNUMBERED
        if status.skipped_from is not None:
            yield "skipped", CodedText("alarm_skipped_later", release=standby, position=status.skipped_from)
        # Such a release neither reports what it skips nor refuses to take over.
        elif is_unnumbered and is_final(connection, self._sp):
            yield "skipped", CodedText("alarm_standby_outdated", active=active, standby=standby)
        elif other not in (None, own):
            yield "release", CodedText("alarm_standby_release", active=active, standby=standby)
