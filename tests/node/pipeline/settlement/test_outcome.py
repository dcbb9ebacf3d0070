"""Banner, API, queue and cash give one outcome of a trade, from its instruction to its cancellation."""

import io
from datetime import UTC, date, datetime
from pathlib import Path
from unittest.mock import patch
from zoneinfo import ZoneInfo

import pytest
from instructed_trade import F1, consented
from instructed_trade import scene as scene  # noqa: PLC0414 - a fixture
from rich.console import Console
from scenes.messages import native_messages
from scenes.messages.messages import fix, report
from scenes.messages.native_messages import amended, broker_cancellation, response, split
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import Scene, running, until
from scenes.page.break_views import viewed
from scenes.page.page_tables import table
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.settlement.instructed_custodians import Custodians, find_matches, list_sent_to, status
from scenes.settlement.settlement_views import confirmation, with_custodian

from node.cli import why as why_command
from node.cli.trades import add_settlement, print_trades
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.settlement.records.quarantine import Quarantine, write_quarantine
from node.reporting.breaks.day_summary import explain_trade
from node.reporting.inspection.trades import list_trades
from node.reporting.trade_index.cash import CashTotals, DateRange
from node.reporting.trade_index.file import INDEX_FILE
from node.reporting.trade_index.index import TradeIndex
from node.web.api.trades import load_trade_with_outcome
from node.web.api.work_queue import WorkQueueReader

TRADE_DAY, SETTLEMENT_DAY = (datetime(2026, 11, day, 3, tzinfo=UTC) for day in (20, 25))
EXCESS = "Beyond the agreed terms, you have paid or may still pay"
CUT_OFF = datetime(2026, 11, 24, 14, 59, 59, tzinfo=UTC)  # the end of the day before, in Tokyo
NET_OF_F1 = 56_972_601


def read_screens(scene: Scene, at: datetime = TRADE_DAY):
    """Return the asset manager's explanation, its queue, and its instructed and uncancelled payments."""
    with viewed(scene.sp2) as view, TradeIndex(scene.sp2.folder) as index:
        index.catch_up(view, 60)
        lines = index.cash(INVESTOR, DateRange(date(2026, 11, 20), date(2026, 11, 30)))
        cash = [
            sum((getattr(one, name) for one in lines), CashTotals()).pays
            for name in ("instructed", "cancelling")
        ]
        queue = WorkQueueReader(INVESTOR).read(view, index, at, 60, with_waiting=True)
        why = explain_trade(view, INVESTOR, "B-1", at)
        with patch("node.web.api.trades.current_time", lambda: at):
            shown = load_trade_with_outcome(view, AccessRights("api", INVESTOR, frozenset(Permission)), "B-1")
        [row] = add_settlement(view, list_trades(view))
    assert (row.broker_settlement, row.investor_settlement) == (None, why.outcome.settlement.state)
    assert (shown.outcome, shown.trade.settlement) == (why.outcome, why.outcome.settlement.state)
    return why, queue, cash


async def test_cancelled_trade_waits_for_the_custodian(scene: Scene):
    custodians = Custodians(scene)
    amounts = find_matches(r":19A::SETT//JPY(\d+)", await custodians.take_new("sp2"))
    whole = sum(map(int, amounts))
    why, queue, cash = read_screens(scene)
    assert why.reason.en == "Both sides agree. Nobody has to act on the messages exchanged so far."
    assert (why.outcome.waits_for, why.outcome.due, why.outcome.agreed.net) == (
        "nobody",
        None,
        {"JPY": str(whole)},
    )
    assert [one.amount for one in why.outcome.settlement.live] == amounts
    assert (queue.items, queue.waiting, cash) == ((), (), [whole, 0])

    await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
    why, queue, cash = read_screens(scene)
    outcome, [row] = why.outcome, queue.waiting
    assert (outcome.turn.en, outcome.agreed) == ("Waits for your custodian.", None)
    assert (outcome.waits_for, outcome.due) == (row.waits_for, row.deadline) == ("custodian", CUT_OFF)
    assert row.note == outcome.settlement.summary
    assert row.note.en == f"Not cancelled yet at your custodian: 2 instructions for {whole:,} JPY."
    assert (queue.items, cash) == ((), [whole, whole])
    console = Console(file=io.StringIO(), width=200)
    why_command._print(console, why, scene.sp2.folder, "en", ZoneInfo("Asia/Tokyo"))
    for text in ("due 11-24 23:59", row.note.en, "Who acts: your custodian."):
        assert text in console.file.getvalue()
    with viewed(scene.sp2) as view:
        print_trades(console, add_settlement(view, list_trades(view)))
    assert "asset manager: cancelling" in console.file.getvalue()
    async with viewing(scene.sp2) as page:
        funds = await table(page, "/funds.csv", person())
    assert {one["Trade settlement state"] for one in funds} == {outcome.settlement.label.en}
    _, late, _ = read_screens(scene, SETTLEMENT_DAY)
    assert ([one.waits_for for one in late.items], late.waiting) == (["us"], ())

    for cancellation in find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2")):
        assert "Nobody" not in read_screens(scene)[0].reason.en
        await scene.sp2.arrives("custodian", status(cancellation, "CPRC//CAND"))
        await scene.settled()
    why, queue, cash = read_screens(scene)
    assert (
        why.reason.en == "Both sides have cancelled it. Nobody has to act on the messages exchanged so far."
    )
    assert (why.outcome.settlement.state, why.outcome.settlement.live) == ("cancelled", ())
    assert (queue.items, queue.waiting, cash) == ((), (), [0, 0])


async def test_denied_cancellation_keeps_the_unsettled_part_live(scene: Scene):
    [(reference, _)], custodians = scene.sp2.rows(F1), Custodians(scene)
    await scene.sp2.arrives("custodian", confirmation(reference, 8_000, 22_789_040))
    await custodians.take_new("sp2")
    await consented(scene, amended("B-2", "B-1"), "B-2")
    [cancellation] = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
    await scene.sp2.arrives("custodian", status(cancellation, "CPRC//DEND"))
    await scene.settled()
    why, queue, (_, uncancelled) = read_screens(scene)
    [live] = [one for one in why.outcome.settlement.live if one.cancelling]
    assert (live.reference, live.quantity) == (reference, "12000")
    assert int(live.amount) == uncancelled == NET_OF_F1 - 22_789_040
    assert [(one.waits_for, one.deadline) for one in queue.items] == [("us", why.outcome.due)]
    assert (why.outcome.waits_for, why.outcome.settlement.state) == ("us", "failing")


async def test_undelivered_instruction_is_not_live(tmp_path: Path):
    scene = with_custodian(tmp_path)
    scene.sp2.link.away = {"custodian"}
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await until(lambda: len(list_sent_to(scene.sp2, "custodian")) == 2)
        why, queue, cash = read_screens(scene)
        assert why.reason.en == (
            "Both sides agree. The instruction has not reached your custodian yet: it waits for the link."
        )
        assert (why.outcome.settlement.state, why.outcome.settlement.live, cash) == ("sending", (), [0, 0])
        assert [(one.waits_for, one.deadline) for one in queue.waiting] == [("custodian", CUT_OFF)]
        scene.sp2.link.away = set()
        await scene.settled()
        why, queue, _ = read_screens(scene)
        assert (why.outcome.waits_for, queue.waiting) == ("nobody", ())


async def test_uncancelled_instruction_stays_listed_during_another_request(scene: Scene):
    custodians = Custodians(scene)
    await custodians.take_new("sp2")
    await consented(scene, amended("B-2", "B-1"), "B-2")
    [cancellation] = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
    await scene.sp1.arrives("broker", broker_cancellation("B-3", "B-2"))
    await scene.settled()
    _, queue, _ = read_screens(scene)
    assert [one.cause for one in queue.items] == ["consent"]
    assert [one.waits_for for one in queue.waiting] == ["custodian"]
    await scene.sp2.arrives("custodian", status(cancellation, "CPRC//DEND"))
    await scene.settled()
    why, queue, _ = read_screens(scene)
    assert sorted(one.cause for one in queue.items) == ["consent", "settlement"]
    assert (why.status, why.outcome.settlement.state) == ("CREQ", "failing")
    assert f"1 instruction for {NET_OF_F1:,} JPY" in why.outcome.settlement.summary.en


def correction(old: str, new: str) -> bytes:
    """Return the broker's correction B-2 of B-1, with one field changed."""
    fields = amended("B-2", "B-1").decode().split("\x01")[2:-2]
    return fix(*(tuple((new if one == old else one).split("=", 1)) for one in fields))


@pytest.mark.parametrize(
    ("old", "new", "causes", "text", "counterparty_waits_for"),
    [
        ("6=2845.5", "6=much", ["settlement", "rejected"], "Your message B-2 is not applied", "us"),
        ("79=F2", "79=F9", ["settlement", "waiting"], "Your message B-2 is not applied", "us"),
    ],
)
async def test_open_correction_needs_its_sender(scene: Scene, old, new, causes, text, counterparty_waits_for):
    await scene.sp1.stop()
    scene.sp1.clients = tuple(
        one.model_copy(update={"unknown_code_wait_seconds": 3600}) for one in scene.sp1.clients
    )
    await scene.sp1.start()
    await scene.sp1.arrives("broker", report("B-10"))
    await scene.sp1.arrives("broker", broker_cancellation("B-11", "B-10"))
    await scene.sp1.arrives("broker", correction(old, new))
    await scene.settled()
    with viewed(scene.sp1) as view:
        why = explain_trade(view, BROKER, "B-1", TRADE_DAY)
        assert not (scene.sp1.folder / INDEX_FILE).exists()
        with TradeIndex(scene.sp1.folder) as index:
            items = WorkQueueReader(BROKER).read(view, index, TRADE_DAY, 60).items
        assert explain_trade(view, BROKER, "B-1", TRADE_DAY) == why
        assert explain_trade(view, BROKER, "B-10", TRADE_DAY).outcome.waits_for == "nobody"
        assert explain_trade(view, INVESTOR, "B-1", TRADE_DAY).outcome.waits_for == counterparty_waits_for
    assert why.reason.en.startswith(text)
    assert ([one.cause for one in items], why.outcome.waits_for) == (causes, "us")
    assert (why.step, why.outcome.due) == (items[0].step, min(one.deadline for one in items))

    await consented(scene, amended("B-2", "B-1"), "B-2")
    with viewed(scene.sp1) as view:
        assert (
            explain_trade(view, BROKER, "B-2", TRADE_DAY).reason.en
            == "Both sides agree. Nobody has to act on the messages exchanged so far."
        )


async def test_postponed_trade_is_due_by_its_old_instructions_and_is_owed_once(scene: Scene):
    await consented(scene, correction("64=20261125", "64=20261127"), "B-2")
    why, queue, _ = read_screens(scene)
    assert (why.settlement_date.day, why.outcome.due, queue.waiting[0].deadline) == (27, CUT_OFF, CUT_OFF)
    why, queue, _ = read_screens(scene, SETTLEMENT_DAY)
    assert why.outcome.waits_for == queue.items[0].waits_for == "us"
    async with viewing(scene.sp2) as page:
        text = await page.text("/cash?day=2026-11-25")
        old_day = await table(page, "/cash.csv?day=2026-11-25", person())
        new_day = await page.text("/cash?day=2026-11-27")
    assert [one["Adjustment to agreed terms"] for one in old_day] == ["56972601", "28486300"]
    assert [one["Net received"] for one in old_day] == ["0", "0"]
    assert "+85,458,901" in text
    assert "you pay 85,458,903 yen net" in new_day
    assert f"No agreed or open trade is due in JPY on 25 Nov 2026. {EXCESS} 85,458,901 yen" in new_day
    assert "All of it is agreed" not in new_day


async def test_reallocated_trade_is_owed_once_and_names_one_cause(scene: Scene):
    custodians = Custodians(scene)
    await custodians.take_new("sp2")
    swapped = amended("B-2", "B-1").replace(b"79=F2", b"79=F1").replace(b"79=F1", b"79=F2", 1)
    await consented(scene, swapped, "B-2")
    _, of_f2 = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
    await scene.sp2.arrives("custodian", status(of_f2, "CPRC//CAND"))
    await scene.settled()
    why, queue, _ = read_screens(scene)
    assert why.reason.en.endswith(queue.waiting[0].title.en)
    async with viewing(scene.sp2) as page:
        text = await page.text("/cash?day=2026-11-25")
    assert f"you pay 85,458,903 yen net. {EXCESS} {NET_OF_F1 - 28_486_300:,} yen" in text


async def test_denied_cancellation_keeps_its_deadline_until_it_settles_as_agreed(scene: Scene):
    [(reference, _)], custodians = scene.sp2.rows(F1), Custodians(scene)
    await custodians.take_new("sp2")
    await consented(scene, amended("B-2", "B-1"), "B-2")
    [cancellation] = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
    await scene.sp2.arrives("custodian", status(cancellation, "CPRC//DEND"))
    await scene.sp1.arrives("broker", amended("B-3", "B-2", commission="56910"))
    await scene.settled()
    assert [one.deadline for one in read_screens(scene)[1].items] == [CUT_OFF, CUT_OFF]
    await scene.sp2.arrives("iso", response("X-2", "AFFI", ExctgPtyTxId="B-3"))
    await scene.settled()
    why, _, _ = read_screens(scene)
    assert ("has denied the cancellation" in why.reason.en, why.outcome.due) == (True, CUT_OFF)
    await scene.sp2.arrives("custodian", confirmation(reference, 20_000, NET_OF_F1))
    await scene.settled()
    why, queue, _ = read_screens(scene)
    assert (why.outcome.waits_for, queue.items) == ("nobody", ())
    assert scene.sp2.rows(F1) == [(reference, "settled")]


@pytest.mark.parametrize(("code", "text"), [("REJT", "rejects the"), ("CAND", "has cancelled the")])
async def test_own_request_does_not_hide_a_lost_instruction(scene: Scene, code: str, text: str):
    [(reference, _)] = scene.sp2.rows(F1)
    await scene.sp2.arrives("custodian", status(reference, f"IPRC//{code}"))
    await scene.settled()
    [own] = read_screens(scene)[0].yours
    await scene.sp2.arrives("iso", native_messages.cancellation("X-1", own))
    await scene.settled()
    why, queue, _ = read_screens(scene)
    [item] = queue.items
    assert f"Your custodian {text} instruction" in item.title.en
    assert why.reason.en.startswith(f"{item.title.en} You have asked")
    assert (why.outcome.due, item.deadline, queue.waiting) == (CUT_OFF, CUT_OFF, ())


async def test_rejected_request_needs_its_sender(scene: Scene):
    await scene.sp1.arrives("broker", amended("B-2", "B-1"))
    await scene.settled()
    await scene.sp2.arrives("iso", response("X-1", "NAFI", ExctgPtyTxId="B-2"))
    await scene.settled()
    with viewed(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
        why = explain_trade(view, BROKER, "B-1", TRADE_DAY)
        [item] = WorkQueueReader(BROKER).read(view, index, TRADE_DAY, 60).items
    assert "has rejected your request" in item.title.en
    assert (why.reason, why.outcome.due, item.dismissible) == (item.title, CUT_OFF, item.key)
    assert read_screens(scene)[0].outcome.waits_for == "nobody"


async def test_request_for_an_earlier_date_is_due_by_that_date(scene: Scene):
    await scene.sp1.arrives("broker", correction("64=20261125", "64=20261120"))
    await scene.settled()
    why, queue, _ = read_screens(scene)
    assert why.outcome.due == queue.items[0].deadline == CUT_OFF.replace(day=20)


async def test_quarantine_waits_for_the_provider_until_the_cut_off(tmp_path: Path):
    scene = with_custodian(tmp_path)
    async with running(scene):
        await scene.sp2.stop()
        write_quarantine(scene.sp2.folder, Quarantine(since=None, ssis=(), users=(), sp="sp2"))
        await scene.sp2.start()
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        why, queue, _ = read_screens(scene)
        assert why.outcome.turn.en == "Waits for your service provider."
        assert (queue.items, [one.waits_for for one in queue.waiting]) == ((), ["them"])
        why, queue, _ = read_screens(scene, SETTLEMENT_DAY)
        assert why.outcome.waits_for == queue.items[0].waits_for == "us"


async def test_trade_that_has_settled_twice_says_so(scene: Scene):
    custodians = Custodians(scene)
    await custodians.take_new("sp2")
    await consented(scene, amended("B-2", "B-1"), "B-2")
    [cancellation] = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
    await scene.sp2.arrives("custodian", status(cancellation, "CPRC//CAND"))
    await scene.settled()
    for (reference, _), net in zip(scene.sp2.rows(F1), (NET_OF_F1, NET_OF_F1 + 2), strict=True):
        await scene.sp2.arrives("custodian", confirmation(reference, 20_000, net))
    await scene.settled()
    assert "settlement needs attention. Your custodian has settled both" in read_screens(scene)[0].reason.en
