"""The ledger's path in isolation: blocks are signed, published, read back, verified and archived singly.

Publisher and replica are the daemon's, with a backlog and without clients; a stub outbox supplies ready
entries. These are sealed under a secret that the node lacks, so it archives them without opening any.
"""

import asyncio
import sqlite3
import time
from collections import deque
from collections.abc import AsyncIterator, Collection, Iterable
from contextlib import asynccontextmanager
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

from node.consortium.encryption.day_secrets import DaySecrets
from node.consortium.encryption.self_encryption import SelfCipher
from node.consortium.nats.jetstream import JetStreamLedger
from node.core.store.store import Store
from node.pipeline.publishing.block_builder import BlockBuilder, BlockKey
from node.pipeline.publishing.origins import OriginRecorder
from node.pipeline.publishing.outbox import BlockContents, Outbox
from node.pipeline.publishing.publisher import Publisher
from node.pipeline.replica.assembly import build_replica
from node.trials.bench.scene import DAY, SP, BenchNetwork, settings_of

BLOCKS_SECONDS_MAX = 120.0


class BenchOutbox(Outbox):
    """A stub outbox that supplies ready-made blocks, timing each until the next one is requested."""

    def __init__(
        self, secrets: DaySecrets, origins: OriginRecorder, store: Store, changed: asyncio.Event
    ) -> None:
        super().__init__(SP, secrets, lambda: DAY, origins, lambda _: False)
        self._store = store
        self._changed = changed
        self._loop = asyncio.get_running_loop()
        self._waiting: deque[tuple[bytes, ...]] = deque()
        self._times: list[float] = []
        self._done: asyncio.Future[None] | None = None

    def next_entries(self, connection: sqlite3.Connection, but: Collection[int] = ()) -> BlockContents | None:
        """Return the next block's entries, or None; called in the store writer's thread."""
        del connection, but
        if self._done is None:
            return None
        if self._waiting:
            self._times.append(time.perf_counter())
            return BlockContents(self._waiting.popleft(), ())
        done, self._done = self._done, None  # clear first: the waiter may set the next at once
        self._loop.call_soon_threadsafe(done.set_result, None)
        return None

    async def time_blocks(self, blocks: Iterable[tuple[bytes, ...]]) -> list[float]:
        """Have the blocks published and archived, and return the seconds that each took."""
        self._waiting.extend(blocks)
        self._times = []
        done = self._loop.create_future()
        self._done = done
        self._changed.set()
        async with asyncio.timeout(BLOCKS_SECONDS_MAX):
            await done
            await self._store.write(lambda _: None)  # wait until the last block is archived
        times = [*self._times, time.perf_counter()]
        return [end - begin for begin, end in pairwise(times)]


@asynccontextmanager
async def run_publisher(
    scene: BenchNetwork, folder: Path, store: Store, ledger: JetStreamLedger
) -> AsyncIterator[BenchOutbox]:
    """Run a publisher and a replica without clients within the context; yield their stub outbox."""
    changed, settings = asyncio.Event(), settings_of(replace(scene, clients=()), folder)
    *_, handlers, replica = await build_replica(
        settings, scene.network, scene.ring, store, ledger, changed=changed, watcher=lambda _, __: None
    )
    origins = OriginRecorder(SelfCipher(scene.network.id, SP, scene.ring))
    prepared = BenchOutbox(handlers.secrets, origins, store, changed)
    key = BlockKey(SP, handlers.network_state, scene.ring.signing)
    publisher = Publisher(BlockBuilder(scene.network.id, key, prepared), replica, store, ledger, changed)
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(each.run(), name=type(each).__name__) for each in (replica, publisher)]
        yield prepared
        for task in tasks:
            task.cancel()
