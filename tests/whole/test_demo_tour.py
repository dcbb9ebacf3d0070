"""The tour of `yakujo demo --stay`, taken in Chromium by pressing the buttons that it names."""

import os
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright
from scenes.tooling.waits import StallDetector

from scripts.page_pictures import CHROMIUM, run_demo_tour

expect.set_options(timeout=90_000)  # a guard against hangs: the pages have a low priority
pytestmark = [
    pytest.mark.browser,
    pytest.mark.process,
    pytest.mark.timeout(900),
    pytest.mark.skipif(shutil.which(CHROMIUM) is None, reason="needs Debian's chromium"),
]
PICTURES = os.environ.get("YAKUJO_PICTURES")


@pytest.fixture
def browser() -> Iterator[Browser]:
    with sync_playwright() as playwright:
        found = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"])
        yield found
        found.close()


@pytest.mark.parametrize(
    ("locale", "width", "blocks", "days"), [("en-GB", 1280, 1, 0), ("ja-JP", 390, 30, 2)]
)
def test_a_visitor_takes_all_four_steps(
    browser: Browser, tmp_path: Path, locale: str, width: int, blocks: int, days: int
):
    with run_demo_tour(tmp_path / "demo", blocks, days) as printed:
        assert len(printed.splitlines()) < 24, printed
        assert max(map(len, printed.splitlines())) <= 80, printed
        [address] = re.findall(r"http://\S+", printed)
        context = browser.new_context(locale=locale, viewport={"width": width, "height": 860})
        context.set_default_timeout(90_000)
        tour = context.new_page()
        tour.goto(address)
        expect(tour.locator("html")).to_have_attribute("lang", locale[:2])
        check_look(tour, "start")
        assert list_instructed(tmp_path / "demo") == []

        for number, (step, tasks) in enumerate((("break", 1), ("rounding", 4), ("conflict", 1))):
            for index in range(tasks):
                expect(tour.locator(".is-done")).to_have_count(number)
                task = tour.locator(f"#{step} li").nth(index)
                page = do_task(tour, task, f"{step}{index}")
                expect(task).to_contain_text("✓")
                origin = "/".join(page.url.split("/")[:3])
                page.close()
            expect(tour.locator(f"#{step}.is-done")).to_be_visible()
        expect(tour.locator("#rounding")).to_contain_text(re.compile("3 of 3|3件中3件"))

        tour.locator("#entry a").click()
        expect(tour.locator(".is-done")).to_have_count(4)
        party, rival = tour.locator("#at-sp2"), tour.locator("#at-sp3")
        assert party.locator("code").inner_text() == rival.locator("code").inner_text()
        expect(party.locator("pre")).to_contain_text('"value": "1523"')
        expect(rival.locator("pre")).to_have_text(re.compile("^([0-9a-f]{2} )+…$"))
        check_look(tour, "end")

        # Honda at the broker's price, Canon with the truncated tax, and Takeda as 500 and 500.
        nets = [1_524_675, 2_107_315, 2_107_315, 3_049_350, 4_591_044, 13_773_133, 27_546_267]
        stall = StallDetector()
        while len(list_instructed(tmp_path / "demo")) < len(nets) and not stall.is_stalled():
            tour.wait_for_timeout(200)
        assert list_instructed(tmp_path / "demo") == nets

        # The demo's nodes are ordinary ones, with no route or word of the tour. The tour needs its secret.
        root, path = address.partition("/tour/")[0], "/tour/" + address.partition("/tour/")[2]
        for unknown in (origin + path, f"{origin}/tour", f"{origin}/tour.js", f"{root}/tour/guess/as/broker"):
            assert context.request.get(unknown).status == 404, unknown
        assert not re.search("/tour|[Tt]our |ツアー", context.request.get(origin).text())


def do_task(tour: Page, task: Locator, name: str) -> Page:
    """Open a task's link, and press the buttons that its text quotes."""
    buttons = re.findall("[“「]([^”」]*)[”」](?!で)", task.inner_text())
    assert buttons
    with tour.context.expect_page() as opened:
        task.locator("a.next-step").click()
    page = opened.value
    for label in buttons:
        button = page.get_by_role("button", name=label, exact=True).or_(page.get_by_role("link", name=label))
        button.wait_for()
        for late in page.locator(".late-question input:visible").all():
            late.check()
        take_picture(page, f"{name}-{buttons.index(label)}")
        with page.expect_navigation():
            button.click()
    tour.bring_to_front()
    return page


def check_look(page: Page, name: str) -> None:
    take_picture(page, name)
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert [(one["id"], one["nodes"][0]["html"]) for one in Axe().run(page).response["violations"]] == []


def take_picture(page: Page, name: str) -> None:
    if PICTURES:
        language = page.locator("html").get_attribute("lang")
        page.screenshot(path=Path(PICTURES, f"tour-{language}-{name}.png"), full_page=True)


def list_instructed(folder: Path) -> list[int]:
    """The net amounts that the broker's custodian has received in the tour's securities."""
    texts = (file.read_text() for file in (folder / "sp1/broker-custodian/out").glob("*.fin"))
    ours = (text for text in texts if re.search("JP3854600008|JP3242800005|JP3463000004", text))
    return sorted(int(re.findall(r":19A::SETT//JPY(\d+),", text)[0]) for text in ours)
