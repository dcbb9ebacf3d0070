"""Find the funds that a settlement allegement may be about, and the business that the node instructs."""

import json
from collections.abc import Iterable, Iterator
from datetime import date
from decimal import Decimal
from functools import cache, cached_property, lru_cache
from itertools import product
from typing import Final, NamedTuple

from canonical.contracts.facade import account_key
from canonical.message import AllocationInstruction, Confirmation, InvestorCalculation, Role
from canonical.settlement.allegement import SettlementAllegement
from canonical.settlement.allegement_ties import (
    BIC_OF_FIRM,
    AllegedFund,
    FundState,
    FundTerms,
    OwnBusiness,
    compare_instruction,
    compare_terms,
    is_fitting,
)
from canonical.settlement.answer import Stage
from canonical.settlement.identifiers import instruction_reference
from canonical.settlement.instruction import Movement, SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.plan import find_movement
from canonical.settlement.statement import ReportTime, has_stage
from node.core.store.position_key import digest_position
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.settlement.records.final_results import was_agreed_within
from node.pipeline.settlement.records.holds import HoldReason
from node.pipeline.settlement.records.instructing_range import load_instructing_range
from node.pipeline.settlement.records.manual_funds import list_manual_funds
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction, load_responses
from node.pipeline.settlement.status.custodian_responses import restore_as_sent
from node.pipeline.ssis.ssi import find_ssis, list_ssis
from node.pipeline.trade_view.own_terms import find_record, role_in, with_agreed_terms, with_own_terms
from node.pipeline.trade_view.sides import read_sides
from node.pipeline.trade_view.trade_ids import list_halves
from node.pipeline.trade_view.trade_summary import TradeSummary, list_trades_in_security, read_trade
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade

_TRADE_DAYS_MAX: Final = 14  # before its settlement date
_IN_POSITIONS: Final = """SELECT DISTINCT trade FROM instruction
    WHERE position_key IN (SELECT value FROM json_each(?))"""
_OF_TRADE: Final = """SELECT account, expand(instruction) FROM instruction
    WHERE institution = ? AND trade = ? ORDER BY account, number DESC"""


class _FundInstruction(NamedTuple):
    trade: str
    fund: str
    instruction: SettlementInstruction
    is_last: bool


_Positions = dict[tuple[str | None, Decimal | None], list[_FundInstruction]]  # by account and quantity


class AllegedFundFinder:
    """Finds one firm's funds for allegements. It reads each trade once, and is valid for one snapshot."""

    def __init__(self, view: StoreReader, lei: str) -> None:
        self._view, self._connection, self._lei = view, view.connection, lei
        self._span = load_instructing_range(view.connection, lei)
        self._pairs = [pair for pair in view.network_state.now.first_rules if lei in pair]
        self._partners = tuple(one for pair in self._pairs for one in pair if one != lei)
        self._list_trades, self._load = cache(self._find_trades), cache(self._load_instructions)
        self._get_terms, self._get_state = cache(self._read_terms), cache(self._read_state)
        self._index_positions = cache(self._read_positions)
        self._index_quantities = cache(self._read_quantities)
        self.get_trade = cache(lambda name: read_indexed_trade(view.connection, name, lei))

    @property
    def is_instructing(self) -> bool:
        """Whether the node would instruct a trade that is agreed now."""
        return self._span is not None and self._span.until is None

    @cached_property
    def business(self) -> OwnBusiness:
        """The firm's accounts by its SSIs, and its brokers. A broker's clients often settle under no BIC."""
        ssis = [one for one in list_ssis(self._connection, self._lei) if not one.is_end]
        accounts = [(one.own.account if one.own else None) or one.account for one in ssis]
        clients = (one for one in self._view.settings.clients if one.institution == self._lei)
        listed = [account for one in clients for account in one.safekeeping_accounts]
        firms = self._view.network_state.now.by_lei
        bics = [firms[one].bic for one in self._partners]
        knows_brokers = firms[self._lei].role is Role.INVESTOR and all(bics)
        return OwnBusiness(
            {one.lstrip("0") for one in (*accounts, *listed) if one} if ssis and all(accounts) else None,
            {one[:BIC_OF_FIRM] for one in bics if one} if knows_brokers else None,
        )

    def find_isin(self, allegement: SettlementAllegement) -> str:
        """Return the alleged security's ISIN if master data knows its code; else the security as stated."""
        securities, code = self._view.network_state.securities, allegement.security or ""
        if securities.get(code) is not None:
            return code
        return securities.find_by_japan_code(code) or securities.find_by_national_code(code) or code

    def list_exact(self, allegement: SettlementAllegement) -> list[AllegedFund]:
        """List the instructed funds with the alleged UTI, or with its account, quantity and trade date."""
        isin, dates = self.find_isin(allegement), (allegement.trade_date, allegement.settlement_date)
        entries = self._index_positions(isin, *dates).get((allegement.account, allegement.quantity), [])
        first = allegement.uti and instruction_reference(allegement.uti, self._lei, 1)
        if first and (named := find_instruction(self._connection, first)):
            entries = self._load(named.trade).get(named.fund_key, [])
        return list(self._compare_instructed(allegement, isin, entries))

    def list_of_quantity(self, allegement: SettlementAllegement) -> list[AllegedFund]:
        """List those of `list_similar` whose trade may have the alleged quantity, or has its UTI."""
        place = self.find_isin(allegement), allegement.trade_date, allegement.settlement_date
        trades, index = self._list_trades(*place), self._index_quantities(*place)
        if allegement.quantity is not None:
            keys = (allegement.quantity, allegement.uti, None)
            trades = [trades[at] for at in sorted({at for key in keys for at in index.get(key, ())})]
        return self._compare_trades(allegement, trades)

    def list_similar(self, allegement: SettlementAllegement) -> list[AllegedFund]:
        """List all funds and open trades that fit an allegement. This compares each trade in its security."""
        place = self.find_isin(allegement), allegement.trade_date, allegement.settlement_date
        return self._compare_trades(allegement, self._list_trades(*place))

    def _compare_trades(self, allegement: SettlementAllegement, trades: Iterable[str]) -> list[AllegedFund]:
        isin, found = self.find_isin(allegement), list[AllegedFund]()
        for trade in trades:
            entries = (entry for fund in self._load(trade).values() for entry in fund)
            found += self._compare_instructed(allegement, isin, entries)
            for key, state, terms in self._get_terms(trade):
                differences = compare_terms(allegement, terms, is_block=state is FundState.UNAGREED)
                found.append(AllegedFund(trade, key, state, differences))
        return [one for one in found if is_fitting(allegement, one)]

    def _read_positions(self, isin: str, traded: date | None, due: date | None) -> _Positions:
        """Index the instructions in a security and trade date, also those of cancelled or archived trades."""
        days = (traded,) if traded else tuple(_list_days_before(due))
        keys = _digest_positions(self._lei, self._partners, isin, days)
        statement, index = declare(_IN_POSITIONS, "instruction", texts=1), _Positions()
        for (trade,) in fetch_all(self._connection, statement, keys):
            for entry in (entry for fund in self._load(trade).values() for entry in fund):
                index.setdefault((entry.instruction.own_account, entry.instruction.quantity), []).append(
                    entry
                )
        return index

    def _read_quantities(self, isin: str, traded: date | None, due: date | None) -> dict[object, list[int]]:
        """Index the places in `_find_trades` by quantity and UTI; under None if any quantity may fit."""
        index = dict[object, list[int]]()
        for at, trade in enumerate(self._list_trades(isin, traded, due)):
            sent = (one.instruction for fund in self._load(trade).values() for one in fund)
            keys: set[object] = {key for one in sent for key in (one.quantity, one.uti)}
            for _, state, terms in self._get_terms(trade):
                keys.update((terms.quantity, *terms.parts))
                if state is FundState.UNAGREED and not terms.parts:
                    keys.add(None)
            for key in keys:
                index.setdefault(key, []).append(at)
        return index

    def _find_trades(self, isin: str, traded: date | None, due: date | None) -> list[str]:
        """Find the trades in a security with one of two dates."""
        instructed = (one.trade for each in self._index_positions(isin, traded, due).values() for one in each)
        days = [*_list_days_before(due), *([traded] if traded else [])]
        span = min(days, default=date.max), max(days, default=date.min)
        stored = list_trades_in_security(self._connection, self._pairs, isin, span, (traded, due))
        return list(dict.fromkeys([*instructed, *stored]))

    def _load_instructions(self, trade: str) -> dict[str, list[_FundInstruction]]:
        found = dict[str, list[_FundInstruction]]()
        statement = declare(_OF_TRADE, "instruction", text=2)
        for key, text in fetch_all(self._connection, statement, self._lei, trade):
            later = found.setdefault(key, [])
            later.append(_FundInstruction(trade, key, _parse_instruction(text), is_last=not later))
        return found

    def _compare_instructed(
        self, allegement: SettlementAllegement, isin: str, entries: Iterable[_FundInstruction]
    ) -> Iterator[AllegedFund]:
        """Yield the instructions that fit: a fund's last one, and any earlier one that has matched."""
        for trade, key, one, is_last in entries:
            is_named = one.uti == allegement.uti
            # Most funds of a block differ in both, and their answers need not be read.
            if not is_named and one.own_account != allegement.account and one.quantity != allegement.quantity:
                continue
            sent, state, matched = self._get_state(one.reference)
            if state is FundState.MATCHED or is_last:
                differences = compare_instruction(allegement, sent, isin)
                fund = AllegedFund(trade, key, state, differences, one.reference, is_named, matched)
                if is_fitting(allegement, fund):
                    yield fund

    def _read_state(self, reference: str) -> tuple[SettlementInstruction, FundState, ReportTime | None]:
        record = find_instruction(self._connection, reference)
        assert record is not None, "it was just read"
        sent = restore_as_sent(self._connection, record.instruction)
        if (matched := self._find_match(record)) is not None:
            return sent, FundState.MATCHED, matched
        if record.hold is not None and record.hold.reason is HoldReason.DISMISSED:
            return sent, FundState.MANUAL, None
        is_cancelled = record.progress.state in (State.CANCELLED, State.CANCELLATION_REQUESTED)
        return sent, FundState.CANCELLED if is_cancelled else FundState.UNMATCHED, None

    def _find_match(self, record: InstructionRecord) -> ReportTime | None:
        """Return when the custodian reported the match; None if it has not, or has taken that back."""
        position = None
        for one in load_responses(self._connection, self._lei, record.instruction.reference):
            if one.answer.settled is not None or has_stage(one.answer.statuses, Stage.MATCHED):
                position = position or one.position
            elif has_stage(one.answer.statuses, Stage.UNMATCHED) and not record.progress.has_moved:
                position = None
        return self.convert_time(EntryTimes(self._connection).at(position)) if position else None

    def convert_time(self, microseconds: int) -> ReportTime:
        """Return a moment in the network's time zone."""
        moment = self._view.market_time(microseconds)
        return ReportTime(moment.date(), moment.time())

    def _read_terms(self, name: str) -> list[tuple[str, FundState, FundTerms]]:
        """List a trade's agreed funds without an instruction, or else the trade as the firm sees it."""
        if (found := read_trade(self._connection, name)) is None:
            return []
        role, agreed = role_in(found.summary, self._lei), find_record(self._connection, found.summary)
        trade = with_own_terms(found, role) if agreed is None else with_agreed_terms(found.summary, agreed)
        instructed, movement = self._load(name), find_movement(role, trade.side)
        if agreed is None:
            terms = FundTerms(movement, trade.trade_date, trade.settlement_date, trade.quantity)
            if not trade.is_open or instructed:
                return []
            return [("", FundState.UNAGREED, terms._replace(parts=self._list_parts(trade)))]
        funds = {account_key(one.account): one for one in agreed.funds}
        funds = {key: one for key, one in funds.items() if key not in instructed}
        manual = set(self._list_manual(trade, movement, list(funds))) if funds else set[str]()
        return [
            (
                key,
                FundState.MANUAL if key in manual else FundState.UNWRITTEN,
                FundTerms(
                    movement,
                    one.terms.trade_date,
                    one.terms.settlement_date,
                    one.quantity,
                    self._list_accounts(one.account.code),
                ),
            )
            for key, one in funds.items()
        ]

    def _list_parts(self, trade: TradeSummary) -> set[Decimal]:
        """List an open trade's quantities by fund, as stated by each side that has allocated all of it."""
        parts = set[Decimal]()
        for side in read_sides(self._connection, *list_halves(self._connection, [trade.id])):
            messages = (one for _, group in side.list_messages() for one in group)
            stated = {
                (account_key(fund.account), fund.quantity)
                for one in messages
                if isinstance(one, AllocationInstruction | Confirmation | InvestorCalculation)
                for fund in (one.allocations if isinstance(one, AllocationInstruction) else one.funds)
            }
            if sum(quantity for _, quantity in stated) >= (trade.quantity or 0):
                parts.update(quantity for _, quantity in stated)
        return parts

    def _list_manual(self, trade: TradeSummary, movement: Movement, keys: list[str]) -> Iterable[str]:
        """List those of an agreed trade's funds that the firm instructs by other means."""
        if self._span is None or not was_agreed_within(self._connection, trade.id, self._span):
            return keys
        other = trade.investor if trade.broker == self._lei else trade.broker
        security = trade.isin or trade.japan_code
        position = digest_position(self._lei, other, movement.value, security, str(trade.trade_date))
        return list_manual_funds(self._connection, position, keys).get(trade.id, ())

    def _list_accounts(self, code: str) -> list[str]:
        stated = (one.own.account for one in find_ssis(self._connection, self._lei, code) if one.own)
        return sorted({one or code for one in stated} or {code})


@lru_cache(maxsize=512)  # a broker has hundreds of counterparties
def _digest_positions(lei: str, partners: tuple[str, ...], isin: str, days: tuple[date, ...]) -> str:
    """Return as JSON the keys of a firm's positions in a security on some trade dates."""
    names = product(partners, Movement, map(str, days))
    return json.dumps(
        [digest_position(lei, other, movement.value, isin, day) for other, movement, day in names]
    )


def _list_days_before(due: date | None) -> list[date]:
    """List the possible trade dates for a settlement date."""
    last = due.toordinal() if due else 0
    return [date.fromordinal(one) for one in range(max(1, last - _TRADE_DAYS_MAX), last + 1)]


_parse_instruction = lru_cache(maxsize=4096)(SettlementInstruction.model_validate_json)
