"""`yakujo map`: whoever has a client's file comes to a mapping for it without a node."""

import csv
import json
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from scenes.messages.drafted_mappings import draft, read
from scenes.messages.json_schema import faults as schema_faults
from scenes.messages.mapping_scene import FILES, MAPPINGS, TESTS, fix_bytes

from adapters.errors import YakujoError
from node.onboarding.mapping_tools.check import check_mapping_file
from node.onboarding.mapping_tools.examples import find_example_folders, locate_examples, run_example_cases
from node.onboarding.mapping_tools.mapping_diff import diff_mappings, list_example_inputs
from node.onboarding.mapping_tools.selection import NoMappingError, find_fitting_mappings, select_mapping
from node.onboarding.mapping_tools.trial import MappingTrial, try_mappings
from node.onboarding.new_client.new_mapping import draft_new_mapping, save_new_mapping
from node.onboarding.new_client.table_mapping import try_stated_table
from scripts.manual_sections import read_section

SAMPLES = TESTS.parent / "conf" / "samples"
READ = TESTS / "golden" / "mapping" / "read"


def trial(file: Path, mapping: str = "") -> MappingTrial:
    """Read a file as the command does."""
    raw = file.read_bytes()
    if not mapping:
        return try_mappings(raw, find_fitting_mappings(raw))
    one = select_mapping(mapping, raw)
    return try_stated_table(raw, one) if one.mapping.table else try_mappings(raw, {one.mapping.message: one})


def test_a_file_is_shown_field_by_field_beside_the_canonical_layout():
    """Without a mapping, the shipped one that fits is found."""
    found = trial(SAMPLES / "allocations.csv")
    assert (found.mappings, found.rejected) == (("delimited/allocations",), 0)
    [message] = found.messages
    told = {(one.native, one.text, one.canonical, one.value) for one in message.fields}
    assert ("約定日", "2026/11/20", "terms/trade_date", "2026-11-20") in told
    assert ("受渡金額", "28,486,300", "funds/1/net", "28486300 JPY") in told


def test_a_file_in_which_every_trade_has_a_mistake_still_has_its_mapping(tmp_path: Path):
    """Nobody is sent to write another one for that."""
    text = (SAMPLES / "allocations.csv").read_bytes().decode("cp932")
    (tmp_path / "trades.csv").write_bytes(text.replace("2845.5", "#REF!").encode("cp932"))
    found = trial(tmp_path / "trades.csv")
    assert (found.mappings, found.rejected) == (("delimited/allocations",), 1)


def test_a_field_is_shown_as_the_node_reads_it(tmp_path: Path):
    """A word in another spelling is taken, and one for no value is none."""
    tree = json.loads((READ / "json/trades/two-funds/message.json").read_text())
    tree["trades"][0] |= {"side": "BUY", "order": "N/A"}
    (tmp_path / "trades.json").write_text(json.dumps(tree))
    [message] = trial(tmp_path / "trades.json", "json/trades").messages
    values = {one.canonical: one.value for one in message.fields}
    assert (message.rejected, values["terms/side"], values.get("links/0/value")) == (False, "buy", None)


def test_a_problem_stands_beside_its_field_in_the_client_s_words():
    found = trial(SAMPLES / "refused.csv", "delimited/allocations")
    [wrong] = [one for message in found.messages for one in message.fields if one.problem]
    assert (wrong.line, wrong.native, wrong.text) == (3, "消費税", "2,84x")
    assert wrong.problem.startswith("not a plain number")


def test_an_unreadable_file_is_reported_once(tmp_path: Path):
    """No field is missing in it that the client would have to add."""
    (tmp_path / "page.csv").write_text("<html><body>Session expired</body></html>")
    [message] = trial(tmp_path / "page.csv", "delimited/allocations").messages
    assert [(one.native, one.value) for one in message.fields] == [("file", "")]
    assert "web page" in message.fields[0].problem


@pytest.mark.parametrize(
    "accounts",
    ["78=2|79=F1|80=100|12=10|13=3|79=F2|80=200|12=20|13=3|", "892=2|893=N|78=1|79=F1|80=100|"],
    ids=["net amounts that follow", "a part of the accounts"],
)
def test_a_field_that_the_node_completes_is_no_problem(accounts: str):
    """Nor is the settlement date, where no node is named whose calendar would lack it."""
    terms = "54=1|55=7203|53=300|6=305|15=JPY|75=20261120|453=1|448=BRKAJPJT|447=B|452=1|"
    raw = fix_bytes(f"35=J|49=M|56=Y|34=2|52=20261120-01:00:00|70=A1|71=0|626=1|857=0|{terms}{accounts}")
    one = select_mapping("fix44/J", raw)
    assert try_mappings(raw, {"J": one}).rejected == 0


@pytest.mark.parametrize(
    ("case", "mapping"),
    [
        ("mt/MT515/cancellation/message.fin", "mt/MT515"),
        ("iso20022/setr.027/block-and-two-funds/message.xml", "iso20022/setr.027"),
        ("fixed_width/allocations/cancellation/message.txt", "fixed_width/allocations"),
    ],
)
def test_every_format_finds_its_mapping(case: str, mapping: str):
    """Also where several native messages say one thing."""
    [file] = (READ / case).parent.glob("message.*")
    found = trial(file)
    assert mapping in found.mappings
    assert [message.mapping for message in found.messages] == [mapping]
    assert found.rejected == 0


WRONG = """\
format = "delimited"
message = "trades"
currancy = { default = "JPY" }
[layout]
columns = ["Ref", "Side"]
[[says]]
kind = "execution_notice"
[[field]]
at = "Ref"
to = "reference"
requird = true
[[field]]
att = "Side"
to = "terms/sied"
[[field]]
at = "Traded"
to = "terms/trade_date"
convert = "date"
[[field]]
at = 54
to = "terms/side"
codes = { B = "bye" }
[[field]]
at = "@sender"
to = "broker/lei"
"""


def test_all_mistakes_are_reported_at_once(tmp_path: Path):
    """Each with its line and what to write; one does not hide another."""
    file = tmp_path / "own.toml"
    file.write_text(WRONG, encoding="utf-8")
    told = {(fault.line, fault.text) for fault in check_mapping_file(str(file))}
    assert told >= {
        (3, "currancy: no such setting: write currency"),
        (11, "requird: no such setting: write required"),
        (13, "att: no such setting: write at"),
        (14, "no canonical object has 'terms/sied': write terms/side"),
        (15, "the layout has no such field: name one of its fields"),
        (22, "'terms/side' has no code bye; it has buy, sell"),
        (None, "execution_notice needs investor: add a rule that fills it"),
    }
    assert any(line == 18 and "date_basic" in text for line, text in told)
    assert len(told) == len(check_mapping_file(str(file)))


@pytest.mark.parametrize("file", FILES, ids=lambda file: f"{file.parent.name}/{file.stem}")
def test_no_shipped_mapping_has_a_mistake(file: Path):
    """Each mapping's layout has every native field that a rule names."""
    assert check_mapping_file(str(file)) == []


LISTS = {
    "manager, in the columns of a Japanese system": (
        "注文一覧\n伝票番号,売買,銘柄,約定年月日,受渡年月日,総株数,約定単価,ブローカー,ファンド,株数,売買代金,手数料,消費税,受渡代金,担当\n"
        'K1,買付,7203,2026/11/5,2026/11/10,300,"2,000",19999,F1,100,"200,000",200,20,"200,220",佐藤\n'
        'K1,買付,7203,2026/11/5,2026/11/10,300,"2,000",19999,F2,200,"400,000",400,40,"400,440",佐藤\n',
        {"allocation_instruction", "investor_calculation"},
        ["担当"],
        ["point", "JPY"],
    ),
    "broker, in English": (
        "Trade Ref;B/S;ISIN;Trade Date;Value Date;Shares;Avg Price;Ccy;Client;Desk\n"
        "T1;B;JP3633400001;20261105;20261110;300;2000;JPY;EXAMJPJT;A\n"
        "T2;S;JP3633400001;20261105;20261110;300;2000;JPY;EXAMJPJT;B\n",
        {"execution_notice"},
        ["Desk"],
        ["irrelevant"],
    ),
    "broker, with decimal commas, days first, and no whole quantity": (
        "Trade Ref;B/S;ISIN;Trade Date;Value Date;Qty;Price;Ccy;Client;Fund;Commission;Tax;Net;Desk\n"
        "T1;B;JP3633400001;05.11.2026;10.11.2026;1.000;2.845,50;JPY;EXAMJPJT;F1;2.845;284;2.848.629;A\n"
        "T1;B;JP3633400001;05.11.2026;10.11.2026;300;2.845,50;JPY;EXAMJPJT;F2;853;85;854.588;A\n"
        "T2;B;JP3633400001;12.11.2026;17.11.2026;300;2.000,00;JPY;EXAMJPJT;F2;600;60;600.660;A\n",
        {"execution_notice", "confirmation"},
        ["Desk"],
        [],
    ),
}


@pytest.mark.heavy
@pytest.mark.parametrize("case", LISTS)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "cp932", "euc_jp", "utf-16"])
def test_a_sample_gives_a_mapping_that_reads_it(tmp_path: Path, case: str, encoding: str):
    """Checked without a mistake, and read as far as the guesses go, which here is all of it."""
    text, kinds, unknown, answers = LISTS[case]
    sample = tmp_path / "sample.csv"
    sample.write_bytes(text.encode(encoding))
    charset = "utf-8" if encoding.startswith("utf") else encoding
    found = draft_new_mapping(sample.read_bytes(), "orders", None, charset=charset)
    file = draft(tmp_path / "own", sample.read_bytes(), *answers, charset=charset)
    assert check_mapping_file(str(file)) == []
    read = trial(sample, str(file))
    assert read.rejected == 0
    assert {kind.value for message in read.messages for kind in message.kinds} == kinds
    assert list(found.unused) == unknown


@pytest.mark.parametrize(("delimiter", "quote"), [("~", ""), ("^", ""), ("：", ""), (",", "'"), (";", "”")])
def test_a_rare_delimiter_or_quote_is_detected_in_a_sample(delimiter: str, quote: str):
    """Although its numbers have commas, too."""
    text = (SAMPLES / "allocations.csv").read_bytes().decode("cp932")
    rows = [[f"{quote}{cell}{quote}" for cell in row] for row in csv.reader(text.splitlines())]
    found = draft_new_mapping("\n".join(map(delimiter.join, rows)).encode(), "orders", None)
    assert found.file == draft_new_mapping(text.encode(), "orders", None).file
    assert not found.undecided


def test_numbers_dates_and_sums_are_read_as_their_writer_means_them(tmp_path: Path):
    """2.845,50 is no 2.8455, 05.11. is in November, and the funds make up the trade."""
    text, *_ = LISTS["broker, with decimal commas, days first, and no whole quantity"]
    found, _ = read(draft(tmp_path, text.encode()), text.encode())
    assert found["block/price"] == "2845.5 JPY"
    assert found["terms/trade_date"] == "2026-11-05"
    assert (found["block/quantity"], found["funds/0/quantity"]) == ("1300", "1000")
    assert found["funds/0/net"] == "2848629 JPY"


def test_amounts_without_a_name_are_known_by_their_sums():
    """A file without a header still says which column is the net amount."""
    rows = ["K1,B,JP3633400001,20261105,20261110,100,2000,200000,200,20,200220,F1"]
    rows += ["K2,S,JP3633400001,20261105,20261110,300,2001,600300,600,60,599640,F1"]
    found = draft_new_mapping("\n".join(rows).encode(), "orders", None)
    for column, place in ((6, "quantity"), (9, "commission"), (10, "consumption_tax"), (11, "net")):
        assert f'\n"column {column}" = "{place}"' in found.file


@pytest.mark.parametrize(
    ("name", "new", "cancelled"),
    [("Action", "NEW", "CANCELLED"), ("Status", "Confirmed", "Cancelled"), ("処理区分", "新規", "取消し")],
)
def test_a_cancelled_trade_is_never_taken_for_a_new_one(tmp_path: Path, name: str, new: str, cancelled: str):
    """However its system spells it, and whatever it calls the column."""
    rows = [f"Ref,Side,ISIN,Traded,Settles,Qty,Price,Client,{name}"]
    rows += [
        f"T{n},B,JP3633400001,20261105,20261110,100,2000,EXAMJPJT,{said}"
        for n, said in enumerate((new, cancelled))
    ]
    sample = "\n".join(rows).encode()
    kinds = {one["reference"]: one["kinds"] for one in read(draft(tmp_path, sample), sample)}
    assert kinds == {"T0": ["execution_notice"], "T1": ["cancellation"]}


def test_a_field_that_the_sample_lacks_is_left_open():
    found = draft_new_mapping(b"Ref,Side,ISIN,Trade Date,Qty\nA,B,JP3633400001,20261105,5\n", "trades", None)
    assert [one.partition(".")[0] for one in found.undecided] == ["No column has the price"]


def test_a_standard_s_message_builds_on_the_shipped_mapping():
    found = draft_new_mapping((SAMPLES / "report.fix").read_bytes(), "report", None)
    assert found.file.startswith('extends = "fix44/AS"')


def test_the_schema_for_editors_follows_the_models():
    """Regenerate it with `.venv/bin/python scripts/mapping_schema.py`."""
    script = "import sys; sys.path[:0] = ['scripts']; import mapping_schema as m; print(m.text(), end='')"
    made = subprocess.run([sys.executable, "-c", script], cwd=TESTS.parent, capture_output=True, check=True)
    assert made.stdout == (MAPPINGS / "mapping.schema.json").read_bytes()


@pytest.mark.parametrize("file", FILES, ids=lambda file: f"{file.parent.name}/{file.stem}")
def test_the_schema_accepts_every_shipped_mapping(file: Path):
    """An editor underlines no line that the node takes."""
    schema = json.loads((MAPPINGS / "mapping.schema.json").read_text(encoding="utf-8"))
    tree = tomllib.loads(file.read_text(encoding="utf-8"))
    assert schema_faults(schema["$defs"], schema, tree) == []


def test_a_document_of_its_own_gives_a_mapping_that_reads_it(tmp_path: Path):
    """The list of trades is found within it, and the funds within each."""
    fund = '{"fund": "F%d", "qty": 100, "commission": 200, "tax": 20, "net": 200220}'
    trade = '{"id": "K1", "action": "New", "broker": "BRKAJPJT", "side": "Buy", "isin": "JP3633400001",'
    trade += '"tradeDate": "2026-11-05", "valueDate": "2026-11-10", "totalQty": 200, "avgPrice": 2000,'
    sample = tmp_path / "sample.json"
    sample.write_text(f'{{"day": "x", "data": {{"deals": [{trade} "funds": [{fund % 1}, {fund % 2}]}}]}}}}')
    file = tmp_path / "own.toml"
    save_new_mapping(draft_new_mapping(sample.read_bytes(), "deals", None), file)
    assert check_mapping_file(str(file)) == []
    read = trial(sample, str(file))
    assert (read.rejected, [message.reference for message in read.messages]) == (0, ["K1"])


@pytest.mark.parametrize(
    "name",
    ["read/delimited/allocations", "read/iso20022/setr.027", "write/mt/MT514", "write/delimited/result"],
)
def test_the_project_s_own_examples_run(name: str):
    """A client's examples have the same form, in both directions."""
    folder = TESTS / "golden" / "mapping" / name
    found = run_example_cases(select_mapping(name.partition("/")[2]), folder)
    assert [(one.name, one.changes) for one in found] == [
        (case.name, ()) for case in sorted(folder.iterdir())
    ]


@pytest.mark.parametrize("name", ["fix44/AS", "fix44/AU", "xml/trades"])
def test_a_shipped_mapping_is_tested_by_its_name(name: str):
    """With what it reads and what it writes. A FIX message stands there as text, or as it goes out."""
    found = run_example_cases(select_mapping(name), *find_example_folders(name))
    ways = list((TESTS / "golden" / "mapping").glob(f"*/{name}"))
    assert [one for one in found if one.changes] == []
    assert len(found) == sum(len(list(way.iterdir())) for way in ways)


def test_a_mapping_without_examples_says_where_some_belong():
    with pytest.raises(NoMappingError, match="--examples"):
        run_example_cases(select_mapping("fix42/J"), *find_example_folders("fix42/J"))


def test_an_example_is_accepted_once_and_shows_what_changes(tmp_path: Path):
    """From then on a change of the mapping shows what it does, also to what goes out."""
    own, case = tmp_path / "own.toml", tmp_path / "examples" / "own" / "first"
    case.mkdir(parents=True)
    shutil.copy(SAMPLES / "allocations.csv", case / "message.csv")
    save_new_mapping(draft_new_mapping((case / "message.csv").read_bytes(), "own", None), own)
    assert locate_examples(str(own)) == case.parent
    assert [
        one.accepted for one in run_example_cases(select_mapping(str(own)), case.parent, accept=True)
    ] == [True]
    assert [one.changes for one in run_example_cases(select_mapping(str(own)), case.parent)] == [()]
    other = tmp_path / "other.toml"
    other.write_text(own.read_text("utf-8").replace('= "unowned_order"', '= "remarks"'), encoding="utf-8")
    [change] = [one for one in run_example_cases(select_mapping(str(other)), case.parent) if one.changes]
    assert {one.after for one in change.changes if one.place.endswith("remarks")} == {"ORDER-7203-1"}
    found = diff_mappings(
        select_mapping(str(own)), select_mapping(str(other)), list_example_inputs(case.parent)
    )
    assert [(rule.before, rule.after) for rule in found.rules] == [("unowned_order", "remarks")]
    assert {one.place.split("/")[2] for one in found.files[0].changes} == {"links", "remarks"}


SLIPS = [
    ('at = "Side"', "at = 54"),
    ('at = "Side"', 'at = "Sides"'),
    ('to = "terms/side"', 'to = "side"'),
    ('codes = { B = "buy", S = "sell" }', 'codes = { buy = "B", sell = "S" }'),
    ('when = { Action = ["CXL"] }', 'when = { Action = "CXL" }'),
    ('convert = "date_slash"', 'convert = "date"'),
    ("[layout] ", "answer below it"),
]


@pytest.mark.parametrize(("right", "wrong"), SLIPS, ids=lambda text: text.splitlines()[0])
def test_the_manual_lists_the_commands_first_error_messages(tmp_path: Path, right: str, wrong: str):
    """A reader who searches for a message finds it on the page, beside its cause."""
    page = read_section(TESTS.parent / "docs" / "integrators" / "mappings.md#write-field-rules")
    [text] = re.findall(r"^```toml\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)
    text = text.replace('answer = ["result"]                   # the mappings that write its answers\n', "")
    assert right in text
    if right.startswith("[layout]"):
        text = text.replace('name = "trades"\n', 'name = "trades"\nanswer = ["result"]\n')
    else:
        text = text.replace(right, wrong, 1)
    file = tmp_path / "own.toml"
    file.write_text(text, encoding="utf-8")
    told = [fault.text for fault in check_mapping_file(str(file))]
    listed = re.findall(
        r"^\| .* \| `(.*?)`(?: …)? \|$", page.partition("it says")[2].partition("\n\n")[0], re.MULTILINE
    )
    assert any(one in text for one in listed for text in told), told


LIST = """\
Item,PIC
REF-NO,X(6)
SIDE-CD,X
ISIN,X(12)
TRADE-DATE,9(8)
SETTLE-DATE,9(8)
TOTAL-QTY,S9(9) COMP-3
AVG-PRICE,S9(7)V9(4) COMP-3
BROKER-CODE,X(5)
FUND-CODE,X(4)
QTY,S9(9) COMP-3
COMMISSION,S9(9) COMP-3
TAX,S9(9) COMP-3
NET-AMT,S9(13) COMP-3
"""
COPYBOOK = "       01  ORDER-REC.\n" + "".join(
    f"           05  {name}  PIC {picture}.\n"
    for name, picture in (line.split(",") for line in LIST.splitlines()[1:])
)


@pytest.mark.parametrize("fields", [LIST, COPYBOOK], ids=["list", "copybook"])
def test_a_mainframe_s_records_are_read_as_its_people_describe_them(tmp_path: Path, fields: str):
    """In EBCDIC, without line ends, with packed numbers of which some bytes look like line ends."""

    def packed(number: int, size: int) -> bytes:
        return bytes.fromhex(f"{number}C".rjust(2 * size, "0"))

    def record(fund: str, quantity: int) -> bytes:
        texts = "R1    BJP36334000012026112020261125".encode("cp037")
        money = packed(quantity, 5) + packed(200, 5) + packed(20, 5) + packed(2000 * quantity + 220, 7)
        block = packed(1000, 5) + packed(2000_0000, 6)
        return texts + block + f"19999{fund:4}".encode("cp037") + money

    sample, own = tmp_path / "sample.dat", tmp_path / "own.toml"
    sample.write_bytes(record("F1", 290) + record("F2", 710))
    found = draft_new_mapping(sample.read_bytes(), "own", None, fields.encode())
    save_new_mapping(found, own)
    assert check_mapping_file(str(own)) == []
    [message] = trial(sample, str(own)).messages
    assert [field for field in message.fields if field.problem] == []
    assert {"290", "710"} <= {field.value for field in message.fields}


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("right", "wrong", "told"),
    [
        ("データ,伝票番号,8,12", "データ,伝票番号,5,12", "伝票番号 begins within the field before it"),
        ("データ,伝票番号,8,12", "データ,伝票番号,8,", "the client's list has no length for 伝票番号"),
    ],
)
def test_a_wrong_list_of_fields_names_the_field(right: str, wrong: str, told: str):
    """A field is never left out in silence."""
    folder = SAMPLES / "orders"
    fields = (folder / "fields.csv").read_text(encoding="utf-8")
    assert right in fields
    try:
        said = draft_new_mapping(
            (folder / "orders.txt").read_bytes(), "x", None, fields.replace(right, wrong).encode()
        ).file
    except YakujoError as error:
        said = str(error)
    assert told in said


@pytest.mark.parametrize(
    ("name", "day", "asked"),
    [("注文日", "2026/11/19", 0), ("日付2", "2026/11/19", 1), ("日付2", "2026/11/24", 1)],
)
def test_a_date_under_another_heading_is_not_taken_for_settlement(name: str, day: str, asked: int):
    head = f"取引番号,{name},約定日,売買,銘柄コード,株数,単価,ファンド,証券会社"
    raw = f"{head}\nT-1,{day},2026/11/20,買,7203,1000,2845.5,F1,EXSCJPJT\n".encode()
    found = draft_new_mapping(raw, "orders", None)
    assert "settlement_date" not in tomllib.loads(found.file)["table"]["columns"].values()
    assert sum(name in one for one in found.undecided) == asked
