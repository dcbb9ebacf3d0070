"""A calculation under way: the funds side by side, and each step as it is taken."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

from canonical.amounts import FeeKind, plain, total
from canonical.calculation.accrued import Accrual
from canonical.calculation.arithmetic import (
    EXACT,
    charge_of,
    fee_of,
    principal_of,
    rounded,
    rounded_to_unit,
    spread,
)
from canonical.calculation.deal import Deal
from canonical.calculation.selection import group_parts
from canonical.calculation.working import Step, StepName, Working, exact_text, fee_text, tariff_text
from canonical.identifiers import FundAccount
from canonical.rules.charges import Commission, ConsumptionTax, FeeRule, Level, Tariff
from canonical.rules.rounding import Mode
from canonical.rules.spread import By, Remainder, Spread


@dataclass(frozen=True, slots=True)
class Basis:
    """What a charge is computed from, of one fund or of the block. taxed: the charges that the tax is on."""

    gross: Decimal
    quantity: Decimal
    taxed: Decimal = Decimal(0)


@dataclass(frozen=True, slots=True)
class Charged:
    """One charge as agreed. exact: the unrounded amount. text: how it is written out.

    unit: what it is rounded to, if not the currency's minor unit. exempt: the codes of funds that pay none.
    """

    name: StepName
    level: Level
    rounding: Mode
    spread: Spread
    exact: Callable[[Basis], Decimal]
    text: Callable[[Basis], str]
    kind: FeeKind | None = None
    label: str | None = None
    unit: Decimal | None = None
    exempt: tuple[str, ...] = ()


class Sheet:
    """gross: of each fund, as block_gross is of the block."""

    def __init__(self, deal: Deal, rounding: Mode, decimals: int, remainder: Remainder) -> None:
        """decimals: of the currency. remainder: whose the rest is where the rules leave it open."""
        self._taken: list[_Taken] = []
        self._decimals = decimals
        self._remainder = remainder
        self._factor = deal.factor
        self._has_several_tariffs = False
        self._accounts = [portion.account for portion in deal.portions]
        self._quantities = [portion.quantity for portion in deal.portions]
        prices = [portion.price or deal.price for portion in deal.portions]
        self.block_gross = self._gross(None, deal.quantity, deal.price, rounding)
        self.gross = [
            self._gross(account, quantity, price, rounding)
            for account, quantity, price in zip(self._accounts, self._quantities, prices, strict=True)
        ]

    def _gross(self, account: FundAccount | None, quantity: Decimal, price: Decimal, mode: Mode) -> Decimal:
        exact = EXACT.multiply(principal_of(quantity, self._factor), price)
        of = f"{self._principal_text(quantity)} x {plain(price)}"
        return self._step(StepName.GROSS, account, of, exact, rounded(exact, self._decimals, mode), rule=mode)

    def _principal_text(self, quantity: Decimal) -> str:
        return plain(quantity) if self._factor is None else f"{plain(quantity)} x {plain(self._factor)}"

    def charge(self, charged: Charged, taxed: Sequence[Decimal] | None = None) -> list[Decimal]:
        """Return each part's amount of a tax or fee. taxed: each part's charges that the tax is on."""
        liable = [place for place, account in enumerate(self._accounts) if account.code not in charged.exempt]
        steps = dict(self._charge_parts(charged, liable, taxed))
        nothing = Decimal(0)
        return self._take(
            steps.get(place) or _build_step(charged, account, "0, as the fund is exempt", nothing, nothing)
            for place, account in enumerate(self._accounts)
        )

    def charge_commission(self, commission: Commission, tariffs: Sequence[Tariff]) -> list[Decimal]:
        """Return each part's commission by its tariff. Only parts with one tariff are charged together."""
        steps: dict[int, _Taken] = {}
        self._has_several_tariffs = any(one is not tariffs[0] for one in tariffs)
        for tariff in commission.tariffs:
            places = [place for place, own in enumerate(tariffs) if own is tariff and place not in steps]
            steps.update(self._charge_parts(commission_of(commission, tariff), places, None))
        return self._take(steps[place] for place in range(len(tariffs)))

    def _charge_parts(
        self, charged: Charged, places: Sequence[int], taxed: Sequence[Decimal] | None
    ) -> Iterator[tuple[int, "_Taken"]]:
        """Yield the step of each of some parts. A charge on the block has a step of its own before them."""
        for group in group_parts(charged.level, self._accounts, places):
            is_whole_block = charged.level is Level.BLOCK and len(group) == len(self._accounts)
            basis = Basis(
                self.block_gross if is_whole_block else total(self.gross[place] for place in group),
                total(self._quantities[place] for place in group),
                total(taxed[place] for place in group) if taxed else Decimal(0),
            )
            whole = self._compute(charged, basis)
            if charged.level is Level.BLOCK:
                self._taken.append(whole)
                # Spread by size, a fund with a low rate would pay tax on the other funds' commission.
                by_charges = taxed if self._has_several_tariffs and basis.taxed else None
                yield from self._spread(charged, group, whole.rounded, plain(whole.rounded), by_charges)
            elif len(group) > 1:
                text = f"{plain(whole.rounded)} ({whole.of}, {whole.rule})"
                yield from self._spread(charged, group, whole.rounded, text)
            else:
                yield group[0], whole._replace(account=self._accounts[group[0]])

    def _compute(self, charged: Charged, basis: Basis) -> "_Taken":
        exact, mode = charged.exact(basis), charged.rounding
        if charged.unit is None:
            value, rule = rounded(exact, self._decimals, mode), str(mode)
        else:
            value, rule = rounded_to_unit(exact, charged.unit, mode), f"{mode} to {plain(charged.unit)}"
        return _build_step(charged, None, charged.text(basis), exact, value, rule)

    def _spread(
        self,
        charged: Charged,
        group: Sequence[int],
        whole: Decimal,
        text: str,
        taxed: Sequence[Decimal] | None = None,
    ) -> Iterator[tuple[int, "_Taken"]]:
        gross, quantities = ([each[place] for place in group] for each in (self.gross, self._quantities))
        by, remainder = charged.spread.by.value, charged.spread.remainder or self._remainder
        weights = gross if by == By.GROSS and any(gross) else quantities
        if taxed is not None:
            by, weights = "taxed amount", [taxed[place] for place in group]
        parts = spread(whole, weights, quantities, Decimal(1).scaleb(-self._decimals), remainder)
        everything, rule = total(weights), f"spread by {by}, {remainder}"
        for place, weight, part in zip(group, weights, parts, strict=True):
            exact = EXACT.divide(EXACT.multiply(whole, weight), everything)
            of = f"{text} x {plain(weight)} / {plain(everything)}"
            yield place, _build_step(charged, self._accounts[place], of, exact, part, rule)

    def _take(self, steps: Iterable["_Taken"]) -> list[Decimal]:
        """Add one step for each part to the working, in the parts' order, and return their amounts."""
        taken = list(steps)
        self._taken += taken
        return [step.rounded for step in taken]

    def accrued(self, accrual: Accrual) -> list[Decimal]:
        """Calculate each fund's accrued interest on its own face amount."""
        amounts, mode = [], accrual.method.rounding
        for account, quantity in zip(self._accounts, self._quantities, strict=True):
            exact = accrual.unrounded(principal_of(quantity, self._factor))
            of, value = accrual.formula(self._principal_text(quantity)), rounded(exact, self._decimals, mode)
            amounts.append(self._step(StepName.ACCRUED, account, of, exact, value, rule=mode))
        return amounts

    def net(self, account: FundAccount, of: str, value: Decimal) -> None:
        """Note what a fund pays or receives."""
        self._step(StepName.NET, account, of, value, value)

    def _step(
        self,
        name: StepName,
        account: FundAccount | None,
        of: str,
        exact: Decimal,
        value: Decimal,
        *,
        rule: str = "",
    ) -> Decimal:
        self._taken.append(_Taken(account, name, None, None, of, exact, value, str(rule)))
        return value

    def working(self) -> Working:
        """The steps so far. Only where all amounts are known to fit into messages."""
        return tuple(
            Step(
                account=taken.account,
                name=taken.name,
                kind=taken.kind,
                label=taken.label,
                of=taken.of,
                exact=exact_text(taken.exact),
                rounded=taken.rounded,
                rule=taken.rule,
            )
            for taken in self._taken
        )


class _Taken(NamedTuple):
    """A step, whose amount may still have more digits than a message holds."""

    account: FundAccount | None
    name: StepName
    kind: FeeKind | None
    label: str | None
    of: str
    exact: Decimal
    rounded: Decimal
    rule: str


def _build_step(
    charged: Charged, account: FundAccount | None, of: str, exact: Decimal, value: Decimal, rule: str = ""
) -> _Taken:
    return _Taken(account, charged.name, charged.kind, charged.label, of, exact, value, rule)


def commission_of(commission: Commission, tariff: Tariff) -> Charged:
    """The commission of one tariff."""
    return Charged(
        name=StepName.COMMISSION,
        level=commission.level,
        rounding=commission.rounding,
        spread=commission.spread,
        exact=lambda basis: charge_of(tariff, basis.gross, basis.quantity),
        text=lambda basis: tariff_text(tariff, basis.gross, basis.quantity),
    )


def fee_charged(fee: FeeRule) -> Charged:
    """One fee, at its rate of the day."""
    return Charged(
        name=StepName.FEE,
        kind=fee.kind,
        label=fee.name,
        unit=fee.rounding_unit,
        exempt=fee.exempt_funds or (),
        level=fee.level,
        rounding=fee.rounding,
        spread=fee.spread,
        exact=lambda basis: fee_of(fee, basis.gross, basis.quantity),
        text=lambda basis: fee_text(fee, basis.gross, basis.quantity),
    )


def tax_charged(tax: ConsumptionTax, rate: Decimal) -> Charged:
    """Consumption tax at one rate, on charges as they are charged: rounded ones.

    The tax base is what is paid for the service (Consumption Tax Act, article 28), which is the rounded
    commission. Commission and fees of one fund are taxed in one sum, and that is rounded once.
    """
    return Charged(
        name=StepName.CONSUMPTION_TAX,
        exempt=tax.exempt_funds or (),
        level=tax.level,
        rounding=tax.rounding,
        spread=tax.spread,
        exact=lambda basis: EXACT.multiply(basis.taxed, rate),
        text=lambda basis: f"{plain(basis.taxed)} x {plain(rate)}",
    )
