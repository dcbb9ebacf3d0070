"""Propose an answer to each question about a sample table, and quote the cells that raise the question.

A proposal needs evidence in the sample, which is given beside it. Without any it stays empty, because a clerk
cannot tell a guess from a proof, and answers "ok" to both. It counts once a person has given it.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from typing import Final, NamedTuple

from adapters.formats.delimited.cell_values import POINT, read_date, read_number
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.hints import find_cancel_word
from adapters.layout import SampleColumn
from canonical.problems import shortened
from node.consortium.securities.descriptions import read_product
from node.onboarding.new_client.contract_questions import COLUMN_OF, NO_COLUMN
from node.pipeline.tables.base.questions import Question, Scope
from node.pipeline.tables.columns.action_codes import guess_action_word, infer_action_codes, infer_side_codes
from node.pipeline.tables.columns.column_doubts import is_known_product
from node.pipeline.tables.columns.column_guess import ACTION, SECURITY, format_examples
from node.pipeline.tables.columns.meanings import (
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
from node.pipeline.tables.columns.sheets import locate_line
from node.pipeline.tables.columns.units import AS_WRITTEN, PER_TRADE
from node.pipeline.tables.columns.unread import AMEND, CANCEL, LEAVE_OUT, SEND, SKIP, names_other_event
from node.pipeline.tables.documents.labels import names_change
from node.pipeline.tables.link_file import LinkFile

_QUOTED: Final = (REFERENCE, ACTION, SIDE, SECURITY, QUANTITY, PRICE, *CHARGES, NET)
_FITTING_FIRST: Final = (
    *("column", "files", "strip", "date_pattern", "rounding", "unrounded_parts"),
    *("block_rows", "block_rows_of", "bare_total", "trailer"),
)
"""The topics whose questions are only raised by cells that fit their first option."""
_UNKNOWN_CODES: Final = ("unknown_security", "unknown_fund", "unknown_counterparty", "code_abroad")
_BY_WORD: Final = "the word says so"
_RIVAL_FIELDS_MAX: Final = 3  # a question with more offers every field
_CHARGES_SHARE_MAX: Final = Decimal("0.05")  # of the gross amount; a larger gap has another cause


class LikelyAnswer(NamedTuple):
    """An answer, and the evidence for it. Both are empty if the sample has none."""

    answer: str = ""
    reason: str = ""


_NONE: Final = LikelyAnswer()


def propose_answer(file: LinkFile, question: Question) -> LikelyAnswer:
    """Return the answer that the sample suggests."""
    found = [LikelyAnswer(question.proposed, "its heading and cells fit that")]
    found += [_PROPOSERS[question.topic](file, question)] if question.topic in _PROPOSERS else []
    if question.options and (question.topic in _FITTING_FIRST or len(question.options) == 1):
        is_open_column = question.scope is Scope.COLUMN and len(question.options) > _RIVAL_FIELDS_MAX
        found += [] if is_open_column else [LikelyAnswer(question.options[0].value, "its cells fit that")]
    return next((one for one in found if question.accepts(one.answer)), _NONE)


def is_refuted(tried: LinkFile, question: Question) -> bool:
    """Tell whether a proposal fails when all are tried together. tried: the sample under all of them.

    A column must be readable in most rows, and rows that are to be sent must give some sound trade.
    """
    errors = [one for draft in tried.drafts for one in draft.errors if one.code not in _UNKNOWN_CODES]
    if question.scope is Scope.COLUMN and question.subject in tried.headings:
        at = tried.headings.index(question.subject)
        faulty = {one.line for one in errors if one.column == at}
        return 2 * len(faulty) > sum(map(bool, _list_cells(tried, at)))
    if question.proposed not in (SEND, "new", "buy", "sell"):
        return False
    lines = {row.line for row in _list_rows(tried, question)}
    return bool(lines) and lines <= {one.line for one in errors}


def list_needless(file: LinkFile, questions: Mapping[str, Question]) -> set[str]:
    """Name the questions about rows that an earlier question's proposal leaves out."""
    found, left_out = set[str](), set[int]()
    for name, question in questions.items():
        lines = {row.line for row in _list_rows(file, question)}
        if lines and lines <= left_out:
            found.add(name)
        elif question.proposed in (SKIP, LEAVE_OUT.value):
            left_out |= lines
    return found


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


def _list_rows(file: LinkFile, question: Question) -> list[GridRow]:
    """List the rows with the status, action or side code that a question is about."""
    heading, _colon, text = question.subject.rpartition(": ")
    meaning = {"side_code": SIDE, "action_code": ACTION}.get(question.topic)
    if question.topic == "status":
        at = file.headings.index(heading) if heading in file.headings else None
    else:
        at, text = file.layout.column(meaning) if meaning else None, question.subject
    rows = file.layout.table.trade_rows
    return [] if at is None else [one for one in rows if shortened(one.cells[at].text) == text]


def _propose_status(file: LinkFile, question: Question) -> LikelyAnswer:
    heading, _colon, text = question.subject.rpartition(": ")
    if action := guess_action_word(text):
        return LikelyAnswer(SEND if action == "new" else action, _BY_WORD)
    if find_cancel_word(text) or (names_change(heading) and text.upper() in ("Y", "YES", "TRUE", "X", "1")):
        return LikelyAnswer(
            CANCEL if find_cancel_word(text) or "cancel" in heading.casefold() else AMEND, _BY_WORD
        )
    if names_other_event(text) or names_change(text):
        return LikelyAnswer(SKIP, _BY_WORD)
    rows, layout = _list_rows(file, question), file.layout
    # A cancellation may have only its number, but a row with amounts and no security is other business.
    if rows and not any(row.cells[at].text for row in rows for at in layout.columns.get(SECURITY, ())):
        is_short = not any(row.cells[at].text for row in rows for at in layout.columns.get(QUANTITY, ()))
        is_named = any(row.cells[at].text for row in rows for at in layout.columns.get(REFERENCE, ()))
        if SECURITY in layout.columns:
            return _NONE if is_short and is_named else LikelyAnswer(SKIP, "such rows have no security")
    if is_known_product(text) and not read_product(text):
        return LikelyAnswer(SEND, _BY_WORD)
    if 2 * len(rows) > len(layout.table.trade_rows):
        return LikelyAnswer(SEND, "most of the sample's rows have it")
    return _NONE


def _propose_action(file: LinkFile, question: Question) -> LikelyAnswer:
    at, code = file.layout.column(ACTION), question.subject
    if action := guess_action_word(code):
        return LikelyAnswer(action, _BY_WORD)
    if names_other_event(code):
        return LikelyAnswer(LEAVE_OUT.value, _BY_WORD)
    cells = _list_cells(file, at)
    codes = infer_action_codes(SampleColumn("", "" if at is None else file.headings[at], cells))
    if action := CANCEL if code in codes.cancel else AMEND if code in codes.amend else "":
        return LikelyAnswer(action, "that is the usual meaning of the code")
    is_usual = 2 * Counter(cells)[code] > len(cells)
    return LikelyAnswer("new", "most of the sample's rows have it") if is_usual else _NONE


def _propose_side(file: LinkFile, question: Question) -> LikelyAnswer:
    """Charges raise the net amount of a purchase, and lower that of a sale. Else the usual codes hold."""
    if names_other_event(question.subject):
        return LikelyAnswer(LEAVE_OUT.value, _BY_WORD)
    if len(sides := set(_iter_sides_by_net(file, question.subject))) == 1:
        return LikelyAnswer(sides.pop(), "the charges move its net amounts that way")
    codes = infer_side_codes(SampleColumn("", "", _list_cells(file, file.layout.column(SIDE))))
    return LikelyAnswer(codes.get(question.subject, ""), "that is the usual meaning of the code")


def _iter_sides_by_net(file: LinkFile, code: str) -> Iterator[str]:
    side, *figures = map(file.layout.column, (SIDE, QUANTITY, PRICE, NET))
    for row in file.layout.table.trade_rows if side is not None else ():
        numbers = [read_number(row.cells[at], POINT) for at in figures if at is not None]
        with suppress(ValueError):  # a figure is missing
            quantity, price, net = (abs(one.value) for one in numbers if one)
            gap = net - quantity * price
            if row.cells[side or 0].text == code and 0 < abs(gap) < net * _CHARGES_SHARE_MAX:
                yield "buy" if gap > 0 else "sell"


def _propose_date_order(file: LinkFile, question: Question) -> LikelyAnswer:
    """The trade and settlement dates of a sample lie close together."""
    texts = {
        text for one in (TRADE_DATE, SETTLEMENT_DATE) for text in _list_cells(file, file.layout.column(one))
    }

    def measure(order: str) -> tuple[int, int]:
        days = [read_date(text, order, file.layout.uploaded) for text in texts if text]
        read = [one.toordinal() for one in days if one] or [0]
        return days.count(None), max(read) - min(read)

    best, second, *_ = sorted((one.value for one in question.options), key=measure)
    return (
        LikelyAnswer(best, "the dates then lie closest together")
        if measure(best) < measure(second)
        else _NONE
    )


def _propose_unit(file: LinkFile, question: Question) -> LikelyAnswer:
    if question.column in file.layout.table.of_block and question.accepts(PER_TRADE):
        return LikelyAnswer(PER_TRADE, "it stands beside the list of funds")
    return LikelyAnswer(AS_WRITTEN, "no heading or title states another unit")


def _propose_column(file: LinkFile, question: Question) -> LikelyAnswer:
    """A column names the counterparty if it has the code of one."""
    headings = [one.value for one in question.options if one.value in file.headings]
    if not question.accepts(NO_COLUMN):
        return LikelyAnswer(headings[0], "it is the only column that fits") if len(headings) == 1 else _NONE
    values = {one: {*_list_cells(file, file.headings.index(one))} - {""} for one in headings}
    if named := [one for one in headings if any(map(file.layout.known.party, values[one]))]:
        return LikelyAnswer(named[0], "it has a counterparty's code")
    is_constant = all(len(one) == 1 for one in values.values()) and len(file.layout.table.trade_rows) > 1
    return LikelyAnswer(NO_COLUMN, "each of these has one value throughout") if is_constant else _NONE


def _propose_minus(file: LinkFile, _: Question) -> LikelyAnswer:
    """Beside a side, a minus may also cancel its row."""
    signs = {one.startswith("-") for one in _list_cells(file, file.layout.column(QUANTITY)) if one}
    is_only_sign = SIDE not in file.layout.columns and len(signs) > 1
    return LikelyAnswer("sell", "only the sign tells sales from purchases") if is_only_sign else _NONE


def _propose_unread(_: LinkFile, question: Question) -> LikelyAnswer:
    is_denial = question.subject.rpartition(": ")[2].upper() in ("N", "NO", "FALSE")
    return LikelyAnswer("irrelevant", _BY_WORD) if is_denial else _NONE


_PROPOSERS: Final[Mapping[str, Callable[[LinkFile, Question], LikelyAnswer]]] = {
    "status": _propose_status,
    "action_code": _propose_action,
    "side_code": _propose_side,
    "date_order": _propose_date_order,
    **dict.fromkeys(("amount_unit", "quantity_unit"), _propose_unit),
    COLUMN_OF: _propose_column,
    "minus": _propose_minus,
    "unread": _propose_unread,
    "value": lambda _, question: LikelyAnswer(
        "0" if question.accepts("0") else "empty", "the cell has no value"
    ),
}
