"""Only a whole mirror proves where a lost ledger ended; otherwise a new generation begins in quarantine."""

import shutil
import time
from contextlib import closing
from pathlib import Path

import pytest
from scenes.stores.archives import founded, traffic

from node.consortium.setup.lone_network import ensure_mirror_secret
from node.consortium.setup.page_settings import PageSettings
from node.core.store.store import close_store, open_store, read_store
from node.operations.recovery.backup_start import mark_as_old_copy
from node.operations.recovery.generation import GenerationError
from node.operations.recovery.mirror import (
    CLAIM_FILE,
    MirrorWriter,
    abandon_claimed_mirror,
    mark_abandoned_mirrors,
)
from node.operations.recovery.rebuild import adopt_generation, propose_generation
from node.pipeline.settlement.records.quarantine import read_quarantine


@pytest.mark.parametrize(
    ("mirrored", "heartbeat", "is_restored", "is_quarantined"),
    [
        ("all", 0, True, False),
        ("all", 1, True, True),  # the node had read a block that the mirror lacks
        ("all", None, True, True),
        ("fewer", -1, True, True),
        ("other", 0, True, True),
        ("none", None, True, True),
        ("none", None, False, False),
        ("more", 0, True, None),
    ],
)
def test_the_end_of_the_ledger(tmp_path: Path, mirrored, heartbeat, is_restored, is_quarantined):
    node = founded(tmp_path, "sp1", replicas=1)["sp1"]
    blocks = list(traffic([node], 4))
    node.has(blocks)
    (mirror := tmp_path / "mirror").mkdir()
    settings = node.settings.model_copy(update={"mirror_folder": mirror, "page": PageSettings(port=8000)})
    ensure_mirror_secret(settings.keys_folder)
    writer = MirrorWriter(settings, mirror)
    kept = {"all": blocks, "fewer": blocks[:-1], "other": [*blocks[:-1], b"x"], "more": [*blocks, b"x"]}
    if mirrored in kept:
        writer.append(list(enumerate(kept[mirrored], start=1)))
    if heartbeat is not None:
        writer.write_heartbeat(len(blocks) + heartbeat)
    if is_restored:
        connection = open_store(node.store)
        mark_as_old_copy(connection, settings)
        close_store(connection, node.store)
    propose_generation(settings, file := tmp_path / "statement.toml")
    if is_quarantined is None:
        with pytest.raises(GenerationError, match="run `yakujo node recover`"):
            adopt_generation(settings, file)
        return
    adopt_generation(settings, file)
    assert (read_quarantine(settings.data_folder) is not None) == is_quarantined
    writer.start_over(len(blocks))
    with closing(read_store(node.store)) as connection:
        assert writer.find_end(connection).doubt is not None
        assert writer.find_last_block()[0] == 0


@pytest.mark.parametrize("is_in_place", [False, True])
def test_a_copy_of_the_mirror_proves_nothing(tmp_path: Path, is_in_place):
    node = founded(tmp_path, "sp1", replicas=1)["sp1"]
    blocks = list(enumerate(traffic([node], 4), start=1))
    node.has(block for _, block in blocks[:2])
    (mirror := tmp_path / "mirror").mkdir()
    ensure_mirror_secret(node.settings.keys_folder)
    writer = MirrorWriter(node.settings, mirror)
    writer.append(blocks[:3])
    writer.write_heartbeat(3)
    shutil.copytree(mirror, tmp_path / "copy")
    writer.append(blocks[3:])
    writer.write_heartbeat(5)
    assert len(list(mirror.glob("*/*.mark"))) == 1
    time.sleep(0.02)  # a file's times advance by ticks of the kernel's clock
    with closing(read_store(node.store)) as connection:
        assert writer.find_end(connection) == (5, None)
        if not is_in_place:
            shutil.rmtree(mirror)
        shutil.copytree(tmp_path / "copy", mirror, dirs_exist_ok=True)
        end = writer.find_end(connection)
    assert (end.sequence, "it is a copy" in end.doubt) == (3, True)


@pytest.mark.parametrize("is_mounted", [True, False])
@pytest.mark.parametrize("has_another", [False, True])
def test_a_mirror_that_the_node_has_left_proves_nothing(tmp_path: Path, is_mounted, has_another):
    node = founded(tmp_path, "sp1", replicas=1)["sp1"]
    blocks = list(enumerate(traffic([node], 2), start=1))
    node.has(block for _, block in blocks)
    for name in ("old", "new"):
        (tmp_path / name).mkdir()
    ensure_mirror_secret(node.settings.keys_folder)
    writer = MirrorWriter(node.settings, tmp_path / "old")
    writer.append(blocks)
    writer.write_heartbeat(len(blocks))
    with closing(read_store(node.store)) as connection:
        assert writer.find_end(connection).doubt is None
        claim = (file := node.settings.data_folder / CLAIM_FILE).read_bytes()
        place = (tmp_path / "old").rename(tmp_path / ("old" if is_mounted else "away"))
        if has_another:
            MirrorWriter(node.settings, tmp_path / "new")
        else:
            abandon_claimed_mirror(node.settings.data_folder)
        if not is_mounted:
            assert not mark_abandoned_mirrors(node.settings.data_folder)
            place.rename(tmp_path / "old")
            assert mark_abandoned_mirrors(node.settings.data_folder)
        assert "gone on without it" in writer.find_end(connection).doubt
    assert not MirrorWriter(node.settings, tmp_path / "old").was_abandoned  # the node returns to it
    file.write_bytes(claim)  # as in an image from before the change
    (tmp_path / "old/000002").rmdir()
    assert MirrorWriter(node.settings, tmp_path / "old").was_abandoned
