"""A founder with backups, whose host can be lost while its clients keep their folders."""

import re
import shutil
import subprocess
import sys
import time
from collections import Counter
from contextlib import ExitStack, suppress
from pathlib import Path

import psutil
from consortium import CONF, done
from growing_network import INSTRUCTION, GrowingNetwork
from scenes.nodes.running_node import CommandResult, as_data, free_ports, until, yakujo


class Founder(GrowingNetwork):
    """The clients' folders are on another machine, from which the clients collect every file."""

    def __init__(self, root: Path, stack: ExitStack, *, has_mirror: bool) -> None:
        super().__init__(root, stack)
        self.node, self.exchange = self.folder("sp1"), root / "exchange"
        (self.node / "exchange").rename(self.exchange)
        (self.node / "exchange").symlink_to(self.exchange)
        for old in self.exchange.glob("*/out/*"):
            old.unlink()
        self.collected: dict[str, list[str]] = {one.name: [] for one in self.exchange.iterdir()}
        if has_mirror:
            (root / "mirror").mkdir()
            settings = self.node / "node.toml"
            settings.write_text('mirror_folder = "../mirror"\n' + settings.read_text())
        self._connect_clients()
        self.start_founder()
        done("keys", "reader", root / "key", "--name", "backups")
        done("backup", "take", root / "backups", self.node, "--reader", root / "key/reader.toml")

    def _connect_clients(self) -> None:
        """Change the clients' files before the first start."""

    def resume(self, *members: str) -> None:
        """Start nodes, and wait until they serve."""
        for sp in members:
            self.start(sp)
        for sp in members:
            self.daemons[sp].wait_until_it_runs()

    def _drop(self, _: str, client: str, name: str, raw: bytes) -> None:
        (self.root / name).write_bytes(raw)
        (self.root / name).rename(self.exchange / client / "in" / f"{time.monotonic_ns()}-{name}")

    def collect(self, client: str) -> list[str]:
        """Take a client's new files, and return all that it has had."""
        for file in sorted((self.exchange / client / "out").glob("[!.]*")):
            self.collected[client].append(file.read_bytes().decode("latin-1"))
            file.unlink()
        return self.collected[client]

    def list_instructions(self, *, unmarked: bool = False) -> list[tuple[str, str, str]]:
        """List every copy that the custodian has had, or only those without a duplicate mark."""
        messages = (one for text in self.collect("custodian") for one in text.split("{1:"))
        return [
            found
            for one in messages
            if not (unmarked and "{PDE:" in one)
            for found in INSTRUCTION.findall(one)
        ]

    def send(self, count: int, pause: float = 0.0) -> None:
        """Send trades without waiting for them."""
        for _ in range(count):
            self.report(self.next_trade)
            self.allocate("sp1", self.next_trade)
            self.next_trade += 1
            time.sleep(pause)

    def kill(self, sp: str) -> None:
        """kill -9 of the daemon and all its processes."""
        children = psutil.Process(self.daemons[sp].process.pid).children(recursive=True)
        self.daemons[sp].kill()
        for child in children:
            with suppress(psutil.NoSuchProcess):
                child.kill()

    def lose_host(self) -> None:
        """Kill the founder's node, and delete its folder."""
        self.kill("sp1")
        shutil.rmtree(self.node)

    def recovery(self, backups: str = "backups") -> tuple[str | Path, ...]:
        """Return the arguments of the command."""
        return "node", "recover", self.node, "--backups", self.root / backups, "--key", self.root / "key"

    def recover(self, *more: str | Path) -> CommandResult:
        """Run the command, and mount the clients' folders."""
        result = yakujo(*self.recovery(), *more)
        if not (self.node / "exchange").exists():
            (self.node / "exchange").symlink_to(self.exchange)
        return result

    def check_each_is_instructed_once(self) -> None:
        """Each fund has one reference, and every further copy is marked."""
        self.trade()
        assert max(Counter(self.list_instructions(unmarked=True)).values()) == 1

    def findings(self) -> set[str]:
        """Return the codes of the founder's findings."""
        return {one["code"] for one in as_data("status", self.node)["coded_findings"]}


class FixFounder(Founder):
    """The broker uses a QuickFIX session, and the others' folders stay mounted. Nobody resends by hand."""

    def _connect_clients(self) -> None:
        for file in (self.node / "clients").glob("*.toml"):
            file.write_text(file.read_text().replace("../exchange/", f"{self.exchange}/"))
        port, file = free_ports(1), self.node / "clients/broker-files.toml"
        link = f'kind = "fix"\nsender_comp_id = "YAKUJO"\ntarget_comp_id = "BROKER"\nport = {port}\n'
        file.write_text(f"{file.read_text().partition('[link]')[0]}[link]\n{link}")
        command = [sys.executable, Path(__file__).with_name("quickfix_initiator.py"), self.root, str(port)]
        with (self.root / "heard").open("wb") as heard:
            engine = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=heard, bufsize=0)
        self._engine, self.rejected = self.stack.enter_context(engine), list[str]()

    def _drop(self, sp: str, client: str, name: str, raw: bytes) -> None:
        if client == "broker-files":
            self._engine.stdin.write(raw.strip() + b"\n")
        else:
            super()._drop(sp, client, name, raw)

    def report(self, number: int) -> None:
        """Before every fifth trade, each side also sends one with an invalid security."""
        if number % 5 == 0:
            self.rejected.append(name := f"BAD{number}X")
            for client, file in (("broker-files", "report.fix"), ("manager-cp932", "allocations.csv")):
                raw = re.sub(rb"[AB]20261120-1", name.encode(), (CONF / "samples" / file).read_bytes())
                self._drop(
                    "sp1", client, file, re.sub(rb"JP3633400001|(?<=,)7203(?=,)", b"XX0000000000", raw)
                )
        super().report(number)

    def check_each_is_rejected_once(self) -> None:
        """Both clients have each rejection, and the node has read no rejected message a second time."""

        def count_files(pattern: str) -> Counter[str]:
            texts = (file.read_text("latin-1") for file in self.root.glob(pattern))
            return Counter(name for text in texts for name in set(re.findall(r"BAD\d+X", text)))

        for files in ("heard", "exchange/manager-cp932/error/[!.]*"):
            until(lambda files=files: len(count_files(files)) == len(self.rejected))
            assert count_files(files) == Counter(self.rejected)
        new = [one for one in (self.root / "heard").read_text().splitlines() if "|97=Y|" not in one]
        assert all(sum(name in one for one in new) <= 1 for name in self.rejected)
