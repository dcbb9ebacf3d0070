"""Decide when a standby takes over, and when it may then start to serve."""

import asyncio
import sqlite3
from contextlib import suppress

import structlog

from node.consortium.setup.standby_settings import StandbySettings
from node.core.ledger.host_epoch import epoch_of, is_takeover_number
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.store.store import Store
from node.daemon.reload import OperatorResult
from node.pipeline.publishing.block_builder import BlockKey
from node.pipeline.publishing.host_state import (
    ActiveHost,
    read_active_host,
    read_last_number,
)
from node.pipeline.publishing.later_entries import find_first_skipped
from node.pipeline.publishing.lease import LeaseTiming
from node.pipeline.publishing.takeover import SignedTakeover, find_takeover_obstacle, sign_takeover
from node.pipeline.replica.replica import Replica

BEHIND_SECONDS_MAX = 60.0
DECISION_SECONDS = 30.0  # within the time that a command waits for the node
_LOOKS_PER_POLL = 5
_SILENCE_STEP_MAX = 2.0  # seconds

log = structlog.get_logger(__name__)


class Standby:
    """Watches the active host's blocks, and takes over on request or after a silence.

    behind_blocks: those not yet applied; None while the ledger does not answer.
    """

    def __init__(
        self,
        sp: str,
        settings: StandbySettings,
        key: BlockKey,
        store: Store,
        ledger: Ledger,
        *,
        replica: Replica,
        timing: LeaseTiming,
    ) -> None:
        self._sp, self._settings, self._key = sp, settings, key
        self._store, self._ledger, self._replica = store, ledger, replica
        self._network_state = replica.application.network_state
        self._timing = timing
        self._active, self._number = ActiveHost(None, 0), 0
        self._last_seen = self._level = timing.clock()
        self._silence = 0.0
        self._taking = asyncio.Lock()
        self.behind_blocks: int | None = None

    @property
    def behind_seconds(self) -> float:
        """The seconds since this host last knew that it had the whole ledger."""
        return self._timing.clock() - self._level

    @property
    def is_renewal_overdue(self) -> bool:
        """Whether another host is active by the ledger, and has not renewed its lease in time."""
        return self._active.name != self._settings.host and self._silence > self._timing.renew

    async def wait_until_active(self) -> None:
        """Return once the ledger names this host, and every lease of its predecessors has expired."""
        await self._replica.caught_up.wait()
        self._last_seen = self._timing.clock()
        while True:
            self._observe()
            is_over = self._timing.clock() - self._last_seen >= self._timing.seconds + self._timing.margin
            # Its takeover may have crossed an entry of a later release.
            if self._active.name == self._settings.host and is_over:
                if self._store.read(find_first_skipped) is None:
                    return
            await asyncio.sleep(self._timing.look)

    def _observe(self) -> None:
        """Note when this member's last block was seen, which is later than any lease's start."""
        active, number = self._store.read(self._read)
        if number == self._number:
            return
        # This host's own takeover grants no lease, but blocks before it may not have been seen yet.
        is_own = active.name == self._settings.host and is_takeover_number(number)
        if not (is_own and self._replica.own.before_takeover == self._number):
            self._last_seen = self._timing.clock()
        # A new host is silent while it waits out its predecessor's lease.
        self._silence = -(self._timing.seconds + self._timing.margin) if is_takeover_number(number) else 0.0
        self._active, self._number = active, number

    def _read(self, connection: sqlite3.Connection) -> tuple[ActiveHost, int]:
        """Read the active host and its last block's number, repeating if the writer came in between."""
        while True:
            number, active = read_last_number(connection, self._sp), read_active_host(connection, self._sp)
            if number == read_last_number(connection, self._sp):
                return active, number

    async def watch(self) -> None:
        """Measure the lag and the active host's silence, and take over if the settings say so.

        Silence counts only while this host has the whole ledger: nobody can publish without a majority.
        """
        pause, limit = _LOOKS_PER_POLL * self._timing.look, self._settings.takeover_after_seconds
        asked = self._timing.clock()
        while True:
            before, asked, head = asked, self._timing.clock(), None
            with suppress(LedgerUnavailableError):
                head = await self._ledger.head()
            await asyncio.sleep(pause)
            self.behind_blocks = max(0, head - self._replica.reached) if head is not None else None
            if self.behind_blocks != 0 or not self._replica.caught_up.is_set():
                continue
            # A freeze of this host must not count as the other host's silence.
            self._silence += min(asked - before, _SILENCE_STEP_MAX)
            self._level = asked
            self._observe()
            if limit is not None and self._silence >= limit and self._active.name != self._settings.host:
                self._silence = 0.0
                result = await self.take_over()
                if result.done or self._active.epoch:
                    log.warning("active_host_silent", result=[*result.done, *result.refused])

    async def take_over(self) -> OperatorResult:
        """Publish a takeover and wait for the ledger's decision."""
        if not self._replica.caught_up.is_set():
            return OperatorResult(refused=("this standby is still reading the ledger: see `yakujo status`",))
        async with self._taking:
            signed = await self._store.write(self._sign)
            if isinstance(signed, str):
                return OperatorResult(refused=(signed,))
            with suppress(TimeoutError):
                async with asyncio.timeout(DECISION_SECONDS):
                    await self._publish(signed)
        return self._describe(epoch_of(signed.number))

    def _sign(self, connection: sqlite3.Connection) -> SignedTakeover | str:
        """Return the signed takeover, or the reason to refuse it."""
        host = self._settings.host
        if obstacle := find_takeover_obstacle(connection, self._network_state, self._key, self._sp):
            return obstacle
        if read_active_host(connection, self._sp).name == host:
            return f"{host} is already the active host: it starts once no other host has its name or a lease"
        last = read_last_number(connection, self._sp)
        signed = sign_takeover(self._network_state, self._key, self._sp, host, last=last)
        assert signed is not None, "a missing key is an obstacle"
        return signed

    async def _publish(self, signed: SignedTakeover) -> None:
        while self._number < signed.number:
            with suppress(LedgerUnavailableError):
                await signed.publish(self._ledger)
            await asyncio.sleep(self._timing.look)
            self._observe()

    def _describe(self, epoch: int) -> OperatorResult:
        if self._active.epoch < epoch:
            text = "the ledger did not respond, but the takeover may still take effect: see `yakujo status`"
            return OperatorResult(refused=(text,))
        if self._active.name != self._settings.host:
            return OperatorResult(refused=(f"host {self._active.name} has taken over first",))
        left = self._last_seen + self._timing.seconds + self._timing.margin - self._timing.clock()
        when = f"in {left:.0f} seconds, when the old host's lease has expired" if left >= 1 else "now"
        return OperatorResult(done=(f"host {self._active.name} has taken over: it starts to serve {when}",))
