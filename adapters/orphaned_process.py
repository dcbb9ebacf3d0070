"""Stops a child process that outlived the daemon which started it."""

import asyncio
import os
import signal
from contextlib import suppress
from pathlib import Path

import psutil
import structlog

_POLL_SECONDS = 0.05

log = structlog.get_logger(__name__)


async def stop_orphan(pid_file: Path, argument: str, seconds: float) -> None:
    """Stop the process named in `pid_file`, but only if its command line contains `argument`.

    seconds: the grace period between SIGTERM and SIGKILL.
    """
    pid = _pid_in(pid_file)
    if pid is None or not is_orphan_running(pid_file, argument):
        return
    log.warning("orphaned_process_ended", pid=pid)
    for number, wait in ((signal.SIGTERM, seconds), (signal.SIGKILL, seconds)):
        with suppress(ProcessLookupError):
            os.kill(pid, number)
        if await _gone(pid, argument, wait):
            return


def is_orphan_running(pid_file: Path, argument: str) -> bool:
    """Return whether the process in `pid_file` still runs, with `argument` on its command line."""
    pid = _pid_in(pid_file)
    return pid is not None and argument in _command_line(pid)


async def _gone(pid: int, argument: str, seconds: float) -> bool:
    """Return whether the process exits within `seconds`."""
    loop = asyncio.get_running_loop()
    deadline = loop.time() + seconds
    while argument in _command_line(pid):
        if loop.time() >= deadline:
            return False
        await asyncio.sleep(_POLL_SECONDS)
    return True


def _pid_in(pid_file: Path) -> int | None:
    """Read a pid file; return None if it holds no usable pid."""
    try:
        pid = int(pid_file.read_text())
    except (OSError, ValueError):
        return None
    return pid if pid > 1 else None


def _command_line(pid: int) -> str:
    """Return a process's command line; empty if it has exited or is a zombie."""
    try:
        return " ".join(psutil.Process(pid).cmdline())
    except psutil.Error:
        return ""
