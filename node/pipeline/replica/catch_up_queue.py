"""Match the past of relationships that have become readable, in portions of ledger entries."""

import sqlite3
from collections.abc import Callable
from typing import Protocol

from node.consortium.encryption.day_secrets import DaySecrets, PartyPair
from node.core.store.store import read_setting
from node.pipeline.contracts.entry_judgements import EntryJudgement
from node.pipeline.contracts.submissions import SubmissionProcessor
from node.pipeline.history.catch_ups import CatchUp, list_catch_ups, save_catch_ups
from node.pipeline.publishing import workload
from node.pipeline.publishing.publisher import RESTORING
from node.pipeline.replica.destroyed_days import DestroyedDayJudgements
from node.pipeline.replica.skipped_entries import (
    ArchivedSealedEntry,
    find_matched_end,
    iter_sealed_entries,
    list_granted_keys,
)


class ArchivedEntryOpener(Protocol):
    """A function that applies an entry from the archive."""

    def __call__(self, connection: sqlite3.Connection, one: ArchivedSealedEntry, *, late: bool) -> None:
        """Apply the entry. late: it became readable only after a grant."""
        ...


class CatchUpQueue:
    """The unfinished catch-ups. Writer thread only.

    They take turns, because `on_end` repeats a relationship's orders to destroy days, which concern others.
    """

    def __init__(
        self,
        secrets: DaySecrets,
        submissions: SubmissionProcessor,
        destroyed_days: DestroyedDayJudgements,
        open_entry: ArchivedEntryOpener,
        on_end: Callable[[sqlite3.Connection, PartyPair], None],
    ) -> None:
        self._secrets, self._submissions, self._destroyed_days = secrets, submissions, destroyed_days
        self._open_entry, self._on_end = open_entry, on_end
        self._judgements: dict[int, EntryJudgement] | None = None  # for the first catch-up
        self.pending = list[CatchUp]()

    def load_stored(self, connection: sqlite3.Connection) -> None:
        """Load the catch-ups that a stop has interrupted."""
        self.pending = list_catch_ups(connection)

    def add(self, connection: sqlite3.Connection, work: CatchUp, *, waits: bool) -> None:
        """Record a catch-up, and do its first portion unless it waits, or another one comes first."""
        self.pending.append(work)
        save_catch_ups(connection, self.pending)
        if len(self.pending) == 1 and not waits:
            self.take_portion(connection, work.position)

    def finish_all(self, connection: sqlite3.Connection, position: int) -> None:
        """Catch up at once, for an order at this position that must find all earlier entries matched."""
        while self.pending:
            self.take_portion(connection, position)

    def take_portion(self, connection: sqlite3.Connection, end: int) -> None:
        """Apply the next portion of the first catch-up, which is over at the position `end`.

        Its relationship stays unreadable until then, so it includes the entries that have come meanwhile.
        """
        work = self.pending[0]
        sides, is_beginning = work.sides, work.reached is None
        held, granted = self._secrets.key_ids(*sides), list_granted_keys(connection)
        since = find_matched_end(connection, held) if is_beginning else work.since
        has_gaps = self._secrets.has_gaps(*sides)
        is_first = not since or read_setting(connection, RESTORING) is not None
        if self._judgements is None:
            span = (0 if is_first else since, work.position)
            self._judgements = self._destroyed_days.judgements(connection, *span, sides) if has_gaps else {}
        self._submissions.adopt_judgements(connection, sides, self._judgements, since if is_beginning else 0)

        start = since if work.reached is None else work.reached
        stop = min(start + workload.CATCH_UP_PORTION, end)
        for one in iter_sealed_entries(connection, start, stop):
            if one.entry.key_id in held:
                is_late = (not since and not work.were_read) or one.entry.key_id in granted
                self._open_entry(connection, one, late=is_late and one.position < work.position)
        self._submissions.deciding.stood = {}

        self.pending[:1] = [work._replace(since=since, reached=stop)] if stop < end else []
        save_catch_ups(connection, self.pending)
        if stop == end:
            self._judgements = None
            if has_gaps and is_first:
                self._submissions.finish(connection)
                self._destroyed_days.mark_unknown(connection, work.position, sides)
            self._on_end(connection, sides)
