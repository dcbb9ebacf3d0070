import os
from pathlib import Path
from threading import Timer

import pytest
from drilled import held

from node.trials.drill.disk_space import FULL_BYTES, ResizableDisk
from node.trials.drill.report import DrillUnsupportedError


def test_a_full_disk_stops_one_node_for_as_long_as_it_is_full() -> None:
    """Input waits, nothing is rejected or resent, and the node goes on by itself once there is room."""
    held("full", seconds=2)


def test_writes_while_the_disk_shrinks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The kernel refuses a size that has become too small: it is asked for another, and the drill goes on."""
    disk = ResizableDisk(tmp_path / "disk")
    try:
        disk.mount()
    except DrillUnsupportedError as error:
        pytest.skip(str(error))
    try:
        found = [os.statvfs(disk.folder)]
        (disk.folder / "file").write_bytes(bytes(16 * FULL_BYTES))
        statvfs = os.statvfs
        monkeypatch.setattr(os, "statvfs", lambda path: found.pop() if found else statvfs(path))
        disk.set_free_bytes(FULL_BYTES)
        assert found == []
        left = statvfs(disk.folder)
        assert left.f_bfree * left.f_frsize == FULL_BYTES
    finally:
        disk.unmount()


def test_unmounting_waits_for_a_file_that_is_still_open(tmp_path: Path) -> None:
    disk = ResizableDisk(tmp_path / "disk")
    try:
        disk.mount()
    except DrillUnsupportedError as error:
        pytest.skip(str(error))
    Timer(0.3, (disk.folder / "file").open("w").close).start()
    disk.unmount()
    assert not disk.folder.is_mount()
    assert (disk.folder / "file").exists()
