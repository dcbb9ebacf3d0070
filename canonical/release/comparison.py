"""Compare a recorded part with the terms and figures that one side has stated or accepted."""

from collections.abc import Iterator
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import plain, total
from canonical.charges import pair_charges
from canonical.message import Role
from canonical.release.evidence import Claim
from canonical.release.signed_rules import TradeRules, is_tolerated
from canonical.rules.compared import SecondCurrencyCompared
from canonical.rules.tolerance import Tolerance
from canonical.trade import Figure, FundFigures, Terms

_SECOND_CURRENCY: Final = SecondCurrencyCompared()
_SETTLED: Final = ("quantity", "net", "settlement_amount")
_WITH_CHARGES: Final = Decimal("1.02")  # charges that are not compared move with the price
_ADDED: Final = ("gross", "commission", "consumption_tax", "accrued")


class Deviation(NamedTuple):
    """A field in which the record differs from a statement. code: that of the finding."""

    field: str
    recorded: str
    stated: str
    code: str = "unconfirmed"


def compare_terms(recorded: Terms, stated: Terms) -> Iterator[Deviation]:
    """Yield the differences in side, security and dates, which no rule can tolerate."""
    ours, theirs = recorded.instrument, stated.instrument
    codes = (ours.isin, theirs.isin) if ours.isin and theirs.isin else (ours.japan_code, theirs.japan_code)
    if codes[0] != codes[1]:
        yield Deviation(
            "instrument", str(ours.isin or ours.japan_code), str(theirs.isin or theirs.japan_code)
        )
    for field in ("side", "trade_date", "settlement_date"):
        if getattr(recorded, field) != getattr(stated, field):
            yield Deviation(field, str(getattr(recorded, field)), str(getattr(stated, field)))


def compare_claim(recorded: Claim, stated: Claim, role: Role, rules: TradeRules) -> Iterator[Deviation]:
    """Yield the differences from a side's claim that the rules do not tolerate, the gravest first."""
    yield from compare_terms(recorded.terms, stated.terms)
    yield from _compare_currencies(recorded.figures, stated.figures)
    ours, theirs = read_figures(recorded.figures), read_figures(stated.figures)
    if recorded.figures.fees != stated.figures.fees:  # formats label one charge differently
        commission, tax, *fees = pair_charges(recorded.figures, stated.figures)
        for one in (commission, tax):
            ours[one.field], theirs[one.field] = one.broker, one.investor
        ours["fees"], theirs["fees"] = total(one.broker for one in fees), total(one.investor for one in fees)
    if any(Figure.PRICE in (one.figures.derived or ()) for one in (recorded, stated)):
        del ours["price"]  # it only restates the amounts, which are compared
    if stated.figures.step_out is not None:
        yield Deviation("quantity", format_number(recorded.figures.quantity), "0")
    pairs = {name: (ours[name], theirs[name]) for name in ours if theirs.get(name, ours[name]) != ours[name]}
    currency = recorded.figures.net.currency
    paid = (recorded.figures.settlement_amount or recorded.figures).net.currency
    codes = {
        name: _judge(name, pair, role, rules, paid if name == "settlement_amount" else currency)
        for name, pair in pairs.items()
    }
    for name, (value, claimed) in pairs.items():
        code, is_compared = codes[name], _get_tolerance(name, rules).compares
        if name == "net" and not is_compared:  # it may differ by as much as its tolerated components do
            gaps = {one: abs(a - b) for one, (a, b) in pairs.items() if codes[one] is None}
            explained = total(gaps[one] for one in _ADDED if one in gaps)
            if "price" in gaps and "gross" not in gaps:
                explained += gaps["price"] * ours["quantity"]
            explained *= _WITH_CHARGES
            code = None if abs(value - claimed) <= explained else code
        # The other figures only explain what settles, so any tolerance will do for them.
        if code is not None and (name in _SETTLED or (is_compared and code == "unconfirmed")):
            yield Deviation(name, format_number(value), format_number(claimed), code)


def _compare_currencies(recorded: FundFigures, stated: FundFigures) -> Iterator[Deviation]:
    if recorded.net.currency != stated.net.currency:
        yield Deviation("currency", recorded.net.currency, stated.net.currency)
    ours, theirs = ((one.settlement_amount or one).net.currency for one in (recorded, stated))
    if ours != theirs and stated.settlement_amount is not None:
        yield Deviation("settlement_currency", ours, theirs)


def read_figures(fund: FundFigures) -> dict[str, Decimal]:
    """Return the figures that a fund states, by their names in the rules."""
    figures = {
        "quantity": fund.quantity,
        "net": fund.net.amount,
        "settlement_amount": fund.settlement_amount.net.amount if fund.settlement_amount else None,
        "price": fund.price.value,
        "gross": fund.gross.amount if fund.gross else None,
        "commission": fund.commission.amount,
        "consumption_tax": fund.consumption_tax.amount,
        "fees": sum((fee.charge.amount for fee in fund.fees), Decimal(0)),
        "accrued": fund.accrued.amount if fund.accrued else Decimal(0),
    }
    return {name: value for name, value in figures.items() if value is not None}


def _judge(
    name: str, pair: tuple[Decimal, Decimal], role: Role, rules: TradeRules, currency: str
) -> str | None:
    """Return the code of the finding for a recorded and a stated figure; None if the rules tolerate them."""
    tolerance = _get_tolerance(name, rules)
    tolerance = tolerance.for_currency(currency) or tolerance
    broker, investor = pair if role is Role.INVESTOR else pair[::-1]
    if not is_tolerated(tolerance, broker, investor):
        return "unconfirmed"
    if not rules.is_signed:
        return "unsigned"
    if name not in ("quantity", "settlement_amount"):
        tolerance = rules.narrow_tolerance(tolerance, currency)
    return None if is_tolerated(tolerance, broker, investor) else "tolerance_currency"


def _get_tolerance(name: str, rules: TradeRules) -> Tolerance:
    compare = rules.rules.compare
    if name == "settlement_amount":
        return (compare.second_currency or _SECOND_CURRENCY).settlement_amount
    return compare.fund.tolerances[name]


def format_number(value: Decimal) -> str:
    """Format a figure for a finding, with thousands separators."""
    return f"{Decimal(plain(value)):,f}"
