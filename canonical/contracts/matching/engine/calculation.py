"""Runs the shared calculation on a trade: the broker's block, the investor's funds, the signed rules.

A security's kind and coupon come from the voted master data. Without those, each side's latest
`security_terms` count, except where the two differ. The calculation neither confirms nor affirms for a party
if the amounts depend on terms that only the counterparty's provider has.

With `auto_affirm`, the calculation affirms figures that it reproduces. With `confirm_by_calculation` it
confirms for the broker, but never a factor, interest or second currency that only the investor states.
"""

from collections.abc import Iterator
from dataclasses import replace
from decimal import Decimal
from functools import lru_cache
from typing import Final

from canonical.calculation.calculation import Calculation, calculate
from canonical.calculation.conversion import convert_net
from canonical.calculation.deal import Deal, Portion
from canonical.calendar import Calendar, calendar_named
from canonical.contracts.matching.engine.admission import RejectedError, reject
from canonical.contracts.matching.engine.context import REMAINDER
from canonical.contracts.matching.engine.figures import (
    CHAINS,
    CONDITIONS,
    ORDER_FORMAT,
    PAID_AMOUNT,
    PAID_CURRENCY,
    RATE,
    STEP_OUT,
    format_line,
    parse_settlement_amount,
)
from canonical.contracts.matching.engine.order_formats import OrderFormats, with_order_format
from canonical.contracts.matching.engine.parts import Part, Parts, flatten, sum_quantities
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import (
    Header,
    Line,
    Values,
    account_key,
    account_of,
    pack_figures,
)
from canonical.contracts.matching.engine.trade import Position, Trade, get_stated_bond, list_stated_securities
from canonical.message import CalculationRequest
from canonical.problems import Problem, Rule
from canonical.rules import Rules
from canonical.rules.compared import SETTLEMENT_FIELDS
from canonical.source import Source
from canonical.trade import FundFigures, OrderFormat

_DEFAULT_CYCLE: Final = Rules().settlement
_WORDING: Final = {
    "the two sides have no commission in common: agree on a table, of rate 0 where none is charged": (
        "the rules have no commission tariff: agree on one, with rate 0 if none is charged"
    ),
    "no tariff is for this bond: add one with its `kinds`, of rate 0 where none is charged": (
        "no tariff covers this bond: add one with its `kinds`, with rate 0 if none is charged"
    ),
    "no tariff fits such an order": "no commission tariff covers this order",
    "no consumption tax rate holds on this day": "the rules have no consumption tax rate for this day",
    "the minor units of the currency are not known: nothing can be rounded to them": (
        "the currency's decimals are unknown, so amounts cannot be rounded: state them yourself"
    ),
    "business days after it is not known": "business days after the trade date cannot be counted",
}
"""Plainer phrases for the calculation's problems, whose own texts are part of earlier versions' results."""

calculate_cached: Final = lru_cache(maxsize=8)(calculate)
"""Each message about one of a block's funds needs the same calculation of the whole block."""


def calculate_trade(trade: Trade, *, is_requested: bool = False) -> Calculation | tuple[Problem, ...]:
    """Calculate a trade's amounts, or return the problems that prevent it."""
    if (deal := _build_deal(trade, is_requested=is_requested)) is None:
        text = "the block or some of its allocations are missing: send them, then request the calculation"
        return (Problem(field="funds", rule=Rule.REQUIRED, text=text),)
    if (problem := OrderFormats(trade).find_problem()) is not None:
        return (problem,)
    calendars = find_calendar(trade), trade.context.entry.calendars
    found = calculate_cached(deal, trade.rules, REMAINDER, *calendars)  # pyright: ignore[reportArgumentType] - a frozen model has a hash
    if not isinstance(found, Calculation):
        return tuple(one.model_copy(update={"text": reword(one.text)}) for one in found)
    if deal.settlement_date is not None and (deal.face_amount or found.settlement_date is not None):
        found = found.model_copy(update={"settlement_date": deal.settlement_date})  # the amounts rest on it
    if trade.states(PAID_CURRENCY):
        found = found.model_copy(update={"funds": tuple(_add_conversion(one, trade) for one in found.funds)})
    return found


def reword(text: str) -> str:
    """Return the text of a calculation's problem in this version's wording."""
    return next((text.replace(old, new) for old, new in _WORDING.items() if old in text), text)


def require_calculation(trade: Trade) -> Calculation:
    """Calculate a trade on request. Raises RejectedError."""
    found = calculate_trade(trade, is_requested=True)
    if not isinstance(found, Calculation):
        raise RejectedError(*found)
    return found


def find_calendar(trade: Trade) -> Calendar | None:
    """Find the calendar of the settlement cycle. The default cycle is Tokyo's, and for Japan alone."""
    if trade.rules.settlement == _DEFAULT_CYCLE and not any(map(_is_japanese, trade.sides)):
        return None
    return calendar_named(trade.context.entry.calendars, trade.rules.settlement.calendar)


def _is_japanese(side: TradeSide) -> bool:
    security = side.terms.instrument
    return (
        side.get_figure("currency") == "JPY"
        or bool(security.japan_code)
        or str(security.isin).startswith("JP")
    )


def _build_deal(trade: Trade, *, is_requested: bool) -> Deal | None:
    """Build the calculation's input; None unless there is a block, and funds that add up to it."""
    # The block is the broker's and the funds are the investor's, unless only the other firm has stated them.
    stating = trade.broker if trade.broker.block is not None else trade.investor
    split = trade.investor if trade.investor.parts else trade.broker
    if stating.side is None:
        return None
    block = _read_requested_block(stating.side.block, stating.block) if is_requested else stating.block
    if block is None or not split.parts or split.quantity != Decimal(block["quantity"]):
        return None

    terms, bond, security = stating.side.terms, trade.terms.bond, trade.security
    # Interest accrues on a face amount, which a security that is traded per piece does not state.
    if security and trade.terms.per_piece:
        security = security.model_copy(update={"coupon": None})
    is_undisputed = all(side.terms.settlement_date == terms.settlement_date for side in trade.sides)
    formats = OrderFormats(trade)
    return Deal(
        side=terms.side,
        trade_date=terms.trade_date,
        settlement_date=terms.settlement_date if is_undisputed else None,
        currency=block["currency"],
        quantity=sum_quantities(split.parts),
        price=Decimal(block["price"]),
        venue=(trade.terms if stating is trade.broker else terms).market,
        order_format=None if formats.is_used else terms.order_format,
        portions=_build_portions(trade, split, block["price"], formats),
        isin=terms.instrument.isin,
        security=security,
        face_amount=bond is not None,
        factor=bond.factor if bond is not None and bond.factor != 1 else None,
    )


def _read_requested_block(stated: Values | None, compared: Values | None) -> Values | None:
    """Return the block for a request, which is about the funds so far even if the broker confirms more."""
    # The compared block may be resized, but it has the booked price.
    if stated and compared:
        return stated | {"price": compared["price"]}
    return stated or compared


def _build_portions(
    trade: Trade, split: Position, average: str, formats: OrderFormats
) -> tuple[Portion, ...]:
    """Build a portion for each of a party's parts, with the order format that selects its tariff."""
    chosen = {}
    if formats.is_used:
        for ours, theirs in trade.pair_parts():
            part = theirs if split is trade.investor else ours
            if part is not None:
                chosen[part.account, part.figures] = formats.choose((ours, theirs))
    is_bond = trade.terms.bond is not None
    return tuple(
        _build_portion(part, average, chosen.get((part.account, part.figures)), is_bond=is_bond)
        for part in flatten(split.parts)
    )


def _build_portion(part: Part, average: str, order_format: OrderFormat | None, *, is_bond: bool) -> Portion:
    values = part.figures.values
    price, accrued = values.get("price", average), values.get("accrued", "")
    has_interest = accrued and " " not in accrued and (is_bond or accrued != "0")
    return Portion(
        account=account_of(part.account),
        quantity=Decimal(values["quantity"]),
        price=Decimal(price) if price != average else None,
        accrued=Decimal(accrued) if has_interest else None,
        order_format=order_format,
    )


def _add_conversion(fund: FundFigures, trade: Trade) -> FundFigures:
    """Add the amount in a second currency, unless that currency is disputed or no rate is stated.

    A side's own amount for the same net amount is kept, with its rounding, unless it is still withheld.
    """
    parts = (
        find_part(one.parts, account_key(fund.account), str(fund.price.value))
        for one in (trade.broker, trade.investor)
    )
    stated = [trade.read_part(part) for part in parts if part is not None]
    currencies = {one[PAID_CURRENCY] for one in stated if PAID_CURRENCY in one}
    if len(currencies) != 1 or fund.net.currency in currencies:
        return fund
    converted = [one for one in stated if PAID_AMOUNT in one and one["currency"] == fund.net.currency]
    is_withheld = trade.rules.agreeing.speaks_first and sum("net" in one for one in stated) == 1
    equal = next((one for one in converted if one["net"] == str(fund.net.amount)), None)
    if equal is not None and not is_withheld:
        return fund.model_copy(update={"settlement_amount": parse_settlement_amount(equal)})
    rate = next((parse_settlement_amount(one).rate for one in converted if RATE in one), None)
    return fund.model_copy(update={"settlement_amount": rate and convert_net(fund.net, rate)})


def find_part(parts: Parts, account: str, price: str | None) -> Part | None:
    """Find a fund's only part, or else its part at a price."""
    own = parts.get(account, [])
    return own[0] if len(own) == 1 else next((part for part in own if part.price == price), None)


def build_calculated_parts(calculation: Calculation, side: TradeSide) -> Parts:
    """Return the calculated figures as parts that rest on a side's statements."""
    parts: Parts = {}
    sources = side.sources
    for fund in calculation.funds:
        account, figures, _ = format_line(fund.model_copy(update={"settlement_amount": None}))
        parts.setdefault(account, []).append(
            Part(account, figures, None, None, has_amounts=True, sources=sources)
        )
    return parts


def is_left_to_calculation(trade: Trade) -> bool:
    """Return whether the calculation confirms the funds that the broker has not."""
    return trade.rules.agreeing.confirm_by_calculation and trade.leaves_funds_unconfirmed()


def iter_unconfirmable(trade: Trade, calculation: Calculation) -> Iterator[Problem]:
    """Yield the inputs that only the investor states. The calculation cannot bind the broker to them."""
    yield from iter_one_sided_terms(trade, calculation, trade.broker)
    bond, own = trade.terms.bond, get_stated_bond(trade.broker.side)
    if bond is not None and bond.factor not in (None, 1) and (own is None or own.factor is None):
        text = "only the asset manager states a factor: the broker must state it too, or send its own figures"
        yield Problem(field="factor", value=str(bond.factor), rule=Rule.REQUIRED, text=text)
    interest = next(
        (one.accrued.amount for one in calculation.funds if one.accrued and one.accrued.amount), None
    )
    if interest is not None and calculation.days_accrued is None:
        text = "only the asset manager states accrued interest: the broker must send its own figures"
        yield Problem(field="accrued", value=str(interest), rule=Rule.REQUIRED, text=text)
    parts = flatten(trade.investor.parts) if trade.states(PAID_CURRENCY) else []
    currencies = (trade.read_part(part).get(PAID_CURRENCY) for part in parts)
    if second := next(
        (one for one in currencies if one not in (None, calculation.totals.net.currency)), None
    ):
        text = "the rules have no exchange rate: the broker must send its own figures"
        yield Problem(field=PAID_CURRENCY, value=second, rule=Rule.REQUIRED, text=text)


def iter_one_sided_terms(trade: Trade, calculation: Calculation, bound: Position) -> Iterator[Problem]:
    """Yield a problem if the amounts rest on a kind or coupon that only the counterparty's provider has."""
    used = trade.terms.security_terms
    if used is None or used == trade.context.entry.securities.get(used.isin):
        return
    stated = list_stated_securities(bound.side)
    if used in stated or (deal := _build_deal(trade, is_requested=False)) is None:
        return
    deal = replace(deal, security=stated[-1] if stated else None)
    own = calculate(deal, trade.rules, REMAINDER, find_calendar(trade), trade.context.entry.calendars)
    if not isinstance(own, Calculation) or (own.days_accrued, own.totals.net) != (
        calculation.days_accrued,
        calculation.totals.net,
    ):
        text = "only one provider has this security's kind or coupon: state or affirm the amounts yourself"
        yield Problem(field="security_terms", value=used.isin, rule=Rule.REQUIRED, text=text)


def build_adoption(
    trade: Trade, position: Position, request: CalculationRequest, source: Source
) -> Statement:
    """Build the statement by which a party makes the calculated figures its own. Raises RejectedError."""
    side, calculation = position.side, require_calculation(trade)
    assert side is not None, "only a party with a side adopts"
    seen, net = request.net, calculation.totals.net
    if seen is not None and seen != net:
        text = f"the calculated net amount is now {net.amount} {net.currency}: check it, then adopt it again"
        raise reject("net", f"{seen.amount} {seen.currency}", Rule.NOT_ALLOWED, text)
    bond = trade.terms.bond
    if bond is not None and calculation.days_accrued is not None:
        bond = bond.model_copy(update={"days_accrued": calculation.days_accrued})
    settles = max(calculation.settlement_date or side.terms.settlement_date, side.terms.trade_date)
    terms = side.terms.model_copy(
        update={"bond": bond, "per_piece": trade.terms.per_piece, "settlement_date": settles}
    )
    block = side.block
    if position is trade.broker:  # it adopts the price and the venue on which the calculation rests
        terms = terms.model_copy(update={"venue": trade.terms.venue})
        block = (
            position.block
            if block and position.block and block["price"] != position.block["price"]
            else block
        )
    formats = OrderFormats(trade)
    if formats.is_used:  # each line has its own
        terms = terms.model_copy(update={"order_format": None})
    lines = [
        _adopt_order_format(trade, formats, _adopt_line(trade, position, fund)) for fund in calculation.funds
    ]
    lines += (
        line
        for one in side.statements
        if one.has_amounts
        for line in one.lines.values()
        if STEP_OUT in line.figures.names
    )
    return Statement(
        Header(source=source, terms=terms, block=block, funds=len(lines), links=side.links), tuple(lines)
    )


def _adopt_order_format(trade: Trade, formats: OrderFormats, line: Line) -> Line:
    """Add the order format on which a calculated line rests, since the line replaces those that state it."""
    if not formats.is_used:
        return line
    values = line.figures.values
    ours, theirs = (
        find_part(one.parts, line.account, values["price"]) for one in (trade.broker, trade.investor)
    )
    return line._replace(
        figures=pack_figures(with_order_format(values, formats.choose((ours, theirs)), ORDER_FORMAT))
    )


def _adopt_line(trade: Trade, position: Position, fund: FundFigures) -> Line:
    """Format a calculated fund with the party's own reference, settlement details and conditions."""
    line = format_line(fund)
    if line.account not in position.parts:
        return line
    own = find_part(position.parts, line.account, str(fund.price.value)) or position.parts[line.account][-1]
    stated = trade.read_part(own)
    currency = stated.get(PAID_CURRENCY, fund.net.currency)
    if currency != fund.net.currency and fund.settlement_amount is None:
        text = (
            f"the calculation has no amount in {currency} for {fund.account.code}, as no rate is "
            "stated or the sides' currencies differ: send your corrected figures instead"
        )
        raise reject(PAID_CURRENCY, currency, Rule.REQUIRED, text)
    kept = {name: stated[name] for name in (*SETTLEMENT_FIELDS, CHAINS, CONDITIONS) if name in stated}
    return Line(line.account, pack_figures(line.figures.values | kept), own.reference)
