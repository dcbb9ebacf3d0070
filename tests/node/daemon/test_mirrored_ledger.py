"""The mirror has each block before the node does, and says truthfully where it ends."""

import asyncio
import os
import shutil
import time
from contextlib import aclosing, asynccontextmanager
from pathlib import Path

import pytest
from scenes.nodes.memory_ledger import MemoryLedger

from node.consortium.setup.lone_network import NewProvider, found_alone
from node.consortium.setup.settings import NodeSettings, load_settings
from node.core.store.alarms import active_alarms
from node.core.store.store import Store
from node.daemon import mirrored_ledger
from node.daemon.mirrored_ledger import MirroredLedger
from node.operations.backup.mirrored_settings import SettingsMirror, restore_mirrored_settings
from node.operations.recovery import mirror as mirror_module
from node.operations.recovery.mirror import Mirror, MirrorConflictError, MirrorError, MirrorWriter

BLOCKS = [(number, b"block number %d" % number) for number in range(1, 10)]
LATER = 4 * 10**18  # nanoseconds since 1970
FIRM_KEY = "keys/YAKUJOTRIALFUNDS0017.key"


@pytest.fixture
def settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> NodeSettings:
    monkeypatch.setattr(mirrored_ledger, "HEARTBEAT_SECONDS", 0.02)
    provider = NewProvider("sp1", "SPAAJPJT", "127.0.0.1", 14222, None)
    found_alone(tmp_path / "sp1", provider, "first", "UTC", tmp_path / "mirror")
    (tmp_path / "sp1/data").mkdir()
    return load_settings(tmp_path / "sp1/node.toml")


def open_writer(settings: NodeSettings, data: str = "data") -> MirrorWriter:
    moved = settings.model_copy(update={"data_folder": settings.data_folder.with_name(data)})
    return MirrorWriter(moved, settings.mirror_folder)


def read_all(settings: NodeSettings, after: int = 0) -> list[tuple[int, bytes]]:
    return list(Mirror(settings.mirror_folder, settings.keys_folder).read_blocks(after))


def test_blocks_are_read_from_any_sequence_across_segments(settings, monkeypatch):
    monkeypatch.setattr(mirror_module, "SEGMENT_BYTES", 100)
    writer = open_writer(settings)
    for block in BLOCKS:
        writer.append([block])
    files = sorted(settings.mirror_folder.glob("*/*.blocks"))
    assert len(files) > 3
    assert not any(b"block number" in file.read_bytes() for file in files)
    assert [read_all(settings, after) for after in range(10)] == [BLOCKS[after:] for after in range(10)]
    files[1].unlink()
    with pytest.raises(MirrorError, match="lacks block 3"):
        read_all(settings)


def test_a_cut_off_write_is_replaced_but_every_changed_byte_is_reported(settings):
    open_writer(settings).append(BLOCKS[:3])
    [file] = settings.mirror_folder.glob("*/*.blocks")
    whole = file.read_bytes()
    for place in range(len(whole)):
        file.write_bytes(whole[:place] + bytes([whole[place] ^ 64]) + whole[place + 1 :])
        with pytest.raises(MirrorError, match="damaged"):
            read_all(settings)
    for length in range(len(whole)):
        file.write_bytes(whole[:length])
        assert read_all(settings) == BLOCKS[: 3 * length // len(whole)]
    writer = open_writer(settings)
    assert writer.find_last_block() == BLOCKS[1]
    writer.append(BLOCKS[2:])
    assert read_all(settings) == BLOCKS


def test_a_successor_locks_out_the_old_node_and_replaces_its_late_block(settings):
    old = open_writer(settings)
    old.append(BLOCKS[:2])
    new = open_writer(settings, "other data")
    with pytest.raises(MirrorConflictError, match="leave this one stopped"):
        old.append([(3, b"never acted on")])
    with pytest.raises(MirrorConflictError):
        open_writer(settings)
    new.append(BLOCKS[2:])
    assert read_all(settings) == BLOCKS


def test_another_nodes_mirror_is_refused(settings):
    open_writer(settings)
    (settings.keys_folder / "mirror.secret").write_text("00" * 32)
    with pytest.raises(MirrorError, match="another node's mirror"):
        open_writer(settings, "other data")


def test_settings_come_back_as_they_last_were_but_a_firms_keys_as_backed_up(settings, tmp_path):
    folder, backup = settings.file.parent, tmp_path / "restored"
    (folder / "people/leaver.toml").write_text("leaver")
    (folder / FIRM_KEY).write_text("with the day")
    shutil.copytree(folder, backup)
    writer, copy = open_writer(settings), SettingsMirror()
    copy.update(settings, writer)
    (folder / "people/leaver.toml").rename(folder / "people/joiner.toml")
    (folder / FIRM_KEY).write_text("day destroyed")
    copy.update(settings, writer)
    (backup / "node.toml").write_text("edited for the new host")
    os.utime(backup / "node.toml", ns=(LATER, LATER))
    found = restore_mirrored_settings(writer, backup, LATER - 10**9)
    assert found == (["people/joiner.toml", "people/leaver.toml"], ["node.toml"])
    assert (backup / FIRM_KEY).read_text() == "with the day"
    (backup / FIRM_KEY).unlink()
    restore_mirrored_settings(writer, backup, 0)
    assert (backup / FIRM_KEY).read_text() == "day destroyed"


@asynccontextmanager
async def mirrored(settings: NodeSettings, inner: MemoryLedger, is_required=lambda: True):
    async with Store(settings.data_folder / "yakujo.db") as store, asyncio.TaskGroup() as group:
        ledger = MirroredLedger(inner, lambda: settings, store, is_required)
        running = group.create_task(ledger.run())
        async with aclosing(ledger.read(0)) as blocks:
            yield blocks, store
        running.cancel()


async def wait_for_alarms(store: Store, *codes: str) -> None:
    while tuple(one.code for one in store.read(active_alarms)) != codes:  # noqa: ASYNC110 - polls the store
        await asyncio.sleep(0.01)


async def test_blocks_wait_while_the_mirror_is_unmounted_unless_the_ledger_has_replicas(settings, tmp_path):
    inner, replicas = MemoryLedger(), [1]
    async with mirrored(settings, inner, lambda: replicas == [1]) as (blocks, store):

        async def unmount_and_append(number: int) -> asyncio.Future:
            settings.mirror_folder.rename(tmp_path / "away")
            settings.mirror_folder.mkdir()
            await inner.append(BLOCKS[number][1], str(number))
            waiting = asyncio.ensure_future(anext(blocks))
            await wait_for_alarms(store, "alarm_mirror")
            assert not waiting.done()
            return waiting

        await inner.append(BLOCKS[0][1], "0")
        assert [await anext(blocks)] == read_all(settings) == BLOCKS[:1]
        waiting = await unmount_and_append(1)
        (tmp_path / "away").replace(settings.mirror_folder)  # which fails unless that is still empty
        assert await waiting == BLOCKS[1]
        assert read_all(settings) == BLOCKS[:2]
        await wait_for_alarms(store)
        waiting = await unmount_and_append(2)
        replicas[0] = 3
        assert await waiting == BLOCKS[2]
        await wait_for_alarms(store, "alarm_mirror_optional")


async def test_a_pause_of_the_node_is_not_blamed_on_the_mirror(settings, monkeypatch):
    inner, raised = MemoryLedger(), []
    async with mirrored(settings, inner) as (blocks, _):
        await inner.append(BLOCKS[0][1], "0")
        await anext(blocks)
        monkeypatch.setattr(mirrored_ledger, "SILENT_SECONDS", 1.0)
        monkeypatch.setattr(mirrored_ledger, "sync_alarms", lambda _, **given: raised.extend(given["found"]))
        await asyncio.sleep(0.05)
        time.sleep(1.2)  # noqa: ASYNC251 - the pause
        await asyncio.sleep(0.1)
    assert raised == []


@pytest.mark.parametrize("on_ledger", [[BLOCKS[0][1]], [BLOCKS[0][1], b"another history"]])
async def test_a_node_stops_if_its_ledger_lacks_the_mirrors_last_block(settings, on_ledger):
    open_writer(settings).append(BLOCKS[:2])
    inner = MemoryLedger()
    for block in on_ledger:
        await inner.append(block, block.hex())
    with pytest.raises(ExceptionGroup) as raised:
        async with mirrored(settings, inner) as (blocks, _):
            await anext(blocks)
    assert raised.group_contains(MirrorConflictError, match="old copy")
