"""The way back to the previous release. tests/whole/test_way_back.py runs that release itself."""

import re
import sqlite3
from contextlib import closing
from datetime import date
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.running_node import yakujo
from scenes.nodes.scene import running
from scenes.releases.released_nodes import RELEASED, unpacked
from scenes.stores.archiving import Archiver, count_live
from scenes.stores.plain_store import open_sqlite
from scenes.trading.contradicted_trades import CANCELLED_FIRST, MISCORRECTED, SOUND, TwoProviders

from node.consortium.network.act import ActivateContract
from node.consortium.network.loader import load_network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import load_settings
from node.consortium.setup.shipped_markets import load_shipped
from node.core.ledger.entry import CapabilitiesEntry
from node.core.store.alarms import active_alarms
from node.core.store.seal import break_seal, read_seal
from node.core.store.store import STORE_FILE, StoreError, close_store, open_store
from node.operations.recovery.downgrade import downgrade, find_shared_firm
from node.operations.upgrade.rollback import roll_back
from node.operations.upgrade.rollback_limits import iter_cautions, iter_obstacles
from node.operations.upgrade.rollback_risks import Risk
from node.pipeline.publishing.capabilities import record_capabilities


@pytest.fixture
def store(tmp_path: Path) -> Path:
    """A store of 0.9.0, with instructions, custodians' answers and an archived day."""
    return unpacked(RELEASED / "e716302/settlement.tar.xz", tmp_path) / "node/data" / STORE_FILE


def upgrade(store: Path, *statements: str) -> None:
    connection = open_store(store)
    for statement in statements:
        sqlite3.Connection.execute(connection, statement)
    close_store(connection, store)


def go_back(store: Path, *settings_errors: str) -> list[str]:
    settings = load_settings(store.parents[1] / "node.toml")
    return roll_back(settings, load_network(settings.network_file), (), lambda: [*settings_errors])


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
    for _ in range(2):
        go_back(store)
        reverted = read_tables(store)
        del reverted["later_journal"]
        assert (reverted, read_seal(store).schema_version) == (released, 22)
    upgrade(store)
    assert read_tables(store) == upgraded


@pytest.mark.heavy
@pytest.mark.parametrize("release", ["596df27", "e716302"])
def test_a_store_that_was_never_migrated_can_be_backed_up_and_downgraded(release: str, tmp_path: Path):
    store = unpacked(RELEASED / release / "settlement.tar.xz", tmp_path) / "node/data" / STORE_FILE
    before, card = store.read_bytes(), tmp_path / "reader/reader.toml"
    yakujo("keys", "reader", card.parent, "--name", "backups")
    result = yakujo("backup", "take", tmp_path / "vault", store.parents[1], "--reader", card)
    assert result.returncode == 0, result.stderr
    go_back(store)
    assert store.read_bytes() == before
    assert (downgrade(store.parent) / STORE_FILE).read_bytes() == before


TOTALS = """'{"total":{}}'"""
OBSTACLES = {
    "a withdrawal": ("INSERT INTO setting VALUES ('withdrawals used', '')", "was withdrawn"),
    "a catch-up": ("INSERT INTO setting VALUES ('catch-ups', '[]')", "still matching the past"),
    "a restore's review": ("INSERT INTO setting VALUES ('queue review', '[]')", "still reviewing"),
    "an order's totals": (
        f"INSERT INTO clearance VALUES (999, x'', '', '', 1, 0, '', '', '', {TOTALS})",  # noqa: S608 - a constant
        "a fill of a working order",
    ),
    "those in the outbox": (
        f"INSERT INTO outbox (kind, sender, body) VALUES ('word', '', CAST({TOTALS} AS BLOB))",  # noqa: S608 - a constant
        "a fill of a working order",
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


def test_packed_answers_and_due_work_leave_the_way_back_open(tmp_path: Path):
    store = unpacked(RELEASED / "e716302/conflicts.tar.xz", tmp_path) / "node/sp1/data" / STORE_FILE
    upgrade(store)
    with pytest.raises(StoreError, match=r"answers are packed.*To go back to 0\.9\.0"):
        downgrade(store.parent)
    named = "\n".join(go_back(store))
    assert read_seal(store).schema_version == 22
    # Both firms have one trade with an open conflict, and one that was cancelled behind the link.
    listed = dict(re.findall(r"(?m)^(\S.*):\n((?:  .*\n)+)", named))
    assert {heading: text.count("\n") for heading, text in listed.items()} == {
        Risk.CONTRADICTED: 2,
        Risk.CANCELLED: 4,  # with their cancellations
    }


@pytest.mark.parametrize("key", ["stays queued/custodian", "upgrade/blocked"])
def test_the_earlier_release_is_left_no_alarm_that_it_would_never_clear(store: Path, key: str):
    upgrade(store, f"INSERT INTO alarm (key, raised, text) VALUES ('{key}', 1, '')")  # noqa: S608 - a constant
    go_back(store)
    with closing(open_sqlite(store)) as connection:
        assert active_alarms(connection, key) == []


@pytest.mark.parametrize(
    ("origin", "state", "is_named"),
    [("corrected:1", "stored", True), ("corrected:1", "ordered", False), ("file", "stored", False)],
)
def test_a_users_correction_that_is_not_applied_yet_is_named(store: Path, origin, state, is_named):
    upgrade(store, f"INSERT INTO raw VALUES (999, 'desk', '{origin}', 0, '', x'00', '{state}', NULL)")  # noqa: S608 - constants
    assert any("correction of a message from desk" in line for line in go_back(store)) == is_named


def announce(connection: sqlite3.Connection, sp: str, position: int, *names: str) -> None:
    record_capabilities(connection, sp, position, CapabilitiesEntry(names), has_run=True)


@pytest.mark.parametrize(
    ("first", "later", "text"),
    [
        ("matching/8", None, None),
        ("matching/7", "matching/8:digest", None),
        ("matching/9", None, "was founded on matching/9"),
        ("matching/8", "matching/9:digest", "have voted for matching/9"),
    ],
)
def test_the_new_matching_version_closes_the_way_back(tmp_path: Path, first, later, text):
    state = NetworkState(founded({"sp1": (BROKER, INVESTOR, RIVAL)}, first))
    if later:
        state.contracts.activate(later, since=500, by=9)
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        found = list(iter_obstacles(connection, state, "sp1"))
    assert [text in one for one in found] == [True] * bool(text)


@pytest.mark.parametrize(
    ("names", "voted", "is_refused"),
    [("currency-calendars", 9, True), ("currency-calendars", 3, False), ("", 9, False)],
)
def test_only_an_xs_market_from_after_the_upgrade_closes_it(tmp_path: Path, names, voted, is_refused):
    network = founded({"sp1": (BROKER, INVESTOR, RIVAL)}, "matching/8")
    bonds = tuple(one for one in load_shipped().markets if one.name == "International")
    state, later = NetworkState(network), network.model_copy(update={"markets": bonds})
    with (
        closing(open_store(tmp_path / STORE_FILE)) as connection,
        patch.object(NetworkState, "now", later),
        patch.object(NetworkState, "at", lambda _, position: later if position > voted else network),
    ):
        announce(connection, "sp1", 5, names)
        assert ["XS bonds" in one for one in iter_obstacles(connection, state, "sp1")] == [True] * is_refused


def test_an_open_vote_on_the_new_matching_version_is_a_warning(tmp_path: Path):
    state = NetworkState(founded({"sp1": (BROKER, RIVAL), "sp2": (INVESTOR,), "sp3": ()}, "matching/8"))
    vote = ActivateContract(contract=f"matching/9:{'0' * 64}")
    state.installed.update(sp2=(vote.contract,), sp3=(vote.contract,))
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        for position, (sp, expected) in enumerate((("sp2", (0, 1)), ("sp3", (1, 0)))):
            state.apply(sp, vote, position, date(2026, 11, 20))
            found = iter_obstacles(connection, state, "sp1"), iter_cautions(connection, state, "sp1")
            assert tuple(len(list(one)) for one in found) == expected


@pytest.mark.parametrize(("upgraded", "is_warned"), [("23", True), ("2", False), ("3", False)])
def test_a_firms_other_provider_may_still_withdraw_once_both_are_final(tmp_path: Path, upgraded, is_warned):
    state = NetworkState(
        founded({"sp1": (BROKER, RIVAL), "sp2": (INVESTOR,), "sp3": (INVESTOR,)}, "matching/8")
    )
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        for number in f"1{upgraded}":
            announce(connection, f"sp{number}", 1, "withdrawals")
        assert list(iter_cautions(connection, state, "sp1")) == []
        assert ["sp3 may withdraw" in one for one in iter_cautions(connection, state, "sp2")] == [
            True
        ] * is_warned


@pytest.mark.parametrize(
    ("steps", "reason"),
    [(MISCORRECTED, "a firm has objected"), (CANCELLED_FIRST, "contradicts a firm's own")],
)
async def test_held_instructions_are_named_and_still_held_if_the_operator_stays(
    tmp_path: Path, steps, reason
):
    firms = TwoProviders(tmp_path, contract="matching/8")
    node = firms.nodes[BROKER]
    async with running(firms.scene):
        await firms.play(1, steps)
        await firms.play(2, SOUND)
        await node.stop()
        [(first,), (second,)] = node.rows("SELECT reference FROM hold")
        journal = node.rows("SELECT * FROM journal ORDER BY position")
        _, heading, line, _ = roll_back(node.settings, node.network, [first], list)
        assert (line.split(",")[0].strip(), reason in heading) == (second, True)
        assert node.rows("SELECT instr(hold, 'variant'), awaits_release FROM hold") == [(0, 1)] * 2
        assert node.rows("SELECT DISTINCT json_array_length(entry) FROM journal") == [(8,)]
        await node.start()
        assert node.rows("SELECT * FROM journal ORDER BY position") == journal
        await firms.expect({1: "held"}, 2)


@pytest.mark.parametrize(
    ("statement", "subjects"),
    [
        ("DELETE FROM hold", ["fund F1", "fund F2"]),
        ("DELETE FROM instruction", ["all funds"]),
        ("UPDATE hold SET hold = 'dismissed', awaits_release = 0", []),
    ],
    ids=["not decided yet", "not planned yet", "instructed by hand"],
)
async def test_an_objection_is_named_for_all_that_can_still_be_sent(tmp_path: Path, statement, subjects):
    firms = TwoProviders(tmp_path, contract="matching/8")
    node = firms.nodes[BROKER]
    async with running(firms.scene):
        await firms.play(1, MISCORRECTED)
    upgrade(node.folder / STORE_FILE, statement)
    lines = roll_back(node.settings, node.network, (), list)
    assert sorted(one.rpartition(", ")[2] for one in lines[2:-1]) == subjects


@pytest.mark.parametrize(("steps", "table"), [(MISCORRECTED, "clearance"), (f"{SOUND} reject", "journal")])
async def test_an_objection_of_a_day_that_the_earlier_release_destroys_stays_away(
    tmp_path: Path, steps, table
):
    firms = TwoProviders(tmp_path, contract="matching/8")
    node = firms.nodes[BROKER]
    async with running(firms.scene):
        await firms.play(1, steps)
    [(position,)] = node.rows("SELECT MIN(position) FROM journal WHERE json_array_length(entry) > 8")
    roll_back(node.settings, node.network, (), list)
    store = node.folder / STORE_FILE
    break_seal(store)
    with closing(open_sqlite(store)) as connection, connection:
        connection.execute(f"DELETE FROM {table} WHERE position = ?", (position,))  # noqa: S608 - a constant
    assert node.rows("SELECT 1 FROM later_journal WHERE position = ? AND entry IS NOT NULL", position) == []
    upgrade(store)
    assert node.rows("SELECT 1 FROM journal WHERE position = ?", position) == []


@pytest.mark.parametrize(("steps", "live"), [(SOUND, 1), (f"{SOUND} reject", 2)])
async def test_an_objection_is_not_archived(tmp_path: Path, steps: str, live: int):
    firms = TwoProviders(tmp_path, instructs=False)
    node = firms.scene.sp2
    archiver = Archiver(node)
    async with running(firms.scene):
        await firms.play(1, steps)
        await firms.play(2, "confirm")  # the last rows always stay
        with patch("node.operations.backup.closed_trades.list_kept_positions", return_value=set()):
            await archiver.archive()
        assert count_live(node, "said") == live


@pytest.mark.parametrize(
    ("sp", "upgraded", "is_refused"), [("sp2", "123", True), ("sp2", "23", False), ("sp1", "123", False)]
)
def test_a_firms_other_provider_may_pack_once_all_are_upgraded(tmp_path: Path, sp, upgraded, is_refused):
    network = founded({"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL), "sp3": (INVESTOR,)}, "matching/8")
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        for number in upgraded:
            announce(connection, f"sp{number}", 1, "answer-packs")
        assert find_shared_firm(connection, network, sp) is None, "no firm instructs yet"
        connection.executemany("INSERT INTO instructing VALUES (?, 0)", [(BROKER,), (INVESTOR,)])
        assert ("sp3 may have packed" in str(find_shared_firm(connection, network, sp))) == is_refused
