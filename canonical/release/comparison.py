"""Compare a recorded part with the terms and figures that one side has stated or accepted."""

from collections.abc import Iterator
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import plain, total
from canonical.charge_kinds import name_unknown_charges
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
_ADDED: Final = ("gross", "commission", "consumption_tax", "fees", "accrued")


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
    """Yield the differences from a side's claim that the rules do not tolerate, the gravest first.

    role: the side whose claim `stated` is, since a tolerance may be wider above than below.
    """
    yield from compare_terms(recorded.terms, stated.terms)
    yield from _compare_currencies(recorded.figures, stated.figures)

    # A side that leaves the fund to another broker has agreed to settle none of it here.
    if stated.figures.step_out is not None:
        yield Deviation("quantity", format_number(recorded.figures.quantity), "0")

    # Each unequal figure gets the code of its finding, or None if signed rules tolerate the difference.
    differences = _find_differences(recorded.figures, stated.figures)
    currency = recorded.figures.net.currency
    paid_currency = (recorded.figures.settlement_amount or recorded.figures).net.currency
    codes: dict[str, str | None] = {}
    for name, pair in differences.items():
        codes[name] = _judge(
            name, pair, role, rules, paid_currency if name == "settlement_amount" else currency
        )

    for name, (value, claimed) in differences.items():
        code = codes[name]
        if code is None:
            continue
        is_compared = _get_tolerance(name, rules).compares

        # Rules that leave the net amount uncompared do not allow just any amount to be paid. It may differ by
        # as much as its tolerated components do.
        if name == "net" and not is_compared:
            if abs(value - claimed) <= _sum_tolerated_gaps(differences, codes, recorded.figures.quantity):
                continue

        if name in _SETTLED:
            # The custodian moves the quantity and the net or settlement amount, so these need full proof.
            yield Deviation(name, format_number(value), format_number(claimed), code)
        elif is_compared and code == "unconfirmed":
            # The other figures only explain what settles. They pass if the rules ignore them, or within any
            # tolerance, even one that is unsigned or meant for another currency.
            yield Deviation(name, format_number(value), format_number(claimed), code)


def _find_differences(recorded: FundFigures, stated: FundFigures) -> dict[str, tuple[Decimal, Decimal]]:
    """Return the recorded and the stated value of each unequal figure, in the order of `read_figures`."""
    ours, theirs = read_figures(recorded), read_figures(stated)

    # Formats label one charge differently, so the charges are paired before they are compared.
    if recorded.fees != stated.fees:
        named = name_unknown_charges(recorded, stated), name_unknown_charges(stated, recorded)
        commission, tax, *fees = pair_charges(*named)
        for one in (commission, tax):
            ours[one.field], theirs[one.field] = one.broker, one.investor
        ours["fees"] = total(one.broker for one in fees)
        theirs["fees"] = total(one.investor for one in fees)

    # A price that a node has derived only restates the amounts, which are compared, and has fewer decimals.
    derived = (*(recorded.derived or ()), *(stated.derived or ()))
    if Figure.PRICE in derived:
        del ours["price"]

    # A figure that only one of the two has is no difference: some formats have no gross amount.
    shared = [name for name in ours if name in theirs]
    return {name: (ours[name], theirs[name]) for name in shared if ours[name] != theirs[name]}


def _sum_tolerated_gaps(
    differences: dict[str, tuple[Decimal, Decimal]], codes: dict[str, str | None], quantity: Decimal
) -> Decimal:
    """Return how far the tolerated differences in a part's components can move its net amount.

    codes: the code of each difference's finding; None if it is tolerated.
    """
    gaps: dict[str, Decimal] = {}
    for name, (recorded, stated) in differences.items():
        if codes[name] is None:
            gaps[name] = abs(recorded - stated)

    explained = total(gaps[name] for name in _ADDED if name in gaps)
    # A gap in the gross amount already includes that in the price, which must not count twice.
    if "price" in gaps and "gross" not in gaps:
        explained += gaps["price"] * quantity
    return explained * _WITH_CHARGES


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
