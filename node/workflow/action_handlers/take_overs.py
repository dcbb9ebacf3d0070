"""Take instructions over from a custodian's queue, in the transaction that records the user's decision.

Other decisions take effect from the ledger. This one cannot wait, since a link may take them at any moment.
"""

import sqlite3

from node.consortium.setup.page_settings import Act
from node.pipeline.settlement.records.decisions import collect_seen, is_decision
from node.pipeline.settlement.records.withdrawals import take_over_queued
from node.pipeline.trade_notes.user_action import UserAction, iter_user_actions
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.protocol import HandlerContext


class InstructionTakenError(Exception):
    """A link has an instruction, if only for an attempt. Nothing was done, and the request begins anew."""


def take_over_now(connection: sqlite3.Connection, tools: HandlerContext, action: UserAction) -> None:
    """Withdraw the instructions if an action or approval takes them over. Raises InstructionTakenError."""
    if action.act != Act.TAKE_OVER or not is_decision(action):
        return
    known = list(iter_user_actions(connection, action.institution, trade=action.trade))
    if any(one.action.id == action.id for one in known):  # the request is repeated
        return
    network = StoreReader(tools.settings, tools.network, connection, tools.rules).network_state.now
    seen = action.instructions or collect_seen(known, action)
    if not take_over_queued(connection, network, tools.settings.sp, action, seen):
        raise InstructionTakenError
