"""`yakujo node replace-store` shows what it is waiting for."""

import asyncio
from pathlib import Path

import pytest
from scenes.nodes.running_node import free_ports, yakujo

from node.cli import restore
from node.consortium.setup.settings import NodeSettings
from node.pipeline.replica.replica import LedgerHead, Watcher


@pytest.mark.parametrize(("seconds", "is_told"), [(0.2, True), (0.0, False)])
def test_a_ledger_that_sends_nothing_is_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seconds: float, *, is_told: bool
):
    """With most members away it waits for as long as it takes."""
    folder = tmp_path / "node"
    assert yakujo("init", folder, "--port", str(free_ports(3))).returncode == 0

    async def caught_up(_: NodeSettings, watch: Watcher, **_options: bool) -> LedgerHead:
        await asyncio.sleep(seconds)
        watch(1, 1)
        return LedgerHead(1, 1, "0" * 64)

    monkeypatch.setattr(restore, "caught_up", caught_up)
    monkeypatch.setattr(restore, "SILENT_SECONDS", 0.05)
    done = yakujo("node", "replace-store", folder)
    assert done.returncode == 0, done.stderr
    assert ("more than half of the members' nodes must be running" in done.stderr) is is_told
    assert "The store has all 1 blocks" in done.stdout
