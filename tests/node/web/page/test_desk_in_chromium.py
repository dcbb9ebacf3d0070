"""A clerk of a desk with 30 firms works through their queue in a browser, with one sign-in."""

import re

from playwright.async_api import expect
from scenes.messages.messages import report
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL
from scenes.page.chromium import barriers, chromium
from scenes.page.served_firms import SONY, provider


async def prepare(sp):
    """Give Rival a hold, Investor a break, and Broker a proposal."""
    await sp.grant(*sp.firms)
    await sp.trade(RIVAL, "FIRST", commission="56910")
    await sp.node.arrives("broker", report("HOLD-B", order="FIRST", investor="RIVLJPJT"))
    await sp.settled()
    # The manager affirms a second confirmation of its order, so that may be a duplicate.
    await sp.press("tanaka.r", next(iter((await sp.buttons("tanaka.r", RIVAL, "HOLD-B")).values())))
    await sp.trade(INVESTOR, "BREAK")
    await sp.trade(INVESTOR, "WAITS", **SONY)
    sp.require_approval(BROKER)
    await sp.press("tanaka.b", (await sp.buttons("tanaka.b", BROKER, "WAITS-B"))["Accept these figures"])


async def test_a_clerk_clears_a_break_a_hold_and_an_approval_at_three_firms(tmp_path):
    async with provider(tmp_path, managers=29, agreeing=OPEN_FIGURES) as sp, chromium() as browser:
        await prepare(sp)
        instructed = len(sp.node.link.to("custodian"))

        window = {"base_url": f"http://127.0.0.1:{sp.page.port}", "viewport": {"width": 1366, "height": 768}}
        tab, complaints = await (await browser.new_context(**window)).new_page(), []
        tab.on("pageerror", complaints.append)
        await tab.goto(f"/sign-in/{sp.page.sign_ins.create_link('kato')}")
        await tab.wait_for_url("/desk")
        await expect(tab.locator(".desk-firms li")).to_have_count(30)
        assert await barriers(tab) == []
        await tab.get_by_role("combobox", name="Firm").select_option(INVESTOR)
        await expect(tab.locator("tbody td.firm")).to_have_text(["Investor"] * 2)
        assert tab.url.endswith(f"/desk?firm={INVESTOR}")
        await tab.goto("/desk")

        for firm, reference, button in (
            ("Investor", "BREAK-M", "Accept these figures"),
            ("Rival", "HOLD-B", "It is a further trade"),
            ("Broker", "WAITS-B", "Approve and send"),
        ):
            row = tab.locator("tbody tr", has=tab.locator("td.firm", has_text=firm))
            row = row.filter(has_text=reference)
            await row.locator("a.go").click(timeout=5000)
            await expect(tab.locator(".acting")).to_contain_text(f"You are acting for {firm}.")
            async with tab.expect_navigation(url=re.compile("=done")):
                await tab.get_by_role("button", name=button).click()
            await sp.settled()  # this scene's page learns of a change only here
            await expect(tab.get_by_role("button", name=button)).to_have_count(0)
            await tab.locator("#back").click()
            await tab.wait_for_url("/desk")
            await expect(row).to_have_count(0)
        await expect(tab.locator("#headline")).to_have_text("Nothing needs you.")

        await tab.get_by_role("searchbox").fill("7203")
        await tab.keyboard.press("Enter")
        await expect(tab.locator("section h2")).to_contain_text(["Broker", "Investor", "Rival"])
        assert await barriers(tab) == []
        await tab.get_by_role("link", name="Notices").click()
        assert (await barriers(tab), complaints) == ([], [])
    assert (instructed, len(sp.node.link.to("custodian"))) == (2, 4), "each of Rival's trades has two funds"
