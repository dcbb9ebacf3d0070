"""Closed trades in the files of archived days: kills, lost files, destroyed days, restores and readers."""

import sqlite3
from collections.abc import AsyncIterator
from contextlib import closing
from datetime import date, timedelta
from pathlib import Path
from typing import Any

import pytest
from day_file_faults import KilledError, killed_after
from scenes.ledger.forged_blocks import publish_entries
from scenes.messages.late_trade_messages import EVERYTHING, MATCHED, changed, waiting
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import Scene, in_folder, running, until
from scenes.stores.archiving import Archiver, count_live, whole
from scenes.stores.shredded_days import OLD, restarted, shred, traded
from scenes.stores.store_reader import open_reader
from scenes.tooling.fixed_date import TRADE_DAY

from node.core.store import awaited_days, decrypted_table, delivery_table, raw_table
from node.core.store.archived_days import ArchivedDayError
from node.core.store.bundle_counts import count_archived
from node.core.store.connections import unwrap_udf_errors
from node.core.store.locator import LOCATOR_FILE
from node.core.store.store import STORE_FILE, read_store
from node.operations.recovery.restore import restore_store
from node.operations.recovery.salvage import ArchivedDayFiles
from node.pipeline.trade_view.listing import iter_trades
from node.pipeline.trade_view.store_snapshot import outcomes_back_from
from node.reporting.inspection.trades import find_trade_ids, list_trades

STEPS = ("write_closed_trades", "_published", "_record", "_update_locator", "_read_bundles", "move_bundles")

pytestmark = pytest.mark.starts_at(TRADE_DAY)  # all rows must be of one day, which is then archived


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    made = in_folder(tmp_path, MemoryLedger())
    for node in made.nodes.values():
        node.today = OLD
    return made


@pytest.fixture
async def investors(scene: Scene) -> AsyncIterator[Archiver]:
    """The investors' node with four agreed trades, of which the newest has to stay."""
    archiver = Archiver(scene.sp2)
    async with running(scene):
        for number in range(4):
            await traded(scene, number)
        yield archiver


def read_all(archiver: Archiver) -> list[Any]:
    """Return the results of all queries by range and by key."""
    with open_reader(archiver.node) as view:
        store = view.connection
        rows = (
            raw_table.newest_first(store, "investor"),
            delivery_table.newest_first(store, "investor"),
            delivery_table.queued_between(store, "investor", 0, 2**62),
            delivery_table.list_with_trades(store, ["investor"], 1, 99, 4),
            [decrypted_table.positions_before(store, 2**40, 7)],
            iter_trades(store, 1),
            decrypted_table.texts_from(store, 0, BROKER),
            outcomes_back_from(store, 99, 1, 9),
        )
        found = [[tuple(row) for row in each] for each in rows]
        return [
            *found,
            list_trades(view),
            find_trade_ids(view, "BROKERS-0"),
            list_trades(view, (), "INVESTORS-1"),
        ]


async def test_a_kill_after_any_step_loses_nothing(investors: Archiver, monkeypatch: pytest.MonkeyPatch):
    node = investors.node
    before, read = whole(node, *EVERYTHING), read_all(investors)
    assert all(read)
    for step in (*STEPS, "_finish"):
        with monkeypatch.context() as patch:
            killed_after(patch, step)
            with pytest.raises(KilledError):
                await investors.archive()
        await restarted(node)
        assert (whole(node, *EVERYTHING), read_all(investors)) == (before, read), step
        if step == "_record":  # that transaction was rolled back
            assert count_live(node, "bundle_file") == 0
            with monkeypatch.context() as patch:
                killed_after(patch, "_compared")
                with pytest.raises(KilledError):
                    await investors.archive()
    await investors.archive()
    assert (whole(node, *EVERYTHING), read_all(investors)) == (before, read)
    assert [count_live(node, table) for table in ("said", "submission", "raw", "bundle_file")] == [2, 1, 1, 1]
    with open_reader(node) as view:
        counts = count_archived(view.connection)
    assert (counts["trades", "MAGR"], counts["results", "final"], counts["arrivals", "ordered"]) == (3, 6, 3)


async def test_open_and_unsettled_trades_stay(scene: Scene, investors: Archiver):
    await investors.archive(date(2026, 11, 25))  # the settlement date
    assert count_live(scene.sp2, "said") == 8
    await scene.sp1.arrives("broker", report("ALONE"))
    await scene.sp1.arrives("broker", report("DIFFERS", commission="1"))
    await scene.sp2.arrives("investor", file(block("OURS", order="DIFFERS")))
    await scene.sp1.arrives("broker", broker_cancellation("ASKS", "BROKERS-0"))
    await traded(scene, 4)
    await investors.archive()
    live = {name for (name,) in scene.sp2.rows("SELECT reference FROM reference WHERE length(reference) > 1")}
    assert {name for name in live if "/" not in name} == {
        *("ALONE", "DIFFERS", "OURS", "ASKS"),
        *("BROKERS-0", "INVESTORS-0", "BROKERS-4", "INVESTORS-4"),
    }


async def test_a_trade_that_changes_while_it_is_archived_stays(
    scene: Scene, investors: Archiver, monkeypatch: pytest.MonkeyPatch
):
    with monkeypatch.context() as patch:
        killed_after(patch, "_read_bundles")
        with pytest.raises(KilledError):
            await investors.archive()
    await scene.sp1.arrives("broker", broker_cancellation("ASKS", "BROKERS-0"))
    await scene.settled()
    await investors.archive()
    assert count_live(scene.sp2, "said") == 5
    assert whole(scene.sp2, *MATCHED) == [scene.sp1.rows(query) for query in MATCHED]


@pytest.mark.parametrize("fault", ["missing", "cut", "changed"])
async def test_a_lost_file_is_named_and_never_read_as_no_trade(
    scene: Scene, investors: Archiver, fault: str, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(awaited_days, "DAY_FILE_SECONDS", 0.02)
    await investors.archive()
    await restarted(scene.sp2)
    [path] = investors.folder.iterdir()
    content = path.read_bytes()
    with closing(sqlite3.connect(f"file:{path}?immutable=1", uri=True)) as day:
        [(box,)] = day.execute("SELECT box FROM pack").fetchall()
    path.unlink()
    if fault != "missing":
        assert box[20:40] in content
        path.write_bytes(content[:-4096] if fault == "cut" else content.replace(box[20:40], bytes(20)))
    for read in (lambda view: find_trade_ids(view, "BROKERS-0"), list_trades):
        with (
            open_reader(scene.sp2) as view,
            pytest.raises(ArchivedDayError, match=path.name),
            unwrap_udf_errors(),
        ):
            read(view)
    await traded(scene, 4)  # new trades do not need the file
    await scene.sp1.arrives("broker", broker_cancellation("ASKS", "BROKERS-0"))
    await until(lambda: path.name in str(waiting(scene.sp2)))
    path.write_bytes(content)
    await until(lambda: not waiting(scene.sp2) and not count_live(scene.sp2, "deferred"))
    await scene.settled()
    assert whole(scene.sp2, *MATCHED) == [scene.sp1.rows(query) for query in MATCHED]
    assert scene.sp2.rows("SELECT status FROM outcome ORDER BY rowid DESC LIMIT 1") == [("CREQ",)]


@pytest.mark.parametrize("content", [None, b"not a database" * 999])
async def test_a_lost_locator_is_built_again(scene: Scene, investors: Archiver, content: bytes | None):
    before = read_all(investors)
    await investors.archive()
    await scene.sp2.stop()
    for path in scene.sp2.folder.glob(f"{LOCATOR_FILE}*"):
        path.unlink()
    if content is not None:
        (scene.sp2.folder / LOCATOR_FILE).write_bytes(content)
    assert read_all(investors) == before
    await scene.sp2.start()
    await scene.sp2.arrives("investor", changed("取消", "ASKS", "INVESTORS-0", order="BROKERS-0"))
    await scene.settled()
    assert scene.sp2.rows("SELECT status FROM outcome ORDER BY rowid DESC LIMIT 1") == [("CREQ",)]


async def test_a_destroyed_day_leaves_no_key_to_its_trades(scene: Scene, investors: Archiver):
    """The broker's node has never archived, and forgets the same trades."""
    for node in scene.nodes.values():
        node.today = OLD + timedelta(days=1)
    for number in (4, 5):
        await traded(scene, number)
    await investors.archive()
    keys = [key for (key,) in scene.sp2.rows("SELECT key FROM bundle_group ORDER BY key")]
    await publish_entries(scene, scene.sp2, shred(INVESTOR))
    await restarted(scene.sp2)
    await traded(scene, 6)
    await investors.archive()
    await restarted(scene.sp2)
    on_disk = scene.sp2.bytes_on_disk()
    assert sorted(key in on_disk for key in keys) == [False, True]
    assert b"INVESTORS-0" not in on_disk
    with open_reader(scene.sp2) as view:
        assert [row.investor_references for row in list_trades(view)] == [
            (f"INVESTORS-{n}",) for n in (6, 5, 4)
        ]
        assert find_trade_ids(view, "INVESTORS-0") == []
    state = "SELECT * FROM state ORDER BY key"
    assert whole(scene.sp2, state) == [scene.sp1.rows(state)]
    assert scene.sp2.alarms() == {}


async def test_a_restore_keeps_messages_and_answers(scene: Scene, investors: Archiver):
    kept = ("SELECT id, origin, bytes FROM raw ORDER BY id", EVERYTHING[-1], *MATCHED)
    before = whole(scene.sp2, *kept)
    await investors.archive()
    await scene.sp2.stop()
    salvaged = restore_store(scene.sp2.folder).salvaged
    assert salvaged is not None
    assert salvaged.is_whole
    await scene.sp2.start()
    await scene.settled()
    assert whole(scene.sp2, *kept) == before
    await traded(scene, 4)
    await investors.archive()
    assert count_live(scene.sp2, "said") == 2
    with open_reader(scene.sp2) as view:
        assert len(find_trade_ids(view, "INVESTORS-3")) == 1


async def test_a_restore_gets_the_trades_of_a_lost_file_from_the_ledger(scene: Scene, investors: Archiver):
    day = await investors.archive()
    [lost] = investors.folder.iterdir()
    await scene.sp2.stop()
    lost.unlink()
    with pytest.raises(ArchivedDayError, match=lost.name):
        restore_store(scene.sp2.folder)
    salvaged = restore_store(scene.sp2.folder, ArchivedDayFiles(investors.folder, [day])).salvaged
    assert salvaged is not None
    assert [table.lost_rows for table in salvaged.tables if table.table == "raw"] == [3]
    await scene.sp2.start()
    await scene.settled()
    assert whole(scene.sp2, *MATCHED) == [scene.sp1.rows(query) for query in MATCHED]


async def test_a_renamed_client_keeps_its_archived_messages(scene: Scene, investors: Archiver):
    await investors.archive()
    assert investors.store is not None
    await investors.store.write(lambda connection: raw_table.rename_client(connection, "investor", "fund"))
    with closing(read_store(scene.sp2.folder / STORE_FILE)) as connection:
        assert len(list(raw_table.newest_first(connection, "fund"))) == 4
