"""Make up the messages that a sample trade lacks, so that a rehearsal can follow it to an instruction.

A made-up message mirrors the stated figures, without charges if nobody states any.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import Any, Final

from canonical.amounts import Charge, Money, total
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import FundAccount
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Role,
)
from canonical.result import Result, TradeStatus
from canonical.settlement.annotations import list_parts
from canonical.settlement.standing_details import StandingDetail, Traded
from canonical.trade import Allocation, BlockFigures, FundFigures, Settlement, SettlementSide
from node.consortium.setup.profiles import find_profile
from node.operations.rehearsal.assumptions import MADE_UP_BIC
from node.pipeline.history.sides import iter_open_sides, list_messages_in_force
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.ssis.ssi_market import choose_by_terms
from node.pipeline.trade_view.trade_ids import find_trade_start, resolve_trade_id

TradeMessage = ExecutionNotice | AllocationInstruction | Confirmation | InvestorCalculation
_MADE_UP: Final = "MADE-UP"
_NUMBER_LENGTHS: Final = range(4, 10)  # of participants' numbers at the depositories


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
) -> dict[Role, tuple[TradeMessage, ...]]:
    """Return each side's missing messages, with the stated figures. fund: for a block without allocations."""
    blocks = [one for one in stated if isinstance(one, ExecutionNotice | AllocationInstruction)]
    priced = [one for one in stated if isinstance(one, Confirmation | InvestorCalculation)]
    both = [*blocks, *priced]
    first = _find_booking(both)
    # A broker may state a fund twice: in its report of the block, and in a confirmation of its own.
    lines = (each for one in priced if one.kind is priced[0].kind for each in one.funds)
    figures = [*{(one.account, one.price): one for one in lines}.values()]
    block = first.block or BlockFigures(
        quantity=total(one.quantity for one in figures), price=figures[0].price
    )
    shares = [each for one in blocks if isinstance(one, AllocationInstruction) for each in one.allocations]
    whole = [Allocation(account=fund, quantity=block.quantity)] if fund else []
    funds = tuple(
        one.model_copy(update={"settlement": None, "reference": None, "derived": None}) for one in figures
    )
    funds = funds or tuple(_price(one, block) for one in shares or whole)
    if total(one.quantity for one in funds) != block.quantity:
        return {}  # the sample has only a part of the trade

    def build_head(*own: type) -> dict[str, Any]:
        reference = next((one.reference for one in both if isinstance(one, own)), first.reference)
        terms = first.terms.model_copy(update={"security_terms": None})
        parties = {"broker": first.broker, "investor": first.investor}
        return {"reference": reference, "links": first.links, "terms": terms, "block": block, **parties}

    broker, investor = (
        build_head(ExecutionNotice, Confirmation),
        build_head(AllocationInstruction, InvestorCalculation),
    )
    allocations = _allocate(funds)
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


def _allocate(funds: Sequence[FundFigures]) -> tuple[Allocation, ...]:
    by_price = len({one.account for one in funds}) < len(funds)
    return tuple(
        Allocation(account=one.account, quantity=one.quantity, price=one.price if by_price else None)
        for one in funds
    )


def get_sender(message: TradeMessage) -> Role:
    """Return the side that sends a message."""
    return Role.BROKER if isinstance(message, ExecutionNotice | Confirmation) else Role.INVESTOR


def get_currency(message: TradeMessage) -> str:
    """Return the currency of a message's trade."""
    if isinstance(message, Confirmation | InvestorCalculation):
        return message.funds[0].price.currency
    return message.block.price.currency


def add_details(
    message: TradeMessage, stated: Sequence[TradeMessage], ssis: Sequence[StandingDetail]
) -> TradeMessage:
    """Give a made-up counterparty's message the details that a custodian needs of that side.

    stated, ssis: the firm's own, which these details must not contradict.
    """
    role, terms = get_sender(message), message.terms
    changes: dict[str, object] = {}
    if role is Role.BROKER and terms.venue is None:
        changes["terms"] = replace(terms, venue=terms.listing_market or "XOFF")
    if isinstance(message, ExecutionNotice):
        return message.model_copy(update=changes)
    for_all = next((one.settlement for one in stated if isinstance(one, ExecutionNotice)), None)
    claims = {part.account: part.settlement for one in stated for part in list_parts(one) if part.settlement}
    price = message.block.price if isinstance(message, AllocationInstruction) else message.funds[0].price
    parts = list[Allocation | FundFigures]()
    for part in list_parts(message):
        claim = claims.get(part.account) or for_all or Settlement()
        traded = Traded(part.account.code, price.currency, terms.instrument.isin, None, terms.settlement_date)
        ssi = choose_by_terms(ssis, terms, traded, None)
        side = _complete_side(getattr(claim, role.value), claim.place or (ssi.place if ssi else None))
        parts.append(part.model_copy(update={"settlement": Settlement.model_validate({role.value: side})}))
    name = "allocations" if isinstance(message, AllocationInstruction) else "funds"
    return message.model_copy(update=changes | {name: tuple(parts)})


def _complete_side(claimed: SettlementSide | None, place: str | None) -> SettlementSide:
    side = claimed or SettlementSide()
    side = replace(
        side,
        agent=side.agent or (None if side.participant else MADE_UP_BIC),
        account=side.account or _MADE_UP,
        account_name=side.account_name or _MADE_UP,
        cash_agent=side.cash_agent or MADE_UP_BIC,
        cash_account=side.cash_account or _MADE_UP,
    )
    numbered = (replace(side, participant=side.participant or "9" * digits) for digits in _NUMBER_LENGTHS)
    fitting = (one for one in numbered if not find_profile((), place).list_unmet_needs(one, place, None))
    return next(fitting, side)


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
