"""Objections reach the counterparty's provider, outlast a restore, and hold one side beside release 0.9.0."""

import shutil
from pathlib import Path

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import running
from scenes.nodes.upgrades import OF_0_9_0, upgrade
from scenes.trading.contradicted_trades import MISCORRECTED, SOUND, TwoProviders

from node.operations.recovery.restore import restore_store
from node.workflow.action_handlers.dispatcher import ActionDispatcher

HELD, REJECTED, ANSWERED, AFFIRMED_LATER = 1, 2, 3, 4


@pytest.mark.parametrize("firm", [INVESTOR, BROKER], ids=["manager", "broker"])
async def test_a_store_from_the_ledger_has_the_objections_and_their_answers(tmp_path: Path, firm: str):
    firms = TwoProviders(tmp_path, firm)
    node = firms.nodes[firm]
    async with running(firms.scene):
        await firms.play(HELD, MISCORRECTED)
        await firms.play(REJECTED, f"{SOUND} reject")
        await firms.play(ANSWERED, MISCORRECTED)
        await firms.answer(ANSWERED)
        await firms.play(AFFIRMED_LATER, "allocate confirm miscorrect")
        await firms.expect({HELD: "held", REJECTED: "sent"}, REJECTED, ANSWERED)
        # The answer has also ended the item of the rejected message.
        items = (await firms.call(INVESTOR, "get_queue"))["items"]
        rejected = {one["message"] for one in items if one.get("message")}
        assert f"MISCORRECT-{HELD}" in rejected
        assert f"MISCORRECT-{ANSWERED}" not in rejected

        await node.stop()
        shutil.rmtree(node.folder)
        restore_store(node.folder)
        node.desk = ActionDispatcher(node.settings, node.network)
        await node.start()
        await firms.play(AFFIRMED_LATER, "affirm")
        # The restored node cannot know what has arrived, and repeats nothing that is objected to.
        held, [other] = {HELD: "held", AFFIRMED_LATER: "held"}, {BROKER, INVESTOR} - {firm}
        await firms.expect(held | {REJECTED: "in doubt"}, REJECTED, ANSWERED, only=firm)
        await firms.expect(held | {REJECTED: "sent"}, REJECTED, ANSWERED, only=other)
        await firms.answer(HELD)
        await firms.answer(REJECTED)
        await firms.expect({AFFIRMED_LATER: "held"}, HELD, REJECTED, ANSWERED)


async def test_a_firm_answers_for_itself_if_the_objectors_provider_may_not_know(tmp_path: Path):
    firms = TwoProviders(tmp_path, BROKER)
    async with running(firms.scene):
        await firms.play(HELD, MISCORRECTED)
        await firms.expect({HELD: "held"})
        offered = (await firms.call(BROKER, "get_acts", f"CONFIRM-{HELD}"))["further_acts"]
        assert all(one["act"] != "confirm_figures" for one in offered)

        await upgrade(firms.scene, firms.nodes[INVESTOR], names=OF_0_9_0)
        await firms.answer(HELD, BROKER)
        await firms.expect({}, HELD, only=BROKER)
        await firms.expect({HELD: "held"}, only=INVESTOR)


@pytest.mark.parametrize(("change", "instructed"), [("miscancel", (1,)), ("miscorrect", (1, 2))])
async def test_a_new_trade_waits_only_beside_one_whose_cancellation_was_rejected(
    tmp_path: Path, change: str, instructed: tuple[int, ...]
):
    firms = TwoProviders(tmp_path)
    async with running(firms.scene):
        await firms.play(1, f"{SOUND} {change}")
        await firms.play(2, SOUND)
        await firms.expect({1: "sent"}, *instructed)
