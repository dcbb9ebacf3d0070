"""The page in a real browser: what is new comes by itself, keys are enough, and nobody is kept out."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
import pytest_asyncio
from playwright.async_api import Browser, expect
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, OPEN_FIGURES
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.chromium import barriers, signed_in
from scenes.page.chromium import browser as browser  # noqa: PLC0414 - a fixture
from scenes.page.page_browser import Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from adapters.clock import current_time
from node.web.page.shell.access import csrf_token
from node.web.page.shell.change_watcher import StoreChangeWatcher
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = [pytest.mark.asyncio(loop_scope="module")]

TOKYO = ZoneInfo("Asia/Tokyo")


@dataclass
class Shown:
    """The page of a node that runs, and a browser."""

    scene: Scene
    page: Page
    browser: Browser


@pytest_asyncio.fixture(loop_scope="module")
async def shown(tmp_path: Path, browser: Browser, request: pytest.FixtureRequest) -> AsyncIterator[Shown]:
    """Of T1 and T2 the commission differs, T3 has one side. Each test changes trades, so each has its own."""
    scene, asking = in_folder(tmp_path, MemoryLedger(), agreeing=OPEN_FIGURES), None
    if hasattr(request, "param"):  # previews need the node's action handlers
        scene.sp2.desk = ActionDispatcher(scene.sp2.settings, scene.sp2.network)
        asking = asking_of(scene.sp2.desk)
    async with running(scene):
        for name in ("1", "2", "3"):
            await scene.sp1.arrives("broker", report(f"B{name}", order=f"T{name}"))
        blocks = [block(f"A{name}", order=f"T{name}", commission="50000") for name in ("1", "2")]
        await scene.sp2.arrives("investor", file(*blocks))
        await scene.settled()
        let_in(scene.sp2.folder)
        async with (
            sources_of(scene.sp2) as (sources, changes),
            served_page(scene.sp2.folder, sources, changes, asking) as page,
        ):
            looking = asyncio.create_task(changes.run())
            yield Shown(scene, page, browser)
            looking.cancel()
            await asyncio.gather(looking, return_exceptions=True)


async def test_a_newly_agreed_trade_is_ticked_in_its_place(shown: Shown):
    async with signed_in(shown.browser, shown.page, "tanaka") as tab:
        await expect(tab.locator("h1")).to_contain_text("3 items need you")
        await tab.keyboard.press("j")
        held = await tab.evaluate_handle("document.activeElement")
        await shown.scene.sp2.arrives("investor", file(block("A3", order="T3")))
        await expect(tab.locator("h1")).to_have_text("2 items need you.")
        await expect(tab.locator(".became")).to_have_text("✓ agreed")
        assert await tab.evaluate("held => held.isConnected && held === document.activeElement", held)
        assert await tab.locator("#heard").text_content() == await tab.locator("h1").text_content()
        await tab.reload()
        await expect(tab.locator(".became")).to_have_count(0)


async def test_a_lost_connection_is_shown_at_once_and_the_page_catches_up(shown: Shown):
    async with signed_in(shown.browser, shown.page, "tanaka") as tab:
        await expect(tab.locator("h1")).to_contain_text("need you")
        before = await tab.locator("h1").inner_text()
        await tab.context.set_offline(True)
        await expect(tab.locator("#state")).to_contain_text("The connection is lost")
        await shown.scene.sp1.arrives("broker", report("B9", order="T9", isin="JP3435000009"))
        await shown.scene.settled()
        assert await tab.locator("h1").inner_text() == before
        await tab.context.set_offline(False)
        await expect(tab.locator("#state")).to_be_hidden()
        await expect(tab.locator("h1")).not_to_have_text(before)


async def test_keys_are_enough(shown: Shown):
    async with signed_in(shown.browser, shown.page, "tanaka") as tab:
        await tab.keyboard.press("/")
        await expect(tab.locator(".search input")).to_be_focused()
        await tab.keyboard.press("Escape")
        await tab.keyboard.press("?")
        await expect(tab.locator("#keys")).to_be_visible()
        await tab.keyboard.press("Escape")
        await expect(tab.locator("#keys")).to_be_hidden()
        await tab.keyboard.press("j")
        await expect(tab.locator("a.go:focus")).to_be_visible()
        await tab.keyboard.press("Enter")
        await tab.wait_for_url("/trades/*")
        await tab.goto("/trades")
        await tab.keyboard.type("/A2\n")
        await expect(tab.locator(".trades tbody a")).to_have_text(["A2"])
        await expect(tab.locator(".search input")).to_have_value("A2")
        assert not await barriers(tab)


async def test_the_header_hides_nothing_that_is_moved_to_on_a_phone(shown: Shown):
    phone = {"width": 390, "height": 520}
    async with signed_in(shown.browser, shown.page, "tanaka", viewport=phone) as tab:
        header = await tab.locator("header").bounding_box()
        assert header is not None
        await tab.goto("/trades")
        await tab.evaluate("scrollTo(0, document.body.scrollHeight)")
        for _ in range(3):
            await tab.keyboard.press("k")
            held = await tab.locator("a:focus").bounding_box()
            assert held is not None
            assert held["y"] >= header["height"]


@pytest.mark.real_date  # the browser's clock gives the time
async def test_a_signed_out_user_is_notified_and_the_page_stops_polling(shown: Shown):
    """By the market's clock, wherever the reader is."""
    async with signed_in(shown.browser, shown.page, "tanaka", timezone_id="America/New_York") as tab:
        await expect(tab.locator("#state")).to_be_hidden()
        before = current_time(TOKYO)
        for cookie in await tab.context.cookies():
            shown.page.sign_ins.end(cookie["value"])
        await shown.scene.sp2.arrives("investor", file(block("A4", order="T4")))
        await expect(tab.locator("#state")).to_contain_text("Your sign-in has ended")
        times = {f"{at:%H:%M}" for at in (before - timedelta(minutes=1), before, current_time(TOKYO))}
        said = await tab.locator("#state").inner_text()
        assert any(time in said for time in times)
        asked = list[str]()
        tab.on("request", lambda request: asked.append(request.url))
        await tab.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
        await shown.scene.sp2.arrives("investor", file(block("A5", order="T5")))
        await tab.evaluate("fetch('/static/seal.svg').then(() => null)")
        assert [url for url in asked if "seal" not in url] == []


async def test_typed_text_survives_a_new_sign_in(shown: Shown):
    """The reader signs in again in another window, and goes on where the text stands."""
    let_in(shown.scene.sp2.folder, person("mori", INVESTOR, "act"))
    async with signed_in(shown.browser, shown.page, "mori") as tab:
        await tab.goto("/trades/A1")
        await expect(tab.locator("#state")).to_be_hidden()
        await tab.fill("#note", "Our rate is 0.2 %: please check yours.")
        for cookie in await tab.context.cookies():
            shown.page.sign_ins.end(cookie["value"])
        await shown.scene.sp2.arrives("investor", file(block("A4", order="T4")))
        await expect(tab.locator("#state")).to_contain_text("Your sign-in has ended")
        await tab.get_by_role("button", name="Write").click()
        again = tab.get_by_role("link", name="Sign in again")
        await expect(again).to_be_focused()
        async with tab.expect_popup() as opened:
            await again.press("Enter")
        other = await opened.value
        await other.goto(f"/sign-in/{shown.page.sign_ins.create_link('mori')}")
        await other.wait_for_url("/")
        await other.close()
        await expect(tab.locator("#state")).to_be_hidden()
        await expect(tab.locator("#note")).to_have_value("Our rate is 0.2 %: please check yours.")
        sending = tab.locator("form", has=tab.locator("#note")).locator("input[name=token]")
        cookies = {one["name"]: one["value"] for one in await tab.context.cookies()}
        await expect(sending).to_have_value(csrf_token(cookies[f"yakujo-{shown.page.port}"]))


@pytest.mark.parametrize("shown", ["with previews"], indirect=True)
async def test_figures_that_are_being_typed_stay_whatever_the_other_side_does(shown: Shown):
    let_in(shown.scene.sp2.folder, person("mori", INVESTOR, "act"))
    async with signed_in(shown.browser, shown.page, "mori") as tab:
        await tab.goto("/trades/A1")
        await tab.get_by_text("Correct your figures").click()
        commission = tab.get_by_label("Commission, F1")
        await commission.fill("56,789")
        await expect(tab.locator("form[data-check]")).to_contain_text("still differs")
        for number in ("3", "1"):  # without T3, nothing of the other side comes near to T1
            await shown.scene.sp1.arrives("broker", broker_cancellation(f"X{number}", cancels=f"B{number}"))
        await expect(tab.locator(".why")).not_to_contain_text("Commission")
        await shown.scene.sp1.arrives("broker", report("B1-2", order="T1"))
        await expect(tab.locator(".why")).to_contain_text("Commission")
        await expect(commission).to_be_visible()
        await expect(commission).to_have_value("56,789")


@pytest.mark.parametrize("shown", ["with previews"], indirect=True)
async def test_a_typing_user_is_notified_that_a_colleague_was_faster(shown: Shown):
    """The typed text stays readable, and there is no button that would do nothing."""
    let_in(shown.scene.sp2.folder, person("mori", INVESTOR, "act"))
    async with signed_in(shown.browser, shown.page, "mori") as tab:
        await tab.goto("/trades/A1")
        await tab.get_by_text("Correct your figures").click()
        commission = tab.get_by_label("Commission, F1")
        await commission.fill("56,789")
        await expect(tab.locator("form[data-check]")).to_contain_text("still differs")
        corrected = file(block("C1", order="T1")).decode("cp932").replace("処理区分,", "処理区分,元参照番号,")
        await shown.scene.sp2.arrives("investor", corrected.replace("新規,", "訂正,A1,").encode("cp932"))
        await expect(tab.locator("main")).to_contain_text("Both sides agree")
        typed = tab.locator("form[data-check][data-typed]")  # the other form amends the agreed trade
        await expect(typed).to_contain_text("Your figures were not sent")
        await expect(typed.get_by_label("Commission, F1")).to_have_value("56,789")
        await expect(tab.get_by_role("button", name="Send these figures")).to_have_count(0)


async def test_trades_with_one_cause_are_selected_at_once(shown: Shown):
    let_in(shown.scene.sp2.folder, person("mori", INVESTOR, "act"))
    async with signed_in(shown.browser, shown.page, "mori") as tab:
        await tab.get_by_role("button", name="Select similar").first.click()
        await expect(tab.locator(".queue tbody tr:has(:checked) .ref")).to_have_text(["A1", "A2"])
        await expect(tab.get_by_role("button", name="Accept their figures")).to_be_focused()


async def test_the_result_of_a_button_press_is_shown_once(shown: Shown):
    """The result stays while the user is on the page, also when new content arrives."""
    async with signed_in(shown.browser, shown.page, "tanaka") as tab:
        await tab.goto("/trades/A1?told=changed#notes")
        said = tab.get_by_text("Nothing was sent")
        await expect(said).to_have_count(1)
        await shown.scene.sp1.arrives("broker", broker_cancellation("X1", cancels="B1"))
        await expect(tab.locator(".why")).not_to_contain_text("Commission")
        await expect(said).to_have_count(1)
        assert tab.url.endswith("/trades/A1#notes")
        await tab.reload()
        await expect(tab.locator("h1")).to_be_visible()
        await expect(said).to_have_count(0)


async def test_typed_text_survives_a_change_of_language(shown: Shown):
    let_in(shown.scene.sp2.folder, person("mori", INVESTOR, "act"))
    async with signed_in(shown.browser, shown.page, "mori") as tab:
        await tab.goto("/trades/A1")
        await tab.fill("#note", "Our rate is 0.2 %.")
        await tab.get_by_text("Correct your figures").click()
        await tab.get_by_label("Commission, F1").fill("56,789")
        await tab.get_by_role("link", name="日本語").click()
        await expect(tab.get_by_label("手数料, F1")).to_have_value("56,789")
        await expect(tab.locator("#note")).to_have_value("Our rate is 0.2 %.")
        await tab.get_by_role("button", name="書き込む").click()
        await expect(tab.locator("#text")).to_have_value("Our rate is 0.2 %.")
        await tab.get_by_role("link", name="English").click()
        await expect(tab.locator("#note")).to_have_value("Our rate is 0.2 %.")
        await tab.goto("/send")
        cell = tab.locator("#typed tr").nth(7).locator("input").nth(1)
        await tab.get_by_role("button", name="More").click()
        await cell.fill("7203")
        await tab.get_by_role("link", name="日本語").click()
        await expect(tab.locator("html")).to_have_attribute("lang", "ja")
        await expect(tab.locator("#typed td input").nth(1)).to_have_value("7203")


async def test_typed_text_is_restored_until_it_is_sent(shown: Shown):
    """Also if the page is loaded anew in the middle, or something else was looked at, or sent."""
    let_in(shown.scene.sp2.folder, person("mori", INVESTOR, "act"))
    async with signed_in(shown.browser, shown.page, "mori") as tab:
        await tab.goto("/trades/A1")
        await tab.get_by_text("Correct your figures").click()
        await tab.get_by_label("Commission, F1").fill("56,789")
        await tab.fill("#note", "Our rate is 0.2 %.")
        await tab.reload()
        await expect(tab.get_by_label("Commission, F1")).to_have_value("56,789")
        await tab.goto("/")
        await tab.goto("/trades/A1")
        await expect(tab.locator("#note")).to_have_value("Our rate is 0.2 %.")
        await expect(tab.get_by_label("Commission, F1")).to_be_visible()
        await tab.route("**/say", lambda route: route.fulfill(status=303, headers={"Location": "/trades/A1"}))
        await tab.get_by_role("button", name="Write").click()
        await expect(tab.locator("#note")).to_have_value("")
        await expect(tab.get_by_label("Commission, F1")).to_have_value("56,789")
        await tab.get_by_role("button", name="Sign out").click()
        await tab.wait_for_url("**/sign-in*")
        assert await tab.evaluate("Object.values(JSON.parse(sessionStorage.getItem('left') || '{}'))") == []


async def test_a_tablet_shows_all_columns_without_scrolling(shown: Shown):
    """How a trade stands is the last one."""
    hidden = "[...document.querySelectorAll('main .scroll')].map(one => one.scrollWidth - one.clientWidth)"
    async with signed_in(shown.browser, shown.page, "tanaka") as tab:
        for path in ("/trades", "/cash?day=2026-11-25"):
            await tab.goto(path)
            for width in (600, 768, 820, 912):
                await tab.set_viewport_size({"width": width, "height": 900})
                assert max(await tab.evaluate(hidden)) == 0, (path, width)


async def test_paper_has_all_figures_and_nothing_to_press(shown: Shown):
    """Of A4, with margins. What is folded on the screen is there, too."""
    paper = {"width": 703, "height": 1000}
    async with signed_in(shown.browser, shown.page, "tanaka", viewport=paper) as tab:
        await tab.emulate_media(media="print")
        for path in ("/", "/trades", "/cash?day=2026-11-25", "/trades/A1"):
            await tab.goto(path)
            await expect(tab.locator("h1")).to_be_visible()
            assert await tab.get_by_role("button").count() == 0, path
            cells = [await one.bounding_box() for one in await tab.locator("main th, main td").all()]
            assert cells, path
            assert all(box and box["x"] + box["width"] <= paper["width"] for box in cells), path


@pytest.mark.parametrize("scheme", ["light", "dark"])
async def test_nobody_is_kept_out(shown: Shown, scheme: str):
    async with signed_in(shown.browser, shown.page, "tanaka", color_scheme=scheme) as tab:
        assert not await barriers(tab)
        await tab.keyboard.press("?")
        assert not await barriers(tab)
        for path in ("/?tab=them", "/trades/A1", "/nowhere", "/language/ja?to=/"):
            await tab.goto(path)
            assert not await barriers(tab), path


async def test_a_view_that_has_just_loaded_is_not_built_again(shown: Shown, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(StoreChangeWatcher, "tell", lambda _: None)  # or a new minute could begin in between
    async with signed_in(shown.browser, shown.page, "tanaka") as tab:
        async with tab.expect_response(
            lambda one: one.url.endswith("/A1") and one.request.resource_type == "fetch"
        ) as refresh:
            await tab.goto("/trades/A1")
        assert (await refresh.value).status == 304
