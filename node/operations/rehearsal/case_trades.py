"""Build made-up trades in the markets of a firm's SSIs and samples."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from decimal import Decimal
from itertools import count
from typing import Any, Final, NamedTuple

from stdnum import isin as stdnum_isin

from canonical.amounts import Charge, Money, Price
from canonical.calendar import calendar_named
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import FundAccount, Instrument, Link, LinkKind, Party, is_isin
from canonical.market import market_for
from canonical.message import AllocationInstruction, Confirmation, ExecutionNotice, InvestorCalculation, Role
from canonical.settlement.annotations import list_parts
from canonical.settlement.participants import is_bic
from canonical.trade import Allocation, BlockFigures, FundFigures, Settlement, Side, Terms, TransactionType
from node.consortium.securities.trade_market import list_currency_countries
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.assumptions import MADE_UP_FUND
from node.operations.rehearsal.stand_in import TradeMessage
from node.pipeline.settlement.details.ssi_gaps import find_ssi_country, find_ssi_currency, select_current

_FRIDAY: Final = 4
_PRICE, _COMMISSION = Decimal(20), Decimal(10)


class CaseMarket(NamedTuple):
    """A market in which the firm settles. isin: made up. settlement: what the firm's messages state."""

    name: str
    isin: str
    currency: str
    fund: FundAccount
    settles: date
    settlement: Settlement | None = None


def list_markets(plan: PlannedNode, stated: Sequence[TradeMessage]) -> list[CaseMarket]:
    """List each market of the firm's SSIs once, first those of its samples; without SSIs, just those."""
    found = dict[str, CaseMarket]()
    for one in [*_read_ssis(plan)] or _read_messages(plan, stated):
        if is_isin(one.isin) and (
            one.name not in found or (one.settlement and not found[one.name].settlement)
        ):
            found[one.name] = one
    traded = {(one.terms.instrument.isin or "")[:2] for one in stated}
    return sorted(found.values(), key=lambda one: one.isin[:2] not in traded)


def _read_ssis(plan: PlannedNode) -> Iterator[CaseMarket]:
    any_fund = MADE_UP_FUND if plan.firm.role is Role.BROKER else plan.find_fund(plan.firm.lei)
    for ssi in select_current(plan.list_ssis(plan.firm.lei), plan.today):
        currency = find_ssi_currency(ssi)
        country = find_ssi_country(ssi) or next(iter(list_currency_countries(currency)), "")
        fund = FundAccount(code=ssi.account) if ssi.account else any_fund
        if country and currency and fund and not ssi.is_end:
            isin, name = _make_up_isin(ssi.security or country), ssi.security or ssi.market or country
            settles = _choose_settlement_date(plan, isin, ssi.since)
            place = Settlement(place=ssi.market) if is_bic(ssi.market) else None
            yield CaseMarket(f"{name} ({currency})", isin, currency, fund, settles, place)


def _read_messages(plan: PlannedNode, stated: Sequence[TradeMessage]) -> Iterator[CaseMarket]:
    for one in stated:
        part = next(iter(list_parts(one)), None)
        price = one.funds[0].price if isinstance(one, Confirmation | InvestorCalculation) else one.block.price
        country = one.terms.market_country or (one.terms.instrument.isin or "")[:2]
        fund = part.account if part and plan.firm.role is Role.INVESTOR else MADE_UP_FUND
        details = one.settlement if isinstance(one, ExecutionNotice) else part.settlement if part else None
        settles = _choose_settlement_date(plan, isin := _make_up_isin(country), plan.today)
        yield CaseMarket(f"{country} ({price.currency})", isin, price.currency, fund, settles, details)


def _make_up_isin(start: str) -> str:
    stem = f"{start}MADEUP000"[:11]
    return stem + str(stdnum_isin.calc_check_digit(stem))


def _choose_settlement_date(plan: PlannedNode, isin: str, earliest: date) -> date:
    market = market_for(plan.network.markets, isin, plan.today)
    calendar = calendar_named(plan.network.calendars, market.calendar if market else "JPX")
    days = (max(earliest, plan.today + timedelta(days=2)) + timedelta(days=n) for n in count())
    return next(
        day
        for day in days
        if (calendar.is_open(day) if calendar and calendar.covers(day) else day.weekday() <= _FRIDAY)
    )


@dataclass(frozen=True, slots=True)
class CaseTrade:
    """A made-up trade for one fund. number: sets it apart from the others by references and quantity."""

    number: int
    market: CaseMarket
    broker: str
    investor: str
    day: date
    side: Side
    venue: str | None

    def name_message(self, role: Role, version: int = 1) -> str:
        """Return the reference of a side's messages."""
        return f"CASE{self.number}{role.value[0].upper()}{version}"

    def build_head(self, role: Role, version: int) -> dict[str, Any]:
        """Return the fields that all kinds of message have."""
        parties = {"broker": Party(lei=self.broker), "investor": Party(lei=self.investor)}
        return {"reference": self.name_message(role, version), **parties}

    def build_side(
        self, role: Role, settlement: Settlement | None, version: int = 1, units: int = 0
    ) -> tuple[TradeMessage, TradeMessage]:
        """Build a side's block and its amounts. units: minor units of further commission."""
        currency, quantity = self.market.currency, Decimal(100 * self.number)
        price, gross = Price(value=_PRICE, currency=currency), quantity * _PRICE
        commission = _COMMISSION + Decimal(units).scaleb(-MINOR_UNITS[currency])
        part: dict[str, Any] = {"account": self.market.fund, "quantity": quantity, "settlement": settlement}
        figures = FundFigures(
            **part,
            price=price,
            gross=Charge(amount=gross, currency=currency),
            commission=Charge(amount=commission, currency=currency),
            consumption_tax=Charge(amount=Decimal(0), currency=currency),
            net=Money(
                amount=gross + (commission if self.side is Side.BUY else -commission), currency=currency
            ),
        )
        head = self.build_head(role, version) | {
            "replaces": self.name_message(role, version - 1) if version > 1 else None,
            "links": tuple(
                Link(kind=kind, value=f"CASE{self.number}")
                for kind in (LinkKind.CLIENT_ORDER, LinkKind.BROKER_ORDER)
            ),
            "block": BlockFigures(quantity=quantity, price=price),
            "terms": Terms(
                side=self.side,
                instrument=Instrument(isin=self.market.isin),
                trade_date=self.day,
                settlement_date=self.market.settles,
                venue=self.venue,
                transaction_type=TransactionType.TRADE,
            ),
        }
        if role is Role.BROKER:
            return ExecutionNotice(**head, settlement=settlement), Confirmation(**head, funds=(figures,))
        allocation = AllocationInstruction(**head, allocations=(Allocation(**part),))
        return allocation, InvestorCalculation(**head, funds=(figures,))
