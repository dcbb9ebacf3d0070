"""Make up the messages that a sample trade lacks, so that a dry run can agree and instruct it."""

from collections.abc import Mapping, Sequence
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
from canonical.trade import Allocation, BlockFigures, FundFigures
from node.pipeline.history.sides import iter_open_sides, list_messages_in_force
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.trade_view.trade_ids import find_trade_start, resolve_trade_id

TradeMessage = ExecutionNotice | AllocationInstruction | Confirmation | InvestorCalculation


def list_current_results(run: DryRun) -> dict[str, Result]:
    """Return each trade's last result, without the trades that the matching has merged into others."""
    starts = ((find_trade_start(run.connection, name), one) for name, one in run.results.items())
    return {one.trade: one for start, one in starts if start and start[1] == one.trade}


def group_open_trades(run: DryRun) -> list[list[TradeMessage]]:
    """Group the messages in force of each trade that is pending or has no counterpart, the paired first."""
    paired, lone = dict[str, list[TradeMessage]](), dict[object, dict[str, list[TradeMessage]]]()
    for side in sorted(iter_open_sides(run.connection), key=lambda one: one.opened):
        name = resolve_trade_id(run.connection, side.id)
        in_force = list_messages_in_force(run.connection, side)
        own = [one for _, messages in in_force for one in messages if isinstance(one, TradeMessage)]
        result = run.results.get(name)
        if not own or (result and result.status not in (TradeStatus.UNMATCHED, TradeStatus.PENDING)):
            continue
        if side.other:
            paired.setdefault(name, []).extend(own)
        else:
            deal = (side.terms.instrument.isin, side.terms.side, side.terms.trade_date)
            alike = lone.setdefault((side.role, side.broker, side.investor, *deal), {})
            alike.setdefault(_find_block(own[0], alike) or name, []).extend(own)
    return [*paired.values(), *(one for alike in lone.values() for one in alike.values())]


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
    first = _find_booking(both)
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
    is_restated = all(
        one.block.quantity == block.quantity and one.block.price == block.price for one in blocks
    )
    # Another block would open a second trade.
    confirmed: dict[str, Any] = {**broker, "block": block if is_restated else None}
    sides: dict[Role, tuple[TradeMessage, ...]] = {
        Role.BROKER: (ExecutionNotice(**broker), Confirmation(**confirmed, funds=funds)),
        Role.INVESTOR: (
            AllocationInstruction(**investor, allocations=allocations),
            InvestorCalculation(**investor, funds=funds),
        ),
    }
    kinds = {one.kind for one in both}
    missing = {role: tuple(one for one in side if one.kind not in kinds) for role, side in sides.items()}
    return {role: messages for role, messages in missing.items() if messages}


def _find_booking(stated: Sequence[TradeMessage]) -> TradeMessage:
    """Return the message that says how a trade is booked. Of several reports, each states only one order."""
    notices = [one for one in stated if isinstance(one, ExecutionNotice)]
    allocations = [one for one in stated if isinstance(one, AllocationInstruction)]
    if len(allocations) == 1:
        return allocations[0]
    if len(notices) == 1:
        return notices[0]
    return next((one for one in stated if isinstance(one, Confirmation | InvestorCalculation)), stated[0])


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
