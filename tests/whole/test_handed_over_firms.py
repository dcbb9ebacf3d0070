"""Two firms go live from their folders: with the broker's own account numbers, and three custodians."""

import re
import shutil
from pathlib import Path

import pytest
from scenes.manual.manual_shell import CONF
from scenes.messages.question_files import fill_in
from scenes.nodes.running_node import Daemon, free_ports, until, yakujo

BROKER, MANAGER = "YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"
HEADER = "Ref,Counterparty,ISIN,Side,Trade Date,Ccy,Price,Fund,Quantity,Commission,Consumption Tax,Net\n"
ROW = "{},{},JP3633400001,Buy,2026-11-20,JPY,2000,{},{},100,10,{}\n"
BANKS = {"F1": "CUSTJPJT", "F2": "SAFEJPJT", "F3": "TRSTJPJT"}


def write_trades(reference: str, other: str, funds: list[str]) -> str:
    rows = (
        ROW.format(reference, other, fund, 100 * n, 200_000 * n + 110)
        for n, fund in enumerate(funds, start=1)
    )
    return HEADER + "".join(rows)


def hand_over() -> None:
    files = {
        "broker/a.csv": write_trades("B1", "EXAMJPJT", ["47.1", "47.2", "47.3"]),
        "broker/b.csv": "Market,PSET,Agent BIC,Our account with agent\nJapan,JASDEC,EXSCJPJT,9000001\n",
        "broker/c.csv": "Our account,Client fund code\n47.1,F1\n47.2,F2\n47.3,F3\n47.9,CLOSED\n",
        "manager/a.csv": write_trades("M1", "EXSCJPJT", [*BANKS]),
        "manager/b.csv": "Market,PSET,Agent BIC,Security Type\n"
        + "".join(f"Japan,JASDEC,{bank},Equity\n" for bank in BANKS.values()),
        "manager/c.csv": "Portfolio,Custodian BIC,Safekeeping account\n"
        + "".join(f"{fund},{bank},100{fund[1]}\n" for fund, bank in BANKS.items()),
        "manager/letter.txt": "Dear Sirs\n",
    }
    for name, text in files.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    shutil.copy(CONF / "samples/handover/broker/securities.csv", "broker/d.csv")


def add(client: str) -> tuple[int, str]:
    own, other = (BROKER, MANAGER) if client == "broker" else (MANAGER, BROKER)
    role, bic = ("broker", "EXSCJPJT") if client == "broker" else ("investor", "EXAMJPJT")
    firm = f"--institution {own} --name {client} --role {role} --bic {bic} --counterparty {other}"
    done = yakujo("client", "add", client, "sp1", "--handover", client, *firm.split(), "--prepared-by", "Ken")
    return done.returncode, done.stdout + done.stderr


def read_instructions() -> list[tuple[str, ...]]:
    """List each instruction's folder, receiver, quantity and account."""
    pattern = re.compile(r"\{2:I541(\w{8}).*?UNIT/(\d+),.*?SAFE//(\d+)", re.DOTALL)
    paths = Path("sp1/exchange").glob("*/out/*.fin")
    return sorted((one.parts[2], *pattern.search(one.read_text()).groups()) for one in paths)


def test_each_confirmed_custodian_gets_its_own_funds(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    hand_over()
    node = (
        f"--alone --mirror none --bic SPAAJPJT --name example --port {free_ports(3)} --time-zone Asia/Tokyo"
    )
    assert yakujo("init", "sp1", *node.split()).returncode == 0
    with Daemon(tmp_path / "sp1"):
        (_, printed), (code, asked) = add("broker"), add("manager")
        assert "Samples: a.csv\nSSIs: b.csv\nOwn account numbers: c.csv\nSecurities: d.csv\n" in printed
        assert code == 1
        assert "Not recognised, and not used: letter.txt" in asked
        answers = {f"custodian.stops:{bank}": "yes" for bank in ("CUSTJPJT", "SAFEJPJT")}
        fill_in(
            answers | {"ssis.column:Security Type": "ignored"}, Path("sp1/onboarding/manager.questions.csv")
        )
        for client in ("manager", "broker"):
            code, printed = add(client)
            assert code == 0, printed
        assert "1 accounts name no fund of a counterparty, and are left out: 47.9" in printed
        for client in ("manager", "broker"):
            request = f"sp1/onboarding/{client}.request.json"
            printed = yakujo("client", "sign", f"{client}-key", request, "--approved-by", "Yui").stdout
        assert f"means the fund F1 of {MANAGER} by 47.1" in printed

        activate = ("client", "activate", "sp1", "broker.signed.json", "manager.signed.json")
        assert "not activated until its firm confirms" in yakujo(*activate, "manager-trstjpjt").stderr
        for _ in range(2):
            done = yakujo(*activate)
            assert (done.returncode, "Not activated: manager-trstjpjt" in done.stdout) == (0, True), (
                done.stderr
            )
        for client in ("broker", "manager"):
            until(Path(f"sp1/exchange/{client}/in").is_dir)
            shutil.copy(f"{client}/a.csv", "next.tmp")
            Path("next.tmp").rename(f"sp1/exchange/{client}/in/a.csv")
        until(lambda: len(read_instructions()) >= 2)
        until(
            lambda: (
                "name TRSTJPJT" in yakujo("trade", "breaks", "sp1", "--institution", MANAGER, "--json").stdout
            )
        )
        assert "account numbers as aliases" in " ".join(add("broker")[1].split())
        late = {"custodian.stops:TRSTJPJT": "yes", "custodian.format:TRSTJPJT": "iso20022"}
        fill_in(late, Path("sp1/onboarding/manager.questions.csv"))
        assert (done := yakujo("client", "activate", "sp1", "manager-trstjpjt")).returncode == 0, done.stderr
        until(lambda: any(Path("sp1/exchange/manager-trstjpjt/out").glob("*.xml")))
    assert read_instructions() == [
        ("manager-custjpjt", "CUSTJPJT", "100", "1001"),
        ("manager-safejpjt", "SAFEJPJT", "200", "1002"),
    ]


def test_a_bank_that_the_firm_keeps_is_no_obstacle_for_its_counterparty(tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("node.operations.rehearsal.rehearse.MARKETS_MAX", 0)  # saves the go-live cases
    hand_over()
    node = (
        f"--alone --mirror none --bic SPAAJPJT --name example --port {free_ports(3)} --time-zone Asia/Tokyo"
    )
    assert yakujo("init", "sp1", *node.split()).returncode == 0
    add("manager")
    answers = {"custodian.stops:TRSTJPJT": "no", "ssis.column:Security Type": "ignored"}
    fill_in(answers, Path("sp1/onboarding/manager.questions.csv"))
    add("manager")
    code, broker = add("broker")
    manager = yakujo("client", "add", "manager", "sp1", "--institution", MANAGER).stdout
    assert "is held" not in " ".join(manager.split())
    assert (
        "TRSTJPJT" in Path("sp1/onboarding/manager.toml").read_text("utf-8").partition("instructs_itself")[2]
    )
    assert (code, "TRSTJPJT" in broker) == (0, False), broker
