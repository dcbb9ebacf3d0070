"""The journal leaves with closed trades and goes with a destroyed day, and no open conflict is lost."""

from datetime import date
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.ledger.forged_blocks import queue
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import DAY, running, until
from scenes.stores.archiving import LATER, Archiver, count_live, whole
from scenes.stores.shredded_days import OLD, shred
from scenes.stores.store_reader import open_reader
from scenes.trading.contradicted_trades import ALLOCATED_LATE, CANCELLED_FIRST, SOUND, TwoProviders

from adapters.clock import current_time
from node.core.store import awaited_days, journal_table
from node.pipeline.inbound import intake
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader

pytestmark = pytest.mark.starts_at("2026-11-20T15:30")
JOURNAL = "SELECT * FROM journal ORDER BY deal, position"
AFTER_SETTLEMENT = date(2026, 11, 26)


class ArchivingProviders(TwoProviders):
    """The asset manager's provider archives. Without custodians, a trade closes with its settlement date."""

    def __init__(self, root: Path, *, instructs: bool = False) -> None:
        super().__init__(root, instructs=instructs)
        self.node, self.archiver = self.scene.sp1, Archiver(self.scene.sp1)
        self._number = 90

    async def archive(self, today: date = LATER) -> None:
        """Archive a day. A message of another deal comes first, because a table's last row always stays."""
        self._number += 1
        await self.play(self._number, "allocate", instrument={"isin": "JP3435000009"})
        for lei in self.nodes:  # as a page does, which keeps the trade index current
            await self.call(lei, "get_queue")
        assert await self.archiver.archive(today)

    def is_live(self, reference: str) -> bool:
        """Return whether the live journal has a reference."""
        return reference in str(self.node.rows(JOURNAL))


async def test_a_late_message_contradicts_an_archived_trade(tmp_path: Path):
    firms = ArchivingProviders(tmp_path)
    async with running(firms.scene):
        await firms.play(1, "confirm affirm")
        await firms.archive()
        assert not firms.is_live("CONFIRM-1")
        await firms.play(1, "allocate_otherwise")
        await firms.expect({1: "elsewhere"})
        assert whole(firms.node, JOURNAL) == [firms.scene.sp2.rows(JOURNAL)]


async def test_a_late_cancellation_reopens_an_answered_and_archived_conflict(tmp_path: Path):
    firms = ArchivingProviders(tmp_path)
    async with running(firms.scene):
        await firms.play(1, ALLOCATED_LATE)
        await firms.answer(1)
        await firms.archive(AFTER_SETTLEMENT)
        assert not firms.is_live("CONFIRM-1")
        await firms.expect({})
        await firms.play(1, "cancel")
        await firms.expect({1: "elsewhere"})


async def test_an_archived_cancellation_holds_a_later_trade(tmp_path: Path):
    firms = ArchivingProviders(tmp_path, instructs=True)
    async with running(firms.scene):
        await firms.play(1, "allocate cancel")
        await firms.archive()
        assert not firms.is_live("ALLOCATE-1")
        await firms.play(1, "confirm affirm")
        await firms.expect({1: "held"})


async def test_a_closed_trade_stays_while_its_conflict_is_due(tmp_path: Path):
    firms = ArchivingProviders(tmp_path)
    async with running(firms.scene):
        await firms.play(1, CANCELLED_FIRST)
        await firms.archive(AFTER_SETTLEMENT)
        await firms.expect({1: "elsewhere"})
        await firms.archive()
        assert not firms.is_live("CONFIRM-1")


@pytest.mark.parametrize(
    ("steps", "state"),
    [("allocate cancel confirm affirm", "held"), ("confirm affirm allocate_sale cancel", "sent")],
)
async def test_the_conflict_of_an_unsettled_trade_needs_no_file(tmp_path: Path, steps: str, state: str):
    firms = ArchivingProviders(tmp_path, instructs=True)
    async with running(firms.scene):
        await firms.play(1, steps)
        await firms.archive()
        instructed = [1] * (state == "sent")
        await firms.expect({1: state}, *instructed)
        firms.archiver.folder.rename(tmp_path / "away")
        await firms.expect({1: state}, *instructed)
        await firms.answer(1)
        await firms.expect({}, 1)


async def test_a_missing_file_delays_its_deal_and_leaves_the_queue_readable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(awaited_days, "DAY_FILE_SECONDS", 0.02)
    monkeypatch.setattr(intake, "HOLD_SECONDS", 0.05)
    firms = ArchivingProviders(tmp_path, instructs=True)
    async with running(firms.scene):
        await firms.play(1, "allocate cancel")
        await firms.play(2, SOUND)
        await firms.archive()
        assert (firms.is_live("ALLOCATE-1"), firms.is_live("ALLOCATE-2")) == (False, True)
        away = firms.archiver.folder.rename(tmp_path / "away")
        await firms.expect({}, 2)
        assert await firms.call(INVESTOR, "get_acts", "CONFIRM-2")

        await firms.send(1, "confirm")
        await until(lambda: count_live(firms.node, "deferred"))
        assert await firms.call(INVESTOR, "get_queue")
        away.rename(firms.archiver.folder)
        await until(lambda: not count_live(firms.node, "deferred"))
        await firms.play(1, "affirm")
        await firms.expect({1: "held"}, 2)


async def test_a_trade_that_an_earlier_release_has_archived_takes_late_messages(tmp_path: Path):
    firms = ArchivingProviders(tmp_path)
    async with running(firms.scene):
        await firms.play(1, "confirm affirm")
        await firms.play(2, SOUND)
        firms.node.change("DELETE FROM journal")
        await firms.archive()
        await firms.play(1, "allocate_otherwise cancel")
        await firms.play(2, "cancel")
        await firms.play(3, CANCELLED_FIRST)
        await firms.expect({3: "elsewhere"}, only=INVESTOR)
        assert not count_live(firms.node, "set_aside")


@pytest.mark.parametrize("place", ["live", "archived"])
async def test_a_destroyed_day_leaves_nothing_in_the_journal_or_the_queue(
    tmp_path: Path, place: str, monkeypatch: pytest.MonkeyPatch
):
    firms, reader = ArchivingProviders(tmp_path), WorkQueueReader(INVESTOR)
    monkeypatch.setattr("scenes.ledger.forged_blocks.network", lambda: firms.node.network)
    nodes = firms.scene.nodes.values()

    def list_references() -> set[str]:
        with open_reader(firms.node) as view, TradeIndex(firms.node.folder) as index:
            items = reader.read(view, index, current_time(), 60).items
        return {one.conflict.reference for one in items if one.conflict}

    for node in nodes:
        node.today = OLD
    async with running(firms.scene):
        await firms.scene.settled()
        await firms.play(1, "allocate_otherwise", trade_date="2026-11-18")
        await firms.play(2, "allocate confirm")
        await firms.play(3, CANCELLED_FIRST, trade_date="2026-11-19")
        for node in nodes:
            node.today = DAY
        await firms.rest()
        await firms.play(1, "confirm affirm", trade_date="2026-11-18")
        await firms.play(2, "affirm")
        await firms.play(4, CANCELLED_FIRST)
        assert list_references() == {"ALLOCATE-1", "ALLOCATE-3", "ALLOCATE-4"}
        if place == "archived":
            await firms.answer(3)
            await firms.archive(AFTER_SETTLEMENT)
            assert not firms.is_live("CONFIRM-3")

        queue(firms.node, shred(INVESTOR))
        await firms.rest()
        left = str(whole(firms.node, JOURNAL))
        gone = ("ALLOCATE-1", "ALLOCATE-2", "CONFIRM-2", "2200", "ALLOCATE-3", "CONFIRM-3", "3200")
        assert [one for one in gone if f'"{one}"' in left] == []
        assert '"4200"' in left
        assert list_references() == {"ALLOCATE-4"}


async def test_an_objection_is_archived_with_its_trade_and_still_counts(tmp_path: Path):
    firms = TwoProviders(tmp_path, instructs=False)
    node = firms.scene.sp2
    archiver = Archiver(node)
    async with running(firms.scene):
        await firms.play(1, f"{SOUND} reject")
        await firms.play(2, "confirm")  # the last rows always stay
        [(deal,)] = node.rows("SELECT DISTINCT deal FROM journal")
        with patch("node.operations.backup.closed_trades.list_kept_positions", return_value=set()):
            await archiver.archive()
        assert count_live(node, "said") == 1
        with open_reader(node) as view:
            assert sum(len(one.stances) for one in journal_table.list_entries(view.connection, deal)) == 1
