"""Reads what an upload states of bonds: prices in percent, factor, days and negative accrued interest."""

from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import Any, Final

from adapters.formats.delimited.cell_values import read_thirty_seconds
from adapters.formats.delimited.grid import GridRow
from adapters.mapping.base.paths import Tree
from canonical.settlement.instruction import QuantityType
from canonical.settlement.quantity_type import FACE_PRICE_MAX, KindStatement
from node.consortium.securities.descriptions import read_product
from node.consortium.securities.resolver import StatedFacts, may_be_debt
from node.pipeline.tables.base.questions import Option, Question, Scope, options_of
from node.pipeline.tables.columns.column_doubts import is_share_product
from node.pipeline.tables.columns.column_guess import CURRENCY, PRODUCT, SECURITY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCRUED,
    AMOUNTS,
    BLOCK_QUANTITY,
    CHARGES,
    DAYS_ACCRUED,
    FACTOR,
    GROSS,
    NET,
    PRICE,
    QUANTITY,
)
from node.pipeline.tables.columns.units import PERCENT, is_hundredth
from node.pipeline.tables.columns.unread import may_mark_change
from node.pipeline.terms.bonds import PriceEvidence
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS
from node.pipeline.terms.security_kind import is_debt_type

_UNITS: Final = (Option(str(PERCENT), "answer_price_unit_percent"), Option("1", "answer_price_unit_unit"))


def read_asset_class(layout: Layout, row: GridRow) -> bool | None:
    """Return whether a row's asset class says debt; None if it has none that tells."""
    text = "".join(row.cells[at].text for at in layout.columns.get(PRODUCT, ()))
    if not text or may_mark_change(text):  # CAN and REV are types of bonds too
        return None
    if (is_debt := is_debt_type(text)) is not None:
        return is_debt
    return True if read_product(text) == "debt" else False if is_share_product(text) else None


def state_kind(
    layout: Layout, rows: Sequence[GridRow], terms: Mapping[str, Any], price_unit: Decimal
) -> KindStatement:
    """Return what a trade's rows say of its quantity: units or a face amount. terms: by meaning."""
    classes = {read_asset_class(layout, row) for row in rows} - {None}
    if price_unit == PERCENT:
        return KindStatement.PERCENT_OF_FACE
    # Master data outranks an asset class: a fund that holds bonds is "Fixed Income" too.
    if not classes or PRICE not in terms or layout.known.kind_of(terms.get(SECURITY, "")) is not None:
        return KindStatement.NONE
    if len(classes) > 1:
        return KindStatement.UNCLEAR
    if classes == {False}:
        return KindStatement.UNITS
    # The firm has declared that the bond's price is not in percent.
    return KindStatement.FACE_AMOUNT if terms[PRICE] <= FACE_PRICE_MAX else KindStatement.BOND_PER_UNIT


def ask_price_unit(layout: Layout, values: Mapping[str, Any], row: GridRow) -> Decimal:
    """Return the factor for a row's price. Percent belongs to the security: a column may also hold shares."""
    index, isin = layout.columns[PRICE][0], values.get(SECURITY, "")
    factor, kind = layout.units[index].factor, layout.known.kind_of(isin)
    # A unit such as "per 1,000", or a percent that the heading states, holds for the whole column.
    if factor not in (1, PERCENT) or (factor == PERCENT and layout.hints(index).is_percent):
        return factor
    if not isin:  # there is no security to ask about
        return factor
    # Bonds are usually quoted in percent. One answer covers all that the master data knows as bonds.
    if kind is not None and kind.is_bond and factor == 1:
        return Decimal(layout.form.ask(Question("bond_price_unit", "", _UNITS, Scope.LAYOUT, str(PERCENT))))
    if kind is not None:
        return factor
    return _ask_unit_of_unknown_kind(layout, values, row, factor)


def _ask_unit_of_unknown_kind(
    layout: Layout, values: Mapping[str, Any], row: GridRow, factor: Decimal
) -> Decimal:
    """Return the price's factor for a security that may be a share or a bond. factor: the column's."""
    isin, securities = values[SECURITY], layout.known.directory.securities
    is_in_32nds = read_thirty_seconds(row.cells[layout.columns[PRICE][0]].text) is not None
    is_in_units = securities.find_quantity_type(isin) is QuantityType.UNITS
    is_debt = not is_in_units and (
        read_asset_class(layout, row) or may_be_debt(securities, isin, StatedFacts())
    )
    may_be_bond = is_debt or layout.suggests_bonds or factor == PERCENT or is_in_32nds
    if not may_be_bond:
        return factor

    product = values.get(QUANTITY, values.get(BLOCK_QUANTITY, 0)) * values[PRICE]
    proposed = str(PERCENT) if _amount_shows_percent(product, values) or is_in_32nds else ""
    question = Question("price_unit", layout.known.describe_security(isin), _UNITS, proposed=proposed)
    # A blotter instructs nothing. Elsewhere the amount decides if only a heading has suggested a bond.
    is_like_bond = is_debt or values.get(ACCRUED) or factor == PERCENT
    may_infer = layout.contract.is_blotter or (layout.contract.knows_sample and not is_like_bond)
    if may_infer and not proposed and not layout.form.known_answer(question):
        if _is_gross_amount(product, values):
            return Decimal(1)
    return Decimal(layout.form.ask(question) or 1)


def _amount_shows_percent(product: Decimal, values: Mapping[str, Any]) -> bool:
    """Tell whether a row's amount is a hundredth of quantity x price, and pence cannot explain that."""
    may_be_pence = values.get(CURRENCY) in QUOTED_IN_MINOR_UNITS and not values.get(ACCRUED)
    return is_hundredth(values.get(GROSS, values.get(NET, 0)), product) and not may_be_pence


def _is_gross_amount(product: Decimal, values: Mapping[str, Any]) -> bool:
    """Tell whether quantity x price is a row's gross amount, or its net before charges, but for rounding."""
    charges = 0 if GROSS in values else sum(abs(values.get(one, 0)) for one in CHARGES)
    stated = abs(values.get(GROSS, values.get(NET, 0)))
    return bool(stated and abs(abs(stated - product) - charges) < min(Decimal(1), product * PERCENT))


def bond_terms(layout: Layout, terms: Mapping[str, Any], price_unit: Decimal) -> Tree | None:
    """Return a trade's bond terms; None if nothing says that it is a bond. terms: its values by meaning."""
    factor, days = terms.get(FACTOR), terms.get(DAYS_ACCRUED)
    kind = layout.known.kind_of(terms[SECURITY])
    if kind is not None:
        is_bond = kind.is_bond
    else:  # dividing by 100 may also have been chosen for pence
        may_be_pence = terms[CURRENCY] in QUOTED_IN_MINOR_UNITS and ACCRUED not in layout.columns
        is_bond = price_unit == PERCENT and not may_be_pence
    if not is_bond and factor in (None, 1) and not days:
        return None
    stated = {"factor": None if factor == 1 else factor, "days_accrued": None if days is None else int(days)}
    return {name: value for name, value in stated.items() if value is not None}


def price_evidence(document: Tree, price_unit: Decimal) -> PriceEvidence:
    """Tell the completion of a message that its prices are per unit by now, so that it infers nothing."""
    is_bond = "bond" in document["terms"]
    in_percent = is_bond and price_unit == PERCENT
    return PriceEvidence(
        in_percent=in_percent, per_unit=not in_percent, is_face=is_bond or None, is_decided=True
    )


def may_deduct_interest(values: Mapping[str, Any]) -> bool:
    """Tell whether a row's signs allow negative accrued interest. Some sheets negate all that is paid."""
    return bool(values.get(ACCRUED)) and any(values.get(name, 0) < 0 for name in AMOUNTS)


def confirms_deduction(layout: Layout, values: Mapping[str, Any]) -> bool:
    """Tell whether negative accrued interest is ex-dividend, in a row without a net amount to prove it.

    Interest of -120 for -3 days is ex-dividend. Without negative days, the user is asked.
    """
    if NET in values or [name for name in AMOUNTS if values.get(name, 0) < 0] != [ACCRUED]:
        return False
    question = Question("deducted_interest", "", options_of("deducted_interest", "yes", "no"), Scope.FILE)
    return values.get(DAYS_ACCRUED, 0) < 0 or layout.form.ask(question) == "yes"
