"""Notifications to systemd from a service of Type=notify (sd_notify(3))."""

import asyncio
import os
import socket

import structlog

START_EXTENSION_SECONDS = 60
"""The extension of the startup timeout, renewed after each third of it."""

log = structlog.get_logger(__name__)


def notify(state: str) -> None:
    """Send a state to systemd, if it started this process with Type=notify (sd_notify(3))."""
    address = os.environ.get("NOTIFY_SOCKET")
    if not address:
        return
    name = f"\0{address[1:]}" if address.startswith("@") else address
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as to_systemd:
        try:
            to_systemd.connect(name)
            to_systemd.sendall(state.encode())
        except OSError as error:
            log.warning("systemd_notification_failed", state=state, reason=error.strerror)


async def extend_start_timeout() -> None:
    """Keep extending systemd's startup timeout until cancelled, so that a slow start is not killed."""
    while True:
        notify(f"EXTEND_TIMEOUT_USEC={START_EXTENSION_SECONDS * 1_000_000}")
        await asyncio.sleep(START_EXTENSION_SECONDS / 3)


def feed_watchdog() -> None:
    """Ping systemd's watchdog, if this process has one. systemd restarts it after WatchdogSec= of silence."""
    own = str(os.getpid())
    if int(os.environ.get("WATCHDOG_USEC", "0")) and os.environ.get("WATCHDOG_PID", own) == own:
        notify("WATCHDOG=1")
