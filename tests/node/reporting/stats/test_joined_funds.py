"""A trade that its broker confirms fund by fund is one trade in statistics, and lists each fund's break."""

import re

from scenes.messages.messages import block, file
from scenes.messages.mt_messages import confirmation, execution
from scenes.messages.written_bookings import Booking, write_iso
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, client
from scenes.nodes.scene import running, two_nodes
from scenes.stores.store_reader import open_reader

from canonical.contracts import NEWEST
from node.pipeline.history.trade_results import find_last
from node.reporting.inspection.trades import list_trades
from node.reporting.stats.outcome_counter import count_each_trade


async def test_funds_that_were_reported_alone_count_as_the_trade_that_they_join(tmp_path):
    scene = two_nodes(tmp_path, MemoryLedger(), contract=NEWEST, deadlines={"allege_at_once": True})
    scene.sp1.clients = (client("iso", institution=BROKER, reads={"setr.027.001.05": "setr.027.broker"}),)
    async with running(scene):
        for fund, quantity in (("F1", 20000), ("F2", 10000)):
            trade = Booking(f"B{fund}", quantity, fund, 2845.5, traded="2026-11-20", settles="2026-11-26")
            await scene.sp1.arrives("iso", re.sub(rb"<Refs>.*</Refs>", b"", write_iso(trade)))
        await scene.settled()
        await scene.sp2.arrives("investor", file(block("A1")))
        await scene.settled()
        with open_reader(scene.sp1) as view:
            [row] = list_trades(view)
            assert list(count_each_trade(view.connection, view.network_state.now)) == [row.trade]
        assert scene.sp1.rows("SELECT COUNT(DISTINCT trade) FROM outcome") == [(2,)]


async def test_the_list_names_a_break_that_the_last_result_leaves_out(tmp_path):
    clients = {"sp1": ["mt-broker"], "sp2": ["investor"]}
    async with running(scene := two_nodes(tmp_path, MemoryLedger(), clients, contract=NEWEST)):
        await scene.sp2.arrives("investor", file(block("K1", commission="50000")))
        await scene.sp1.arrives("mt-broker", execution("K1", "30000"))
        for fund in ("F1", "F2"):
            await scene.settled()
            await scene.sp1.arrives("mt-broker", confirmation(f"B{fund}", fund))
        await scene.settled()
        with open_reader(scene.sp2) as view:
            [row] = list_trades(view)
            last = find_last(view.connection, row.trade)
    assert [fund.account.code for fund in last.funds] == ["F2"]
    assert row.differing == ("fund F1: commission", "fund F1: net")
