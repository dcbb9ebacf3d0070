"""Founding alone, inviting and joining, as far as no cluster has to run."""

import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo

from node.consortium.network.loader import load_network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.ledger_section import update_ledger_section
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import load_settings
from node.reporting.inspection import mirror_status

pytestmark = pytest.mark.heavy


def found(folder: Path, zone: str = "Europe/London", *more: str):
    options = ("--bic", "SPBBGB2L", "--name", "first", "--time-zone", zone, "--port", str(free_ports(3)))
    return yakujo("init", folder, "--alone", *options, *more)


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


@pytest.mark.parametrize(
    ("changes", "is_missing"),
    [
        ({}, True),
        ({"no_mirror": True}, False),
        ({"mirror_folder": Path("mirror")}, False),
        ({"sp": "sp2"}, False),
        ({"standby": SimpleNamespace(primary=True)}, True),
        ({"standby": SimpleNamespace(primary=False)}, False),
    ],
)
def test_only_the_host_with_the_ledger_needs_a_mirror_or_a_choice(
    tmp_path: Path, changes, *, is_missing: bool
):
    found(tmp_path)
    assert lacks_mirror(tmp_path, **changes) is is_missing


def lacks_mirror(folder: Path, **changes) -> bool:
    settings = load_settings(folder / "node.toml").model_copy(update=changes)
    return bool(
        mirror_status.check_missing_mirror(settings, NetworkState(load_network(settings.network_file)))
    )


def test_a_trial_a_grown_ledger_and_the_choice_of_none_need_no_mirror(tmp_path: Path, monkeypatch):
    yakujo("init", tmp_path / "trial")
    found(tmp_path / "none", "UTC", "--mirror", "none")
    assert not lacks_mirror(tmp_path / "trial")
    assert not lacks_mirror(tmp_path / "none")
    assert load_settings(tmp_path / "none/node.toml").mirror_folder is None
    monkeypatch.setattr(mirror_status, "count_replicas", lambda *_: 3)
    assert not lacks_mirror(tmp_path / "none", no_mirror=False)


def test_status_asks_for_a_mirror_and_then_for_a_backup_that_has_it(tmp_path: Path):
    folder, key = tmp_path / "sp1", tmp_path / "key"

    def findings() -> list[str]:
        return [one["code"] for one in as_data("status", folder)["coded_findings"] if "mirror" in one["code"]]

    def refusal(client: str = "new") -> str:
        return " ".join(yakujo("client", "activate", folder, client).stderr.split())

    found(folder)
    assert any("no new client can be activated" in one["text"] for one in as_data("check", folder))
    with Daemon(folder):
        until(lambda: findings() == ["alarm_no_mirror"])
        assert "no_mirror = true" in refusal()
        active = Path(shutil.copy(shared_folder("conf") / "clients/custodian.toml", folder / "clients"))
        assert "No client was started" in refusal("custodian"), "it is not new, so only its firm is missing"
        active.unlink()
        (tmp_path / "mirror").mkdir()
        (folder / "node.toml").write_text(
            'mirror_folder = "../mirror"\n' + (folder / "node.toml").read_text()
        )
        assert "restart the node" in refusal()
    with Daemon(folder):
        until(lambda: findings() == ["finding_mirror_backup"])
        assert "draft it" in refusal()
        (folder / "node.toml").write_text("#" + (mirrored := (folder / "node.toml").read_text()))
        assert "no_mirror = true" in refusal()
        (folder / "node.toml").write_text(mirrored)
    yakujo("keys", "reader", key, "--name", "backups")
    yakujo("backup", "take", tmp_path / "backups", folder, "--reader", key / "reader.toml")
    assert findings() == []
