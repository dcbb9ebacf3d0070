"""Decide which order and day an execution report is about. Every case ends by name.

An ExecID, an OrderID and a ClOrdID may each recur on another day, and a bust or correction may have new
numbers and the date of its sending. So no single one of them decides. For example, Monday's and Tuesday's
orders both have a fill E1. A bust of E1 with Tuesday's date is Monday's if only Monday's totals fall by it.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from enum import Enum, Flag, auto
from typing import Final, NamedTuple, TypeAlias

from adapters.mapping.standards.execution_reports import ReportKind, Shares
from node.pipeline.executions.records import DayCandidate, Entry, Execution, Order, OrderDay, open_day
from node.pipeline.executions.totals import (
    ChangeFit,
    add,
    apply_change,
    find_day_total,
    is_unchanged,
    read_new_shares,
)

_SAME_ORDER_WITHIN: Final = timedelta(days=7)  # an older fill may be of another order with the same number


class Reason(Enum):
    """The cause of a doubt."""

    SEVERAL_DAYS = auto()  # the change fits more than one
    OTHER_TRADE = auto()  # it may correct the date or terms of a trade, or be about an unknown order
    TOTALS_DIFFER = auto()  # they have not moved as the cited fill has
    NIGHT_SESSION = auto()  # the fills' own trade date is open
    OTHER_DAY = auto()  # an undated end has come on another day than its fills


@dataclass(frozen=True, slots=True)
class PlacedReport:
    """The report belongs to an order's day. entries: its own, and the fill that it changes."""

    before: OrderDay
    after: OrderDay
    entries: tuple[Entry, ...] = ()


@dataclass(frozen=True, slots=True)
class RepeatedReport:
    """The book has the report already, in the day `of`."""

    of: OrderDay


@dataclass(frozen=True, slots=True)
class RecordedReport:
    """The report changes no day's totals."""

    reason: str


@dataclass(frozen=True, slots=True)
class DoubtfulReport:
    """The report may be about any of some days. between: each, with the total that it would get."""

    reason: Reason
    between: tuple[tuple[OrderDay, Shares | None], ...]


Verdict: TypeAlias = PlacedReport | RepeatedReport | RecordedReport | DoubtfulReport


class _Sign(Flag):
    """Something that speaks for a candidate."""

    CITED_FILL = auto()
    ORDER_ID = auto()
    CLIENT_ORDER = auto()
    DATE = auto()


class _Reading(NamedTuple):
    """A change, taken to be about one candidate."""

    own: OrderDay
    fill: Entry | None
    total: Shares | None
    fit: ChangeFit
    signs: _Sign


def place(report: Execution, candidates: Sequence[DayCandidate], namesakes: Sequence[Entry] = ()) -> Verdict:
    """Place a report. candidates: the days with its numbers or its cited fill. namesakes: by its ExecID."""
    days = {one.order_day.key: one.order_day for one in candidates}
    for entry in namesakes:
        if entry.order_day in days and report.repeats(entry.content, entry.sent_on):
            return RepeatedReport(days[entry.order_day])
    if report.is_change:
        return _place_change(report, candidates, [*days.values()])
    return _place_in_own_day(report, [*days.values()], namesakes)


def _place_in_own_day(report: Execution, days: Sequence[OrderDay], namesakes: Sequence[Entry]) -> Verdict:
    """Place a fill, an end or a status."""
    if not report.days:
        return RecordedReport("it has no date")
    same = [one for one in days if is_same_order(report.order, one.order)]
    own = next((one for one in same if _is_own_day(report, one)), None)
    own = own or open_day(report.order, report.days, report.exec_id)
    # Only a fill's time dates a trade.
    if report.kind is ReportKind.END and not report.is_dated and (end := _check_undated(report, own, same)):
        return end
    after = own._replace(
        order=own.order.join(report.order),
        days=report.days,
        size=report.size or own.size,
        is_multi_day=report.is_multi_day or bool(own.is_multi_day),
        formats=tuple(dict.fromkeys((*report.formats, *own.formats))),
    )
    if report.kind is ReportKind.STATUS:
        return PlacedReport(own, after)
    # Its totals would bring the void shares or the old price back.
    if any(one.order_day == own.key and not one.content for one in namesakes):
        return RecordedReport("its own bust or correction has overtaken it")
    total = find_day_total(report, own, days)
    if total is not None and not total.quantity:
        return RecordedReport("nothing was executed on its day")
    shares = read_new_shares(report) if report.kind is ReportKind.FILL else None
    entry = Entry(report.exec_id, own.key, report.content, report.sent_on, shares)
    after = _add_fill(after, shares) if shares else after
    if _is_outdated(report, own, total):
        return PlacedReport(own, after, (entry,))
    carried = add([report.total], [total]) if report.total and total else own.carried
    after = after._replace(carried=carried, is_closed=report.is_closed, has_ended=report.has_ended)
    settlement_date = report.settlement_date or own.settlement_date
    return PlacedReport(own, _state(after, report, total)._replace(settlement_date=settlement_date), (entry,))


def is_same_order(ours: Order, theirs: Order) -> bool:
    """Return whether a report's order continues another. A ClOrdID may be split among several OrderIDs."""
    if ours.has_other_terms(theirs):
        return False
    is_replacement = len(ours.client_numbers) > 1 and ours.client_numbers[0] not in theirs.client_numbers
    may_differ = is_replacement or not (ours.numbers and theirs.numbers)
    return ours.shares_number(theirs) or (may_differ and ours.shares_client_number(theirs))


def _is_own_day(report: Execution, own: OrderDay) -> bool:
    """Return whether a report has a day's date, or settles it for fills of the night session."""
    settles = report.is_dated and (report.kind is ReportKind.END or report.exec_id == own.last)
    return own.days == report.days or (settles and report.days[0] in own.days)


def _check_undated(end: Execution, own: OrderDay, same: Sequence[OrderDay]) -> Verdict | None:
    """Judge an undated end whose last fills may count for another day than its time has."""
    if end.time is None or (own.has_ended and own.total and end.total and own.total[0] == end.total[0]):
        return None
    since = end.time - _SAME_ORDER_WITHIN
    filled = [
        one
        for one in same
        if one.last
        and (since <= one.time <= end.time if one.time else since.date() <= one.days[0] <= end.days[0])
    ]
    last = max(filled, key=lambda one: (one.time or since, one.days), default=own)
    if last.days == end.days:
        return None
    if len(last.days) > 1:
        return DoubtfulReport(Reason.NIGHT_SESSION, ((last, end.day_total or end.total),))
    # That day has ended with other totals, so the order has gone on with fills that were not sent.
    if last.has_ended and last.days < end.days and last.total != (end.day_total or end.total):
        return None
    if last.has_ended and last.days > end.days and last.total == (end.day_total or end.total):
        return RecordedReport("it repeats the totals of a fill that counts for the next day")
    return DoubtfulReport(Reason.OTHER_DAY, ((last, end.day_total or end.total),))


def _is_outdated(report: Execution, own: OrderDay, total: Shares | None) -> bool:
    """Return whether a later report has overtaken a fill of a working order."""
    if report.has_ended or own.total is None or total is None:
        return False
    if report.time is None:
        return False
    if report.is_marked and own.changed_at is not None and report.time <= own.changed_at:
        return True
    return own.time is not None and report.time <= own.time and total.quantity < own.total.quantity


def _place_change(change: Execution, candidates: Sequence[DayCandidate], days: Sequence[OrderDay]) -> Verdict:
    """Place a bust or correction."""
    readings = [_read_as(change, one, days) for one in candidates]
    possible = [one for one in readings if _is_possible(change, one)]
    best = _select(change, possible or [one for one in readings if _has_other_terms_only(change, one)])
    between = tuple((one.own, one.total) for one in best)

    # The broker has sent nothing else of this order, so the change has only its own word.
    if not best:
        if not change.days:
            return RecordedReport("it has no date, and its order is unknown")
        own = open_day(change.order, change.days, change.cites)
        return _apply(change, _read_as(change, DayCandidate(own), days))
    if len(best) > 1:
        return DoubtfulReport(Reason.SEVERAL_DAYS, between)
    [found] = best
    own, is_own_day = found.own, _Sign.DATE in found.signs
    # Only the cited report's own correction gives it another security or side, and none another firm.
    is_correction = change.kind is ReportKind.CORRECTION
    if not possible and not (is_correction and found.fill and change.order.investor == own.order.investor):
        return DoubtfulReport(Reason.OTHER_TRADE, between)
    if found.fit is ChangeFit.CONTRADICTED:
        return DoubtfulReport(Reason.TOTALS_DIFFER, between)
    # The numbers may have recurred today, in an order whose fills were not sent.
    if (
        found.fill is None
        and not is_own_day
        and change.sent_on not in own.days
        and not _is_proved(change, found)
    ):
        return DoubtfulReport(Reason.OTHER_TRADE, between)
    # A correction that changes no figure may be there to correct the date.
    is_idle = is_correction and is_unchanged(change, own, found.total)
    if is_idle and change.is_dated and not is_own_day:
        return DoubtfulReport(Reason.OTHER_TRADE, between)
    # It would become the order's notice, which needs a date.
    if (
        len(own.days) > 1
        and not change.is_dated
        and change.has_ended
        and found.total
        and found.total.quantity
    ):
        return DoubtfulReport(Reason.NIGHT_SESSION, between)
    return _apply(change, found)


def _read_as(change: Execution, candidate: DayCandidate, days: Sequence[OrderDay]) -> _Reading:
    own, signs = candidate.order_day, _Sign(0)
    for sign, holds in (
        (_Sign.CITED_FILL, candidate.fill is not None),
        (_Sign.ORDER_ID, change.order.shares_number(own.order)),
        (_Sign.CLIENT_ORDER, change.order.shares_client_number(own.order)),
        (_Sign.DATE, not set(change.days).isdisjoint(own.days)),
    ):
        signs |= sign if holds else _Sign(0)
    return _Reading(*candidate, *apply_change(change, candidate, days), signs)


def _is_possible(change: Execution, one: _Reading) -> bool:
    """Return whether enough speaks for a day. An ExecID or an OrderID alone recurs too often."""
    if change.order.has_other_terms(one.own.order):
        return False
    is_tied = bool(one.signs & (_Sign.ORDER_ID | _Sign.CLIENT_ORDER))
    if _Sign.DATE in one.signs:
        return (
            one.fill is not None
            or is_same_order(change.order, one.own.order)
            or (is_tied and one.fit is ChangeFit.PROVED)
        )
    if one.fill is not None:
        is_other_size = None not in (change.size, one.own.size) and change.size != one.own.size
        # A multi-day order may have been resized since, so totals that prove the change outweigh its size.
        is_other_size = is_other_size and one.fit is not ChangeFit.PROVED
        is_other = is_other_size or _is_backdated(change) or not change.order.security
        return is_tied or not is_other
    if _is_backdated(change) or (change.days and one.own.days[0] > change.days[-1] and change.is_dated):
        return False
    # The Day fields account for the whole change.
    if change.day_total is not None and is_unchanged(change, one.own, one.total):
        return False
    return _Sign.CLIENT_ORDER in one.signs or (is_tied and _is_proved(change, one))


def _has_other_terms_only(change: Execution, one: _Reading) -> bool:
    """Return whether a change has a day's date and numbers, but another asset manager, security or side."""
    is_tied = bool(one.signs & (_Sign.ORDER_ID | _Sign.CLIENT_ORDER))
    return is_tied and _Sign.DATE in one.signs and not change.order.has_other_numbers(one.own.order)


def _is_backdated(change: Execution) -> bool:
    """Return whether a change's date is before its sending, and so can only be its trade's."""
    return change.stated_day is not None and change.sent_on is not None and change.stated_day < change.sent_on


def _is_proved(change: Execution, one: _Reading) -> bool:
    """Return whether the figures tie a change to a day that does not have the cited fill."""
    is_same_size = change.size is not None and change.size == one.own.size
    return one.fit is ChangeFit.PROVED or (one.fit is ChangeFit.POSSIBLE and is_same_size)


def _select(change: Execution, readings: Sequence[_Reading]) -> list[_Reading]:
    """Keep, for each day, the best reading that no other day's surpasses."""
    if _is_backdated(change):
        readings = [one for one in readings if _Sign.DATE in one.signs] or readings
    # A change cannot precede its fill.
    if change.sent_on is not None:
        last = max((change.sent_on, *change.days))
        readings = [one for one in readings if one.own.days[0] <= last] or readings
    readings = [one for one in readings if one.fit >= ChangeFit.POSSIBLE] or readings
    by_day = {one.own.key: one for one in sorted(readings, key=lambda one: (one.fill is not None, one.fit))}
    return [one for one in by_day.values() if not any(_surpasses(other, one) for other in by_day.values())]


def _surpasses(one: _Reading, other: _Reading) -> bool:
    """Return whether all that speaks for the other day speaks for this one, and more than just the date."""
    if one.fill is not None and one.fit is ChangeFit.PROVED and other.fit < ChangeFit.PROVED:
        return other.signs & ~_Sign.DATE in one.signs
    # The other day has only the ExecID, which recurs, against all that the change states.
    if (
        ~_Sign.CITED_FILL in one.signs
        and _Sign.CLIENT_ORDER not in other.signs
        and other.fit < ChangeFit.PROVED
    ):
        return True
    # The date may be that of sending, so it does not stand against an order's own number.
    is_named = bool(one.signs & ~other.signs & (_Sign.ORDER_ID | _Sign.CLIENT_ORDER))
    ours, theirs = one.signs & ~_Sign.DATE, other.signs & ~_Sign.DATE
    return ours != theirs and (theirs in ours if is_named else other.signs in one.signs)


def _apply(change: Execution, found: _Reading) -> PlacedReport:
    """Give the cited fill its new figures, and the day its new total."""
    own, new = found.own, read_new_shares(change)
    fill = found.fill or Entry(change.cites, own.key)
    is_own_day = _Sign.DATE in found.signs
    # New numbers of a later day may be those of another order of the fill's day.
    is_joined = change.sent_on in own.days and _Sign.ORDER_ID in found.signs
    numbered = (
        change.order
        if is_joined or change.order.shares_client_number(own.order)
        else change.order._replace(client_numbers=())
    )
    after = own._replace(
        order=own.order.join(numbered._replace(numbers=())),
        days=change.days if is_own_day and change.is_dated else own.days,
        settlement_date=(change.settlement_date if is_own_day else None) or own.settlement_date,
        filled=add([own.filled], [fill.shares]) if fill.shares else own.filled,
        size=change.size or own.size,
        changed_at=change.time,
        has_ended=change.has_ended or (own.has_ended and change.sent_on not in own.days),
    )
    after = _add_fill(after, new) if new and new.quantity else after
    is_bust = change.kind is ReportKind.BUST
    entry = Entry(change.exec_id, own.key, change.content, change.sent_on, None, fill.key, is_bust)
    return PlacedReport(own, _state(after, change, found.total), (fill._replace(shares=new), entry))


def _add_fill(own: OrderDay, shares: Shares) -> OrderDay:
    prices = (*own.prices, shares.price)
    return own._replace(filled=add([own.filled, shares]), prices=(min(prices), max(prices)))


def _state(own: OrderDay, report: Execution, total: Shares | None) -> OrderDay:
    later = own.time if report.is_change else max(filter(None, (report.time, own.time)), default=None)
    return own._replace(
        total=total or own.total, step=report.step or own.step, last=report.exec_id, time=later
    )
