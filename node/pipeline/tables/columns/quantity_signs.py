"""Asks what a negative quantity means in a table: a sale, a purchase, or a blotter's reversal."""

from collections.abc import Sequence
from typing import Final

from adapters.formats.delimited.cell_values import read_number
from adapters.layout import SampleColumn
from node.pipeline.tables.base.questions import Question, options_of
from node.pipeline.tables.columns.action_codes import infer_side_codes
from node.pipeline.tables.columns.column_guess import states_side
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import NET, SIDE, is_quantity
from node.pipeline.tables.columns.unread import SKIP

REVERSES: Final = "reverses"


def ask_side_of_minus(layout: Layout) -> str:
    """Return the side that a negative quantity means, or REVERSES; empty where the layout has none."""
    form, has_side_column = layout.form, SIDE in layout.columns
    columns = [index for index, meaning in layout.meanings.items() if is_quantity(meaning)]
    negative = _find_negative_quantities(layout, columns)
    proposed = "sell" if negative and _are_sales_negative(layout, columns[0]) else ""
    reverses = [REVERSES] if layout.contract.is_blotter and has_side_column else []
    options = options_of("minus", "sell", "buy", *reverses, SKIP)
    question = Question("minus", "", options, proposed=proposed, example=next(iter(negative.values()), ""))
    if not negative:
        # Where no column states the side, a known answer also gives that of the positive quantities.
        is_side_stated = has_side_column or layout.quantity_sides
        if is_side_stated or not form.known_answer(question):
            return ""
    if has_side_column and not form.is_attended:
        # The other rows state their side, so on a link the open question stops only the negative ones.
        answer = form.ask_for_rows(question, negative)
    else:
        # The open question stops the whole file. Meanwhile it is read as usual, to find further questions.
        answer = form.ask_for_rows(question, [None]) or "sell"
    return "" if answer == SKIP else answer


def _find_negative_quantities(layout: Layout, columns: Sequence[int]) -> dict[int, str]:
    """Return the text of each row's last negative quantity, by line."""
    negative = dict[int, str]()
    for row in layout.table.trade_rows:
        for index in columns:
            number = read_number(row.cells[index], layout.decimal_mark)
            if number and number.value < 0:
                negative[row.line] = row.cells[index].text
    return negative


def _are_sales_negative(layout: Layout, quantity: int) -> bool:
    """Tell whether exactly the sales have a minus. A lone sale with a negative net may be a reversal."""
    side = layout.column(SIDE)
    if side is None or layout.reverses_side:
        return False
    rows = [row.cells for row in layout.table.trade_rows]
    codes = infer_side_codes(
        SampleColumn("", "", tuple(filter(states_side, (row[side].text for row in rows))))
    )
    numbers = ((row[side].text, read_number(row[quantity], layout.decimal_mark)) for row in rows)
    pairs = {
        (codes.get(text), one.value < 0) for text, one in numbers if one and one.value and states_side(text)
    }
    return pairs == {("sell", True), ("buy", False)} or (
        pairs == {("sell", True)} and NET in layout.positive_meanings
    )
