"""Count a firm's trades of a period one by one, as `yakujo trade stats` counts them.

The trade index says which trades there are. Each is counted once and then cached until it changes, so the
cost depends on the period and not on the store's history.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, time
from enum import StrEnum
from itertools import islice
from threading import Lock
from typing import NamedTuple

from adapters.clock import monotonic
from node.core.store import outcome_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.stats.final_counts import MatchCutoffs
from node.reporting.stats.outcome_counter import TradeCount, count_each_trade
from node.reporting.stats.report_builder import DEFAULT_CUTOFF
from node.reporting.stats.store_extract import extract_trades
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.period_rows import PeriodRow, list_period

TRADES_MAX = 250_000  # per report
CACHED_MAX = 2 * TRADES_MAX
BATCH = 500  # trades per extract

_UNINDEXED = """
    SELECT COUNT(*), MAX(position) FROM decided WHERE finality = 'disputed'
    UNION ALL SELECT COUNT(*), MAX(position) FROM act WHERE act LIKE '{"act":"shred"%'
"""  # disputes and destroyed days: they can change a trade's statistics and leave its row as it is


class TradeOutcome(StrEnum):
    """How a trade stands against the cut-off on its trade date."""

    ON_TIME = "on_time"
    LATE = "late"
    OPEN = "open"
    CANCELLED = "cancelled"


class Fail(StrEnum):
    """A settlement problem: its settlement date has passed, or is yet to come."""

    OVERDUE = "overdue"
    AT_RISK = "at_risk"


@dataclass(frozen=True, slots=True)
class Period:
    """The trades of a report. counterparty: an LEI; empty for all. by: the cut-off on the trade date."""

    institution: str
    days: DateRange
    counterparty: str = ""
    by: time = DEFAULT_CUTOFF


class PeriodTrade(NamedTuple):
    """A trade of a report: its row in the index, its statistics, and how it stands."""

    row: PeriodRow
    statistics: TradeCount
    standing: TradeOutcome
    fail: Fail | None


class Progress(NamedTuple):
    """How many of a period's trades have been counted so far."""

    done: int
    total: int


class PeriodCounter:
    """Counts the trades of periods, with a cache for all firms of a node. One thread counts at a time."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._cached: dict[str, tuple[int, TradeCount | None]] = {}  # by id, with the row's version
        self._mark: object = None

    def count(
        self,
        store: StoreReader,
        period: Period,
        today: date,
        seconds_max: float,
        items: Iterable[QueueItem] = (),
    ) -> list[PeriodTrade] | Progress:
        """Return a period's trades, latest first, or the progress if `seconds_max` was not enough.

        The next call continues the work. Raises StatisticsError, IndexUnusableError.
        items: the firm's settlement items, which decide what fails.
        """
        until = monotonic() + seconds_max
        rows = _list_rows(store, period)
        if not self._lock.acquire(timeout=seconds_max):
            return Progress(len(rows) - len(self._list_stale(rows)), len(rows))
        try:
            self._expire(store, rows)
            stale = self._list_stale(rows)
            for first in range(0, len(stale), BATCH):
                if first and monotonic() > until:
                    return Progress(len(rows) - len(stale) + first, len(rows))
                self._count_batch(store, stale[first : first + BATCH])
            counts = [self._cached[row.id][1] for row in rows]
        finally:
            self._lock.release()
        fails = dict(_find_fails(items, today))
        return list(_classify(store, period, fails, zip(rows, counts, strict=True)))

    def _expire(self, store: StoreReader, rows: Sequence[PeriodRow]) -> None:
        """Empty the cache after a dispute or a destroyed day, and keep it within its limit."""
        mark = fetch_all(store.connection, declare(_UNINDEXED, "decided"))
        if mark != self._mark:
            self._cached, self._mark = {}, mark
        if (excess := len(self._cached) + len(rows) - CACHED_MAX) > 0:
            wanted = {row.id for row in rows}
            for name in list(islice((name for name in self._cached if name not in wanted), excess)):
                del self._cached[name]

    def _list_stale(self, rows: Iterable[PeriodRow]) -> list[PeriodRow]:
        return [row for row in rows if self._cached.get(row.id, (None,))[0] != row.version]

    def _count_batch(self, store: StoreReader, rows: Sequence[PeriodRow]) -> None:
        with extract_trades(store.connection, [row.id for row in rows]) as extract:
            counted = count_each_trade(extract, store.network_state.now)
        last = outcome_table.last_row(store.connection)
        for row in rows:  # a row newer than this snapshot of the store is counted again next time
            self._cached[row.id] = min(row.version, last), counted.get(row.id)


def _list_rows(store: StoreReader, period: Period) -> list[PeriodRow]:
    """List a period's trades. Those with a former guest count for its successor."""
    guests, where = store.network_state.guests, (store.settings.data_folder, period.institution, period.days)
    if not any(one.successor for one in guests.of_sponsor(period.institution)):
        return list_period(*where, period.counterparty)
    rows = (
        one._replace(counterparty=guests.get_present_firm(one.counterparty))
        for one in list_period(*where, "")
    )
    return [one for one in rows if guests.get_present_firm(period.counterparty) in ("", one.counterparty)]


def _classify(
    store: StoreReader,
    period: Period,
    fails: Mapping[str, Fail],
    trades: Iterable[tuple[PeriodRow, TradeCount | None]],
) -> Iterator[PeriodTrade]:
    """Compare each trade with its cut-off. One without a count is of a destroyed day, and is left out."""
    cutoffs = MatchCutoffs(store.network_state.now, period.by)
    for row, count in trades:
        if count is None:
            continue
        if count.agreed is None:
            standing = TradeOutcome.CANCELLED if count.is_cancelled else TradeOutcome.OPEN
        elif count.agreed <= cutoffs.wait_for_progress(
            date.fromordinal(row.trade_date), row.isin, row.market_country
        ):
            standing = TradeOutcome.ON_TIME
        else:
            standing = TradeOutcome.LATE
        yield PeriodTrade(row, count, standing, fails.get(row.id))


def _find_fails(items: Iterable[QueueItem], today: date) -> Iterator[tuple[str, Fail]]:
    for item in items:
        if item.trade is not None:
            yield item.trade.id, Fail.OVERDUE if item.trade.settlement_date < today else Fail.AT_RISK
