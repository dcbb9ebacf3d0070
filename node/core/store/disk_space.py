"""Handling of a full disk: the node stops its work and restarts it once there is space.

Work in progress is rolled back completely. Clients' sessions end, and their files stay in place until the
node is back.
"""

import asyncio
import errno
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import structlog

from node.core.store.store import StoreFullError

ROOM_BYTES_MIN = 16 * 1024 * 1024
LOOK_SECONDS = 1.0

log = structlog.get_logger(__name__)


class FreeSpace:
    """The free space on a folder's file system."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    async def wait(self) -> None:
        """Wait until at least ROOM_BYTES_MIN are free."""
        while (free := shutil.disk_usage(self._folder).free) < ROOM_BYTES_MIN:  # noqa: ASYNC110 - free space must be polled
            await asyncio.sleep(LOOK_SECONDS)
        log.info("disk_space_available", free_bytes=free)
        await asyncio.sleep(2 * LOOK_SECONDS)  # until the watchdog has seen it, the API would answer 503


@contextmanager
def suppress_disk_full(folder: Path) -> Iterator[FreeSpace]:
    """Suppress an exception group caused only by a full disk. Yields an object that waits for space."""
    try:
        yield FreeSpace(folder)
    except BaseExceptionGroup as group:
        _, others = group.split(_is_disk_full)
        if others is not None:
            raise
        log.error("disk_full_intake_paused", folder=str(folder))  # noqa: TRY400 - the cause is known


def _is_disk_full(error: BaseException) -> bool:
    return isinstance(error, StoreFullError) or (isinstance(error, OSError) and error.errno == errno.ENOSPC)
