"""The benchmarked node, composed as the daemon does it, with one stub link for all clients.

Messages go straight to the link's receive callback, and deliveries are only counted.
"""

import asyncio
import sqlite3
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import NamedTuple

from typing_extensions import override

from adapters.link import Arrival, Delivery, Link, Receive
from node.consortium.setup.settings import NodeSettings
from node.core.ledger.ledger import Ledger
from node.core.store.statements import declare
from node.core.store.store import Store
from node.daemon import compose
from node.daemon.periodic_tasks import TaskIntervals
from node.trials.bench.scene import ANSWERS_PER_MESSAGE, BenchNetwork, settings_of
from node.trials.bench.servers import ledger_and_store, servers

UNDER_WAY = 128  # one client's messages not yet stored; a FIX engine allows up to 256
RUN_SECONDS_MAX = 120.0


class BenchLink(Link):
    """A stub link through which the benchmark submits messages, and which counts deliveries."""

    def __init__(self) -> None:
        self.taken = 0
        self.more = asyncio.Event()
        self.receive: asyncio.Future[Receive] = asyncio.get_running_loop().create_future()

    @override
    async def run(self, receive: Receive) -> None:
        """Publish the node's `receive` callback, and wait until cancelled."""
        self.receive.set_result(receive)
        await asyncio.Event().wait()

    @override
    async def send(self, delivery: Delivery) -> None:
        """Count the delivery and discard it."""
        del delivery
        self.taken += 1
        self.more.set()

    async def wait_for(self, deliveries: int) -> None:
        """Wait until that many deliveries have been counted in all."""
        while self.taken < deliveries:
            self.more.clear()
            await self.more.wait()


class RunningNode(NamedTuple):
    """A running node's settings, store and link."""

    settings: NodeSettings
    store: Store
    link: BenchLink


@asynccontextmanager
async def start_node(scene: BenchNetwork, folder: Path, settings: NodeSettings) -> AsyncIterator[RunningNode]:
    """Run a node with a new store and its own nats-server within the context."""
    async with (
        servers(folder, 1) as server,
        ledger_and_store(folder, server, 1) as (ledger, store),
        running(scene, folder, store, ledger, settings) as link,
    ):
        yield RunningNode(settings, store, link)


@asynccontextmanager
async def running(
    scene: BenchNetwork,
    folder: Path,
    store: Store,
    ledger: Ledger,
    settings: NodeSettings | None = None,
    pace: TaskIntervals = compose.DEFAULT_INTERVALS,
) -> AsyncIterator[BenchLink]:
    """Run a node on an open store and ledger within the context; yield its link once it is ready.

    settings: None for the benchmark's defaults.
    """
    link, ready = BenchLink(), asyncio.Event()
    node = compose.serve(
        settings or settings_of(scene, folder),
        scene.network,
        scene.ring,
        store,
        ledger,
        ready.set,
        make_links=lambda _, __: {"fix": link},
        pace=pace,
    )
    async with asyncio.TaskGroup() as group:
        task = group.create_task(node, name="node")
        await ready.wait()
        await asyncio.shield(link.receive)
        yield link
        task.cancel()


async def pass_through(link: BenchLink, store: Store, pairs: Sequence[tuple[Arrival, Arrival]]) -> None:
    """Submit both sides' messages concurrently, and wait until every answer is marked as delivered."""
    wanted = link.taken + 2 * len(pairs) * ANSWERS_PER_MESSAGE
    receive = link.receive.result()
    async with asyncio.timeout(RUN_SECONDS_MAX), asyncio.TaskGroup() as group:
        for side in zip(*pairs, strict=True):
            group.create_task(_hand_in(receive, side))
        await link.wait_for(wanted)
        await _all_marked(store)


async def pass_alone(
    link: BenchLink, store: Store, pairs: Sequence[tuple[Arrival, Arrival]]
) -> list[tuple[float, float]]:
    """Submit the messages one at a time, each when the node is idle.

    Return for each trade the seconds from the first message to its answer, and from the second to both
    results.
    """
    return [
        (await _alone(link, store, first, 1), await _alone(link, store, second, 2 * ANSWERS_PER_MESSAGE - 1))
        for first, second in pairs
    ]


async def _alone(link: BenchLink, store: Store, arrival: Arrival, answers: int) -> float:
    wanted, began = link.taken + answers, time.perf_counter()
    async with asyncio.timeout(RUN_SECONDS_MAX):
        await link.receive.result()(arrival)
        await link.wait_for(wanted)
        seconds = time.perf_counter() - began
        await _all_marked(store)
    return seconds


async def _all_marked(store: Store) -> None:
    """Wait until all answers are marked as delivered."""
    while await store.write(_undelivered):  # noqa: ASYNC110 - the store has no event for this
        await asyncio.sleep(0.001)


async def _hand_in(receive: Receive, arrivals: Sequence[Arrival]) -> None:
    """Submit one client's messages in order, `UNDER_WAY` at a time."""
    room = asyncio.Semaphore(UNDER_WAY)

    async def hand_in(arrival: Arrival) -> None:
        await receive(arrival)
        room.release()

    async with asyncio.TaskGroup() as group:
        for arrival in arrivals:
            await room.acquire()
            group.create_task(hand_in(arrival))


def _undelivered(connection: sqlite3.Connection) -> bool:
    query = "SELECT 1 FROM delivery WHERE delivered IS NULL LIMIT 1"
    row = connection.execute(declare(query, "delivery")).fetchone()
    return row is not None
