"""Do settlement work in bounded portions, when one cause concerns any number of trades.

A cause, such as a reload or an approved SSI, gets one portion in its own transaction. The rest is marked as
due, and the node's loop takes one portion for each job, the firms in turn. A mark names a trade and decides
nothing: the work reads the trade as it is at its turn, with any correction or cancellation since.
"""

import sqlite3
from collections.abc import Callable, Collection, Iterable
from functools import cache, partial
from itertools import count

from node.core.store.due_marks import DueWork, Task, list_lanes, list_marked, mark_due, unmark
from node.pipeline.clients.unapplied_messages import MessageWait, begin_wait
from node.pipeline.history.catch_ups import list_catch_ups
from node.pipeline.publishing import workload
from node.pipeline.publishing.outbox import list_queued_sizes

_INSTRUCTING = (Task.PLAN, Task.RELEASE)  # these tasks wait for the firm's earlier messages

Performer = Callable[[sqlite3.Connection, DueWork], int]
"""Does one unit of work, and returns its size in allocations. A trade is never split."""


class DueWorkQueue:
    """Divides due work into portions. Writer thread only.

    allowance: the allocations that are left of the present portion. revision: grows when work writes.
    list_senders: gives the clients whose earlier messages a firm's instructions wait for.
    """

    def __init__(self, perform: Performer, list_senders: Callable[[str], Collection[str]]) -> None:
        self._list_senders = list_senders
        self._waits = dict[str, MessageWait]()
        self.allowance: float = workload.DUE_PORTION
        self.revision = 0
        self._perform = perform
        self._turns = count(1)
        self._last_turn = dict[tuple[str, Task], int]()

    def begin_portion(self) -> None:
        """Renew the allowance, once for each job of the writer."""
        self.allowance = workload.DUE_PORTION

    def add(self, connection: sqlite3.Connection, works: Iterable[DueWork]) -> None:
        """Do as much of the work as the present portion allows, and mark the rest as due."""
        is_behind = cache(partial(self._begin_wait, connection))
        for work in dict.fromkeys(works):
            if self.allowance > 0 and not (work.task in _INSTRUCTING and is_behind(work.firm)):
                self.run_now(connection, work)
            else:
                mark_due(connection, [work])

    def run_now(self, connection: sqlite3.Connection, work: DueWork) -> None:
        """Do one unit of work, even if the portion is spent."""
        unmark(connection, work)
        changes = connection.total_changes
        size = self._perform(connection, work)
        self.allowance -= max(1, size)
        if connection.total_changes > changes:
            self.revision += 1

    def take_portion(self, connection: sqlite3.Connection) -> bool:
        """Do a portion of the firm and task that have waited longest; return whether there was any."""
        if list_catch_ups(connection):  # a later entry may yet cancel the trade
            return False
        lanes = list_lanes(connection)
        # Disclosures go first: until they arrive, counterparties complete instructions from the former SSI.
        lanes.sort(key=lambda lane: (lane[1] is not Task.DISCLOSE, self._last_turn.get(lane, 0)))
        lane = next((lane for lane in lanes if self._is_ready(connection, *lane)), None)
        if lane is None:
            return False
        self._last_turn[lane] = next(self._turns)
        self.begin_portion()
        for work in list_marked(connection, *lane, workload.DUE_PORTION):
            if self.allowance > 0:
                self.run_now(connection, work)
        self.begin_portion()
        return True

    def _is_ready(self, connection: sqlite3.Connection, firm: str, task: Task) -> bool:
        if not _has_room(connection, firm):
            return False
        if task not in _INSTRUCTING:
            return True
        wait = self._waits.pop(firm, None) or self._begin_wait(connection, firm)
        if wait is None or wait.is_over(connection):
            return True
        self._waits[firm] = wait
        return False

    def _begin_wait(self, connection: sqlite3.Connection, firm: str) -> MessageWait | None:
        return begin_wait(connection, firm, self._list_senders(firm))


def _has_room(connection: sqlite3.Connection, firm: str) -> bool:
    """Return whether the ledger keeps up with a firm's decisions. Else they would return in one long job."""
    return len(list_queued_sizes(connection, firm, "dispatch", workload.RELEASED_MAX)) < workload.RELEASED_MAX
