"""The position rule: a custodian never holds more than was traded.

    position = firm, counterparty, side, security, trade date, fund

Desks and custodians know no trade id, and a correction often arrives as a new trade. So a new instruction
waits while its position is changing, and must otherwise be proved distinct from each other one in it.
A reference can prove two trades distinct; a missing one proves nothing. A quantity that a trade moves
between its funds enters the new position only when it has left the old one. A new trade may move quantity
too, so it waits as a whole, and also for a change in other funds of its order.
A pending correction that moves no quantity holds only the trades that could be its rebooking.
"""

import hashlib
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.agreed.record import AgreedTrade
from canonical.amounts import total
from canonical.base import Term
from canonical.identifiers import FundAccount, Link, LinkKind
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Kind,
    Message,
    Role,
)
from canonical.settlement.annotations import list_parts
from canonical.settlement.next_step import Standing
from canonical.source import Source
from canonical.trade import Terms

_ORDERS: Final = {LinkKind.CLIENT_ORDER: "c", LinkKind.BROKER_ORDER: "b"}
_ALLOCATIONS: Final = (Kind.ALLOCATION_INSTRUCTION, Kind.INVESTOR_CALCULATION)
_STATEMENTS: Final = (ExecutionNotice, AllocationInstruction, Confirmation, InvestorCalculation)


class Exposure(Term):
    """What an instruction means for the others in its position."""

    UNKNOWN = ""  # not assessed since the trade or the instruction last changed
    ENDED = "ended"  # it cannot settle, and nothing will be instructed in its place by hand
    CHANGING = "changing"  # it can settle, but is being cancelled, or its trade may change or has ended
    AFFIRMED = "affirmed"  # its trade stands, without an allocation from the manager
    ALLOCATED = "allocated"  # its trade has its own allocation
    NOTIFIED = "notified"  # its trade has its own allocation, and its own execution notice


class Proof(NamedTuple):
    """What sets a trade apart in its positions. orders: a word for each that either party names."""

    exposure: Exposure
    orders: str = ""


def build_proof(sources: Collection[Source], links: Iterable[Link]) -> Proof:
    """Build the proof of a trade that stands. sources: its messages. links: the references in them."""
    orders = _digest_orders(links)
    # Without the manager's own allocation, the trade may be a confirmation that was sent and affirmed twice.
    if not any(one.kind in _ALLOCATIONS for one in sources):
        return Proof(Exposure.AFFIRMED, orders)

    # A confirmation such as an MT515 also yields a notice for its block. Only a notice in a raw message of
    # its own shows that the broker has reported an execution.
    notices = {one.raw for one in sources if one.kind is Kind.EXECUTION_NOTICE}
    confirmations = {one.raw for one in sources if one.kind is Kind.CONFIRMATION}
    if notices - confirmations:
        return Proof(Exposure.NOTIFIED, orders)
    return Proof(Exposure.ALLOCATED, orders)


def _digest_orders(links: Iterable[Link]) -> str:
    """Return a word for each order number: a letter for whose number it is, and a short digest."""
    words = {
        _ORDERS[one.kind] + hashlib.sha256(one.value.encode()).hexdigest()[:8]
        for one in links
        if one.kind in _ORDERS
    }
    return " ".join(sorted(words))


def keeps_positions(old: AgreedTrade, new: AgreedTrade) -> bool:
    """Return whether two revisions of a trade have the same quantities in the same positions."""
    return _list_quantities(old) == _list_quantities(new)


def _list_quantities(trade: AgreedTrade) -> set[tuple[object, ...]]:
    return {(_name_deal(one.terms), _name_fund(one.account), one.quantity) for one in trade.funds}


def _name_deal(terms: Terms) -> tuple[object, ...]:
    return terms.side, terms.instrument.isin or terms.instrument.japan_code, terms.trade_date


def _name_fund(account: FundAccount) -> tuple[object, ...]:
    return account.scheme, account.code


def would_keep_positions(agreed: AgreedTrade, draft: Sequence[Message]) -> bool:
    """Return whether the messages of one firm's pending change leave each quantity in its position."""
    deal, quantities = _name_deal(agreed.terms), _list_quantities(agreed)
    restated = {_name_fund(part.account) for message in draft for part in list_parts(message)}
    for message in draft:
        # A cancellation frees quantity, which any new trade may rebook.
        if not isinstance(message, _STATEMENTS):
            return False
        # With another side, security or trade date, the whole trade leaves its positions.
        if _name_deal(message.terms) != deal:
            return False
        # The block shrinks or grows, and a new trade may be the difference.
        if message.block is not None and message.block.quantity != agreed.block.quantity:
            return False
        # Quantity moves between funds, or to a new one.
        if any((deal, *fund) not in quantities for fund in _sum_funds(message).items()):
            return False
        # Without a block, only the replaced message shows whether a fund is left out.
        if message.block is None and not _list_replaced_funds(agreed, message) <= restated:
            return False
    return True


def _sum_funds(message: Message) -> dict[object, Decimal]:
    parts = defaultdict[object, list[Decimal]](list)
    for one in list_parts(message):
        parts[_name_fund(one.account)].append(one.quantity)
    return {fund: total(quantities) for fund, quantities in parts.items()}


def _list_replaced_funds(agreed: AgreedTrade, message: Message) -> set[tuple[object, ...]]:
    """Return the funds of the agreed message that a message replaces; all if it names no such message."""
    named = [
        part
        for part in agreed.parts
        if any(one.author is message.author and one.reference == message.replaces for one in part.sources)
    ]
    return {_name_fund(part.figures.account) for part in named or agreed.parts}


def shares_quantity(one: AgreedTrade, other: AgreedTrade) -> bool:
    """Return whether a trade's block or fund has the quantity of the other's block or of a fund of it."""
    ours, theirs = ({each.block.quantity, *(fund.quantity for fund in each.funds)} for each in (one, other))
    return not ours.isdisjoint(theirs)


def assess(standing: Standing, trade: Proof, *, is_due: bool, is_same_quantity: bool = False) -> Proof:
    """Assess one instruction. is_due: it is the last of a fund that its trade still has.

    One that is incomplete or dead counts while it is due, because it may be instructed by hand.
    is_same_quantity: the amendments since it was written are agreed, and `keeps_positions` holds. An outdated
    one then stands for its replacement: only one of the two can settle, and both move the same securities.
    """
    if standing in (Standing.CANCELLING, Standing.KEPT):
        return trade if is_due and is_same_quantity else Proof(Exposure.CHANGING, trade.orders)
    if standing in (Standing.INSTRUCTED, Standing.SETTLED):
        return trade if is_due else Proof(Exposure.CHANGING, trade.orders)
    return trade if is_due and standing is not Standing.CANCELLED else Proof(Exposure.ENDED)


def find_unproved_side(one: Proof, other: Proof) -> Role | None:
    """Return the party whose message would prove two standing trades distinct; None if they are."""
    ours, theirs = set(one.orders.split()), set(other.orders.split())
    is_comparable = {order[0] for order in ours} & {order[0] for order in theirs}
    if is_comparable and ours.isdisjoint(theirs):
        return None
    if Exposure.AFFIRMED in (one.exposure, other.exposure):
        return Role.INVESTOR
    return None if one.exposure is other.exposure else Role.BROKER
