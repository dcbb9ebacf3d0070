"""Run a node without clients until it has applied the whole ledger, as `yakujo node replace-store` does."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from functools import partial
from itertools import islice
from typing import cast

from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Network
from node.consortium.setup.data_folder import check_network, lock_data_folder
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings
from node.core.base.named_tasks import first_exception
from node.core.keys.keyring import KeyRing
from node.core.ledger.ledger import Ledger
from node.core.store.store import STORE_FILE, Store
from node.daemon.ports import check_server_ports
from node.daemon.startup import attach_ledger
from node.daemon.takeover_hooks import record_handlers
from node.operations.recovery.quarantine_steps import apply_quarantine
from node.pipeline.publishing.host_state import HostSupersededError
from node.pipeline.replica.assembly import build_replica
from node.pipeline.replica.ledger_head import LedgerHead, read_ledger_head
from node.pipeline.replica.replica import Replica, Watcher
from node.pipeline.settlement.records.quarantine import read_quarantine

ReadBlocks = Callable[[int], Iterator[tuple[int, bytes]]]
"""Yields sequence and bytes of the blocks after a sequence."""


def check_can_catch_up(settings: NodeSettings) -> None:
    """Check the network file, keys and ports before anything is changed. Raises as run_node does."""
    load_network(settings.network_file)
    KeyRing.load(settings.keys_folder, load_key_protection(settings))
    check_server_ports(settings)


async def catch_up(settings: NodeSettings, watcher: Watcher, *, routes_only: bool = False) -> LedgerHead:
    """Apply the whole ledger without serving clients or publishing, and return the new head.

    watcher: is notified of each step. routes_only: the server starts without a store.
    Raises as run_node does.
    """
    async with (
        _open_node(settings) as (network, ring, store),
        attach_ledger(settings, network, ring, store, create=False, bare=routes_only) as found,
    ):
        replica = await _build(settings, network, ring, store, found.ledger, watcher=watcher)
        await _apply_until(settings, replica, replica.caught_up)
        return await store.write(read_ledger_head)


async def replay_blocks(settings: NodeSettings, read: ReadBlocks, last: int, watcher: Watcher) -> None:
    """Apply blocks up to `last` from another source than the stream. The store's restore stays unfinished."""
    ledger, done = _RecordedLedger(read, last), asyncio.Event()

    def watch(sequence: int, _: int) -> None:
        watcher(sequence, last)
        if sequence == last:
            done.set()

    async with _open_node(settings) as (network, ring, store):
        replica = await _build(settings, network, ring, store, cast("Ledger", ledger), watcher=watch)
        ledger.unread = 1  # so that the replica does not take this for the end
        await _apply_until(settings, replica, done)


@asynccontextmanager
async def _open_node(settings: NodeSettings) -> AsyncIterator[tuple[Network, KeyRing, Store]]:
    network = load_network(settings.network_file)
    ring = KeyRing.load(settings.keys_folder, load_key_protection(settings))
    with lock_data_folder(settings.data_folder):
        async with Store(settings.data_folder / STORE_FILE) as store:
            await store.write(lambda connection: check_network(connection, network))
            await store.write(partial(apply_quarantine, state=read_quarantine(settings.data_folder)))
            yield network, ring, store


async def _build(
    settings: NodeSettings, network: Network, ring: KeyRing, store: Store, ledger: Ledger, *, watcher: Watcher
) -> Replica:
    build = partial(build_replica, settings, network, ring, store, ledger, changed=asyncio.Event())
    return (await build(watcher=watcher, records=record_handlers(settings), is_restore=True))[-1]


async def _apply_until(settings: NodeSettings, replica: Replica, done: asyncio.Event) -> None:
    try:
        async with asyncio.TaskGroup() as group:
            reading = group.create_task(replica.run(), name="replica")
            await done.wait()
            reading.cancel()
    except BaseExceptionGroup as failed:
        error = first_exception(failed)
        if settings.standby is None or not isinstance(error, HostSupersededError):  # else: a standby
            raise error from failed


class _RecordedLedger:
    """The part of Ledger that a replica reads. unread: blocks that `head` claims beyond the last."""

    def __init__(self, read: ReadBlocks, last: int) -> None:
        self._read, self._last = read, last
        self.unread = 0

    async def head(self) -> int:
        return self._last + self.unread

    async def read(self, after: int) -> AsyncGenerator[tuple[int, bytes], None]:
        for numbered in islice(self._read(after), self._last - after):
            yield numbered
