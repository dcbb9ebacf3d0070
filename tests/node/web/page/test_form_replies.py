"""No work is lost: a double click acts once and shows its result, and Back returns to what was typed."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from playwright.async_api import expect
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import in_folder, running
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_browser import served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.tooling.waits import until

from node.web.page.shell import form_replies
from node.workflow.action_handlers.dispatcher import ActionDispatcher

PEOPLE, EDITOR = "/settings/people", f"/rules/tariffs/{BROKER}"
CAROL = {"action": "add", "name": "carol", "full_name": "Carol King", "approve": "Y"}
USERS = (person("ann", INVESTOR, "administer", "act"), person("bob", INVESTOR, "administer"))


@asynccontextmanager
async def open_page(folder):
    scene = in_folder(folder, MemoryLedger())
    node = scene.sp2
    node.desk = ActionDispatcher(node.settings, node.network)
    async with running(scene):
        await scene.settled()
        roster = let_in(node.folder, *USERS).roster
        await until(lambda: roster.is_complete)
        async with (
            sources_of(node) as sources,
            served_page(node.folder, *sources, asking_of(node.desk)) as page,
        ):
            yield page


async def sign_in(page, name):
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    await browser.get(PEOPLE)
    return browser


async def test_one_press_has_one_result_which_only_its_session_sees(tmp_path, monkeypatch):
    async with open_page(tmp_path) as page:
        ann, *others = [await sign_in(page, name) for name in ("ann", "ann", "bob")]
        clicks = await asyncio.gather(*(ann.post(PEOPLE, press="1", **CAROL) for _ in range(2)))
        [place] = {one.to for one in (*clicks, await ann.post(PEOPLE, press="1", **CAROL))}
        assert 'class="invitation"' in (await ann.get(place)).text
        assert len(page.sign_ins.roster.list_changes(INVESTOR)) == 1
        assert [(await one.get(place)).status for one in others] == [404, 404]

        again = await ann.post(PEOPLE, press="2", **CAROL)  # from a page that was loaded anew
        assert 'class="invitation"' not in (await ann.get(again.to)).text
        await ann.post(PEOPLE, press="1", **CAROL | {"name": "dan", "full_name": "Dan Ito"})
        assert len(page.sign_ins.roster.list_changes(INVESTOR)) == 2

        assert (await ann.get(place)).status == 200
        monkeypatch.setattr(form_replies, "KEPT_SECONDS", -1)
        assert (await ann.get(place)).status == 404


@pytest.mark.parametrize(("limit", "value"), [("SESSION_REPLIES_MAX", 1), ("BYTES_MAX", 100)])
async def test_the_oldest_result_makes_room(tmp_path, monkeypatch, limit, value):
    monkeypatch.setattr(form_replies, limit, value)
    async with open_page(tmp_path) as page:
        ann = await sign_in(page, "ann")
        places = [(await ann.post(EDITOR, press=one, do="add")).to for one in "12"]
        assert [(await ann.get(one)).status for one in places] == [404, 200]


async def test_each_click_of_a_download_gets_the_whole_file(tmp_path):
    async with open_page(tmp_path) as page:
        ann, form = (
            await sign_in(page, "ann"),
            {"press": "1", "do": "csv", "1.row": "tariff", "1.rate": "8 bp"},
        )
        clicks = await asyncio.gather(*(ann.post(EDITOR, **form) for _ in range(2)))
        assert all("8 bp" in one.text for one in (*clicks, await ann.post(EDITOR, **form)))


async def click_twice(tab, button):
    """Click again once the server has answered the first click, but before the browser has the answer."""
    answered = asyncio.Event()

    async def lose_first(route):
        if answered.is_set() or route.request.method != "POST":
            return await route.continue_()
        await route.fetch(max_redirects=0)
        await route.fulfill(status=204)  # the browser stays on its page
        return answered.set()

    await tab.route("**/settings/**", lose_first)
    await button.click(no_wait_after=True)
    await answered.wait()
    await button.click()


async def click(tab, target):
    async with tab.expect_navigation():
        await target.click()


async def go_back(tab):
    """Go back from within the page. Chromium refuses `tab.go_back()` for a moment after a navigation."""
    async with tab.expect_navigation():
        await tab.evaluate("setTimeout(() => history.back())")


def find_button(tab, name):
    return tab.get_by_role("button", name=name, exact=True)


async def test_a_double_click_shows_the_one_time_code(tmp_path):
    async with chromium() as browser, open_page(tmp_path) as page:
        codes = {}
        for name, place in (("ann", "first"), ("bob", "second")):
            async with signed_in(browser, page, name) as tab:
                await tab.route(
                    "**/changes", lambda route: route.abort()
                )  # no update comes between the clicks
                await tab.goto(PEOPLE)
                if name == "ann":
                    await tab.fill("#full_name", "Carol King")
                    await tab.fill("#name", "carol")
                await click_twice(tab, tab.locator("main button.main").first)
                codes[place] = await tab.locator(".invitation").inner_text()
        await (carol := page.browser()).get("/join")
        password = dict.fromkeys(("password", "again"), "a long enough password")
        assert (await carol.post("/join", name="carol", **password, **codes)).status == 303


async def test_typed_trades_return_after_an_error_and_after_back(tmp_path):
    row = ("Broker", "2026-11-20", "2026-11-25", "sell", "7203", "28x5", "JPY", "F1", "100")
    async with chromium() as browser, open_page(tmp_path) as page, signed_in(browser, page, "ann") as tab:
        await tab.goto("/send")
        await tab.get_by_label("Counterparty 1").focus()
        for text in row:
            await tab.keyboard.type(text)
            await tab.keyboard.press("Tab")
        await click(tab, tab.locator("#typed button.main"))
        await go_back(tab)
        await expect(tab.get_by_label("Price 1")).to_have_value("28x5")
        await click(tab, tab.locator("#typed button.main"))
        await click(tab, find_button(tab, "Confirm and preview"))
        await expect(tab.get_by_role("alert")).to_contain_text("What you have typed is kept")
        await tab.screenshot(path=tmp_path / "error.png")
        await click(tab, tab.get_by_role("link", name="Change the typed trades"))
        await expect(tab.get_by_label("Quantity 1", exact=True)).to_have_value("100")
        assert await barriers(tab) == []
        await tab.get_by_label("Price 1").fill("2845")
        await tab.screenshot(path=tmp_path / "again.png")
        await click(tab, tab.locator("#typed button.main"))
        await expect(tab.locator("main")).to_contain_text("sell 100 · 7203 Toyota Motor @ 2,845")
        await tab.goto("/send")
        await expect(tab.get_by_label("Price 1")).to_have_value("")


async def test_a_tariff_outlasts_an_import_and_back_from_its_review(tmp_path):
    async with chromium() as browser, open_page(tmp_path) as page, signed_in(browser, page, "ann") as tab:
        await tab.goto(EDITOR)
        rounding, since = tab.locator("[id='commission.rounding']"), tab.get_by_label("First trade date")
        [chosen] = await rounding.select_option(index=await rounding.locator("option").count() - 1)
        await since.fill("2099-01-05")
        await tab.get_by_label("Tariff 1 / Rate").fill("7 bp")
        for content, rate in ((b"nothing", "7 bp"), (b"Currency,Rate\r\nJPY,9 bp\r\n", "9 bp")):
            await tab.set_input_files(
                "[type=file]", {"name": "a.csv", "mimeType": "text/plain", "buffer": content}
            )
            await click(tab, find_button(tab, "Import"))
            await expect(tab.get_by_label("Tariff 1 / Rate")).to_have_value(rate)
            await expect(rounding).to_have_value(chosen)
            assert "2099" in await since.input_value()
        await tab.get_by_label("Tariff 1 / Minimum").fill("500")
        await click(tab, find_button(tab, "Review"))
        await go_back(tab)
        await expect(tab.get_by_label("Tariff 1 / Rate")).to_have_value("9 bp")
        await expect(tab.get_by_label("Tariff 1 / Minimum")).to_have_value("500")
