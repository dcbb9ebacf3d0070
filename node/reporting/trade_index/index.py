"""List and search an institution's trades in an index file beside the store.

    with TradeIndex(settings.data_folder) as index, reading(settings) as view:
        index.catch_up(view, 0.2)
        found = index.search(lei, query)

Every method raises IndexUnusableError if the file cannot be used. The index serves only the two sides of a
trade; for third parties, see `node.web.api.trades`.
"""

import json
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from collections.abc import Set as AbstractSet
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import date, timedelta
from pathlib import Path
from types import TracebackType
from typing import Any, NamedTuple

from canonical.result import TradeStatus
from node.core.store.store import fetch_all
from node.pipeline.trade_view.trade_summary import OPEN
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import CashLine, DateRange, read_cash_lines
from node.reporting.trade_index.file import INDEX_FILE, IndexFile, IndexUnusableError, write_transaction
from node.reporting.trade_index.groups import list_open_halves
from node.reporting.trade_index.index_update import catch_up
from node.reporting.trade_index.near_matches import deduplicate_cash, filter_near_matched
from node.reporting.trade_index.own_columns import find_role
from node.reporting.trade_index.pending_updates import PendingTrade, PendingUpdates
from node.reporting.trade_index.row_conversion import select_columns, trade_from_row
from node.reporting.trade_index.rows import PLACES
from node.reporting.trade_index.search_query import TRADES_MAX, SearchQuery
from node.reporting.trade_index.search_totals import SearchTotals, total_search
from node.reporting.trade_index.text_folding import fold_text
from node.reporting.trade_index.trade_search import SearchPage, find_unknown_words, search
from node.reporting.trade_index.trades import IndexedTrade, IndexProgress

_OF_INSTITUTION = "relationship IN (SELECT relationship FROM relationship WHERE ?1 IN (broker, investor))"
LATE_DAYS_MAX = 10  # days that an overdue trade stays listed
KEPT_MAX = 2_000  # the longest list whose parsed rows are cached
LISTS_MAX = 8  # cached lists of open trades; several institutions may poll in turn
_IS_OPEN = f"status IN ({', '.join(repr(one.value) for one in OPEN)})"  # must match the partial index
_TABLES = "trade JOIN shown USING (number) JOIN relationship USING (relationship)"


class _OpenTrades(NamedTuple):
    """The cached open trades of one institution and day.

    written: the file's trades by number, as of `mark`. shown: plus pending updates, as of `version`.
    """

    mark: str
    written: dict[int, IndexedTrade]
    version: int
    shown: list[IndexedTrade]


class TradeIndex:
    """The searchable index of a node's trades, created if missing. Not thread-safe.

    waits: the caller will poll again soon, so recent changes may be deferred
    (node.reporting.trade_index.pending_updates).
    """

    def __init__(self, data_folder: Path, *, waits: bool = False) -> None:
        self._file = IndexFile(data_folder / INDEX_FILE)
        self._kept_news = PendingUpdates(waits=waits)
        self._news: PendingUpdates | None = None  # set within with_pending
        self._open: dict[tuple[str, date], _OpenTrades] = {}  # least recently used first
        self._known: dict[str, dict[Any, IndexedTrade]] = {}  # each query's last trades, by row

    def __enter__(self) -> "TradeIndex":
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        """Close the index file."""
        self._file.close()

    def catch_up(self, view: StoreReader, seconds_max: float) -> IndexProgress:
        """Update the index from the store, newest changes first, for about `seconds_max`."""
        with suppress(IndexUnusableError), self._file.open() as index:
            return catch_up(index, view, seconds_max)
        with self._file.open() as index:  # a damaged file has been recreated empty
            return catch_up(index, view, seconds_max)

    @contextmanager
    def with_pending(self, view: StoreReader, seconds_max: float) -> Iterator[IndexProgress]:
        """Within the block, make open-trade lists and counts include changes not yet in the file.

        Small updates stay in memory, so searches, cash totals and full lists do not see them.
        """
        filled = IndexProgress(None)
        for is_written in (False, True):
            with self._file.snapshot():
                self._news = self._look(view)
                try:
                    if self._news is not None or is_written:
                        yield filled
                        return
                finally:
                    self._news = None
            filled = self.catch_up(view, seconds_max)

    def _look(self, view: StoreReader) -> PendingUpdates | None:
        """Refresh the pending changes; None if the file must be updated first."""
        with suppress(IndexUnusableError), self._file.open() as index:
            if self._kept_news.refresh(index, view):
                return self._kept_news
        return None

    def list_day(self, institution: str, day: date, *, only_open: bool) -> list[IndexedTrade]:
        """List a trade date's trades, latest first. The open ones are cached until one changes."""
        where = f"trade_date = ?2 AND {_OF_INSTITUTION}"
        if not only_open:
            return list(self._written(where, institution, day).values())
        rows = self._rows("SELECT value FROM mark WHERE name = 'open'")
        mark, version = rows[0][0] if rows else "", self._news.version if self._news is not None else 0
        kept = self._open.pop((institution, day), None)
        if kept is None or kept.mark != mark:
            written = self._written(f"{where} AND {_IS_OPEN}", institution, day)
            kept = _OpenTrades(mark, written, -1, [])
        if kept.version != version:
            found = self._joined(
                kept.written, institution, lambda one: one.trade.trade_date == day and one.trade.is_open
            )
            kept = kept._replace(version=version, shown=found)
        self._open[institution, day] = kept
        if len(self._open) > LISTS_MAX:
            del self._open[next(iter(self._open))]
        return kept.shown

    def counted(self, institution: str, day: date) -> Counter[TradeStatus]:
        """Count an institution's trades of a trade date by status."""
        query = f"SELECT status, trades FROM counted WHERE trade_date = ?2 AND {_OF_INSTITUTION}"  # noqa: S608 - constants
        found = Counter[TradeStatus]()
        for status, count in self._rows(query, institution, day.toordinal()):
            found[TradeStatus(status)] += count
        for status, more in self._news.count_changes(institution, day) if self._news is not None else ():
            found[TradeStatus(status)] += more
        return +found

    def open_before(self, institution: str, day: date, limit: int) -> list[IndexedTrade]:
        """Return up to `limit` open trades with trade dates before `day`, latest first."""
        where = f"trade_date < ?2 AND {_IS_OPEN} AND {_OF_INSTITUTION}"
        more = len(self._news.replaced) if self._news is not None else 0
        written = self._written(where, institution, day, limit=limit + more)
        return self._joined(
            written, institution, lambda one: one.trade.trade_date < day and one.trade.is_open
        )[:limit]

    def list_open(self, institution: str) -> list[IndexedTrade]:
        """List the open trades of all trade dates, latest first."""
        written = self._written(
            f"trade_date <= ?2 AND {_IS_OPEN} AND {_OF_INSTITUTION}", institution, date.max
        )
        return self._joined(written, institution, lambda one: one.trade.is_open)

    def list_failing(self, institution: str, day: date) -> list[IndexedTrade]:
        """List agreed trades that would fail to settle, the latest first.

        Covers the trade date `day`, and earlier trades unless due over LATE_DAYS_MAX days before it.
        """
        since = f"trade_date <= ?2 AND (trade_date = ?2 OR settlement_date >= ?2 - {LATE_DAYS_MAX})"
        written = self._written(f"would_fail = 1 AND {since} AND {_OF_INSTITUTION}", institution, day)
        late = timedelta(days=LATE_DAYS_MAX)
        return self._joined(
            written,
            institution,
            lambda one: (
                one.would_fail
                and (
                    one.trade.trade_date == day
                    or one.trade.trade_date < day <= one.trade.settlement_date + late
                )
            ),
        )

    def list_all_failing(self, institution: str) -> list[IndexedTrade]:
        """List the trades of all trade dates that would fail to settle, the latest first."""
        written = self._written(
            f"would_fail = 1 AND trade_date <= ?2 AND {_OF_INSTITUTION}", institution, date.max
        )
        return self._joined(written, institution, lambda one: one.would_fail)

    def list_unsettled(self, institution: str, day: date) -> list[IndexedTrade]:
        """List the trades that settle on a day or later, are open, or would fail to settle."""
        where = f"(settlement_date >= ?2 OR would_fail = 1 OR {_IS_OPEN}) AND {_OF_INSTITUTION}"
        return self._joined(
            self._written(where, institution, day),
            institution,
            lambda one: one.trade.settlement_date >= day or one.would_fail or one.trade.is_open,
        )

    def list_opened_before(
        self, institution: str, position: int, counterparty: str, days: tuple[date, date, date]
    ) -> list[str]:
        """List the ids of the trades that began before a ledger position, the latest first.

        counterparty: empty for all. days: the first and last trade date, and the first settlement date.
        """
        query = (
            f"SELECT id FROM {_TABLES} WHERE trade_date BETWEEN ?3 AND ?4 AND settlement_date >= ?5"  # noqa: S608 - constants
            " AND +number < ?6 AND ?1 IN (broker, investor) AND ?2 IN ('', broker, investor)"
            " ORDER BY +number DESC"
        )
        values = (institution, counterparty, *map(date.toordinal, days), position * PLACES)
        return [name for (name,) in self._rows(query, *values)]

    def list_eventful(
        self, institution: str, first: date, last: date
    ) -> list[tuple[IndexedTrade, int | None]]:
        """List the trades of some trade dates that are open or marked, each with the version of its mark."""
        chosen = f"""SELECT number, version AS tag FROM eventful WHERE day BETWEEN ?2 AND ?3 UNION ALL
            SELECT number, NULL FROM trade INDEXED BY trade_open WHERE trade_date BETWEEN ?2 AND ?3
            AND {_IS_OPEN} AND number NOT IN (SELECT number FROM eventful)"""  # noqa: S608 - constants
        return self._read_chosen(chosen, institution, first.toordinal(), last.toordinal())

    def find_trades(self, institution: str, halves: Iterable[str]) -> dict[str, IndexedTrade]:
        """Return an institution's trades by the ids of some of their halves."""
        chosen = "SELECT trade AS number, id AS tag FROM half WHERE id IN (SELECT value FROM json_each(?2))"
        return {name: one for one, name in self._read_chosen(chosen, institution, json.dumps(list(halves)))}

    def list_mentioning(self, institution: str, name: str, day: date) -> list[IndexedTrade]:
        """List a trade date's trades that have exactly this reference or order number."""
        line = fold_text(f"\n{name}\n")
        parts = (line[place : place + 3].replace('"', '""') for place in range(len(line) - 2))
        chosen = """SELECT number, NULL AS tag FROM letters CROSS JOIN trade ON number = letters.rowid
            CROSS JOIN shown USING (number)
            WHERE letters MATCH ?2 AND trade_date = ?3 AND instr(shown.words, ?4)"""
        values = (" ".join(f'"{one}"' for one in parts), day.toordinal(), line)
        is_searchable = name.isprintable() and bool(values[0])
        return [one for one, _ in self._read_chosen(chosen, institution, *values)] if is_searchable else []

    def _read_chosen(self, chosen: str, institution: str, *values: object) -> list[tuple[IndexedTrade, Any]]:
        """Read those of an institution's trades that a query selects by `number`, each with its `tag`."""
        with self._file.open() as index:
            query = f"""SELECT {select_columns(find_role(index, institution))}, tag FROM ({chosen})
                CROSS JOIN trade USING (number) CROSS JOIN relationship USING (relationship)
                CROSS JOIN shown USING (number) WHERE ?1 IN (broker, investor)"""  # noqa: S608 - constants
            return [
                (trade_from_row(row[:-1]), row[-1]) for row in fetch_all(index, query, institution, *values)
            ]

    def list_open_halves(self, institution: str) -> set[str]:
        """Return the ids of both halves of an institution's open trades, and of some that just changed."""
        with self._file.open() as index:
            pending = self._news.list_shown_halves() if self._news else ()
            return {*list_open_halves(index, institution), *pending}

    def load_checkpoint(self, name: str) -> str | None:
        """Return what `save_checkpoint` stored; None if the index was rebuilt since."""
        rows = self._rows("SELECT value FROM mark WHERE name = ?", f"checkpoint {name}")
        return rows[0][0] if rows else None

    def save_checkpoint(self, name: str, value: str) -> None:
        """Store how far a reader has got through the store. Not within `with_pending`."""
        with self._file.open() as index, write_transaction(index):
            index.execute("INSERT OR REPLACE INTO mark VALUES (?, ?)", (f"checkpoint {name}", value))

    def latest_day(self, institution: str, until: date) -> date | None:
        """Return the latest trade date with trades, up to and including `until`."""
        days, replaced = set[int](), 0
        if self._news is not None:
            days, replaced = self._news.days(), len(self._news.replaced)
        query = (
            f"SELECT DISTINCT trade_date FROM counted WHERE trade_date <= ?2 AND {_OF_INSTITUTION}"  # noqa: S608 - constants
            f" ORDER BY trade_date DESC LIMIT {replaced + 1}"
        )
        days |= {day for (day,) in self._rows(query, institution, until.toordinal())}
        latest = (date.fromordinal(day) for day in sorted(days, reverse=True) if day <= until.toordinal())
        return next((day for day in latest if self.counted(institution, day)), None)

    def days(self, institution: str, first: date, last: date) -> Iterator[date]:
        """Yield the trade dates from `first` to `last` that have trades, earliest first."""
        query = f"SELECT trade_date FROM counted WHERE trade_date BETWEEN ?2 AND ?3 AND {_OF_INSTITUTION}"  # noqa: S608 - constants
        days = {day for (day,) in self._rows(query, institution, first.toordinal(), last.toordinal())}
        if self._news is not None:
            days |= {day for day in self._news.days() if first.toordinal() <= day <= last.toordinal()}
        found = (date.fromordinal(day) for day in sorted(days))
        return (day for day in found if self.counted(institution, day))

    def find_position(self, institution: str, counterparty: str, day: date) -> int | None:
        """Return the ledger position of any trade between two institutions on a trade date, or None."""
        between = (
            "trade_date = ?3 AND relationship IN (SELECT relationship FROM "
            "relationship WHERE (broker, investor) IN (VALUES (?1, ?2), (?2, ?1)))"
        )
        query = f"SELECT number / {PLACES} FROM trade WHERE {between} LIMIT 1"  # noqa: S608 - constants
        rows = self._rows(query, institution, counterparty, day.toordinal())
        if rows or self._news is None:
            return rows[0][0] if rows else None
        return self._news.find_position(day, institution, counterparty)

    def search(self, institution: str, asked: SearchQuery) -> SearchPage:
        """Return a page of trades that match a query, latest first. Raises SearchLimitError."""
        with self._file.open() as index:
            return search(index, institution, asked)

    def totals(self, institution: str, asked: SearchQuery) -> SearchTotals | None:
        """Count and add up all trades that match a query; None if they are too many."""
        with self._file.open() as index:
            return total_search(index, institution, asked)

    def unknown(self, institution: str, words: Iterable[str]) -> tuple[str, ...]:
        """Return the search words that match none of the institution's trades."""
        with self._file.open() as index:
            return tuple(find_unknown_words(index, institution, words))

    def search_all(self, institution: str, asked: SearchQuery) -> Iterator[IndexedTrade]:
        """Yield all trades that match a query, for an export. Raises SearchLimitError."""
        before = asked.before
        while True:
            found = self.search(institution, replace(asked, before=before, limit=TRADES_MAX))
            yield from found.trades
            if (before := found.next) is None:
                return

    def cash(
        self, institution: str, settles: DateRange, funds: AbstractSet[str] | None = None
    ) -> list[CashLine]:
        """Return an institution's cash totals by day, fund and currency. Raises TooManyDaysError.

        funds: the only account codes that the user may see; None for all.
        """
        with self._file.open() as index:
            return read_cash_lines(index, institution, settles, funds)

    def list_currencies(self, broker: str, investor: str, since: date) -> set[str]:
        """List the currencies of two firms' trades that settle on a day or later."""
        query = """SELECT DISTINCT currency FROM cash JOIN relationship USING (relationship)
            WHERE settlement_date >= ? AND broker = ? AND investor = ?"""
        return {currency for (currency,) in self._rows(query, since.toordinal(), broker, investor)}

    def deduplicated_cash(self, view: StoreReader, institution: str, settles: DateRange) -> list[CashLine]:
        """Return the cash totals of all funds, counting two trades that nearly match as one."""
        with self._file.open() as index:
            return deduplicate_cash(
                index, view, institution, read_cash_lines(index, institution, settles, None)
            )

    def filter_near_matched(
        self, view: StoreReader, institution: str, among: AbstractSet[str]
    ) -> frozenset[str]:
        """Return the ids in `among` of unmatched trades that have a probable counterpart."""
        with self._file.open() as index:
            return filter_near_matched(index, view, institution, among)

    def _written(self, where: str, institution: str, day: date, limit: int = -1) -> dict[int, IndexedTrade]:
        """Read the matching trades from the index file, by number, latest first."""
        with self._file.open() as index:
            trades = f"SELECT {select_columns(find_role(index, institution))} FROM {_TABLES}"  # noqa: S608 - constants
        query = f"{trades} WHERE {where} ORDER BY +number DESC LIMIT {limit:d}"  # +: use the date index
        rows, known = (
            self._rows(query, institution, day.toordinal()),
            self._known.pop(where, {}),
        )
        found = {row: known.get(row) or trade_from_row(row) for row in rows}
        if len(found) <= KEPT_MAX:
            self._known[where] = found
        return {row[0]: trade for row, trade in found.items()}

    def _joined(
        self, written: dict[int, IndexedTrade], institution: str, fits: Callable[[PendingTrade], bool]
    ) -> list[IndexedTrade]:
        """Merge pending changes into a list from the file."""
        return list(written.values()) if self._news is None else self._news.merge(written, institution, fits)

    def _rows(self, query: str, *values: object) -> list[Any]:
        with self._file.open() as index:
            return fetch_all(index, query, *values)
