"""Propose an answer to each question about a sample table, and quote the cells that raise the question.

A proposal only saves the firm's clerk some typing, and lets the survey find the questions that follow from
it. It counts once a person has given it.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from typing import Final

from adapters.formats.delimited.cell_values import POINT, read_date, read_number
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.hints import find_cancel_word
from adapters.layout import SampleColumn
from canonical.problems import shortened
from node.onboarding.new_client.contract_questions import COLUMN_OF, NO_COLUMN
from node.pipeline.tables.action_codes import guess_action_word, infer_action_codes, infer_side_codes
from node.pipeline.tables.column_guess import ACTION, SECURITY, format_examples
from node.pipeline.tables.documents.labels import names_change
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.meanings import (
    CHARGES,
    NET,
    PRICE,
    QUANTITY,
    REFERENCE,
    SETTLEMENT_DATE,
    SIDE,
    TRADE_DATE,
    name_field,
)
from node.pipeline.tables.questions import Question, Scope
from node.pipeline.tables.sheets import locate_line
from node.pipeline.tables.units import AS_WRITTEN, PER_TRADE
from node.pipeline.tables.unread import AMEND, CANCEL, SEND, SKIP, names_other_event

_QUOTED: Final = (REFERENCE, ACTION, SIDE, SECURITY, QUANTITY, PRICE, *CHARGES, NET)
_WITHOUT_USUAL: Final = ("fund", "counterparty", "party", "currency")
_CHARGES_SHARE_MAX: Final = Decimal("0.05")  # of the gross amount; a larger gap has another cause


def propose_answer(file: LinkFile, question: Question) -> str:
    """Return the answer that the sample suggests, or else the usual one, which comes first."""
    suggested = _PROPOSERS[question.topic](file, question) if question.topic in _PROPOSERS else ""
    # No fund, firm or currency is more usual than another.
    is_arbitrary = question.topic.startswith(_WITHOUT_USUAL) and len(question.options) > 1
    usual = () if is_arbitrary else (one.value for one in question.options)
    return next((one for one in (question.proposed, suggested, *usual) if question.accepts(one)), "")


def quote_evidence(files: Sequence[LinkFile], question: Question) -> str:
    """Quote the values of a question's column, or else the first row that raises it."""
    for file in files:
        if question.subject in file.headings and question.scope is Scope.UNIT:
            return format_examples(_list_cells(file, file.headings.index(question.subject)))
        lines = {line for line, asked in file.form.unanswered.items() if question.key in asked}
        if row := next((one for one in file.layout.table.trade_rows if one.line in lines), None):
            return _quote_row(file, row)
    return next((_quote_row(file, row) for file in files for row in file.layout.table.trade_rows), "")


def _quote_row(file: LinkFile, row: GridRow) -> str:
    cells = ((one, row.cells[at].text) for one in _QUOTED for at in file.layout.columns.get(one, ()))
    terms = ", ".join(f"{name_field(one)} {shortened(text)}" for one, text in cells if text)
    return f"line {locate_line('', row.line)[1]}: {terms or format_examples(one.text for one in row.cells)}"


def _list_cells(file: LinkFile, index: int | None) -> tuple[str, ...]:
    return () if index is None else tuple(row.cells[index].text for row in file.layout.table.trade_rows)


def _propose_status(file: LinkFile, question: Question) -> str:
    heading, _colon, text = question.subject.rpartition(": ")
    if action := guess_action_word(text):
        return SEND if action == "new" else action
    if find_cancel_word(text) or (names_change(heading) and text.upper() in ("Y", "YES", "TRUE", "X", "1")):
        return CANCEL if find_cancel_word(text) or "cancel" in heading.casefold() else AMEND
    return SKIP if names_other_event(text) or names_change(text) or _has_no_terms(file, question) else SEND


def _has_no_terms(file: LinkFile, question: Question) -> bool:
    """Return whether the rows that raise a question say nothing of a trade, like a feed's heartbeats."""
    lines = {line for line, asked in file.form.unanswered.items() if question.key in asked}
    rows = [one for one in file.layout.table.trade_rows if one.line in lines]
    places = [at for one in _QUOTED for at in file.layout.columns.get(one, ())]
    return bool(rows) and not any(row.cells[at].text for row in rows for at in places)


def _propose_action(file: LinkFile, question: Question) -> str:
    at, code = file.layout.column(ACTION), question.subject
    codes = infer_action_codes(
        SampleColumn("", "" if at is None else file.headings[at], _list_cells(file, at))
    )
    return guess_action_word(code) or (
        CANCEL if code in codes.cancel else AMEND if code in codes.amend else ""
    )


def _propose_side(file: LinkFile, question: Question) -> str:
    """Charges raise the net amount of a purchase, and lower that of a sale. Else the usual codes hold."""
    if len(sides := set(_iter_sides_by_net(file, question.subject))) == 1:
        return sides.pop()
    codes = infer_side_codes(SampleColumn("", "", _list_cells(file, file.layout.column(SIDE))))
    return codes.get(question.subject, "sell" if question.subject.upper().startswith("S") else "")


def _iter_sides_by_net(file: LinkFile, code: str) -> Iterator[str]:
    side, *figures = map(file.layout.column, (SIDE, QUANTITY, PRICE, NET))
    for row in file.layout.table.trade_rows if side is not None else ():
        numbers = [read_number(row.cells[at], POINT) for at in figures if at is not None]
        with suppress(ValueError):  # a figure is missing
            quantity, price, net = (abs(one.value) for one in numbers if one)
            gap = net - quantity * price
            if row.cells[side or 0].text == code and 0 < abs(gap) < net * _CHARGES_SHARE_MAX:
                yield "buy" if gap > 0 else "sell"


def _propose_date_order(file: LinkFile, question: Question) -> str:
    """The trade and settlement dates of a sample lie close together."""
    texts = {
        text for one in (TRADE_DATE, SETTLEMENT_DATE) for text in _list_cells(file, file.layout.column(one))
    }

    def measure(order: str) -> tuple[int, int]:
        days = [read_date(text, order, file.layout.uploaded) for text in texts if text]
        read = [one.toordinal() for one in days if one] or [0]
        return days.count(None), max(read) - min(read)

    return min((one.value for one in question.options), key=measure)


def _propose_unit(file: LinkFile, question: Question) -> str:
    is_of_block = question.topic == "amount_unit" and question.column in file.layout.table.of_block
    return PER_TRADE if is_of_block and question.accepts(PER_TRADE) else AS_WRITTEN


def _propose_column(file: LinkFile, question: Question) -> str:
    """A column names the counterparty if it has the code of one."""
    headings = [one.value for one in question.options if one.value in file.headings]
    named = (
        one
        for one in headings
        if any(map(file.layout.known.party, {*_list_cells(file, file.headings.index(one))} - {""}))
    )
    return next(named, "") if question.accepts(NO_COLUMN) else ""


_PROPOSERS: Final[Mapping[str, Callable[[LinkFile, Question], str]]] = {
    "status": _propose_status,
    "action_code": _propose_action,
    "side_code": _propose_side,
    "date_order": _propose_date_order,
    **dict.fromkeys(("amount_unit", "price_unit", "quantity_unit"), _propose_unit),
    COLUMN_OF: _propose_column,
    "value": lambda _, question: "0" if question.accepts("0") else "empty",
}
