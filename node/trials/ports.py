"""Allocation of local ports that are still free when a trial's servers start or restart."""

import errno
import fcntl
import os
import socket
import tempfile
import threading
from contextlib import suppress
from functools import cache
from pathlib import Path
from secrets import randbelow
from typing import Final

from node.consortium.setup.trial import page_port

PORTS: Final = range(16_000, 32_000)
"""The ports for trials: below the system's ephemeral ports, and above those of `yakujo init`."""

_given: Final[set[int]] = set()  # a process's file locks do not exclude the process itself
_one_at_a_time: Final = threading.Lock()


def claim_ports(count: int, among: range = PORTS) -> range:
    """Claim `count` consecutive free ports. No other trial gets them until this process ends."""
    firsts = range(among.start, among.stop - count + 1)
    begin = randbelow(len(firsts))  # so that different users' trials rarely collide
    with _one_at_a_time:
        for step in range(len(firsts)):
            first = firsts[(begin + step) % len(firsts)]
            row = range(first, first + count)
            if _given.isdisjoint(row) and all(map(_is_unused, row)) and _claim(row):
                _given.update(row)
                return row
    lack = f"no {count} ports in a row are free from {among[0]} to {among[-1]}"
    raise OSError(errno.EADDRINUSE, f"{lack}: end other trials")


def claim_node_ports(count: int = 3) -> int:
    """Claim consecutive ports and the page's port; return the first, for `yakujo init --port`."""
    while True:
        first = claim_ports(count).start
        page = page_port(first)
        if page in PORTS:
            with suppress(OSError):  # already in use
                claim_ports(1, range(page, page + 1))
                return first


def _is_unused(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def _claim(row: range) -> bool:
    """Try to lock the ports for this process. The system frees the locks however the process ends."""
    try:
        fcntl.lockf(_claims(), fcntl.LOCK_EX | fcntl.LOCK_NB, len(row), row.start)
    except (BlockingIOError, PermissionError):
        return False
    return True


@cache
def _claims() -> int:
    """Open the empty lock file that all of a user's trials share: locking byte N claims port N."""
    path = Path(tempfile.gettempdir(), f"yakujo-trial-ports-{os.getuid()}")
    try:
        return os.open(path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
    except OSError:  # someone else owns the name: run without shared claims
        descriptor, own = tempfile.mkstemp()
        Path(own).unlink()
        return descriptor
