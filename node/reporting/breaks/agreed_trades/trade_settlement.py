"""Summarize a trade's settlement for one firm: its state, and what is live at the firm's custodians."""

import sqlite3
from collections.abc import Iterable, Sequence
from decimal import Decimal

from canonical.amounts import difference, plain, total
from canonical.diagnosis.written import grouped
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing
from node.pipeline.history.agreed_trades import find_agreed
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.settlement.status.fund_status import (
    FundSettlementStatus,
    find_recipient,
    list_settlement_statuses,
)
from node.pipeline.settlement.status.remainders import Remainder, list_remainders
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.models import LiveInstruction, SettlementState, SettlementSummary, Words
from node.reporting.breaks.base.queue_models import total_by_currency
from node.reporting.breaks.base.values import format_value
from node.reporting.trade_index.settlement_status import find_live_amount, list_instruction_rows


def read_settlement_state(connection: sqlite3.Connection, institution: str, trade: str) -> SettlementState:
    """Return the state of the fund that needs the most attention. It is quick enough for long lists."""
    rows = list_instruction_rows(connection, (institution, institution), trade)
    states = {
        SettlementState.SENDING if is_queued else SettlementState.INSTRUCTED for *_, is_queued, _ in rows
    }
    if any(is_eventful for _, _, is_eventful, *_ in rows):
        states = set(map(_classify, list_settlement_statuses(connection, institution, trade)))
    return next((one for one in SettlementState if one in states), SettlementState.NONE)


def read_settlement(connection: sqlite3.Connection, institution: str, trade: str) -> SettlementSummary:
    """Read a trade's settlement state and its live instructions."""
    funds = load_instructions(connection, institution, trade).values()
    state = read_settlement_state(connection, institution, trade)
    live = tuple(
        _describe_live(record, amount, find_recipient(connection, record))
        for records in funds
        for record in records
        if (amount := find_live_amount(connection, record)) is not None
    )
    is_kept = any(records[-1].standing is Standing.KEPT for records in funds)
    remainders = list(list_remainders(funds, find_agreed(connection, trade))) if is_kept else []
    return SettlementSummary(
        state=state, label=words(f"outcome_{state}"), summary=_summarize(live, remainders), live=live
    )


def _classify(fund: FundSettlementStatus) -> SettlementState:
    if fund.standing is Standing.CANCELLING:
        return SettlementState.CANCELLING
    if fund.state is State.HELD:
        return SettlementState.HELD if fund.is_stuck else SettlementState.MANUAL
    if fund.is_stuck:
        return SettlementState.FAILING
    return SettlementState.SENDING if fund.standing is Standing.INCOMPLETE else SettlementState(fund.standing)


def _describe_live(record: InstructionRecord, amount: Decimal, custodian: str | None) -> LiveInstruction:
    instruction = record.instruction
    return LiveInstruction(
        account=instruction.account.code,
        reference=(record.hold.known_as if record.hold else None) or instruction.reference,
        custodian=custodian,
        side=instruction.terms.side,
        quantity=plain(difference(instruction.quantity, record.progress.settled)),
        amount=plain(amount),
        currency=instruction.net.currency,
        settlement_date=instruction.terms.settlement_date,
        cancelling=record.standing is not Standing.INSTRUCTED,
    )


def _summarize(live: Sequence[LiveInstruction], remainders: Sequence[Remainder]) -> Words | None:
    parts = list[Words]()
    for code, cancelling in (("outcome_live_cancelling", True), ("outcome_live", False)):
        if some := [one for one in live if one.cancelling is cancelling]:
            amounts = format_totals((one.currency, Decimal(one.amount)) for one in some)
            parts.append(words(code, count=len(some), amounts=amounts))
    for code, sign in (("outcome_uninstructed", 1), ("outcome_excess", -1)):
        if left := [one for one in remainders if one.is_excess is (sign < 0)]:
            amounts = format_totals((one.settled.net.currency, sign * one.amount) for one in left)
            quantity = grouped(plain(abs(total(one.quantity for one in left))))
            parts.append(words(code, quantity=quantity, amounts=amounts))
    return join_words("join_sentences", parts) if parts else None


def format_totals(amounts: Iterable[tuple[str, Decimal]]) -> str:
    """Total pairs of currency and amount, and format the sums."""
    return ", ".join(
        format_value("net", f"{amount} {currency}") for currency, amount in total_by_currency(amounts).items()
    )
