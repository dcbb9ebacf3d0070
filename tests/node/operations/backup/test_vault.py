"""Encrypted pieces of backups: each there once, for one reader, and never another than was put in."""

import fcntl
import secrets
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from scenes.nodes.running_node import free_ports, yakujo

from adapters.clock import current_time
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import load_settings
from node.core.keys.node_keys import new_encryption_key
from node.core.store.store import STORE_FILE, close_store, open_store
from node.operations.backup.create import LOCK, BackupFile, BackupManifest, take_backup
from node.operations.backup.restore import restore_backup
from node.operations.backup.vault import (
    PIECES,
    Vault,
    VaultError,
    create_vault,
    decrypt_vault_key,
    read_vault_header,
)
from node.pipeline.clients.blotter_folder import DRAFT, READ, UNREAD, BlotterFolder


def test_a_piece_is_kept_once_and_comes_back(tmp_path: Path):
    reader = new_encryption_key()
    _, key = create_vault(tmp_path, reader.public)
    vault, piece = Vault(tmp_path, key), secrets.token_bytes(100_000)
    name, grown = vault.put(piece)
    assert grown > len(piece)
    assert vault.put(piece) == (name, 0)
    card = read_vault_header(tmp_path)
    assert card is not None
    assert Vault(tmp_path, decrypt_vault_key(card, reader.private)).get(name) == piece


def test_another_reader_is_refused(tmp_path: Path):
    card, _ = create_vault(tmp_path, new_encryption_key().public)
    with pytest.raises(VaultError, match="made for another reader"):
        decrypt_vault_key(card, new_encryption_key().private)


def test_a_piece_that_was_changed_or_moved_is_refused(tmp_path: Path):
    """The vault's keeper cannot pass off one piece as another."""
    _, key = create_vault(tmp_path, new_encryption_key().public)
    vault = Vault(tmp_path, key)
    names = [vault.put(text)[0] for text in (b"one", b"two")]
    one, two = (next((tmp_path / PIECES).glob(f"*/{name}")) for name in names)
    one.write_bytes(two.read_bytes())
    with pytest.raises(VaultError, match="changed or damaged"):
        vault.get(names[0])
    assert vault.put(b"one")[1], "the next backup mends it"
    assert vault.get(names[0]) == b"one"


def test_a_node_is_brought_back_whole_or_not_at_all(tmp_path: Path):
    _, key = create_vault(tmp_path / "vault", new_encryption_key().public)
    vault, node = Vault(tmp_path / "vault", key), tmp_path / "node"
    pieces = {"node.toml": vault.put(b"whole")[0], "keys/sp.key": "lost"}
    files = tuple(BackupFile(path=path, mode=0o600, pieces=(name,)) for path, name in pieces.items())
    made = BackupManifest(at=current_time(), sp="sp1", sequence=0, size=0, root="", files=files)
    vault.put_manifest("20261120T000000Z", made.model_dump_json().encode())
    with pytest.raises(VaultError, match="cannot be read"):
        restore_backup(vault, None, node)
    assert list(node.iterdir()) == []


def test_pieces_that_no_backup_uses_are_deleted(tmp_path: Path):
    _, key = create_vault(tmp_path, new_encryption_key().public)
    vault = Vault(tmp_path, key)
    kept, gone = (vault.put(text)[0] for text in (b"kept", b"gone"))
    vault.put_manifest("20261120T000000Z", b"[]")
    assert vault.prune(["20261120T000000Z"], [kept]) == 1
    assert (vault.get(kept), vault.list_backups()) == (b"kept", [])
    with pytest.raises(VaultError, match="cannot be read"):
        vault.get(gone)


def test_two_backups_at_once_are_refused(tmp_path: Path):
    """Each would delete what the other has put in and not yet listed."""
    with (tmp_path / LOCK).open("wb") as other:
        fcntl.flock(other, fcntl.LOCK_EX)
        with pytest.raises(VaultError, match="another backup of this node"):
            take_backup(SimpleNamespace(data_folder=tmp_path), tmp_path, tmp_path / "vault", None)


def test_files_named_in_the_settings_are_restored_or_reported(tmp_path: Path):
    """Without its certificate or its own mappings a node that was brought back would not start."""
    node, elsewhere = tmp_path / "node", tmp_path / "own" / "delimited"
    assert yakujo("init", node, "--port", str(free_ports(3))).returncode == 0
    shutil.copytree(shared_folder("mappings") / "delimited", elsewhere)
    client = node / "clients" / "manager-cp932.toml"
    client.write_text(client.read_text().replace('mappings = "delimited"', f'mappings = "{elsewhere}"'))
    (node / "tls").mkdir()
    for name in ("page.pem", "page.key"):
        (node / "tls" / name).write_text(name)
    files = '[page]\ncertificate_file = "tls/page.pem"\nkey_file = "tls/page.key"'
    settings = node / "node.toml"
    settings.write_text(settings.read_text().replace("[page]", files))
    (node / "data").mkdir()
    store = node / "data" / STORE_FILE
    close_store(open_store(store), store)
    for suffix in (READ, UNREAD, DRAFT):
        BlotterFolder(node / "data", "FIRM").write("books", suffix, b"rows")
    assert yakujo("keys", "reader", tmp_path / "key", "--name", "backups").returncode == 0
    typed = elsewhere / ".." / ".." / "node"  # as from another folder
    taken = yakujo("backup", "take", tmp_path / "vault", typed, "--reader", tmp_path / "key" / "reader.toml")
    assert taken.returncode == 0, taken.stderr
    assert f"outside the node's folder: {elsewhere}. Keep" in taken.stdout
    yakujo("backup", "restore", tmp_path / "vault", tmp_path / "back", "--key", tmp_path / "key")
    assert (tmp_path / "back" / "tls" / "page.pem").read_text() == "page.pem"
    assert {one.suffix for one in (tmp_path / "back/data/blotters/FIRM").iterdir()} == {READ, UNREAD}


@pytest.mark.parametrize("quote", ['"', "'"])
def test_a_node_whose_store_lay_elsewhere_finds_it_again(tmp_path: Path, quote: str):
    """Otherwise it would begin with an empty store, or write to that of the node that it is a copy of."""
    node, data = tmp_path / "node", tmp_path / "large disk"
    assert yakujo("init", node, "--port", str(free_ports(3))).returncode == 0
    settings = node / "node.toml"
    text = settings.read_text()
    settings.write_text(text.replace('data_folder = "data"', f"data_folder = {quote}{data}{quote} # RAID"))
    data.mkdir()
    close_store(open_store(data / STORE_FILE), data / STORE_FILE)
    assert yakujo("keys", "reader", tmp_path / "key", "--name", "backups").returncode == 0
    done = yakujo("backup", "take", tmp_path / "vault", node, "--reader", tmp_path / "key" / "reader.toml")
    assert done.returncode == 0, done.stderr
    back = tmp_path / "back"
    told = yakujo("backup", "restore", tmp_path / "vault", back, "--key", tmp_path / "key").stdout
    assert f"It was {data}" in told
    assert f"yakujo node recover {back}" in told, "only that command knows what the others have"
    assert load_settings(back / "node.toml").data_folder == back / "data"
    assert (back / "node.toml").read_text() == text.replace('"data"', '"data" # RAID')
