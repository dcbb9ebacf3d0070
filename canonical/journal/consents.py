"""Decide which of the investor's lines outlast an affirmation that follows a change or a cancellation.

A decision to accept the broker's figures is consent. The affirmation of a system that does not compare is
none: it supplies only the figures that its firm has not stated.
"""

from collections.abc import Callable, Sequence
from itertools import pairwise, takewhile
from operator import attrgetter

from canonical.journal.acceptance import Acceptance
from canonical.journal.assignment import Assignment, TradeFund
from canonical.journal.deal import Deal, StatedLine, Trade
from canonical.journal.entry import Entry, Line, Revision, add_lines
from canonical.message import Role


def find_departure(lines: Assignment, fund: TradeFund, stated: Sequence[StatedLine]) -> TradeFund | None:
    """Find the last revision in which a system has given a fund a figure that its firm does not state.

    stated: the firm's lines in force for the fund, of this trade or of the cancelled one that it rebooks.
    Each figure is followed by itself: whoever accepts a new price has decided nothing about the quantity.
    """
    own, agreed = (stated[-1].line, add_lines([one.line for one in stated])), fund.agreed.line
    differs = {
        "quantity": not any(lines.has_quantity(one.quantity, agreed.quantity) for one in own),
        # Equal amounts settle alike, whichever price was derived from them.
        "price": not any(one.net == agreed.net or lines.has_price(one, fund) for one in own),
        "settlement_date": own[0].settlement_date != agreed.settlement_date,
        "net": lines.compares_amounts and not any(lines.has_amount(one, fund) for one in own),
    }
    history = [
        TradeFund(fund.trade, revision, one)
        for trade in dict.fromkeys((stated[-1].trade or fund.trade, fund.trade))
        for revision in trade.revisions
        for one in revision.funds
        if one.line.fund == agreed.fund
    ]
    origins = (_find_origin(history, attrgetter(name)) for name, is_other in differs.items() if is_other)
    undecided = (one for one in origins if one.agreed.acceptance is Acceptance.AUTOMATIC)
    return max(undecided, key=lambda one: one.revision.position, default=None)


def _find_origin(history: Sequence[TradeFund], read: Callable[[Line], object]) -> TradeFund:
    """Find the revision since which a fund has had its present value of a figure."""
    present = read(history[-1].agreed.line)
    return [*takewhile(lambda one: read(one.agreed.line) == present, reversed(history))][-1]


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
        retracted_lines = _list_retracted(lines, fund)
        if any(one.entry.position > old.position and lines.is_equal(one, fund) for one in retracted_lines):
            return new
    return None


def _list_retracted(lines: Assignment, fund: TradeFund) -> list[StatedLine]:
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
