"""A restore from a backup replays only the ledger's tail, and ends where a full replay ends."""

import asyncio
import json
import shutil
import sqlite3
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest
from scenes.messages.messages import report
from scenes.messages.native_messages import split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.memory_link import MemoryLink
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.running_node import yakujo
from scenes.nodes.scene import Node, Scene, in_folder, outcomes, running, until
from scenes.releases.released_nodes import RELEASED, unpacked
from scenes.settlement.custodians import custodian_settings
from scenes.tooling.fixed_date import TRADE_DAY

from adapters.clock import current_time
from node.core.keys.node_keys import new_encryption_key
from node.core.store.migrations import SCHEMA_VERSION
from node.core.store.store import STORE_FILE, close_store, open_store, save_setting
from node.operations.backup.create import BackupFile, BackupManifest, take_backup
from node.operations.backup.restore import check_backup_store, restore_backup
from node.operations.backup.vault import Vault, create_vault, decrypt_vault_key, read_vault_header
from node.operations.governance.key_grants import load_grantee_keys
from node.operations.recovery.backup_start import MARKER_FILE, restore_node_store
from node.pipeline.replica.assembly import business_date
from node.reporting.inspection.possible_loss import LOSS_FILE, add_last_block, find_possible_loss

READER = new_encryption_key()
CUSTODIAN = custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR)
COMPARED = (
    "SELECT * FROM state ORDER BY key",
    # Without the exposure, which only the sender assesses, and only when it needs it.
    """SELECT reference, institution, trade, account, number, position, instruction, standing, taken_back,
        latest, sender, recipients, dispatched, position_key FROM instruction ORDER BY reference""",
    "SELECT position, digest, finality FROM decided ORDER BY position",
    "SELECT id, client, kind, status, delivered IS NULL FROM delivery ORDER BY id",
    "SELECT source, client, fate FROM submission ORDER BY source",
)

pytestmark = pytest.mark.starts_at(TRADE_DAY)  # a replay treats earlier days differently


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    scene.sp2.clients = (*scene.sp2.clients, CUSTODIAN)
    for node in scene.nodes.values():
        node.today = business_date(node.network)
    return scene


async def agree(scene: Scene, order: str) -> None:
    await scene.sp1.arrives("broker", report(order))
    await scene.sp2.arrives("iso", split("block-and-two-funds", order).replace(b">K1", f">K{order}".encode()))
    await scene.settled()


def back_up(node: Node, vault: Path) -> int:
    return take_backup(node.settings, node.folder, vault, READER.public).sequence


async def from_backup(node: Node, vault: Path, folder: Path) -> Node:
    """Return the node as `yakujo backup restore` leaves it in a new folder."""
    header = read_vault_header(vault)
    made = restore_backup(Vault(vault, decrypt_vault_key(header, READER.private)), None, folder)
    new = replace(node, folder=folder / "data", link=MemoryLink(), task=None)
    assert await asyncio.to_thread(check_backup_store, new.settings, node.network, made) == ()
    return new


async def test_the_tail_gives_what_a_full_replay_gives(scene: Scene, tmp_path: Path):
    """State, instructions and deliveries are equal, and only what followed the backup is sent again."""
    lost = scene.sp2
    async with running(scene):
        await agree(scene, "B-1")
        await scene.sp1.arrives("broker", report("B-3"))  # open at the backup
        await scene.settled()
        sequence, before = back_up(lost, tmp_path / "vault"), {one.id for one in lost.link.sent}
        await agree(scene, "B-2")
        await scene.sp2.arrives("iso", split("block-and-two-funds", "B-3").replace(b">K1", b">K3"))
        await scene.settled()
        await lost.stop()
        ends = []
        for full in (False, True):
            node = scene.nodes["sp2"] = await from_backup(lost, tmp_path / "vault", tmp_path / f"full-{full}")
            done = restore_node_store(node.settings, node.network, full=full)
            assert (done.backup_sequence, done.backup_not_used) == (None if full else sequence, None)
            assert node.head().sequence == (0 if full else sequence)
            await node.start()
            await scene.settled()
            assert (outcomes(node), node.alarms()) == (outcomes(lost), {})
            assert {one.id for one in node.link.sent} == {one.id for one in lost.link.sent} - before
            ends.append([node.rows(query) for query in COMPARED])
            await node.stop()
        assert ends[0] == ends[1]
        assert ends[0][:2] == [lost.rows(query) for query in COMPARED[:2]]
        assert len(ends[0][1]) == 6, "three trades of two funds"


async def test_queued_instructions_are_marked_even_without_a_replay(scene: Scene, tmp_path: Path):
    """A sole member starts from its backup directly. The lost host may have sent what was queued then."""
    lost = scene.sp2
    lost.link.away.add(CUSTODIAN.name)
    queued = "SELECT 1 FROM delivery WHERE status = 'new instruction' AND delivered IS NULL"
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await lost.arrives("iso", split("block-and-two-funds", "B-1"))
        await until(lambda: len(lost.rows(queued)) == 2)
        await lost.stop()
        back_up(lost, tmp_path / "vault")
        node = scene.nodes["sp2"] = await from_backup(lost, tmp_path / "vault", tmp_path / "new")
        await node.start()
        await scene.settled()
        await agree(scene, "B-2")
        assert [b"{PDE:" in one.raw for one in node.link.to(CUSTODIAN.name)] == [True, True, False, False]


async def test_a_message_in_the_backups_outbox_is_published_once(scene: Scene, tmp_path: Path):
    async with running(scene):
        await scene.settled()
        scene.ledger.available = False
        await scene.sp1.arrives("broker", report("B-1"))
        back_up(scene.sp1, tmp_path / "vault")
        scene.ledger.available = True
        await scene.settled()
        before = outcomes(scene.sp2)
        await scene.sp1.stop()
        node = scene.nodes["sp1"] = await from_backup(scene.sp1, tmp_path / "vault", tmp_path / "new")
        for _ in range(2):  # an interrupted restore is repeated
            assert restore_node_store(node.settings, node.network).backup_sequence is not None
        await node.start()
        await scene.settled()
        assert outcomes(node) == outcomes(scene.sp2) == before != []


@pytest.mark.parametrize("full", [False, True])
async def test_a_client_gets_no_copies_from_before_it_was_added(scene: Scene, tmp_path: Path, full):
    """The client gets the copies since the backup. Status shows since when messages may be lost."""
    lost = scene.sp1
    async with running(scene):
        await agree(scene, "B-1")
        await lost.stop()
        lost.clients = (*lost.clients, lost.clients[0].model_copy(update={"name": "later"}))
        await lost.start()
        began = current_time()
        await agree(scene, "B-2")
        back_up(lost, tmp_path / "vault")
        backed_up, before = current_time(), {one.id for one in lost.link.sent}
        await agree(scene, "B-3")
        await lost.stop()
        node = scene.nodes["sp1"] = await from_backup(lost, tmp_path / "vault", tmp_path / "new")
        loss = restore_node_store(node.settings, node.network, full=full).possible_loss
        await node.start()
        await scene.settled()
        assert {one.id for one in node.link.sent} == {one.id for one in lost.link.sent} - before
        assert any(one.client == "later" for one in node.link.sent)
        assert began < loss.complete_until < backed_up
        [finding] = find_possible_loss(node.folder, "UTC")
        assert f"after {loss.complete_until:%Y-%m-%d %H:%M:%S} UTC may be lost" in finding
        assert "Ask broker, later to send" in finding


async def test_without_any_store_the_last_block_dates_the_loss(scene: Scene):
    async with running(scene):
        began = current_time()
        await agree(scene, "B-1")
        await scene.sp1.stop()
        assert restore_node_store(scene.sp1.settings, scene.sp1.network).possible_loss is None, "it was whole"
        shutil.rmtree(scene.sp1.folder)
        loss = restore_node_store(scene.sp1.settings, scene.sp1.network).possible_loss
        assert (loss.complete_until, loss.clients) == (None, ("broker",))
        await scene.sp1.start()
        await scene.settled()
        assert add_last_block(scene.sp1.settings, loss).last_block > began
        assert "around or after" in next(find_possible_loss(scene.sp1.folder, "UTC"))
        (scene.sp1.folder / LOSS_FILE).unlink()
        assert list(find_possible_loss(scene.sp1.folder, "UTC")) == []


def flip_a_bit(node: Node) -> None:
    content = bytearray((node.folder / STORE_FILE).read_bytes())
    content[-1] ^= 1
    (node.folder / STORE_FILE).write_bytes(content)


def write_to_it(node: Node) -> None:
    connection = open_store(node.folder / STORE_FILE)
    save_setting(connection, "traffic", "0")
    close_store(connection, node.folder / STORE_FILE)


SPOILED: dict[str, Callable[[Node], object]] = {
    "its store is damaged": flip_a_bit,
    "the node has run on its store": write_to_it,
    "its store is gone": lambda node: (node.folder / STORE_FILE).unlink(),
    "from-backup.json is damaged": lambda node: (node.folder / MARKER_FILE).write_text("{"),
    "it is a backup of sp2, and this node is sp1": lambda node: setattr(node, "sp", "sp1"),
    "it belongs to another network": lambda node: setattr(node, "network", founded({**SERVED, "sp4": ()})),
}


async def test_a_doubtful_backup_is_replayed_from_block_1(scene: Scene, tmp_path: Path):
    async with running(scene):
        await agree(scene, "B-1")
        scene.sp2.change("INSERT INTO setting VALUES ('network', ?)", scene.sp2.network.id.hex())
        back_up(scene.sp2, tmp_path / "vault")
    for reason, spoil in SPOILED.items():
        node = await from_backup(scene.sp2, tmp_path / "vault", tmp_path / "new")
        spoil(node)
        done = restore_node_store(node.settings, node.network)
        assert reason in (done.backup_not_used or "")
        assert (done.backup_sequence, node.head().sequence) == (None, 0)
        shutil.rmtree(tmp_path / "new")


async def test_damage_that_was_backed_up_is_not_kept(scene: Scene, tmp_path: Path):
    async with running(scene):
        await agree(scene, "B-1")
    with closing(sqlite3.connect(scene.sp2.folder / STORE_FILE)) as connection, connection:
        connection.execute("UPDATE archive SET block = CAST(block || 'x' AS BLOB) WHERE sequence = 2")
    back_up(scene.sp2, tmp_path / "vault")
    with pytest.raises(AssertionError, match="damaged"):
        await from_backup(scene.sp2, tmp_path / "vault", tmp_path / "new")
    node = replace(scene.sp2, folder=tmp_path / "new" / "data")
    assert "it failed its check" in (restore_node_store(node.settings, node.network).backup_not_used or "")
    assert node.head().sequence == 0
    assert node.rows("SELECT COUNT(*) FROM raw") == [(1,)]


@pytest.mark.heavy
@pytest.mark.parametrize("archive", sorted(RELEASED.glob("*/node.tar.xz")), ids=lambda path: path.parent.name)
def test_an_earlier_releases_backup_restores_by_a_full_replay(archive: Path, tmp_path: Path):
    old, back, reader = unpacked(archive, tmp_path) / "node", tmp_path / "back", tmp_path / "reader"
    with closing(sqlite3.connect(old / "data" / STORE_FILE)) as connection:
        (messages,) = connection.execute("SELECT COUNT(*) FROM raw").fetchone()
        if connection.execute("PRAGMA user_version").fetchone() == (SCHEMA_VERSION,):
            pytest.skip("this release has the same store version, so it needs no full replay")
    assert yakujo("keys", "reader", reader, "--name", "backups").returncode == 0
    _, key = create_vault(tmp_path / "vault", load_grantee_keys(reader / "reader.toml").lasting)
    vault = Vault(tmp_path / "vault", key)
    files = tuple(
        BackupFile(path=str(path.relative_to(old)), mode=0o600, pieces=(vault.put(path.read_bytes())[0],))
        for path in old.rglob("*")
        if path.is_file() and (path.name == STORE_FILE or not path.is_relative_to(old / "data"))
    )
    made = BackupManifest(at=current_time(), sp="sp1", sequence=1, size=1, root="", files=files)
    vault.put_manifest("20261120T000000Z", made.model_dump_json().encode())
    written = yakujo("backup", "restore", tmp_path / "vault", back, "--key", reader)
    assert written.returncode == 0, written.stdout + written.stderr
    done = json.loads(yakujo("node", "replace-store", back, "--no-catch-up", "--json").stdout)
    assert (done["backup_sequence"], done["backup_not_used"]) == (None, "an earlier release created it")
    assert done["salvaged"]["tables"][0]["kept"] == messages > 0
