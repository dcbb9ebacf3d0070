"""Build the correction that puts the signed tariff's amounts into a firm's side of an open trade. Pure.

The correction replaces the commission, the tax, and the fees that the rules state. It is not offered while
quantities or prices differ, or if an amount in a settlement currency has no rate.
"""

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain

from canonical.calculation.calculation import Calculation
from canonical.message import Message
from canonical.release.tariff_departures import TariffComparison, compare_with_tariff
from canonical.trade import FundFigures
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.offers import (
    ACT_MESSAGES_MAX,
    PartyTradeState,
    TradeAction,
    assign_references,
    is_valid_message,
)
from node.workflow.trade_actions.restatement import UNNAMED, Calculated, Group, Stating, figures_by_account


def build_tariff_corrections(state: PartyTradeState) -> Iterator[TradeAction]:
    """Yield the correction if the firm departs from the tariff, and accepting would not end that."""
    if not state.tariff or not state.has_sent:
        return
    # The blocks must agree first. A near match may be another trade, and so does not count.
    if state.block_differs and not state.partners:
        return
    own = compare_own_amounts(state)
    theirs = _compare(state.their_messages, state.tariff)
    corrections = {fund.stated: fund.due for fund in own if fund.departs}
    # The firm follows the tariff already.
    if not corrections:
        return
    # The counterparty follows the tariff in as many funds, so accepting its figures is the remedy.
    if len(theirs) == len(own) and not any(fund.departs for fund in theirs):
        return
    # Without a rate, only a person knows the amount in the settlement currency.
    if any(stated.settlement_amount and not due.settlement_amount for stated, due in corrections.items()):
        return

    groups = list(_correct_submissions(state.own_groups, corrections))
    if sum(map(len, groups)) <= ACT_MESSAGES_MAX and all(map(is_valid_message, chain(*groups))):
        messages = assign_references(state, Act.CORRECT, groups)
        yield TradeAction(
            Act.CORRECT, messages, tuple(corrections.values()), is_bond=state.is_bond, is_by_tariff=True
        )


def _correct_submissions(
    groups: Iterable[Group], corrections: Mapping[FundFigures, FundFigures]
) -> Iterator[Group]:
    """Replace each submission that has a fund to correct. Statements that were sent together stay so."""
    for group in groups:
        funds = chain.from_iterable(figures_by_account(group).values())
        if any(fund in corrections for fund in funds):
            yield tuple(_correct(message, corrections) for message in group if isinstance(message, Stating))


def _correct(message: Message, corrections: Mapping[FundFigures, FundFigures]) -> Message:
    changes: dict[str, object] = {"reference": UNNAMED, "replaces": message.reference}
    if isinstance(message, Calculated):
        changes["funds"] = tuple(corrections.get(fund, fund) for fund in message.funds)
    return message.model_copy(update=changes)


def compare_own_amounts(state: PartyTradeState) -> list[TariffComparison]:
    """Compare the amounts that the firm states in an open trade with the signed tariff."""
    return _compare(chain(*state.own_groups), state.tariff)


def _compare(messages: Iterable[Message], calculations: Iterable[Calculation]) -> list[TariffComparison]:
    funds = list(chain(*figures_by_account(messages).values()))
    return [one for each in calculations for one in compare_with_tariff(funds, each)]
