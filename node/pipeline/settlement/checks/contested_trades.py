"""Find the instructions that are live although a firm has tried to cancel their trade.

For example, both firms cancel a purchase of 1,000 shares and book 500 instead. Their cancellations are in
doubt, and are rejected. If the new trade were instructed beside the old one, 1,500 shares would settle.
"""

import sqlite3
from collections.abc import Collection, Iterator
from typing import Final

from canonical.message import Role
from canonical.result import Result
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing
from node.consortium.network_state.state import NetworkState
from node.core.store.journal_rows import has_objections
from node.core.store.journal_table import name_deal
from node.core.store.position_reader import PositionRow, list_exposures
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.records.answered_conflicts import Parties, list_unanswered

_LIVE: Final = (Standing.INSTRUCTED, Standing.SETTLED)


def iter_contested(
    connection: sqlite3.Connection,
    state: NetworkState,
    result: Result,
    new: SettlementInstruction,
    funds: Collection[str],
) -> Iterator[tuple[Role, PositionRow]]:
    """Yield the objecting firm and a live instruction of each such trade in a new trade's positions."""
    parties = Parties(result.broker, result.investor)
    if not has_objections(connection, deal := name_deal(*parties, result.terms)):
        return
    conflicts = ConflictReader(state).read_deal(connection, parties, deal)
    rejected = (one for one in conflicts if one.cancels and one.trade != result.trade)
    # One firm's answer is enough, and both nodes must ask the same.
    firms = {
        one.trade: one.firm
        for one in sorted(list_unanswered(connection, parties, rejected, new.role), key=lambda one: one.firm)
    }
    for trade, firm in firms.items():
        rows = list_exposures(connection, new.owner.lei or "", trade)
        if live := next((one for one in rows if one.standing in _LIVE and one.account in funds), None):
            yield firm, live
