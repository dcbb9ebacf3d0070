"""Calculates a trade's figures by the agreed rules, with a working that can be checked by hand."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import date
from decimal import Decimal

from canonical.amounts import DIGITS_MAX, Charge, Fee, FeeKind, Fees, Money, Price, plain, total
from canonical.base import Canonical
from canonical.calculation.accrued import Accrual, accrual_on
from canonical.calculation.arithmetic import net_of, select_tariff
from canonical.calculation.deal import Deal
from canonical.calculation.selection import missing_fact_problem, select_fees, select_tax_rate
from canonical.calculation.settlement import settlement_date
from canonical.calculation.sheet import Sheet, fee_charged, tax_charged
from canonical.calculation.working import Working
from canonical.calendar import Calendar
from canonical.currencies import MINOR_UNITS
from canonical.problems import Problem, Rule, shortened
from canonical.rules import Rules
from canonical.rules.charges import Commission, FeeRule, Tariff
from canonical.rules.scope import MissingFact, TradeFacts
from canonical.rules.spread import Remainder
from canonical.trade import Accrued, BlockFigures, FundFigures, Funds, OrderFormat, Side


class Totals(Canonical):
    """The sums over all funds."""

    gross: Charge
    commission: Charge
    consumption_tax: Charge
    fees: Fees = ()
    """The total of each kind of fee, in the order of the rules."""
    accrued: Accrued | None = None
    net: Money


class Calculation(Canonical):
    """A trade's figures as calculated under the agreed rules."""

    side: Side
    block: BlockFigures
    funds: Funds
    """The calculated figures of each fund, in the trade's order."""
    totals: Totals
    working: Working
    """How each figure was computed, those of the block included."""
    settlement_date: date | None = None
    """The settlement date under the rules, if their calendar is known that far. For a bond, it is the date up
    to which interest has accrued."""
    days_accrued: int | None = None
    """Set if accrued interest was calculated from coupon terms. Negative in an ex-dividend period."""


Amounts = Sequence[Decimal]
"""One for each fund, in order."""


def calculate(
    deal: Deal,
    rules: Rules,
    remainder: Remainder,
    calendar: Calendar | None = None,
    calendars: tuple[Calendar, ...] = (),
) -> Calculation | tuple[Problem, ...]:
    """All money of a trade, or all that keeps it from being calculated.

    remainder: whose the smallest units are that a spread leaves over, where the rules leave that open.
    calendar: that of the settlement; None where none is known: money does not wait for it.
    calendars: the network's, for a gilt's ex-dividend period.

    Gross first; commission and fees, each on the fund or on the block's gross; consumption tax on what they
    are when rounded; net last. What is computed on the block starts from block quantity times average price
    and not from the sum of the funds' gross, and is spread among the funds by their own gross: that is ours.
    A fee that comes to nothing is left out, as nobody states it.
    """
    settles = _settles(deal, rules, calendar)
    facts = deal.facts(settles)
    tariffs, rate = _select_tariffs(deal, rules, facts), _tax_rate(rules, facts)
    fee_rules, fee_problems = select_fees(rules, deal.side, facts)
    accrual = _accrual(deal, facts, (*calendars, calendar) if calendar else calendars)
    undecided = (each for each in (tariffs, rate, *fee_problems, accrual) if isinstance(each, Problem))
    problems = (*_problems(deal), *undecided, *_accrued_problems(deal))
    if problems or isinstance(tariffs, Problem) or isinstance(rate, Problem) or isinstance(accrual, Problem):
        return problems
    assert rules.commission is not None, "a tariff is part of the commission"
    sheet = Sheet(deal, rules.gross, MINOR_UNITS[deal.currency], remainder)
    commissions = sheet.charge_commission(rules.commission, tariffs)
    fees = _fees(fee_rules, sheet)
    taxed_fees = (amounts for kind, amounts in fees.items() if rules.taxes_fee(kind))
    taxed = _added(commissions, *taxed_fees) if rules.taxes_any_fee else commissions
    taxes = sheet.charge(tax_charged(rules.consumption_tax, rate), taxed)
    accrued = sheet.accrued(accrual) if accrual else [portion.accrued for portion in deal.portions]
    if problem := _too_large(deal, sheet, _added(commissions, *fees.values(), taxes), accrued):
        return (problem,)
    found = _build_calculation(deal, sheet, commissions, fees, taxes, accrued)
    days = accrual.days if accrual else None
    return found.model_copy(update={"settlement_date": settles, "days_accrued": days})


def _settles(deal: Deal, rules: Rules, calendar: Calendar | None) -> date | None:
    cycle = rules.settlement.for_security(deal.security)
    day = settlement_date(deal.trade_date, cycle, calendar) if calendar else None
    return day if isinstance(day, date) else None


def _select_tariffs(deal: Deal, rules: Rules, facts: TradeFacts) -> list[Tariff] | Problem:
    """Return each part's tariff, or the problem of the first part that has none."""
    if rules.commission is None:
        text = "the two sides have no commission in common: agree on a table, of rate 0 where none is charged"
        return Problem(field="commission", rule=Rule.REQUIRED, text=text)
    tariffs = []
    for part in deal.portions:
        own = replace(facts, account=part.account.code, price=part.price or deal.price)
        tariff = _select_tariff(rules.commission, part.order_format or deal.order_format, own)
        if isinstance(tariff, Problem):
            return tariff
        tariffs.append(tariff)
    return tariffs


def _select_tariff(
    commission: Commission, order_format: OrderFormat | None, facts: TradeFacts
) -> Tariff | Problem:
    tariff = select_tariff(commission, order_format, facts)
    if isinstance(tariff, MissingFact):
        return missing_fact_problem("commission.tariffs", "the tariff", tariff)
    if tariff is not None:
        return tariff
    order = f"{order_format or 'no order format'} on {facts.venue or 'no venue'}"
    text = "no tariff fits such an order: add one, or state format and venue"
    if facts.is_bond:
        text = "no tariff is for this bond: add one with its `kinds`, of rate 0 where none is charged"
    elif not all(each.covers_part(facts) for each in commission.tariffs):
        text = f"no tariff fits such an order for {facts.account} at {facts.price} {facts.currency}: add one"
    elif any(each.has_conditions for each in commission.tariffs):
        text = (
            f"no tariff fits such an order in {facts.isin or 'this security'} and {facts.currency}: add one"
        )
    return Problem(field="commission.tariffs", value=order, rule=Rule.UNSUPPORTED, text=text)


def _tax_rate(rules: Rules, facts: TradeFacts) -> Decimal | Problem:
    rate = select_tax_rate(rules.consumption_tax, facts)
    if isinstance(rate, MissingFact):
        return missing_fact_problem("consumption_tax", "consumption tax", rate)
    if rate is not None:
        return rate
    day, text = str(facts.trade_date), "no consumption tax rate holds on this day: add one"
    return Problem(field="consumption_tax.rates", value=day, rule=Rule.OUT_OF_RANGE, text=text)


def _accrual(deal: Deal, facts: TradeFacts, calendars: tuple[Calendar, ...]) -> Accrual | Problem | None:
    """Return the accrual by the security's coupon terms; None if the stated interest counts."""
    coupon = deal.security.coupon if deal.security is not None else None
    if coupon is None:
        if facts.is_bond and any(portion.accrued is None for portion in deal.portions):
            text = (
                "the bond has no coupon terms in master data: add them, or state each fund's accrued interest"
            )
            return Problem(field="accrued", rule=Rule.REQUIRED, text=text)
        return None
    if facts.settlement_date is None:
        return missing_fact_problem("accrued", "accrued interest", MissingFact("settlement_date"))
    return accrual_on(coupon, facts.settlement_date, calendars)


def _problems(deal: Deal) -> Iterator[Problem]:
    """Yield the problems of the deal itself, whatever the rules."""
    if deal.currency not in MINOR_UNITS:
        text = "the minor units of the currency are not known: nothing can be rounded to them"
        yield Problem(field="currency", value=deal.currency, rule=Rule.UNKNOWN_CODE, text=text)
    parts = total(portion.quantity for portion in deal.portions)
    if parts != deal.quantity:
        text = f"the funds' quantities add up to {plain(parts)}, the block has {plain(deal.quantity)}"
        yield Problem(field="quantity", value=plain(deal.quantity), rule=Rule.SUM, text=text)


def _accrued_problems(deal: Deal) -> Iterator[Problem]:
    decimals = MINOR_UNITS.get(deal.currency, 0)
    for number, portion in enumerate(deal.portions):
        fraction = plain(portion.accrued or Decimal(0)).partition(".")[2]
        if len(fraction) > decimals:
            field, text = f"portions.{number}.accrued", f"{deal.currency} has {decimals} decimals: round it"
            yield Problem(field=field, value=str(portion.accrued), rule=Rule.DECIMALS, text=text)


def _fees(rules: Sequence[FeeRule], sheet: Sheet) -> dict[FeeKind, Amounts]:
    """The fees of each fund by kind; two of one kind are one fee."""
    found: dict[FeeKind, Amounts] = {}
    for fee in rules:
        amounts = sheet.charge(fee_charged(fee))
        found[fee.kind] = _added(found[fee.kind], amounts) if fee.kind in found else amounts
    return found


def _added(*amounts: Amounts) -> list[Decimal]:
    return [total(of_fund) for of_fund in zip(*amounts, strict=True)]


def _too_large(
    deal: Deal, sheet: Sheet, charges: Amounts, accrued: Sequence[Decimal | None]
) -> Problem | None:
    """Where an amount has more digits than anybody's message holds."""
    interest = (amount.copy_abs() for amount in accrued if amount is not None)
    most = max(sheet.block_gross, total([*sheet.gross, *charges, *interest]))
    if most.adjusted() + 1 + MINOR_UNITS[deal.currency] <= DIGITS_MAX:
        return None
    text = f"the amounts have more than {DIGITS_MAX} digits: compare quantity, price and rates"
    return Problem(field="gross", value=shortened(plain(most)), rule=Rule.OUT_OF_RANGE, text=text)


def _build_calculation(
    deal: Deal,
    sheet: Sheet,
    commissions: Amounts,
    fees: dict[FeeKind, Amounts],
    taxes: Amounts,
    interest: Sequence[Decimal | None],
) -> Calculation:
    """The figures as messages hold them."""
    funds = []
    for number, portion in enumerate(deal.portions):
        gross, accrued = sheet.gross[number], interest[number]
        charged = [amounts[number] for amounts in (commissions, *fees.values(), taxes)]
        net = net_of(deal.side, gross, total(charged), accrued or Decimal(0))
        sheet.net(portion.account, _net_text(deal.side, gross, charged, accrued), net)
        figures = FundFigures(
            account=portion.account,
            quantity=portion.quantity,
            price=Price(value=portion.price or deal.price, currency=deal.currency),
            gross=Charge(amount=gross, currency=deal.currency),
            commission=Charge(amount=commissions[number], currency=deal.currency),
            consumption_tax=Charge(amount=taxes[number], currency=deal.currency),
            fees=_stated({kind: amounts[number] for kind, amounts in fees.items()}, deal.currency),
            accrued=None if accrued is None else Money(amount=accrued, currency=deal.currency),
            net=Money(amount=net, currency=deal.currency),
        )
        assert figures.net_of(deal.side) == net, "the parts of a fund give its net"
        funds.append(figures)
    return Calculation(
        side=deal.side,
        block=BlockFigures(
            quantity=deal.quantity,
            price=Price(value=deal.price, currency=deal.currency),
            gross=Charge(amount=sheet.block_gross, currency=deal.currency),
        ),
        funds=tuple(funds),
        totals=_totals(deal, funds),
        working=sheet.working(),
    )


def _net_text(side: Side, gross: Decimal, charges: Amounts, accrued: Decimal | None) -> str:
    sign = " + " if side is Side.BUY else " - "
    interest = f" {'-' if accrued < 0 else '+'} {plain(accrued.copy_abs())}" if accrued else ""
    return sign.join(plain(amount) for amount in (gross, *charges)) + interest


def _stated(fees: dict[FeeKind, Decimal], currency: str) -> Fees:
    return tuple(
        Fee(kind=kind, charge=Charge(amount=amount, currency=currency))
        for kind, amount in fees.items()
        if amount
    )


def _totals(deal: Deal, funds: Sequence[FundFigures]) -> Totals:
    """The sums of what the funds' figures say."""
    fees: dict[FeeKind, list[Decimal]] = {}
    for fee in (fee for fund in funds for fee in fund.fees):
        fees.setdefault(fee.kind, []).append(fee.charge.amount)
    accrued = [fund.accrued.amount for fund in funds if fund.accrued is not None]

    def charge(amounts: Sequence[Decimal]) -> Charge:
        return Charge(amount=total(amounts), currency=deal.currency)

    return Totals(
        gross=charge([fund.gross.amount for fund in funds if fund.gross is not None]),
        commission=charge([fund.commission.amount for fund in funds]),
        consumption_tax=charge([fund.consumption_tax.amount for fund in funds]),
        fees=_stated({kind: total(amounts) for kind, amounts in fees.items()}, deal.currency),
        accrued=Money(amount=total(accrued), currency=deal.currency) if accrued else None,
        net=Money(amount=total(fund.net.amount for fund in funds), currency=deal.currency),
    )
