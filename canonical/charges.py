"""A fund's charges as one signed list, and the pairs in which two sides' charges are compared."""

from collections import defaultdict
from decimal import Decimal
from typing import Final, Literal, NamedTuple

from canonical.amounts import FeeKind, Money, difference, total
from canonical.trade import Figure, FundFigures

_ZERO: Final = Decimal(0)
_TAX: Final = FeeKind.TRANSACTION_TAX
_COMPARED_AS: Final = {FeeKind.LOCAL_TAX: _TAX, FeeKind.WITHHOLDING_TAX: _TAX}  # FIX has one code for them


class ChargeLine(NamedTuple):
    """One charge. kind: "commission", "consumption_tax" or a `FeeKind`. A negative amount is a credit."""

    kind: str
    money: Money
    is_derived: bool = False
    adds_to_net: bool = True


class ChargePair(NamedTuple):
    """Two amounts to compare by the tolerance of `field`. kind: None but for a fee that both sides name."""

    field: Literal["commission", "consumption_tax", "fees"]
    kind: FeeKind | None
    broker: Decimal
    investor: Decimal


def list_charges(fund: FundFigures) -> list[ChargeLine]:
    """List a fund's charges other than zero. A buyer pays, and a seller forgoes, those that add to net."""
    derived = fund.derived or ()
    lines = [
        ChargeLine("commission", fund.commission, Figure.COMMISSION in derived),
        ChargeLine("consumption_tax", fund.consumption_tax, Figure.CONSUMPTION_TAX in derived),
        *(ChargeLine(fee.kind.value, fee.charge, Figure.FEES in derived) for fee in fund.fees),
        *(ChargeLine(fee.kind.value, fee.charge, adds_to_net=False) for fee in fund.disclosed or ()),
    ]
    return [line for line in lines if line.money.amount]


def pair_charges(broker: FundFigures, investor: FundFigures) -> list[ChargePair]:
    """Pair the charges that add to the net amount. Each side's amounts add up to all its charges.

    Formats label one charge differently. So only the kinds of fee that both sides name are compared one by
    one, and all others as one total. Research counts as commission, and a tax as consumption tax, where that
    is exactly what the other side has more of it.
    """
    commission = ChargePair("commission", None, broker.commission.amount, investor.commission.amount)
    tax = ChargePair("consumption_tax", None, broker.consumption_tax.amount, investor.consumption_tax.amount)
    if not broker.fees and not investor.fees:
        return [commission, tax]
    ours, theirs = _total_by_kind(broker), _total_by_kind(investor)
    pairs = [_absorb(commission, FeeKind.RESEARCH, ours, theirs), _absorb(tax, _TAX, ours, theirs)]
    shared = sorted(kind for kind in ours if ours[kind] and theirs[kind] and kind is not FeeKind.OTHER)
    pairs += [ChargePair("fees", kind, ours.pop(kind), theirs.pop(kind)) for kind in shared]
    return [*pairs, ChargePair("fees", None, total(ours.values()), total(theirs.values()))]


def _total_by_kind(fund: FundFigures) -> dict[FeeKind, Decimal]:
    totals = defaultdict[FeeKind, Decimal](Decimal)
    for fee in fund.fees:
        kind = _COMPARED_AS.get(fee.kind, fee.kind)
        totals[kind] = total((totals[kind], fee.charge.amount))
    return totals


def _absorb(
    pair: ChargePair, kind: FeeKind, broker: dict[FeeKind, Decimal], investor: dict[FeeKind, Decimal]
) -> ChargePair:
    """Move a fee that only one side itemises out of its fees and into a pair, if that makes it equal."""
    missing = difference(pair.investor, pair.broker)
    if (broker[kind] and investor[kind]) or missing != difference(broker[kind], investor[kind]):
        return pair
    amount = total((pair.broker, broker[kind]))
    broker[kind] = investor[kind] = _ZERO
    return pair._replace(broker=amount, investor=amount)
