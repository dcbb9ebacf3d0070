"""Compares and names the charges of two firms that label the same money differently, from matching/8 on.

A charge of the kind `other` is of unknown kind: its sender has called it only "Tax" or "Fees".
"""

from collections import defaultdict
from decimal import Decimal
from typing import Final

from canonical.amounts import Charge, Fee, FeeKind, Money, difference, total
from canonical.charges import pair_charges
from canonical.trade import FundFigures

_ZERO: Final = Decimal(0)
_CONSUMPTION_TAX: Final = "consumption_tax"
_UNKNOWN: Final = FeeKind.OTHER
# A "local tax" may be any of these, so it contradicts none.
_NAMED_TAXES: Final = frozenset(
    (_CONSUMPTION_TAX, FeeKind.STAMP, FeeKind.TRANSACTION_TAX, FeeKind.TRANSFER, FeeKind.WITHHOLDING_TAX)
)
_Amounts = dict[str, Decimal]


def find_unequal_charges(broker: FundFigures, investor: FundFigures, *, by_kind: bool) -> set[str]:
    """Return the fields in which two sides' charges differ. by_kind: the rules' `fees_by_kind`."""
    pairs = pair_charges(name_unknown_charges(broker, investor), name_unknown_charges(investor, broker))
    unequal: set[str] = {pair.field for pair in pairs if pair.broker != pair.investor}
    if not (fees := pair_fees(broker, investor, by_kind=by_kind)):
        return unequal | {"fees"}

    # Firms split their fees differently, which moves no money. The net amount is compared by its own rule.
    return unequal - {"fees"} if all(ours == theirs for ours, theirs in fees) else unequal


def pair_fees(broker: FundFigures, investor: FundFigures, *, by_kind: bool) -> list[tuple[Decimal, Decimal]]:
    """Pair the amounts that must each match for the fees to match, the totals first; empty if none can."""
    if broker.net.currency != investor.net.currency:
        return []
    broker, investor = name_unknown_charges(broker, investor), name_unknown_charges(investor, broker)

    # A tax is owed to one authority, so equal money does not make stamp duty a transaction tax.
    ours, theirs = _total_by_kind(broker), _total_by_kind(investor)
    if _select_own_taxes(ours, theirs) and _select_own_taxes(theirs, ours):
        return []

    # No fee can make up for a tax that both name. The consumption tax is compared as a field of its own.
    taxes = sorted(_NAMED_TAXES.intersection(ours, theirs) - {_CONSUMPTION_TAX})
    fees = [pair for pair in pair_charges(broker, investor) if pair.field == "fees"]
    return [
        (total(pair.broker for pair in fees), total(pair.investor for pair in fees)),
        *((ours[kind], theirs[kind]) for kind in taxes),
        *((pair.broker, pair.investor) for pair in fees if by_kind),
    ]


def name_unknown_charges(own: FundFigures, other: FundFigures) -> FundFigures:
    """Give a firm's charges of unknown kind the kinds that only the other figures name. No total changes."""
    if not has_unknown_charge(own) or not has_same_total(own, other):
        return own
    amounts, currency = _total_by_kind(own), own.net.currency
    if not (named := _find_named_parts(amounts, _total_by_kind(other))):
        return own
    amounts |= named | {_UNKNOWN: difference(amounts[_UNKNOWN], total(named.values()))}
    tax = Charge(amount=amounts.pop(_CONSUMPTION_TAX, _ZERO), currency=currency)
    fees = tuple(
        Fee(kind=FeeKind(kind), charge=Money(amount=amount, currency=currency))
        for kind, amount in sorted(amounts.items())
        if amount
    )
    return own.model_copy(update={"consumption_tax": tax, "fees": fees})


def has_unknown_charge(fund: FundFigures) -> bool:
    """Return whether a fund has a charge of unknown kind."""
    return any(fee.kind is _UNKNOWN and fee.charge.amount for fee in fund.fees)


def has_same_total(one: FundFigures, other: FundFigures) -> bool:
    """Return whether the taxes and fees of two funds add up to the same money."""
    ours, theirs = (total(_total_by_kind(fund).values()) for fund in (one, other))
    return (ours, one.net.currency) == (theirs, other.net.currency)


def may_include_tax(stated: FundFigures, calculated: FundFigures) -> bool:
    """Return whether a charge of unknown kind, which the rules do not give, may be their consumption tax."""
    lacks_tax = bool(calculated.consumption_tax.amount) and not stated.consumption_tax.amount
    ours, theirs = (_total_by_kind(one).get(_UNKNOWN, _ZERO) for one in (stated, calculated))
    return lacks_tax and ours > theirs


def _find_named_parts(own: _Amounts, other: _Amounts) -> _Amounts:
    """Find the other side's charges that a firm's amount of unknown kind consists of; empty if in doubt."""
    unknown, their_unknown = own.get(_UNKNOWN, _ZERO), other.get(_UNKNOWN, _ZERO)

    # Equal amounts of unknown kind are the same charge, and explain nothing else.
    if not unknown or unknown == their_unknown:
        return {}
    # A tax that the other side cannot have under a vague label may be its tax under another name.
    taxes, own_taxes = _select_own_taxes(other, own), _select_own_taxes(own, other)
    if taxes and own_taxes and total(own_taxes.values()) > their_unknown:
        return {}

    excess = difference(unknown, their_unknown)
    lacking = {kind: amount for kind, amount in other.items() if kind not in own}
    if total(lacking.values()) in (unknown, excess):
        return lacking

    # The firms also label some fee differently, or this one calls its tax a local tax.
    consumption_tax = {kind: amount for kind, amount in taxes.items() if kind == _CONSUMPTION_TAX}
    for part in (taxes, consumption_tax):
        amount = total(part.values())
        if amount == unknown or (0 < amount <= excess and FeeKind.LOCAL_TAX not in own):
            return part
    return {}


def _select_own_taxes(own: _Amounts, other: _Amounts) -> _Amounts:
    """Select the taxes that one side names, and the other does not."""
    return {kind: amount for kind, amount in own.items() if kind in _NAMED_TAXES and kind not in other}


def _total_by_kind(fund: FundFigures) -> _Amounts:
    totals = defaultdict(Decimal, {_CONSUMPTION_TAX: fund.consumption_tax.amount})
    for fee in fund.fees:
        totals[fee.kind] = total((totals[fee.kind], fee.charge.amount))
    return {kind: amount for kind, amount in totals.items() if amount}
