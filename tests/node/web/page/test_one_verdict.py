"""Today, the search, a trade's page, Reports and `trade breaks` agree on who must act."""

import re
from dataclasses import replace
from datetime import datetime, time, timedelta
from zoneinfo import ZoneInfo

import pytest
from desk_messages import CANCEL
from scenes.nodes.desk_scene import BLOCK, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import until
from scenes.page.break_views import viewed
from scenes.page.page_views import viewing
from scenes.peers.fix_peers import fix_text
from scenes.settlement.instructed_custodians import list_sent_to, status
from scenes.trading.corrected_tariffs import plain

from adapters.links.fix.sequence_gaps import SessionGaps
from adapters.links.fix.settings import FixLinkSettings
from node.consortium.setup.cut_offs import CutOff
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.trade_index.index import TradeIndex
from node.web.api.trade_explanation import explain_with_approvals
from node.web.api.work_queue import WorkQueueReader

TOKYO = ZoneInfo("Asia/Tokyo")
FRIDAY = datetime(2026, 11, 20, 16, tzinfo=TOKYO)  # Monday is a holiday, and the trades settle on Wednesday
TUESDAY = datetime(2026, 11, 24, 9, tzinfo=TOKYO)
FURTHER = [
    replace(BLOCK, order=f"ORDER{n}", price=1500 + 10 * n, funds=dict.fromkeys(BLOCK.funds, 1000 * n))
    for n in (2, 3, 4)
]
pytestmark = pytest.mark.starts_at(FRIDAY.isoformat())


def add_nets(*blocks):
    return sum(block.calculate(fund).net for block in blocks for fund in block.funds)


async def agree(desks, block):
    for firm, kind, prefix in ((INVESTOR, "J", "M"), (BROKER, "AS", "B")):
        await desks.state(firm, kind, f"{prefix}-{block.order}", block=block, order=block.order)


async def cancel(desks, firm):
    kind, prefix = ("J", "M") if firm == INVESTOR else ("AS", "B")
    await desks.state(firm, kind, f"{prefix}-X", action=CANCEL, earlier=f"{prefix}-ORDER1")


def read_queue(desks, at):
    with viewed(desks.node) as view, TradeIndex(desks.node.folder) as index:
        return WorkQueueReader(INVESTOR).read(view, index, at, 60)


async def read_views(desks, at):
    queue = read_queue(desks, at)
    with viewed(desks.node) as view, TradeIndex(desks.node.folder) as index:
        found = {
            "breaks": summarize_day(view, index, INVESTOR, None, at, queue=queue).headline.en,
            "trade": explain_with_approvals(view, INVESTOR, "M-ORDER2", at).outcome.waits_for,
        }
    async with viewing(desks.node, lambda: at) as page:
        found["search"] = set(re.findall(r"\bM-\w+", await page.text("/trades?words=needs+you")))
        found["uninstructed"] = set(re.findall(r"\bM-\w+", await page.text("/trades?words=not+instructed")))
        for name, path in (("today", "/"), ("reports", "/reports")):
            found[name] = " ".join(plain(await page.text(path)).split())
    return found


async def test_trades_behind_a_cancellation_are_named_and_need_the_firm_before_the_cut_off(tmp_path):
    held = {f"M-{block.order}" for block in FURTHER}
    money = f"3 agreed trades are not instructed: {add_nets(*FURTHER):,} JPY."
    async with open_desks(tmp_path) as desks:
        await agree(desks, BLOCK)
        await cancel(desks, INVESTOR)
        for block in FURTHER:
            await agree(desks, block)
        views = await read_views(desks, FRIDAY)
        assert f"3 items need you. {money}" in views["today"]
        assert (views["trade"], views["search"]) == ("us", held)

        await cancel(desks, BROKER)
        views = await read_views(desks, FRIDAY + timedelta(hours=3))
        assert money in views["today"]
        assert "Nothing needs you" not in views["today"]
        assert views["breaks"].endswith(money)
        assert (views["trade"], views["search"], views["uninstructed"]) == ("custodian", set(), held)
        assert "Without a touch: 1 of 4 trades" in views["reports"]

        views = await read_views(desks, TUESDAY)
        assert f"4 items need you. {money}" in views["today"]
        assert f"4 items in the work queue need you. {money}" in views["breaks"]
        assert (views["trade"], views["search"]) == ("us", {"M-X", *held})
        assert re.search(r"Fails ?4", views["reports"])

        sent = [one.raw.decode() for one in desks.node.link.sent if one.client == "manager-custodian"]
        for text in (text for text in sent if ":23G:CANC" in text):
            await desks.node.arrives(
                "manager-custodian", status(re.search(r"SEME//(\S+)", text)[1], "CPRC//CAND")
            )
        await desks.scene.settled()
        views = await read_views(desks, TUESDAY)
        assert "Nothing needs you" in views["today"]
        assert (views["trade"], views["search"], views["uninstructed"]) == ("nobody", set(), set())
        assert "Without a touch: 4 of 4 trades" in views["reports"]


@pytest.mark.parametrize(
    ("cut_off", "days_before", "waits", "needs"),
    [
        pytest.param("18:00", 1, 119, 121, id="a business day before, across a weekend and a holiday"),
        pytest.param("18:00", 2, 10, 25, id="the custodian gets 15 minutes"),
        pytest.param("17:05", 2, 4, 6, id="but not in the last hour"),
    ],
)
async def test_an_undelivered_instruction_needs_the_firm_in_time(
    tmp_path, cut_off, days_before, waits, needs
):
    """waits, needs: the minutes after the trade at which it still waits, and needs the firm."""
    async with open_desks(
        tmp_path, cut_offs={"JP": CutOff(at=time.fromisoformat(cut_off), days_before=days_before)}
    ) as desks:
        desks.node.link.away = {"manager-custodian"}
        await desks.state(INVESTOR, "J", "M-1")
        await desks.node.arrives("broker-desk-fix", write(BROKER, "AS", "B-1"))
        await until(lambda: len(list_sent_to(desks.node, "manager-custodian")) == 2)
        early, late = (read_queue(desks, FRIDAY + timedelta(minutes=minutes)) for minutes in (waits, needs))
        desks.node.link.away = set()
    assert (early.count, late.count, late.overdue) == (0, 1, 0)
    assert early.uninstructed.totals == late.uninstructed.totals == {"JPY": str(add_nets(BLOCK))}


async def test_a_held_trade_stays_in_the_headline_while_its_cancellation_awaits_consent(tmp_path):
    async with open_desks(tmp_path, has_ssis=False) as desks:
        await agree(desks, BLOCK)
        await cancel(desks, INVESTOR)
        early, late = read_queue(desks, FRIDAY), read_queue(desks, TUESDAY)
        with viewed(desks.node) as view:
            reason = explain_with_approvals(view, INVESTOR, "M-ORDER1", FRIDAY).reason.en
        assert reason.endswith(f"Agreed, but not instructed: {add_nets(BLOCK):,} JPY.")
        await cancel(desks, BROKER)
        ended = read_queue(desks, TUESDAY)
    assert (early.count, late.count, late.overdue) == (0, 1, 0)
    assert early.uninstructed.totals == {"JPY": str(add_nets(BLOCK))}
    assert (ended.count, ended.uninstructed) == (0, None)


async def test_trade_breaks_asks_to_chase_only_the_overdue_trade_of_a_cause(tmp_path):
    later = replace(FURTHER[0], settlement_date=BLOCK.settlement_date + timedelta(days=7))
    at = TUESDAY + timedelta(days=1)
    async with open_desks(tmp_path) as desks:
        for block in (BLOCK, later):
            await agree(desks, block)
        await cancel(desks, INVESTOR)
        await desks.state(
            INVESTOR, "J", "M-Y", action=CANCEL, earlier="M-ORDER2", block=later, order="ORDER2"
        )
        queue = read_queue(desks, at)
        with viewed(desks.node) as view, TradeIndex(desks.node.folder) as index:
            day = summarize_day(view, index, INVESTOR, None, at, queue=queue)
    assert [(cause.acts, cause.count) for cause in day.causes] == [("you", 1), ("they", 1)]
    assert (queue.count, day.needs_you, day.waits) == (1, 1, 1)


async def test_a_block_that_lacks_a_message_is_listed_until_it_is_complete(tmp_path):
    first, second = BLOCK.funds
    soon = FRIDAY + timedelta(minutes=10)
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "MT514", "M1", fund=first)
        assert read_queue(desks, FRIDAY).items == ()
        [item] = read_queue(desks, soon).items
        assert (item.reference, item.dismissible) == ("M1", item.key)
        async with viewing(desks.node, lambda: soon) as page:
            assert "is incomplete: 1 of its messages" in await page.text("/")
        with viewed(desks.node) as view, TradeIndex(desks.node.folder) as index:
            assert WorkQueueReader(BROKER).read(view, index, soon, 60).items == ()
        await desks.state(INVESTOR, "MT514", "M2", fund=second)
        assert read_queue(desks, soon).items == ()


async def test_lost_fix_messages_name_the_unsettled_trades_of_their_session(tmp_path):
    async with open_desks(tmp_path) as desks:
        link = FixLinkSettings(sender_comp_id="YAKUJO", target_comp_id="MANAGER", port=9876)
        await agree(desks, BLOCK)
        await desks.state(INVESTOR, "J", "OPEN", block=replace(BLOCK, price=7), order="ORDER2")
        await desks.state(INVESTOR, "J", "GONE", block=replace(BLOCK, price=8), order="ORDER3")
        await desks.state(
            INVESTOR, "J", "X", action=CANCEL, earlier="GONE", block=replace(BLOCK, price=8), order="ORDER3"
        )
        for fund in BLOCK.funds:
            await desks.state(
                INVESTOR, "MT514", f"MT{fund}", fund=fund, block=replace(BLOCK, price=9), order="ORDER4"
            )
        (store := desks.node.settings.data_folder / "fix").mkdir()
        gaps = SessionGaps(store, link.name, lambda: None)
        gaps.on_message(fix_text((35, "0"), (34, "5")), 2)
        gaps.give_up()
        desks.node.clients = tuple(
            one.model_copy(update={"link": link}) if one.name == "manager-desk-fix" else one
            for one in desks.node.clients
        )
        [item] = (one for one in desks.queue(INVESTOR) if one.group == "lost")
        assert sorted(name for name, _ in item.cited) == ["M-ORDER1", "OPEN"]
        assert ("2 unsettled trades" in item.title.en, item.dismissible) == (True, item.key)
        assert not [one for one in desks.queue(BROKER) if one.group == "lost"]
        async with viewing(desks.node, lambda: FRIDAY) as page:
            assert "through manager-desk-fix before" in await page.text("/")


@pytest.mark.starts_at(TUESDAY.isoformat())
async def test_reports_counts_a_rejection_after_the_last_trade_date(tmp_path):
    async with open_desks(tmp_path) as desks:
        await agree(desks, BLOCK)
        await desks.state(INVESTOR, "J", "M-BAD", block=replace(BLOCK, isin="JP3633400002"), order="OTHER")
        async with viewing(desks.node, lambda: TUESDAY) as page:
            assert "50% went straight through" in await page.text("/reports")
