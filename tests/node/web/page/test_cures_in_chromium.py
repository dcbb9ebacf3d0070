"""Each person signs the cure of a rounding difference in three clicks, on a laptop or a phone."""

import pytest
from rounding_breaks import grant_five_yen, trade
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import until
from scenes.page.acting_firms import firms
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.trading.corrected_tariffs import nets, scene
from scenes.trading.late_trades import YESTERDAY, decided

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.xdist_group("cures in chromium")]
__all__ = ["firms", "scene"]
PLAN = {}
PHONE = {"viewport": {"width": 390, "height": 844}, "locale": "ja-JP"}


async def click_through(browser, firm, name, button, **window):
    """Take one person from Today to the signature in three clicks, and return the review's text."""
    await firm.scene.settled()
    await firm.page.look()
    async with signed_in(browser, firm.page, name, **window) as tab:
        await tab.locator("#cures li > a").click()
        await tab.locator("[name=not_instructed]").first.check()
        text = await tab.locator("main").inner_text()
        assert await tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
        assert await barriers(tab) == []
        await tab.locator(f"form[action='/rules/{button}'] button.main").click()
        await tab.wait_for_url("**/rules?result=*")
    return text


async def test_twenty_late_trades_go_on_after_three_clicks_each(scene, firms):
    await grant_five_yen(scene, firms)
    real = await trade(scene, firms, 900, apart=2, **YESTERDAY)
    cases = [await trade(scene, firms, 1000 + number, apart=1, **YESTERDAY) for number in range(20)]
    due = [1000 * (1000 + number) + 1001 + 100 for number in range(20)]  # with the broker's commission

    async with chromium() as browser:
        review = await click_through(browser, firms[INVESTOR], "tanaka", "sign")
        await click_through(browser, firms[INVESTOR], "suzuki", "answer", **PHONE)
        await click_through(browser, firms[BROKER], "tanaka", "sign", **PHONE)
        assert await real.read_custodians() == [[], []]
        await click_through(browser, firms[BROKER], "suzuki", "answer")
    assert f"They settle for {sum(due):,} yen. Your own amounts differ by 20 yen" in review
    assert "Each fund's commission may differ by up to 1 JPY." in review
    assert "A fund can lose at most 5 JPY on each allocation." in review
    await until(lambda: all(firm.status(cases[-1].name) == "MAGR" for firm in firms.values()))
    await scene.settled()
    for lei in firms:
        await decided(cases[-1], lei)
    assert [sorted(map(int, nets(one))) for one in await real.read_custodians()] == [due, due]
