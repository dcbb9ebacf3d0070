"""Publish blocks to the ledger until this node has read them back.

A block and its number are on disk before it is first published, so every retry sends the same bytes. Each
block is on the ledger before the next is published. Its rows leave the outbox in the transaction that
archives it (node.pipeline.replica.replica); the next block is built in that transaction, so one fsync covers
both.

A block with this node's signature that this store did not build stops the node: another node runs with its
key, or the store is an old copy. A restored store is an old copy on purpose, and adopts its predecessor's
blocks up to where the ledger stood when the restored node started. A standby adopts them for as long as it
is one.

A node with an outdated store could sign a block number twice. So it exits at startup unless it has applied
the last message on its own subject, and publishes its first block on condition that the subject is unchanged.
The leader's word alone has no majority behind it, and a condition on the whole stream would fail under load.
Only the leader is asked for the ledger's length, as a new server would report none.

A leader that steps down forgets unordered blocks, so a node republishes after 0.5 s, and JetStream
deduplicates.
"""

import asyncio
import sqlite3
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol

import structlog

from adapters.clock import monotonic
from adapters.errors import YakujoError
from node.core.base.exit_codes import STOPPED
from node.core.ledger.block import Block, head_digest
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.store.store import IDLE_PAUSE_SECONDS, Store, drop_setting, read_setting
from node.pipeline.history.after_restore import (
    mark_delivered_so_far,
    mark_repeated_so_far,
    release_unconfirmed_deliveries,
)
from node.pipeline.history.message_state import list_unpublished, mark_ordered, requeue_lost_messages
from node.pipeline.publishing.block_builder import BlockBuilder, UnconfirmedBlock, is_second_block_worthwhile
from node.pipeline.publishing.host_state import RESTORING as RESTORING  # noqa: PLC0414 - also imported from here
from node.pipeline.publishing.host_state import HostSupersededError, is_following, read_active_host
from node.pipeline.publishing.origins import OriginRecorder
from node.pipeline.publishing.outbox import remove_oversized, remove_published_by, remove_rows
from node.pipeline.publishing.unconfirmed_blocks import confirm_block, drop_stale_blocks

READ_BACK_SECONDS = 5.0
TELL_AGAIN_SECONDS = 60.0
PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX = 0.05, 0.5
LOOK_SECONDS = 1.0

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class BlockReceipt:
    """Notice that own blocks up to `seq` were read back. following: a block built meanwhile."""

    seq: int
    following: UnconfirmedBlock | None


class BlockReceipts:
    """Notifies the publisher that its blocks are archived. Event loop only.

    last: the number of the last archived block. news: set whenever another is archived.
    on_archived: called then too, as rows have left the outbox.
    """

    def __init__(self) -> None:
        self.last = 0
        self.on_archived: Callable[[], None] = lambda: None
        self.news = asyncio.Event()
        self._made = list[UnconfirmedBlock]()

    def tell(self, landed: BlockReceipt) -> None:
        """Report an archived block, once the transaction that archives it is on disk."""
        self.last = landed.seq
        if landed.following is not None:
            self._made.append(landed.following)
        self.news.set()
        self.on_archived()

    def filter_unconfirmed(self, flights: Sequence[UnconfirmedBlock]) -> tuple[UnconfirmedBlock, ...]:
        """Return the given blocks that are still unconfirmed, plus any built meanwhile."""
        # The publisher's copy wins: the block may have been re-signed since it was built.
        known = {flight.seq: flight for flight in (*self._made, *flights) if flight.seq > self.last}
        self._made.clear()
        return tuple(known[seq] for seq in sorted(known))


class ForeignBlockError(YakujoError):
    """The ledger has a block with this node's signature that this store did not build; the node stops."""

    exit_code = STOPPED


MakeFlight = Callable[[sqlite3.Connection], UnconfirmedBlock | None]


class OwnBlockTracker:
    """Handles this node's own blocks as they are read back. Writer thread only, except `follow_with`.

    host: this host's name under [standby]. is_following: it is a standby. before_takeover: the number of this
    member's last block before its latest takeover.
    """

    def __init__(self, sp: str) -> None:
        self._sp = sp
        self.host: str | None = None
        self.is_following = False
        self.before_takeover = 0
        self._readers: tuple[Callable[[sqlite3.Connection, Block], None], ...] = ()
        self._is_restoring = False
        self.after_replay: Callable[[sqlite3.Connection], None] = lambda _: None
        self.after_restore: Callable[[sqlite3.Connection, str], None] = lambda _, __: None
        self.continue_review: Callable[[sqlite3.Connection], None] = lambda _: None
        self._landed: int | None = None
        self._next: MakeFlight | None = None
        self._origins: OriginRecorder | None = None
        self._today = 0

    def follow_with(self, make: MakeFlight) -> None:
        """From now on, make the next block in the transaction that archives the one before it."""
        self._next = make

    @property
    def is_restoring(self) -> bool:
        """Whether a restored node is still replaying blocks that its predecessor had read."""
        return self._is_restoring

    def read_origins(self, origins: OriginRecorder, today: int) -> None:
        """From now on, recover the sending clients recorded in a predecessor's blocks.

        today: when the business day began, in microseconds since 1970.
        """
        self._origins, self._today = origins, today

    def read_records(self, *readers: Callable[[sqlite3.Connection, Block], None]) -> None:
        """From now on, apply the records that a predecessor's blocks hold for its successor."""
        self._readers = readers

    def begin(self, connection: sqlite3.Connection) -> None:
        """Load from the store whether a restore is in progress."""
        self._is_restoring = read_setting(connection, RESTORING) is not None
        self.is_following = is_following(connection)

    def finish_restore(self, connection: sqlite3.Connection) -> None:
        """End a restore, if any: drop what was published, and requeue lost messages and deliveries.

        Raises HostSupersededError if another host of this member is active.
        """
        self._check_active(read_active_host(connection, self._sp).name)
        if remove_oversized(connection) and not self._is_restoring:
            requeue_lost_messages(connection)  # so that their senders get a rejection
        if self._is_restoring:
            self.after_replay(connection)
            remove_published_by(connection, self._sp)
            requeue_lost_messages(connection)
            release_unconfirmed_deliveries(connection)
            drop_stale_blocks(connection, int(read_setting(connection, f"seq/{self._sp}") or 0))
            drop_setting(connection, RESTORING)
            self._is_restoring = False
            self.after_restore(connection, self._sp)
            mark_repeated_so_far(connection)

    def confirm(self, connection: sqlite3.Connection, block: Block, raw: bytes) -> None:
        """Remove an own block's rows from the outbox. Raises ForeignBlockError if it was not built here."""
        if block.sp != self._sp:
            return
        for read in self._readers if self._is_restoring else ():
            read(connection, block)
        if self._is_restoring and self._origins is not None:
            self._origins.restore_from(connection, block)
            if block.time < self._today:
                mark_delivered_so_far(connection)
        rows = confirm_block(connection, block.seq, raw)
        if rows is not None:
            mark_ordered(connection, remove_rows(connection, rows))
            self._landed = block.seq
        elif not self._is_restoring:
            left = "; ".join(list_unpublished(connection))
            advice = (
                f". Only this store has these messages: {left}. Resend them to the other node: copy the"
                " files from the clients' archive folders here to their `in` folders there, and ask clients"
                " without folders to send theirs again"
            )
            raise ForeignBlockError(
                f"block {block.seq} of {self._sp} is on the ledger but did not come from this store. Either"
                " another node runs with the same key, or this store is an old copy. Find out which. If no"
                f" other node runs, `yakujo node replace-store` recovers this one{advice if left else ''}"
            )

    def confirm_takeover(self, connection: sqlite3.Connection, block: Block, host: str, last: int) -> None:
        """Drop the unconfirmed blocks of the past epoch; their rows stay in the outbox.

        Raises HostSupersededError if this host was active and another has taken over.
        """
        if block.sp != self._sp:
            return
        if not self._is_restoring:
            self._check_active(host)
        drop_stale_blocks(connection, block.seq)
        self.before_takeover = last
        self._landed = block.seq

    def _check_active(self, active: str | None) -> None:
        if active is not None and active != self.host:
            raise HostSupersededError(self._sp, active)

    def take_receipt(self, connection: sqlite3.Connection, *, make: bool) -> BlockReceipt | None:
        """Return a receipt for the own blocks read back in this transaction, or None.

        make: also build the next block. Call this last, once all is applied: that block depends on the new
        state and holds what was queued by it.
        """
        seq, self._landed = self._landed, None
        if seq is None:
            return None
        return BlockReceipt(seq, self._next(connection) if make and self._next is not None else None)


class LedgerReader(Protocol):
    """The part of `Replica` that the publisher uses; its members are described there."""

    caught_up: asyncio.Event
    reached: int
    own: OwnBlockTracker
    landings: BlockReceipts


class Publisher:
    """Publishes the outbox to the ledger, once the replica has caught up.

    changed: set when the outbox may have new rows.
    """

    def __init__(
        self,
        flights: BlockBuilder,
        replica: LedgerReader,
        store: Store,
        ledger: Ledger,
        changed: asyncio.Event,
    ) -> None:
        self._flights = flights
        self._replica = replica
        self._store = store
        self._ledger = ledger
        self._changed = changed
        self._appended = 0  # the last block appended to the ledger

    async def run(self) -> None:
        """Publish until cancelled."""
        await self._replica.caught_up.wait()
        self._replica.own.follow_with(self._flights.build_next)
        self._replica.landings.news = self._changed
        flights: tuple[UnconfirmedBlock, ...] = ()
        pause, trouble = PAUSE_SECONDS_MIN, _Trouble()
        while True:
            self._changed.clear()
            flights = flights or await self._store.write(self._flights.load_or_build)
            if not flights:
                with suppress(TimeoutError):  # a command may have queued something from another process
                    async with asyncio.timeout(IDLE_PAUSE_SECONDS if self._store.is_idle else LOOK_SECONDS):
                        await self._changed.wait()
                continue
            try:
                flights = await self._publish(flights)
                pause = PAUSE_SECONDS_MIN
                trouble.is_over()
            except (LedgerUnavailableError, TimeoutError) as error:
                trouble.goes_on(flights[0].seq, str(error) or "it was not read back in time")
                flights = ()  # reload from the store: they may be archived or re-signed
                self._appended = 0
                await asyncio.sleep(pause)
                pause = min(2 * pause, PAUSE_SECONDS_MAX)

    async def _publish(self, flights: tuple[UnconfirmedBlock, ...]) -> tuple[UnconfirmedBlock, ...]:
        """Publish blocks and wait until the first is archived; return those still unconfirmed.

        An acknowledgement alone proves nothing.
        """
        first, landings = flights[0], self._replica.landings
        for flight in flights:
            await self._append(flight)
        async with asyncio.timeout(READ_BACK_SECONDS):
            while landings.last < first.seq:
                self._changed.clear()
                if len(flights) == 1 and first.is_followed and self._store.read(is_second_block_worthwhile):
                    second = await self._store.write(self._flights.build_next)
                    if second is not None:
                        flights = (first, second)
                    if second is not None and second.seq == first.seq + 1:  # else one was made in between
                        await self._append(second)
                await self._changed.wait()
        return landings.filter_unconfirmed(flights)

    async def _append(self, flight: UnconfirmedBlock) -> None:
        """Append the next block to the ledger, unless it is already appended."""
        if flight.seq <= self._appended:
            return
        # A re-signed block gets a new name.
        name = f"{self._flights.sp}-{flight.seq}-{head_digest(flight.block).hex()[:16]}"
        await self._ledger.append(flight.block, name, self._replica.reached)
        self._appended = flight.seq


class _Trouble:
    """Logs a publishing outage: at its start, once a minute, and at its end."""

    def __init__(self) -> None:
        self._since = self._logged_at = 0.0

    def goes_on(self, seq: int, reason: str) -> None:
        """Record a failed attempt to publish block `seq`."""
        now = monotonic()
        self._since = self._since or now
        if not self._logged_at or now - self._logged_at >= TELL_AGAIN_SECONDS:
            self._logged_at = now
            log.warning(
                "ledger_block_resent",
                seq=seq,
                seconds=round(now - self._since),
                reason=reason,
            )

    def is_over(self) -> None:
        if self._since:
            log.info("ledger_publishing_resumed", seconds=round(monotonic() - self._since))
        self._since = self._logged_at = 0.0
