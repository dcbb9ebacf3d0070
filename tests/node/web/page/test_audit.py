"""The audit trail says who did and approved what, with the values before and after, to the firm alone."""

import csv
import io
import re
import shutil
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any
from unittest.mock import patch
from zoneinfo import ZoneInfo

import pytest
import pytest_asyncio
from gate_scene import Firm, finish, prepare, send
from playwright.async_api import expect
from python_calamine import CalamineWorkbook
from scenes.messages.messages import block, file
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, SERVED, founded
from scenes.nodes.scene import Node, Scene, in_folder, running, until
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_browser import Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_tables import audit, changes, plain
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of, viewing
from scenes.stores.archiving import Archiver, count_live

from adapters.clock import current_time
from adapters.links.http.call import HttpError
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.publisher import RESTORING
from node.pipeline.replica.assembly import business_date
from node.web.page.shell import workbook
from node.workflow.action_handlers import approvals
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = [
    pytest.mark.asyncio(loop_scope="module"),
    pytest.mark.timeout(300),
]

LARGE, OWN, THEIRS = "50000000", "50000", "60000"  # commissions of F1; the first needs approval
NET = 56_915_691  # of F1, without its commission
NOTE = '=HYPERLINK("x") <b>確認済</b>'
PEOPLE = (
    person("tanaka", INVESTOR, "act"),
    person("suzuki", INVESTOR, "approve"),
    person("kato", INVESTOR),  # the compliance officer
    person("rival", RIVAL),
    person("operator", "", "operate"),
)


@dataclass
class Day:
    """A firm whose people have done one of everything. cases: the number of each one's trade."""

    scene: Scene
    page: Page
    archiver: Archiver
    cases: dict[str, int]


def commission(before: str, after: str) -> list[tuple[str, ...]]:
    nets = (str(NET + int(one)) for one in (before, after))
    return [("F1", "commission", before, after), ("F1", "net", *nets)]


async def act(scene: Scene, firm: Firm) -> dict[str, int]:
    cases = {}
    for name, kind, way, before, after in (
        ("approved", "correct", "form", LARGE, OWN),
        ("button", "accept", "button", OWN, THEIRS),
        ("bulk", "accept", "bulk", OWN, THEIRS),
        ("api", "correct", "api figures", OWN, THEIRS),
        ("rejected", "accept", "button", LARGE, THEIRS),
        ("expired", "correct", "form", LARGE, OWN),
        ("lapsed", "correct", "form", LARGE, OWN),
        ("waiting", "accept", "button", LARGE, THEIRS),
        ("affirm", "affirm", "button", OWN, THEIRS),
        ("consent", "consent", "button", OWN, THEIRS),
        ("cancel", "cancel", "button", OWN, OWN),
        ("upload", "correct", "upload naming it", OWN, THEIRS),
        ("approved upload", "correct", "upload naming it", LARGE, THEIRS),
        ("rejected upload", "correct", "upload naming it", LARGE, THEIRS),
    ):
        number = cases[name] = await prepare(scene, kind, before, after)
        await send(firm, kind, way, number, after)
        await scene.settled()
        if name.startswith("approved"):
            await firm.approve()
        elif name.startswith("rejected"):
            what = {"proposal": firm.last_proposal(), "approves": "", "words": "Ask the desk first"}
            await firm.desk.handle_as(PEOPLE[1], "answer", what)
        elif name in ("expired", "lapsed"):
            if name == "lapsed":  # approved while the ledger is away
                firm.node.ledger.available = False
                with patch.object(approvals, "ON_LEDGER_SECONDS", 0.05):
                    await firm.approve()
            rows = file(block(f"X{number}", order=f"T{number}", commission=THEIRS)).decode("cp932")
            rows = rows.replace("処理区分,", "処理区分,元参照番号,").replace("新規,", f"訂正,A{number},")
            await scene.sp2.arrives("investor", rows.encode("cp932"))
            await until(lambda: not firm.node.rows("SELECT 1 FROM raw WHERE state = 'stored'"))
            await finish(scene, firm)
        await scene.settled()
    return cases


async def note_and_change_ssis(scene: Scene, firm: Firm, trade: str) -> None:
    await firm.desk.handle_as(PEOPLE[0], "word", {"trade": trade, "saying": "taken"})
    await firm.desk.handle_as(PEOPLE[0], "word", {"trade": trade, "saying": "note", "text": NOTE})
    assert scene.sp1.desk is not None
    theirs = {"trade": trade, "saying": "note", "text": "From the broker"}
    await scene.sp1.desk.handle_as(person("sato", BROKER, "act"), "word", theirs)
    for account in ("0012345", "0099999"):
        detail = {"account": "F2", "since": "2030-12-01", "place": "JJSDJPJT", "own": {"account": account}}
        await firm.desk.handle_as(PEOPLE[0], "propose details", {"details": [detail]})
        [change] = re.findall(r'name="change" value="(\w+)"', (await firm.browser.get("/settlement")).text)
        await firm.desk.handle_as(PEOPLE[1], "answer details", {"change": change, "approves": "Y"})
    await scene.settled()


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def day(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Day]:
    async with worked_day(tmp_path_factory.mktemp("audit")) as found:
        yield found


@asynccontextmanager
async def worked_day(folder: Path) -> AsyncIterator[Day]:
    scene = in_folder(folder, MemoryLedger())
    for node in scene.nodes.values():
        node.network = founded(SERVED, agreeing=OPEN_FIGURES)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    node, archiver = scene.sp2, Archiver(scene.sp2)
    async with running(scene), AsyncExitStack() as stack:
        let_in(node.folder, *PEOPLE)
        sources, watcher = await stack.enter_async_context(sources_of(node))
        page = await stack.enter_async_context(
            served_page(node.folder, sources, watcher, asking_of(node.desk))
        )
        firm = Firm(INVESTOR, node, page.browser())
        await firm.browser.sign_in(page.sign_ins, "tanaka")
        await firm.browser.get("/send")
        firm.require("accept", "correct")
        cases = await act(scene, firm)
        await note_and_change_ssis(
            scene, firm, audit(node, trade=f"A{cases['waiting']}")["entries"][0]["trade"]
        )
        yield Day(scene, page, archiver, cases)


@pytest.mark.parametrize(
    ("case", "action", "outcome", "by", "decision", "changed"),
    [
        ("approved", "correct", "done", "tanaka", "approved", commission(LARGE, OWN)),
        ("button", "accept", "done", "tanaka", None, commission(OWN, THEIRS)),
        ("bulk", "accept", "done", "tanaka", None, commission(OWN, THEIRS)),
        ("api", "correct", "done", "client ", None, commission(OWN, THEIRS)),
        ("rejected", "accept", "rejected", "tanaka", "rejected", commission(LARGE, THEIRS)),
        ("expired", "correct", "expired", "tanaka", None, commission(LARGE, OWN)),
        ("lapsed", "correct", "lapsed", "tanaka", "approved", commission(LARGE, OWN)),
        ("waiting", "accept", "awaiting_approval", "tanaka", None, commission(LARGE, THEIRS)),
        ("consent", "consent", "done", "tanaka", None, commission(OWN, THEIRS)),
        ("upload", "upload", "done", "tanaka", None, commission(OWN, THEIRS)),
        ("approved upload", "upload", "done", "tanaka", "approved", commission(LARGE, THEIRS)),
        ("rejected upload", "upload", "rejected", "tanaka", "rejected", commission(LARGE, THEIRS)),
    ],
)
async def test_each_action_is_found_by_any_reference_with_before_and_after(
    day: Day, case: str, action: str, outcome: str, by: str, *, decision: str | None, changed: list[Any]
):
    for letter in "AB":  # the firm's first reference, and the broker's
        entry = audit(day.scene.sp2, trade=f"{letter}{day.cases[case]}")["entries"][-1]
        assert (entry["action"], entry["outcome"], entry["by"]["login"]) == (action, outcome, by)
        decided = {name: entry[name]["name"] for name in ("approved", "rejected") if entry.get(name)}
        assert decided == ({decision: "Suzuki"} if decision else {})
        assert changes(entry) == changed


async def test_figures_that_are_taken_or_cancelled_are_listed(day: Day):
    [affirmed] = audit(day.scene.sp2, trade=f"B{day.cases['affirm']}")["entries"]
    assert {("F1", "commission", "", THEIRS), ("F2", "net", "", "28486300")} <= set(changes(affirmed))
    [cancelled] = audit(day.scene.sp2, trade=f"A{day.cases['cancel']}")["entries"]
    assert {("F1", "commission", OWN, ""), ("", "quantity", "30000", "")} <= set(changes(cancelled))


async def test_ssi_changes_notes_and_assignments_of_the_own_firm_alone(day: Day):
    second, first, note, taken = audit(day.scene.sp2, limit=4)["entries"]
    assert changes(second) == [("F2", "ssi_account", "0012345", "0099999")]
    assert (first["by"]["name"], first["approved"]["name"]) == ("Tanaka", "Suzuki")
    assert (note["by"]["comment"], taken["action"]) == (NOTE, "taken")
    assert [one["by"]["name"] for one in audit(day.scene.sp1, BROKER)["entries"]] == ["Sato"]
    for asked in ({}, {"trade": taken["trade"]}, {"person": "tanaka"}):
        assert audit(day.scene.sp2, RIVAL, **asked)["entries"] == []


async def test_search_by_person_and_day_and_in_pages(day: Day):
    node = day.scene.sp2
    whole = audit(node)["entries"]
    assert len(whole) == len(day.cases) + 4
    assert len(audit(node, person="ＳＵＺＵＫＩ")["entries"]) == 7, "five answers, and two SSI changes"
    assert audit(node, person="%")["entries"] == []
    last, first = (datetime.fromisoformat(whole[at]["by"]["at"]).date() for at in (0, -1))
    assert abs(last - current_time(ZoneInfo("Asia/Tokyo")).date()) <= timedelta(1)
    assert audit(node, first=first, last=last + timedelta(1))["entries"] == whole
    assert audit(node, last=first - timedelta(1))["entries"] == []
    assert audit(node, first=last + timedelta(2))["entries"] == []
    paged, page = [], {"next": None}
    while page := audit(node, limit=3, before=page["next"]):
        paged += page["entries"]
        if page.get("next") is None:
            break
    assert paged == whole
    with pytest.raises(HttpError):
        audit(node, first=last + timedelta(1), last=last)


@pytest.mark.parametrize(
    "query", ["first=soon", "before=-1", "first=2026-11-21&last=2026-11-20", "trade=" + "x" * 200]
)
async def test_a_wrong_search_says_why(day: Day, query: str):
    async with viewing(day.scene.sp2) as seen:
        for path in ("/audit", "/audit.csv", "/audit.xlsx"):
            assert 'class="why" role="alert"' in await seen.text(f"{path}?{query}")


async def test_the_timeline_names_colleagues_to_their_own_firm(day: Day):
    async with viewing(day.scene.sp2) as seen, viewing(day.scene.sp1) as other:
        for case, approved in (
            ("approved", True),
            ("button", False),
            ("upload", False),
            ("approved upload", True),
        ):
            path = f"/trades/B{day.cases[case]}"
            text = plain(await seen.text(path, PEOPLE[2]))
            assert "Tanaka: " in text
            assert ("approved by Suzuki" in text) is approved
            assert "You: " not in text.partition("Tanaka: ")[2]
            assert not re.search("Tanaka|Suzuki", await other.text(path, person("sato", BROKER)))


async def download(node: Node, path: str, language: str = "en") -> bytes:
    async with viewing(node) as seen:
        reply = await seen.reply(path, language=language)
        assert reply.events is not None
        return b"".join([part async for part in reply.events])


async def test_the_exports_have_a_row_for_each_changed_value(day: Day, monkeypatch: pytest.MonkeyPatch):
    node, query = day.scene.sp2, f"?trade=A{day.cases['approved']}"
    rows = list(csv.DictReader(io.StringIO((await download(node, f"/audit.csv{query}")).decode("utf-8-sig"))))
    assert [(row["Person"], row["Decided by"], row["Value"], Decimal(row["After"])) for row in rows] == [
        ("Tanaka", "Suzuki", "Commission", 50_000),
        ("Tanaka", "Suzuki", "Net amount", 56_965_691),
    ]
    monkeypatch.setattr("node.web.page.reports.audit_view.ENTRIES_MAX", 2)
    book = CalamineWorkbook.from_filelike(io.BytesIO(await download(node, "/audit.xlsx", "ja")))
    header, *cells = book.get_sheet_by_name("監査").to_python()
    assert {row[0] for row in cells} == set(range(1, len(day.cases) + 5))
    assert [cells[0][header.index(name)] for name in ("変更前", "変更後")] == ["0012345", "0099999"]
    assert NOTE in [row[header.index("コメント")] for row in cells]
    monkeypatch.setattr(workbook, "ROWS_MAX", 5)
    async with viewing(node) as seen:
        assert "at most 5 rows" in await seen.text("/audit.xlsx")


@pytest.mark.parametrize("path", ["/audit", "/audit.csv", "/audit.xlsx", "/funds.csv", "/funds.xlsx"])
async def test_each_route_is_for_the_own_firm_while_signed_in(day: Day, path: str):
    async def fetch(name: str, *, ends: bool = False) -> tuple[int, str]:
        browser = day.page.browser()
        await browser.sign_in(day.page.sign_ins, name)
        if ends:
            day.page.sign_ins.end(next(iter(browser.cookies.values())))
        cookie = {"Cookie": "; ".join(map("=".join, browser.cookies.items()))}
        async with browser.session.get(browser.at + path, headers=cookie, allow_redirects=False) as reply:
            body = await reply.read()
        if reply.status == 200 and path.endswith(".xlsx"):
            return 200, str(
                CalamineWorkbook.from_filelike(io.BytesIO(body)).get_sheet_by_index(0).to_python()
            )
        return reply.status, body.decode()

    mark = f"A{day.cases['waiting']}"
    found = [await fetch(name) for name in ("kato", "rival", "operator")] + [await fetch("kato", ends=True)]
    assert [(status, bool(re.search(rf"\b{mark}\b", text))) for status, text in found] == [
        (200, True),
        (200, False),
        (403, False),
        (303, False),
    ]


async def test_a_compliance_officer_finds_who_approved_a_correction(day: Day):
    async with chromium() as browser, signed_in(browser, day.page, "kato") as tab:
        await tab.get_by_role("link", name="Audit", exact=True).click()
        await expect(tab.get_by_text(NOTE)).to_be_visible()
        assert await barriers(tab) == []
        await tab.get_by_label("Trade", exact=True).fill(f"A{day.cases['approved']}")
        await tab.keyboard.press("Enter")
        await tab.wait_for_url(f"/audit?trade=A{day.cases['approved']}")
        entry = tab.locator(".audit > li")
        await expect(entry.locator("h3")).to_have_text("Correction")
        await expect(entry.locator(".decision")).to_contain_text("Approved bySuzuki")
        await expect(entry.locator("tbody td").first).to_have_text("50,000,000")
        await tab.emulate_media(color_scheme="dark")
        await tab.set_viewport_size({"width": 390, "height": 800})
        for path in ("/audit", "/trades"):
            await tab.goto(f"/language/ja?to={path}")
            assert await barriers(tab) == []
            assert await tab.evaluate("document.documentElement.scrollWidth") <= 390


async def test_the_trail_outlasts_archiving_removed_users_and_the_loss_of_the_store(tmp_path: Path):
    async with worked_day(tmp_path) as day:
        node = day.scene.sp2

        def read() -> list[Any]:
            searches = [None, *(f"A{number}" for number in day.cases.values())]
            return [entry for trade in searches for entry in audit(node, trade=trade)["entries"]]

        whole, live = read(), count_live(node, "said")
        today = current_time(ZoneInfo(node.network.time_zone)).date()
        if await day.archiver.archive() != today:  # the work began before midnight
            await day.archiver.archive()
        assert count_live(node, "said") < live
        let_in(node.folder, PEOPLE[2])
        assert read() == whole
        await node.stop()
        shutil.rmtree(node.folder)
        restore_store(node.folder)
        await node.start()
        await until(lambda: not node.rows("SELECT * FROM setting WHERE name = ?", RESTORING))
        await day.scene.settled()
        assert read() == whole
