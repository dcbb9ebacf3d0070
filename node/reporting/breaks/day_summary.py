"""Summarize an institution's trading day and explain one open trade, for the page, API and commands.

The caller must check access: only those who may read all of the institution's trades, no third parties.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date, datetime
from functools import partial
from itertools import islice
from typing import Any, NamedTuple, TypeVar

from canonical.result import TradeStatus
from node.consortium.network_state.market_rules import TradingClock, clock_for_security, list_trade_deadlines
from node.core.store.archive_table import count_entries
from node.reporting.breaks.agreed_trades.settlement_fails import GONE, list_settlement_fails
from node.reporting.breaks.agreed_trades.uninstructed_money import describe_uninstructed
from node.reporting.breaks.agreed_trades.unknown_answers import list_unknown_answers
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.models import (
    Acts,
    FigurePair,
    OpenCause,
    QueuedGroup,
    Today,
    TradeExplanation,
    WaitsFor,
    Words,
)
from node.reporting.breaks.base.open_trade import OTHER, BreakViewer, OpenTrade, RejectionSummary
from node.reporting.breaks.base.queue_models import Backlog, QueueCause, QueueItem, WorkQueue
from node.reporting.breaks.open_trades.backlog import read_backlog
from node.reporting.breaks.open_trades.break_groups import group_breaks, suggest_correction
from node.reporting.breaks.open_trades.break_texts import describe_deal, field_name, format_headline
from node.reporting.breaks.open_trades.causes import ROWS_MAX, describe_break, list_differing_figures
from node.reporting.breaks.open_trades.correction_rows import build_correction_rows
from node.reporting.breaks.open_trades.counterparty_timing import describe_timing
from node.reporting.breaks.open_trades.delays import describe_delay, list_delays
from node.reporting.breaks.open_trades.open_trade_reader import OpenTradeReader, build_viewer, read_open_trade
from node.reporting.breaks.outcome import describe_outcome, list_further_steps, list_trade_items
from node.reporting.breaks.queue.allegement_items import ALLEGEMENT_GROUP
from node.reporting.breaks.queue.position_items import LATE_GROUP
from node.reporting.breaks.queue.queue_item_builder import NO_NAME, QueueItemBuilder
from node.reporting.breaks.queue.statement_items import DOUBLE_GROUP
from node.reporting.breaks.queue.unlinked_rejections import group_rejections
from node.reporting.breaks.queue.unsettled_items import UNSETTLED_GROUP
from node.reporting.breaks.rejections.unresolved_rejections import track_rejections
from node.reporting.breaks.verdicts import TradeVerdict, decide_verdict, list_verdicts
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import find_trade_ids
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade

Trade = TypeVar("Trade", bound=OpenTrade | IndexedTrade)
Security = tuple[str | None, str | None]  # the ISIN and the country of its market
Place = tuple[str, str, Security]
"""A trade's broker, investor and ISIN."""

EARLIER_MAX = 1_000
QUEUED_GROUPS_MAX, QUEUED_REFERENCES_MAX = 20, 3
_NO_BREAKS = (
    QueueCause.APPROVAL,
    QueueCause.REMINDER,
    QueueCause.RECALCULATION,
    QueueCause.OWED,
    QueueCause.BOOKS,
)


def summarize_day(
    view: StoreReader,
    index: TradeIndex,
    institution: str,
    day: date | None,
    at: datetime,
    *,
    facts: OpenTradeReader | None = None,
    seconds_max: float = 1.0,
    rows_max: int = ROWS_MAX,
    queue: WorkQueue | None = None,
) -> Today:
    """Summarize an institution's trades and breaks of a trade date, by default the latest with trades.

    facts: a cache to reuse between calls. seconds_max: the time allowed for the index to catch up first.
    queue: the institution's work queue, which decides who must act. Without it, nothing is chased.
    """
    known, now = facts or OpenTradeReader(), at.astimezone(view.zone).date()
    unresolved = track_rejections(view, index, institution, known.rejections, seconds_max).messages
    with index.with_pending(view, seconds_max) as filled:
        latest = index.latest_day(institution, now)
        asked = day or latest or now
        listed = index.list_day(institution, asked, only_open=True)
        counts, trades = index.counted(institution, asked), known.of(view, institution, listed, at)
        reader = build_viewer(view, institution)
        deadline, goes_on = _read_clocks(view, known.follows(listed, _places), asked, (now, at))
        silence_of = partial(_silence, known, view, index, institution, asked if goes_on else None)
        verdicts, backlog = list_verdicts(queue) if queue else {}, read_backlog(view, institution, at)
        find_breaks = partial(known.causes.of, silence_of=silence_of, on_error=view.report_error)
        found = _group_by_verdict(trades, verdicts, lambda some: find_breaks(some, reader, rows_max))
        failing = [one for one in index.list_failing(institution, asked) if not queue or one.id in verdicts]
        find_fails = partial(list_settlement_fails, view, rows_max=rows_max, day=asked, today=now)
        fails = _group_by_verdict(failing, verdicts, lambda some: find_fails(some, reader, institution))
        rejected = _select_rejections(view, unresolved, (asked, latest), trades)
        items = _list_other_items(queue, rejected)
        totals = _count_items(counts, len(trades), found, items, asked)
        return Today(
            institution=view.name_of(institution),
            institution_lei=institution,
            day=asked,
            at=at,
            deadline=deadline,
            **totals._asdict(),
            headline=_headline(totals, backlog, at, deadline, is_past=asked < now, queue=queue),
            causes=found,
            earlier=len(index.open_before(institution, asked, EARLIER_MAX)),
            complete_from=filled.complete_from,
            settlement=(*fails, *list_unknown_answers(view, institution, asked)),
            rejected=group_rejections(view, institution, rejected, unresolved),
            delayed=list_delays(view, institution, asked, rows_max),
            **_group_queued(items, asked, failing, fails),
            queue_count=len(_list_tasks(queue)),
            uninstructed=queue.uninstructed if queue else None,
        )


def _group_by_verdict(
    trades: Sequence[Trade],
    verdicts: Mapping[str, TradeVerdict],
    group: Callable[[list[Trade]], Iterable[OpenCause]],
) -> tuple[OpenCause, ...]:
    """Group trades into causes. Those for which the firm must chase another party get their own."""
    causes = tuple(group(list(trades)))
    tasks = {name: verdict.items[0] for name, verdict in verdicts.items() if verdict.waits_for is WaitsFor.US}
    needing = [trade for trade in trades if trade.id in tasks]
    if not needing or all(cause.acts is not Acts.THEY for cause in causes):
        return causes
    found = [cause for cause in causes if cause.acts is not Acts.THEY]
    for cause in (cause for cause in group(needing) if cause.acts is Acts.THEY):
        step = cause.step or next((tasks[row.trade].step for row in cause.rows), None)
        found.append(cause.model_copy(update={"acts": Acts.YOU, "whose": words("party_you"), "step": step}))
    waiting = group([trade for trade in trades if trade.id not in tasks])
    return (*found, *(cause for cause in waiting if cause.acts is Acts.THEY))


def _list_tasks(queue: WorkQueue | None) -> list[QueueItem]:
    return [item for item in (queue.items if queue else ()) if item.waits_for is WaitsFor.US]


def _list_other_items(queue: WorkQueue | None, rejected: Iterable[RejectionSummary]) -> list[QueueItem]:
    """List the queue's items without the day's rejections, which may have arrived after the trade date."""
    shown = {rejection.key for rejection in rejected}
    return [item for item in _list_tasks(queue) if item.key not in shown]


def _is_named(item: QueueItem, failing: Collection[str]) -> bool:
    """Return whether the breaks, rejections or settlement exceptions of its own day name an item."""
    if item.group.startswith(ALLEGEMENT_GROUP):
        return False
    if item.trade is None:
        return item.cause is QueueCause.REJECTED or (
            item.cause is QueueCause.SETTLEMENT and item.reference != NO_NAME
        )
    if item.cause is QueueCause.SETTLEMENT:
        return item.trade.id in failing and not item.group.startswith(DOUBLE_GROUP)
    return item.cause not in _NO_BREAKS


def _group_queued(
    items: Sequence[QueueItem], day: date, trades: Iterable[IndexedTrade], fails: Sequence[OpenCause]
) -> dict[str, Any]:
    """Group the queue's items that a day's breaks, rejections and settlement exceptions do not cover."""
    groups = defaultdict[tuple[date, Words], list[QueueItem]](list)
    first_days = dict[str, date]()
    failing = {trade.id for trade in trades if fails}
    exceptions = {LATE_GROUP, *(cause.key for cause in fails)}
    for one in items:
        if one.group in exceptions and one.trade and one.trade.id in failing:
            continue  # its settlement exception says the same, also on a later day
        if one.group.startswith(UNSETTLED_GROUP):  # one for each custodian, whatever the trade dates
            groups[first_days.setdefault(one.group, one.day), one.title].append(one)
        elif one.day != day or not _is_named(one, failing):
            title = words("cause_rejected") if one.cause is QueueCause.REJECTED else one.title
            groups[one.day, title].append(one)
    first = tuple(
        QueuedGroup(
            day=of,
            count=len(group),
            title=title,
            step=group[0].step if all(one.step == group[0].step for one in group) else None,
            references=tuple(one.reference for one in group[:QUEUED_REFERENCES_MAX]),
        )
        for (of, title), group in islice(groups.items(), QUEUED_GROUPS_MAX)
    )
    return {"queued": first, "queued_more": sum(map(len, groups.values())) - sum(one.count for one in first)}


def _read_clocks(
    view: StoreReader, places: Collection[Place], day: date, now: tuple[date, datetime]
) -> tuple[datetime | None, bool]:
    """Return a day's next deadline, and whether it is still that day in the network or in any market."""
    today, at = now
    clocks = {one: clock_for_security(view.network_state.now, one[0], day, one[1]) for _, _, one in places}
    goes_on = day in {today, *(clock.at(at).date() for clock in clocks.values())}
    return _deadline(view, places, clocks, day, at), goes_on


class _DayTotals(NamedTuple):
    """The counts of `Today`, under its names."""

    trades: int
    agreed: int
    open: int
    needs_you: int
    waits: int
    one_sided: int
    unknown: int
    other_days: int


def _count_items(
    counts: Mapping[TradeStatus, int],
    listed: int,
    causes: Sequence[OpenCause],
    items: Sequence[QueueItem],
    day: date,
) -> _DayTotals:
    """Count a day's trades. listed: how many trades the causes were made from."""
    needing = [cause for cause in causes if cause.acts is not Acts.THEY]
    open_ones, needs_you = (sum(cause.count for cause in some) for some in (causes, needing))
    return _DayTotals(
        trades=sum(n for status, n in counts.items() if status not in GONE) - listed + open_ones,
        agreed=counts[TradeStatus.MATCH_AGREED],
        open=open_ones,
        needs_you=needs_you,
        waits=open_ones - needs_you,
        one_sided=sum(cause.count for cause in needing if cause.one_sided),
        unknown=counts[TradeStatus.UNKNOWN],
        other_days=sum(item.day != day for item in items),
    )


def _headline(
    totals: _DayTotals,
    backlog: Backlog | None,
    at: datetime,
    deadline: datetime | None,
    *,
    is_past: bool,
    queue: WorkQueue | None,
) -> Words:
    """Build the headline. backlog: the viewer's messages that are still being processed."""
    messages, queued = backlog.messages if backlog else 0, len(_list_tasks(queue))
    trades, open_ones, needs_you, elsewhere = totals.trades, totals.open, totals.needs_you, totals.other_days
    parts = [
        format_headline(trades, open_ones, needs_you, deadline - at if deadline else None, is_past=is_past)
    ]
    # The day's own count would be read as that of the whole queue.
    if queued > needs_you:
        parts = [words("headline_open", trades=trades, open=open_ones)] if open_ones else parts
        parts.append(words("headline_other_days" if elsewhere == queued else "headline_queued", count=queued))
    if queue is not None and queue.uninstructed is not None:
        parts.append(describe_uninstructed(queue.uninstructed))
    if messages:
        parts.append(words("headline_unpublished", count=messages))
    return join_words("join_sentences", parts)


def _silence(
    known: OpenTradeReader,
    view: StoreReader,
    index: TradeIndex,
    institution: str,
    day: date | None,
    other: str,
) -> Words | None:
    """Describe when a counterparty usually sends its side; None for a past day."""
    return (
        describe_timing(known.silences.of(view, index, institution, other, day)) if day is not None else None
    )


def _select_rejections(
    view: StoreReader,
    unresolved: Sequence[RejectionSummary],
    days: tuple[date, date | None],
    trades: Iterable[OpenTrade],
) -> list[RejectionSummary]:
    """List rejections linked to no trade. days: the requested day, and the latest with trades."""
    (asked, latest), zone = days, view.zone
    last = asked if latest is not None and asked < latest else date.max
    placed = {one.refusal.key for one in trades if one.refusal is not None}
    return [
        one for one in unresolved if one.key not in placed and asked <= one.at.astimezone(zone).date() <= last
    ]


def explain_trade(
    view: StoreReader,
    institution: str,
    reference: str,
    at: datetime,
    add_items: Callable[[QueueItemBuilder, IndexedTrade, dict[str, QueueItem]], None] = lambda *_: None,
) -> TradeExplanation | None:
    """Explain why the latest trade with a reference or id is open; None if the institution has none.

    add_items: adds the items that come from users and their books.
    """
    names = find_trade_ids(view, reference, institution)
    known = (read_indexed_trade(view.connection, name, institution) for name in names)
    found = [one for one in known if one is not None and institution in (one.broker, one.investor)]
    if not found:
        return None
    trade, reader = read_open_trade(view, institution, found[0], at), build_viewer(view, institution)
    own, theirs = (trade.references[role] for role in (reader.role, OTHER[reader.role]))
    group = next(group_breaks([trade], reader)) if found[0].is_open else None
    cause = describe_break(group, on_error=view.report_error) if group is not None else None
    builder = QueueItemBuilder(view, institution, at)
    items = list_trade_items(builder, found[0], trade, cause)
    add_items(builder, found[0], items)
    cause = _choose_cause(view, found[0], reader, institution, cause)
    correction = suggest_correction(group) if group is not None and group.parted else None
    other = reader.counterparty(trade)
    step, outcome = describe_outcome(builder, found[0], cause, decide_verdict(items.values()))
    details = _details(cause) if group is None or group.are_pairs else ()
    return TradeExplanation(
        trade=trade.id,
        status=trade.status,
        bond=trade.bond,
        institution=view.name_of(institution),
        counterparty=view.name_of(other),
        counterparty_lei=other,
        trade_date=trade.trade_date,
        settlement_date=trade.settlement_date,
        title=describe_deal(trade),
        **step._asdict(),
        outcome=outcome,
        currency=trade.currency,
        is_others_cause=step.acts is Acts.THEY or (cause is not None and cause.acts is Acts.THEY),
        cause=cause.key if cause is not None else None,
        figures=(*list_differing_figures(trade, reader.role), *details),
        rows=build_correction_rows(view, institution, correction) if correction is not None else (),
        yours=own,
        theirs=theirs,
        since=trade.since,
        also=tuple(one.id for one in found[1:]),
        delayed=describe_delay(view, institution, trade.id, other),
        further=list_further_steps(items.values(), step),
        cited=tuple(one for item in items.values() for one in item.cited),
    )


def _choose_cause(
    view: StoreReader, trade: IndexedTrade, reader: BreakViewer, institution: str, cause: OpenCause | None
) -> OpenCause | None:
    """Return a trade's break or its settlement exception. One that needs the firm goes before a wait."""
    if cause is not None and cause.acts is not Acts.THEY:
        return cause
    failing = _failing(view, trade, reader, institution)
    if cause and failing and failing.acts is not Acts.THEY:
        return failing.model_copy(
            update={"title": join_words("join_sentences", (failing.title, cause.title))}
        )
    return cause or failing


def _failing(
    view: StoreReader, trade: IndexedTrade, reader: BreakViewer, institution: str
) -> OpenCause | None:
    """Return why an agreed trade would fail to settle, or an unwanted instruction would still settle."""
    for cause in list_settlement_fails(view, [trade], reader, institution, ROWS_MAX):
        if trade.status is not TradeStatus.MATCH_AGREED:
            return cause
        return cause.model_copy(update={"title": words("fail_agreed", title=cause.title)})
    return None


def _details(cause: OpenCause | None) -> Iterator[FigurePair]:
    """Yield the mismatched settlement details of an agreed trade, or the terms of a near match."""
    for row in cause.rows if cause is not None else ():
        if row.field is not None:
            name = field_name(row.field)
            yield FigurePair(
                account=row.account, field=row.field, name=name, yours=row.yours, theirs=row.theirs
            )


def _places(trades: Iterable[IndexedTrade]) -> frozenset[Place]:
    return frozenset((one.broker, one.investor, (one.isin, one.market_country)) for one in trades)


def _deadline(
    view: StoreReader,
    places: Iterable[Place],
    clocks: Mapping[Security, TradingClock],
    day: date,
    at: datetime,
) -> datetime | None:
    """Return the next deadline of a day's open trades."""
    position, network_state = count_entries(view.connection), view.network_state
    named = {clock.name: clock for clock in clocks.values()}
    times = {
        time
        for broker, investor, name in {(*sides, clocks[one].name) for *sides, one in places}
        if not network_state.agreed.missing(broker, investor)
        for time in list_trade_deadlines(network_state, (broker, investor), day, position, named[name])
    }
    return min((time for time in times if time > at), default=None)
