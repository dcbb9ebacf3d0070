"""Build work queue items: their deadline, market and amount.

An item is due as follows. At equal deadlines the queue has the largest value first, within each currency.
- An open trade: by the next deadline of its rules or market, then their last, or else the trade date's end.
- A held or rejected instruction, an unconfirmed or denied cancellation, a conflict, the firm's rejected
  request, a consent or approval for an instructed trade, and any settlement item of a firm that instructs
  elsewhere: by the earliest cut-off of the firm's custodians.
- Any other item of an agreed trade: by the end of its settlement date.
- An unknown code: when its first message will be rejected.
- A rule change: by the end of the day before it starts.
- Anything else: by the end of the day on which it arose.
"""

from calendar import SATURDAY
from dataclasses import replace
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from functools import cache, partial
from typing import Any, Final, NamedTuple

from canonical.amounts import plain
from canonical.calculation.arithmetic import gross_of
from canonical.calendar import calendar_named
from canonical.currencies import MINOR_UNITS
from canonical.result import TradeStatus
from canonical.rules.rounding import Mode
from canonical.settlement.next_step import Standing
from node.consortium.network_state.market_rules import (
    TradingClock,
    clock_for_security,
    find_trade_rules,
    list_trade_deadlines,
)
from node.consortium.setup.cut_offs import CutOff, select_cut_off
from node.core.store.archive_table import count_entries
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.settlement.status.fund_status import FundSettlementStatus, build_fund_status
from node.pipeline.trade_view.sides import list_requested_dates
from node.reporting.breaks.agreed_trades.uninstructed_money import list_uninstructed
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import QueueCause, QueuedTrade, QueueItem
from node.reporting.inspection.entry_times import read_entry_time
from node.reporting.inspection.security_names import SecurityNames, bond_terms_of
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.eventful_trades import PASSING
from node.reporting.trade_index.trades import IndexedTrade

NO_NAME: Final = "–"  # in place of a reference that could not be read
END_OF_DAY: Final = time(23, 59, 59)
_CHASE_AT_LATEST: Final = timedelta(hours=1)  # before the deadline
_EXPOSED: Final = (Standing.INSTRUCTED, Standing.CANCELLING, Standing.KEPT)
_ACCEPTED: Final = (Standing.INSTRUCTED, Standing.SETTLED, Standing.CANCELLED)


class _InstructedFunds(NamedTuple):
    """A trade's instructions at one firm, and their status, both by `account_key`."""

    records: dict[str, list[InstructionRecord]]
    statuses: dict[str, FundSettlementStatus]


class QueueItemBuilder:
    """Builder of one institution's items, as of one moment and one snapshot of the store."""

    def __init__(self, view: StoreReader, institution: str, at: datetime) -> None:
        self.view, self.institution, self.at = view, institution, at
        self._look_up_security = cache(partial(_look_up_security, view, SecurityNames(view.network_state)))
        self._position = count_entries(view.connection)
        self._clock = cache(partial(clock_for_security, view.network_state.now))
        self._deadlines: dict[tuple[str, str, date, str], datetime] = {}
        self._funds: tuple[str, _InstructedFunds] | None = None  # of the trade that was read last

    def for_trade(
        self, trade: IndexedTrade, cause: QueueCause, *, due_by_cut_off: bool = False, **fields: Any
    ) -> QueueItem:
        """Build an item about a trade. due_by_cut_off: as in `find_deadline`."""
        clock = self._clock(trade.isin, trade.trade_date, trade.market_country)
        deadline = self.find_deadline(trade, cause, due_by_cut_off=due_by_cut_off)
        amount = gross_amount(trade)
        found = {
            "key": trade.id,
            "firm": self.institution,
            "group": cause.value,
            "reference": self.name_trade(trade),
            "day": trade.trade_date,
            "trade": self._describe(trade, clock),
            "amount": amount,
            "currency": trade.currency if amount is not None else None,
            "uninstructed": self.list_uninstructed(trade, cause),
        }
        return QueueItem(cause=cause, deadline=deadline, overdue=deadline <= self.at, **found | fields)

    def find_deadline(
        self, trade: IndexedTrade, cause: QueueCause, *, due_by_cut_off: bool = False
    ) -> datetime:
        """Return when a trade's item is due, by the earliest agreed, requested or instructed date.

        The cut-off applies if a custodian may have to accept another message. due_by_cut_off: in any case.
        """
        clock, connection = (
            self._clock(trade.isin, trade.trade_date, trade.market_country),
            self.view.connection,
        )
        is_settlement = cause is QueueCause.SETTLEMENT
        if trade.is_open and trade.status is not TradeStatus.CHANGE_REQUESTED and not is_settlement:
            return self._matching_deadline(trade, clock)
        instructed = self._load_funds(trade.id)
        funds, statuses = instructed.records.values(), instructed.statuses.values()
        exposed = (one.instruction for records in funds for one in records if one.standing in _EXPOSED)
        requested = list_requested_dates(connection, trade.id) if trade.is_open else ()
        day = min([trade.settlement_date, *requested, *(one.terms.settlement_date for one in exposed)])
        may_change = trade.is_open or not is_settlement
        needs_message = any(
            may_change or one.is_second or one.contradicted_by or one.standing not in _ACCEPTED
            for one in statuses
        )
        if due_by_cut_off or needs_message or (is_settlement and not funds):
            return self._find_cut_off(replace(trade, settlement_date=day), clock).astimezone(UTC)
        return clock.moment(day, END_OF_DAY).astimezone(UTC)

    def without_trade(self, arose: datetime, cause: QueueCause, **fields: Any) -> QueueItem:
        """Build an item that is due by the end of the day on which it arose, or else at `deadline`."""
        clock = self._clock(None, arose.date(), None)
        day = clock.at(arose).date()
        deadline = fields.pop("deadline", clock.moment(day, END_OF_DAY)).astimezone(UTC)
        found: dict[str, Any] = {"firm": self.institution, "group": cause.value, "day": day} | fields
        return QueueItem(cause=cause, deadline=deadline, overdue=deadline <= self.at, **found)

    def name_trade(self, trade: IndexedTrade) -> str:
        """Return the firm's reference of a trade, or else the counterparty's."""
        references = (trade.broker_references, trade.investor_references)
        own, theirs = references if trade.broker == self.institution else references[::-1]
        return next(iter((*own, *theirs)), trade.id)

    def name_security(self, isin: str) -> Words:
        """Return the label of a security."""
        return self._look_up_security(isin, None)[0]

    def has_day_ended(self, trade: IndexedTrade, day: date) -> bool:
        """Return whether a day has ended in a trade's market."""
        return self._clock(trade.isin, trade.trade_date, trade.market_country).at(self.at).date() > day

    def is_time_to_chase(self, trade: IndexedTrade, deadline: datetime) -> bool:
        """Return whether a firm must stop waiting for another party, to make its custodian's cut-off."""
        if self.at >= deadline - _CHASE_AT_LATEST:
            return True
        # The other party gets time to respond. Else every trade that settles tomorrow would need a person.
        changed = read_entry_time(self.view.connection, trade.changed or trade.opened)
        if self.at < changed + timedelta(microseconds=PASSING):
            return False
        # A whole business day includes office hours, even if the cut-off is at night or early on a Monday.
        clock = self._clock(trade.isin, trade.trade_date, trade.market_country)
        local = clock.at(deadline)
        day_before = self._count_back(replace(trade, settlement_date=local.date()), clock, 1)
        return self.at >= min(clock.moment(day_before, local.time()), deadline - timedelta(days=1))

    def list_uninstructed(self, trade: IndexedTrade, cause: QueueCause) -> tuple[tuple[str, Decimal], ...]:
        """List currency and amount of each uninstructed fund, if an item of this cause reports them."""
        # A guest instructs by itself, and must not see its sponsor's instructions.
        if self._instructing_firm != self.institution:
            return ()
        # A trade stays agreed while a change is requested, and the request is then its only item.
        is_exception = trade.status is TradeStatus.MATCH_AGREED and cause is QueueCause.SETTLEMENT
        if not is_exception and trade.status is not TradeStatus.CHANGE_REQUESTED:
            return ()
        statuses = self._load_funds(trade.id).statuses
        return tuple(list_uninstructed(self.view.connection, self.institution, trade.id, statuses))

    def _load_funds(self, trade: str) -> _InstructedFunds:
        if self._funds is None or self._funds[0] != trade:
            records = load_instructions(self.view.connection, self._instructing_firm, trade)
            statuses = {key: build_fund_status(self.view.connection, own) for key, own in records.items()}
            self._funds = trade, _InstructedFunds(records, statuses)
        return self._funds[1]

    @property
    def _instructing_firm(self) -> str:
        """The firm whose custodians set the deadlines: for a guest, its sponsor."""
        return self.view.network_state.now.sponsors.get(self.institution, self.institution)

    def _find_cut_off(self, trade: IndexedTrade, clock: TradingClock) -> datetime:
        """Return the earliest cut-off of the institution's custodians.

        Without any it is the end of the business day before settlement, as some markets settle overnight.
        """
        own = (
            one.cut_offs for one in self.view.settings.clients if one.institution == self._instructing_firm
        )
        stated = list(
            filter(None, (select_cut_off(one, trade.isin or "", trade.market_country) for one in own))
        )
        return min(
            clock.moment(self._count_back(trade, clock, one.days_before), one.at)
            for one in stated or [CutOff(at=END_OF_DAY, days_before=1)]
        )

    def _count_back(self, trade: IndexedTrade, clock: TradingClock, days: int) -> date:
        """Return the day so many business days before settlement, but none before the trade date."""
        network_state, sides, day = (
            self.view.network_state,
            (trade.broker, trade.investor),
            trade.settlement_date,
        )
        name = clock.market.calendar if clock.market is not None else ""
        if not name and not network_state.agreed.missing(*sides):
            name = find_trade_rules(
                network_state, sides, trade.trade_date, self._position, clock
            ).settlement.calendar
        calendar = calendar_named(network_state.now.calendars, name)
        while days and day > trade.trade_date:
            day -= timedelta(days=1)
            days -= calendar.is_open(day) if calendar is not None else day.weekday() < SATURDAY
        return day

    def _matching_deadline(self, trade: IndexedTrade, clock: TradingClock) -> datetime:
        """Return the rules' next deadline, or else their last; without any, the end of the trade date."""
        sides, day, network_state = (trade.broker, trade.investor), trade.trade_date, self.view.network_state
        key = (*sides, day, clock.name)
        if key not in self._deadlines:
            has_rules = not network_state.agreed.missing(*sides)
            times = (
                list_trade_deadlines(network_state, sides, day, self._position, clock) if has_rules else ()
            )
            last = max(times, default=clock.moment(day, END_OF_DAY))
            self._deadlines[key] = min((one for one in times if one > self.at), default=last).astimezone(UTC)
        return self._deadlines[key]

    def _describe(self, trade: IndexedTrade, clock: TradingClock) -> QueuedTrade:
        other = trade.investor if trade.broker == self.institution else trade.broker
        security, is_bond = self._look_up_security(trade.isin, trade.japan_code)
        return QueuedTrade(
            id=trade.id,
            security=security,
            side=trade.side,
            quantity=plain(trade.quantity) if trade.quantity is not None else None,
            is_bond=is_bond or trade.bond is not None,
            counterparty=self.view.name_of(other),
            counterparty_lei=other,
            market=clock.name,
            settlement_date=trade.settlement_date,
            isin=trade.isin or "",
        )


def _look_up_security(
    view: StoreReader, names: SecurityNames, isin: str | None, japan_code: str | None
) -> tuple[Words, bool]:
    """Return a security's label, and whether master data has it as a bond."""
    label = Words(en=names.label(isin, japan_code, "en"), ja=names.label(isin, japan_code, "ja"))
    return label, bond_terms_of(view.network_state, isin, None) is not None


def gross_amount(trade: IndexedTrade) -> str | None:
    """Return quantity times price. The net amount is not used: it may be withheld from the viewer."""
    if trade.quantity is None or trade.price is None or trade.currency not in MINOR_UNITS:
        return None
    quantity = trade.quantity * ((trade.bond and trade.bond.factor) or 1)
    return plain(gross_of(quantity, trade.price, MINOR_UNITS[trade.currency], Mode.DOWN))
