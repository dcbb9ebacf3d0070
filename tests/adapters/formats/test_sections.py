"""A large CSV file read a section at a time says what it says read whole, or is refused with the cause."""

import io
import tomllib
from pathlib import Path
from typing import Any

import pytest

from adapters import sections
from adapters.formats.delimited.format import DelimitedFormat
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.fixed_width import sections as fixed_width_sections
from adapters.formats.fixed_width.settings import FixedWidthSettings
from adapters.sections import FileSurvey, SectionedFormat, pack_section, unpack_section

HERE = Path(__file__).parents[2]
GOLDEN = sorted((HERE / "golden/delimited").glob("*/message.*"))
BROKEN = sorted((HERE / "broken/delimited").glob("*.csv"))
DIGEST = "d" * 64

COLUMNS = ("銘柄", "参照番号", "売買", "数量", "備考")
ROWS = "".join(f"72{n % 7:02},T{n // 3},買,{n},{'株' * (n % 5)}\n" for n in range(300))


@pytest.fixture(autouse=True)
def tiny_sections(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sections, "SECTION_BYTES", 500)


def codec(charset: str = "", **settings: Any) -> DelimitedFormat:
    usual = {"name": "trades", "columns": COLUMNS, "group_by": ("参照番号",), "shared": ("売買",)}
    return DelimitedFormat(DelimitedLayout.model_validate({**usual, **settings}), charset)


def settings_in(file: Path) -> dict[str, Any]:
    return tomllib.loads(file.read_text("utf-8"))


def assert_says_the_same(made: SectionedFormat, raw: bytes) -> FileSurvey:
    """Read both ways, where the file can be cut; each message stands in one section, in order."""
    file = io.BytesIO(raw)
    survey, found = made.survey(file), []
    for each in survey.sections:
        section, body = unpack_section(pack_section(each, file, DIGEST))
        assert section is not None
        assert (section.file, section.first) == (DIGEST, len(found))
        found += made.decode_section(section, body)
    if survey.sections:
        assert tuple(found) == made.decode(raw)
        assert sum(each.rows for each in survey.sections) == survey.rows
    return survey


@pytest.mark.parametrize(
    "encoding",
    ["cp932", "utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "euc_jp", "iso2022_jp"],
)
@pytest.mark.parametrize("end", ["\r\n", "\n", "\r"])
@pytest.mark.parametrize("delimiter", [",", "\t"])
def test_however_it_was_saved(encoding: str, end: str, delimiter: str):
    """Characters, line ends and delimiters are those of the whole file, also where no header stands."""
    text = ("売買一覧\n\n" + ",".join(COLUMNS) + ",\n" + ROWS + "\n合計,,,999,\n").replace(",", delimiter)
    made = codec("cp1252" if encoding.startswith("utf") else encoding)
    survey = assert_says_the_same(made, text.replace("\n", end).encode(encoding))
    assert (len(survey.sections) > 5, survey.rows) == (True, 300)


@pytest.mark.parametrize("file", [*GOLDEN, *BROKEN], ids=lambda file: f"{file.parent.name}-{file.stem}")
def test_odd_files_too(file: Path):
    """Titles, quotes over several lines, wrong rows: no answer shows how a file was read."""
    own = file.with_suffix(".toml")
    settings = settings_in(file.parent / "layout.toml") | (settings_in(own) if own.exists() else {}).get(
        "layout", {}
    )
    assert_says_the_same(DelimitedFormat(DelimitedLayout.model_validate(settings)), file.read_bytes())


def test_rows_that_a_program_counts():
    """The column with their numbers has no name."""
    counted = "".join(f"{n},{row}\n" for n, row in enumerate(ROWS.splitlines()))
    survey = assert_says_the_same(codec(), f",{','.join(COLUMNS)}\n{counted}".encode())
    assert survey.rows == len(ROWS.splitlines())


def test_a_column_with_the_name_of_another():
    """The column is ignored if it has the same value in every row; otherwise the file is rejected."""
    lines = ROWS.splitlines()
    twice = "".join(f"{line},{line.split(',')[0]}\n" for line in lines)
    head = ",".join((*COLUMNS, COLUMNS[0]))
    assert assert_says_the_same(codec(), f"{head}\n{twice}".encode()).rows == len(lines)
    assert codec().survey(io.BytesIO(f"{head}\n{twice}7201,T100,買,1,,7202\n".encode())) == FileSurvey()


def test_footer_totals_are_checked_in_a_large_file_too():
    """The sum of 300 rows, and their number: the file is read a second time for them alone."""
    whole = f"{','.join(COLUMNS)}\n{ROWS},,,{sum(range(300))},\n全300件,,,,\n"
    assert assert_says_the_same(codec(), whole.encode()).rows == 300
    for wrong in (whole.replace(",,,44850,", ",,,44851,"), whole.replace("全300件", "全301件")):
        assert codec().survey(io.BytesIO(wrong.encode())) == FileSurvey()
        [message] = codec().decode(wrong.encode())
        assert (message.fields, len(message.problems)) == ({}, 1)


def test_a_trade_in_its_first_row_alone_is_never_cut():
    """The trade's other rows begin with the fund, or say that the reference is that of the row above."""
    lines = [line.split(",") for line in ROWS.splitlines()]
    for left_out in ("", "同上"):
        once = [
            ",".join([row[0], row[1] if not n % 3 else left_out, *row[2:]]) for n, row in enumerate(lines)
        ]
        text = "\n".join([",".join(COLUMNS), *once, ""])
        made = codec(continued_by="数量")
        survey = assert_says_the_same(made, text.encode())
        assert (len(survey.sections) > 5, len(made.decode(text.encode()))) == (True, 100)
    without_names = "\n".join([*once, ""]).encode()
    assert len(assert_says_the_same(codec(header=False), without_names).sections) > 5


def test_a_large_file_is_unicode_only_if_all_of_it_is():
    """Its first accent stands far down."""
    rows = "".join(f"7203,T{n},B,1,x\n" for n in range(6_000)) + "7203,T,B,1,Crédit\n"
    made = codec("cp1252", header=False)
    for encoding in ("cp1252", "utf-8"):
        assert len(assert_says_the_same(made, rows.encode(encoding)).sections) > 1
        assert "Crédit" in str(made.decode(rows.encode(encoding))[-1].fields)


RECORD = {"name": "orders", "record_bytes": 24, "group_by": ["trade"], "shared": ["side"]}
DETAIL = """
[[records]]
role = "header"
starts = "H"
fields = [{ name = "sent", bytes = 8, at = 2 }]
[[records]]
role = "detail"
starts = "D"
[[records.fields]]
name = "trade"
bytes = 6
at = 2
[[records.fields]]
name = "side"
bytes = 1
[[records.fields]]
name = "shares"
bytes = 9
kind = "number"
[[records]]
role = "trailer"
starts = "T"
counts = "count"
totals = { all = "shares" }
[[records.fields]]
name = "count"
bytes = 6
at = 2
kind = "number"
[[records.fields]]
name = "all"
bytes = 12
kind = "number"
"""


def fixed_width(encoding: str = "cp932") -> SectionedFormat:
    layout = {**RECORD, **tomllib.loads(DETAIL), "encoding": encoding}
    made = FixedWidthSettings().codec("orders", layout)
    assert isinstance(made, SectionedFormat)
    return made


def records(end: str, *more: str) -> str:
    details = [f"DT{n // 3:05}B{n:09}" for n in range(300)]
    total = sum(range(300))
    lines = ["H20261120", *details, *more, f"T{300 + len(more):06}{total:012}"]
    return "".join(line.ljust(24) + end for line in lines)


@pytest.mark.parametrize("encoding", ["cp932", "cp037"])
@pytest.mark.parametrize("end", ["\r\n", "\n", ""])
@pytest.mark.parametrize("last", ["", "\x1a"])
def test_fixed_width(encoding: str, end: str, last: str):
    """Header and trailer hold for all sections, and the trailer's count and total for the whole file."""
    raw = records(end).encode(encoding) + last.encode()
    survey = assert_says_the_same(fixed_width(encoding), raw)
    assert (len(survey.sections) > 5, survey.rows) == (True, 300)
    assert assert_says_the_same(fixed_width(encoding), raw[: -len(end) or None]).rows == 300 or last


def test_fixed_width_that_cannot_be_cut(monkeypatch: pytest.MonkeyPatch):
    """A file that fits into memory is read whole; for a larger one the client gets the cause."""
    causes = {
        "sort it by trade": records("\n", "DT00000B000000000"),
        "count of the trailer": records("\n").replace("T000300", "T000299"),
        "the only trailer": records("\n").replace("T000300", "D000300"),
        "has an unknown record type": records("\n", "X"),
        "24 bytes": records("\n").replace("DT00001", "DT0001", 1),
        "count: Not a number": records("\n").replace("T000300", "T00030x"),
    }
    for raw in causes.values():
        assert fixed_width().survey(io.BytesIO(raw.encode())) == FileSurvey()
    monkeypatch.setattr(fixed_width_sections, "WHOLE_BYTES_MAX", 100)
    for words, raw in causes.items():
        [problem] = fixed_width().survey(io.BytesIO(raw.encode())).problems
        assert words in problem.text


HEADER = ",".join(COLUMNS) + "\n"
CAUSES = {
    "apart": (HEADER + ROWS + "7203,T0,買,1,\n", "sort it by 参照番号"),
    "no place": (HEADER + ROWS + "7203,,買,1,\n", "which message"),
    "a cell too many": (HEADER + ROWS + "7203,T999,買,1,,,?\n", "which message"),
    "an open quote": (HEADER + ROWS + '7203,T999,"買,1,\n', "never closed"),
    "an unknown column": (HEADER.replace("備考", "印紙税") + ROWS, "not known"),
    "no rows": (HEADER + "\n" * 20_000, "no rows"),
}


@pytest.mark.parametrize("cause", CAUSES)
def test_a_file_that_cannot_be_cut_into_sections(cause: str):
    """A file that fits into memory is read whole, as ever; for a larger one the client gets the cause."""
    text, words = CAUSES[cause]
    raw = text.encode()
    assert codec().survey(io.BytesIO(raw)) == FileSurvey()
    larger = codec()
    whole_max = larger._layout.limits.model_construct(
        bytes_max=100, rows_max=10, columns_max=200, characters_max=4096, _fields_set=set()
    )
    larger._layout = larger._layout.model_copy(update={"limits": whole_max})
    (problem, *_) = larger.survey(io.BytesIO(raw)).problems
    assert words in problem.text


def test_a_limit_of_the_clients_own_holds_for_the_whole_file():
    """A configured limit on a file's size is not bypassed by reading it in sections."""
    raw = (HEADER + ROWS).encode()
    for limits, words in (({"rows_max": 299}, "299 rows"), ({"bytes_max": 999}, "limit is 999")):
        made = codec(limits=limits)
        survey = made.survey(io.BytesIO(raw))
        told = survey.problems or made.decode(raw)[0].problems
        assert words in told[0].text
        assert not survey.sections


def test_bytes_that_only_look_like_a_section():
    """Bytes that a client has made up are read or refused like any others."""
    made = codec()
    file = io.BytesIO((HEADER + ROWS).encode())
    [first, *_] = made.survey(file).sections
    changes = [{"encoding": "rot13"}, {"delimiter": ""}, {"marks": "\\"}, {"places": {}}, {"lead": 99}]
    changes += [{"width": 10**12}, {"needed": [-99]}]
    for known in ({}, {"encoding": "zip"}, *(first.known | change for change in changes)):
        section, body = unpack_section(pack_section(first.model_copy(update={"known": known}), file, DIGEST))
        assert section is not None
        [told] = made.decode_section(section, body)
        assert told.problems
    assert made.decode_section(first, b"")[0].problems
    assert unpack_section(b"\0yakujo section\n{}\nrows")[0] is None


def test_a_list_that_has_to_end_with_its_count_may_not_be_cut_off() -> None:
    """Also between two trades, or behind a count in its midst. Else nothing would show it."""
    made = codec(counted=True, required=("数量",))
    lines = ROWS.splitlines(keepends=True)
    head, trailer = f"{','.join(COLUMNS)}\n", f"TRL,{len(lines)}\n"
    assert assert_says_the_same(made, f"{head}{ROWS}{trailer}".encode()).rows == len(lines)
    for cut in (f"{head}{''.join(lines[:150])}", f"{head}TRL,0\n{''.join(lines[:150])}"):
        [refused] = made.decode(cut.encode())
        assert (refused.fields, "may be cut off" in refused.problems[0].text) == ({}, True)
        assert made.survey(io.BytesIO(cut.encode())).sections == ()


def test_a_closing_line_counts_the_rows_alone_unless_the_mapping_says_otherwise() -> None:
    """Otherwise as many rows could be lost as some hosts count besides: the header, and the line itself."""
    lines = ROWS.splitlines(keepends=True)
    head, trailer = f"{','.join(COLUMNS)}\n", f"TRL,{len(lines)}\n"
    short = f"{head}{''.join(lines[:-2])}{trailer}".encode()
    [refused] = codec(counted=True).decode(short)
    assert "counts 300 rows, but there are 298 above it" in refused.problems[0].text
    assert codec(counted=True).survey(io.BytesIO(short)).sections == ()
    besides = f"{head}{ROWS}TRL,{len(lines) + 2}\n".encode()
    assert assert_says_the_same(codec(counted=True, counted_besides=2), besides).rows == len(lines)


@pytest.mark.parametrize("trailer", ["TRL,300", "件数,300", "TRL,300,,,"])
def test_a_line_that_counts_rows_is_no_trade_though_it_fills_all_that_one_needs(trailer: str) -> None:
    """As where the second column is the only one that each row fills."""
    made = codec(group_by=(), shared=(), required=("参照番号",))
    assert assert_says_the_same(made, f"{','.join(COLUMNS)}\n{ROWS}{trailer}\n".encode()).rows == 300


def test_a_file_without_a_header_can_end_with_its_count() -> None:
    made = codec(header=False, counted=True)
    for trailer in ("TRL,300", "TRL,300,,,", "件数,300"):
        assert assert_says_the_same(made, f"{ROWS}{trailer}\n".encode()).rows == 300
    for cut in (ROWS, f"{ROWS[: len(ROWS) // 2]}", f"TRL,0\n{ROWS}"):
        [refused] = made.decode(cut.encode())
        assert (refused.fields, "may be cut off" in refused.problems[0].text) == ({}, True)
        assert made.survey(io.BytesIO(cut.encode())).sections == ()
    [refused] = made.decode(f"{ROWS}TRL,301\n".encode())
    assert "counts 301 rows, but there are 300 above it" in refused.problems[0].text
