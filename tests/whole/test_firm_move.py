"""Firms move between a provider's two nodes and back, with real processes, links and commands."""

import shutil
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from consortium import BROKER, CONF, MANAGER, done
from growing_network import FIRST_TRADE
from quickfix_client import QuickfixClient
from scenes.nodes.running_node import as_data, free_ports, until
from scenes.settlement.instructed_custodians import status
from two_nodes import FOUR_EYES, NEW, NODES, OLD, TwoNodes, build_report, edit, read

from node.workflow.users.roster import Roster

pytestmark = [pytest.mark.timeout(900), pytest.mark.process]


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
