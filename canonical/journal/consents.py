"""Decide which of the investor's lines outlast an affirmation that follows a change or a cancellation.

Affirming the broker's change of an agreed trade is consent, so the lines with the former figures usually end.
"""

from collections.abc import Sequence
from itertools import pairwise

from canonical.journal.acceptance import Acceptance
from canonical.journal.assignment import Assignment, TradeFund
from canonical.journal.deal import Deal, StatedLine, Trade
from canonical.journal.entry import Entry, Revision
from canonical.message import Role


def find_overruling(
    deal: Deal, lines: Assignment, history: Sequence[TradeFund], own: StatedLine
) -> Revision | None:
    """Find the amendment that has overruled a line in force without consent. history: of one fund."""
    funds = {one.revision.position: one for one in history}
    for old, new in reversed(list(pairwise(history[0].trade.revisions))):
        fund, before = funds.get(new.position), funds.get(old.position)
        if fund is None or new.position < own.entry.position or not new.is_affirmed_by_system(old.position):
            return None
        # Nobody means to accept a sale for a purchase.
        if own.statement.subject.side is not history[-1].revision.subject.side:
            return new
        if before is not None and before.agreed.line == fund.agreed.line:
            continue
        # The affirmation has crossed the firm's correction back to the former figures.
        if own.entry.endings and own.entry.position > deal.positions.get(fund.agreed.origin, new.position):
            return new
        # The firm had asked for these figures, but has taken that back.
        taken_back = _list_taken_back(lines, fund)
        if any(one.entry.position > old.position and lines.is_equal(one, fund) for one in taken_back):
            return new
    return None


def _list_taken_back(lines: Assignment, fund: TradeFund) -> list[StatedLine]:
    retracted = fund.trade.retracted.get((lines.role, fund.key[1]), ())
    return [*retracted, *(one for one in lines.list_owned(fund) if one.ended_by is not None)]


def outlasts_rebooking(lines: Assignment, fund: TradeFund, own: StatedLine, cancelled: Trade) -> bool:
    """Return whether a cancelled trade's line, which its author has not ended, contradicts a later trade."""
    first = fund.trade.revisions[0]
    if not cancelled.revisions or not first.is_affirmed_by_system(cancelled.revisions[0].position):
        return False
    # The firm's consent to the cancellation leaves the figures to the broker, but not the side.
    if own.was_agreed:
        return own.statement.subject.side is not fund.revision.subject.side
    # The cancelled trade contradicted the line, and sending it again must not get around that.
    return not lines.is_equal(own, fund) and (own.is_linked(fund.trade) or is_repeated(fund, cancelled))


def gives_up_break(lines: Assignment, fund: TradeFund, own: StatedLine, by: Entry) -> bool:
    """Return whether the firm has cancelled other charges, and a user has then accepted the broker's."""
    is_accepted = fund.agreed.acceptance is Acceptance.STAFF and fund.agreed.affirmed_at > by.position
    if not is_accepted or lines.role is not Role.INVESTOR or own.line.fund != fund.key[1]:
        return False
    nets = {one.line.fund: one.line.net for one in fund.revision.funds}
    differs = any(one.net not in (None, nets.get(one.fund)) for one in own.statement.lines)
    return differs and lines.is_equal(own, fund)


def is_repeated(fund: TradeFund, cancelled: Trade) -> bool:
    """Return whether a fund has exactly the figures that it had in a cancelled trade."""
    last = (one for one in cancelled.revisions[-1:] if one.subject == fund.revision.subject)
    return any(one.line == fund.agreed.line for revision in last for one in revision.funds)
