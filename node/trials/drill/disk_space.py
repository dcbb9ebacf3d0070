"""Drill: one node's disk runs low, fills up, and then has free space again."""

import asyncio
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tenacity import retry, retry_if_exception_type, stop_after_attempt, wait_fixed

from node.consortium.watchdog.state import ServerCondition
from node.core.base.command_protocol import SOCKET_FILE
from node.reporting.inspection.heartbeat import read_heartbeat
from node.trials.demo.market import MANAGER_A, MANAGER_B
from node.trials.demo.scenario import ScenarioBlock
from node.trials.demo.scenario_builder import plan_matches, script_trades
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters, DrillUnsupportedError

SP: Final = MANAGER_A.sp
ROOMY_BYTES: Final = 2 * 2**30
LOW_BYTES: Final = 200 * 2**20
FULL_BYTES: Final = 64 * 2**10
_retried = retry(
    retry=retry_if_exception_type(subprocess.CalledProcessError),
    stop=stop_after_attempt(300),
    wait=wait_fixed(0.1),
    reraise=True,
)


async def run_full_disk_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Keep a node's disk low, then full, each for `asked.seconds`; no firm resends anything."""
    scenario = script_trades([*plan_matches(MANAGER_A, 2), *plan_matches(MANAGER_B, 2)] * 4, asked.seed)
    before, low, full, after = (scenario.blocks[n * 4 : n * 4 + 4] for n in range(4))
    with _disk(asked.folder / SP / "data") as disk:
        stage = DrillNetwork(asked, account, scenario)
        disk.mount()
        async with stage:
            await stage.play_over(1, before)
            await stage.answered(before)
            disk.set_free_bytes(LOW_BYTES)
            account.tell(f"the disk of {SP} has {LOW_BYTES:,} bytes free")
            await stage.wait_for(lambda: _is_disk_low(stage), f"{SP} notices that its disk is low")
            await stage.play_over(1, low)
            await asyncio.sleep(asked.seconds)
            account.check("files wait in their folder while the disk is low", _check_waiting(stage, low))
            disk.set_free_bytes(FULL_BYTES)
            account.tell(f"the disk of {SP} has {FULL_BYTES:,} bytes free")
            await stage.play_over(asked.seconds, full)
            disk.set_free_bytes(ROOMY_BYTES)
            account.tell(f"the disk of {SP} has free space again")
            await stage.answered([*low, *full])
            await stage.play_over(1, after)
            await stage.finish()


def _is_disk_low(stage: DrillNetwork) -> bool:
    """Return whether the node has noticed that its disk is low."""
    pulse = read_heartbeat(stage.providers[SP].data)
    return pulse is not None and pulse.guard is not None and pulse.guard.word is ServerCondition.DISK_LOW


def _check_waiting(stage: DrillNetwork, blocks: Sequence[ScenarioBlock]) -> Iterator[str]:
    """Describe each of the asset manager's files that has left its folder, and each answer to one."""
    stage.collect_answers()
    waiting = [file.name for file in stage.providers[SP].client_folder(MANAGER_A.client, "in").iterdir()]
    for block in blocks:
        for sending in block.sendings:
            if sending.client == MANAGER_A.client and not any(one.endswith(sending.name) for one in waiting):
                yield f"{sending.name} has left its folder"
        for one in block.expected:
            if one.client == MANAGER_A.client and (one.client, one.reference) in stage.verdict.answers:
                yield f"{one.reference} was answered"


@dataclass(slots=True)
class ResizableDisk:
    """A tmpfs file system that can be resized while in use, to simulate a full disk."""

    folder: Path
    is_mounted: bool = False

    def mount(self) -> None:
        """Mount the file system at `folder`. Raises DrillUnsupportedError if this user may not mount."""
        self.folder.mkdir(mode=0o700)
        options = f"size={ROOMY_BYTES},mode=0700"
        try:
            _run("mount", "-t", "tmpfs", "-o", options, "tmpfs", str(self.folder))
        except (OSError, subprocess.CalledProcessError) as error:
            reason = error.stderr.strip() if isinstance(error, subprocess.CalledProcessError) else str(error)
            raise DrillUnsupportedError(f"cannot mount a file system on this machine: {reason}") from error
        self.is_mounted = True

    @_retried
    def set_free_bytes(self, free: int) -> None:
        """Resize the file system so that `free` bytes remain.

        The kernel refuses a size below current usage, so this retries if something was written in between.
        """
        found = os.statvfs(self.folder)
        used = (found.f_blocks - found.f_bfree) * found.f_frsize
        _run("mount", "-o", f"remount,size={used + free}", str(self.folder))

    def unmount(self) -> None:
        """Unmount the file system, keeping its contents in the plain folder."""
        kept = self.folder.with_name(f"{self.folder.name}.kept")
        shutil.copytree(self.folder, kept, ignore=shutil.ignore_patterns(SOCKET_FILE))
        _retried(_run)("umount", str(self.folder))  # a child process may still be closing its files
        self.folder.rmdir()
        kept.rename(self.folder)


@contextmanager
def _disk(folder: Path) -> Iterator[ResizableDisk]:
    if sys.platform != "linux" or os.geteuid() != 0:
        raise DrillUnsupportedError("this drill mounts a small file system, which needs Linux and root")
    disk = ResizableDisk(folder)
    try:
        yield disk
    finally:
        if disk.is_mounted:
            disk.unmount()


def _run(*command: str) -> None:
    subprocess.run(command, check=True, capture_output=True, text=True)
