"""The tables that a trade's screen shows while both firms ask to change it."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import chain

from canonical.message import Role
from node.consortium.setup.page_settings import Act
from node.reporting.breaks.base.open_trade import OTHER
from node.web.page.trade.change_tables import tabulate_changes
from node.web.page.trade.fund_table import FundTable, tabulate_pairs
from node.workflow.trade_actions.offers import PartyTradeState, TradeAction
from node.workflow.trade_actions.preview import FigureChange, list_changes


@dataclass(frozen=True, slots=True)
class DraftTables:
    """own: what the firm's draft changes. differences: its figures beside those of the counterparty's."""

    cancels: bool
    own: FundTable
    differences: FundTable


def tabulate_drafts(state: PartyTradeState) -> DraftTables | None:
    """Describe a firm's own draft; None unless the counterparty has one too."""
    if (own := state.own_draft) is None or state.their_draft is None:
        return None
    own_messages = tuple(chain.from_iterable(state.superseded or state.own_groups))
    reversed_view = replace(
        state, role=OTHER[state.role], their_messages=own_messages, asked=own.messages, agreed_details=()
    )
    changes = () if own.cancels else list_changes(reversed_view, TradeAction(Act.CONSENT, ()))
    differences = list[FigureChange]()
    for one in own.differences or ():
        values = (one.difference.broker, one.difference.investor)
        ours, theirs = values if state.role is Role.BROKER else values[::-1]
        account = one.account.code if one.account else None
        differences.append(FigureChange(account, one.difference.field, ours, theirs))
    return DraftTables(own.cancels, _tabulate(state, changes), _tabulate(state, differences))


def _tabulate(state: PartyTradeState, changes: Iterable[FigureChange]) -> FundTable:
    return tabulate_pairs(
        (one.account, one.rows)
        for one in tabulate_changes(changes, is_bond=state.is_bond, currency=state.currency)
    )
