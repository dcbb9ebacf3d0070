"""Calculating a sample trade under a rules document, to preview the rules before they are signed.

The trade is a TOML file (conf/trade.toml), or a canonical message in JSON that has quantities per fund.
"""

import datetime
from collections.abc import Callable, Iterable, Mapping, Sequence
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, NamedTuple

from pydantic import BeforeValidator, Field, ValidationError, model_validator

from adapters.file_errors import describe_read_error
from canonical.amounts import Currency, total
from canonical.base import Canonical
from canonical.calculation.allocation import allocate
from canonical.calculation.arithmetic import average_price
from canonical.calculation.calculation import Calculation, calculate
from canonical.calculation.deal import Deal, Portion, deal_of
from canonical.calculation.settlement import settlement_date
from canonical.calendar import Calendar, calendar_named
from canonical.identifiers import FundAccount, Isin, Mic
from canonical.market import Market, market_for
from canonical.message import MESSAGE, AllocationInstruction, Confirmation, InvestorCalculation
from canonical.problems import Problem, Rule, violation
from canonical.rules import Rules
from canonical.rules.figures import Factor, SignedAmount, UnitPrice, Units
from canonical.rules.reading import read_rules
from canonical.rules.spread import Remainder
from canonical.security import Coupon, SecurityKind, SecurityTerms
from canonical.trade import FUNDS_MAX, BlockFigures, OrderFormat, Side
from node.core.base.output_model import OutputModel
from node.core.base.toml_files import validate_model
from node.core.rules.document import RulesDocumentError, read_rules_toml

EXECUTIONS_MAX = 10_000


def _account(value: Any) -> Any:
    """Expand a bare account code, such as "F1", into an account."""
    return {"code": value} if isinstance(value, str) else value


class SampleExecution(Canonical):
    """One execution of a sample trade's block."""

    quantity: Units
    price: UnitPrice


class SampleFund(Canonical):
    """A fund of a sample trade. quantity: its allocation; or ordered: its order, which the rules allocate."""

    account: Annotated[FundAccount, BeforeValidator(_account)]
    quantity: Units | None = None
    ordered: Units | None = None
    price: UnitPrice | None = None
    accrued: SignedAmount | None = None
    order_format: OrderFormat | None = None


class RulesSampleTrade(Canonical):
    """A trade for previewing rules: quantity and price, or executions.

    kind, coupon: in place of the security's master data. A bond's prices are in percent.
    """

    side: Side
    trade_date: datetime.date
    settlement_date: datetime.date | None = None
    isin: Isin | None = None
    kind: SecurityKind | None = None
    coupon: Coupon | None = None
    factor: Factor | None = None
    currency: Currency = "JPY"
    quantity: Units | None = None
    price: UnitPrice | None = None
    executions: Annotated[tuple[SampleExecution, ...], Field(max_length=EXECUTIONS_MAX)] = ()
    venue: Mic | None = None
    order_format: OrderFormat | None = None
    funds: Annotated[tuple[SampleFund, ...], Field(min_length=1, max_length=FUNDS_MAX)]
    calendar: Calendar | None = None

    @model_validator(mode="after")
    def _complete(self) -> "RulesSampleTrade":
        if bool(self.executions) is (self.quantity is not None and self.price is not None):
            raise violation(Rule.REQUIRED, "give either quantity and price, or executions, but not both")
        given = {(fund.quantity is None, fund.ordered is None) for fund in self.funds}
        if given not in ({(False, True)}, {(True, False)}):
            raise violation(Rule.REQUIRED, "give `quantity` for every fund, or `ordered` for every fund")
        if self.isin is None and (self.kind is not None or self.coupon is not None):
            raise violation(Rule.REQUIRED, "kind and coupon are those of a security: add its `isin`")
        if self.coupon is not None and self.kind is not None and not self.kind.is_bond:
            raise violation(Rule.NOT_ALLOWED, "only a bond has a coupon: correct `kind`")
        if self.settlement_date is not None and self.settlement_date < self.trade_date:
            raise violation(Rule.DATE_ORDER, "settlement date is before trade date: correct one of the two")
        return self


class SampleTradeResult(OutputModel):
    """A sample trade's calculated figures and settlement date. problems: why either is missing.

    is_bond: quantities are face amounts, and the calculation's prices are per unit of face amount.
    notes: where the market's settlement cycle departs from that of the rules.
    """

    settlement_date: datetime.date | None = None
    calculation: Calculation | None = None
    problems: tuple[Problem, ...] = ()
    is_bond: bool = False
    notes: tuple[str, ...] = ()


class _TrialInput(NamedTuple):
    """The deal to calculate, with the calendar if the trade file has one."""

    deal: Deal | Problem
    calendar: Calendar | None = None


def calculate_sample_trade(
    rules: Rules,
    path: Path,
    remainder: Remainder,
    calendars: tuple[Calendar, ...] = (),
    markets: tuple[Market, ...] = (),
    securities: Sequence[SecurityTerms] = (),
    *,
    is_in_tokyo: bool | None = None,
    find_country: Callable[[Deal], str | None] = lambda _: None,
    list_notes: Callable[[Market, datetime.date], Iterable[str]] = lambda *_: (),
) -> SampleTradeResult:
    """Calculate the trade in `path` under `rules`. Raises RulesDocumentError if the file is invalid.

    remainder: who gets a spread's remainder if the rules do not say. calendars: for the settlement date of a
    trade without its own calendar. markets: the trade settles by the conventions of its market.
    securities: the network's master data. is_in_tokyo: of a network; without one, only rules with a
    `currency` are read by currency. find_country: of its market.
    list_notes: about that market on the trade date.
    """
    known = {security.isin: security for security in securities}
    deal, calendar = _of_message(path, known) if path.suffix == ".json" else _of_file(rules, path, known)
    if isinstance(deal, Problem):
        return SampleTradeResult(problems=(deal,))
    market = market_for(markets, deal.isin, deal.trade_date, find_country(deal)) if deal.isin else None
    rules = market.rules_on(deal.trade_date, rules, calendars) if market is not None else rules
    if is_in_tokyo is not None or rules.currency is not None:
        rules = read_rules(rules, deal.currency, is_in_tokyo=bool(is_in_tokyo))
    calendar = calendar or calendar_named(calendars, rules.settlement.calendar)
    found = calculate(deal, rules, remainder, calendar, calendars)
    settles: datetime.date | Problem | None = None if path.suffix == ".json" else deal.settlement_date
    if calendar is not None and settles is None:
        settles = settlement_date(deal.trade_date, rules.settlement.for_security(deal.security), calendar)
    problems = () if isinstance(found, Calculation) else found
    if isinstance(settles, Problem):
        problems = (*problems, settles)
    return SampleTradeResult(
        settlement_date=settles if isinstance(settles, datetime.date) else None,
        calculation=found if isinstance(found, Calculation) else None,
        problems=problems,
        is_bond=deal.facts().is_bond,
        notes=tuple(list_notes(market, deal.trade_date)) if market is not None else (),
    )


def _of_file(rules: Rules, path: Path, known: Mapping[str, SecurityTerms]) -> _TrialInput:
    trade = validate_model(RulesSampleTrade, read_rules_toml(path), RulesDocumentError, f"{path}: ")
    executions = [(execution.quantity, execution.price) for execution in trade.executions]
    quantity = trade.quantity or total(quantity for quantity, _ in executions)
    parts = _parts(trade, quantity, rules)
    if isinstance(parts, Problem):
        return _TrialInput(parts)
    security = _security_of(trade, known)
    is_bond = trade.factor is not None or (security is not None and security.is_bond)
    shift = -2 if is_bond else 0
    try:
        deal = _deal_of(
            trade, quantity, parts, trade.price or average_price(executions, rules.average_price), shift
        )
    except ValidationError as error:
        raise RulesDocumentError(f"{path}: price: {error.errors()[0]['msg']} per unit") from error
    return _TrialInput(deal.model_copy(update={"security": security}), trade.calendar)


def _security_of(trade: RulesSampleTrade, known: Mapping[str, SecurityTerms]) -> SecurityTerms | None:
    if trade.isin is None or (trade.kind is None and trade.coupon is None):
        return known.get(trade.isin or "")
    listed = known.get(trade.isin, SecurityTerms(isin=trade.isin))
    kind = trade.kind or (listed.kind if listed.is_bond else None)
    coupon = trade.coupon or (listed.coupon if kind is not None and kind.is_bond else None)
    return SecurityTerms(isin=trade.isin, kind=kind, coupon=coupon)


def _deal_of(
    trade: RulesSampleTrade, quantity: Decimal, parts: Sequence[Decimal], price: Decimal, shift: int
) -> Deal:
    """Build the deal. shift: the power of ten that turns a quoted price into one per unit."""
    portions = [
        Portion(
            account=fund.account,
            quantity=part,
            price=fund.price and fund.price.scaleb(shift),
            accrued=fund.accrued,
            order_format=fund.order_format,
        )
        for fund, part in zip(trade.funds, parts, strict=True)
        if part
    ]
    return Deal(
        side=trade.side,
        trade_date=trade.trade_date,
        currency=trade.currency,
        quantity=quantity,
        price=price.scaleb(shift),
        venue=trade.venue,
        order_format=trade.order_format,
        portions=tuple(portions),
        isin=trade.isin,
        settlement_date=trade.settlement_date,
        factor=trade.factor,
    )


def _parts(trade: RulesSampleTrade, quantity: Decimal, rules: Rules) -> Sequence[Decimal] | Problem:
    given = [fund.quantity for fund in trade.funds if fund.quantity is not None]
    ordered = [fund.ordered for fund in trade.funds if fund.ordered is not None]
    return given or allocate(quantity, ordered, rules.allocation)


def _of_message(path: Path, known: Mapping[str, SecurityTerms]) -> _TrialInput:
    try:
        message = MESSAGE.validate_json(path.read_bytes())
    except OSError as error:
        raise RulesDocumentError(describe_read_error(path, error)) from error
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        place = ".".join(str(step) for step in first["loc"]) or "its JSON"
        raise RulesDocumentError(f"{path} is not a canonical message: {place}: {first['msg']}") from error
    match message:
        case AllocationInstruction():
            deal = deal_of(message.terms, message.block, message.allocations)
        case Confirmation() | InvestorCalculation():
            deal = deal_of(message.terms, message.block or _block(message), message.funds)
        case _:
            raise RulesDocumentError(
                f"{path} is a message of kind {message.kind}, which has no quantities per fund: name an"
                " allocation"
            )
    security = known.get(message.terms.instrument.isin or "")
    return _TrialInput(deal.model_copy(update={"security": security}) if isinstance(deal, Deal) else deal)


def _block(message: Confirmation | InvestorCalculation) -> BlockFigures:
    """Derive a message's missing block: its funds' total quantity, at the first fund's price."""
    return BlockFigures(quantity=total(fund.quantity for fund in message.funds), price=message.funds[0].price)
