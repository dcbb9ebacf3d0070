"""Make input wait while the disk is low. Nothing is rejected, so no firm has to send anything again.

A link gets no acknowledgement for what it has just passed on. So that file stays in its folder, or that
message in its queue, and all later ones behind it. The node has stored it, and reads nothing, as during a
suspension. An unread message keeps the firm's instructions and this node's attestations back, which matters
because a cancellation may be among those that wait.

A FIX session has no acknowledgement to withhold, and would lose its heartbeats if the node stopped reading
its socket. Its messages wait in the store, as do the actions of staff.
"""

import asyncio
import math
from collections.abc import Callable
from typing import Final

from adapters.clock import monotonic

LOOK_SECONDS: Final = 0.5
QUIET_SECONDS: Final = 2.0  # without an arrival, after which the links have passed on all that has waited
COLLECT_SECONDS_MAX: Final = 20.0  # steady traffic is never quiet


class LowDiskPause:
    """Holds the links back while the disk is low, and the reading until they have caught up."""

    def __init__(self, has_room: Callable[[], bool]) -> None:
        self._has_room = has_room
        self._held = 0  # calls of links
        self._clients = set[str]()  # whose input has waited
        self._quiet_at = self._latest_end = -math.inf

    @property
    def is_on(self) -> bool:
        """Whether stored messages must stay unread."""
        return not self._has_room() or self._held > 0 or monotonic() < min(self._quiet_at, self._latest_end)

    async def hold(self, client: str) -> None:
        """Return once a link may acknowledge a client's stored arrival, and pass on the next."""
        if not self._has_room():
            self._clients.add(client)
            self._held += 1
            try:
                while not self._has_room():  # noqa: ASYNC110 - free space must be polled
                    await asyncio.sleep(LOOK_SECONDS)
                self._quiet_at = monotonic() + QUIET_SECONDS
                self._latest_end = monotonic() + COLLECT_SECONDS_MAX
            finally:
                self._held -= 1
        elif not self.is_on:
            self._clients.clear()
        elif client in self._clients:
            self._quiet_at = monotonic() + QUIET_SECONDS
