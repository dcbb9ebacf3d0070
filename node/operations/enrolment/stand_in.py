"""Make up the messages that a sample trade lacks, so that a dry run can agree and instruct it."""

from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Any

from canonical.amounts import Charge, Money, total
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import FundAccount
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Message,
    Role,
)
from canonical.result import Result, TradeStatus
from canonical.submission import Submission
from canonical.trade import Allocation, BlockFigures, FundFigures

TradeMessage = ExecutionNotice | AllocationInstruction | Confirmation | InvestorCalculation


def group_open_trades(
    submissions: Sequence[Submission], results: Iterable[Result]
) -> list[list[TradeMessage]]:
    """Group the current messages of each trade that is pending, or has no counterpart and so no result."""
    every = (one for submission in submissions for one in submission.messages)
    ended = {name for one in every for name in (one.replaces, getattr(one, "cancels", None))}
    paired = {
        one.raw: result
        for result in results
        for sources in (result.block.sources, *(fund.sources for fund in result.funds))
        for one in sources
    }
    trades, unpaired = dict[str, list[TradeMessage]](), dict[object, list[str]]()
    for submission in submissions:
        own = [
            one for one in submission.messages if isinstance(one, TradeMessage) and one.reference not in ended
        ]
        result = paired.get(submission.source)
        if own and result is None:
            first, terms = own[0], own[0].terms
            key = (submission.sender, first.broker, first.investor, terms.instrument.isin, terms.side)
            alike = unpaired.setdefault((*key, terms.trade_date), [])
            if (name := _find_block(first, {one: trades[one] for one in alike})) is None:
                alike.append(name := submission.source)
            trades.setdefault(name, []).extend(own)
        elif own and result and result.status in (TradeStatus.UNMATCHED, TradeStatus.PENDING):
            trades.setdefault(result.trade, []).extend(own)
    return list(trades.values())


def _find_block(message: TradeMessage, trades: Mapping[str, Sequence[TradeMessage]]) -> str | None:
    """Name the earlier trade that a message's funds belong to; None if it begins another.

    Of the trades with room for them, take the one that shares most links, then one they fill, then the last.
    """
    if isinstance(message, ExecutionNotice | AllocationInstruction):
        return None
    ranks = dict[str, tuple[int, bool]]()
    for name, stated in trades.items():
        same = (one for one in stated if isinstance(one, type(message)))
        funds = [*message.funds, *(each for one in same for each in one.funds)]
        quantity, block = total(one.quantity for one in funds), stated[0].block
        if len({one.account for one in funds}) == len(funds) and not (block and quantity > block.quantity):
            shared = {link for one in stated for link in one.links}.intersection(message.links)
            ranks[name] = len(shared), block is not None and quantity == block.quantity
    return max(reversed(ranks), key=ranks.__getitem__, default=None)


def build_missing_messages(
    stated: Sequence[TradeMessage], fund: FundAccount | None
) -> dict[Role, tuple[Message, ...]]:
    """Return each side's missing messages, with the stated figures. fund: for a block without allocations."""
    blocks = [one for one in stated if isinstance(one, ExecutionNotice | AllocationInstruction)]
    priced = [one for one in stated if isinstance(one, Confirmation | InvestorCalculation)]
    both = [*blocks, *priced]
    first = both[0]
    figures = [each for one in priced if one.kind is priced[0].kind for each in one.funds]
    block = first.block or BlockFigures(
        quantity=total(one.quantity for one in figures), price=figures[0].price
    )
    shares = [each for one in blocks if isinstance(one, AllocationInstruction) for each in one.allocations]
    whole = [Allocation(account=fund, quantity=block.quantity)] if fund else []
    funds = tuple(
        one.model_copy(update={"settlement": None, "reference": None, "derived": None}) for one in figures
    )
    funds = funds or tuple(_price(one, block) for one in shares or whole)
    if total({one.account: one.quantity for one in funds}.values()) != block.quantity:
        return {}  # the sample has only a part of the trade, or a fund twice

    def build_head(*own: type) -> dict[str, Any]:
        reference = next((one.reference for one in both if isinstance(one, own)), first.reference)
        terms = first.terms.model_copy(update={"security_terms": None})
        parties = {"broker": first.broker, "investor": first.investor}
        return {"reference": reference, "links": first.links, "terms": terms, "block": block, **parties}

    broker, investor = (
        build_head(ExecutionNotice, Confirmation),
        build_head(AllocationInstruction, InvestorCalculation),
    )
    allocations = tuple(Allocation(account=one.account, quantity=one.quantity) for one in funds)
    sides: dict[Role, tuple[TradeMessage, ...]] = {
        Role.BROKER: (ExecutionNotice(**broker), Confirmation(**broker, funds=funds)),
        Role.INVESTOR: (
            AllocationInstruction(**investor, allocations=allocations),
            InvestorCalculation(**investor, funds=funds),
        ),
    }
    kinds = {one.kind for one in both}
    missing = {role: tuple(one for one in side if one.kind not in kinds) for role, side in sides.items()}
    return {role: messages for role, messages in missing.items() if messages}


def _price(share: Allocation, block: BlockFigures) -> FundFigures:
    """Price an allocation without charges."""
    price = share.price or block.price
    amount = (share.quantity * price.value).quantize(Decimal(1).scaleb(-MINOR_UNITS[price.currency]))
    none = Charge(amount=Decimal(0), currency=price.currency)
    return FundFigures(
        account=share.account,
        quantity=share.quantity,
        price=price,
        commission=none,
        consumption_tax=none,
        net=Money(amount=amount, currency=price.currency),
    )
