"""Check, archive and apply each ledger block in order, identically at every node.

One transaction holds the archived blocks, Merkle tree, matching state, outcomes, deliveries and cursor, so a
crash leaves all of a batch or nothing. An invalid block is archived with its fault and skipped, by the same
rule at every node. A gap in the sequence stops this node.
"""

import asyncio
import hashlib
import sqlite3
from collections.abc import Callable, Sequence
from contextlib import aclosing
from functools import partial
from typing import NamedTuple

import structlog

from adapters.clock import monotonic
from adapters.messages import CodedText
from node.consortium.network_state.ledger_time import LedgerTime, from_microseconds
from node.consortium.network_state.state import NetworkState
from node.core.ledger.block import Block, BlockFault, BlockInvalidError, block_digest, open_block
from node.core.ledger.host_epoch import SUPERSEDED, find_new_host, is_superseded
from node.core.ledger.ledger import Ledger, LedgerGapError, LedgerUnavailableError
from node.core.ledger.tree import append, entry_leaf, root
from node.core.store import archive_table
from node.core.store.alarms import clear_alarm, sync_alarms
from node.core.store.store import Store, save_setting, settings_matching
from node.pipeline.history.after_restore import is_review_open
from node.pipeline.match_workers.batch import NOTHING
from node.pipeline.match_workers.pool import MatchWorkerPool
from node.pipeline.publishing import workload
from node.pipeline.publishing.host_state import record_active_host
from node.pipeline.publishing.publisher import BlockReceipt, BlockReceipts, ForeignBlockError, OwnBlockTracker
from node.pipeline.replica.entry_applier import EntryApplier
from node.pipeline.replica.failed_entries import resume_waiting
from node.pipeline.replica.invalid_blocks import InvalidBlockHandler
from node.pipeline.replica.ledger_head import LedgerHead, read_ledger_head
from node.pipeline.replica.lookahead import (
    LedgerCursor,
    WorkerInput,
    WorkerResult,
    count_packed,
    count_released,
    is_worth_delegating,
    look_ahead,
)

SHOWN_EVERY_SECONDS = 2.0
WORTH_TELLING_BLOCKS = 100

log = structlog.get_logger(__name__)

Watcher = Callable[[int, int], None]
"""A progress callback, given the sequence reached and the target."""

Blocks = Sequence[tuple[int, bytes]]
"""Blocks of the ledger, each with its sequence."""

BATCH_BLOCKS_MAX = 32
AHEAD_IN_A_ROW_MAX = 8  # batches: the WAL resets only while no match worker reads
BATCH_BYTES_MIN = 256 * 1024  # enough to share an fsync; more would hold up what clients send meanwhile
QUEUE_BLOCKS_MAX = 64
PAUSE_SECONDS = 0.5
FOREIGN = "own blocks"  # an alarm key

# A placeholder as long as the real state, so that the update does not rewrite the block-sized row.
_STATE_TO_COME = bytes(32)


class CatchUpReporter:
    """Logs a node's progress in catching up with the ledger, and reports each step to `watcher`."""

    def __init__(self, watcher: Watcher = lambda _, __: None) -> None:
        self._watcher = watcher
        self._start = self._target = 0
        self._began = self._shown = 0.0

    def begin(self, start: int, target: int) -> None:
        """Start tracking the catch-up from block sequence `start` to `target`."""
        self._start, self._target = start, target
        self._began = self._shown = monotonic()
        self._watcher(start, target)
        if target - start >= WORTH_TELLING_BLOCKS:
            log.info("ledger_catching_up", blocks=target - start)

    def note(self, sequence: int) -> None:
        """Report that all blocks up to `sequence` are applied."""
        if sequence > self._target:
            return
        self._watcher(sequence, self._target)
        now = monotonic()
        if now - self._shown >= SHOWN_EVERY_SECONDS:
            self._shown = now
            rate = (sequence - self._start) / (now - self._began)
            left = self._target - sequence
            log.info(
                "ledger_catching_up",
                blocks_left=left,
                blocks_per_second=round(rate),
                seconds_left=round(left / rate),
            )

    def end(self, sequence: int) -> None:
        """Log that the node has caught up, if it was far behind."""
        blocks = sequence - self._start
        if blocks >= WORTH_TELLING_BLOCKS:
            seconds = monotonic() - self._began
            log.info(
                "ledger_caught_up",
                blocks=blocks,
                seconds=round(seconds, 1),
                blocks_per_second=round(blocks / seconds),
            )


class Replica:
    """Applies the ledger to the store, and sets `changed` for new deliveries.

    own: tracks this node's blocks. landings: reports which of them are archived. reached: the last applied
    sequence. caught_up: set once everything that was on the ledger at startup is applied.
    """

    def __init__(
        self,
        *,
        sp: str,
        network_state: NetworkState,
        store: Store,
        ledger: Ledger,
        application: EntryApplier,
        changed: asyncio.Event,
        progress: CatchUpReporter,
        judges: MatchWorkerPool | None = None,
    ) -> None:
        self._judges = judges
        self._decides = True  # the writer matched the last batch itself
        self._ahead_in_a_row = 0
        self._network_state = network_state
        self._store = store
        self._ledger = ledger
        self.application = application
        self._changed = changed
        self._progress = progress
        self._last_seq: dict[str, int] = {}
        self._time = LedgerTime()
        self._passed_over = InvalidBlockHandler(keeps_all=not sp)
        self.own = OwnBlockTracker(sp)
        self.landings = BlockReceipts()
        self.caught_up = asyncio.Event()
        self.reached = 0

    async def run(self) -> None:
        """Apply until cancelled. Raises LedgerGapError at a gap: nothing is applied past it."""
        at = await self._store.write(self._begin)
        self.reached = at.sequence
        await self._store.write(self.own.begin)
        await self._catch_up_in_portions()  # a stop may have interrupted either
        await self._review_in_portions()
        queue: asyncio.Queue[tuple[int, bytes]] = asyncio.Queue(QUEUE_BLOCKS_MAX)
        async with asyncio.TaskGroup() as group:
            group.create_task(_feed(self._ledger, at.sequence, queue), name="ledger reader")
            target = await self._height(at.sequence)
            self._progress.begin(at.sequence, target)
            await self._note_caught_up(at, target)
            coming: _Coming | None = None
            while True:
                batch = coming.batch if coming is not None else self._batch(await queue.get(), queue)
                judged = await (coming.judged() if coming is not None else self._judged(batch))
                coming = await self._coming(group, queue, judged)
                at, landed = await self._applied(batch, judged)
                if self.application.is_catching_up:
                    await self._catch_up_in_portions()
                    await self._store.write(self.application.finish)
                if self._judges is not None and self._decides:
                    coming = await coming.left_to_writer() if coming is not None else None
                    await self._judges.clear_caches()
                self.reached = at.sequence
                self._progress.note(at.sequence)
                if not self.caught_up.is_set():
                    await self._note_caught_up(at, target)
                if landed is not None:
                    self.landings.tell(landed)
                self._changed.set()

    def _batch(self, first: tuple[int, bytes], queue: "asyncio.Queue[tuple[int, bytes]]") -> Blocks:
        """Collect `first` and the queued blocks that can share its transaction. A block is never split."""
        batch, volume, released = [first], len(first[1]), 0
        while len(batch) < BATCH_BLOCKS_MAX and volume < BATCH_BYTES_MIN and not queue.empty():
            released += self._count_released(batch[-1][1])
            if released >= workload.RELEASED_MAX:
                break
            batch.append(queue.get_nowait())
            volume += len(batch[-1][1])
        return batch

    def _count_released(self, block: bytes) -> int:
        """Estimate the work that a block's size does not show. Each answer may release an instruction."""
        released = self._store.read(partial(count_released, secrets=self.application.secrets, raw=block))
        return released + self._store.read(partial(count_packed, raw=block))

    async def _applied(
        self, batch: Blocks, judged: WorkerResult | None
    ) -> tuple[LedgerHead, BlockReceipt | None]:
        try:
            return await self._store.write(partial(self._apply, batch=batch, judged=judged))
        except ForeignBlockError as error:  # for `yakujo status` of the node that has stopped
            found = {FOREIGN: CodedText("alarm_foreign_block", reason=error)}
            await self._store.write(partial(sync_alarms, about=FOREIGN, found=found))
            raise

    async def _judged(self, batch: Blocks) -> WorkerResult | None:
        """Have the match workers match a batch; None if it is left to the writer."""
        return await self._decided(await self._ahead(batch, None), is_stored=True)

    async def _coming(
        self, group: asyncio.TaskGroup, queue: "asyncio.Queue[tuple[int, bytes]]", judged: WorkerResult | None
    ) -> "_Coming | None":
        """Start the workers on the next batch, if any, while the writer stores the current one."""
        if judged is None or queue.empty() or self._ahead_in_a_row == AHEAD_IN_A_ROW_MAX:
            self._ahead_in_a_row = 0
            return None
        self._ahead_in_a_row += 1
        batch = self._batch(queue.get_nowait(), queue)
        ahead = await self._ahead(batch, judged.after)
        return _Coming(batch, group.create_task(self._decided(ahead, is_stored=False), name="judging"))

    async def _ahead(self, batch: Blocks, before: LedgerCursor | None) -> WorkerInput | None:
        is_worthwhile = partial(is_worth_delegating, secrets=self.application.secrets, batch=batch)
        if self._judges is None or not self._store.read(is_worthwhile):
            return None
        return await self._store.write(partial(self._look_ahead, batch=batch, before=before))

    def _look_ahead(
        self, connection: sqlite3.Connection, batch: Blocks, before: LedgerCursor | None
    ) -> WorkerInput | None:
        """Prepare a batch for the workers. before: the cursor at its start; None for the current one."""
        if self.own.is_restoring:
            return None
        if before is None:
            at = read_ledger_head(connection)
            before = LedgerCursor(at.sequence, at.size, self._last_seq, self._time)
        return look_ahead(connection, self.application, before, batch)

    async def _decided(self, ahead: WorkerInput | None, *, is_stored: bool) -> WorkerResult | None:
        if self._judges is None or ahead is None:
            return None
        rows = await self._judges.match_entries(ahead.entries, ahead.after.sequence, is_stored=is_stored)
        return WorkerResult(rows, ahead.rests_on, ahead.after) if rows is not None else None

    async def _height(self, reached: int) -> int:
        """Wait until the ledger answers with a head of at least `reached`, and return that head.

        A new leader may lag briefly. If blocks are lost for good, the ledger reader reports it.
        """
        while True:
            try:
                if (last := await self._ledger.head()) >= reached:
                    return last
            except LedgerUnavailableError as error:
                log.warning("ledger_not_answering_yet", reason=str(error))
            await asyncio.sleep(PAUSE_SECONDS)

    async def _note_caught_up(self, at: LedgerHead, target: int) -> None:
        if at.sequence >= target:
            while not await self._store.write(self._live):
                await self._catch_up_in_portions()
            await self._review_in_portions()
            self._progress.end(at.sequence)
            self.caught_up.set()

    async def _catch_up_in_portions(self) -> None:
        """Match the past of newly readable relationships. The writer's other jobs run in between."""
        while self.application.is_catching_up:
            await self._store.write(self.application.take_portion)

    async def _review_in_portions(self) -> None:
        """Finish the review of queues that ends a restore. Custodians' links wait for `caught_up`."""
        while not self.own.is_restoring and self._store.read(is_review_open):
            await self._store.write(self.own.continue_review)

    def _begin(self, connection: sqlite3.Connection) -> LedgerHead:
        stored = settings_matching(connection, "seq/*")
        self._last_seq = {name.removeprefix("seq/"): int(value) for name, value in stored.items()}
        self._time.load(connection)
        return read_ledger_head(connection)

    def _live(self, connection: sqlite3.Connection) -> bool:
        """Switch from replay to live: own blocks now come from this store, and the node attests.

        Return False if a catch-up must be finished first.
        """
        if self.own.is_following:
            return True  # a standby goes on replaying
        self.application.begin_live(connection)
        if self.application.is_catching_up:
            return False
        self.own.finish_restore(connection)
        clear_alarm(connection, FOREIGN)
        self.application.finish(connection)
        return True

    def _apply(
        self, connection: sqlite3.Connection, batch: Blocks, judged: WorkerResult | None
    ) -> tuple[LedgerHead, BlockReceipt | None]:
        """Apply a batch in one transaction; return the new head and the receipt for an own block.

        judged: the workers' result, ignored if the state that it depends on has changed. An exception here
        stops the node, which discards its caches.
        """
        at = read_ledger_head(connection)
        size = at.size
        if resume_waiting(connection, self.application.retry_entry):
            judged = None
        self._decides = judged is None or not judged.is_usable(connection, self.application)
        self.application.judged = NOTHING if judged is None or self._decides else judged.rows
        for number, (sequence, raw) in enumerate(batch):
            if sequence != at.sequence + number + 1:
                raise LedgerGapError(at.sequence + number + 1, sequence)
            size = self._apply_one(connection, size, sequence, raw)
        self.application.finish(connection)
        after = LedgerHead(batch[-1][0], size, root(connection, size).hex())
        save_setting(connection, "head", f"{after.sequence} {after.size} {after.root}")
        # If other writes are waiting, build the next block after them, so that it shares their fsync.
        return after, self.own.take_receipt(connection, make=not self._store.has_waiting_jobs)

    def _apply_one(self, connection: sqlite3.Connection, size: int, sequence: int, raw: bytes) -> int:
        """Archive one block and apply its entries if it is valid; return the new ledger size."""
        block, fault = self._checked(connection, sequence, raw)
        known = (block.sp, block.seq) if block is not None else (None, None)
        counted = block is not None and fault is None
        entries = len(block.entries) if block is not None and counted else 0
        kept = raw
        if fault is not None:
            self._passed_over.log(sequence, known, fault)
            kept = self._passed_over.bytes_to_archive(connection, raw, fault)
            known = known if kept is raw else (None, None)
        row = (sequence, kept, block_digest(raw), *known, size, entries, fault, _STATE_TO_COME, 0)
        archive_table.insert(connection, row)
        if block is not None and counted:
            self._count(connection, size, block, raw)
        archive_table.set_state(connection, sequence, self._state(), self._time.now)
        return size + entries

    def _count(self, connection: sqlite3.Connection, size: int, block: Block, raw: bytes) -> None:
        leaves = [entry_leaf(block.sp, block.seq, number, e) for number, e in enumerate(block.entries)]
        append(connection, size, leaves)
        last = self._last_seq.get(block.sp, 0)
        self._last_seq[block.sp] = block.seq
        save_setting(connection, f"seq/{block.sp}", str(block.seq))
        if (new_host := find_new_host(block, last)) is None:
            self.own.confirm(connection, block, raw)
        else:
            record_active_host(connection, block.sp, new_host)
            self.own.confirm_takeover(connection, block, new_host, last)
        time = self._time.take(connection, block.sp, block.time, self._network_state.public.voters)
        self.application.apply_block(connection, size, block, time)

    def _checked(
        self, connection: sqlite3.Connection, sequence: int, raw: bytes
    ) -> tuple[Block | None, str | None]:
        """Parse a block; return it with its fault, if any. Every node applies the same rule."""
        try:
            block = open_block(raw, self._network_state.signing_keys, self._network_state.id)
        except BlockInvalidError as error:
            if not self._passed_over.was_in_transit(connection, self._network_state, raw, error.reason):
                self._passed_over.report_unsigned(connection, sequence, error, self._day())
            return None, error.reason.value
        last = self._last_seq.get(block.sp, 0)
        if self._network_state.is_takeover_enabled and find_new_host(block, last) is not None:
            return block, None
        if is_superseded(block.seq, last):
            return block, SUPERSEDED
        if block.seq > last + 1:
            return block, "out of order"
        if block.seq <= last:
            return block, self._repeated(connection, sequence, block, raw)
        return block, None

    def _repeated(self, connection: sqlite3.Connection, sequence: int, block: Block, raw: bytes) -> str:
        """Classify a reused block number as a harmless duplicate or a conflict, which is reported."""
        row = archive_table.counted_block(connection, block.sp, block.seq)
        if row is None or row[1] == block_digest(raw):
            return BlockFault.REPEATED.value
        self._passed_over.report_conflict(connection, row[0], sequence, block, self._day())
        return "conflicting"

    def _day(self) -> str:
        return from_microseconds(self._time.now).date().isoformat()

    def _state(self) -> bytes:
        """Return a 32-byte digest of all public state other than the entries."""
        numbers = "".join(f"{sp} {seq}\n" for sp, seq in sorted(self._last_seq.items()))
        lines = numbers + self._time.digest_lines()
        return hashlib.sha256(b"yakujo state 2\n" + self.application.state() + lines.encode()).digest()


class _Coming(NamedTuple):
    """A batch that the workers match while the previous one is stored."""

    batch: Blocks
    judging: asyncio.Task[WorkerResult | None] | None

    async def judged(self) -> WorkerResult | None:
        return await self.judging if self.judging is not None else None

    async def left_to_writer(self) -> "_Coming":
        """Wait for the workers and discard their result, which depends on a discarded one."""
        await self.judged()
        return self._replace(judging=None)


async def _feed(ledger: Ledger, after: int, queue: "asyncio.Queue[tuple[int, bytes]]") -> None:
    async with aclosing(ledger.read(after)) as blocks:
        async for block in blocks:
            await queue.put(block)
