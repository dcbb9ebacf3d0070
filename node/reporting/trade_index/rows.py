"""Write the index's trade rows from the current state of the store."""

import json
import sqlite3
from collections import Counter
from collections.abc import Iterable
from collections.abc import Set as AbstractSet
from decimal import Decimal
from itertools import groupby, islice
from operator import itemgetter
from typing import Any

from pydantic_core import to_json

from canonical.amounts import plain
from canonical.message import Role
from canonical.result import TradeStatus
from node.core.store.store import fetch_all
from node.pipeline.trade_view.outcome_batch import ResultKey
from node.pipeline.trade_view.trade_summary import OPEN
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import CashWriter
from node.reporting.trade_index.eventful_trades import filter_eventful, write_mark
from node.reporting.trade_index.groups import HalfGroup, Row, read_groups
from node.reporting.trade_index.index_entry import IndexEntry, SideView, read_entries

PLACES = 65_536  # row numbers reserved per ledger position
PARTS = 10_000  # fixed-point scale of quantities and amounts
FIGURE_MAX = 2**63 - 1  # larger values are capped

_SEEN = """
    SELECT half.id FROM json_each(?) AS asked CROSS JOIN half ON half.id = asked.value
    CROSS JOIN shown ON number = half.trade WHERE seen >= ?
"""
_NEW = "INSERT INTO trade VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
_CHANGE = """
    UPDATE trade SET relationship = ?, trade_date = ?, settlement_date = ?, status = ?, isin = ?,
    japan_code = ?, quantity = ?, amount = ?, would_fail = ?, investor_settlement_date = ?,
    investor_isin = ?, investor_japan_code = ?, investor_quantity = ?, investor_amount = ? WHERE number = ?
"""
_NEW_SHOWN = "INSERT INTO shown VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"
_NEW_WORDS = "INSERT INTO letters (rowid, words) VALUES (?, ?)"
_NEW_HALF = "INSERT OR REPLACE INTO half VALUES (?, ?)"
_CHANGE_SHOWN = """
    UPDATE shown SET id = ?, other = ?, changed = ?, seen = ?, facts = ?, funds = ?, words = ?,
    investor_facts = ? WHERE number = ?
"""
_COUNT = """
    INSERT INTO counted VALUES (?, ?, ?, ?)
    ON CONFLICT DO UPDATE SET trades = trades + excluded.trades
"""
_COUNT_NONE = "DELETE FROM counted WHERE (trade_date, relationship, status) = (?, ?, ?) AND trades = 0"
_SAME = (None,) * 6  # the investor's columns, if it sees what the broker sees
_OPEN = frozenset(status.value for status in OPEN)
_FORGET_WORDS = "INSERT INTO letters (letters, rowid, words) VALUES ('delete', ?, ?)"
_HIGHEST_AT = f"""
    SELECT value, (
        SELECT MAX(number) FROM trade WHERE number >= value * {PLACES} AND number < (value + 1) * {PLACES})
    FROM json_each(?)
"""  # noqa: S608 - constants


class TradeRowWriter:
    """Writer of the index's trade rows, each once. last: the rowid of the store's last outcome.

    `finish` writes the search words at the end of the transaction, since trade order is cheapest.
    """

    def __init__(self, index: sqlite3.Connection, view: StoreReader, last: int) -> None:
        self._index = index
        self._view, self._store = view, view.connection
        self._eventful: set[str] = set()  # among the trades read last
        self._last = last
        self.isins: set[str] = set()  # of the written trades
        self._relationships: dict[tuple[str, str], int] = {}
        self._cash = CashWriter(index)
        self._counts = Counter[tuple[int, int, str]]()  # changes to the trade counts
        self._done: set[str] = set()  # halves whose trades are written
        self._new: dict[str, list[Row]] = {query: [] for query in (_NEW, _NEW_SHOWN, _NEW_HALF)}
        self._words: dict[int, str] = {}  # new search terms, by trade number
        self._forgotten: dict[int, str] = {}
        self._last_at: dict[int, int | None] = {}  # the last number at a position

    def filter_current(self, names: Iterable[str], outcome: int) -> set[str]:
        """Return the halves whose trades were indexed at or after the given outcome rowid."""
        return {name for (name,) in self._index.execute(_SEEN, (json.dumps(list(names)), outcome))}

    def write(self, names: Iterable[str]) -> set[ResultKey]:
        """Rewrite the trades that these halves belong or belonged to, and return the agreed ones."""
        agreed = set[ResultKey]()
        waiting = dict.fromkeys(name for name in names if name not in self._done)
        while waiting:
            others = []
            for group, entries in self._read(waiting):
                others += self._write(group.halves, group.before, entries)
                agreed.update(group.list_agreed())
            self._insert()
            waiting = dict.fromkeys(name for name in others if name not in self._done)
        self._cash.write()
        counts = [(*place, more) for place, more in self._counts.items() if more]
        self._index.executemany(_COUNT, counts)
        self._index.executemany(_COUNT_NONE, [row[:3] for row in counts if row[3] < 0])
        if any(status in _OPEN for _, _, status in self._counts):
            self._index.execute("INSERT OR REPLACE INTO mark VALUES ('open', hex(randomblob(8)))")
        self._counts.clear()
        return agreed

    def _read(self, names: Iterable[str]) -> list[tuple[HalfGroup, list[IndexEntry]]]:
        """Read the trades of these halves, and of all halves ever paired with them."""
        groups = read_groups(self._index, self._store, names)
        trades = [trade for group in groups for trade in group.trades]
        positions = {trade.summary.opened for trade in trades}
        self._last_at = dict(fetch_all(self._index, _HIGHEST_AT, json.dumps(list(positions))))
        read = list(read_entries(self._store, trades))
        self._eventful, entries = filter_eventful(self._view, read), iter(read)
        return [(group, list(islice(entries, len(group.trades)))) for group in groups]

    def count(self, day: int, relationship: int, status: str, more: int) -> None:
        """Adjust a trade count by `more`. The change is written with the next rows."""
        self._counts[day, relationship, status] += more

    def _insert(self) -> None:
        """Insert the buffered rows in key order, which is fastest."""
        for query, rows in self._new.items():
            if rows:
                self._index.executemany(query, sorted(rows, key=itemgetter(0)))
                rows.clear()

    def finish(self) -> None:
        """Write the buffered changes to the full-text search table."""
        changes = [(number, False, words) for number, words in self._forgotten.items()]
        changes += [(number, True, words) for number, words in self._words.items()]
        for is_new, some in groupby(sorted(changes, key=itemgetter(0, 1)), itemgetter(1)):
            query = _NEW_WORDS if is_new else _FORGET_WORDS
            self._index.executemany(query, [(number, words) for number, _, words in some])
        self._words.clear()
        self._forgotten.clear()

    def _write(
        self, halves: AbstractSet[str], before: dict[int, Row], entries: list[IndexEntry]
    ) -> list[str]:
        """Write the trades of these halves. before: their previous rows, by number.

        Return the trades opened at the same position as one whose status became or ceased to be unknown.
        """
        self._done.update(halves)
        kept = {name for entry in entries for name in (entry.summary.id, entry.other)}
        for name in halves - kept:
            self._index.execute("DELETE FROM half WHERE id = ?", (name,))
        unknown = {number for number, row in before.items() if row[6] == TradeStatus.UNKNOWN}
        for entry in entries:
            number = self._put(entry, before)
            if entry.summary.status is TradeStatus.UNKNOWN:
                unknown ^= {number}
        for row in before.values():
            self._delete(row)
        return [name for number in unknown for name in self._opened_with(number)]

    def _put(self, entry: IndexEntry, before: dict[int, tuple[Any, ...]]) -> int:
        """Write a trade and return its number. The row that it replaces is removed from `before`."""
        trade, status = entry.summary, entry.summary.status.value
        number = next((one for one, row in before.items() if row[1] == trade.id), None)
        if number is None or number // PLACES != trade.opened:
            number = self._free_at(trade.opened)
        day, relationship = trade.trade_date.toordinal(), self.relationship(trade.broker, trade.investor)
        broker, investor = entry.views[Role.BROKER], entry.views[Role.INVESTOR]
        self.isins.update(filter(None, (broker.summary.isin, investor.summary.isin)))
        *terms, facts = _columns(broker, entry.since)
        *others, other_facts = _columns(investor, entry.since) if investor != broker else _SAME
        chosen_by = (relationship, day, terms[0], status, *terms[1:], int(entry.would_fail))
        texts = (facts, to_json(entry.flows).decode(), entry.words, other_facts)
        row = (number, trade.id, entry.other, *chosen_by, trade.changed, *texts, *others)
        old = before.pop(number, None)
        if old is not None or trade.id in self._eventful:
            write_mark(self._index, number, day if trade.id in self._eventful else None)
        if old == row:
            return number
        if old is not None:
            self.count(old[4], old[3], old[6], -1)
            self._cash.take(old[3], json.loads(old[14]))
        self.count(day, relationship, status, 1)
        self._cash.add(relationship, entry.flows)
        if old is None or old[15] != entry.words:
            if old is not None:
                self._forget(number, old[15])
            self._words[number] = entry.words
        shown = (trade.id, entry.other, trade.changed, self._last, *texts)
        if old is None:  # most are new: replacing would make SQLite prepare a rollback
            self._new[_NEW].append((number, *chosen_by, *others))
            self._new[_NEW_SHOWN].append((number, *shown))
        else:
            self._index.execute(_CHANGE, (*chosen_by, *others, number))
            self._index.execute(_CHANGE_SHOWN, (*shown, number))
        for name in (trade.id, entry.other):
            if name is not None and (old is None or name not in old[1:3]):
                self._new[_NEW_HALF].append((name, number))
        return number

    def _delete(self, row: tuple[Any, ...]) -> None:
        self.count(row[4], row[3], row[6], -1)
        self._cash.take(row[3], json.loads(row[14]))
        self._forget(row[0], row[15])
        write_mark(self._index, row[0], None)
        self._index.execute("DELETE FROM trade WHERE number = ?", row[:1])
        self._index.execute("DELETE FROM shown WHERE number = ?", row[:1])

    def _forget(self, number: int, words: str) -> None:
        """Remove a trade's search terms."""
        if self._words.pop(number, None) is None:
            self._forgotten[number] = words

    def _opened_with(self, number: int) -> list[str]:
        """List the trades opened at this one's position: if one's status is unknown, all are."""
        first = number // PLACES * PLACES
        query = "SELECT id FROM shown WHERE number >= ? AND number < ?"
        return [name for (name,) in self._index.execute(query, (first, first + PLACES))]

    def _free_at(self, position: int) -> int:
        """Allocate the next row number at a ledger position."""
        last = self._last_at[position]
        number = self._last_at[position] = last + 1 if last is not None else position * PLACES
        return number

    def relationship(self, broker: str, investor: str) -> int:
        """Return the row id of a broker-investor pair, inserting it if it is new."""
        known = self._relationships.get((broker, investor))
        if known is None:
            sides = (broker, investor)
            self._index.execute("INSERT OR IGNORE INTO relationship (broker, investor) VALUES (?, ?)", sides)
            query = "SELECT relationship FROM relationship WHERE broker = ? AND investor = ?"
            (known,) = self._index.execute(query, sides).fetchone()
            self._relationships[sides] = known
        return known


def _columns(view: SideView, since: int) -> tuple[Any, ...]:
    """Return one side's settlement_date, isin, japan_code, quantity, amount and facts."""
    trade = view.summary
    figures, facts = (
        (_in_parts(trade.quantity), _in_parts(view.amount)),
        to_json(_facts(view, since)).decode(),
    )
    return trade.settlement_date.toordinal(), trade.isin, trade.japan_code, *figures, facts


def _facts(view: SideView, since: int) -> list[Any]:
    """Return the column `facts`, which `row_conversion.trade_from_row` reads, and searches by place."""
    trade = view.summary
    quantity, price = (plain(one) if one is not None else None for one in (trade.quantity, trade.price))
    return [
        *(trade.side, quantity, price, trade.currency, view.amount, sorted(trade.senders), since),
        *(trade.funds_matched, trade.funds_total, trade.broker_references, trade.investor_references),
        *(trade.rejected_by, trade.market_country),
        *([trade.bond.model_dump(mode="json", exclude_none=True)] if trade.bond is not None else []),
    ]


def to_fixed_point(figure: Decimal) -> int:
    """Convert a quantity or amount to an integer of 1/10,000 units, capped at FIGURE_MAX."""
    return min(int(figure * PARTS), FIGURE_MAX)


def _in_parts(figure: Decimal | str | None) -> int | None:
    return to_fixed_point(Decimal(figure)) if figure is not None else None
