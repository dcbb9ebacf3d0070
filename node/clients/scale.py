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
from canonical.trade import Allocation, BlockFigures, FundFigures, Side
from node.clients.minor_units import QUOTED_IN_MINOR_UNITS

GROSS_TOLERANCE: Final = Decimal("0.01")  # for a rounded average price
NET_TOLERANCE: Final = Decimal("0.1")  # for charges and accrued interest that are not itemised
NEAR: Final = 2  # a net amount or a price between half and double of a change of unit is that change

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
    Decimal("0.0001"): (
        "10,000 times",
        Cause(
            "is the price for 10,000 units, as of an investment trust? Send the price of one unit",
            "数量×単価が金額の10,000倍です。1万口あたりの基準価額は、1口あたりの単価にしてください。",
        ),
    ),
    Decimal(10_000): (
        "1/10,000 of",
        Cause(
            "is the quantity in lots of 10,000? Send all its digits",
            "金額が数量×単価の10,000倍です。数量は万単位にせず、すべての桁を入力してください。",
        ),
    ),
    Decimal("0.000001"): (
        "1,000,000 times",
        Cause(
            "is the amount in millions? Send all its digits",
            "数量×単価が金額の100万倍です。金額は百万単位にせず、すべての桁を入力してください。",
        ),
    ),
    Decimal(1_000_000): (
        "1/1,000,000 of",
        Cause(
            "is the quantity in millions? Send all its digits",
            "金額が数量×単価の100万倍です。数量は百万単位にせず、すべての桁を入力してください。",
        ),
    ),
}
"""By what the stated amount is a multiple of quantity x price."""
_MULTIPLIER: Final = Cause(
    "multipliers and factors are not handled: confirm this trade outside of this network",
    "金額に乗数またはファクターが掛かっています。この約定はネットワーク外で照合してください。",
)
_TWO_UNITS: Final = Cause(
    "is one of the two in pence, percent or thousands? Send both in the same unit",
    "ファンドと約定全体の単価、または約定代金と受渡金額で桁が異なります。同じ単位で入力してください。",
)
FIXED_AMOUNT: Final = Cause(
    "send the price itself, with 423=2 if it is per unit or 423=1 if it is in percent of the face amount",
    "423=3（固定額）は単価として扱えません。1単位あたりなら423=2、額面に対する%なら423=1を指定してください。",
)
_CAUSES: Final = (
    *_PENCE.values(),
    *(cause for _, cause in _BY_FACTOR.values()),
    _MULTIPLIER,
    _TWO_UNITS,
    FIXED_AMOUNT,
)


class StatedAmount(NamedTuple):
    """A gross or net amount beside its quantity x price.

    added: the itemised charges and interest in it, negative where they are taken off.
    """

    name: str
    amount: Decimal
    currency: str
    value: Decimal
    added: Decimal = _ZERO

    @property
    def tolerance(self) -> Decimal:
        """The share of quantity x price by which an ordinary amount may differ from it."""
        return GROSS_TOLERANCE if self.name == "gross" else NET_TOLERANCE


def scale_problems(
    messages: Sequence[Message], multipliers: Mapping[str, Decimal] = _NO_MULTIPLIERS
) -> Iterator[Problem]:
    """Yield a problem, at its canonical place, for each block and fund whose figures differ in unit.

    multipliers: those that the native message states, by their fields.
    """
    for message in messages:
        block: BlockFigures | None = getattr(message, "block", None)
        if block is not None and block.gross is not None:
            stated = StatedAmount("gross", block.gross.amount, block.gross.currency, value_of(block))
            yield from _problems("block", block, stated, multipliers)
        funds: Sequence[FundFigures] = getattr(message, "funds", ())
        for number, fund in enumerate(funds):
            side = getattr(message, "terms").side  # noqa: B009 - only some kinds of message have terms
            yield from _problems(f"funds.{number}", fund, amount_of(fund, side), multipliers)
        if block is not None:
            for name in ("allocations", "funds"):
                for number, part in enumerate(getattr(message, name, ())):
                    yield from _price_problems(f"{name}.{number}.price", part, block)


def value_of(part: BlockFigures | FundFigures) -> Decimal:
    """Return quantity x price."""
    return _CONTEXT.multiply(part.quantity, part.price.value)


def amount_of(fund: FundFigures, side: Side) -> StatedAmount:
    """Return the gross amount, with which the layout has compared the net amount; else the net amount."""
    if fund.gross is None:
        return _net_amount_of(fund, side)
    accrued = fund.accrued.amount if fund.accrued is not None else _ZERO
    return StatedAmount("gross", fund.gross.amount, fund.gross.currency, value_of(fund), accrued)


def _net_amount_of(fund: FundFigures, side: Side) -> StatedAmount:
    """Return the net amount with the charges and interest that are itemised."""
    added = fund.accrued.amount if fund.accrued is not None else _ZERO
    add = _CONTEXT.add if side is Side.BUY else _CONTEXT.subtract
    for charge in (fund.commission, fund.consumption_tax, *(fee.charge for fee in fund.fees)):
        added = add(added, charge.amount)
    return StatedAmount("net", fund.net.amount, fund.net.currency, value_of(fund), added)


def net_fault(fund: FundFigures, side: Side) -> str:
    """Describe how a net amount differs in unit from its gross amount; empty where it does not."""
    net = _net_amount_of(fund, side)
    bare = _CONTEXT.subtract(net.amount, net.added)
    words = _unit_change(fund.gross.amount, bare) if fund.gross is not None else ""
    return words and f"the gross amount is about {words} the net amount: {_TWO_UNITS.english}"


def _unit_change(base: Decimal, figure: Decimal) -> str:
    """Say what `base` is of `figure`, such as "100 times", if they differ by a change of unit."""
    return next((words for factor, (words, _) in _BY_FACTOR.items() if _is_near(figure, base * factor)), "")


def _price_problems(path: str, part: Allocation | FundFigures, block: BlockFigures) -> Iterator[Problem]:
    """Yield a problem for a fund's price that is in another unit than the average price of its block."""
    own, average = part.price, block.price
    if own is None or own.value == average.value or own.currency != average.currency:
        return
    if words := _unit_change(average.value, own.value):
        text = f"the price of the block is about {words} this price: {_TWO_UNITS.english}"
        yield Problem(field=path, value=plain(own.value), rule=Rule.SUM, text=text, path=path)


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
        # Charges that were given as a rate are as wrong as the price, so the amount is tried without them.
        amounts = (bare, stated.amount) if stated.name == "gross" or stated.amount < stated.value else (bare,)

        def is_near(factor: Decimal) -> bool:
            return stated.name == "net" and any(_is_near(amount, stated.value * factor) for amount in amounts)

        def fits(factor: Decimal) -> bool:
            expected = stated.value * factor
            limit = min(expected * stated.tolerance + unit, abs(bare - stated.value) - unit)
            return any(amount > 0 and abs(amount - expected) < limit for amount in amounts)

        if abs(bare - stated.value) <= unit:
            return ""
        product = f"quantity x price is {plain(stated.value.quantize(unit))}"
        for field, multiplier in multipliers.items():
            if fits(multiplier):
                times = f"the {stated.name} amount is that times {plain(multiplier)} ({field})"
                return f"{product}, and {times}; {_MULTIPLIER.english}"
        if _is_near(bare, stated.value):
            return ""
        for factor, (words, cause) in _BY_FACTOR.items():
            if stated.value * factor * NEAR >= unit and (fits(factor) or is_near(factor)):
                likely = _PENCE.get(stated.currency, cause) if cause is _PERCENT else cause
                return f"{product}, about {words} the {stated.name} amount: {likely.english}"
    return ""


def _is_near(figure: Decimal, expected: Decimal) -> bool:
    return expected / NEAR < figure < expected * NEAR


def cause_of(problem: Problem) -> Cause | None:
    """Return the cause that a problem of this module names; None for other problems."""
    return next((cause for cause in _CAUSES if problem.text.endswith(cause.english)), None)
