"""The page as people use it after the play of the demo: by mouse, and by keyboard alone."""

import re
import shutil
import tomllib
from collections.abc import Iterator
from pathlib import Path

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Browser, Page, expect, sync_playwright
from scenes.nodes.running_node import as_data, yakujo

from node.trials.demo.secrecy import search_files
from node.workflow.users.sessions import SIGN_IN_PATH, PageSessions
from scripts.page_pictures import CHROMIUM, open_signed_in, run_demo_nodes

expect.set_options(timeout=30_000)  # a guard against hangs, as in chromium.py
pytestmark = [
    pytest.mark.browser,
    pytest.mark.process,
    pytest.mark.timeout(900),
    pytest.mark.skipif(shutil.which(CHROMIUM) is None, reason="needs Debian's chromium"),
]
MANAGER, BROKER = "Akira Mori", "Hanako Tanaka"  # their clerks
TEAM_LEAD = "Ken Sato"  # who approves changes of the broker's figures
QUESTION, ANSWER = "Whose fee is this? 先週の手数料率のままでした", "Ours was right; please take it over"
SOON = 60_000  # milliseconds: the page has a low priority, beside other tests


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("afternoon") / "demo"


@pytest.fixture(scope="module")
def addresses(folder: Path) -> Iterator[dict[str, str]]:
    with run_demo_nodes(folder, blocks=200, days=0) as found:
        yield found


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with sync_playwright() as playwright:
        found = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"])
        yield found
        found.close()


@pytest.fixture(scope="module")
def page(browser: Browser, addresses: dict[str, str]) -> Page:
    return open_signed_in(
        browser, addresses[MANAGER], locale="en-GB", viewport={"width": 1280, "height": 860}
    )


@pytest.fixture(scope="module")
def broker(browser: Browser, addresses: dict[str, str]) -> Page:
    return open_signed_in(browser, addresses[BROKER], locale="en-GB")


@pytest.fixture
def today(page: Page) -> Page:
    page.goto(origin(page))
    return page


def origin(page: Page) -> str:
    return "/".join(page.url.split("/")[:3])


def headline(page: Page) -> str:
    return page.get_by_role("heading", level=1).inner_text()


def test_by_mouse_from_a_cause_to_its_trade_and_to_cash(today: Page):
    expect(today.get_by_role("heading", level=1)).to_have_text(re.compile(r"^\d+ items need you\."))
    today.locator("main a[href^='/trades/']").first.click()
    expect(today.locator(".why")).to_contain_text("Needs you")
    figures = today.get_by_role("region", name="Figures of both sides")
    expect(figures.get_by_text("Yakujo Demo Securities", exact=True).first).to_be_visible()
    today.get_by_role("link", name="Cash").click()
    expect(today.get_by_role("heading", level=1)).to_contain_text(re.compile(r"^On \d+ \w{3} 20\d\d you "))


def test_by_keyboard_alone(today: Page):
    """From the first cause to its trade, from there by a search to another one."""
    today.keyboard.press("j")
    today.keyboard.press("Enter")
    today.wait_for_url("**/trades/*")
    named = today.get_by_text(re.compile(r"XA-I\d+")).first.inner_text()
    reference = re.findall(r"XA-I\d+", named)[0]
    today.keyboard.press("/")
    today.keyboard.type(reference)
    today.keyboard.press("Enter")
    expect(today.get_by_role("link", name=reference)).to_be_visible()


def test_the_choice_of_the_language_stays(today: Page):
    today.get_by_role("link", name="日本語").click()
    expect(today.get_by_role("heading", level=1)).to_contain_text("要対応")
    today.goto(f"{origin(today)}/cash")
    assert today.locator("html").get_attribute("lang") == "ja"
    today.get_by_role("link", name="English").click()
    expect(today.locator("html")).to_have_attribute("lang", "en")


def test_a_phone_shows_both_sides_figures_where_they_are_corrected(today: Page):
    links = [one.get_attribute("href") for one in today.locator("main a[href^='/trades/']").all()]
    form = today.locator("details.correct")
    today.set_viewport_size({"width": 390, "height": 860})
    try:
        for link in dict.fromkeys(links):
            today.goto(f"{origin(today)}{link}")
            form.evaluate("form => { form.open = true }")
            edge = form.evaluate("form => form.getBoundingClientRect().right")
            cells = form.locator("td:visible").evaluate_all(
                "cells => cells.map(cell => cell.getBoundingClientRect().right)"
            )
            assert max(cells) <= edge
    finally:
        today.set_viewport_size({"width": 1280, "height": 860})


@pytest.mark.usefixtures("addresses")
@pytest.mark.parametrize("language", [(), ("--japanese",)])
def test_why_fits_in_ten_lines(folder: Path, language: tuple[str, ...]):
    days = as_data("trade", "breaks", folder / "sp2")
    references = [row["reference"] for day in days for cause in day["causes"] for row in cause["rows"]]
    assert references
    for reference in references:
        told = yakujo("trade", "explain", reference, folder / "sp2", *language).stdout
        assert len(told.splitlines()) <= 10, told


@pytest.mark.parametrize("path", ["/", "trade", "/trades", "/cash"])
@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_everybody_can_use_it(today: Page, path: str, scheme: str):
    """Axe finds no accessibility violation."""
    if path == "trade":
        path = str(today.locator("main a[href^='/trades/']").first.get_attribute("href"))
    today.emulate_media(color_scheme=scheme)
    try:
        today.goto(f"{origin(today)}{path}")
        found = Axe().run(today)
    finally:
        today.emulate_media(color_scheme=None)
    assert [(one["id"], one["nodes"][0]["html"]) for one in found.response["violations"]] == []


def test_the_suggested_row_closes_a_trade_while_today_is_open(today: Page, folder: Path):
    """The row that the page has ready, sent as the firm sends its files: no page is loaded anew."""
    other = today.context.new_page()
    ready = other.get_by_text("ready to send")
    for link in today.locator("main a[href^='/trades/']").all():
        other.goto(f"{origin(today)}{link.get_attribute('href')}")
        if ready.count():
            break
    ready.click()
    rows = other.locator("details[open] pre.raw").inner_text()
    other.close()
    before = headline(today)
    is_open = int(before.split()[0])
    box = folder / "sp2" / "manager-a" / "in"
    (box / ".correction").write_bytes(rows.encode("cp932"))
    (box / ".correction").rename(box / "correction.csv")
    today.evaluate("window.isTheSame = true")
    expect(today.get_by_role("heading", level=1)).to_contain_text(f"{is_open - 1} items", timeout=SOON)
    assert today.evaluate("window.isTheSame")


def test_accepting_the_other_sides_figures_closes_a_trade(today: Page):
    before = int(headline(today).split()[0])
    accept = today.get_by_role("button", name="Accept these figures")
    for link in [one.get_attribute("href") for one in today.locator("main a[href^='/trades/']").all()]:
        today.goto(f"{origin(today)}{link}")
        if accept.count():
            break
    accept.click()
    expect(today.locator(".why.settled")).to_be_visible(timeout=SOON)
    today.goto(origin(today))
    assert headline(today).startswith(f"{before - 1} items")


def test_an_address_signs_in_once(browser: Browser, addresses: dict[str, str], page: Page):
    assert page.url
    stranger = browser.new_context(locale="en-GB").new_page()
    stranger.goto(addresses[MANAGER])
    expect(stranger.get_by_role("heading", level=1)).not_to_contain_text("open")


def test_nobody_sees_anothers_trade(broker: Page, today: Page):
    """A trade of the broker with another firm is not there for this one."""
    links = [one.get_attribute("href") for one in broker.locator("main a[href^='/trades/']").all()]
    own = {one.get_attribute("href") for one in today.locator("main a[href^='/trades/']").all()}
    [*others] = [one for one in links if one not in own]
    assert others
    answer = today.goto(f"{origin(today)}{others[0]}")
    assert answer is not None
    assert answer.status == 404
    assert "XB-" not in today.content()


@pytest.mark.last
def test_two_people_end_the_afternoon(
    browser: Browser, addresses: dict[str, str], folder: Path, page: Page, broker: Page
):
    """The manager asks about a trade and corrects it; the two accept the rest.

    What another manager has refused at the third provider is left to that one: nobody can affirm for it.
    That provider reads nothing of their trade.
    """
    manager = page
    first = open_trades(manager)[0]
    write(manager, first, QUESTION)
    write(broker, first, ANSWER)
    typed = correct(manager, first)
    assert end_all(manager) == []
    third = open_signed_in(browser, address(folder / "sp3", "manager-c"), locale="en-GB")
    end_the_tours_conflict(third)
    [refused] = end_all(broker, open_signed_in(browser, addresses[TEAM_LEAD], locale="en-GB"))
    accept(third, refused)
    for clerk in (manager, broker):
        clerk.goto(f"{origin(clerk)}/trades?state=open")
        expect(clerk.get_by_text("No trades match your search.")).to_be_visible(timeout=SOON)

    told = {QUESTION, ANSWER, *typed}
    assert search_files(folder / "sp1", told) == search_files(folder / "sp2", told) == told
    assert search_files(folder / "sp3", told) == set()
    answer = third.goto(f"{origin(third)}{first}")
    assert answer is not None
    assert answer.status == 404


def end_the_tours_conflict(page: Page) -> None:
    """Cancel the allocation that the agreed trade contradicts, and confirm the agreed figures."""
    page.goto(f"{origin(page)}/trades/TOUR-5")
    page.locator("summary", has_text="Cancel your trade").click()
    page.get_by_role("button", name="Cancel this trade").click()
    page.goto(f"{origin(page)}/trades?state=open")
    expect(page.get_by_role("link", name="TOUR-5", exact=True)).to_have_count(0, timeout=SOON)
    page.goto(f"{origin(page)}/trades/TOUR-B5")
    page.get_by_role("button", name="The agreed figures are right").click()
    expect(page.locator(".conflict")).to_have_count(0, timeout=SOON)


def open_trades(page: Page) -> list[str]:
    """The trades that need the firm, then those that wait. On a holiday, these are overdue in the queue."""
    found = list[str]()
    for tab, rows in (("", ":not([data-group=overdue])"), ("", "[data-group=overdue]"), ("them", "")):
        page.goto(f"{origin(page)}/?tab={tab}")
        found += [str(one.get_attribute("href")) for one in page.locator(f"tr[data-trade]{rows} a.go").all()]
    return found


def write(page: Page, trade: str, text: str) -> None:
    """Say something to the other side."""
    page.goto(f"{origin(page)}{trade}")
    page.get_by_label("Both sides read it").fill(text)
    page.get_by_role("button", name="Write").click()
    expect(page.get_by_text(text)).to_be_visible(timeout=SOON)


def correct(page: Page, trade: str) -> set[str]:
    """Type the other side's figures over the own ones that differ; what was typed, if it is long enough."""
    page.goto(f"{origin(page)}{trade}")
    form = page.locator("details.correct")
    if form.get_attribute("open") is None:
        form.locator("summary").first.click()
    typed = set[str]()
    for row in form.locator("table").locator("tr", has=page.locator("input:visible")).all():
        theirs = row.locator("td").nth(1).inner_text().removeprefix("✓").strip()
        row.locator("input").fill(theirs)
        typed.add(theirs.replace(",", ""))
    expect(form.locator("p[role=status]")).to_contain_text("With these figures", timeout=SOON)
    form.get_by_role("button", name="Send these figures").click()
    expect(page.locator(".why.settled")).to_be_visible(timeout=SOON)
    return {one for one in typed if len(one) > 6}


def end_all(page: Page, approver: Page | None = None) -> list[str]:
    """Accept what the other side has for each open trade; those for which that is not offered."""
    return [trade for trade in open_trades(page) if not accept(page, trade, approver)]


def accept(page: Page, trade: str, approver: Page | None = None) -> bool:
    """Press the button that ends a trade, if it has one."""
    page.goto(f"{origin(page)}{trade}")
    button = page.get_by_role("button", name=re.compile("^(Accept these figures|Affirm)$"))
    if button.count():
        button.click()
        if approver is not None:
            approver.goto(f"{origin(approver)}{trade}")
            approver.get_by_role("button", name="Approve and send").click()
        expect(page.locator(".why.settled")).to_be_visible(timeout=SOON)
        return True
    return False


def address(provider: Path, person: str) -> str:
    """An address that signs a person in, as `yakujo user invite` prints it."""
    port = tomllib.loads((provider / "node.toml").read_text("utf-8"))["page"]["port"]
    return f"http://127.0.0.1:{port}{SIGN_IN_PATH}/{PageSessions(provider / 'data').create_link(person)}"
