"""Read the node's status in a thread for monitoring, cached so that polling stays cheap."""

import asyncio
import threading

from adapters.clock import monotonic
from node.consortium.setup.settings import NodeSettings, reload_clients
from node.reporting.inspection.status import NodeStatus, read_node_status
from node.reporting.inspection.store_reader import open_reader

AGE_SECONDS_MIN = 2.0
TIMES_ITS_COST = 10  # a store that is slow to count is sampled less often
PATIENCE_SECONDS = 2.0  # then use the cached status; Prometheus waits ten seconds
STEPS_BETWEEN_LOOKS = 20_000  # SQLite steps: about a millisecond


class StatusSampler:
    """A cache of the node's status, some seconds old; older while a migrated store is being counted.

    patience: the seconds to wait for a new status before returning the cached one. is_brief: omit the counts.
    """

    def __init__(
        self, settings: NodeSettings, patience: float = PATIENCE_SECONDS, *, is_brief: bool = False
    ) -> None:
        self._is_brief = is_brief
        self._settings = settings
        self._patience = patience
        self._looking: asyncio.Task[None] | None = None
        self._last: NodeStatus | None = None
        self._until = 0.0

    def without_counts(self) -> "StatusSampler":
        """Return a separate sampler of the brief status, which never waits for counts."""
        return StatusSampler(self._settings, self._patience, is_brief=True)

    async def now(self) -> NodeStatus:
        """Return a recent status. Raises StoreError or NetworkError if it cannot be read."""
        if self._looking is None and monotonic() >= self._until:
            self._looking = asyncio.create_task(self._look(), name="status")
            self._looking.add_done_callback(self._looked)
        if self._looking is not None:
            patience = self._patience if self._last is not None else None
            done, _ = await asyncio.wait({looking := self._looking}, timeout=patience)
            if done:
                await looking
        assert self._last is not None, "the first look is waited for"
        return self._last

    async def _look(self) -> None:
        is_over, began = threading.Event(), monotonic()
        try:
            self._last = await asyncio.to_thread(self._read, is_over)
        finally:
            is_over.set()  # the thread ends with the node
        ended = monotonic()
        self._until = ended + max(AGE_SECONDS_MIN, TIMES_ITS_COST * (ended - began))

    def _looked(self, task: asyncio.Task[None]) -> None:
        """Clear the finished task. Current waiters get its error; the next caller samples again."""
        self._looking = None
        if not task.cancelled():
            task.exception()

    def _read(self, is_over: threading.Event) -> NodeStatus:
        with open_reader(reload_clients(self._settings)) as view:
            view.connection.set_progress_handler(is_over.is_set, STEPS_BETWEEN_LOOKS)
            return read_node_status(view, is_brief=True) if self._is_brief else read_node_status(view)
