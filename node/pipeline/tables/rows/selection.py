"""Selects the rows of an upload that are trades. A row is left out only after the person has agreed."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from adapters.formats.delimited.grid import GridCell, GridRow
from adapters.formats.delimited.hints import find_cancel_word
from adapters.formats.delimited.row_labels import is_average
from adapters.formats.delimited.table import TOTAL_FILLED_MAX, RowKind, has_total_label, texts_of
from adapters.layout import SampleColumn
from adapters.mapping.converters.human_input import is_ditto
from canonical.problems import shortened
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, Scope, options_of
from node.pipeline.tables.columns.action_codes import infer_action_codes
from node.pipeline.tables.columns.column_guess import ACTION, SECURITY, states_side
from node.pipeline.tables.columns.declarations import name_column
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    IGNORED,
    PRICE,
    REFERENCE,
    SECURITY_NAME,
    SIDE,
    SIDES,
    is_numeric,
    is_quantity,
)
from node.pipeline.tables.columns.notes import read_notes
from node.pipeline.tables.columns.sheets import sheet_of
from node.pipeline.tables.columns.unread import (
    AMEND,
    CANCEL,
    CANCELLED_SIDES,
    CODE_OPTIONS,
    LEAVE_OUT,
    SEND,
    SKIP,
    ask_about_status,
    build_status_question,
    find_any_value_question,
    is_own_code,
    iter_unread_cells,
    list_kind_columns,
    may_mark_change,
    names_other_event,
)

_CASH_EVENT: Final = re.compile(
    r"(?:(?:cash|qualified|ordinary|bank|credit|margin) )?(?:c?div|dividend[eo]?s?|interest|int|coupon|top.up"
    r"|deposit|withdrawal|withholding tax|fee|ach|wire|utdelning|zinsen|配当金?|分配金|利金|入金|出金)"
    r"(?: \((?!reinv).*\))?",
    re.IGNORECASE,
)
_AMENDING: Final = re.compile(r"(?i)\b(?:amend|correct|replac)|訂正")
_EXAMPLE_CHARACTERS: Final = 120


@dataclass(slots=True)
class Selection:
    """The rows below the header, sorted by what is done with them.

    trades: with ditto marks and continued cells filled in. actions: AMEND or CANCEL, by line.
    skipped: trade rows that the person has left out.
    """

    trades: list[GridRow] = field(default_factory=list)
    totals: list[GridRow] = field(default_factory=list)
    skipped: list[GridRow] = field(default_factory=list)
    actions: dict[int, str] = field(default_factory=dict)
    findings: list[Finding] = field(default_factory=list)


def select_rows(layout: Layout) -> Selection:
    """Sort the rows, and ask about each that is hidden, marked as void or no trade."""
    found = Selection()
    above: GridRow | None = None
    for_all = _ask_about_file(layout)
    for kind, row in layout.table.body:
        layout.form.line = row.line
        if row.line in layout.table.truncated_lines:
            found.findings.append(Finding("row_truncated", row.line))
        elif kind is RowKind.NOTE:
            found.findings += _check_note(layout, row)
        if kind is RowKind.TOTAL or (kind is RowKind.TRADE and _is_unlabelled_total(layout, row)):
            found.totals += [] if any(map(is_average, texts_of(row))) else [row]
        elif kind is RowKind.TRADE:
            # A record stands by itself, and never continues the one above it.
            may_continue = above and sheet_of(above.line) == sheet_of(row.line) and not row.record
            above = _fill_in(layout, row, above if may_continue else None)
            decision = _ask_about_sheet(layout, row) or _decide_row(layout, above, row)
            decision = for_all if decision == SEND else decision
            (found.skipped if decision == SKIP else found.trades).append(above)
            if decision in (AMEND, CANCEL):
                found.actions[row.line] = decision
    return found


def _decide_row(layout: Layout, filled: GridRow, row: GridRow) -> str:
    """Return what a row does. Nothing else is asked about one that a declared value leaves out."""
    declared = dict(_iter_declared(layout, filled))
    if SKIP in declared.values():
        return SKIP
    if marked := _ask_about_row(layout, filled, row, declared) or _ask_about_cash_event(layout, filled):
        answers = {marked, *declared.values()}
    else:
        answers = ask_about_status(layout, filled, declared.values())
    return next((one for one in (SKIP, CANCEL, AMEND) if one in answers), SEND)


def _iter_declared(layout: Layout, row: GridRow) -> Iterator[tuple[int, str]]:
    """Yield each column whose value says what the row does. A side such as "Cancel Buy" must be declared."""
    form, side = layout.form, layout.column(SIDE)
    is_other_record = bool(row.record) and row.cells[0].text != layout.table.usual_record
    if is_other_record:  # only its name may show that it cancels a trade, or is none
        yield 0, form.ask(build_status_question(name_column(layout.table, 0), row.cells[0].text))
    coded = dict(_iter_coded(layout, row))
    for index in sorted({*layout.declared_statuses, *layout.columns.get(SIDE, ())}):
        text = row.cells[index].written or row.cells[index].text
        is_marked = (
            index == side
            and index not in coded
            and (find_cancel_word(text) or (layout.contract.knows_sample and _AMENDING.search(text)))
        )
        if not is_marked and index not in layout.declared_statuses:
            continue
        question = build_status_question(name_column(layout.table, index), text)
        if text and not form.known_answer(question):
            question = find_any_value_question(layout, index) or question
        if is_marked or form.known_answer(question):
            yield index, form.ask(question)
    yield from coded.items()


def _iter_coded(layout: Layout, row: GridRow) -> Iterator[tuple[int, str]]:
    """Yield the side or action column, if its code leaves the row out or is a side that cancels."""
    form, side = layout.form, layout.column(SIDE)
    for topic, at in (("side_code", side), ("action_code", layout.column(ACTION))):
        if at is not None and (text := row.cells[at].text) and text.upper() not in SIDES:
            question = Question(topic, shortened(text), CODE_OPTIONS[topic], evidence=text)
            if form.known_answer(question) == LEAVE_OUT.value:
                form.ask(question)
                yield at, SKIP
            elif at == side and form.known_answer(question) in CANCELLED_SIDES:
                yield at, CANCEL


def _ask_about_file(layout: Layout) -> str:
    """Ask about other sheets, and about a word such as 取消 outside the table; return what all rows do."""
    grid, decision = layout.table.grid, SEND
    if grid.other_sheets:
        names, options = shortened(", ".join(grid.other_sheets)), options_of("sheets", SKIP)
        layout.form.ask(Question("sheets", names, options, example=grid.sheet))
    for note in layout.notes:
        if note.status_word:
            options = options_of("status", SEND, AMEND, CANCEL)
            answer = layout.form.ask(Question("title_status", _pattern(note.text), options))
            decision = answer if answer in (AMEND, CANCEL) else decision
    return decision


def _ask_about_sheet(layout: Layout, row: GridRow) -> str:
    """Return SKIP for a row of a sheet that is left out. One that is no fund's may be yesterday's."""
    sheet, fund = sheet_of(row.line), row.cells[-1].text
    if not sheet or layout.known.fund(sheet):
        return ""
    is_of_fund = layout.meanings.get(len(row.cells) - 1) == ACCOUNT and fund == sheet
    options, scope = options_of("status", SEND, SKIP), Scope.LAYOUT if is_of_fund else Scope.FILE
    return "" if layout.form.ask(Question("sheet", sheet, options, scope)) == SEND else SKIP


def _ask_about_cash_event(layout: Layout, row: GridRow) -> str:
    """Return SKIP for a row such as a dividend, which has its kind in the place of the side."""
    index = layout.column(SIDE)
    if index is None or not (text := row.cells[index].text) or states_side(text):
        return ""
    is_known = _CASH_EVENT.fullmatch(text) is not None
    has_price = any(re.search("[1-9]", row.cells[at].text) for at in layout.columns.get(PRICE, ())[:1])
    if not is_known and (has_price or len(text) == 1 or ACTION in layout.columns):
        return ""
    subject = f"{layout.table.get_heading(index)}: {shortened(text)}"
    question = Question(
        "status", subject, options_of("status", SKIP, SEND), proposed=SKIP if is_known else ""
    )
    answer = layout.form.ask(question)  # while it is open, the page asks nothing else about the row
    return SKIP if answer == SKIP or (layout.form.is_attended and not answer) else ""


def _check_note(layout: Layout, row: GridRow) -> Iterator[Finding]:
    """Ask about text between the trades, and about a short last row, which may be a trade cut off."""
    [note] = read_notes([row])
    is_inside = row.line < layout.table.trade_rows[-1].line
    has_figures = any(
        is_numeric(meaning) or meaning in (SECURITY, REFERENCE)
        for index, meaning in layout.meanings.items()
        if re.search(r"\d", row.cells[index].text) and not row.cells[index].merged_from
    )
    if is_inside and (note.states_terms or any(map(layout.known.fund, note.codes))):
        yield Finding("terms_between_rows", row.line)
    elif is_inside or (
        note.count is None
        and not note.totals
        and (has_figures or len(texts_of(row)) > len(layout.meanings) / 2)
    ):
        layout.form.ask(Question("note", _pattern(note.text), options_of("note", SKIP), example=_show(row)))


def _pattern(text: str) -> str:
    """Mask the digits, so that the same sentence with another date is not asked about again."""
    return shortened(re.sub(r"\d+", "#", text.replace("\t", " ")))


def _is_unlabelled_total(layout: Layout, row: GridRow) -> bool:
    prices = (row.cells[index] for index in layout.columns.get(PRICE, ()))
    if row.record or any(cell.text and not cell.merged_from for cell in prices):
        return False
    cells = ((meaning, row.cells[index]) for index, meaning in layout.meanings.items())
    filled = {meaning for meaning, cell in cells if cell.text and not cell.merged_from} - {IGNORED}
    if not filled or not all(map(is_numeric, filled)):
        return False
    question = Question("bare_total", "", options_of("bare_total", "total", "trade"), example=_show(row))
    return layout.form.ask(question) != "trade"


def _fill_in(layout: Layout, row: GridRow, above: GridRow | None) -> GridRow:
    """Resolve ditto marks, and repeat a trade's cells in a row that only adds a fund to it."""
    cells = [GridCell() if cell.merged_from == "left" else cell for cell in row.cells]
    if above is not None:
        if layout.has_ditto_marks:
            pairs = zip(cells, above.cells, strict=True)
            cells = [upper if is_ditto(cell.text) else cell for cell, upper in pairs]
        has_gaps = not all(cells[index].text for index in layout.trade_columns)
        if has_gaps and _continues(layout, cells, above):
            # A complete row without an action may mean that only the fund above is cancelled.
            own = ACTION if _names_trade(layout, cells) and _may_cancel(layout, above) else None
            for index in layout.trade_columns:
                if layout.meanings[index] != own and not cells[index].text:
                    cells[index] = replace(above.cells[index], is_struck=False)
    return row if (filled := tuple(cells)) == row.cells else replace(row, cells=filled)


def _continues(layout: Layout, cells: list[GridCell], above: GridRow) -> bool:
    """Tell whether a row names a fund and no security, and contradicts nothing in the row above."""
    account = layout.column(ACCOUNT)
    if account is None or not cells[account].text:
        return False
    meanings = layout.meanings.items()
    # A dividend names a fund too, but gives it no quantity.
    has_quantity = any(cells[i].text.strip("0.,") for i, meaning in meanings if is_quantity(meaning))
    if not has_quantity and any(_is_other_kind(cells[i], above.cells[i]) for i in list_kind_columns(layout)):
        return False
    has_number = any(cells[i].text for i, meaning in meanings if meaning == REFERENCE)
    agrees = all(cells[i].text in ("", above.cells[i].text) for i in layout.trade_columns)
    return agrees and (has_number or not _names_trade(layout, cells))


def _is_other_kind(cell: GridCell, above: GridCell) -> bool:
    is_other = names_other_event(cell.text) or bool(cell.text and above.text)
    return is_other and cell.text != above.text and not may_mark_change(cell.text)


def _may_cancel(layout: Layout, row: GridRow) -> bool:
    codes = (row.cells[at].text for at in layout.columns.get(ACTION, ()))
    return any(one in infer_action_codes(SampleColumn("", "", (one,))).cancel for one in codes)


def _names_trade(layout: Layout, cells: list[GridCell]) -> bool:
    return any(cells[at].text for at, to in layout.meanings.items() if to in (SECURITY, SECURITY_NAME, SIDE))


def _ask_about_row(layout: Layout, filled: GridRow, row: GridRow, declared: Mapping[int, str]) -> str:
    """Ask about a row that may not be meant as a new trade; return the answer, or nothing if it is plain."""
    word = _find_voiding_word(layout, filled, row, declared)
    is_struck = any(cell.text for cell in row.cells if cell.is_struck)
    is_sparse = len(texts_of(row)) <= len(layout.meanings) * TOTAL_FILLED_MAX
    if word:
        topic, options = "row_void", options_of("row", SKIP, CANCEL, SEND)
    elif is_struck:
        topic, options = "row_struck", options_of("row", SKIP, CANCEL, SEND)
    elif row.is_hidden:
        topic, options = "row_hidden", options_of("row", SKIP, SEND)
    elif is_sparse and not row.record and has_total_label(row):
        topic, options = "row_total", options_of("row", SKIP, SEND)
    else:
        return ""
    example = f"{word}: {_show(filled)}" if word else _show(filled)
    return layout.form.ask(Question(topic, str(row.line), options, Scope.FILE, example=example)) or SKIP


def _find_voiding_word(layout: Layout, filled: GridRow, row: GridRow, declared: Mapping[int, str]) -> str:
    """Return a row's first word such as "cancelled" in a column that no other question covers."""
    if not layout.cancel_words:
        return ""
    covered = {*declared, *layout.columns.get(ACTION, ())}
    # On a link or in a blotter, a status has a saved answer, and a single row can have none.
    if not layout.form.is_attended or layout.contract.is_blotter:
        covered.update(index for index in layout.status_columns if layout.meanings[index] == IGNORED)
    if layout.contract.knows_sample:  # the words in unread cells are asked about as statuses
        covered.update(index for index, _, _ in iter_unread_cells(layout, filled))
    for index, cell in enumerate(row.cells):
        word = "" if index in covered else layout.cancel_words.get(cell.text)
        if word and not is_own_code(layout, row, index):  # a ticker may look like such a word
            return word
    return ""


def _show(row: GridRow) -> str:
    text = " · ".join(cell.text for cell in row.cells if cell.text and cell.merged_from != "left")
    return text if len(text) <= _EXAMPLE_CHARACTERS else f"{text[:_EXAMPLE_CHARACTERS]}…"
