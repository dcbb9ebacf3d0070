"""Find the affirmation that has raised a fund above what its firm has stated, or has added the fund.

A system that does not compare also affirms 8,000 shares for 800.
"""

from collections import defaultdict
from collections.abc import Sequence
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import total
from canonical.journal.acceptance import Acceptance
from canonical.journal.assignment import Assignment, TradeFund
from canonical.journal.deal import StatedLine, Trade

_UNCOMPARED: Final = (Acceptance.AUTOMATIC, Acceptance.UNDECLARED)


class _Allowance(NamedTuple):
    """The quantity that a firm has accepted for a fund, and the revision that last raised it above that."""

    quantity: Decimal
    raised: TradeFund | None


def find_raise(lines: Assignment, fund: TradeFund, stated: Sequence[StatedLine]) -> TradeFund | None:
    """Find the revision that has raised an agreed fund beyond the firm's word, if it is still beyond it.

    stated: the firm's lines in force for this fund, of this trade or of those that it may rebook.
    """
    by_trade, code = defaultdict[Trade, list[StatedLine]](list), fund.key[1]
    for one in stated:
        by_trade[one.trade or fund.trade].append(one)
    # A rebooking may have what the firm had accepted in the cancelled trades.
    cancelled = (one for one in by_trade if one is not fund.trade)
    inherited = total(_follow(lines, one, code, by_trade[one], Decimal(0)).quantity for one in cancelled)
    return _follow(lines, fund.trade, code, by_trade[fund.trade], inherited).raised


def _follow(
    lines: Assignment, trade: Trade, code: str, stated: Sequence[StatedLine], inherited: Decimal
) -> _Allowance:
    """Follow one fund's quantity through a trade's revisions."""
    own = stated[-1].line.quantity if stated else inherited
    whole = total(one.line.quantity for one in stated)
    allowed, before, raised = own, Decimal(0), None
    for revision in trade.revisions:
        agreed = next((one for one in revision.funds if one.line.fund == code), None)
        if agreed is None:
            allowed, before, raised = own, Decimal(0), None
            continue
        quantity = agreed.line.quantity
        # Whoever accepts only a new price or date has decided nothing about the quantity.
        if quantity == before:
            continue
        is_stated = lines.has_quantity(own, quantity) or lines.has_quantity(whole, quantity)
        if is_stated or agreed.acceptance not in _UNCOMPARED:
            allowed, raised = max(own, quantity), None
        elif quantity <= allowed:
            raised = None
        # An excess that only shrinks stays the same conflict, so an answer to it still counts.
        elif quantity > before:
            raised = TradeFund(trade, revision, agreed)
        before = quantity
    return _Allowance(allowed, raised)
