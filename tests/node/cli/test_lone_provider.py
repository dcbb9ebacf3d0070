"""Founding alone, inviting and joining, as far as no cluster has to run."""

import shutil
from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, yakujo

from node.consortium.network.loader import load_network
from node.consortium.setup.ledger_section import update_ledger_section
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import load_settings

pytestmark = pytest.mark.heavy


def found(folder: Path, zone: str = "Europe/London"):
    options = ("--bic", "SPBBGB2L", "--name", "first", "--time-zone", zone, "--port", str(free_ports(3)))
    return yakujo("init", folder, "--alone", *options)


def errors(folder: Path) -> list[str]:
    return [one["text"] for one in as_data("check", folder) if one["verdict"] == "error"]


def test_one_command_founds_a_network_without_identity_keys(tmp_path: Path):
    assert "Europe/Londn" in found(tmp_path, "Europe/Londn").stderr
    assert found(tmp_path).returncode == 0
    network = load_network(tmp_path / "network.toml")
    assert (network.lone_founder, network.time_zone, network.institutions) == ("sp1", "Europe/London", ())
    assert [path.name for path in tmp_path.rglob("*.key")] == ["sp.key"]
    assert errors(tmp_path) == []
    assert found(tmp_path).returncode == 2


def test_an_interrupted_join_is_repeated_with_the_same_keys(tmp_path: Path):
    first, second, file = tmp_path / "sp1", tmp_path / "sp2", tmp_path / "invitation.toml"
    found(first)
    assert "without a port" in yakujo("network", "invite", "sp2", first, "--host", "127.0.0.1:14223").stderr
    assert yakujo("network", "invite", "sp2", first, "--host", "127.0.0.1", "--output", file).returncode == 0
    assert file.stat().st_mode & 0o777 == 0o600
    options = ("--host", "127.0.0.1", "--bic", "SPCCGB2L", "--port", str(free_ports(3)))
    joined = yakujo("network", "join", file, second, *options)
    assert load_network(first / "network.toml").id.hex() in joined.stdout
    assert yakujo("network", "join", file, second, *options) == joined
    (second / "node.toml").unlink()
    assert yakujo("network", "join", file, second, *options) == joined
    assert errors(first) == errors(second) == []
    assert yakujo("network", "join", file, first, *options).returncode == 2
    assert yakujo("network", "join", first / "network.toml", second, *options).returncode == 2


def test_a_stopped_founder_does_not_vote_for_a_member_that_cannot_reach_it(tmp_path: Path):
    first, second = tmp_path / "sp1", tmp_path / "sp2"
    found(first)
    yakujo("init", second, "--member", "--sp", "sp2")
    with Daemon(first):
        pass
    vote = yakujo("network", "admit", second / "member.toml", first)
    assert (vote.returncode, "cannot reach this node" in vote.stderr) == (2, True)


def test_check_refuses_a_clustered_store_without_routes(tmp_path: Path):
    found(tmp_path)
    (tmp_path / "data").mkdir(mode=0o700)
    (tmp_path / "data/nats/store/jetstream/$SYS/_js_").mkdir(parents=True)
    [error] = errors(tmp_path)
    assert "belongs to a cluster" in error


def test_new_routes_keep_the_operators_comments(tmp_path: Path):
    path = Path(shutil.copy(shared_folder("conf") / "node.toml", tmp_path))
    comments = path.read_text().count("#")
    for routes in (["[::1]:16222"], ["[::1]:16222", "sp2.example:14223"]):
        update_ledger_section(path, {"routes": routes, "route_tls": True})
        assert list(load_settings(path).ledger.routes) == routes
    assert path.read_text().count("#") == comments


def test_status_asks_for_a_mirror_and_then_for_a_backup_that_has_it(tmp_path: Path):
    folder, key = tmp_path / "sp1", tmp_path / "key"

    def findings() -> list[str]:
        return [one["code"] for one in as_data("status", folder)["coded_findings"] if "mirror" in one["code"]]

    found(folder)
    with Daemon(folder):
        assert findings() == ["finding_no_mirror"]
    (tmp_path / "mirror").mkdir()
    (folder / "node.toml").write_text('mirror_folder = "../mirror"\n' + (folder / "node.toml").read_text())
    with Daemon(folder):
        assert findings() == ["finding_mirror_backup"]
    yakujo("keys", "reader", key, "--name", "backups")
    yakujo("backup", "take", tmp_path / "backups", folder, "--reader", key / "reader.toml")
    assert findings() == []
