"""The same trades give the same instructions in each of a firm's own formats, and answers in that format."""

import json
import re
from datetime import date

import pytest
from lxml import etree
from scenes.messages.own_documents import as_csv, as_fixed, as_json, as_xml, fund, list_fields, trade
from scenes.messages.table_links import MANAGER, Link, add, agree_to_all, list_sides, table
from scenes.nodes.network_setup import lei
from scenes.nodes.running_node import yakujo

from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import load_settings
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.assumptions import Assumptions
from node.operations.rehearsal.stage import RehearsalStage
from node.pipeline.ssis.ssi_lists import SsiListReader

pytestmark = pytest.mark.heavy
FIRST = shared_folder("conf") / "samples" / "first"


def block(status: str, second: int = 400, number: str = "T-101") -> dict:
    funds = (
        fund(code, one, Commission=one, ConsumptionTax=one // 10)
        for code, one in (("F1", 600), ("F2", second))
    )
    return trade(number, *funds, Status=status, Market="XTKS")


def draft(folder, write, *options):
    (sample := folder / "sample").write_bytes(write(block("Booked")))
    (fields := folder / "fields.csv").write_bytes(list_fields(block("Booked")))
    yakujo("init", node := folder / "sp1")
    options += ("--fields", fields) if write is as_fixed else ()
    done = yakujo("client", "add", "desk", node, "--sample", sample, "--institution", MANAGER, *options)
    assert not done.returncode, done.stdout + done.stderr
    return node


def play_day(folder, write) -> tuple[list[list[str]], list[str]]:
    """Return the custodian's messages after each file, and the client's answers."""
    folder.mkdir()
    node = draft(folder, write)
    yakujo("client", "add", "trust", node, "--custodian", "CUSTJPJT", "--institution", MANAGER)
    plan = PlannedNode(node, load_settings(node / "node.toml"), MANAGER)
    files = [block("Booked"), block("Amended", 300), block("Cancelled", 300), block("Cancelled", 9, "T-102")]
    instructions, answers = [], []
    with plan.run(Assumptions(plan).clients) as run:
        for firm, name in ((plan.firm, "manager"), (plan.counterparties[0], "broker")):
            reader = SsiListReader(str, date(2000, 1, 1))
            run.change_standing_data(firm.lei, reader.read_details(FIRST / f"{name}-ssis.csv"))
        link, stage = Link(plan, run), RehearsalStage(plan, run)
        for one in files:
            link.send(write(one))
            agree_to_all(link)
            stage.confirm_cancellations()
            sent = stage.take_deliveries()
            instructions.append([one.text for one in sent if one.client == "trust"])
            answers += (one.text for one in sent if one.client == "desk")
    return instructions, answers


def summarise(text: str) -> tuple[str, ...]:
    return re.search(r"(?s):23G:(\w+).*SETT//UNIT/(\d+),.*?SAFE//(\d+).*SETT//JPY(\d+),", text).groups()


def test_all_formats_give_the_same_instructions_through_a_correction_and_a_cancellation(tmp_path):
    def expect(function, quantity, account):
        return function, str(quantity), account, str(quantity * 2800 + quantity + quantity // 10)

    def without_references(days):
        return [
            sorted(re.sub(r"(?m)^(:20[CU]:|:98[CE]::PREP|\{1).*", "", one) for one in day) for day in days
        ]

    played = {one: play_day(tmp_path / one.__name__, one) for one in (as_csv, as_json, as_xml, as_fixed)}
    for instructions, _ in played.values():
        assert [sorted(map(summarise, one)) for one in instructions] == [
            [expect("NEWM", 400, "7654321"), expect("NEWM", 600, "1234567")],
            [expect("CANC", 400, "7654321"), expect("NEWM", 300, "7654321")],
            [expect("CANC", 300, "7654321"), expect("CANC", 600, "1234567")],
            [],
        ]
        assert without_references(instructions) == without_references(played[as_csv][0])
    statuses = [json.loads(one)["results"][0]["status"] for one in played[as_json][1]]
    assert {"matched", "cancelled"} <= set(statuses)
    assert [etree.fromstring(one.encode()).findtext(".//Status") for one in played[as_xml][1]] == statuses
    assert any(one[64:69] == "T-101" and one[124:128] == "CANC" for one in played[as_fixed][1])


@pytest.mark.parametrize("write", [as_json, as_xml, as_fixed])
def test_a_document_can_be_a_blotter(tmp_path, write):
    node = draft(tmp_path, write, "--blotter")
    done = yakujo("map", "try", tmp_path / "sample", "--client", node / "onboarding" / "desk.toml", "--json")
    fields = (field for one in json.loads(done.stdout)["messages"] for field in one["fields"])
    assert [one["value"] for one in fields if one["canonical"] == "fund/quantity"] == ["600", "400"]


BROKERS = {"A": "YAKUJOTRIALBROKER023", "B": "YAKUJOTRIALRIVAL0083"}
BARE = {"-": {"TradeId": "T-101", "Action": "CANCEL"}, "^": {"OriginalTradeId": "T-101", "Action": "CANCEL"}}
BARE["0"] = BARE["-"] | {"TradeDate": "00000000", "Price": "0"}


@pytest.fixture(scope="module")
def two_brokers(tmp_path_factory):
    with add(tmp_path_factory.mktemp("brokers"), as_json(trade(Action="NEW", Broker=BROKERS["A"]))) as link:
        link.add_broker(BROKERS["B"])
        yield link


@pytest.mark.parametrize(
    ("files", "standing", "is_rejected"),
    [
        *((one, "", False) for one in ("A -", "B -", "B ^", "B - -", "B-", "B B-", "B 0")),
        ("A B -", "AB", True),
        ("-", "", True),
        ("B -A", "B", True),
        ("A A-B", "A", True),
        ("B - A", "A", False),
    ],
)
def test_a_cancellation_by_number_alone_finds_its_one_counterparty(two_brokers, files, standing, is_rejected):
    with two_brokers.restart() as link:
        # With equal quantities, the second booking of a number would be the first one moved.
        funds = {"A": (), "B": (fund("F1", 500), fund("F2", 400))}
        new = {name: trade("T-101", *funds[name], Action="NEW", Broker=BROKERS[name]) for name in BROKERS}
        for file in files.split():
            link.send(as_json(*(BARE.get(one) or new[one] for one in file)))
        rejections = link.take_rejections()
        assert sorted(side.broker for side, _ in list_sides(link)) == [BROKERS[one] for one in standing], (
            rejections
        )
        assert bool(rejections) is is_rejected, rejections


def stamp(number: int, funds: str, action: str = "New") -> bytes:
    """Write a trade in an envelope with a message ID and an action. funds: their digits."""
    lines = (fund(f"F{one}", 100 * int(one), AllocationId=f"A{one}") for one in funds)
    whole = trade("T-101", *lines, Quantity=sum(100 * int(one) for one in funds))
    return as_json(whole, MessageId=f"msg-{number}", Status=action)


@pytest.fixture(scope="module")
def stamped(tmp_path_factory):
    with add(
        tmp_path_factory.mktemp("stamped"), stamp(0, "12"), "--answer", "column_of:counterparty=none"
    ) as link:
        yield link


@pytest.mark.parametrize(
    ("files", "funds", "is_rejected"),
    [
        ("12 12", [2], False),
        ("1 12", [2], False),
        ("12 1:Amended 12", [1], True),
        ("12 1:Amended 12:Amended", [2], False),
        ("12 12:Cancelled", [], False),
        ("12 12:Withdrawn", [2], True),
    ],
)
def test_a_new_message_id_is_no_change_of_the_trade(stamped, files, funds, is_rejected):
    with stamped.restart() as link:
        for number, file in enumerate(files.split(), start=1):
            link.send(stamp(number, *file.split(":")))
        rejections = link.take_rejections()
        assert [side.statements[-1].funds for side, _ in list_sides(link)] == funds, rejections
        assert bool(rejections) is is_rejected, rejections


def test_an_old_table_brings_no_removed_fund_back(tmp_path):
    def write(funds: str, action: str, user: str) -> bytes:
        lines = (fund(f"F{one}", 100, AllocationId=f"A{one}") for one in funds)
        return as_csv(trade("T-101", *lines, BlockQuantity=100 * len(funds), Action=action, Trader=user))

    with add(tmp_path, write("12", "NEW", "Sato"), "--answer", "key=reference") as link:
        link.send(write("12", "NEW", "Sato"))
        link.send(write("1", "AMEND", "Sato"))
        assert not link.take_rejections()
        link.send(write("12", "NEW", "Suzuki"))
        assert link.take_rejections()
        assert [side.statements[-1].funds for side, _ in list_sides(link)] == [1]


def write_state(*funds: str) -> bytes:
    """funds: such as "F1 600 Filled"."""
    lines = (fund(code, quantity, Status=status) for code, quantity, status in map(str.split, funds))
    return as_csv(trade("T-101", *lines))


@pytest.fixture(scope="module")
def state_files(tmp_path_factory):
    sample = write_state("F1 600 Filled", "F2 400 Filled")
    with add(tmp_path_factory.mktemp("state"), sample, "--answer", "files=state") as link:
        yield link


@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.parametrize("removal", ["F2 400 Cancelled", "F2 0 Filled"])
def test_a_state_file_removes_one_fund(state_files, removal, step):
    first, later = ["F1 600 Filled", "F2 400 Filled"], ["F1 600 Filled", removal][::step]
    with state_files.restart() as link:
        for funds in (first, later, later, later[::-1]):
            link.send(write_state(*funds))
        assert not link.take_rejections()
        link.send(write_state(*first[::-1]))
        assert link.take_rejections()
        assert [side.statements[-1].block["quantity"] for side, _ in list_sides(link)] == ["600"]


@pytest.mark.parametrize(
    ("column", "sampled", "is_asked"),
    [("Desk", ("", ""), True), ("Desk", ("Prime", "Other"), False), ("Broker", ("", ""), False)],
    ids=["empty in the sample", "varied in the sample", "beside a broker column"],
)
def test_an_ignored_column_may_begin_to_name_another_broker(tmp_path, column, sampled, is_asked):
    own = "YAKUJOTRIALBROKER023"

    def write(*cells: str) -> bytes:
        rows = (
            f"T-101,Buy,F{at},100,{own if column == 'Broker' else 'EQ'},{one}"
            for at, one in enumerate(cells, 1)
        )
        return table(f"Trade Ref,Side,Fund,Quantity,{column},Via", *rows)

    with add(tmp_path, write(*sampled), "--counterparty", own, "--column=ignored=Via") as first:
        first.add_broker(lei("TESTRIVAL"))
        with first.restart() as link:
            assert link.read(write(own, "Urgent")) == ["buy F1=100 F2=100"]
            [answer] = link.read(write("", "Rival Brokers"))
            assert "Via: Rival Brokers" in answer if is_asked else answer == "buy F1=100 F2=100"
