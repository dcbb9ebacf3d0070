"""The way back to the previous release. tests/whole/test_way_back.py runs that release itself."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.running_node import yakujo
from scenes.nodes.scene import in_folder, running
from scenes.nodes.upgrades import OF_0_9_0, as_earlier_release
from scenes.releases.released_nodes import RELEASED, unpacked
from scenes.stores.plain_store import open_sqlite

from node.consortium.network.loader import load_network
from node.consortium.setup.settings import load_settings
from node.core.base.version import PREVIOUS_MATCHING
from node.core.store.seal import read_seal
from node.core.store.store import STORE_FILE, StoreError, close_store, open_store
from node.operations.upgrade.rollback import roll_back


@pytest.fixture
def store(tmp_path: Path) -> Path:
    """A store of 0.10.0, with instructions, custodians' answers and an archived day."""
    return unpacked(RELEASED / "192f87c/settlement.tar.xz", tmp_path) / "node/data" / STORE_FILE


def upgrade(store: Path, *statements: str) -> None:
    connection = open_store(store)
    for statement in statements:
        sqlite3.Connection.execute(connection, statement)
    close_store(connection, store)


def go_back(store: Path, *settings_errors: str) -> None:
    settings = load_settings(store.parents[1] / "node.toml")
    roll_back(settings, load_network(settings.network_file), lambda: [*settings_errors])


def read_tables(store: Path) -> dict[str, object]:
    """Return the version, and each table's columns, indexes and rows."""
    with closing(open_sqlite(f"file:{store}?mode=ro", uri=True)) as connection:
        names = connection.execute("SELECT name FROM sqlite_master WHERE type = 'table'").fetchall()
        queries = (
            "PRAGMA user_version",
            "PRAGMA table_xinfo({})",
            "PRAGMA index_list({})",
            "SELECT * FROM {}",
        )
        return {name: [set(connection.execute(one.format(name))) for one in queries] for (name,) in names}


def test_the_way_back_leaves_nothing_of_this_release_and_can_be_repeated(store: Path):
    released = read_tables(store)
    upgrade(store, "INSERT INTO alarm (key, raised, text) VALUES ('suspended/matching', 1, 'waits')")
    for _ in range(2):
        go_back(store)
        assert (read_tables(store), read_seal(store).schema_version) == (released, 23)


def test_a_refusal_changes_nothing(store: Path):
    before = store.read_bytes()
    with pytest.raises(StoreError, match=r"(?s)cannot go back to 0\.10\.0.*an unknown key"):
        go_back(store, "an unknown key")
    assert store.read_bytes() == before


@pytest.mark.heavy
@pytest.mark.parametrize("release", ["596df27", "e716302"])
def test_a_store_that_was_never_migrated_can_be_backed_up(release: str, tmp_path: Path):
    store = unpacked(RELEASED / release / "settlement.tar.xz", tmp_path) / "node/data" / STORE_FILE
    before, card = store.read_bytes(), tmp_path / "reader/reader.toml"
    yakujo("keys", "reader", card.parent, "--name", "backups")
    result = yakujo("backup", "take", tmp_path / "vault", store.parents[1], "--reader", card)
    assert result.returncode == 0, result.stderr
    assert store.read_bytes() == before


async def test_a_record_that_waits_for_the_firms_outdated_provider_closes_the_way_back(tmp_path: Path):
    served = {"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL), "sp3": (INVESTOR,)}
    query = "INSERT INTO outbox (kind, body, sender) VALUES (?, x'', ?)"
    async with running(in_folder(tmp_path, MemoryLedger(), {}, served, contract=PREVIOUS_MATCHING)) as scene:
        node = scene.sp2
        async with as_earlier_release(scene, scene.sp3, names=OF_0_9_0):
            await node.stop()
            for kind, lei in (("dispatch", RIVAL), ("word", INVESTOR), ("dispatch", INVESTOR)):
                roll_back(node.settings, node.network, list)
                with closing(open_store(node.folder / STORE_FILE)) as connection:
                    connection.execute(query, (kind, lei))
            with pytest.raises(StoreError, match="wait for sp3"):
                roll_back(node.settings, node.network, list)


async def test_a_matching_version_that_the_previous_release_lacks_closes_the_way_back(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), contract="matching/10")) as scene:
        await scene.sp1.stop()
        with pytest.raises(StoreError, match="it lacks matching/10"):
            roll_back(scene.sp1.settings, scene.sp1.network, list)
