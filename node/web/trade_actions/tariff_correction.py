"""Build the correction that puts the signed tariff's amounts into a firm's side of an open trade. Pure.

The correction replaces the commission, the tax, and the fees that the rules state. It is not offered while
quantities or prices differ, or if an amount in a settlement currency has no rate.
"""

from collections.abc import Iterable, Iterator
from itertools import chain

from canonical.calculation.calculation import Calculation
from canonical.message import Message
from canonical.release.tariff_departures import TariffComparison, compare_with_tariff
from node.consortium.setup.page_settings import Act
from node.web.trade_actions.offers import (
    ACT_MESSAGES_MAX,
    PartyTradeState,
    TradeAction,
    assign_references,
    is_valid_message,
)
from node.web.trade_actions.restatement import UNNAMED, Calculated, Stating, figures_by_account


def build_tariff_corrections(state: PartyTradeState) -> Iterator[TradeAction]:
    """Yield the correction if the firm departs from the tariff, and accepting would not end that."""
    if not state.tariff or not state.has_sent:
        return
    if state.block_differs and not state.partners:  # a near match may be another trade, and so does not count
        return
    own = compare_own_amounts(state)
    theirs = _compare(state.their_messages, state.tariff)
    due = {one.stated: one.due for one in own if one.departs}
    if not due or (len(theirs) == len(own) and not any(one.departs for one in theirs)):
        return
    if any(old.settlement_amount and not new.settlement_amount for old, new in due.items()):
        return  # without a rate, only a person knows the amount in the settlement currency

    def restate(message: Message) -> Message:
        changes: dict[str, object] = {"reference": UNNAMED, "replaces": message.reference}
        if isinstance(message, Calculated):
            changes["funds"] = tuple(due.get(one, one) for one in message.funds)
        return message.model_copy(update=changes)

    groups = [
        tuple(restate(one) for one in group if isinstance(one, Stating))
        for group in state.own_groups
        if any(fund in due for fund in chain(*figures_by_account(group).values()))
    ]
    if sum(map(len, groups)) <= ACT_MESSAGES_MAX and all(map(is_valid_message, chain(*groups))):
        messages = assign_references(state, Act.CORRECT, groups)
        yield TradeAction(
            Act.CORRECT, messages, tuple(due.values()), is_bond=state.is_bond, is_by_tariff=True
        )


def compare_own_amounts(state: PartyTradeState) -> list[TariffComparison]:
    """Compare the amounts that the firm states in an open trade with the signed tariff."""
    return _compare(chain(*state.own_groups), state.tariff)


def _compare(messages: Iterable[Message], calculations: Iterable[Calculation]) -> list[TariffComparison]:
    funds = list(chain(*figures_by_account(messages).values()))
    return [one for each in calculations for one in compare_with_tariff(funds, each)]
