"""Decide which of a mapped fund's charges add to its net amount, and with which sign.

Senders list a mark-up, research or a shared commission either on top of price and commission, or as a part
of them. They write a rebate with or without a minus. The stated net amount shows which is meant.
"""

from collections.abc import Iterator
from decimal import ROUND_DOWN, ROUND_HALF_UP, ROUND_UP, Decimal
from itertools import product
from typing import Final

from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.tax_default import TAX, states_tax
from adapters.messages import CodedText
from canonical.amounts import FeeKind
from canonical.trade import Figure, Side
from node.pipeline.terms.amount_flags import AmountFlags, Flag
from node.pipeline.terms.mapped_figures import BY, COMMISSION_BY, MappedFigures, get_amount, mark_derived

PART_OF: Final = "@part_of"
"""Beside a fee: "price" if the price includes it, "commission" if that usually does, "tax" for VAT."""

VAGUE: Final = "@vague"
"""Beside a fee: its label, such as FIX's "Tax", does not say which charge it is."""

_ADDED, _INCLUDED, _CREDITED = 1, 0, -1
_READINGS: Final = {  # the usual one first
    FeeKind.MARKUP: (_ADDED, _INCLUDED),
    FeeKind.RESEARCH: (_ADDED, _INCLUDED),
    FeeKind.SHARED_COMMISSION: (_INCLUDED, _ADDED),
    FeeKind.REBATE: (_ADDED, _CREDITED, _INCLUDED),
    FeeKind.WITHHOLDING_TAX: (_ADDED, _CREDITED),  # withheld from the interest that a buyer pays
}
_CLEARLY: Final = 4  # the net amount must be this many times nearer to one reading than to any other


def read_vague_charges(fund: Tree) -> None:
    """Make vaguely labelled fees charges of unknown kind. They may be the tax, so none is derived.

    Mappings read FIX's "Tax" as a transaction tax. Any other kind is the firm's declaration.
    """
    for fee in fund.get("fees", ()):
        if VAGUE in fee and fee.get("kind") in (FeeKind.TRANSACTION_TAX, FeeKind.OTHER):
            amount = get_amount(fee, "charge")
            is_zero_tax = fee["kind"] == FeeKind.TRANSACTION_TAX and "charge" in fee and not amount
            fee["kind"] = FeeKind.OTHER.value
            if (amount > 0 or is_zero_tax) and not states_tax(fund):
                fund[TAX] = {**fund.get(TAX, fee["charge"]), "amount": Decimal(0)}


def classify_charges(figures: MappedFigures, flags: AmountFlags) -> str:
    """Sign a fund's fees, and move included ones to `disclosed`. Return the cause if that stays in doubt."""
    fund = figures.part
    for fee in [one for one in fund["fees"] if one.get(PART_OF) == "price"]:
        _disclose(figures, fee)
    fees = [one for one in fund["fees"] if one.get("kind") in _READINGS and get_amount(one, "charge")]
    kinds = {fee["kind"]: _list_readings(fee, flags) for fee in fees}
    readings = [dict(zip(kinds, signs, strict=True)) for signs in product(*kinds.values())]
    chosen = _choose_by_net(figures, fees, readings) if fees and "net" in fund else None
    if chosen is None and any(_has_open_sign(fee, figures.side) for fee in fees):
        return CodedText("derive_charge_sign")
    for fee in fees:
        if sign := (chosen or readings[0])[fee["kind"]]:
            fee["charge"] = {**fee["charge"], "amount": fee["charge"]["amount"] * sign}
        else:
            _disclose(figures, fee)
    return ""


def _list_readings(fee: Tree, flags: AmountFlags) -> tuple[int, ...]:
    is_flagged = fee["kind"] == FeeKind.RESEARCH and flags.find(Flag.RESEARCH_INCLUDED)
    if is_flagged or fee.get(PART_OF) == "commission":
        return _INCLUDED, _ADDED
    return _READINGS[fee["kind"]] if get_amount(fee, "charge") > 0 else (_ADDED, _INCLUDED)


def _choose_by_net(
    figures: MappedFigures, fees: list[Tree], readings: list[dict[str, int]]
) -> dict[str, int] | None:
    """Return the first reading that gives the stated net amount; None if none clearly does."""
    missing = (figures.gross_from_net - figures.gross) * figures.direction
    amounts = [(fee["kind"], figures.to_amount(fee, "charge", BY)) for fee in fees]
    gaps = [abs(missing + sum(amount * (1 - one[kind]) for kind, amount in amounts)) for one in readings]
    least = min(gaps)
    return (
        readings[gaps.index(least)] if all(gap == least or gap > least * _CLEARLY for gap in gaps) else None
    )


def _has_open_sign(fee: Tree, side: str) -> bool:
    may_be_credit = fee["kind"] == FeeKind.REBATE or (fee["kind"], side) == (
        FeeKind.WITHHOLDING_TAX,
        Side.BUY,
    )
    return may_be_credit and get_amount(fee, "charge") > 0


def _disclose(figures: MappedFigures, fee: Tree) -> None:
    if "charge" in fee and "kind" in fee:
        amount = figures.to_amount(fee, "charge", BY)
        charge = {**fee["charge"], "amount": amount.quantize(figures.unit) if BY in fee else amount}
        figures.part["fees"].remove(fee)
        figures.part.setdefault("disclosed", []).append({"kind": fee["kind"], "charge": charge})


def move_vat_to_tax(fund: Tree) -> None:
    """Add the VAT among a fund's fees to its consumption tax, where the other formats have it."""
    for fee in [one for one in fund["fees"] if one.get(PART_OF) == "tax" and BY not in one]:
        if get_amount(fee, "charge") > 0 and fee["charge"]["currency"] == fund.get(TAX, {}).get("currency"):
            fund[TAX] = {**fund[TAX], "amount": get_amount(fund, TAX) + get_amount(fee, "charge")}
            fund["fees"].remove(fee)


def move_credit_to_rebate(figures: MappedFigures) -> None:
    """Make a negative commission a rebate, if the net amount shows that it is credited to the fund."""
    fund = figures.part
    if not figures.is_usable or "net" not in fund or COMMISSION_BY in fund:
        return
    if abs(figures.gross_from_net - figures.gross) * _CLEARLY < -get_amount(fund, "commission"):
        fund["fees"] = [*fund.get("fees", ()), {"kind": FeeKind.REBATE.value, "charge": fund["commission"]}]
        fund["commission"] = {**fund["commission"], "amount": Decimal(0)}


def restate_gross(figures: MappedFigures) -> None:
    """Round a gross amount, or take the accrued interest out of it, if the other amounts show that."""
    part, gross = figures.part, figures.gross
    if "net" not in part:
        if gross % figures.unit and gross == figures.value:
            del part["gross"]  # it says no more than quantity and price do
    elif (implied := figures.gross_from_net) != gross and implied in _list_clean_amounts(figures):
        part["gross"] = {**part["gross"], "amount": implied}
        mark_derived(part, Figure.GROSS)


def _list_clean_amounts(figures: MappedFigures) -> Iterator[Decimal]:
    gross, accrued = figures.gross, get_amount(figures.part, "accrued")
    if gross == figures.value.quantize(gross, ROUND_HALF_UP):
        yield from (gross.quantize(figures.unit, mode) for mode in (ROUND_DOWN, ROUND_UP))
    if abs(gross - accrued - figures.value) * _CLEARLY < abs(accrued):
        yield gross - accrued
