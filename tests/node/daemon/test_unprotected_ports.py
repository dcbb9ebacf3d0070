"""No FIX port is open to strangers by oversight."""

import json
from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, yakujo
from scenes.peers.fix_peers import session
from scenes.releases.released_nodes import RELEASED, unpacked, with_free_ports

from node.consortium.setup.settings import load_client_settings
from node.core.store.store import STORE_FILE, close_store, open_store, save_setting

FIX = Path(__file__).parents[3] / "conf" / "clients" / "broker-fix.toml"
OPEN = "127.1"  # only this machine reaches it, and the node cannot know that: it may be a name like any other
EVERY = "0.0.0.0"  # noqa: S104 - no test listens there
SENTENCE = "can be reached from other machines"
pytestmark = pytest.mark.xdist_group("running node")


@pytest.mark.parametrize(
    ("host", "more", "is_exposed"),
    [
        ("127.0.0.1", {}, False),
        ("127.0.0.2", {}, False),
        ("::1", {}, False),
        ("localhost", {}, False),
        (EVERY, {}, True),
        ("::", {}, True),
        ("", {}, True),  # each address
        ("192.0.2.1", {}, True),
        ("fix.sp1.example", {}, True),
        (EVERY, {"role": "initiator"}, False),
        (EVERY, {"password_file": "password"}, False),
        (EVERY, {"protected_by_network": True}, False),
        (EVERY, {"tls": {"certificate_file": "c", "key_file": "k", "client_sha256": ["0" * 64]}}, False),
        (EVERY, {"allowed_addresses": ["192.0.2.0/28", "10.0.0.0/8", "fc00::/7"]}, False),
        (EVERY, {"allowed_addresses": ["0.0.0.0/0"]}, True),
        (EVERY, {"allowed_addresses": ["192.0.2.1", "0.0.0.0/1", "128.0.0.0/1"]}, True),
        ("::", {"allowed_addresses": ["192.0.2.1", "::/0"]}, True),
    ],
)
def test_a_port_must_be_protected_by_more_than_names(host: str, more: dict[str, object], is_exposed: bool):  # noqa: FBT001 - the case
    """An attacker who reaches the port must need more than the two CompIDs."""
    told = session("BRK", more.pop("role", "acceptor"), 9876, host=host, **more)
    assert (SENTENCE in told.exposure_warning) is is_exposed


def add_client(folder: Path, name: str, like: Path = FIX) -> Path:
    """A file for a client with a FIX session, at an address that others may reach."""
    text = like.read_text(encoding="utf-8").replace('"127.0.0.1"', f'"{OPEN}"')
    file = folder / "clients" / f"{name}.toml"
    file.write_text(text.replace(f'"{like.stem}"', f'"{name}"').replace('= "BROKER"', f'= "{name}"'), "utf-8")
    return file


def list_errors(folder: Path) -> list[tuple[str, str]]:
    return [(one["subject"], one["text"]) for one in as_data("check", folder) if one["verdict"] == "error"]


def protect(client: Path) -> None:
    with client.open("a", encoding="utf-8") as file:
        file.write("\nprotected_by_network = true\n")


def assert_no_start(folder: Path) -> None:
    """`check` and `run` show the operator which setting to write."""
    [(subject, text)] = list_errors(folder)
    assert subject == "client open"
    assert all(one in text for one in ("allowed_addresses", "password_file", "tls", "protected_by_network"))
    node = Daemon(folder)
    node.start()
    assert node.process.wait(60) == 2
    assert f"client open: {OPEN} {SENTENCE}" in node.logged()
    node.end()


def test_a_new_node_does_not_start_so(tmp_path: Path):
    folder = tmp_path / "node"
    assert yakujo("init", folder).returncode == 0
    add_client(folder, "open")
    with_free_ports([folder])
    assert_no_start(folder)


def test_a_port_that_an_earlier_release_has_served_needs_protection_too(tmp_path: Path):
    """Releases 0.3.0 to 0.10.0 noted such a client in the store, and went on serving it."""
    folder = unpacked(RELEASED / "e716302/node.tar.xz", tmp_path) / "node"
    served = add_client(folder, "open")
    with_free_ports([folder])
    noted = json.dumps([f"open {load_client_settings(served).link.listen_address}"])
    path = folder / "data" / STORE_FILE
    store = open_store(path)
    save_setting(store, "exposed_clients", noted)
    close_store(store, path)
    assert_no_start(folder)
    added = add_client(folder, "added", like=served).rename(tmp_path / "added.toml")
    protect(served)
    with Daemon(folder):
        assert as_data("trade", "list", folder)
        added = added.rename(served.with_name(added.name))
        refused = yakujo("reload", folder)
        assert refused.returncode == 1
        assert f"client added: {OPEN} {SENTENCE}" in refused.stderr
        protect(added)
        assert yakujo("reload", folder).returncode == 0
