"""The rule that no agreed trade may contradict what one of its firms has last said.

Silence contradicts nothing, because a firm may only affirm, accept or consent. So the rule looks for a line
that the firm has withdrawn, or for one that it still states and that no trade has.

For example, a manager allocates 600 and 400, the broker confirms, and the manager corrects to 500 and 500.
Another desk then affirms the first confirmations. The trade is agreed, on lines that are withdrawn.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from decimal import localcontext
from enum import IntEnum
from functools import cached_property
from typing import Final, NamedTuple, TypeAlias

from canonical.base import Term
from canonical.journal.acceptance import Acceptance
from canonical.journal.assignment import Assignment, TradeFund
from canonical.journal.consents import (
    find_departure,
    find_overruling,
    gives_up_break,
    is_repeated,
    outlasts_rebooking,
)
from canonical.journal.deal import Deal, StatedLine, Trade, replay_deal
from canonical.journal.entry import AgreedLine, Entry, Line, Subject
from canonical.journal.objections import Objection, ObjectionCheck
from canonical.journal.raises import find_raise
from canonical.journal.reports import find_shortfalls, total_trade
from canonical.journal.stances import NEGATIVE, StanceKind
from canonical.journal.withdrawals import Withdrawals
from canonical.journal.working_orders import UncoveredOrder, find_uncovered
from canonical.message import Role
from canonical.release.arithmetic import CONTEXT
from canonical.rules import Rules

AccountLookup: TypeAlias = Callable[[str, Role, str], str | None]
"""Gives a firm's safekeeping account in a trade, by trade, firm and fund; None if it is not known."""


class Cause(Term):
    """The way in which a firm's message contradicts a trade."""

    CANCELLED = "cancelled"
    REPLACED = "replaced"
    OTHER_FIGURES = "other_figures"
    RAISED = "raised"  # an affirmation that may be automatic has raised or added a fund
    OTHER_AMOUNT = "other_amount"
    OTHER_ACCOUNT = "other_account"
    REPORT_CHANGED = "report_changed"  # a bust or correction
    OUTSIDE_ORDER = "outside_order"  # the trade exceeds its order, or has a price beyond those of its fills
    NOTICE_CANCELLED = "notice_cancelled"  # the notice names no execution, so this may be no bust
    REFUSED = "refused"  # the counterparty has refused the firm's request
    OBJECTED = "objected"  # a negative response to the agreed figures
    CHANGE_REJECTED = "change_rejected"  # the firm's correction or cancellation was not accepted


OBJECTIONS: Final = (Cause.OBJECTED, Cause.CHANGE_REJECTED)
"""The causes whose conflict names the message that is objected to, and has no figures of the objection."""


class Effect(IntEnum):
    """The consequence of a conflict. Each includes those before it."""

    ANSWER = 1  # the firm has accepted the difference, so only the answer to its message mentions it
    SHOW = 2  # in the work queue
    HOLD = 3  # the trade's unsent instructions


class Figures(NamedTuple):
    """A line with the terms of its message or trade."""

    subject: Subject
    line: Line


class Conflict(NamedTuple):
    """A contradiction between a trade and a firm's message `reference`. stated: None if nothing is left.

    position: of the last entry that it rests on. sources: of that message, and of the one that has ended it.
    is_tied: a result, an order number or a reference ties the message to the trade. Else it resembles it.
    cancels: the objection is a rejected cancellation. content: that of its `Stance`.
    """

    trade: str
    firm: Role
    cause: Cause
    effect: Effect
    position: int
    reference: str
    agreed: Figures
    stated: Figures | None = None
    sources: tuple[str, ...] = ()
    is_tied: bool = True
    cancels: bool = False
    content: str = ""


def find_conflicts(
    entries: Sequence[Entry], rules: Rules, find_account: AccountLookup, only: str | None = None
) -> list[Conflict]:
    """List the conflicts of a deal's agreed trades, the gravest first. only: one trade's id."""
    with localcontext(CONTEXT):
        deal = replay_deal(entries)
        lines = _assign_lines(deal, rules)
        conflicts = list(_check_deal(deal, lines, find_account, only))
        if any(one.stances for one in entries):
            check = ObjectionCheck(entries, deal, lines)
            conflicts += (
                _describe_objection(one) for each in _list_trades(deal, only) for one in check.run(each)
            )
        if any(one.total for one in entries):
            conflicts += (
                _describe_uncovered(each, one)
                for each in _list_trades(deal, only)
                for one in find_uncovered(entries, deal, each)
            )
        if refused := [one for one in _list_trades(deal, only) if one.refusals or one.refused_funds]:
            asked = replay_deal(entries, with_refused=True)
            unmet = _check_deal(asked, _assign_lines(asked, rules), find_account, only)
            conflicts += _list_refusals(refused, sorted(unmet, key=_rank))
    return sorted(conflicts, key=_rank)


def _assign_lines(deal: Deal, rules: Rules) -> dict[Role, Assignment]:
    return {role: Assignment(deal, role, rules) for role in Role}


def _describe_objection(found: Objection) -> Conflict:
    entry, stance, fund = found
    cause = Cause.OBJECTED if stance.kind in NEGATIVE else Cause.CHANGE_REJECTED
    agreed = Figures(fund.revision.subject, fund.agreed.line)
    names = (stance.reference, agreed, agreed, (entry.source,))
    cancels = stance.kind is StanceKind.CANCELS
    conflict = Conflict(fund.trade.id, entry.author, cause, Effect.HOLD, entry.position, *names)
    return conflict._replace(cancels=cancels, content=stance.content)


def _describe_uncovered(trade: Trade, found: UncoveredOrder) -> Conflict:
    subject = trade.revisions[-1].subject
    stated = Figures(subject, found.reported) if found.reported is not None else None
    cause = Cause.REPORT_CHANGED if found.change.changes else Cause.OUTSIDE_ORDER
    reference = found.change.changes or found.change.reference
    names = (reference, Figures(subject, total_trade(trade)), stated, (found.by.source,))
    return Conflict(trade.id, Role.BROKER, cause, Effect.HOLD, found.by.position, *names)


def _rank(conflict: Conflict) -> tuple[int, bool, bool, int]:
    """Order by effect, the trade's own messages first. One in force says more than the withdrawn one."""
    is_in_force = conflict.cause in (Cause.OTHER_FIGURES, Cause.RAISED)
    return -conflict.effect, not conflict.is_tied, not is_in_force, -conflict.position


def _list_refusals(trades: Sequence[Trade], unmet: Sequence[Conflict]) -> Iterator[Conflict]:
    """Yield the refused requests. unmet: the conflicts that there are if those count as their authors' word.

    After a refusal the agreed terms stand, so nothing is held. But the firm's books may still differ.
    """
    for trade in trades:
        last = trade.revisions[-1]
        whole = Figures(last.subject, total_trade(trade))
        lost = _find_lost_funds(trade)
        for firm, position in (lost | trade.refusals).items():
            # These outlast an amendment that has not done what the firm asked for.
            versions = [
                (one.agreed, one.stated) for one in unmet if (one.trade, one.firm) == (trade.id, firm)
            ]
            # The request was about something that the journal does not have, such as a condition.
            if not versions and (last.position < position or firm in lost):
                versions = [(whole, whole)]
            for agreed, stated in versions:
                yield Conflict(trade.id, firm, Cause.REFUSED, Effect.SHOW, position, "", agreed, stated)


def _find_lost_funds(trade: Trade) -> dict[Role, int]:
    """Return, by firm, the position of a refused rebooking whose fund has left the trade.

    The counterparty has accepted only the cancellation, although both firms may still book the fund.
    """
    funds = [{one.line.fund for one in revision.funds} for revision in trade.revisions]
    gone = set[str]().union(*funds) - funds[-1]
    return {firm: position for (firm, stated), position in trade.refused_funds.items() if stated & gone}


def _list_trades(deal: Deal, only: str | None) -> list[Trade]:
    return [one for one in deal.trades.values() if one.is_agreed and only in (None, one.id)]


def _check_deal(
    deal: Deal, lines: Mapping[Role, Assignment], find_account: AccountLookup, only: str | None
) -> Iterator[Conflict]:
    trades = _list_trades(deal, only)
    for role in (one for one in Role if deal.lines[one]):
        for trade in trades:
            yield from _TradeCheck(deal, lines[role], trade, find_account).run()
    for trade in trades:
        subject = trade.revisions[-1].subject
        for report, by, reported in find_shortfalls(deal, trade):
            is_notice = report.is_cancelled and not report.statement.is_execution
            yield Conflict(
                trade.id,
                Role.BROKER,
                Cause.NOTICE_CANCELLED if is_notice else Cause.REPORT_CHANGED,
                Effect.HOLD,
                by.position,
                report.statement.references[0],
                Figures(subject, total_trade(trade)),
                Figures(subject, reported) if reported is not None else None,
                (report.entry.source, by.source),
            )


class _TradeCheck:
    """The comparison of one trade with one firm's lines."""

    def __init__(self, deal: Deal, lines: Assignment, trade: Trade, find_account: AccountLookup) -> None:
        self._deal, self._lines, self._trade, self._find_account = deal, lines, trade, find_account
        self._revision, self._is_investor = trade.revisions[-1], lines.role is Role.INVESTOR
        self._resembling = dict[int, bool]()  # by a message's position
        self._history = dict[str, list[TradeFund]]()
        for revision in trade.revisions:
            for agreed in revision.funds:
                self._history.setdefault(agreed.line.fund, []).append(TradeFund(trade, revision, agreed))

    def run(self) -> Iterator[Conflict]:
        """Yield the conflicts of each fund."""
        for agreed in self._revision.funds:
            fund = TradeFund(self._trade, self._revision, agreed)
            if backing := self._lines.backing.get(fund.key):
                yield from self._check_backed(fund, backing[-1])
                continue
            found = list(self._check_unbacked(fund))
            further = (*self._check_revived(fund), *self._check_raised(fund))
            found += [one for one in further if not _is_implied(one, found)]
            yield from found
            agreed_lines = [one for one in self._list_stated(fund) if one.was_agreed]
            departed = self._check_departed(fund, agreed_lines, Cause.OTHER_FIGURES)
            yield from (one for one in departed if not _is_implied(one, found))

    def _check_departed(self, fund: TradeFund, own: Sequence[StatedLine], cause: Cause) -> Iterator[Conflict]:
        """Yield the line in force from which a system's affirmation or consent has departed."""
        by = find_departure(self._lines, fund, own) if own else None
        # An affirmation is always the investor's.
        if by is not None and (self._is_investor or not by.agreed.affirmed_at):
            found = self._describe(fund, own[-1], cause, Effect.HOLD)
            yield found._replace(position=max(found.position, by.revision.position))

    def _list_stated(self, fund: TradeFund) -> list[StatedLine]:
        return self._list_meant(fund, self._by_fund.get(fund.key[1], ()))

    def _check_unbacked(self, fund: TradeFund) -> Iterator[Conflict]:
        """Yield the lines that speak against a fund whose figures the firm does not state."""
        for one in self._list_candidates(fund):
            if one.ended_by is None:
                yield from self._check_stated(fund, one)
            elif self._is_withdrawn(fund, one, one.ended_by):
                yield self._describe_withdrawal(fund, one, one.ended_by)
        yield from self._check_amended(fund)
        for one in self._list_reconfirmed(fund):
            yield self._describe(fund, one, Cause.OTHER_FIGURES, self._weigh(fund, one))

    def _check_raised(self, fund: TradeFund) -> Iterator[Conflict]:
        """Yield a fund that an affirmation has raised or added, if the firm has stated the trade."""
        if not self._is_investor:
            return
        same = self._list_stated(fund)
        raised = find_raise(self._lines, fund, same)
        if raised is None:
            return
        # An open line of another fund that only resembles the trade does not say which funds the trade has.
        others = (one for one in self._last_lines if one.trade is not None or one.is_linked(self._trade))
        position = raised.revision.position
        # A firm that had stated nothing yet has only affirmed. Its later lines are judged by themselves.
        earlier = [one for one in same or self._list_meant(fund, others) if one.entry.position < position]
        if not earlier:
            return
        # A link without the setting may rely on its affirmations to accept other figures.
        effect = Effect.HOLD if raised.agreed.acceptance is Acceptance.AUTOMATIC else Effect.SHOW
        found = self._describe(fund, earlier[-1], Cause.RAISED, effect)
        yield found._replace(position=position, stated=found.stated if same else None)

    def _list_meant(self, fund: TradeFund, lines: Iterable[StatedLine]) -> list[StatedLine]:
        """List the lines in force for the trade: its own, or a cancelled trade's, or else open ones."""
        meant = [one for one in lines if one.ended_by is None and self._may_mean(fund, one)]
        return (
            [one for one in meant if one.trade is self._trade]
            or [one for one in meant if one.trade is not None and self._may_rebook(fund, one, one.trade)]
            or [one for one in meant if one.trade is None]
        )

    def _may_rebook(self, fund: TradeFund, own: StatedLine, cancelled: Trade) -> bool:
        """Return whether the trade may take the place of a cancelled one, whose line is still in force."""
        is_later = any(one.position < self._trade.revisions[0].position for one in cancelled.revisions[:1])
        if not is_later or own.statement.subject.side is not self._revision.subject.side:
            return False
        # An equal price alone is too common. With an equal quantity, the shares have moved to another fund.
        return own.is_linked(self._trade) or any(
            one.fund in self._history or one.quantity == fund.agreed.line.quantity
            for one in own.statement.lines
        )

    @cached_property
    def _last_lines(self) -> list[StatedLine]:
        """One line in force of each message that may concern the trade, for each trade that has its lines."""
        lines = (one for same in self._by_fund.values() for one in same if one.ended_by is None)
        return list({(one.entry.position, one.trade): one for one in lines}.values())

    def _list_reconfirmed(self, fund: TradeFund) -> list[StatedLine]:
        """List the lines that were open when the trade was agreed, and that a later trade has taken.

        The broker may have sent its correction as new, which must not release the wrong trade.
        """
        agreed = fund.agreed.line
        found = (one for key in (agreed.quantity, agreed.fund) for one in self._taken.get(key, ()))
        # Each message is named once, by its line of this fund if it has one.
        return list({one.entry.position: one for one in found if self._may_mean(fund, one)}.values())

    @cached_property
    def _taken(self) -> dict[object, list[StatedLine]]:
        """The lines for `_list_reconfirmed`, by fund and by quantity."""
        found, start = dict[object, list[StatedLine]](), self._trade.revisions[0].position
        # The firm has stated this trade too, so its other lines were never meant for it.
        if self._has_stated:
            return found
        for one in self._lines.lines:
            if one.trade is None or not one.trade.is_agreed or one.is_apart(self._trade):
                continue
            if one.entry.position < start < one.trade.revisions[0].position:
                for key in (one.line.fund, one.line.quantity):
                    found.setdefault(key, []).append(one)
        return found

    def _check_backed(self, fund: TradeFund, own: StatedLine) -> Iterator[Conflict]:
        """Compare the net amount and account of a line that has the fund's quantity and price."""
        if self._lines.was_compared(own, fund):
            return
        # A line that is only a part of the fund, or its total in several trades, has no comparable amount.
        is_whole = own.line.quantity == fund.agreed.line.quantity
        if is_whole and not self._lines.has_amount(own.line, fund):
            if self._is_last_word(fund, own):
                yield self._describe(fund, own, Cause.OTHER_AMOUNT, Effect.HOLD)
            else:
                yield from self._check_departed(fund, [own], Cause.OTHER_AMOUNT)

        # A message that the record names supplies the account itself.
        if own.line.account is None or own.entry.source in self._revision.sources:
            return
        # If no message of the trade has the account, the firm's first line shows that of its SSI.
        account = self._find_account(self._trade.id, self._lines.role, own.line.fund)
        account = account or next((one.line.account for one in self._list_corrected(own)), None)
        if account not in (None, own.line.account):
            agreed = AgreedLine(fund.agreed.line._replace(account=account))
            yield self._describe(fund._replace(agreed=agreed), own, Cause.OTHER_ACCOUNT, Effect.HOLD)

    def _is_last_word(self, fund: TradeFund, own: StatedLine) -> bool:
        """Return whether a line's amount prevails even over a decision to accept other charges."""
        history = self._history[own.line.fund]
        # The trade has had this amount since, so the present one has had the firm's consent.
        start = self._trade.list_since(own.entry.position)[0].position
        if any(self._lines.has_amount(own.line, one) for one in history if one.revision.position >= start):
            return False
        first = next(one for one in history if one.agreed.line == fund.agreed.line)
        accepted_at = first.agreed.affirmed_at or first.revision.position
        return own.entry.position > accepted_at or self._is_later_correction(first, own)

    def _is_later_correction(self, fund: TradeFund, own: StatedLine) -> bool:
        """Return whether a line changes the firm's figures after the counterparty had sent its own."""
        confirmed_at = self._deal.positions.get(fund.agreed.origin, fund.revision.position)
        if own.entry.position < confirmed_at:
            return False
        corrected = self._list_corrected(own)
        if not corrected:
            return bool(own.entry.endings)  # the correction has brought the fund into the deal
        before = corrected[-1]
        return (before.statement.subject, before.line) != (own.statement.subject, own.line)

    def _list_corrected(self, own: StatedLine) -> list[StatedLine]:
        """List the fund's lines that the firm had replaced or cancelled when it stated this one."""
        same = (one for one in self._by_fund.get(own.line.fund, ()) if one.trade in (None, self._trade))
        return [one for one in same if one.ended_by and one.ended_by.position <= own.entry.position]

    @cached_property
    def _by_fund(self) -> dict[str, list[StatedLine]]:
        """The lines that may concern the trade: not those of other orders, or of other agreed trades."""
        found = dict[str, list[StatedLine]]()
        for one in self._lines.lines:
            is_taken = one.trade is not None and one.trade is not self._trade and one.trade.is_agreed
            if not is_taken and not one.is_apart(self._trade):
                found.setdefault(one.line.fund, []).append(one)
        return found

    @cached_property
    def _strays(self) -> list[StatedLine]:
        """One line of each message, among the lines that no trade has ever had."""
        lines = (one for same in self._by_fund.values() for one in same if not one.was_agreed)
        return list({one.entry.position: one for one in lines if one.line.fund not in self._history}.values())

    def _list_candidates(self, fund: TradeFund) -> list[StatedLine]:
        """List the fund's own lines, and from other messages a fund that may have been meant instead."""
        same = self._by_fund.get(fund.agreed.line.fund, [])
        known = {one.entry.position for one in same}
        return [*same, *(one for one in self._strays if one.entry.position not in known)]

    def _check_stated(self, fund: TradeFund, own: StatedLine) -> Iterator[Conflict]:
        """Yield a line in force that no trade has had, beside a fund that the firm has not stated."""
        if own.trade is None or own.trade is self._trade:
            is_open = not own.was_agreed
        else:
            is_open = self._is_investor and outlasts_rebooking(self._lines, fund, own, own.trade)
        if is_open and self._may_mean(fund, own):
            yield self._describe(fund, own, Cause.OTHER_FIGURES, self._weigh(fund, own))

    def _check_amended(self, fund: TradeFund) -> Iterator[Conflict]:
        """Yield a line that was agreed, if the affirmation of an amendment is no consent to change it."""
        if not self._is_investor or not self._kept:
            return
        own = self._kept.get(fund.key[1]) or next(reversed(self._kept.values()))
        if by := find_overruling(self._deal, self._lines, self._history[fund.key[1]], own):
            found = self._describe(fund, own, Cause.OTHER_FIGURES, Effect.HOLD)
            yield found._replace(position=by.position)

    @cached_property
    def _kept(self) -> dict[str, StatedLine]:
        """Each fund's last line in force whose figures the trade has had."""
        own = (one for one in self._lines.lines if one.trade is self._trade and one.was_agreed)
        return {one.line.fund: one for one in own if one.ended_by is None}

    @cached_property
    def _has_consented(self) -> bool:
        """Whether the firm still states all funds of an earlier revision."""
        return any(
            all(one.line.fund in self._kept for one in old.funds) for old in self._trade.revisions[:-1]
        )

    def _may_mean(self, fund: TradeFund, own: StatedLine) -> bool:
        """Return whether a line with other figures may be about this trade."""
        if own.trade is self._trade or own.entry.source in self._trade.replies:
            return True
        # The firm has its lines for this trade, so this one is for another, such as the order's next slice.
        if self._has_consented:
            return False
        if own.is_linked(self._trade):
            return True
        stated, agreed = own.statement.subject, self._revision.subject
        # The line is here only because it has replaced one of this deal.
        if (stated.security, stated.trade_date) != (agreed.security, agreed.trade_date):
            return False
        line = fund.agreed.line
        # A firm may buy and sell on one day, so only the same fund and quantity suggest a mistaken side.
        if stated.side is not agreed.side:
            return (own.line.fund, own.line.quantity) == (line.fund, line.quantity)
        if own.entry.position not in self._resembling:
            self._resembling[own.entry.position] = self._resembles(own.entry)
        return self._resembling[own.entry.position]

    def _resembles(self, entry: Entry) -> bool:
        """Return whether a message shares a fund or a price with the trade. Equal lots are too common."""
        lines, funds = [line for one in entry.statements for line in one.lines], self._revision.funds
        if any(one.fund in self._history for one in lines):
            return True
        agreed = {one.line.price: TradeFund(self._trade, self._revision, one) for one in funds}
        stated = {one.price: one for one in lines}
        return any(self._lines.has_price(one, fund) for one in stated.values() for fund in agreed.values())

    def _weigh(self, fund: TradeFund, own: StatedLine) -> Effect:
        """Decide whether an affirmation has overruled a line with other figures."""
        stated, agreed = own.statement.subject, self._revision.subject
        # Nobody means to accept a sale for a purchase, or one security for another.
        if (stated.side, stated.security) != (agreed.side, agreed.security):
            return Effect.HOLD
        # Only an investor affirms, and only a later affirmation overrules a line.
        later = (one for one in self._history[fund.key[1]] if one.agreed.affirmed_at > own.entry.position)
        affirmed = next(later, None)
        if affirmed is None or not self._is_investor:
            return Effect.HOLD
        # The affirmation may have crossed the correction, as when another desk or a custodian affirms.
        if self._is_later_correction(affirmed, own):
            return Effect.HOLD
        match affirmed.agreed.acceptance:
            case Acceptance.DELIBERATE:
                return Effect.ANSWER
            case Acceptance.UNDECLARED:
                # The link may rely on its affirmations to accept other figures.
                return Effect.SHOW
            case _:
                # A system has not compared them, and a user sees only the lines that are paired.
                return Effect.HOLD

    def _is_withdrawn(self, fund: TradeFund, own: StatedLine, by: Entry) -> bool:
        """Return whether an ended line speaks against a fund that the firm does not state any more.

        own: the line. by: the firm's entry that has ended it. `own.trade` and `own.was_agreed` come from
        `Assignment`, which gives a trade the lines that have had its figures, even ended ones.

        For example, a manager allocates at position 1, the broker confirms 600 for fund A at 2, and the
        manager ends its allocation at 3. Its system affirms at 4, so the trade is agreed on 600 for A.
        `since` has that one revision of the fund. All prices are equal, and no message names an order.

            allocated   at 3              result   because
            A 600       cancelled         True     the line is equal, and the manager has given it up
            A 600       replaced, A 500   True     the line is equal, and a new allocation has replaced it
            A 500       replaced, A 400   False    the line differs, so `_check_stated` judges the new one
            C 600       cancelled         True     the line differs, but stood when the broker confirmed

        Had the manager cancelled C 600 before the broker confirmed, the result would be False: nothing then
        ties that line to this trade (`_was_rival`).
        """
        revisions = self._trade.list_since(by.position)
        since = [one for one in self._history[fund.key[1]] if one.revision.position >= revisions[0].position]
        # The trade has done without the fund since, and has regained it by consent.
        if len(since) < len(revisions) and self._history[fund.key[1]][0].revision.position < by.position:
            return False
        is_equal = own.line.fund == fund.key[1] and all(self._lines.is_equal(own, one) for one in since)

        # The line has ended with another trade. It counts only if that very line is then confirmed anew.
        if own.trade is not None and own.trade is not self._trade:
            is_same = is_equal or (not own.was_agreed and is_repeated(fund, own.trade))
            return is_same and own.is_cancelled and self._revives(own.trade, by)
        if own.is_cancelled and any(gives_up_break(self._lines, one, own, by) for one in since):
            return False
        if is_equal:
            # A notice in its place keeps the block, and leaves the funds to a calculation or an acceptance.
            return own.is_cancelled or any(one.lines[0].fund for one in by.statements)
        # Other figures that were replaced or rebooked are judged by the new line.
        if not own.is_cancelled or any(one.ended_by is None for one in self._lines.list_owned(fund)):
            return False
        # Cancelling a line that differs must not release the trade.
        return self._may_mean(fund, own) and (own.is_linked(self._trade) or self._was_rival(fund, own, by))

    def _was_rival(self, fund: TradeFund, own: StatedLine, by: Entry) -> bool:
        """Return whether a cancelled line was about this trade, although no reference says so."""
        first = self._history[fund.key[1]][0]
        # It came after the agreement, so with another quantity and price it was the fund's next order.
        if own.entry.position > first.revision.position:
            return own.line.quantity == fund.agreed.line.quantity or self._lines.has_price(own.line, fund)
        # It must still have been in force when the counterparty sent its figures.
        return by.position > self._deal.positions.get(first.agreed.origin, 0)

    def _check_revived(self, fund: TradeFund) -> Iterator[Conflict]:
        """Yield the withdrawn lines that a system's affirmation brings back in a trade of its own."""
        first = self._history[fund.key[1]][0]
        # An investor that has allocated this trade too has rebooked it, and is judged by those lines.
        if not self._is_investor or self._has_stated or first.agreed.acceptance in (None, Acceptance.STAFF):
            return
        # Any other link may rely on its affirmations to accept a rebooking.
        effect = Effect.HOLD if first.agreed.acceptance is Acceptance.AUTOMATIC else Effect.SHOW
        for code in (fund.key[1], *self._list_disputed(fund)):
            for own, by in self._withdrawals.iter_overruled(first, code):
                yield self._describe_withdrawal(fund, own, by)._replace(effect=effect)

    def _list_disputed(self, fund: TradeFund) -> list[str]:
        """List the other funds that the firm had allocated in a cancelled trade which this one may rebook."""
        lines = (one for one in self._strays if one.trade and self._may_rebook(fund, one, one.trade))
        return list(dict.fromkeys(one.line.fund for one in lines))

    @cached_property
    def _withdrawals(self) -> Withdrawals:
        return Withdrawals(self._lines, self._trade)

    @cached_property
    def _has_stated(self) -> bool:
        """Whether the firm has or had any line of this trade."""
        return any(one.trade is self._trade for one in self._lines.lines)

    def _revives(self, cancelled: Trade, by: Entry) -> bool:
        """Return whether the trade brings back one that the firm has cancelled with the entry `by`."""
        if by.position > self._trade.revisions[0].position:
            return False
        # The firm has asked for the cancellation itself.
        if by.position < (cancelled.ended_at or 0):
            return True
        # It has followed the counterparty, which rebooks by cancelling. But a rebooking changes something.
        before = {one.line for revision in cancelled.revisions[-1:] for one in revision.funds}
        return before == {one.line for one in self._revision.funds}

    def _describe_withdrawal(self, fund: TradeFund, own: StatedLine, by: Entry) -> Conflict:
        found = self._describe(fund, own, Cause.REPLACED if by.statements else Cause.CANCELLED, Effect.HOLD)
        new = (one for one in self._by_fund.get(own.line.fund, ()) if one.entry is by)
        return found._replace(
            position=max(found.position, by.position),
            stated=next((Figures(one.statement.subject, one.line) for one in new), None),
            sources=(own.entry.source, by.source),
        )

    def _describe(self, fund: TradeFund, own: StatedLine, cause: Cause, effect: Effect) -> Conflict:
        # An answer does not cover a fund that has joined the trade after it.
        position = max(own.entry.position, self._history[fund.key[1]][0].revision.position)
        return Conflict(
            self._trade.id,
            self._lines.role,
            cause,
            effect,
            position,
            own.statement.references[0],
            Figures(self._revision.subject, fund.agreed.line),
            Figures(own.statement.subject, own.line),
            (own.entry.source,),
            own.entry.position in self._tied,
        )

    @cached_property
    def _tied(self) -> set[int]:
        """The positions of the messages that are linked to the trade, and of their corrections."""
        found = set[int]()
        for one in self._lines.lines:
            if one.entry.position in found or one.is_linked(self._trade):
                found.update(entry.position for entry in (one.entry, one.ended_by) if entry is not None)
        return found


def _is_implied(further: Conflict, found: Iterable[Conflict]) -> bool:
    """Return whether the same message has a conflict that is as grave as a further one, and no older."""
    same = (one for one in found if one.sources[:1] == further.sources[:1])
    return any(one.effect >= further.effect and one.position >= further.position for one in same)
