"""The Today screen: the work queue, then a day's progress and what waits for somebody else."""

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date, timedelta
from functools import lru_cache, partial
from http import HTTPStatus
from typing import NamedTuple
from zoneinfo import ZoneInfo

from adapters.links.http.call import HttpRequest, HttpResponse, parse_query
from canonical.result import TradeStatus
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.day_summary import EARLIER_MAX, summarize_day
from node.reporting.breaks.models import Acts, OpenCause, OpenRow, Today
from node.reporting.breaks.reasons import REFUSING
from node.reporting.inspection.rule_proposals import list_rule_proposals
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.web.page.approvals_view import LapseNotice, list_lapse_notices
from node.web.page.assignments import SHOWN_MAX as HANDS_MAX
from node.web.page.assignments import AssignedTrade, list_assignments
from node.web.page.digits import Pieces
from node.web.page.facts_cache import FactsCache
from node.web.page.queue_table import TodayQuery, build_table, compare_values, load_queue
from node.web.page.renderer import Translator, get_translator
from node.web.page.short_list import FIRST, LEFT_OUT_MIN, HiddenBreaks, select_breaks
from node.web.page.sources import PageData
from node.web.page.third_party_view import show_third_party_home
from node.web.page.views import PageView, Viewer, ViewResult

ROWS = 3  # shown of a break group until the user expands it
ROWS_MAX = 1_000
DAYS_KEPT = 50
DAYS_AHEAD = 14  # longer than any market closure
ENDED_MAX = 50
HANDS_FIRST = 10  # assigned trades shown at first
WHOLE = 1_000  # width of the progress bar
LEAST = 12  # minimum width of a segment, so that 6 of 1,241 is visible
_SATURDAY = 5


class TradeIdsQuery(OutputModel):
    """The URL parameters of /ended. trades: comma-separated trade ids."""

    trades: str = ""


@dataclass(frozen=True, slots=True)
class ProgressSegment:
    """A segment of the day's progress bar. begins, width: in units of 1/WHOLE."""

    name: str
    count: int
    begins: int
    width: int


@dataclass(frozen=True, slots=True)
class BreakLine:
    """One group of breaks on the Today screen. rows: those shown. is_whole: the user expanded it."""

    cause: OpenCause
    rows: tuple[OpenRow, ...]
    is_whole: bool

    @property
    def is_alone(self) -> bool:
        """Whether the group is one figure of one trade, which needs no table."""
        return self.cause.count == 1 and len(self.rows) == 1

    @property
    def is_agreed(self) -> bool:
        """Whether the group is about settlement or a delay, so its trades may be agreed."""
        return self.cause.key.partition("-")[0] in ("settlement", "delayed")

    @property
    def has_figures(self) -> bool:
        """Whether any row compares a figure of both sides."""
        return any(row.field is not None and row.field not in REFUSING for row in self.rows)

    @property
    def has_funds(self) -> bool:
        """Whether any row is about a single fund."""
        return any(row.account for row in self.rows)

    def compared(self, row: OpenRow, say: Translator) -> tuple[Pieces, Pieces]:
        """Format a row's two values with the differences highlighted; a missing one is empty."""
        return compare_values(row.field or "", (row.yours, row.theirs), say, is_bond=row.bond is not None)

    @property
    def count(self) -> int:
        """The total number of rows, shown or not."""
        return len(self.cause.rows) + self.cause.more

    @property
    def left_out(self) -> int:
        """The number of rows that stay hidden although the user expanded the group."""
        return self.count - len(self.rows) if self.is_whole else 0


@dataclass(frozen=True, slots=True)
class TodaySection:
    """The break groups under one heading. left_out: the hidden ones. is_whole: the user expanded it."""

    name: str
    lines: tuple[BreakLine, ...]
    left_out: HiddenBreaks | None = None
    is_whole: bool = False


class _DayFacts(NamedTuple):
    """The part of the screen below the queue. beside: the previous and the next trade date."""

    today: Today
    hands: tuple[AssignedTrade, ...]
    beside: tuple[date, date]
    has_rule_changes: bool


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of Today and of /ended, which reports the trades that have closed."""

    @lru_cache(DAYS_KEPT)
    def kept(institution: str, day: date | None, language: str) -> FactsCache:
        del institution, day, language
        return FactsCache()

    return (
        PageView("/", Permission.TRADES, partial(_today, sources, kept), tab="today"),
        PageView("/ended", Permission.INSTITUTION, partial(_ended, sources)),
    )


async def _today(
    sources: PageData, kept: Callable[[str, date | None, str], FactsCache], call: HttpRequest, reader: Viewer
) -> ViewResult:
    if reader.rights.hears is not None:
        return await show_third_party_home(sources, reader)
    asked, institution = parse_query(call, TodayQuery), reader.rights.institution
    queue, rows_max = await load_queue(sources, reader), ROWS_MAX if asked.all_of else ROWS + 1

    def question(store: StoreReader, index: TradeIndex) -> _DayFacts:
        known = kept(institution, asked.day, reader.language)
        with known.lock:
            found = summarize_day(
                store,
                index,
                institution,
                asked.day,
                sources.now(),
                facts=known.facts,
                rows_max=rows_max,
                queue=queue,
            )
        with index.with_pending(store, 0):
            halves, beside = index.list_open_halves(), _adjacent_days(store, index, found)
        today = found.at.astimezone(store.zone).date()
        return _DayFacts(
            found,
            list_assignments(store, institution, halves, {one.key for one in queue.items}),
            beside,
            has_rule_changes=any(one.is_signed for one in list_rule_proposals(store, institution, today)),
        )

    key = "today", institution, asked.day, rows_max
    facts = await sources.query_cached(key, question, reader.language, with_news=True)
    found, zone = facts.today, ZoneInfo(sources.time_zone)
    values = facts._asdict() | {
        "asked": asked,
        "table": build_table(queue, asked, reader, get_translator(reader.language), zone),
        "may_act": reader.person.may(Permission.ACT),
        "lapses": await _load_lapses(sources, reader),
        "sections": build_sections(found, asked.all_of, counterparty=asked.counterparty, every=asked.every),
        "hands_first": HANDS_FIRST,
        "hands_max": HANDS_MAX,
        "at": found.at.astimezone(zone).replace(second=0, microsecond=0),  # constant within a minute
        "deadline": found.deadline and found.deadline.astimezone(zone),
        "zone": sources.time_zone,
        "parts": tuple(build_progress_bar(found)),
        "day_before": found.day - timedelta(days=1),
        "earlier_max": EARLIER_MAX,
    }
    return ViewResult("today.html", values)


async def _load_lapses(sources: PageData, reader: Viewer) -> tuple[LapseNotice, ...]:
    """Load a user's approvals that were not carried out. The store is read only if there can be any."""
    page, person = sources.settings.page, reader.person
    has_rule = page is not None and any(
        one.institution == reader.rights.institution for one in page.approvals
    )
    if not person.may(Permission.APPROVE) and not (has_rule and person.may(Permission.ACT)):
        return ()
    return await sources.ask(lambda store, _: list_lapse_notices(store, reader, sources.now().date()))


async def _ended(sources: PageData, call: HttpRequest, reader: Viewer) -> HttpResponse:
    """Report which of the given trades are now agreed or cancelled."""
    asked, institution = parse_query(call, TradeIdsQuery).trades.split(","), reader.rights.institution

    def question(store: StoreReader, index: TradeIndex) -> dict[str, TradeStatus]:
        del index
        found = (read_indexed_trade(store.connection, name, institution) for name in asked[:ENDED_MAX])
        return {
            one.id: one.status
            for one in found
            if one is not None and institution in (one.broker, one.investor) and one.status in _ENDED
        }

    say = get_translator(reader.language)
    told = {name: say(_ENDED[status]) for name, status in (await sources.ask(question)).items()}
    return HttpResponse(HTTPStatus.OK, json.dumps(told).encode())


_ENDED = {
    TradeStatus.MATCH_AGREED: "became_agreed",
    TradeStatus.CANCELLED: "became_cancelled",
    TradeStatus.CANCEL_AGREED: "became_cancelled",
}


def build_sections(
    found: Today, all_of: str, *, counterparty: str = "", every: str = ""
) -> tuple[TodaySection, ...]:
    """Sort a day's break groups that wait for somebody else into sections; the others are in the queue.

    all_of: the key of the group to expand. counterparty: an LEI to filter by. every: the section to expand.
    """
    sections = list[TodaySection]()
    for name, every_cause in (
        ("delayed", found.delayed),
        ("wait", found.causes),
        ("settlement", found.settlement),
    ):
        causes = [
            one for one in every_cause if one.acts is Acts.THEY and counterparty in ("", one.counterparty_lei)
        ]
        shown, left_out = (
            (causes, None) if name == every else select_breaks(causes, FIRST[name], wanted=all_of)
        )
        lines = tuple(_line(cause, name, is_whole=cause.key == all_of) for cause in shown)
        is_whole = name == every and len(lines) >= FIRST[name] + LEFT_OUT_MIN
        if lines:
            sections.append(TodaySection(name, lines, left_out, is_whole))
    return tuple(sections)


def _line(cause: OpenCause, section: str, *, is_whole: bool) -> BreakLine:
    """Build a group's line. Several trades that wait for the other side show no samples."""
    count = len(cause.rows) + cause.more
    if (
        is_whole or count == 1 or (section != "wait" and count == ROWS + 1)
    ):  # "1 more" takes as much room as a row
        return BreakLine(cause, cause.rows, is_whole)
    return BreakLine(cause, () if section == "wait" else cause.rows[:ROWS], is_whole)


def build_progress_bar(found: Today) -> Iterator[ProgressSegment]:
    """Yield the progress bar's segments, proportional to their counts but never too narrow to see."""
    counts = {
        "agreed": found.agreed,
        "need_you": found.needs_you - found.one_sided,
        "one_sided": found.one_sided,
        "wait": found.waits,
        "unknown": found.unknown,
    }
    there = {name: count for name, count in counts.items() if count}
    free, begins = WHOLE - LEAST * len(there), 0
    for name, count in there.items():
        width = LEAST + round(free * count / sum(there.values()))
        told = found.needs_you if name == "need_you" else count  # same count as the headline
        yield ProgressSegment(name, told, begins, width)
        begins += width


def _adjacent_days(store: StoreReader, index: TradeIndex, shown: Today) -> tuple[date, date]:
    """Return the previous and the next trade date, skipping days without trades."""
    institution, day = shown.institution_lei, shown.day
    now = shown.at.astimezone(store.zone).date()
    before = index.latest_day(institution, day - timedelta(days=1))
    until = min(now, day + timedelta(days=DAYS_AHEAD))
    after = next(index.days(institution, day + timedelta(days=1), until), None)
    return before or _next_weekday(day, -1), after or _next_weekday(day, 1)


def _next_weekday(day: date, step: int) -> date:
    """Return the next or previous day that is not on a weekend."""
    found = day + timedelta(days=step)
    while found.weekday() >= _SATURDAY:
        found += timedelta(days=step)
    return found
