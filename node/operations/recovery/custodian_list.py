"""Read a custodian's list of live instructions: a CSV file, a workbook, or plain lines.

Under a header, columns are recognised as in any other table. Without one, a row is a reference, optionally
that of a held instruction, and then quantity, amount, settlement date and account. A row that may be an
instruction is never skipped, because its held twin would then be sent.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from adapters.formats.delimited.cell_values import COMMA, POINT, read_date, read_number
from adapters.formats.delimited.column_names import NAMES, normalize_name
from adapters.formats.delimited.dialect import HEADER_ROWS_MAX
from adapters.formats.delimited.grid import GridCell, GridRow, decode_table, read_grid, read_sheet, to_unicode
from adapters.formats.delimited.hints import find_cancel_word
from adapters.formats.delimited.layout import DelimitedLayout, DelimitedLimits
from adapters.formats.delimited.recogniser import (
    CONCLUSIVE,
    ColumnField,
    build_columns,
    measure_share,
    recognise_columns,
)
from adapters.formats.delimited.rows import check_size
from adapters.formats.delimited.table import has_total_label, texts_of
from adapters.formats.delimited.workbook import is_workbook, open_workbook
from adapters.layout import SampleColumn
from adapters.mapping.converters.human_input import infer_date_order
from canonical.settlement.instruction import Movement

REQUIRED_TERMS: Final = ("quantity", "amount", "settlement date", "account")

_LIMITS: Final = DelimitedLimits(bytes_max=20_000_000, rows_max=200_000)
_REFERENCE: Final = re.compile(r"\bY[A-Z0-9]{15}\b", re.ASCII)
_ISIN: Final = re.compile(r"[A-Z]{2}[A-Z0-9]{9}\d")
_PLAIN_LINE: Final = re.compile(
    r"(Y\w{15})(?:[\s,;]+(Y\w{15}))?"
    r'(?:[\s,;]+([\d.]+)[\s,;]+(-?[\d.]+)[\s,;]+(\d{4}-\d\d-\d\d)[\s,;]+([^\s,;"][^\t,;"]*))?[\s,;]*'
)
_MOVEMENTS: Final = {
    Movement.RECEIVE: "receive receipt rece rec r rvp 541 mt541 buy b purchase 買 買い 買付 受 受入 入庫",
    Movement.DELIVER: "deliver delivery deli del d dvp 543 mt543 sell s sale 売 売り 売付 渡 引渡 出庫",
}


def _score_references(column: SampleColumn) -> float:
    return CONCLUSIVE * measure_share(column, _REFERENCE.fullmatch)


_FIELDS: Final = {
    "reference": ColumnField(
        f"yourreference sendersreference instructionreference seme 指図番号 {NAMES['reference']}",
        accepts=lambda one: normalize_name(one.name) != "heldinstruction",
        evidence=_score_references,
    ),
    "held": ColumnField("heldinstruction"),
    "quantity": ColumnField(f"instructedquantity settlementquantity 決済数量 {NAMES['fund/quantity']}"),
    "amount": ColumnField(f"{NAMES['fund/net']} cashamount amount 金額"),
    "settlement date": ColumnField(f"{NAMES['terms/settlement_date']} date 日付"),
    "account": ColumnField(
        "safekeepingaccount securitiesaccount custodyaccount ownaccount 保管口座 account accountno "
        f"accountnumber 口座番号 口座 {NAMES['fund/account/code']}"
    ),
    "ISIN": ColumnField(
        NAMES["terms/instrument/isin"], evidence=lambda one: CONCLUSIVE * measure_share(one, _ISIN.fullmatch)
    ),
    "direction": ColumnField(f"movement receivedeliver deliverreceive 受渡区分 {NAMES['terms/side']}"),
    "currency": ColumnField(f"{NAMES['fund/settlement_currency']} currency ccy currencycode 通貨 通貨コード"),
    "trade date": ColumnField("tradedate dealdate 約定日 約定年月日 取引日"),
}


class ListedInstruction(NamedTuple):
    """One row of the list. place: for messages. held: the instruction that a person has chosen, if any.

    terms: those that the row states. faults: why they cannot be used for a pairing.
    """

    place: str
    reference: str
    held: str
    terms: dict[str, object]
    faults: list[str]


def read_custodian_list(raw: bytes, charset: str) -> Iterator[ListedInstruction]:
    """Yield the rows of all sheets. charset: of a text that is not Unicode. Raises FileRejectedError."""
    for sheet, rows in _read_sheets(raw, charset):
        named = list(_name_cells(rows))
        numbers = [one[name] for _, one in named for name in ("quantity", "amount") if name in one]
        mark = max((POINT, COMMA), key=lambda mark: sum(bool(read_number(one, mark)) for one in numbers))
        order = infer_date_order(one[name].text for _, one in named for name in one if name.endswith("date"))
        for row, cells in named:
            listed = _read_row(f"{sheet} line {row.line}".strip(), cells, mark, order or "")
            for word in filter(None, map(find_cancel_word, texts_of(row))):
                listed.faults.append(f'it says "{word}": delete the line once the cancellation is confirmed')
            yield listed


def _read_sheets(raw: bytes, charset: str) -> list[tuple[str, Sequence[GridRow]]]:
    check_size(raw, _LIMITS.bytes_max)
    if is_workbook(raw):
        layout = DelimitedLayout(name="list", columns=REQUIRED_TERMS, limits=_LIMITS)
        with open_workbook(raw, _LIMITS.bytes_max) as book:
            sheets = [(one.name, read_sheet(book, one, layout)) for one in book.sheets]
        return [one for one in sheets if any(map(_has_reference, one[1]))] or [*sheets]
    raw = to_unicode(raw, charset)
    lines = enumerate(map(str.strip, decode_table(raw).splitlines()), start=1)
    found = {number: _PLAIN_LINE.fullmatch(line) for number, line in lines if line}
    plain = {at: GridRow(at, tuple(map(GridCell, one.groups("")))) for at, one in found.items() if one}
    if len(plain) == len(found):  # each line may have another delimiter
        return [("", list(plain.values()))]
    return [("", read_grid(raw, bytes_max=_LIMITS.bytes_max, rows_max=_LIMITS.rows_max).rows)]


def _has_reference(row: GridRow) -> bool:
    return any(_REFERENCE.search(cell.text) for cell in row.cells)


def _name_cells(rows: Sequence[GridRow]) -> Iterator[tuple[GridRow, dict[str, GridCell]]]:
    """Yield each row with its filled cells by field, except titles, headers, totals and notes."""
    texts = [[cell.text for cell in row.cells] for row in rows]
    first = next((at for at, row in enumerate(rows) if _has_reference(row)), len(rows))
    scores = [len(recognise_columns(build_columns(one), _FIELDS)) for one in texts[:first][:HEADER_ROWS_MAX]]
    if not any(scores):
        yield from ((row, _name_by_position(row)) for row in rows)
        return
    top = scores.index(max(scores))
    columns = build_columns(texts[top], texts[top + 1 :])
    places = {name: columns.index(one.column) for name, one in recognise_columns(columns, _FIELDS).items()}
    for row, row_texts in zip(rows[top + 1 :], texts[top + 1 :], strict=True):
        is_note = len(texts_of(row)) == 1 and not re.search(r"[A-Za-z0-9]{12}", "".join(row_texts))
        if _has_reference(row) or not (row_texts == texts[top] or has_total_label(row) or is_note):
            yield row, {name: row.cells[at] for name, at in places.items() if row.cells[at].text}


def _name_by_position(row: GridRow) -> dict[str, GridCell]:
    cells = [cell for cell in row.cells if cell.text]
    if len(cells) == 1:
        cells = [*map(GridCell, cells[0].text.split())]
    has_held = len(cells) > 1 and _REFERENCE.fullmatch(cells[1].text)
    names = ("reference", *(["held"] if has_held else []), *REQUIRED_TERMS, "surplus")
    return dict(zip(names, cells, strict=False))


def _read_row(place: str, cells: dict[str, GridCell], mark: str, order: str) -> ListedInstruction:
    reference, held = (cells.pop(name, GridCell("")).text for name in ("reference", "held"))
    row = ListedInstruction(place, reference if _REFERENCE.fullmatch(reference) else "", held, {}, [])
    for name, cell in cells.items():
        value: object = cell.text
        if name in ("quantity", "amount"):
            number, form = read_number(cell, mark), "a number"
            value = abs(number.value) if number else None  # statements sign what leaves the account
            if number and number.currency and number.currency in cell.text:
                row.terms["currency"] = number.currency
        elif name.endswith("date"):
            value, form = read_date(cell.text, order, None), "the year first, as in 2027-01-05"
        elif name == "direction":
            word, form = normalize_name(cell.text), "receive or deliver"
            value = next((one for one, words in _MOVEMENTS.items() if word in words.split()), None)
        else:
            value, form = None if name == "surplus" else value, "a header above the columns"
        if value is None:
            row.faults.append(f'the {name} "{cell.text}" is unclear: write {form}')
        else:
            row.terms[name] = value
    return row
