"""Rounds the amounts that have more decimals than their currency, as each column is declared."""

from decimal import Decimal
from typing import Final

from canonical.amounts import total
from canonical.calculation.arithmetic import rounded
from canonical.rules.rounding import Mode
from node.pipeline.tables.base.questions import Option, Question
from node.pipeline.tables.columns.declarations import ERROR, name_column
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import CHARGES, GROSS, NET, SIDE
from node.pipeline.tables.rows.charges import add_up_stated
from node.pipeline.tables.rows.rows import Row

ROUNDING: Final = "rounding"
_MODES: Final = (Mode.HALF_UP, Mode.HALF_EVEN, Mode.DOWN, Mode.UP)
_SUM: Final = "sum"


def round_parts(layout: Layout, row: Row, decimals: int, *, asks: bool) -> Decimal:
    """Round the parts of a row's net amount, and return by how much that has moved their sum.

    asks: an undeclared column is a question, and not left as it is.
    """
    moved = Decimal(0)
    for index in row.amounts:
        meaning, exact = layout.meanings[index], row.amounts[index]
        if meaning == NET or exact == rounded(exact, decimals, Mode.DOWN):
            continue
        amount = _choose(layout, row, index, exact, _list_results(exact, decimals), asks=asks)
        if amount is not None:
            is_deducted = meaning in CHARGES and row.values.get(SIDE) == "sell"
            moved += (abs(amount) - abs(exact)) * (-1 if is_deducted else 1)
            _replace_amount(layout, row, index, amount)
    return moved


def round_net(layout: Layout, row: Row, decimals: int, moved: Decimal, gross: Decimal, *, asks: bool) -> None:
    """Round a row's net amount after its parts. moved: from `round_parts`. gross: the unrounded one."""
    if (index := layout.column(NET)) is None or index not in row.amounts:
        return
    stated = row.amounts[index]
    is_unrounded = stated != rounded(stated, decimals, Mode.DOWN)
    if not is_unrounded and not moved:
        return
    results = _list_results(stated, decimals)
    if is_unrounded:
        # An unrounded net amount is the sum of the unrounded parts, so it can follow their rounding.
        summed = rounded(abs(stated) + moved, decimals, Mode.HALF_UP).copy_sign(stated)
        amount = _choose(layout, row, index, stated, {_SUM: summed} | results, asks=asks)
    elif SIDE in row.values:
        # The firm has rounded this net amount, so it may already contain the rounding of its parts. It stays,
        # unless it is the total of the unrounded parts, and the firm has declared that it wants their sum.
        if GROSS not in row.values and gross != rounded(gross, decimals, Mode.DOWN):
            return  # the sum depends on how the firm rounds a gross amount that it does not state
        summed = add_up_stated(row, gross)
        if summed == abs(stated) or abs(summed - moved - abs(stated)) >= Decimal(1).scaleb(-decimals):
            return
        amount = _choose(layout, row, index, stated, {_SUM: summed.copy_sign(stated)} | results, asks=False)
    else:
        return
    if amount is not None:
        _replace_amount(layout, row, index, amount)


def _replace_amount(layout: Layout, row: Row, index: int, amount: Decimal) -> None:
    meaning = layout.meanings[index]
    row.values[meaning] = total((row.values[meaning], amount, -row.amounts[index]))
    row.amounts = row.amounts | {index: amount}


def round_charge(
    layout: Layout, row: Row, index: int, exact: Decimal, decimals: int, signed: Mode | None
) -> Decimal | None:
    """Round a charge that follows from a rate: as declared, else by the signed rules. None without either."""
    if exact == (whole := rounded(exact, decimals, Mode.DOWN)):
        return whole
    declared = _choose(layout, row, index, exact, _list_results(exact, decimals), asks=signed is None)
    return rounded(exact, decimals, signed) if declared is None and signed else declared


def _list_results(exact: Decimal, decimals: int) -> dict[str, Decimal]:
    return {mode.value: rounded(exact, decimals, mode) for mode in _MODES}


def _choose(
    layout: Layout, row: Row, index: int, exact: Decimal, results: dict[str, Decimal], *, asks: bool
) -> Decimal | None:
    options = (
        Option(name, f"answer_rounding_{name}", f"{exact:f} → {one:f}") for name, one in results.items()
    )
    question, form = Question(ROUNDING, name_column(layout.table, index), (*options, ERROR)), layout.form
    form.line = row.line
    return results.get(form.ask(question)) if asks or form.known_answer(question) else None
