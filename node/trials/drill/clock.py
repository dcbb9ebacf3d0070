"""Drill: one node's clock is an hour ahead, then an hour behind; the ledger must not depend on it."""

import asyncio
import sys
import time
from pathlib import Path
from typing import Final

from node.reporting.inspection.heartbeat import read_heartbeat
from node.trials.demo.providers import DemoProvider, ProviderProcess
from node.trials.demo.scenario_builder import build_scenario
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters, DrillUnsupportedError

BLOCKS: Final = 40
SP: Final = "sp2"  # has only a file client: FIX engines drop a session at two minutes of skew
HOUR_SECONDS: Final = 3600
TOLERANCE_SECONDS: Final = 60
LIBRARY: Final = "libfaketimeMT.so.1"


async def run_clock_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Trade with one daemon's clock an hour ahead for the first half, and an hour behind for the rest."""
    library = _library()
    stage = DrillNetwork(asked, account, build_scenario(BLOCKS, asked.seed))
    provider = stage.providers[SP]
    _set(provider, library, HOUR_SECONDS)
    async with stage:
        await _is_off(stage, provider, HOUR_SECONDS)
        async with asyncio.TaskGroup() as group:
            group.create_task(stage.play_over(asked.seconds), name="load")
            await stage.wait_for_progress(0.5)
            await stage.kill(SP, ProviderProcess.DAEMON)
            _set(provider, library, -HOUR_SECONDS)
            await provider.start()
            await _is_off(stage, provider, -HOUR_SECONDS)
        await stage.finish()


def _library() -> Path:
    """Find libfaketime, which shifts a process's clock. Raises DrillUnsupportedError."""
    places = sorted(Path("/usr/lib").glob(f"**/faketime/{LIBRARY}")) if sys.platform == "linux" else []
    if not places:
        raise DrillUnsupportedError(
            f"{LIBRARY} is missing: install faketime (Debian, Ubuntu) to run this drill"
        )
    return places[0]


def _set(provider: DemoProvider, library: Path, seconds: int) -> None:
    """Shift the daemon's wall clock. Its monotonic clock is left alone, as on a real machine."""
    provider.environment = {
        "LD_PRELOAD": str(library),
        "FAKETIME": f"{seconds:+d}s",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    }


async def _is_off(stage: DrillNetwork, provider: DemoProvider, seconds: int) -> None:
    """Wait until the daemon's heartbeat shows the shifted clock."""

    def is_off() -> bool:
        pulse = read_heartbeat(provider.data)
        return pulse is not None and abs(pulse.written - time.time() - seconds) < TOLERANCE_SECONDS

    await stage.wait_for(is_off, f"the clock of {SP} is {seconds} seconds off")
    stage.account.tell(f"the daemon of {SP} runs with a clock that is {seconds:+d} seconds off")
