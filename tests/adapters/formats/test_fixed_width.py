"""Files of fixed width: they are read as meant, and a file that may lack records is not used."""

import re
import tomllib
from collections.abc import Callable
from decimal import Decimal
from io import BytesIO
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from pydantic import ValidationError
from scenes.messages.drafted_mappings import draft
from scenes.messages.mapping_scene import GIVEN

from adapters.format import NativeMessage
from adapters.formats.fixed_width.format import FixedWidthFormat
from adapters.formats.fixed_width.layout import LINE, ROWS, FieldOfRecord, FixedWidthLayout
from adapters.formats.fixed_width.sections import SectionedFixedWidth
from adapters.formats.fixed_width.settings import FixedWidthSettings
from adapters.formats.fixed_width.values import format_field, parse_field
from adapters.mapping.file import MappingFile, load_mapping
from adapters.mapping.mapping import read_native, write_native
from canonical.problems import Rule
from node.onboarding.mapping_tools.stated_table import read_stated_table
from scripts.manual_sections import read_section

PAGE = Path(__file__).parents[3] / "docs" / "integrators" / "mappings.md#fixed-width-files"


def on_page(language: str) -> list[str]:
    """Return the code blocks of the integrators' page."""
    return re.findall(rf"```{language}\n(.*?)```", read_section(PAGE), re.DOTALL)


def layouts() -> list[dict]:
    return [{"name": "orders", **tomllib.loads(each)["layout"]} for each in on_page("toml")]


@pytest.fixture(scope="module")
def layout() -> dict:
    """The layout on the page for integrators, as they would copy it."""
    return layouts()[0]


@pytest.fixture(scope="module")
def codec(layout: dict) -> FixedWidthFormat:
    return FixedWidthFormat(FixedWidthLayout.model_validate(layout))


HEADER = b"H20261120".ljust(60)
FIRST = b"DA1      72030000200000002845500005697260A".ljust(60)
SECOND = b"DA1      72030000100000002845500002848630}".ljust(60)
TRAILER = b"T0000020000000030000".ljust(60)


def test_the_documented_example_is_read(codec: FixedWidthFormat):
    [message] = codec.decode(b"\r\n".join([HEADER, FIRST, SECOND, TRAILER, b""]))
    assert message.problems == ()
    assert (message.fields["header"], message.fields["ref"]) == ({"day": "20261120"}, "A1")
    price = {"ref": "A1", "code": "7203", "price": "2845.5"}
    assert message.fields[ROWS] == [
        {LINE: "2", **price, "quantity": "20000", "net": "56972601"},
        {LINE: "3", **price, "quantity": "10000", "net": "-28486300"},
    ]


@pytest.mark.parametrize("end", [b"", b"\n", b"\r\n", b"\r"])
def test_any_line_end_and_none(codec: FixedWidthFormat, end: bytes):
    records = [HEADER, FIRST, SECOND, TRAILER]
    expected = codec.decode(b"\r\n".join(records))
    assert codec.decode(end.join(records)) == expected
    assert codec.decode(end.join([*records, b""])) == expected
    if end:  # an editor cuts the spaces at the end of each line
        assert codec.decode(end.join(record.rstrip() for record in records)) == expected


@pytest.mark.parametrize(
    ("records", "rule", "cause"),
    [
        ([HEADER, FIRST, TRAILER], Rule.SUM, "records of the trailer is 2, but the details give 1"),
        (
            [HEADER, FIRST.replace(b"000020000", b"0000200OO"), SECOND, TRAILER],
            Rule.SUM,
            "Look at record 2 first: its quantity is '0000200OO'",
        ),
        ([HEADER, FIRST, SECOND], Rule.STRUCTURE, "last record must be the only trailer"),
        ([FIRST, SECOND, TRAILER], Rule.STRUCTURE, "first record must be the only header"),
        ([HEADER, FIRST, b"X" * 60, TRAILER], Rule.STRUCTURE, "Record 3 has an unknown record type"),
        ([HEADER, FIRST + b"7", SECOND, TRAILER], Rule.STRUCTURE, "Record 2 has 61 bytes; each must have 60"),
        ([], Rule.EMPTY, "no details"),
    ],
)
def test_a_file_that_may_lack_records_is_refused_whole(
    codec: FixedWidthFormat, records: list[bytes], rule: Rule, cause: str
):
    [message] = codec.decode(b"\n".join(records))
    [problem] = message.problems
    assert (message.fields, problem.rule) == ({}, rule)
    assert cause in problem.text


def test_a_wrong_field_is_reported_with_its_record(codec: FixedWidthFormat):
    raw = b"\n".join([HEADER, FIRST.replace(b"000020000", b"0000200OO"), SECOND, TRAILER])
    [message] = codec.decode(raw.replace(b"0000000030000", b"0000000010000"))
    assert [(one.field, one.value, one.line) for one in message.problems] == [("quantity", "0000200OO", 2)]


def prices(*cells: str, encoding: str = "cp932") -> list[str]:
    """Read a file with these prices, and return each price or its problems."""
    fields = [{"name": "price", "bytes": 8, "kind": "number", "decimals": 2}]
    records = [{"role": "detail", "fields": fields}]
    layout = FixedWidthLayout(name="prices", record_bytes=8, encoding=encoding, records=records)
    found = FixedWidthFormat(layout).decode("".join(cells).encode(encoding))
    return [" ".join(each.text for each in one.problems) or one.fields["price"] for one in found]


@pytest.mark.parametrize("encoding", ["cp932", "cp037"])
@pytest.mark.parametrize("text", ["0028455 ", " 0028455", "002 8455", "002 845 "])
def test_a_number_that_has_moved_is_no_number(text: str, encoding: str):
    """An editor has taken a character out before it, or put one in, and cut or filled up the record."""
    assert prices(text, "00284550", "     050", "284550  ", encoding=encoding) == [
        "Zeros and spaces in one number: an earlier field is probably a character too short or too long.",
        *("2845.5", "0.5", "2845.5"),
    ]


@pytest.mark.parametrize("encoding", ["cp932", "cp037"])
@pytest.mark.parametrize(("plus", "minus"), [(" 0284550", "-0284550"), ("0284550 ", "0284550-")])
def test_a_space_in_the_place_of_a_sign_is_a_plus(plus: str, minus: str, encoding: str):
    """So COBOL writes `-9(7)` and `9(7)-`."""
    assert prices(plus, encoding=encoding) == ["2845.5"]
    assert prices(plus, minus, plus, encoding=encoding) == ["2845.5", "-2845.5", "2845.5"]


NUMBERS = st.decimals(-(10**9), 10**9, places=2)


@given(NUMBERS, st.sampled_from(["number", "zoned", "packed"]), st.sampled_from(["cp932", "cp037"]))
def test_numbers_are_read_back(number: Decimal, kind: str, encoding: str):
    """In every way of writing them, with the point left out."""
    field = FieldOfRecord(name="x", bytes=13, kind=kind, decimals=2)
    text = f"{number:f}".rstrip("0").rstrip(".") if number else "0"
    raw, holds = format_field(text, field, encoding)
    assert (len(raw), holds, parse_field(raw, field, encoding)) == (13, True, text)


def test_a_value_that_does_not_fit_is_never_truncated(codec: FixedWidthFormat):
    """Half a number would be another one."""
    message = NativeMessage(
        "orders", {"ref": "A1", "code": "72030", "quantity": "1234567890", "price": "1.005"}
    )
    assert {loss.field for loss in codec.losses([message])} == {"code", "quantity", "price"}
    detail = codec.encode([message]).split(b"\r\n")[1]
    assert detail.startswith(b"DA1      ****" + b"*" * 18)


def test_a_cobol_record_of_a_japanese_mainframe():
    """The last layout of the page: EBCDIC, a packed price, and nothing between the records."""
    codec = FixedWidthFormat(FixedWidthLayout.model_validate(layouts()[1]))
    name = "ﾄﾖﾀ自動車"
    messages = [
        NativeMessage("orders", {"ref": ref, "name": name, "quantity": "-1300", "price": "2845.5"})
        for ref in ("A1", "A2")
    ]
    raw = codec.encode(messages)
    assert raw[:38].hex() == ("c1f140404040404095ac910e45c345e446530f40404040404040f0f0f0f1f3f0d0028455000c")
    assert [one.fields["name"] for one in codec.decode(raw)] == [name, name]
    assert codec.losses(messages) == []


@pytest.mark.parametrize("number", ["0", "-1", "-32767", "32767"])
def test_binary_numbers(number: str):
    field = FieldOfRecord(name="x", bytes=2, kind="binary")
    assert parse_field(format_field(number, field, "cp930")[0], field, "cp930") == number
    assert format_field("32768", field, "cp930") == (b"\x80\0", False)


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"record_bytes": 40}, "record_bytes is 40"),
        ({"group_by": ["reference"]}, "no field reference"),
        ({"shared": ["price"], "group_by": []}, "`shared` needs group_by"),
    ],
)
def test_a_layout_that_is_at_odds_says_so(layout: dict, change: dict, cause: str):
    with pytest.raises(ValidationError, match=cause):
        FixedWidthLayout.model_validate(layout | change)


FAMILIES = on_page("text")[0].replace("\n", "\r\n").encode()


@pytest.fixture(scope="module")
def families() -> tuple[MappingFile, SectionedFixedWidth]:
    """The mapping that the page links, for blocks with the funds behind them."""
    mapping = load_mapping(PAGE.with_name("parent_records.toml"))
    codec = FixedWidthSettings().codec(mapping.message, mapping.layout)
    assert isinstance(codec, SectionedFixedWidth)
    return mapping, codec


def test_blocks_with_their_funds_behind_them_are_read_and_written(families: tuple):
    """The page's file says two trades; written again, it is the same file, with its counts and totals."""
    mapping, codec = families
    reads = [read_native(mapping, (one,), GIVEN) for one in codec.decode(FAMILIES)]
    assert [one.problems for one in reads] == [(), ()]
    messages = [message for one in reads for message in one.messages]
    split = [[(each.account.code, each.quantity) for each in one.allocations] for one in messages]
    assert split == [[("F1", 20_000), ("F2", 10_000)], [("F1", 5_000)]]
    out = [native for one in messages for native in write_native(mapping, one, {})]
    records = codec.encode(out).split(b"\r\n")
    assert [record.rstrip() for record in records] == FAMILIES.split(b"\r\n")


SAVED: dict[str, Callable[[str], bytes]] = {
    "an empty line at its end": lambda text: f"{text}\n\n".encode(),
    "a line of spaces at its end": lambda text: f"{text}\n   \n".encode(),
    "a byte order mark": lambda text: text.encode("utf-8-sig"),
    "UTF-16": lambda text: text.encode("utf-16"),
    "spaces behind the records": lambda text: text.replace("\n", "   \n").encode(),
    "no spaces at its end": lambda text: text.rstrip().encode(),
    "no spaces at the end of any line": lambda text: re.sub(" +\n", "\n", text).encode(),
}


@pytest.mark.parametrize("how", SAVED)
def test_a_file_that_an_editor_has_saved_says_the_same(families: tuple, how: str):
    codec = families[1]
    raw = codec.encode(codec.decode(FAMILIES)).replace(b"\r\n", b"\n")
    assert codec.decode(SAVED[how](raw.decode())) == codec.decode(raw)


def test_a_file_without_a_trailer_that_may_be_cut_off_is_rejected():
    record = {"role": "detail", "fields": [{"name": "ref", "bytes": 4}, {"name": "note", "bytes": 6}]}
    codec = FixedWidthSettings().codec("notes", {"record_bytes": 10, "records": [record]})
    assert [one.problems for one in codec.decode(b"A001first \nA002se\n")] == [(), ()]
    [message] = codec.decode(b"A001first \nA002se")
    assert "Record 2 has 6 bytes" in message.problems[0].text


def test_a_large_file_of_blocks_is_cut_between_them(families: tuple, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("adapters.sections.SECTION_BYTES", 1)
    _, codec = families
    raw = codec.encode(codec.decode(FAMILIES))
    survey = codec.survey(BytesIO(raw))
    assert (survey.rows, len(survey.sections)) == (5, 2)
    parts = [codec.decode_section(one, raw[one.start : one.end]) for one in survey.sections]
    assert tuple(each for part in parts for each in part) == codec.decode(raw)


def test_bytes_that_imitate_a_section_are_rejected(families: tuple):
    _, codec = families
    raw = codec.encode(codec.decode(FAMILIES))
    [section] = codec.survey(BytesIO(raw)).sections
    body = raw[section.start : section.end]
    for known, content in (({}, b""), ({}, body[:5]), ({}, raw), ({"between": -99}, body)):
        [message] = codec.decode_section(section.model_copy(update={"known": section.known | known}), content)
        assert message.problems[0].text == "This is not a section of a file."


@pytest.mark.parametrize(
    ("lost", "cause"),
    [
        (b"FF2      000010000", "funds of the trailer is 3, but the details give 2"),
        (b"BA20261120-2", "blocks of the trailer is 2, but the details give 1"),
    ],
)
def test_a_file_of_blocks_that_lacks_a_record_is_refused(families: tuple, lost: bytes, cause: str):
    lines = [line for line in FAMILIES.split(b"\r\n") if not line.startswith(lost)]
    [message] = families[1].decode(b"\r\n".join(lines))
    assert cause in message.problems[0].text


def test_a_fund_before_the_first_block_belongs_to_none(families: tuple):
    header, first, fund, *others = FAMILIES.split(b"\r\n")
    [message] = families[1].decode(b"\r\n".join([header, fund, first, *others]))
    assert message.problems[0].text.startswith("Record 2 is a detail without a parent before it")


def test_a_parent_that_counts_otherwise_spoils_its_own_trade(families: tuple):
    first, second = families[1].decode(FAMILIES.replace(b"199990020030000", b"199990030030000"))
    assert [(each.field, each.value, each.line) for each in first.problems] == [("funds", "3", 2)]
    assert second.problems == ()


FIELDS = """レコード,項目名,バイト数,属性,説明
ヘッダー,区分,1,X,
ヘッダー,送信者,7,X,
親,区分,1,X,
親,取引参照番号,12,X,
親,売買区分,1,X,B:買 S:売
親,銘柄コード,4,X,
親,約定日,8,9,
親,受渡日,8,9,
親,証券会社コード,5,X,
親,ファンド数,3,9,
親,合計数量,7,9(7),
親,約定単価,8,9(6)V99,
明細,区分,1,X,
明細,ファンドコード,8,X,
明細,数量,9,9(9),
トレーラー,区分,1,X,
トレーラー,取引件数,6,9(6),
トレーラー,明細件数,6,9(6),
トレーラー,数量合計,12,9(12),
"""


def test_a_first_mapping_for_blocks_with_their_funds(families: tuple, tmp_path: Path):
    """From the client's own list of fields; it reads what the mapping on the page reads."""
    new = load_mapping(
        Path(draft(tmp_path, FAMILIES, "ignored", "ignored", "JPY", "irrelevant", fields=FIELDS.encode()))
    )
    trailer = new.layout["records"][-1]
    assert trailer["counts"] == {"取引件数": "parent", "明細件数": "detail"}
    assert trailer["totals"] == {"数量合計": "数量"}
    mapping, codec = families
    told = [read_native(mapping, (one,), GIVEN).messages for one in codec.decode(FAMILIES)]
    own = [one.result.messages for one in read_stated_table(FAMILIES, new)]
    looked_up = {"broker": True, "investor": True, "terms": {"instrument"}}
    assert [[one.model_dump(exclude=looked_up) for one in each] for each in own] == [
        [one.model_dump(exclude=looked_up) for one in each] for each in told
    ]
