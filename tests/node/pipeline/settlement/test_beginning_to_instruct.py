"""Custodians that come later, SPs that come later, and custodians that never answer."""

import shutil
from contextlib import closing
from pathlib import Path

import pytest
from scenes.ledger.access_grants import grants
from scenes.ledger.forged_blocks import delegate, publish_entries
from scenes.messages.native_messages import amended, broker_cancellation, response
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, keys_of
from scenes.nodes.scene import Node, Scene, in_folder, running, until
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians, agreed, find_matches, status

from adapters.clock import epoch_microseconds
from node.consortium.setup.cards import SetupError
from node.core.keys.keyring import KeyRing
from node.operations.governance.custodian_notes import (
    build_handover,
    build_instructing_switch,
    build_phone_cancellation,
    instruction_grants,
)
from node.operations.governance.key_grants import document_grants, find_sp_keys
from node.operations.recovery.restore import restore_store
from node.pipeline.settlement.dispatch.silent_custodians import SILENT_MINUTES_MAX
from node.reporting.inspection.store_reader import StoreReader

CUSTODIAN = custodian_settings("mt", {"MT548": "MT548", "MT545": "MT545"}, institution=INVESTOR)
INSTRUCTED = "SELECT * FROM instruction ORDER BY reference"
ANSWERED = "SELECT * FROM custodian_answer ORDER BY position"
HOUR = SILENT_MINUTES_MAX * 60_000_000


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    """Nobody has a custodian yet."""
    return in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]}, has_ssis=True)


async def with_custodian(node: Node) -> None:
    await node.stop()
    node.clients = (*node.clients, CUSTODIAN)
    await node.start()


async def without_custodian(node: Node) -> None:
    await node.stop()
    node.clients = tuple(one for one in node.clients if one is not CUSTODIAN)
    await node.start()


async def set_instructing(scene: Scene, *, begins: bool) -> None:
    """Have the asset manager begin or end instructing."""
    with closing(scene.sp2.reading()) as connection:
        entry = build_instructing_switch(
            StoreReader(scene.sp2.settings, scene.sp2.network, connection), INVESTOR, begins=begins
        )
    await publish_entries(scene, scene.sp2, entry)
    await scene.settled()


async def test_a_trade_agreed_before_the_custodian_was_set_up_is_never_instructed(scene: Scene):
    """This holds through later changes of the trade, and after a lost store is rebuilt."""
    async with running(scene):
        custodians = Custodians(scene)
        await agreed(scene, "B-1")
        await with_custodian(scene.sp2)
        assert await custodians.take_new("sp2") == []
        await agreed(scene, "B-2")
        told = await custodians.take_new("sp2")
        assert find_matches(r":23G:(\S+)", told) == ["NEWM", "NEWM"]
        await scene.sp1.arrives("broker", amended("B-3", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-3"))
        assert await custodians.take_new("sp2") == []
        await scene.sp1.arrives("broker", broker_cancellation("B-4", "B-2"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-2", "AFFI", ExctgPtyTxId="B-4"))
        taken_back = await custodians.take_new("sp2")
        assert find_matches(r":20C::PREV//(\S+)", taken_back) == find_matches(r":20C::SEME//(\S+)", told)

        first, _ = find_matches(r":20C::SEME//(\S+)", taken_back)
        await scene.sp2.arrives("custodian", status(first, "CPRC//CAND"))
        await scene.settled()
        before = scene.sp2.rows(INSTRUCTED), scene.sp2.rows(ANSWERED)
        assert len(before[0]) == 2
        await scene.sp2.stop()
        shutil.rmtree(scene.sp2.folder)
        restore_store(scene.sp2.folder)
        await scene.sp2.start()
        await scene.settled()
        assert (scene.sp2.rows(INSTRUCTED), scene.sp2.rows(ANSWERED)) == before


async def test_an_sp_that_joins_later_knows_the_earlier_instructions(scene: Scene):
    """The new SP cancels the other SP's instructions, and counts no settled trade as open."""
    scene.sp3.keys = keys_of("sp3", (INVESTOR,))
    async with running(scene):
        custodians = Custodians(scene)
        await with_custodian(scene.sp2)
        await agreed(scene, "B-1")
        first, second = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
        await scene.sp2.arrives("custodian", status(first, "IPRC//REJT"))
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        await scene.sp2.arrives("custodian", status(second, "MTCH//MACH"))
        await scene.settled()
        with closing(scene.sp2.reading()) as connection:
            view = StoreReader(scene.sp2.settings, scene.sp2.network, connection)
            later, ring = find_sp_keys(view, INVESTOR, "sp3"), KeyRing(keys_of("sp2"))
            told = instruction_grants(view, INVESTOR, later.of_day)
            documents = document_grants(view, ring, INVESTOR, later.lasting, is_sp=True)
        await publish_entries(scene, scene.sp2, *told, *documents, *grants(scene.sp3))
        assert scene.sp3.rows(INSTRUCTED) == scene.sp2.rows(INSTRUCTED) != []
        assert scene.sp3.rows(ANSWERED) == scene.sp2.rows(ANSWERED) != []

        await scene.sp1.arrives("broker", broker_cancellation("B-2", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        assert find_matches(r":20C::PREV//(\S+)", await custodians.take_new("sp2")) == [first, second]
        assert scene.sp3.rows(INSTRUCTED) == scene.sp2.rows(INSTRUCTED)


async def test_a_node_that_comes_later_knows_the_funds_instructed_by_other_means(scene: Scene):
    scene.sp3.keys, query = keys_of("sp3", (INVESTOR,)), "SELECT * FROM manual_fund ORDER BY account"
    async with running(scene):
        await with_custodian(scene.sp2)
        await agreed(scene, "B-1")
        await set_instructing(scene, begins=False)
        await agreed(scene, "B-2")
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        with closing(scene.sp2.reading()) as connection:
            view = StoreReader(scene.sp2.settings, scene.sp2.network, connection)
            history = build_handover(view, KeyRing(keys_of("sp2")), INVESTOR, "sp3")
        await publish_entries(scene, scene.sp2, *history)
        await scene.settled()
        assert len(scene.sp3.rows(query)) == 2
        assert scene.sp3.rows(query) == scene.sp2.rows(query)
        assert scene.sp3.rows(INSTRUCTED) == scene.sp2.rows(INSTRUCTED)
        assert not any("internal error" in one for one in scene.sp3.alarms())


async def test_an_institution_ends_instructing_and_begins_again(scene: Scene):
    """Trades agreed while instructing was on are followed through; later ones are not instructed."""
    async with running(scene):
        custodians = Custodians(scene)
        await with_custodian(scene.sp2)
        await agreed(scene, "B-1")
        before = await custodians.take_new("sp2")
        await set_instructing(scene, begins=False)
        await agreed(scene, "B-2")
        assert await custodians.take_new("sp2") == []
        await scene.sp1.arrives("broker", broker_cancellation("B-3", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-3"))
        taken_back = await custodians.take_new("sp2")
        assert find_matches(r":20C::PREV//(\S+)", taken_back) == find_matches(r":20C::SEME//(\S+)", before)
        for reference in find_matches(r":20C::SEME//(\S+)", taken_back):
            await scene.sp2.arrives("custodian", status(reference, "CPRC//CAND"))
        await scene.settled()
        await without_custodian(scene.sp2)
        await scene.settled()
        assert scene.sp2.alarms() == {}
        await with_custodian(scene.sp2)

        await set_instructing(scene, begins=True)
        await scene.sp1.arrives("broker", amended("B-4", "B-2"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-2", "AFFI", ExctgPtyTxId="B-4"))
        assert await custodians.take_new("sp2") == []
        await agreed(scene, "B-5")
        assert find_matches(r":23G:(\S+)", await custodians.take_new("sp2")) == ["NEWM", "NEWM"]
        with pytest.raises(SetupError, match="already"):
            await set_instructing(scene, begins=True)


async def test_instructions_wait_for_a_custodian_that_is_missing(scene: Scene):
    """The operator gets an alarm, and each instruction is sent once when the client file is back."""
    async with running(scene):
        custodians = Custodians(scene)
        await with_custodian(scene.sp2)
        await agreed(scene, "B-1")
        assert len(await custodians.take_new("sp2")) == 2
        await without_custodian(scene.sp2)
        await until(scene.sp2.alarms)
        [(about, text)] = scene.sp2.alarms().items()
        assert about == f"custodian missing/{INVESTOR}"
        assert "yakujo reload" in text
        await agreed(scene, "B-2")
        await scene.sp1.arrives("broker", broker_cancellation("B-3", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-3"))
        assert await custodians.take_new("sp2") == []

        await with_custodian(scene.sp2)
        await until(lambda: not scene.sp2.alarms())
        cancellations = await custodians.take_new("sp2")
        assert find_matches(r":23G:(\S+)", cancellations) == ["CANC", "CANC"]  # B-2 is in the same positions
        for reference in find_matches(r":20C::SEME//(\S+)", cancellations):
            await scene.sp2.arrives("custodian", status(reference, "CPRC//CAND"))
        await until(lambda: not scene.sp2.rows("SELECT 1 FROM hold"))
        assert find_matches(r":23G:(\S+)", await custodians.take_new("sp2")) == ["NEWM", "NEWM"]


async def test_a_person_can_answer_for_a_silent_custodian(scene: Scene):
    """An alarm shows the waiting replacement, which is sent after the person's answer."""
    async with running(scene):
        custodians = Custodians(scene)
        await with_custodian(scene.sp2)
        await agreed(scene, "B-1")
        await custodians.take_new("sp2")
        await scene.sp1.arrives("broker", amended("B-2", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        [reference] = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
        assert scene.sp2.alarms() == {}
        scene.sp2.clock = lambda: epoch_microseconds() + HOUR
        await until(scene.sp2.alarms)
        [(about, text)] = scene.sp2.alarms().items()
        assert about == "custodian silent/custodian"
        assert reference in text

        with closing(scene.sp2.reading()) as connection:
            view = StoreReader(scene.sp2.settings, scene.sp2.network, connection)
            heard = build_phone_cancellation(view, reference, "Hanako Tanaka")
        await publish_entries(scene, scene.sp2, *heard)
        anew = await custodians.take_new("sp2")
        assert find_matches(r":19A::SETT//(\S+)", anew) == ["JPY56972603,"]
        assert (
            "Hanako Tanaka" in scene.sp2.rows("SELECT answer FROM custodian_answer ORDER BY position")[0][0]
        )
        await until(lambda: not scene.sp2.alarms())
