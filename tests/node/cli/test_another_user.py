"""Commands that make what the node needs are refused to a user as whom it does not run."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest
from scenes.nodes.running_node import free_ports, yakujo

from node.cli.downgrade import downgrade
from node.cli.keys_own import add, renew
from node.core.keys.file_format import KeyFileExposedError


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    made = tmp_path_factory.mktemp("node") / "trial"
    assert yakujo("init", made, "--port", str(free_ports(3))).returncode == 0
    return made


@pytest.mark.heavy
@pytest.mark.parametrize(
    "command",
    [
        renew,
        lambda folder: downgrade(folder, to=folder),
        lambda folder: add(folder, institution="YAKUJOTRIALFUNDS9911"),
    ],
)
def test_nothing_is_made_that_the_node_cannot_read(
    folder: Path, command: Callable[[Path], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    """With a key of another user in its folder it would not start again."""
    before = sorted(folder.rglob("*"))
    other = os.geteuid() + 1
    monkeypatch.setattr(os, "geteuid", lambda: other)
    with pytest.raises(KeyFileExposedError, match="write `sudo -u"):
        command(folder)
    assert sorted(folder.rglob("*")) == before
