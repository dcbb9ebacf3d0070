"""The capacities of a confirmation, for some of its funds.

`Confirmation.capacities` has one share for all funds, one for each fund in their order, or several that only
add up to the whole.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import TypeVar

from canonical.amounts import total
from canonical.message import BaseMessage, CapacityShare, Confirmation
from canonical.trade import FundFigures

_Message = TypeVar("_Message", bound=BaseMessage)


def select_capacities(
    message: Confirmation, funds: Sequence[FundFigures]
) -> tuple[CapacityShare, ...] | None:
    """Return the shares that add up to `funds`; None if the message does not say which they are."""
    shares, stated = message.capacities or (), [one.quantity for one in message.funds]
    if len(shares) == 1:
        return (replace(shares[0], quantity=total(one.quantity for one in funds)),)
    if [one.quantity for one in shares] == stated:
        by_part = {
            (one.account, one.price, one.quantity): x for one, x in zip(message.funds, shares, strict=True)
        }
        if all((one.account, one.price, one.quantity) in by_part for one in funds):
            return tuple(by_part[one.account, one.price, one.quantity] for one in funds)
    return message.capacities if [one.quantity for one in funds] == stated else None


def narrow_to_fund(message: _Message, fund: FundFigures, reference: str) -> _Message:
    """Return one fund of a message as a message of its own, without the totals of all funds."""
    update: dict[str, object] = {"reference": reference, "funds": (fund,), "block": None}
    if isinstance(message, Confirmation):
        update["capacities"] = select_capacities(message, (fund,))
    return message.model_copy(update=update)
