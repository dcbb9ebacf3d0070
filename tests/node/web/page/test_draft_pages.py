"""Both firms change an agreed trade: what each one sees, and what its buttons do to a whole draft."""

import re
from contextlib import closing
from pathlib import Path

import pytest
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import (
    affirmed,
    amended,
    broker_cancellation,
    instruction,
    list_delivered_texts,
)
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES
from scenes.nodes.scene import Scene, running, two_nodes
from scenes.page.acting_firms import Desk, desks, firms, scene
from unmatched_trades import trade

from node.pipeline.history.agreed_trades import find_agreed

pytestmark = pytest.mark.asyncio(loop_scope="module")
CLIENTS = {"sp1": ["broker"], "sp2": ["fix"]}
__all__ = ["desks", "firms", "scene"]


async def broker_sends(scene: Scene, *messages: bytes) -> None:
    for one in messages:
        await scene.sp1.arrives("broker", one)
        await scene.settled()


async def broker_rebooks(scene: Scene, number: int, commission: str) -> None:
    new = report(f"N{number}", order=f"T{number}", commission=commission)
    await broker_sends(scene, broker_cancellation(f"X{number}", f"B{number}"), new)


async def manager_amends(scene: Scene, number: int, commission: str) -> None:
    text = file(block(f"M{number}", order=f"T{number}", commission=commission)).decode("cp932")
    text = text.replace("処理区分,", "処理区分,元参照番号,").replace("新規,", f"訂正,A{number},")
    await scene.sp2.arrives("investor", text.encode("cp932"))
    await scene.settled()


def commission(firm: Desk, number: int) -> str:
    with closing(firm.node.reading()) as connection:
        record = find_agreed(connection, firm.trade(f"B{number}").trade)
    return str(record.parts[0].figures.commission.amount)


def copies(firm: Desk, reference: str) -> list[bytes]:
    rows = firm.node.rows("SELECT bytes FROM delivery WHERE kind = 'copy' ORDER BY number")
    return [raw for (raw,) in rows if reference.encode() in raw]


@pytest.mark.parametrize(
    ("lei", "label", "agreed", "answer"),
    [
        (INVESTOR, "Consent", "50000", "matched"),
        (INVESTOR, "Reject the request", "56910", "amend_refused"),
        (BROKER, "Take it back", "56910", "amend_requested"),
    ],
)
async def test_one_press_answers_a_whole_rebooking(
    scene: Scene, desks: dict[str, Desk], lei: str, label: str, agreed: str, answer: str
):
    number, firm, broker = await trade(scene), desks[INVESTOR], desks[BROKER]
    name = firm.trade(f"A{number}").trade
    await broker_rebooks(scene, number, "50000")
    assert broker.last_answer(f"N{number}")[0] == "amend_requested"
    assert [one.title.en for one in firm.breaks(name)] == [
        f"{firm.trade(name).broker} asks you to amend 1 trade."
    ]
    sent = desks[lei].count_sent()
    assert await desks[lei].press(name, label) == "done"
    assert desks[lei].count_sent() == sent + 1
    assert (firm.status(name), broker.status(name), commission(firm, number)) == ("MAGR", "MAGR", agreed)
    assert broker.last_answer(f"N{number}")[0] == answer


async def test_a_rebooking_that_changes_nothing_needs_no_consent(scene: Scene, desks: dict[str, Desk]):
    number, firm, broker = await trade(scene), desks[INVESTOR], desks[BROKER]
    await broker_rebooks(scene, number, "56910")
    assert firm.status(f"A{number}") == "MAGR"
    assert broker.last_answer(f"N{number}")[0] == firm.last_answer(f"A{number}")[0] == "matched"
    assert b"only the message is withdrawn" in broker.last_answer(f"X{number}")[1]
    await broker_sends(scene, amended(f"C{number}", f"N{number}"))
    assert await firm.press(f"A{number}", "Consent") == "done"
    assert commission(firm, number) == "56912"


async def test_each_firm_sees_two_drafts_and_may_end_them(scene: Scene, desks: dict[str, Desk]):
    number, firm, broker = await trade(scene), desks[INVESTOR], desks[BROKER]
    name = firm.trade(f"A{number}").trade
    await broker_rebooks(scene, number, "50000")
    await manager_amends(scene, number, "40000")
    status, raw = broker.last_answer(f"B{number}")
    assert status == "amend_asked"
    assert b"fund F1: commission: broker 50000, investor 40000" in raw
    for desk in (firm, broker):
        [cause] = desk.breaks(name)
        assert (cause.acts, "ask for different changes" in cause.title.en) == ("both", True)
        text, buttons = await desk.open(name)
        assert list(buttons) == ["Consent", "Reject the request", "Take it back"]
        assert "Where the two requests differ" in text
    assert await firm.press(name, "Take it back") == "done"
    assert [one.acts for one in (*firm.breaks(name), *broker.breaks(name))] == ["you", "they"]
    assert await firm.press(name, "Consent") == "done"
    assert commission(firm, number) == "50000"


@pytest.mark.parametrize(("lei", "agreed"), [(INVESTOR, "50000"), (BROKER, "40000")])
async def test_a_consent_overrules_the_own_draft_and_answers_it(
    scene: Scene, desks: dict[str, Desk], lei: str, agreed: str
):
    number, firm, broker = await trade(scene), desks[INVESTOR], desks[BROKER]
    name = firm.trade(f"A{number}").trade
    await broker_rebooks(scene, number, "50000")
    await manager_amends(scene, number, "40000")
    assert await desks[lei].press(name, "Consent") == "done"
    assert (firm.status(name), commission(firm, number)) == ("MAGR", agreed)
    assert broker.last_answer(f"N{number}")[0] == firm.last_answer(f"M{number}")[0] == "matched"


async def test_a_consent_ends_the_own_request_to_cancel(scene: Scene, desks: dict[str, Desk]):
    number, firm, broker = await trade(scene), desks[INVESTOR], desks[BROKER]
    await broker_sends(scene, broker_cancellation(f"X{number}", f"B{number}"))
    await manager_amends(scene, number, "40000")
    assert "You have asked to cancel this trade" in (await broker.open(f"B{number}"))[0]
    assert await broker.press(f"B{number}", "Consent") == "done"
    assert commission(firm, number) == "40000"
    query = "SELECT status FROM delivery WHERE client = 'broker' AND kind <> 'copy' AND instr(bytes, ?)"
    assert broker.node.rows(query, f"755=X{number}\x01".encode())[-1] == ("cancel_refused",)


async def test_a_rejection_leaves_the_own_draft_waiting(scene: Scene, desks: dict[str, Desk]):
    number, firm, broker = await trade(scene), desks[INVESTOR], desks[BROKER]
    name = firm.trade(f"A{number}").trade
    await broker_rebooks(scene, number, "50000")
    await manager_amends(scene, number, "40000")
    assert await firm.press(name, "Reject the request") == "done"
    assert [one.acts for one in (*firm.breaks(name), *broker.breaks(name))] == ["they", "you"]
    assert await broker.press(name, "Consent") == "done"
    assert commission(firm, number) == "40000"


async def test_equal_drafts_answer_each_of_their_messages(scene: Scene, desks: dict[str, Desk]):
    number, firm, broker = await trade(scene), desks[INVESTOR], desks[BROKER]
    await manager_amends(scene, number, "50000")
    await broker_rebooks(scene, number, "50000")
    assert (firm.status(f"A{number}"), commission(firm, number)) == ("MAGR", "50000")
    assert broker.last_answer(f"N{number}")[0] == firm.last_answer(f"M{number}")[0] == "matched"
    assert b"the trade is still agreed" in broker.last_answer(f"X{number}")[1]


async def test_a_needless_cancellation_is_answered_as_done(scene: Scene, desks: dict[str, Desk]):
    number, firm, broker = await trade(scene), desks[INVESTOR], desks[BROKER]
    await firm.press(f"A{number}", "Ask to cancel this trade")
    await broker.press(f"B{number}", "Consent to cancel")
    await broker_sends(scene, broker_cancellation(f"X{number}", f"B{number}"))
    assert broker.last_answer(f"X{number}")[0] == "cancelled"
    assert not copies(firm, f"X{number}")


async def test_a_rebooking_is_copied_as_a_correction(tmp_path: Path):
    async with running(two_nodes(tmp_path, MemoryLedger(), CLIENTS, agreeing=OPEN_FIGURES)) as scene:
        await broker_sends(scene, report("B1", order="B-1"))
        for raw in (instruction("A1", ("626", "2")), affirmed("B1")):
            await scene.sp2.arrives("fix", raw)
            await scene.settled()
        new = report("N1", order="B-1", commission="50000")
        await broker_sends(scene, broker_cancellation("X1", "B1"), new)
        copied = [
            one for one in list_delivered_texts(scene.sp2, "fix") if "|35=AK|" in one and "|664=N1/" in one
        ]
        assert [re.findall(r"\|772=([^|]+)", one) for one in copied] == [["B1/1"], ["B1/2"]], copied
