"""Both sides' view of a trade once it is agreed, and while figures are withheld."""

from dataclasses import replace
from pathlib import Path

import pytest
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import amended, broker_cancellation, instruction
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded
from scenes.nodes.scene import in_folder, running
from scenes.page.page_tables import read_csv
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.trading.random_days import Story, plan_days, send_days


@pytest.mark.parametrize("holds", ["broker", "investor", "not compared"])
@pytest.mark.usefixtures("earlier_intake")
async def test_both_sides_see_the_figures_that_settle(tmp_path: Path, holds: str):
    """The investor's price is one yen higher. Where nothing is compared, the broker's figures settle."""
    near = {"code": "NUFM"} if holds == "not compared" else {"code": "PTOL", "percent": 1, "holds": holds}
    amounts = dict.fromkeys(("price", "gross", "commission", "consumption_tax", "net"), near)
    scene = in_folder(tmp_path, MemoryLedger())
    for node in scene.nodes.values():
        node.network = founded(
            SERVED, "matching/5", compare={"block": {"price": near, "gross": near}, "fund": amounts}
        )
    trades = [
        replace(one, story=Story.PRICE, investor=INVESTOR, is_broker_first=is_first)
        for one, is_first in zip(plan_days(1, 2), (True, False), strict=True)
    ]
    side = "investor" if holds == "investor" else "broker"
    async with running(scene):
        await send_days(scene, trades)
    due = [
        ("Agreed", str(one.price_of(side)), str(sum(fund.net for fund in one.funds(side)))) for one in trades
    ]
    for node, firm in ((scene.sp1, BROKER), (scene.sp2, INVESTOR)):
        async with viewing(node) as seen:
            rows = await read_csv(seen, "/trades.csv?words=jp3", firm)
            assert sorted((row["State"], row["Price"], row["Amount"]) for row in rows) == sorted(due)


@pytest.mark.parametrize("is_broker_first", [True, False])
async def test_a_list_never_shows_or_finds_a_withheld_amount(tmp_path: Path, *, is_broker_first: bool):
    """30,000 shares at 2,845.5 are 85,365,000 yen; the broker's net is 85,458,901."""
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]})
    for node in scene.nodes.values():
        node.network = founded(SERVED, agreeing={"own_figures_first": True})
    sent = [
        (scene.sp1, "broker", report("B1", order="B-1")),
        (scene.sp2, "fix", instruction("J1")),
    ]
    async with running(scene):
        for node, client, raw in sent if is_broker_first else sent[::-1]:
            await node.arrives(client, raw)
            await scene.settled()
    for node, firm, amount in ((scene.sp1, BROKER, "85458901"), (scene.sp2, INVESTOR, "85365000")):
        async with viewing(node) as seen:
            [row] = await read_csv(seen, "/trades.csv?words=jp3", firm)
            assert (row["Amount"], bool(row["Their references"])) == (amount, True)
            above = await read_csv(seen, "/trades.csv?words=%3E85400000", firm)
            assert len(above) == (firm == BROKER)


async def test_a_request_to_cancel_is_not_called_a_change(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        for name, order in (("1", "B-1"), ("2", "T2")):
            await scene.sp1.arrives("broker", report(f"B{name}", order=order))
            await scene.sp2.arrives("investor", file(block(f"A{name}", order=order)))
        await scene.settled()
        for raw in (amended("B1-N", "B1"), broker_cancellation("B2-X", "B2")):
            await scene.sp1.arrives("broker", raw)
        await scene.settled()
    async with viewing(scene.sp2) as seen:
        rows = await read_csv(seen, "/trades.csv?words=needs+you", INVESTOR)
        assert {row["Your references"]: row["State"] for row in rows} == {
            "A1": "A change is asked for",
            "A2": "Cancellation is requested",
        }
        who = person("reader", INVESTOR)
        assert "They ask you to cancel this agreed trade" in await seen.text("/", who)
        assert "取消の同意待ち" in await seen.text("/trades?reference=A2", who, "ja")
        for state in ("Cancellation+is+requested", "取消の同意待ち"):
            assert ">A2<" in await seen.text(f"/trades?words={state}", who)
