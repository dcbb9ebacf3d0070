"""The work queue's items for agreed trades that corrected rules or calendars would change.

Each correction is looked up in the trade index once. A checkpoint there keeps the trades that still need
somebody, so the cost of a later reading depends on those alone, and on the settlement exceptions.
"""

import sqlite3
from calendar import monthrange
from collections import deque
from collections.abc import Iterator, Sequence
from datetime import UTC, date, datetime, timedelta
from itertools import pairwise
from typing import Final, NamedTuple

from adapters.clock import monotonic
from canonical.amounts import plain
from canonical.calendar import calendar_named
from canonical.diagnosis.written import grouped
from canonical.release.recalculation import FundChange
from canonical.result import TradeStatus
from node.consortium.network_state.state import NetworkState
from node.core.base.output_model import OutputModel
from node.pipeline.history.trade_results import read_progress
from node.pipeline.trade_view.half_outline import read_halves
from node.pipeline.trade_view.store_snapshot import StoreMarks, StoreSnapshot
from node.reporting.breaks.agreed_trades.due_revisions import DueRevision, find_due_revision
from node.reporting.breaks.agreed_trades.recalculations import has_revised_rules
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem, RevisedFund
from node.reporting.breaks.queue.queue_item_builder import END_OF_DAY, NO_NAME, QueueItemBuilder
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade

LISTED_MAX: Final = 1_000  # trades at a time, so that a long correction leaves the rest of the queue quick
NAMED_FUNDS_MAX: Final = 3  # in an item's note; `revised_funds` has all
_LONGEST_SETTLEMENT: Final = timedelta(days=92)  # a corrected holiday is not sought in older trades


class _Correction(NamedTuple):
    """A ledger entry that may change earlier trades that `TradeIndex.list_opened_before` finds by it."""

    position: int
    counterparty: str
    days: tuple[date, date, date]


class _Checkpoint(OutputModel):
    """A firm's trades under the corrections up to a position: those yet to check, and those to watch."""

    position: int = -1
    unchecked: tuple[str, ...] = ()
    watched: tuple[str, ...] = ()


class RevisionItems:
    """Lister of one firm's items. Not thread-safe. is_complete: the last reading has checked all trades."""

    def __init__(self) -> None:
        self.is_complete = True
        self._known: dict[str, tuple[object, QueueItem | None]] = {}
        self._failing: dict[str, object] = {}  # the settlement exceptions as they were last checked
        self._marks: StoreMarks | None = None

    def list_items(self, builder: QueueItemBuilder, index: TradeIndex, seconds_max: float) -> list[QueueItem]:
        """List the items. seconds_max: the time allowed for trades that have not been checked yet."""
        view, lei = builder.view, builder.institution
        if not (corrections := list(_iter_corrections(view.network_state, lei))):
            return []
        name = f"revisions 2 {lei}"  # the checkpoints of 0.7.0 lack the trades that were open at a correction
        state = saved = _Checkpoint.model_validate_json(index.load_checkpoint(name) or "{}")
        latest = max(one.position for one in corrections)
        if latest > saved.position and index.catch_up(view, seconds_max).is_whole:
            new = (one for one in sorted(corrections, reverse=True) if one.position > saved.position)
            found = (trade for one in new for trade in index.list_opened_before(lei, *one))
            unchecked = tuple(dict.fromkeys((*found, *saved.watched, *saved.unchecked)))
            state = _Checkpoint(position=latest, unchecked=unchecked)
        self._forget_instructed(StoreSnapshot(view.connection))
        watched = self._check(builder, _resolve_halves(view.connection, state.watched), latest)
        failing = (one for one in self._list_newly_failing(builder, index, corrections) if one not in watched)
        left = deque(dict.fromkeys((*failing, *state.unchecked)))
        end = monotonic() + seconds_max
        listed = {name for name, item in watched.items() if item}
        while left and len(listed) < LISTED_MAX:
            checked = self._check(builder, _resolve_halves(view.connection, [left.popleft()]), latest)
            watched |= checked
            listed.update(name for name, item in checked.items() if item)
            if monotonic() > end:
                break
        self._known = {trade: self._known[trade] for trade in watched}
        # If one firm cancels its side of an open trade, the trade continues under the other side's id.
        halves = read_halves(view.connection, [name for name in watched if name not in listed]).values()
        names = (*watched, *sorted(one.other for one in halves if one.other))
        state = _Checkpoint(position=state.position, unchecked=tuple(left), watched=names)
        if state != saved and latest >= saved.position:  # else another reader has seen a later store
            index.save_checkpoint(name, state.model_dump_json())
        self.is_complete = state.position >= latest and (not left or len(listed) >= LISTED_MAX)
        items = [one for one in watched.values() if one is not None]
        return [*items, _build_rest_item(builder, len(left))] if left and self.is_complete else items

    def _check(
        self, builder: QueueItemBuilder, names: tuple[str, ...], latest: int
    ) -> dict[str, QueueItem | None]:
        """Return the trades to watch, each with its item. An open one has none until it is agreed again.

        An item is reused until its trade, an instruction, the corrections or the hour change.
        """
        view, lei, found = builder.view, builder.institution, dict[str, QueueItem | None]()
        progress = read_progress(view.connection, names)
        for name in names:
            stamp = (
                progress.get(name),
                latest,
                view.network_state.agreed.count_known(),
                f"{builder.at:%F %H}",
            )
            if name not in self._known or self._known[name][0] != stamp:
                if (trade := read_indexed_trade(view.connection, name, lei)) is None:
                    continue
                try:
                    item = build_revision_item(builder, trade)
                except ValueError as error:  # such as an amount with too many digits
                    view.report_error(f"recalculating trade {name}", "The work queue does not list it", error)
                    continue
                if not (
                    item or trade.is_open or view.network_state.agreed.missing(trade.broker, trade.investor)
                ):
                    continue
                self._known[name] = stamp, item
            item = self._known[name][1]
            found[name] = item and item.model_copy(update={"overdue": item.deadline <= builder.at})
        keys = {name: one.dismissible for name, one in found.items() if one and one.dismissible}
        dismissed = filter_dismissed(view.connection, lei, keys.values())
        return {name: one for name, one in found.items() if keys.get(name) not in dismissed}

    def _list_newly_failing(
        self, builder: QueueItemBuilder, index: TradeIndex, corrections: list[_Correction]
    ) -> list[str]:
        """List the trades under revised rules with a new or changed settlement exception on either side.

        A recalculated trade is no longer watched, but its old instruction may still settle.
        """
        lei, before = builder.institution, self._failing
        others = {one.counterparty for one in corrections if one.counterparty}
        self._failing = {
            one.id: (one, f"{builder.at:%F %H}")
            for firm in ((lei, *sorted(others)) if others else ())
            for one in index.list_all_failing(firm)
            if lei in (one.broker, one.investor) and has_revised_rules(builder.view.network_state, one)
        }
        return [name for name, stamp in self._failing.items() if before.get(name) != stamp]

    def _forget_instructed(self, snapshot: StoreSnapshot) -> None:
        for trade in snapshot.instructed_since(self._marks) if self._marks is not None else ():
            self._known.pop(trade, None)
            self._failing.pop(trade, None)
        self._marks = snapshot.known


def _resolve_halves(connection: sqlite3.Connection, names: Sequence[str]) -> tuple[str, ...]:
    """Return the ids of the trades to which some halves now belong. A pair has its earlier half's id."""
    halves = read_halves(connection, names)
    others = read_halves(connection, [one.other for one in halves.values() if one.other])
    earlier = {
        name: other.id
        for name, one in halves.items()
        if (other := others.get(one.other or "")) and other.opened < one.opened
    }
    return tuple(dict.fromkeys(earlier.get(name, name) for name in names))


def _iter_corrections(state: NetworkState, lei: str) -> Iterator[_Correction]:
    """Yield a firm's revised rules, and each vote that has opened or closed a day of a calendar."""
    for position, act, *_ in state.agreed.list_revisions():
        if lei in (act.broker, act.investor):
            other = act.investor if lei == act.broker else act.broker
            yield _Correction(position, other, (act.from_trade_date, date.max, date.min))
    for (_, before), (position, after) in pairwise(state.calendar_history):
        for new in after:
            old = calendar_named(before, new.name) or new
            if days := [day for day in {*old.closed} ^ {*new.closed} if new.covers(day)]:
                yield _Correction(position, "", (min(days) - _LONGEST_SETTLEMENT, max(days), min(days)))


def build_revision_item(builder: QueueItemBuilder, trade: IndexedTrade) -> QueueItem | None:
    """Build an agreed trade's item, unless nothing would change or a firm has refused the change."""
    is_agreed = trade.status is TradeStatus.MATCH_AGREED
    due = find_due_revision(builder.view, trade, builder.at) if is_agreed else None
    if due is None or due.is_refused:
        return None
    found, kind = due.recalculation, _classify(due)
    funds = tuple(map(_describe_fund, due.funds))
    key = build_item_key(
        "revision", trade.id, str(found.new_date), *(f"{one.account} {one.owed}" for one in funds)
    )
    name = builder.view.name_of(trade.investor if trade.broker == builder.institution else trade.broker)
    item = builder.for_trade(
        trade,
        QueueCause.OWED if due.is_settled else QueueCause.RECALCULATION,
        key=key if due.is_settled else trade.id,  # bulk actions take the items that have their trade's id
        dismissible=key,
        group=f"revision-{kind}",
        title=words(f"revision_{kind}"),
        step=words(f"revision_{kind}_step", name=name),
        note=join_words("join_sentences", _iter_notes(due, funds)),
        revised_funds=funds,
        revised_date=found.new_date,
    )
    if not due.is_settled:
        return item
    # A payment has no cut-off, and must not push the day's breaks down the queue.
    today = builder.at.astimezone(builder.view.zone).date()
    month_end = datetime.combine(
        today.replace(day=monthrange(today.year, today.month)[1]), END_OF_DAY, builder.view.zone
    )
    return item.model_copy(update={"deadline": month_end.astimezone(UTC), "overdue": False})


def _build_rest_item(builder: QueueItemBuilder, count: int) -> QueueItem:
    return builder.without_trade(
        builder.at,
        QueueCause.RECALCULATION,
        key="revision-rest",
        reference=NO_NAME,
        title=words("revision_rest", count=count),
        step=words("revision_rest_step"),
    )


def _classify(due: DueRevision) -> str:
    found = due.recalculation
    kinds = {
        "settled": due.is_settled,
        "manual": not found.is_complete,
        "special": found.was_off_rules,
        "date": found.new_date is not None,
    }
    return next((kind for kind, applies in kinds.items() if applies), "amounts")


def _describe_fund(change: FundChange) -> RevisedFund:
    return RevisedFund(
        account=change.old.account.code,
        agreed_net=plain(change.old.net.amount),
        revised_net=plain(change.new.net.amount),
        owed=plain(change.owed),
        currency=change.old.net.currency,
        settled_net=None if change.settled is None else plain(change.settled),
    )


def _iter_notes(due: DueRevision, funds: tuple[RevisedFund, ...]) -> Iterator[Words]:
    found = due.recalculation
    if found.new_date is not None:
        yield words("revision_note_date", old=found.old.terms.settlement_date, new=found.new_date)
    for one in funds[:NAMED_FUNDS_MAX]:
        if due.is_settled:
            code = "revision_note_is_owed" if one.owed.startswith("-") else "revision_note_owes"
            yield words(code, fund=one.account, amount=f"{grouped(one.owed.lstrip('-'))} {one.currency}")
        else:
            new = f"{grouped(one.revised_net)} {one.currency}"
            yield words("revision_note_net", fund=one.account, old=grouped(one.agreed_net), new=new)
    if len(funds) > NAMED_FUNDS_MAX:
        yield words("revision_note_more", count=len(funds) - NAMED_FUNDS_MAX)
    if any(one.settled_net for one in funds):
        yield words("revision_note_earlier")
