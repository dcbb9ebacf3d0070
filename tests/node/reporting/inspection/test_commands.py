"""The commands beside a node that runs: what an operator sees of two clients that confirm a trade."""

import csv
import socket
import sqlite3
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo
from scenes.peers.fix_peers import fix_text

from canonical.contracts import NEWEST
from node.consortium.setup.data_folder import is_running
from node.consortium.setup.settings import load_settings
from node.daemon.preflight import check_processors
from node.pipeline.replica.replica import read_ledger_head
from node.reporting.inspection.store_reader import open_reader
from node.reporting.inspection.trade_trace import TraceNotFoundError, trace

TRADE = "A20261120-1"
pytestmark = pytest.mark.xdist_group("running node")


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    """A trial network whose samples have been dropped and answered."""
    folder = tmp_path_factory.mktemp("trial") / "node"
    made = yakujo("init", folder, "--port", str(free_ports(3)))
    assert made.returncode == 0, made.stderr
    checked = yakujo("check", folder)
    assert checked.returncode == 0, checked.stdout
    with Daemon(folder) as daemon:
        daemon.drop("broker-files", folder / "samples" / "report.fix")
        until(lambda: files(folder, "broker-files", "out"))
        daemon.drop("manager-cp932", folder / "samples" / "allocations.csv")
        daemon.drop("manager-cp932", folder / "samples" / "refused.csv")
        until(lambda: any(b"\x0187=0\x01" in raw for raw in files(folder, "broker-files", "out")))
        until(lambda: files(folder, "manager-cp932", "error"))
        until(lambda: all(q["waiting"] == 0 for q in as_data("status", folder)["deliveries"]))
        yield daemon


def files(folder: Path, client: str, part: str) -> list[bytes]:
    """Read the files in one of a client's folders."""
    return [path.read_bytes() for path in (folder / "exchange" / client / part).glob("[!.]*")]


def test_check_shows_which_sqlite_is_in_use(node: Daemon):
    [found] = [check for check in as_data("check", node.folder) if check["subject"] == "sqlite"]
    assert (found["verdict"], sqlite3.sqlite_version in found["text"]) == ("ok", True)
    assert sqlite3.sqlite_version in yakujo("check", node.folder).stdout


def test_check_warns_of_more_processes_than_processors(node: Daemon):
    """The processes would wait for one another without a visible cause."""
    settings = load_settings(node.folder / "node.toml")
    [found] = [check for check in as_data("check", node.folder) if check["subject"] == "processes"]
    assert (found["verdict"], found["text"].partition(" ")[0]) == ("ok", "1")
    assert "leave it out" in check_processors(settings.model_copy(update={"processes": 64}), 2).text


def test_status_reports_that_all_is_well(node: Daemon):
    done = yakujo("status", node.folder)
    assert done.returncode == 0, done.stdout
    status = as_data("status", node.folder)
    assert (status["running"], status["pid"], status["findings"]) == (True, node.process.pid, [])
    memory = {process["name"]: process["memory_bytes"] for process in status["processes"]}
    assert min(memory["writer"], memory["nats-server"]) > 10_000_000
    assert status["processes"][0]["pid"] == node.process.pid
    assert (status["sequence"] >= 1, status["size"] >= 3) == (True, True)
    assert (status["arrivals"]["answered"], status["arrivals"]["ordered"] >= 2) == (1, True)
    assert status["trades"]["MAGR"] == 1
    assert 0 <= status["time"]["lag_seconds"] < 86_400
    assert "ledger time" in done.stdout
    beside = node.folder.with_name("linked")
    beside.symlink_to(node.folder)
    assert as_data("status", beside)["findings"] == []
    until(lambda: as_data("status", node.folder)["outbox"] == 0)
    until(lambda: as_data("status", node.folder)["root"] in yakujo("status", node.folder).stdout)


@pytest.mark.skipif(not hasattr(psutil.Process, "rlimit"), reason="only Linux tells the limits of a process")
def test_no_part_of_a_node_leaves_its_memory_on_the_disk(node: Daemon):
    """The daemon and its nats-server, which hold keys and messages."""
    daemon = psutil.Process(node.process.pid)
    children = daemon.children(recursive=True)
    parts = [daemon, *(child for child in children if "fork_server" not in str(child.cmdline()))]
    assert len(parts) > 1
    assert {part.rlimit(psutil.RLIMIT_CORE) for part in parts} == {(0, 0)}


def test_trades_are_listed_and_chosen(node: Daemon):
    [row] = as_data("trade", "list", node.folder, "--status", "MAGR")
    assert (row["status"], row["funds_matched"], row["funds_total"]) == ("MAGR", 2, 2)
    assert (row["quantity"], row["price"], row["japan_code"]) == ("30000", "2845.5", "7203")
    assert (row["broker_references"], row["investor_references"]) == (["B20261120-1"], [TRADE])
    for chosen in (["--reference", TRADE], ["--status", "magr"], ["--reference", row["trade"]]):
        assert [r["trade"] for r in as_data("trade", "list", node.folder, *chosen)] == [row["trade"]]
    assert as_data("trade", "list", node.folder, "--status", "MISM") == []
    assert row["trade"] in yakujo("trade", "list", node.folder).stdout


def test_today_and_why_say_how_it_stands_for_each_side(node: Daemon):
    """The trial's node serves both."""
    days = as_data("trade", "breaks", node.folder)
    assert [(day["trades"], day["agreed"], day["open"]) for day in days] == [(1, 1, 0)] * 2
    assert "The only trade is agreed." in yakujo("trade", "breaks", node.folder).stdout
    [one] = as_data("trade", "breaks", node.folder, "--institution", days[0]["institution_lei"])
    assert one["institution"] == days[0]["institution"]
    told = yakujo("trade", "explain", TRADE, node.folder).stdout
    assert "Both sides agree." in told
    assert max(map(len, told.splitlines())) <= 80
    for wrong in (
        ("trade", "explain", "nothing", node.folder),
        ("trade", "breaks", node.folder, "--institution", "nobody"),
    ):
        assert yakujo(*wrong).returncode == 2


def test_a_reference_in_other_letters_or_a_part_leads_to_the_whole(node: Daemon):
    for typed in (TRADE.lower(), TRADE[:-2], TRADE.replace("A", "Ａ")):
        done = yakujo("trade", "explain", typed, node.folder)
        assert (done.returncode, f"did you mean {TRADE}?" in done.stderr) == (2, True), done.stderr


def test_a_day_without_trades_is_over_or_yet_to_come(node: Daemon):
    assert (
        "There were no trades on this day."
        in yakujo("trade", "breaks", node.folder, "--day", "2020-01-06").stdout
    )
    assert "There are no trades yet." in yakujo("trade", "breaks", node.folder, "--day", "2099-01-05").stdout


def test_trace_shows_the_whole_way_of_a_trade(node: Daemon):
    """Raw message, canonical form, position, contract, result and native answers, of both sides."""
    found = as_data("trade", "history", TRADE, node.folder)
    broker, investor = found["messages"]
    assert [m["kind"] for m in broker["canonical"]["messages"]] == ["execution_notice", "confirmation"]
    assert "|35=AS|" in broker["arrivals"][0]["text"]
    assert "取引参照番号" in investor["arrivals"][0]["text"]
    assert (broker["place"]["position"] < investor["place"]["position"], broker["place"]["sp"]) == (
        True,
        "sp1",
    )
    assert broker["entry"]["contract"].startswith(f"{NEWEST}:")
    assert {d["status"] for d in broker["deliveries"]} >= {"received", "matched", "confirmation"}
    assert all(d["delivered"] for m in found["messages"] for d in m["deliveries"])
    assert [r["status"] for r in found["results"]][-1] == "MAGR"
    shown = yakujo("trade", "history", TRADE, node.folder, "--full").stdout
    for part in ("|35=AS|", "取引参照番号", "at position ", NEWEST, "MAGR", "F2: 10,000"):
        assert part in shown


def test_a_trade_has_many_names(node: Daemon):
    found = as_data("trade", "history", TRADE, node.folder)["messages"]
    assert len(found) == 2
    for name in ("B20261120-1", f"position:{found[0]['place']['position']}", "raw:1"):
        assert as_data("trade", "history", name, node.folder)["messages"] == found


def test_a_trade_is_found_by_its_id_and_by_a_delivery(node: Daemon):
    found = as_data("trade", "history", TRADE, node.folder)
    by_trade = as_data("trade", "history", found["trades"][0]["trade"], node.folder)
    by_delivery = as_data("trade", "history", found["messages"][0]["deliveries"][0]["id"], node.folder)
    assert by_trade["messages"] == by_delivery["messages"] == found["messages"]


def test_trace_shows_a_rejected_message(node: Daemon):
    """The message never reached the ledger, but its raw bytes and its rejection are kept."""
    found = as_data("trade", "history", "A20261120-2", node.folder)
    [refused] = found["messages"]
    assert (found["trades"], refused["place"], refused["canonical"]) == ([], None, None)
    assert "2,84x" in refused["arrivals"][0]["text"]
    [refusal] = refused["deliveries"]
    assert (refusal["kind"], "消費税" in refusal["text"]) == ("refusal", True)
    assert "not on the ledger" in yakujo("trade", "history", "A20261120-2", node.folder).stdout


def test_trace_saves_whole_bytes(node: Daemon, tmp_path: Path):
    assert yakujo("trade", "history", TRADE, node.folder, "--save", tmp_path).returncode == 0
    saved = {path.read_bytes() for path in tmp_path.iterdir()}
    assert (node.folder / "samples" / "report.fix").read_bytes() in saved
    delivered = [raw for raw in files(node.folder, "manager-cp932", "out") if TRADE.encode() in raw]
    assert delivered
    assert set(delivered) <= saved


def test_a_refusal_names_line_column_value_and_rule(node: Daemon):
    [file] = (node.folder / "exchange" / "manager-cp932" / "error").glob("*.csv")
    rows = list(csv.DictReader(file.read_text("cp932").splitlines()))
    assert ("3", "消費税", "2,84x") in {(row["行"], row["項目"], row["値"]) for row in rows}


@pytest.mark.parametrize("command", ["trade history", "ledger prove"])
@pytest.mark.parametrize(
    "name",
    ["nothing", f"position:{2**70}", f"position:{'1' * 5_000}", "position:\u00b2", f"raw:{2**70}", "R\udcff"],
)
def test_an_unknown_reference_is_reported_in_one_sentence(node: Daemon, command: str, name: str):
    """This holds for any input, even one that is not valid text."""
    done = yakujo(*command.split(), name, node.folder)
    assert (done.returncode, done.stdout, done.stderr.count("\n")) == (2, "", 1), done.stderr
    assert "nothing here has the reference or id" in done.stderr


def test_no_trade_has_what_is_no_text(node: Daemon):
    assert as_data("trade", "list", node.folder, "--reference", "R\udcff") == []


def test_a_cancelled_trade_can_still_be_looked_up(node: Daemon, tmp_path: Path):
    """The trade is gone from the contract's state, but its whole history is still there."""
    report = (node.folder / "samples" / "report.fix").read_bytes().replace(b"B20261120-1", b"B20261120-9")
    cancellation = report.replace(b"755=B20261120-9", b"755=B20261120-9X").replace(
        b"\x0171=0\x01", b"\x0171=2\x0172=B20261120-9\x01795=B20261120-9\x01796=99\x01"
    )
    for name, raw in (("9.fix", report), ("9x.fix", cancellation)):
        (tmp_path / name).write_bytes(framed_anew(raw))
        node.drop("broker-files", tmp_path / name)
    until(lambda: as_data("trade", "list", node.folder, "--status", "CANC"))
    [row] = as_data("trade", "list", node.folder, "--status", "CANC")
    for name in ("B20261120-9", "B20261120-9X", row["trade"]):
        found = as_data("trade", "history", name, node.folder)
        assert [t["status"] for t in found["trades"]] == ["CANC"]
        assert "cancelled" in {d["status"] for m in found["messages"] for d in m["deliveries"]}


def framed_anew(raw: bytes) -> bytes:
    """A FIX message with the length and checksum that its fields ask for."""
    pairs = [field.partition(b"=") for field in raw.split(b"\x01")[2:-2]]
    return fix_text(*((int(tag), text) for tag, _, text in pairs))


def test_rejections_are_listed_with_the_clients_answer(node: Daemon):
    """By the name of the file, the client and the reference; the log names the rules, and no contents."""
    [found] = as_data("client", "rejections", node.folder, "--find", "refused.csv")
    assert (found["client"], found["reference"]) == ("manager-cp932", "A20261120-2")
    assert {problem["rule"] for problem in found["problems"]} == {"malformed", "unknown_instrument"}
    assert "2,84x" in found["text"]
    assert (
        as_data("client", "rejections", node.folder, "--client", "broker-files", "--find", "A20261120-2")
        == []
    )
    nobody = yakujo("client", "rejections", node.folder / "node.toml", "--client", "nobody")
    assert (nobody.returncode, "its clients are broker-files, manager-cp932" in nobody.stderr) == (2, True)
    [event] = [line for line in node.logged().splitlines() if "message_rejected" in line]
    assert "unknown_instrument" in event
    assert "2,84x" not in event


def test_answers_are_delivered_again(node: Daemon):
    """To a client that has lost them: the same files, as often as an operator says so."""
    out = node.folder / "exchange" / "manager-cp932" / "out"
    lost = {path.name: path.read_bytes() for path in out.iterdir()}
    for name in lost:
        (out / name).unlink()
    assert yakujo("client", "resend", "manager-cp932", node.folder).returncode == 0
    until(lambda: {path.name: path.read_bytes() for path in out.iterdir()} == lost)
    done = yakujo("client", "resend", "nobody", node.folder)
    assert (done.returncode, "this node serves broker-files, manager-cp932" in done.stderr) == (1, True)


def test_a_running_node_is_backed_up_and_comes_back(node: Daemon, tmp_path: Path):
    """Whole, readable for the reader alone, and checked against what the members have signed."""
    vault, reader = tmp_path / "vault", tmp_path / "reader"
    assert yakujo("keys", "reader", reader, "--name", "vault").returncode == 0
    first = as_data("backup", "take", vault, node.folder, "--reader", reader / "reader.toml")
    again = as_data("backup", "take", vault, node.folder, "--keep", "1")
    assert again["new_bytes"] < first["new_bytes"] < first["bytes"]
    assert [one["backup"] for one in as_data("backup", "list", vault, "--key", reader)] == [again["backup"]]
    assert "Asia/Tokyo" in yakujo("backup", "list", vault, "--key", reader).stdout
    assert not any(TRADE.encode() in path.read_bytes() for path in vault.rglob("*") if path.is_file())
    back = tmp_path / "back"
    restored = as_data("backup", "restore", vault, back, "--key", reader)
    assert (restored["findings"], restored["sequence"]) == ([], again["sequence"])
    assert "run `yakujo node recover` before `yakujo run`" in as_data("status", back)["findings"][0]
    assert as_data("trade", "list", back) == as_data("trade", "list", node.folder)
    assert (back / "node.toml").read_bytes() == (node.folder / "node.toml").read_bytes()
    assert as_data("backup", "take", vault, back)["new_bytes"] < first["new_bytes"]
    refused = yakujo("backup", "restore", vault, back, "--key", reader)
    assert (refused.returncode, "is not empty" in refused.stderr) == (2, True)
    told = yakujo("backup", "restore", vault, tmp_path / "again", "--key", reader).stdout
    assert f"yakujo node recover {tmp_path / 'again'}" in told


def test_status_reports_settings_that_the_node_has_not_read(node: Daemon):
    file = node.folder / "clients" / "broker-files.toml"
    right = file.read_text()
    file.write_text(right.replace("in_folder", "infolder"))
    done, found = yakujo("status", node.folder), as_data("status", node.folder)
    assert (done.returncode, found["pid"], found["network"] in done.stdout) == (1, node.process.pid, True)
    assert found["findings"][0].startswith(f"{file}: ")
    assert "do you mean in_folder?" in found["findings"][0]
    assert "keeps running with its last valid settings" in found["findings"][1]
    assert (
        yakujo("trade", "list", node.folder).returncode
        == yakujo("trade", "history", TRADE, node.folder).returncode
        == 0
    )
    file.write_text(f"{right}# another line\n")
    assert any("broker-files.toml" in finding for finding in as_data("status", node.folder)["findings"])
    assert yakujo("reload", node.folder).returncode == 0
    until(lambda: as_data("status", node.folder)["findings"] == [])


def test_two_nodes_on_one_store_are_refused(node: Daemon):
    done = yakujo("run", node.folder, "--log", "json")
    assert done.returncode == 2
    assert "a node is already running" in done.stderr


def test_inspection_is_a_library(node: Daemon):
    """Programs can get the data that the commands print."""
    settings = load_settings(node.folder / "node.toml")
    with open_reader(settings) as view:
        assert read_ledger_head(view.connection).size >= 3
        assert trace(view, TRADE).trades[0].status == "MAGR"
        with pytest.raises(TraceNotFoundError, match="give a reference"):
            trace(view, " ")
        with pytest.raises(TraceNotFoundError):
            trace(view, "nothing")


def test_the_end_is_clean(tmp_path: Path):
    """systemd waits for the start, and sees that the node goes on; SIGTERM ends daemon and nats-server."""
    folder = tmp_path / "node"
    assert yakujo("init", folder, "--port", str(free_ports(3))).returncode == 0
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(str(tmp_path / "notify"))
        systemd.settimeout(10)
        environment = {"NOTIFY_SOCKET": str(tmp_path / "notify"), "WATCHDOG_USEC": "1000000"}
        with Daemon(folder, environment) as daemon:
            while (told := systemd.recv(64)) != b"READY=1":
                assert told in (b"EXTEND_TIMEOUT_USEC=60000000", b"WATCHDOG=1")
            assert [systemd.recv(64) for _ in range(3)] == [b"WATCHDOG=1"] * 3
            nats = int((folder / "data" / "nats" / "nats.pid").read_text())
            assert is_running(folder / "data")
        while (told := systemd.recv(64)) != b"STOPPING=1":
            assert told == b"WATCHDOG=1"
    assert daemon.process.returncode == 0
    assert not Path(f"/proc/{nats}").exists()
    assert "node ended" in daemon.logged()
    done = yakujo("status", folder)
    assert (done.returncode, "is not running" in done.stdout) == (1, True)
    assert yakujo("check", folder).returncode == 0
