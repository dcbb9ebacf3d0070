"""Selects the consumption tax rate, fees and settlement cycle that apply to one trade."""

from collections.abc import Hashable, Iterable, Sequence
from datetime import date
from decimal import Decimal
from typing import Literal

from canonical.calculation.arithmetic import tax_rate_on
from canonical.problems import Problem, Rule
from canonical.rules import Rules
from canonical.rules.charges import ConsumptionTax, DatedBy, FeeRate, FeeRule, Level
from canonical.rules.scope import MissingFact, TradeFacts
from canonical.trade import Side

_REMEDIES = {
    "isin": "the security's ISIN: state it, or add it to master data",
    "kind": "the kind of security: add it to master data",
    "venue": "the venue: state it",
    "currency": "the currency: state it",
    "settlement_date": "the settlement date: state it",
}


def group_parts(level: Level, accounts: Sequence[Hashable], places: Iterable[int]) -> list[list[int]]:
    """Group the parts that are charged together. places: of the parts that one tariff, tax or fee covers."""
    groups: dict[Hashable, list[int]] = {}
    for place in places:
        key = place if level is Level.FUND else accounts[place] if level is Level.ACCOUNT else None
        groups.setdefault(key, []).append(place)
    return list(groups.values())


def select_tax_rate(tax: ConsumptionTax, facts: TradeFacts) -> Decimal | MissingFact | None:
    """Return a trade's consumption tax rate: 0 if the tax does not cover it, None before the first rate."""
    covers = tax.covers(facts)
    if covers is not True:
        return Decimal(0) if covers is False else covers
    return tax_rate_on(tax.rates, facts.trade_date) if facts.trade_date is not None else None


def select_fees(rules: Rules, side: Side, facts: TradeFacts) -> tuple[list[FeeRule], list[Problem]]:
    """Return the fees of a trade, each at its rate of the day, and a problem for each undecidable one."""
    fees, problems = [], []
    for number, rule in enumerate(rules.fees, start=1):
        found = fee_in_force(rule, facts) if rule.side in (None, side) else False
        place, name = f"fees[{number}]", rule.name or f"the {rule.kind} fee"
        if isinstance(found, FeeRule):
            fees.append(found)
        elif isinstance(found, MissingFact):
            problems.append(missing_fact_problem(place, name, found))
        elif found is None:
            day, text = str(rate_date(rule, facts)), f"{name} has no rate for this day: add one, even of 0"
            problems.append(Problem(field=f"{place}.rates", value=day, rule=Rule.OUT_OF_RANGE, text=text))
    return fees, problems


def fee_in_force(rule: FeeRule, facts: TradeFacts) -> FeeRule | MissingFact | Literal[False] | None:
    """Return a fee at a trade's rate; False if it does not cover the trade, None before its first rate."""
    covers = not rule.overlooks_bond(facts) and rule.covers(facts)
    return fee_at_rate(rule, facts) if covers is True else covers


def fee_at_rate(rule: FeeRule, facts: TradeFacts) -> FeeRule | MissingFact | None:
    """Return a fee at a trade's rate, whether or not it covers the trade; None before its first rate."""
    if rule.rates is None:
        return rule
    day = rate_date(rule, facts)
    if day is None:
        return MissingFact("settlement_date")
    rate = fee_rate_on(rule.rates, day)
    return rule.at_rate(rate) if rate is not None else None


def rate_date(rule: FeeRule, facts: TradeFacts) -> date | None:
    """Return the date that selects a fee's rate."""
    return facts.settlement_date if rule.dated_by is DatedBy.SETTLEMENT_DATE else facts.trade_date


def fee_rate_on(rates: tuple[FeeRate, ...], day: date) -> FeeRate | None:
    """Return the rate in force on a day; None before the first one."""
    return next((rate for rate in reversed(rates) if rate.since <= day), None)


def missing_fact_problem(place: str, subject: str, missing: MissingFact) -> Problem:
    """Build the problem for a rule that depends on a fact that the trade lacks."""
    return Problem(field=place, rule=Rule.REQUIRED, text=f"{subject} depends on {_REMEDIES[missing.name]}")
