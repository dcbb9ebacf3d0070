"""The release of an instruction on hold (MT530) leaves once, also across a restore or a takeover."""

import asyncio
import re
import shutil
from contextlib import nullcontext
from pathlib import Path

import pytest
from scenes.messages.messages import report
from scenes.messages.native_messages import split
from scenes.nodes.api_routes import call_operation
from scenes.nodes.dispatch_faults import losing_records
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.scene import PACE, Node, Scene, in_folder, running, until
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts, waiting
from scenes.page.break_views import AT
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.tooling import virtual_time

from canonical.contracts import NEWEST
from node.consortium.setup.page_settings import PageSettings
from node.operations.recovery.restore import restore_store
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SERVED = {"sp1": (INVESTOR, RIVAL), "sp2": (BROKER,), "sp3": ()}
ON_HOLD = b"<SttlmParams><SttlmTxTp><Cd>TRAD</Cd></SttlmTxTp><HldInd>true</HldInd></SttlmParams><SttlmAmt>"
ONE_FUND = {"funds": ("F1",)}


def build_scene(folder: Path) -> Scene:
    """The asset manager is at sp1, and it is before the settlement date."""
    virtual_time.begin()
    asyncio.get_running_loop().virtual_time.begin_at(int(AT.timestamp()) * 1_000_000)
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["iso"], "sp2": ["broker"]}, SERVED)
    scene.sp1.clients += (custodian_settings("mt", {}, institution=INVESTOR).model_copy(update=ONE_FUND),)
    for node in scene.nodes.values():
        node.network = founded(SERVED, NEWEST)
    return scene


async def release(scene: Scene, reached: str) -> None:
    """Agree a trade on hold and release it. reached: how far the release comes."""
    node, rights = scene.sp1, person("system", INVESTOR).rights
    await scene.sp2.arrives("broker", report("B-1"))
    await node.arrives("iso", split("block-and-two-funds").replace(b"<SttlmAmt>", ON_HOLD))
    await rest(scene)
    if reached == "queued":
        node.link.away.add("custodian")
    with losing_records() if reached == "requested" else nullcontext():
        acts = await call_operation(node, "get_acts", rights, "B-1")
        [body] = ({"act": one["name"]} for one in acts["further_acts"] if one["act"] == "release")
        await call_operation(node, "act", rights, "B-1", body)
        await (until(lambda: waiting(node, "custodian")) if reached == "queued" else rest(scene))


async def rest(scene: Scene) -> None:
    await scene.settled()
    await asyncio.sleep(3 * PACE.look)
    await scene.settled()


def received(*nodes: Node) -> list[str]:
    texts = [one.raw.decode() for node in nodes for one in node.link.sent if one.client == "custodian"]
    assert len({re.findall(r"SEME//(\w+)", text)[0] for text in texts}) == 2
    return [re.findall(r"\{2:I(\d+)", text)[0] + " PDE" * ("{PDE:" in text) for text in texts]


@pytest.mark.parametrize(
    ("reached", "expected"),
    [("requested", ["541", "541 PDE", "530"]), ("delivered", ["541", "530", "541 PDE", "530 PDE"])],
)
async def test_a_restore_sends_the_release_behind_its_instruction(
    tmp_path: Path, reached: str, expected: list[str]
):
    scene = build_scene(tmp_path)
    scene.sp1.desk = ActionDispatcher(scene.sp1.settings, scene.sp1.network)
    async with running(scene):
        await release(scene, reached)
        await scene.sp1.stop()
        shutil.rmtree(scene.sp1.folder)
        restore_store(scene.sp1.folder)
        await scene.sp1.start()
        await rest(scene)
        assert received(scene.sp1) == expected


@pytest.mark.parametrize(
    ("reached", "last"), [("requested", "530"), ("queued", "530 PDE"), ("delivered", "530")]
)
async def test_a_takeover_neither_loses_nor_repeats_the_release(tmp_path: Path, reached: str, last: str):
    async with two_hosts(tmp_path, build_scene(tmp_path), {"page": PageSettings(port=1)}) as hosts:
        await enabled(hosts)
        await release(hosts.scene, reached)
        await take_over(hosts, hosts.a, hosts.b)
        await rest(hosts.scene)
        assert received(hosts.a, hosts.b) == ["541", last]
