"""Two people at each firm sign rules on the page under its mandate, or one declines them."""

import html
import re
from datetime import timedelta
from decimal import Decimal

import pytest
from mandate_scene import BROKERS, ask, audit_all, grant, sides, sign_at_both
from rule_change_scene import SINCE, Sides, propose, sign_in
from scenes.messages.messages import block, file, report
from scenes.nodes.network_setup import BROKER, INVESTOR, keys_of
from scenes.nodes.scene import DAY
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.trading.calculated_trades import instructed, send

from canonical.encoding import canonical_bytes
from node.consortium.encryption.document import DocumentDisclosure
from node.core.keys.keyring import KeyRing
from node.core.rules.document import RulesDocument
from node.core.rules.mandate import parse_bounds
from node.core.rules.rule_cures import RoundingTolerance, RuleCure, apply_cure
from node.operations.governance.decisions import read_decisions
from node.operations.governance.staff_acts import load_note
from node.operations.proofs.disclosure import read_proven_content
from node.operations.proofs.export import prove
from node.pipeline.settlement.checks.late_releases import ADVANCE_ANSWER
from node.reporting.inspection.rule_proposals import list_others_drafts
from node.workflow.action_handlers import rule_signatures

pytestmark = pytest.mark.asyncio
__all__ = ["sides"]


def tolerating(sides: Sides, yen: int) -> str:
    cure = RuleCure(
        tuple(RoundingTolerance("JPY", "fund", one, Decimal(yen)) for one in ("commission", "net"))
    )
    rules = apply_cure(sides.scene.sp1.network.first_rules[BROKER, INVESTOR], cure)
    return canonical_bytes(
        RulesDocument(broker=BROKER, investor=INVESTOR, version=2, from_trade_date=DAY, rules=rules)
    ).decode()


async def read(sides: Sides, name: str, path: str = "/rules") -> str:
    page = sides.broker if name in BROKERS else sides.manager
    await page.look()
    response = await (await sign_in(page, name)).get(path)
    assert response.status == 200
    return response.text


async def test_each_person_signs_from_today_and_only_the_rounding_goes_on(sides: Sides):
    await grant(sides, "JPY=1")
    trades = re.findall(r'href="/trades/([^?"]+)', await read(sides, "tanaka", "/"))
    await ask(sides, "tanaka", "sign rules", document=tolerating(sides, 1), not_instructed=trades)
    assert not sides.scene.sp1.desk.get_rules(), "the counterparty cannot read a draft"
    async with chromium() as browser:
        for name, button in (("suzuki", "Approve and sign"), ("sato", "Sign"), ("kato", "Approve and sign")):
            assert instructed(sides.scene) == []
            page = sides.broker if name in BROKERS else sides.manager
            await page.look()
            async with signed_in(browser, page, name) as tab:
                await tab.locator("a.go[href^='/rules#']").click()
                await tab.get_by_role("checkbox").check()
                assert name == "kato" or await barriers(tab) == []
                await tab.get_by_role("button", name=button, exact=True).click()
                await tab.wait_for_url("/rules?result=*")
            await sides.scene.settled()
    assert instructed(sides.scene) == [56_972_602, 28_486_300]
    assert len(sides.scene.sp2.rows("SELECT 1 FROM deed WHERE deed ->> 'act' = ?", ADVANCE_ANSWER)) == 1


async def test_equal_rules_meet_and_the_evidence_names_the_people(sides: Sides):
    await grant(sides, "JPY=1")
    assert await sign_at_both(sides, tolerating(sides, 1)) == ["proposed", "done"]
    assert "Tanaka and Suzuki signed for" in await read(sides, "sato")
    trail = await read(sides, "reader", "/audit")
    assert all(one in trail for one in ("under the mandate", "Tanaka", "Suzuki", "is-done"))
    assert b"Suzuki" not in sides.scene.sp3.bytes_on_disk()
    with sides.scene.sp1.desk._tools.view() as view:
        first, second = read_decisions(view).decisions[-1].said
        signature = view.network_state.mandates.records[first.position].act
        document, _ = load_note(view, signature, KeyRing(keys_of("sp1")))
        proof = prove(view.connection, view.network, first.position).proof
    assert (first.staff_at, second.staff_at) == ("sp2", "sp1")
    assert (
        '["Tanaka","Suzuki"]'
        in read_proven_content(proof, DocumentDisclosure.of(document).to_bytes())["text"]
    )
    await sides.scene.sp2.stop()
    await sides.scene.sp2.start()
    await sides.scene.settled()
    assert "Sato and Kato signed for" in await read(sides, "tanaka")
    assert sides.scene.sp2.rows("SELECT * FROM lapsed_approval") == []
    await audit_all(sides)


async def test_a_signature_needs_the_mandate_and_two_people_of_the_firm(sides: Sides):
    document, browser = tolerating(sides, 1), await sign_in(sides.manager, "tanaka")
    assert "no mandate" in (await browser.post("/rules/sign", document=document)).text
    await grant(sides, "JPY=1")
    assert "above the bound" in (await browser.post("/rules/sign", document=tolerating(sides, 2))).text
    assert "no valid rules" in (await browser.post("/rules/sign", document="{")).text
    for name in ("reader", "rival"):
        assert (await ask(sides, name, "sign rules", document=document)).status == "forbidden"
    [waiting] = {(await ask(sides, "tanaka", "sign rules", document=document)).more["id"] for _ in range(2)}
    for name in ("tanaka", "clerk", "reader", "rival", "kato"):
        assert (await ask(sides, name, "answer rules", id=waiting, approve=True)).status in (
            "forbidden",
            "changed",
        )
    with sides.scene.sp2.desk._tools.view() as view:  # a grant for the broker would leave the draft out
        assert [len(list_others_drafts(view, lei)) for lei in (BROKER, INVESTOR)] == [1, 0]
    await grant(sides, number=2)
    assert (
        "no mandate" in (await ask(sides, "suzuki", "answer rules", id=waiting, approve=True)).more["reason"]
    )
    assert (await browser.post("/rules/answer", id=waiting, do="reject")).to == "/rules?result=refused"
    await grant(sides, "JPY=1", number=3)
    assert (await ask(sides, "suzuki", "answer rules", id=waiting, approve=True)).status == "changed"
    assert "No rule change is waiting" in await read(sides, "sato")


async def test_faulty_nodes_that_understate_a_change_release_nothing(sides: Sides, monkeypatch):
    await grant(sides, "JPY=1")
    monkeypatch.setattr(rule_signatures, "measure_signature", lambda *_: parse_bounds(["JPY=1"]))
    assert await sign_at_both(sides, tolerating(sides, 50)) == ["proposed", "changed"]
    await send(sides.scene, "broker", report("T3", commission="56950"))
    await send(sides.scene, "investor", file(block("T3")))
    assert instructed(sides.scene) == []
    assert "This version never applies" in await read(sides, "sato")
    for node in (sides.scene.sp1, sides.scene.sp2):
        assert f"mandate/{BROKER}/{INVESTOR}" in node.alarms()
    await audit_all(sides)


async def test_the_reason_for_declining_reaches_only_the_proposer(sides: Sides):
    proposal, broker, reason = await propose(sides), await sign_in(sides.broker, "sato"), "Too <b>wide"
    assert (await ask(sides, "rival", "decline rules", proposal=proposal, reason="x")).status == "changed"
    assert "Give a reason" in (await broker.post("/rules/decline", proposal=proposal, reason=" ")).text
    assert (
        await broker.post("/rules/decline", proposal=proposal, reason=reason)
    ).to == "/rules?result=declined"
    await sides.scene.settled()
    assert "has declined your change" in await read(sides, "tanaka", "/")
    assert html.escape(reason) in await read(sides, "tanaka")
    assert html.escape(reason) in await read(sides, "sato", "/audit")
    assert "/rules#" not in await read(sides, "sato", "/")
    assert not (await ask(sides, "rival", "read rule notes", positions=range(10_000))).more
    assert reason.encode() not in sides.scene.sp3.bytes_on_disk()


async def test_the_review_of_a_future_tariff_offers_signing(sides: Sides):
    await grant(sides, future_tariffs=True)
    browser, editor = await sign_in(sides.manager, "tanaka"), f"/rules/tariffs/{BROKER}"
    form = {"do": "review", "1.row": "tariff", "1.rate": "8 bp", "version": "2"}
    for charge in ("commission", "consumption_tax"):
        form |= {f"{charge}.level": "fund", f"{charge}.rounding": "down"}
    form |= {
        f"agreeing.{one}": "off" for one in ("auto_affirm", "confirm_by_calculation", "confirm_by_acceptance")
    }
    past = await browser.post(editor, **form, since=str(SINCE - timedelta(days=60)))
    assert "cannot change the tariff" in past.text
    mistyped = await browser.post(editor, **form | {"1.rate": "8%"}, since=str(SINCE))
    assert "that staff may sign" in mistyped.text
    assert (
        "that staff may sign"
        not in (await browser.post(editor, **form | {"1.rate": "3%"}, since=str(SINCE))).text
    )
    review = await browser.post(editor, **form, since=str(SINCE))
    [document] = re.findall('name="document" value="(.*?)"', review.text)
    refused = await ask(
        sides, "tanaka", "sign rules", document=html.unescape(document).replace("0.0008", "0.08")
    )
    assert (refused.status, "that staff may sign" in refused.more["reason"]) == ("changed", True)
    assert await sign_at_both(sides, html.unescape(document)) == ["proposed", "done"]


@pytest.mark.parametrize(("first", "second", "answered"), [([0], [1], []), ([0, 1], [1], [1])])
async def test_a_trade_counts_as_not_instructed_only_if_both_people_say_so(sides, first, second, answered):
    await grant(sides, "JPY=1")
    trades = sorted(set(re.findall(r'href="/trades/([^?"#/]+)', await read(sides, "tanaka", "/"))))
    first, second, answered = ([trades[number] for number in ticks] for ticks in (first, second, answered))
    signed = await ask(sides, "tanaka", "sign rules", document=tolerating(sides, 1), not_instructed=first)
    assert not sides.scene.sp1.desk.get_rules(), "the counterparty cannot read a draft"
    await ask(sides, "suzuki", "answer rules", id=signed.more["id"], approve=True, not_instructed=second)
    rows = sides.scene.sp2.rows("SELECT deed ->> 'trade' FROM deed WHERE deed ->> 'act' = ?", ADVANCE_ANSWER)
    assert [trade for (trade,) in rows] == answered
