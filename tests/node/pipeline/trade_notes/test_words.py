"""Notes on a trade are readable only by its two sides, and are destroyed with their day."""

import shutil
import sqlite3
from contextlib import closing
from datetime import date, timedelta
from pathlib import Path

import pytest
from scenes.ledger.forged_blocks import publish_entries, stated
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, identity_of
from scenes.nodes.scene import Node, Scene, in_folder, outcomes, running
from scenes.stores.audits import own
from scenes.trading.trade_notes import build_note, queue_notes, read_case

from canonical.encoding import canonical_bytes
from node.consortium.network.act import DestroyDay
from node.core.store.store import STORE_FILE
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.outbox import queue_casework
from node.reporting.audit.audit import audit

DAY = date(2020, 1, 6)


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    made = in_folder(tmp_path, MemoryLedger())
    for node in made.nodes.values():
        node.today = DAY
    return made


@pytest.mark.smoke
async def test_both_sides_read_a_note_and_the_matching_does_not(scene: Scene):
    """A note is stored once, however often it is sent, and a third SP cannot read it."""
    async with running(scene):
        await scene.settled()
        assert queue_notes(scene.sp2, build_note(text="<b>ours</b>\n\u202eis right"), build_note()) == [
            True,
            False,
        ]
        assert [one.id for one in read_case(scene.sp2).notes] == ["1"]  # before the ledger has it
        await scene.settled()
        queue_notes(
            scene.sp1, build_note(institution=BROKER, text="no")
        )  # may be called the same: it is another's
        await scene.settled()
        told = read_case(scene.sp1).notes
        assert told == read_case(scene.sp2).notes
        assert [one.text for one in told] == ["<b>ours</b>\n\u202eis right", "no"]
        assert outcomes(scene.sp1) == outcomes(scene.sp2) == []
        assert scene.sp3.rows("SELECT * FROM word") == []
        assert "田中".encode() not in scene.sp3.bytes_on_disk()


async def test_an_sp_cannot_write_notes_for_an_institution_that_it_does_not_serve(scene: Scene):
    async with running(scene):
        await scene.settled()
        with closing(sqlite3.connect(scene.sp1.folder / STORE_FILE)) as connection, connection:
            queue_casework(connection, "word", canonical_bytes(build_note()), BROKER, BROKER, INVESTOR)
        await scene.settled()
        assert read_case(scene.sp1).notes == read_case(scene.sp2).notes == ()


async def test_of_two_who_take_a_trade_at_once_one_has_it(scene: Scene):
    """A user who unassigns a trade leaves it to the next; nobody can unassign another user."""
    async with running(scene):
        await scene.settled()
        queue_notes(scene.sp1, build_note("a", institution=BROKER, saying="taken", person="Sato"))
        queue_notes(scene.sp2, build_note("b", saying="taken"))
        await scene.settled()
        first = read_case(scene.sp1)
        assert first == read_case(scene.sp2)
        assert [first.hand] == list(first.notes)
        other, node = (INVESTOR, scene.sp2) if first.turn == "a" else (BROKER, scene.sp1)
        queue_notes(node, build_note("c", institution=other, saying="handed_back", after=first.turn))
        await scene.settled()
        assert read_case(scene.sp1) == first
        queue_notes(node, build_note("d", institution=other, saying="taken", after=first.turn))
        queue_notes(node, build_note("e", institution=other, saying="handed_back", after="d"))
        await scene.settled()
        assert read_case(scene.sp1).hand is None
        assert read_case(scene.sp1).turn == "e"


async def test_a_reminder_stands_until_the_other_side_says_something(scene: Scene):
    async with running(scene):
        await scene.settled()
        queue_notes(scene.sp2, build_note(saying="reminder", text=""), build_note("2"))
        await scene.settled()
        assert read_case(scene.sp1).awaits_reply_from(BROKER)
        assert not read_case(scene.sp1).awaits_reply_from(INVESTOR)
        queue_notes(scene.sp1, build_note("3", institution=BROKER))
        await scene.settled()
        assert read_case(scene.sp2).reminder is None


async def restarted(*nodes: Node) -> None:
    for node in nodes:
        await node.stop()
        await node.start()


async def test_a_destroyed_day_takes_its_words_with_it(scene: Scene):
    """The other side keeps its own; a restored node gets back what is left; audits hold."""
    async with running(scene):
        await scene.settled()
        queue_notes(scene.sp2, build_note("1", text="of the old day"))
        await scene.sp1.arrives("broker", report("B-0"))
        await scene.settled()
        for node in scene.nodes.values():
            node.today = DAY + timedelta(days=1)
        queue_notes(scene.sp2, build_note("2"))
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1")))
        await scene.settled()
        order = stated(DestroyDay(institution=INVESTOR, number=1, day=DAY), identity_of(INVESTOR))
        await publish_entries(scene, scene.sp2, order)
        await restarted(scene.sp1, scene.sp2)
        await scene.settled()
        assert [one.id for one in read_case(scene.sp2).notes] == ["2"]
        assert [one.id for one in read_case(scene.sp1).notes] == ["1", "2"]
        assert b"of the old day" not in scene.sp2.bytes_on_disk()
        for sp in ("sp1", "sp2"):
            found = await audit(scene.nodes[sp].folder / STORE_FILE, scene.sp1.network, own(sp))
            assert found.findings == ()
        for node, left in ((scene.sp1, ["1", "2"]), (scene.sp2, ["2"])):
            await node.stop()
            shutil.rmtree(node.folder)
            restore_store(node.folder)
            await node.start()
            await scene.settled()
            assert [one.id for one in read_case(node).notes] == left
