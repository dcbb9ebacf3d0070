"""Rebookings into another position, and silent custodians, judged by messages and queues."""

from datetime import UTC, date, datetime

import pytest
from scenes.messages.blotter_files import compare_file
from scenes.nodes import network_setup
from scenes.nodes.instructing_node import FIRMS, build_scene, send
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import running, until
from scenes.settlement.instructed_custodians import status
from scenes.settlement.settlement_views import confirmation
from scenes.stores.store_reader import open_reader
from scenes.trading.amended_trades import Step, answer, cancel, figures, report

from node.reporting.breaks.day_summary import explain_trade, summarize_day
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader

SONY = "JP3435000009"
DUE = datetime(2026, 11, 25, 14, 59, tzinfo=UTC)  # the last minute of the settlement date in Tokyo
LATE = datetime(2026, 11, 25, 15, 1, tzinfo=UTC)
CANCELLED = [cancel("broker", "A"), answer("manager", "XA")]


def booked(name, order="O1", funds=("A 1000",), **more):
    return [
        one(name, list(funds), links={"client_order": order} if order else {}, **more)
        for one in (figures, report)
    ]


async def play(scene, steps):
    for step in steps:
        await send(scene, step.party, *step.messages)
        await scene.settled()


def count_new(scene):
    """Count the instructions that the manager's custodian has got."""
    rows = scene.sp1.rows("SELECT bytes FROM delivery WHERE client = 'manager'")
    return sum(b":23G:NEWM" in raw for (raw,) in rows)


async def answer_cancellations(scene, code):
    query = "SELECT taken_back FROM instruction WHERE standing = 'cancelling' AND institution = ?"
    for (reference,) in scene.sp1.rows(query, INVESTOR):
        await scene.sp1.arrives("manager", status(reference, f"CPRC//{code}"))
    await scene.settled()


def build_confirming(folder):
    """Build a scene in which only the manager's custodian confirms settlements."""
    scene, reads = build_scene(folder, "AB"), {"reads": {"MT548": "MT548", "MT545": "MT545"}}
    clients = scene.sp1.clients
    scene.sp1.clients = tuple(
        one.model_copy(update=reads) if one.name == "manager" else one for one in clients
    )
    return scene


async def settle(scene, quantity, amount):
    query = "SELECT reference FROM instruction WHERE institution = ? ORDER BY position"
    await scene.sp1.arrives(
        "manager", confirmation(scene.sp1.rows(query, INVESTOR)[0][0], quantity, amount, "A")
    )
    await scene.settled()


def read_queue(scene, reader, at=DUE):
    with open_reader(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
        return reader.read(view, index, at, 60)


@pytest.mark.parametrize(
    "terms",
    [
        {"trade_date": "2026-11-19"},
        {"side": "sell", "order": "O2"},
        {"isin": SONY},
        {"funds": ["B 700", "F2 300"], "order": "O2"},
    ],
    ids=["date", "side", "security", "funds"],
)
async def test_a_rebooking_waits_until_the_old_instruction_is_cancelled(tmp_path, terms):
    async with running(scene := build_scene(tmp_path, "AB")):
        await play(scene, [*booked("A"), *CANCELLED, *booked("B", **terms)])
        assert count_new(scene) == 1
        await answer_cancellations(scene, "CAND")
        await until(lambda: count_new(scene) > 1)


async def test_the_blotter_finds_a_rebooking_that_shares_neither_security_nor_order(tmp_path):
    head = "Trade Date,Broker,Side,Currency,ISIN,Fund,Quantity,Price"
    books = f"{head}\n2026-11-20,{BROKER},Buy,JPY,{SONY},A,1000,1000\n"
    async with running(scene := build_scene(tmp_path, "AB")):
        await play(scene, [*booked("A", ""), *CANCELLED, *booked("B", "", isin=SONY)])
    with open_reader(scene.sp1) as view:
        [difference] = compare_file(view, INVESTOR, books.encode()).differences
    assert (difference.isin, difference.kind) == ("JP3633400001", "uncancelled")


async def test_a_blotter_adds_the_outdated_price_to_the_item_that_waits_for_the_custodian(tmp_path):
    head = "Trade Date,Broker,Side,Currency,ISIN,Fund,Quantity,Price"
    async with running(scene := build_scene(tmp_path, "AB")):
        await play(scene, [*booked("A"), *CANCELLED, *booked("B", price="1003")])
    with open_reader(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
        compare_file(view, INVESTOR, f"{head}\n2026-11-20,{BROKER},Buy,JPY,JP3633400001,A,1000,1003".encode())
        for at in (datetime(2026, 11, 20, 7, tzinfo=UTC), DUE):
            queue = WorkQueueReader(INVESTOR).read(view, index, at, 60, with_waiting=True)
            assert [one.cause for one in (*queue.items, *queue.waiting)] == ["settlement"] * 2
            [item] = (one for one in queue.items if one.books)
            assert (item.books.field, item.books.in_books, item.books.in_trades) == ("price", "1003", "1000")
            assert "but 1,000 is instructed" in item.note.en


async def test_sound_trades_pass_a_cancellation(tmp_path):
    async with running(scene := build_scene(tmp_path, "AB")):
        await play(scene, [*booked("A"), *CANCELLED, *booked("B", "O2", isin=SONY)])
        await play(scene, booked("C", "O3", trade_date="2026-11-19", price="1001"))
        await play(scene, booked("D", "O4", ["B 900"], quantity="900"))
        assert count_new(scene) == 4


@pytest.mark.parametrize("settled", [(1000, 1_001_100), (400, 400_440), None], ids=["all", "part", "denied"])
async def test_a_rebooking_of_a_kept_instruction_is_put_to_a_person(tmp_path, settled):
    async with running(scene := build_confirming(tmp_path)):
        await play(scene, booked("A"))
        if settled:
            await settle(scene, *settled)
        await play(scene, CANCELLED)
        await answer_cancellations(scene, "CAND" if settled else "DEND")
        await play(scene, booked("B", trade_date="2026-11-19"))
        assert count_new(scene) == 1
        items = read_queue(scene, WorkQueueReader(INVESTOR)).items
        assert "possible duplicate" in " ".join(one.title.en for one in items)


@pytest.mark.parametrize("consents", [True, False])
async def test_a_rebooking_at_another_broker_waits_for_the_first(tmp_path, monkeypatch, consents):
    plan = network_setup.PLAN
    monkeypatch.setitem(
        plan, "institutions", [*plan["institutions"][:2], plan["institutions"][2] | {"role": "broker"}]
    )
    monkeypatch.setitem(
        plan, "relationships", [{"broker": one, "investor": INVESTOR} for one in (BROKER, RIVAL)]
    )
    monkeypatch.setitem(plan, "funds", [])
    async with running(scene := build_scene(tmp_path, "AB")):
        monkeypatch.setitem(FIRMS, "second", RIVAL)
        ours, theirs = booked("B", "O2", broker=RIVAL)
        await play(scene, [*booked("A"), cancel("manager", "A"), ours, Step("second", theirs.messages)])
        assert count_new(scene) == 1
        await play(scene, [answer("broker", "XA", agreed=consents)])
        await answer_cancellations(scene, "CAND")
        await until(lambda: count_new(scene) == 2)
        items = read_queue(scene, WorkQueueReader(INVESTOR)).items
        assert any(one.group == "settlement-request" for one in items) is not consents


async def test_unsettled_trades_are_one_group_until_they_settle(tmp_path):
    reader = WorkQueueReader(INVESTOR)
    async with running(scene := build_confirming(tmp_path)):
        await play(scene, booked("A") + booked("B", "O2", trade_date="2026-11-19"))
        assert read_queue(scene, reader).items == ()
        assert read_queue(scene, WorkQueueReader(BROKER), LATE).items == ()
        await settle(scene, 400, 400_440)
        queue = read_queue(scene, reader, LATE)
        assert (queue.count, len({one.group for one in queue.items})) == (2, 1)
        with open_reader(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
            [group] = summarize_day(view, index, INVESTOR, date(2026, 11, 20), LATE, queue=queue).queued
            assert explain_trade(view, INVESTOR, "A", LATE).reason == group.title
        assert "manager has not confirmed full settlement" in group.title.en
        assert sorted(group.references) == ["A", "B"]
        await settle(scene, 600, 600_660)
        assert [one.reference for one in read_queue(scene, reader, LATE).items] == ["B"]


@pytest.mark.parametrize("answers", [("", "LACK"), ("LACK", "FUTU")], ids=["reason comes", "reason goes"])
async def test_an_open_page_lists_a_late_trade_once_whatever_its_custodian_says_next(tmp_path, answers):
    reader = WorkQueueReader(INVESTOR)
    async with running(scene := build_confirming(tmp_path)):
        await play(scene, booked("A"))
        [(reference,)] = scene.sp1.rows("SELECT reference FROM instruction WHERE institution = ?", INVESTOR)
        for reason in answers:
            if reason:
                pending = f"SETT//PEND\r\n:16R:REAS\r\n:24B::PEND//{reason}\r\n:16S:REAS"
                await scene.sp1.arrives("manager", status(reference, pending))
                await scene.settled()
            [item] = read_queue(scene, reader, LATE).items
            assert ("securities are missing" if reason == "LACK" else "has not confirmed") in item.title.en
            assert read_queue(scene, WorkQueueReader(INVESTOR), LATE).items == (item,)
