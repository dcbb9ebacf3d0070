"""Find the touches in one trade's results: its breaks, and the steps that were missing at its deadline."""

import sqlite3
from collections.abc import Iterator, Sequence
from typing import Final

from canonical.message import Kind, Reminder, Role
from canonical.result import Result, Source, TradeStatus
from node.consortium.network_state.ledger_time import to_microseconds
from node.core.store.decrypted_table import rows_for_message, submissions_at
from node.pipeline.history.trade_results import RELEASED, is_reply_only, read_history
from node.pipeline.trade_view.pairing import find_near_match
from node.pipeline.trade_view.shares import read_coverage
from node.reporting.breaks.base.touch_causes import Incident, TouchCause
from node.reporting.breaks.open_trades.mismatch_cause import classify_fields, classify_mismatch
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.eventful_trades import PASSING, find_day_end
from node.reporting.trade_index.index_entry import LedgerTimeCache
from node.reporting.trade_index.trades import IndexedTrade

_DAY: Final = 86_400 * 1_000_000
# Fills and allocations reach the two firms' systems at different times.
_MAY_PASS: Final = (TouchCause.QUANTITY, TouchCause.PRICE, TouchCause.FUNDS, TouchCause.PAIRING)
_ENDED: Final = (TradeStatus.MATCH_AGREED, TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)


def list_matching_incidents(view: StoreReader, trade: IndexedTrade, now: int) -> list[Incident]:
    """List what a trade's released results show. now: in microseconds since 1970."""
    times = LedgerTimeCache(view.connection)
    released = (one for one, finality in read_history(view.connection, trade.id) if finality in RELEASED)
    results = [one for one in released if one.deadline or not is_reply_only(one)]
    found = list(_list_breaks(view.connection, results))
    # A break explains the delay, so the missed deadline is no further touch.
    if all(one.is_passing for one in found) and (step := _find_missed_step(view, trade, results, times, now)):
        found.append(Incident(step))
    return [*found, *_list_requests(view, trade, results, times, now)]


def _list_breaks(store: sqlite3.Connection, results: Sequence[Result]) -> Iterator[Incident]:
    """Yield each break with its cause. It lasts until a result has another cause, or nothing differs."""
    current: Incident | None = None
    times, began = EntryTimes(store), 0
    for result in (one for one in results if one.change is None):
        found = _classify_result(result)
        # A result lists only the funds that have changed, so it may not repeat the difference.
        if found == current or (found is None and result.status is TradeStatus.MISMATCHED):
            continue
        if current is not None:
            is_short = times.at(result.position) - began <= PASSING
            yield current._replace(is_passing=is_short and _may_pass(store, current.cause, result))
        current, began = found, times.at(result.position)
    if current is not None:
        yield current


def _may_pass(store: sqlite3.Connection, cause: TouchCause, end: Result) -> bool:
    """Return whether a break may have ended without a person. end: the result that has ended it.

    A firm's system can accept a rounding difference of 1 yen. If new rules ended it, people have signed them.
    """
    if cause is not TouchCause.ROUNDING:
        return cause in _MAY_PASS
    # A system affirms or restates within its own tolerance. A rematch follows rules that people have signed.
    return not any(isinstance(one.messages[0], Reminder) for one in submissions_at(store, end.position))


def _classify_result(result: Result) -> Incident | None:
    if result.status is TradeStatus.DISQUALIFIED:
        return Incident(TouchCause.FUNDS)
    if result.status is TradeStatus.UNMATCHED and result.candidates:
        return Incident(TouchCause.PAIRING)
    # The rules would affirm, but the broker's figures depart from them.
    if result.status is TradeStatus.PENDING and result.unaffirmed is not None:
        return Incident(TouchCause.CHARGES)
    if result.status is not TradeStatus.MISMATCHED:
        return None
    cause = classify_mismatch(result)
    if cause is TouchCause.ROUNDING and result.diagnosis is not None:
        return Incident(cause, result.diagnosis.causes[0].currency or "")
    return Incident(cause) if cause is not None else None


def _find_missed_step(
    view: StoreReader, trade: IndexedTrade, results: Sequence[Result], times: LedgerTimeCache, now: int
) -> TouchCause | None:
    """Return the step that was missing at the rules' last deadline, or else at the end of the trade date."""
    # If only the later side has cancelled, the trade goes on waiting.
    ends = _ENDED if trade.status is TradeStatus.CANCELLED else _ENDED[:1]
    end = next((one for one in results if one.status in ends), None)
    if end is None and not trade.is_open:  # its results were destroyed
        return None
    sent = _read_sending_times(view, end, times) if end is not None else {}
    reminded = (
        times.at(one.position) for one in results if one.deadline and one.deadline.number == one.deadline.of
    )
    deadline = min([find_day_end(view, trade), *reminded])
    # A trade that arrives at or after its deadline needs nobody if the other side follows at once.
    due = max(deadline, min([to_microseconds(trade.since), *sent.values()]) + PASSING)
    if end is None:
        return _find_open_step(view, trade) if now > due else None
    # A firm in another time zone misses the market's deadline every day, and nobody has to chase it for that.
    if not end.agreed_late:
        due = max(due, find_day_end(view, trade))
    if times.at(end.position) <= due:
        return None
    in_time = {one for one, at in sent.items() if at <= due}
    return _name_late_step(in_time, sent.keys() - in_time)


def _read_sending_times(view: StoreReader, result: Result, times: LedgerTimeCache) -> dict[Source, int]:
    sources = {*result.block.sources, *(one for fund in result.funds for one in fund.sources)}
    rows = {raw: rows_for_message(view.connection, raw) for raw in {one.raw for one in sources}}
    return {one: times.at(rows[one.raw][0].position) for one in sources if rows[one.raw]}


def _name_late_step(in_time: set[Source], late: set[Source]) -> TouchCause:
    """Name the step that was missing at the deadline, by the messages that came in time and late.

    A confirmation in time, and only an affirmation later, is UNAFFIRMED. A trade that new rules have ended
    has no late messages.
    """
    had, came = {one.kind for one in in_time}, {one.kind for one in late}
    if Kind.CONFIRMATION in had and came == {Kind.AFFIRMATION}:
        return TouchCause.UNAFFIRMED
    if {one.author for one in in_time} != set(Role) or Kind.ALLOCATION_INSTRUCTION in came:
        return TouchCause.UNSENT
    return TouchCause.UNAFFIRMED if Kind.CONFIRMATION in had - came else TouchCause.UNCONFIRMED


def _find_open_step(view: StoreReader, trade: IndexedTrade) -> TouchCause:
    if trade.status is TradeStatus.UNMATCHED:
        partner = find_near_match(view.connection, trade.id)
        if partner is None:
            return TouchCause.UNSENT
        cause = classify_fields(each.field for each in partner.apart)
        return TouchCause.PAIRING if cause is TouchCause.OTHER_TERMS else cause
    stated = read_coverage(view.connection, trade.id)
    if stated is None or stated.lacks_block or stated.lacks_allocation:
        return TouchCause.UNSENT
    return TouchCause.UNAFFIRMED if stated.is_confirmed else TouchCause.UNCONFIRMED


def _list_requests(
    view: StoreReader, trade: IndexedTrade, results: Sequence[Result], times: LedgerTimeCache, now: int
) -> Iterator[Incident]:
    """Yield the changes of an agreed trade that were refused, or unanswered at the end of their day."""
    due: int | None = None
    for result in results:
        if due is not None and times.at(result.position) > due:
            yield Incident(TouchCause.CONSENT)
        if result.change is not None and result.change.refused:
            yield Incident(TouchCause.REFUSED)
        if result.status is not TradeStatus.CHANGE_REQUESTED:
            due = None
        elif due is None:
            asked = times.at(result.position)
            due = asked + max(PASSING, (find_day_end(view, trade) - asked) % _DAY)
    if due is not None and now > due and trade.is_open:
        yield Incident(TouchCause.CONSENT)
