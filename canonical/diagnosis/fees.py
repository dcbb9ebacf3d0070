"""Diagnoses differences in fees other than commission and consumption tax, kind by kind."""

from collections.abc import Callable, Sequence
from decimal import Decimal
from typing import NamedTuple

from canonical.amounts import FeeKind, plain, total
from canonical.calculation.arithmetic import EXACT, fee_of, rounded, rounded_to_unit
from canonical.calculation.selection import fee_at_rate, fee_in_force
from canonical.diagnosis.cause import Aspect
from canonical.diagnosis.charging import Charging, Choices, Inputs, charging, on_each_fund
from canonical.diagnosis.fee_variants import FeeVariants
from canonical.diagnosis.implied_rate import implied_rate
from canonical.diagnosis.search import Figure, Made, modes_beside
from canonical.diagnosis.tariffs import Charge
from canonical.rules.charges import FeeRule, FeeRules, Level
from canonical.rules.scope import TradeFacts
from canonical.rules.spread import Remainder


class FundFees(NamedTuple):
    """One side's fees of one kind, fund by fund, with the funds' account codes."""

    accounts: Sequence[str]
    amounts: Sequence[Decimal | None]


class FeeStep:
    """The fees of one kind of one side's funds. Several rules of one kind add up.

    stated: with it, the conventions of matching/5 are tried too.
    """

    def __init__(
        self,
        kind: FeeKind,
        inputs: Inputs,
        rules: FeeRules,
        remainder: Remainder,
        stated: FundFees | None = None,
    ) -> None:
        side, facts = inputs.stated.side, inputs.stated.facts
        self._inputs = inputs
        self._remainder = remainder
        self._stated = stated
        of_kind = [
            (rule.side in (None, side), fee_in_force(rule, facts)) for rule in rules if rule.kind is kind
        ]
        self._rules = [rule for is_own, rule in of_kind if is_own and isinstance(rule, FeeRule)]
        self._for_other_side = [rule for is_own, rule in of_kind if not is_own and isinstance(rule, FeeRule)]
        self._is_decided = all(
            rule is False or isinstance(rule, FeeRule) for is_own, rule in of_kind if is_own
        )
        candidates = {
            n: rule for n, rule in enumerate(rules, 1) if rule.kind is kind and rule.side in (None, side)
        }
        self._variants = FeeVariants(self._rules, _uncovered(candidates, facts), inputs.stated)
        self.alternatives = self._alternatives()

    @property
    def has_rule(self) -> bool:
        """Whether the two sides have agreed on such a fee, be it for one side of trades alone."""
        return bool(self._rules or self._for_other_side)

    def _alternatives(self) -> tuple[tuple[Aspect, str], ...]:
        found: list[tuple[Aspect, str]] = []
        if self._rules:
            how = self._how(self._rules[0])
            roundings = modes_beside(how.rounding) if self._rules[0].rounding_unit else how.roundings()
            found += [(Aspect.CHARGED, "no"), *roundings]
        found += self._variants.departures()
        if self._rules:
            found += self._inputs.levels(self._how(self._rules[0]))
        if self._for_other_side:
            found.append((Aspect.CHARGED, "other_side"))
        for limit in (Aspect.MINIMUM, Aspect.MAXIMUM):
            if any(getattr(rule, limit.value) is not None for rule in self._rules):
                found.append((limit, "none"))
        if self._is_netted:
            found.append((Aspect.BASE, "net_purchases"))
        return tuple(found)

    @property
    def _is_netted(self) -> bool:
        return len(self._rules) == 1 and bool(self._rules[0].on_net_purchases)

    def _how(self, rule: FeeRule) -> Charging:
        return charging(rule.level, rule.rounding, rule.spread, self._inputs.stated, self._remainder)

    def agreed(self, aspect: Aspect) -> str:
        """What the rules say of one aspect; empty where they say nothing."""
        if not self._is_decided:
            return ""
        if aspect is Aspect.CHARGED:
            return "yes" if self._rules else "no"
        if not self._rules:
            return ""
        if aspect in (Aspect.MINIMUM, Aspect.MAXIMUM):
            return "applied"
        return self._how(self._rules[0]).agreed(aspect) or self._variants.agreed(aspect)

    def under(self, made: Made) -> Figure | None:
        """The fees under a convention."""
        choices = dict(made)
        charged = choices.pop(Aspect.CHARGED, "yes")
        if not self._is_decided:
            return None
        if charged == "no":
            return lambda _: Decimal(0)
        rules = self._for_other_side if charged == "other_side" else self._variants.rules_under(choices)
        parts = [self._figure(rule, choices) for rule in rules or ()]
        known = [part for part in parts if part is not None]
        if rules is None or len(known) < len(parts):
            return None
        figure = known[0] if len(known) == 1 else _sum_of(known)
        return self._netted(rules[0], figure, choices) if Aspect.BASE in choices and rules else figure

    def _figure(self, rule: FeeRule, choices: Choices) -> Figure | None:
        how = self._how(rule).departing(choices)
        limits = {limit.value: None for limit in (Aspect.MINIMUM, Aspect.MAXIMUM) if limit in choices}
        fee = rule.model_copy(update=limits) if limits else rule
        if how is None:
            return None
        charge = self._charge(fee, how, choices.get(Aspect.THRESHOLD, "above").partition(" ")[0])
        if how.level is Level.FUND:
            return on_each_fund(self._on_fund(fee, charge), how)
        liable = [fund for fund in range(len(self._inputs.gross)) if not self._is_exempt(fee, fund)]
        return self._inputs.charge_together(charge, how, liable)

    def _charge(self, fee: FeeRule, how: Charging, threshold: str) -> Charge:
        """Return a fee's function of gross and quantity. threshold: above, from, block or none."""
        limit, unit, unlimited = fee.threshold, fee.rounding_unit, fee.model_copy(update={"threshold": None})

        def charge(gross: Decimal, quantity: Decimal) -> Decimal:
            tested = (self._inputs.block_gross or gross) if threshold == "block" else gross
            if limit is not None and threshold != "none":
                if tested < limit or (tested == limit and threshold != "from"):
                    return Decimal(0)
            exact = fee_of(unlimited, gross, quantity)
            return exact if unit is None else rounded_to_unit(exact, unit, how.rounding)

        return charge

    def _is_exempt(self, fee: FeeRule, fund: int) -> bool:
        return self._stated is not None and fee.exempts(self._stated.accounts[fund])

    def _on_fund(self, fee: FeeRule, charge: Charge) -> Callable[[int], Decimal | None]:
        inputs = self._inputs

        def exact(fund: int) -> Decimal | None:
            gross, quantity = inputs.gross[fund], inputs.quantity[fund]
            if gross is None or quantity is None:
                return None
            return Decimal(0) if self._is_exempt(fee, fund) else charge(gross, quantity)

        return exact

    def _netted(self, rule: FeeRule, in_full: Figure, choices: Choices) -> Figure | None:
        """Accept a stated tax below the full one, if the fund's sales of the same day can explain it."""
        how, stated = self._how(rule).departing(choices), self._stated
        if how is None or stated is None or not self._is_netted:
            return None
        charge = self._charge(rule, how, "above")

        def figure(fund: int) -> Decimal | None:
            full, amount = in_full(fund), stated.amounts[fund]
            gross, quantity = self._inputs.gross[fund], self._inputs.quantity[fund]
            if full is None or amount is None or gross is None or not quantity or amount >= full:
                return full
            near = int(EXACT.divide(EXACT.multiply(amount, quantity), full))
            counts = (Decimal(shares) for shares in range(max(0, near - 1), near + 3))
            taxes = (
                charge(EXACT.divide(EXACT.multiply(gross, shares), quantity), shares) for shares in counts
            )
            fits = choices[Aspect.BASE] == "less" or amount in (
                rounded(t, how.decimals, how.rounding) for t in taxes
            )
            return amount if fits else full

        return figure

    def last_resorts(self) -> tuple[Made, ...]:
        """Return another unit with another rounding, the rate that the fees imply, and any lower net tax."""
        if self._stated is None or not self._rules:
            return ()
        modes: list[Made] = [(), *((mode,) for mode in modes_beside(self._rules[0].rounding))]
        units = [(unit, *mode) for unit in self._variants.other_units() for mode in modes]
        netted = [((Aspect.BASE, "less"),)] if self._is_netted else []
        return (*units, *self._implied_rates(self._stated), *netted)

    def _implied_rates(self, stated: FundFees) -> list[Made]:
        rule, *others = self._rules
        if others or rule.per_share or rule.flat or rule.level is not Level.FUND:
            return []
        pairs = [
            (fee, gross)
            for fee, gross in zip(stated.amounts, self._inputs.gross, strict=True)
            if fee and gross
        ]
        decimals = 0 if rule.rounding_unit == 1 else self._inputs.stated.decimals
        fees, amounts = [fee for fee, _ in pairs], [gross for _, gross in pairs]
        rate = implied_rate(fees, amounts, decimals, rule.rounding, is_tax=True)
        return [((Aspect.RATE, plain(rate)),)] if rate is not None else []


def _uncovered(rules: dict[int, FeeRule], facts: TradeFacts) -> dict[str, FeeRule]:
    """Return by name the rules that do not cover a trade, but could be taken for it. rules: by number."""
    found: dict[str, FeeRule] = {}
    for number, rule in rules.items():
        if fee_in_force(rule, facts) is False and rule.currency in (None, facts.currency):
            at_rate = fee_at_rate(rule, facts)
            if isinstance(at_rate, FeeRule):
                found.setdefault(rule.name or f"fees[{number}]", at_rate)
    return found


def _sum_of(parts: list[Figure]) -> Figure:
    """What several rules of one kind come to; nothing where there is none."""

    def figure(fund: int) -> Decimal | None:
        values = [part(fund) for part in parts]
        known = [value for value in values if value is not None]
        return total(known) if len(known) == len(values) else None

    return figure


def fee_kinds(*sides: Inputs) -> tuple[FeeKind, ...]:
    """The kinds of fees that any of the sides gives, in the order of the kinds."""
    given = [fund.fees for side in sides for fund in side.stated.funds if fund is not None and fund.fees]
    return tuple(kind for kind in FeeKind if any(kind.value in fees for fees in given))


def fee_targets(kind: FeeKind, inputs: Inputs) -> list[Decimal | None]:
    """What a side charges of one kind: nothing where it does not name it."""
    funds = inputs.stated.funds
    return [
        fund.fees.get(kind.value, Decimal(0)) if fund is not None and fund.fees is not None else None
        for fund in funds
    ]
