"""One bank settles for three asset managers through one client file and one link, on a real node."""

import asyncio
import re
import shutil
from collections.abc import Iterator
from contextlib import chdir
from datetime import timedelta
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.manual.manual_shell import CONF
from scenes.market_practice.custodian_statements import (
    PendingTransaction,
    StatementHeader,
    Status,
    write_mt537,
)
from scenes.market_practice.instruction_rules import Instruction, parse_instruction
from scenes.nodes.running_node import Daemon, free_ports, until, yakujo
from scenes.settlement.instructed_custodians import status
from stdnum.iso7064 import mod_97_10

from adapters.clock import current_time
from node.consortium.network_state.ledger_time import to_local_time
from node.consortium.setup.settings import load_settings
from node.core.store.store import STORE_FILE, Store, fetch_all
from node.operations.firm_move.inventory import list_obstacles
from node.pipeline.replica.destroyed_arrivals import purge_arrivals
from node.reporting.inspection.store_reader import load_current_state, open_reader

pytestmark = pytest.mark.xdist_group("shared_custodian")

NODE, BROKER = Path("sp1"), "YAKUJOTRIALBROKER023"
FILE, DRAFT, BANK = NODE / "clients/bank.toml", NODE / "onboarding/bank.toml", NODE / "exchange/bank"
FIRMS = {one: (stem := f"SHAREDBANKFIRM000{one}") + mod_97_10.calc_check_digits(stem) for one in "ABC"}
CLIENTS = {one: "bank" if one == "A" else f"bank-{lei}" for one, lei in FIRMS.items()}
HEAD = (
    "Trade Ref,{},ISIN,Side,Trade Date,Settlement Date,Currency,Price,Fund,Quantity,"
    "Commission,Consumption Tax,Net Amount\n"
)
SSI = "account,since,place,agent,safekeeping\n{},2020-01-01,JJSDJPJT,{},{}\n"


def run(line: str, *, fails: bool = False) -> str:
    done = yakujo(*line.split())
    assert bool(done.returncode) is fails, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def write_row(firm: str, other: str) -> str:
    return f"T{firm},{other},JP3633400001,Buy,2026-11-20,2026-11-25,JPY,2000,F1,100,200,20,200220\n"


def add_firm(name: str, options: str, trades: str, ssi: str) -> None:
    Path(f"{name}.csv").write_text(trades)
    Path("ssis.csv").write_text(ssi)
    lists = "--ssis ssis.csv --prepared-by Sato"
    with patch("node.cli.client_proof.run_rehearsal"):  # it is slow, and only the bank's matters here
        run(f"client add {name} sp1 --sample {name}.csv --name {name} {lists} {options}")


def add_to_bank(firm: str) -> str:
    return run(f"client add bank sp1 --custodian CUSTJPJT --institution {FIRMS[firm]}")


def query(statement: str, *values: str) -> list[tuple]:
    with open_reader(load_settings(NODE / "node.toml")) as view:
        return [*map(tuple, fetch_all(view.connection, statement, *values))]


def list_received(firm: str) -> list[bytes]:
    return [raw for (raw,) in query("SELECT bytes FROM raw WHERE client = ? ORDER BY id", CLIENTS[firm])]


def send(name: str, *messages: bytes) -> dict[str, list[bytes]]:
    """Send one file as the bank, and return the bytes that each firm has got of it."""
    before = {one: len(list_received(one)) for one in FIRMS}
    (BANK / "new").write_bytes(b"\r\n$".join(messages))
    file = (BANK / "new").rename(BANK / "in" / f"{name}.fin")
    until(lambda: not file.exists())
    return {one: new for one in FIRMS if (new := list_received(one)[before[one] :])}


def take_unrouted() -> dict[str, bytes]:
    found = {one.name.split(".")[-2]: one.read_bytes() for one in (BANK / "error/unrouted").glob("*.fin")}
    shutil.rmtree(BANK / "error/unrouted", ignore_errors=True)
    return found


def read_instruction(firm: str, old: str = "", new: str = "") -> Instruction:
    [raw] = (
        raw
        for one in (BANK / "out").glob("*.fin")
        if f"SAFE//SAFE{firm}".encode() in (raw := one.read_bytes())
    )
    return parse_instruction(re.sub(old.encode(), new.encode(), raw))


def write_statement(account: str, *lines: Instruction) -> bytes:
    header = StatementHeader("CUSTJPJT", "SPAAJPJT", account, "S", 1, current_time() + timedelta(days=2))
    [page] = write_mt537(header, [PendingTransaction(one, [Status("SETT", "PEND", "FUTU")]) for one in lines])
    return page


def has_alarm() -> bool:
    return any("no firm has got" in text for (text,) in query("SELECT text FROM alarm WHERE cleared IS NULL"))


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    """Firm B joins the bank's draft, and C its active file. Each then has one instruction."""
    folder = tmp_path_factory.mktemp("bank")
    shutil.copytree(CONF / "samples" / "first", folder, dirs_exist_ok=True)
    network = f"--name example --host 127.0.0.1 --time-zone Asia/Tokyo --port {free_ports(3)}"
    run(f"init {folder / NODE} --alone --sp sp1 --bic SPAAJPJT {network} --mirror {folder / 'mirror'}")
    with Daemon(folder / NODE) as daemon:
        with chdir(folder):
            enrol_firms()
            for name in ("broker", *FIRMS):
                until((NODE / "exchange" / name / "in").exists)
                daemon.drop(name, Path(f"{name}.csv"))
            until(lambda: len([*(BANK / "out").glob("*.fin")]) == len(FIRMS))
        yield daemon


def enrol_firms() -> None:
    for one, lei in FIRMS.items():
        options = f"--institution {lei} --role investor --bic EXA{one}JPJT --counterparty {BROKER}"
        options += " --funds funds.csv" + (" --securities securities.csv" if one == "A" else "")
        trades = HEAD.format("Broker LEI") + write_row(one, BROKER)
        add_firm(one, options, trades, SSI.format("F1", "CUSTJPJT", f"SAFE{one}"))
    options = f"--institution {BROKER} --role broker --bic EXSCJPJT"
    options += "".join(f" --counterparty {lei}" for lei in FIRMS.values())
    trades = HEAD.format("Counterparty LEI") + "".join(write_row(*one) for one in FIRMS.items())
    add_firm("broker", options, trades, SSI.format("", "EXSCJPJT", "9000001"))
    add_to_bank("A")
    assert "SAFE//SAFEB" in add_to_bank("B")  # the rehearsal's first instruction
    for name in ("broker", *FIRMS):
        run(f"client sign {name}-identity sp1/onboarding/{name}.request.json --approved-by Mori")
    run(f"client activate sp1 bank {' '.join(f'{name}.signed.json' for name in ('broker', *FIRMS))}")
    FILE.write_text(f"# Ask for Ito.\n{FILE.read_text()}")
    add_to_bank("C")
    run("client activate sp1 bank")


@pytest.fixture(autouse=True)
def _beside_the_node(provider: Daemon) -> Iterator[None]:
    with chdir(provider.folder.parent):
        take_unrouted()
        yield


def test_one_file_serves_all_firms_and_a_restart_repeats_no_instruction(provider):
    assert [*FILE.parent.glob("bank*")] == [FILE]
    assert FILE.read_text().startswith("# Ask for Ito.")
    sent = {one: one.stat().st_mtime_ns for one in (BANK / "out").iterdir()}
    provider.end()
    run("check sp1")
    provider.start()
    provider.wait_until_it_runs()
    assert send("restart", page := write_statement("SAFEC")) == {"C": [page]}
    assert {one: one.stat().st_mtime_ns for one in (BANK / "out").iterdir()} == sent
    assert len(sent) == len(FIRMS)


def test_each_firm_gets_only_its_own_messages_of_a_mixed_file():
    references = {one: read_instruction(one).reference for one in FIRMS}
    answers = {one: status(about, "MTCH//MACH") for one, about in references.items()}
    page = write_statement("SAFEB", read_instruction("B"), read_instruction("B", references["B"], "FAX1"))
    stray = status("NOBODYS", "MTCH//MACH")
    got = send("mixed", answers["C"], answers["B"], stray, page, answers["A"])
    assert got == {"A": [answers["A"]], "B": [answers["B"], page], "C": [answers["C"]]}
    assert take_unrouted() == {"unknown": stray}
    wanted = {(FIRMS[one], about) for one, about in references.items()}
    until(lambda: set(query("SELECT institution, about FROM custodian_answer")) == wanted)
    until(lambda: len(query("SELECT 1 FROM custodian_answer WHERE about = ?", references["B"])) == 2)


def test_a_message_of_uncertain_owner_reaches_no_firm():
    of_two = write_statement("SAFEA", read_instruction("A"), read_instruction("B", "SAFEB", "SAFEA"))
    misbooked = write_statement("SAFEC", read_instruction("B", "SAFEB", "SAFEC"))
    faxed = read_instruction("C", f"SAFEC|{read_instruction('C').reference}", "OMNIBUS")
    omnibus = write_statement("OMNIBUS", read_instruction("A", "SAFEA", "OMNIBUS"), faxed)
    unnamed = omnibus.replace(b":20C::RELA//OMNIBUS\r\n", b"")
    assert send("doubts", of_two, omnibus, misbooked, unnamed) == {}
    assert take_unrouted() == {
        "several-firms": of_two + b"\r\n$" + misbooked,
        "unknown": omnibus + b"\r\n$" + unnamed,
    }
    encrypted = b"-----BEGIN PGP MESSAGE-----\n\nAAAA\n-----END PGP MESSAGE-----\n"
    assert send("encrypted", encrypted) == {}
    assert take_unrouted() == {"unreadable": encrypted}


def test_the_provider_is_told_of_an_unknown_account_and_can_assign_it():
    assert send("new", page := write_statement("NEW")) == {}
    until(has_alarm)
    FILE.write_text(FILE.read_text().replace('"SAFEB"', '"SAFEB", "NEW"'))
    run("reload sp1")
    assert send("again", take_unrouted()["unknown"]) == {"B": [page]}
    until(lambda: not has_alarm())


def test_the_late_answer_for_a_removed_firm_reaches_no_other():
    before, answer = FILE.read_text(), status(read_instruction("C").reference, "MTCH//MACH")
    FILE.write_text("further_firms = []\n" + before.partition("[[further_firms]]")[0])
    run("reload sp1")
    assert send("late", answer) == {}
    FILE.write_text(before)
    run("reload sp1")
    assert send("back", take_unrouted()["other-firm"]) == {"C": [answer]}


def test_a_failed_activation_leaves_the_active_file_as_it_was():
    before, add = FILE.read_text(), f"sp1 --institution {BROKER} --custodian"
    assert "is for CUSTJPJT" in run(f"client add bank {add} OTHRJPJT", fails=True)
    run(f"client add bank {add} CUSTJPJT")
    run(f"client add second {add} CUSTJPJT")
    assert "instructs the same bank" in run("client activate sp1 bank second", fails=True)
    assert FILE.read_text() == before
    FILE.write_text(f"statements_only = true\n{before}")
    assert "in more than its new firms" in run("client activate sp1 bank", fails=True)
    FILE.write_text(before)
    DRAFT.unlink()


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        (f'"{FIRMS["B"]}"', f'"{FIRMS["A"]}"', "would be instructed twice"),
        ('"swift_mt"', '"iso20022"', "only SWIFT MT"),
        ('"swift_mt"', '{ kind = "swift_mt", alliance = { frame = "rje" } }', "without Alliance"),
        ("[reads]", '[reads]\nMT517 = "MT517"', "an affirmation cannot be routed"),
    ],
)
def test_what_cannot_be_shared_is_refused(old, new, reason):
    FILE.write_text((before := FILE.read_text()).replace(old, new))
    try:
        assert reason in run("reload sp1", fails=True)
    finally:
        FILE.write_text(before)


def test_none_of_the_firms_can_move():
    with open_reader(load_settings(NODE / "node.toml")) as view:
        assert all("shares its link" in " ".join(list_obstacles(view, lei)) for lei in FIRMS.values())
        assert not [*list_obstacles(view, BROKER)]


@pytest.mark.last
def test_a_firm_destroys_only_its_own_part_of_a_file(provider):
    pages = {one: write_statement(f"SAFE{one}") for one in "AB"}
    assert send("last", *pages.values()).keys() == pages.keys()
    until(lambda: not query("SELECT 1 FROM raw WHERE state = 'stored'"))
    provider.end()
    [(received,)] = query("SELECT MAX(received) FROM raw WHERE client = ?", CLIENTS["A"])
    state, day = (
        load_current_state(load_settings(NODE / "node.toml")),
        to_local_time(received, "Asia/Tokyo").date(),
    )

    async def destroy() -> None:
        async with Store(provider.folder / "data" / STORE_FILE) as store:
            await store.write(lambda connection: purge_arrivals(connection, state, FIRMS["A"], day))

    asyncio.run(destroy())
    assert pages["A"] not in list_received("A")
    assert pages["B"] in list_received("B")
