"""The status of an agreed trade's settlement instructions, and whether the trade would fail."""

import json
import sqlite3
from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from decimal import Decimal
from typing import Any, NamedTuple

from canonical.amounts import difference
from canonical.result import TradeStatus
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing
from canonical.trade import Side
from node.core.store.instruction_table import DELIVERED, delivery_states
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.trade_results import find_current_result
from node.pipeline.settlement.checks.inherited_instructions import IS_LISTED
from node.pipeline.settlement.checks.missing_details import list_failing_differences
from node.pipeline.settlement.details.contradictions import IS_CONTRADICTED
from node.pipeline.settlement.records.holds import HOLD
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.settlement.status.fund_status import build_fund_statuses
from node.pipeline.settlement.status.routine_answers import HAS_NOTABLE_ANSWER
from node.pipeline.trade_view.half_outline import HalfOutline
from node.pipeline.trade_view.trade_summary import TradeSummary

_IS_EVENTFUL = f"""(standing <> '{Standing.INSTRUCTED}' OR {HOLD} IS NOT NULL OR {IS_LISTED}
    OR {IS_CONTRADICTED} OR instr(expand(instruction), '"hold":true') OR {HAS_NOTABLE_ANSWER})
"""
"""SQL condition: something has happened to an instruction besides being sent, accepted and matched."""
_INSTRUCTED = f"""
    SELECT account, institution, {_IS_EVENTFUL}, {DELIVERED} IS 0,
        json_extract(expand(instruction),
            '$.net.currency', '$.net.amount', '$.terms.side', '$.terms.settlement_date')
    FROM instruction WHERE institution IN (?1, ?2) AND trade = ?3
"""  # noqa: S608 - constants
_AMONG = """
    SELECT value ->> 0 FROM json_each(?) WHERE EXISTS (
        SELECT 1 FROM instruction WHERE institution IN (value ->> 1, value ->> 2) AND trade = value ->> 0
        AND {})
"""


class CustodianCash(NamedTuple):
    """An amount that a custodian has confirmed as settled, or is instructed to settle.

    difference: a settled amount less the instructed one. is_cancelling: it is instructed, and unwanted.
    """

    standing: Standing
    currency: str
    amount: Decimal
    side: Side
    settles: date
    difference: Decimal = Decimal(0)
    is_cancelling: bool = False


class InstructionStatus(NamedTuple):
    """The status of a fund's latest instruction.

    is_stuck: it will not settle unless somebody acts. cash: of this instruction and those that it replaces.
    """

    standing: str
    is_stuck: bool
    cash: tuple[CustodianCash, ...] = ()


InstructionStatuses = Mapping[tuple[str, str], InstructionStatus]
"""The status of a trade's settlement instructions, by account and role."""


def filter_instructed(
    store: sqlite3.Connection, trades: Iterable[TradeSummary | HalfOutline], *, eventful: bool = False
) -> set[str]:
    """Return the ids of the trades with an instruction. eventful: one that was more than just sent."""
    query = "SELECT 1 FROM instruction LIMIT 1"
    if not fetch_all(store, declare(query, "instruction")):  # many nodes instruct no custodian
        return set()
    asked = json.dumps([(trade.id, trade.broker, trade.investor) for trade in trades])
    statement = declare(_AMONG.format(_IS_EVENTFUL if eventful else "TRUE"), "delivery instruction", texts=1)
    return {name for (name,) in fetch_all(store, statement, asked)}


def read_instruction_statuses(store: sqlite3.Connection, trade: TradeSummary) -> InstructionStatuses:
    """Read the status of a trade's latest instruction for each fund and side that has one."""
    rows = list_instruction_rows(store, (trade.broker, trade.investor), trade.id)
    roles = {trade.broker: "broker", trade.investor: "investor"}
    found = {
        (account, roles[lei]): InstructionStatus(Standing.INCOMPLETE, is_stuck=False)
        if is_queued
        else InstructionStatus(Standing.INSTRUCTED, is_stuck=False, cash=(_parse_cash(cash),))
        for account, lei, _, is_queued, cash in rows
    }
    for lei in {lei for _, lei, is_eventful, *_ in rows if is_eventful}:
        funds = load_instructions(store, lei, trade.id)
        for account, one in build_fund_statuses(store, trade.id, funds).items():
            cash = tuple(_list_cash(store, funds[account]))
            found[account, roles[lei]] = InstructionStatus(one.standing, one.is_stuck, cash)
    return found


def list_instruction_rows(store: sqlite3.Connection, firms: tuple[str, str], trade: str) -> list[Any]:
    """List each instruction's account and firm, whether it is eventful or undelivered, and its cash."""
    return fetch_all(store, declare(_INSTRUCTED, "delivery instruction", text=3), *firms, trade)


def _parse_cash(fields: str) -> CustodianCash:
    currency, amount, side, settles = json.loads(fields)
    return CustodianCash(
        Standing.INSTRUCTED, currency, Decimal(amount), Side(side), date.fromisoformat(settles)
    )


def _list_cash(store: sqlite3.Connection, records: list[InstructionRecord]) -> Iterator[CustodianCash]:
    """Yield what has settled of each instruction of a fund, and the rest of those that are live."""
    for record in records:
        net, terms, settled = record.instruction.net, record.instruction.terms, record.progress.settled_amount
        if record.standing is Standing.SETTLED and not record.answers:  # their day is destroyed
            settled = net.amount
        cash = CustodianCash(Standing.SETTLED, net.currency, settled, terms.side, terms.settlement_date)
        if settled or record.progress.difference:
            yield cash._replace(difference=record.progress.difference)
        if (live := find_live_amount(store, record)) is not None:
            is_cancelling = record.standing is not Standing.INSTRUCTED
            yield cash._replace(standing=Standing.INSTRUCTED, amount=live, is_cancelling=is_cancelling)


def find_live_amount(store: sqlite3.Connection, record: InstructionRecord) -> Decimal | None:
    """Return the amount that a custodian can still settle by an instruction; None unless it is live."""
    instruction, progress = record.instruction, record.progress
    if record.hold is not None and record.hold.known_as and not progress.is_dead:
        return instruction.net.amount  # it was sent before a loss of data
    if progress.is_dead or progress.state in (State.HELD, State.REJECTED, State.SETTLED) or record.hold:
        return None
    if not record.answers and delivery_states(store, instruction.reference) == [0]:
        return None
    return difference(instruction.net.amount, difference(progress.settled_amount, progress.difference))


def would_fail(
    store: sqlite3.Connection, trade: TradeSummary, statuses: InstructionStatuses, *, may_differ: bool
) -> bool:
    """Return whether an agreed trade would not settle, or any other has an uncancelled instruction.

    may_differ: its settlement details may be unlike; only then is its result read.
    """
    if trade.status is TradeStatus.CHANGE_REQUESTED:
        return any(one.is_stuck and one.standing != Standing.INCOMPLETE for one in statuses.values())
    if trade.status is not TradeStatus.MATCH_AGREED:
        # A cancelled instruction is stuck if one that it has replaced is live.
        unwanted = (Standing.CANCELLING, Standing.KEPT, Standing.CANCELLED)
        return any(one.is_stuck and one.standing in unwanted for one in statuses.values())
    result = find_current_result(store, trade.id) if may_differ else None
    differs = result is not None and any(list_failing_differences(store, result))
    return differs or any(one.is_stuck for one in statuses.values())
