"""Drill: one node's clock is an hour ahead, then an hour behind; the ledger must not depend on it."""

import asyncio
import sys
import time
from pathlib import Path
from typing import Final

from node.inspection.heartbeat import read_pulse
from node.trials.demo.preparing import prepare
from node.trials.demo.programme import programme
from node.trials.demo.providers import Provider, ProviderProcess
from node.trials.drill.report import Account, Asked, ImpossibleError
from node.trials.drill.stage import Stage

BLOCKS: Final = 40
SP: Final = "sp2"  # its one client exchanges files: FIX engines end a session whose clock is two minutes off
HOUR_SECONDS: Final = 3600
TOLERANCE_SECONDS: Final = 60
LIBRARY: Final = "libfaketimeMT.so.1"


async def clock(asked: Asked, account: Account) -> None:
    """Trade with one daemon's clock an hour ahead for the first half, and an hour behind for the rest."""
    library = _library()

    def prepared(folder: Path) -> tuple[Provider, ...]:
        providers = prepare(folder)
        _set(next(provider for provider in providers if provider.sp == SP), library, HOUR_SECONDS)
        return providers

    async with Stage(asked, account, programme(BLOCKS, asked.seed), prepared) as stage:
        provider = stage.providers[SP]
        await _is_off(stage, provider, HOUR_SECONDS)
        async with asyncio.TaskGroup() as group:
            group.create_task(stage.play_over(asked.seconds), name="load")
            await stage.until(0.5)
            await stage.kill(SP, ProviderProcess.DAEMON)
            _set(provider, library, -HOUR_SECONDS)
            await provider.start()
            await _is_off(stage, provider, -HOUR_SECONDS)
        await stage.settle()
        account.tell(f"at rest: {stage.heads()}")
        await stage.hold()
        stage.hold_quiet()


def _library() -> Path:
    """Find libfaketime, which shifts a process's clock. Raises ImpossibleError."""
    places = sorted(Path("/usr/lib").glob(f"**/faketime/{LIBRARY}")) if sys.platform == "linux" else []
    if not places:
        raise ImpossibleError(f"{LIBRARY} is not there: install faketime (Debian, Ubuntu) to play this drill")
    return places[0]


def _set(provider: Provider, library: Path, seconds: int) -> None:
    """Shift the daemon's wall clock. Its monotonic clock is left alone, as on a real machine."""
    provider.environment = {
        "LD_PRELOAD": str(library),
        "FAKETIME": f"{seconds:+d}s",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    }


async def _is_off(stage: Stage, provider: Provider, seconds: int) -> None:
    """Wait until the daemon's heartbeat shows the shifted clock."""

    def is_off() -> bool:
        pulse = read_pulse(provider.data)
        return pulse is not None and abs(pulse.written - time.time() - seconds) < TOLERANCE_SECONDS

    await stage.until_true(is_off, f"the clock of {SP} is {seconds} seconds off")
    stage.account.tell(f"the daemon of {SP} runs with a clock that is {seconds:+d} seconds off")
