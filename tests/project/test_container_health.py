"""Podman kills a container only for a fault that a restart can end."""

import os
import runpy
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from scenes.nodes.running_node import yakujo

from adapters.clock import epoch_seconds
from node.consortium.setup.data_folder import lock_data_folder
from node.reporting.inspection.heartbeat import HEARTBEAT_FILE, Heartbeat
from node.reporting.inspection.liveness import LIFE_FILE

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize(
    ("silent", "fault", "is_killed"),
    [
        (1, "", False),
        (200, "", True),
        (None, "", False),  # a long start
        (200, "not running yet", False),  # the heartbeat is the last run's
        (200, "invalid settings", False),
        (100, "", False),  # a long job
        (1, "full disk", False),  # it takes no heartbeat file
    ],
)
def test_the_check_of_the_container_unit(tmp_path: Path, monkeypatch, silent, fault, is_killed):
    lines = (ROOT / "systemd" / "yakujo.container").read_text().splitlines()
    unit = dict(line.split("=", 1) for line in lines if line.startswith("Health"))
    assert unit["HealthOnFailure"] == "kill"
    _, script, *options = unit["HealthCmd"].split()
    assert yakujo("init", tmp_path / "node").returncode == 0
    monkeypatch.chdir(tmp_path / "node")
    monkeypatch.setattr(sys, "argv", [script, *options])
    (data := tmp_path / "node" / "data").mkdir(mode=0o700, exist_ok=True)
    if silent is not None:
        # The heartbeat file needs no writer, so it stays fresh while that is stuck.
        beat = Heartbeat(pid=os.getpid(), started=0, written=epoch_seconds() - 200 * (fault == "full disk"))
        (data / HEARTBEAT_FILE).write_text(beat.model_dump_json())
    (data / LIFE_FILE).touch()
    os.utime(data / LIFE_FILE, (epoch_seconds() - (silent or 200),) * 2)
    if fault == "invalid settings":
        Path("node.toml").write_text("sp = ")
    with ExitStack() as stack:
        if fault != "not running yet":
            stack.enter_context(lock_data_folder(data))
        with pytest.raises(SystemExit) as end:
            runpy.run_path(str(ROOT / "scripts" / Path(script).name), run_name="__main__")
    assert bool(end.value.code) == is_killed
