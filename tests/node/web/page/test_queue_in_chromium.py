"""The work queue in a real browser: by keyboard alone, without scripts, and on small screens."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
from playwright.async_api import Browser, expect
from playwright.async_api import Page as Tab
from scenes.nodes.network_setup import INVESTOR
from scenes.page.acting_pages import acting_page
from scenes.page.chromium import barriers, signed_in
from scenes.page.chromium import browser as browser  # noqa: PLC0414 - a fixture
from scenes.trading.random_days import SETTLES, PlannedTrade, Story, plan_days, send_days

pytestmark = pytest.mark.asyncio(loop_scope="module")

SOON = 20_000
ROWS = ".queue tbody tr:not(.done)"


def three_days(*stories: Story) -> list[PlannedTrade]:
    """Trades of the asset manager, on each day in turn."""
    days = list(SETTLES)
    return [
        replace(trade, story=story, investor=INVESTOR, day=days[number % 3])
        for number, (trade, story) in enumerate(zip(plan_days(7, len(stories)), stories, strict=True))
    ]


async def press(tab: Tab, *keys: str) -> None:
    for key in keys:
        await tab.keyboard.press(key)


async def tab_to(tab: Tab, text: str) -> None:
    """Press Tab until a control with this text or name has the focus."""
    focused = "document.activeElement.ariaLabel || document.activeElement.textContent"
    for _ in range(60):
        if re.match(text, (await tab.evaluate(focused)).strip()):
            return
        await press(tab, "Tab")
    pytest.fail(f"the keyboard does not reach {text}")


async def return_to_queue(tab: Tab) -> None:
    await expect(tab.locator("#back")).to_be_focused(timeout=SOON)
    await press(tab, "Enter")
    await expect(tab.locator("#filters")).to_be_visible()


async def test_a_clerk_clears_three_days_by_keyboard_alone(tmp_path: Path, browser: Browser):
    trades = three_days(*[Story.PRICE] * 3, *[Story.COMMISSION] * 3, Story.BROKER_ONLY, Story.REJECTED)
    async with acting_page(tmp_path) as (scene, page):
        await send_days(scene, trades)
        async with signed_in(browser, page, "tanaka") as tab:
            await expect(tab.locator("h1")).to_have_text("8 items need you. 5 are overdue.")
            await tab_to(tab, "Cause")
            await tab.keyboard.type("Price")
            await expect(tab.locator(ROWS)).to_have_count(3)
            await press(tab, "Tab", "Tab", "Tab", "j")
            for reference in ("A100", "A101", "A102"):  # one by one; the focus moves on by itself
                await expect(tab.locator(f"{ROWS} a:focus")).to_have_text(reference)
                await press(tab, "Enter")
                await tab.wait_for_url("**/trades/*")
                await tab_to(tab, "Accept these figures")
                await press(tab, "Enter")
                await return_to_queue(tab)
                assert tab.url.endswith("/?cause=price")
            await expect(tab.locator("h1")).to_contain_text("5 items need you", timeout=SOON)
            await press(tab, "1")
            await tab.wait_for_url("/")
            await press(tab, *"jx" * 4, "a", "Enter")  # the rest of the trades at once
            await tab.wait_for_url(re.compile("/bulk$|of=%2Fbulk$"))
            await tab_to(tab, r"Accept their figures \(4\)")
            await press(tab, "Enter")
            await return_to_queue(tab)
            await expect(tab.locator(f"{ROWS}:has(.go:focus) .ref")).to_have_text("A107")
            await expect(tab.locator(ROWS).filter(has_text="A107")).to_contain_text("XF1")
            await press(tab, "x", "a", "Enter")
            await expect(tab.locator("#reason")).to_be_focused()
            assert not await barriers(tab)
            await tab.keyboard.type("entered by mistake\n")
            await expect(tab.locator("h1")).to_have_text("Nothing needs you.", timeout=SOON)
            assert not await barriers(tab)
        await scene.settled()
        agreed = "SELECT COUNT(DISTINCT trade) FROM outcome WHERE status = 'MAGR'"
        assert scene.sp1.rows(agreed) == [(7,)]


async def test_a_clerk_rejects_and_cancels_by_keyboard_alone(tmp_path: Path, browser: Browser):
    trades = three_days(Story.BROKER_ONLY, Story.BROKER_ONLY, Story.PRICE)
    async with acting_page(tmp_path) as (scene, page):
        await send_days(scene, trades)
        async with signed_in(browser, page, "tanaka") as tab:
            await expect(tab.locator(ROWS)).to_have_count(3)
            await press(tab, *"jxjx", "a")
            await tab_to(tab, "Not our trades")
            await press(tab, "Enter")
            await tab.wait_for_url(re.compile("/bulk$|of=%2Fbulk$"))
            await tab_to(tab, r"Not our trades \(2\)")
            await press(tab, "Shift+Tab")
            await tab.keyboard.type("no such order\n")
            await return_to_queue(tab)
            await expect(tab.locator(f"{ROWS} a:focus")).to_have_text("A102")
            await press(tab, "Enter")
            await tab.wait_for_url("**/trades/*")
            await tab_to(tab, "Cancel your trade")
            await press(tab, "Enter", "Tab")
            await tab.keyboard.type("booked twice\n")
            await return_to_queue(tab)
            await scene.settled()
            await expect(tab.locator(ROWS).filter(has_text="A102")).to_have_count(0, timeout=SOON)
        told = b"".join(raw for (raw,) in scene.sp1.rows("SELECT bytes FROM delivery"))
        assert all(re.search(rb"=B10%d\x01[^\n]*?no such order" % number, told) for number in (0, 1))


async def test_25_items_fit_a_laptop_and_everybody_can_use_them(tmp_path: Path, browser: Browser):
    trades = three_days(
        *[Story.PRICE, Story.COMMISSION, Story.BROKER_ONLY, Story.PRICE, Story.PRICE] * 5, Story.REJECTED
    )
    async with acting_page(tmp_path) as (scene, page):
        await send_days(scene, trades)
        async with signed_in(browser, page, "tanaka") as tab:
            for language, scheme in (("ja", "dark"), ("en", "light")):
                await tab.set_viewport_size({"width": 1366, "height": 768})
                await tab.emulate_media(color_scheme=scheme)
                await tab.goto(f"/language/{language}?to=/")
                await expect(tab.locator(ROWS).nth(24)).to_be_in_viewport(ratio=1)
                await press(tab, "X")
                await expect(tab.locator("#picked")).to_contain_text("26")
                assert not await barriers(tab)
                await tab.set_viewport_size({"width": 390, "height": 800})
                assert await tab.evaluate("document.documentElement.scrollWidth") <= 390
                assert not await barriers(tab)
            plain = await browser.new_context(
                java_script_enabled=False, storage_state=await tab.context.storage_state()
            )
            other = await plain.new_page()
            await other.goto(tab.url)
            await other.select_option("[name=cause]", "rejected")
            await other.locator("#filters button").click()
            await expect(other.locator(ROWS)).to_have_count(1)
            await other.get_by_label("Select A125").check()
            await expect(other.locator("#bulk button:visible")).to_have_text(["Dismiss", "Assign"])
