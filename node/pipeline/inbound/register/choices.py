"""Decide which holder a citation means, and whether a reference or a block name recurs.

A change may carry its day of sending or a corrected trade date. So the other terms choose its holder, and
the trade date can only put that choice in doubt. For example, J1 is 700 shares on Monday and 450 on Tuesday.
A cancellation of J1 for 700 shares means Monday's, whatever its date. If both were 700, it is in doubt.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import date
from enum import Enum, auto
from functools import cached_property

from node.pipeline.inbound.register.claims import DEAL, Claim, Term, has_same_amounts, list_differences


class HolderState(Enum):
    """What has become of a holder."""

    SUBMITTED = auto()  # it is in the outbox, or matching has accepted it
    WAITING = auto()  # for an unknown code, or for its other parts
    REJECTED = auto()  # or ended while it waited


@dataclass(frozen=True, eq=False)
class Holder:
    """An earlier message or block with a name. name: on the ledger.

    claim: of a cancellation or response, it has the terms of the trade that it is about.
    is_recent: it came on the firm's same working day. is_own: its sender has also sent the new message.
    The functions read further facts, which few decisions need. list_others: its other versions or parts.
    is_live: its author has not cancelled it. is_accepted: the counterparty has accepted all of it.
    """

    name: str
    claim: Claim
    state: HolderState = HolderState.SUBMITTED
    is_recent: bool = True
    is_own: bool = True
    list_others: Callable[[], Sequence[Claim]] = tuple
    is_live: Callable[[], bool] = lambda: True
    is_accepted: Callable[[], bool] = lambda: False

    @cached_property
    def versions(self) -> tuple[Claim, ...]:
        """All that was stated under its name. A system may repeat the terms of any."""
        return (self.claim, *self.list_others())

    def has_date(self, day: date | None) -> bool:
        """Return whether it has or had this trade date."""
        return day is not None and any(one.trade.trade_date == day for one in self.versions)

    def settles_on(self, day: date | None) -> bool:
        """Return whether it has or had this settlement date."""
        return day is not None and any(one.trade.settlement_date == day for one in self.versions)

    def compare(self, claim: Claim) -> frozenset[Term]:
        """List a message's differences from the nearest version."""
        return min((list_differences(claim, one) for one in self.versions), key=len)


@dataclass(frozen=True, slots=True)
class OneHolder:
    """The one holder that a citation means."""

    holder: Holder


@dataclass(frozen=True, slots=True)
class Unclear:
    """A citation fits several holders, or none. between: those that it may mean."""

    between: tuple[Holder, ...]


class Use(Enum):
    """How a message relates to an earlier holder of its own reference or block name."""

    SAME = auto()  # it keeps that name: later stages find a resend, a new version or a reused reference
    RECURS = auto()  # it is another message, and needs another name
    MOVES_DATE = auto()  # it is marked as new, but may correct that trade's date


def choose_changed(change: Claim, holders: Sequence[Holder]) -> OneHolder | Unclear:
    """Choose among at least one holder the message that a replacement or cancellation means."""
    day = change.trade.trade_date
    # A stopped message's terms may be unknown. It would fit everything, so only its date speaks for it.
    holders = [one for one in holders if one.claim.trade.isin or not day or one.has_date(day)] or holders
    # A replacement may have got the same reference as the message that it has replaced.
    replaced = {_identify(one, name) for one in holders if _is_replacement(one) for name in one.claim.changed}
    holders = [one for one in holders if _identify(one, one.name) not in replaced] or holders
    if len(holders) == 1:
        return _check_only_holder(change, holders[0])
    fewest = min(len(one.compare(change)) for one in holders)
    nearest = [one for one in holders if len(one.compare(change)) == fewest]
    # Without a date, it may also repeat the cancellation that has ended the other.
    if day is not None:
        nearest = _narrow(nearest, lambda one: one.is_live())
    # A replacement that changes figures and keeps both dates is no correction of another holder's date.
    if fewest and not change.is_cancellation:
        nearest = _narrow(nearest, lambda one: _has_both_dates(change, one))
    if len(nearest) > 1:
        return Unclear(tuple(nearest))
    best = nearest[0]
    rivals = [one for one in holders if one is not best and _is_rival(change, one, best) and one.is_live()]
    if rivals or not _fits(change, best):
        return Unclear((best, *rivals))
    return OneHolder(best)


def _identify(holder: Holder, name: str) -> tuple[str, str]:
    return holder.claim.trade.counterparty, name


def _is_replacement(holder: Holder) -> bool:
    return holder.state is HolderState.SUBMITTED and holder.claim.is_statement


def _check_only_holder(change: Claim, holder: Holder) -> OneHolder | Unclear:
    """Let a change have other dates or other terms, but not both: its own trade may never have arrived."""
    day, differences = change.trade.trade_date, holder.compare(change) - {Term.COUNTERPARTY}
    # Another order's number, with figures of its own, is not a mistake in one field: the reference is.
    is_unlike = {Term.PRICE, Term.QUANTITY if change.is_cancellation else Term.FUNDS} <= differences
    if Term.ORDER in differences and (is_unlike or (change.is_cancellation and Term.FUNDS in differences)):
        return Unclear((holder,))
    if holder.has_date(day) or holder.state is not HolderState.SUBMITTED:
        return OneHolder(holder)
    if day is None:
        return _check_numbers(change, holder)
    # A day of sending, or a mistyped trade date, leaves the settlement date as it was.
    if holder.settles_on(change.trade.settlement_date):
        differences &= DEAL
    return Unclear((holder,)) if differences else OneHolder(holder)


def _check_numbers(claim: Claim, holder: Holder) -> OneHolder | Unclear:
    """Let no other order or block number contradict a citation that has no date to speak for its holder."""
    is_dated = holder.has_date(claim.trade.trade_date)
    is_other = not is_dated and not holder.compare(claim).isdisjoint((Term.ORDER, Term.BLOCK))
    return Unclear((holder,)) if is_other else OneHolder(holder)


def _has_both_dates(change: Claim, holder: Holder) -> bool:
    return holder.has_date(change.trade.trade_date) and holder.settles_on(change.trade.settlement_date)


def _is_rival(change: Claim, other: Holder, best: Holder) -> bool:
    """Return whether a change's dates speak for another holder than the one that its terms are nearest to."""
    day, settles = change.trade.trade_date, change.trade.settlement_date
    # A cancellation repeats its trade. If it does so exactly, its date is that of the sending.
    if change.is_cancellation:
        return bool(best.compare(change)) and other.has_date(day) and not best.has_date(day)
    differences = other.compare(change)
    # A replacement would have to correct the security or side, and more besides.
    if len(differences) > 1 and not differences.isdisjoint(DEAL):
        return False
    if best.has_date(day):  # that may be the day of sending, which leaves the settlement date as it was
        return other.settles_on(settles) and not best.settles_on(settles)
    return other.has_date(day)


def _fits(change: Claim, best: Holder) -> bool:
    """Return whether the nearest of several holders is near enough. An older or a lost one may be meant."""
    differences = best.compare(change)
    if best.has_date(change.trade.trade_date) or not differences:
        return True
    return best.settles_on(change.trade.settlement_date) and differences.isdisjoint(DEAL)


def choose_answered(response: Claim, holders: Sequence[Holder]) -> OneHolder | Unclear:
    """Choose among at least one holder the message that a response means.

    A response corrects nothing, and most repeat only the trade date. So that date counts as a term.
    """
    if len(holders) == 1:
        return _check_numbers(response, holders[0])
    fitting = [one for one in holders if not one.compare(response)]
    if (day := response.trade.trade_date) is not None:
        fitting = [one for one in fitting if one.has_date(day)]
    fitting = _narrow(fitting, lambda one: one.is_live())
    if response.is_acceptance and fitting[1:]:
        awaiting = [one for one in fitting if not one.is_accepted()]
        # It adds nothing to any of them. It may be a resend, which only the first use can have had.
        if not awaiting:
            return OneHolder(min(fitting, key=lambda one: one.name))
        # A second acceptance is no use. But a dated one has no reference, so it may be an unseen resend.
        if day is None:
            fitting = awaiting
    return OneHolder(fitting[0]) if len(fitting) == 1 else Unclear(tuple(fitting or holders))


def compare_uses(claim: Claim, day: date | None, holder: Holder) -> Use:
    """Compare a message with an earlier holder of its own reference. day: of the trade that it is about."""
    is_same_day = day is None or holder.has_date(day) or holder.claim.trade.trade_date is None
    if holder.state is not HolderState.SUBMITTED or (is_same_day and holder.is_recent):
        return Use.SAME if is_same_day else Use.RECURS
    # A table's keys stand for its rows, which a later file may repeat, change or cancel.
    if is_same_day and claim.is_table:
        return _compare_late_booking(claim, holder)
    # Through another provider, only its content shows a resend.
    if is_same_day and claim.trade.kinds == holder.claim.trade.kinds and _repeats(claim, holder):
        return Use.SAME
    # The reference of a change or response says nothing about the trade. A counter restarts by the calendar.
    if claim.changed or claim.answered or not (claim.is_statement and holder.claim.is_statement):
        return Use.RECURS
    return _compare_late_booking(claim, holder) if is_same_day else _compare_other_day(claim, holder)


def _repeats(claim: Claim, holder: Holder) -> bool:
    cites_same = (claim.changed, claim.answered) == (holder.claim.changed, holder.claim.answered)
    return cites_same and (not claim.is_statement or has_same_amounts(claim, holder.claim))


def _compare_late_booking(claim: Claim, holder: Holder) -> Use:
    """Compare a trade that is booked on a later day with one of its own trade date."""
    differences = holder.compare(claim)
    # A table is compared row by row, also with trades that it has cancelled.
    if claim.restates or (claim.is_table and Term.SECURITY not in differences):
        return Use.SAME
    # With the same deal, or with only that changed, it may be a correction that lacks its mark.
    may_correct = differences.isdisjoint(DEAL) or differences <= DEAL
    return Use.SAME if may_correct and holder.is_live() else Use.RECURS


def _compare_other_day(claim: Claim, holder: Holder) -> Use:
    """Tell the next day's trade from a correction of the trade date that lacks its mark."""
    differences = holder.compare(claim)
    if not differences.isdisjoint(DEAL):
        return Use.RECURS
    keeps_settlement = holder.settles_on(claim.trade.settlement_date)
    if claim.restates:  # its rows change in place
        return Use.SAME if keeps_settlement or holder.is_recent or not differences else Use.RECURS
    # The same trade on two days would settle on two days, and would not be sent on one.
    is_suspect = Term.PRICE not in differences if keeps_settlement else holder.is_recent and not differences
    return Use.MOVES_DATE if is_suspect and holder.is_live() else Use.RECURS


def compare_blocks(claim: Claim, block: Holder) -> Use:
    """Compare a message with a block or message whose name it links to."""
    differences = block.compare(claim)
    if block.has_date(claim.trade.trade_date):
        return Use.SAME if block.is_recent or Term.SECURITY not in differences else Use.RECURS
    if block.is_own and not block.is_live():  # the firm may be rebooking it with the right date
        return Use.SAME if _may_be_misdated(claim, block) else Use.RECURS
    if block.is_own:
        return _compare_other_day(claim, block)
    # If the firms disagree about the trade date, the link shows them the break.
    return Use.SAME if _may_be_misdated(claim, block) and not block.is_accepted() else Use.RECURS


def _may_be_misdated(claim: Claim, block: Holder) -> bool:
    is_near = block.is_recent or block.settles_on(claim.trade.settlement_date)
    return is_near and block.compare(claim).isdisjoint(DEAL)


def _narrow(holders: list[Holder], test: Callable[[Holder], bool]) -> list[Holder]:
    """Keep the holders that pass a test, unless none does."""
    return [one for one in holders if test(one)] or holders if holders[1:] else holders
