"""`yakujo client add` asks all its questions about a table in one run, and saves only what it has shown."""

import io
import json
import tomllib
from pathlib import Path
from types import SimpleNamespace

import pytest
from scenes.messages.question_files import fill_in, list_required, read_details, read_questions
from scenes.messages.table_links import MANAGER, table
from scenes.messages.table_links import add as add_link
from scenes.nodes.running_node import yakujo

from node.cli import table_interview
from node.consortium.setup.settings import load_settings
from node.onboarding.new_client.client_files import ClientFiles
from node.onboarding.new_client.sample_check import find_draft_problems
from node.operations.enrolment.planned_node import PlannedNode

MAPPING = Path("sp1/mappings/desk/trades.toml")
DOUBTFUL = b"""Printed by O'Neil
Trade Ref,Action,Fund,Side,Quantity,ISIN,Lvl,Alpha,Currency,Trade Date,Settle Date,Via
T1,A,F1,1,100,JP3633400001,2800.5,0.25,JPY,01/12/2026,03/12/2026,DMA
"""
ANSWERS = {
    "column:Lvl": "price",
    "column:Alpha": "ignored",
    "column_of:counterparty": "none",
    "title_text:Printed by O'Neil": "irrelevant",
    "price_unit:Lvl": "1",
    "date_order": "day",
    "action_code:A": "new",
    "side_code:1": "sell",
}


@pytest.fixture(autouse=True)
def _node(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yakujo("init", "sp1")


def add(sample: bytes, *options: str):
    Path("my trades.csv").write_bytes(sample)
    return yakujo(
        "client",
        "add",
        "desk",
        "sp1",
        "--sample=my trades.csv",
        f"--institution={MANAGER}",
        "--replace",
        *options,
    )


def list_choices(key: str) -> list[str]:
    choices = (one.partition(" = ")[0] for one in read_questions()[key]["Choices"].split(" | "))
    return [one for one in choices if one != "ok"]


def load_saved() -> dict:
    return tomllib.loads(MAPPING.read_text())["table"]


def test_the_completed_file_makes_the_draft_ready():
    first = add(DOUBTFUL)
    assert first.returncode == 1
    assert max(map(len, (first.stdout + first.stderr).splitlines())) <= 80
    assert load_saved()["answers"].keys() <= {"counterparty", "decimal_mark"}  # nothing that was assumed
    assert all(one["Evidence"] for one in read_questions().values())
    assert all(
        "proposed because" in one["Evidence"]
        for one in read_questions().values()
        if one["Proposed"] and one["Note"] == "required"
    )
    fill_in(ANSWERS)
    second = yakujo("client", "add", "desk", "sp1", "--sample=my trades.csv", f"--institution={MANAGER}")
    assert "trades: 1; rejected messages: 0;" in second.stdout, second.stderr
    assert load_saved()["answers"]["date_order"] == "day"
    shown, saved = read_details(), load_saved()
    assert "Not read Alpha, Via." in shown
    assert all(f"{field}={name}" in shown for name, field in saved["columns"].items() if field != "ignored")
    assert shown.count(" Answer ") == len(saved["answers"].keys() - {"counterparty"})


def test_a_terminal_asks_in_turn(monkeypatch):
    terminal = SimpleNamespace(isatty=lambda: True)
    monkeypatch.setattr(table_interview, "sys", SimpleNamespace(stdin=terminal, stdout=terminal))
    monkeypatch.setattr("sys.stdin", io.StringIO("add\nnew\n\nR\n"))
    done = add(table("Trade Ref,Action,Fund,Side,Quantity", "T1,A,F1,Buy,100"))
    assert done.returncode == 0
    assert "Give one of new, amend, cancel, leave_out." in done.stdout
    codes = {name: one for name, one in load_saved()["answers"].items() if name.startswith("action")}
    assert codes == {"action_code:A": "new", "action_code:R": "cancel"}


def test_plain_words_need_no_answer_and_no_code_is_guessed():
    rows = ("T1,N,F1,SS,100", "T2,NEW,F1,BC,200", "T2,CANCEL,F1,BC,200")
    assert add(table("Trade Ref,Action,Fund,Side,Quantity", *rows)).returncode == 0
    assert load_saved()["answers"].keys() == {"counterparty"}


def test_a_possible_counterparty_column_must_be_decided_before_activation():
    sample = table("Trade Ref,Via,Fund,Side,Quantity", "T1,EXSC,F1,Buy,100", "T2,OTHR,F1,Buy,200")
    assert add(sample).returncode == 1
    assert list_choices("column_of:counterparty") == ["none", "Via"]
    plan = PlannedNode(Path("sp1"), load_settings(Path("sp1/node.toml")), MANAGER)
    [problem] = find_draft_problems(
        ClientFiles(Path("sp1"), "desk"), plan.firm, plan.current, None, plan.try_table
    )
    assert "Questions are open" in problem
    done = add(sample, "--answer=column_of:counterparty=Via", "--counterparty=EXSC=YAKUJOTRIALBROKER023")
    assert "trades: 1; rejected messages: 1;" in done.stdout
    assert "counterparty" not in load_saved()["answers"]


def test_an_undecided_column_with_a_given_code_may_name_the_counterparty():
    sample = table(
        "Trade Ref,InstructingParty,Via,Fund,Side,Quantity", "T1,C20931,DMA,F1,Buy,100", "T2,C7,DMA,F1,Buy,5"
    )
    add(sample, "--counterparty=C20931=YAKUJOTRIALBROKER023")
    assert read_questions()["column:InstructingParty"]["Proposed"] == "counterparty"
    assert "counterparty" not in load_saved()["columns"].values()


def test_a_fee_between_gross_and_net_needs_no_unit_and_a_wrong_one_stops():
    head = (
        "Trade Ref,Fund,Side,Quantity,ISIN,Currency,Trade Date,Price,Gross,Commission,Tax,Charge HKTF,Net\n"
    )
    sound = "T1,F1,Buy,100,JP3633400001,JPY,2026-11-20,2800.1234,280012,0,0,200,280212\n"
    per_share = "T2,F2,Buy,200,JP3633400001,JPY,2026-11-20,2800.1211,560024,0,0,2,560424\n"
    option = "--column=exchange_fee=Charge HKTF"
    sale = sound.replace("Buy", "Sell")
    for rows in (sound + per_share, sale):
        assert "amount_unit:Charge HKTF" in add((head + rows).encode(), option).stderr
    for rows, whose in ((sound, "fund"), (sale.replace("280212", "279812"), "fund"), (sale, "broker")):
        done = add((head + rows).encode(), option, f"--answer=whose_side={whose}")
        shown = " ".join((done.stdout + done.stderr).split())
        assert "amount_unit" not in shown
        assert "trades: 1; rejected messages: 0;" in shown, shown
    # In a later file, only the row that does not add up waits for the answer.
    Path("sp1/onboarding/desk.sample").write_text(head + sale + per_share)
    lei = tomllib.loads(Path("sp1/onboarding/desk.toml").read_text())["institution"]
    done = yakujo("client", "add", "desk", "sp1", f"--institution={lei}")
    assert "trades: 1; rejected messages: 1;" in " ".join(done.stdout.split()), done.stdout + done.stderr


def test_an_order_number_in_each_row_may_be_its_key():
    sample = table("OrderNumber,Fund,Side,Quantity", "A1,F1,Buy,100", "A2,F2,Buy,200")
    assert add(sample).returncode == 1
    assert list_choices("column:OrderNumber") == ["unowned_order", "reference", "allocation_id"]
    assert "give changes or state" in add(sample, "--answer=files=all").stderr
    assert (
        "trades: 1; rejected messages: 0;"
        in add(sample, "--column=allocation_id=OrderNumber", "--answer=files=state").stdout
    )
    assert (load_saved()["key"], load_saved()["files"]) == ("allocation_id", "state")


PRIME_BROKER = table(
    "Transaction Type,Transaction Status,Buy/Sell,Client Ref,Block ID,Account,Quantity",
    "TR001,NEW,B,7736001,55360,F1,1200",
    "TR001,NEW,B,7736002,55360,F2,400",
)


def test_a_rival_action_column_and_a_row_key_are_asked_about_in_the_first_run():
    answers = {
        "column_of:action": "Transaction Status",
        "column:Client Ref": "allocation_id",
        "status:Transaction Type: TR001": "send",
    }
    add(PRIME_BROKER)
    fill_in(answers)
    second = add(PRIME_BROKER)
    assert "trades: 1; rejected messages: 0;" in second.stdout, second.stderr
    assert (load_saved()["key"], load_saved()["columns"]["Transaction Status"]) == ("allocation_id", "action")
    assert "side_code:CODE=buy" in read_details()


def test_an_ignored_record_type_is_asked_about_only_when_it_changes(tmp_path):
    columns = ("action=Transaction Status", "ignored=Transaction Type", "allocation_id=Client Ref")
    with add_link(tmp_path, PRIME_BROKER, *(f"--column={one}" for one in columns)) as link:
        assert link.read(PRIME_BROKER) == ["buy F1=1200 F2=400"]
        assert "status:Transaction Type: TR002" in link.read(PRIME_BROKER.replace(b"TR001", b"TR002"))[0]


def test_a_new_status_of_a_tax_passes_only_beside_the_rows_own_action(tmp_path):
    def file(action: str = "NEW", stamp: str = "L", other: str = "L") -> bytes:
        header = "Trade ID,Action,Side,Portfolio,Quantity,StampStatus,Tax Lot Status"
        return table(header, f"55451,{action},Buy,F1,700,{stamp},{other}")

    ignored = ("--column=ignored=StampStatus", "--column=ignored=Tax Lot Status")
    with add_link(tmp_path, file(), *ignored) as link:
        for code in ("X", "EX", "Exempt"):
            assert link.read(file(stamp=code)) == ["buy F1=700"]
        for code in ("CXL", "CX", "DEL", "Void", "Cancelled", "Rejected"):
            assert f"status:StampStatus: {code}=" in link.read(file(stamp=code))[0]
        assert "status:StampStatus: X=" in link.read(file(action="", stamp="X"))[0]
        assert "status:Tax Lot Status: X=" in link.read(file(other="X"))[0]


def test_later_sides_are_read_if_they_are_plain_or_declared(tmp_path):
    def file(side: str) -> bytes:
        return table("Trade ID,Action,Portfolio,Quantity,Strategy", f"55451,{side},F1,700,Long/Short")

    with add_link(tmp_path, file("Buy"), "--answer=side_code:SELLS=sell") as link:
        for code, side in {"Short": "sell", "Cover": "buy", "SELLS": "sell"}.items():
            assert link.read(file(code)) == [f"{side} F1=700"]
        assert "side_code:BUYS=" in link.read(file("BUYS"))[0]


def test_a_counter_is_asked_about_without_a_unit():
    add(table("Trade Ref,Fund,Side,Quantity,revision,Alpha", "T1,F1,Buy,100,1,7"))
    asked = read_questions()
    assert "column:revision" in list_required()
    assert "amount_unit:revision" not in asked
    assert "amount_unit:Alpha" in asked


def test_only_a_manager_whose_funds_are_known_has_unregistered_ones():
    sample = table("Trade Ref,Fund,Side,Quantity", "T1,F9,Buy,100", "T2,F9,7,100")
    assert "This fund is not registered" in " ".join(add(sample).stderr.split())
    firm = ("--institution=5493001KJTIIGC8Y1R12", "--name=Minato", "--role=broker", "--bic=MNTOJPJT")
    options = ("--sample=my trades.csv", "--counterparty=549300BG2K7M9VQ3F105")
    asked = " ".join(yakujo("client", "add", "minato", "sp1", *firm, *options).stderr.split())
    assert "side_code:7" in asked
    assert "not registered" not in asked


def test_a_feeds_heartbeats_are_proposed_as_no_trades_and_hide_no_question(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    terms = {"type": "trade", "orderId": "O1", "broker": "BRKAJPJT", "isin": "JP3633400001", "side": "Buy"}
    terms |= {"tradeDate": "2026-11-20", "price": 2845, "currency": "JPY", "quantity": 100}
    trades = [terms | {"tradeId": f"T{number}", "account": f"F{number}"} for number in (1, 2)]
    others = [*[{"type": "heartbeat"}] * 2, {"type": "cash", "account": "F1", "currency": "JPY"}]
    (tmp_path / "feed.json").write_text(json.dumps({"events": [*trades, *others]}))
    yakujo("init", "sp1")
    options = ("--sample=feed.json", f"--institution={MANAGER}", "--column=reference=orderId")
    yakujo("client", "add", "desk", "sp1", *options)
    proposed = {key: row["Proposed"] for key, row in read_questions().items()}
    assert (proposed["status:type: heartbeat"], proposed["column:tradeId"]) == ("skip", "allocation_id")
    assert proposed["status:type: cash"] == "skip"
