"""After each change on matching/6, custodians hold the agreed amounts, and nothing unchanged was resent."""

from pathlib import Path

import pytest
from scenes.messages.messages import fix
from scenes.nodes.instructing_node import FIRMS, CustodianBooks, build_scene, send
from scenes.nodes.network_setup import client
from scenes.nodes.scene import Scene, running, until
from scenes.trading.amended_trades import (
    CONVERSATIONS,
    CORRECTIONS,
    FREE_A,
    USUAL,
    Step,
    answer,
    cancel,
    figures,
    report,
    single,
)

from canonical.contracts import NEWEST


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
    scene = build_scene(tmp_path, "AB", NEWEST, **rules)
    scene.sp1.clients += (
        client("fix", reads={"AU": "AU"}, drop_copy="agreed", copies={"confirmation": "AK"}).model_copy(
            update={"name": "bank"}
        ),
    )
    books = CustodianBooks(scene)
    async with running(scene):
        for step in (one.under(NEWEST) for one in steps):
            await play(scene, step)
            cancelled = {one.amount for one in await books.receive() if one.cancels}
            if step.nets is not None:
                live = sorted(one.amount for one in books.live.values())
                assert live == sorted(step.nets * len(FIRMS)), step
                assert cancelled.isdisjoint(live), step
        assert scene.sp1.rows("SELECT subject, error FROM set_aside") == []


@pytest.mark.parametrize(
    ("version", "agreed", "cancelled"), [(6, True, "J"), (6, False, "J"), (6, True, "KL"), (5, True, "J")]
)
@pytest.mark.usefixtures("earlier_intake")
async def test_a_rebooked_trade_waits_for_the_cancellation(
    tmp_path: Path, version: int, cancelled: str, *, agreed: bool
):
    scene = build_scene(tmp_path, "AB", f"matching/{version}")
    books = CustodianBooks(scene)
    asking, asked = ("manager", "broker") if cancelled == "J" else ("broker", "manager")

    def book(number: str, price: str) -> list[Step]:
        singles = [single(f"K{number}", "A 600", price=price), single(f"L{number}", "B 400", price=price)]
        # matching/5 rejects the single confirmations of an order's second block
        confirmations = [report(f"S{number}", price=price)] if version == 5 else singles
        return [figures(f"J{number}", price=price), *confirmations]

    async def expect(steps: list[Step], *nets: int) -> None:
        for step in steps:
            await play(scene, step)
        await books.receive()
        if steps[-1].messages[0].get("answers"):
            await until(lambda: not scene.sp1.rows("SELECT 1 FROM hold"))
        await books.receive()
        assert sorted(one.amount for one in books.live.values()) == sorted(nets * len(FIRMS))

    async with running(scene):
        await expect(book("", "1000"), *USUAL)
        rebooked = book("2", "2000")
        await expect([*(cancel(asking, one) for one in cancelled), *rebooked], *USUAL)
        other_order = [one("O", FREE_A, links={"client_order": "O2"}) for one in (figures, report)]
        other_block = [
            figures("P", ["A 100"], quantity="100", price="3000"),
            report("P", ["A 100"], quantity="100", price="3000")
            if version == 5
            else single("P", "A 100", price="3000"),
        ]
        distinct = (600_000, 400_440, 300_330)
        await expect(other_order + other_block, *USUAL)  # another order may rebook it too
        answers = [answer(asked, f"X{one}", agreed=agreed) for one in cancelled]
        await expect(answers, 1_201_320, 800_880, *distinct, *(() if agreed else USUAL))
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
