"""Derives the status reported for one message from the state of its trade and funds."""

from enum import StrEnum

from canonical.message import Role
from canonical.result import ChangeState, FundState, Result, TradeStatus
from canonical.result import Status as ComponentStatus


class AnswerStatus(StrEnum):
    """The status reported to the sender of a message, in the order of a trade's life."""

    RECEIVED = "received"
    REFUSED = "refused"
    PENDING = "pending"  # paired and so far equal; parts are missing
    MISMATCHED = "mismatched"  # the block differs
    FUNDS_MISMATCHED = "funds_mismatched"  # the block agrees, funds differ
    MATCHED = "matched"
    WITHIN_TOLERANCE = "within_tolerance"  # matched, though not every figure is equal
    UNMATCHED = "unmatched"  # no counterpart (any more)
    ALLEGED = "alleged"  # the counterparty has submitted a trade, and this side has not
    CANCELLED = "cancelled"
    CANCEL_REQUESTED = "cancel_requested"  # after match agreed: it waits for the other side's consent
    CANCEL_ASKED = "cancel_asked"  # the other side waits for this side's consent
    AMEND_REQUESTED = "amend_requested"
    AMEND_ASKED = "amend_asked"
    CANCEL_REFUSED = "cancel_refused"  # the other side does not consent: the trade stays as it was agreed
    AMEND_REFUSED = "amend_refused"
    CALCULATED = "calculated"  # the response to a calculation request


ALL_REFUSED = "all of it is refused"
"""The prefix of a text that rejects a whole allocation, in formats that can (FIX 87=1)."""

_TRADE_ANSWER = {
    TradeStatus.UNMATCHED: AnswerStatus.UNMATCHED,
    TradeStatus.PENDING: AnswerStatus.PENDING,
    TradeStatus.DISQUALIFIED: AnswerStatus.MISMATCHED,
    TradeStatus.MATCH_AGREED: AnswerStatus.MATCHED,
    TradeStatus.CANCELLED: AnswerStatus.CANCELLED,
    TradeStatus.CANCEL_AGREED: AnswerStatus.CANCELLED,
}


def status_of(result: Result, role: Role, funds: list[FundState], *, whole: bool) -> AnswerStatus:
    """Return a message's status: the trade's if it covers the block (`whole`), else that of its funds."""
    if result.requests:
        return AnswerStatus.CALCULATED
    if result.change is not None and (status := _of_change(result.change, role)) is not None:
        return status
    # Only the counterparty has cancelled, so this side's message stands alone again.
    if result.status is TradeStatus.CANCELLED and role is not result.cancelled_by:
        return AnswerStatus.UNMATCHED
    if result.status in (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED, TradeStatus.UNMATCHED):
        return _TRADE_ANSWER[result.status]
    return _of_block(result, funds) if whole else _of_funds(funds)


def _of_block(result: Result, funds: list[FundState]) -> AnswerStatus:
    """Return the status of a message about the block, which is matched only once the trade is agreed."""
    if result.block.status is ComponentStatus.MISMATCHED:
        return AnswerStatus.MISMATCHED
    statuses = {fund.status for fund in funds}
    if ComponentStatus.MISMATCHED in statuses:
        # The rejection of a whole allocation is recorded on each fund, but is about the block.
        is_refused = all(map(_is_refused_with_all, funds))
        return AnswerStatus.MISMATCHED if is_refused else AnswerStatus.FUNDS_MISMATCHED
    if result.status is not TradeStatus.MATCH_AGREED:
        return _TRADE_ANSWER.get(result.status, AnswerStatus.FUNDS_MISMATCHED)
    if ComponentStatus.WITHIN_TOLERANCE in statuses | {result.block.status}:
        return AnswerStatus.WITHIN_TOLERANCE
    return AnswerStatus.MATCHED


def _of_funds(funds: list[FundState]) -> AnswerStatus:
    """Return the status of a message about some funds, which is that of the worst."""
    statuses = {fund.status for fund in funds}
    if ComponentStatus.MISMATCHED in statuses:
        return AnswerStatus.FUNDS_MISMATCHED
    if not statuses or not all(status.is_matched for status in statuses):
        return AnswerStatus.PENDING
    if ComponentStatus.WITHIN_TOLERANCE in statuses:
        return AnswerStatus.WITHIN_TOLERANCE
    return AnswerStatus.MATCHED


def _is_refused_with_all(fund: FundState) -> bool:
    """Return whether the counterparty rejected this fund as part of the whole allocation."""
    return any(
        ALL_REFUSED in (d.broker[: len(ALL_REFUSED)], d.investor[: len(ALL_REFUSED)])
        for d in fund.differences
    )


_CHANGE_ANSWER = {
    (True, True): (AnswerStatus.CANCEL_REQUESTED, AnswerStatus.CANCEL_REFUSED),
    (True, False): (AnswerStatus.CANCEL_ASKED, None),
    (False, True): (AnswerStatus.AMEND_REQUESTED, AnswerStatus.AMEND_REFUSED),
    (False, False): (AnswerStatus.AMEND_ASKED, None),
}
"""The statuses while pending and once rejected, by (is a full cancellation, is the requester)."""


def _of_change(change: ChangeState, role: Role) -> AnswerStatus | None:
    """Return a side's status for a change after match agreed; None if the trade's status applies."""
    waiting, refused = _CHANGE_ANSWER[change.cancels, role is change.by]
    return refused if change.refused else waiting
