"""A tariff is corrected while a trade is open, and nobody is led to the old rate unawares.

The correction is from 10 basis points to 5 for the first fund and 8 for the second. Their commissions fall
from 56,910 and 28,455 to 28,455 and 22,764 yen, and with tax the funds pay 31,301 + 6,260 = 37,561 yen less.
"""

import re
from contextlib import closing
from datetime import date
from html import unescape

import pytest
from guest_provider import first_form
from playwright.async_api import expect
from scenes.messages import messages as samples
from scenes.nodes.api_routes import call_operation
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import until
from scenes.page.acting_firms import firms
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_users import person
from scenes.trading.amended_trades import answer, cancel, figures, notice, report, single
from scenes.trading.corrected_tariffs import AT_8, AT_10, case, nets, owed, plain, scene

from adapters.clock import current_time
from node.reporting.breaks.day_summary import explain_trade
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["case", "firms", "scene"]
PLAN = {}
CORRECTED, USE_TARIFF = ["56941300", AT_8[1]], "Use the tariff&#39;s amounts"
WARNING = "These amounts charge the funds 37,561 yen more than the signed tariff."
BOTH_DEPART = "both sides depart from the signed tariff"
LISTED = [("recalculation", ["-31301", "-6260"])] * 2


def with_commissions(case, *amounts):
    return [f"{fund} commission={one}" for fund, one in zip(case.funds, amounts, strict=True)]


def is_ticked(review):
    [attributes] = re.findall(r'name="chosen" ([^>]*)', review)
    return " checked" in attributes


async def correct(case):
    await case.sign("0.0008", {"funds": [case.funds[0].split()[0]], "bands": [{"rate": "0.0005"}]})


async def open_break(case, broker=(56910, 28455), manager=(56911, 28455)):
    """Leave a trade open at 10 basis points, by default by one yen of the first fund's commission."""
    await case.sign("0.001")
    await case.play(
        report(case.sent, with_commissions(case, *broker), **case.terms),
        figures(case.allocated, with_commissions(case, *manager), **case.terms),
    )
    case.name = case.firms[BROKER].trade(case.sent).trade
    await case.read_custodians()


async def read_page(case, lei):
    return plain((await case.firms[lei].open(case.name))[0])


async def find_item(case, lei):
    queue = await call_operation(case.firms[lei].node, "get_queue", person("system", lei).rights)
    return next((one for one in queue["items"] if one["key"] == case.name), None)


@pytest.mark.parametrize("is_corrected", [True, False])
async def test_send_warns_of_a_prefilled_commission_that_is_outdated(case, is_corrected):
    await open_break(case)
    if is_corrected:
        await correct(case)
    clerk = case.firms[INVESTOR].clerk
    page = (await clerk.get(f"/send?trade={case.name}")).text
    [lines] = re.findall("<textarea.*?>(.*)</textarea>", page, re.DOTALL)
    path, form = first_form(page, "lines")
    preview = plain((await clerk.get((await clerk.post(path, **form, lines=unescape(lines))).to)).text)
    assert "56,972,601" in preview
    warnings = re.findall(r"commission (\S+) JPY; the signed tariff gives (\S+) JPY", preview)
    assert warnings == [("56,910", "28,455"), ("28,455", "22,764")] * is_corrected


async def test_both_sides_are_led_to_the_corrected_tariff(case):
    await open_break(case)
    manager, broker = case.firms[INVESTOR], case.firms[BROKER]
    assert "Press “Accept these figures”" in await read_page(case, INVESTOR)
    assert await find_item(case, BROKER) is None
    await correct(case)
    for lei in case.firms:
        assert BOTH_DEPART in (await find_item(case, lei))["title"]["en"]
        assert "Press “Use the tariff's amounts”" in await read_page(case, lei)
    page = await read_page(case, INVESTOR)
    assert WARNING in page
    assert "commission 28,455; the tariff gives 22,764" in page  # this fund is matched already
    offered = await manager.api("GET", case.name)
    assert [(one["act"], one["rule_breaches"]) for one in offered["acts"]] == [("accept", ["commission"])]
    assert [one["rule_breaches"] for one in offered["further_acts"] if one["act"] == "correct"] == [[]]
    review = (await manager.clerk.post("/bulk", action="accept", trade=case.name)).text
    assert (WARNING in plain(review), is_ticked(review)) == (True, False)

    await manager.press(case.name, USE_TARIFF)
    assert await case.read_custodians() == [[], []]
    assert WARNING in await read_page(case, INVESTOR)
    page = await read_page(case, BROKER)
    assert ("Press “Accept these figures”" in page, "signed tariff" in page) == (True, False)
    await broker.press(case.name, "Accept these figures")
    assert list(map(nets, await case.read_custodians())) == [CORRECTED, CORRECTED]
    assert await case.items() == [None, None]


async def test_accepting_the_old_rate_is_listed_at_both_firms_until_it_is_recalculated(case):
    await open_break(case)
    await correct(case)
    assert await case.items() == [None, None]
    await case.firms[INVESTOR].press(case.name, "Accept these figures")
    assert list(map(nets, await case.read_custodians())) == [AT_10, AT_10]
    await case.scene.sp2.stop()
    await case.scene.sp2.start()
    await case.scene.settled()
    assert owed(await case.items()) == LISTED
    assert "The corrected rules give other amounts" in await read_page(case, INVESTOR)
    await case.bulk(BROKER, "recalculate")
    await case.bulk(INVESTOR, "consent")
    assert list(map(nets, await case.confirm_cancellations())) == [CORRECTED, CORRECTED]
    assert await case.items() == [None, None]

    waived = report("FREE", with_commissions(case, 0, 22764), replaces=case.sent, **case.terms)
    await case.play(waived)
    assert "31,300 yen less than the signed tariff" in await read_page(case, INVESTOR)
    await case.play(answer("manager", "FREE"))
    assert case.firms[BROKER].status(case.name) == "MAGR"
    assert await case.items() == [None, None]  # that amendment is deliberate


@pytest.mark.parametrize("is_open_at_correction", [True, False])
async def test_systems_that_keep_the_old_rate(case, is_open_at_correction):
    order = f"O{case.sent}"
    await case.sign("0.001" if is_open_at_correction else "0.0008")
    await case.scene.sp1.arrives("broker", samples.report(order))
    await case.scene.settled()
    await case.sign("0.0008")
    case.name = case.firms[BROKER].trade(order).trade
    assert await case.items() == [None, None]
    await case.scene.sp2.arrives("investor", samples.file(samples.block(f"A{order}", order=order)))
    await case.scene.settled()
    assert case.firms[BROKER].status(case.name) == "MAGR"
    items = await case.items()
    if is_open_at_correction:
        assert owed(items) == [("recalculation", ["-12521", "-6260"])] * 2
    else:
        assert items == [None, None]


async def test_a_trade_is_still_listed_if_its_first_side_is_cancelled_and_sent_anew(case):
    await open_break(case, broker=(56911, 28455), manager=(56910, 28455))
    await correct(case)
    assert await case.items() == [None, None]
    await case.play(cancel("broker", case.sent), report("ANEW", case.funds, **case.terms))
    case.name = case.firms[BROKER].trade("ANEW").trade
    assert owed(await case.items()) == LISTED


async def test_a_correction_turns_the_blame_round_even_in_a_cached_queue(case):
    await open_break(case, manager=(28455, 22764))
    node, reader = case.scene.sp1, WorkQueueReader(BROKER)

    def read_titles():
        with closing(node.reading()) as connection, TradeIndex(node.folder) as index:
            view = StoreReader(node.settings, node.network, connection, node.desk.get_rules)
            items = reader.read(view, index, current_time(), 60).items
        return [one.title.en for one in items if one.key == case.name]

    assert read_titles() == []
    await correct(case)
    assert "your amounts depart from the corrected tariff" in read_titles()[0]
    assert await find_item(case, INVESTOR) is None
    assert WARNING in await read_page(case, INVESTOR)
    with closing(node.reading()) as connection:  # like a command, which cannot read signed rules
        why = explain_trade(
            StoreReader(node.settings, node.network, connection), INVESTOR, case.name, current_time()
        )
    assert ("the rules have changed" in why.reason.en, why.rows) == (True, ())
    await case.bulk(BROKER, "accept")  # it is ticked, although the last result blames these figures
    assert list(map(nets, await case.read_custodians())) == [CORRECTED, CORRECTED]


async def test_both_sides_may_depart_without_a_correction(case):
    await open_break(case, broker=(60000, 28455), manager=(60001, 28455))
    assert BOTH_DEPART in await read_page(case, BROKER)
    assert (
        "recalculate"
        in re.search(
            rf'value="{case.name}" data-for="([^"]*)', (await case.firms[BROKER].clerk.get("/")).text
        )[1]
    )
    await case.bulk(BROKER, "recalculate")
    await case.bulk(INVESTOR, "accept")
    assert list(map(nets, await case.read_custodians())) == [AT_10, AT_10]


async def test_a_tariff_for_later_trades_changes_nothing(case):
    await open_break(case)
    await case.sign("0.0005", since=date(2026, 12, 30))
    page = await read_page(case, INVESTOR)
    assert ("Press “Accept these figures”" in page, "signed tariff" in page) == (True, False)
    await case.firms[INVESTOR].press(case.name, "Accept these figures")
    assert (case.firms[BROKER].status(case.name), await case.items()) == ("MAGR", [None, None])


async def test_an_affirmation_and_its_approval_warn(case):
    await case.sign("0.001")
    await case.play(report(case.sent, case.funds, **case.terms))
    case.name, firm = case.firms[BROKER].trade(case.sent).trade, case.firms[INVESTOR]
    await correct(case)
    page = await read_page(case, INVESTOR)
    assert (WARNING in page, "Ask for a correction" in page) == (True, True)
    assert WARNING in plain((await firm.clerk.post("/bulk", action="affirm", trade=case.name)).text)
    with firm.requiring("affirm"):
        await firm.press(case.name, "Affirm")
        assert WARNING in plain((await firm.approver.get(f"/trades/{case.name}")).text)
        review = (await firm.approver.post("/bulk", action="approve", trade=case.name)).text
        assert (WARNING in plain(review), is_ticked(review)) == (True, False)


async def test_the_tariffs_amounts_need_approval_and_agree_with_a_calculated_broker(case):
    await case.sign("0.001")
    await case.read_custodians()
    stated = figures(case.allocated, with_commissions(case, 56911, 28455), **case.terms)
    await case.play(notice(case.sent, **case.terms), stated)
    case.name, firm = case.firms[BROKER].trade(case.sent).trade, case.firms[INVESTOR]
    await correct(case)
    # The broker's calculated amounts follow the correction at once, so the break is diagnosed anew.
    await until(lambda: firm.trade(case.name).funds_matched == 0)
    assert "your figure does not follow the agreed rules" in await read_page(case, INVESTOR)
    with firm.requiring("correct"):
        await firm.press(case.name, USE_TARIFF)
        assert firm.status(case.name) == "MISM"
        review = (await firm.approver.post("/bulk", action="approve", trade=case.name)).text
        assert is_ticked(review)
        await firm.approver.post(
            "/bulk/send", action="approve", chosen=re.search(r'"chosen" value="([^"]+)', review)[1]
        )
    await case.scene.settled()
    assert list(map(nets, await case.read_custodians())) == [CORRECTED, CORRECTED]


@pytest.mark.parametrize("style", ["allocation", "report", "single"])
async def test_the_sender_of_a_one_sided_trade_is_led_to_the_corrected_tariff(case, style):
    await case.sign("0.001")
    await case.read_custodians()
    terms, both = case.terms, with_commissions(case, 28455, 22764)
    lei, first, rest = {
        "allocation": (
            INVESTOR,
            figures(case.sent, case.funds, **terms),
            [report("B" + case.sent, both, **terms)],
        ),
        "report": (BROKER, report(case.sent, case.funds, **terms), [figures(case.allocated, both, **terms)]),
        "single": (
            BROKER,
            single(case.sent, case.funds[0], **terms),
            [single("B" + case.sent, both[1], **terms), figures(case.allocated, both, **terms)],
        ),
    }[style]
    await case.play(first)
    firm = case.firms[lei]
    case.name = firm.trade(case.sent).trade
    assert "signed tariff" not in await read_page(case, lei)
    await correct(case)
    assert "Your amounts depart from the signed tariff." in await read_page(case, lei)
    assert "correct" in [one["act"] for one in (await firm.api("GET", case.name))["further_acts"]]
    await firm.press(case.name, USE_TARIFF)
    assert "signed tariff" not in await read_page(case, lei)
    await case.play(*rest)
    assert list(map(nets, await case.read_custodians())) == [CORRECTED, CORRECTED]
    assert await case.items() == [None, None]


async def test_an_allocation_is_not_blamed_before_the_broker_states_the_order_format(case):
    await case.sign("0.0008", {"order_format": "algorithmic", "bands": [{"rate": "0.001"}]})
    await case.play(figures(case.allocated, case.funds, **case.terms))
    case.name = case.firms[INVESTOR].trade(case.allocated).trade
    assert "signed tariff" not in await read_page(case, INVESTOR)
    await case.play(cancel("manager", case.allocated))


async def test_a_near_match_does_not_hide_the_tariff_from_the_sender(case):
    await case.sign("0.001")
    other = case.terms | {"links": {"client_order": "OTHER"}}
    await case.play(report(case.sent, case.funds, **case.terms), figures(case.allocated, case.funds, **other))
    case.name = case.firms[BROKER].trade(case.sent).trade
    await correct(case)
    assert case.firms[INVESTOR].trade(case.allocated).trade != case.name
    assert "Your amounts depart from the signed tariff." in await read_page(case, BROKER)
    await case.play(cancel("broker", case.sent), cancel("manager", case.allocated))


async def test_a_single_confirmation_is_checked(case):
    await case.sign("0.0008")
    await case.play(single(case.sent, case.funds[0], **case.terms))
    case.name = case.firms[BROKER].trade(case.sent).trade
    assert "commission 56,910; the tariff gives 45,528" in await read_page(case, INVESTOR)


async def test_typed_figures_and_an_amendment_of_the_price_warn(case):
    await open_break(case)
    await correct(case)
    firm, fund = case.firms[INVESTOR], case.funds[0].split()[0]
    offered = await firm.api("GET", case.name)
    [field] = (one["field"] for one in offered["figures"] if f"{fund}/0/commission" in one["field"])
    typed = await firm.clerk.post(f"/trades/{case.name}/check", seen=str(offered["seen"]), **{field: "56910"})
    assert WARNING in typed.text
    await firm.press(case.name, "Accept these figures")
    await case.play(report("PRICE", case.funds, replaces=case.sent, **case.terms | {"price": "3000"}))
    assert "commission 60,000; the tariff gives 30,000" in await read_page(case, INVESTOR)
    await firm.press(case.name, "Consent")
    assert owed(await case.items()) == [("recalculation", ["-33000", "-6600"])] * 2


async def test_the_page_in_a_browser(case, tmp_path):
    await open_break(case)
    await correct(case)
    async with chromium() as browser, signed_in(browser, case.firms[INVESTOR].page, "tanaka") as tab:

        async def look(step, english, japanese):
            for language, text in (("ja", japanese), ("en", english)):
                await tab.goto(f"/language/{language}")
                await tab.goto(f"/trades/{case.name}")
                await expect(tab.locator(".why")).to_contain_text(text)
                assert await barriers(tab) == []
                await tab.screenshot(path=tmp_path / f"{step}-{language}.png", full_page=True)

        await look("before", BOTH_DEPART, "双方の金額が署名済みの料率表と不一致")
        await expect(tab.locator("button.main:visible", has_text=re.compile("tariff|Accept"))).to_have_text(
            "Use the tariff's amounts"
        )
        accept = tab.locator("form", has_text=WARNING).get_by_role("button")
        async with tab.expect_navigation():
            await accept.click()
        await case.scene.settled()
        await look("after", "The corrected rules give other amounts", "訂正後のルールでは金額が変わります")
    assert owed(await case.items()) == LISTED
