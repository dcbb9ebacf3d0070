"""Recipient, content and hold of a message to a custodian come from the ledger, whatever the files say."""

import asyncio
import re
import shutil
import sqlite3
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta
from pathlib import Path
from unittest.mock import patch

import pytest
from instructed_trade import consented
from scenes.ledger.forged_blocks import publish_entries
from scenes.messages.messages import report
from scenes.messages.native_messages import amended, broker_cancellation, response, split
from scenes.nodes.dispatch_faults import losing_records, without_records
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, keys_of
from scenes.nodes.scene import PACE, Node, Scene, in_folder, running, until
from scenes.page.break_views import AT
from scenes.settlement.instructed_custodians import agreed, custodian, settled, status, with_custodians
from scenes.stores.shredded_days import OLD, shred

from adapters.link import DeliveryInDoubtError
from node.core.base.requests import queue_request
from node.core.ledger.block import parse_archived_block
from node.core.ledger.entry import EntryKind, SealedEntry, decode_entry
from node.daemon.operator_commands import ARRIVED, DELIVER_AGAIN, DISMISS, OperatorCommand
from node.operations.recovery.restore import restore_store
from node.pipeline.match_workers.recording_connection import RecordingConnection
from node.pipeline.replica import lookahead, replica
from node.pipeline.settlement.dispatch import dispatch
from node.pipeline.settlement.records.dispatch_record import DispatchRecord

NEW, REPEATED, CANCEL = "NEWM", "NEWM PDE", "CANC"


def build_scene(folder: Path, *, has_second_provider: bool = False) -> Scene:
    """F1 is at the first custodian, and F2 at the second."""
    served = {**SERVED, "sp3": (INVESTOR,)} if has_second_provider else SERVED
    clients = {"sp1": ["broker"], "sp2": ["iso"], "sp3": ["iso"] if has_second_provider else []}
    scene = in_folder(folder, MemoryLedger(), clients, served)
    scene.sp2.clients += (custodian("first", ["F1"]), custodian("second", ["F2"]))
    return scene


async def rest(scene: Scene) -> None:
    await scene.settled()
    await asyncio.sleep(3 * PACE.look)
    await scene.settled()


async def restore(scene: Scene, **funds: list[str]) -> None:
    """Lose the asset manager's store, and restore it with these custodians."""
    await scene.sp2.stop()
    shutil.rmtree(scene.sp2.folder)
    restore_store(scene.sp2.folder)
    await with_custodians(scene.sp2, **funds)


def command(node: Node, word: str, **arguments: str) -> None:
    queue_request(node.folder, OperatorCommand(word=word, **arguments).model_dump_json().encode())


def received(node: Node, name: str) -> list[str]:
    texts = (one.raw.decode() for one in node.link.sent if one.client == name)
    return [re.findall(r":23G:(\w+)", text)[0] + " PDE" * ("{PDE:" in text) for text in texts]


def last_reference(node: Node, name: str) -> str:
    return [one.id for one in node.link.sent if one.client == name][-1].partition("-")[0]


def list_dispatch_entries(node: Node) -> list[SealedEntry]:
    blocks = (parse_archived_block(raw) for (raw,) in node.rows("SELECT block FROM archive"))
    entries = (decode_entry(raw) for block in blocks for raw in block.entries)
    return [one for one in entries if isinstance(one, SealedEntry) and one.kind is EntryKind.DISPATCH]


async def test_nothing_leaves_without_a_record_and_a_restore_then_sends_it_as_new(tmp_path: Path):
    async with running(build_scene(tmp_path)) as scene:
        with losing_records():
            await agreed(scene, "B-1")
        assert received(scene.sp2, "first") == []
        await restore(scene, first=["F1", "F2"])
        await rest(scene)
        assert received(scene.sp2, "first") == [NEW, NEW]
        [entry] = list_dispatch_entries(scene.sp1)
        query = "SELECT 1 FROM own_key WHERE key_id = ?"
        assert [sp for sp, node in scene.nodes.items() if node.rows(query, entry.key_id)] == ["sp2"]


async def test_a_restore_repeats_only_the_unanswered_marked_and_to_the_same_custodian(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(replica, "BATCH_BLOCKS_MAX", 1)  # the sender runs between a record and its answer
    scene = build_scene(tmp_path)
    scene.sp2.clock = lambda: int(AT.timestamp()) * 1_000_000  # before the settlement date
    async with running(scene):
        node = scene.sp2
        await agreed(scene, "B-1")
        await consented(scene, amended("B-2", "B-1"), "B-2")
        await node.arrives("first", status(last_reference(node, "first"), "CPRC//CAND"))
        await node.arrives("second", status(last_reference(node, "second"), "IPRC//PACK"))
        await scene.settled()
        await restore(scene, first=["F2"], second=["F1"])
        await rest(scene)
        # Its fund has moved since, so a person decides.
        assert received(node, "first") == [NEW, CANCEL, NEW]
        command(node, DELIVER_AGAIN, client="first", reference=last_reference(node, "first"))
        await until(lambda: REPEATED in received(node, "first"))
        assert (received(node, "first"), received(node, "second")) == ([NEW, CANCEL, NEW, REPEATED], [NEW])


async def test_a_cancellation_waits_for_the_custodian_that_has_the_instruction(tmp_path: Path):
    async with running(build_scene(tmp_path)) as scene:
        await agreed(scene, "B-1")
        await with_custodians(scene.sp2, second=["F1", "F2"])
        await consented(scene, amended("B-2", "B-1"), "B-2")
        await rest(scene)
        assert "went to first" in scene.sp2.alarms()[f"custodian missing/{INVESTOR}"]
        await with_custodians(scene.sp2, first=["F9"], second=["F1", "F2"])
        await rest(scene)
        assert (received(scene.sp2, "first"), received(scene.sp2, "second")) == ([NEW, CANCEL], [NEW])


async def test_a_second_provider_cancels_at_the_recorded_custodian_and_releases_a_hold(tmp_path: Path):
    scene = build_scene(tmp_path, has_second_provider=True)
    scene.sp2.clients = scene.sp2.clients[:2]
    scene.sp3.clients += (custodian("first", ["F9"]), custodian("second", ["F1", "F2"]))
    async with running(scene):
        await agreed(scene, "B-1")
        await rest(scene)
        assert [one.state for one in settled(scene.sp3)] == ["written", "held"]
        await scene.sp2.stop()
        await scene.sp1.arrives("broker", amended("B-2", "B-1"))
        await scene.settled()
        await scene.sp3.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        await rest(scene)
        assert (received(scene.sp3, "first"), received(scene.sp3, "second")) == ([CANCEL], [NEW])
        await with_custodians(scene.sp2, first=["F1", "F2"])
        await rest(scene)
        assert (received(scene.sp2, "first"), scene.sp2.alarms()) == ([NEW], {})


@asynccontextmanager
async def amended_in_transit(folder: Path, *, is_tried: bool = False) -> AsyncIterator[tuple[Scene, str]]:
    """sp2 stops before it has delivered F1, which is then amended through sp3. Yields the reference too.

    is_tried: an attempt has broken off, so the instruction may have arrived.
    """

    def break_off(delivery) -> None:
        if delivery.client == "first":
            scene.sp2.link.away, scene.sp2.link.refuses = {"first"}, lambda _: None
            raise DeliveryInDoubtError

    scene = build_scene(folder, has_second_provider=True)
    scene.sp3.clients = scene.sp2.clients
    async with running(scene):
        scene.sp2.link.away.add("first")
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await until(lambda: received(scene.sp2, "second"))
        if is_tried:
            scene.sp2.link.away, scene.sp2.link.refuses = set(), break_off
            await until(lambda: scene.sp2.link.away)
        await scene.sp2.stop()
        scene.sp2.link.away.clear()
        await scene.sp1.arrives("broker", amended("B-2", "B-1"))
        await scene.settled()
        await scene.sp3.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        await rest(scene)
        assert received(scene.sp3, "first") == []
        [reference] = re.findall(r"resend first --reference (\w+) --arrived", str(scene.sp3.alarms()))
        yield scene, reference
        await scene.sp2.start()
        await rest(scene)
        await rest(scene)
        assert scene.sp2.alarms() == scene.sp3.alarms() == {}


async def test_a_cancellation_waits_until_the_other_provider_has_given_up_its_copy(tmp_path: Path):
    async with amended_in_transit(tmp_path, is_tried=True) as (scene, _):
        pass
    assert (received(scene.sp2, "first"), received(scene.sp3, "first")) == ([], [CANCEL])


async def test_one_provider_withdraws_an_untaken_instruction_and_the_other_replaces_it(tmp_path: Path):
    async with amended_in_transit(tmp_path) as (scene, _):
        pass
    assert (received(scene.sp2, "first"), received(scene.sp3, "first")) == ([], [NEW])


async def test_an_operator_confirms_the_delivery_of_a_provider_that_is_away(tmp_path: Path):
    async with amended_in_transit(tmp_path) as (scene, reference):
        command(scene.sp3, ARRIVED, client="first", reference=reference)
        await until(lambda: received(scene.sp3, "first"))
    assert (received(scene.sp2, "first"), received(scene.sp3, "first")) == ([], [CANCEL])


async def test_an_instruction_that_is_cancelled_in_transit_never_follows_its_replacement(tmp_path: Path):
    async with amended_in_transit(tmp_path) as (scene, reference):
        await scene.sp3.arrives("first", status(reference, "IPRC//CAND"))
        await rest(scene)
    assert (received(scene.sp2, "first"), received(scene.sp3, "first")) == ([], [NEW])


async def test_a_dispatched_instruction_is_cancelled_despite_a_leftover_hold(tmp_path: Path):
    async with running(build_scene(tmp_path)) as scene:
        await agreed(scene, "B-1")
        row = (f"{last_reference(scene.sp2, 'first')}-second", "second", "result", "", "too long", 0)
        scene.sp2.change("INSERT INTO unwritten VALUES (?, ?, ?, ?, ?, ?)", *row)
        await consented(scene, amended("B-2", "B-1"), "B-2")
        assert received(scene.sp2, "first") == [NEW, CANCEL]


@pytest.mark.parametrize(
    ("failing", "left"), [("dispatch.instructor._write_down", [NEW]), ("checks.facts.was_agreed_within", [])]
)
async def test_a_fund_or_trade_dismissed_before_its_instruction_is_not_sent_after_a_restore(
    tmp_path: Path, failing: str, left: list[str]
):
    scene = build_scene(tmp_path)
    scene.sp2.clock = lambda: int(AT.timestamp()) * 1_000_000  # before the settlement date
    async with running(scene):
        with patch(f"node.pipeline.settlement.{failing}", side_effect=KeyError):
            await agreed(scene, "B-1")
        [(item,)] = scene.sp2.rows("SELECT id FROM set_aside WHERE key NOT LIKE '%F2'")
        command(scene.sp2, DISMISS, reference=item)
        await until(lambda: list_dispatch_entries(scene.sp2))
        await restore(scene, first=["F1"], second=["F2"])
        await rest(scene)
        assert (received(scene.sp2, "first"), received(scene.sp2, "second")) == ([], left)
        assert "by hand" in str(settled(scene.sp2)[0].why)


async def test_a_trade_that_is_cancelled_before_its_record_sends_nothing(tmp_path: Path):
    async with running(build_scene(tmp_path)) as scene:
        with losing_records():
            await agreed(scene, "B-1")
            await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
        await restore(scene, first=["F1", "F2"])
        await rest(scene)
        assert (received(scene.sp2, "first"), {one.state for one in settled(scene.sp2)}) == (
            [],
            {"cancelled"},
        )


async def test_an_instruction_that_an_earlier_release_may_have_sent_elsewhere_waits_for_a_person(
    tmp_path: Path,
):
    scene = build_scene(tmp_path)
    scene.sp2.clock = lambda: int(AT.timestamp()) * 1_000_000  # before the settlement date
    with without_records():
        async with running(scene):
            await agreed(scene, "B-1")
            await restore(scene, first=["F9"], second=["F1"])
            await asyncio.sleep(10 * PACE.look)
            assert (received(scene.sp2, "first"), received(scene.sp2, "second")) == ([NEW], [NEW])
            assert "may have" in str(settled(scene.sp2)[1].why)
            assert "may already" in scene.sp2.alarms()[f"custodian missing/{INVESTOR}"]
            assert scene.sp2.rows("SELECT client, state FROM delivery_attempt") == [("second", "held")]


async def test_match_workers_dispatch_and_the_writer_queues(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    connections, publish = list[type](), dispatch.publish_record

    def watch(connection: sqlite3.Connection, record: DispatchRecord) -> None:
        connections.append(type(connection))
        publish(connection, record)

    monkeypatch.setattr(lookahead, "WORTH_JUDGING", 1)
    monkeypatch.setattr(dispatch, "publish_record", watch)
    scene = build_scene(tmp_path)
    scene.sp2.make_workers = build_worker_factory(1)
    async with running(scene):
        await agreed(scene, "B-1")
        await agreed(scene, "B-2")
        assert (connections[-2:], received(scene.sp2, "first")) == ([RecordingConnection] * 2, [NEW, NEW])


@pytest.mark.parametrize("has_key", [True, False])
async def test_records_are_destroyed_with_their_instructions_day_and_no_other(
    tmp_path: Path, *, has_key: bool
):
    scene = build_scene(tmp_path)
    for node in scene.nodes.values():
        node.today = OLD
    async with running(scene):
        await agreed(scene, "B-1")
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await consented(scene, amended("B-2", "B-1"), "B-2")
        await agreed(scene, "B-3")  # it passes the agreed amendment, so no hold is recorded
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await until(lambda: len(scene.sp2.rows("SELECT 1 FROM instruction")) == 2)
        await scene.settled()
        keys = {key for (key,) in scene.sp2.rows("SELECT key_id FROM own_key")}
        assert [one.key_id in keys for one in list_dispatch_entries(scene.sp2)] == [False, False, True]
        if not has_key:
            days = keys_of("sp2").institutions[INVESTOR].days
            scene.sp2.keys = keys_of("sp2").with_days(INVESTOR, days.without_day(OLD))
        await restore(scene, first=["F2"], second=["F1"])
        await rest(scene)
        assert received(scene.sp2, "first") == [NEW, CANCEL, NEW, REPEATED]
        assert len(scene.sp2.rows("SELECT 1 FROM instruction")) == 2
