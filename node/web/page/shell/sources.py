"""The views' access to the store and the trade index, with a shared cache of results."""

import asyncio
import sqlite3
import time
from collections import deque
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, TypeVar

import structlog

from adapters.clock import current_time
from adapters.crash_report import error_location
from adapters.errors import YakujoError
from adapters.links.http.call import HttpError, http_error
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.pipeline.funds.table import StoredFundRows
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.query_runner import QueryRunner
from node.web.page.shell.change_watcher import StoreChangeWatcher

FILLING_SECONDS, IDLE_SECONDS = 1.0, 60.0
PAUSE_SECONDS, PAUSE_SECONDS_MAX = 0.5, 5.0  # changes should show within a second
NEWS_SECONDS = 0.5
LOOKS = 3  # the quickest of this many recent queries sets the pause
PAUSE_RATIO = 20  # times a query's CPU time, so refreshes take at most a twentieth of a processor
_ACTS = "SELECT COUNT(*), COALESCE(MAX(position), 0), COUNT(fault) FROM act"
KEPT_MAX = 200  # cached results, mostly one per institution, day and language

log = structlog.get_logger(__name__)

Answer = TypeVar("Answer")
IndexQuery = Callable[[StoreReader, TradeIndex], Answer]


@dataclass(slots=True)
class _QueryResources:
    """An index connection and the cached network state, used by one query at a time.

    Daily key announcements do not refresh the cache, because no view shows them.
    """

    index: TradeIndex
    mark: tuple[int, ...] = ()
    network_state: NetworkState | None = None

    def lend(self, view: StoreReader) -> None:
        """Give a view the cached network state, reloading it after new governance acts or rules."""
        mark = (*view.connection.execute(_ACTS).fetchone(), len(view.rules()))
        if self.network_state is None or mark != self.mark:
            self.network_state, self.mark = view.network_state, mark
        self.network_state.fund_rows = StoredFundRows(view.connection)
        self.network_state.guests.refresh(view.connection)
        vars(view)["network_state"] = self.network_state  # pre-fill the cached property


@dataclass(frozen=True, slots=True)
class _CachedResult:
    """A running or finished query. when: the change counter and minute that it is valid for."""

    when: tuple[int, int]
    finding: "asyncio.Task[Any]"


class PageData:
    """Runs the views' queries on the store and the trade index. time_zone: the market's, for display."""

    def __init__(
        self,
        settings: NodeSettings,
        questions: QueryRunner,
        changes: StoreChangeWatcher,
        clock: Callable[[], datetime] = current_time,
    ) -> None:
        self.settings = settings
        self.now = clock
        self.time_zone = questions.time_zone
        self._questions = questions
        self._changes = changes
        self._desks: list[_QueryResources] = []
        self._kept: dict[Hashable, _CachedResult] = {}
        self._took = deque([0.0], LOOKS)
        self._is_closed = False

    def close(self) -> None:
        """Close the index connections. A query that still runs in its thread closes its own when it ends."""
        self._is_closed = True
        self.close_idle()

    def close_idle(self) -> None:
        """Close the index connections that no query uses. The next query opens a new one."""
        with suppress(IndexError):
            while True:
                self._desks.pop().index.close()

    async def refresh_while_indexing(self) -> None:
        """Make open pages refresh while the index is being built, which the store does not show."""
        is_whole = False
        while True:
            was_whole, mark = is_whole, self._changes.mark
            with suppress(HttpError):  # already logged
                is_whole = await self.ask(_is_whole)
            if not (was_whole and is_whole):
                self._changes.tell()
                await asyncio.sleep(FILLING_SECONDS)
            else:
                await asyncio.sleep(IDLE_SECONDS)
                await self._changes.after(mark)

    def note_change(self) -> None:
        """Drop the cached results after a change outside the store."""
        self._changes.tell()

    @property
    def pause_seconds(self) -> float:
        """The pause between refreshes of open pages, which grows with the cost of queries.

        One or two slow queries do not count: the first reads everything, and so does one after the trade
        index was written.
        """
        return pause_after(min(self._took))

    async def ask(self, question: IndexQuery[Answer], language: str | None = None) -> Answer:
        """Run a query in a thread. Raises HttpError on a timeout or an unreadable store.

        language: of the firms' names in the result; None keeps them as master data states them, for exports.
        """

        def answer(snapshot: StoreReader) -> Answer:
            view = replace(snapshot, language=language)
            with self._desk() as desk:
                desk.lend(view)
                return question(view, desk.index)

        try:
            return await self._questions.ask(answer)
        except (YakujoError, sqlite3.Error, OSError) as error:
            log.error(  # noqa: TRY400 - its text may quote the store
                "page_query_failed", error=type(error).__name__, where=error_location(error)
            )
            text = "the trades cannot be read at the moment: try again shortly"
            raise http_error(503, text, headers={"Retry-After": "5"}) from error

    async def query_cached(
        self, key: Hashable, question: IndexQuery[Answer], language: str, *, with_news: bool = False
    ) -> Answer:
        """Run a query once for all callers with this key and language, until the store or the minute changes.

        Queries with one key run one at a time, so one may cache data for the next. with_news: the query
        applies pending index updates itself (TradeIndex.with_pending).
        """
        when = (self._changes.mark, int(self.now().timestamp()) // 60)
        key = key, language
        kept = self._kept.pop(key, None)
        if kept is None or kept.when != when or _has_failed(kept.finding):
            finding = asyncio.create_task(
                self._ask_after(kept.finding if kept else None, question, language, with_news=with_news)
            )
            kept = _CachedResult(when, finding)
        self._kept[key] = kept  # the most recently used is evicted last
        while len(self._kept) > KEPT_MAX:
            del self._kept[next(iter(self._kept))]
        found: Answer = await asyncio.shield(kept.finding)
        return found

    async def _ask_after(
        self,
        before: "asyncio.Task[Any] | None",
        question: IndexQuery[Answer],
        language: str,
        *,
        with_news: bool,
    ) -> Answer:
        if before is not None:
            await asyncio.wait({before})

        def timed(view: StoreReader, index: TradeIndex) -> Answer:
            began = time.thread_time()
            if not with_news:
                index.catch_up(view, NEWS_SECONDS)
            try:
                return question(view, index)
            finally:
                self._took.append(time.thread_time() - began)

        return await self.ask(timed, language)

    @contextmanager
    def _desk(self) -> Iterator[_QueryResources]:
        """Borrow an index connection for exclusive use."""
        desk = None
        with suppress(IndexError):
            desk = self._desks.pop()
        desk = desk or _QueryResources(TradeIndex(self.settings.data_folder, waits=True))
        try:
            yield desk
        except BaseException:
            desk.index.close()
            raise
        self._desks.append(desk)
        if self._is_closed:
            self.close_idle()


def pause_after(took: float) -> float:
    """Return the seconds to pause after a query that took this much CPU time."""
    return min(max(PAUSE_SECONDS, PAUSE_RATIO * took), PAUSE_SECONDS_MAX)


def _is_whole(view: StoreReader, index: TradeIndex) -> bool:
    """Return whether the index is complete, including older trades."""
    with index.with_pending(view, 0) as filled:
        return filled.is_whole


def _has_failed(finding: "asyncio.Task[Any]") -> bool:
    return finding.done() and (finding.cancelled() or finding.exception() is not None)
