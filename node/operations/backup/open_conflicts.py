"""Find the entries that stay in the live store, because a work queue shows a conflict in their deal.

The queue finds deals by their live rows, and must not depend on a day's file. Any new message recalls its
whole deal, so an archived deal gains no conflict.
"""

import sqlite3
from collections.abc import Callable
from datetime import date

from canonical.journal.conflicts import Effect
from canonical.message import Role
from node.core.store import journal_table
from node.core.store.errors import ArchivedDayError
from node.core.store.journal_table import WatchedDeal
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.records.answered_conflicts import Parties, list_unanswered


def list_kept_positions(
    store: sqlite3.Connection, before: int, today: date, pause: Callable[[], None]
) -> set[int]:
    """List the live positions of the deals with an open conflict that begin before a position."""
    kept = set[int]()
    for one in journal_table.list_watched(store, ""):
        positions = journal_table.list_live_positions(store, one.deal)
        if min(positions, default=before) < before and _has_open_conflict(store, one, today):
            kept.update(positions)
        pause()
    return kept


def _has_open_conflict(store: sqlite3.Connection, watched: WatchedDeal, today: date) -> bool:
    """Return whether a conflict is unanswered, and either still due or about a trade that can settle."""
    parties = Parties(*watched.watchers.split())
    unsettled = journal_table.list_unsettled_trades(store, watched)
    is_due = journal_table.is_due(watched.due, today)
    if not is_due and not unsettled:
        return False
    try:
        conflicts = ConflictReader(None).read_deal(store, parties, watched.deal)
    except ArchivedDayError:  # a later night decides
        return True
    shown = [one for one in conflicts if one.effect >= Effect.SHOW and (is_due or one.trade in unsettled)]
    return any(list_unanswered(store, parties, shown, role) for role in Role)
