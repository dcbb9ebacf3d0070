"""The way back to the previous release. tests/whole/test_rolling_upgrade.py runs that release itself."""

import sqlite3
import tomllib
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.messages.table_links import MANAGER, table
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.running_node import yakujo
from scenes.nodes.scene import running
from scenes.releases.released_nodes import RELEASED, unpacked
from scenes.stores.plain_store import open_sqlite
from scenes.trading.contradicted_trades import CANCELLED_FIRST, TwoProviders

from adapters.origin_marks import REJECTS
from node.consortium.network.loader import load_network
from node.consortium.setup.node_folder import write_toml_data
from node.consortium.setup.settings import load_settings
from node.core.ledger.entry import CapabilitiesEntry
from node.core.store.seal import read_seal
from node.core.store.store import STORE_FILE, StoreError, close_store, open_store
from node.operations.recovery.downgrade import downgrade, find_shared_firm
from node.operations.upgrade.rollback import roll_back
from node.pipeline.clients.client import clear_mapping_cache
from node.pipeline.publishing.capabilities import record_capabilities


@pytest.fixture
def store(tmp_path: Path) -> Path:
    """A store of 0.8.0, with instructions, custodians' answers and an archived day."""
    return unpacked(RELEASED / "596df27/settlement.tar.xz", tmp_path) / "node/data" / STORE_FILE


def upgrade(store: Path, *statements: str) -> None:
    connection = open_store(store)
    for statement in statements:
        sqlite3.Connection.execute(connection, statement)
    close_store(connection, store)


def go_back(store: Path, *settings_errors: str) -> None:
    settings = load_settings(store.parents[1] / "node.toml")
    roll_back(settings, load_network(settings.network_file), (), lambda: [*settings_errors])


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


def test_the_way_back_undoes_every_migration_and_can_be_repeated(store: Path):
    released = read_tables(store)
    upgrade(store)
    upgraded = read_tables(store)
    upgrade(store, "INSERT INTO setting VALUES ('replaced instructions reviewed', 'yes')")
    for _ in range(2):
        go_back(store)
        assert (read_tables(store), read_seal(store).schema_version) == (released, 20)
    upgrade(store)
    assert read_tables(store) == upgraded


@pytest.mark.heavy
def test_a_store_that_was_never_migrated_can_be_backed_up_and_downgraded(store: Path, tmp_path: Path):
    before, card = store.read_bytes(), tmp_path / "reader/reader.toml"
    yakujo("keys", "reader", card.parent, "--name", "backups")
    result = yakujo("backup", "take", tmp_path / "vault", store.parents[1], "--reader", card)
    assert result.returncode == 0, result.stderr
    go_back(store)
    assert store.read_bytes() == before
    assert (downgrade(store.parent) / STORE_FILE).read_bytes() == before


OBSTACLES = {
    "due work": ("INSERT INTO setting VALUES ('due/firm/plan/trade', '')", "instructions are due"),
    "a pack": ("INSERT INTO setting VALUES ('first answer pack', '9')", "answers are packed on the ledger"),
    "an unread reject": (
        f"INSERT INTO raw VALUES (99, 'manager-fix', '9{REJECTS}1', 0, '', x'00', 'stored', NULL)",  # noqa: S608 - a constant
        "client manager-fix has rejected messages",
    ),
    "a failed delivery": (
        """INSERT INTO swift_message (client, reference, source, changed, status)
        SELECT client, id, source, 1, 'client_rejected' FROM delivery WHERE client = 'broker-files'""",
        "client broker-files has rejected messages",
    ),
}


@pytest.mark.parametrize("name", OBSTACLES)
def test_a_refusal_names_every_obstacle_and_changes_nothing(store: Path, name: str):
    statement, text = OBSTACLES[name]
    upgrade(store, statement)
    before = store.read_bytes()
    with pytest.raises(StoreError, match=f"(?s){text}.*an unknown key"):
        go_back(store, "an unknown key")
    assert store.read_bytes() == before


@pytest.mark.heavy
def test_a_declared_block_account_is_an_obstacle(store: Path, tmp_path: Path):
    folder, sample = store.parents[1], tmp_path / "trades.csv"
    sample.write_bytes(table("Side,Account,Quantity", "Buy,F1,100"))
    upgrade(store)
    with patch("node.operations.rehearsal.rehearse.MARKETS_MAX", 0):  # saves the go-live cases
        yakujo("client", "add", "desk", folder, "--sample", sample, "--institution", MANAGER)
    [draft] = folder.rglob("desk.toml*")
    draft.rename(folder / "clients/desk.toml")
    [file] = (one for one in folder.rglob("*.toml") if "[table.columns]" in one.read_text())
    mapping = tomllib.loads(file.read_text())

    def declare(answer: str) -> None:
        mapping["table"].setdefault("answers", {})["block_rows_of:OMNIBUS"] = answer
        write_toml_data(file, mapping)
        clear_mapping_cache()

    declare("yes")
    with pytest.raises(StoreError, match="client desk has the answer block_rows_of:OMNIBUS"):
        go_back(store)
    declare("no")
    go_back(store)


@pytest.mark.parametrize("steps", [CANCELLED_FIRST, "allocate_sale confirm affirm"])
async def test_each_held_instruction_needs_its_confirmation(tmp_path: Path, steps: str):
    firms = TwoProviders(tmp_path)
    node = firms.nodes[BROKER]
    async with running(firms.scene):
        await firms.play(1, steps)
        await node.stop()
        [(first,), (second,)] = node.rows("SELECT reference FROM hold")
        with pytest.raises(StoreError, match=second) as refusal:
            roll_back(node.settings, node.network, [first], list)
        assert first not in str(refusal.value)
        roll_back(node.settings, node.network, [first, second], list)
        assert node.rows("SELECT instr(hold, 'conflict'), awaits_release FROM hold") == [(0, 1)] * 2
        await node.start()  # the operator stays on this release after all
        await firms.expect({1: "held"})


@pytest.mark.parametrize(
    ("sp", "upgraded", "is_refused"), [("sp2", "123", True), ("sp2", "23", False), ("sp1", "123", False)]
)
def test_a_firms_other_provider_may_pack_once_all_are_upgraded(tmp_path: Path, sp, upgraded, is_refused):
    network = founded({"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL), "sp3": (INVESTOR,)}, "matching/8")
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        for number in upgraded:
            record_capabilities(
                connection, f"sp{number}", 1, CapabilitiesEntry(("answer-packs",)), has_run=True
            )
        assert find_shared_firm(connection, network, sp) is None, "no firm instructs yet"
        connection.executemany("INSERT INTO instructing VALUES (?, 0)", [(BROKER,), (INVESTOR,)])
        assert ("sp3 may have packed" in str(find_shared_firm(connection, network, sp))) == is_refused
