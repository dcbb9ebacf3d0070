"""Every cause with two values fills Today's columns, and corrected rules have totals."""

import re
from datetime import timedelta
from html import unescape

import pytest
from playwright.async_api import expect
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.page.acting_firms import firms
from scenes.page.chromium import barriers, browser, signed_in
from scenes.settlement.settlement_views import confirmation
from scenes.trading.amended_trades import figures, notice, report
from scenes.trading.corrected_tariffs import AT_10, Case, case, plain, scene

from node.reporting.breaks.base.queue_models import QueueCause, QueueItem, RevisedFund
from node.web.page.queue.queue_columns import total_revisions
from node.web.page.shell.renderer import get_translator

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["browser", "case", "firms", "scene"]


async def read_cells(case, lei, query=""):
    """Return Yours, Theirs, Difference and Value of a trade's row."""
    firm = case.firms[lei]
    await firm.page.look()
    rows = (await firm.clerk.get(f"/?{query}")).text.split("<tr ")
    row = next((one for one in rows if re.search(f">({case.sent}|{case.allocated})<", one)), "")
    return [unescape(re.sub("<[^>]+>", "", one)) for one in re.findall('<td class="n .*?</td>', row)]


async def test_recalculations_have_a_total_that_follows_the_ticks(case, browser):
    other, firm = Case(case.scene, case.firms), case.firms[INVESTOR]
    await other.agree()
    await case.agree()
    assert (await read_cells(case, INVESTOR))[:3] == ["85,458,901 agreed", "85,440,120 corrected", "−18,781"]
    async with signed_in(browser, firm.page, "tanaka") as tab:
        for one in (case, other):
            await tab.check(f'input[value="{one.name}"]')
        await expect(tab.locator(".queue-totals")).to_contain_text("Funds would gain")
        assert await barriers(tab) == []
        await tab.click("#bulk [value=recalculate]")
        await expect(tab.locator(".totals td")).to_have_text(["2", "170,880,240", "0", "+37,562"])
        await expect(tab.locator(".changes li").first).to_be_hidden()
        await tab.locator("[name=chosen]").first.uncheck()
        await expect(tab.locator(".totals td")).to_have_text(["1", "85,440,120", "0", "+18,781"])
    await case.bulk(INVESTOR, "recalculate")
    agreed, asked = "85,458,901 agreed", "85,440,120 requested"
    assert (await read_cells(case, BROKER, "cause=consent"))[:3] == [agreed, asked, "−18,781"]
    assert (await read_cells(case, INVESTOR, "tab=them"))[:3] == [asked, agreed, "+18,781"]


async def test_a_consent_does_not_show_an_unstated_gross_amount_as_removed(case):
    await case.sign("0.001")
    stated = figures(case.allocated, case.funds, **case.terms)
    await case.play(stated, notice(case.sent, **case.terms))
    await case.play(
        figures(
            "LESS",
            [f"{one} commission=0 gross=none" for one in case.funds],
            replaces=case.allocated,
            **case.terms,
        )
    )
    case.name = case.firms[BROKER].trade(case.sent).trade
    review = plain((await case.firms[BROKER].clerk.post("/bulk", action="consent", trade=case.name)).text)
    assert ("56,910 → 0" in " ".join(review.split()), "Gross amount" in review) == (True, False)


async def test_a_debt_is_worth_itself_and_a_custodians_amount_is_compared(case):
    await case.agree()
    [text] = (one for one in case.first[1] if AT_10[0] in one)
    reference, account = (re.search(rf"{tag}//(\S+)", text)[1] for tag in ("SEME", "SAFE"))
    await case.scene.sp2.arrives("custodian", confirmation(reference, 20_000, 56_982_601, account))
    await case.scene.settled()
    cells = await read_cells(case, INVESTOR, "cause=settlement")
    assert cells[:3] == ["56,972,601 JPY instructed", "56,982,601 JPY custodian", "+10,000"]
    cells = await read_cells(case, INVESTOR, "cause=owed")
    assert cells == ["85,458,901 settled", "85,440,120 corrected", "−18,781", "18,781 JPY"]
    today = plain((await case.firms[INVESTOR].clerk.get("/")).text)
    assert "Amounts owed (1) Funds are owed 18,781 yen." in today
    assert (await case.items())[1]["amount"] == "85365000"  # the API's is still the trade's


async def test_a_request_shows_its_term_and_a_cancellation_its_quantity(case):
    await case.agree("calculated", corrected_to=None)
    await case.play(notice("DEARER", replaces=case.sent, **case.terms | {"price": "2846"}))
    assert (await read_cells(case, INVESTOR))[:3] == ["2,845.5 agreed", "2,846 requested", "+0.5"]
    review = await case.firms[INVESTOR].clerk.post("/bulk", action="consent", trade=case.name)
    assert "Change in the funds" not in review.text  # the request has no amounts
    await case.bulk(INVESTOR, "refuse")
    await case.bulk(BROKER, "withdraw")
    assert (await read_cells(case, INVESTOR))[:3] == ["30,000", "none", "−30,000"]


async def test_an_overdue_counterparty_has_the_columns_of_its_break(case):
    await case.sign("0.001", since=(day := case.scene.sp1.today - timedelta(days=2)))
    terms = case.terms | {"trade_date": str(day)}
    await case.play(figures(case.allocated, case.funds, **terms))
    assert (await read_cells(case, INVESTOR, "cause=overdue"))[:3] == ["30,000", "none", "−30,000"]
    assert (await read_cells(case, BROKER))[:3] == ["none", "30,000", "+30,000"]
    await case.play(report(case.sent, [f"{case.funds[0]} commission=57000", case.funds[1]], **terms))
    assert (await read_cells(case, INVESTOR, "cause=overdue"))[:3] == ["56,910", "57,000", "+90"]


async def test_totals_set_off_neither_funds_nor_currencies():
    funds = [
        RevisedFund(account="F", agreed_net="0", revised_net=owed, owed=owed, currency=currency)
        for owed, currency in (("5", "JPY"), ("-7", "JPY"), ("-0.1", "GBP"), ("-0.2", "GBP"))
    ]
    item = QueueItem.model_construct(cause=QueueCause.OWED, trade="T", revised_funds=funds)
    [found] = total_revisions([item], get_translator("en"))
    assert found.text == "Funds owe 5 yen. Funds are owed 0.30 GBP, 7 yen."
