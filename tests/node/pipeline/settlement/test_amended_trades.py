"""After each change on matching/6, custodians hold the agreed amounts, and nothing unchanged was resent."""

from pathlib import Path

import pytest
from amended_trades import CONVERSATIONS, CORRECTIONS, Step
from instructing_node import FIRMS, CustodianBooks, build_scene, send
from messages import fix
from network_setup import client
from scene import Scene, running


@pytest.mark.parametrize(
    "name",
    [
        *CONVERSATIONS,
        "a reallocated fund is confirmed",
        "a confirmation's price beside a step-out",
        "an outdated confirmation is cancelled and sent anew",
        "a notice is corrected after a consent",
    ],
)
async def test_instructions_follow_the_changes(tmp_path: Path, name: str):
    rules, steps = CONVERSATIONS.get(name) or ({}, CORRECTIONS[name])
    scene = build_scene(tmp_path, "AB", "matching/6", **rules)
    scene.sp1.clients += (
        client("fix", reads={"AU": "AU"}, drop_copy="agreed", copies={"confirmation": "AK"}).model_copy(
            update={"name": "bank"}
        ),
    )
    books = CustodianBooks(scene)
    async with running(scene):
        for step in steps:
            await play(scene, step)
            cancelled = {one.amount for one in await books.receive() if one.cancels}
            if step.nets is not None:
                live = sorted(one.amount for one in books.live.values())
                assert live == sorted(step.nets * len(FIRMS)), step
                assert cancelled.isdisjoint(live), step
        assert scene.sp1.rows("SELECT subject, error FROM set_aside") == []


async def play(scene: Scene, step: Step) -> None:
    """Send a step. The trust bank answers each fund through its own FIX session."""
    first = step.messages[0]
    if "trust_bank" not in first:
        await send(scene, step.party, *step.messages)
        return
    status = (("940", "3"),) if first["affirmed"] else (("940", "2"), ("774", "99"))
    for number in (1, 2):
        head = (("35", "AU"), ("664", f"{first['answers']}/{number}"), ("75", "20261120"))
        await scene.sp1.arrives("bank", fix(*head, *status, ("58", first["trust_bank"])))
