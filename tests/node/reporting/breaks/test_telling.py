"""The day's breaks that two nodes show to their institutions after confirming trades."""

import json
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import time, timedelta
from pathlib import Path

import pytest
from scenes.messages.messages import block, file, report
from scenes.nodes.api_scene import figures
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client
from scenes.nodes.scene import DAY, Scene, in_folder, running, until
from scenes.page.break_views import AT, day_of, viewed

from adapters.clock import current_time, epoch_microseconds
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import AccessRights
from node.reporting.breaks.base.models import Acts
from node.reporting.breaks.day_summary import explain_trade, summarize_day
from node.reporting.breaks.open_trades.counterparty_timing import (
    CounterpartyTiming,
    TimingTracker,
    _last_message_of_day,
    describe_timing,
)
from node.reporting.breaks.open_trades.open_trade_reader import OpenTradeReader
from node.reporting.breaks.queue.unlinked_rejections import group_rejections
from node.reporting.breaks.rejections.unresolved_rejections import track_rejections
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from node.web.page.trade.trade_timeline import build_timeline

HOUR = 3_600_000_000  # microseconds


@pytest.fixture
async def scene(tmp_path: Path) -> AsyncIterator[Scene]:
    """T1 is agreed, T2 differs, and the manager has sent nothing for ORDER-3."""
    async with running(in_folder(tmp_path, MemoryLedger())) as found:
        await found.sp1.arrives("broker", report("B1", order="T1"))
        await found.sp2.arrives("investor", file(block("A1", order="T1")))
        await found.sp1.arrives("broker", report("B2", order="T2"))
        await found.sp2.arrives("investor", file(block("A2", order="T2", commission="50000")))
        await found.sp1.arrives("broker", report("B3", order="ORDER-3"))
        await found.settled()
        yield found


async def test_each_side_reads_its_own_day(scene: Scene):
    ours, theirs = day_of(scene.sp1, BROKER), day_of(scene.sp2, INVESTOR)
    assert [(one.day, one.trades, one.agreed, one.open) for one in (ours, theirs)] == [(DAY, 3, 1, 2)] * 2
    assert (ours.needs_you, ours.waits, ours.one_sided) == (1, 1, 0)
    assert (theirs.needs_you, theirs.waits, theirs.one_sided) == (2, 0, 1)
    differing, alone = theirs.causes
    assert (differing.acts, differing.amount, differing.currency) == (Acts.BOTH, "6910", "JPY")
    assert [row.reference for row in differing.rows] == ["A2"]
    assert alone.one_sided
    assert [row.reference for row in alone.rows] == ["B3"]
    assert day_of(scene.sp1, RIVAL).trades == 0


async def test_messages_that_wait_for_the_ledger_are_shown(scene: Scene):
    """Such messages belong to no trade yet, so the day would wrongly look agreed."""
    scene.sp1.ledger.available = False
    await scene.sp1.arrives("broker", report("B4", order="T4"))
    await until(lambda: scene.sp1.rows("SELECT 1 FROM outbox WHERE kind = 'submission'"))
    now = current_time()
    told = day_of(scene.sp1, BROKER, now + timedelta(minutes=1)).headline
    assert told.en.endswith("open. 1 needs you. One of your messages has not reached the counterparty yet.")
    assert told.ja.endswith("貴社送信分1件がまだ相手方に届いていません。")
    assert "messages" not in day_of(scene.sp1, BROKER, now).headline.en, "it has just come"
    assert "messages" not in day_of(scene.sp1, RIVAL, now + timedelta(minutes=1)).headline.en
    scene.sp1.ledger.available = True
    await scene.settled()
    assert "messages" not in day_of(scene.sp1, BROKER, now + timedelta(minutes=1)).headline.en


async def test_a_rejection_is_shown_only_to_its_sender(scene: Scene):
    await scene.sp2.arrives("investor", file(block("A3", order="ORDER-3", fund="NOFUND")))
    await scene.settled()
    alone = day_of(scene.sp2, INVESTOR).causes[0]
    assert alone.title.en == "Your message A3 was rejected."
    assert "NOFUND" not in day_of(scene.sp1, BROKER).model_dump_json()
    assert [cause.acts for cause in day_of(scene.sp1, BROKER).causes] == [Acts.BOTH, Acts.THEY]
    await scene.sp2.arrives("investor", file(block("A3", order="ORDER-3")))
    await scene.settled()
    assert day_of(scene.sp2, INVESTOR).open == 1, "it was sent again, and is agreed"


async def test_a_rejection_is_shown_although_nobody_has_reported_the_trade(scene: Scene):
    """Otherwise its sender would learn of it only after the day: no trade shows that one is missing."""

    def rejected() -> list[tuple[str, str, int]]:
        found = day_of(scene.sp2, INVESTOR)
        assert (found.trades, found.open) == (3, 2)
        return [(cause.title.en, cause.text.en.partition(":")[0], cause.count) for cause in found.rejected]

    for name in ("A7", "A8"):
        await scene.sp2.arrives("investor", file(block(name, order=f"ORDER-{name}", fund="NOFUND")))
    await scene.settled()
    assert rejected() == [("2 of your messages were rejected.", "Fund (field ファンドコード)", 2)]
    assert day_of(scene.sp1, BROKER).rejected == ()
    await scene.sp2.arrives("investor", file(block("A8", order="ORDER-A8", fund="OTHER")))
    await scene.settled()
    assert [count for *_, count in rejected()] == [2], "it is still one message, and still wrong"


async def test_a_message_that_hit_an_internal_error_needs_no_correction(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(Client, "read", lambda *_: 1 / 0)
    async with running(in_folder(tmp_path, MemoryLedger())) as faulty:
        await faulty.sp2.arrives("investor", file(block("A1", order="T1")))
        await faulty.settled()
        [left] = day_of(faulty.sp2, INVESTOR).rejected
    assert left.step is not None
    assert left.step.en == "Nothing is wrong with it. Send it again later."


async def test_a_rejection_is_dropped_once_the_message_is_resent(scene: Scene):
    """Under its name, or under another one with the number of its order."""
    for name in ("A7", "A8"):
        await scene.sp2.arrives("investor", file(block(name, order=f"ORDER-{name}", fund="NOFUND")))
    await scene.sp2.arrives("investor", file(block("A7", order="ORDER-A7")))
    await scene.settled()
    [left] = day_of(scene.sp2, INVESTOR).rejected
    assert left.title.en == "Your message A8 was rejected."
    await scene.sp2.arrives("investor", file(block("A9", order="ORDER-A8")))
    await scene.settled()
    assert day_of(scene.sp2, INVESTOR).rejected == ()


async def test_a_rejection_is_dropped_once_its_trade_is_sent_under_another_reference(scene: Scene):
    """Also without an order's number: one message for each of two that say the same."""

    def rejected() -> list[str]:
        return [cause.title.en for cause in day_of(scene.sp2, INVESTOR).rejected]

    for name in ("A7", "A8"):
        await scene.sp2.arrives("investor", file(block(name, order="", fund="NOFUND")))
    await scene.sp2.arrives("investor", file(block("A6", order="", security="6758")))
    await scene.settled()
    assert rejected() == ["2 of your messages were rejected."], "A6 is another trade"
    await scene.sp2.arrives("investor", file(block("C7", order="")))
    await scene.settled()
    assert rejected() == ["Your message A8 was rejected."]
    await scene.sp2.arrives("investor", file(block("C8", order="")))
    await scene.settled()
    assert rejected() == []


async def test_a_message_after_a_quiet_hour_has_its_own_time(tmp_path: Path):
    """Ledger time stands still while nobody publishes; a rejection from that hour is not the latest event."""
    quiet = in_folder(tmp_path, MemoryLedger())
    for node in quiet.nodes.values():
        node.clock = lambda: epoch_microseconds() - HOUR
    async with running(quiet) as scene:
        await scene.sp1.arrives("broker", report("B1", order="ORDER-1"))
        await scene.settled()
        for node in scene.nodes.values():
            node.clock = epoch_microseconds
        await scene.sp2.arrives("investor", file(block("A1", order="ORDER-1", fund="NOFUND")))
        await scene.settled()
        assert "was rejected" in day_of(scene.sp2, INVESTOR).causes[0].title.en
        before = current_time()
        await scene.sp2.arrives("investor", file(block("A1", order="ORDER-1", commission="50000")))
        await scene.settled()
        assert day_of(scene.sp2, INVESTOR).causes[0].title.en.startswith("Commission")
        with viewed(scene.sp2) as view:
            rights = AccessRights("investor", INVESTOR, frozenset())
            told = explain_trade(view, INVESTOR, "A1", AT)
            assert told is not None
            [own] = [
                one
                for one in build_timeline(view, rights, told.trade, ("A1",))
                if "A1" in one.references and one.kinds
            ]
            assert own.at >= before


async def test_a_correction_that_was_sent_as_a_new_trade_needs_its_sender(scene: Scene):
    """Otherwise it would wait in vain, also where the other side's figures are accepted on the first one."""
    await scene.sp2.arrives("investor", file(block("A3", order="ORDER-3"), block("A2-NEW", order="T2")))
    await scene.settled()
    ours, theirs = day_of(scene.sp2, INVESTOR), day_of(scene.sp1, BROKER)
    assert (ours.needs_you, ours.waits) == (2, 0)
    [cause] = [one for one in ours.causes if "twice" in one.title.en]
    assert [row.reference for row in cause.rows] == ["A2-NEW"]
    assert cause.step is not None
    assert "If that is A2, " in cause.step.en
    assert "twice" not in theirs.model_dump_json()


async def test_the_rows_that_it_offers_close_the_trade(scene: Scene):
    with viewed(scene.sp2) as view:
        told = explain_trade(view, INVESTOR, "A2", AT)
        [ready] = told.rows if told is not None else ()
    assert ready.row.startswith("A2-R1,訂正,A2,")
    await scene.sp2.arrives("investor", f"{ready.header}\n{ready.row}\n".encode("cp932"))
    await scene.settled()
    assert day_of(scene.sp2, INVESTOR).agreed == 2


async def test_a_client_without_rows_is_offered_none(tmp_path: Path):
    """A client that sends the canonical layout has no mapping in which rows could be written."""
    found = in_folder(tmp_path, MemoryLedger())
    plain = {"format": "canonical", "mappings": "canonical", "reads": {"submission": "canonical"}}
    found.sp2.clients = (client("investor", **plain, copies={}),)
    sides = {"broker": {"lei": BROKER}, "investor": {"lei": INVESTOR}}
    order = {"kind": "client_order", "value": "T1"}
    message = figures("investor_calculation", "A1", commission=50000, links=[order]) | sides
    async with running(found) as scene:
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp2.arrives("investor", json.dumps({"messages": [message]}).encode())
        await scene.settled()
        with viewed(scene.sp2) as view:
            told = explain_trade(view, INVESTOR, "A1", AT)
    assert told is not None
    assert told.reason.en.startswith("Commission")
    assert told.rows == ()


async def test_two_trades_that_are_probably_one_are_shown_together(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await scene.sp1.arrives("broker", report("B1", order="ORDER-17"))
        await scene.sp2.arrives("investor", file(block("A1", order="ORDER-71")))
        await scene.settled()
        day = day_of(scene.sp2, INVESTOR)
        [cause] = day.causes
        assert (cause.count, cause.acts) == (1, Acts.BOTH), "there is one thing to do"
        assert (day.trades, day.open, day.needs_you, day.waits) == (1, 1, 1, 0)
        assert day.headline.en == "The only trade is open. 1 needs you."
        assert [(row.reference, row.yours, row.theirs) for row in cause.rows] == [
            ("A1", "ORDER-71", "ORDER-17")
        ]
        for reference in ("A1", "B1"):
            with viewed(scene.sp2) as view:
                why = explain_trade(view, INVESTOR, reference, AT)
            assert why is not None
            assert [(one.yours, one.theirs) for one in why.figures] == [("ORDER-71", "ORDER-17")]


async def test_why_has_both_figures_and_what_to_do(scene: Scene):
    with viewed(scene.sp2) as view:
        told = explain_trade(view, INVESTOR, "A2", AT)
        assert told is not None
        assert [(each.field, each.yours, each.theirs) for each in told.figures] == [
            ("commission", "50000", "56910"),
            ("net", "56965691", "56972601"),
        ]
        assert told.acts is Acts.BOTH, "they have agreed on no rule for it"
        assert told.step is not None
        assert "訂正 for A2 with commission 56,910 and net amount 56,972,601 for fund F1" in told.step.en
        agreed = explain_trade(view, INVESTOR, "A1", AT)
        assert agreed is not None
        assert (agreed.acts, agreed.step) == (None, None)
        assert explain_trade(view, INVESTOR, "nothing", AT) is None
        assert explain_trade(view, RIVAL, "A2", AT) is None, "it is another institution's"


@pytest.mark.parametrize(
    ("silence", "said"),
    [
        (CounterpartyTiming(time(14, 10), time(15, 20)), "nothing since 14:10, and usually finish by 15:20."),
        (CounterpartyTiming(None, time(15, 20)), "nothing today, and usually finish by 15:20."),
        (CounterpartyTiming(time(14, 10), None), "nothing since 14:10."),
    ],
)
def test_the_length_of_the_counterpartys_silence_is_shown(silence: CounterpartyTiming, said: str):
    words = describe_timing(silence)
    assert words is not None
    assert words.en == f"They have sent {said}"
    assert describe_timing(CounterpartyTiming(None, None)) is None


async def test_the_time_of_the_counterpartys_last_message_is_on_the_ledger(scene: Scene):
    """The usual time is not known after only one day."""
    with TradeIndex(scene.sp1.folder) as index, viewed(scene.sp1) as view:
        summarize_day(view, index, BROKER, None, AT)
        assert TimingTracker().of(view, index, BROKER, INVESTOR, DAY).usual is None
        position = index.find_position(BROKER, INVESTOR, DAY)
        assert position is not None
        assert index.find_position(BROKER, RIVAL, DAY) is None
        assert _last_message_of_day(view, position, INVESTOR) is not None
        assert _last_message_of_day(view, position, RIVAL) is None


async def test_an_agreed_trade_that_is_corrected_by_a_new_one(scene: Scene):
    """The counterparty never answers such a trade, so its sender is advised what to send instead."""
    await scene.sp2.arrives(
        "investor", file(block("A3", order="ORDER-3"), block("A1-NEW", order="T1", commission="50000"))
    )
    await scene.settled()
    with viewed(scene.sp2) as view:
        told = explain_trade(view, INVESTOR, "A1-NEW", AT)
    assert told is not None
    assert told.acts is Acts.YOU
    assert "If this corrects A1, cancel this one" in told.model_dump_json()
    waiting = day_of(scene.sp2, INVESTOR)
    assert (waiting.open, waiting.needs_you, waiting.waits) == (2, 2, 0), "Today says the same"
    [cause] = [one for one in waiting.causes if [row.reference for row in one.rows] == ["A1-NEW"]]
    assert (cause.acts, cause.title, cause.step) == (told.acts, told.reason, told.step)
    assert "agreed on the same order" not in day_of(scene.sp1, BROKER).model_dump_json()


async def test_a_second_part_of_an_agreed_order_waits_for_the_other_side(scene: Scene):
    """An order may be done in equal parts."""
    await scene.sp2.arrives("investor", file(block("A3", order="ORDER-3"), block("A1-2", order="T1")))
    await scene.settled()
    [cause] = [one for one in day_of(scene.sp2, INVESTOR).causes if one.rows[0].reference == "A1-2"]
    assert cause.acts is Acts.THEY


async def test_a_later_days_rejection_is_listed_once_and_with_its_own_reason(scene: Scene):
    await scene.sp2.arrives("investor", file(block("A7", order="ORDER-7", fund="NOFUND")))
    await scene.settled()
    with viewed(scene.sp2) as view, TradeIndex(scene.sp2.folder) as index:
        queue = WorkQueueReader(INVESTOR).read(view, index, AT, 60)
        later = [one.model_copy(update={"day": DAY + timedelta(1)}) for one in queue.items if not one.trade]
        today = summarize_day(view, index, INVESTOR, DAY, AT, queue=queue.model_copy(update={"items": later}))
        assert (len(later), len(today.rejected), today.other_days, today.queued) == (1, 1, 0, ())
        [first] = track_rejections(view, index, INVESTOR, OpenTradeReader().rejections, 60).messages
        texts = ("A-1 was cancelled", "B-2 was cancelled", "A-1 is unknown")
        alike = [replace(first, problems=(replace(first.problems[0], text=text),)) for text in texts]
        assert sorted(one.count for one in group_rejections(view, INVESTOR, alike, alike)) == [1, 2]
