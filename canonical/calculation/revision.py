"""Carry a change of the rules over to a part's agreed figures."""

from decimal import Decimal
from typing import Final

from canonical.amounts import Fees, Money, difference, total
from canonical.calculation.arithmetic import net_of
from canonical.trade import FundFigures, Side

_ZERO: Final = Decimal(0)


def revise_figures(agreed: FundFigures, old: FundFigures | None, new: FundFigures, side: Side) -> FundFigures:
    """Replace the figures in which the calculations by the old and the new rules differ.

    The firms may have agreed on other amounts than the rules give, such as a waived commission, or a stamp
    duty that the rules lack. Those stay unless the change touches them, and the net amount moves by exactly
    what the replaced figures do. An amount in a settlement currency is left to the caller.

    old: None if the old rules gave no amounts. The new ones then decide all charges that they have.
    """
    commission = agreed.commission if old and old.commission == new.commission else new.commission
    tax = agreed.consumption_tax
    is_tax_touched = old is None or old.consumption_tax != new.consumption_tax
    if not new.consumption_tax.amount:
        tax = new.consumption_tax if is_tax_touched else tax
    elif commission == new.commission and (is_tax_touched or commission != agreed.commission):
        tax = new.consumption_tax  # it is the tax on the tariff's commission, and on no other
    revised = agreed.model_copy(
        update={
            "commission": commission,
            "consumption_tax": tax,
            "fees": _revise_fees(agreed.fees, old.fees if old else (), new.fees),
            "accrued": new.accrued if old and old.accrued != new.accrued else agreed.accrued,
        }
    )
    gross = difference(agreed.net.amount, add_to_gross(_ZERO, agreed, side))
    if old is not None and new.gross is not None and old.gross != new.gross:
        gross, revised = new.gross.amount, revised.model_copy(update={"gross": agreed.gross and new.gross})
    net = add_to_gross(gross, revised, side)
    if revised == agreed and net == agreed.net.amount:
        return agreed
    return revised.model_copy(update={"net": Money(amount=net, currency=agreed.net.currency)})


def _revise_fees(agreed: Fees, old: Fees, new: Fees) -> Fees:
    touched = {one.kind for one in (*old, *new) if one not in old or one not in new}
    kept = tuple(one for one in agreed if one.kind not in touched or one in new)
    return (*kept, *(one for one in new if one.kind in touched and one not in kept))


def add_to_gross(gross: Decimal, figures: FundFigures, side: Side) -> Decimal:
    """Return the net amount that a fund's charges and interest make of a gross amount."""
    charges = (figures.commission, figures.consumption_tax, *(one.charge for one in figures.fees))
    accrued = figures.accrued.amount if figures.accrued is not None else _ZERO
    return net_of(side, gross, total(one.amount for one in charges), accrued)
