"""Withdraw only the funds that a later trade replaces, if the earlier trade was stated fund by fund.

For example, single confirmations for two funds are one trade, and the first fund's correction is sent as new.
Cancelling the whole earlier trade would leave the second fund without an instruction. Pure.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain

from canonical.amounts import total
from canonical.contracts.facade import account_key
from canonical.message import AllocationInstruction
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.cancellations import build_cancelling_messages, list_withdrawn
from node.workflow.trade_actions.offers import (
    ACT_MESSAGES_MAX,
    PartyTradeState,
    TradeAction,
    assign_references,
)
from node.workflow.trade_actions.restatement import Group, figures_by_account


def find_single_funds(groups: Iterable[Group]) -> dict[str, str]:
    """Return each reference's account key, if a firm has stated several funds, and each on its own."""
    accounts = defaultdict[str, set[str]](set)
    for one in chain.from_iterable(groups):
        allocated = one.allocations if isinstance(one, AllocationInstruction) else ()
        for key in (*figures_by_account([one]), *(account_key(each.account) for each in allocated)):
            accounts[one.reference].add(key)
    single = {reference: min(keys) for reference, keys in accounts.items() if len(keys) == 1}
    return single if len(single) == len(accounts) and len(set(single.values())) > 1 else {}


def build_fund_withdrawals(standing: PartyTradeState) -> Iterator[TradeAction]:
    """Yield a withdrawal for each trade that may replace this one's single funds."""
    if standing.agreed is None or not standing.successors:
        return
    single, whole = find_single_funds(standing.own_groups), list_withdrawn(standing)
    quantity = total(one.quantity for one in standing.agreed.funds)
    for trade, later in standing.successors:
        funds = {account_key(one.account) for one in later.funds}
        # The same total in fewer funds is a reallocation: a fund that stayed would settle its part twice.
        is_whole = funds >= set(single.values()) or total(one.quantity for one in later.funds) == quantity
        references = [one for one in whole if is_whole or single.get(one) in funds]
        if 0 < len(messages := build_cancelling_messages(standing, references)) <= ACT_MESSAGES_MAX:
            groups = assign_references(standing, Act.WITHDRAW, ((one,) for one in messages))
            yield TradeAction(Act.WITHDRAW, groups, is_bond=standing.is_bond, successor=trade)
