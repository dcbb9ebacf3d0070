"""Finds amounts that differ from quantity x price by a change of unit: pence, percent or thousands.

Both sides can make the same mistake and then agree, so the matching would not find it. Every other
difference is left to the matching.
"""

from collections.abc import Iterator, Mapping, Sequence
from decimal import Context, Decimal, localcontext
from types import MappingProxyType
from typing import Final, NamedTuple

from canonical.amounts import plain
from canonical.currencies import MINOR_UNITS
from canonical.message import Message
from canonical.problems import Problem, Rule
from canonical.trade import BlockFigures, FundFigures, Side
from node.clients.minor_units import QUOTED_IN_MINOR_UNITS

GROSS_TOLERANCE: Final = Decimal("0.01")  # for a rounded average price
NET_TOLERANCE: Final = Decimal("0.1")  # for charges and accrued interest that are not itemised

_CONTEXT: Final = Context(prec=64)
_ZERO: Final = Decimal(0)
_NO_MULTIPLIERS: Final[Mapping[str, Decimal]] = MappingProxyType({})


class Cause(NamedTuple):
    """The likely cause of a difference with its remedy, in English and Japanese."""

    english: str
    japanese: str


_PERCENT: Final = Cause(
    "is the price in percent, or in cents? Mark a bond's price as percent, or send the price divided by 100",
    "数量×単価が金額の100倍です。債券の単価は額面に対する%と明示し、それ以外は単価を100で割ってください。",
)
_PENCE: Final = {
    currency: Cause(
        f"is the price in {unit.minor}? Send it in {unit.major}, divided by 100"
        " (a bond's price: mark it as percent)",
        f"数量×単価が金額の100倍です。単価が{unit.minor_ja}建てなら、100で割って{unit.major_ja}建てに"
        "してください。債券の単価は額面に対する%と明示してください。",
    )
    for currency, unit in QUOTED_IN_MINOR_UNITS.items()
}
_BY_FACTOR: Final = {
    Decimal("0.01"): ("100 times", _PERCENT),
    Decimal(100): (
        "1/100 of",
        Cause(
            "is the amount in pence or cents, the quantity in lots, or the price wrongly in percent?"
            " Send each in whole units",
            "金額が数量×単価の100倍です。金額が補助通貨建て、数量が単元数、単価が誤って%表示になっていないか"
            "ご確認ください。",
        ),
    ),
    Decimal("0.001"): (
        "1,000 times",
        Cause(
            "is the amount in thousands, or the price for 1,000 units?"
            " Send the whole amount, and the price of one unit",
            "数量×単価が金額の1,000倍です。金額は千単位にせず、単価は1単位あたりで入力してください。",
        ),
    ),
    Decimal(1000): (
        "1/1,000 of",
        Cause(
            "is the quantity or the price in thousands? Send all its digits",
            "金額が数量×単価の1,000倍です。数量と単価は千単位にせず、すべての桁を入力してください。",
        ),
    ),
}
"""By what the stated amount is a multiple of quantity x price."""
_MULTIPLIER: Final = Cause(
    "multipliers and factors are not handled: confirm this trade outside of this network",
    "金額に乗数またはファクターが掛かっています。この約定はネットワーク外で照合してください。",
)
_CAUSES: Final = (*_PENCE.values(), *(cause for _, cause in _BY_FACTOR.values()), _MULTIPLIER)


class StatedAmount(NamedTuple):
    """A gross or net amount beside its quantity x price.

    added: the itemised charges and interest in it, negative where they are taken off.
    """

    name: str
    amount: Decimal
    currency: str
    value: Decimal
    added: Decimal = _ZERO


def scale_problems(
    messages: Sequence[Message], multipliers: Mapping[str, Decimal] = _NO_MULTIPLIERS
) -> Iterator[Problem]:
    """Yield a problem, at its canonical place, for each block and fund whose amount is in another unit.

    multipliers: those that the native message states, by their fields.
    """
    for message in messages:
        block: BlockFigures | None = getattr(message, "block", None)
        if block is not None and block.gross is not None:
            value = _CONTEXT.multiply(block.quantity, block.price.value)
            stated = StatedAmount("gross", block.gross.amount, block.gross.currency, value)
            yield from _problems("block", block, stated, multipliers)
        funds: Sequence[FundFigures] = getattr(message, "funds", ())
        for number, fund in enumerate(funds):
            side = getattr(message, "terms").side  # noqa: B009 - only some kinds of message have terms
            yield from _problems(f"funds.{number}", fund, _amount_of(fund, side), multipliers)


def _amount_of(fund: FundFigures, side: Side) -> StatedAmount:
    """Return the gross amount, with which the layout has compared the net amount; else the net amount."""
    value = _CONTEXT.multiply(fund.quantity, fund.price.value)
    added = fund.accrued.amount if fund.accrued is not None else _ZERO
    if fund.gross is not None:
        return StatedAmount("gross", fund.gross.amount, fund.gross.currency, value, added)
    add = _CONTEXT.add if side is Side.BUY else _CONTEXT.subtract
    for charge in (fund.commission, fund.consumption_tax, *(fee.charge for fee in fund.fees)):
        added = add(added, charge.amount)
    return StatedAmount("net", fund.net.amount, fund.net.currency, value, added)


def _problems(
    place: str, part: BlockFigures | FundFigures, stated: StatedAmount, multipliers: Mapping[str, Decimal]
) -> Iterator[Problem]:
    text = scale_fault(stated, multipliers) if stated.currency == part.price.currency else ""
    if text:
        path = f"{place}.{stated.name}.amount"
        yield Problem(field=path, value=plain(stated.amount), rule=Rule.SUM, text=text, path=path)


def scale_fault(stated: StatedAmount, multipliers: Mapping[str, Decimal] = _NO_MULTIPLIERS) -> str:
    """Describe how an amount's unit differs from that of quantity x price; empty where it does not."""
    bare = _CONTEXT.subtract(stated.amount, stated.added)
    if stated.value in (bare, stated.amount) or stated.value <= 0:
        return ""
    with localcontext(_CONTEXT):
        unit = Decimal(1).scaleb(-MINOR_UNITS[stated.currency])
        tolerance = GROSS_TOLERANCE if stated.name == "gross" else NET_TOLERANCE
        # Charges that were given as a rate are as wrong as the price, so the amount is tried without them.
        amounts = (bare, stated.amount) if stated.name == "gross" or stated.amount < stated.value else (bare,)

        def fits(factor: Decimal) -> bool:
            expected = stated.value * factor
            limit = min(expected * tolerance + unit, abs(bare - stated.value) - unit)
            return any(amount > 0 and abs(amount - expected) < limit for amount in amounts)

        if abs(bare - stated.value) <= unit:
            return ""
        product = f"quantity x price is {plain(stated.value.quantize(unit))}"
        for field, multiplier in multipliers.items():
            if fits(multiplier):
                times = f"the {stated.name} amount is that times {plain(multiplier)} ({field})"
                return f"{product}, and {times}; {_MULTIPLIER.english}"
        if stated.value / 2 < bare < stated.value * 2:
            return ""
        for factor, (words, cause) in _BY_FACTOR.items():
            if fits(factor):
                likely = _PENCE.get(stated.currency, cause) if cause is _PERCENT else cause
                return f"{product}, about {words} the {stated.name} amount: {likely.english}"
    return ""


def cause_of(problem: Problem) -> Cause | None:
    """Return the cause that a problem of this module names; None for other problems."""
    return next((cause for cause in _CAUSES if problem.text.endswith(cause.english)), None)
