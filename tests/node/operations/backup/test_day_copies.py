"""Archived days are the snapshots: backed up once, scrubbed in rotation, audited by range."""

import asyncio
import json
import shutil
from contextlib import closing
from dataclasses import replace
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from day_file_faults import READER, flip
from scenes.ledger.forged_blocks import publish_entries
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.memory_link import MemoryLink
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.running_node import yakujo
from scenes.nodes.scene import Node, first_answers, in_folder, outcomes, running
from scenes.stores.archives import StoppedNode, founded, traffic
from scenes.stores.archiving import Archiver
from scenes.stores.shredded_days import OLD, restarted, shred, traded

from adapters.clock import current_time
from node.consortium.setup.data_folder import save_archive_folder
from node.consortium.setup.node_folder import NODE_FILE, write_toml_data
from node.consortium.setup.settings import ArchivedDaysSettings, NodeSettings, load_settings
from node.core.store.archived_days import ArchivedDayError
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, Store, read_store
from node.operations.backup.create import take_backup
from node.operations.backup.day_archiving import archive_next_day
from node.operations.backup.restore import check_backup_store, restore_backup, restore_missing_days
from node.operations.backup.vault import DAYS, Vault, decrypt_vault_key, read_vault_header
from node.operations.recovery.backup_start import restore_node_store
from node.reporting.audit.day_range import audit_days
from node.reporting.audit.scrub import ScrubReport, ScrubRotation, scrub
from node.reporting.audit.scrub_verifier import build_verifier

LATER = current_time().date() + timedelta(days=40)
ARCHIVED = [f"1970-01-{day:02}" for day in range(1, 11)]


async def archive_days(settings: NodeSettings, store: Store, count: int) -> None:
    await store.write(partial(save_archive_folder, settings=settings))
    for _ in range(count):
        if not await archive_next_day(settings, settings.old_days, ZoneInfo("Asia/Tokyo"), store, LATER):
            break


@pytest.fixture
def member(tmp_path: Path) -> StoppedNode:
    """A node with two blocks on each of twelve days, ten of which are archived in `old`."""
    member = founded(tmp_path, "sp1")["sp1"]
    member.has(traffic([member], 23))
    (member.folder / "old").mkdir()
    tree = member.settings.model_dump(mode="json", exclude_none=True, exclude={"clients"})
    places = {"network_file": "network.toml", "keys_folder": "keys", "data_folder": "data"}
    write_toml_data(member.folder / NODE_FILE, {**tree, **places, "old_days": {"folder": "old"}})

    async def age() -> None:
        async with Store(member.store) as store:
            days = "UPDATE archive SET time = 1 + (sequence - 1) / 2 * 86400000000"
            await store.write(lambda connection: connection.execute(days).rowcount)
            await archive_days(load_settings(member.folder / NODE_FILE), store, 10)

    asyncio.run(age())
    return member


def day_file(folder: Path, day: int) -> Path:
    return folder / "old" / f"sp1-1970-01-{day:02}.sealed"


def files_of(folder: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in folder.glob("*.sealed")}


@pytest.mark.heavy
def test_a_day_is_copied_once_and_outlives_pruning(member: StoppedNode, tmp_path: Path):
    vault, reader, back = tmp_path / "vault", tmp_path / "reader", tmp_path / "back"
    assert yakujo("keys", "reader", reader, "--name", "backups").returncode == 0
    first = yakujo("backup", "take", vault, member.folder, "--reader", reader / "reader.toml", "--json")
    assert json.loads(first.stdout)["days_copied"] == ARCHIVED
    originals = files_of(member.folder / "old")
    day_file(member.folder, 3).unlink()
    for _ in range(2):
        later = take_backup(load_settings(member.folder / NODE_FILE), member.folder, vault, None, keep=1)
        assert (later.days_copied, later.days_lacking, later.forgotten) == ((), (), 1)

    written = yakujo("backup", "restore", vault, back, "--key", reader)
    assert written.returncode == 0, written.stdout + written.stderr
    assert files_of(back / "old") == originals
    assert "the replay starts after block 24" in yakujo("node", "replace-store", back, "--no-catch-up").stdout

    flip(day_file(member.folder, 5), -1)
    mended = yakujo("backup", "restore-days", vault, member.folder, "--key", reader)
    assert "archived days written: 2, from 1970-01-03 to 1970-01-05" in mended.stdout
    assert files_of(member.folder / "old") == originals


@pytest.mark.heavy
def test_a_damaged_day_is_not_copied_and_a_damaged_copy_is_replaced(member: StoppedNode, tmp_path: Path):
    take = partial(take_backup, load_settings(member.folder / NODE_FILE), member.folder, tmp_path / "vault")
    flip(day_file(member.folder, 2), -1)
    [fault] = take(READER.public).days_lacking
    assert f"{day_file(member.folder, 2)} has been changed or damaged" in fault
    flip(day_file(member.folder, 2), -1)
    assert take(None).days_copied == ("1970-01-02",)
    for copy in (tmp_path / "vault" / DAYS).iterdir():
        flip(copy, 100)
    assert sorted(day for _ in range(5) for day in take(None).days_copied) == ARCHIVED


def nightly_scrub(member: StoppedNode, previous: ScrubReport | None) -> ScrubReport:
    with closing(read_store(member.store)) as connection:
        verifier_at = partial(build_verifier, member.network, connection)
        open_block, follow = verifier_at(0)
        return scrub(
            connection, open_block, follow=follow, rotation=ScrubRotation(previous), verifier_at=verifier_at
        )


@pytest.mark.heavy
def test_the_nightly_scrub_rotates_and_names_a_bad_day(member: StoppedNode):
    flip(day_file(member.folder, 9), -1)
    first = nightly_scrub(member, None)
    assert (list(first.days_read), first.found) == (ARCHIVED[:7], 0)
    assert first.blocks == 2 * 7 + 4
    second = nightly_scrub(member, first)
    assert [one.old_day for one in second.findings] == ["1970-01-09"]
    day_file(member.folder, 4).unlink()  # not its turn
    assert [one.old_day for one in nightly_scrub(member, second).findings] == ["1970-01-04", "1970-01-09"]


@pytest.mark.heavy
def test_a_scrub_checks_the_other_days_while_one_is_lost(member: StoppedNode):
    """Each day has two blocks."""
    before = json.loads(yakujo("ledger", "scrub", member.folder, "--json").stdout)
    day_file(member.folder, 2).unlink()
    found = json.loads(yakujo("ledger", "scrub", member.folder, "--json").stdout)
    assert [one["old_day"] for one in found["findings"]] == ["1970-01-02"]
    assert "yakujo backup restore-days" in found["findings"][0]["text"]
    assert found["blocks"] == before["blocks"] - 2
    assert nightly_scrub(member, None).blocks == 2 * 6 + 4


@pytest.mark.heavy
def test_an_audit_of_some_days_needs_only_their_files(member: StoppedNode):
    day_file(member.folder, 2).unlink()
    done = yakujo("ledger", "audit", member.folder, "--from", "1970-01-03", "--to", "1970-01-11", "--json")
    found = json.loads(done.stdout)
    assert (done.returncode, found["first_sequence"], found["sequence"]) == (0, 5, 22)
    assert (found["checked"]["blocks"], found["passed_over"]) == (18, {"malformed": 1})
    with pytest.raises(ArchivedDayError, match=r"1970-01-02\.sealed"):
        audit_days(member.store, member.network, None, date(1970, 1, 2))
    assert (
        "no ledger block for those days"
        in yakujo("ledger", "audit", member.folder, "--from", "1971-01-01").stderr
    )
    swapped = yakujo("ledger", "audit", member.folder, "--from", "1970-01-05", "--to", "1970-01-03")
    assert (swapped.returncode, "--from is after --to" in swapped.stderr) == (2, True)


async def test_an_audit_of_some_days_compares_the_tree_with_what_members_signed(tmp_path: Path):
    """A hash of an earlier day is changed, which no block of the range shows."""
    scene = in_folder(tmp_path, MemoryLedger())
    async with running(scene):
        for number in range(2):
            await traded(scene, number)
    node, today = scene.sp2, current_time(ZoneInfo(scene.sp2.network.time_zone)).date() - timedelta(days=1)
    node.change("UPDATE archive SET time = 1 WHERE sequence <= 8")
    sound = audit_days(node.folder / STORE_FILE, node.network, today, None)
    assert (sound.first_sequence, sound.found, sound.root) == (9, 0, node.head().root)
    assert sound.checked["checkpoints"] > 0
    node.change("UPDATE tile SET hashes = CAST(zeroblob(32) || substr(hashes, 33) AS BLOB)")
    found = audit_days(node.folder / STORE_FILE, node.network, today, None)
    assert {one.subject for one in found.findings} == {"checkpoint", "tree"}


def messages(node: Node) -> bytes:
    with closing(read_store(node.folder / STORE_FILE)) as connection:
        query = declare("SELECT bytes FROM raw WHERE id = ?", "raw", arrival=1)
        return b"".join(row[0] for number in range(1, 9) for row in connection.execute(query, (number,)))


@pytest.mark.parametrize("is_destroyed", [False, True])
async def test_a_restore_has_all_archived_days_but_a_destroyed_one(tmp_path: Path, *, is_destroyed: bool):
    """The day is destroyed after the backup: the ledger's tail destroys it again."""
    scene, old, vault = in_folder(tmp_path, MemoryLedger()), tmp_path / "old", tmp_path / "vault"
    lost, with_days = scene.sp2, {"old_days": ArchivedDaysSettings(folder=old, after_days=30)}
    old.mkdir()
    for one in scene.nodes.values():
        one.today = OLD
    async with running(scene):
        for number in range(2):
            await traded(scene, number)
        await lost.stop()
        async with Store(lost.folder / STORE_FILE) as store:
            await archive_days(lost.settings.model_copy(update=with_days), store, 3)
        assert take_backup(lost.settings, lost.folder, vault, READER.public).days_copied
        for one in scene.nodes.values():
            one.today = OLD + timedelta(days=1)
        await lost.start()
        await traded(scene, 2)
        if is_destroyed:
            await publish_entries(scene, lost, shred(INVESTOR))
            await restarted(lost)
            await scene.settled()
        await lost.stop()
        shutil.rmtree(old)
        opened = Vault(vault, decrypt_vault_key(read_vault_header(vault), READER.private))
        made = restore_backup(opened, None, tmp_path / "new")
        node = scene.nodes["sp2"] = replace(lost, folder=tmp_path / "new" / "data", link=MemoryLink())
        assert (node.folder / "locator.db").exists(), "a restore need not read all days to index them"
        assert restore_missing_days(node.settings, opened).days
        assert check_backup_store(node.settings, node.network, made) == ()
        assert restore_node_store(node.settings, node.network).backup_sequence == made.sequence
        await node.start()
        await scene.settled()
        assert (b"INVESTORS-0" in messages(node)) != is_destroyed
        assert (outcomes(node), node.alarms()) == (outcomes(lost), {})


async def test_a_restore_names_a_lost_day_and_can_do_without_it(tmp_path: Path):
    """The ledger gives the day's trades back, and the report counts the client's messages as lost."""
    scene = in_folder(tmp_path, MemoryLedger())
    node, archiver = scene.sp2, Archiver(scene.sp2)
    async with running(scene):
        for number in range(3):
            await traded(scene, number)
        day = await archiver.archive()
        await node.stop()
        shutil.rmtree(archiver.folder)
        with pytest.raises(ArchivedDayError, match=rf"{day}\.sealed.*--lost-day"):
            restore_node_store(node.settings)
        assert not restore_node_store(node.settings, lost_days=[day]).salvaged.is_whole
        await node.start()
        await traded(scene, 3)
        assert outcomes(node) == outcomes(scene.sp1)
        assert set(first_answers(node).values()) == {1}
