"""A lone provider with clients and a custodian, and the steps by which it grows."""

import re
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from consortium import CONF, Consortium, done
from scenes.nodes.running_node import as_data, free_ports, until
from scenes.releases.released_nodes import RELEASED, unpacked, vote_for_new_messages, with_free_ports

from canonical.contracts import NEWEST

MEMBERS = ("sp1", "sp2", "sp3")
FIRST_TRADE = 101  # beyond those of the released node
SETTLEMENT_COLUMNS = "決済場所,証券会社決済代理人,運用会社決済代理人,運用会社保管口座"
NET_AMOUNTS = {"F1": "56972601", "F2": "28486300"}  # of conf/samples/allocations.csv
INSTRUCTION = re.compile(r":20C::SEME//(\S+).*:97A::SAFE//(\d+-F\d).*:19A::SETT//JPY(\d+),", re.DOTALL)


class GrowingNetwork(Consortium):
    """sp1 is a node that release 0.4.0 founded and ran alone. It serves both sides and a custodian."""

    version = NEWEST  # the one that it votes for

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

    def start_founder(self) -> None:
        """Start sp1, and have it vote for a matching version that takes new messages."""
        self.start("sp1")
        self.daemons["sp1"].wait_until_it_runs()
        vote_for_new_messages(self.folder("sp1"), version=self.version)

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
        self.run("sp1", "network", "invite", sp, "sp1", "--host", self.hosts["sp1"])

    def join(self, sp: str) -> None:
        """Create an invited provider's node."""
        port = str(free_ports(3))
        options = ("--host", self.hosts[sp], "--port", port, "--bic", "SPBBJPJT")
        done("network", "join", self.root / f"{sp}.invitation.toml", self.folder(sp), *options)

    def card(self, sp: str) -> Path:
        """Return the card that `join` wrote."""
        return self.folder(sp) / f"{sp}.join.toml"

    def admit(self, sp: str, voter: str) -> None:
        """Vote for a candidate."""
        self.run(voter, "network", "admit", self.card(sp), voter, "--wait", "120")

    def pending(self, sp: str) -> list[str]:
        """List the open votes that a node has read."""
        return [vote["act"] for vote in as_data("network", "members", self.folder(sp))["pending"]]

    def has_store(self, sp: str) -> bool:
        """Return whether a member's nats-server could hold a replica."""
        return (self.folder(sp) / "data" / "nats" / "store").exists()

    def survives(self, sp: str) -> int | None:
        """Return the host failures that a node's status says the ledger survives."""
        return (as_data("status", self.folder(sp))["guard"] or {}).get("failures_survived")

    def is_redundant(self) -> bool:
        """Return whether all members report that one host may fail."""
        return all(self.survives(sp) == 1 for sp in MEMBERS)
