"""Decide what a relationship's rules prove: a tolerance or a calculated amount, in the trade's currency.

A tolerance has no currency, and a tariff or fee may have none. Rules for Tokyo mean yen by a whole number, so
such a number proves nothing about pounds.
"""

from dataclasses import dataclass
from decimal import Decimal
from typing import Final, TypeVar

from canonical.agreed.record import AgreedTrade
from canonical.amounts import total
from canonical.calculation.calculation import Calculation, calculate
from canonical.calculation.deal import Deal, deal_of
from canonical.calendar import Calendar, calendar_named
from canonical.currencies import MINOR_UNITS
from canonical.rules import Rules
from canonical.rules.charges import Band, FeeRule, Tariff
from canonical.rules.spread import Remainder
from canonical.rules.tolerance import Code, Tolerance
from canonical.security import SecurityTerms

_DEFAULTS: Final = Rules()
_YEN: Final = "JPY"
_Charge = TypeVar("_Charge", Tariff, FeeRule)


@dataclass(frozen=True, slots=True)
class TradeRules:
    """The rules and master data under which a trade was agreed.

    is_signed: both firms have consented to the rules. is_in_tokyo: the network keeps Tokyo's time.
    remainder: the matching version's convention for spreading a block's charge.
    follows_amendments: that version carries an amended date or price over to the broker's other messages.
    """

    rules: Rules
    is_signed: bool = True
    is_in_tokyo: bool = True
    security: SecurityTerms | None = None
    calendars: tuple[Calendar, ...] = ()
    remainder: Remainder = Remainder.LARGER_FRACTION
    follows_amendments: bool = False

    def covers(self, currency: str, *amounts: Decimal | None) -> bool:
        """Return whether amounts that the rules state without a currency can be meant in this one."""
        if self.rules.currency is not None:
            return currency == self.rules.currency
        tariffs = self.rules.commission.tariffs if self.rules.commission is not None else ()
        is_for_tokyo = self.is_in_tokyo and self.rules.settlement.calendar == _DEFAULTS.settlement.calendar
        if currency == _YEN or not is_for_tokyo or {one.currency for one in tariffs} == {currency}:
            return True
        return any(amount % 1 for amount in amounts if amount)

    def narrow_tolerance(self, tolerance: Tolerance, currency: str) -> Tolerance:
        """Read absolute limits that do not cover a currency in its minor units: 1 is then one cent."""
        if tolerance.code is not Code.MNMX or self.covers(currency, tolerance.below, tolerance.above):
            return tolerance
        unit = Decimal(1).scaleb(-MINOR_UNITS[currency])
        limits = {"below": (tolerance.below or 0) * unit, "above": (tolerance.above or 0) * unit}
        return tolerance.model_copy(update=limits)

    def calculate(self, record: AgreedTrade, *, covered_only: bool = False) -> Calculation | None:
        """Apply the tariffs to a record's quantities and prices; None if the rules give no amounts.

        covered_only: leave out the amounts and the tax that do not cover the trade's currency.
        """
        terms = record.terms.model_copy(update={"bond": record.parts[0].terms.bond})
        others = total(one.quantity for one in record.stepped_out or ())
        block = record.block.model_copy(update={"quantity": record.block.quantity - others})
        deal = deal_of(terms, block, [part.figures for part in record.parts], self.security)
        if not isinstance(deal, Deal):
            return None
        rules = self._narrow_rules(deal.currency) if covered_only else self.rules
        calendar = calendar_named(self.calendars, rules.settlement.calendar)
        found = calculate(deal, rules, self.remainder, calendar, self.calendars)
        return found if isinstance(found, Calculation) else None

    def _narrow_rules(self, currency: str) -> Rules:
        commission, tax = self.rules.commission, self.rules.consumption_tax
        if commission is not None:
            tariffs = tuple(self._narrow_charge(one, currency) for one in commission.tariffs)
            commission = commission.model_copy(update={"tariffs": tariffs})
        if not tax.has_conditions and tax.rates == _DEFAULTS.consumption_tax.rates:
            tax = tax.model_copy(update={"currency": _YEN})
        fees = tuple(self._narrow_charge(one, currency) for one in self.rules.fees)
        return self.rules.model_copy(update={"commission": commission, "consumption_tax": tax, "fees": fees})

    def _narrow_charge(self, charge: _Charge, currency: str) -> _Charge:
        """Keep only the rate of a tariff or fee that names no market, if its amounts are for another."""
        if charge.currency or charge.securities or charge.venues or getattr(charge, "venue", None):
            return charge
        no_amounts = {"flat": Decimal(0), "per_share": Decimal(0)}
        rate_only: dict[str, object]
        if isinstance(charge, Tariff):
            amounts = [amount for one in charge.bands for amount in (one.flat, one.per_share)]
            rate_only = {"bands": (Band(rate=charge.bands[0].rate),)}
        else:
            amounts = [amount for one in charge.rates or (charge,) for amount in (one.flat, one.per_share)]
            rates = charge.rates and tuple(one.model_copy(update=no_amounts) for one in charge.rates)
            rate_only = {**no_amounts, "rates": rates}
        if self.covers(currency, charge.minimum, charge.maximum, *amounts):
            return charge
        return charge.model_copy(update={**rate_only, "minimum": None, "maximum": None})


def is_tolerated(tolerance: Tolerance, broker: Decimal, investor: Decimal) -> bool:
    """Return whether two figures lie within a tolerance's limits. A code without limits tolerates nothing."""
    if tolerance.percent is None:
        return -(tolerance.below or 0) <= broker - investor <= (tolerance.above or 0)
    limit = max(abs(broker), abs(investor)) * tolerance.percent / 100
    return abs(broker - investor) <= (limit if tolerance.maximum is None else min(limit, tolerance.maximum))
