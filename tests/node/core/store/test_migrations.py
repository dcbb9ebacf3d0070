"""A store that an earlier release wrote: changed once, whole at every moment, and never half."""

import shutil
from collections import namedtuple
from contextlib import closing
from pathlib import Path

import pytest
from scenes.nodes.running_node import as_data
from scenes.releases.next_release import ADDED
from scenes.releases.released_nodes import RELEASED, unpacked, with_free_ports
from scenes.stores.damage import flip, sealed_store

from node.core.store import file as store_file
from node.core.store import migrations
from node.core.store.migrations import Migration
from node.core.store.seal import read_seal
from node.core.store.store import (
    StoreDamagedError,
    StoreError,
    StoreFullError,
    StoreVersionError,
    close_store,
    open_store,
    read_store,
)
from node.operations.recovery.restore import restore_store


@pytest.fixture
def old(tmp_path: Path) -> Path:
    """A store of this release, closed in order."""
    return sealed_store(tmp_path, messages=60)


def next_release(monkeypatch: pytest.MonkeyPatch, *steps: Migration) -> int:
    """Have the code of this process be that of a release with these further steps; its version."""
    version = migrations.SCHEMA_VERSION + len(steps)
    monkeypatch.setattr(migrations, "MIGRATIONS", (*migrations.MIGRATIONS, *steps))
    for module in (migrations, store_file):
        monkeypatch.setattr(module, "SCHEMA_VERSION", version)
    return version


def test_a_reader_of_an_old_store_gets_advice(old: Path, monkeypatch: pytest.MonkeyPatch):
    next_release(monkeypatch, ADDED)
    before = old.read_bytes()
    with pytest.raises(StoreVersionError, match="start the node with `yakujo run`"):
        read_store(old)
    assert old.read_bytes() == before


def test_a_check_before_the_first_start_says_that_the_store_will_be_changed(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
):
    """An operator runs the check between the installation and the start."""
    folder = unpacked(RELEASED / "f0d5e5f/node.tar.xz", tmp_path) / "node"
    with_free_ports([folder])
    next_release(monkeypatch, ADDED)
    found = {check["subject"]: check for check in as_data("check", folder) if check["verdict"] != "ok"}
    found.pop("python", None)  # the one that the tests run on may be a slow one
    [asked] = (name for name in found if name.startswith("client manager"))
    assert 'Set affirmations = "automatic"' in found.pop(asked)["text"]
    assert "cannot go back" in found.pop("upgrade")["text"]
    assert found.pop("matching")["verdict"] == "error"
    assert [check["verdict"] for check in found.values()] == ["warning"]
    assert "start the node with `yakujo run`" in found["data"]["text"]


def test_all_steps_are_done_in_order(old: Path, monkeypatch: pytest.MonkeyPatch):
    """Someone may leave out releases."""
    second = Migration(lambda connection: connection.execute("UPDATE raw SET length = -length"))
    version = next_release(monkeypatch, ADDED, second)
    close_store(open_store(old), old)
    seal = read_seal(old)
    assert seal is not None
    assert seal.schema_version == version
    with closing(read_store(old)) as connection:
        assert connection.execute("SELECT MAX(length) < 0, COUNT(*) FROM raw").fetchone()[:] == (1, 60)


@pytest.mark.parametrize("fault", ["CREATE TABLE raw (id)", "SELECT 1"])
def test_a_step_that_fails_changes_nothing(old: Path, monkeypatch: pytest.MonkeyPatch, fault: str):
    """Nor does one that would end the transaction half-way, as sqlite3 does before any script."""
    before = old.read_bytes()
    step = Migration(lambda c: c.execute(fault) if "TABLE" in fault else c.executescript(fault))
    with monkeypatch.context() as patched:
        next_release(patched, ADDED, step)
        with pytest.raises(StoreError):
            open_store(old)
    assert old.read_bytes() == before
    open_store(old).close()


def test_room_is_looked_for_before_anything_is_changed(old: Path, monkeypatch: pytest.MonkeyPatch):
    """The error states the space needed. The store stays sealed, so the earlier release opens it at once."""
    next_release(monkeypatch, ADDED)
    usage = namedtuple("usage", "total used free")
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage(0, 0, 5 * 2**20))
    with pytest.raises(StoreFullError, match=r"needs 1\d MiB of free disk space, but only 5 are free"):
        open_store(old)
    assert read_seal(old) is not None


def test_a_damaged_store_is_restored_for_this_release(
    old: Path, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
):
    """The damaged store is not migrated. Its messages are kept, although they lack a column."""
    schema = tmp_path / "schema.sql"
    text = store_file.SCHEMA.read_text(encoding="utf-8")
    added = "length INTEGER NOT NULL DEFAULT 0,\n    UNIQUE (client, origin)"
    schema.write_text(text.replace("UNIQUE (client, origin)", added), encoding="utf-8")
    monkeypatch.setattr(store_file, "SCHEMA", schema)
    next_release(monkeypatch, ADDED)
    flip(old, 8 * 5_000)
    with pytest.raises(StoreDamagedError, match="yakujo node replace-store"):
        open_store(old)
    restored = restore_store(old.parent)
    assert restored.salvaged is not None
    assert [table.kept for table in restored.salvaged.tables if table.table == "raw"] == [60]
    with closing(read_store(old)) as connection:
        assert connection.execute("SELECT COUNT(*) FROM raw WHERE length = 0").fetchone()[0] == 60
