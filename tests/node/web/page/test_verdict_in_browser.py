"""A clerk sees uninstructed money in the headline, and never selects a real break among roundings."""

import pytest
from scenes.nodes.api_routes import call_operation
from scenes.nodes.network_setup import INVESTOR
from scenes.page.acting_firms import firms
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_users import person
from scenes.trading.amended_trades import cancel, figures, report
from scenes.trading.corrected_tariffs import Case, scene

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.xdist_group("verdict in a browser")]
__all__ = ["firms", "scene"]
PLAN = {}
WINDOWS = {"en": {}, "ja": {"viewport": {"width": 390, "height": 844}, "locale": "ja-JP"}}


async def send(case, name, price, apart=0):
    """Send 1,000 shares, on which the broker charges `apart` yen more than the manager's 1,000."""
    fund = case.funds[0].split()[0]
    terms = {"quantity": "1000", "price": str(price), "links": {"client_order": f"O{name}"}}
    await case.play(
        figures(f"M-{name}", [f"{fund} 1000 commission=1000"], **terms),
        report(f"B-{name}", [f"{fund} 1000 commission={1000 + apart}"], **terms),
    )


async def test_the_headline_names_the_money_that_waits_for_the_custodian(scene, firms):
    case, prices = Case(scene, firms), (1100, 1200, 1300)
    await send(case, "first", 1000)
    await case.play(cancel("manager", "M-first"), cancel("broker", "B-first"))
    for price in prices:
        await send(case, price, price)
    money = f"{sum(1000 * price + 1000 + 100 for price in prices):,} JPY"
    headlines = {
        "en": f"3 agreed trades are not instructed: {money}.",
        "ja": f"照合済の取引3件が未指図です（{money}）。",
    }
    await firms[INVESTOR].page.look()
    async with chromium() as browser:
        for language, window in WINDOWS.items():
            async with signed_in(browser, firms[INVESTOR].page, "tanaka", **window) as tab:
                assert await tab.locator("#uninstructed").inner_text() == headlines[language]
                assert await tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
                assert await barriers(tab) == []


async def send_breaks(scene, firms):
    """Send twenty roundings and a real break, once for this file. Return the queue's items by reference."""

    async def read():
        queue = await call_operation(firms[INVESTOR].node, "get_queue", person("system", INVESTOR).rights)
        return {item["reference"]: item for item in queue["items"] if item["cause"] == "charges"}

    if not await read():
        await send(Case(scene, firms), "real", 5137, apart=517)
        for number in range(20):
            await send(Case(scene, firms), number, 1000 + number, apart=1)
    return await read()


async def test_today_groups_breaks_as_reports_counts_them(scene, firms):
    items = await send_breaks(scene, firms)
    real = items.pop("M-real")
    [group] = {item["group"] for item in items.values()}
    assert (len(items), real["recurring"]) == (20, False)
    assert real["group"] != group
    found = await call_operation(firms[INVESTOR].node, "get_touches", person("system", INVESTOR).rights)
    counts = {row["cause"]: row["touches"] for row in found["causes"]}
    assert (counts["rounding"], counts["charges"]) == (20, 1)


async def test_select_similar_leaves_the_real_break_alone(scene, firms):
    real = (await send_breaks(scene, firms))["M-real"]
    await firms[INVESTOR].page.look()
    async with chromium() as browser:
        for window in WINDOWS.values():
            async with signed_in(browser, firms[INVESTOR].page, "tanaka", **window) as tab:
                await tab.locator("tr [data-picks]").click()
                assert await tab.locator("tbody input:checked").count() == 20
                assert not await tab.locator(f"tr[data-key='{real['key']}'] input").is_checked()
