"""A member runs several nodes as real processes, and loses one of them."""

import asyncio
import tomllib
from contextlib import ExitStack
from pathlib import Path

import pytest
from consortium import MANAGER, SERVED, Consortium, done, level, lose_host, running
from recoverable_founder import Founder
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo
from spread_close import measure

from node.consortium.nats.monitoring import count_voting_servers, fetch_monitoring

pytestmark = pytest.mark.timeout(900)
WAIT = ("--wait", "120")


def test_three_members_of_which_one_has_three_nodes(tmp_path: Path):
    with running(tmp_path) as network, ExitStack() as stack:
        first, added = network.folder("sp1"), network.folder("sp1-b")
        until(lambda: len(as_data("network", "decisions", first)["installed"]) == 3)
        for sp in ("sp1-b", "sp1-c"):
            add_node(network, sp)
        serve_manager(network, "sp1-b")
        start(network, stack, "sp1-b", "sp1-c")
        done("keys", "reader", tmp_path / "key", "--name", "backups")
        done("backup", "take", tmp_path / "backups", added, "--reader", tmp_path / "key/reader.toml")
        trade(network, "sp1-b", 1)
        check_majorities(network)
        check_routes(network)

        lose_host(network, "sp1-b")
        network.daemons["sp3"].end()
        network.daemons["sp1-c"].end()  # two of five servers are left, and suffice
        trade(network, "sp2", 2)
        report = done("node", "recover", added, "--backups", tmp_path / "backups", "--key", tmp_path / "key")
        assert "need not resend" in " ".join(report.split()), report
        (added / "exchange").symlink_to(tmp_path / "exchange")
        start(network, stack, "sp1-b")
        trade(network, "sp1-b", 3)
        assert network.statuses("sp1-b") == ["MAGR"] * 3
        assert not (added / "data/nats/store").exists()
        assert network.told("network", "remove", "sp1-c", first, *WAIT)["in_effect"]
        level(network, "sp1", "sp2", "sp1-b")
        assert [one["sp"] for one in as_data("network", "members", network.folder("sp2"))["added_nodes"]] == [
            "sp1-b"
        ]


def add_node(network: Consortium, sp: str) -> None:
    first, folder, invitation = network.folder("sp1"), network.folder(sp), network.root / f"{sp}.toml"
    done("network", "invite", sp, first, "--own", "--host", "127.0.0.1", "--output", invitation)
    done("network", "join", invitation, folder, "--host", "127.0.0.1", "--port", str(free_ports(3)))
    assert network.told("network", "admit", folder / f"{sp}.join.toml", first, *WAIT)["in_effect"]
    network.daemons[sp] = Daemon(folder)


def serve_manager(network: Consortium, sp: str) -> None:
    first, folder, signed = network.folder("sp1"), network.folder(sp), network.root / "delegation.json"
    done("keys", "add", folder, "--institution", MANAGER)
    done(
        "firm",
        "delegate",
        network.identity(MANAGER),
        folder / "member.toml",
        "--network",
        first,
        "--output",
        signed,
    )
    network.told("firm", "submit", signed, first, *WAIT)
    network.serve(sp, "manager-cp932")
    shared, file = network.root / "exchange", folder / "clients/manager-cp932.toml"  # on another machine
    (folder / "exchange").rename(shared)
    (folder / "exchange").symlink_to(shared)
    file.write_text(file.read_text().replace("../exchange/", f"{shared}/"))


def start(network: Consortium, stack: ExitStack, *nodes: str) -> None:
    for sp in nodes:
        network.daemons[sp].start()
        stack.callback(network.daemons[sp].end)
    for sp in nodes:
        network.daemons[sp].wait_until_it_runs()


def trade(network: Consortium, sp: str, number: int) -> None:
    network.report(number)
    network.allocate(sp, number)
    until(lambda: all(network.statuses(one) == ["MAGR"] * number for one in ("sp1", sp)))


def check_majorities(network: Consortium) -> None:
    vote = network.told("network", "remove", "sp3", network.folder("sp1"), *WAIT)
    assert (vote["in_effect"], vote["needed"]) == (False, 2)
    for command in (("network", "remove", "sp3"), ("network", "invite", "--own", "sp1-d")):
        refused = yakujo(*command, network.folder("sp1-b"))
        assert (refused.returncode, "is a node of sp1" in " ".join(refused.stderr.split())) == (2, True)
    assert asyncio.run(count_voting_servers(f"http://127.0.0.1:{network.first_port + 2}")) == 3
    until(lambda: as_data("status", network.folder("sp1-b"))["guard"]["failures_survived"] == 1)
    until(lambda: all(one["agrees"] for one in as_data("status", network.folder("sp2"))["added_nodes"]))
    status = as_data("status", network.folder("sp2"))
    assert [one["sp"] for one in status["members"]] == list(SERVED)
    assert [(one["owner"], one["agrees"]) for one in status["added_nodes"]] == [("sp1", True)] * 2
    assert "+ sp1-c" in yakujo("status", network.folder("sp1")).stdout


def check_routes(network: Consortium) -> None:
    """Both were invited before either ran. Each calls the other, and no member calls either."""

    def read_config(sp: str) -> str:
        return (network.folder(sp) / "data/nats/nats.conf").read_text()

    for caller, called in (("sp1-b", "sp1-c"), ("sp1-c", "sp1-b")):
        ledger = tomllib.loads((network.folder(called) / "node.toml").read_text())["ledger"]
        route = f'@127.0.0.1:{ledger["cluster_port"]}"'
        until(lambda caller=caller, route=route: route in read_config(caller))
        assert route not in read_config("sp1")
        monitoring = f"http://127.0.0.1:{ledger['monitor_port']}"
        until(lambda at=monitoring, name=caller: is_configured_route(at, name))


def is_configured_route(monitoring: str, name: str) -> bool:
    routes = asyncio.run(fetch_monitoring(monitoring, "/routez"))["routes"]
    return any(one["remote_name"] == name and one["is_configured"] for one in routes)


def test_a_lone_provider_gets_its_lost_ledger_from_an_added_node(tmp_path: Path):
    """Without a mirror, only the added node has the last trade. Its signature alone starts no stream."""
    with ExitStack() as stack:
        network = Founder(tmp_path, stack, has_mirror=False)
        network.trade()
        done("node", "finalize", network.node)  # its earlier release knows no added nodes
        add_node(network, "sp1-b")
        start(network, stack, "sp1-b")
        network.trade()
        level(network, "sp1", "sp1-b")
        network.lose_host()
        assert "stop sp1-b" in " ".join(network.recover().stderr.split())
        network.daemons["sp1-b"].end()
        statement = ("--statement", tmp_path / "statement.toml")
        assert "to sp1-b." in " ".join(network.recover(*statement).stdout.split())
        for _ in range(2):
            assert yakujo("node", "recover", network.folder("sp1-b"), *statement).returncode == 1
        assert "continues the ledger" in network.recover(*statement).stdout
        done("node", "recover", network.folder("sp1-b"), *statement)
        start(network, stack, "sp1", "sp1-b")
        level(network, "sp1", "sp1-b")
        assert sorted(one[1:] for one in network.list_instructions(unmarked=True)) == network.list_expected()


@pytest.mark.process
async def test_a_close_on_two_nodes_instructs_each_fund_once(tmp_path: Path):
    assert (await measure(tmp_path, nodes=2, trades=16))["between nodes"] == 0.5
