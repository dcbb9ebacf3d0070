"""After each change on matching/6, custodians hold the agreed amounts, and nothing unchanged was resent."""

from pathlib import Path

import pytest
from amended_trades import CONVERSATIONS
from instructing_node import FIRMS, CustodianBooks, build_scene, send
from scene import running


@pytest.mark.parametrize("name", CONVERSATIONS)
async def test_instructions_follow_the_changes(tmp_path: Path, name: str):
    rules, steps = CONVERSATIONS[name]
    scene = build_scene(tmp_path, "AB", "matching/6", **rules)
    books = CustodianBooks(scene)
    async with running(scene):
        for step in steps:
            await send(scene, step.party, *step.messages)
            cancelled = {one.amount for one in await books.receive() if one.cancels}
            if step.nets is not None:
                live = sorted(one.amount for one in books.live.values())
                assert live == sorted(step.nets * len(FIRMS)), step
                assert cancelled.isdisjoint(live), step
        assert scene.sp1.rows("SELECT subject, error FROM set_aside") == []
