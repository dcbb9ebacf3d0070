"""`yakujo fix log`: what an operator reads of a FIX client's messages."""

import json
import sqlite3
from contextlib import closing
from pathlib import Path
from shutil import copyfile

import pytest
from scenes.nodes.running_node import free_ports, yakujo
from scenes.peers.fix_peers import fix_text, report

from node.core.store.store import STORE_FILE, close_store, open_store

ROOT = Path(__file__).parents[4]
NOON, MINUTE = 1_792_497_600_000_000, 60_000_000  # in microseconds
LOGON = fix_text((35, "A"), (49, "BROKER"), (554, "Secret1"), (95, "8"), (96, b"Sec\x01ret2"), (108, "30"))


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A node that is stopped. broker-fix has sent a logon and two reports; the second answer waits."""
    folder = tmp_path_factory.mktemp("log") / "node"
    made = yakujo("init", folder, "--port", str(free_ports(3)))
    assert made.returncode == 0, made.stderr
    copyfile(ROOT / "conf" / "clients" / "broker-fix.toml", folder / "clients" / "broker-fix.toml")
    (folder / "data" / "fix").mkdir(parents=True)
    sent = "old 7 answer-0\nnew 2 answer-1\n"
    (folder / "data" / "fix" / "FIX.4.4-YAKUJO-BROKER.sent").write_text(sent)
    connection = open_store(folder / "data" / STORE_FILE)
    connection.execute("BEGIN")
    for number, raw in enumerate((LOGON, report("B1"), report("B2", (9001, "own"), (58, "注文")))):
        came(connection, number, raw)
    for number, name in enumerate(("B1", "B2"), 1):
        went(connection, number, fix_text((35, "AT"), (755, name), (87, "3")), waits=name == "B2")
    connection.execute("COMMIT")
    close_store(connection, folder / "data" / STORE_FILE)
    return folder


def came(connection: sqlite3.Connection, number: int, raw: bytes) -> None:
    values = (number + 1, f"session/{number}", NOON + number * MINUTE, str(number), raw)
    connection.execute("INSERT INTO raw VALUES (?, 'broker-fix', ?, ?, ?, ?, 'answered', NULL)", values)


def went(connection: sqlite3.Connection, number: int, raw: bytes, *, waits: bool) -> None:
    queued = NOON + number * MINUTE + 1
    values = (number, f"answer-{number}", raw, queued, None if waits else queued)
    connection.execute(
        "INSERT INTO delivery VALUES (?, ?, 'broker-fix', 'result', '', '', '', ?, ?, ?, NULL)", values
    )


def run_fix_log(node: Path, *options: str) -> str:
    done = yakujo("fix", "log", "broker-fix", node, *options)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_both_directions_in_order_with_names_and_meanings(node: Path):
    shown = run_fix_log(node)
    clock, *lines = shown.splitlines()
    assert clock == "times are in Asia/Tokyo"
    heads = [line.split(" ", 2)[2] for line in lines if not line.startswith(" ")]
    assert heads == [
        "from broker-fix: A Logon (raw:1)",
        "from broker-fix: AS AllocationReport (raw:2)",
        "to broker-fix: AT AllocationReportAck, number 2 (answer-1)",
        "from broker-fix: AS AllocationReport (raw:3)",
        "to broker-fix: AT AllocationReportAck (answer-2, waiting for the client)",
    ]
    last = shown.split("(raw:3)")[1]
    assert "\n     54 Side                     1 (buy)\n" in last
    assert "\n           79 AllocAccount             FUND2\n" in last, "an account stands in its group"
    assert " 9001                          own\n" in last, "a tag that nobody knows is shown all the same"
    assert "注文" in last


def test_no_password_is_shown(node: Path):
    """Not in lines, bytes or data, also where it holds the separator."""
    for options in ((), ("--raw",), ("--json",)):
        shown = run_fix_log(node, *options)
        assert "***" in shown
        assert "Sec" not in shown
        assert "ret2" not in shown
        assert "108" in shown, "what follows the password is there"


@pytest.mark.parametrize(
    ("options", "names"),
    [
        (["--last", "2"], ["raw:3", "answer-2"]),
        (["--type", "AS"], ["raw:2", "raw:3"]),
        (["--type", "allocationreportack", "--type", "A"], ["raw:1", "answer-1", "answer-2"]),
        (["--reference", "B1"], ["raw:2", "answer-1"]),
        (["--reference", "B"], []),
        (["--direction", "out"], ["answer-1", "answer-2"]),
        (["--since", "2026-10-20T21:01:30"], ["raw:3", "answer-2"]),
        (["--until", "2026-10-20 21:01", "--direction", "in"], ["raw:1", "raw:2"]),
        (["--since", "2026-10-21"], []),
    ],
    ids=" ".join,
)
def test_filters(node: Path, options: list[str], names: list[str], monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("TZ", "UTC")
    found = json.loads(run_fix_log(node, *options, "--json"))
    assert [message["id"] for message in found] == names


def test_an_answer_that_went_out_again_says_since_when_it_was_ready(node: Path):
    """Otherwise the client seems to have waited for it."""
    went_out = "UPDATE delivery SET delivered = queued + ? WHERE id = 'answer-1'"
    with closing(sqlite3.connect(node / "data" / STORE_FILE)) as connection, connection:
        connection.execute(went_out, (10 * MINUTE,))
    try:
        shown = run_fix_log(node, "--since", "2026-10-20T21:05")
        assert (
            "2026-10-20 21:11:00 to broker-fix: AT AllocationReportAck, number 2 (answer-1, ready since"
            in shown
        )
        assert "ready since 2026-10-20 21:01:00)" in shown
    finally:
        with closing(sqlite3.connect(node / "data" / STORE_FILE)) as connection, connection:
            connection.execute(went_out, (0,))


def test_a_client_without_fix_is_rejected_with_the_fix_clients(node: Path):
    done = yakujo("fix", "log", "manager-cp932", node)
    assert done.returncode == 2
    assert "manager-cp932 uses delimited, not FIX: clients with FIX are broker-files" in done.stderr
