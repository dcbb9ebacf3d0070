"""The one test of whether a running node is alive: its event loop has had the store's writer run a job.

Each sign of life feeds systemd's watchdog, and sets the time of an empty file. The container's health check
and `yakujo status` read that time. Setting it needs no disk space, so a node that waits on a full disk counts
as alive: a restart would free nothing.
"""

import asyncio
import os
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Final

import structlog

from adapters.clock import epoch_seconds
from node.consortium.setup.data_folder import is_running
from node.core.base.systemd import feed_watchdog
from node.reporting.inspection.heartbeat import read_heartbeat

LIFE_FILE: Final = "alive"
PROBE_SECONDS = 1.0
STUCK_SECONDS: Final = 120  # as WatchdogSec in yakujo.service. A long job takes less

log = structlog.get_logger(__name__)


async def report_life(folder: Path, probe: Callable[[], Awaitable[object]]) -> None:
    """Give a sign of life at the start and each time `probe` completes, until cancelled."""
    path = folder / LIFE_FILE
    while True:
        feed_watchdog()
        try:
            path.touch(mode=0o600)
            os.utime(path, (now := epoch_seconds(), now))
        except OSError as error:  # confirming trades matters more
            log.warning("sign_of_life_not_written", reason=error.strerror)
        await asyncio.sleep(PROBE_SECONDS)
        await probe()


def measure_silence(folder: Path) -> float | None:
    """Return the seconds since the last sign of life; None if the node is stopped or still starts.

    A start takes as long as it takes, as with a store to migrate. It ends with the first heartbeat file.
    """
    if not is_running(folder) or read_heartbeat(folder) is None:
        return None
    try:
        return round(epoch_seconds() - (folder / LIFE_FILE).stat().st_mtime, 1)
    except FileNotFoundError:
        return None
