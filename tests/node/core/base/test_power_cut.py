"""A durable write survives a power cut: it syncs the content, then the name, then the folder."""

import ast
import os
import secrets
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from adapters.clock import current_time
from adapters.durable_files import write_atomically
from adapters.links.fix.possible_resends import PossibleResend, ResendQueue
from adapters.links.fix.sent_record import SentDeliveryLog
from adapters.links.fix.store import PowerCutRecovery
from adapters.links.folder.files import move, stat_identity
from adapters.links.mqtt.origins import MqttMessage, MqttOrigins
from node.consortium.setup.node_folder import write_toml_data
from node.core.base.private_file import write_private
from node.core.keys.file_format import replace, write_new
from node.core.keys.node_keys import new_encryption_key
from node.core.keys.wrapping import ClearWrapping
from node.operations.backup.create import BackupFile, BackupManifest
from node.operations.backup.day_archiving import _copied
from node.operations.backup.restore import restore_backup
from node.operations.backup.vault import Vault, create_vault

ROOT = Path(__file__).parents[4]


class Done(NamedTuple):
    """One disk operation of a program. about: the inode of the file or folder."""

    what: str
    about: int
    folders: frozenset[int] = frozenset()


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[Done]:
    """All that is asked of the disk from here on, which does it."""
    done: list[Done] = []
    fsync, replace = os.fsync, os.replace

    def synced(descriptor: int) -> None:
        fsync(descriptor)
        done.append(Done("sync", os.fstat(descriptor).st_ino))

    def renamed(old: Path, new: Path) -> None:
        folders = {Path(path).parent.stat().st_ino for path in (old, new)}
        replace(old, new)
        done.append(Done("rename", Path(new).stat().st_ino, frozenset(folders)))

    monkeypatch.setattr(os, "fsync", synced)
    monkeypatch.setattr(os, "replace", renamed)
    monkeypatch.setattr(os, "rename", renamed)
    return done


def answered(folder: Path) -> None:
    write_atomically(folder, "answer.fix", b"8=FIX.4.4")


def repeated_by_fix(folder: Path) -> None:
    ResendQueue(folder, "client").add([PossibleResend("1.2", b"8=FIX.4.4")])


def compacted(folder: Path) -> None:
    for part in ("session", "seqnums"):
        (folder / f"client.{part}").write_text(f"{1:020d} : {1:020d}")
    SentDeliveryLog(folder, "client").close()


def heard_over_mqtt(folder: Path) -> None:
    MqttOrigins(folder / "client.json").of([MqttMessage(b"an order")], 1.0)


def backed_up(folder: Path) -> None:
    """And brought back."""
    _, key = create_vault(folder / "vault", new_encryption_key().public)
    vault = Vault(folder / "vault", key)
    file = BackupFile(path="keys/sp.key", mode=0o600, pieces=(vault.put(secrets.token_bytes(99))[0],))
    made = BackupManifest(at=current_time(), sp="sp1", sequence=0, size=0, root="", files=(file,))
    vault.put_manifest("20261120T000000Z", made.model_dump_json().encode())
    restore_backup(vault, None, folder / "node")


def replaced_key(folder: Path) -> None:
    write_new(folder / "sp.key", "sp1", b"old", ClearWrapping())
    replace(folder / "sp.key", "sp1", b"new", ClearWrapping())


KEPT: dict[str, Callable[[Path], object]] = {
    "an answer": answered,
    "what FIX sends again": repeated_by_fix,
    "what FIX has sent": compacted,
    "numbers that FIX leaves out": lambda folder: PowerCutRecovery(folder, "client").skip_numbers("this run"),
    "what came over MQTT": heard_over_mqtt,
    "settings": lambda folder: write_toml_data(folder / "node.toml", {"sp": "sp1"}),
    "keys": lambda folder: write_private(folder / "cluster.secret", b"secret"),
    "key files": replaced_key,
    "a backup": backed_up,
}


@pytest.mark.parametrize("kept", KEPT.values(), ids=KEPT)
def test_the_disk_has_the_content_then_the_name(
    tmp_path: Path, asked: list[Done], kept: Callable[[Path], object]
) -> None:
    kept(tmp_path)
    renames = [number for number, done in enumerate(asked) if done.what == "rename"]
    assert renames
    for number in renames:
        _, file, folders = asked[number]
        assert Done("sync", file) in asked[:number]
        assert folders <= {done.about for done in asked[number:] if done.what == "sync"}


def test_a_file_that_was_taken_is_not_there_twice(tmp_path: Path, asked: list[Done]) -> None:
    """A client has written it; both folders know where it is."""
    for name in ("in", "done"):
        (tmp_path / name).mkdir()
    (tmp_path / "in" / "orders.csv").write_bytes(b"orders")
    move(
        tmp_path / "in" / "orders.csv",
        tmp_path / "done" / "orders.csv",
        stat_identity(tmp_path / "in" / "orders.csv"),
    )
    [renamed, *synced] = asked
    assert {done.about for done in synced} == renamed.folders


def test_a_sealed_day_is_on_disk_under_its_name(tmp_path: Path, asked: list[Done]) -> None:
    (tmp_path / "draft").write_bytes(b"a day")
    _copied(tmp_path / "draft", tmp_path / "day", lambda: None)
    assert asked == [Done("sync", path.stat().st_ino) for path in (tmp_path / "day", tmp_path)]


ELSEWHERE = {
    "adapters/durable_files.py": "replace_durably itself",
    "adapters/links/folder/files.py": "moves what clients have written, and syncs both folders",
    "adapters/links/fix/quickfix_config.py": "is made anew at each start",
    "node/reporting/inspection/heartbeat.py": "is made anew every few seconds",
    "node/reporting/inspection/host_status.py": "is made anew every few seconds",
    "node/core/keys/file_format.py": "must not replace a key on Windows, and syncs file and folder",
    "node/operations/recovery/restore.py": "syncs a sealed store and its folder",
    "node/operations/recovery/rebuild.py": "moves a folder, and syncs the one above it",
    "node/consortium/watchdog/server_files.py": "moves a folder, and syncs those around it",
}
"""Files of the product that rename something by themselves, and why that is right."""


@pytest.mark.heavy
def test_nothing_else_is_renamed() -> None:
    """All code that replaces a file uses `adapters.durable_files`."""
    found = set[str]()
    for file in (path for part in ("adapters", "node") for path in (ROOT / part).rglob("*.py")):
        source = file.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(source)) if ".replace(" in source or ".rename(" in source else ():
            match node:
                case ast.Call(func=ast.Attribute(attr="replace" | "rename"), args=[_], keywords=[]):
                    found.add(str(file.relative_to(ROOT)))
    assert {name for name in found if not name.startswith("node/trials/")} == ELSEWHERE.keys()
