"""Work that grows with the traffic comes in portions, and a stop between two loses and repeats nothing."""

import asyncio
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from scenes.ledger.access_grants import grants
from scenes.ledger.forged_blocks import delegate, publish_entries, queue
from scenes.ledger.versions import read, send_trade
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, keys_of
from scenes.nodes.scene import DAY, Scene, in_folder, running, until
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import status
from scenes.stores.shredded_days import OLD, shred, traded
from scenes.trading.contradicted_trades import SOUND, TwoProviders, list_quantities, read_instructed

from node.core.store import raw_table
from node.core.store.file import open_store
from node.core.store.store import STORE_FILE
from node.operations.recovery.restore import restore_store
from node.pipeline.history import message_state
from node.pipeline.publishing import workload
from node.pipeline.replica.day_shredder import DayShredder
from node.pipeline.replica.entry_applier import EntryApplier
from node.pipeline.settlement.dispatch import obsolete_instructions
from node.pipeline.settlement.recovery.recovery import DispatchRecovery

TABLES = ("said", "decided", "outcome", "state", "attested")


class Portions:
    """Watches the calls of a method that does one portion. stop_at: the call that ends the node instead."""

    def __init__(self, monkeypatch, owner: type, name: str, query: str, stop_at: int = 0) -> None:
        self.counts: list[int] = []  # what the query gives after each
        self.calls, method = 0, getattr(owner, name)

        def watched(this: object, connection: sqlite3.Connection) -> None:
            self.calls += 1
            method(this, connection)
            if self.calls == stop_at:
                raise RuntimeError("stopped")
            self.counts.append(connection.execute(query).fetchone()[0])

        monkeypatch.setattr(owner, name, watched)


@pytest.fixture
def scene(tmp_path: Path, monkeypatch) -> Scene:
    """A scene whose third node gets the investor's keys, and searches four entries in one job."""
    monkeypatch.setattr(workload, "CATCH_UP_PORTION", 4)
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["investor"], "sp3": ["investor"]})
    scene.sp3.keys = keys_of("sp3", (INVESTOR,))
    return scene


async def grant_four_trades(scene: Scene) -> None:
    """The relationship's next secret then starts the catch-up."""
    await scene.settled()
    for number in range(1, 5):
        await send_trade(scene, number)
    await publish_entries(scene, scene.sp1, delegate(INVESTOR, "sp3", 1))
    await publish_entries(scene, scene.sp2, *grants(scene.sp1))


@pytest.mark.parametrize("stop_at", [0, 1, 7])
async def test_a_grants_past_is_matched_in_portions_as_the_others_matched_it(
    scene: Scene, monkeypatch, stop_at: int
):
    portions = Portions(monkeypatch, EntryApplier, "take_portion", "SELECT COUNT(*) FROM said", stop_at)
    async with running(scene):
        await grant_four_trades(scene)
        await scene.sp1.arrives("broker", report("B-5"))
        if stop_at:
            assert [str(one) for one in await scene.sp3.ended()] == ["stopped"]
            await scene.sp3.start()
        await scene.settled()
        await send_trade(scene, 6)
        first, later = read(scene.sp1), read(scene.sp3)
    assert [later[name] for name in TABLES] == [first[name] for name in TABLES]
    assert portions.counts[-1] == 8
    assert max(b - a for a, b in zip(portions.counts, portions.counts[1:], strict=False)) <= 2


async def test_a_catch_up_includes_the_entries_that_came_in_its_first_transaction(scene: Scene, monkeypatch):
    portions = Portions(monkeypatch, EntryApplier, "take_portion", "SELECT COUNT(*) FROM said")
    async with running(scene):
        await grant_four_trades(scene)
        await scene.sp3.stop()
        await send_trade(scene, 5)
        await scene.sp3.start()
        await scene.settled()
        first, later = read(scene.sp1), read(scene.sp3)
    assert [later[name] for name in TABLES] == [first[name] for name in TABLES]
    assert portions.counts[-1] == 10


async def test_the_firms_messages_and_instructions_wait_for_the_catch_up(tmp_path: Path):
    firms = TwoProviders(tmp_path)
    node = firms.nodes[INVESTOR]
    async with running(firms.scene):
        node.link.away.add("custodian")
        await firms.play(1, "allocate confirm")
        await firms.send(1, "affirm")
        await until(lambda: node.rows("SELECT 1 FROM delivery WHERE client = 'custodian'"))
        # The replica does not read this record while it runs, so the catch-up lasts.
        node.change("INSERT INTO setting VALUES ('catch-ups', ?)", f'[["{BROKER}", "{INVESTOR}", 9, false]]')
        node.change("INSERT INTO setting VALUES (?, '')", f"due/{INVESTOR}/plan/none")
        node.link.away.clear()
        await firms.send(2, "allocate")
        await asyncio.sleep(10)
        assert node.link.to("custodian") == []
        assert node.rows("SELECT COUNT(*) FROM raw WHERE state = 'stored'") == [(1,)]
        assert node.rows("SELECT COUNT(*) FROM setting WHERE name GLOB 'due/*'") == [(1,)]
        node.change("DELETE FROM setting WHERE name = 'catch-ups'")
        await firms.expect({}, 1)


async def test_an_order_to_destroy_a_day_finds_the_catch_up_finished(scene: Scene, monkeypatch):
    """The order comes in the same transaction as the secret that starts the catch-up."""
    matched, take = [], DayShredder.take

    def watched(this: DayShredder, connection: sqlite3.Connection, *order: object) -> None:
        matched.append(connection.execute("SELECT COUNT(*) FROM said").fetchone()[0])
        take(this, connection, *order)

    async with running(scene):
        await grant_four_trades(scene)
        await scene.sp3.stop()
        await send_trade(scene, 5)
        await publish_entries(scene, scene.sp1, shred(BROKER))
        monkeypatch.setattr(DayShredder, "take", watched)
        await scene.sp3.start()
        await scene.settled()
        assert read(scene.sp3)["state"] == read(scene.sp1)["state"]
    assert set(matched) == {10}


@pytest.mark.parametrize("stop_at", [0, 2, 3])
async def test_a_restore_reviews_its_queue_in_portions_before_anything_leaves(
    tmp_path: Path, monkeypatch, stop_at: int
):
    """The custodian has answered trades 2 to 4, so only the first one's instructions are repeated."""
    monkeypatch.setattr(workload, "REVIEW_PORTION", 2)
    waiting = "SELECT COUNT(*) FROM delivery WHERE delivered IS NULL AND client = 'custodian'"
    firms = TwoProviders(tmp_path)
    node = firms.nodes[INVESTOR]
    node.clients = (node.clients[0], custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR))
    async with running(firms.scene):
        for number in range(1, 5):
            await firms.play(number, SOUND)
        for delivery in node.link.to("custodian")[2:]:
            await node.arrives("custodian", status(delivery.id.partition("-")[0], "IPRC//PACK"))
        await firms.scene.settled()
        await node.stop()
        shutil.rmtree(node.folder)
        restore_store(node.folder)
        node.link.sent.clear()
        portions = Portions(monkeypatch, DispatchRecovery, "continue_review", waiting, stop_at)
        if stop_at:
            assert [str(one) for one in await node.fails()] == ["stopped"]
            assert node.link.to("custodian") == []
        await node.start()
        await firms.scene.settled()
    assert portions.counts == [8, 6, 4, 2, 2]
    repeated = [one.raw.decode() for one in node.link.sent if one.client == "custodian"]
    assert (read_instructed(repeated), ["{PDE:" in one for one in repeated]) == (
        list_quantities(1),
        [True] * 2,
    )


@pytest.mark.parametrize("stop_at", [0, 1])
async def test_a_large_day_is_destroyed_in_portions_with_the_same_result(
    tmp_path: Path, monkeypatch, stop_at: int
):
    """The broker has two relationships. The investors' node erases them in one job."""
    scene, erase = in_folder(tmp_path, MemoryLedger()), DayShredder.erase_portion
    monkeypatch.setattr(workload, "DESTRUCTION_PORTION", 0)
    erased = []

    def erase_at_sp1(this: DayShredder, connection: sqlite3.Connection, *order: object) -> bool:
        has_erased = this._ring.has_institution(BROKER) and erase(this, connection, *order)
        erased.append(has_erased)
        return has_erased

    monkeypatch.setattr(DayShredder, "erase_portion", erase_at_sp1)
    portions = Portions(monkeypatch, EntryApplier, "take_portion", "SELECT COUNT(*) FROM said", stop_at)
    for node in scene.nodes.values():
        node.today = OLD
    async with running(scene):
        await traded(scene, 1)
        await scene.sp2.arrives("rival", file(block("RIVALS-1", order="BROKERS-9")))
        await scene.settled()
        for node in scene.nodes.values():
            node.today = DAY
        await traded(scene, 2)
        queue(scene.sp1, shred(BROKER))
        if stop_at:
            assert [str(one) for one in await scene.sp1.ended()] == ["stopped"]
            assert scene.sp1.rows("SELECT COUNT(*) FROM said") == [(5,)]
            await scene.sp1.start()
        await scene.settled()
        await traded(scene, 3)
        first, second = read(scene.sp1), read(scene.sp2)
        assert (scene.sp1.alarms(), scene.sp1.rows("SELECT * FROM deferred")) == ({}, [])
    assert (erased.count(True), portions.calls > 0) == (4 if stop_at else 2, True)
    assert first["state"] == second["state"] != []
    assert (len(first["said"]), len(second["said"])) == (4, 7)


async def test_a_resend_loads_no_live_instruction(tmp_path: Path, monkeypatch):
    firms = TwoProviders(tmp_path)
    async with running(firms.scene):
        await firms.play(1, SOUND)
    monkeypatch.delattr(obsolete_instructions, "find_instruction")
    with closing(open_store(firms.nodes[INVESTOR].folder / STORE_FILE)) as store:
        assert obsolete_instructions.resend_current(store, "custodian", 0, "", as_new=True) == (2, [])


def test_the_search_for_a_destroyed_days_resent_arrivals_grows_with_the_day_and_no_faster(tmp_path: Path):
    def count_steps(size: int) -> int:
        steps = []
        with closing(open_store(tmp_path / f"{size}.db")) as store:
            insert = "INSERT INTO raw VALUES (?1, 'desk', ?1, ?2, ?1, x'00', 'ordered', NULL)"
            store.execute("BEGIN")
            store.executemany(insert, [(number, number % 2) for number in range(2 * size)])
            raw_table.list_day(store, ["desk"], (0, 1))
            store.set_progress_handler(lambda: steps.append(1), 100)
            message_state.move_to_resent_arrivals(store, 1)
        return len(steps)

    assert count_steps(800) < 5 * count_steps(200)
