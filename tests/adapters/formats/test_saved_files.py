"""One list of orders, saved as people, Windows and spreadsheets save it, says the same."""

import codecs
import csv
import io
import unicodedata
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime

import openpyxl
import pytest

from adapters.format import Fields, NativeMessage
from adapters.formats.delimited.layout import LINE, ROWS
from adapters.formats.delimited.settings import DelimitedSettings
from adapters.mapping.file import load_mapping
from node.consortium.setup.package_data import shared_folder

CLEAN = (shared_folder("conf") / "samples" / "allocations.csv").read_bytes().decode("cp932")
HEADER, *ROWS_OF_FUNDS = csv.reader(io.StringIO(CLEAN))
Table = list[list[str]]


def read(raw: bytes, charset: str = "") -> tuple[NativeMessage, ...]:
    """Decode a file with the sample client's codec, and drop the line numbers."""
    mapping = load_mapping(shared_folder("mappings") / "delimited" / "allocations.toml")
    found = DelimitedSettings().build_reader("allocations", mapping.layout, charset).decode(raw)
    return tuple(replace(each, line=None, fields=without_lines(each.fields)) for each in found)


def without_lines(fields: Fields) -> Fields:
    found = fields.get(ROWS, ())
    assert not isinstance(found, str | dict)
    rows = [without_lines(row) for row in found]
    plain: Fields = {name: value for name, value in fields.items() if name not in (LINE, ROWS) and value}
    return plain | ({ROWS: rows} if rows else {})


def saved(rows: Table, delimiter: str = ",", newline: str = "\r\n", encoding: str = "cp932") -> bytes:
    text = io.StringIO()
    csv.writer(text, delimiter=delimiter, lineterminator=newline).writerows(rows)
    return text.getvalue().encode(encoding)


@pytest.mark.parametrize(
    "encoding",
    ["cp932", "utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-32", "utf-32-be", "euc_jp", "iso2022_jp"],
)
@pytest.mark.parametrize("delimiter", [",", ";", "\t", "|"])
@pytest.mark.parametrize("newline", ["\r\n", "\n", "\r"])
def test_any_characters_delimiter_and_line_end(encoding: str, delimiter: str, newline: str):
    """Unicode needs no declaration, and overrules one."""
    declared = "cp1252" if encoding.startswith("utf") else encoding
    raw = saved([HEADER, *ROWS_OF_FUNDS], delimiter, newline, encoding)
    assert read(raw, declared) == read(CLEAN.encode("cp932"))


def test_a_file_in_another_set_than_the_declared_one_is_rejected_with_line_set_and_remedy():
    [rejected] = read(CLEAN.encode("euc_jp"))
    assert rejected.problems[0].text.startswith(
        "Line 1 has a byte that is not in the character set cp932. Save"
    )


@pytest.mark.parametrize("encoding", ["cp932", "utf-8"])
@pytest.mark.parametrize("delimiter", ["^", "，", "、", "~", ":", "；", "｜", "：", "～", "#", "\x1f"])
def test_rare_delimiters(delimiter: str, encoding: str):
    """As a keyboard for Japanese writes a comma, and as programs part cells that have all other marks."""
    raw = saved([HEADER, *ROWS_OF_FUNDS], delimiter, encoding=encoding)
    assert read(raw) == read(CLEAN.encode("cp932"))


@pytest.mark.parametrize("newline", ["\x85", "\u2028"])
def test_line_ends_of_mainframes_and_of_web_pages(newline: str):
    """Only where no other stands: within a cell, they part lines of a remark."""
    rows = [HEADER, *ROWS_OF_FUNDS]
    assert read(saved(rows, newline=newline, encoding="utf-8")) == read(CLEAN.encode("cp932"))
    remarked = [[*HEADER, "備考"], *([*row, f"one{newline}two"] for row in ROWS_OF_FUNDS)]
    [message] = read(saved(remarked, encoding="utf-8"))
    assert (message.problems, message.fields["備考"]) == ((), f"one{newline}two")


def sums(rows: Table) -> list[str]:
    """Build the row of totals that a spreadsheet has below the funds' amounts."""
    return [
        f"{sum(int(row[at].replace(',', '')) for row in rows[1:]):,}" if name in AMOUNTS else ""
        for at, name in enumerate(rows[0])
    ]


AMOUNTS = ("数量", "手数料", "消費税", "受渡金額")
CHANGES: dict[str, Callable[[Table], Table]] = {
    "a title above": lambda rows: [["約定一覧 2026/11/20"], [], *rows],
    "empty rows between": lambda rows: [[], rows[0], [""] * len(rows[0]), *rows[1:], [], []],
    "a row of totals": lambda rows: [*rows, ["合計", *[""] * (len(rows[0]) - 2), "85,458,901"]],
    "averages": lambda rows: [*rows, ["平均", *sums(rows)[1:]], ["", "Average", *sums(rows)[2:]]],
    "empty columns": lambda rows: [[*row[:9], "", *row[9:], "", "", ""] for row in rows],
    "columns in another column order": lambda rows: [row[::-1] for row in rows],
    "names with spaces, in half width": lambda rows: [
        [" 取引 参照番号", *(name.replace("ファンドコード", "ﾌｧﾝﾄﾞｺｰﾄﾞ\n") for name in rows[0][1:])],
        *rows[1:],
    ],
    "spaces around all": lambda rows: [rows[0], *([f" {cell}\u3000" for cell in row] for row in rows[1:])],
    "codes in full width": lambda rows: [
        rows[0],
        *([cell.replace("7203", "７２０３").replace("F1", "Ｆ１") for cell in row] for row in rows[1:]),
    ],
    "rows without their last, empty cells": lambda rows: [[*rows[0], "備考", "通貨"], *rows[1:]],
    "a delimiter behind each row": lambda rows: [rows[0], *([*row, ""] for row in rows[1:])],
    "a header that comes again": lambda rows: [*rows, rows[0]],
    "notes below": lambda rows: [*rows, ["※数量は株数"], ["出力日時：2026/11/20 16:00"], ["出力者"]],
    "notes behind their numbers": lambda rows: [*rows, ["注2", "消費税は10%"], ["Approved:", "yes"]],
    "numbers of pages": lambda rows: [*rows, ["1/2"], ["Page 2 of 2"], ["- 2 -"], ["desk@example.com"]],
    "names in another language, too": lambda rows: [rows[0], ["Name"] * len(rows[0]), *rows[1:]],
    "a column twice": lambda rows: [[*row, row[-1], row[0]] for row in rows],
    "a column twice and once empty": lambda rows: [[*rows[0], "数量"], *([*row, ""] for row in rows[1:])],
    "how many rows there are": lambda rows: [*rows, ["件数", "2"], ["全2件"]],
    "a host's trailer": lambda rows: [["HDR", "20261120"], *rows, ["TRL", "2", "85458901"]],
    "sums without a word": lambda rows: [*rows, sums(rows)],
    "units behind the names": lambda rows: [
        [name.replace("数量", "数量［株］").replace("手数料", "手数料（円）") for name in rows[0]],
        *rows[1:],
    ],
    "cells kept as text": lambda rows: [rows[0], *([f'="{cell}"' for cell in row] for row in rows[1:])],
}


@pytest.mark.parametrize("change", CHANGES)
def test_whatever_stands_around_it(change: str):
    changed = CHANGES[change]([HEADER, *ROWS_OF_FUNDS])
    assert read(saved(changed)) == read(CLEAN.encode("cp932"))


def test_spaces_between_delimiters_and_quotes():
    quoted = [", ".join(f'"{cell}"' for cell in row) for row in (HEADER, *ROWS_OF_FUNDS)]
    for between in (", ", " ,", " , "):
        raw = "\r\n".join(quoted).replace(", ", between).encode("cp932")
        assert read(raw) == read(CLEAN.encode("cp932")), between


@pytest.mark.parametrize("encoding", ["utf-8", "cp932"])
@pytest.mark.parametrize("marks", ["''", "‘’", "“”", "””"])
def test_cells_in_other_quotes(marks: str, encoding: str):
    """Around all cells, or around those with a comma."""
    first, last = marks
    rows = [HEADER, *ROWS_OF_FUNDS]
    all_quoted = [[f"{first}{cell}{last}" for cell in row] for row in rows]
    needed = [[f"{first}{cell}{last}" if "," in cell else cell for cell in row] for row in rows]
    for quoted in (all_quoted, needed):
        for between in (",", ", "):
            raw = "\r\n".join(map(between.join, quoted)).encode(encoding)
            assert read(raw) == read(CLEAN.encode("cp932")), between


@pytest.mark.parametrize("marks", ["''", "‘’", "“”"])
def test_a_quote_within_quotes(marks: str):
    """The cells lose those around them, and keep their own."""
    first, last = marks
    rows = [HEADER, *([row[0].replace("A20261120-1", f"O{last}N-1"), *row[1:]] for row in ROWS_OF_FUNDS)]
    raw = "\r\n".join(",".join(f"{first}{cell}{last}" for cell in row) for row in rows).encode()
    assert read(raw) == read(saved(rows, encoding="utf-8"))


@pytest.mark.parametrize("marks", ["''", "‘’", "“”", "„“", '""'])
def test_one_code_in_quotes_that_are_a_part_of_its_cell(marks: str):
    first, last = marks
    quoted = [
        [f"{first}{cell}{last}" if cell in ("7203", "F1") else cell for cell in row] for row in ROWS_OF_FUNDS
    ]
    assert read(saved([HEADER, *quoted], encoding="utf-8")) == read(CLEAN.encode("cp932"))


def test_the_rejection_of_unknown_columns_shows_them_as_they_are():
    """Also where the client's mapping has other characters."""
    [message] = read("発注番号,銘柄\r\n1,7203\r\n".encode())
    assert message.problems[0].value == "発注番号,銘柄"


def test_an_apostrophe_is_a_quote_only_around_a_whole_cell():
    rows = [[*HEADER, "備考"], *([*row, "it's 'fine', he said"] for row in ROWS_OF_FUNDS)]
    quoted = [[f"'{cell.replace(chr(39), 2 * chr(39))}'" for cell in row] for row in rows]
    raw = "\r\n".join(map(",".join, quoted)).encode()
    assert read(raw) == read(saved(rows))


@pytest.mark.parametrize("encoding", ["cp932", "utf-8-sig"])
def test_one_damaged_character_spoils_its_own_trade(encoding: str):
    """The declaration or the byte order mark says in which characters the rest is."""
    others = [[cell.replace("A20261120-1", "A20261120-2") for cell in row] for row in ROWS_OF_FUNDS]
    raw = saved(
        [[*HEADER, "備考"], *([*row, "午後の注文"] for row in (*ROWS_OF_FUNDS, *others))], encoding=encoding
    )
    last = "文\r\n".encode(encoding.removesuffix("-sig"))
    first, second = read(raw[: raw.rindex(last)] + last[:1] + b"\r\n")
    assert first.problems == ()
    assert {problem.field for problem in second.problems} == {"備考"}


BELOW: dict[str, tuple[Callable[[Table], list[str]], str]] = {
    "numbers that are no sums": (lambda rows: [*sums(rows)[:-1], "1"], "not the sums of their columns"),
    "more rows than there are": (lambda _: ["件数", "3"], "counts 3 rows, but there are 2 above it"),
    "a trailer with more rows": (lambda _: ["TRL", "7"], "counts 7 rows, but there are 2 above it"),
    "a trailer with one more row": (lambda _: ["T", "3"], "If it counts the header or itself too, tell"),
    "other columns": (lambda rows: rows[0][::-1], "in another column order"),
    "thousands of yen": (lambda rows: ["", *["千円"] * (len(rows[0]) - 1)], "figures in thousands"),
    "footnote with a unit": (lambda _: ["※数量は千株単位"], "figures in thousands"),
}


@pytest.mark.parametrize("below", BELOW)
def test_a_footer_that_shows_a_loss_rejects_the_file(below: str):
    make, text = BELOW[below]
    rows = [HEADER, *ROWS_OF_FUNDS]
    [message] = read(saved([*rows, make(rows)]))
    assert (message.fields, text in message.problems[0].text) == ({}, True)


@pytest.mark.parametrize(
    ("raw", "kind"),
    [
        (b"<html><table><tr><td>1</td></tr></table></html>", "a web page"),
        (b'\xef\xbb\xbf<?xml version="1.0"?>\n<Workbook xmlns="x">', "an XML spreadsheet"),
        (b"%PDF-1.7", "a PDF document"),
        (b'[\n {"ref": 1}]', "JSON"),
        (b'<?xml version="1.0"?><Trades/>', "an XML document"),
        (b"\xff\xd8\xff\xe0\0\x10JFIF", "a picture"),
        (b"7z\xbc\xaf\x27\x1c", "compressed"),
    ],
)
def test_a_file_of_another_kind_says_what_it_is(raw: bytes, kind: str):
    [message] = read(raw)
    assert kind in message.problems[0].text


def test_a_moved_cell_is_not_taken_for_an_empty_column():
    """A thousands separator without quotes shifts the row: nobody knows which cells are meant."""
    rows = [HEADER, ROWS_OF_FUNDS[0], [*ROWS_OF_FUNDS[1][:9], "10", "000", *ROWS_OF_FUNDS[1][10:]]]
    [message] = read(saved(rows))
    assert [problem.field for problem in message.problems] == ["row"]


def test_a_delimiter_too_many_does_not_push_amounts_under_other_names():
    """The empty remark behind them would make room: the commission would be the gross amount."""
    at = HEADER.index("約定代金")
    pushed = [*ROWS_OF_FUNDS[1][:at], "", *ROWS_OF_FUNDS[1][at:], ""]
    [message] = read(saved([[*HEADER, "備考"], [*ROWS_OF_FUNDS[0], ""], pushed]))
    assert [problem.field for problem in message.problems] == ["row"]


def test_a_name_that_was_damaged_costs_nothing_where_nothing_stands_below():
    """A row that takes a trade back leaves most columns empty."""
    header = [*HEADER[:2], "元参照番号", *HEADER[2:]]
    row = ["2", "取消", "1", "", "19999", *[""] * (len(header) - 5)]
    raw = saved([header, row])
    [message] = read(raw.replace("ァ".encode("cp932"), b"\x83?"))
    assert (message.problems, message.fields["元参照番号"]) == ((), "1")


@pytest.mark.parametrize("mark", [codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE, codecs.BOM_UTF8])
def test_a_mark_with_nothing_behind_it_is_an_empty_file(mark: bytes):
    [message] = read(mark)
    assert message.problems


def workbook(rows: Table, *others: Table) -> bytes:
    """A sheet as somebody fills it: dates are dates, numbers are numbers."""
    book = openpyxl.Workbook()
    for number, table in enumerate((*others, rows)):
        sheet = book.create_sheet(f"{number}", number)
        for row in table:
            sheet.append([in_excel(cell) for cell in row])
    raw = io.BytesIO()
    book.save(raw)
    return raw.getvalue()


def in_excel(cell: str) -> object:
    if cell.count("/") == len("//"):
        return datetime.strptime(cell, "%Y/%m/%d")  # noqa: DTZ007 - a spreadsheet knows no zones
    plain = cell.replace(",", "")
    return float(plain) if plain.replace(".", "").isdecimal() else cell


def test_a_workbook_says_the_same():
    """Beside another sheet, with a title and an empty row above."""
    other = [["備考"], ["F1", "F2"]]
    found = read(workbook([["約定一覧"], [], HEADER, *ROWS_OF_FUNDS], other))
    assert found == read(ungrouped())


def ungrouped() -> bytes:
    """The sample without separators of thousands, which a sheet shows and does not keep."""
    rows = [[c.replace(",", "") for c in row] for row in ROWS_OF_FUNDS]
    return saved([HEADER, *rows])


@pytest.mark.parametrize(
    ("raw", "cause"),
    [
        (b"PK\x03\x04 and nothing that belongs to it", "is damaged"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", "has a password, or is damaged"),
    ],
)
def test_a_workbook_that_cannot_be_read_says_why(raw: bytes, cause: str):
    [message] = read(raw)
    [problem] = message.problems
    assert cause in problem.text


def merged(*trades: Table) -> Table:
    """Rows as merged cells become text: what is about a block trade stands in its first row alone."""
    at = HEADER.index("ファンドコード")
    return [
        HEADER,
        *(row if not n else [*[""] * at, *row[at:]] for rows in trades for n, row in enumerate(rows)),
    ]


def second_trade(**cells: str) -> Table:
    """The same funds in another block trade, with other cells in some columns."""
    changed = {"取引参照番号": "A20261120-2", **cells}
    return [
        [changed.get(name, cell) for name, cell in zip(HEADER, row, strict=True)] for row in ROWS_OF_FUNDS
    ]


@pytest.mark.parametrize("codes", [("F1", "F2"), ("10001", "10002")])
def test_a_block_trade_that_stands_in_its_first_row_alone(codes: tuple[str, str]):
    """Also where codes are numbers, and a block trade counts once in the sums below."""
    clean = [[cell.replace("F1", codes[0]).replace("F2", codes[1]) for cell in row] for row in ROWS_OF_FUNDS]
    other = [["A20261120-2", *row[1:]] for row in clean]
    total = sums([HEADER, *clean, *other])
    total[HEADER.index("合計数量")] = "60,000"
    found = read(saved(merged(clean, other)))
    assert (len(found), found) == (2, read(saved([HEADER, *clean, *other])))
    assert read(saved([*merged(clean, other), total])) == found


def test_a_row_about_the_block_trade_alone_above_its_funds():
    """Also where spreadsheets leave out the last, empty cells of the rows below."""
    at = HEADER.index("ファンドコード")
    head = [*ROWS_OF_FUNDS[0][:at], *[""] * (len(HEADER) - at)]
    assert read(saved([HEADER, head, *ROWS_OF_FUNDS])) == read(CLEAN.encode("cp932"))
    rows = [[*row[at:], *row[:at]] for row in (HEADER, head)] + [row[at:] for row in ROWS_OF_FUNDS]
    assert read(saved(rows)) == read(CLEAN.encode("cp932"))


def test_a_row_of_another_trade_without_its_reference_is_rejected():
    """The gap is no merged cell: the trade above has another security."""
    [refused] = read(saved(merged(ROWS_OF_FUNDS, second_trade(取引参照番号="", 銘柄コード="6758"))))
    assert refused.fields == {}
    assert [(one.field, one.line) for one in refused.problems] == [("取引参照番号", 4), ("取引参照番号", 5)]


def test_marks_of_sounds_that_stand_apart():
    """As macOS stores them: an order of グループ is one, however it is written."""
    plain = CLEAN.replace("ORDER", "グループ")
    assert read(unicodedata.normalize("NFD", plain).encode()) == read(plain.encode())


def test_a_column_with_the_name_of_another_and_other_values_is_refused():
    rows = [HEADER, *ROWS_OF_FUNDS]
    [message] = read(
        saved([[*row, row[1 - len(row)]] if n else [*row, "数量"] for n, row in enumerate(rows)])
    )
    assert [(one.field, "different values" in one.text) for one in message.problems] == [("数量", True)]


def test_a_line_with_a_code_alone_may_be_a_trade_that_was_cut_off():
    """The line is reported in one sentence, and not by each field that it lacks."""
    *sound, odd = read(saved([HEADER, *ROWS_OF_FUNDS, ["A20261120-2"]]))
    assert sound == list(read(CLEAN.encode("cp932")))
    [problem] = odd.problems
    assert (problem.value, problem.line, "delete it if it is a note" in problem.text) == (
        "A20261120-2",
        4,
        True,
    )


@pytest.mark.parametrize("at", [1, 2])
def test_trades_above_the_names_of_the_columns_are_never_lost(at: int):
    """As where somebody has sorted the list with its header. A title above it stays one."""
    rows = [*ROWS_OF_FUNDS[:at], HEADER, *ROWS_OF_FUNDS[at:]]
    taken_back = [[f"A{n}", "取消", *["", "19999"], *[""] * (len(HEADER) - 4)] for n in range(2)]
    for list_ in (rows, [taken_back[0], HEADER, taken_back[1]]):
        [message] = read(saved(list_))
        assert (message.fields, "put the header above" in message.problems[0].text) == ({}, True)


def test_a_second_list_behind_the_last_row():
    """Files were put together, and the first has no line end. Its last row alone is lost, and reported."""
    first, second = (
        saved([[*HEADER, "備考"], *([*row, "a remark"] for row in rows)])
        for rows in (ROWS_OF_FUNDS, second_trade())
    )
    spoilt, sound = read(first.rstrip() + second)
    assert "Another list begins within this row" in spoilt.problems[0].text
    assert (sound.fields["取引参照番号"], sound.problems) == ("A20261120-2", ())


def test_the_mark_of_utf_8_before_other_characters():
    [rejected] = read(codecs.BOM_UTF8 + CLEAN.encode("cp932"))
    assert "not in the character set utf-8" in rejected.problems[0].text
