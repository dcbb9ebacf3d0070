"""A manager compares its books: on the page, from a link, and in the API."""

import asyncio
import itertools
import re
import shutil
from contextlib import closing
from html import unescape
from pathlib import Path

import pytest
import pytest_asyncio
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, client, founded
from scenes.nodes.scene import in_folder, running
from scenes.page.acting_firms import firms
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_forms import confirmed
from scenes.page.page_users import person
from scenes.peers import folder_scene
from scenes.settlement.custodians import custodian_settings
from scenes.tooling.waits import while_progressing
from scenes.trading.amended_trades import figures, report
from scenes.trading.trades import message

from adapters.links.folder.link import FolderLink
from canonical.contracts import NEWEST
from node.consortium.setup.settings import SettingsError
from node.pipeline.clients.blotter_folder import BlotterFolder
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.replica.assembly import business_date
from node.reporting.books.results import load_result
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["firms"]
FUNDS = tuple(f"P{number}" for number in range(12))
UNUSED, NUMBERS = iter(FUNDS), itertools.count(1)
COLUMNS = {
    **{"Trade Date": "trade_date", "Broker": "counterparty", "Side": "side", "ISIN": "security"},
    **{"Currency": "currency", "Fund": "account", "Quantity": "quantity", "Price": "price"},
}


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory):
    found, mappings = (
        in_folder(tmp_path_factory.mktemp("books"), MemoryLedger(), {}),
        tmp_path_factory.mktemp("maps"),
    )
    columns = "\n".join(f'"{heading}" = "{field}"' for heading, field in COLUMNS.items())
    head = f'format = "delimited"\nmessage = "trades"\n[layout]\ncolumns = {list(COLUMNS)}'
    shutil.copytree(Path(__file__).parents[4] / "mappings/delimited", mappings, dirs_exist_ok=True)
    (mappings / "trades.toml").write_text(
        f'answer = ["result"]\nrefusal = ["refusal"]\n{head}\n[table.columns]\n{columns}'
    )
    for node in found.nodes.values():
        node.network = founded(SERVED, NEWEST, FUNDS, agreeing={"own_figures_first": False})
    blotter = {"due": "15:00", "other_counterparties": ["Elsewhere"]}
    link = client("investor", mappings=str(mappings), reads={"trades": "trades"}, copies={}, blotter=blotter)
    for node, lei, links in ((found.sp1, BROKER, ()), (found.sp2, INVESTOR, (link,))):
        node.clients = (custodian_settings("mt", {"MT548": "MT548"}, institution=lei), *links)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    async with running(found):
        yield found


class Books:
    """The manager's books. rows: those of all tests so far, which leave them equal to the trades."""

    def __init__(self, firm):
        self.firm, self.scene, self.rows, self.fund = firm, firm.scene, [], ""

    def row(self, price, quantity=600, broker=BROKER):
        return f"2026-11-20,{broker},Buy,JP3633400001,JPY,{self.fund},{quantity},{price}"

    def file(self, *rows):
        return "\n".join([",".join(COLUMNS), *self.rows, *rows, ""]).encode()

    async def agree(self, price, *, allocates=False):
        """Agree 600 shares. A second trade that is only affirmed is held as a possible duplicate."""
        name, order = f"S{next(NUMBERS)}", {"client_order": f"O{self.fund}"}
        terms = {"funds": [f"{self.fund} 600"], "quantity": "600", "price": str(price), "links": order}
        affirmation = [{"affirmation": f"U{name}", "answers": name, "affirmed": True}]
        own = figures(f"J{name}", **terms)[1] if allocates else affirmation
        for node, lei, sent in (
            (self.scene.sp1, BROKER, report(name, **terms)[1]),
            (self.scene.sp2, INVESTOR, own),
        ):
            raw = encode_staff_messages(
                tuple(message({"broker": BROKER, "investor": INVESTOR, **one}) for one in sent)
            )
            await node.arrives(staff_name(lei), raw.replace(b'"jasdec"', b'"proprietary"'))
            await self.scene.settled()
        self.rows.append(self.row(price))
        return name

    async def queue(self, lei=INVESTOR):
        return await call_operation(self.firm.node, "get_queue", person("system", lei).rights)

    async def expect(self, state):
        """Wait for a state, and return the queue."""
        async with while_progressing():
            while (queue := await self.queue())["books"]["state"] != state:  # noqa: ASYNC110 - another process compares
                await asyncio.sleep(0.5)
        return queue

    async def see(self, text, path="/"):
        await self.firm.page.look()
        shown = (await self.firm.clerk.get(path)).text
        assert text in shown

    async def send(self, state, *rows):
        await self.firm.node.arrives("investor", self.file(*rows))
        return await self.expect(state)

    async def review(self, name):
        found = await self.firm.bulk_api("review", {"action": "further_trade", "trades": [name]})
        return {one["trade"]: one["name"] for one in found["included"]}

    def count_instructions(self):
        query = "SELECT COUNT(*) FROM delivery WHERE client = 'custodian'"
        return sum(node.rows(query)[0][0] for node in (self.scene.sp1, self.scene.sp2))


@pytest.fixture(scope="module")
def all_books(firms):
    return Books(firms[INVESTOR])


@pytest.fixture
def books(all_books):
    all_books.fund = next(UNUSED)
    BlotterFolder(all_books.firm.node.settings.data_folder, INVESTOR).clear()
    return all_books


async def test_an_expected_blotter_is_missing_until_it_comes_and_reaches_nobody_else(books, firms):
    await books.agree(1000)
    assert [one["group"] for one in (await books.expect("missing"))["items"]] == ["books-missing"]
    await books.see("has not arrived")
    stored = "SELECT (SELECT COUNT(*) FROM raw), (SELECT COUNT(*) FROM said), (SELECT COUNT(*) FROM deed)"
    before = books.firm.node.rows(stored)
    queue = await books.send("agrees", "2026-11-20,Elsewhere,Sell,XYZ,USD,Z9,5,1")
    assert (queue["items"], queue["books"]["blotters"][0]["other_counterparties"]) == ([], {"Elsewhere": 1})
    await books.see("Agrees with your books")
    await books.see("rows left out, as not on the network: 1")
    assert books.firm.node.rows(stored) == before
    assert [(await books.queue(lei)).get("books") for lei in (BROKER, RIVAL)] == [None, None]
    assert 'id="books"' not in (await firms[BROKER].clerk.get("/compare")).text


async def test_a_difference_on_the_page_has_both_sides_and_ends_when_the_trade_comes(books):
    name, clerk = await books.agree(1000, allocates=True), books.firm.clerk
    fills = (books.row(1001, 200), books.row(1004, 400), books.row(5, broker="Far < East"))
    await confirmed(clerk, (await clerk.drop("/compare", "books.csv", books.file(*fills))).to, party="other")
    [item] = (await books.expect("differs"))["items"]
    assert item["title"]["en"].endswith(f"In your books, but not agreed. {books.fund}: 600 for 601,800 JPY.")
    assert [[one["quantity"] for one in item["books"][side]] for side in ("rows", "trades")] == [
        ["200", "400"],
        [],
    ]
    assert f"J{name}" not in (await clerk.get(item["link"])).text  # it equals its row
    await books.see("Far &lt; East", "/compare")
    await books.agree(1003, allocates=True)
    assert (await books.expect("agrees"))["items"] == []
    assert (await clerk.drop("/compare", "again.csv", books.file())).to == "/compare"  # the layout is saved
    await books.expect("agrees")


async def test_a_later_trade_is_no_difference_but_ends_the_agreement_at_once(books, tmp_path):
    await books.agree(1000, allocates=True)
    await books.send("agrees")
    node = books.firm.node
    shutil.copytree(
        node.settings.data_folder / "blotters", tmp_path / "blotters", ignore=shutil.ignore_patterns(".*")
    )
    await books.agree(1001, allocates=True)
    with closing(node.reading()) as connection:  # nothing updates the copy of the result
        view = StoreReader(
            node.settings.model_copy(update={"data_folder": tmp_path}), node.network, connection
        )
        assert load_result(view, INVESTOR).status.state == "comparing"
    queue = await books.expect("outdated")
    assert (queue["items"], queue["books"]["last_agreed"]) == ([], queue["books"]["blotters"][0]["received"])


async def test_an_unread_row_is_named_and_proves_no_absence(books):
    await books.agree(1000, allocates=True)
    await books.agree(1001, allocates=True)
    last = books.rows.pop()
    for row, cause in ((books.row(1001, "6OO"), "6OO"), (books.row(1001, broker="Unheard"), "Unheard")):
        queue = await books.send("incomplete", row)
        [item], [unread] = queue["items"], queue["books"]["blotters"][0]["unread"]
        assert (cause in item["title"]["en"], unread["line"]) == (True, len(books.rows) + 2)
    books.rows.append(last)
    await books.send("agrees")
    await books.firm.node.arrives("investor", b"%PDF-1.4")
    await books.expect("incomplete")


async def test_only_a_complete_and_equal_blotter_releases_in_bulk_also_at_the_approval(books):
    firm, first, name = books.firm, await books.agree(1000), await books.agree(1003)
    second, before = books.rows.pop(), books.count_instructions()
    assert not await books.review(name)
    [item] = (await books.send("differs"))["items"]
    assert (item["group"], item["books"]["kind"]) == ("settlement-possible_duplicate", "not_booked")
    for state, rows in (("differs", [books.row(1004)]), ("incomplete", [second, books.row("x")])):
        await books.send(state, *rows)
        assert not await books.review(name)
    await books.send("pending", second)
    acts = await books.review(name)
    assert (len(acts), await books.review(first)) == (1, {})
    await firm.node.arrives("investor", books.file())
    assert (await firm.bulk_api("act", {"acts": acts}))["changed"] == [*acts]
    await books.send("pending", second)
    await books.see('value="further_trade"')
    assert "Confirm as a further" in (await firm.clerk.post("/bulk", action="further_trade", trade=name)).text
    with firm.requiring("further_trade"):
        assert (await firm.bulk_api("act", {"acts": acts}))["proposed"] == [*acts]
    await books.scene.settled()
    text = (await firm.approver.get(f"/trades/{name}")).text
    form = {"proposal": unescape(re.search(r'name="proposal" value="([^"]+)', text)[1]), "approves": "Y"}
    await books.send("differs")
    assert (await firm.approver.post(f"/trades/{min(acts)}/answer", **form)).to.endswith("=changed")
    await books.see("blotter no longer proves", f"/trades/{name}")
    books.rows.append(second)
    await books.send("pending")
    assert books.count_instructions() == before
    assert (await firm.approver.post(f"/trades/{min(acts)}/answer", **form)).to.endswith("=done")
    await books.expect("agrees")
    await books.scene.settled()
    assert books.count_instructions() == before + 2


async def test_an_unbooked_instruction_is_first_on_today_and_on_its_trade_in_a_browser(books, tmp_path):
    await books.agree(1000, allocates=True)
    name, unbooked = await books.agree(1100, allocates=True), books.rows.pop()
    await books.send("differs", books.row(1200, 700).replace("Buy", "Sell"))
    books.rows.append(unbooked)
    text = f"Instructed, but not in your books. {books.fund}: 600 for 660,726 JPY."
    await books.firm.page.look()
    async with chromium() as browser, signed_in(browser, books.firm.page, "tanaka", locale="en") as tab:
        await tab.screenshot(path=tmp_path / "today.png")
        assert text in await tab.locator("table.queue tbody tr").first.inner_text()
        cells = [" ".join(one.split()) for one in await tab.locator("td.side").all_inner_texts()]
        assert cells[:3] == ["0 your books", "600 your trades", "+600"]
        assert cells[3:6] == ["700 your books", "0 your trades", "−700"]
        await tab.locator("table.queue a.go").first.click()
        await tab.wait_for_url("**/compare?difference=*")
        await tab.screenshot(path=tmp_path / "compare.png")
        assert await tab.locator(".book-difference tbody tr").count() == 1
        await tab.get_by_role("link", name=f"J{name}").click()
        await tab.wait_for_url("**/trades/*")
        await tab.screenshot(path=tmp_path / "trade.png")
        assert text in await tab.locator(".why.ours").inner_text()
        assert await barriers(tab) == []


async def test_a_blotter_and_its_correction_come_through_a_folder(books, tmp_path):
    await books.agree(1000, allocates=True)
    await books.agree(1100, allocates=True)
    node, folder, last = books.firm.node, folder_scene.client_in(tmp_path, "investor"), books.rows.pop()
    async with folder_scene.running(FolderLink([folder], folder_scene.never_too_large), node.link.receive):
        folder_scene.drop(folder, "books.csv", books.file(last.replace("11-20", "11-19")))
        books.rows.append(last)
        assert {one["books"]["kind"] for one in (await books.expect("differs"))["items"]} == {
            "not_booked",
            "not_agreed",
        }
        folder_scene.drop(folder, "corrected.csv", books.file())
        assert [one["file"] for one in (await books.expect("agrees"))["books"]["blotters"]] == [
            "corrected.csv"
        ]
    await books.see("Agrees with your books")


async def test_only_a_client_that_sends_tables_can_send_blotters(scene):
    with pytest.raises(SettingsError, match=r"needs a mapping with \[table\]"):
        build_client(client("fix", blotter={}), scene.sp2.network, None)
