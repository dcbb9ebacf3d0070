"""Interpret the amounts of a FIX message: what tag 381 covers, and whether they confirm the price.

A message that may be about a bond, as with a maturity date, needs PriceType (423) unless its amounts confirm
the price: within 1 % for a gross amount, 10 % for a net amount, and 0.01 % if the price is at most 2.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from decimal import Decimal, InvalidOperation
from typing import Final

from adapters.mapping.base.paths import Tree
from adapters.mapping.mapping import MappingResult
from canonical.currencies import MINOR_UNITS
from canonical.message import Message
from canonical.trade import BlockFigures, FundFigures
from node.pipeline.terms.scale import (
    GROSS_TOLERANCE,
    StatedAmount,
    compute_value,
    get_factor,
    select_stated_amount,
)

_ROUNDING: Final = Decimal("0.0001")  # of an average price
_OTHER_PARTS: Final = (("32", "31"), ("14", "6"))  # quantity and price of the last fill, and of the order


def drop_unrelated_gross(report: Tree, mapped: MappingResult, *, in_percent: bool) -> MappingResult:
    """Drop the gross amount of an execution report where it is that of another quantity than the block's.

    Engines send in 381 the amount of the last fill, or of an order that runs over several days.
    """
    block: BlockFigures | None = getattr(mapped.messages[0], "block", None) if mapped.messages else None
    if block is None or block.gross is None:
        return mapped
    gross, unit = block.gross.amount, _minor_unit(block.gross.currency)
    factor = get_factor(mapped.messages[0])
    for tags in _OTHER_PARTS:
        quantity, price = (positive_number(report.get(tag)) for tag in tags)
        if quantity and price and quantity != block.quantity:
            off = abs(gross - quantity * factor * price / (100 if in_percent else 1))
            if off <= gross * GROSS_TOLERANCE + unit and off < abs(gross - compute_value(block, factor)):
                bare = block.model_copy(update={"gross": None})
                notice = mapped.messages[0].model_copy(update={"block": bare})
                figures = {name: value for name, value in mapped.document["block"].items() if name != "gross"}
                document = {**mapped.document, "block": figures}
                return replace(mapped, messages=(notice, *mapped.messages[1:]), document=document)
    return mapped


def confirms_price(fields: Tree, messages: Sequence[Message], *, exactly: bool) -> bool:
    """Return whether a message states amounts, and all of them are quantity x price.

    exactly: allow for rounding alone, and not for charges that are not itemised.
    """
    has_funds = any(getattr(message, "funds", ()) for message in messages)
    amounts = [one for message in messages for one in _stated_amounts(fields, message, has_funds=has_funds)]
    return bool(amounts) and all(_fits(stated, exactly=exactly) for stated in amounts)


def _stated_amounts(fields: Tree, message: Message, *, has_funds: bool) -> Iterator[StatedAmount]:
    """Yield the amounts that the sender stated. Those that the node calculated confirm nothing."""
    block: BlockFigures | None = getattr(message, "block", None)
    funds: Sequence[FundFigures] = getattr(message, "funds", ())
    accounts = [one for one in fields.get("78", ()) if isinstance(one, dict)]
    net, factor = positive_number(fields.get("118")), get_factor(message)
    if block is not None and block.gross is not None:
        yield StatedAmount("gross", block.gross.amount, block.gross.currency, compute_value(block, factor))
    elif block is not None and net and not has_funds:
        yield StatedAmount("net", net, block.price.currency, compute_value(block, factor))
    has_own_net = any("154" in one for one in accounts)
    has_charges = any(positive_number(one.get("12")) or "136" in one for one in (fields, *accounts))
    for fund in funds:
        stated = select_stated_amount(fund, message)
        if fund.gross is not None:
            yield stated._replace(added=Decimal(0))
        elif has_own_net or (net and has_charges):
            yield stated
        elif net:  # the node has taken all that exceeds quantity x price for a commission
            yield stated._replace(added=fund.accrued.amount if fund.accrued is not None else Decimal(0))


def _fits(stated: StatedAmount, *, exactly: bool) -> bool:
    limit = stated.value * (_ROUNDING if exactly else stated.tolerance) + _minor_unit(stated.currency)
    return abs(stated.amount - stated.added - stated.value) <= limit


def _minor_unit(currency: str) -> Decimal:
    return Decimal(1).scaleb(-MINOR_UNITS[currency])


def positive_number(text: object) -> Decimal | None:
    """Parse a positive number of a plausible size; None for anything else."""
    if not isinstance(text, str):
        return None
    try:
        value = Decimal(text.replace(",", "."))
    except InvalidOperation:
        return None
    return value if value.is_finite() and Decimal("1e-18") < value < Decimal("1e18") else None
