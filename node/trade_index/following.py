"""Update the trade index from the store, newest changes first.

Every change to a trade leaves an outcome in the store. Outcomes are read backwards, and each affected trade
is rewritten in its current state, so order and interruptions do not matter. Ranges of outcomes that are still
unread are recorded as gaps.
"""

import json
import sqlite3
import time
from collections.abc import Iterator
from contextlib import closing
from datetime import timedelta

from node.inspection.view import View
from node.register.ledger_time import on_the_clock
from node.store.sealed_days import read_store
from node.store.store import STORE_FILE, each
from node.trade_index.file import empty, leave_no_trace, note_trace, writing
from node.trade_index.heard import Halves, Heard, ToldAt
from node.trade_index.moment import (
    Known,
    Moment,
    has,
    known_in,
    lacking_result,
    outcomes_back_from,
    unsettled_in,
)
from node.trade_index.names import keep_names
from node.trade_index.rows import Rows
from node.trade_index.stored_trade import Times
from node.trade_index.trades import Filled

ROWS_AT_ONCE = 400  # outcomes per batch; larger batches overflow the CPU cache
SECONDS_AT_ONCE = 0.2  # of one transaction: others may write in between
NEWS_MAX = 10_000  # this many new outcomes are always read in full, in a second or two
HALVES_AT_ONCE = 5_000  # per query for halves that the store has dropped

_SHREDS = """SELECT 1 FROM act WHERE position > ? AND act LIKE '{"act":"shred"%' LIMIT 1"""
_GONE = "SELECT value FROM json_each(?) WHERE NOT EXISTS (SELECT 1 FROM state WHERE key = 'half/' || value)"


def catch_up(index: sqlite3.Connection, view: View, seconds_max: float) -> Filled:
    """Update the index from the store for about `seconds_max`, and return how complete it is."""
    until = time.monotonic() + seconds_max
    look = _Look(index, view)
    if look.finds_news():
        with writing(index):
            goes_on = look.begin() and look.read_more()
            while goes_on and look.is_short and seconds_max:  # readers never see a gap
                goes_on = look.read_more()
            look.finish()
        while goes_on and time.monotonic() < until:
            with writing(index):
                goes_on = look.is_latest() and look.read_on(min(until, time.monotonic() + SECONDS_AT_ONCE))
    leave_no_trace(index)
    return filled(index, view)


def filled(index: sqlite3.Connection, view: View) -> Filled:
    """Return the date from which the index is complete."""
    row = index.execute("SELECT high FROM gap ORDER BY high DESC LIMIT 1").fetchone()
    if row is None:
        return Filled(None)
    found = outcomes_back_from(view.connection, row[0], 0, 1)
    told = Times(view.connection).at(found[0][1]) if found else 0
    return Filled(on_the_clock(told, view.network.time_zone).date() + timedelta(days=1))


class _Look:
    """One update from a store snapshot. is_short: the index was complete, and little is new."""

    def __init__(self, index: sqlite3.Connection, view: View) -> None:
        self._index, self._view, self._store = index, view, view.connection
        self._moment = Moment(self._store)
        self._rows = Rows(index, self._store, self._moment.last)
        self._known = set[str]()  # source messages of the results read last
        self.is_short = False

    def finds_news(self) -> bool:
        """Return whether the index is behind this snapshot."""
        return (
            has_gap(self._index)
            or not self.is_latest()
            or unsettled_in(self._index) != self._moment.unsettled
        )

    def is_latest(self) -> bool:
        """Return whether the index was last updated from this same state of the store."""
        return known_in(self._index) == self._moment.known

    def begin(self) -> bool:
        """Record what has changed, and return whether to continue."""
        known, last = known_in(self._index), self._moment.last
        if known and not has(self._store, known):
            if self._is_outdated(known):
                return False
            empty(self._index)
            note_trace(self._index)
            known = {}
        before = known["last"][0] if known else 0
        self.is_short = bool(known) and last - before <= NEWS_MAX and not has_gap(self._index)
        if last > before:
            self._index.execute("INSERT INTO gap VALUES (?, ?)", (last, before))
        if known and self._may_lack(known["acts"]):
            self._rows.write(self._lacking())
            self._rows.finish()
            note_trace(self._index)
        self._write(self._moment.heard_at(self._settled()))
        if known:
            self._rows.write(self._moment.told_custodians_since(known))
        if not known or known["acts"] != self._moment.known["acts"]:
            keep_names(self._index, self._view.register.now)
        marks = [(name, json.dumps(value)) for name, value in self._moment.known.items()]
        self._index.executemany("INSERT OR REPLACE INTO mark VALUES (?, ?)", marks)
        return True

    def read_more(self) -> bool:
        """Read the newest rows of outcomes that are left; whether there are more."""
        gap = self._index.execute("SELECT high, low FROM gap ORDER BY high DESC LIMIT 1").fetchone()
        if gap is None:
            return False
        high, low = gap
        told = outcomes_back_from(self._store, high, low, ROWS_AT_ONCE)
        is_new = high == self._moment.last  # nothing of it was read before
        self._write(Heard(row[1:] for row in told), None if is_new else high)
        self._index.execute("DELETE FROM gap WHERE high = ?", (high,))
        if len(told) == ROWS_AT_ONCE and told[-1][0] - 1 > low:
            self._index.execute("INSERT INTO gap VALUES (?, ?)", (told[-1][0] - 1, low))
        return has_gap(self._index)

    def read_on(self, until: float) -> bool:
        """Read more until then, at least once; whether there are more. The transaction ends with it."""
        goes_on = self.read_more()
        while goes_on and time.monotonic() < until:
            goes_on = self.read_more()
        self.finish()
        return goes_on

    def finish(self) -> None:
        """Write what was gathered, at the end of a transaction."""
        self._rows.finish()

    def _write(self, heard: Heard, last: int | None = None) -> None:
        """Write the trades that outcomes are about.

        last: an outcome; left out are trades that were written when the store had it already.
        """

        def written(names: Halves) -> set[ToldAt]:
            before = self._rows.has(names, last) if last is not None else ()
            return self._rows.write(name for name in names if name not in before)

        before, self._known = self._known, heard.rests_on(written(heard.told))
        written(heard.accepted(self._store, self._known | before))  # receipts are a little older than results

    def _is_outdated(self, known: Known) -> bool:
        """Whether the index is of a later moment than this look: another process has been quicker."""
        with closing(read_store(self._view.settings.data_folder / STORE_FILE)) as now:
            return has(now, known)

    def _may_lack(self, acts: list[int | None]) -> bool:
        """Whether an institution has had a day destroyed since."""
        position, deferred = acts
        is_ordered = self._store.execute(_SHREDS, (-1 if position is None else position,)).fetchone()
        return is_ordered is not None or deferred != self._moment.known["acts"][1]

    def _lacking(self) -> Iterator[str]:
        """Yield halves that the store has dropped, and trades whose last result it lacks."""
        halves = [name for (name,) in each(self._index, "SELECT id FROM half")]
        trades = each(self._index, "SELECT id, changed FROM shown WHERE changed IS NOT NULL")
        for first in range(0, len(halves), HALVES_AT_ONCE):
            some = json.dumps(halves[first : first + HALVES_AT_ONCE])
            yield from (name for (name,) in each(self._store, _GONE, some))
        for first in range(0, len(trades), HALVES_AT_ONCE):
            yield from lacking_result(self._store, trades[first : first + HALVES_AT_ONCE])

    def _settled(self) -> set[int]:
        """The positions of decisions that have become final, or are not any more."""
        before, now = unsettled_in(self._index), self._moment.unsettled
        gone = [(position,) for position in before.keys() - now.keys()]
        self._index.executemany("DELETE FROM unsettled WHERE position = ?", gone)
        rows = [row for row in now.items() if before.get(row[0]) != row[1]]
        self._index.executemany("INSERT OR REPLACE INTO unsettled VALUES (?, ?)", rows)
        return self._moment.settled_since(before)


def has_gap(index: sqlite3.Connection) -> bool:
    """Return whether the store has outcomes that the index has yet to read."""
    return index.execute("SELECT 1 FROM gap LIMIT 1").fetchone() is not None
