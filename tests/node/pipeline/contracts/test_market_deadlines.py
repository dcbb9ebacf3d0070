"""A network in Tokyo with a market in London: nodes, alarms and Today go by the trade's own clock."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from scenes.ledger.adopted_markets import calendars, market
from scenes.messages.messages import report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, PLAN
from scenes.nodes.scene import PACE, Scene, in_folder, running, until
from scenes.stores.store_reader import open_reader

from adapters.clock import epoch_microseconds
from node.consortium.network_state.ledger_time import to_microseconds
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.breaks.open_trades.counterparty_timing import TimingTracker
from node.reporting.trade_index.index import TradeIndex

SIX = datetime(2026, 11, 20, 18, tzinfo=UTC)
"""The first deadline in London, at three in the morning of Saturday in Tokyo."""
MINUTE = timedelta(minutes=1)
IN_LONDON = "IE0002424939"  # an Irish share: its place of trade decides


def founded_with_london(folder: Path) -> Scene:
    securities = [*PLAN["securities"], {"isin": IN_LONDON, "name": "DCC"}]
    known = {
        "calendars": [one.model_dump() for one in calendars()],
        "markets": [market("London").model_dump()],
    }
    made = in_folder(folder, MemoryLedger(), plan={"securities": securities, **known})
    for node in made.nodes.values():
        node.pace = replace(PACE, watch=0.05)
    return made


def it_is(scene: Scene, now: datetime) -> None:
    """Set all clocks: they go on from there."""
    off = to_microseconds(now) - epoch_microseconds()
    for node in scene.nodes.values():
        node.clock = lambda: epoch_microseconds() + off


def alleged(scene: Scene) -> list[str]:
    """List the investor's notices of trades for which it has sent nothing."""
    told = [sent.raw.decode("cp932") for sent in scene.sp2.link.to("investor")]
    return [one for one in told if "相手方のみ" in one]


async def test_a_london_trade_is_reminded_by_the_clock_of_london(tmp_path: Path):
    """Alarms before the deadline, and both sides at it: of this trade, and not of one in Tokyo."""
    scene, about = founded_with_london(tmp_path), f"unmatched/{BROKER}/{INVESTOR}/2026-11-20"
    it_is(scene, SIX - 60 * MINUTE)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp1.arrives("broker", report("B-2", isin=IN_LONDON, venue="XLON"))
        await scene.settled()
        assert about not in scene.sp1.alarms()
        with open_reader(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
            told = summarize_day(view, index, BROKER, None, SIX - 5 * MINUTE)
            assert (told.day.day, told.open, told.deadline) == (20, 2, SIX)
        with open_reader(scene.sp2) as view, TradeIndex(scene.sp2.folder) as index:
            index.catch_up(view, seconds_max=5)
            last = TimingTracker().of(view, index, INVESTOR, BROKER, told.day).last
            assert last is not None, "it is still Friday in London"
            assert last.hour == 2
        it_is(scene, SIX - 5 * MINUTE)
        await until(lambda: about in scene.sp1.alarms())
        assert "their deadline is at 18:00 (London)" in scene.sp1.alarms()[about]
        assert alleged(scene) == []
        it_is(scene, SIX)
        await until(lambda: alleged(scene))
        await scene.settled()
        [told] = alleged(scene)
        assert "B-2" in told
        assert "open at the deadline 18:00:00 (1 of 2, London)" in told


@pytest.mark.parametrize(("contract", "has_reminders"), [("matching/7", False), ("matching/8", True)])
@pytest.mark.usefixtures("earlier_intake")
async def test_a_day_with_trading_but_no_settlement(tmp_path: Path, contract, has_reminders):
    """The calendar closes the trade date, as New York's does on Veterans Day."""
    london = next(one for one in calendars() if one.name == "LONDON")
    plan = {
        "securities": [{"isin": IN_LONDON, "name": "DCC"}],
        "calendars": [{**london.model_dump(), "closed": [SIX.date()]}],
        "markets": [market("London").model_dump()],
    }
    scene = in_folder(tmp_path, MemoryLedger(), contract=contract, plan=plan)
    for node in scene.nodes.values():
        node.pace = replace(PACE, watch=0.05)
    it_is(scene, SIX - 60 * MINUTE)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1", isin=IN_LONDON, venue="XLON"))
        await scene.settled()
        assert len(alleged(scene)) == (not has_reminders), "without deadlines, it is alleged at once"
        with open_reader(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
            summary = summarize_day(view, index, BROKER, None, SIX - 5 * MINUTE)
            assert (summary.open, summary.deadline) == (1, SIX if has_reminders else None)
        if has_reminders:
            it_is(scene, SIX)
            await until(lambda: alleged(scene))
            assert "open at the deadline 18:00:00 (1 of 2, London)" in alleged(scene)[0]
