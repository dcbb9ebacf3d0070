"""Calculating a sample trade under a rules document, to preview the rules before they are signed.

The trade is a TOML file (conf/trade.toml), or a canonical message in JSON that has quantities per fund.
"""

import datetime
from collections.abc import Sequence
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
from canonical.rules.figures import Amount, UnitPrice, Units
from canonical.rules.spread import Remainder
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
    accrued: Amount | None = None


class RulesSampleTrade(Canonical):
    """A trade for previewing rules: quantity and price, or executions. isin, calendar: for settlement."""

    side: Side
    trade_date: datetime.date
    isin: Isin | None = None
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
        return self


class SampleTradeResult(OutputModel):
    """A sample trade's calculated figures and settlement date. problems: why either is missing."""

    settlement_date: datetime.date | None = None
    calculation: Calculation | None = None
    problems: tuple[Problem, ...] = ()


class _TrialInput(NamedTuple):
    """The deal to calculate, with the ISIN and calendar if the trade file has them."""

    deal: Deal | Problem
    isin: str | None
    calendar: Calendar | None = None


def calculate_sample_trade(
    rules: Rules,
    path: Path,
    remainder: Remainder,
    calendars: tuple[Calendar, ...] = (),
    markets: tuple[Market, ...] = (),
) -> SampleTradeResult:
    """Calculate the trade in `path` under `rules`. Raises RulesDocumentError if the file is invalid.

    remainder: who gets a spread's remainder if the rules do not say. calendars: for the settlement date of a
    trade without its own calendar. markets: the trade settles by the conventions of its market.
    """
    deal, isin, calendar = _of_message(path) if path.suffix == ".json" else _of_file(rules, path)
    if isinstance(deal, Problem):
        return SampleTradeResult(problems=(deal,))
    market = market_for(markets, isin, deal.trade_date) if isin is not None else None
    rules = market.rules_on(deal.trade_date, rules, calendars) if market is not None else rules
    calendar = calendar or calendar_named(calendars, rules.settlement.calendar)
    found = calculate(deal, rules, remainder, calendar)
    settles = settlement_date(deal.trade_date, rules.settlement, calendar) if calendar else None
    problems = () if isinstance(found, Calculation) else found
    if isinstance(settles, Problem):
        problems = (*problems, settles)
    return SampleTradeResult(
        settlement_date=settles if isinstance(settles, datetime.date) else None,
        calculation=found if isinstance(found, Calculation) else None,
        problems=problems,
    )


def _of_file(rules: Rules, path: Path) -> _TrialInput:
    trade = validate_model(RulesSampleTrade, read_rules_toml(path), RulesDocumentError, f"{path}: ")
    executions = [(execution.quantity, execution.price) for execution in trade.executions]
    quantity = trade.quantity or total(quantity for quantity, _ in executions)
    parts = _parts(trade, quantity, rules)
    if isinstance(parts, Problem):
        return _TrialInput(parts, trade.isin)
    portions = [
        Portion(account=fund.account, quantity=part, price=fund.price, accrued=fund.accrued)
        for fund, part in zip(trade.funds, parts, strict=True)
        if part
    ]
    deal = Deal(
        side=trade.side,
        trade_date=trade.trade_date,
        currency=trade.currency,
        quantity=quantity,
        price=trade.price or average_price(executions, rules.average_price),
        venue=trade.venue,
        order_format=trade.order_format,
        portions=tuple(portions),
    )
    return _TrialInput(deal, trade.isin, trade.calendar)


def _parts(trade: RulesSampleTrade, quantity: Decimal, rules: Rules) -> Sequence[Decimal] | Problem:
    given = [fund.quantity for fund in trade.funds if fund.quantity is not None]
    ordered = [fund.ordered for fund in trade.funds if fund.ordered is not None]
    return given or allocate(quantity, ordered, rules.allocation)


def _of_message(path: Path) -> _TrialInput:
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
    return _TrialInput(deal, message.terms.instrument.isin)


def _block(message: Confirmation | InvestorCalculation) -> BlockFigures:
    """Derive a message's missing block: its funds' total quantity, at the first fund's price."""
    return BlockFigures(quantity=total(fund.quantity for fund in message.funds), price=message.funds[0].price)
