"""A lone provider grows to three members while its clients trade."""

import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from consortium import Consortium, done, level
from running_node import YAKUJO, as_data, free_ports, until, yakujo

from node.trials.drill.namespaces import SimulatedNetwork
from node.trials.drill.report import DrillUnsupportedError

MEMBERS = ("sp1", "sp2", "sp3")
PAUSE_SECONDS_MAX = 30

pytestmark = pytest.mark.timeout(900)


class GrowingNetwork(Consortium):
    """sp1 serves both clients, and is founded as released versions do: one replica, no routes."""

    def __init__(self, root: Path, stack: ExitStack) -> None:
        super().__init__(root)
        self.stack = stack
        self.hosts = dict.fromkeys(MEMBERS, "127.0.0.1")
        self.waits: list[float] = []
        done("init", self.folder("sp1"), "--port", str(self.first_port))

    def start(self, sp: str) -> None:
        """Start a node, without waiting for it."""
        self.daemons[sp].start()
        self.stack.callback(self.daemons[sp].end)

    def crash(self, sp: str) -> None:
        """Kill a node and start it again."""
        self.daemons[sp].kill()
        self.start(sp)

    def trade(self) -> None:
        """Send one more trade, and wait until exactly the trades sent are agreed."""
        count, began = len(self.waits) + 1, time.monotonic()
        self.report(count)
        self.allocate("sp1", count)
        until(lambda: self.statuses("sp1") == ["MAGR"] * count)
        self.waits.append(time.monotonic() - began)

    def statuses(self, sp: str) -> list[str]:
        """Return the statuses of all trades, beyond the command's default limit."""
        return [row["status"] for row in as_data("trades", self.folder(sp), "--limit", "1000")]

    def trade_until(self, condition: Callable[[], object]) -> None:
        """Send trades, at least one, until the condition holds."""
        until(lambda: self.trade() or condition(), 180)

    def begin(self, sp: str, *arguments: str | Path) -> subprocess.Popen:
        """Start a command on a member's host."""
        process = subprocess.Popen([*self.daemons[sp].program, *arguments], cwd=self.root)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def run(self, sp: str, *arguments: str | Path) -> None:
        """Run a command on a member's host, under traffic."""
        process = self.begin(sp, *arguments)
        self.trade_until(lambda: process.poll() is not None)
        assert process.returncode == 0

    def invite(self, sp: str) -> None:
        """Write an invitation at the founder."""
        self.run("sp1", "invite", sp, "sp1", "--host", self.hosts["sp1"])

    def join(self, sp: str) -> None:
        """Create an invited provider's node."""
        port = str(free_ports(3))
        options = ("--host", self.hosts[sp], "--port", port, "--bic", "SPBBJPJT")
        done("join", self.root / f"{sp}.invitation.toml", self.folder(sp), *options)

    def card(self, sp: str) -> Path:
        """Return the card that `join` wrote."""
        return self.folder(sp) / f"{sp}.join.toml"

    def admit(self, sp: str, voter: str) -> None:
        """Vote for a candidate."""
        self.run(voter, "admit", self.card(sp), voter, "--wait", "120")

    def pending(self, sp: str) -> list[str]:
        """List the open votes that a node has read."""
        return [vote["act"] for vote in as_data("members", self.folder(sp))["pending"]]

    def has_store(self, sp: str) -> bool:
        """Return whether a member's nats-server could hold a replica."""
        return (self.folder(sp) / "data" / "nats" / "store").exists()

    def survives(self, sp: str) -> int | None:
        """Return the host failures that a node's status says the ledger survives."""
        return (as_data("status", self.folder(sp))["guard"] or {}).get("failures_survived")

    def is_redundant(self) -> bool:
        """Return whether all members report that one host may fail."""
        return all(self.survives(sp) == 1 for sp in MEMBERS)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as found:
        yield found


def test_one_provider_grows_to_three_under_traffic(tmp_path: Path, stack: ExitStack):
    try:
        hosts = stack.enter_context(SimulatedNetwork(MEMBERS, seed=1)).hosts
    except DrillUnsupportedError as error:
        pytest.skip(str(error))
    network = GrowingNetwork(tmp_path, stack)
    for sp, host in hosts.items():
        network.hosts[sp], network.daemons[sp].program = host.address, (*host.prefix, YAKUJO)
    network.start("sp1")
    network.daemons["sp1"].wait_until_it_runs()
    founded = as_data("members", network.folder("sp1"))["network"]
    for sp in MEMBERS[1:]:
        network.invite(sp)
        network.join(sp)
        network.start(sp)
        network.admit(sp, "sp1")
    network.trade_until(lambda: network.pending("sp2") and network.survives("sp3") == 0)
    assert [sp for sp in MEMBERS if network.has_store(sp)] == ["sp1"]
    network.admit("sp3", "sp2")
    network.trade_until(network.is_redundant)
    assert max(network.waits) < PAUSE_SECONDS_MAX
    assert {as_data("members", network.folder(sp))["network"] for sp in MEMBERS} == {founded}
    assert "survives 1 host failure" in yakujo("status", network.folder("sp3")).stdout
    for sp in MEMBERS:
        go_on_without(network, sp)
    network.trade()
    level(network, *MEMBERS)


def go_on_without(network: GrowingNetwork, stopped: str) -> None:
    """One of the others publishes a vote, which decides nothing, and the other reads it."""
    writer, reader = (sp for sp in MEMBERS if sp != stopped)
    network.daemons[stopped].end()
    network.told("remove", stopped, network.folder(writer))
    until(lambda: f"remove {stopped}" in network.pending(reader) and network.survives(reader) == 0)
    if stopped != "sp1":
        network.trade()
    network.start(stopped)
    network.daemons[stopped].wait_until_it_runs()
    until(network.is_redundant)


def test_either_end_may_be_killed_at_each_step(tmp_path: Path, stack: ExitStack):
    network = GrowingNetwork(tmp_path, stack)
    founder = network.folder("sp1")
    network.start("sp1")
    network.daemons["sp1"].wait_until_it_runs()
    network.trade()
    done("invite", "sp2", founder, "--host", "127.0.0.1", "--output", tmp_path / "sp2.invitation.toml")
    server = founder / "data" / "nats"
    until(lambda: (server / "forming").exists() or (server / "store" / "jetstream" / "$SYS").exists())
    crash_each(network, "sp1")
    network.invite("sp2")
    network.join("sp2")

    voting = network.begin("sp1", "admit", network.card("sp2"), founder)
    until((founder / "data" / "candidate.json").exists)
    voting.kill()
    early = yakujo("admit", network.card("sp2"), founder, "--no-wait")
    assert (early.returncode, "has not caught up" in early.stderr) == (2, True)
    assert len(as_data("members", founder)["members"]) == 1
    network.start("sp2")
    network.daemons["sp2"].wait_until_it_runs()
    crash_each(network, "sp2", "sp1")
    network.admit("sp2", "sp1")
    network.daemons["sp2"].end()
    crash_each(network, "sp1")  # the founder starts and works without the second member
    network.start("sp2")

    network.invite("sp3")
    network.join("sp3")
    network.start("sp3")
    network.admit("sp3", "sp1")
    crash_each(network, "sp3", "sp1")
    until(lambda: network.pending("sp2"))
    network.told("admit", network.card("sp3"), network.folder("sp2"), "--wait", "120")
    until(lambda: network.has_store("sp3"))
    crash_each(network, "sp3", "sp1")
    network.trade_until(network.is_redundant)
    level(network, *MEMBERS)


def crash_each(network: GrowingNetwork, *members: str) -> None:
    for sp in members:
        network.crash(sp)
        network.daemons[sp].wait_until_it_runs()
        network.trade()
