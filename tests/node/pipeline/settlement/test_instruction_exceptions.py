"""Messages and exceptions of running nodes when an instruction is rejected, held or confirmed differently."""

import json
from pathlib import Path

import pytest
from custodian_receipts import receipt
from instructed_trade import F1, TWO_INSTRUCTIONS, consented, to_do
from instructed_trade import scene as scene  # noqa: PLC0414 - a fixture
from scenes.messages.messages import report
from scenes.messages.native_messages import amended, broker_cancellation, split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.scene import Scene, in_folder, running, until
from scenes.page.break_views import day_of, viewed
from scenes.page.page_views import viewing
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import answered, list_sent_to, settled, status, with_custodians
from scenes.settlement.settlement_views import cash, confirmation, with_custodian
from ssi_proposals import WITH_BACKUP

from canonical.encoding import canonical_bytes
from canonical.settlement.reason_words import discrepancy_in_words, in_words
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.reporting.inspection.trade_trace import trace

SEME = r":20C::SEME//(\S+)"


async def agree(scene: Scene):
    await scene.settled()
    await scene.sp1.arrives("broker", report("B-1"))
    await scene.sp2.arrives("iso", split("block-and-two-funds"))
    await scene.settled()


def stored_by_earlier_release(scene: Scene, reference: str, standing: str, *stages: str):
    """Store statuses without markers, and the standing that an earlier release concluded from them."""
    for position, stage in enumerate(stages):
        answer = {"about": reference, "reference": f"C{position}", "statuses": [{"stage": stage}]}
        row = (position, INVESTOR, "2026-11-20", reference, f"C{position}", json.dumps(answer))
        scene.sp2.change("INSERT INTO custodian_answer VALUES (?, ?, ?, ?, ?, ?, NULL, 0)", *row)
    scene.sp2.change("UPDATE instruction SET standing = ? WHERE reference = ?", standing, reference)


@pytest.mark.parametrize("codes", [["IPRC//REJT"], ["IPRC//REJT", "IPRC//PACK", "MTCH//MACH"]])
async def test_a_rejected_instruction_is_cancelled_before_it_is_replaced(scene: Scene, codes: list[str]):
    [(reference, _)] = scene.sp2.rows(F1)
    await answered(scene, *(status(reference, code) for code in codes))
    assert settled(scene.sp2)[0].state == ("rejected" if len(codes) == 1 else "matched")
    [(first,), *_] = scene.sp2.rows("SELECT answer FROM custodian_answer ORDER BY position")
    assert '"refused"' not in first, "an earlier release would replace it without a cancellation"
    await consented(scene, amended("B-2", "B-1"), "B-2")
    assert list_sent_to(scene.sp2, "custodian")[2:] == ["CANC"]
    await answered(scene, status(list_sent_to(scene.sp2, "custodian", SEME)[-1], "CPRC//CAND"))
    assert list_sent_to(scene.sp2, "custodian")[2:] == ["CANC", "NEWM"]


@pytest.mark.parametrize(
    ("stages", "state"), [(["refused"], "rejected"), (["refused", "matched"], "matched")]
)
async def test_answers_that_an_earlier_release_stored_count_alike(
    scene: Scene, stages: list[str], state: str
):
    [(reference, _)] = scene.sp2.rows(F1)
    stored_by_earlier_release(scene, reference, "refused", *stages)
    assert settled(scene.sp2)[0].state == state
    await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
    assert list_sent_to(scene.sp2, "custodian")[2:] == ["CANC", "CANC"]


async def test_a_replaced_instruction_that_comes_alive_is_cancelled(scene: Scene):
    """The network had refused it, and somebody has sent it again at the gateway."""
    [(reference, _)] = scene.sp2.rows(F1)
    await answered(scene, receipt("{451:1}{405:T27}", reference).encode())
    said = "Your custodian does not have the instruction: SWIFT has rejected the message (NAK T27)."
    assert (to_do(scene), settled(scene.sp2)[0].state) == ([said], "refused_by_network")
    await consented(scene, amended("B-2", "B-1"), "B-2")
    assert (list_sent_to(scene.sp2, "custodian")[2:], to_do(scene)) == (["NEWM"], [])
    await answered(scene, status(reference, "IPRC//PACK"))
    assert list_sent_to(scene.sp2, "custodian", r":20C::PREV//(\S+)") == [reference]
    assert to_do(scene) == [TWO_INSTRUCTIONS]


async def test_an_instruction_that_is_live_after_the_custodian_cancelled_it_is_cancelled_first(scene: Scene):
    [(reference, _)] = scene.sp2.rows(F1)
    await answered(scene, status(reference, "IPRC//CAND"), status(reference, "MTCH//MACH"))
    assert to_do(scene) == ["Your custodian has reported the instruction as cancelled, and then as live."]
    await consented(scene, amended("B-2", "B-1"), "B-2")
    assert list_sent_to(scene.sp2, "custodian")[2:] == ["CANC"]
    cancellation = list_sent_to(scene.sp2, "custodian", SEME)[-1]
    await answered(scene, status(cancellation, "CPRC//CAND"), status(reference, "SETT//PEND"))  # overtaken
    assert (list_sent_to(scene.sp2, "custodian")[2:], to_do(scene)) == (["CANC", "NEWM"], [])


async def test_a_cancellation_that_the_network_refuses_is_not_blamed_on_the_custodian(scene: Scene):
    await consented(scene, amended("B-2", "B-1"), "B-2")
    cancellation = list_sent_to(scene.sp2, "custodian", SEME)[-1]
    await answered(scene, receipt("{451:1}{405:T13}", cancellation).encode())
    assert to_do(scene) == [
        "Your custodian still has the earlier instruction: SWIFT has rejected the cancellation (NAK T13)."
    ]
    assert settled(scene.sp2)[0].why == (
        ("SWIFT has rejected the cancellation (NAK T13)", "SWIFTが取消依頼を拒否しました(NAK T13)"),
    )
    await answered(scene, receipt("{451:0}", cancellation).encode())  # it is sent again
    [fund, _] = settled(scene.sp2)
    assert (fund.state, fund.why) == ("cancellation_requested", ())
    assert to_do(scene) == [
        "Your custodian has not confirmed a cancellation, and any replacement waits for that."
    ]


async def test_an_account_that_differs_only_in_leading_zeros_is_reported_as_such(scene: Scene):
    [(reference, _)] = scene.sp2.rows(F1)
    await answered(scene, confirmation(reference, 20_000, 56_972_601, account="000F1"))
    [cause] = day_of(scene.sp2, INVESTOR).settlement
    assert cause.title.en.endswith("000F1, instructed F1 (they differ only in leading zeros).")
    assert "先頭のゼロ" in cause.title.ja
    assert "write it as your custodian does in your messages and SSIs" in cause.step.en
    assert settled(scene.sp2)[0].settled == 0


@pytest.mark.parametrize(
    ("found", "words"),
    [
        (in_words("CANS", ""), ("the settlement system has cancelled it", "決済システムが取り消しました")),
        (in_words("CONF", ""), ("waits for the counterparty", "相手方の確認")),
        (in_words("WXYZ", ""), ("reason code WXYZ", "理由コード: WXYZ")),
        (discrepancy_in_words("quantity_type", "face_amount", "units"), ("face amount, instr", "通知は額面")),
        (discrepancy_in_words("direction", "deliver", "receive"), ("deliver, instructed", "指図は受け")),
        (discrepancy_in_words("account", "free", "1"), ("free, instructed 1", "通知はfree")),
    ],
)
def test_codes_are_shown_in_words(found: tuple[str, str], words: tuple[str, str]):
    assert words[0] in found[0]
    assert words[1] in found[1]


async def test_a_confirmation_of_another_amount_is_an_exception(scene: Scene):
    [(reference, _)] = scene.sp2.rows(F1)
    wrong = confirmation(reference, 20_000, 57_000_000)
    await answered(scene, wrong)
    assert to_do(scene) == [
        "Your custodian confirms a different amount: 57000000 JPY, instructed 56972601 JPY."
    ]
    with viewed(scene.sp2) as view:
        fund = trace(view, "B-1").settling[0]
    assert (fund.standing, fund.settled, fund.differences) == ("instructed", "0", ("amount",))
    async with viewing(scene.sp2) as seen:
        assert "another amount: 57000000 JPY" in await seen.text(f"/trades/{fund.trade}")
    right = confirmation(reference, 20_000, 56_972_601)
    await answered(scene, wrong.replace(b"NEWM", b"RVSL"), right)
    assert (to_do(scene), settled(scene.sp2)[0].state) == ([], "settled")
    await answered(scene, right.replace(b"NEWM", b"RVSL"))
    assert to_do(scene) == ["Your custodian has reversed its confirmation: the trade has not settled."]


async def test_only_the_instructed_custodian_can_answer(tmp_path: Path):
    scene = with_custodian(tmp_path)
    async with running(scene):
        await with_custodians(scene.sp2, first=["F1"], second=["F2"])
        await agree(scene)
        await with_custodians(scene.sp2, first=["F9"], second=["F1", "F2"])
        [(reference, _)] = scene.sp2.rows(F1)
        await answered(scene, status(reference, "IPRC//REJT"), client="second")
        assert settled(scene.sp2)[0].state == "delivered"
        assert scene.sp2.rows("SELECT client FROM refused") == [("second",)]
        await answered(scene, status(reference, "IPRC//REJT"), client="first")
        assert settled(scene.sp2)[0].state == "rejected"


@pytest.mark.smoke
async def test_instructed_is_shown_once_the_link_has_delivered(tmp_path: Path):
    scene = with_custodian(tmp_path)
    scene.sp2.link.away = {"custodian"}
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await until(lambda: len(list_sent_to(scene.sp2, "custodian")) == 2)
        async with viewing(scene.sp2) as seen:
            assert {(one.state, one.standing) for one in settled(scene.sp2)} == {("written", "incomplete")}
            assert (await cash(seen))["F1"] == ["56972601", "0", "0"]
            scene.sp2.link.away = set()
            await until(lambda: {one.state for one in settled(scene.sp2)} == {"delivered"})
            assert (await cash(seen))["F1"] == ["56972601", "56972601", "0"]


async def test_a_detail_that_cannot_be_written_holds_the_instruction(tmp_path: Path):
    scene = with_custodian(tmp_path)
    for node in scene.nodes.values():
        node.network = founded(SERVED)
    async with running(scene):
        for node, agent, account in ((scene.sp1, "AGNTJPJT", "2"), (scene.sp2, "CUSTJPJT", "1" * 40)):
            own = SettlementSide(agent=agent, account=account)
            detail = canonical_bytes(StandingDetail(since="2020-01-01", place="JJSDJPJT", own=own)).decode()
            node.change("INSERT INTO standing_detail VALUES (?, '', ?)", node.clients[0].institution, detail)
        await agree(scene)
        assert list_sent_to(scene.sp2, "custodian") == []
        assert {(one.state, one.standing) for one in settled(scene.sp2)} == {("held", "incomplete")}
        [cause] = day_of(scene.sp2, INVESTOR).settlement
        assert cause.title.en.startswith("Your safekeeping account does not fit your custodian's format")
        async with viewing(scene.sp2) as seen:
            assert (await cash(seen))["F1"] == ["56972601", "0", "0"]


async def test_an_instruction_that_an_earlier_release_could_not_write_is_held(scene: Scene):
    [(reference, _)] = scene.sp2.rows(F1)
    scene.sp2.change("DELETE FROM delivery WHERE id GLOB ?", f"{reference}*")
    unrecorded = "UPDATE instruction SET sender = '', recipients = '', dispatched = '' WHERE reference = ?"
    scene.sp2.change(unrecorded, reference)
    row = (f"{reference}-custodian", "custodian", "result", "", "too long", 0)
    scene.sp2.change("INSERT INTO unwritten VALUES (?, ?, ?, ?, ?, ?)", *row)
    assert [one.state for one in settled(scene.sp2)] == ["held", "delivered"]
    assert "could not write" in to_do(scene)[0]
    await consented(scene, amended("B-2", "B-1"), "B-2")
    assert list_sent_to(scene.sp2, "custodian") == ["NEWM", "NEWM"]


async def test_other_sps_learn_that_a_held_instruction_was_never_sent(tmp_path: Path):
    """Otherwise they would wait for its cancellation, and later give its successor's reference to another."""
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]}, WITH_BACKUP)
    custodian = custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR)
    scene.sp2.clients = (*scene.sp2.clients, custodian.model_copy(update={"funds": ("F2",)}))
    [backup] = (scene.nodes[sp] for sp, leis in WITH_BACKUP.items() if INVESTOR in leis and sp != "sp2")
    async with running(scene):
        await agree(scene)
        await consented(scene, amended("B-2", "B-1"), "B-2")
        await with_custodians(scene.sp2, custodian=["F1", "F2"])
        await until(lambda: len(list_sent_to(scene.sp2, "custodian")) == 2)
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian", r":19A::SETT//JPY(\d+)") == ["28486300", "56972603"]
        query = f"{F1} AND institution = '{INVESTOR}' ORDER BY number"
        assert [standing for _, standing in backup.rows(query)] == ["cancelled", "instructed"]
        assert backup.rows(query) == scene.sp2.rows(query)
