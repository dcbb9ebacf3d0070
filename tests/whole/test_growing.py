"""A lone provider grows to three members while its clients trade."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from consortium import done, level
from growing_network import MEMBERS, GrowingNetwork
from scenes.nodes.running_node import YAKUJO, as_data, until, yakujo

from node.trials.drill.namespaces import SimulatedNetwork
from node.trials.drill.report import DrillUnsupportedError

pytestmark = pytest.mark.timeout(900)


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
    network.start_founder()
    founded = as_data("network", "members", network.folder("sp1"))["network"]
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
    assert {as_data("network", "members", network.folder(sp))["network"] for sp in MEMBERS} == {founded}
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
    network.told("network", "remove", stopped, network.folder(writer), "--wait", "120")
    until(lambda: f"remove {stopped}" in network.pending(reader) and network.survives(reader) == 0)
    if stopped != "sp1":
        network.trade()
    network.start(stopped)
    network.daemons[stopped].wait_until_it_runs()
    until(network.is_redundant)


def test_either_end_may_be_killed_at_each_step(tmp_path: Path, stack: ExitStack):
    network = GrowingNetwork(tmp_path, stack)
    founder = network.folder("sp1")
    network.start_founder()
    network.trade()
    done(
        "network",
        "invite",
        "sp2",
        founder,
        "--host",
        "127.0.0.1",
        "--output",
        tmp_path / "sp2.invitation.toml",
    )
    server = founder / "data" / "nats"
    until(lambda: (server / "forming").exists() or (server / "store" / "jetstream" / "$SYS").exists())
    crash_each(network, "sp1")
    network.invite("sp2")
    network.join("sp2")

    voting = network.begin("sp1", "network", "admit", network.card("sp2"), founder)
    until((founder / "data" / "candidate.json").exists)
    voting.kill()
    early = yakujo("network", "admit", network.card("sp2"), founder, "--no-wait")
    assert (early.returncode, "has not caught up" in early.stderr) == (2, True)
    assert len(as_data("network", "members", founder)["members"]) == 1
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
    assert "already voted" in done("network", "admit", network.card("sp3"), founder)
    network.daemons["sp2"].wait_until_it_runs()
    until(lambda: network.pending("sp2"))
    network.told("network", "admit", network.card("sp3"), network.folder("sp2"), "--wait", "120")
    until(lambda: network.has_store("sp3"))
    crash_each(network, "sp3", "sp1")
    until(network.is_redundant, 180)
    assert "already a member" in done("network", "admit", network.card("sp3"), founder)
    restore_from_backup(network, "sp2")
    network.trade()
    level(network, *MEMBERS)


def back_up_and_stop(network: GrowingNetwork, sp: str) -> None:
    folder, vault, reader = (network.root / f"{sp}{suffix}" for suffix in ("", "-vault", "-reader"))
    until(lambda: len(as_data("network", "members", folder)["members"]) == 2)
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
    done("node", "replace-store", folder)
    network.start(sp)
    network.daemons[sp].wait_until_it_runs()
    until(lambda: network.has_store(sp) and network.is_redundant(), 180)


def crash_each(network: GrowingNetwork, *members: str) -> None:
    for sp in members:
        network.crash(sp)
        network.daemons[sp].wait_until_it_runs()
        network.trade()
