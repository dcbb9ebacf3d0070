"""The work queue holds everything that needs a firm, of all days, and nothing else."""

import re
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from html import unescape
from pathlib import Path

import pytest
import pytest_asyncio
from scenes.messages.messages import block, file, fix, report
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.page.acting_pages import acting_page
from scenes.page.page_browser import Browser, Page
from scenes.page.page_users import person
from scenes.page.page_views import AT, viewing
from scenes.trading.random_days import PlannedTrade, Story, plan_contested_days, plan_days, send_days

from adapters.clock import current_time
from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.core.store import decrypted_table
from node.core.store.store import STORE_FILE, read_store
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.trade_notes.user_action import iter_user_actions
from node.reporting.breaks.base.queue_models import WorkQueue
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.breaks.rejections import rejections, unresolved_rejections
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.file import INDEX_FILE, delete_index
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueQuery, WorkQueueReader, load_work_queue
from node.web.page.queue import queue_table

pytestmark = pytest.mark.asyncio(loop_scope="module")

LONG = 60.0
BREAKS = {
    Story.COMMISSION: "charges",
    Story.PRICE: "price",
    Story.QUANTITY: "quantity",
    Story.SIDE: "other",
    Story.SETTLEMENT_DATE: "dates",
    Story.CURRENCY: "other",
}
LONE = {"broker": Story.BROKER_ONLY, "investor": Story.INVESTOR_ONLY}
CAUSES = {
    "broker": {**BREAKS, Story.INVESTOR_ONLY: "unsent", Story.BROKER_ONLY: "overdue"},
    "investor": {
        **BREAKS,
        Story.BROKER_ONLY: "unsent",
        Story.INVESTOR_ONLY: "overdue",
        Story.REJECTED: "rejected",
    },
}


@contextmanager
def reading(node: Node) -> Iterator[tuple[StoreReader, TradeIndex]]:
    with closing(read_store(node.folder / STORE_FILE)) as connection, TradeIndex(node.folder) as index:
        connection.execute("BEGIN")
        yield StoreReader(node.settings, node.network, connection), index


def queue_of(node: Node, institution: str, at: datetime = AT, seconds: float = LONG) -> WorkQueue:
    with reading(node) as (view, index):
        return WorkQueueReader(institution).read(view, index, at, seconds)


def references(queue: WorkQueue) -> list[str]:
    return [one.reference for one in queue.items]


def reference_of(trade: PlannedTrade, side: str) -> str:
    """A side's own reference, or the other's if it has sent nothing."""
    is_own = CAUSES[side][trade.story] != "unsent"
    return f"{'B' if (side == 'broker') == is_own else 'A'}{trade.number}"


def from_file(name: str) -> str:
    return f"{name}:1.1:{'0' * 64}"


@pytest.mark.parametrize("seed", [1, 2, 3])
async def test_the_queue_equals_what_the_messages_imply(tmp_path: Path, seed: int):
    """A reader that follows the store, a new one, and one with a rebuilt index all agree with the plan."""
    trades = plan_contested_days(seed, 40)
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        firms = {BROKER: scene.sp1, INVESTOR: scene.sp2, RIVAL: scene.sp2}
        followers = {lei: WorkQueueReader(lei) for lei in firms}
        for count in (20, 40):
            await send_days(scene, trades[count - 20 : count], f"part{count}")
            for lei, node in firms.items():
                with reading(node) as (view, index):
                    queue = followers[lei].read(view, index, AT, LONG)
                check_queue(queue, lei, trades[:count])
                assert queue_of(node, lei) == queue
        for lei, node in firms.items():
            delete_index(node.folder / INDEX_FILE)
            check_queue(queue_of(node, lei), lei, trades)
            years_later = queue_of(node, lei, current_time() + timedelta(days=1000))
            check_queue(years_later, lei, trades)
            assert years_later.overdue == years_later.count


def check_queue(queue: WorkQueue, lei: str, trades: list[PlannedTrade]) -> None:
    side = "broker" if lei == BROKER else "investor"
    needed = [one for one in trades if lei in (BROKER, one.investor) and one.story in CAUSES[side]]
    needed = [one for one in needed if one.story is not LONE[side] or one.day < queue.at.date()]
    expected = Counter((reference_of(one, side), CAUSES[side][one.story]) for one in needed)
    assert Counter((one.reference, one.cause.value) for one in queue.items) == expected
    booked = [one for one in needed if one.story is not Story.REJECTED]
    rows, totals = [], Counter[str]()
    for one in needed:  # a rejected trade has a value too
        by = one.shown_to(side)
        totals[one.currency_of(by)] += one.value_of(by)
    for one in booked:
        by = one.shown_to(side)
        terms = one.is_buy_of(by), sum(one.quantities_of(by)), one.settles_of(by)
        rows.append((one.day, one.currency_of(by), -one.value_of(by), reference_of(one, side), *terms))
    assert sorted(rows) == [
        (
            one.day,
            one.currency,
            -int(one.amount),
            one.reference,
            trade.side == "buy",
            int(trade.quantity),
            trade.settlement_date,
        )
        for one in queue.items
        if (trade := one.trade)
    ]
    assert (queue.count, queue.complete) == (len(needed), True)
    assert queue.totals == {currency: str(value) for currency, value in totals.items()}
    assert sum(one.overdue for one in queue.items if one.trade) == sum(
        one.day < queue.at.date() for one in booked
    )


async def test_the_deadline_is_the_next_of_the_rules_and_then_their_last(tmp_path: Path):
    async with running(
        in_folder(tmp_path, MemoryLedger(), deadlines={"remind_at": ["15:50", "16:00"]})
    ) as scene:
        await scene.sp1.arrives("broker", report("B1"))
        await scene.settled()
        items = [queue_of(scene.sp2, INVESTOR, AT + timedelta(minutes=n)).items[0] for n in (0, 20, 30)]
    assert [(f"{one.deadline:%H:%M}", one.overdue) for one in items] == [
        ("06:50", False),
        ("07:00", False),
        ("07:00", True),
    ]


async def test_a_new_day_does_not_hide_earlier_ones(tmp_path: Path):
    early, late = plan_days(4, 2)
    early = replace(early, story=Story.PRICE, day=date(2026, 11, 18), investor=INVESTOR)
    late = replace(late, story=Story.INVESTOR_ONLY, day=date(2026, 11, 20), investor=INVESTOR)
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await send_days(scene, [early, late])
        queue = queue_of(scene.sp2, INVESTOR)
        with reading(scene.sp2) as (view, index):
            today = summarize_day(view, index, INVESTOR, None, AT, queue=queue)
    assert today.headline.en == "The only trade is open. 1 item of other days needs you."
    assert (today.needs_you, today.other_days) == (0, 1)
    assert [(one.day, one.title.en[:5], one.references) for one in today.queued] == [
        (early.day, "Price", ("A100",))
    ]


async def test_a_partly_accepted_file_names_what_is_missing(tmp_path: Path):
    """A1 is part of the accepted reference A10, and all five trades have the same figures."""
    rows = [
        block(name, order="", fund="F1" if len(name) == 3 else "NO")
        for name in ("A1", "A10", "A2", "A11", "A12")
    ]
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await scene.sp2.arrives("investor", file(*rows), from_file("day.csv"))
        await scene.settled()
        queue = queue_of(scene.sp2, INVESTOR)
        assert references(queue) == ["A1", "A2"]
        assert queue.items[0].title.en.startswith(
            'Your message A1 was rejected. Fund (field ファンドコード, line 2) is "NO"'
        )
        note = "3 of the 5 trades in day.csv were accepted: A10, A11, A12. Still missing: A1, A2."
        assert {one.note and one.note.en for one in queue.items} == {note}
        with reading(scene.sp2) as (view, index):
            [cause] = summarize_day(view, index, INVESTOR, None, AT).rejected
        assert cause.text.en.endswith(note)
        await scene.sp2.arrives("investor", file(block("A1", order="")), from_file("again.csv"))
        await scene.settled()
        [left] = queue_of(scene.sp2, INVESTOR).items
        assert left.note is not None
        assert left.note.en.endswith("Still missing: A2.")


async def test_a_rejection_shows_its_whole_cause(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene, viewing(scene.sp2) as seen:
        await scene.sp2.arrives("investor", b"date,text\r\n1,2\r\n", from_file("other.csv"))
        await scene.settled()
        shown = unescape(await seen.text("/"))
        assert "既知の列名がありません" in await seen.text("/", language="ja")
    assert 'title="other.csv"' in shown
    assert 'Rejected. Line 1 is "date,text": The first line names no known column;' in shown
    assert "it must be a header in cp932 such as: 取引参照番号," in shown


async def test_a_reused_reference_is_not_called_missing(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await scene.sp2.arrives("investor", file(block("A1")), from_file("first.csv"))
        await scene.settled()
        rows = block("A1", commission="1"), block("A2", fund="NO"), block("A3", security="6758")
        await scene.sp2.arrives("investor", file(*rows), from_file("day.csv"))
        await scene.settled()
        notes = {one.note.en for one in queue_of(scene.sp2, INVESTOR).items if one.note}
    assert notes == {
        "1 of the 3 trades in day.csv was accepted: A3. Still missing: A2."
        " Rejected, because an earlier message has the reference: A1."
    }


async def test_each_unreadable_file_stays_until_all_its_trades_are_sent_again(tmp_path: Path):
    unknown_column = file(block("A100"), block("A101")).replace("数量".encode("cp932"), b"What")
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        for name, raw in (("scan.csv", b"%PDF-1.4"), ("day.csv", unknown_column), ("", b"a,b\r\n1,2\r\n")):
            await scene.sp2.arrives("investor", raw, name and from_file(name))
            await scene.settled()
        titles = {one.reference: one.title.en for one in queue_of(scene.sp2, INVESTOR).items}
        assert titles.keys() == {"scan.csv", "day.csv", "–"}
        assert titles["scan.csv"].startswith("Your file scan.csv was rejected. The file is a PDF")
        assert titles["–"].startswith("A message of yours without a readable reference was rejected.")
        assert "…." not in titles["–"]
        for name, left in (("A100", ["day.csv", "scan.csv", "–"]), ("A101", ["scan.csv", "–"])):
            await scene.sp2.arrives("investor", file(block(name)))
            await scene.settled()
            assert references(queue_of(scene.sp2, INVESTOR)) == left


async def test_a_trades_timeline_names_the_field_of_a_rejection(tmp_path: Path):
    fields = [part.partition("=")[::2] for part in report("B1").decode().split("\x01")[2:-2]]
    no_quantity = fix(*((tag, "0" if tag == "53" else value) for tag, value in fields))
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        for raw in (no_quantity, report("B1")):
            await scene.sp1.arrives("broker", raw)
            await scene.settled()
        async with viewing(scene.sp1) as seen:
            english, japanese = [
                unescape(await seen.text("/trades/B1", person("sato", BROKER), one)) for one in ("en", "ja")
            ]
    assert 'Quantity (tag 53) is "0": must be more than zero' in english
    assert "数量（タグ53）「0」" in japanese


async def test_no_cap_hides_a_rejection_and_history_is_read_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(rejections, "LOOKED_AT_MAX", 2)
    monkeypatch.setattr(unresolved_rejections, "POSITIONS_AT_ONCE", 2)
    names = [f"A10{number}" for number in range(8)]
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await scene.sp2.arrives("investor", file(*(block(name, fund="NO") for name in names)))
        await scene.settled()
        await scene.sp2.arrives("investor", file(*map(block, names[3:])))
        await scene.settled()
        hurried = queue_of(scene.sp2, INVESTOR, seconds=0)
        assert not hurried.complete
        assert not set(references(hurried)) & set(names[3:]), "what was resent is not shown meanwhile"
        assert references(queue_of(scene.sp2, INVESTOR)) == names[:3]
        monkeypatch.setattr(decrypted_table, "texts_from", lambda *_: pytest.fail("the ledger is read again"))
        assert references(queue_of(scene.sp2, INVESTOR)) == names[:3]


async def test_settlement_exceptions_consents_and_reminders_stay_until_they_are_handled(tmp_path: Path):
    """B1 names a wrong agent, the broker asks to cancel B2, and B3 waits for the asset manager."""
    years_later = AT + timedelta(days=800)
    async with acting_page(tmp_path) as (scene, page):
        own = StandingDetail(
            since=date(2020, 1, 1), place="JJSDJPJT", own=SettlementSide(agent="CUSTJPJT", account="1")
        )
        scene.sp2.change(
            "INSERT INTO standing_detail VALUES (?, ?, ?)", INVESTOR, "", canonical_bytes(own).decode()
        )
        await scene.sp1.arrives("broker", report("B1", order="T1", investor_agent="WRNGJPJT"))
        await scene.sp1.arrives("broker", report("B2", order="T2"))
        await scene.sp1.arrives("broker", report("B3", order="T3"))
        await scene.sp2.arrives("investor", file(block("A1", order="T1"), block("A2", order="T2")))
        await scene.settled()
        await scene.sp1.arrives("broker", broker_cancellation("B2-X", "B2"))
        await scene.settled()
        items = {one.reference: one for one in queue_of(scene.sp2, INVESTOR).items}
        assert {name: one.cause for name, one in items.items()} == {"A2": "consent", "B3": "unsent"}
        assert items["A2"].deadline == datetime(2026, 11, 25, 14, 59, 59, tzinfo=UTC)
        await (await signed_in(page, "tanaka")).post(
            f"/trades/{items['B3'].key}/say", saying="reminder", after=""
        )
        await scene.settled()
        reminder, fail = queue_of(scene.sp1, BROKER).items
        assert (reminder.reference, reminder.cause, reminder.title.en) == (
            "B3",
            "reminder",
            "Investor asks for an answer.",
        )
        assert (fail.reference, fail.cause, fail.dismissible) == ("B1", "settlement", None)
        late = queue_of(scene.sp1, BROKER, years_later).items[1]
        assert (late.key, late.overdue, late.dismissible) == (fail.key, True, fail.key)
        assert scene.sp1.desk is not None
        what = {"items": [{"key": late.key, "trade": "", "reference": "B1"}], "reason": "settled by hand"}
        for role, status, left in (("look", "forbidden", ["B3", "B1", "B2"]), ("act", "done", ["B3", "B2"])):
            assert (
                await scene.sp1.desk.handle_as(person("sato", BROKER, role), "dismiss", what)
            ).status == status
            assert references(queue_of(scene.sp1, BROKER, years_later)) == left


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def served(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[tuple[Scene, Page]]:
    """A100 to A103 differ in price, B104 is the broker's alone, and A105 and A106 were rejected."""
    stories = [*[Story.PRICE] * 4, Story.BROKER_ONLY, Story.REJECTED, Story.REJECTED]
    trades = [
        replace(one, story=story, investor=INVESTOR)
        for one, story in zip(plan_days(5, 7), stories, strict=True)
    ]
    async with acting_page(tmp_path_factory.mktemp("queue")) as (scene, page):
        await send_days(scene, trades)
        yield scene, page


async def signed_in(page: Page, name: str) -> Browser:
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    await browser.get("/")
    return browser


async def listed(page: Page, browser: Browser, path: str = "/") -> set[str]:
    await page.look()
    return set(re.findall(r'<td class="ref" title="([^"]+)"', (await browser.get(path)).text))


async def test_filters_and_pages_are_in_the_address(
    served: tuple[Scene, Page], monkeypatch: pytest.MonkeyPatch
):
    scene, page = served
    browser = await signed_in(page, "tanaka")
    prices = {"A100", "A101", "A102", "A103"}
    assert await listed(page, browser, f"/?cause=price&counterparty={BROKER}&market=") == prices
    assert await listed(page, browser, "/?cause=unsent") == {"B104"}
    assert await listed(page, browser, "/?market=US") == await listed(page, browser, "/?mine=1") == set()
    assert "?back=%2F%3Fcause%3Dprice" in (await browser.get("/?cause=price")).text
    assert (await browser.get("/?page=0")).status == 400
    trade = next(one.key for one in queue_of(scene.sp2, INVESTOR).items if one.reference == "A102")
    await browser.post(f"/trades/{trade}/say", saying="taken", after="")
    await scene.settled()
    assert await listed(page, browser, "/?mine=1") == {"A102"}
    assert await listed(page, await signed_in(page, "suzuki"), "/?mine=1") == set()
    monkeypatch.setattr(queue_table, "PAGE_ITEMS", 3)
    [following] = re.findall(r'href="([^"]+)" rel="next"', (await browser.get("/?cause=price")).text)
    pages = [await listed(page, browser, path) for path in ("/?cause=price", unescape(following))]
    assert ([len(one) for one in pages], pages[0] | pages[1]) == ([3, 1], prices)
    assert await listed(page, browser, "/?cause=price&page=9") == pages[1]


async def test_columns_sort_across_pages(served: tuple[Scene, Page], monkeypatch: pytest.MonkeyPatch):
    browser = await signed_in(served[1], "tanaka")
    rows = re.findall(r'value">([\d,.]+) <small>(\w+)', (await browser.get("/?sort=value")).text)
    values = [(currency, float(amount.replace(",", ""))) for amount, currency in rows]
    is_dismissed = "A105" not in await listed(served[1], browser)  # by another test of this scene
    assert (len(values), values) == (7 - is_dismissed, sorted(values))
    assert (await browser.get("/?sort=colour")).status == 400
    monkeypatch.setattr(queue_table, "PAGE_ITEMS", 3)
    for order, last in (("reference", "A103"), ("-reference", "A100")):
        assert await listed(served[1], browser, f"/?cause=price&sort={order}&page=2") == {last}


async def test_search_finds_a_rejected_trade_for_its_own_firm(served: tuple[Scene, Page]):
    _, page = served
    clerk, rival = [await signed_in(page, name) for name in ("tanaka", "rival")]
    for query in ("words=a106", "reference=A106", "words=.csv+106"):
        assert "Your message A106 was rejected" in (await clerk.get(f"/trades?{query}")).text
        assert "was rejected" not in (await rival.get(f"/trades?{query}")).text
    assert "was rejected" not in (await clerk.get("/trades?words=A100")).text


async def test_the_api_filters_and_pages(served: tuple[Scene, Page]):
    def load(institution: str, **asked: object) -> WorkQueue:
        rights = AccessRights("client", institution, frozenset(Permission))
        with reading(served[0].sp2) as (view, _):
            return load_work_queue(view, rights, WorkQueueQuery.model_validate(asked))

    first, rest = load(INVESTOR, cause="price", limit=3), load(INVESTOR, cause="price", offset=3)
    assert (first.count, first.next, rest.next, first.totals) == (4, 3, None, rest.totals)
    assert sorted(references(first) + references(rest)) == ["A100", "A101", "A102", "A103"]
    assert load(RIVAL).items == ()


async def test_only_its_own_firm_dismisses_a_rejection_and_that_is_recorded(served: tuple[Scene, Page]):
    scene, page = served
    keys = {one.reference: one.key for one in queue_of(scene.sp2, INVESTOR).items}
    form = {"item": keys["A105"], "trade": keys["A100"], "back": "/?cause=rejected"}
    clerk, reader, rival, gone = [
        await signed_in(page, name) for name in ("tanaka", "mori", "rival", "suzuki")
    ]
    for cookie in gone.cookies.values():
        page.sign_ins.end(cookie)
    assert 'checkbox" form=' not in (await reader.get("/")).text
    assert (await reader.post("/dismiss", **form, reason="no")).status == 403
    assert (await gone.post("/dismiss", **form, reason="no")).status == 401
    foreign = (await rival.post("/dismiss", **form, reason="no")).text
    assert ("Nothing to dismiss" in foreign, "A105" in foreign) == (True, False)
    assert re.search(r"A105.*These stay.*A100", (await clerk.post("/dismiss", **form)).text, re.DOTALL)
    assert "give a reason" in (await clerk.post("/dismiss", **form, reason=" ")).text
    assert "A105" in await listed(page, clerk)
    assert (await clerk.post("/dismiss", **form, reason="booked twice")).to == "/?cause=rejected"
    assert await listed(page, reader, "/?cause=rejected") == {"A106"}
    await scene.settled()
    delete_index(scene.sp2.folder / INDEX_FILE)
    assert set(references(queue_of(scene.sp2, INVESTOR))) == keys.keys() - {"A105"}
    with reading(scene.sp2) as (view, _):
        [(action, position, *_)] = iter_user_actions(view.connection, INVESTOR)
    assert (action.person, action.act, action.offer, action.words) == (
        "tanaka",
        "dismiss",
        "A105",
        "booked twice",
    )
    assert position is not None
