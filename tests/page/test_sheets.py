"""Lists that people drop onto the page or type there: looked at, sent once, and agreed."""

import re
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, contextmanager
from dataclasses import replace
from datetime import date
from urllib.parse import urlencode

import pytest
import pytest_asyncio
from chromium import barriers, chromium
from chromium import signed_in as signed_in_to
from founding import BROKER, INVESTOR, RIVAL, SERVED, founded
from memory_ledger import MemoryLedger
from messages import HEADER, block, report
from page_browser import Browser, Page, served_page
from page_people import let_in, person
from page_views import sources_of
from playwright.async_api import expect
from scene import Scene, in_folder, running
from test_acts import asking_of

from adapters.link import Arrival
from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.desk.approving import resume
from node.desk.desk import Desk
from node.register.ledger_time import machine_clock
from node.replica.assembly import today_by
from node.setup.page_settings import Act, ApprovalSettings, PageSettings

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.xdist_group("chromium")]

PEOPLE = (
    person("tanaka", INVESTOR, "act"),
    person("mori", INVESTOR, "look"),
    person("suzuki", INVESTOR, "approve"),
    person("rival", RIVAL, "act"),
    person("sato", BROKER, "act"),
)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Scene]:
    """Both nodes have pages, and nothing was sent yet."""
    found = in_folder(tmp_path_factory.mktemp("sheets"), MemoryLedger())
    for node in found.nodes.values():
        node.network = founded(SERVED, "matching/3")
        node.desk = Desk(node.settings, node.network)
        node.today = today_by(node.network, machine_clock)()
    async with running(found):
        yield found


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def pages(scene: Scene) -> AsyncIterator[dict[str, Page]]:
    async with AsyncExitStack() as stack:
        found = {}
        for node in (scene.sp1, scene.sp2):
            assert node.desk is not None
            let_in(node.folder, *PEOPLE)
            sources, changes = await stack.enter_async_context(sources_of(node))
            served = served_page(node.folder, sources, changes, asking_of(node.desk))
            found[node.sp] = await stack.enter_async_context(served)
        yield found


async def signed_in(page: Page, name: str) -> Browser:
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    assert (await browser.get("/send")).status == 200
    return browser


async def pressed(browser: Browser, text: str) -> str:
    """Press the button that sends the list; where that leads."""
    [(path, seen)] = re.findall(
        r'action="(/send/[^"]+/now[^"]*)".*?name="seen" value="(\w+)"', text, re.DOTALL
    )
    return (await browser.post(path.replace("&amp;", "&"), seen=seen)).to


async def test_a_dropped_list_is_looked_at_and_sent_once(scene: Scene, pages: dict[str, Page]):
    await scene.sp1.arrives("broker", report("B0", order="T0"))
    browser = await signed_in(pages["sp2"], "tanaka")
    dropped = await browser.drop(
        "/send", "20 November.csv", (HEADER + block("A0", order="T0")).encode("cp932")
    )
    text = (await browser.get(dropped.to)).text
    assert "20 November.csv" in text
    assert "7203 Toyota Motor" in text
    assert "56,910" in text
    for _ in range(2):  # as after a lost connection
        told = await pressed(browser, text)
    await scene.settled()
    assert "Nobody has to act" in (await browser.get("/trades/A0")).text
    after = (await browser.get(told)).text
    assert "Today shows what is agreed" in after
    assert "Send 1 trade" not in after
    named = "%20 November.csv%"
    assert len(scene.sp2.rows("SELECT 1 FROM raw WHERE origin LIKE ?", named)) == 1
    [(deed,)] = scene.sp2.rows("SELECT deed FROM deed WHERE deed LIKE ?", named)
    assert "tanaka" in deed


async def test_a_corrected_list_takes_the_place_of_the_one_before(scene: Scene, pages: dict[str, Page]):
    browser = await signed_in(pages["sp2"], "tanaka")
    for number, commission in enumerate(("50000", "56910")):
        if number:
            await scene.sp1.arrives("broker", report("B1", order="T1"))
        rows = [block("A1", order="T1", commission=commission), *[block("A2", order="T2")] * number]
        dropped = await browser.drop("/send", "day.csv", (HEADER + "".join(rows)).encode())
        text = (await browser.get(dropped.to)).text
        assert ("corrects what was sent" in text) == bool(number)
        await pressed(browser, text)
        await scene.settled()
    assert "Nobody has to act" in (await browser.get("/trades/A1-2")).text
    again = HEADER + "".join(reversed(rows)) + "\r\n"
    dropped = await browser.drop("/send", "the same.csv", again.encode())
    text = (await browser.get(dropped.to)).text
    assert "/now" not in text
    assert "there is nothing to send" in text


async def test_typed_lines_and_what_was_said_of_them_before(scene: Scene, pages: dict[str, Page]):
    """A broker's, whose client is called by a name of its own. The second list asks nothing."""
    browser = await signed_in(pages["sp1"], "sato")
    asks = "Who is “Kawasaki”?"
    for number in range(2):
        head = "Client\tSide\tSecurity\tPrice\tTrade date\tSettlement date\tWhole quantity\tTax"
        row = f"Kawasaki\tbuy\t6758\t1{number}00\t2026-11-20\t2026-11-25\t300\t"
        typed = await browser.post("/send", lines=f"{head}\r\n{row}\r\n\t\t\r\n")
        text = (await browser.get(typed.to)).text
        assert (asks in text) is not bool(number)
        if not number:
            told = {"party Kawasaki": INVESTOR}
            assert INVESTOR in text
            text = (await browser.get(f"{typed.to}?{urlencode(told)}")).text
        assert "6758 Sony Group" in text
        await pressed(browser, text)
        await scene.settled()
    assert (await browser.get("/trades?words=6758")).text.count("Sony Group") == 2


async def test_a_list_is_for_those_who_may_act_for_the_institution(pages: dict[str, Page]):
    browser = await signed_in(pages["sp2"], "tanaka")
    file = (HEADER + block("A9")).encode()
    dropped = await browser.drop("/send", "day.csv", file)
    looking, other = pages["sp2"].browser(), await signed_in(pages["sp2"], "rival")
    await looking.sign_in(pages["sp2"].sign_ins, "mori")
    assert 'href="/send"' not in (await looking.get("/trades")).text
    assert (await looking.get(dropped.to)).status == 403
    assert (await looking.drop("/send", "day.csv", file)).status == 403
    assert (await other.get(dropped.to)).status == 404
    assert (await other.post(f"{dropped.to}/now", seen="")).to.endswith("sent=changed")


async def test_nothing_is_sent_but_what_was_on_the_screen(scene: Scene, pages: dict[str, Page]):
    browser = await signed_in(pages["sp2"], "tanaka")
    dropped = await browser.drop("/send", "day.csv", (HEADER + block("A8")).encode())
    text = (await browser.get(dropped.to)).text
    assert (await browser.post(f"{dropped.to}/now", seen="0" * 64)).to.endswith("sent=changed")
    named = text.replace(
        "/now?", "/now?terms%2Fvenue=%3D%E5%82%99%E8%80%83&"
    )  # as if another column were meant
    assert (await pressed(browser, named)).endswith("sent=changed")
    await scene.settled()
    assert "A8" not in str(scene.sp2.rows("SELECT submission FROM said"))


async def test_lists_are_typed_pasted_and_dropped_in_a_browser(pages: dict[str, Page]):
    """By keyboard alone, but for the drop."""
    async with chromium() as browser, signed_in_to(browser, pages["sp2"], "tanaka") as tab:
        await tab.goto("/send")
        assert await barriers(tab) == []
        await tab.get_by_label("Broker 1").focus()
        for value in ("Broker", "buy", "7203", "2845.5", "2026-11-20", "2026-11-25"):
            await tab.keyboard.type(value)
            await tab.keyboard.press("Tab")
        await tab.evaluate(
            """text => {
                const clipboardData = new DataTransfer();
                clipboardData.setData("text/plain", text);
                const pasted = new ClipboardEvent("paste", { clipboardData, bubbles: true });
                document.activeElement.dispatchEvent(pasted);
            }""",
            "F1\t20,000\r\nF2\t10,000\r\n",
        )
        await expect(tab.get_by_label("Quantity 2")).to_have_value("10,000")
        await tab.locator("#typed button.main").press("Enter")
        await expect(tab.get_by_role("button", name="Send 1 trade")).to_be_visible()
        await expect(tab.locator("tbody tr")).to_have_count(2)
        assert await barriers(tab) == []
        await tab.goto("/send")
        await tab.evaluate(
            """text => {
                const dataTransfer = new DataTransfer();
                dataTransfer.items.add(new File([text], "day.csv"));
                document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));
            }""",
            HEADER + block("A7"),
        )
        await expect(tab.get_by_role("heading", name="day.csv")).to_be_visible()


@contextmanager
def corrections_need_approval(scene: Scene) -> Iterator[None]:
    """The asset manager wants two people for each."""
    desk, settings = scene.sp2.desk, scene.sp2.settings
    assert desk is not None
    rule = ApprovalSettings(institution=INVESTOR, acts=(Act.CORRECT,))
    desk.take_over(settings.model_copy(update={"page": PageSettings(port=1, approvals=(rule,))}))
    try:
        yield
    finally:
        desk.take_over(settings)


async def sent_list(scene: Scene, browser: Browser, name: str, commission: str) -> str:
    """Drop a list of one trade and send it; what has become of it."""
    rows = HEADER + block(name, order=f"T{name}", commission=commission)
    dropped = await browser.drop("/send", f"{name}.csv", rows.encode())
    told = await pressed(browser, (await browser.get(dropped.to)).text)
    await scene.settled()
    return told.partition("sent=")[2]


async def waiting_list(browser: Browser, name: str) -> str:
    """Where a list is approved that Today names."""
    text = (await browser.get("/")).text
    return re.findall(rf'href="(/lists/[^"]+)"><bdi>{name}.csv', text)[0]


async def test_a_list_with_a_correction_is_approved_as_a_whole(scene: Scene, pages: dict[str, Page]):
    author, colleague = await signed_in(pages["sp2"], "tanaka"), pages["sp2"].browser()
    await colleague.sign_in(pages["sp2"].sign_ins, "suzuki")
    with corrections_need_approval(scene):
        assert await sent_list(scene, author, "A6", "50000") == "done"
        for _ in range(2):  # as after a lost connection
            assert await sent_list(scene, author, "A6", "56910") == "proposed"
        assert "50,000" in (await colleague.get("/trades/A6")).text
        place = await waiting_list(colleague, "A6")
        assert (await author.get(place)).status == 403
        assert "56,910" in (await colleague.get(place)).text
        for _ in range(2):
            assert (await colleague.post(f"{place}/answer", approves="Y")).to.endswith("answered=done")
        await scene.settled()
        assert "56,910" in (await colleague.get("/trades/A6-2")).text
        assert place not in (await colleague.get("/")).text
        assert "answered this list already" in (await colleague.get(place)).text
    query = "SELECT COUNT(*) FROM raw WHERE origin LIKE 'list:%:A6.csv'"
    assert scene.sp2.rows(query) == [(2,)]


async def test_a_sent_or_proposed_list_is_shown_but_not_left_on_disk(scene: Scene, pages: dict[str, Page]):
    browser = await signed_in(pages["sp2"], "tanaka")
    with corrections_need_approval(scene):
        for commission, shown, status in (("50000", "50,000", "done"), ("56910", "56,910", "proposed")):
            rows = HEADER + block("PRIVATE", order="T44", commission=commission)
            dropped = await browser.drop("/send", "private.csv", rows.encode())
            file = scene.sp2.folder / "lists" / INVESTOR / dropped.to.rpartition("/")[2]
            text = (await browser.get(dropped.to)).text
            await browser.post(f"{dropped.to}/now", seen="0" * 64)
            assert b"PRIVATE" in file.read_bytes()
            for _ in range(2):
                told = await pressed(browser, text)
                assert told.endswith(status)
                assert b"private" not in file.read_bytes().lower()
                assert shown in (await browser.get(told)).text
                await scene.settled()


async def test_a_list_that_was_turned_down_or_overtaken_is_not_sent(scene: Scene, pages: dict[str, Page]):
    author, colleague = await signed_in(pages["sp2"], "tanaka"), pages["sp2"].browser()
    await colleague.sign_in(pages["sp2"].sign_ins, "suzuki")
    assert await sent_list(scene, author, "A7", "50000") == "done"
    with corrections_need_approval(scene):
        assert await sent_list(scene, author, "A7", "56910") == "proposed"
        place = await waiting_list(colleague, "A7")
        assert (await colleague.post(f"{place}/answer")).to.endswith("answered=done")
        assert (await colleague.post(f"{place}/answer", approves="Y")).to.endswith("answered=changed")
        assert await sent_list(scene, author, "A7", "56910") == "proposed"  # once more
        place = await waiting_list(colleague, "A7")
    assert await sent_list(scene, author, "A7", "40000") == "done"
    assert "cannot be approved any more" in (await colleague.get(place)).text
    assert (await colleague.post(f"{place}/answer", approves="Y")).to.endswith("answered=changed")
    await scene.settled()
    assert "40,000" in (await colleague.get("/trades/A7-2")).text


async def test_a_list_goes_out_that_was_approved_just_before_the_node_ended(
    scene: Scene, pages: dict[str, Page]
):
    async def lost(_: Arrival) -> None:
        """The node has ended."""

    author, colleague = await signed_in(pages["sp2"], "tanaka"), pages["sp2"].browser()
    await colleague.sign_in(pages["sp2"].sign_ins, "suzuki")
    assert await sent_list(scene, author, "A5", "50000") == "done"
    desk = scene.sp2.desk
    assert desk is not None
    tools = desk._tools
    assert tools is not None
    with corrections_need_approval(scene):
        assert await sent_list(scene, author, "A5", "56910") == "proposed"
        place = await waiting_list(colleague, "A5")
        desk._tools = replace(tools, receive=lost)
        try:
            assert (await colleague.post(f"{place}/answer", approves="Y")).to.endswith("answered=done")
        finally:
            desk._tools = tools
    for _ in range(2):
        await resume(tools)
        await scene.settled()
    assert "56,910" in (await colleague.get("/trades/A5-2")).text
    assert scene.sp2.rows("SELECT COUNT(*) FROM raw WHERE origin LIKE 'list:%:A5.csv'") == [(2,)]


async def test_a_list_that_settles_by_the_book_is_not_sent_twice(scene: Scene, pages: dict[str, Page]):
    own = StandingDetail(since=date(2020, 1, 1), own=SettlementSide(agent="CUSTJPJT", account="1"))
    row = (INVESTOR, "", canonical_bytes(own).decode())
    scene.sp2.change("INSERT INTO standing_detail VALUES (?, ?, ?)", *row)
    browser = await signed_in(pages["sp2"], "tanaka")
    listed = (HEADER + block("A90", order="T90")).encode("cp932")
    dropped = await browser.drop("/send", "by the book.csv", listed)
    await pressed(browser, (await browser.get(dropped.to)).text)
    await scene.settled()
    dropped = await browser.drop("/send", "the same.csv", listed)
    assert "there is nothing to send" in (await browser.get(dropped.to)).text
