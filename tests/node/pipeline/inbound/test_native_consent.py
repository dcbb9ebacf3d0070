"""After match agreed a client consents to what the other side asks for, or not, with one native message."""

import re
from contextlib import closing
from pathlib import Path

import pytest
from scenes.messages.messages import fix, report
from scenes.messages.native_messages import (
    affirmed,
    amended,
    broker_cancellation,
    cancellation,
    instruction,
    list_delivered_texts,
    response,
    split,
    statuses,
    taken,
)
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import OPEN_FIGURES
from scenes.nodes.scene import Scene, running, two_nodes

from canonical.identifiers import Link, LinkKind
from canonical.submission import SUBMISSION
from node.pipeline.inbound.steps.earlier_names import with_earlier_names


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    return two_nodes(
        tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix", "iso"]}, agreeing=OPEN_FIGURES
    )


async def agreed(scene: Scene) -> None:
    """A trade that an investor on ISO 20022 and the broker agree on."""
    await scene.sp1.arrives("broker", report("B-1"))
    await scene.settled()
    await scene.sp2.arrives("iso", split("block-and-two-funds"))
    await scene.settled()
    assert statuses(scene.sp2)[-1] == "MAGR"


def asking(scene: Scene) -> str:
    """The reference that an investor on ISO 20022 has to answer, from the status advice that reports it."""
    found = re.findall("<ExctgPtyTxId>([^<]+)</ExctgPtyTxId>", list_delivered_texts(scene.sp2, "iso")[-1])
    assert len(set(found)) == 1
    return found[0]


@pytest.mark.parametrize(("word", "status"), [("AFFI", "CANA"), ("NAFI", "MAGR")])
async def test_iso20022_consents_to_a_cancellation_or_refuses(scene: Scene, word: str, status: str):
    async with running(scene):
        await agreed(scene)
        await scene.sp1.arrives("broker", broker_cancellation("B-2", "B-1"))
        await scene.settled()
        assert "<CxlReqd" in list_delivered_texts(scene.sp2, "iso")[-1]
        assert asking(scene) == "B-2"
        await scene.sp2.arrives("iso", response("X-1", word, ExctgPtyTxId=asking(scene)))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == status
        assert ("|87=1|" in list_delivered_texts(scene.sp1, "broker")[-1]) is (word == "NAFI")


@pytest.mark.parametrize("word", ["AFFI", "NAFI"])
async def test_iso20022_consents_to_an_amendment_or_refuses(scene: Scene, word: str):
    async with running(scene):
        await agreed(scene)
        await scene.sp1.arrives("broker", amended("B-2", "B-1"))
        await scene.settled()
        assert "<ModReqd" in list_delivered_texts(scene.sp2, "iso")[-1]
        await scene.sp2.arrives("iso", response("X-1", word, ExctgPtyTxId=asking(scene)))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MAGR"
        net = [raw for (raw,) in scene.sp1.rows("SELECT value FROM state WHERE key LIKE 'half/%'")]
        assert any("56912" in str(record) for record in net) is (word == "AFFI")


async def test_iso20022_asks_to_cancel_with_a_message_of_its_own(scene: Scene):
    async with running(scene):
        await agreed(scene)
        await scene.sp2.arrives("iso", cancellation("X-1", "K1-0"))
        await scene.settled()
        assert "WCAN" in list_delivered_texts(scene.sp2, "iso")[-1]
        assert "the asset manager asks to cancel it by X-1" in list_delivered_texts(scene.sp1, "broker")[-1]


async def test_iso20022_cancels_an_earlier_message_of_the_same_file(scene: Scene):
    """The cancelled message is not on the ledger yet; the counterparty is taken from the waiting one."""
    async with running(scene):
        both = split("block-and-two-funds").decode().replace("</Messages>", "")
        cancels = cancellation("X-1", "K1-0").decode()
        await scene.sp2.arrives("iso", f"{both}{cancels}</Messages>".encode())
        await scene.settled()
        assert "<CxlCmpltd" in list_delivered_texts(scene.sp2, "iso")[-1]


async def test_iso20022_affirms(scene: Scene):
    """The broker's figures are taken by the reference that the status advice of the fund gives."""
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("fix", instruction("A-1", ("626", "2")))
        await scene.settled()
        assert statuses(scene.sp2)[-1] == "PEND"
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-1"))
        await scene.settled()
        assert statuses(scene.sp2)[-1] == "MAGR"


async def test_a_response_to_nothing_is_refused(scene: Scene):
    async with running(scene):
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-9"))
        await scene.sp2.arrives("iso", cancellation("X-2", "K-9"))
        await scene.settled()
        first, second = list_delivered_texts(scene.sp2, "iso")
        assert "does not identify exactly one message that was sent to you" in first
        assert "does not identify exactly one message that you have sent" in second


@pytest.mark.parametrize(("code", "status"), [("0", "CANA"), ("1", "MAGR")])
async def test_fix_answers_a_report_that_asks_with_its_acknowledgement(scene: Scene, code: str, status: str):
    """An AT to the broker's AS, beside an AU to an AK: an engine answers each message with its own kind."""
    async with running(scene):
        await agreed(scene)
        await scene.sp1.arrives("broker", broker_cancellation("B-2", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("fix", taken("B-2", code))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == status


def said_again(raw: bytes, number: str) -> bytes:
    """A FIX message as an engine sends it once more, under another sequence number."""
    fields = [part.split("=", 1) for part in raw.decode().split("\x01")[2:-2]]
    return fix(*((tag, number if tag == "34" else value) for tag, value in fields))


async def test_a_fix_client_gets_the_result_of_a_consent_under_its_own_message(scene: Scene):
    """No FIX message answers an acknowledgement, and the last answer to the J asked for the consent."""
    own = instruction("A-1", ("626", "2"))
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("fix", own)
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("B-1"))
        await scene.settled()
        for new, old, commission in (("B-2", "B-1", "56912"), ("B-3", "B-2", "56913")):
            await scene.sp1.arrives("broker", amended(new, old, commission))
            await scene.settled()
            last = list_delivered_texts(scene.sp2, "fix")[-1]
            assert "|35=P|" in last
            assert f"asks to amend it by {new}" in last
            await scene.sp2.arrives("fix", taken(new, "0"))
            await scene.settled()
            last = list_delivered_texts(scene.sp2, "fix")[-1]
            assert "|35=P|" in last
            assert "|70=A-1|" in last
            assert "|87=0|" in last
        before = len(list_delivered_texts(scene.sp2, "fix"))
        await scene.sp2.arrives("fix", said_again(own, "11"))
        await scene.settled()
        [again] = list_delivered_texts(scene.sp2, "fix")[before:]
        assert "|70=A-1|" in again
        assert "|87=0|" in again
        await scene.sp1.arrives("broker", broker_cancellation("B-4", "B-3"))
        await scene.settled()
        before = len(list_delivered_texts(scene.sp2, "fix"))
        await scene.sp2.arrives("fix", taken("B-4", "0"))
        await scene.settled()
        *copies, ended = list_delivered_texts(scene.sp2, "fix")[before:]
        assert "|70=A-1|" in ended
        assert "CANA" in ended
        assert copies
        assert all("|755=B-4|" in one or "|664=B-4/" in one for one in copies)


async def test_a_replacement_allocation_keeps_the_reference_that_the_broker_knows(scene: Scene):
    """Otherwise the broker's side of the trade would lose its counterpart."""
    fields = [part.split("=", 1) for part in report("B-1").decode().split("\x01")[2:-2]]
    known = [(tag, value) for tag, value in fields if tag not in ("73", "11")]
    async with running(scene):
        await scene.sp2.arrives("fix", instruction("A-1", ("626", "2"), order="X-1"))
        await scene.settled()
        [(said,)] = scene.sp2.rows("SELECT submission FROM said WHERE fault IS NULL")
        before = SUBMISSION.validate_json(said)
        again = [m.model_copy(update={"reference": "A-2", "replaces": "A-1"}) for m in before.messages]
        after = before.model_copy(update={"messages": tuple(again)})
        with closing(scene.sp2.reading()) as connection:
            assert with_earlier_names(connection, after) == after  # the broker has sent nothing
        await scene.sp1.arrives("broker", fix(*known[:5], ("70", "A-1"), *known[5:]))
        await scene.settled()
        with closing(scene.sp2.reading()) as connection:
            message, *_ = with_earlier_names(connection, after).messages
            assert with_earlier_names(connection, before) == before
        assert set(message.links) - set(again[0].links) == {Link(kind=LinkKind.INVESTOR_BLOCK, value="A-1")}
