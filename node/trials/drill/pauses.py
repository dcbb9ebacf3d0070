"""Drill: the ledger's leading server, then a daemon, are paused with SIGSTOP under load and resumed."""

import asyncio
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

from node.trials.demo.providers import ProviderProcess
from node.trials.demo.scenario_builder import build_scenario
from node.trials.drill.nats_access import wait_for_leader
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters

BLOCKS: Final = 60
DAEMON: Final = "sp3"
BREATH_SECONDS: Final = 2.0


async def run_pauses_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Pause the leading nats-server, then a daemon, for `asked.seconds` each; check the invariants."""
    async with DrillNetwork(asked, account, build_scenario(BLOCKS, asked.seed)) as stage:
        async with asyncio.TaskGroup() as group:
            group.create_task(stage.play_over(2 * asked.seconds + 2 * BREATH_SECONDS), name="load")
            await asyncio.sleep(BREATH_SECONDS)
            leads = await wait_for_leader(stage.providers[DAEMON])
            async with _stopped(stage, leads, ProviderProcess.LEDGER, asked.seconds):
                running = next(one for one in stage.providers.values() if one.sp != leads)
                account.tell(f"the server of {await wait_for_leader(running, but=leads)} leads now")
            await asyncio.sleep(BREATH_SECONDS)
            async with _stopped(stage, DAEMON, ProviderProcess.DAEMON, asked.seconds):
                pass
        await stage.finish()


@asynccontextmanager
async def _stopped(
    stage: DrillNetwork, sp: str, part: ProviderProcess, seconds: float
) -> AsyncIterator[None]:
    """Pause a process for `seconds`, or until the context ends if that is later."""
    provider = stage.providers[sp]
    stage.account.tell(f"SIGSTOP: the {part} of {sp}")
    provider.signal(part, signal.SIGSTOP)
    try:
        rest = asyncio.create_task(asyncio.sleep(seconds))
        yield
        await rest
    finally:
        provider.signal(part, signal.SIGCONT)
        stage.account.tell(f"SIGCONT: the {part} of {sp}")
