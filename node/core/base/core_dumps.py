"""Disabling core dumps, which would write keys and messages to disk."""

import resource
from contextlib import suppress


def disable_core_dumps() -> None:
    """Disable core dumps for this process and its children."""
    with suppress(ValueError, OSError):  # a systemd unit that forbids the call has LimitCORE=0
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
