"""Read what a firm has agreed and instructed, as lines that can be compared with its books."""

import sqlite3
from collections.abc import Iterator, Sequence
from datetime import date
from decimal import Decimal
from typing import Any, Final

from pydantic import BaseModel

from canonical.agreed.record import AgreedFund, AgreedTrade
from canonical.amounts import total
from canonical.contracts.facade import account_key
from canonical.result import TradeStatus
from canonical.rules.tolerance import EXACT, Tolerance
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing
from canonical.trade import Terms
from node.consortium.network_state.market_rules import clock_for_security, find_trade_rules, read_for_currency
from node.core.store.outcome_table import list_dates_and_isins
from node.pipeline.settlement.records.decisions import is_uncancelled
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.settlement.status.fund_status import is_live_or_settled
from node.pipeline.tables.blotters.book_rows import BookBlock, BookRow
from node.pipeline.trade_view.own_terms import find_record, role_in
from node.pipeline.trade_view.store_snapshot import StoreSnapshot
from node.pipeline.trade_view.trade_summary import TradeSummary, TradeView, read_named_trades
from node.reporting.books.figures import TradedShare
from node.reporting.books.open_lines import read_open_rows
from node.reporting.breaks.base.book_models import TradeLineState
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index_entry import LedgerTimeCache

_BATCH: Final = 200  # trades
_ZERO: Final = Decimal(0)


class ComparedMarks(BaseModel):
    """The state of the store that was compared, as in `StoreSnapshot`."""

    known: dict[str, Any]
    unsettled: dict[int, str]


def iter_changed_trades(
    store: sqlite3.Connection, lei: str, since: ComparedMarks
) -> Iterator[tuple[str, date, str]]:
    """Yield a firm's trades that have changed, with each trade date and ISIN that they ever had."""
    now = StoreSnapshot(store)
    positions = {*now.positions_after(since.known["last"][0]), *now.settled_since(since.unsettled)}
    for trade in {*now.trades_at(positions), *now.instructed_since(since.known)}:
        for day, isin in list_dates_and_isins(store, trade, lei):
            yield trade, date.fromisoformat(day), isin


class TradeLineReader:
    """Reads one firm's trades from one snapshot of the store."""

    def __init__(self, view: StoreReader, lei: str) -> None:
        self._view, self._lei = view, lei
        self._times = LedgerTimeCache(view.connection)

    def read(self, names: Sequence[str]) -> Iterator[tuple[str, list[TradedShare]]]:
        """Yield each trade's agreed funds, and its outdated instructions that have settled or still can."""
        for first in range(0, len(names), _BATCH):
            some = names[first : first + _BATCH]
            for name, found in zip(some, read_named_trades(self._view.connection, some), strict=True):
                yield name, self._list_lines(name, found)

    def _list_lines(self, name: str, found: TradeView | None) -> list[TradedShare]:
        store = self._view.connection
        records = load_instructions(store, self._lei, name)
        trade = found.summary if found is not None and found.summary.id == name else None
        agreed, lines = find_record(store, trade) if trade is not None else None, list[TradedShare]()
        if trade is not None and agreed is not None:
            tolerance, since = self._find_tolerance(agreed), self._times.at(trade.opened)
            for fund in agreed.funds:
                own = records.get(account_key(fund.account), [])
                state = _classify(trade, own)
                if own and not _is_outdated(own[-1], fund):
                    own.pop()
                row = _describe_fund(fund, *self._name(trade))
                lines.append(TradedShare(row, name, state, since, _find_limit(tolerance, row.amounts["net"])))
        for record in (one for own in records.values() for one in own if _is_exposed(one)):
            row = _describe_instruction(record.settled or record.instruction)
            if trade is not None:
                other, reference = self._name(trade)
                row = row._replace(block=row.block._replace(counterparty=other), reference=reference)
            lines.append(TradedShare(row, name, TradeLineState.UNCANCELLED))
        return lines

    def read_open(self, trade: TradeSummary) -> list[TradedShare]:
        """Return the funds of an open trade. The books must have it if the firm has sent it."""
        other, reference = self._name(trade)
        block = BookBlock(trade.trade_date, other, trade.side.value, trade.isin or trade.japan_code or "")
        figures = (trade.quantity or _ZERO, trade.price or _ZERO, trade.currency or "", trade.settlement_date)
        role, since = role_in(trade, self._lei), self._times.at(trade.opened)
        rows = read_open_rows(
            self._view.connection, trade.id, BookRow(block, "", *figures, {}, reference), role
        )
        return [
            TradedShare(
                one,
                trade.id,
                TradeLineState.OPEN,
                since,
                is_expected=role in trade.senders and bool(one.quantity),
            )
            for one in rows
        ]

    def _name(self, trade: TradeSummary) -> tuple[str, str]:
        """Return a trade's counterparty and its reference, the firm's own if it has one."""
        if trade.broker == self._lei:
            return trade.investor, (*trade.broker_references, *trade.investor_references, trade.id)[0]
        return trade.broker, (*trade.investor_references, *trade.broker_references, trade.id)[0]

    def _find_tolerance(self, agreed: AgreedTrade) -> Tolerance:
        network_state, sides, terms = self._view.network_state, (agreed.broker, agreed.investor), agreed.terms
        if network_state.agreed.missing(*sides):
            return EXACT
        clock = clock_for_security(
            network_state.now, terms.instrument.isin, terms.trade_date, terms.market_country
        )
        rules = find_trade_rules(network_state, sides, terms.trade_date, agreed.rules_as_of, clock)
        return read_for_currency(
            rules, network_state.now, terms.trade_date, agreed.block.price.currency
        ).compare.fund.net


def _find_limit(tolerance: Tolerance, net: Decimal) -> Decimal:
    if tolerance.percent is None:
        return max(tolerance.limits.values(), default=_ZERO)
    return min([net * tolerance.percent / 100, *tolerance.limits.values()])


def _classify(trade: TradeSummary, records: Sequence[InstructionRecord]) -> TradeLineState:
    if trade.status is TradeStatus.CHANGE_REQUESTED:
        return TradeLineState.CHANGING
    if not records:
        return TradeLineState.AGREED
    is_live = records[-1].standing in (Standing.INSTRUCTED, Standing.SETTLED) and _is_exposed(records[-1])
    return TradeLineState.INSTRUCTED if is_live else TradeLineState.HELD


def _is_exposed(record: InstructionRecord) -> bool:
    if record.standing in (Standing.CANCELLING, Standing.KEPT):
        return is_uncancelled(record)
    return is_live_or_settled(record) and record.progress.state is not State.HELD


def _is_outdated(last: InstructionRecord, fund: AgreedFund) -> bool:
    sent = last.instruction
    stated = (sent.quantity, (sent.original_net or sent.net).amount, sent.terms.settlement_date)
    differs = stated != (fund.quantity, fund.net.amount, fund.terms.settlement_date)
    return is_uncancelled(last) or (last.standing is Standing.INSTRUCTED and differs)


def _build_block(terms: Terms, counterparty: str) -> BookBlock:
    security = terms.instrument.isin or terms.instrument.japan_code or ""
    return BookBlock(terms.trade_date, counterparty, terms.side.value, security)


def _describe_fund(fund: AgreedFund, counterparty: str, reference: str) -> BookRow:
    net, quantity = fund.net, fund.quantity
    stated = {"net": net, "gross": fund.gross, "commission": fund.commission, "accrued": fund.accrued}
    stated |= {"consumption_tax": fund.consumption_tax, "settlement_amount": fund.paid}
    amounts = {"accrued": _ZERO, "fees": abs(total(one.charge.amount for one in fund.fees))}
    amounts |= {name: abs(one.amount) for name, one in stated.items() if one is not None}
    price = total(one.figures.quantity * one.figures.price.value for one in fund.parts) / quantity
    block, settles = _build_block(fund.terms, counterparty), fund.terms.settlement_date
    return BookRow(block, fund.account.code, quantity, price, net.currency, settles, amounts, reference)


def _describe_instruction(one: SettlementInstruction) -> BookRow:
    net, block = one.original_net or one.net, _build_block(one.terms, one.counterparty.lei or "")
    figures = (one.quantity, one.price.value if one.price else _ZERO, net.currency, one.terms.settlement_date)
    return BookRow(block, one.account.code, *figures, {"net": abs(net.amount)}, one.reference)
