"""Acknowledged messages survive the node's crashes, whatever else was written meanwhile."""

import asyncio
import fcntl
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from scenes.nodes.running_node import YAKUJO, Daemon, as_data, free_ports, until, yakujo

from adapters.orphaned_process import stop_orphan

BROKER, TRADE = "YAKUJOTRIALBROKER023", "A20261120-1"
SHARED_LOCK = (1_073_741_826, 510)  # first byte and length: SQLite's lock of who has a database open
pytestmark = pytest.mark.timeout(300)  # three lives of a node


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """A trial node that has been killed after a broker's message had come to the ledger."""
    folder = tmp_path / "node"
    made = yakujo("init", folder, "--port", str(free_ports(3)))
    assert made.returncode == 0, made.stderr
    with killed(folder) as daemon:
        daemon.drop("broker-files", folder / "samples" / "report.fix")
        until(lambda: as_data("trade", "list", folder))
    yield folder
    server = folder / "data" / "nats"
    asyncio.run(stop_orphan(server / "nats.pid", str(server / "nats.conf"), seconds=10))


@contextmanager
def killed(folder: Path) -> Iterator[Daemon]:
    """A node that runs, and ends as by kill -9."""
    with Daemon(folder) as daemon:
        yield daemon
        daemon.process.kill()
        daemon.process.wait()


def test_a_message_outlives_two_kills_and_a_command_between_them(folder: Path):
    """The client's file was taken, so the client sends it no more: the node alone has the message."""
    with killed(folder) as daemon:
        command = [YAKUJO, "keys", "rotate", folder, "--institution", BROKER, "--no-wait"]
        subprocess.run(command, check=True, capture_output=True)
        daemon.drop("manager-cp932", folder / "samples" / "allocations.csv")
        until(lambda: not (folder / "exchange" / "manager-cp932" / "in" / "allocations.csv").exists())
    with Daemon(folder):
        until(lambda: [row["status"] for row in as_data("trade", "list", folder)] == ["MAGR"])
        until(lambda: all(queue["waiting"] == 0 for queue in as_data("status", folder)["deliveries"]))
        [_, allocations] = as_data("trade", "history", TRADE, folder)["messages"]
    answers = Counter((answer["client"], answer["status"]) for answer in allocations["deliveries"])
    assert answers == {("manager-cp932", "received"): 1, ("manager-cp932", "matched"): 1}


def test_sqlite_guards_the_store_of_a_node_that_was_killed_and_started_again(folder: Path):
    """Without its lock, any program that closes the store deletes the log that the node writes to."""
    with killed(folder), (folder / "data" / "yakujo.db").open("r+b") as store:
        start, length = SHARED_LOCK
        with pytest.raises(BlockingIOError):
            fcntl.lockf(store, fcntl.LOCK_EX | fcntl.LOCK_NB, length, start)
