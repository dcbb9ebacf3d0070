"""The page shows which trades are agreed, instructed and settled."""

from collections.abc import AsyncIterator
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace
from zoneinfo import ZoneInfo

import pytest_asyncio
from rich.console import Console
from scenes.messages.messages import report
from scenes.messages.native_messages import amended, broker_cancellation, response, split
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import Scene, running
from scenes.page.break_views import day_of, viewed
from scenes.page.page_tables import plain, read_funds
from scenes.page.page_views import viewing
from scenes.settlement.instructed_custodians import status
from scenes.settlement.settlement_views import cash, confirmation, with_custodian

from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.cli.trace_summary import print_trace_summary
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.setup.page_settings import PageSettings
from node.operations.monitoring.custodian_answers import ALARM_HOURS, check_custodian_answers
from node.reporting.breaks.agreed_trades.unknown_answers import list_unknown_answers
from node.reporting.breaks.base.models import Acts
from node.reporting.inspection.rejections import list_rejected_messages, read_rejection_texts
from node.reporting.inspection.trade_trace import trace
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader


@pytest_asyncio.fixture
async def scene(tmp_path: Path) -> AsyncIterator[Scene]:
    """One trade in two funds is agreed."""
    scene = with_custodian(tmp_path)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        yield scene


async def test_cash_shows_instructed_and_settled_amounts(scene: Scene):
    told = {
        account.partition(":")[2]: reference
        for account, reference in scene.sp2.rows("SELECT account, reference FROM instruction")
    }
    async with viewing(scene.sp2) as seen:
        assert await cash(seen) == {
            "F1": ["56972601", "56972601", "0"],
            "F2": ["28486300", "28486300", "0"],
        }
        await scene.sp2.arrives("custodian", confirmation(told["F2"], 10_000, 28_486_300, "F2"))
        await scene.settled()
        assert await cash(seen) == {
            "F1": ["56972601", "56972601", "0"],
            "F2": ["28486300", "0", "28486300"],
        }
        html = await seen.text("/cash?day=2026-11-25")
        assert "To pay, instructed" in html
        assert "Paid" in html
        [(trade,)] = scene.sp2.rows("SELECT DISTINCT trade FROM instruction")
        assert "ask it by telephone" not in await seen.text(f"/trades/{trade}")
        scene.sp2.change("UPDATE instruction SET standing = 'cancelling' WHERE account LIKE '%F1'")
        assert "ask it by telephone" in await seen.text(f"/trades/{trade}")
    with viewed(scene.sp2) as view:
        found = {one.account: (one.standing, one.settled) for one in trace(view, "B-1").settling}
        assert found == {"F1": ("cancelling", "0"), "F2": ("settled", "10000")}


async def test_an_answer_that_belongs_to_nothing_is_shown(scene: Scene):
    """The institution and the operator see it, because its custodian gets no answer."""
    console = Console(width=200)
    await scene.sp2.arrives("custodian", status("YNOBODYSNUMBER00", "IPRC//PACK"))
    await scene.settled()
    [(at,)] = scene.sp2.rows("SELECT at FROM refused WHERE client = 'custodian'")
    with viewed(scene.sp2) as view:
        day = from_microseconds(at).astimezone(ZoneInfo(view.network.time_zone)).date()
        [told] = list_unknown_answers(view, INVESTOR, day)
        assert (
            told.title.en
            == "custodian sent a response about YNOBODYSNUMBER00, which is not one of your instructions."
        )
        assert list(list_unknown_answers(view, BROKER, day)) == []
        with TradeIndex(scene.sp2.folder) as index:
            queue = WorkQueueReader(INVESTOR).read(view, index, from_microseconds(at) + timedelta(days=400))
        [item] = (one for one in queue.items if one.reference == "YNOBODYSNUMBER00")
        assert (item.title, item.dismissible) == (told.title, item.key)

        [refused] = list_rejected_messages(view, "custodian", None, 1)
        assert not refused.answered
        found = trace(view, "YNOBODYSNUMBER00")
        with console.capture() as shown:
            print_trace_summary(
                console, found, read_rejection_texts(view, [said.source for said in found.messages])
            )
        assert "The client gets no answer: " in shown.get()
        hour = 3_600_000_000
        [(about, text)] = check_custodian_answers(view.connection, view.settings.clients, at + hour).items()
        assert (about, "NOBODY" in text) == ("custodian answer/custodian", False)
        assert (
            check_custodian_answers(view.connection, view.settings.clients, at + (ALARM_HOURS + 1) * hour)
            == {}
        )


async def test_both_sides_read_what_would_fail_and_who_corrects_it(tmp_path: Path):
    """The broker has another agent for the investor than the investor's book, and has not named its own."""
    scene = with_custodian(tmp_path)
    scene.has_ssis = False
    own = StandingDetail(
        since=date(2020, 1, 1), place="JJSDJPJT", own=SettlementSide(agent="CUSTJPJT", account="1")
    )
    async with running(scene):
        row = (INVESTOR, "", canonical_bytes(own).decode())
        scene.sp2.change("INSERT INTO standing_detail VALUES (?, ?, ?)", *row)
        await scene.sp1.arrives("broker", report("B-1", investor_agent="WRNGJPJT"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        assert scene.sp2.rows("SELECT 1 FROM delivery WHERE client = 'custodian'") == []
        ours, theirs = day_of(scene.sp1, BROKER), day_of(scene.sp2, INVESTOR)
        assert (ours.open, ours.agreed, theirs.open, theirs.agreed) == (0, 1, 0, 1)
        [wrong] = ours.settlement
        assert (wrong.acts, wrong.count, len(wrong.rows)) == (Acts.YOU, 1, 2)
        assert wrong.title.en == "Investor's agent: you have WRNGJPJT, Investor says CUSTJPJT."
        assert [(one.acts, one.title.en) for one in theirs.settlement] == [
            (
                Acts.THEY,
                "Your agent: Broker has WRNGJPJT, you say CUSTJPJT. Your custodian was not instructed.",
            ),
            (Acts.THEY, "Broker's agent is missing, so your custodian was not instructed."),
        ]
        async with viewing(scene.sp2) as seen:
            html = await seen.text("/")
            assert "Your agent: Broker has WRNGJPJT, you say CUSTJPJT." in html
            trade = theirs.settlement[0].rows[0].trade
            assert "WRNGJPJT" in await seen.text(f"/trades/{trade}")

        own = StandingDetail(since=date(2020, 1, 1), own=SettlementSide(agent="AGNTJPJT", account="2"))
        row = (BROKER, "", canonical_bytes(own).decode())
        scene.sp1.change("INSERT INTO standing_detail VALUES (?, ?, ?)", *row)
        await scene.sp1.arrives("broker", amended("B-2", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        await scene.settled()
        assert len(scene.sp2.rows("SELECT 1 FROM delivery WHERE client = 'custodian'")) == 2
        assert day_of(scene.sp2, INVESTOR).settlement == ()


async def test_a_fail_that_the_other_side_causes_enters_the_queue_after_the_settlement_date(scene: Scene):
    [(reference,), _] = scene.sp2.rows("SELECT reference FROM instruction")
    lacking = "SETT//PEND\r\n:16R:REAS\r\n:24B::PEND//CLAC\r\n:16S:REAS"
    await scene.sp2.arrives("custodian", status(reference, lacking))
    await scene.settled()
    reader = WorkQueueReader(INVESTOR)
    with viewed(scene.sp2) as view, TradeIndex(scene.sp2.folder) as index:
        index.catch_up(view, 60)
        due, overdue = (
            reader.read(view, index, datetime(2026, 11, day, tzinfo=UTC)).items for day in (25, 26)
        )
    assert not due
    late, silent = sorted(overdue, key=lambda one: one.group.startswith("settlement-unsettled"))
    assert silent.group.startswith("settlement-unsettled"), "the custodian has said nothing of the other fund"
    assert (late.cause, late.overdue, late.dismissible) == ("settlement", True, late.key)
    assert late.step.en == "Ask the counterparty when it will settle."


async def test_every_view_shows_a_cancellation_that_the_custodian_has_not_confirmed(scene: Scene):
    await scene.sp1.arrives("broker", broker_cancellation("B-2", "B-1"))
    await scene.settled()
    await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
    await scene.settled()
    async with viewing(scene.sp2) as seen:
        paths = ("/trades/B-1", "/?tab=custodian", "/trades", "/cash?day=2026-11-25")
        trade, today, trades, money = [await seen.text(path) for path in paths]
    assert "Waits for your custodian. Due 24 Nov 2026 23:59." in plain(trade)
    assert ("Nobody has to act" in trade, "why settled" in trade) == (False, False)
    assert "Needs us 0 Waits for them 0 Waits for the custodian 1" in plain(today)
    assert all("2 instructions for 85,458,901 JPY" in one for one in (trade, today))
    assert all(one in plain(trades) for one in ("25 Nov 2026", "85,458,901 JPY", "Cancellation pending"))
    assert "85,458,901 yen that can still settle" in money
    assert money.index('class="sum"') < money.index(">F1<")


async def test_a_held_instruction_gives_its_reason_once_and_a_way_to_ask(tmp_path: Path):
    scene = with_custodian(tmp_path)
    *others, custodian = scene.sp2.clients
    scene.sp2.clients = (*others, custodian.model_copy(update={"funds": ("F2",)}))
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
    page = PageSettings(port=1, support_email="help@sp2.example")
    settings = scene.sp2.settings.model_copy(update={"page": page})
    async with viewing(SimpleNamespace(settings=settings, network=scene.sp2.network)) as seen:
        shown = await seen.text("/trades/B-1")
    assert shown.count("no custodian") == 1
    assert read_funds(shown, "Agreed figures")[0]["Settlement"] == "held, not sent 56,972,601 JPY"
    assert 'href="mailto:help@sp2.example?subject=Trade%20' in shown


async def test_an_amended_trade_shows_the_instructed_agent_and_account(scene: Scene):
    await scene.sp1.arrives("broker", amended("B-2", "B-1"))
    await scene.settled()
    await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
    await scene.settled()
    query = """SELECT DISTINCT expand(instruction) ->> '$.other.agent',
        expand(instruction) ->> '$.other.account' FROM instruction"""
    [(agent, account)] = scene.sp2.rows(query)
    async with viewing(scene.sp2) as seen:
        shown = plain(await seen.text("/trades/B-2"))
    assert all(one in shown for one in ("56,912", f"agent {agent}", f"account {account}"))
