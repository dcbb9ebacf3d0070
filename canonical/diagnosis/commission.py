"""Diagnoses differences in commission by trying the customary readings of a tariff."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from decimal import Decimal

from canonical.amounts import plain, total
from canonical.calculation.arithmetic import EXACT, charge_of, rounded, select_tariff
from canonical.calculation.selection import select_tax_rate
from canonical.diagnosis.cause import Aspect
from canonical.diagnosis.charging import Charging, Choices, Inputs, charging, on_each_fund
from canonical.diagnosis.implied_rate import implied_rate
from canonical.diagnosis.search import Figure, Made
from canonical.diagnosis.sides import Stated
from canonical.diagnosis.tariffs import (
    OTHER_TARIFFS_MAX,
    Charge,
    agreed_in,
    band_departures,
    charge_by,
    departed,
    limit_departures,
    name_of,
)
from canonical.rules import Rules
from canonical.rules.charges import Band, Level, Tariff
from canonical.rules.rounding import Mode
from canonical.rules.spread import Remainder, Spread

_IMPLIED_MODES = (Mode.DOWN, Mode.HALF_UP, Mode.UP)
_NO_TARIFF = Tariff(bands=(Band(),))


class CommissionStep:
    """The commissions of those of one side's parts that have the same tariff as the one at `place`.

    targets: as the side gives them, for the rates that they imply.
    tariff_numbers: of each part's tariff in the rules; None where none fits.
    """

    def __init__(
        self,
        inputs: Inputs,
        rules: Rules,
        remainder: Remainder,
        targets: Sequence[Decimal | None],
        place: int = 0,
    ) -> None:
        stated, commission = inputs.stated, rules.commission
        self._inputs = inputs
        self._rules = rules
        self._targets = targets
        self._tariffs = commission.tariffs if commission else ()
        self.tariff_numbers = [_select_number(rules, stated, fund) for fund in range(len(stated.funds))]
        number = self.tariff_numbers[place] if stated.funds else None
        self._tariff = self._tariffs[number] if number is not None else None
        self._members = self._list_members(number)
        self._how = (
            charging(commission.level, commission.rounding, commission.spread, stated, remainder)
            if commission
            else charging(Level.FUND, Mode.DOWN, Spread(), stated, remainder)
        )
        self._others = self._other_tariffs()
        rate = select_tax_rate(rules.consumption_tax, stated.facts)
        self._rate = rate if isinstance(rate, Decimal) else None
        self.alternatives = self._alternatives() if commission else ()

    @property
    def has_rule(self) -> bool:
        """Whether the two sides have agreed how commission is computed."""
        return self._tariff is not None

    def _list_members(self, number: int | None) -> list[int]:
        return [fund for fund, own in enumerate(self.tariff_numbers) if own == number]

    def _other_tariffs(self) -> dict[str, Tariff]:
        others = {name_of(each): each for each in reversed(self._tariffs) if each is not self._tariff}
        return dict(list(reversed(others.items()))[:OTHER_TARIFFS_MAX])

    def _alternatives(self) -> tuple[tuple[Aspect, str], ...]:
        tariff = self._tariff
        return (
            (Aspect.CHARGED, "no"),
            *self._how.roundings(),
            *(limit_departures(tariff) if tariff is not None else ()),
            *self._inputs.levels(self._how),
            *((Aspect.TARIFF, name) for name in self._others),
            *(band_departures(tariff) if tariff is not None else ()),
            (Aspect.TAX, "included"),
            (Aspect.TAX, "taken_out"),
            (Aspect.BASE, "sum_of_funds"),
            (Aspect.BASE, "unrounded"),
        )

    def agreed(self, aspect: Aspect) -> str:
        """What the rules say of one aspect; empty where they say nothing."""
        if self._tariff is None:
            return ""
        own = {Aspect.CHARGED: "yes", Aspect.TAX: "added", Aspect.BASE: "gross"}
        return own.get(aspect, "") or self._how.agreed(aspect) or agreed_in(self._tariff, aspect)

    def under(self, made: Made) -> Figure | None:
        """The commissions under a convention."""
        choices = dict(made)
        if choices.get(Aspect.CHARGED) == "no":
            return lambda _: Decimal(0)
        how = self._how.departing(choices)
        tariff = self._chosen(choices)
        if how is None or tariff is None:
            return None
        charge = charge_by(
            departed(tariff, choices), choices.get(Aspect.BAND, "own"), self._inputs.block_gross
        )
        if charge is None:
            return None
        if choices.get(Aspect.MINIMUM) == "of_block":
            return self._with_minimum_of_block(tariff, charge, how)
        figure = self._figure(charge, how, choices.get(Aspect.BASE, "gross"), self._members)
        return self._taxed(figure, choices.get(Aspect.TAX, "added")) if figure is not None else None

    def by_rules(self) -> Figure | None:
        """Return the commissions of all parts, each by its own tariff."""
        return self._join(lambda charge, members: self._figure(charge, self._how, "gross", members))

    def exact(self) -> Callable[[int], Decimal | None] | None:
        """Each fund's commission before it is rounded, where it is computed for each fund."""
        return self._join(lambda charge, _: self._on_fund(charge)) if self._how.level is Level.FUND else None

    def _join(self, compute: Callable[[Charge, list[int]], Figure | None]) -> Figure | None:
        """Join the figures that each tariff gives for its parts; None unless all are known."""
        figures: dict[int | None, Figure] = {}
        for number in dict.fromkeys(self.tariff_numbers):
            charge = charge_by(self._tariffs[number], "own", None) if number is not None else None
            if charge is None or (figure := compute(charge, self._list_members(number))) is None:
                return None
            figures[number] = figure
        return lambda fund: figures[self.tariff_numbers[fund]](fund)

    def _chosen(self, choices: Choices) -> Tariff | None:
        if Aspect.TARIFF in choices:
            return self._others.get(choices[Aspect.TARIFF])
        return _NO_TARIFF if Aspect.RATE in choices and self._tariff is None else self._tariff

    def _figure(self, charge: Charge, how: Charging, base: str, members: list[int]) -> Figure | None:
        if how.level is Level.FUND:
            if base == "sum_of_funds":
                return None
            return on_each_fund(self._on_fund(charge, unrounded=base == "unrounded"), how)
        inputs = self._inputs
        if base == "sum_of_funds":
            inputs = replace(inputs, block_gross=inputs.total_gross)
        return inputs.charge_together(charge, how, members) if base != "unrounded" else None

    def _on_fund(self, charge: Charge, *, unrounded: bool = False) -> Callable[[int], Decimal | None]:
        inputs = self._inputs

        def exact(fund: int) -> Decimal | None:
            gross, quantity, figures = inputs.gross[fund], inputs.quantity[fund], inputs.stated.funds[fund]
            if gross is None or quantity is None or figures is None:
                return None
            if unrounded and figures.price is not None:
                gross = EXACT.multiply(inputs.stated.principal(quantity), figures.price)
            return charge(gross, quantity)

        return exact

    def _with_minimum_of_block(self, tariff: Tariff, charge: Charge, how: Charging) -> Figure | None:
        """No fund has a minimum of its own; where the whole comes to less, the block's is spread."""
        gross, quantity = self._inputs.block_gross, self._inputs.total_quantity
        if how.level is not Level.FUND or gross is None or quantity is None:
            return None
        whole = charge_of(tariff, gross, quantity)
        if whole != charge(gross, quantity):
            return self._inputs.spread(whole, how)
        return on_each_fund(self._on_fund(charge), how)

    def _taxed(self, figure: Figure, tax: str) -> Figure | None:
        if tax == "added":
            return figure
        rate, decimals, mode = self._rate, self._how.decimals, self._rules.consumption_tax.rounding
        if rate is None:
            return None
        included = tax == "included"
        whole = Decimal(1) if included else EXACT.add(Decimal(1), rate)

        def with_tax(fund: int) -> Decimal | None:
            charge = figure(fund)
            if charge is None or self._rules.consumption_tax.exempts(self._inputs.stated.accounts[fund]):
                return charge
            part = rounded(EXACT.divide(EXACT.multiply(charge, rate), whole), decimals, mode)
            return EXACT.add(charge, part) if included else EXACT.subtract(charge, part)

        return with_tax

    def last_resorts(self) -> tuple[Made, ...]:
        """The rates that the commissions imply, beside each way to round."""
        charges, amounts = self._charged()
        found: list[Made] = []
        for mode in dict.fromkeys((self._how.rounding, *_IMPLIED_MODES)):
            rate = implied_rate(charges, amounts, self._how.decimals, mode)
            if rate is not None:
                same = self._tariff is not None and mode is self._how.rounding
                rounding = () if same else ((Aspect.ROUNDING, mode.value),)
                found.append(((Aspect.RATE, plain(rate)), *rounding))
        return tuple(found)

    def _charged(self) -> tuple[list[Decimal], list[Decimal]]:
        """What was charged of which amounts: of the funds', or of the block's where it is charged there."""
        inputs = self._inputs
        pairs = [
            (target, gross)
            for target, gross in zip(self._targets, inputs.gross, strict=True)
            if target is not None and gross is not None
        ]
        is_whole_block = self._how.level is Level.BLOCK and len(self._members) == len(inputs.gross)
        if not is_whole_block or inputs.block_gross is None:
            return [target for target, _ in pairs], [gross for _, gross in pairs]
        whole = total(target for target, _ in pairs)
        return ([whole], [inputs.block_gross]) if len(pairs) == len(self._targets) else ([], [])


def _select_number(rules: Rules, stated: Stated, place: int) -> int | None:
    """Select a part's tariff as the calculation does, and return its place in the rules."""
    if rules.commission is None:
        return None
    price = next((one.price for one in (stated.funds[place], stated.block) if one and one.price), None)
    facts = replace(stated.facts, account=stated.accounts[place], price=price)
    tariff = select_tariff(rules.commission, stated.order_formats[place], facts)
    return next((number for number, one in enumerate(rules.commission.tariffs) if one is tariff), None)
