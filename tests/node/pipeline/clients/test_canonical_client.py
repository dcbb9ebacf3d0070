"""A client that uses the canonical layout, at another service provider than the broker on FIX."""

import json
from pathlib import Path

import pytest
from scenes.messages.json_client import calculation, speaking_json
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL
from scenes.nodes.scene import Node, digest, in_folder, running

from canonical.answer import Answer, AnswerStatus
from canonical.message import MESSAGE, Kind


def answers(node: Node, name: str) -> list[Answer]:
    """List the answers delivered to a client, without copies."""
    sent = [delivery for delivery in node.link.sent if delivery.client == name and delivery.kind != "copy"]
    return [Answer.model_validate_json(delivery.raw) for delivery in sent]


async def test_a_canonical_client_agrees_with_a_client_of_another_format(tmp_path: Path):
    """Each is answered in its own format; canonical answers and copies are the objects themselves."""
    scene = in_folder(tmp_path, MemoryLedger())
    scene.sp2.clients = (speaking_json("investor", copies={Kind.CONFIRMATION: "canonical"}),)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.settled()
        raw = calculation("K1", "T1")
        await scene.sp2.arrives("investor", raw)
        await scene.settled()
        told = answers(scene.sp2, "investor")
        assert [answer.status for answer in told] == [AnswerStatus.RECEIVED, AnswerStatus.MATCHED]
        assert {source.raw for answer in told for source in answer.to} == {digest(raw)}
        [copy] = [delivery.raw for delivery in scene.sp2.link.sent if delivery.kind == "copy"]
        assert MESSAGE.validate_json(copy).kind is Kind.CONFIRMATION
        assert any(b"\x0135=AT\x01" in d.raw and b"\x0187=0\x01" in d.raw for d in scene.sp1.link.sent)


async def test_a_resent_message_is_answered_with_its_current_status(tmp_path: Path):
    """An MQTT client resends a message if its MQTT broker's acknowledgement was lost."""
    scene = in_folder(tmp_path, MemoryLedger())
    scene.sp2.clients = (speaking_json("investor"),)
    async with running(scene):
        for _ in range(2):
            await scene.sp2.arrives("investor", calculation("K1", "T1"))
            await scene.settled()
        assert [answer.status for answer in answers(scene.sp2, "investor")] == [AnswerStatus.RECEIVED] * 2


async def test_a_client_cannot_submit_for_another_institution(tmp_path: Path):
    """The message is rejected before it is sealed for anybody."""
    scene = in_folder(tmp_path, MemoryLedger())
    scene.sp2.clients = (speaking_json("investor"),)
    async with running(scene):
        await scene.sp2.arrives("investor", calculation("K1", "T1", investor=RIVAL))
        await scene.settled()
        [told] = answers(scene.sp2, "investor")
        assert (told.status, [p.rule for p in told.problems]) == (AnswerStatus.REFUSED, ["not_allowed"])
        assert told.problems[0].field == "/messages/0/investor"
        assert scene.sp2.rows("SELECT COUNT(*) FROM said") == [(0,)]


async def test_a_message_without_its_list_is_rejected_by_its_name(tmp_path: Path):
    """An MQTT client knows by nothing else which of its messages an answer is about."""
    scene = in_folder(tmp_path, MemoryLedger())
    scene.sp2.clients = (speaking_json("investor"),)
    async with running(scene):
        [alone] = json.loads(calculation("K1", "T1"))["messages"]
        await scene.sp2.arrives("investor", json.dumps(alone).encode())
        await scene.settled()
        [told] = answers(scene.sp2, "investor")
        assert (told.status, told.to[0].reference) == (AnswerStatus.REFUSED, "K1")


async def test_a_backup_gets_the_answers_to_messages_sent_elsewhere(tmp_path: Path):
    """Canonical answers do not depend on the native message, so they are the same objects."""
    served = {"sp1": (BROKER, INVESTOR), "sp2": (INVESTOR, RIVAL), "sp3": ()}
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"]}, served)
    scene.sp1.clients = (*scene.sp1.clients, speaking_json("investor"))
    scene.sp2.clients = (speaking_json("investor", backup=True),)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp1.arrives("investor", calculation("K1", "T1"))
        await scene.settled()
        assert answers(scene.sp2, "investor") == []
        await scene.sp2.arrives("investor", calculation("K2", "T2"))
        await scene.settled()
        here, there = answers(scene.sp2, "investor"), answers(scene.sp1, "investor")
        assert there
        assert {answer.id for answer in there} <= {answer.id for answer in here}


@pytest.mark.parametrize(
    "kinds",
    [
        (Kind.INVESTOR_CALCULATION,),
        (Kind.ALLOCATION_INSTRUCTION,),
        (Kind.ALLOCATION_INSTRUCTION, Kind.INVESTOR_CALCULATION),
    ],
)
async def test_each_wanted_copy_of_a_rebooking_replaces_the_earlier_one(tmp_path: Path, kinds):
    """The asset manager's rows are both an allocation and its figures, under one reference."""
    scene = in_folder(tmp_path, MemoryLedger(), agreeing=OPEN_FIGURES)
    reader = speaking_json("broker", copies=dict.fromkeys(kinds, "canonical"))
    scene.sp1.clients += (reader.model_copy(update={"name": "reader"}),)
    first = block("A1", order="T1")
    async with running(scene):
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        for rows in (first, first.replace("新規", "取消"), block("A2", order="T1", commission="56000")):
            await scene.sp2.arrives("investor", file(rows))
            await scene.settled()
        sent = (one.raw for one in scene.sp1.link.sent if (one.client, one.kind) == ("reader", "copy"))
        copies = [(one.reference, one.replaces, one.kind) for one in map(MESSAGE.validate_json, sent)]
        assert copies == [(*names, kind) for names in (("A1", None), ("A2", "A1")) for kind in kinds]
