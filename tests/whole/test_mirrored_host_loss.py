"""A lone provider with a mirror loses its host under traffic, and recovers every message."""

import shutil
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from random import Random

import pytest
from consortium import MANAGER, done
from host_losses import LOSSES, print_counts, take_over
from recoverable_founder import FixFounder, Founder
from scenes.nodes.running_node import YAKUJO, as_data, yakujo

pytestmark = pytest.mark.timeout(600 + 120 * LOSSES)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as found:
        yield found


def test_a_lone_provider_with_a_mirror_loses_nothing(tmp_path: Path, stack: ExitStack):
    network, random = FixFounder(tmp_path, stack, has_mirror=True), Random(1)
    rehearsal = yakujo("node", "recover", tmp_path / "second", *network.recovery()[3:])
    assert (rehearsal.returncode, "the old node is still running" in rehearsal.stderr) == (2, True)
    shutil.copytree(tmp_path / "backups", tmp_path / "first backups")
    for number in range(LOSSES):
        done("user", "add", f"leaver{number}", network.node, "--full-name", "A B", "--institution", MANAGER)
        done("reload", network.node)
        traffic = threading.Thread(target=network.send, args=(40, 0.1))
        traffic.start()
        time.sleep(2.5)
        done("user", "remove", f"leaver{number}", network.node)
        time.sleep(random.uniform(0, 1))
        network.lose_host()
        traffic.join()
        shutil.rmtree(tmp_path / "backups")  # always from the first backup
        shutil.copytree(tmp_path / "first backups", tmp_path / "backups")
        if number % 2:
            interrupt_recovery(
                network, ("network.toml", "data/from-backup.json", "generation.toml")[number % 3]
            )
        take_over(network)
        removed = {one["name"] for one in as_data("user", "list", network.node) if one["is_removed"]}
        assert removed == {f"leaver{one}" for one in range(number + 1)}
    print_counts(network)


def interrupt_recovery(network: Founder, file: str) -> None:
    """kill -9 of the command once it has written this file."""
    with subprocess.Popen([YAKUJO, *network.recovery()], stdin=subprocess.DEVNULL) as command:
        while command.poll() is None and not (network.node / file).exists():
            time.sleep(0.002)
        command.kill()
