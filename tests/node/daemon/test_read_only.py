"""A disk that takes nothing: the message names the place and the cause."""

import errno
import os
import stat
from pathlib import Path
from types import SimpleNamespace

import pytest
from scenes.nodes.running_node import as_data, free_ports, yakujo


def test_a_folder_on_a_disk_that_is_mounted_for_reading(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Linux mounts it so after an error of the disk: no owner and no mode would help."""
    folder = tmp_path / "node"
    assert yakujo("init", folder, "--port", str(free_ports(3))).returncode == 0
    found = os.statvfs(folder)
    read_only = SimpleNamespace(f_flag=os.ST_RDONLY, f_blocks=found.f_blocks)
    monkeypatch.setattr(os, "access", lambda _, mode: not mode & os.W_OK)
    monkeypatch.setattr(os, "statvfs", lambda _: read_only)
    told = {check["subject"]: check["text"] for check in as_data("check", folder)}
    assert f"{folder} is on a read-only file system" in told["data"]


def test_a_full_disk_under_the_keys(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The system does not say which file it had no room for."""

    def full(descriptor: int) -> None:
        if stat.S_ISREG(os.fstat(descriptor).st_mode):
            raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "fsync", full)
    done = yakujo("firm", "identity", tmp_path / "broker", "--institution", "YAKUJOTRIALBROKER023")
    assert done.returncode == 2
    assert f"{tmp_path}/broker" in done.stderr
    assert "No space left on device. Free some disk space" in done.stderr
