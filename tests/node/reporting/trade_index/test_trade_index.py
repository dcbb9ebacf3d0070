"""The index of trades: it has what the API lists, whenever it is brought up to date."""

from collections.abc import AsyncIterator
from decimal import Decimal
from pathlib import Path

import pytest
from listed import LONG, indexed, listed, viewed
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL
from scenes.nodes.scene import DAY, Scene, running, two_nodes

from canonical.message import Role
from canonical.result import TradeStatus
from node.reporting.trade_index.cash import CashTotals, DateRange
from node.reporting.trade_index.index import TradeIndex


@pytest.fixture
async def scene(tmp_path: Path) -> AsyncIterator[Scene]:
    """T1 is agreed, T2 differs, T3 has one side."""
    async with running(two_nodes(tmp_path, MemoryLedger(), agreeing=OPEN_FIGURES)) as found:
        await found.sp1.arrives("broker", report("B1", order="T1"))
        await found.sp2.arrives("investor", file(block("A1", order="T1")))
        await found.sp1.arrives("broker", report("B2", order="T2"))
        await found.sp2.arrives("investor", file(block("A2", order="T2", commission="50000")))
        await found.sp1.arrives("broker", report("B3", order="T3"))
        await found.settled()
        yield found


async def test_the_index_has_the_trades_that_the_api_lists(scene: Scene):
    for node in (scene.sp1, scene.sp2):
        with TradeIndex(node.folder) as index, viewed(node.folder) as view:
            assert index.catch_up(view, LONG).is_whole
            for institution in (BROKER, INVESTOR, RIVAL):
                assert indexed(index, institution, DAY) == listed(view, institution)
            counted = index.counted(BROKER, DAY)
            assert counted == {"MAGR": 1, "MISM": 1, "NMAT": 1}
            alone, differing = index.list_day(BROKER, DAY, only_open=True)
            assert (alone.broker_references, alone.senders) == (("B3",), {Role.BROKER})
            assert (differing.status, len(differing.senders)) == (TradeStatus.MISMATCHED, 2)
            assert index.open_before(BROKER, DAY, 10) == []
            assert index.open_before(BROKER, DAY.replace(day=21), 1) == [alone]


async def test_cash_by_fund(scene: Scene):
    """T1 counts as agreed; of T2 each side reads its own figures, of T3 the investor reads the broker's."""
    day = DAY.replace(day=25)
    with TradeIndex(scene.sp2.folder) as index, viewed(scene.sp2.folder) as view:
        index.catch_up(view, LONG)
        first, second = index.cash(INVESTOR, DateRange(day, day))
        assert (first.account.code, first.currency, first.settlement_date) == ("F1", "JPY", day)
        assert first.agreed == CashTotals(Decimal(56_972_601), Decimal(0), 1)
        assert first.open == CashTotals(Decimal(56_972_601 + 56_965_691), Decimal(0), 2)
        assert second.open == CashTotals(Decimal(2 * 28_486_300), Decimal(0), 2)
        received = index.cash(BROKER, DateRange(day, day), {"F1"})
        assert [line.open for line in received] == [CashTotals(Decimal(0), Decimal(2 * 56_972_601), 2)]
        assert index.cash(INVESTOR, DateRange(DAY, DAY)) == index.cash(RIVAL, DateRange(day, day)) == []
