"""The reports equal what was sent and `yakujo trade stats`; each figure leads to exactly its trades."""

import html
import re
from collections.abc import AsyncIterator
from datetime import datetime, time, timedelta
from decimal import ROUND_HALF_UP, Decimal
from pathlib import Path

import pytest
import pytest_asyncio
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client, network
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_browser import served_page
from scenes.page.page_users import let_in, person
from scenes.page.page_views import AT, PageViewer, sources_of, viewing
from scenes.settlement.instructed_custodians import status
from scenes.settlement.settlement_views import confirmation, with_custodian
from scenes.stores.archiving import Archiver, count_live
from scenes.trading.report_days import (
    BREAKS,
    TOKYO,
    TimedTrade,
    clocked_scene,
    figure_links,
    listed_numbers,
    plan_timed_days,
    send_timed_days,
)

from node.pipeline.clients.client import Client
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.stats import period_trades
from node.reporting.stats.report_builder import StatsQuery, build_report
from node.web.page.reports import reports_view

pytestmark = pytest.mark.asyncio(loop_scope="module")
SATO = person("sato", BROKER)
SECONDS = {
    "under_1m": range(60),
    "under_15m": range(60, 900),
    "under_1h": range(900, 3_600),
    "under_4h": range(3_600, 14_400),
    "under_1d": range(14_400, 86_400),
    "over_1d": range(86_400, 10**9),
}
WAITS = {0: "< 1 s", 60: "1 min", 3_000: "50 min", 86_400: "1 d"}


def expected(trades: list[TimedTrade], firm: str, asked: dict[str, str]) -> list[TimedTrade]:
    """The trades of a figure, from the plan alone."""
    by = asked.get("by", "16:00")
    cutoff = time.max if by == "24:00" else time.fromisoformat(by)
    return [
        one
        for one in trades
        if firm in (BROKER, one.plan.investor)
        and asked.get("counterparty") in (None, one.plan.investor if firm == BROKER else BROKER)
        and asked["first"] <= one.plan.day.isoformat() <= asked["last"]
        and counts_in(one, asked["figure"], datetime.combine(one.plan.day, cutoff, TOKYO))
    ]


def counts_in(one: TimedTrade, figure: str, cutoff: datetime) -> bool:
    if figure.startswith("cause."):
        return figure.split(".")[1] == one.plan.story
    if figure.startswith("touch."):
        return figure == f"touch.{touch_of(one)}"
    if figure in SECONDS:
        return one.agreed is not None and waited(one) in SECONDS[figure]
    return {
        "trades": True,
        "due": not one.is_cancelled,
        "straight": touch_of(one) is None,
        "on_time": one.agreed is not None and one.agreed <= cutoff,
        "late": one.agreed is not None and one.agreed > cutoff,
        "open": one.agreed is None and not one.is_cancelled,
        "cancelled": one.is_cancelled,
        "breaks": one.plan.story in BREAKS,
        "timed": one.agreed is not None,
        "fails": False,
    }[figure]


def touch_of(one: TimedTrade) -> str | None:
    """The cause of a trade's touch, from the plan alone."""
    if one.plan.story == "price":
        return None if one.corrected and waited(one) <= 900 else "price"
    if one.plan.story == "commission":
        return "charges"
    is_overdue = one.plan.day < AT.astimezone(TOKYO).date()
    return "unsent" if is_overdue and not (one.agreed or one.is_cancelled) else None


def waited(one: TimedTrade) -> int:
    assert one.agreed is not None
    return (one.agreed - one.answered) // timedelta(seconds=1)


def rate(trades: list[TimedTrade], firm: str, asked: dict[str, str]) -> str:
    on_time, every, cancelled = (
        len(expected(trades, firm, asked | {"figure": name})) for name in ("on_time", "trades", "cancelled")
    )
    percent = (Decimal(100 * on_time) / (every - cancelled)).quantize(Decimal("0.1"), ROUND_HALF_UP)
    return f"{percent}%".replace(".0%", "%")


def totals(page: str) -> list[int]:
    return [int(count) for count in re.findall(r"</dt><dd>\s*<\w+ [^>]*>(\d+)<", page)]


async def check_report(seen: PageViewer, trades: list[TimedTrade], firm: str, query: str) -> None:
    """Every figure of a report, and the list behind it."""
    who = person("reader", firm)
    page = await seen.text(f"/reports?{query}", who)
    # The messages that move the ledger's time are rejected. test_counts.py follows such links.
    links = [one for one in figure_links(page) if one[1]["figure"] not in ("stopped", "touch.rejected")]
    stopped = sum(int(text) for _, asked, text in figure_links(page) if asked["figure"] == "stopped")
    whole = next(asked for _, asked, _ in links if asked["figure"] == "trades")
    names = ("trades", "on_time", "late", "open", "cancelled", "breaks", "fails")
    assert totals(page) == [len(expected(trades, firm, whole | {"figure": name})) for name in names]
    assert f"<h2>{rate(trades, firm, whole)} of " in page
    causes = [touch_of(one) for one in expected(trades, firm, whole)]
    assert f"Without a touch: {causes.count(None)} of {len(causes)} trade" in re.sub(
        "</?a\\b[^>]*>", "", page
    )
    ranked = [int(count) for count in re.findall(r'data-of="Touches"><span><b><a [^>]*>(\d+)', page)]
    assert sum(ranked) == len(causes) - causes.count(None) + stopped
    assert ranked == sorted(ranked, reverse=True)
    named = {one["figure"] for _, one, _ in links if one["figure"].startswith(("touch.", "cause."))}
    assert named == {f"touch.{cause}" for cause in causes if cause}
    for _, asked, text in links:
        planned = expected(trades, firm, asked)
        if text.isdecimal():
            assert int(text) == len(planned), asked
        elif text.endswith("%"):
            assert text == rate(trades, firm, asked), asked
        elif "currency" in asked:
            own = "broker" if firm == BROKER else "investor"
            funds = (fund for one in planned for fund in one.plan.funds("broker" if one.agreed else own))
            assert text == f"{sum(fund.net for fund in funds):,} yen"
        elif asked["figure"] == "timed":
            waits = sorted(map(waited, planned))
            ranks = (-(-len(waits) * percent // 100) - 1 for percent in (50, 95))
            median, p95 = (WAITS[waits[rank]] for rank in ranks)
            assert text == p95 or (text == median and asked == whole | {"figure": "timed"}), asked
    for address, asked in {address: asked for address, asked, _ in links}.items():
        listed, planned = await seen.text(address, who), expected(trades, firm, asked)
        assert sorted(listed_numbers(listed)) == [one.plan.number for one in planned], asked
        assert f'id="count">{len(planned)} trade' in listed


@pytest.mark.parametrize("seed", [1, 2, 3])
async def test_reports_equal_what_was_sent_on_random_days(tmp_path: Path, seed: int):
    trades, scene = plan_timed_days(seed), clocked_scene(tmp_path)
    async with running(scene):
        await send_timed_days(scene, trades)
    async with viewing(scene.sp1) as seen:
        await check_report(seen, trades, BROKER, "")
        await check_report(seen, trades, BROKER, f"days=90&by=24:00&counterparty={RIVAL}")
    async with viewing(scene.sp2) as seen:
        await check_report(seen, trades, INVESTOR, "first=2026-11-19&last=20 Nov 2026&by=15:00")
        await check_report(seen, trades, RIVAL, "days=365")


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def days(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[tuple[Scene, list[TimedTrade]]]:
    """Three random days, whose closed trades the broker's node has archived."""
    trades, scene = plan_timed_days(4), clocked_scene(tmp_path_factory.mktemp("reports"))
    archiver = Archiver(scene.sp1)
    async with running(scene):
        await send_timed_days(scene, trades)
        before = count_live(scene.sp1, "outcome")
        while await archiver.archive():
            if count_live(scene.sp1, "outcome") < before:
                break
    assert count_live(scene.sp1, "outcome") < before
    return scene, trades


async def test_archived_days_count_and_the_command_agrees(days):
    scene, trades = days
    async with viewing(scene.sp1) as seen:
        await check_report(seen, trades, BROKER, "")
        page = await seen.text("/reports", SATO)

        def stats(store: StoreReader, _):
            return build_report(store.connection, store.network, StatsQuery(institution=BROKER)).total

        total = await seen.site._sources.ask(stats)
    is_open = total.unmatched + total.mismatched
    assert totals(page)[:5] == [total.trades, total.on_time, total.late, is_open, total.cancelled]


async def test_counterparties_are_ranked_worst_first(days):
    scene, trades = days
    whole, names = {"first": "2026", "last": "2027"}, {INVESTOR: "Investor", RIVAL: "Rival"}
    async with viewing(scene.sp1) as seen:
        for rank in ("breaks", "late"):
            asked = {name: whole | {"figure": rank, "counterparty": lei} for lei, name in names.items()}
            counts = {name: len(expected(trades, BROKER, one)) for name, one in asked.items()}
            page = await seen.text(f"/reports?rank={rank}", SATO)
            ranked = re.findall(r'scope="row" class="name"><a [^>]*><bdi>(\w+)', page)
            assert [counts[name] for name in ranked] == sorted(counts.values(), reverse=True)


async def test_a_firm_sees_nothing_of_another_at_the_same_node(days):
    scene, _ = days
    async with viewing(scene.sp2) as seen:
        assert "Rival" not in await seen.text("/reports")
        assert "There are no trades" in await seen.text(f"/reports?counterparty={RIVAL}")
        assert not listed_numbers(await seen.text(f"/reports/trades?counterparty={RIVAL}"))


async def test_a_long_list_has_pages_that_miss_nothing(days, monkeypatch: pytest.MonkeyPatch):
    scene, trades = days
    monkeypatch.setattr(reports_view, "PAGE_TRADES", 7)
    found, following = [], ["/reports/trades"]
    async with viewing(scene.sp1) as seen:
        while following:
            page = await seen.text(html.unescape(following[0]), SATO)
            found += listed_numbers(page)
            following = re.findall(r'href="([^"]*)" rel="next"', page)
    assert sorted(found) == [one.plan.number for one in trades]


async def test_much_work_is_spread_over_requests_and_too_much_is_refused(days, monkeypatch):
    scene, trades = days
    monkeypatch.setattr(period_trades, "BATCH", 12)
    monkeypatch.setattr(reports_view, "COUNT_SECONDS", 0)
    async with viewing(scene.sp1) as seen:
        for done in (12, 24):
            reply = await seen.reply("/reports", SATO)
            assert reply.status == 503
            assert f"{done} of 30 trades are counted" in reply.body.decode()
        await check_report(seen, trades, BROKER, "")
        monkeypatch.setattr(reports_view, "TRADES_MAX", 29)
        assert "at most 29 trades" in await seen.text("/reports", SATO)
        assert (await seen.reply(f"/reports?counterparty={RIVAL}", SATO)).status == 200


@pytest.mark.parametrize(
    ("address", "text"),
    [
        ("?first=soon", "A date cannot be read"),
        ("?last=0001-01-01", "A date cannot be read"),
        ("?first=2026-11-20&last=2026-11-19", "ends before it begins"),
        ("?first=2025-11-19&last=2026-11-20", "at most 366 days"),
        ("?by=25:00", "cut-off cannot be read"),
        ("?counterparty=<b>", "no such counterparty"),
        ("?days=5", "No report has this address"),
        ("?rank=best", "No report has this address"),
        ("/trades?figure=nothing", "No report has this address"),
        ("/trades?figure=cause.Call us..", "No report has this address"),
        ("/trades?before=-1", "No report has this address"),
    ],
)
async def test_a_wrong_address_is_explained(days, address: str, text: str):
    async with viewing(days[0].sp2) as seen:
        reply = await seen.reply(f"/reports{address}")
    assert reply.status == 400
    assert text in reply.body.decode()


async def test_a_report_follows_its_trades(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene, viewing(scene.sp2) as seen:
        assert "There are no trades in this period" in await seen.text("/reports")
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.settled()
        page = await seen.text("/reports")
        assert totals(page) == [1, 0, 0, 1, 0, 0, 0]
        assert "No trade had a break" in page
        assert "No trade of this period is agreed yet" in page
        await scene.sp2.arrives("investor", file(block("A1", order="T1", commission="50000")))
        await scene.settled()
        assert totals(await seen.text("/reports")) == [1, 0, 0, 1, 0, 1, 0]


async def test_a_fail_is_at_risk_then_overdue_and_only_its_firm_sees_it(tmp_path: Path):
    """The asset manager's custodian reports an instruction as failing, and later settles it."""
    now = [AT]
    async with running(with_custodian(tmp_path)) as scene, viewing(scene.sp2, lambda: now[0]) as seen:
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        assert "No trade of this period has a settlement problem" in await seen.text("/reports")
        [(reference,)] = scene.sp2.rows("SELECT reference FROM instruction WHERE account LIKE '%F2'")
        await scene.sp2.arrives("custodian", status(reference, "SETT//PENF"))
        await scene.settled()
        for at, state in ((AT, "at_risk"), (AT + timedelta(days=20), "overdue")):
            now[0] = at
            links = figure_links(await seen.text("/reports"))
            found = [
                (one["figure"], text) for _, one, text in links if one["figure"] in ("at_risk", "overdue")
            ]
            assert found == [(state, "1"), (state, "85,458,901 yen")]
            assert "1 trade<" in await seen.text(f"/reports/trades?figure={state}")
        assert totals(await seen.text("/reports", SATO))[-1] == 0  # as if this node served the broker too
        await scene.sp2.arrives("custodian", confirmation(reference, 10_000, 28_486_300, "F2"))
        await scene.settled()
        assert totals(await seen.text("/reports"))[-1] == 1  # F1 is not confirmed either, long after its date
        [(other,)] = scene.sp2.rows("SELECT reference FROM instruction WHERE account LIKE '%F1'")
        await scene.sp2.arrives("custodian", confirmation(other, 20_000, 56_972_601))
        await scene.settled()
        assert totals(await seen.text("/reports"))[-1] == 0


async def test_users_with_only_some_funds_and_operators_have_no_reports(days):
    scene, _ = days
    held = client("fix", reads={}, drop_copy="agreed", funds=("F1",), result="AU")
    let_in(scene.sp2.folder, person("ito", client=Client(held, network(), None)), person("op", "", "operate"))
    async with (
        sources_of(scene.sp2) as (sources, changes),
        served_page(scene.sp2.folder, sources, changes) as page,
    ):
        for name, home in (("ito", "/trades"), ("op", "/node")):
            browser = page.browser()
            await browser.sign_in(page.sign_ins, name)
            assert "/reports" not in (await browser.get(home)).text
            assert [(await browser.get(one)).status for one in ("/reports", "/reports/trades")] == [403, 403]
