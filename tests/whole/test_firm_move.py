"""Firms move between a provider's two nodes and back, with real processes, links and commands."""

import re
import shutil
import tomllib
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
import tomli_w
from consortium import BROKER, CONF, MANAGER, done
from fix_peers import fix_text
from growing_network import FIRST_TRADE, INSTRUCTION, GrowingNetwork
from instructed_custodians import status
from quickfix_client import QuickfixClient
from running_node import Daemon, as_data, free_ports, until, yakujo

from node.consortium.setup.settings import load_settings
from node.reporting.inspection.store_reader import load_current_state
from node.web.users.roster import Roster

pytestmark = [pytest.mark.timeout(900), pytest.mark.process]
OLD, NEW = NODES = "sp1", "sp1-b"
WAIT = ("--wait", "120")
FOUR_EYES = {"institution": MANAGER, "acts": ["accept"], "above": {"JPY": "1000000"}}


class TwoNodes(GrowingNetwork):
    """A lone provider that has upgraded from 0.4.0 and added a node. Clients read both nodes' folders."""

    def set_up(self, *, has_api: bool = False) -> None:
        """Start both nodes, each with a page."""
        old, new, invitation = self.folder(OLD), self.folder(NEW), self.root / "invitation.toml"
        edit(old / "node.toml", page={"port": free_ports(1), "approvals": [FOUR_EYES]})
        if has_api:
            edit(old / "node.toml", api={"port": free_ports(1)})
        self.start(OLD)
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


@pytest.fixture
def network(tmp_path: Path) -> Iterator[TwoNodes]:
    with ExitStack() as stack:
        (network := TwoNodes(tmp_path, stack)).set_up()
        yield network


def test_a_manager_moves_under_traffic_with_a_kill_and_moves_back(network: TwoNodes):
    old, new = map(network.folder, NODES)
    edit(old / "clients/custodian.toml", funds=["F1"])  # the other fund's instructions are held
    kept = add_own_files(old)
    first = network.list_instructions()[0][0]
    network._drop(OLD, "custodian", "matched.fin", status(first, "MTCH//MACH"))
    pending = network.open_trades(OLD, 8)
    (out := old / "exchange/custodian/out").rename(away := out.with_name("away"))  # instructions must wait
    network.report(pending.pop())
    network.delegate(MANAGER, NEW)
    check_waiting_message_is_refused(network)

    command = network.begin(NEW, "firm", "move", MANAGER, NEW)
    for steps in (("prepare", "pause", "switch", "finish"), ("pause", "switch", "finish")):
        until(lambda steps=steps: network.find_step() in steps or command.poll() is not None)
        network.report(pending.pop())
    assert command.poll() in (None, 0)
    command.kill()
    network.crash(NEW)
    network.report(pending.pop())
    network.daemons[NEW].wait_until_it_runs()
    network.report(pending.pop())
    assert f"{new}/exchange/custodian/in" in network.move(MANAGER, NEW)
    away.rename(out)
    edit(new / "clients/custodian.toml", funds=[])
    done("reload", new)
    for number in pending:
        network.report(number)
    network.allocate(NEW, FIRST_TRADE + 1)  # the same file again
    network.report(*network.open_trades(NEW, 1))
    network.await_instructions()

    assert [(new / one).read_bytes() for one in kept] == [(old / one).read_bytes() for one in kept]
    assert read(new / "node.toml")["page"]["approvals"] == [FOUR_EYES]
    assert {"stays", "leaver"} & Roster(new / "data").entries.keys() == {"stays"}
    history = as_data("trade", "history", f"A20261120-{FIRST_TRADE}", new)
    assert "matched" in [one["state"] for one in history["settling"]]
    network.cancel(NEW, FIRST_TRADE)
    assert "put aside: clients/custodian.moved" in network.move(MANAGER, OLD)
    check_moving_back(network)


def check_moving_back(network: TwoNodes) -> None:
    pending = network.open_trades(NEW, 1)
    network.delegate(MANAGER, OLD)
    network.move(MANAGER, OLD)
    network.report(*pending)
    network.await_instructions()
    network.cancel(OLD, FIRST_TRADE + 2)
    network.await_instructions()
    assert len(network.list_messages("CANC")) == 4
    for folder in map(network.folder, NODES):
        done("ledger", "audit", folder)


def add_own_files(folder: Path) -> list[str]:
    """Give the manager mappings, a layout and two users, of whom one is removed. Return files that move."""
    shutil.copytree(CONF.parent / "mappings/delimited", folder / "own")
    edit(folder / "clients/manager-cp932.toml", mappings="../own", unknown_code_wait_seconds=3600)
    files = {
        f"people/{one}.toml": f'full_name = "{one}"\ninstitution = "{MANAGER}"' for one in ("stays", "leaver")
    }
    files[f"data/layouts/{MANAGER}/{'0' * 16}.json"] = "{}"
    files["data/sign-ins/codes/stays.json"] = '{"secret": "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ"}'
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    done("reload", folder)
    done("user", "remove", "leaver", folder)
    return [*files, "own/allocations.toml"]


def check_waiting_message_is_refused(network: TwoNodes) -> None:
    def count_answers() -> int:
        return sum(b"A20261120-900" in one.read_bytes() for one in network.list_received("manager-cp932"))

    unknown = (("-1,", "-900,"), ("F2", "F99"))
    network.send_file(OLD, "unknown.csv", *unknown)
    until(count_answers)
    assert "wait for an unknown fund" in (causes := network.refuse(MANAGER, NEW))
    assert "manager-iso20022 waits for its other parts" in causes  # since the earlier release
    (network.folder(OLD) / "clients/manager-iso20022.toml").unlink()
    done("reload", network.folder(OLD))
    network.send_file(OLD, "withdrawn.csv", *unknown, ("新規", "取消"))
    until(lambda: count_answers() > 1)


def test_a_fix_client_that_starts_afresh_gets_the_answers_that_waited(network: TwoNodes):
    old, new, port = *map(network.folder, NODES), free_ports(2)
    link = read(CONF / "clients/broker-fix.toml")["link"]
    shutil.copy(CONF / "clients/broker-fix.toml", old / "clients")
    edit(old / "clients/broker-fix.toml", link=link | {"port": port})
    done("reload", old)
    number = network.next_trade
    talk(network.root / "first", port, number, "87=3")
    network.allocate(OLD, number)
    network.next_trade += 1
    network.await_instructions()

    network.delegate(BROKER, NEW)
    assert "sp1 still serves the firm" in network.refuse(BROKER, NEW)  # on one machine, the port is taken
    assert "cancelled" in network.move(BROKER, NEW, "--cancel")
    edit(new / "clients/broker-fix.moved", link=link | {"port": port + 1})
    assert f"127.0.0.1:{port + 1} The session continues" in network.move(BROKER, NEW)
    heard = talk(network.root / "second", port + 1, None, "87=0")
    assert not any("|43=Y|" in one or "|87=3|" in one for one in heard)

    network.delegate(BROKER, OLD)
    network.move(BROKER, OLD)
    [again] = talk(network.root / "third", port, number, "87=0")  # a resend gets the present status
    assert "|43=Y|" not in again
    network.trade()
    network.await_instructions()


def talk(folder: Path, port: int, number: int | None, awaited: str) -> list[str]:
    """Log on with sequence number 1, perhaps report a trade, and return the new messages up to a field.

    The engine leaves without a logout, so the next one may first get its last messages again, with 97=Y.
    """

    def list_new() -> list[str]:
        texts = (one.decode().replace("\x01", "|") for one in engine.list_received())
        return [one for one in texts if "|97=Y|" not in one]

    (engine := QuickfixClient(folder, "BROKER")).start(port)
    try:
        until(engine.is_logged_on)
        if number is not None:
            engine.send(build_report(number))
        until(lambda: any(f"|{awaited}|" in one for one in list_new()))
    finally:
        engine.stop()
    assert engine.list_values(34)[0] == "2"
    return list_new()
