"""Release a backlog of held instructions across a kill -9, and compare the longest job with a close's.

scripts/backlog_release.py FOLDER [INSTRUCTIONS [TRADES]]    # a new folder; 20,000 held; a close of 500

It fails unless each instruction leaves exactly once, and no job is longer than twice the close's longest.
A delivery that the kill interrupts is repeated as a possible duplicate; those are counted apart.
"""

import asyncio
import re
import signal
import sys
import time
from collections import Counter
from collections.abc import Coroutine
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

from typing_extensions import override

from node.core.base.logs import LogLevel, configure_logging
from node.reporting.inspection.heartbeat import HEARTBEAT_SECONDS, delete_heartbeat, read_heartbeat
from node.trials.bench.close import MIX
from node.trials.bench.close_network import CloseNetwork
from node.trials.demo.custodians import custodian_of
from node.trials.demo.market import BROKER
from node.trials.demo.program import current_program
from node.trials.demo.providers import ProviderProcess

FUNDS = 25  # of a held block
RATIO_MAX = 2


class BacklogNetwork(CloseNetwork):
    """The network of a close, whose custodians' files can be taken away. Its methods raise DemoError."""

    def __init__(self, folder: Path) -> None:
        super().__init__(current_program(), folder, processes=1)
        self._references, self._repeated = set[bytes](), 0

    async def hold(self, blocks: int) -> None:
        """Agree blocks without any custodian's file, and restart the node, which resets its longest job."""
        self._rename_files("toml", "away")
        await self._restart()
        managers = (self._managers[number % len(self._managers)] for number in range(blocks))
        trades = [
            self._plan_trade(FUNDS, one, [custodian_of(BROKER).client, custodian_of(one).client])
            for one in managers
        ]
        held = Counter({key: count for key, count in self._due.items() if key[0] in self._banks})
        self._due -= held
        await self._send(trades)
        self._due = held
        await self._restart()

    async def release(self) -> None:
        """Put the files back and reload. Kill the node halfway, and check what each custodian gets."""
        total = self._due.total()
        print(f"held: {self._count_rows('hold'):,} instructions")
        self._rename_files("away", "toml")
        self.provider.signal(ProviderProcess.DAEMON, signal.SIGHUP)
        await self._wait(lambda: self._collect_files() or self._due.total() <= total / 2, "the first half")
        await self.provider.kill(ProviderProcess.DAEMON)
        print(f"killed with {self._count_rows('hold'):,} still held")
        await self.provider.start()
        await self._wait(self._collect_files, "the second half")
        await self._send([])  # waits until the node is idle, and checks for repetitions
        print(f"left exactly once: {total:,}; in doubt at the kill, and repeated with PDE: {self._repeated}")

    @override
    def _receive(self, client: str, raw: bytes) -> tuple[()]:
        for reference in re.findall(rb"SEME//(\w+)", raw):
            if reference in self._references and b"{PDE:" in raw:
                self._repeated += 1
                return ()
            self._references.add(reference)
        return super()._receive(client, raw)

    def _rename_files(self, old: str, new: str) -> None:
        for name in self._banks:
            file = self.provider.folder / "clients" / f"{name}.{old}"
            file.rename(file.with_suffix(f".{new}"))

    async def _restart(self) -> None:
        await self.provider.end()
        delete_heartbeat(self.provider.data)
        await self.provider.start()
        await self._wait(lambda: read_heartbeat(self.provider.data) is not None, "the start")
        await self._wait(lambda: all(one.is_ready() for one in self._sessions), "the FIX logons")


async def compare(folder: Path, instructions: int = 20_000, trades: int = 500) -> bool:
    """Run a close and then the backlog on one node; return whether the backlog's jobs were short enough."""
    async with AsyncExitStack() as stack:
        network = BacklogNetwork(folder)
        await network.start(stack)
        sizes = [MIX[37 * number % len(MIX)] for number in range(trades)]
        close = await measure_longest_job(network, f"a close of {trades:,} trades", network.burst(sizes))
        await network.hold(instructions // (2 * FUNDS))
        release = await measure_longest_job(network, "the release, with two starts", network.release())
    print(f"ratio: {release / close:.2f}")
    return release <= RATIO_MAX * close


async def measure_longest_job(network: BacklogNetwork, title: str, stage: Coroutine[Any, Any, None]) -> float:
    """Run a stage, and return the seconds of the longest job that the node reports meanwhile."""
    task, began, longest = asyncio.create_task(stage), time.perf_counter(), 0.0
    is_done = False
    while not is_done:
        is_done = task.done()
        await asyncio.sleep(HEARTBEAT_SECONDS * (2 if is_done else 0.2))
        if (heartbeat := read_heartbeat(network.provider.data)) is not None:
            longest = max(longest, heartbeat.longest_job_seconds or 0)
    await task
    print(f"{title}: {time.perf_counter() - began:.0f} s, longest job {longest:.2f} s")
    return longest


if __name__ == "__main__":
    configure_logging(level=LogLevel.ERROR)
    sys.exit(not asyncio.run(compare(Path(sys.argv[1]).absolute(), *map(int, sys.argv[2:]))))
