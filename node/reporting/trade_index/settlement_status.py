"""The status of an agreed trade's settlement instructions, and whether the trade would fail."""

import json
import sqlite3
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from canonical.result import TradeStatus, is_settlement_detail
from canonical.settlement.next_step import Standing
from node.core.store.instruction_table import DELIVERED
from node.core.store.store import fetch_all
from node.pipeline.history.trade_results import find_current_result
from node.pipeline.settlement.fund_status import load_settlement_statuses
from node.pipeline.settlement.holds import HOLD
from node.pipeline.settlement.inherited import IS_LISTED
from node.reporting.inspection.half_outline import HalfOutline
from node.reporting.inspection.trade_summary import TradeSummary

_IS_EVENTFUL = f"""(standing <> '{Standing.INSTRUCTED}' OR {HOLD} IS NOT NULL OR {IS_LISTED} OR EXISTS (
    SELECT 1 FROM custodian_answer AS answered
    WHERE answered.institution = instruction.institution AND about = instruction.reference))
"""  # noqa: S608 - constants
"""SQL condition: something has happened to an instruction besides being sent."""
_INSTRUCTED = f"""
    SELECT account, institution, {_IS_EVENTFUL}, {DELIVERED} IS 0
    FROM instruction WHERE institution IN (?1, ?2) AND trade = ?3
"""  # noqa: S608 - constants
_AMONG = """
    SELECT value ->> 0 FROM json_each(?) WHERE EXISTS (
        SELECT 1 FROM instruction WHERE institution IN (value ->> 1, value ->> 2) AND trade = value ->> 0
        AND {})
"""


class InstructionStatus(NamedTuple):
    """The status of a settlement instruction. is_stuck: it will not settle unless somebody acts."""

    standing: str
    is_stuck: bool


InstructionStatuses = Mapping[tuple[str, str], InstructionStatus]
"""The status of a trade's settlement instructions, by account and role."""


def filter_instructed(
    store: sqlite3.Connection, trades: Iterable[TradeSummary | HalfOutline], *, eventful: bool = False
) -> set[str]:
    """Return the ids of the trades with an instruction. eventful: one that was more than just sent."""
    if not fetch_all(store, "SELECT 1 FROM instruction LIMIT 1"):  # many nodes instruct no custodian
        return set()
    asked = json.dumps([(trade.id, trade.broker, trade.investor) for trade in trades])
    return {name for (name,) in fetch_all(store, _AMONG.format(_IS_EVENTFUL if eventful else "TRUE"), asked)}


def read_instruction_statuses(store: sqlite3.Connection, trade: TradeSummary) -> InstructionStatuses:
    """Read the status of a trade's latest instruction for each fund and side that has one."""
    rows = store.execute(_INSTRUCTED, (trade.broker, trade.investor, trade.id)).fetchall()
    roles = {trade.broker: "broker", trade.investor: "investor"}
    found = {
        (account, roles[lei]): InstructionStatus(
            Standing.INCOMPLETE if is_queued else Standing.INSTRUCTED, is_stuck=False
        )
        for account, lei, _, is_queued in rows
    }
    for lei in {lei for _, lei, is_eventful, _ in rows if is_eventful}:
        for account, one in load_settlement_statuses(store, lei, trade.id).items():
            found[account, roles[lei]] = InstructionStatus(one.standing, one.is_stuck)
    return found


def would_fail(
    store: sqlite3.Connection, trade: TradeSummary, told: InstructionStatuses, *, may_differ: bool
) -> bool:
    """Return whether an agreed trade would not settle, or a cancelled one would.

    may_differ: its settlement details may be unlike; only then is its result read.
    """
    if trade.status in (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED):
        return any(one.standing == Standing.KEPT for one in told.values())
    if trade.status is not TradeStatus.MATCH_AGREED:
        return False
    result = find_current_result(store, trade.id) if may_differ else None
    parts = (result.block.differences, *(fund.differences for fund in result.funds)) if result else ()
    differs = any(is_settlement_detail(one) for differences in parts for one in differences)
    return differs or any(one.is_stuck for one in told.values())
