"""Work out a day's totals after a report, and whether a bust or correction fits them.

CumQty covers all days of an order. For example, 2,000 are filled on Thursday and 1,000 on Friday. Thursday's
fill is then corrected to 1,500: the report has CumQty 2,500, and DayCumQty stays Friday's 1,000.
"""

from collections.abc import Iterable, Sequence
from decimal import Decimal, localcontext
from enum import IntEnum
from typing import Final, NamedTuple

from adapters.mapping.standards.execution_reports import ReportKind, Shares
from canonical.release.arithmetic import CONTEXT
from node.pipeline.executions.records import NOTHING, DayCandidate, Execution, OrderDay

_DECIMALS: Final = 10  # of an average that is worked out; every matching version takes as many
_DIGITS: Final = 18  # of a price
_ESTIMATE_DECIMALS: Final = 4


class ChangeFit(IntEnum):
    """How well a change's figures fit an order's day."""

    CONTRADICTED = 0  # they have not moved as the cited fill has
    UNLIKELY = 1  # they change nothing, or suggest another order
    POSSIBLE = 2
    PROVED = 3  # they have moved by just that fill


class ChangeOutcome(NamedTuple):
    """The day's total as a change would leave it; None if it cannot be read."""

    total: Shares | None
    fit: ChangeFit


def add(added: Iterable[Shares], less: Iterable[Shares] = ()) -> Shares:
    """Add up shares at their average price."""
    with localcontext(CONTEXT):
        signed = [*added, *(Shares(-one.quantity, one.price) for one in less)]
        quantity = sum((one.quantity for one in signed), Decimal(0))
        value = sum((one.quantity * one.price for one in signed), Decimal(0))
        average = value / quantity if quantity > 0 else Decimal(0)
        return Shares(quantity, round(average, min(_DECIMALS, _DIGITS - 1 - average.adjusted())))


def find_day_total(report: Execution, own: OrderDay, others: Sequence[OrderDay]) -> Shares | None:
    """Return the day's total after a fill or an end: CumQty less the order's earlier days."""
    if report.total is None or report.day_total is not None:
        return report.day_total
    earlier = [one for one in list_other_days(report, own, others) if one.days < own.days]
    if not earlier or (report.kind is ReportKind.FILL and report.last == report.total):
        return report.total
    rest = _subtract(report.total, _list_totals(own, earlier))
    # CumQty has begun anew, so this is another order with the same numbers.
    if rest.price <= 0 and (rest.quantity or report.kind is not ReportKind.END):
        return report.total
    filled = add([own.filled, report.last]) if report.kind is ReportKind.FILL and report.last else own.filled
    return filled if _is_equal(filled, rest, _find_margin(report, own)) else rest


def list_other_days(report: Execution, own: OrderDay, others: Sequence[OrderDay]) -> list[OrderDay]:
    """List the other days of a multi-day order, from the last one on which an order of its numbers closed."""
    if not (report.is_multi_day or own.is_multi_day):
        return []
    same = [
        one
        for one in others
        if one.total is not None and one.days != own.days and one.is_multi_day is not False
        if not one.order.has_other_terms(own.order)
        if one.order.shares_client_number(own.order) or not one.order.has_other_numbers(own.order)
    ]
    closed = [one.days for one in (*same, own) if one.is_closed]
    return [
        one
        for one in same
        if not any(min(one.days, own.days) <= each < max(one.days, own.days) for each in closed)
    ]


def apply_change(change: Execution, candidate: DayCandidate, others: Sequence[OrderDay]) -> ChangeOutcome:
    """Work out what a bust or correction would make of a day, and how well its figures fit that day."""
    own, fill = candidate
    if change.total is None:
        return ChangeOutcome(None, ChangeFit.POSSIBLE)
    days = list_other_days(change, own, others)
    stated = _read_day_total(change, change.total, own, days)
    if stated.quantity < 0 or (stated.quantity and stated.price <= 0):
        return ChangeOutcome(None, ChangeFit.CONTRADICTED)
    if own.total is None:
        return ChangeOutcome(stated, ChangeFit.POSSIBLE)
    old, new = fill and fill.shares, read_new_shares(change)
    if old is not None and new is not None:
        outcome = _check_known_fill(change, own, stated, old, new)
    else:
        outcome = ChangeOutcome(stated, _weigh_unknown_fill(change, candidate, own.total, stated))
    is_other_size = None not in (change.size, own.size) and change.size != own.size and not days
    return outcome._replace(fit=min(outcome.fit, ChangeFit.UNLIKELY)) if is_other_size else outcome


def read_new_shares(change: Execution) -> Shares | None:
    """Return what a change leaves of its fill. A bust's LastQty may be 0, or may repeat the fill's."""
    if change.kind is ReportKind.BUST:
        return NOTHING
    return change.last if change.last and change.last.quantity and change.last.price else None


def is_unchanged(change: Execution, own: OrderDay, total: Shares | None) -> bool:
    """Return whether a day has this total already. One that is worked out from averages is less exact."""
    margin = _find_margin(change, own) if total not in (change.total, change.day_total) else Decimal(0)
    return total is not None and own.total is not None and _is_equal(own.total, total, margin)


def _read_day_total(change: Execution, total: Shares, own: OrderDay, days: Sequence[OrderDay]) -> Shares:
    """Return what a change's totals state for one day of its order."""
    if not total.quantity:
        return NOTHING
    today = change.day_total
    if today is not None and change.sent_on in (None, *own.days):
        return today
    rest = _subtract(total, _list_totals(own, days))
    # Some engines state the Day fields of the fill's day, and not those of the day of sending.
    if today is None or _is_equal(rest, today, _find_margin(change, own)):
        return today or rest
    return _subtract(
        total, [today, *_list_totals(own, [one for one in days if change.sent_on not in one.days])]
    )


def _check_known_fill(
    change: Execution, own: OrderDay, stated: Shares, old: Shares, new: Shares
) -> ChangeOutcome:
    """Compare a change's totals with the day's, once the cited fill has its new figures."""
    assert own.total is not None
    # A later report may have overtaken the change, and then has its effect already.
    is_overtaken = own.filled.quantity > own.total.quantity
    expected = add([own.filled if is_overtaken else own.total, new], [old])
    if stated.quantity != expected.quantity:
        # Fills may have followed that were not sent.
        if not own.has_ended and stated.quantity > expected.quantity:
            return ChangeOutcome(stated, ChangeFit.POSSIBLE)
        # Fills that were not sent may have been busted too. On another day, the numbers may have recurred.
        is_own_day = {*change.days, change.sent_on or own.days[0]} <= {*own.days}
        if is_own_day and add([own.filled, new], [old]).quantity <= stated.quantity < expected.quantity:
            return ChangeOutcome(stated, ChangeFit.UNLIKELY)
        return ChangeOutcome(expected, ChangeFit.CONTRADICTED)
    is_repriced = abs(expected.price - own.total.price) > max(own.step, change.step)
    is_stale = is_repriced and not is_overtaken and stated == own.total
    if is_stale or not _is_equal(stated, expected, _find_margin(change, own, is_coarse=True)):
        return ChangeOutcome(expected, ChangeFit.CONTRADICTED)
    # The fills give the exact average, where the stated one is only what other days' averages leave.
    if own.has_all_fills and stated not in (change.total, change.day_total):
        stated = add([own.filled, new], [old])
    return ChangeOutcome(stated, ChangeFit.PROVED if old != new else ChangeFit.UNLIKELY)


def _weigh_unknown_fill(
    change: Execution, candidate: DayCandidate, before: Shares, stated: Shares
) -> ChangeFit:
    """Judge a change of a fill whose figures the book does not have."""
    own, fill = candidate
    gone = before.quantity - stated.quantity
    is_bust = change.kind is ReportKind.BUST
    if is_bust and fill is not None and fill.exec_id == own.last and not gone:
        return ChangeFit.CONTRADICTED  # no later report can have taken that fill out
    if is_unchanged(change, own, stated) or (fill is None and own.has_all_fills):
        return ChangeFit.UNLIKELY
    if is_bust and change.last and change.last.quantity:
        if gone == change.last.quantity:
            return ChangeFit.PROVED
        return ChangeFit.UNLIKELY if own.has_ended or gone > change.last.quantity else ChangeFit.POSSIBLE
    is_too_much = fill is None and gone > before.quantity - own.filled.quantity
    return (
        ChangeFit.UNLIKELY if is_too_much or (is_bust and gone <= 0 and own.has_ended) else ChangeFit.POSSIBLE
    )


def _list_totals(own: OrderDay, days: Sequence[OrderDay]) -> list[Shares]:
    """List the totals of an order's other days, with that of the days before the first known one."""
    first = min((own, *days), key=lambda one: one.days)
    return [first.carried, *(one.total for one in days if one.total)]


def _subtract(total: Shares, parts: Sequence[Shares]) -> Shares:
    if not any(one.quantity for one in parts):
        return total
    rest = add([total], parts)
    decimals = max(_ESTIMATE_DECIMALS, _count_decimals(total.price))
    return rest._replace(price=round(rest.price, min(decimals, _count_decimals(rest.price))))


def _find_margin(report: Execution, own: OrderDay, *, is_coarse: bool = False) -> Decimal:
    """Return by how much the rounding of two averages can move a value. is_coarse: to the decimals shown."""
    totals = [one for one in (report.total, own.total, own.carried) if one is not None and one.quantity]
    step = max(report.step, own.step)
    shown = (Decimal(1).scaleb(-_count_decimals(one.price)) for one in totals)
    step = max(step, min(shown, default=step)) if is_coarse else step
    return step * sum(one.quantity for one in totals)


def _is_equal(one: Shares, other: Shares, margin: Decimal) -> bool:
    with localcontext(CONTEXT):
        return one.quantity == other.quantity and abs(one.price - other.price) * one.quantity <= margin


def _count_decimals(price: Decimal) -> int:
    return max(0, -int(price.normalize().as_tuple().exponent))
