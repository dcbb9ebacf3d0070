"""A firm's folder is taken as it is: its names, lists and remarks, and only the banks that it confirms."""

import json
import re
import tomllib
from pathlib import Path

import pytest
from scenes.messages.question_files import DESK, read_details, read_questions
from scenes.nodes.running_node import yakujo

from node.consortium.network.loader import load_network
from node.consortium.setup.settings import load_settings
from node.onboarding.new_client.stored_charsets import find_other_charset
from node.pipeline.clients.canonical_client import build_client

pytestmark = pytest.mark.heavy
MANAGER, BROKER, FUND = "529900T8BM49AURSDO55", "5493001KJTIIGC8Y1R12", "YAKUJOTRIALFUNDS0017"
FILES = {
    "trades.csv": "Trade Ref,ISIN,Side,Trade Date,Settlement Date,Currency,Price,Fund,Quantity,Broker\n"
    "T-101,US0378331005,Buy,2026-11-20,2026-11-23,USD,100.25,F1,200,K17\n",
    "funds.csv": "Fund Code,Fund Name,LEI,Custodian BIC,Safekeeping account\nEquity funds,,,,\n"
    f"F1,Children’s Trust,{FUND},CUSTGB2L,1234567\nF2,,,,\nTotal: 2 funds,,,,\n* as at year end,,,,\n",
    "ssis.csv": "Market,PSET,Global Custodian BIC\nUS,DTCYUS33,CUSTGB2L\n",
    "brokers.csv": f"Broker Code,Broker Name,LEI\nK17,Société Minato,{BROKER}\n",
    "securities.csv": "ISIN,Name,Kind\nUS0378331005,Apple Inc,share\n",
}


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def add(*options: str, saved: str = "cp1252", **changed: str) -> tuple[int, str]:
    if not Path("sp1").exists():
        network = ("--sp=sp1", "--bic=SPAAGB2L", "--name=example", "--time-zone=Europe/London", "--mirror=m")
        assert yakujo("init", "sp1", "--alone", *network).returncode == 0
        Path("firm").mkdir()
    for name, text in (FILES | {f"{name}.csv": text for name, text in changed.items()}).items():
        Path("firm", name).write_bytes(text.encode(saved))
    firm = (f"--institution={MANAGER}", "--name=Harbour", "--role=investor", "--bic=HARBGB2L")
    more = (f"--counterparty={BROKER}", "--prepared-by=Eva Lang", "--replace", *options)
    done = yakujo("client", "add", "desk", "sp1", "--handover=firm", *firm, *more)
    return done.returncode, f"{' '.join((done.stdout + done.stderr).split())} {read_details()}"


def read_signed(kind: str) -> list[dict]:
    proposals = json.loads(Path("sp1/onboarding/desk.request.json").read_text("utf-8"))["proposals"]
    return [one for each in proposals for one in each.get(kind) or ()]


def test_an_untouched_western_folder_is_ready_and_signed_as_it_was_typed():
    code, shown = add("--answer=custodian.stops:CUSTGB2L=yes")
    assert code == 0, shown
    funds = {one["fund"]["account"]["code"]: one["fund"] for one in read_signed("funds")}
    assert (sorted(funds), funds["F1"]["name"]) == (["F1", "F2"], "Children’s Trust")
    assert [one["code"] for one in funds["F1"]["aliases"]] == [FUND]
    draft = tomllib.loads(Path("sp1/onboarding/desk.toml").read_text("utf-8"))
    assert (draft["charset"], draft["counterparties"]) == ("cp1252", {"K17": BROKER})
    assert "Read as cp1252: " in shown
    assert 'is left out: "Total: 2 funds"' in shown
    # The global custodian is enough for the firm's own instruction, but not for its broker's.
    assert "no valid agent" in shown
    assert "instructions: 1." in shown
    assert ":97A::SAFE//1234567" in shown


def test_the_firm_can_name_another_character_set():
    funds = "Fund Code,Fund Name\nF1,Fundusz Małych Firm\n"
    add(saved="cp1250", funds=funds)
    assert "Ma³ych" in read_questions()["files.charset"]["Evidence"]
    add("--answer=files.charset=cp1250", saved="cp1250", funds=funds)
    assert read_signed("funds")[0]["fund"]["name"] == "Fundusz Małych Firm"


@pytest.mark.parametrize("account", ["01-Dec", "7654321.0", '"7,654,321"', "12/1/2026"])
def test_a_damaged_account_is_refused(account: str):
    code, shown = add(funds=f"Fund Code,Safekeeping account\nF1,1234567\nF2,{account}\n")
    assert (code, "line 3, safekeeping" in shown) == (2, True)


def test_a_column_without_evidence_gets_no_proposal():
    add("--answer=files.use:funds.csv=funds", funds="Code,Desk,Custodian BIC\nF1,A,CUSTGB2L\nF2,B,CUSTGB2L\n")
    asked = {key: row["Proposed"] for key, row in read_questions(DESK).items() if key.startswith("funds.")}
    assert asked == {"funds.column:Code": "account", "funds.column:Desk": ""}


def test_two_columns_are_not_proposed_for_one_field():
    add(funds="accountNo,fundCode,trusteeBic\n55001,F1,CUSTGB2L\n55101,F2,CUSTGB2L\n")
    asked = {key: row["Proposed"] for key, row in read_questions(DESK).items() if key.startswith("funds.")}
    assert asked == {
        "funds.column:accountNo": "safekeeping",
        "funds.column:fundCode": "account",
        "funds.column:trusteeBic": "custodian",
    }


def test_an_unconfirmed_bank_gives_a_note_and_a_confirmed_one_an_obstacle():
    funds = "Fund Code,Custodian BIC\nF1,CUSTGB2L\n"  # without its account
    _, shown = add(funds=funds)
    assert re.search(r"Note: once its bank is confirmed, Harbour[^:]* needs more for F1: ", shown)
    assert "Obstacle: the instruction" not in shown
    assert (
        "Obstacle: the instruction of Harbour" in add("--answer=custodian.stops:CUSTGB2L=yes", funds=funds)[1]
    )


def test_the_upgrade_finds_the_set_of_a_clients_stored_files():
    yakujo("init", "trial")
    settings = load_settings(Path("trial/node.toml"))
    [own] = (one for one in settings.clients if one.name == "manager-cp932")
    client = build_client(own, load_network(settings.network_file), None)
    text = Path("trial/samples/allocations.csv").read_bytes().decode("cp932")
    found = [
        find_other_charset(client, [text.encode(one)]) for one in ("cp932", "utf-8", "euc_jp", "iso2022_jp")
    ]
    assert found == ["", "", "euc_jp", "iso2022_jp"]
