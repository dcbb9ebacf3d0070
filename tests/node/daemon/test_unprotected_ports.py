"""No FIX or MQTT link is open to strangers by oversight."""

import json
import shutil
import socket
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest
from scenes.nodes.running_node import Daemon, as_data, until, yakujo
from scenes.peers.fix_peers import session
from scenes.releases.released_nodes import RELEASED, unpacked, with_free_ports

from adapters.links.mqtt.settings import MqttLinkSettings
from node.consortium.setup.settings import load_client_settings, load_settings
from node.core.store.store import STORE_FILE, close_store, open_store, save_setting
from node.daemon import link_checks
from node.pipeline.inbound.client_changes import ClientServices

FIX = Path(__file__).parents[3] / "conf" / "clients" / "broker-fix.toml"
OPEN = "127.1"  # only this machine reaches it, and the node cannot know that: it may be a name like any other
EVERY = "0.0.0.0"  # noqa: S104 - no test listens there
SENTENCE = "would travel unencrypted"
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
        (EVERY, {"role": "initiator"}, True),
        (EVERY, {"password_file": "password"}, True),
        (EVERY, {"protected_by_network": True}, False),
        (EVERY, {"tls": {"certificate_file": "c", "key_file": "k", "client_sha256": ["0" * 64]}}, False),
        (EVERY, {"allowed_addresses": ["192.0.2.0/28"]}, True),
    ],
)
def test_a_session_off_loopback_must_be_encrypted(host: str, more: dict[str, object], is_exposed: bool):  # noqa: FBT001 - the case
    """Neither a password nor an address keeps a session from being read or changed on the way."""
    told = session("BRK", more.pop("role", "acceptor"), 9876, host=host, **more)
    assert (SENTENCE in told.exposure_warning) is is_exposed


@pytest.mark.parametrize(
    ("more", "is_exposed"),
    [
        ({}, False),
        ({"host": "127.0.0.1", "listen": EVERY}, False),
        ({"listen": EVERY}, True),
        ({"listen": EVERY, "certificate_file": "c", "key_file": "k"}, False),
        ({"listen": EVERY, "protected_by_network": True}, False),
        ({"host": "mq.example"}, True),
        ({"host": "mq.example", "tls": True}, False),
        ({"host": "mq.example", "ca_file": "c"}, False),
    ],
)
def test_mqtt_off_loopback_must_be_encrypted(more: dict[str, object], *, is_exposed: bool):
    link = MqttLinkSettings.model_validate({"in_topic": "in", "out_topic": "out", **more})
    assert (SENTENCE in link.exposure_warning) is is_exposed


async def test_check_does_not_log_in_over_an_unsafe_link(monkeypatch: pytest.MonkeyPatch, tmp_path: Path):
    tried = []

    async def note(_, name: str):
        tried.append(name)
        return ()

    monkeypatch.setattr(link_checks, "_check_peer", note)
    assert yakujo("init", tmp_path).returncode == 0
    add_client(tmp_path, "open")
    await link_checks.check_links(load_settings(tmp_path / "node.toml"))
    assert sorted(tried) == ["broker-files", "manager-cp932"]


async def test_a_reload_prepares_no_port_for_an_unsafe_link():
    door, links = AsyncMock(), {one: session("BRK", "acceptor", 9876, host=one) for one in (EVERY, "::1")}
    door.prepare.return_value = []
    clients = {host: Mock(settings=Mock(link=link)) for host, link in links.items()}
    await ClientServices(clients, {}, {"fix": door}, *[Mock()] * 4).prepare(clients)
    door.prepare.assert_awaited_once_with({"::1": links["::1"]})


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


def list_alarms(folder: Path) -> list[str]:
    return [one["text"] for one in as_data("status", folder)["alarms"] if SENTENCE in one["text"]]


def is_listening(client: Path) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", load_client_settings(client).link.port)) == 0


def assert_closed(folder: Path, client: Path) -> None:
    """`check` and an alarm show the operator which setting to write."""
    [(subject, text)] = list_errors(folder)
    assert subject == "client open"
    assert all(one in text for one in ("[link.tls]", "protected_by_network"))
    until(lambda: list_alarms(folder))
    assert text in list_alarms(folder)[0]
    assert not is_listening(client)


def test_an_unsafe_link_stops_only_itself(tmp_path: Path):
    folder = tmp_path / "node"
    assert yakujo("init", folder).returncode == 0
    unsafe = add_client(folder, "open")
    with_free_ports([folder])
    with Daemon(folder):
        assert_closed(folder, unsafe)
        assert "new defaults" not in yakujo("check", folder).stdout
        assert yakujo("reload", folder).returncode == 0
        assert not is_listening(unsafe)
        shutil.copy(folder / "samples/allocations.csv", folder / "exchange/manager-cp932/in")
        until(lambda: any((folder / "exchange/manager-cp932/out").iterdir()))
        protect(unsafe)
        assert yakujo("reload", folder).returncode == 0
        until(lambda: is_listening(unsafe))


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
    added = add_client(folder, "added", like=served).rename(tmp_path / "added.toml")
    with Daemon(folder):
        assert_closed(folder, served)
        protect(served)
        assert as_data("trade", "list", folder)
        added = added.rename(served.with_name(added.name))
        refused = yakujo("reload", folder)
        assert refused.returncode == 1
        assert f"client added: messages at {OPEN}:" in refused.stderr
        protect(added)
        assert yakujo("reload", folder).returncode == 0
