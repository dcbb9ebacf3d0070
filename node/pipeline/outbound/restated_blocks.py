"""Build one message for a block from the funds that still stand in several of the counterparty's messages."""

from collections.abc import Collection, Sequence

from canonical.amounts import Price, plain, total
from canonical.calculation.arithmetic import average_price
from canonical.capacities import select_capacities
from canonical.contracts.facade import Stating, account_key
from canonical.message import AllocationInstruction, Confirmation
from canonical.rules.rounding import PriceRounding
from canonical.settlement.annotations import list_parts, read_annotations
from canonical.trade import Allocation, BlockFigures, FundFigures

_DECIMALS_MIN = 6  # of an average price


def can_join(kept: Stating, new: Stating) -> bool:
    """Return whether one message can show the funds of both, without misstating either."""
    if (kept.kind, kept.terms, _get_price(kept)) != (new.kind, new.terms, _get_price(new)):
        return False
    if isinstance(kept, Confirmation) and isinstance(new, Confirmation):
        before, after = ([share.capacity for share in message.capacities or ()] for message in (kept, new))
        if before != after or len(before) > 1:
            return False
    return list(read_annotations(kept)) == list(read_annotations(new))


def restate_block(pieces: Sequence[tuple[Stating, Collection[str]]], name: str, replaces: str) -> Stating:
    """Build the replacement of a copy. pieces: messages that `can_join`, each with its standing accounts."""
    first, last = pieces[0][0], pieces[-1][0]
    parts = tuple(
        part
        for message, accounts in pieces
        for part in list_parts(message)
        if account_key(part.account) in accounts
    )
    update: dict[str, object] = {
        "reference": name,
        "replaces": replaces,
        "remarks": last.remarks or first.remarks,
        "block": _sum_block(_get_price(first), parts),
        "allocations" if isinstance(last, AllocationInstruction) else "funds": parts,
    }
    if isinstance(last, Confirmation):
        funds = [part for part in parts if isinstance(part, FundFigures)]
        update["capacities"] = select_capacities(last, funds)
    return last.model_copy(update=update)


def move_to_front(block: Stating, accounts: Collection[str]) -> Stating:
    """Return a block that lists some of its funds before the others."""
    parts = sorted(list_parts(block), key=lambda part: account_key(part.account) not in accounts)
    field = "allocations" if isinstance(block, AllocationInstruction) else "funds"
    return block.model_copy(update={field: tuple(parts)})


def _get_price(message: Stating) -> Price:
    price = message.block.price if message.block else list_parts(message)[0].price
    assert price is not None, "figures without a block have a price for each fund"
    return price


def _sum_block(price: Price, parts: Sequence[Allocation | FundFigures]) -> BlockFigures:
    """Total some funds. The gross amount is left out, because only its author knows how it rounds."""
    fills = [(part.quantity, (part.price or price).value) for part in parts]
    if any(value != price.value for _, value in fills):
        decimals = max(_DECIMALS_MIN, *(len(plain(value).partition(".")[2]) for _, value in fills))
        price = price.model_copy(update={"value": average_price(fills, PriceRounding(decimals=decimals))})
    return BlockFigures(quantity=total(part.quantity for part in parts), price=price)
