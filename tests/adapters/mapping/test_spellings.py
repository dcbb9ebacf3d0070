"""The samples, saved and edited as people and their programs do it: the same trade, or the cause is named."""

import csv
import io
import json
from collections.abc import Callable
from functools import cache

import pytest
from scenes.messages.mapping_scene import codec, given_for, mapping, read_with_mapping, sample

from adapters.formats.delimited.settings import DelimitedSettings
from adapters.mapping.file import MappingFile
from adapters.mapping.mapping import read_native
from canonical.problems import Problem
from node.consortium.setup.package_data import shared_folder

MAPPING = "delimited/allocations"
SAMPLE_FILES = ("allocations", "corrected", "one_yen_off")
Table = list[list[str]]


@cache
def clean(name: str) -> str:
    return (shared_folder("conf") / "samples" / f"{name}.csv").read_bytes().decode("cp932")


def saved(rows: Table, delimiter: str = ",", encoding: str = "cp932") -> bytes:
    text = io.StringIO()
    csv.writer(text, delimiter=delimiter).writerows(rows)
    return text.getvalue().encode(encoding)


def in_row(line: int, column: str, change: Callable[[str], str]) -> Callable[[Table], Table]:
    """Another text in one cell; line 0: in each row."""

    def changed(rows: Table) -> Table:
        at = rows[0].index(column)
        return [
            [*row[:at], change(row[at]), *row[at + 1 :]] if number and line in (0, number + 1) else row
            for number, row in enumerate(rows)
        ]

    return changed


def all_numbers(change: Callable[[str], str]) -> Callable[[Table], Table]:
    return lambda rows: [[change(cell) if cell.isdecimal() else cell for cell in row] for row in rows]


def below_header(row: list[str]) -> Callable[[Table], Table]:
    return lambda rows: [rows[0], (row * len(rows[0]))[: len(rows[0])], *rows[1:]]


TAKEN: dict[str, Callable[[Table], Table]] = {
    "codes with separators": all_numbers(lambda text: f"{int(text):,}" if len(text) > 1 else text),
    "whole numbers with a point": all_numbers(lambda text: f"{text}.0"),
    "small letters in one row": in_row(2, "市場", str.lower),
    "small letters in all": in_row(0, "市場", str.lower),
    "a full stop behind a code": in_row(3, "市場", lambda text: f"{text}."),
    "a value left out where the other row has it": in_row(2, "平均単価", lambda _: ""),
    "not available where the other row has it": in_row(2, "約定日", lambda _: "n/a"),
    "same as above": in_row(3, "処理区分", lambda _: "同上"),
    "the trade of the row above": in_row(3, "取引参照番号", lambda _: "〃"),
    "a number spelt otherwise in one row": in_row(3, "平均単価", lambda text: f"{float(text):,.2f}"),
    "bold as in HTML": in_row(2, "処理区分", lambda text: f"<b>{text}</b>&nbsp;"),
    "bold as in Markdown": in_row(0, "ファンドコード", lambda text: f"**{text}**"),
    "with marks for the direction of a text": lambda rows: [
        [cell.replace("2", "\u200e2") for cell in row] for row in rows
    ],
    "a header with a soft hyphen": lambda rows: [
        [f"{name[:2]}\u00ad{name[2:]}" for name in rows[0]],
        *rows[1:],
    ],
    "a header with marks of what must be filled in": lambda rows: [
        [f"{name}＊" for name in rows[0]],
        *rows[1:],
    ],
    "a header with marks of filters": lambda rows: [[f"{name} ▼" for name in rows[0]], *rows[1:]],
    "a header with numbers": lambda rows: [[f"{n}. {name}" for n, name in enumerate(rows[0], 1)], *rows[1:]],
    "a header as text for a spreadsheet": lambda rows: [[f'="{name}"' for name in rows[0]], *rows[1:]],
    "codes kept as text by an apostrophe": all_numbers(lambda text: f"'{text}"),
    "in colour": in_row(3, "売買区分", lambda text: f"\x1b[31m{text}\x1b[0m"),
    "remarks that only people read": lambda rows: [
        [*row, "x" if n else "Remarks"] for n, row in enumerate(rows)
    ],
    "names beside the codes": lambda rows: [
        [*row, *(("トヨタ自動車", "日本株ファンド") if n else ("銘柄名", "ファンド名称"))]
        for n, row in enumerate(rows)
    ],
    "rows that are counted": lambda rows: [[str(n) if n else "No.", *row] for n, row in enumerate(rows)],
    "rows that a program counts": lambda rows: [
        [str(n - 1) if n else "", *row] for n, row in enumerate(rows)
    ],
    "each row in one cell": lambda rows: [[saved([row], encoding="utf-8").decode().strip()] for row in rows],
    "units below the header": below_header(["", "(円)", "株", "-"]),
    "what must be filled in": below_header(["必須", "任意"]),
    "a line between": below_header(["---"]),
    "copied from a chat": lambda rows: [["```csv"], *rows, ["```"]],
    "another spelling of the side": in_row(0, "売買区分", lambda _: "買付"),
    "the side in English in one row": in_row(3, "売買区分", lambda _: "Buy"),
    "a security with its name": in_row(0, "銘柄コード", lambda text: f"{text} トヨタ自動車"),
    "an end mark": lambda rows: [*rows, ["", "以上"]],
}


@pytest.mark.parametrize("change", TAKEN)
@pytest.mark.parametrize("name", SAMPLE_FILES)
def test_one_meaning_is_taken(name: str, change: str):
    rows = list(csv.reader(io.StringIO(clean(name))))
    [expected] = read_with_mapping(MAPPING, clean(name).encode("cp932"))
    [found] = read_with_mapping(MAPPING, saved(TAKEN[change](rows), encoding="utf-8"))
    assert (found.problems, found.messages) == ((), expected.messages)


def test_a_file_of_windows_in_china():
    rows = list(csv.reader(io.StringIO(clean("allocations"))))
    reader = DelimitedSettings().build_reader("allocations", mapping(MAPPING).layout, "gb18030")
    assert reader.decode(saved(rows, encoding="gbk")) == reader.decode(saved(rows, encoding="utf-8"))
    assert [read.problems for read in reader.decode(saved(rows, encoding="gbk"))] == [()]


REFUSED: dict[str, tuple[Callable[[Table], Table], tuple[str, int, str, str]]] = {
    "a price in words": (
        in_row(2, "平均単価", lambda text: f"about {text}"),
        ("平均単価", 2, "about 2845.5", "Line 3 of the same message says '2845.5'"),
    ),
    "an error of a formula": (
        in_row(3, "平均単価", lambda _: "#DIV/0!"),
        ("平均単価", 3, "#DIV/0!", "correct the cell's formula"),
    ),
    "an error in an order's number": (
        in_row(0, "注文番号", lambda _: "#N/A"),
        ("注文番号", 2, "#N/A", "correct the cell's formula"),
    ),
    "an error where the other row has the value": (
        in_row(2, "注文番号", lambda _: "#REF!"),
        ("注文番号", 2, "#REF!", "correct the cell's formula"),
    ),
    "an error in a fund's code": (
        in_row(3, "ファンドコード", lambda _: "Err:502"),
        ("ファンドコード", 3, "Err:502", "correct the cell's formula"),
    ),
    "an error in the trade's name": (
        in_row(0, "取引参照番号", lambda _: "#VALUE!"),
        ("取引参照番号", 2, "#VALUE!", "correct the cell's formula"),
    ),
    "the trade of a row above the first": (
        in_row(2, "取引参照番号", lambda _: "同上"),
        ("取引参照番号", 2, "", "does not say to which message it belongs"),
    ),
    "a column that was too narrow": (
        in_row(0, "約定日", lambda _: "########"),
        ("約定日", 2, "########", "make it wider"),
    ),
    "a rounded price": (
        in_row(0, "平均単価", lambda _: "2.85E+03"),
        ("平均単価", 2, "2.85E+03", "with all its digits"),
    ),
    "a decimal comma, or digits are missing": (
        in_row(0, "平均単価", lambda _: "2845,5"),
        ("平均単価", 2, "2845,5", "write a point before the decimals"),
    ),
    "a rate for an amount": (
        in_row(0, "手数料", lambda _: "0.1%"),
        ("手数料", 2, "0.1%", "a percentage: write the amount itself"),
    ),
    "another word for what to do": (
        in_row(0, "処理区分", lambda _: "キャンセル"),
        ("処理区分", 2, "キャンセル", "send 新規, 訂正, 取消, "),
    ),
    "an ISIN for a code": (
        in_row(0, "銘柄コード", lambda _: "JP3633400001"),
        ("銘柄コード", 2, "JP3633400001", "write the ISIN in its own field"),
    ),
    "struck out": (
        in_row(0, "売買区分", lambda text: f"<s>{text}</s>"),
        ("売買区分", 2, "<s>買</s>", "not one of 買, 売"),
    ),
    "a fee that no column of the mapping has": (
        lambda rows: [[*row, "300" if n else "保管手数料"] for n, row in enumerate(rows)],
        ("保管手数料", 1, "保管手数料", "remove it or correct its name"),
    ),
    "a fee in a column without a name": (
        lambda rows: [["300" if n else "", *row] for n, row in enumerate(rows)],
        ("file", 1, "", "remove it or correct its name"),
    ),
}


@pytest.mark.parametrize("change", REFUSED)
def test_an_ambiguous_row_is_rejected_with_advice(change: str):
    """The refusal has the column, the line and the value, and says what to do."""
    make, (column, line, value, advice) = REFUSED[change]
    rows = list(csv.reader(io.StringIO(clean("allocations"))))
    problem = first_problem(MAPPING, saved(make(rows)))
    assert (problem.field, problem.line, problem.value) == (column, line, value)
    assert advice in problem.text


def first_problem(mapping: str, raw: bytes) -> Problem:
    [read] = read_with_mapping(mapping, raw)
    return read.problems[0]


def in_json(**changes: object) -> bytes:
    """A trade in an asset manager's own JSON, with other values."""
    tree = json.loads(sample("json/trades/two-funds")[1])
    tree["trades"][0] |= changes
    return json.dumps(tree).encode()


def test_codes_in_a_client_s_own_json():
    """A program that knows numbers alone writes 7203.0, and a person Buy."""
    [expected] = read_with_mapping("json/trades", in_json(venue="XTKS"))
    [found] = read_with_mapping(
        "json/trades", in_json(venue="xtks", security=7203.0, broker="brkajpjt", side="Buy", action="NEW.")
    )
    assert (found.problems, found.messages) == ((), expected.messages)


def test_a_currency_in_small_letters_and_pence():
    """GBp is a hundredth of GBP."""
    [expected], [found] = (
        read_with_mapping("json/trades", in_json()),
        read_with_mapping("json/trades", in_json(currency="jpy")),
    )
    assert (found.problems, found.messages) == ((), expected.messages)
    [in_pence] = read_with_mapping("json/trades", in_json(currency="GBp"))
    price, yen = in_pence.messages[0].block.price, expected.messages[0].block.price
    assert (price.value * 100, price.currency) == (yen.value, "GBP")


NO_VALUE = ("NULL", "null", "\\N", "nan", "None", "N/A", "なし", "-", "―")
MAY_LACK = (
    "元参照番号",
    "注文番号",
    "証券会社BIC",
    "ISIN",
    "市場",
    "明細番号",
    "単価",
    "決済場所",
    "決済指図番号",
)


@pytest.mark.parametrize("word", NO_VALUE)
def test_a_word_for_no_value_is_none(word: str):
    """Databases and people write one into each empty cell. None is an order's number or a market."""
    rows = list(csv.reader(io.StringIO(clean("allocations"))))
    own = [at for at, name in enumerate(rows[0]) if name not in MAY_LACK]
    kept = [[row[at] for at in own] for row in rows]

    def with_cells(text: str) -> bytes:
        return saved(
            [[*row, *([text] * len(MAY_LACK) if number else MAY_LACK)] for number, row in enumerate(kept)]
        )

    [expected], [found] = (
        read_with_mapping(MAPPING, with_cells("")),
        read_with_mapping(MAPPING, with_cells(word)),
    )
    assert (found.problems, found.messages) == ((), expected.messages)


def test_a_word_for_no_value_is_one_where_the_mapping_says_so():
    """A client's own codes may be + and -."""
    changed = mapping(MAPPING).model_dump(exclude_unset=True)
    [side] = [rule for rule in changed["field"] if rule["at"] == ("売買区分",)]
    side["codes"] = {"+": "buy", "-": "sell"}
    rows = in_row(0, "売買区分", lambda _: "-")(list(csv.reader(io.StringIO(clean("allocations")))))
    decoded = codec(MAPPING).decode(saved(rows))
    found = read_native(MappingFile.model_validate(changed), decoded, given_for(MAPPING))
    assert found.document["terms"]["side"] == "sell"


@pytest.mark.parametrize("word", ["null", "N/A"])
def test_a_word_for_no_value_in_a_client_s_own_json(word: str):
    [expected], [found] = (
        read_with_mapping("json/trades", in_json()),
        read_with_mapping("json/trades", in_json(venue=word, currency=word)),
    )
    assert (found.problems, found.messages) == ((), expected.messages)


@pytest.mark.parametrize("day", ["2026/11/20", "20.11.2026", "20 Nov 2026", "20-Nov-26"])
def test_a_date_in_a_client_s_own_json(day: str):
    [expected], [found] = (
        read_with_mapping("json/trades", in_json()),
        read_with_mapping("json/trades", in_json(tradeDate=day)),
    )
    assert (found.problems, found.messages) == ((), expected.messages)


@pytest.mark.parametrize("value", [{"code": "basic"}, ["basic"]])
def test_an_object_where_a_text_is_expected_is_no_missing_field(value: object):
    """Nothing is read in its place, whether the mapping needs the field or not."""
    problem = first_problem("json/trades", in_json(orderFormat=value))
    assert (problem.field.removesuffix("[1]"), problem.value) == ("orderFormat", "basic")
    assert "one value is expected" in problem.text
