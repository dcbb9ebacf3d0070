"""New rules agree open trades at two providers, and each firm says whether it has instructed a late one."""

import re
from types import SimpleNamespace

import pytest
from scenes.messages import messages as samples
from scenes.nodes.api_routes import call_operation
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.page.acting_firms import firms
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_users import person
from scenes.trading.amended_trades import (
    AUTOMATIC,
    NEAR,
    WITH_BANK,
    answer,
    cancel,
    figures,
    notice,
    report,
    state,
)
from scenes.trading.calculated_trades import delivered
from scenes.trading.corrected_tariffs import AT_10, Case, case, nets, plain, scene
from scenes.trading.late_trades import (
    KEEP,
    SEND,
    YESTERDAY,
    agree_by_rules,
    agree_late,
    approve,
    count_results,
    decided,
    expect,
    items,
    open_breaks,
    sign,
)

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["case", "firms", "scene"]
PLAN = {}
REBOOKED = ["56992623", "28496311"]  # 20,000 and 10,000 at 2,846.5, with 0.1 % and its tax


async def test_before_the_deadline_new_rules_instruct_at_once_and_leave_a_real_break(case, scene, firms):
    wrong = Case(scene, firms)
    await open_breaks(wrong, commission=57000)
    await open_breaks(case)
    await agree_by_rules(case)
    assert list(map(nets, await case.read_custodians())) == [AT_10, AT_10]
    assert (count_results(case), count_results(wrong)) == ([2, 2], [1, 1])
    assert (await items(case, BROKER), firms[BROKER].status(wrong.name)) == ([], "MISM")


async def test_both_firms_systems_get_the_new_status(case):
    await sign(case, {})
    await case.scene.sp1.arrives("broker", samples.report("OR"))
    await case.scene.sp2.arrives(
        "investor", samples.file(samples.block("AR", order="OR", commission="56913"))
    )
    await case.scene.settled()
    case.name, sent = case.firms[BROKER].trade("OR").trade, {BROKER: "OR", INVESTOR: "AR"}
    assert [firm.last_answer(sent[lei])[0] for lei, firm in case.firms.items()] == ["funds_mismatched"] * 2
    await agree_by_rules(case)
    assert [firm.last_answer(sent[lei])[0] for lei, firm in case.firms.items()] == ["within_tolerance"] * 2


async def test_a_signed_tariff_sends_a_waiting_broker_its_confirmations(case):
    await sign(case, {})
    stated = state("manager", "instruction", case.allocated, case.funds, **case.terms)
    await case.play(stated, notice(case.sent, **case.terms))
    case.name, before = case.firms[BROKER].trade(case.sent).trade, len(delivered(case.scene, "broker"))
    await case.read_custodians()
    await agree_by_rules(case, rules=AUTOMATIC)
    sent = "".join(one for one in delivered(case.scene, "broker")[before:] if "|35=AK|" in one)
    assert re.findall(r"\|118=(\d+)", sent)[-2:] == AT_10


async def test_each_firm_answers_for_its_own_custodian(case):
    await agree_late(case)
    for lei in case.firms:
        [item] = await items(case, lei)
        assert item["title"]["en"].startswith("New rules agreed this trade after its last deadline")
    assert await case.firms[BROKER].press(case.name, SEND) == "done"
    await expect(case, BROKER, AT_10)
    assert (len(await items(case, BROKER)), len(await items(case, INVESTOR))) == (0, 1)
    offered = (await case.firms[INVESTOR].api("GET", case.name))["further_acts"]
    name = next(one["name"] for one in offered if one["act"] == "not_instructed")
    with case.firms[INVESTOR].requiring("not_instructed"):
        await case.firms[INVESTOR].api("POST", case.name, {"act": name})
    assert await case.read_custodians() == [[], []]
    await approve(case, INVESTOR)
    await expect(case, INVESTOR, AT_10)


async def test_nothing_is_sent_for_a_trade_instructed_by_hand_even_after_a_change(case):
    await agree_late(case)
    firm = case.firms[BROKER]
    buttons = (await firm.open(case.name))[1]
    await firm.send(buttons[KEEP])
    await firm.send(buttons[SEND])  # a colleague's, before the ledger has the first
    await expect(case, BROKER, [])
    assert "instructed this trade itself" in plain((await firm.open(case.name))[0])
    assert await items(case, BROKER) == []

    funds = [f"{case.funds[0]} commission=0", "Q59 10000"]
    await case.play(report("C1", funds, replaces=case.sent, **case.terms), answer("manager", "C1"))
    [item] = await items(case, BROKER)
    assert "handled by hand" in item["title"]["en"]
    assert await firm.press(case.name, "The custodian has cancelled them") == "proposed"
    await approve(case, BROKER)
    await expect(case, BROKER, [])
    assert firm.node.rows("SELECT COUNT(*) FROM instruction WHERE trade = ?", case.name) == [(4,)]


async def test_a_repetition_of_a_trade_instructed_by_hand_is_held(case):
    await agree_late(
        case, trade_date="2026-11-18"
    )  # on a day of its own, or later tests' messages would join it
    await case.firms[BROKER].press(case.name, KEEP)
    await decided(case, BROKER)
    affirmation = figures("unused")._replace(
        messages=[{"affirmation": "A1", "answers": "AGAIN", "affirmed": True}]
    )
    await case.play(report("AGAIN", case.funds, **case.terms | {"links": {}}), affirmation)
    assert (case.firms[BROKER].status("AGAIN"), await case.read_custodians()) == ("MAGR", [[], []])


async def test_an_amendment_does_not_end_the_question(case):
    await agree_late(case)
    funds = [f"{case.funds[0]} commission=0", case.funds[1]]
    await case.play(report("C2", funds, replaces=case.sent, **case.terms), answer("manager", "C2"))
    assert await case.read_custodians() == [[], []]
    assert await case.firms[INVESTOR].press(case.name, SEND) == "done"
    await expect(case, INVESTOR, ["56910000", AT_10[1]])


async def test_a_cancellation_leaves_a_reminder_for_a_firm_that_has_not_answered(case):
    await agree_late(case)
    await case.firms[INVESTOR].press(case.name, SEND)
    await expect(case, INVESTOR, AT_10)
    await case.play(cancel("broker", case.sent), answer("manager", f"X{case.sent}"))
    [item] = await items(case, BROKER)
    assert item["title"]["en"].startswith("This trade was cancelled before you said")
    assert item["title"] not in [one["title"] for one in await items(case, INVESTOR)]
    await case.firms[BROKER].clerk.post("/dismiss", item=item["key"], back="/", reason="Nobody has faxed it")
    await case.scene.settled()
    assert await items(case, BROKER) == []
    await case.read_custodians()


async def rebook(case, funds, order):
    """Cancel a trade, and agree another at a price that is one yen higher."""
    await case.play(cancel("broker", case.sent), answer("manager", f"X{case.sent}"))
    assert case.firms[BROKER].status(case.name) == "CANA"
    case.sent += "n"
    terms = case.terms | {"price": "2846.5", "links": {"client_order": order}}
    await case.play(figures(f"J{case.sent}", funds, **terms), report(case.sent, funds, **terms))
    case.name = case.firms[BROKER].trade(case.sent).trade


@pytest.mark.parametrize("kept", ["funds", "order", "nothing"])
async def test_a_rebooking_inherits_the_unanswered_question(case, scene, firms, kept):
    await agree_late(case)
    funds = case.funds if kept == "funds" else Case(scene, firms).funds
    await rebook(case, funds, case.terms["links"]["client_order"] + "n" * (kept != "order"))
    if kept == "nothing":
        assert list(map(nets, await case.read_custodians())) == [REBOOKED, REBOOKED]
        return
    assert await case.read_custodians() == [[], []]
    for lei, firm in case.firms.items():
        [item] = await items(case, lei)
        assert item["title"]["en"].startswith("This trade may rebook a cancelled late trade")
        assert await firm.press(case.name, SEND) == "done"
        await expect(case, lei, REBOOKED)


async def test_a_rebooking_waits_only_at_the_firm_that_has_instructed_by_hand(case):
    await agree_late(case)
    old = case.name
    await case.firms[BROKER].press(old, KEEP)
    await case.firms[INVESTOR].press(old, SEND)
    await decided(case, INVESTOR)
    await case.read_custodians()
    await rebook(case, case.funds, case.terms["links"]["client_order"])
    for lei, firm in case.firms.items():
        assert await firm.press(old, "The custodian has cancelled them") == "proposed"
        await approve(SimpleNamespace(firms=case.firms, scene=case.scene, name=old), lei)
    await decided(case, INVESTOR)
    assert [nets(one for one in texts if ":23G:NEWM" in one) for texts in await case.read_custodians()] == [
        [],
        REBOOKED,
    ]
    assert await case.firms[BROKER].press(case.name, SEND) == "done"
    await expect(case, BROKER, REBOOKED)


async def test_the_days_summary_lists_a_late_trade_once(case, scene, firms):
    await open_breaks(
        Case(scene, firms), commission=57000
    )  # today's, so that the late trade is of another day
    await agree_late(case)
    firm = case.firms[BROKER]
    today = await call_operation(firm.node, "get_today", person("system", BROKER).rights)
    assert today["day"] != YESTERDAY["trade_date"]
    assert case.name in [row["trade"] for one in today["settlement"] for row in one["rows"]]
    assert not [one for one in today["queued"] if one["title"]["en"].startswith("New rules")]


async def test_the_api_answers_in_bulk(case, scene, firms):
    second = Case(scene, firms)
    await agree_late(case, second)
    for lei, action, amounts in ((BROKER, "not_instructed", AT_10), (INVESTOR, "instructed_by_hand", [])):
        asked = {"action": action, "trades": [case.name, second.name]}
        included = (await firms[lei].bulk_api("review", asked))["included"]
        await firms[lei].bulk_api("act", {"acts": {one["trade"]: one["name"] for one in included}})
        await decided(second, lei)
        await expect(case, lei, sorted(amounts * 2, reverse=True))
        assert [one["why"] for one in (await firms[lei].bulk_api("review", asked))["excluded"]] == [
            "not_late"
        ] * 2


async def test_rules_that_drop_the_trust_bank_are_guarded_too(case):
    await open_breaks(case, rules=WITH_BANK, **YESTERDAY)
    await agree_by_rules(case, rules=NEAR | WITH_BANK, status="PEND")
    await agree_by_rules(case)
    assert await case.read_custodians() == [[], []]
    assert await case.firms[BROKER].press(case.name, SEND) == "done"
    await expect(case, BROKER, AT_10)


async def test_a_firms_own_late_correction_is_instructed_without_a_question(case):
    await open_breaks(case, **YESTERDAY)
    await case.play(report("C3", case.funds, replaces=case.sent, **case.terms))
    assert list(map(nets, await case.read_custodians())) == [AT_10, AT_10]


async def test_the_queue_answers_in_bulk_in_a_browser(case, scene, firms, tmp_path):
    second = Case(scene, firms)
    await agree_late(case, second)
    async with chromium() as browser, signed_in(browser, firms[INVESTOR].page, "tanaka") as tab:
        for language, button in (("ja", "未指図"), ("en", "Not instructed yet")):
            await tab.goto(f"/language/{language}")
            await tab.goto(f"/trades/{case.name}")
            assert await barriers(tab) == []
            await tab.screenshot(path=tmp_path / f"trade-{language}.png", full_page=True)
            await tab.goto("/")
            for one in (case, second):
                key = (await items(one, INVESTOR))[0]["key"]
                await tab.locator(f"[name=item][value={key}]").check()
            await tab.screenshot(path=tmp_path / f"queue-{language}.png", full_page=True)
            async with tab.expect_navigation():
                await tab.locator("#bulk").get_by_role("button", name=button).click()
            await tab.screenshot(path=tmp_path / f"review-{language}.png", full_page=True)
        async with tab.expect_navigation():
            await tab.get_by_role("button", name=re.compile("Send the instructions")).click()
    await decided(second, INVESTOR)
    await expect(case, INVESTOR, sorted(AT_10 * 2, reverse=True))
