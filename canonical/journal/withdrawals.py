"""Find the investor's withdrawn lines that its system's affirmation brings back, whatever their figures.

For example, a manager drops a fund or cancels its allocation. The broker then confirms that fund as new, and
the manager's system affirms. The matching sees a further trade, which nobody has allocated.
"""

from collections import defaultdict
from collections.abc import Iterator

from canonical.journal.assignment import Assignment, TradeFund
from canonical.journal.deal import StatedLine, Trade
from canonical.journal.entry import Entry


class Withdrawals:
    """The investor's lines with a trade's side, security and trade date, except those of other orders."""

    def __init__(self, lines: Assignment, trade: Trade) -> None:
        self._by_fund = defaultdict[str, list[StatedLine]](list)
        agreed = trade.revisions[-1].subject
        for one in lines.lines:
            if one.statement.subject._replace(currency=agreed.currency) == agreed and not one.is_apart(trade):
                self._by_fund[one.line.fund].append(one)

    def iter_overruled(self, fund: TradeFund, code: str) -> Iterator[tuple[StatedLine, Entry]]:
        """Yield the lines of the fund `code` that were withdrawn before `fund` was affirmed, and by what."""
        same = self._by_fund.get(code, [])
        # An open line is the firm's word on the fund, and is judged by itself.
        if any(one.ended_by is None and one.trade is None for one in same):
            return
        accepted_at = fund.agreed.affirmed_at or fund.revision.position
        for own in same:
            by = own.ended_by
            # The last of these lines shows whether the firm has allocated the fund again since.
            if by is None or not same[-1].entry.position < by.position < accepted_at:
                continue
            if _is_withdrawal(fund, own, by):
                yield own, by


def _is_withdrawal(fund: TradeFund, own: StatedLine, by: Entry) -> bool:
    """Return whether a firm has given a line up by its own decision, and no other trade accounts for it."""
    # A notice in its place keeps the block.
    if not own.is_cancelled and not any(one.lines[0].fund for one in by.statements):
        return False
    if own.trade is None:
        return True
    ends = [*(one.position for one in own.trade.revisions[1:]), own.trade.ended_at]
    held = [
        (one.line, until)
        for revision, until in zip(own.trade.revisions, ends, strict=False)
        for one in revision.funds
        if one.line.fund == own.line.fund
    ]
    if not held:
        return True
    last, left_at = held[-1]
    # Its trade still has the fund, so the line speaks against that one.
    if left_at is None:
        return False
    # The firm has asked for the fund's removal, or has allocated the block without it.
    if by.position < left_at or not own.is_cancelled:
        return True
    # It has only followed the broker's cancellation, so it expects a rebooking. But that changes something.
    return own.trade.is_agreed and last == fund.agreed.line
