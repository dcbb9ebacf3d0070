"""A lone provider grows to three members while its clients trade."""

import re
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from consortium import CONF, Consortium, done, level
from released_nodes import RELEASED, unpacked, with_free_ports
from running_node import YAKUJO, as_data, free_ports, until, yakujo

from node.trials.drill.namespaces import SimulatedNetwork
from node.trials.drill.report import DrillUnsupportedError

MEMBERS = ("sp1", "sp2", "sp3")
FIRST_TRADE = 101  # beyond those of the released node
SETTLEMENT_COLUMNS = "決済場所,証券会社決済代理人,運用会社決済代理人,運用会社保管口座"
NET_AMOUNTS = {"F1": "56972601", "F2": "28486300"}  # of conf/samples/allocations.csv
INSTRUCTION = re.compile(r":20C::SEME//(\S+).*:97A::SAFE//(\d+-F\d).*:19A::SETT//JPY(\d+),", re.DOTALL)

pytestmark = pytest.mark.timeout(900)


class GrowingNetwork(Consortium):
    """sp1 is a node that release 0.4.0 founded and ran alone. It serves both sides and a custodian."""

    def __init__(self, root: Path, stack: ExitStack) -> None:
        super().__init__(root)
        self.stack = stack
        self.hosts = dict.fromkeys(MEMBERS, "127.0.0.1")
        self.next_trade = FIRST_TRADE
        (unpacked(RELEASED / "ba73132" / "node.tar.xz", root) / "node").rename(self.folder("sp1"))
        with_free_ports([self.folder("sp1")])
        self.serve("sp1", "custodian")

    def start(self, sp: str) -> None:
        """Start a node, without waiting for it."""
        self.daemons[sp].start()
        self.stack.callback(self.daemons[sp].end)

    def crash(self, sp: str) -> None:
        """Kill a node and start it again."""
        self.daemons[sp].kill()
        self.start(sp)

    def trade(self) -> None:
        """Send one more trade, and wait until the custodian has one instruction for each fund so far."""
        self.report(self.next_trade)
        self.allocate("sp1", self.next_trade)
        self.next_trade += 1
        expected = self.list_expected()
        until(lambda: len(set(self.list_instructions())) >= len(expected), 120)
        assert sorted(one[1:] for one in set(self.list_instructions())) == expected

    def allocate(self, sp: str, number: int) -> None:
        """Send the manager's side, with custody accounts that identify the trade."""
        sample = (CONF / "samples" / "allocations.csv").read_text("cp932")
        header, *rows = sample.replace("-1,", f"-{number},").splitlines()
        details = (f"JJSDJPJT,BAGTJPJT,CUSTJPJT,{number}-{fund}" for fund in NET_AMOUNTS)
        lines = zip((header, *rows), (SETTLEMENT_COLUMNS, *details), strict=True)
        text = "".join(f"{line},{added}\r\n" for line, added in lines)
        self._drop(sp, "manager-cp932", f"{number}.csv", text.encode("cp932"))

    def list_expected(self) -> list[tuple[str, str]]:
        """List the account and amount of each fund of the trades sent."""
        numbers = range(FIRST_TRADE, self.next_trade)
        return sorted((f"{number}-{fund}", net) for number in numbers for fund, net in NET_AMOUNTS.items())

    def list_instructions(self) -> list[tuple[str, str, str]]:
        """List the reference, account and amount of the custodian's MT541s for those trades."""
        files = (self.folder("sp1") / "exchange" / "custodian" / "out").glob("*.fin")
        messages = (message for file in files for message in file.read_text().split("{1:"))
        return [found for message in messages for found in INSTRUCTION.findall(message)]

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
    network.daemons["sp3"].wait_until_it_runs()
    network.trade_until(lambda: network.pending("sp2") and network.survives("sp3") == 0)
    assert [sp for sp in MEMBERS if network.has_store(sp)] == ["sp1"]
    network.admit("sp3", "sp2")
    network.trade_until(network.is_redundant)
    assert {as_data("members", network.folder(sp))["network"] for sp in MEMBERS} == {founded}
    until(lambda: "survives 1 host failure" in yakujo("status", network.folder("sp3")).stdout)
    for sp in MEMBERS:
        go_on_without(network, sp)
    network.trade()
    level(network, *MEMBERS)
    assert len(network.list_instructions()) == len(network.list_expected())


def go_on_without(network: GrowingNetwork, stopped: str) -> None:
    """One of the others publishes a vote, which decides nothing, and the other reads it."""
    writer, reader = (sp for sp in MEMBERS if sp != stopped)
    network.daemons[stopped].end()
    network.told("remove", stopped, network.folder(writer), "--wait", "120")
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
    crash_each(network, "sp2")
    network.admit("sp2", "sp1")
    back_up_and_stop(network, "sp2")  # the backup does not know the third member
    crash_each(network, "sp1")  # the founder starts and works without the second member
    network.start("sp2")

    network.invite("sp3")
    network.join("sp3")
    network.start("sp3")
    network.admit("sp3", "sp1")
    crash_each(network, "sp3")
    assert "already voted" in done("admit", network.card("sp3"), founder)
    network.daemons["sp2"].wait_until_it_runs()
    until(lambda: network.pending("sp2"))
    network.told("admit", network.card("sp3"), network.folder("sp2"), "--wait", "120")
    until(lambda: network.has_store("sp3"))
    crash_each(network, "sp3", "sp1")
    until(network.is_redundant, 180)
    assert "already a member" in done("admit", network.card("sp3"), founder)
    restore_from_backup(network, "sp2")
    network.trade()
    level(network, *MEMBERS)


def back_up_and_stop(network: GrowingNetwork, sp: str) -> None:
    folder, vault, reader = (network.root / f"{sp}{suffix}" for suffix in ("", "-vault", "-reader"))
    until(lambda: len(as_data("members", folder)["members"]) == 2)
    done("keys", "reader", reader, "--name", "vault")
    done("backup", "take", vault, folder, "--reader", reader / "reader.toml")
    network.daemons[sp].end()


def restore_from_backup(network: GrowingNetwork, sp: str) -> None:
    """A member loses its host, and gets its replica back."""
    folder, vault, reader = (network.root / f"{sp}{suffix}" for suffix in ("", "-vault", "-reader"))
    network.daemons[sp].end()
    assert "3 replicas, the ledger survives at most 1" in yakujo("status", folder).stdout
    assert any(", 3 members, " in one["text"] for one in as_data("check", folder))
    folder.rename(network.root / f"{sp}-lost")
    done("backup", "restore", vault, folder, "--key", reader)
    done("restore", folder)
    network.start(sp)
    network.daemons[sp].wait_until_it_runs()
    until(lambda: network.has_store(sp) and network.is_redundant(), 180)


def crash_each(network: GrowingNetwork, *members: str) -> None:
    for sp in members:
        network.crash(sp)
        network.daemons[sp].wait_until_it_runs()
        network.trade()
