"""A provider with two nodes as real processes, between which its firms move."""

import re
import tomllib
from pathlib import Path

import tomli_w
from consortium import CONF, MANAGER, done
from growing_network import INSTRUCTION, GrowingNetwork
from scenes.nodes.running_node import Daemon, free_ports, until, yakujo
from scenes.peers.fix_peers import fix_text
from scenes.settlement.instructed_custodians import status

from node.consortium.setup.settings import load_settings
from node.reporting.inspection.store_reader import load_current_state

OLD, NEW = NODES = "sp1", "sp1-b"
WAIT = ("--wait", "120")
FOUR_EYES = {"institution": MANAGER, "acts": ["accept"], "above": {"JPY": "1000000"}}


class TwoNodes(GrowingNetwork):
    """A lone provider that has upgraded from 0.4.0 and added a node. Clients read both nodes' folders."""

    def set_up(self, *, has_api: bool = False, approvals: tuple[dict, ...] = (FOUR_EYES,)) -> None:
        """Start both nodes, each with a page."""
        old, new, invitation = self.folder(OLD), self.folder(NEW), self.root / "invitation.toml"
        edit(old / "node.toml", page={"port": free_ports(1), "approvals": approvals})
        if has_api:
            edit(old / "node.toml", api={"port": free_ports(1)})
        self.start_founder()
        self.trade()
        done("network", "invite", NEW, old, "--own", "--host", "127.0.0.1", "--output", invitation)
        done("network", "join", invitation, new, "--host", "127.0.0.1", "--port", str(free_ports(3)))
        self.told("network", "admit", self.card(NEW), old, *WAIT)
        edit(
            new / "node.toml",
            page={"port": free_ports(1)},
            provider_bic=read(old / "node.toml")["provider_bic"],
        )
        if has_api:
            edit(new / "node.toml", api={"port": free_ports(1)})
        self.daemons[NEW] = Daemon(new)
        self.start(NEW)
        self.daemons[NEW].wait_until_it_runs()

    def delegate(self, lei: str, sp: str) -> None:
        """Have a firm sign, as the command asks."""
        folder, signed = self.folder(sp), self.root / f"{sp}-{lei}.json"
        if sp == NEW:
            assert "yakujo firm delegate" in self.refuse(lei, sp)
            done("keys", "add", folder, "--institution", lei)
        identity = next(one for one in self.folder(OLD).rglob(lei) if any(one.glob("identity*")))
        done("firm", "delegate", identity, folder / "member.toml", "--network", folder, "--output", signed)
        self.told("firm", "submit", signed, folder, *WAIT)

    def move(self, lei: str, sp: str, *options: str) -> str:
        """Return the output of a move that succeeds."""
        print(text := done("firm", "move", lei, self.folder(sp), *options))
        return " ".join(text.split())

    def refuse(self, lei: str, sp: str) -> str:
        """Return the cause of a refusal."""
        result = yakujo("firm", "move", lei, self.folder(sp))
        print(result.stderr)
        assert result.returncode == 1, result
        return " ".join(result.stderr.split())

    def find_step(self) -> str | None:
        """Return the last step of the manager's move."""
        last = load_current_state(load_settings(self.folder(NEW) / "node.toml")).moves.last.get(MANAGER)
        return last and last.step.value

    def list_received(self, client: str, *nodes: str) -> list[Path]:
        """List the files that a client has got."""
        return [one for sp in nodes or NODES for one in self.folder(sp).glob(f"exchange/{client}/out/[!.]*")]

    def list_messages(self, function: str) -> list[str]:
        """List the custodian's messages of one function."""
        texts = (file.read_text() for file in self.list_received("custodian") if file.suffix == ".fin")
        return [one for text in texts for one in text.split("{1:") if f":23G:{function}" in one]

    def list_instructions(self) -> list[tuple[str, str, str]]:
        """See GrowingNetwork."""
        return [found for one in self.list_messages("NEWM") for found in INSTRUCTION.findall(one)]

    def await_instructions(self) -> None:
        """Wait until the custodian has each fund so far, exactly once."""
        until(lambda: len(self.list_instructions()) >= len(self.list_expected()))
        assert sorted(one[1:] for one in self.list_instructions()) == self.list_expected()

    def open_trades(self, sp: str, count: int) -> list[int]:
        """Send only the manager's side of some trades, and return their numbers."""
        numbers, before = range(self.next_trade, self.next_trade + count), len(self.statuses(sp))
        for number in numbers:
            self.allocate(sp, number)
        self.next_trade += count
        until(lambda: len(self.statuses(sp)) == before + count)
        return list(numbers)

    def send_file(self, sp: str, name: str, *changes: tuple[str, str]) -> None:
        """Send the manager's sample with changes."""
        text = (CONF / "samples/allocations.csv").read_text("cp932")
        for old, new in changes:
            text = text.replace(old, new)
        self._drop(sp, "manager-cp932", name, text.encode("cp932"))

    def cancel(self, sp: str, number: int) -> None:
        """Have both sides cancel a trade, and wait for the custodian's cancellations."""
        self.send_file(sp, f"cancel-{number}.csv", ("-1,", f"-{number},"), ("新規", "取消"))
        ending = f"755=C-{number}|71=2|795=B20261120-{number}|796=1"
        self._drop(OLD, "broker-files", f"cancel-{number}.fix", build_report(number, ending))
        sent = [reference for reference, account, _ in self.list_instructions() if str(number) in account]
        until(lambda: all(f"PREV//{one}" in "".join(self.list_messages("CANC")) for one in sent))
        for text in self.list_messages("CANC"):  # until it confirms, an equal trade would be held
            reference = re.search(r"SEME//(\S+)", text)[1]
            self._drop(sp, "custodian", f"{reference}.fin", status(reference, "CPRC//CAND"))


def read(path: Path) -> dict:
    return tomllib.loads(path.read_text())


def edit(path: Path, **values: object) -> None:
    path.write_text(tomli_w.dumps(read(path) | values))


def build_report(number: int, head: str = "") -> bytes:
    text = (CONF / "samples/report.fix").read_text().replace("\x01", "|")
    text = re.sub(r"(B20261120|7203)-1", rf"\1-{number}", text)
    text = text.replace(f"755=B20261120-{number}|71=0", head) if head else text
    return fix_text(*((int(tag), value) for tag, value in re.findall(r"(\d+)=([^|]*)", text)[2:-1]))
