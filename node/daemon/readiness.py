"""Decide when a load balancer may send clients to this host."""

import asyncio
from collections.abc import Callable

import psutil

from node.consortium.setup.settings import NodeSettings
from node.daemon.ports import client_ports
from node.pipeline.publishing.lease import HostLease

OPTIONAL_PORT_SECONDS = 15.0
"""How long a port that another program holds keeps the clients of the other ports waiting."""


class HostReadiness:
    """Tracks whether this host holds the lease and listens for its clients. current: returns the settings."""

    def __init__(self, current: Callable[[], NodeSettings], lease: HostLease) -> None:
        self._current, self._lease = current, lease
        self._is_listening = False

    def is_ready(self) -> bool:
        """Return whether a client that connects now is served."""
        return self._is_listening and self._lease.is_held

    async def run(self) -> None:
        """Wait for the ports at the start of each lease, until cancelled."""
        if self._current().standby is not None:
            await self._lease.run_while_held(self._watch)

    async def _watch(self) -> None:
        timing = self._lease.timing
        patience = timing.clock() + OPTIONAL_PORT_SECONDS
        while True:
            is_patient = timing.clock() < patience
            wanted = {one.port for one in client_ports(self._current()) if one.is_needed or is_patient}
            if wanted <= await asyncio.to_thread(_list_open_ports):
                break
            await asyncio.sleep(timing.look)
        self._is_listening = True
        try:
            await asyncio.Event().wait()
        finally:
            self._is_listening = False


def _list_open_ports() -> set[int]:
    connections = psutil.Process().net_connections("tcp")
    return {one.laddr.port for one in connections if one.status == psutil.CONN_LISTEN}
