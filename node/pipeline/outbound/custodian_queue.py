"""Choose the messages that a custodian's link takes next. New instructions are checked at that moment.

They first wait for the messages of the firm and its custodians that have arrived. A message that must stay is
passed by all but its own cancellation or release, and the sender returns to it after a pause.
"""

import sqlite3
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, Protocol

from adapters.clock import monotonic
from canonical.settlement.identifiers import cancellation_reference, release_reference
from node.core.store import attempt_table, delivery_table
from node.core.store.attempt_table import QueuedDelivery
from node.pipeline.clients.unapplied_messages import MessageWait, begin_wait
from node.pipeline.outbound.attempt import SendAttempt

PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX = 0.02, 5.0
_SWEPT_MAX: Final = 64  # instructions, with each retry of a link that is down
_SECONDS_PER_REFERENCE: Final = 0.005  # of pause, so that checking a long queue again and again costs little


class InstructionReview(Protocol):
    """The check of queued instructions: node.pipeline.settlement.dispatch.queued_instructions."""

    def list_senders(self, lei: str) -> list[str]:
        """List the clients whose earlier messages a firm's instructions wait for."""
        ...

    def note_change(self, connection: sqlite3.Connection) -> None:
        """Take none of the instructions so far for unchanged."""
        ...

    def select_leaving(
        self, connection: sqlite3.Connection, client: str, references: Sequence[str]
    ) -> set[str]:
        """Select the new instructions that a custodian's link may take now."""
        ...

    def keep_copies(self, connection: sqlite3.Connection, batch: Sequence[SendAttempt]) -> bool:
        """Take the copies of agreed trades that must wait out of their queue; return if there are any."""
        ...


@dataclass(slots=True)
class _Wait:
    """A wait for the firm's messages, on behalf of the deliveries up to the number `upto`.

    seconds: how long it took, once it is over. used_at: when the first batch left after it.
    """

    messages: MessageWait
    upto: int
    began: float
    seconds: float | None = None
    used_at: float | None = None

    def covers(self, number: int, now: float) -> bool:
        """Return whether a delivery needs no further wait.

        A wait serves for as long as it took. So under steady traffic the link is in use half of the time.
        """
        if self.seconds is None or number > self.upto:
            return False
        if self.used_at is None:
            self.used_at = now
        return now <= self.used_at + self.seconds


class CustodianQueue:
    """The sender's way through one custodian's queue. Its methods must not run at the same time.

    after: the number of the last delivery that the sender has passed; 0 at the queue's head.
    has_kept_back: the last `select` has not let all go, and so may have queued records for the ledger.
    """

    def __init__(self, client: str, firm: str, review: InstructionReview) -> None:
        self.after, self.has_kept_back = 0, False
        self._client, self._firm, self._review = client, firm, review
        self._wait: _Wait | None = None
        self._staying = set[str]()  # references, with those of the messages that must follow them
        self._pause, self._return_at = PAUSE_SECONDS_MIN, 0.0
        self._has_failed, self._swept = False, 0

    def find_pause(self) -> float | None:
        """Return the seconds until `resume` is due; None if nothing stays."""
        if not self._staying:
            return None
        if self._wait is not None and self._wait.seconds is None:
            return min(max((monotonic() - self._wait.began) / 10, PAUSE_SECONDS_MIN), PAUSE_SECONDS_MAX)
        return max(self._return_at - monotonic(), 0)

    def resume(self, connection: sqlite3.Connection) -> None:
        """Return to the queue's head, if the wait or the pause is over."""
        if not self._staying:
            self._pause = PAUSE_SECONDS_MIN
            return
        if self._wait is not None and self._wait.seconds is None:
            if not self._wait.messages.is_over(connection):
                return
            self._wait.seconds = monotonic() - self._wait.began
        elif monotonic() < self._return_at:
            return
        else:
            self._pause = min(2 * self._pause, PAUSE_SECONDS_MAX)
        self.after, self._staying = 0, set()

    def note_failure(self) -> None:
        """Note that the link has failed. Any time may pass, so the next attempt waits and checks anew."""
        self._has_failed = True
        if self._wait is not None and self._wait.seconds is not None:
            self._wait = None

    def select(self, connection: sqlite3.Connection, batch: Sequence[SendAttempt]) -> list[SendAttempt]:
        """Select the attempts that may begin. Call it in the transaction that records their start."""
        self.has_kept_back = False
        if self._has_failed:
            self._has_failed = False
            self._review.note_change(connection)
            self._sweep(connection, batch[-1].rows[0].number)
        numbers = [attempt.rows[0].number for attempt in batch if attempt.is_instruction]
        # The ledger may have withdrawn some since the batch was planned.
        waiting = {row.number: row for row in attempt_table.list_by_number(connection, numbers)}
        if new := [row for row in waiting.values() if row.is_new and row.reference not in self._staying]:
            self._keep_back(connection, new)

        leaving = list[SendAttempt]()
        for attempt in batch:
            row = attempt.rows[0]
            if not attempt.is_instruction or (row.number in waiting and row.reference not in self._staying):
                leaving.append(attempt)
            elif not leaving and row.number in waiting:
                self.after = row.number
        return leaving

    def _sweep(self, connection: sqlite3.Connection, head: int) -> None:
        """Check the next portion behind the queue's head, so that firms need not wait for the link to learn.

        For example, the 500th instruction passes its settlement date. Its firm is asked during the outage.
        """
        rows = delivery_table.list_new_after(connection, self._client, max(head, self._swept), _SWEPT_MAX)
        self._swept = rows[-1][0] if len(rows) == _SWEPT_MAX else 0
        references = [reference for _, reference in rows]
        leaving = self._review.select_leaving(connection, self._client, references)
        self.has_kept_back = not leaving.issuperset(references)

    def _keep_back(self, connection: sqlite3.Connection, new: Sequence[QueuedDelivery]) -> None:
        """Find the new instructions that must stay, for the firm's messages or after their check."""
        now = monotonic()
        ready = [row.reference for row in new if self._wait and self._wait.covers(row.number, now)]
        if len(ready) < len(new) and not self._must_wait(connection, can_begin=not ready):
            ready = [row.reference for row in new]
        leaving = self._review.select_leaving(connection, self._client, ready) if ready else ()
        for reference in {row.reference for row in new}.difference(leaving):
            self.has_kept_back = True
            self._staying |= {reference, cancellation_reference(reference), release_reference(reference)}
            self._return_at = now + self._pause + _SECONDS_PER_REFERENCE * len(self._staying)

    def _must_wait(self, connection: sqlite3.Connection, *, can_begin: bool) -> bool:
        """Return whether the firm has unapplied messages. can_begin: the last wait has served its turn."""
        if self._wait is not None and self._wait.seconds is None:
            return True
        messages = begin_wait(connection, self._firm, self._review.list_senders(self._firm))
        if messages is not None and can_begin:
            self._wait = _Wait(messages, delivery_table.last_number(connection), monotonic())
        return messages is not None
