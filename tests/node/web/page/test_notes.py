"""Notes on a trade's page: both sides see them as plain text, and each is published once."""

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, closing
from datetime import datetime, timedelta
from itertools import count

import pytest
import pytest_asyncio
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import AT, sources_of
from scenes.trading.trade_notes import action, queue_actions, read_case

from node.cli.page import format_user_actions
from node.core.store.store import STORE_FILE, read_store
from node.pipeline.replica.assembly import business_date
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_trace import trace
from node.reporting.inspection.user_activity import list_user_activity
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")

PEOPLE = (
    person("tanaka", INVESTOR, "act"),
    person("suzuki", INVESTOR, "act"),
    person("mori", INVESTOR, "look"),
    person("rival", RIVAL, "act"),
    person("sato", BROKER, "act"),
)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Scene]:
    """Trades that differ in the commission of F1."""
    found = in_folder(tmp_path_factory.mktemp("notes"), MemoryLedger())
    for node in found.nodes.values():
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    async with running(found):
        for number in range(3):
            await found.sp1.arrives("broker", report(f"B{number}", order=f"T{number}"))
        await found.sp2.arrives(
            "investor", file(*(block(f"A{n}", order=f"T{n}", commission="50000") for n in range(3)))
        )
        await found.settled()
        yield found


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def pages(scene: Scene) -> AsyncIterator[dict[str, Page]]:
    """The pages of the broker's and the investors' nodes. Whenever one is opened, it looks at the store."""
    minutes = count()

    def later() -> datetime:
        return AT + timedelta(minutes=next(minutes))

    async with AsyncExitStack() as stack:
        found = {}
        for node in (scene.sp1, scene.sp2):
            assert node.desk is not None
            let_in(node.folder, *PEOPLE)
            sources, changes = await stack.enter_async_context(sources_of(node, later))
            served = served_page(node.folder, sources, changes, asking_of(node.desk))
            found[node.sp] = await stack.enter_async_context(served)
        yield found


class Reading:
    """Somebody who has a trade's page open."""

    def __init__(self, browser: Browser, trade: str) -> None:
        self.browser, self.trade, self.text = browser, trade, ""

    async def look(self) -> str:
        """Open it again."""
        self.text = (await self.browser.get(f"/trades/{self.trade}")).text
        return self.text

    async def say(self, saying: str, text: str = "") -> str:
        """Send the form as it was shown; what the page says of it."""
        forms = re.findall(
            r'action="(/trades/\w+/say)".*?name="saying" value="(\w+)".*?value="(\w*)"', self.text
        )
        (place, after) = next((place, after) for place, name, after in forms if name == saying)
        shown = await self.browser.post(place, saying=saying, after=after, text=text)
        return shown.to.partition("noted=")[2].partition("#")[0] or shown.text


async def reading(page: Page, name: str, trade: str) -> Reading:
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    found = Reading(browser, trade)
    await found.look()
    return found


@pytest.mark.smoke
async def test_both_sides_read_a_note_as_it_was_typed(scene: Scene, pages: dict[str, Page]):
    """Markup stays text, lines stay lines; what is sent twice is there once, and nothing is empty."""
    tanaka, sato = await reading(pages["sp2"], "tanaka", "A0"), await reading(pages["sp1"], "sato", "B0")
    typed = "<b>1 & 2</b>\r\n\u202eright\x1b[31m"
    assert [await tanaka.say("note", typed) for _ in range(2)] == ["done", "done"]
    await scene.settled()
    for one in (tanaka, sato):
        text = await one.look()
        assert text.count("&lt;b&gt;1 &amp; 2&lt;/b&gt;\nright[31m</p>") == 1
    assert "Tanaka</bdi>, <bdi>Investor" in sato.text
    assert await tanaka.say("note", "\n \n") == "changed"
    long = "約" * 2_001
    assert long in await tanaka.say("note", long)  # what was not sent is not lost
    assert await tanaka.say("note", long[1:]) == "done"
    await scene.settled()
    assert long[1:] in await sato.look()


@pytest.mark.smoke
async def test_one_of_two_has_a_trade_in_hand(scene: Scene, pages: dict[str, Page]):
    """Both sides see who, on Today, too, until it is handed back."""
    tanaka, suzuki = [await reading(pages["sp2"], name, "A1") for name in ("tanaka", "suzuki")]
    told = await asyncio.gather(tanaka.say("taken"), suzuki.say("taken"))
    await scene.settled()
    assert "done" in told
    sato = await reading(pages["sp1"], "sato", "B1")
    hand = re.search(r"Assigned to:</b> <bdi>(\w+)</bdi>, <bdi>Investor", sato.text)
    assert hand
    assert "Unassign" not in sato.text
    await pages["sp1"].look()
    assert f"Assigned </span><bdi>{hand[1]}</bdi> (<bdi>Investor" in (await sato.browser.get("/")).text
    has, colleague = (tanaka, suzuki) if hand[1] == "Tanaka" else (suzuki, tanaka)
    assert "Assign to me" not in await has.look()
    assert "Reassign to me" in await colleague.look(), "at the end of a shift, in one press"
    assert await colleague.say("taken") == "done"
    await scene.settled()
    await has.look()
    assert await has.say("handed_back") == "done"
    await scene.settled()
    await pages["sp1"].look()
    assert "Assigned <" not in (await sato.browser.get("/")).text


@pytest.mark.smoke
async def test_a_reminder_stands_on_today_until_it_is_answered(scene: Scene, pages: dict[str, Page]):
    tanaka, sato = await reading(pages["sp2"], "tanaka", "A2"), await reading(pages["sp1"], "sato", "B2")
    assert await tanaka.say("reminder") == "done"
    await scene.settled()
    assert "Remind Broker" not in await tanaka.look()
    await pages["sp1"].look()
    assert "Investor asks" in (await sato.browser.get("/")).text
    assert "Investor waits for an answer" in await sato.look()
    assert await sato.say("note", "we look into it") == "done"
    await scene.settled()
    await pages["sp1"].look()
    assert "Investor asks" not in (await sato.browser.get("/")).text
    assert "Remind Broker" in await tanaka.look()


async def test_only_who_may_act_for_a_side_writes(scene: Scene, pages: dict[str, Page]):
    tanaka = await reading(pages["sp2"], "tanaka", "A0")
    path = re.search(r"/trades/\w+/say", tanaka.text)
    assert path
    mori = await reading(pages["sp2"], "mori", "A0")
    assert "<textarea" not in mori.text
    assert (await mori.browser.post(path[0], saying="note", text="x", after="")).status == 403
    rival = await reading(pages["sp2"], "rival", "A0")
    await rival.browser.get("/")
    assert (await rival.browser.post(path[0], saying="note", text="from a rival", after="")).status == 409
    await scene.settled()
    (trade,) = re.findall(r"/trades/(\w+)/say", path[0])
    assert all(one.text != "from a rival" for one in read_case(scene.sp2, trade).notes)


async def test_an_auditor_reads_who_has_done_what(scene: Scene, pages: dict[str, Page]):
    """A trace has every act and word with its name, and so has a file that a spreadsheet opens as it is."""
    tanaka = await reading(pages["sp2"], "tanaka", "A0")
    assert await tanaka.say("note", '=HYPERLINK("http://x")') == "done"
    queue_actions(scene.sp2, action(trade="T", act="accept"))
    await scene.settled()
    with closing(read_store(scene.sp2.folder / STORE_FILE)) as connection:
        view = StoreReader(scene.sp2.settings, scene.sp2.network, connection)
        (said, *_) = [one for one in trace(view, "A0").people if one.text.startswith("=")]
        assert (said.full_name, said.did) == ("Tanaka", "note")
        today = scene.sp2.today
        found = list_user_activity(view, INVESTOR, today, today)
        assert {(one.person, one.act) for one in found} >= {("tanaka", "accept"), ("", "")}
        assert list_user_activity(view, INVESTOR, today + timedelta(days=1), today + timedelta(days=1)) == ()
        assert {one.lei for one in list_user_activity(view, BROKER, today, today)} <= {BROKER}
        line = format_user_actions(found).decode("utf-8-sig")
        assert '"=""=HYPERLINK(""""http://x"""")"""' in line
