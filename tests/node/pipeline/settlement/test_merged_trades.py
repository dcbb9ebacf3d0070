"""An amendment that pairs an affirmed trade with an older allocation leaves one instruction for each fund."""

import asyncio
import shutil
from pathlib import Path

import pytest
from scenes.messages.messages import fix, report
from scenes.messages.native_messages import affirmed, split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import PACE, Scene, in_folder, running, until
from scenes.page.break_views import day_of
from scenes.settlement.instructed_custodians import answered, custodian, list_sent_to, status

from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.host_state import RESTORING


async def affirm(scene: Scene, reference: str, raw: bytes) -> None:
    await scene.sp1.arrives("broker", raw)
    await scene.settled()
    await answered(scene, affirmed(reference), client="fix")


def correct_order() -> bytes:
    raw = report("B-2", order="B-1").decode().replace("\x0171=0", "\x0171=1\x01795=B-1\x01796=99")
    return fix(*(one.partition("=")[::2] for one in raw.split("\x01")[2:-2]))


@pytest.mark.parametrize("lost", ["nothing", "custodian", "store"])
@pytest.mark.usefixtures("earlier_intake")
async def test_the_former_instructions_are_cancelled_first(tmp_path: Path, lost: str):
    rules = {"contract": "matching/5", "agreeing": {"own_figures_first": False}}
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso", "fix"]}, **rules)
    node = scene.sp2
    node.clients += (custodian("custodian", ()),)
    async with running(scene):
        await answered(scene, split("block-and-two-funds"), client="iso")
        await affirm(scene, "B-1", report("B-1", order="WRONG", commission="56912"))
        clients = node.clients
        if lost == "custodian":
            await node.stop()
            node.clients = clients[:-1]
            await node.start()
        await affirm(scene, "B-2", correct_order())
        if lost == "custodian":
            await node.stop()
            node.clients = clients
            await node.start()
        await until(lambda: list_sent_to(node, "custodian") == ["NEWM", "NEWM", "CANC", "CANC"])
        await scene.settled()
        assert any(
            "has not cancelled the earlier instruction" in one.title.en
            for one in day_of(node, INVESTOR).settlement
        )
        sent = list_sent_to(node, "custodian", r"SEME//(\w+)")
        if lost == "store":
            await node.stop()
            shutil.rmtree(node.folder)
            restore_store(node.folder)
            await node.start()
            await until(lambda: not node.rows("SELECT 1 FROM setting WHERE name = ?", RESTORING))
        await asyncio.sleep(3 * PACE.look)
        await scene.settled()
        before = list_sent_to(node, "custodian", r"SEME//(\w+)")
        assert set(before) <= set(sent)
        await answered(scene, *(status(one, "CPRC//CAND") for one in sent[2:]))
        await until(lambda: list_sent_to(node, "custodian")[len(before) :] == ["NEWM", "NEWM"])
        assert sorted(list_sent_to(node, "custodian", r":19A::SETT//JPY(\d+)")[-2:]) == [
            "28486300",
            "56972601",
        ]
        await until(lambda: not node.alarms())
        assert not day_of(node, INVESTOR).settlement
