"""Summarize an institution's trading day and explain one open trade, for the page, API and commands.

The caller must check access: only those who may read all of the institution's trades, no third parties.
"""

from collections.abc import Iterable, Iterator, Mapping
from datetime import date, datetime, timedelta
from functools import partial
from zoneinfo import ZoneInfo

from canonical.result import TradeStatus
from node.inspection.trades import trades_of
from node.inspection.view import View
from node.overview.break_texts import describe_deal, field_name, headline
from node.overview.causes import ROWS_MAX, cause_of, figures_of
from node.overview.delayed import describe_delay, list_delays
from node.overview.facts import OTHER, OpenTrade, Reader
from node.overview.failing import failing
from node.overview.grouping import correction_of, groups
from node.overview.held_up import held_up
from node.overview.own_words import word_for_corrections
from node.overview.reading import Facts, one_trade
from node.overview.ready_rows import ready_rows
from node.overview.silence import told
from node.overview.today import Acts, FigurePair, OpenCause, Today, Why, Words
from node.overview.unknown_answers import unknown_answers
from node.overview.wording import join_words, words
from node.register.in_market import Clock, clock_of, deadlines_in
from node.store.archive_table import entries_archived
from node.trade_index.index import TradeIndex
from node.trade_index.listing import trade_in_store
from node.trade_index.trades import IndexedTrade

Place = tuple[str, str, str | None]
"""A trade's broker, investor and ISIN."""

EARLIER_MAX = 1_000
_GONE = (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)


def today(
    view: View,
    index: TradeIndex,
    institution: str,
    day: date | None,
    at: datetime,
    *,
    facts: Facts | None = None,
    seconds_max: float = 1.0,
    rows_max: int = ROWS_MAX,
) -> Today:
    """Summarize an institution's trades and breaks of a trade date, by default the latest with trades.

    facts: a cache to reuse between calls. seconds_max: the time allowed for the index to catch up first.
    """
    with index.with_news(view, seconds_max) as filled:
        now = at.astimezone(ZoneInfo(view.network.time_zone)).date()
        asked = day or index.latest_day(institution, now) or now
        known, listed = facts or Facts(), index.of_day(institution, asked, only_open=True)
        counts, trades = index.counted(institution, asked), known.of(view, institution, listed, at)
        reader, places = reader_of(view, institution), known.follows(listed, _places)
        clocks = {isin: clock_of(view.register.now, isin, asked) for _, _, isin in places}
        goes_on = asked in {now, *(clock.at(at).date() for clock in clocks.values())}
        silence_of = partial(_silence, known, view, index, institution, asked if goes_on else None)
        found = known.causes.of(trades, reader, rows_max, silence_of, view.report_error)
        needing = [cause for cause in found if cause.acts is not Acts.THEY]
        open_ones, needs_you = (sum(cause.count for cause in some) for some in (found, needing))
        every = sum(n for status, n in counts.items() if status not in _GONE) - len(trades) + open_ones
        deadline, held = _deadline(view, places, clocks, asked, at), held_up(view, institution, at)
        return Today(
            institution=view.name_of(institution),
            institution_lei=institution,
            day=asked,
            at=at,
            deadline=deadline,
            trades=every,
            agreed=counts[TradeStatus.MATCH_AGREED],
            open=open_ones,
            needs_you=needs_you,
            waits=open_ones - needs_you,
            one_sided=sum(cause.count for cause in needing if cause.one_sided),
            unknown=counts[TradeStatus.UNKNOWN],
            headline=_headline((every, open_ones, needs_you), held, at, deadline, is_past=asked < now),
            causes=found,
            earlier=len(index.open_before(institution, asked, EARLIER_MAX)),
            complete_from=filled.complete_from,
            settlement=_settlement(view, index, reader, institution, asked, rows_max),
            rejected=_rejected(known, view, institution, (asked, index.latest_day(institution, now)), trades),
            delayed=list_delays(view, institution, asked, rows_max),
        )


def _headline(
    counts: tuple[int, int, int], messages: int, at: datetime, deadline: datetime | None, *, is_past: bool
) -> Words:
    """counts: of all trades, of those that are open, and of those that need the reader.

    messages: of the reader's that wait for the ledger.
    """
    text = headline(*counts, deadline - at if deadline else None, is_past=is_past)
    return (
        join_words("join_sentences", (text, words("headline_unpublished", count=messages)))
        if messages
        else text
    )


def _silence(
    known: Facts, view: View, index: TradeIndex, institution: str, day: date | None, other: str
) -> Words | None:
    """When a counterparty usually sends its side; of a day that is over, nothing."""
    return told(known.silences.of(view, index, institution, other, day)) if day is not None else None


def _rejected(
    known: Facts, view: View, institution: str, days: tuple[date, date | None], trades: Iterable[OpenTrade]
) -> tuple[OpenCause, ...]:
    """Messages that no trade tells of. days: the one that is asked for, and the latest that has trades."""
    asked, latest = days
    until = asked + timedelta(days=1) if latest is not None and asked < latest else None
    placed = [one.refusal for one in trades if one.refusal is not None]
    return known.unplaced.of(view, institution, (asked, until), placed)


def _settlement(
    view: View, index: TradeIndex, reader: Reader, institution: str, day: date, rows_max: int
) -> tuple[OpenCause, ...]:
    found = failing(view, index.failing(institution, day), reader, institution, rows_max, day)
    return (*found, *unknown_answers(view, institution, day))


def why(view: View, institution: str, reference: str, at: datetime) -> Why | None:
    """Explain why the latest trade with a reference or id is open; None if the institution has none."""
    names = trades_of(view, reference, institution)
    known = (trade_in_store(view.connection, name) for name in names)
    found = [one for one in known if one is not None and institution in (one.broker, one.investor)]
    if not found:
        return None
    trade, reader = one_trade(view, institution, found[0], at), reader_of(view, institution)
    own, theirs = (trade.references[role] for role in (reader.role, OTHER[reader.role]))
    group = next(groups([trade], reader)) if found[0].is_open else None
    told = (
        cause_of(group, on_error=view.report_error)
        if group is not None
        else _failing(view, found[0], reader, institution)
    )
    correction = correction_of(group) if group is not None and group.parted else None
    other = reader.counterparty(trade)
    reason = told.title if told is not None else words(f"ended_{trade.status}")
    return Why(
        trade=trade.id,
        status=trade.status,
        institution=view.name_of(institution),
        counterparty=view.name_of(other),
        counterparty_lei=other,
        trade_date=trade.trade_date,
        settlement_date=trade.settlement_date,
        title=describe_deal(trade),
        reason=reason,
        cause=told.key if told is not None else None,
        acts=told.acts if told is not None else None,
        whose=told.whose if told is not None else None,
        step=told.step if told is not None else None,
        figures=(*figures_of(trade, reader.role), *(_details(told) if group is None else ())),
        rows=ready_rows(view, institution, correction) if correction is not None else (),
        yours=own,
        theirs=theirs,
        since=trade.since,
        also=tuple(one.id for one in found[1:]),
        delayed=describe_delay(view, institution, trade.id, other),
    )


def _failing(view: View, trade: IndexedTrade, reader: Reader, institution: str) -> OpenCause | None:
    """Why a trade would not settle on which both sides agree, or still would though it is cancelled."""
    if trade.status not in (TradeStatus.MATCH_AGREED, *_GONE):
        return None
    for cause in failing(view, [trade], reader, institution, ROWS_MAX):
        if trade.status in _GONE:
            return cause
        return cause.model_copy(update={"title": words("fail_agreed", title=cause.title)})
    return None


def _details(cause: OpenCause | None) -> Iterator[FigurePair]:
    """The settlement details that differ, of an agreed trade."""
    for row in cause.rows if cause is not None else ():
        if row.field is not None:
            name = field_name(row.field)
            yield FigurePair(
                account=row.account, field=row.field, name=name, yours=row.yours, theirs=row.theirs
            )


def reader_of(view: View, institution: str) -> Reader:
    """Build an institution's viewer: its role, all institutions' names and its term for a correction."""
    known = view.register.now.by_lei
    names = {lei: one.name for lei, one in known.items()}
    return Reader(known[institution].role, names, word_for_corrections(view, institution))


def _places(trades: Iterable[IndexedTrade]) -> frozenset[Place]:
    return frozenset((one.broker, one.investor, one.isin) for one in trades)


def _deadline(
    view: View, places: Iterable[Place], clocks: Mapping[str | None, Clock], day: date, at: datetime
) -> datetime | None:
    """The next deadline of the open trades of a day. clocks: of their markets, by ISIN."""
    position, register = entries_archived(view.connection), view.register
    named = {clock.name: clock for clock in clocks.values()}
    times = {
        time
        for broker, investor, name in {(*sides, clocks[isin].name) for *sides, isin in places}
        if not register.agreed.missing(broker, investor)
        for time in deadlines_in(register, (broker, investor), day, position, named[name])
    }
    return min((time for time in times if time > at), default=None)
