"""One side's figures for a random trade: by the agreed rules, or with another convention in one field."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import date, timedelta
from fractions import Fraction

from canonical.diagnosis import Aspect
from canonical.rules.charges import Level, Tariff
from canonical.rules.rounding import Mode
from canonical.rules.spread import By, Remainder, Spread
from canonical.trade import Side
from node.trials.bench.diagnosis_arithmetic import (
    Choices,
    Money,
    apply_departures,
    clamp,
    compute_commission,
    find_band,
    format_fraction,
    prorate,
    round_fraction,
    sum_components,
)
from node.trials.bench.diagnosis_deals import CALENDAR, REMAINDER, DiagnosisTrade

Values = dict[str, str]

_NOTHING = Fraction(0)
_SATURDAY = 5
_MOVED = {"own": 0, "lower": -1, "higher": 1}


@dataclass(frozen=True, slots=True)
class PlantedConvention:
    """A side's departure from the agreed rules: the field and the choices made; no choices means none."""

    name: str = ""
    choices: Mapping[Aspect, str] = field(default_factory=dict)

    def of(self, field_name: str) -> Choices:
        """Return the departures that apply to a field; none unless it is this convention's field."""
        return self.choices if field_name == self.name else {}


AS_AGREED = PlantedConvention()


def compute_side(
    deal: DiagnosisTrade, convention: PlantedConvention = AS_AGREED
) -> tuple[Values, list[Values]]:
    """Compute the values that a side reports for the block and for each fund, under a convention."""
    return _Sheet(deal, convention).stated()


@dataclass(frozen=True, slots=True)
class _Charging:
    """A charge's rounding, calculation level and distribution over the funds."""

    level: Level
    mode: str
    by: By
    remainder: Remainder
    decimals: int


class _Sheet:
    """The calculated figures of one side of a trade."""

    def __init__(self, deal: DiagnosisTrade, convention: PlantedConvention) -> None:
        self._deal = deal
        self._rules = deal.rules
        self._by = convention
        self._side = self._sided()
        self._quantities = self._counted()
        self._block_quantity = sum(self._quantities, _NOTHING)
        self._price = self._priced()
        self._block_gross, self._gross = self._grossed()
        self._commission = self._commissioned()
        self._fees = self._feed()
        self._tax = self._taxed()
        self._net = self._netted()

    def stated(self) -> tuple[Values, list[Values]]:
        """Return the block's and each fund's values as text, each including the terms."""
        terms = {
            "side": self._side.value,
            "trade_date": self._deal.trade_date.isoformat(),
            "settlement_date": self._settled().isoformat(),
            "isin": "JP3633400001",
            "venue": self._deal.venue,
            "order_format": self._deal.order_format.value,
            "price": format_fraction(self._price),
            "currency": self._deal.currency,
        }
        block = {**terms, "quantity": format_fraction(self._block_quantity)}
        if self._deal.gives_block_gross:
            block["gross"] = format_fraction(self._block_gross)
        return block, [{**terms, **self._fund(fund)} for fund in range(len(self._gross))]

    def _fund(self, fund: int) -> Values:
        fees = {kind: amounts[fund] for kind, amounts in sorted(self._fees.items()) if amounts[fund]}
        return {
            "quantity": format_fraction(self._quantities[fund]),
            "gross": format_fraction(self._gross[fund]),
            "commission": format_fraction(self._commission[fund]),
            "consumption_tax": format_fraction(self._tax[fund]),
            "fees": ", ".join(f"{kind} {format_fraction(amount)}" for kind, amount in fees.items()),
            "accrued": "0",
            "net": format_fraction(self._net[fund]),
        }

    def _sided(self) -> Side:
        if self._by.name != "side":
            return self._deal.side
        return Side.SELL if self._deal.side is Side.BUY else Side.BUY

    def _counted(self) -> Money:
        choices = self._by.of("quantity")
        factor = Fraction(int(choices.get(Aspect.TIMES, "1")), int(choices.get(Aspect.UNIT, "1")))
        quantities = [quantity * factor for quantity in self._deal.quantities]
        if self._by.name == "exchanged":
            quantities[:2] = quantities[1::-1]
        return quantities

    def _settled(self) -> date:
        choices = self._by.of("settlement_date")
        days = int(choices.get(Aspect.DAYS, str(self._rules.settlement.days)))
        kind = choices.get(Aspect.CALENDAR, "business_days")
        day = self._deal.trade_date
        while days:
            day += timedelta(days=1)
            open_day = day.weekday() < _SATURDAY and (kind == "weekdays" or day not in CALENDAR.closed)
            days -= open_day or kind == "all_days"
        return day

    def _priced(self) -> Fraction:
        choices, rules = self._by.of("price"), self._rules.average_price
        decimals = int(choices.get(Aspect.DECIMALS, str(rules.decimals)))
        price = round_fraction(self._deal.average, decimals, choices.get(Aspect.ROUNDING, rules.mode))
        return price * int(choices.get(Aspect.UNIT, "1"))

    def _grossed(self) -> tuple[Fraction, Money]:
        choices = self._by.of("gross")
        price = self._deal.average if Aspect.PRICE in choices else self._price
        mode = choices.get(Aspect.ROUNDING, self._rules.gross)
        decimals = int(choices.get(Aspect.DECIMALS, str(self._deal.decimals)))
        unit = Fraction(choices.get(Aspect.UNIT, "1"))

        def gross(quantity: Fraction) -> Fraction:
            whole = round_fraction(quantity * price, decimals, mode)
            return whole if unit == 1 else round_fraction(whole / unit, decimals, Mode.DOWN)

        block = gross(self._block_quantity)
        if choices.get(Aspect.LEVEL) != "block":
            return block, [gross(quantity) for quantity in self._quantities]
        remainder = Remainder(choices.get(Aspect.REMAINDER, REMAINDER))
        return block, prorate(block, self._quantities, self._quantities, self._unit, remainder)

    @property
    def _unit(self) -> Fraction:
        return Fraction(1, 10**self._deal.decimals)

    def _commissioned(self) -> Money:
        choices, commission = self._by.of("commission"), self._rules.commission
        assert commission is not None, "all rules drawn have a table"
        if Aspect.CHARGED in choices:
            return [_NOTHING] * len(self._gross)
        tariff = self._tariff(choices.get(Aspect.TARIFF))
        how = self._charging(commission.level, commission.rounding, commission.spread, choices)
        of_amount = self._charge(apply_departures(tariff, choices), choices.get(Aspect.BAND, "own"))
        if choices.get(Aspect.MINIMUM) == "of_block":
            whole = compute_commission(tariff, self._block_gross, self._block_quantity)
            if whole != of_amount(self._block_gross, self._block_quantity):
                return self._on_block(whole, how)
        if choices.get(Aspect.BASE) == "unrounded":
            exact = [of_amount(quantity * self._price, quantity) for quantity in self._quantities]
            charges = [round_fraction(each, how.decimals, how.mode) for each in exact]
        else:
            whole = sum(self._gross, _NOTHING) if Aspect.BASE in choices else self._block_gross
            charges = self._charged(how, of_amount, whole)
        return self._with_tax(charges, choices.get(Aspect.TAX, "added"))

    def _tariff(self, name: str | None = None) -> Tariff:
        assert self._rules.commission is not None, "all rules drawn have a table"
        deal = self._deal
        for tariff in self._rules.commission.tariffs:
            fits = tariff.order_format in (None, deal.order_format) and tariff.venue in (None, deal.venue)
            if fits if name is None else name == f"{tariff.order_format or 'any'} {tariff.venue or 'any'}":
                return tariff
        raise AssertionError("a bug in the benchmark: no generated tariff fits this order. Please report it")

    def _charge(self, tariff: Tariff, band: str) -> Callable[[Fraction, Fraction], Fraction]:
        def of_amount(gross: Fraction, quantity: Fraction) -> Fraction:
            if band == "own":
                return compute_commission(tariff, gross, quantity)
            if band == "of_block":
                return compute_commission(tariff, gross, quantity, find_band(tariff, self._block_gross))
            moved = find_band(tariff, gross) + _MOVED[band]
            return compute_commission(tariff, gross, quantity, min(max(moved, 0), len(tariff.bands) - 1))

        return of_amount

    def _with_tax(self, charges: Money, tax: str) -> Money:
        rate, mode, decimals = self._tax_rate(), self._rules.consumption_tax.rounding, self._deal.decimals
        if tax == "included":
            return [each + round_fraction(each * rate, decimals, mode) for each in charges]
        if tax == "taken_out":
            return [each - round_fraction(each * rate / (1 + rate), decimals, mode) for each in charges]
        return charges

    def _tax_rate(self) -> Fraction:
        rates = self._rules.consumption_tax.rates
        return Fraction(next(each.rate for each in reversed(rates) if each.since <= self._deal.trade_date))

    def _feed(self) -> dict[str, Money]:
        found: dict[str, Money] = {}
        for number, fee in enumerate(self._rules.fees):
            choices = self._by.of("fees") if number == 0 else {}
            charged = choices.get(Aspect.CHARGED, "yes")
            if charged == "no" or (fee.side not in (None, self._side) and charged != "other_side"):
                continue
            how = self._charging(fee.level, fee.rounding, fee.spread, choices)
            funds = zip(self._gross, self._quantities, strict=True)
            if how.level is Level.FUND:
                exact = [clamp(fee, sum_components(fee, *each)) for each in funds]
                found[fee.kind.value] = [round_fraction(each, how.decimals, how.mode) for each in exact]
            else:
                whole = clamp(fee, sum_components(fee, self._block_gross, self._block_quantity))
                found[fee.kind.value] = self._on_block(whole, how)
        return found

    def _taxed(self) -> Money:
        choices, tax = self._by.of("consumption_tax"), self._rules.consumption_tax
        if Aspect.CHARGED in choices or self._by.of("commission").get(Aspect.TAX) == "included":
            return [_NOTHING] * len(self._gross)
        rate = Fraction(choices[Aspect.RATE]) if Aspect.RATE in choices else self._tax_rate()
        how = self._charging(tax.level, tax.rounding, tax.spread, choices)
        base = choices.get(Aspect.BASE, "commission_and_fees" if tax.on_fees else "commission")
        taxed = self._commission
        if base == "commission_and_fees":
            taxed = [sum(each, _NOTHING) for each in zip(taxed, *self._fees.values(), strict=True)]
        if base == "unrounded_commission":
            taxed = [
                compute_commission(self._tariff(), *each)
                for each in zip(self._gross, self._quantities, strict=True)
            ]
        if Aspect.TAX in choices:
            rate /= 1 + rate
        if how.level is Level.BLOCK:
            return self._on_block(sum(taxed, _NOTHING) * rate, how)
        return [round_fraction(each * rate, how.decimals, how.mode) for each in taxed]

    def _netted(self) -> Money:
        choices = self._by.of("net")
        unit = Fraction(choices.get(Aspect.UNIT, "1"))
        adds = (self._side is Side.BUY) != (Aspect.SIGN in choices)
        nets = []
        for fund, gross in enumerate(self._gross):
            fees = sum((amounts[fund] for amounts in self._fees.values()), _NOTHING)
            commission, tax = self._commission[fund], self._tax[fund]
            charges = {
                "all": commission + tax + fees,
                "without_tax": commission + fees,
                "without_fees": commission + tax,
                "without_commission": fees,
                "gross_alone": _NOTHING,
            }[choices.get(Aspect.PARTS, "all")]
            net = gross + charges if adds else gross - charges
            nets.append(net if unit == 1 else round_fraction(net / unit, self._deal.decimals, Mode.DOWN))
        return nets

    def _charging(self, level: Level, mode: Mode, spreading: Spread, choices: Choices) -> _Charging:
        return _Charging(
            level=Level(choices.get(Aspect.LEVEL, level)),
            mode=choices.get(Aspect.ROUNDING, mode),
            by=By(choices.get(Aspect.SPREAD_BY, spreading.by)),
            remainder=Remainder(choices.get(Aspect.REMAINDER, spreading.remainder or REMAINDER)),
            decimals=int(choices.get(Aspect.DECIMALS, str(self._deal.decimals))),
        )

    def _charged(
        self, how: _Charging, of_amount: Callable[[Fraction, Fraction], Fraction], whole: Fraction
    ) -> Money:
        if how.level is Level.BLOCK:
            return self._on_block(of_amount(whole, self._block_quantity), how)
        exact = [of_amount(*each) for each in zip(self._gross, self._quantities, strict=True)]
        return [round_fraction(each, how.decimals, how.mode) for each in exact]

    def _on_block(self, whole: Fraction, how: _Charging) -> Money:
        weights = self._gross if how.by is By.GROSS else self._quantities
        unit = Fraction(1, 10**how.decimals)
        return prorate(
            round_fraction(whole, how.decimals, how.mode), weights, self._quantities, unit, how.remainder
        )
