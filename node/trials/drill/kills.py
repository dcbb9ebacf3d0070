"""Drill: repeated kill -9 of servers, daemons and their children at up to three providers, under load."""

import asyncio
from functools import partial
from random import Random
from typing import Final

from node.daemon.workers import READS_BESIDE
from node.trials.demo.providers import ProviderProcess
from node.trials.demo.scenario_builder import build_scenario
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters

BLOCKS_PER_SECOND: Final = 3
RUSH: Final = 24  # blocks at once: match workers are used only under bursts
SERVER, DAEMON, BOTH = (
    (ProviderProcess.LEDGER,),
    (ProviderProcess.DAEMON,),
    (ProviderProcess.DAEMON, ProviderProcess.LEDGER),
)
KINDS: Final = (
    (3, BOTH),
    (1, SERVER),
    (2, BOTH),
    (3, SERVER),
    (1, DAEMON),
    (2, SERVER),
    (1, (ProviderProcess.FIX,)),
    (3, DAEMON),
    (1, BOTH),
)
"""The sequence of kills: how many providers are hit, and which of their processes."""
JUDGE, READER = ProviderProcess.JUDGE, ProviderProcess.READER
WORKER_KINDS: Final = ((1, (JUDGE,)), (3, (JUDGE, READER)), (2, (JUDGE,)), (1, (READER,)))
"""Kills of worker processes, which alternate with `KINDS` if nodes run several processes."""


async def run_kills_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Kill processes `asked.count` times within `asked.seconds` of trading; check the invariants."""
    scenario = build_scenario(round(BLOCKS_PER_SECOND * asked.seconds), asked.seed)
    async with DrillNetwork(asked, account, scenario) as stage:
        engines = stage.list_engines()
        async with asyncio.TaskGroup() as group:
            at_once = RUSH if asked.processes > 1 else 1
            group.create_task(stage.play_over(asked.seconds, at_once=at_once), name="load")
            await _kill_again_and_again(stage, asked)
        account.tell(f"{stage.sent} messages and files are sent; waiting for the remaining answers")
        await stage.finish()
        restarted = [firm for firm, pid in stage.list_engines().items() if pid != engines[firm]]
        account.check("no firm's FIX engine had to restart", restarted)
        await stage.check_audits()


async def _kill_again_and_again(stage: DrillNetwork, asked: DrillParameters) -> None:
    random = Random(asked.seed)  # noqa: S311 - reproducible choice of what to kill
    loop = asyncio.get_running_loop()
    began = loop.time()
    for number in range(asked.count):
        await asyncio.sleep(began + (number + random.random()) * asked.seconds / asked.count - loop.time())
        await kill_and_restart(stage, number, asked.count, random)


async def kill_and_restart(stage: DrillNetwork, number: int, count: int, random: Random) -> None:
    """Perform kill `number` (from 0) of the `count` planned, and restart any killed daemon."""
    many, parts = _kind(number, stage.processes)
    sps = random.sample(["sp1", "sp3"] if parts == (ProviderProcess.FIX,) else sorted(stage.providers), many)
    if parts[0] in (JUDGE, READER):  # a daemon that was killed a moment ago has none yet
        for sp in sps:
            await stage.wait_for(partial(stage.providers[sp].find_pid, parts[0]), f"{sp} has a {parts[0]}")
    stage.account.tell(f"kill -9, {number + 1} of {count}: {' and '.join(parts)} of {', '.join(sps)}")
    for sp in sps:
        await stage.kill(sp, *parts)
    for sp in sps if ProviderProcess.DAEMON in parts else ():
        await stage.providers[sp].start()


def _kind(number: int, processes: int) -> tuple[int, tuple[ProviderProcess, ...]]:
    """Return the number of providers and the processes that kill `number` hits. processes: per node."""
    if processes == 1:
        return KINDS[number % len(KINDS)]
    turn, is_beside = divmod(number, 2)
    beside = [kind for kind in WORKER_KINDS if READER not in kind[1] or processes > READS_BESIDE]
    kinds = beside if is_beside else KINDS
    return kinds[turn % len(kinds)]
