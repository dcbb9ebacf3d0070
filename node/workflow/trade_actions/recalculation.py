"""Build "Recalculate": the request to amend an agreed trade to corrected rules or a corrected calendar.

A firm that has left the amounts to the calculation adopts it, and so still states none. Otherwise an ordinary
replacement comes first: the counterparty's system can read it, and it keeps the figures that the correction
does not touch. An adoption also serves where the firm's messages cannot hold the figures.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain

from canonical.agreed.record import AgreedTrade
from canonical.contracts.facade import account_key
from canonical.message import CalculationRequest, ExecutionNotice, Kind
from canonical.release.recalculation import Recalculation
from canonical.submission import MESSAGES_MAX
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.amendments import (
    build_agreed_confirmation,
    move_settlement,
    restate_as_agreed,
)
from node.workflow.trade_actions.offers import (
    PartyTradeState,
    TradeAction,
    assign_references,
    is_valid_message,
)
from node.workflow.trade_actions.restatement import UNNAMED, Group, figures_by_account


def build_recalculations(state: PartyTradeState) -> Iterator[TradeAction]:
    """Yield the possible requests, the best first. A dry run must show that one gives the revised trade."""
    due = state.revision
    if due is None or due.is_settled or not due.recalculation.is_complete or state.asked or state.requested:
        return
    found = due.recalculation
    funds = tuple(part.figures for one in found.funds for part in one.new.parts)
    for groups in _iter_requests(state, found):
        messages = (
            assign_references(state, Act.RECALCULATE, groups) if sum(map(len, groups)) <= MESSAGES_MAX else ()
        )
        if messages and all(map(is_valid_message, messages[0])):  # a request is one submission
            yield TradeAction(Act.RECALCULATE, messages, funds, is_bond=state.is_bond, revised=found.new)


def _iter_requests(state: PartyTradeState, found: Recalculation) -> Iterator[tuple[Group, ...]]:
    own, changed = state.superseded or state.own_groups, {account_key(one.old.account) for one in found.funds}
    is_calculated = _leaves_amounts(own, found.old)
    if not changed or (is_calculated and found.new_date):
        yield _as_replacements(own, found.new)
    elif is_calculated:
        yield from _iter_adoption(state, found)
    revised = restate_as_agreed(replace(state, agreed=found.new)) or _confirm_notice(state, own, found.new)
    if found.new_date is None and not state.superseded:
        yield _as_replacements(
            tuple(one for one in revised if changed & figures_by_account(one).keys()), found.new
        )
    yield _as_replacements(revised, found.new)
    yield from _iter_adoption(state, found)


def _leaves_amounts(own: tuple[Group, ...], agreed: AgreedTrade) -> bool:
    """Return whether a firm states no amounts, and the calculation confirms for the broker."""
    kinds = {one.kind for one in chain(*own)}
    return kinds == {Kind.EXECUTION_NOTICE} or (
        kinds == {Kind.ALLOCATION_INSTRUCTION} and all(one.origin is None for one in agreed.parts)
    )


def _iter_adoption(state: PartyTradeState, found: Recalculation) -> Iterator[tuple[Group, ...]]:
    if (last := next(chain(*reversed(state.own_groups)), None)) is not None:
        request = CalculationRequest(
            reference=UNNAMED,
            broker=last.broker,
            investor=last.investor,
            about=last.reference,
            adopts=True,
            net=found.net,
        )
        yield ((request,),)


def _confirm_notice(state: PartyTradeState, own: tuple[Group, ...], new: AgreedTrade) -> tuple[Group, ...]:
    """Add the revised amounts to the only message of a broker that has left them to the calculation."""
    match tuple(chain(*own)):
        case (ExecutionNotice() as notice,) if figures := build_agreed_confirmation(state, new):
            return (
                (notice, figures.model_copy(update={"reference": notice.reference, "links": notice.links})),
            )
    return ()


def _as_replacements(groups: tuple[Group, ...], new: AgreedTrade) -> tuple[Group, ...]:
    moved = filter(None, (move_settlement(one, new.terms.settlement_date) for one in groups))
    return tuple(
        tuple(one.model_copy(update={"reference": UNNAMED, "replaces": one.reference}) for one in together)
        for together in moved
    )
