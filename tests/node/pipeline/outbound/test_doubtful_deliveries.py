"""The messages that a custodian receives when the delivery of an instruction is in doubt."""

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from instructed_trade import consented
from scenes.messages.messages import report
from scenes.messages.native_messages import broker_cancellation, split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import PACE, Node, Scene, in_folder, running, until
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import agreed, answered, settled, status

from adapters.link import DeliveryCollectedError, DeliveryInDoubtError, DeliveryUnfinishedError
from node.core.base.requests import queue_request
from node.core.store.store import StoreError
from node.daemon.operator_commands import ARRIVED, DELIVER_AGAIN, OperatorCommand

PDE = b"{5:{PDE:}}"


@asynccontextmanager
async def failing(tmp_path: Path, standard: str, *faults: Exception) -> AsyncIterator[Scene]:
    """The first copies reach the custodian, and then the link fails. "iso" has no header, so no mark."""
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    custodian = custodian_settings(
        standard, {"MT548": "MT548"} if standard == "mt" else {}, institution=INVESTOR
    )
    if standard == "iso":
        custodian = custodian.model_copy(update={"format": type(custodian.format)(header=False)})
    node, left = scene.sp2, list(faults)

    def fail() -> None:
        if left and node.link.sent[-1].client == "custodian":
            raise left.pop(0)

    node.pace, node.link.after_send = replace(PACE, watch=0.05), fail
    node.clients += (custodian,)
    async with running(scene):
        yield scene


def received(node: Node) -> list[bytes]:
    return [one.raw for one in node.link.sent if one.client == "custodian" and not one.resumes]


def in_doubt(node: Node) -> list[str]:
    """The references in the commands that the alarms give."""
    return re.findall(r"`yakujo client resend custodian --reference (\w+)`", str(node.alarms()))


async def held(node: Node) -> str:
    await until(lambda: in_doubt(node))
    [reference] = in_doubt(node)
    return reference


async def decide(scene: Scene, word: str, reference: str) -> None:
    order = OperatorCommand(word=word, client="custodian", reference=reference)
    queue_request(scene.sp2.folder, order.model_dump_json().encode())
    await until(lambda: not in_doubt(scene.sp2))
    await scene.settled()


async def test_repeats_are_marked_and_bounded_until_the_custodian_answers(tmp_path: Path):
    async with failing(tmp_path, "mt", *[DeliveryInDoubtError()] * 3) as scene:
        await agreed(scene, "B-1")
        reference = await held(scene.sp2)
        await scene.sp2.stop()
        await scene.sp2.start()
        await answered(scene, status(reference, "IPRC//PACK"))
        await until(lambda: not in_doubt(scene.sp2))
        first, *repeats, other_fund = received(scene.sp2)
        assert [raw.replace(PDE, b"") for raw in repeats] == [first, first]
        assert [raw.count(PDE) for raw in (first, *repeats, other_fund)] == [0, 1, 1, 0]


@pytest.mark.parametrize(("word", "copies"), [(ARRIVED, 0), (DELIVER_AGAIN, 1)])
async def test_without_a_mark_a_person_decides(tmp_path: Path, word: str, copies: int):
    async with failing(tmp_path, "iso", DeliveryInDoubtError()) as scene:
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        reference = await held(scene.sp2)
        await scene.settled()
        assert [fund.state for fund in settled(scene.sp2)] == ["written", "delivered"]
        await decide(scene, word, reference)
        first, _, *again = received(scene.sp2)
        assert again == [first] * copies


async def test_the_cancellation_of_an_instruction_in_doubt_leaves_and_no_copy_follows(tmp_path: Path):
    async with failing(tmp_path, "iso", DeliveryInDoubtError()) as scene:
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        reference = await held(scene.sp2)
        await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
        about = [b"sese.020" in raw for raw in received(scene.sp2) if reference.encode() in raw]
        assert (about, scene.sp2.rows("SELECT id FROM delivery_attempt")) == ([False, True], [])


@pytest.mark.parametrize("standard", ["mt", "iso"])
async def test_a_crash_during_an_attempt_causes_no_unmarked_repeat(tmp_path: Path, standard: str):
    async with failing(tmp_path, standard, StoreError("the process ends here")) as scene:
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.sp2.ended()
        await scene.sp2.start()
        await scene.settled()
        first, *later = received(scene.sp2)
        assert first not in later
        if standard == "mt":
            assert later[0].replace(PDE, b"") == first
        else:
            assert (await held(scene.sp2)).encode() in first


async def test_an_outage_and_resumed_steps_are_no_copies(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("node.pipeline.outbound.sender.PAUSE_SECONDS_MAX", 0.1)
    async with failing(tmp_path, "iso", *[DeliveryUnfinishedError()] * 4) as scene:
        scene.sp2.link.away.add("custodian")
        asyncio.get_running_loop().call_later(1, scene.sp2.link.away.clear)
        await agreed(scene, "B-1")
        assert len(received(scene.sp2)) == 2
        assert [fund.state for fund in settled(scene.sp2)] == ["delivered", "delivered"]


async def test_an_instruction_collected_under_its_temporary_name_is_not_repeated(tmp_path: Path):
    async with failing(tmp_path, "mt", DeliveryCollectedError()) as scene:
        await agreed(scene, "B-1")
        reference = await held(scene.sp2)
        assert [reference.encode() in raw for raw in received(scene.sp2)] == [True, False]


async def test_a_cancellation_in_doubt_is_named_as_its_custodian_knows_it(tmp_path: Path):
    async with failing(tmp_path, "iso", *[DeliveryInDoubtError()] * 3) as scene:
        await agreed(scene, "B-1")
        await until(lambda: len(in_doubt(scene.sp2)) == 2)
        named = [f"cancellation of instruction {one}" for one in in_doubt(scene.sp2)]
        await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
        await until(lambda: any(one in str(scene.sp2.alarms()) for one in named))
