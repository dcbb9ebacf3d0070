"""A day that an institution has destroyed: its nodes cannot read it any more, and everything else goes on."""

import os
import shutil
from datetime import date, timedelta
from pathlib import Path

import pytest
from scenes.ledger.forged_blocks import (
    act,
    applied,
    entries,
    forged,
    found_on,
    public_state,
    publish_entries,
    queue,
)
from scenes.messages.iso_messages import fund, head
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes.ledger_connection import LedgerConnection
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, client, identity_of, keys_of
from scenes.nodes.scene import FROM_ACTS, Node, Scene, in_folder, outcomes, running, until
from scenes.settlement.releases import finality, kinds
from scenes.stores.shredded_days import OLD, restarted, shred, traded
from scenes.stores.store_reader import open_reader

from adapters.clock import epoch_seconds
from canonical.contracts import NEWEST
from node.consortium.encryption.cipher import encrypt_secret, new_secret
from node.consortium.network.act import DestroyDay
from node.consortium.network_state.state import NetworkState
from node.core.keys.identity import sign_statement
from node.core.ledger.entry import KeyEntry, SealedEntry
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.publisher import RESTORING
from node.pipeline.replica.day_shredder import DayShredder
from node.reporting.inspection.trades import list_trades
from node.reporting.stats.report_builder import StatsQuery, build_report
from node.workflow.uploads.preview import Upload
from node.workflow.uploads.storage import load_upload, save_upload

CLEAR = ("said", "outcome", "reference")


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    made = in_folder(tmp_path, MemoryLedger())
    for node in made.nodes.values():
        node.today = OLD
    return made


def in_clear(node: Node) -> list[int]:
    """The positions of which a node still has something in clear."""
    query = " UNION ".join(f"SELECT position FROM {table}" for table in CLEAR)  # noqa: S608 - the test's own names
    return sorted(position for (position,) in node.rows(query))


async def test_a_destroyed_day_is_gone_where_its_institution_was_served(scene: Scene):
    """Nothing of it in clear, no secret, no key; the other party keeps what is its own as well."""
    async with running(scene):
        await traded(scene, 0)
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await traded(scene, 1)
        both, told = in_clear(scene.sp2), outcomes(scene.sp1)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await restarted(scene.sp2, scene.sp1)
        await scene.settled()
        assert in_clear(scene.sp2) == both[2:]
        assert in_clear(scene.sp1) == both
        assert outcomes(scene.sp1) == told
        assert len(scene.sp2.rows("SELECT * FROM day_key")) == 1
        for word in (b"INVESTORS-0", b"BROKERS-0"):
            assert word not in scene.sp2.bytes_on_disk()
            assert word in scene.sp1.bytes_on_disk()
        assert b"INVESTORS-1" in scene.sp2.bytes_on_disk()
        assert public_state(scene.sp2) == public_state(scene.sp1) == public_state(scene.sp3)


async def test_a_trade_that_came_as_several_messages_is_gone(scene: Scene):
    """Each of them, and each answer to one, goes with the trade."""
    scene.sp2.clients = (client("iso"),)
    async with running(scene):
        await scene.settled()
        for part in (head("PARTED"), fund(1, "PARTED"), fund(2, "PARTED")):
            await scene.sp2.arrives("iso", part)
            await scene.settled()
        assert b"PARTED" in scene.sp2.bytes_on_disk()
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await restarted(scene.sp2)
        assert b"PARTED" not in scene.sp2.bytes_on_disk()


async def test_uploads_are_deleted_by_the_clock_and_with_a_destroyed_day(scene: Scene):
    folder = scene.sp2.folder
    uploads = ((INVESTOR, "new.csv"), (RIVAL, "new.csv"), (RIVAL, "old.csv"))
    own, other, old = (
        folder / "lists" / lei / save_upload(folder, lei, Upload(name, b"a,b")) for lei, name in uploads
    )
    os.utime(old, (0, epoch_seconds() - 86_401))
    assert load_upload(folder, RIVAL, old.name) is None
    async with running(scene):
        await until(lambda: not old.exists())
        await traded(scene, 0)
        assert own.exists()
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await until(lambda: not own.exists())
        assert other.exists()


async def test_trades_go_on_after_a_day_was_destroyed(scene: Scene):
    """Both sides' nodes forget the day's trades alike: what comes later is matched, attested and released."""
    async with running(scene):
        await traded(scene, 0)
        await scene.sp1.arrives("broker", report("BROKERS-1"))  # unanswered when the day ends
        await scene.settled()
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await traded(scene, 2)
        state = "SELECT * FROM state ORDER BY key"
        assert scene.sp1.rows(state) == scene.sp2.rows(state)
        await publish_entries(scene, scene.sp1, shred(BROKER))
        await restarted(scene.sp1, scene.sp2)
        await traded(scene, 3)
        assert scene.sp1.rows(state) == scene.sp2.rows(state)
        assert kinds(scene.sp1, "broker")[-2:] == kinds(scene.sp2, "investor")[-2:] == ["receipt", "agreed"]
        assert finality(scene.sp1)[-2:] == finality(scene.sp2)[-2:] == ["final", "final"]
        assert b"BROKERS-0" not in scene.sp1.bytes_on_disk()
        assert len([one for one in entries(scene.sp1) if isinstance(one.entry, SealedEntry)]) > 0


async def test_pending_attestations_of_a_destroyed_day_stop_no_node(scene: Scene):
    """The node's own attestations for the day are in flight when its destruction is ordered."""
    line = scene.sp2.ledger = LedgerConnection(scene.ledger)
    async with running(scene):
        await traded(scene, 0)
        line.is_cut = True
        await scene.sp1.arrives("broker", report("BROKERS-1"))
        await until(lambda: len(scene.sp2.rows("SELECT * FROM decided")) == 3)
        await scene.sp1.arrives("broker", report("BROKERS-2"))
        await until(
            lambda: scene.sp2.rows("SELECT COUNT(*) FROM outbox WHERE kind = 'attestation'") == [(2,)]
        )
        queue(scene.sp1, shred(INVESTOR))
        await until(lambda: scene.sp2.rows(f"SELECT in_effect {FROM_ACTS}") == [(1,)])
        line.is_cut = False
        await scene.settled()
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await traded(scene, 3)
        assert kinds(scene.sp1, "broker")[-2:] == ["receipt", "agreed"]
        assert in_clear(scene.sp2) == in_clear(scene.sp1)[-2:]


async def test_a_node_that_is_restored_after_a_day_was_destroyed_goes_on(scene: Scene):
    """The node skips unreadable entries, also if a trade began on that day and continued later."""
    async with running(scene):
        await traded(scene, 0)
        await scene.sp1.arrives("broker", report("BROKERS-1"))
        await scene.settled()
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await scene.sp2.arrives("investor", file(block("INVESTORS-1", order="BROKERS-1")))
        await scene.settled()
        await traded(scene, 2)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await scene.sp2.stop()
        shutil.rmtree(scene.sp2.folder)
        restore_store(scene.sp2.folder)
        whole = keys_of("sp2")
        scene.sp2.keys = whole.with_days(INVESTOR, whole.institutions[INVESTOR].days.without_day(OLD))
        await scene.sp2.start()
        await scene.settled()
        await traded(scene, 3)
        assert kinds(scene.sp1, "broker")[-2:] == kinds(scene.sp2, "investor")[-2:] == ["receipt", "agreed"]
        assert public_state(scene.sp2) == public_state(scene.sp1)
        assert scene.sp1.alarms() == scene.sp2.alarms() == {}
        assert b"BROKERS-0" not in scene.sp2.bytes_on_disk()


async def test_a_day_that_is_not_over_cannot_be_destroyed(scene: Scene):
    """Nobody could answer that day's messages."""
    async with running(scene):
        await traded(scene, 0)
        before = in_clear(scene.sp2)
        await publish_entries(scene, scene.sp2, shred(INVESTOR, date(2200, 1, 1)))
        ((fault,),) = scene.sp1.rows(f"SELECT fault {FROM_ACTS}")
        assert fault == "only a past day can be destroyed"
        assert in_clear(scene.sp2) == before


async def test_a_destroyed_day_parts_nobody_from_the_others(tmp_path: Path):
    """A malicious SP of the broker names a secret of a day that one side alone can read no more."""
    served = {"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL), "sp3": (BROKER,)}
    clients = {"sp2": ["investor"], "sp3": ["broker"]}
    scene = in_folder(tmp_path, MemoryLedger(), clients, served)
    del scene.nodes["sp1"]  # played by the test, with its true key
    scene.sp2.today = scene.sp3.today = OLD
    network = scene.sp2.network
    async with running(scene):
        await scene.sp3.arrives("broker", report("BROKERS-0"))
        await scene.settled()
        scene.sp2.today = scene.sp3.today = OLD + timedelta(days=1)
        shredding = DestroyDay(institution=INVESTOR, number=1, day=OLD)
        signature = sign_statement(identity_of(INVESTOR).signing, shredding.bytes_to_sign(network.id.hex()))
        await publish_entries(scene, scene.sp2, act(shredding.model_copy(update={"signature": signature})))
        await until(lambda: scene.sp2.rows(f"SELECT in_effect {FROM_ACTS}") == [(1,)])
        nothing = KeyEntry(1, b"\x01" * 32, OLD, (bytes(1392),) * 4)
        readers = NetworkState(network).reader_keys(BROKER, INVESTOR, OLD)
        false = new_secret(network.id, BROKER, INVESTOR, OLD + timedelta(days=1), nothing.key_id, acts=1)
        await applied(scene, forged("sp1", 1, nothing, encrypt_secret(false, readers), network_id=network.id))
        await scene.sp2.arrives("investor", file(block("INVESTORS-1", order="BROKERS-1")))
        await scene.sp3.arrives("broker", report("BROKERS-1"))
        await scene.settled()
        assert kinds(scene.sp2, "investor") == ["receipt", "agreed"]
        assert kinds(scene.sp3, "broker")[-2:] == ["receipt", "agreed"]


async def restored(node: Node, *destroyed: date) -> None:
    """Lose a node's store after days were destroyed, and have a new one made."""
    await node.stop()
    shutil.rmtree(node.folder)
    restore_store(node.folder)
    node.keys = keys_of(node.sp)
    for lei, own in keys_of(node.sp).institutions.items():
        days = own.days
        for day in destroyed:
            days = days.without_day(day)
        node.keys = node.keys.with_days(lei, days)
    await node.start()
    await until(lambda: not node.rows("SELECT * FROM setting WHERE name = ?", RESTORING))


def amended(reference: str, word: str, replaces: str) -> bytes:
    """An investor's block that corrects or cancels another."""
    head, *rows = file(block(reference, order=replaces)).decode("cp932").splitlines()
    rows = [row.replace("新規", word) + f",{replaces}" for row in rows]
    return "\r\n".join((head + ",元参照番号", *rows, "")).encode("cp932")


def shown(node: Node) -> dict[str, str]:
    """The trades that `yakujo trade list` shows, by the investor's last reference."""
    with open_reader(node) as view:
        rows = list_trades(view)
    return {(row.investor_references or row.broker_references)[-1]: row.status for row in rows}


async def over_midnight(scene: Scene) -> None:
    """Send messages that depend on the day before: a match, a correction, a cancellation and a repeat."""
    await scene.settled()
    for name in ("MATCHED", "CORRECTED"):
        await scene.sp1.arrives("broker", report(name))
    for name in ("REPEATED", "CANCELLED"):
        await scene.sp2.arrives("investor", file(block(name)))
    await scene.sp2.arrives("investor", file(block("CORRECTED", commission="1")))
    await scene.settled()
    for node in scene.nodes.values():
        node.today = OLD + timedelta(days=1)
    await scene.sp2.arrives("investor", file(block("A-1", order="MATCHED")))
    await scene.sp2.arrives("investor", file(block("REPEATED")) + b"\r\n")
    await scene.sp2.arrives("investor", amended("A-2", "訂正", "CORRECTED"))
    await scene.sp2.arrives("investor", amended("A-3", "取消", "CANCELLED"))
    await scene.sp2.arrives("investor", file(block("A-4")))
    await scene.settled()


async def test_deliberately_destroyed_rows_are_not_reported_as_lost(scene: Scene):
    """This holds after another restore too. Rows that are really missing are reported."""
    async with running(scene):
        await over_midnight(scene)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await scene.sp2.stop()
        for _ in range(2):
            salvaged = restore_store(scene.sp2.folder).salvaged
            assert salvaged is not None
            assert salvaged.is_whole
        scene.sp2.change("DELETE FROM delivery WHERE number = (SELECT MAX(number) - 1 FROM delivery)")
        salvaged = restore_store(scene.sp2.folder).salvaged
        assert salvaged is not None
        assert [table.lost_rows for table in salvaged.tables if table.lost_rows] == [1]


async def test_statistics_count_a_change_request_whose_trade_was_agreed_on_a_destroyed_day(scene: Scene):
    async with running(scene):
        await traded(scene, 0)
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await scene.settled()
        await scene.sp1.arrives("broker", broker_cancellation("ASKS", "BROKERS-0"))
        await scene.settled()
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
    with open_reader(scene.sp2) as view:
        total = build_report(view.connection, view.network, StatsQuery()).total
    assert (total.trades, total.unknown, total.on_time, total.late) == (1, 1, 0, 0)
    assert (total.cancellations_asked, total.change_waiting) == (1, 1)


@pytest.mark.parametrize(("rules", "lost"), [({"agreeing": OPEN_FIGURES}, ""), ({}, "Heard")])
async def test_a_restored_node_keeps_trades_that_depend_on_a_destroyed_day(
    scene: Scene, monkeypatch, rules, lost
):
    """Their statuses and later results are the same.

    The ledger does not say which figures that day had disclosed.
    """
    found_on(NEWEST, scene, monkeypatch, **rules)
    async with running(scene):
        await over_midnight(scene)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await restored(scene.sp2, OLD)
        assert shown(scene.sp2) == shown(scene.sp1) == {"A-1": "MAGR", "A-3": "CANC", "A-4": "NMAT"}
        await scene.sp1.arrives("broker", report("A-4"))
        await scene.sp2.arrives("investor", amended("A-5", "取消", "A-1"))
        await scene.settled()
        state = "SELECT * FROM state WHERE class != ? ORDER BY key"
        assert scene.sp1.rows(state, lost) == scene.sp2.rows(state, lost)
        assert shown(scene.sp2) == shown(scene.sp1)
        assert shown(scene.sp2)["A-4"] == "MAGR"
        assert scene.sp1.alarms() == scene.sp2.alarms() == {}


@pytest.mark.parametrize("is_told", [True, False])
async def test_a_trade_agreed_on_a_destroyed_day_is_never_shown_as_open(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, *, is_told: bool
):
    """The broker's report is of the day before. Members of earlier releases put no statuses on the ledger."""
    if not is_told:
        monkeypatch.setattr(DayShredder, "_queue_standing_state", lambda *_: None)
    async with running(scene):
        await scene.settled()
        for name in ("AGREED", "ALONE"):
            await scene.sp1.arrives("broker", report(name))
        await scene.settled()
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await scene.settled()
        await scene.sp2.arrives("investor", file(block("A-1", order="AGREED")))
        await scene.settled()
        await publish_entries(scene, scene.sp2, shred(INVESTOR, OLD + timedelta(days=1)))
        await restored(scene.sp2, OLD + timedelta(days=1))
        others = {"AGREED": "MAGR", "ALONE": "NMAT"}
        assert shown(scene.sp1) == others
        assert shown(scene.sp2) == (others if is_told else dict.fromkeys(others, "UNKN"))


async def test_a_trade_depending_on_a_destroyed_day_without_published_statuses_is_unknown(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(DayShredder, "_queue_standing_state", lambda *_: None)
    async with running(scene):
        await over_midnight(scene)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await restored(scene.sp2, OLD)
        assert shown(scene.sp2) == {"A-1": "UNKN", "REPEATED": "UNKN", "A-4": "NMAT"}
        await scene.sp1.arrives("broker", report("A-4"))
        await scene.settled()
        assert shown(scene.sp2)["A-4"] == "MAGR"
        assert scene.sp1.alarms() == scene.sp2.alarms() == {}
