"""The two sides' statements of one trade, as received and as prepared for diagnosis."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from decimal import Decimal
from typing import NamedTuple

from canonical.amounts import plain, total
from canonical.calculation.arithmetic import principal_of
from canonical.calendar import Calendar
from canonical.currencies import MINOR_UNITS
from canonical.diagnosis.cause import ESTIMATED
from canonical.rules import Rules
from canonical.rules.scope import TradeFacts
from canonical.rules.spread import Remainder
from canonical.security import SecurityTerms
from canonical.trade import OrderFormat, Side

Values = Mapping[str, str]
"""Figures as text by the names of canonical/rules/compared.py. A figure that is not given is not there.

From matching/5 on also: "quantity_type" (face_amount, units), "factor" and "days_accrued"; and of a fund
"settlement_currency", "settlement_amount" ("150250 JPY") and "exchange_rate" ("USD/JPY 150.25": one USD is
150.25 JPY).
"""

FUNDS_LOOKED_AT_MAX = 200


@dataclass(frozen=True, slots=True)
class FundSides:
    """One fund as each side gives it, its terms among its figures; None where a side does not name it."""

    account: str
    broker: Values | None
    investor: Values | None


@dataclass(frozen=True, slots=True)
class MasterFacts:
    """The facts that matching/5 adds to a diagnosis. With them, it also tries that version's conventions.

    security: its master data. calendars: the network's.
    """

    security: SecurityTerms | None = None
    calendars: tuple[Calendar, ...] = ()


@dataclass(frozen=True, slots=True)
class Sides:
    """One trade as both sides give it. broker, investor: terms and block; None where a side gives none.

    remainder: the contract version's own, where a rule names none. calendar: None where none is known: no
    settlement date is explained then. executions: (quantity, price) each, where they are known.
    master: always None before matching/5, whose diagnoses must stay as they were attested.
    has_part_formats: a fund's own order format selects its tariff, from matching/7 on; else the block's does.
    keeps_cents: no price is taken to have fewer decimals than its currency, from matching/10 on.
    """

    broker: Values | None
    investor: Values | None
    funds: tuple[FundSides, ...]
    rules: Rules
    remainder: Remainder
    calendar: Calendar | None = None
    executions: tuple[tuple[Decimal, Decimal], ...] = ()
    master: MasterFacts | None = None
    has_part_formats: bool = False
    keeps_cents: bool = False


class QuotedRate(NamedTuple):
    """An exchange rate: one `unit` is `value` of `quoted`. is_estimate: similar rates would fit as well."""

    unit: str
    quoted: str
    value: Decimal
    is_estimate: bool = False

    def __str__(self) -> str:
        return f"{self.unit}/{self.quoted} {plain(self.value)}{ESTIMATED if self.is_estimate else ''}"


@dataclass(frozen=True, slots=True)
class Figures:
    """One side's figures of the block or of a fund. None where one is not given, or in another currency."""

    quantity: Decimal | None
    price: Decimal | None
    gross: Decimal | None
    commission: Decimal | None
    consumption_tax: Decimal | None
    accrued: Decimal | None
    net: Decimal | None
    fees: Mapping[str, Decimal] | None
    settlement_currency: str | None = None
    settlement_amount: Decimal | None = None
    exchange_rate: QuotedRate | None = None


@dataclass(frozen=True, slots=True)
class Stated:
    """One side. decimals: of the currency's minor units. complete: its funds are its whole block.

    factor: the side's own, else the counterparty's. accounts, order_formats: of each of `funds`.
    """

    side: Side | None
    trade_date: date | None
    order_format: OrderFormat | None
    venue: str | None
    currency: str
    decimals: int
    block: Figures | None
    funds: tuple[Figures | None, ...]
    complete: bool
    facts: TradeFacts = field(default_factory=TradeFacts)
    factor: Decimal | None = None
    days_accrued: int | None = None
    accounts: tuple[str, ...] = ()
    order_formats: tuple[OrderFormat | None, ...] = ()

    def principal(self, quantity: Decimal) -> Decimal:
        """Return the quantity that the price applies to."""
        return principal_of(quantity, self.factor)


def stated_by_both(sides: Sides, funds: Sequence[FundSides]) -> tuple[Stated, Stated]:
    """Prepare both sides, the broker's first. funds: those that are examined."""
    everything = len(funds) == len(sides.funds)
    broker, investor = (
        (sides.broker, *(fund.broker for fund in funds)),
        (sides.investor, *(fund.investor for fund in funds)),
    )
    is_bond = any(_first(levels, "quantity_type") == "face_amount" for levels in (broker, investor))
    prepared = []
    for own, other in ((broker, investor), (investor, broker)):
        side = stated(own[0], own[1:], all_funds=everything)
        factor, days = _first((*own, *other), "factor"), _first(own, "days_accrued")
        settles = _first(own, "settlement_date")
        facts = TradeFacts(
            currency=side.currency or None,
            isin=_first((*own, *other), "isin"),
            venue=side.venue,
            security=sides.master.security if sides.master is not None else None,
            face_amount=is_bond or factor is not None,
            trade_date=side.trade_date,
            settlement_date=date.fromisoformat(settles) if settles else None,
        )
        side = replace(side, accounts=tuple(fund.account for fund in funds))
        if sides.has_part_formats:
            formats = (_first((values,), "order_format") for values in own[1:])
            side = replace(side, order_formats=tuple(OrderFormat(one) if one else None for one in formats))
        of_bond = Decimal(factor) if factor else None, int(days) if days else None
        prepared.append(replace(side, facts=facts, factor=of_bond[0], days_accrued=of_bond[1]))
    return prepared[0], prepared[1]


def _first(levels: Sequence[Values | None], name: str) -> str | None:
    return next((values[name] for values in levels if values is not None and values.get(name)), None)


def stated(block: Values | None, funds: tuple[Values | None, ...], *, all_funds: bool) -> Stated:
    """One side's words as figures. all_funds: none is left out of `funds`."""
    terms = block if block is not None else next((each for each in funds if each is not None), {})
    currencies = (each["currency"] for each in (block, *funds) if each is not None and "currency" in each)
    currency = next(currencies, "")
    whole = figures(block) if block is not None else None
    parts = tuple(figures(each) if each is not None else None for each in funds)
    order_format = OrderFormat(terms["order_format"]) if "order_format" in terms else None
    return Stated(
        side=Side(terms["side"]) if "side" in terms else None,
        trade_date=date.fromisoformat(terms["trade_date"]) if "trade_date" in terms else None,
        order_format=order_format,
        venue=terms.get("venue"),
        currency=currency,
        decimals=MINOR_UNITS.get(currency, 2),
        block=whole,
        funds=parts,
        complete=all_funds and _fills(whole, parts),
        accounts=("",) * len(funds),
        order_formats=(order_format,) * len(funds),
    )


def figures(values: Values) -> Figures:
    """What can be computed with, of what is said of a block or of a fund."""
    amount, _, currency = values.get("settlement_amount", "").partition(" ")
    return Figures(
        quantity=_figure(values, "quantity"),
        price=_figure(values, "price"),
        gross=_figure(values, "gross"),
        commission=_figure(values, "commission"),
        consumption_tax=_figure(values, "consumption_tax"),
        accrued=_figure(values, "accrued"),
        net=_figure(values, "net"),
        fees=_fees(values["fees"]) if "fees" in values else None,
        settlement_currency=currency or values.get("settlement_currency"),
        settlement_amount=Decimal(amount) if amount else None,
        exchange_rate=_rate(values["exchange_rate"]) if values.get("exchange_rate") else None,
    )


def _rate(text: str) -> QuotedRate:
    unit, quoted, value = text.replace("/", " ").split(" ")
    return QuotedRate(unit, quoted, Decimal(value))


def _figure(values: Values, name: str) -> Decimal | None:
    text = values.get(name)
    return None if text is None or " " in text else Decimal(text)  # "100 USD": not of the price's currency


def _fees(text: str) -> Mapping[str, Decimal] | None:
    """Fees by kind, from "exchange 120, stamp 200"; None where one is in another currency."""
    parts = [part.split(" ") for part in text.split(", ") if part]
    return None if any(len(part) != 2 for part in parts) else {part[0]: Decimal(part[1]) for part in parts}  # noqa: PLR2004 - a kind and an amount


def _fills(block: Figures | None, funds: tuple[Figures | None, ...]) -> bool:
    quantities = [each.quantity for each in funds if each is not None and each.quantity is not None]
    if not funds or len(quantities) != len(funds):
        return False
    return block is None or block.quantity == total(quantities)
