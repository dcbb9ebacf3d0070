"""The lease under which a member's active host serves clients, so that two hosts never do so at once.

A lease runs from a moment before the host built a block that it then read back as valid. Any takeover lies
after that block on the ledger, and the new host waits longer than a lease after reading that block. So the
hosts' clocks need the same rate, but not the same time.

Deliveries need the lease because they cannot be recalled. It lasts 15 seconds, and a new host waits 17. Only
a block that is read back renews it, since a deposed leader still answers queries.
"""

import asyncio
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import Any

from adapters.clock import uptime


@dataclass(frozen=True, slots=True)
class LeaseTiming:
    """The times of a lease, in seconds. They are no settings, because both hosts must use the same.

    margin: what the new host waits beyond the lease, for clocks that differ in rate. look: between polls.
    """

    seconds: float = 15.0
    renew: float = 5.0
    margin: float = 2.0
    look: float = 0.1
    clock: Callable[[], float] = uptime


DEFAULT_TIMING = LeaseTiming()


class HostLease:
    """This host's right to serve clients. is_needed: False for a node without [standby], which always may."""

    def __init__(self, *, is_needed: bool, timing: LeaseTiming = DEFAULT_TIMING) -> None:
        self.timing = timing
        self.is_needed = is_needed
        self._until = float("-inf")

    @property
    def is_held(self) -> bool:
        """Whether this host may start a delivery now. Each call reads the clock."""
        return not self.is_needed or self.timing.clock() < self._until

    def extend(self, began: float) -> None:
        """Extend the lease from `began`: a time before the block that proves it was built."""
        self._until = max(self._until, began + self.timing.seconds)

    def revoke(self) -> None:
        """End the lease now."""
        self._until = float("-inf")

    async def wait_until_held(self) -> None:
        """Return once this host holds the lease."""
        while not self.is_held:  # noqa: ASYNC110 - the state depends on the clock
            await asyncio.sleep(self.timing.look)

    async def run_while_held(self, serve: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Run a task whenever the lease is held, and cancel it when the lease lapses."""
        if not self.is_needed:
            await serve()
            return
        while True:
            await self.wait_until_held()
            async with asyncio.TaskGroup() as group:
                running = group.create_task(serve())
                while self.is_held:  # noqa: ASYNC110 - as above
                    await asyncio.sleep(self.timing.look)
                running.cancel()


NO_LEASE = HostLease(is_needed=False)
