"""`yakujo check` reports on the keys and clients of an earlier release's node, before the migration."""

import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from scenes.nodes.running_node import as_data
from scenes.releases.released_nodes import RELEASED, unpacked, with_free_ports
from scenes.releases.released_settlement import MANAGER

from node.consortium.setup.package_data import shared_folder


def list_findings(node: Path, verdict: str) -> list[tuple[str, str]]:
    return [(one["subject"], one["text"]) for one in as_data("check", node) if one["verdict"] == verdict]


def read_files(node: Path) -> dict[Path, bytes]:
    """SQLite leaves an empty log and its index beside any store that it has read."""
    files = (one for one in node.rglob("*") if one.is_file() and not one.name.endswith("-shm"))
    return {one: one.read_bytes() for one in files if one.stat().st_size}


@pytest.mark.heavy
@pytest.mark.parametrize("archive", sorted(RELEASED.glob("*/node.tar.xz")), ids=lambda path: path.parent.name)
def test_each_release_has_its_keys_and_clients_checked(archive: Path, tmp_path: Path):
    node = unpacked(archive, tmp_path) / "node"
    with_free_ports([node])
    client = node / "clients/broker-files.toml"
    client.write_text(client.read_text().replace('mappings = "fix44"', 'mappings = "fix99"'))
    before = read_files(node)
    errors = dict(list_findings(node, "error"))
    assert "fix99" in errors.pop("client broker-files")
    has_markets = "[[markets]]" in (node / "network.toml").read_text(encoding="utf-8")  # from 0.8.0 on
    assert list(errors) == ([] if has_markets else ["matching"]), "that release also brought matching/8"
    passed = dict(list_findings(node, "ok")).keys()
    assert {"keys", "client manager-cp932"} <= passed
    assert ("markets" in passed) is not has_markets, "only a network without markets is told so"
    assert read_files(node) == before
    (node / "keys/sp.key").unlink()
    assert "keys" in dict(list_findings(node, "error"))


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("name", "first", "last", "expected"),
    [
        ("manager-mt", "", "", ["unknown_code_wait_seconds", "all_parties"]),
        ("manager-mt", "unknown_code_wait_seconds = 0\n", "\n[reading]\nall_parties = true\n", []),
        ("manager-cp932", "", "", ["unknown_code_wait_seconds"]),
        ("custodian", "", "", []),
        ("manager-cp932", "", "\n[blotter]\n", []),
    ],
)
def test_the_clients_that_rely_on_a_new_default_are_listed(tmp_path: Path, name, first, last, expected):
    node = unpacked(RELEASED / "192f87c/node.tar.xz", tmp_path) / "node"
    text = (shared_folder("conf") / f"clients/{name}.toml").read_text(encoding="utf-8")
    if "[blotter]" in last:  # it gets no copies
        text = re.sub(r"(?ms)^\[(copies|staff)\].*?(?=^\[)", "", text)
    (node / f"clients/{name}.toml").write_text(first + text + last, encoding="utf-8")
    listed = [
        text for about, text in list_findings(node, "ok") if about == "new defaults" and f" {name}:" in text
    ]
    assert [text.partition(", set ")[2].split()[0] for text in listed] == expected


def test_a_running_node_of_an_earlier_release_is_checked_with_its_ledger(tmp_path: Path):
    """Only the store knows the guest, whose client would otherwise belong to no firm."""
    node = unpacked(RELEASED / "99d0822/provider.tar.xz", tmp_path) / "node/sp1"
    with_free_ports([node])
    mapping = node / "mappings/numbered/trades.toml"
    mapping.write_text(
        mapping.read_text().replace("[table.answers]", '[table.answers]\n"action_code:R" = "cancel"')
    )
    with (node / "node.toml").open("a") as file:
        file.write(
            f'\n[[page.approvals]]\ninstitution = "{MANAGER}"\nacts = ["correct"]\nabove = {{ JPY = 5 }}\n'
        )
    (node / "node.toml").write_text((node / "node.toml").read_text().replace("approvals = []\n", ""))
    with closing(sqlite3.connect(node / "data/yakujo.db")) as writer:
        writer.execute("BEGIN IMMEDIATE")
        warnings = dict(list_findings(node, "warning"))
        assert list(dict(list_findings(node, "error"))) == ["matching"]
        assert writer.execute("PRAGMA user_version").fetchone() == (19,)
    assert "guessed action_code:R=cancel in" in warnings["client numbered"]
    assert "earlier release" in warnings["data"]
