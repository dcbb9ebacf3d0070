"""Works out a row's commission, tax and net amount, and checks the amounts that it states against them."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, Final, NamedTuple

from adapters.mapping.base.paths import Tree
from canonical.amounts import FeeKind, total
from canonical.calculation.arithmetic import EXACT, gross_of, rounded
from canonical.currencies import MINOR_UNITS
from canonical.fund_amounts import add_up_net
from canonical.message import Role
from canonical.trade import Side
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, Scope, options_of
from node.pipeline.tables.columns.column_guess import CURRENCY, SECURITY
from node.pipeline.tables.columns.declarations import name_column
from node.pipeline.tables.columns.layout import NO_TAX, TAX_INCLUDED, Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ACCRUED,
    AMOUNTS,
    COMMISSION,
    FACTOR,
    FEES,
    GROSS,
    NET,
    OTHER_TAX,
    PRICE,
    SETTLEMENT_AMOUNT,
    SIDE,
    TAX,
    label_of,
)
from node.pipeline.tables.columns.units import PERCENT
from node.pipeline.tables.rows.bonds import confirms_deduction, may_deduct_interest
from node.pipeline.tables.rows.rows import Row
from node.pipeline.terms.trade_rules import TradeRules

_ZERO: Final = Decimal(0)
_EXACT_DECIMALS: Final = 2  # a price with fewer is taken as exact; with more, as a rounded average
_UNSTATED_CHARGES_MAX: Final = Decimal("0.05")  # of the gross amount


class RowBasis(NamedTuple):
    """The basis of a row's amounts. quantity: the row's. terms: the trade's values by meaning.

    is_sent: the amounts are sent, and not only checked.
    """

    quantity: Decimal
    terms: Mapping[str, Any]
    covering: TradeRules
    is_sent: bool

    @property
    def current_quantity(self) -> Decimal:
        """The quantity that the price applies to: a bond's face amount times its factor."""
        return EXACT.multiply(self.quantity, self.terms.get(FACTOR) or 1)

    @property
    def decimals(self) -> int:
        """The decimals of the currency."""
        return MINOR_UNITS[self.terms[CURRENCY]]

    @property
    def gross(self) -> Decimal:
        """Quantity times price, rounded by the rules of the two sides."""
        return gross_of(self.current_quantity, self.terms[PRICE], self.decimals, self.covering.rules.gross)

    def tax_on(self, commission: Decimal) -> Decimal:
        """Return the consumption tax on a commission, by the rules of the two sides."""
        rules = self.covering.rules.consumption_tax
        return rounded(EXACT.multiply(commission, self.tax_rate), self.decimals, rules.rounding)

    @property
    def tax_rate(self) -> Decimal:
        """The rate of consumption tax on this trade: zero abroad."""
        return self.covering.tax_rate or _ZERO


def sends_amounts(layout: Layout, funds: Sequence[tuple[Row, RowBasis]], *, is_bond: bool) -> bool:
    """Tell whether the layout has each fund's commission. Ask before anything else is left unsent.

    A broker's message names funds only together with their amounts. Bonds are mostly traded without
    commission, so their accrued interest is enough.
    """
    by_fund = ACCOUNT in layout.columns or (
        layout.known.own.role is Role.INVESTOR and not layout.fund_columns
    )
    has_interest = is_bond and ACCRUED in layout.columns
    if by_fund and (COMMISSION in layout.columns or has_interest or _is_free_of_commission(layout, funds)):
        return True
    meanings = [name for name in (*AMOUNTS, SETTLEMENT_AMOUNT) if name != GROSS]
    meanings += [ACCOUNT] if layout.known.own.role is Role.BROKER else []
    unsent = [layout.table.get_heading(index) for name in meanings for index in layout.columns.get(name, ())]
    if unsent:
        names = ", ".join(unsent)
        layout.form.ask(Question("unsent_amounts", names, options_of("unsent_amounts", "confirm")))
    return False


def _is_free_of_commission(layout: Layout, funds: Sequence[tuple[Row, RowBasis]]) -> bool:
    """Tell whether the commission column is empty throughout, and the net amounts prove it to be zero."""
    return layout.has_empty_commission and all(
        NET in row.values and _is_net_explained(row, one) for row, one in funds
    )


def _is_net_explained(row: Row, figures: RowBasis) -> bool:
    stated = {one: abs(row.values[one]) for one in AMOUNTS if one in row.values}
    net = _add_up(figures.terms[SIDE], {GROSS: figures.current_quantity * figures.terms[PRICE], **stated})
    return bool(abs(abs(net) - stated[NET]) < Decimal(1).scaleb(-figures.decimals))


def check_amounts(
    layout: Layout, row: Row, figures: RowBasis, errors: list[Finding], warnings: list[Finding]
) -> Tree:
    """Return a row's amounts as those of a canonical fund, and add a finding for each that does not fit."""
    _fill_blank_charges(layout, row, figures)
    stated = {name: abs(value) for name in AMOUNTS if (value := row.values.get(name)) is not None}
    is_deducted = confirms_deduction(layout, row.values)
    found = _check_cells(layout, row, is_deducted=is_deducted)
    if COMMISSION in stated:
        stated |= _split_tax(layout, figures, stated)
    elif figures.is_sent:
        stated = {COMMISSION: _ZERO, TAX: _ZERO, **stated}
    computed = figures.gross
    net = _add_up(figures.terms[SIDE], {GROSS: computed, **stated})
    if may_deduct_interest(row.values):
        less = _add_up(figures.terms[SIDE], {GROSS: computed, **stated, ACCRUED: -stated[ACCRUED]})
        if is_deducted or (NET in stated and abs(stated[NET] - abs(less)) < abs(stated[NET] - abs(net))):
            net, stated[ACCRUED] = less, -stated[ACCRUED]
    if not found and _takes_sum_as_net(layout, row, figures, stated, abs(net)):
        stated[NET] = abs(net)
    checks = [(GROSS, computed)] if GROSS in stated else []
    checks += [(NET, abs(net))] if NET in stated else []
    for name, expected in checks if not found else ():
        usual, most = _tolerances(row, figures, name, stated)
        if abs(stated[name] - expected) > usual:
            finding = Finding(
                f"{label_of(name).removeprefix('means_fund_')}_differs",
                row.line,
                layout.column(name),
                {"stated": stated[name], "expected": expected},
            )
            # Amounts that are sent get the release check's bound, once they are in a valid message.
            is_error = abs(stated[name] - expected) > most and not (figures.is_sent and most)
            (found if is_error else warnings).append(finding)
    errors += found
    stated[NET] = stated[NET].copy_sign(net) if NET in stated else net
    return _as_canonical(stated, figures.terms[CURRENCY])


def _takes_sum_as_net(
    layout: Layout, row: Row, figures: RowBasis, stated: Mapping[str, Decimal], summed: Decimal
) -> bool:
    """Ask whether the sum of a row's rounded parts replaces a net amount that was summed before rounding.

    1,000.4 + 10.4 + 1.4 is stated as 1,000, 10 and 1, with the net amount 1,012. The sum is 1,011.
    """
    # Without a gross amount, the net amount need not be an exact sum.
    if not figures.is_sent or NET not in stated or GROSS not in stated:
        return False
    # A broker's net amount is what it bills, and its client may only affirm it. So it is never changed.
    if layout.known.own.role is Role.BROKER:
        return False
    # Rounding moves each amount by at most half a minor unit, and not all of them that far apart.
    units = abs(stated[NET] - summed).scaleb(figures.decimals)
    if not 0 < 2 * units < sum(map(bool, stated.values())):
        return False
    heading, layout.form.line = name_column(layout.table, layout.columns[NET][0]), row.line
    options, example = options_of("unrounded_parts", "yes", "no"), f"{stated[NET]:f} → {summed:f}"
    return layout.form.ask(Question("unrounded_parts", heading, options, example=example)) == "yes"


def _fill_blank_charges(layout: Layout, row: Row, figures: RowBasis) -> None:
    """Read an empty commission or tax as zero, if the net amount proves that or the user says so."""
    for name in (
        one
        for one in (COMMISSION, _get_tax_meaning(layout))
        if one in layout.columns and one not in row.values
    ):
        if NET in row.values:
            is_zero = _is_net_explained(row, figures)
        else:
            heading = layout.table.get_heading(layout.columns[name][0])
            question = Question("blank_charge", heading, options_of("blank_charge", "zero", "missing"))
            is_zero = layout.form.ask(question) == "zero"
        if is_zero:
            row.values[name] = _ZERO


def check_derivable(layout: Layout, row: Row, figures: RowBasis, *, is_bond: bool) -> Iterator[Finding]:
    """Yield an error for a row without a net amount, if its tax or interest is not known."""
    if NET in row.values or NET in layout.columns:
        return
    is_open = figures.covering.tax_rate is None or figures.covering.unusable
    if (
        is_open
        and row.values.get(COMMISSION)
        and _get_tax_meaning(layout) not in row.values
        and _ask_tax(layout, figures) != NO_TAX
    ):
        yield Finding("tax_unknown", row.line, layout.column(COMMISSION))
    if is_bond and ACCRUED not in layout.columns:
        yield Finding("interest_unknown", row.line)


def add_up_stated(row: Row, gross: Decimal) -> Decimal:
    """Return the net amount, without its sign, of a row's own parts. gross: for a row that states none."""
    stated = {one: abs(row.values[one]) for one in AMOUNTS if one in row.values}
    return abs(_add_up(row.values[SIDE], {GROSS: gross, **stated}))


def _add_up(side: str, amounts: Mapping[str, Decimal]) -> Decimal:
    """Return the net amount that a row's amounts give."""
    by_name = dict[str, Decimal]()
    for meaning, amount in amounts.items():
        name = AMOUNTS[meaning].name
        by_name[name] = total((by_name[name], amount)) if name in by_name else amount
    return add_up_net(Side(side), by_name)


def _check_cells(layout: Layout, row: Row, *, is_deducted: bool) -> list[Finding]:
    """Find empty amounts, which may have been forgotten, and a minus that no net amount explains."""
    found = []
    for name in (COMMISSION, _get_tax_meaning(layout), NET):
        if name in layout.columns and name not in row.values:
            found.append(Finding("missing_amount", row.line, layout.column(name)))
    for name in AMOUNTS if NET not in row.values and not is_deducted else ():
        if name != GROSS and row.values.get(name, 0) < 0 and (name == ACCRUED or not _is_cost(layout, name)):
            found.append(Finding("negative", row.line, layout.column(name)))
    return found


def _is_cost(layout: Layout, meaning: str) -> bool:
    """Ask whether a charge with a minus is an ordinary cost.

    A commission of -500 may be a cost of 500. If other rows have a positive one, it is a rebate or a
    reversal, and nothing is asked.
    """
    question = Question("negative_charges", "", options_of("negative_charges", "yes", "no"), Scope.FILE)
    return layout.positive_meanings.isdisjoint((meaning, COMMISSION)) and layout.form.ask(question) == "yes"


def _ask_tax(layout: Layout, figures: RowBasis, *, is_added: Callable[[], bool] = bool) -> str:
    """Return how a row's commission is taxed. A market without the tax needs no answer."""
    if not layout.tax_columns and figures.covering.tax_rate == 0 and not figures.covering.unusable:
        return NO_TAX
    return layout.tax_treatment(
        f"({figures.terms[SECURITY][:2]}, {figures.terms[CURRENCY]})", is_added=is_added
    )


def _split_tax(layout: Layout, figures: RowBasis, stated: Mapping[str, Decimal]) -> dict[str, Decimal]:
    """Return the commission without tax, and the tax."""
    commission = stated[COMMISSION]
    treatment = _ask_tax(layout, figures, is_added=lambda: _proves_added_tax(figures, stated))
    if _get_tax_meaning(layout) == OTHER_TAX:
        return _split_unknown_tax(stated, is_included=treatment == TAX_INCLUDED)
    if treatment != TAX_INCLUDED:
        return {TAX: stated.get(TAX, _ZERO) if treatment == NO_TAX else _find_added_tax(figures, stated)}
    if TAX in stated:
        return {COMMISSION: commission - stated[TAX]}
    unit = Decimal(1).scaleb(-figures.decimals)
    tax = figures.tax_on(EXACT.divide(commission, 1 + figures.tax_rate))
    tax = next((one for one in (tax, tax - unit, tax + unit) if figures.tax_on(commission - one) == one), tax)
    return {COMMISSION: commission - tax, TAX: tax}


def _proves_added_tax(figures: RowBasis, stated: Mapping[str, Decimal]) -> bool:
    """Tell whether the net amount has a tax on top of the commission.

    A purchase for 100,000, with a commission of 1,000 and the net amount 101,100, proves a tax of 10 %.
    A tax of one yen proves nothing, since that may be rounding.
    """
    tax = _find_added_tax(figures, stated)
    taxed = {GROSS: figures.current_quantity * figures.terms[PRICE], TAX: tax, **stated}
    return tax > 1 and _add_up(figures.terms[SIDE], taxed) == stated.get(NET)


def _find_added_tax(figures: RowBasis, stated: Mapping[str, Decimal]) -> Decimal:
    """Return the stated tax, or else that on the commission and the taxed fees."""
    if TAX in stated:
        return stated[TAX]
    is_taxed = figures.covering.rules.taxes_fee
    fees = total(stated[one] for one in stated if one in FEES and is_taxed(FeeKind(FEES[one])))
    return figures.tax_on(total((stated[COMMISSION], fees)))


def _get_tax_meaning(layout: Layout) -> str:
    """Return the meaning under which a row states any tax on its commission."""
    return OTHER_TAX if layout.tax_columns and TAX not in layout.columns else TAX


def _split_unknown_tax(stated: Mapping[str, Decimal], *, is_included: bool) -> dict[str, Decimal]:
    """Return commission and taxes of a row whose only tax is of unknown kind. No tax is derived beside it."""
    tax = stated.get(OTHER_TAX, _ZERO)
    # The firm has declared that its commission includes this tax, so it is the tax on the commission.
    if is_included:
        return {COMMISSION: stated[COMMISSION] - tax, TAX: tax, OTHER_TAX: _ZERO}
    return {TAX: _ZERO}


def _tolerances(
    row: Row, figures: RowBasis, name: str, stated: Mapping[str, Decimal]
) -> tuple[Decimal, Decimal]:
    """Return by how much an amount may differ without a word, and with a warning.

    The price in the file may be a rounded average, so the amounts may follow from one with more decimals.
    """
    if name == NET and COMMISSION not in stated:
        unstated = figures.current_quantity * figures.terms[PRICE] * _UNSTATED_CHARGES_MAX
        return unstated, unstated
    if name == NET and GROSS in stated:
        return _ZERO, _ZERO
    unit = row.price_unit.scaleb(-2 * row.in_minor_unit)
    exponent = (figures.terms[PRICE] / unit).normalize().as_tuple().exponent
    decimals = max(0, -int(exponent))
    half = figures.current_quantity * min(unit, Decimal(1)) / 2
    least = Decimal(1).scaleb(-figures.decimals)
    exact = _EXACT_DECIMALS + (row.price_unit == PERCENT)
    return least + half.scaleb(-max(decimals, exact)), least + half.scaleb(-decimals)


def _as_canonical(amounts: Mapping[str, Decimal], currency: str) -> Tree:
    money = {name: {"amount": amount, "currency": currency} for name, amount in amounts.items()}
    fund: Tree = {name.removeprefix("fund/"): one for name, one in money.items() if name not in FEES}
    fees = [{"kind": kind, "charge": money[name]} for name, kind in FEES.items() if amounts.get(name)]
    return {**fund, "fees": fees} if fees else fund
