"""Reads signed rules for one trade as matching/6 does: no amount applies outside its own currency.

An amount is in the currency of its tariff or fee, or else in the document's `currency`. Documents without
one were signed before it existed: docs/auditors/matching.md has the table of how they are read.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from decimal import Decimal
from typing import Final, TypeVar

from canonical.amounts import plain
from canonical.currencies import MINOR_UNITS
from canonical.rules import Rules
from canonical.rules.charges import FeeRule, Tariff
from canonical.rules.tolerance import EXACT, NOT_USED, Code, Tolerance

TOKYO_OFFSET: Final = timedelta(hours=9)
ESSENTIAL: Final = ("side", "instrument", "trade_date", "settlement_date", "quantity", "currency")
"""The fields that are always compared: NUFM and CPOP count as EXCT."""

_YEN: Final = "JPY"
_DEFAULTS: Final = Rules()
_WITHHELD: Final = ("commission", "consumption_tax", "fees", "net")
_Charge = TypeVar("_Charge", Tariff, FeeRule)


def read_rules(rules: Rules, currency: str, *, is_in_tokyo: bool) -> Rules:
    """Return the rules for a trade in a currency. is_in_tokyo: the network's clock is at UTC+9."""
    key = (currency, is_in_tokyo)
    if key not in rules.readings:
        found = RulesReader(rules, is_in_tokyo).read(currency)
        rules.readings[key] = None if found is rules else found  # a cycle would make `==` recurse
    return rules.readings[key] or rules


@dataclass(frozen=True, slots=True)
class RulesReader:
    """Gives the amounts of one document their currencies."""

    rules: Rules
    is_in_tokyo: bool

    def find_currency(self, amounts: Sequence[Decimal]) -> str | None:
        """Return the currency of amounts that name none themselves; None if it is each trade's own."""
        rules = self.rules
        if rules.currency is not None:
            return rules.currency
        named = {one.currency for one in rules.commission.tariffs} if rules.commission else {None}
        if len(named) == 1 and None not in named:
            return named.pop()
        is_japanese = self.is_in_tokyo and rules.settlement.calendar == _DEFAULTS.settlement.calendar
        return _YEN if is_japanese and not any(amount % 1 for amount in amounts) else None

    def find_charge_currency(self, charge: Tariff | FeeRule) -> str | None:
        """Return the only currency in which a tariff or fee applies; None if it applies in any."""
        amounts = list_amounts(charge)
        if charge.currency or not amounts or (self.rules.currency is None and names_market(charge)):
            return charge.currency
        return self.find_currency(amounts)

    def read(self, currency: str) -> Rules:
        """Return the rules in which every amount is in `currency`, or is limited to its own."""
        rules, tax, commission = self.rules, self.rules.consumption_tax, self.rules.commission
        if currency != _YEN and has_default_tax(rules):
            tax = tax.model_copy(update={"currency": _YEN})
        if commission is not None:
            commission = commission.model_copy(
                update={"tariffs": tuple(self._limit(one, currency) for one in commission.tariffs)}
            )
        levels = {
            name: level.model_copy(
                update={
                    key: self._read_tolerance(name, key, one, currency)
                    for key, one in level.tolerances.items()
                }
            )
            for name, level in (
                ("block", rules.compare.block),
                ("fund", rules.compare.fund),
                ("total", rules.compare.total),
            )
        }
        changes = {
            "currency": currency,
            "compare": rules.compare.model_copy(update=levels),
            "commission": commission,
            "consumption_tax": tax,
            "fees": tuple(self._limit(one, currency) for one in rules.fees),
        }
        return rules.model_copy(update=changes)

    def _limit(self, charge: _Charge, currency: str) -> _Charge:
        own = self.find_charge_currency(charge)
        return charge if own in (None, currency) else charge.model_copy(update={"currency": own})

    def _read_tolerance(self, level: str, name: str, tolerance: Tolerance, currency: str) -> Tolerance:
        if level != "total" and name in ESSENTIAL and not tolerance.compares:
            return EXACT
        if (
            level == "fund"
            and name in _WITHHELD
            and tolerance.code is Code.CPOP
            and self.rules.agreeing.speaks_first
        ):
            return NOT_USED  # reporting that one side lacks the amount would disclose the other's
        limits = tolerance.limits
        if name == "quantity" or not limits:
            return tolerance
        if (listed := tolerance.for_currency(currency)) is not None:
            return listed
        if self.find_currency(list(limits.values())) in (None, currency):
            return tolerance.model_copy(update={"by_currency": None})
        if self.rules.currency is not None:
            return EXACT
        # The narrowest reading that still tolerates rounding: 1 is one cent.
        minor = {
            key: Decimal(plain(round(one.scaleb(-MINOR_UNITS[currency]), 6))) for key, one in limits.items()
        }
        return tolerance.model_copy(update={**minor, "by_currency": None})


def read_paid_tolerance(tolerance: Tolerance, currency: str) -> Tolerance:
    """Return the tolerance of a settlement amount, whose limits are in the currency in which it is paid."""
    return tolerance.for_currency(currency) or tolerance


def has_default_tax(rules: Rules) -> bool:
    """Return whether the consumption tax has Japan's rates, and does not say which trades it covers."""
    tax = rules.consumption_tax
    return not tax.has_conditions and tax.rates == _DEFAULTS.consumption_tax.rates


def list_amounts(charge: Tariff | FeeRule) -> list[Decimal]:
    """List the absolute amounts of a tariff or fee, other than zero."""
    amounts = [charge.minimum, charge.maximum]
    if isinstance(charge, Tariff):
        amounts.append(charge.price_below)
        amounts += (amount for one in charge.bands for amount in (one.above, one.flat, one.per_share))
    else:
        amounts += (amount for one in charge.rates or (charge,) for amount in (one.flat, one.per_share))
    return [amount for amount in amounts if amount]


def names_market(charge: Tariff | FeeRule) -> bool:
    """Return whether a tariff or fee is for certain securities or venues, and so for their currency."""
    return bool(charge.securities or charge.venues or (isinstance(charge, Tariff) and charge.venue))
