"""Files of an unknown layout as grids of cells."""

from datetime import date
from io import BytesIO

import pytest
from openpyxl import Workbook
from openpyxl.styles import Font

from adapters.formats.delimited import workbook_sheet
from adapters.formats.delimited.grid import GridCell, read_grid, to_unicode
from adapters.formats.delimited.rows import FileRejectedError
from canonical.problems import Rule

TRADES = [["Side", "Code", "Qty", "Price"], ["Buy", 7203, 100, 2.854]]


def grid_of(raw: bytes, charset: str = "utf-8"):
    return read_grid(to_unicode(raw, charset), bytes_max=100_000, rows_max=100)


def saved(book: Workbook) -> bytes:
    book.save(file := BytesIO())
    return file.getvalue()


def book_of(**sheets: list) -> Workbook:
    book = Workbook()
    book.remove(book.active)
    for name, rows in sheets.items():
        sheet = book.create_sheet(name)
        for row in rows:
            sheet.append(row)
    return book


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "cp932", "euc_jp", "utf-16", "utf-32"])
@pytest.mark.parametrize("first", ["", "sep=;"])
def test_a_single_trade_below_titles_is_read(encoding: str, first: str):
    text = f'{first}\n約定一覧\n単位：千株\n\n口座;数量;単価\n="0123";"1;5";2,5\n'
    grid = grid_of(text.encode(encoding), "cp1252" if encoding.startswith("utf") else encoding)
    assert grid.delimiter == ";"
    assert [row.line for row in grid.rows] == [2, 3, 5, 6]
    assert [cell.text for cell in grid.rows[0].cells] == ["約定一覧", "", ""]
    assert [cell.text for cell in grid.rows[3].cells] == ["0123", "1;5", "2,5"]


def test_a_western_file_keeps_its_per_mille_sign():
    assert (
        grid_of("Stück;Provision in ‰\n1;2\n".encode("cp1252"), "cp1252").rows[0].cells[1].text
        == "Provision in ‰"
    )


def test_a_western_file_keeps_its_euro_sign():
    grid = grid_of("Stück;Kurs (€)\n1;2\n".encode("cp1252"), "cp1252")
    assert [cell.text for cell in grid.rows[0].cells] == ["Stück", "Kurs (€)"]


REFUSED = {
    "pdf": (b"%PDF-1.7", Rule.UNDECODABLE),
    "zip": (b"PK\x03\x04 cut", Rule.UNDECODABLE),
    "bytes": (b"a,b\n" * 30_000, Rule.TOO_LARGE),
    "rows": (b"a,b\n" * 102, Rule.TOO_LARGE),
    "columns": (b"a," * 201, Rule.TOO_LARGE),
    "open quote": (b'a,b\n1,"2\n3,4\n', Rule.STRUCTURE),
    "text after quote": (b'a,b\n1,"2"x\n', Rule.STRUCTURE),
    "characters": ("約定日,受渡日,売買\n1,2,".encode() + b"\xff", Rule.UNDECODABLE),
}


@pytest.mark.parametrize("case", REFUSED)
def test_an_unreadable_file_is_refused(case: str):
    raw, rule = REFUSED[case]
    with pytest.raises(FileRejectedError) as refused:
        grid_of(raw)
    assert refused.value.problems[0].rule is rule


def test_the_cells_of_a_workbook_keep_their_formats():
    book = book_of(Trades=[["Title"], *TRADES, [None, 7, date(2026, 12, 25), "=C3*2"]])
    sheet = book["Trades"]
    sheet.merge_cells("A1:C1")
    sheet.merge_cells("A3:A4")
    sheet["D3"].number_format, sheet["C3"].number_format, sheet["B4"].number_format = '"€"0.00', "0%", "0000"
    sheet["B3"].font = Font(strike=True)
    sheet.row_dimensions[4].hidden = True
    title, _, trade, last = grid_of(saved(book)).rows
    assert title.cells[2:] == (GridCell("Title", merged_from="left"), GridCell())
    assert trade.cells[1:] == (
        GridCell("7203", is_number=True, is_struck=True),
        GridCell("100", "0%", is_number=True),
        GridCell("2.854", '"€"0.00', is_number=True),
    )
    assert last.cells[:2] == (GridCell("Buy", merged_from="above"), GridCell("0007", "0000"))
    assert (last.cells[2].text, last.cells[2].is_number) == ("2026/12/25", False)
    assert "never calculated" in last.cells[3].error
    assert (trade.is_hidden, last.is_hidden) == (False, True)


def test_the_sheet_with_trades_is_read_whole_and_the_others_are_named():
    funds = [["Fund", "Name"]] + [["F1", "Growth"]] * 300
    grid = grid_of(saved(book_of(Funds=funds, Empty=[], Heute=[["Kauf", 1, 2]] * 90)))
    assert (grid.sheet, grid.other_sheets, len(grid.rows)) == ("Heute", ("Funds",), 90)


def test_trades_in_two_sheets_or_only_in_a_hidden_one_are_refused():
    with pytest.raises(FileRejectedError) as refused:
        grid_of(saved(book_of(Today=TRADES, Yesterday=TRADES)))
    assert "2 sheets have trades" in refused.value.problems[0].text
    book = book_of(Cover=[["Trades"]], Today=TRADES)
    book["Today"].sheet_state = "hidden"
    with pytest.raises(FileRejectedError) as refused:
        grid_of(saved(book))
    assert "is hidden" in refused.value.problems[0].text


def test_a_bug_in_the_reader_is_not_reported_as_a_damaged_file(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(workbook_sheet, "check_limits", lambda *_: {}["bug"])
    with pytest.raises(KeyError):
        grid_of(saved(book_of(Today=TRADES)))
