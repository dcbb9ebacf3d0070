"""Fair admission of queries: each client has its own queue, and the clients take turns."""

import asyncio
from collections import Counter, deque


class QuerySlots:
    """Limits concurrent queries, per client (of_client) and in total (of_all). For one event loop."""

    def __init__(self, of_client: int, of_all: int) -> None:
        self._of_client = of_client
        self._of_all = of_all
        self._taken: Counter[str] = Counter()
        self._waiting: dict[str, deque[asyncio.Future[None]]] = {}  # in serving order

    def count(self, client: str) -> int:
        """Count a client's running and waiting queries."""
        return self._taken[client] + len(self._waiting.get(client, ()))

    async def take(self, client: str) -> None:
        """Wait for a free slot for a client's query."""
        place: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.setdefault(client, deque()).append(place)
        self._fill()
        try:
            await place
        except asyncio.CancelledError:
            if place.cancelled():
                self._fill()  # drops the cancelled waiter
            else:
                self.release(client)
            raise

    def release(self, client: str) -> None:
        """Release a client's slot so that another query can start."""
        self._taken[client] -= 1
        self._taken += Counter()  # drops zero counts
        self._fill()

    def _fill(self) -> None:
        while (client := self._next()) is not None:
            queue = self._waiting.pop(client)
            queue.popleft().set_result(None)
            self._taken[client] += 1
            if queue:
                self._waiting[client] = queue  # move to the back

    def _next(self) -> str | None:
        """Pick the client with the fewest slots, and among those the one that has waited longest."""
        for client, queue in list(self._waiting.items()):
            left = deque(place for place in queue if not place.cancelled())
            if left:
                self._waiting[client] = left
            else:
                del self._waiting[client]
        if self._taken.total() >= self._of_all:
            return None
        found = [client for client in self._waiting if self._taken[client] < self._of_client]
        return min(found, key=self._taken.__getitem__, default=None)
