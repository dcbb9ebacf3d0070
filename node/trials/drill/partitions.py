"""Drill: three providers trade on three simulated hosts while the lines between them fail.

Each fault is followed by a repair. Besides the usual invariants, `yakujo status` must name each outage.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import ExitStack, closing
from dataclasses import replace
from functools import partial
from itertools import permutations
from random import Random
from typing import Final

from node.core.base.exit_codes import FOUND
from node.operations.monitoring.connectivity import ISOLATED, MEMBER_SILENT, NO_ROUTE
from node.trials.demo.market import PROVIDERS
from node.trials.demo.providers import DemoProvider
from node.trials.demo.runner import PATIENCE_SECONDS
from node.trials.demo.scenario_builder import build_scenario
from node.trials.drill.invariants import last_block_number, read_alarms
from node.trials.drill.namespaces import LineFault, SimulatedNetwork
from node.trials.drill.nats_access import wait_for_leader
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters

OWN_SECONDS_MAX: Final = 15.0
OTHERS_SECONDS_MAX: Final = 60.0
TRADES_PER_SECOND: Final = 0.5
TRADES_PER_FAULT: Final = 300  # enough for ten minutes
CUT: Final = LineFault(loss=1.0)


async def run_partitions_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Inject `asked.count` network faults of at least `asked.seconds` each; check the invariants."""
    random = Random(asked.seed)  # noqa: S311 - reproducible faults
    first, *others = FAULTS
    order = [first, *random.sample(others, len(others))]
    with SimulatedNetwork(PROVIDERS, asked.seed) as lines, ExitStack() as relays:
        stage = DrillNetwork(asked, account, build_scenario(TRADES_PER_FAULT * asked.count, asked.seed))
        _move_to_hosts(stage.providers, lines)
        for sp, provider in stage.providers.items():
            for port in (provider.fix_port, provider.ledger_port):
                relays.enter_context(closing(await lines.hosts[sp].relay(port)))
        async with stage:
            injector, enough = FaultInjector(stage, lines, random, asked.seconds), asyncio.Event()
            async with asyncio.TaskGroup() as group:
                group.create_task(stage.play_until(enough, TRADES_PER_SECOND), name="load")
                await injector.wait_for_blocks(*PROVIDERS)
                for number in range(asked.count):
                    await injector.inject(order[number % len(order)])
                enough.set()
            await stage.finish()


def _move_to_hosts(providers: Mapping[str, DemoProvider], lines: SimulatedNetwork) -> None:
    """Give each provider the address of its simulated host, and have its commands run there."""
    routes = [f"{lines.hosts[sp].address}:{one.ledger_port + 1}" for sp, one in providers.items()]
    for sp, provider in providers.items():
        host = lines.hosts[sp]
        with provider.editing() as node:
            node["ledger"] |= {"host": host.address, "routes": routes}
        provider.program = replace(provider.program, command=(*host.prefix, *provider.program.command))


Partition = Callable[["FaultInjector", str, str, str], Awaitable[None]]
"""Injects a fault and checks what the nodes report. Takes the ledger's leader, then the two followers."""


class FaultInjector:
    """Injects one network fault after another. seconds: the least that each lasts."""

    def __init__(self, stage: DrillNetwork, lines: SimulatedNetwork, random: Random, seconds: float) -> None:
        self._stage = stage
        self._lines = lines
        self._random = random
        self._seconds = seconds
        self._began = 0.0

    async def inject(self, fault: Partition) -> None:
        """Inject a fault, repair the lines, and wait until every node publishes and has no such alarm."""
        leader = await wait_for_leader(self._stage.providers[PROVIDERS[0]])
        followers = self._random.sample([sp for sp in PROVIDERS if sp != leader], 2)
        self._began = time.monotonic()
        await fault(self, leader, *followers)
        await asyncio.sleep(max(0.0, self._began + self._seconds - time.monotonic()))
        self._lines.faults.clear()
        self._stage.account.tell("all lines work again")
        await self.wait_for_blocks(*PROVIDERS)
        await self._stage.wait_for(self._stage.is_connected, "the connectivity alarms have cleared")
        self._stage.account.tell("all nodes publish, and their alarms have cleared")

    async def cut_leader(self, leader: str, *followers: str) -> None:
        """Cut the leader off in both directions."""
        self._stage.account.tell(f"{leader}, which leads the ledger, is cut off")
        self._break(leader, *followers)
        await self._expect(leader, ISOLATED, followers, OWN_SECONDS_MAX)
        await self.wait_for_blocks(*followers)
        await asyncio.gather(
            *(self._expect(sp, MEMBER_SILENT + leader, (leader,), OTHERS_SECONDS_MAX) for sp in followers)
        )

    async def deafen_leader(self, leader: str, *followers: str) -> None:
        """Drop all packets to the leader, and none from it."""
        self._stage.account.tell(f"{leader}, which leads the ledger, can send but not receive")
        self._lines.faults.update({(sp, leader): CUT for sp in followers})
        await self._expect(leader, ISOLATED, followers, OWN_SECONDS_MAX)
        await self.wait_for_blocks(*followers)

    async def cut_followers(self, _: str, one: str, other: str) -> None:
        """Cut the line between the followers, which the ledger does not need."""
        self._stage.account.tell(f"the line between the followers {one} and {other} is cut")
        self._break(one, other)
        await asyncio.gather(
            *(self._expect(a, NO_ROUTE + b, (b,), OTHERS_SECONDS_MAX) for a, b in permutations((one, other)))
        )

    async def cut_one_follower(self, leader: str, follower: str, _: str) -> None:
        """Cut the line between the leader and a follower; both still reach the third host."""
        self._stage.account.tell(f"the line between the leader {leader} and {follower} is cut")
        self._break(leader, follower)
        await asyncio.sleep(self._seconds)
        await self.wait_for_blocks(*PROVIDERS)

    async def lose_packets(self, *sps: str) -> None:
        """Drop a fifth of the packets on all lines."""
        self._stage.account.tell("all lines lose 20 % of their packets")
        for one, other in permutations(sps, 2):
            self._lines.faults[one, other] = LineFault(loss=0.2)
        await self.wait_for_blocks(*sps)

    async def delay_follower(self, leader: str, follower: str, other: str) -> None:
        """Delay one host's packets as between Tokyo and London."""
        self._stage.account.tell(f"packets to and from {follower} take 110 ms")
        self._break(follower, leader, other, fault=LineFault(delay=0.11))
        await self.wait_for_blocks(*PROVIDERS)

    async def start_alone(self, leader: str, follower: str, other: str) -> None:
        """Restart a follower while it is cut off."""
        self._stage.account.tell(f"{follower} is cut off, and restarted")
        await self._stage.end(follower)
        self._break(follower, leader, other)
        self._began = time.monotonic()
        await self._stage.providers[follower].start()
        await self._expect(follower, "routes", (leader, other), OTHERS_SECONDS_MAX)

    async def wait_for_blocks(self, *sps: str) -> None:
        """Wait until each of these nodes has published another block and read it back."""
        providers = [self._stage.providers[sp] for sp in sps]
        before: dict[str, int] = {}

        def have_published() -> bool:
            now = {one.sp: last_block_number(one, one.sp) for one in providers}
            before.update(now | before)
            return all(now[sp] > before[sp] for sp in sps)

        await self._stage.wait_for(have_published, f"{', '.join(sps)} publish", 2 * PATIENCE_SECONDS)

    def _break(self, host: str, *others: str, fault: LineFault = CUT) -> None:
        for other in others:
            self._lines.faults[host, other] = self._lines.faults[other, host] = fault

    async def _expect(self, sp: str, key: str, names: tuple[str, ...], seconds_max: float) -> None:
        """Check that a node raises an alarm that names these members in time, and that `status` shows it."""
        stage, what = self._stage, f"{sp} has the alarm {key}"
        alarms = partial(read_alarms, stage.providers[sp])
        await stage.wait_for(lambda: all(name in alarms().get(key, "") for name in names), what)
        seconds, text = time.monotonic() - self._began, alarms().get(key, "")
        stage.account.tell(f"{sp} after {seconds:.1f} s: {text}")
        late = [f"after {seconds:.1f} s"] if seconds > seconds_max else []
        stage.account.check(f"{what} within {seconds_max:.0f} s", late, is_timed=True)
        code, status = await stage.status(sp)
        is_shown = code == FOUND and any(one["about"] == key for one in status["alarms"])
        stage.account.check(f"status at {sp} shows {key}", [] if is_shown else [f"exit code {code}"])


FAULTS: Final[tuple[Partition, ...]] = (
    FaultInjector.cut_leader,
    FaultInjector.deafen_leader,
    FaultInjector.cut_followers,
    FaultInjector.cut_one_follower,
    FaultInjector.lose_packets,
    FaultInjector.delay_follower,
    FaultInjector.start_alone,
)
