"""Providers in this process: their real folders, commands and nodes, with ledger and links in memory."""

import asyncio
import json
import traceback
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import cache
from pathlib import Path
from unittest.mock import patch

from scenes.messages.outside_standards import list_violations
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.running_node import CommandResult, yakujo
from scenes.nodes.scene import Node
from scenes.stores.store_reader import open_reader
from scenes.tooling.waits import until
from week_traffic import Firm

from adapters.clock import current_time
from adapters.link import Arrival, Delivery
from adapters.mapping.file import load_mapping
from node.consortium.network.guest import Guest
from node.consortium.network.loader import load_network
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import NodeSettings, load_settings
from node.core.keys.keyring import KeyRing
from node.core.store import part_table
from node.core.store.attempt_table import NOT_HELD
from node.core.store.store import STORE_FILE, Store
from node.daemon import compose
from node.daemon.periodic_tasks import TaskIntervals
from node.pipeline.inbound import intake
from node.pipeline.inbound.part_assembly import HEAD_SECONDS
from node.reporting.breaks.base.queue_models import QueueItem, WorkQueue
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

_BUSY = f"""
    SELECT EXISTS (SELECT 1 FROM raw WHERE state = 'stored') OR EXISTS (SELECT 1 FROM outbox)
        OR EXISTS (SELECT 1 FROM flight) OR EXISTS (SELECT 1 FROM second_flight)
        OR EXISTS (
            SELECT 1 FROM delivery
            WHERE delivered IS NULL AND {NOT_HELD} AND client NOT IN (SELECT value FROM json_each(?))
        )
        OR EXISTS (SELECT 1 FROM decided WHERE due = 1)
"""  # noqa: S608 - a constant


@dataclass(kw_only=True)
class Provider(Node):
    """A node that reads its settings from its folder, as `yakujo run` does."""

    validates_output = False  # by other parties' dictionaries and schemas

    in_effect: NodeSettings
    index: TradeIndex
    queues: dict[str, WorkQueueReader] = field(default_factory=dict)
    violations: list[tuple[Delivery, str]] = field(default_factory=list)

    @property
    def settings(self) -> NodeSettings:
        """The settings that it has last read."""
        return self.in_effect

    async def _run(self, ready: asyncio.Event) -> None:
        def take_over(settings: NodeSettings) -> None:
            self.in_effect = settings
            self.desk.apply_settings(settings)

        async with Store(self.folder / STORE_FILE) as store:
            await compose.serve(
                *(self.settings, self.network, self.ring, store, self.ledger, ready.set),
                make_links=lambda *_: {"folder": self.link, "fix": self.link},
                pace=self.pace,
                taken_over=take_over,
                desk=self.desk,
                make_workers=self.make_workers,
            )

    async def deliver(self, client: str, origin: str, raw: bytes, file_name: str = "") -> None:
        """Hand over a client's message or file, as its link would."""
        with self._own_context():
            await self.link.receive(Arrival(client, origin, raw, name=file_name))

    def is_busy(self) -> bool:
        """Return whether the node runs, and has something to read, publish, or deliver over a live link."""
        away = json.dumps(sorted(self.link.away))
        return not self.task.done() and bool(self.watching.execute(_BUSY, (away,)).fetchone()[0])

    async def collect_deliveries(self) -> list[Delivery]:
        """Wait until the node has read, published and delivered all it can, and take what it has sent."""
        await until(lambda: not self.is_busy())
        if self.task.done():
            await self.task
        deliveries, self.link.sent = self.link.sent, []
        if self.validates_output:
            self.violations += ((one, text) for one in deliveries for text in list_violations([one.raw]))
        return deliveries

    def skip_to(self, moment: datetime) -> None:
        """Move the wall clock forward, since a node's idle polling would make a whole week too slow."""
        if moment > current_time():
            asyncio.get_running_loop().virtual_time.begin_at(to_microseconds(moment))

    async def run_periodic_tasks(self) -> None:
        """Wait for a round of reminders and of retries of held instructions."""
        await asyncio.sleep(1.1 * self.pace.look)

    async def check_alarms(self) -> dict[str, str]:
        """Wait for the node's next check, and return the alarms that stand."""
        await asyncio.sleep(1.1 * self.pace.watch)
        return self.alarms()

    def read_queues(self, institutions: Mapping[str, str]) -> dict[str, tuple[QueueItem, ...]]:
        """Read what some firms' people see on Today. institutions: LEIs, by the keys of the result."""
        with self.open_view() as view:
            return {key: self._read_queue(view, lei).items for key, lei in institutions.items()}

    def read_queue(self, lei: str) -> WorkQueue:
        """Read one firm's Today, with its offers."""
        with self.open_view() as view:
            return self._read_queue(view, lei)

    @contextmanager
    def open_view(self) -> Iterator[StoreReader]:
        """Read the store as the page does, with the signed rules."""
        with open_reader(self) as view:
            yield replace(view, rules=self.desk.get_rules)

    def _read_queue(self, view: StoreReader, lei: str) -> WorkQueue:
        self.index.catch_up(view, 600)  # as the page's server does in the background; offers need it
        return self.queues.setdefault(lei, WorkQueueReader(lei)).read(view, self.index, current_time(), 600)


@dataclass
class Network:
    """The providers of a week."""

    ledger: MemoryLedger
    providers: list[Provider]
    firms: dict[str, Firm]
    guests: Sequence[Guest] = ()

    @property
    def running(self) -> list[Provider]:
        """The providers whose nodes are not stopped."""
        return [one for one in self.providers if one.task is not None]

    def get_provider(self, client: str) -> Provider:
        """Return the provider of a firm, or of a firm's custodian."""
        firm = self.firms.get(client) or self.firms[client.rpartition("-")[0]]
        return next(one for one in self.providers if one.sp == firm.provider)

    async def collect_deliveries(self) -> list[Delivery]:
        """Wait until all nodes have applied the whole ledger and have no work left. Take what they sent."""
        if len(self.providers) > 1:
            await until(self._is_quiet)
        return [one for provider in self.running for one in await provider.collect_deliveries()]

    async def run_periodic_tasks(self) -> None:
        """Wait for a round of reminders and of retries of held instructions."""
        await asyncio.gather(*(one.run_periodic_tasks() for one in self.providers))

    async def wait_for_blocks(self, at_most: timedelta) -> bool:
        """Let the time pass in which funds' messages wait for their block's. Return whether any did."""
        is_waiting = any(part_table.list_incomplete(one.watching) for one in self.providers)
        if is_waiting:
            await asyncio.sleep(min(HEAD_SECONDS + 1.1 * intake.LOOK_SECONDS, at_most.total_seconds()))
        return is_waiting

    def _is_quiet(self) -> bool:
        height = len(self.ledger._blocks)
        return any(one.task.done() for one in self.running) or all(
            one.head().sequence == height and not one.is_busy() for one in self.running
        )


@asynccontextmanager
async def run_network(ledger: MemoryLedger, firms: dict[str, Firm]) -> AsyncIterator[Network]:
    """Run the providers of some firms, from their folders in the current one."""
    async with AsyncExitStack() as stack:
        homes = [Path.cwd() / one for one in list_homes(firms.values())]
        yield Network(
            ledger, [await stack.enter_async_context(run_provider(one, ledger)) for one in homes], firms
        )


def list_homes(firms: Iterable[Firm]) -> list[Path]:
    return sorted({Path(one.provider) for one in firms})


@asynccontextmanager
async def run_provider(home: Path, ledger: MemoryLedger | None = None) -> AsyncIterator[Provider]:
    """Run the node of a folder that `yakujo init` has written. ledger: by default an empty one."""
    ledger = ledger or MemoryLedger()
    settings = load_settings(home / NODE_FILE)
    network, ring = load_network(settings.network_file), KeyRing.load(settings.keys_folder, None)
    desk = ActionDispatcher(settings, network, ring)
    settings.data_folder.mkdir(mode=0o700, exist_ok=True)
    with lock_data_folder(settings.data_folder), TradeIndex(settings.data_folder) as index:
        parts = {"network": network, "keys": ring.keys, "ring": ring, "desk": desk, "pace": TaskIntervals()}
        node = Provider(settings.sp, settings.data_folder, ledger, in_effect=settings, index=index, **parts)
        try:
            await node.start()
            with node.watched():
                yield node
        finally:
            await node.stop()


async def run_command(*arguments: str | Path) -> CommandResult:
    """Run a command in a thread, so that the node can answer it."""
    try:
        return await asyncio.to_thread(yakujo, *arguments)
    except Exception as error:  # noqa: BLE001 - a process would print it, and exit
        return CommandResult(1, "", "".join(traceback.format_exception(error)))


@contextmanager
def tuned() -> Iterator[None]:
    """Save processor time: the node notices commands sooner, and shipped mappings are parsed only once."""
    shipped, load_once = shared_folder("mappings"), cache(load_mapping)

    def load(path: Path, *others):
        return (load_once if path.is_relative_to(shipped) else load_mapping)(path, *others)

    with (
        patch("node.pipeline.clients.client.load_mapping", load),
        patch("node.pipeline.publishing.publisher.LOOK_SECONDS", 0.1),
        patch("node.operations.governance.act_submission.LOOK_SECONDS", 0.2),
    ):
        yield
