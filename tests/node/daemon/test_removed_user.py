"""`yakujo user remove` ends a sign-in at a running node, and a reload does not bring it back."""

import asyncio
from pathlib import Path

import pytest
from reload_operator import served
from scenes.nodes.running_node import yakujo
from scenes.nodes.scene import until

from node.workflow.users.roster import Roster


@pytest.mark.heavy
async def test_a_removal_outlasts_a_reload(tmp_path: Path) -> None:
    folder, roster = tmp_path / "node", Roster(tmp_path / "node" / "data")
    assert yakujo("init", folder).returncode == 0
    own = ("--full-name", "Ann Lee", "--institution", "YAKUJOTRIALFUNDS0017", "--role", "administer")
    assert yakujo("user", "add", "ann", folder, *own).returncode == 0
    async with served(folder):
        await until(lambda: "ann" in roster.entries)
        assert "signed out" in (await asyncio.to_thread(yakujo, "user", "remove", "ann", folder)).stdout
        await until(lambda: "ann" not in roster.entries)
        assert (await asyncio.to_thread(yakujo, "reload", folder)).returncode == 0
    assert "ann" not in roster.entries
    assert "removed" in yakujo("user", "list", folder).stdout
