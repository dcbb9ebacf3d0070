"""Clients with the field rules of 0.8.0 are drafted again on a real node, while their trades are open."""

import re
import shlex
import shutil
import tomllib
from collections.abc import Iterator
from hashlib import sha256
from itertools import count
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.manual.manual_shell import CONF
from scenes.nodes.running_node import Daemon, free_ports, until, yakujo
from scenes.releases import released_drafts as files
from scenes.settlement.instructed_custodians import status

from node.consortium.setup.settings import load_settings
from node.core.store.store import fetch_all
from node.reporting.inspection.store_reader import open_reader

pytestmark = pytest.mark.xdist_group("redrafted_clients")

MANAGER, BROKER = "YAKUJOTRIALFUNDS0017", "YAKUJOTRIALBROKER023"
HEAD = "Trade Ref,Action,ISIN,Side,Trade Date,Currency,Price,Fund,Quantity,Commission\n"
TAX = "--answer 'tax:(JP, JPY)=added'"
NUMBERS = count()


def run(line: str, *, fails: bool = False) -> str:
    with patch("node.operations.rehearsal.rehearse.MARKETS_MAX", 0):  # saves the go-live cases
        done = yakujo(*shlex.split(line))
    assert bool(done.returncode) is fails, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def trade(number: int, status: str = "New", quantity: int = 600) -> dict:
    """Build a trade whose price is its number. The custodian's messages are told apart by quantity."""
    return files.trade(
        number, Price=str(number), Status=status, Allocation=[files.fund("F1", quantity + number)]
    )


def write_row(one: dict) -> str:
    terms = [one[at] for at in ("TradeId", "Status", "ISIN", "Side", "TradeDate", "Currency", "Price")]
    return ",".join([*terms, *one["Allocation"][0].values()]) + "\n"


def query(statement: str) -> int:
    with open_reader(load_settings(Path("sp1/node.toml"))) as view:
        return fetch_all(view.connection, f"SELECT count(*) FROM {statement}")[0][0]  # noqa: S608 - constants


def send(client: str, raw: bytes, suffix: str = "csv") -> None:
    """Deliver a file, and wait until its messages are on the ledger."""
    folder = Path("sp1/exchange", client, "in")
    until(folder.exists)
    Path("next").write_bytes(raw)
    file = Path("next").rename(folder / f"{next(NUMBERS)}.{suffix}")
    until(lambda: not (file.exists() or query("raw WHERE state = 'stored'") or query("outbox")))


def confirm(*trades: dict) -> None:
    send("broker", (HEAD + "".join(map(write_row, trades))).encode())


def take(client: str) -> Iterator[str]:
    for path in sorted(Path("sp1/exchange", client).glob("[oe]*/[!.]*")):
        yield path.read_text(encoding="cp932")
        path.unlink()


def expect_answer(client: str, *patterns: str) -> None:
    until(lambda: any(all(re.search(one, text) for one in patterns) for text in take(client)))


def expect_instructions(*expected: str) -> None:
    """Wait for the custodian's next messages, and confirm each cancellation among them."""
    came = []

    def has_all() -> bool:
        for text in take("bank"):
            came.append(" ".join(re.search(r"(?s):23G:(\w+).*SETT//UNIT/(\d+)", text).groups()))
            for cancelled in re.findall(r"PREV//(\w+)", text) if ":23G:CANC" in text else ():
                send("bank", status(cancelled, "IPRC//CAND"), "fin")
        return len(came) >= len(expected)

    until(has_all)
    assert sorted(came) == sorted(expected)


def count_sides() -> int:
    return query("state WHERE class = 'Half'")


def start(name: str, mapping: str) -> None:
    files.write_client(Path("sp1"), name, mapping)
    run("reload sp1")


def redraft(name: str, sample: bytes, options: str = "", *, fails: bool = False) -> str:
    Path("sample").write_bytes(sample)
    return run(
        f"client add {name} sp1 --institution {MANAGER} --sample sample --replace {TAX} {options}",
        fails=fails,
    )


@pytest.fixture(scope="module", autouse=True)
def _provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    folder = tmp_path_factory.mktemp("redraft")
    shutil.copytree(CONF / "samples" / "first", folder, dirs_exist_ok=True)
    network = f"--name example --host 127.0.0.1 --time-zone Asia/Tokyo --port {free_ports(3)}"
    run(f"init {folder / 'sp1'} --alone --sp sp1 --bic SPAAJPJT {network} --mirror {folder / 'mirror'}")
    with Daemon(folder / "sp1"), pytest.MonkeyPatch.context() as context:
        context.chdir(folder)
        Path("first.csv").write_text(HEAD + write_row(trade(100)))
        Path("fields.csv").write_text(files.FIELD_LIST)
        manager = f"--role investor --bic EXAMJPJT --counterparty {BROKER} --funds funds.csv"
        for name, lei, options in (
            ("manager", MANAGER, f"{manager} --securities securities.csv"),
            ("broker", BROKER, f"--role broker --bic EXSCJPJT --counterparty {MANAGER}"),
        ):
            lists = f"--ssis {name}-ssis.csv --prepared-by Sato {TAX} --name {name}"
            run(f"client add {name} sp1 --sample first.csv --institution {lei} {options} {lists}")
        run(f"client add bank sp1 --custodian CUSTJPJT --institution {MANAGER}")
        for name in ("manager", "broker"):
            run(f"client sign {name}-identity sp1/onboarding/{name}.request.json --approved-by Mori")
        run("client activate sp1 bank manager.signed.json broker.signed.json")
        yield


@pytest.mark.parametrize(
    ("form", "first"), [("json", 110), ("xml", 120), ("fixed_width", 130), ("delimited", 140)]
)
def test_open_trades_are_answered_corrected_and_cancelled_after_redrafting(form: str, first: int):
    write, (one, two, three) = getattr(files, f"as_{form}"), range(first, first + 3)
    start(form, files.read_draft(form))
    send(form, old := write(trade(one), trade(two), trade(three)))
    confirm(trade(one), trade(two))
    expect_instructions(f"NEWM {600 + one}", f"NEWM {600 + two}")
    send(form, cancellation := write(trade(two, "Cancelled")))
    expect_answer(form, "Status", "says that a trade is cancelled")

    before = (active := Path(f"sp1/clients/{form}.toml")).read_text()
    redraft(form, old, "--fields fields.csv" if form == "fixed_width" else "")
    assert active.read_text() == before
    assert Path(f"sp1/mappings/{form}/trades.toml").read_text() == files.read_draft(form)
    run(f"client activate sp1 {form}")
    changed = {"mappings": f"../mappings/{form}@2", "reads": {"trades-2": "trades-2"}}
    changed |= {} if form == "fixed_width" else {"charset": "cp932"}  # in which the sample was read
    assert tomllib.loads(active.read_text()) == tomllib.loads(before) | changed

    list(take(form))
    confirm(trade(three))
    expect_instructions(f"NEWM {600 + three}")
    expect_answer(form, f"T-10{three}", r"\bmatched|一致|MACH")
    sides = count_sides()
    send(form, old)
    send(form, write(trade(three), trade(one)))
    assert count_sides() == sides

    send(form, write(trade(one, "Amend", 700)))
    send(form, cancellation)
    confirm(trade(one, "Amend", 700), trade(two, "Cancel"))
    expect_instructions(f"CANC {600 + one}", f"NEWM {700 + one}", f"CANC {600 + two}")
    sides = count_sides()
    send(form, old)
    assert count_sides() == sides
    expect_instructions()


@pytest.mark.parametrize(("form", "first"), [("json", 150), ("delimited", 160)])
def test_trades_with_generated_references_are_not_booked_again(form: str, first: int):
    name, write = f"keyless-{form}", getattr(files, f"as_{form}")
    start(name, files.read_draft(form).replace('at = "TradeId"', 'at = "@raw"'))
    send(name, old := write(trade(first), trade(first + 1)))
    send(name, cancelled := write(trade(first + 2)))
    start(f"{name}-desk", files.read_draft("json_actions"))
    ending = trade(first + 2) | {"TradeId": sha256(cancelled).hexdigest(), "Action": "CANCEL"}
    send(f"{name}-desk", files.as_json(ending))
    expect_answer(f"{name}-desk", '"cancelled"')

    assert "--column ignored=TradeId" in redraft(name, old, fails=True)
    assert "could double" in run(f"client activate sp1 {name}", fails=True)
    redraft(name, old, "--column ignored=TradeId")
    run(f"client activate sp1 {name}")
    sides = count_sides()
    for raw in (old, write(trade(first + 1)), cancelled):
        send(name, raw)
        assert count_sides() == sides
    confirm(trade(first), trade(first + 2), trade(first + 1))
    expect_instructions(f"NEWM {600 + first}", f"NEWM {601 + first}")


def test_an_unread_record_is_rejected_and_leaves_the_source_of_the_only_trade():
    start("records", files.read_draft("xml").replace('at = "TradeId"', 'at = "@raw"'))
    send("records", raw := files.as_xml(trade(170), TradeCancel={"TradeId": "T-1"}))
    expect_answer("records", "Export/TradeCancel", "<")
    confirm(trade(170))
    expect_instructions("NEWM 770")
    expect_answer("records", sha256(raw).hexdigest(), "matched")


def test_activation_undoes_no_later_change():
    start("edited", files.read_draft("delimited"))
    redraft("edited", files.as_delimited(trade(180)))
    for path, old, new, named in (
        (Path("sp1/clients/edited.toml"), "edited/out", "edited/answers", "link"),
        (Path("sp1/clients/edited.toml"), "BRKA", "BRKB", "counterparties"),
        (Path("sp1/mappings/edited/result.toml"), "\n", "\n\n", "result.toml"),
    ):
        path.write_text((text := path.read_text()).replace(old, new))
        assert f"the active client in {named}:" in run("client activate sp1 edited", fails=True)
        path.write_text(text)
    run("client activate sp1 edited")
    redraft("edited", files.as_delimited(trade(180)))
    run("client activate sp1 edited")
    assert Path("sp1/mappings/edited@3/trades-3.toml").exists()
