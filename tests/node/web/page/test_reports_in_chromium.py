"""Reports in a real browser: a team lead finds the worst counterparty, and nobody is kept out."""

from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass

import pytest
import pytest_asyncio
from playwright.async_api import Browser, expect
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import running
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_browser import Page, served_page
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.trading.report_days import (
    BREAKS,
    TimedTrade,
    clocked_scene,
    listed_numbers,
    plan_timed_days,
    send_timed_days,
)

pytestmark = [pytest.mark.asyncio(loop_scope="module")]
NAMES = {INVESTOR: "Investor", RIVAL: "Rival"}
FITS = "element => element.scrollWidth <= element.clientWidth"


@dataclass
class ShownReports:
    """The broker's page after three random days, and a browser."""

    trades: list[TimedTrade]
    page: Page
    browser: Browser


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def shown(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[ShownReports]:
    trades, scene = plan_timed_days(1), clocked_scene(tmp_path_factory.mktemp("reports"))
    async with chromium() as browser:
        async with running(scene):
            await send_timed_days(scene, trades)
        let_in(scene.sp1.folder, person("sato", BROKER, "act", "approve"))
        async with (
            sources_of(scene.sp1) as (sources, changes),
            served_page(scene.sp1.folder, sources, changes) as page,
        ):
            yield ShownReports(trades, page, browser)


async def test_a_team_lead_finds_the_worst_counterparty_and_its_main_cause(shown: ShownReports):
    breaks = [one.plan for one in shown.trades if one.plan.story in BREAKS]
    [(worst, _)] = Counter(one.investor for one in breaks).most_common(1)
    [(cause, count)] = Counter(one.story for one in breaks if one.investor == worst).most_common(1)
    async with signed_in(shown.browser, shown.page, "sato") as tab:
        await tab.get_by_role("link", name="Reports").click()
        first = tab.locator(".ranked tbody th a").first
        await expect(first).to_have_text(NAMES[worst])
        await first.click()
        await tab.wait_for_url(f"**counterparty={worst}")
        await tab.locator(".lead a").click()
        await expect(tab.locator("h1")).to_contain_text({"commission": "Charges", "price": "Price"}[cause])
        await expect(tab.locator("#count")).to_have_text(f"{count} trades")
        wanted = [one.number for one in breaks if (one.investor, one.story) == (worst, cause)]
        assert sorted(listed_numbers(await tab.content())) == wanted


async def test_the_chosen_period_and_counterparty_stay_in_the_address(shown: ShownReports):
    async with signed_in(shown.browser, shown.page, "sato") as tab:
        await tab.goto("/reports")
        await tab.get_by_label("From", exact=True).fill("19 Nov 2026")
        await tab.get_by_label("Counterparty", exact=True).select_option(label="Rival")
        await tab.get_by_role("button", name="Show").click()
        await tab.wait_for_url(f"**counterparty={RIVAL}")
        await tab.get_by_role("link", name="日本語").click()
        await expect(tab.locator(".scope")).to_contain_text("Rival · 約定日 2026/11/19〜2026/11/20")
        count = sum(one.plan.investor == RIVAL and one.plan.day.day >= 19 for one in shown.trades)
        await expect(tab.locator(".totals dd").first).to_have_text(str(count))


@pytest.mark.parametrize(
    ("locale", "scheme", "width"),
    [("en", "light", 1280), ("ja", "dark", 1280), ("en", "dark", 390), ("ja", "light", 390)],
)
async def test_axe_finds_nothing_and_all_fits(shown: ShownReports, locale: str, scheme: str, width: int):
    context = {"locale": locale, "color_scheme": scheme, "viewport": {"width": width, "height": 800}}
    async with signed_in(shown.browser, shown.page, "sato", **context) as tab:
        for address in ("", "/trades?figure=breaks", "?last=2020-01-01" if width > 390 else "?by=soon"):
            await tab.goto(f"/reports{address}")
            assert await barriers(tab) == [], address
            assert await tab.locator("main [style]:not(input)").count() == 0
            for part in await tab.locator("html, header nav, .report .scroll").all():
                assert await part.evaluate(FITS), (address, part)
