"""Create a node, and age it through past business days with real messages and nightly archiving.

`age_node` sets back the clock of its process and archives without pauses, so it needs a process of its own.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from datetime import date, datetime, timedelta
from datetime import time as time_of_day
from functools import partial
from pathlib import Path
from typing import Final
from unittest.mock import patch
from zoneinfo import ZoneInfo

from adapters.clock import SYSTEM_CLOCK, use_clock
from node.consortium.network.loader import load_network
from node.consortium.setup.data_folder import check_network, lock_data_folder, save_archive_folder
from node.consortium.setup.node_folder import NODE_FILE, write_node
from node.consortium.setup.page_settings import PageSettings
from node.consortium.setup.settings import ArchivedDaysSettings, NodeSettings, load_settings
from node.consortium.setup.trial import trial_ledger_settings
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import new_encryption_key
from node.core.store.store import STORE_FILE, Store, fetch_all
from node.daemon.periodic_tasks import TaskIntervals
from node.daemon.startup import attach_ledger
from node.daemon.usage_records import update_counts
from node.operations.backup import background_work
from node.operations.backup.create import take_backup
from node.operations.backup.day_archiving import archive_next_day
from node.operations.backup.locator_copies import LAG_SHARE
from node.trials.bench import pipeline
from node.trials.bench.open_page import add_reader, fill_index
from node.trials.bench.pipeline import RUN_SECONDS_MAX, RunningNode, pass_through
from node.trials.bench.scene import SP, BenchNetwork, Messages, make_scene
from node.trials.ports import claim_ports

VAULT, ARCHIVE = "vault", "archive"  # beside the node's folder
FUNDS, INVESTORS = 1, 4
PAIRS_AT_ONCE: Final = 2_000
SETTLEMENT_DAYS: Final = 2
_FRIDAY: Final = 4
_AFTER_THE_CLOSE: Final = time_of_day(15, 10)
_HURRIED: Final = TaskIntervals(look=0.2, announce=0.1)  # a simulated day lasts seconds


def create_node(folder: Path, after_days: int) -> Path:
    """Write the folder of a node that serves all firms and archives its days; return it."""
    scene, (page, ledger, *_) = make_scene(folder, 1, FUNDS, INVESTORS), claim_ports(4)
    settings = NodeSettings(
        sp=SP,
        ledger=trial_ledger_settings(ledger),
        clients=scene.clients,
        processes=1,
        page=PageSettings(port=page),
        old_days=ArchivedDaysSettings(folder=folder / ARCHIVE, after_days=after_days),
    )
    node = folder / SP
    write_node(node, scene.network, settings, "only-for-a-trial-network")
    for made in (node / "data", folder / ARCHIVE):
        made.mkdir(mode=0o700)
    add_reader(node, scene.clients[0].institution)
    return node


def age_node(node: Path, days: int, messages: int) -> None:
    """Run a node through the `days` weekdays before today, and back it up before the last nights.

    The first backup is so early that its copy of the locator is about half as old as a copy may get.
    """
    asyncio.run(_age(node, days, messages))


async def _age(node: Path, days: int, messages: int) -> None:
    settings = load_settings(node / NODE_FILE)
    network, wanted = load_network(settings.network_file), settings.old_days
    assert wanted is not None
    zone, clock = ZoneInfo(network.time_zone), _SimulatedClock()
    today = datetime.now(zone).date()
    dates = [add_weekdays(today, -back) for back in range(days, 0, -1)]
    clock.set(datetime.combine(dates[0], _AFTER_THE_CLOSE, zone))
    simulated = replace(SYSTEM_CLOCK, microseconds=clock.now)
    with use_clock(simulated), patch.object(background_work, "GENTLE_SHARE", 1.0):
        async with run_bench_node(settings, _HURRIED) as running:
            for number, (day, following) in enumerate(zip(dates, [*dates[1:], today], strict=True)):
                if number:
                    clock.set(datetime.combine(day, _AFTER_THE_CLOSE, zone))
                await wait_for_keys(running.store, day)
                await pass_day(running, day, messages, after=number * messages)
                await asyncio.to_thread(fill_index, settings, network)
                if number >= days - 1 - days // (2 * LAG_SHARE):
                    reader = new_encryption_key().private.public_key()
                    await asyncio.to_thread(take_backup, settings, node, node.with_name(VAULT), reader)
                clock.set(datetime.combine(following, time_of_day(), zone))
                while await archive_next_day(settings, wanted, zone, running.store, following):
                    pass
            await update_counts(running.store, settings.data_folder, SP)


class _SimulatedClock:
    """A clock that runs at the usual speed from the time that it was set to."""

    def __init__(self) -> None:
        self._real, self._offset = SYSTEM_CLOCK.microseconds, 0

    def set(self, at: datetime) -> None:
        """Continue from another time."""
        self._offset = int(at.timestamp() * 1e6) - self._real()

    def now(self) -> int:
        """Return the simulated microseconds since 1970."""
        return self._real() + self._offset


def add_weekdays(day: date, count: int) -> date:
    """Return the date `count` weekdays after a day, or before it if negative."""
    step = timedelta(days=1 if count > 0 else -1)
    for _ in range(abs(count)):
        day += step
        while day.weekday() > _FRIDAY:
            day += step
    return day


@asynccontextmanager
async def run_bench_node(settings: NodeSettings, pace: TaskIntervals) -> AsyncIterator[RunningNode]:
    """Start a node as the daemon does, with the benchmark's link; the caller does the nightly archiving."""
    network, ring = load_network(settings.network_file), KeyRing.load(settings.keys_folder, None)
    path, scene = settings.data_folder / STORE_FILE, BenchNetwork(network, ring, settings.clients)
    is_new = not path.exists()
    async with AsyncExitStack() as stack:
        stack.enter_context(lock_data_folder(settings.data_folder))
        store = await stack.enter_async_context(Store(path))
        await store.write(partial(check_network, network=network))
        await store.write(partial(save_archive_folder, settings=settings))
        found = await stack.enter_async_context(attach_ledger(settings, network, ring, store, create=is_new))
        by_day = settings.model_copy(update={"old_days": None})
        async with pipeline.running(scene, path.parent, store, found.ledger, by_day, pace) as link:
            yield RunningNode(settings, store, link)


async def wait_for_keys(store: Store, day: date) -> None:
    """Wait until the node has announced its keys for a day."""
    query = "SELECT COUNT(*) FROM announced WHERE day = ?"
    async with asyncio.timeout(RUN_SECONDS_MAX):
        while store.read(lambda connection: fetch_all(connection, query, str(day))[0][0]) <= INVESTORS:  # noqa: ASYNC110 - the store has no event for this
            await asyncio.sleep(0.02)


async def pass_day(running: RunningNode, day: date, messages: int, *, after: int) -> float:
    """Confirm a day's trades, and return the processor seconds. after: the last trade number used."""
    made = Messages(FUNDS, INVESTORS, (day, add_weekdays(day, SETTLEMENT_DAYS)), after)
    seconds = 0.0
    for first in range(0, messages // 2, PAIRS_AT_ONCE):
        pairs = list(made.pairs(min(PAIRS_AT_ONCE, messages // 2 - first)))
        began = time.process_time()
        await pass_through(running.link, running.store, pairs)
        seconds += time.process_time() - began
    return seconds
