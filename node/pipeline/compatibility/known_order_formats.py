"""Fit order formats to versions before matching/7, which know only one for a block, and not `program`."""

from collections.abc import Iterator
from collections.abc import Set as AbstractSet

from canonical.contracts.facade import Stating
from canonical.message import AllocationInstruction, Message
from canonical.settlement.annotations import list_parts
from canonical.trade import OrderFormat


def has_later_formats(message: Message) -> bool:
    """Return whether a message has a fund's own order format, or the value `program`."""
    return isinstance(message, Stating) and (
        message.terms.order_format is OrderFormat.PROGRAM
        or any(one.order_format for one in list_parts(message))
    )


def find_lost_formats(
    message: Stating, priced: AbstractSet[OrderFormat]
) -> Iterator[tuple[str, OrderFormat]]:
    """Yield the path and value of each format that selects a tariff, and that the block cannot carry."""
    if _find_shared(message) is None:
        yield from ((path, one) for path, one in _list_formats(message).items() if one and one in priced)


def with_block_format(messages: tuple[Message, ...]) -> tuple[Message, ...]:
    """Give a submission's messages the format that all its funds share, or none, and the funds none."""
    stating = [one for one in messages if isinstance(one, Stating)]
    shared = _find_shared(next((one for one in reversed(stating) if has_later_formats(one)), stating[0]))
    return tuple(_with_format(one, shared) if isinstance(one, Stating) else one for one in messages)


def _list_formats(message: Stating) -> dict[str, OrderFormat | None]:
    """List the formats that apply to some part of the trade, by the path at which they are stated."""
    parts = list_parts(message)
    own: dict[str, OrderFormat | None] = {
        f"{_name_parts(message)}/{number}/order_format": one.order_format
        for number, one in enumerate(parts)
        if one.order_format
    }
    return (
        own if parts and len(own) == len(parts) else own | {"terms/order_format": message.terms.order_format}
    )


def _find_shared(message: Stating) -> OrderFormat | None:
    found = set(_list_formats(message).values())
    return found.pop() if len(found) == 1 and OrderFormat.PROGRAM not in found else None


def _with_format(message: Stating, shared: OrderFormat | None) -> Stating:
    update: dict[str, object] = {"terms": message.terms.model_copy(update={"order_format": shared})}
    if parts := list_parts(message):
        update[_name_parts(message)] = tuple(one.model_copy(update={"order_format": None}) for one in parts)
    return message.model_copy(update=update)


def _name_parts(message: Stating) -> str:
    return "allocations" if isinstance(message, AllocationInstruction) else "funds"
